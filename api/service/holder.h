/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The process of root that has a socket open. For TCP the kernel tells only the socket's user and inode, so this
 * searches the descriptors in /proc, as ss(8) does. It begins with the likely processes: those that had a connection
 * before, and the newest ones.
 */
#pragma once

#include <stdint.h>

#include "base/login_user.h"

enum { HOLDERS_RECENT_MAX = 8 };

/* Zeroed at the start. Searches on several threads share it. */
struct holders {
	struct {
		_Atomic int32_t process, descriptor; /* only hints, so they need not change together */
	} recent[HOLDERS_RECENT_MAX];
	_Atomic unsigned next; /* to be replaced */
};

enum holder_place {
	HOLDER_UNSEEN,    /* the process has ended, or we may not see it */
	HOLDER_CONTAINED, /* its root directory is neither ours nor that of process 1 */
	HOLDER_HERE,
};
struct holder {
	enum holder_place place;
	struct login_user login;
};
/* This can wait for a process that waits for the mount, so it is not for the event loop. ON_ANY_THREAD */
struct holder holders_find(struct holders *holders, uint32_t inode);
