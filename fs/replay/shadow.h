/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The events of a value and a directory with the same segment: keys /a and /a/b. Their names depend on each other:
 *
 *     directory   name `a`        name `.etcfs:va`
 *     none        the value
 *     hidden                      the value           see object_is_hidden()
 *     shown       the directory   the value
 *
 * So a change of one key can rename, show or hide an object that it does not touch. A view may be several revisions
 * ahead of the change, so the states before and after it come from the history.
 */
#pragma once

#include "fs/node/node.h"
#include "fs/replay/file_event.h"

struct shadow_change {
	struct kv_view *view;
	struct node_table *nodes; /* only directories with a node are looked at */
	struct bytes root;        /* the key of the root directory */
	const struct kv_change *change;
	const struct note *note; /* may be NULL */
};

/* Corrects the result of file_events_of_change(), so that the events lead to the names that a listing shows. */
void shadow_correct(const struct shadow_change *of, struct file_events *file_events);
/* True if a key is at or below the prefix at the revision. If the history cannot be read, the view decides. */
bool shadow_has_directory(struct kv_view *view, struct bytes prefix, int64_t revision, struct arena *arena);
/* True if a value at this key has its escaped name at the revision. */
bool shadow_covers(struct kv_view *view, struct bytes key, int64_t revision, struct arena *arena);
