/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The local copy at the mount point, while no daemon serves the mount: after its end, and until the next one is ready.
 * Copy and mount take turns without a moment in which the mount point is empty (fs/mount/swap.h).
 *
 * A node that covers /etc (reliance_covers_etc()) has the machine's own files under both:
 *
 * 1. That directory is neither checked nor protected, because the machine boots from it.
 * 2. Neither copy nor mount hides it unless they have SHOWN_ETC_NEEDS. Otherwise it is shown in the place of the copy.
 * 3. No mount waits for its next daemon: no program could be loaded meanwhile, not even that daemon.
 */
#pragma once

#include "mountd/config/config.h"

/* Files without this one are no /etc, but those of a new cluster. Nobody could log in. */
#define SHOWN_ETC_NEEDS "passwd"

/* --show-copy: shows it, unless a daemon serves the mount, or the next one will continue it. Does nothing without
 * a copy directory and --mount. ERR_NOT_FOUND: there is no copy yet; ERR_MOUNT and others; logged. */
enum err shown_put(const struct config *config);

/* These need --mount, and the last two a copy directory. Do not call the first two while a mount waits for its next
 * daemon. */

/* For a daemon that starts: shows the copy if there is one. Returns whether it is shown, or the machine's
 * own /etc in its place. If the copy is off, this removes one that an earlier daemon has left at the mount point. */
bool shown_begin(const struct config *config);
bool shown_is_there(const struct config *config);
/* For a daemon that stops: its unmount will uncover the copy. */
void shown_put_beneath(const struct config *config);
/* The same for a daemon that covers /etc, before fs_stop(). Shows the copy at once, and waits a moment for programs
 * that have just opened a file of the mount: a login would fail with them. */
void shown_leave_etc(const struct config *config);
