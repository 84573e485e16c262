/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The supervisor's end of the daemon's messages. They follow sd_notify(3). The supervisor keeps the stored descriptors,
 * and relays the rest to the service manager.
 *
 * Under the supplied unit, the socket has a path, so that a daemon can reach the next supervisor. Otherwise it is one
 * of a pair.
 */
#pragma once

#include <stdbool.h>

#include "fs/fs.h"

enum { INBOX_TEXT_BYTES = 512 };

struct inbox_message {
	char text[INBOX_TEXT_BYTES];
};

void inbox_open(void);
/* In a new daemon: directs its messages to the supervisor. */
void inbox_connect(void);
/* Returns the next message, after storing or removing the descriptor that it names. False if there is none. */
bool inbox_receive(struct inbox_message *ret_message);
bool inbox_message_is(const struct inbox_message *message, const char *prefix);
/* The stored descriptors of the mount, or FS_TAKEOVER_NONE. Closing them removes them from the store. */
struct fs_takeover inbox_mount(void);
/* Passes a message on, if it concerns the service manager. Never blocks: inbox_flush() retries what is left. */
void inbox_relay(const struct inbox_message *message);
void inbox_flush(void);
/* Makes the service manager close its copies of the mount, which it holds after a restart by SIGUSR1. */
void inbox_release_manager(void);
