/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The remains of a deleted object, for programs that still hold it: by a descriptor, as their working directory, or in
 * the middle of a call. They are in the object's stage, which is an ORPHAN then.
 *
 * The stage of a file gets them with the change that deletes the file. A directory can end without an event of its own,
 * and its attributes are not in one record. So its stage remembers them all the time, and becomes an ORPHAN when a call
 * finds that the directory is gone.
 */
#pragma once

#include "fs/call/call.h"

/* The view shows the node's object, which may be of any type. */
void remains_remember(struct fs *fs, struct kv_view *view, struct node *node, const struct object *object);
/* Remembers the attributes of the markers that the change removes. On the apply role, before node_follow(). */
void remains_follow(struct fs *fs, const struct kv_change *change);

/* For a node that is GONE, or of which fs_object() said STALE. NULL: it has no remains; it may be a STAGED file. */
struct stage *remains_find(struct fs *fs, struct node *node);
/* The key at which a directory was seen last. Empty: unknown. */
struct bytes remains_key(struct fs *fs, struct node *directory, struct arena *arena);
