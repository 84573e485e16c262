/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes the out-of-memory killer choose the daemon and its helpers before the supervisor, without which the mount would
 * be lost. Their sizes do not ensure that, because a daemon that has just been forked is the smaller process.
 */
#pragma once

#include <sys/types.h>

/* In a new supervisor: lowers its own score if it has CAP_SYS_RESOURCE. The supplied unit sets a low score instead. */
void oom_protect_supervisor(void);
/* In the daemon: raises its own score above the supervisor's, which needs no privilege. */
void oom_prefer_daemon(pid_t supervisor);
