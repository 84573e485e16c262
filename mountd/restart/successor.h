/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Starts the daemon that follows this one, and passes it the mount's descriptors. They are passed as systemd passes
 * sockets: from 3 on, and named in the environment (sd_listen_fds(3)). The next daemon may run in the same process,
 * which then executes the program that is at its path by then, with the same arguments. Or the service manager starts
 * it, and keeps the descriptors until then.
 */
#pragma once

#include "base/problem.h"
#include "fs/fs.h"

#define SUCCESSOR_STATE "etcfs-state"
#define SUCCESSOR_CONNECTION "etcfs-connection"

/* Who else may hold the descriptors. A service manager has to close its copies, whereas a supervisor keeps them. */
enum successor_holder { SUCCESSOR_OF_MANAGER, SUCCESSOR_OF_SUPERVISOR };

/* The descriptors that this process got at its start. Call it once. */
struct fs_takeover successor_take(enum successor_holder holder);
/* Like successor_entrust(), but does not wait for an answer. */
bool successor_store(const struct fs_takeover *takeover);
/* Gives the descriptors to the service manager. False: there is none, or it did not answer; logged. */
bool successor_entrust(const struct fs_takeover *takeover);
/* Makes the service manager close its copies. */
void successor_withdraw(void);
/* Copies the descriptors to the numbers where successor_take() expects them, replacing whatever was there. */
void successor_pass(struct fs_takeover *takeover);
/* Whether the next program would end at once, because it is broken, its options are wrong, or it is too old for the
 * cluster's version. Runs it with --check, for at most that time; logged. */
bool successor_refuses(char **argv, unsigned cluster_version, uint64_t limit_ms);
/* For --check: whether successor_refuses() runs it. */
bool successor_is_checked(void);
/* For --check: whether this program knows the version of the cluster for which successor_refuses() runs it. ERR_INVALID
 * with the problem. */
enum err successor_check_version(struct problem *ret_problem);
/* Returns only after a failure, which is logged. Then the takeover still belongs to the caller. */
void successor_run(char **argv, struct fs_takeover *takeover);
/* The same for the program with this descriptor: see mountd/restart/fallback.h. */
void successor_run_former(int program, char **argv, struct fs_takeover *takeover);
