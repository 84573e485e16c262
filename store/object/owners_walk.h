/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the owners that are in use in the store, and plans their conversion between names and numbers. */
#pragma once

#include "store/object/owners.h"

/* One step of a walk over all files and directories at and below a path. It leaves out the keys that etcd clients
 * share, because their owners do not matter to those clients, and setting one would end the sharing. */
struct owners_walk {
	struct kv_view *view;
	struct arena *arena;
	struct bytes path;  /* Without a final '/', so it is empty for the whole store. */
	struct bytes after; /* The walk continues after this key, and updates it. Empty at the start and the end. */
	idmap_translate *translate; /* Called for each owner and ACL entry. Returning another id converts it. */
	void *argument;
	struct bytes key;  /* The file or directory whose ids `translate` is getting. */
	struct kv_txn txn; /* The result: a guarded transaction with the conversions. */
};
enum err owners_walk(struct owners_walk *walk);
/* Adds the change of the setting to the walk's transaction, unless the store already has these values. */
enum err owners_plan_setting(struct owners_walk *walk, const char *ranges, const char *converter);
