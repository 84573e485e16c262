/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Files that a start needs, and that are links into the node's own mount. A daemon finds nothing there until it serves
 * (fs_takeover_begin()). It does without most of them, such as openssl.cnf. This is about the others.
 */
#pragma once

#include "mountd/config/config.h"

/* Whether the next daemon can start while this node's mount waits for it. ERR_INVALID with the problem. ERR_OK also if
 * nothing is mounted. A node that covers /etc must be able to start after a crash, whatever is mounted now. Does not
 * ask the mount. */
enum err reliance_check(const struct option_set *set, const struct config *config, struct problem *ret_problem);
#define RELIANCE_ETC_REMEDY                                                                                            \
	"to mount over /etc, leave its files in place and add --copy-to and --reads=local (see docs/mount-etc.md)"
/* Whether the mount point is /etc itself. */
bool reliance_is_on_etc(const struct config *config);
/* The same, with --copy-to and --reads=local: the mount hides the machine's own /etc, and the copy takes its place
 * between two daemons (mountd/shown.h). */
bool reliance_covers_etc(const struct config *config);
/* Whether resolving a host name needs a file of the mount. Does not ask the mount. */
bool reliance_resolves_on_mount(const struct config *config);
