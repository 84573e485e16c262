/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Passes the members' lists of files that are being written (struct replica_writing) on to observers, whose watchers
 * wait for the close. Members send their lists many times a second. Observers get one at once only if it may tell of a
 * close, and all of them now and then, which shows that their members run. The lists have ids, and no names.
 *
 * A notice has for each member: u64 id, varint applied, varint count, a u64 for each file, and the last saves
 * after a varint of their size. Thread-safe.
 */
#pragma once

#include "replica/replica.h"

enum { OPEN_FILES_REPEAT_MS = 3000 }; /* a mount takes a member for dead after 10 s */

struct open_files;
/* `send` gets the bodies of notices in order, with a lock held. */
struct open_files *open_files_new(void (*send)(void *argument, struct bytes body), void *argument);
void open_files_free(struct open_files *files); /* may be NULL */

/* The list of any member, also this one. */
void open_files_hear(struct open_files *files, const struct replica_writing *writing);
/* The change at this index says that the member keeps writing a file. */
void open_files_await(struct open_files *files, uint64_t member, uint64_t index);
/* Call it a few times a second. */
void open_files_repeat(struct open_files *files, uint64_t now_ms);

/* At an observer: calls writers->heard() for each whole list of a notice. */
void open_files_unpack(struct bytes body, const struct replica_writers *writers);
