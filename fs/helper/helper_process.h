/* SPDX-License-Identifier: Apache-2.0 */
/* The daemon's side of its helper: starts it, sends it calls, ends it. Only for one thread, which must run as long as
 * the helper: the kernel kills the helper when the thread that started it ends. */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <sys/types.h>

#include "base/err.h"
#include "fs/helper/fuse.h"
#include "fs/helper/helper_call.h"
#include "fs/ledger/ledger.h"

struct helper_process {
	_Atomic pid_t pid;            /* 0: none; handlers read it to recognise the helper's requests */
	pid_t child;                  /* the same, but also while its program is loaded */
	int socket;                   /* -1: none */
	int stop;                     /* an eventfd; readable: a waiting call gives up */
	uint32_t number;              /* of the last call */
	uint64_t failed_ms, retry_ms; /* see helper_process_retry_ms() */
	bool gave_up;          /* an answer was left unread: it takes no more calls, or the socket would fill up */
	struct ledger *ledger; /* Gets the pid of a helper that pretends to make changes. Otherwise NULL. */
	struct ledger_entry entry;
};

void helper_process_init(struct helper_process *helper);
void helper_process_fini(struct helper_process *helper);
/* These two are for any thread. */
void helper_process_stop(struct helper_process *helper);
bool helper_process_sent(struct helper_process *helper, fuse_req_t req);

/* Returns when the helper holds the mount. Meanwhile, other threads must serve a few requests of the kernel. ERR_MOUNT:
 * it failed; logged. ERR_STOPPED. */
enum err helper_process_start(struct helper_process *helper, const char *mount_point);
/* How long to wait after a failure before starting another helper. The time doubles while failures continue. */
uint64_t helper_process_retry_ms(struct helper_process *helper);
/* False: helper_process_stop() was called. */
bool helper_process_sleep(struct helper_process *helper, uint64_t time_ms);
/* Waits for the answer. ERR_CLOSED: the helper has ended; helper_process_end() tells why. ERR_STOPPED. ERR_TOO_LARGE: a
 * path is too long for one system call. After ERR_STOPPED, each further call is ERR_STOPPED. */
enum err helper_process_ask(struct helper_process *helper, struct helper_call *call, int *ret_error);
/* Kills the helper if it runs, and reaps it. Returns its status, as waitpid(2) does. */
int helper_process_end(struct helper_process *helper);
