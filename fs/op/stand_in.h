/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the old version of a file that a program deletes in order to replace it. install, tar and mv from another disk
 * all do that, and editors rename the old file instead. If the new content is then refused, the cluster would be left
 * with an empty file or none, and sync would install that on every machine.
 *
 * So when such a program creates the new file, we first commit a *stand-in*: a copy of the old version, with its
 * attributes. The new file is staged under the same name, where only this mount sees it, and its first commit replaces
 * the stand-in atomically. If that commit never happens, the stand-in simply stays. Nothing has to be written after the
 * failure, so this also covers outages and crashes. The two are separate objects, because whoever could open the old
 * version must not be able to read or write the new one through that descriptor.
 *
 * A deletion is never delayed or refused. It counts as the start of a replacement only if all of this is true:
 *  - The thread that removed the name creates it again within STAND_IN_MS, or fails to rename a file to it. Nobody
 *    has used the name in between.
 *  - It opens the new file only for writing, and not for appending. That excludes databases and logs.
 *  - It has not written the old file itself. A program that deletes its own journal, lock or spool file means it.
 *
 * A reload, or another thread in the same slot, makes the mount forget the removal.
 */
#pragma once

#include "fs/call/call.h"

enum { STAND_IN_MS = 2000 };

/* For the plan of an unlink or a rename: whether the file may get a stand-in. */
bool stand_in_may_follow(struct call *call, const struct object *file);
/* Call this when that call has succeeded, before the program gets its answer. */
void stand_in_note_removal(const struct call *call);
/* The revision in which this thread has just removed the name, or 0. Returns it only once. */
int64_t stand_in_take_removal(fuse_req_t req, fuse_ino_t parent, const char *name);
/* For a rename that was refused, as by `mv -b`, which moves the old file aside first. True: the request is answered
 * with the error once a stand-in has the new name. */
bool stand_in_follows_rename(const struct call *rename, int error);

struct stand_in {
	uint64_t id;
	int64_t removed_revision;
};
/* Plans the stand-in for call->name in nodes[0]. Any verdict but GO means that there will be none. */
enum verdict stand_in_plan(struct call *call, const struct stand_in *stand_in, struct kv_view *view, struct plan *plan);
