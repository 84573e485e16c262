/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Thread roles. A thread takes one role when it starts, and role_check() asserts it at run time.
 *
 * A comment in a header names the role that may call a function, as in ON_APPLY_THREAD or ON_ANY_THREAD. The compiler
 * does not check these comments. The raft and log roles have no thread of their own (docs/internals/architecture.md).
 */
#pragma once

enum role {
	ROLE_NONE,   /* a thread without a role: tests, and main before the start */
	ROLE_MAIN,   /* configuration, signals, shutdown */
	ROLE_APPLY,  /* applies entries and publishes changes */
	ROLE_API,    /* event loop of clients */
	ROLE_FUSE,   /* handles requests from the kernel */
	ROLE_NOTIFY, /* reports changes to the kernel and the helper process */
};

struct role_token {
	enum role role;
};
extern struct role_token role_apply, role_api, role_fuse, role_notify, role_main;

/* Names the calling thread (as in `ps -T`) and gives it its role. Once per thread. */
void role_take(struct role_token *token);
/* Ends the process if the calling thread has another role. A thread without a role (a test) passes. */
void role_check(struct role_token *token);
