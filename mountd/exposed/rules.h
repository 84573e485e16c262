/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether one key is exposed, and which file or directory needs other permissions to protect it. */
#pragma once

#include "base/map.h"
#include "mountd/exposed/exposed.h"
#include "store/kv.h"
#include "store/object/profile.h"

enum { RULES_VALUE_BYTES = 4 }; /* the rules look only at the start of a value */

enum exposure_kind {
	EXPOSURE_REWRITABLE, /* root has saved the file, and other users can rewrite or replace it */
	EXPOSURE_KUBERNETES, /* local users can read a Kubernetes object on the mount */
	EXPOSURE_ROLE,       /* local users can read a key on the mount for which etcd clients need a role */
	EXPOSURE_KINDS,
};

/* For each kind, the part of the key that needs other permissions. It is empty if the key is not exposed that way. */
struct exposure {
	struct bytes targets[EXPOSURE_KINDS];
};

struct rules {
	const struct exposed_options *options;
	bool has_kubernetes; /* an API server has written its compaction key */
	struct kv_users users;
	struct kv_range *granted; /* the ranges of all roles, except those that cover the whole mount */
	size_t granted_count;
	struct arena arena;
	struct profile *profiles; /* the keys that observers show on their mounts */
	size_t profile_count;
	struct arena profile_arena;
	struct map cache; /* what the directories above a key permit, by the checksum of the key's directory */
	struct arena cache_arena;
};

void rules_fini(struct rules *rules);
/* Call it before checking keys in another view. */
void rules_clear_cache(struct rules *rules);
void rules_load_profiles(struct rules *rules, struct kv_view *view);
/* Reloads the facts that concern all keys, such as the roles. Returns whether they have changed. */
bool rules_update(struct rules *rules, struct kv_view *view);

/* Whether root wrote this version as a file. Puts by etcd clients do not count, because they set no attributes. */
bool rules_is_roots_save(const struct kv_record *record);
/* False: unless authentication is enabled, rules_check() finds nothing, whatever the directories permit. It needs the
 * record's value, and does not read the store. */
bool rules_may_expose(const struct kv_record *record);

/* These take the record of a key below "/", and do not need its value. The results point into its key. */
struct exposure rules_check(struct rules *rules, struct kv_view *view, const struct kv_record *record);
/* The target of EXPOSURE_REWRITABLE, for a key that root is known to have saved at some time. */
struct bytes rules_check_saved(struct rules *rules, struct kv_view *view, const struct kv_record *record);
