/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where the command of etcfs together runs: a mount namespace, with a tmpfs over a directory of the mount.
 *
 * The rest of the mount is read-only there. The kernel takes a mount away from a directory that it cannot look up any
 * more, such as without a quorum. The command must not go on in the real directory then.
 *
 * All functions print their errors.
 */
#pragma once

#include "cli/common/command.h"

/* Another mount of the same filesystem. */
struct room_bind {
	const char *point;
	unsigned long flags;
	const char *target; /* Where it shows files of the directory, or NULL if it shows none. */
	const char *source; /* The path of those files within the copy. */
};

struct room {
	const char *directory;   /* on the mount: it exists, and its path has no symbolic links */
	const char *mount_point; /* above it */
	unsigned long flags;     /* of that mount, for mount(2) */
	bool has_one_user;       /* a user namespace: every file in the room belongs to this user and group */
	bool lacks_user_xattrs;  /* a tmpfs has them from Linux 6.6 on */
	int fd;                  /* of the tmpfs */
	const char *path;        /* of the tmpfs, even if it was taken away */
	int signal;              /* one that this process got while the command ran; 0: none */
	struct room_bind *binds;
	size_t bind_count;
};

/* Whether this process runs in a room. */
bool room_is_around(void);
/* Finds the mount of the directory, and checks that a room can cover it. */
[[nodiscard]] enum cli_exit room_find(const char *directory, struct arena *arena, struct room *ret_room);
/* Moves this process into the namespace. The tmpfs is empty. */
[[nodiscard]] enum cli_exit room_enter(struct room *room, struct arena *arena);
/* Once the tmpfs is filled, shows its files in all other mounts of them, and makes the rest of those read-only. */
[[nodiscard]] enum cli_exit room_cover_binds(const struct room *room, struct arena *arena);
/* Returns the command's exit status as a shell does, and never 0 after a signal. From then on, the signals that end a
 * program are blocked, so that the user always learns whether the work was saved. */
int room_run(struct room *room, char *const *program);
/* Makes the tmpfs read-only. So processes that outlive the command get errors, and do not write in vain. Fails if one
 * is writing, or if the command has not seen the tmpfs until its end. */
[[nodiscard]] enum cli_exit room_seal(const struct room *room);
/* After room_seal(): shows the real directory again. The copy stays available at `path`. */
void room_leave(const struct room *room);
/* Ends this process by the signal that it got, if any: a shell then leaves its loop. */
void room_pass_signal(const struct room *room);
