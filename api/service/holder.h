/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The process of root that has a socket open. For TCP the kernel tells only the socket's user and inode, so this
 * searches the descriptors in /proc, as ss(8) does. It begins with the likely processes: those that had a connection
 * before, and the newest ones.
 */
#pragma once

#include <stdint.h>

#include "base/login_user.h"

enum {
	HOLDERS_RECENT_MAX = 8,
	HOLDER_LINKS_MAX = 100000, /* descriptors that one search looks at: a few tenths of a second */
	HOLDER_HURRIED_LINKS_MAX = 500,
};

/* Zeroed at the start. Searches on several threads share it. */
struct holders {
	_Atomic int32_t recent[HOLDERS_RECENT_MAX];
	_Atomic unsigned next; /* to be replaced */
};

/* A search in a hurry looks only at a few descriptors of the likely processes. */
enum holder_pace { HOLDER_THOROUGH, HOLDER_HURRIED };
/* The login user of that process. None if it has ended, or if we may not see it. This can wait for a process that waits
 * for the mount, so it is not for the event loop. ON_ANY_THREAD */
struct login_user holders_find_login(struct holders *holders, uint32_t inode, enum holder_pace pace);
