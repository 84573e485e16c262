/* SPDX-License-Identifier: Apache-2.0 */
#include "store/subtree/synced_key.h"

#include "base/problem.h"
#include "store/object/sync_attr.h"
#include "store/subtree/match.h"

enum err synced_key_of(struct kv_view *view, const struct kv_record *record, struct synced_key *ret_key)
{
	struct synced_key key = {.record = *record, .is_shared = record->is_open || record->lease != 0};
	if (tree_is_directory(record->key)) {
		/* If the directory has been removed since, only a marker can vouch for it. */
		struct kv_directory directory = {.is_open = true};
		enum err err = kv_directory(view, record->key, &directory);
		if (err != ERR_OK && err != ERR_NOT_FOUND)
			return err;
		TRY(attr_of_directory(record->key, &directory, record, &key.attr));
		key.is_shared |= record->mod_revision == 0 && directory.is_open;
	} else {
		TRY(attr_of_file(record, &key.attr));
		key.is_shared |= !attr_is_set(record->attr); /* for clients with a certificate: store/object/law.h */
	}
	if (key.attr.gid == SYNC_ATTR_GID) /* also without an owner's name: editors copy the group to their new file */
		key.attr.gid = 0;
	*ret_key = key;
	return ERR_OK;
}

enum err synced_key_at(struct kv_view *view, struct bytes key, int64_t revision, struct arena *arena,
                       struct synced_key *ret_key)
{
	struct kv_record record;
	struct kv_response below = {0};
	enum err err = kv_look_at(view, key, revision, arena, &record);
	if (err != ERR_NOT_FOUND)
		return err == ERR_OK ? synced_key_of(view, &record, ret_key) : err;
	const struct kv_range_request first = {
	    .range = kv_prefix(key, arena), .revision = revision, .limit = 1, .keys_only = true, .known_count = 1};
	if (tree_is_directory(key))
		TRY(kv_range(view, &first, arena, &below));
	if (below.record_count != 0)
		return synced_key_of(view, &(struct kv_record){.key = key}, ret_key);
	*ret_key = (struct synced_key){.record.key = key};
	return ERR_OK;
}

bool synced_key_is_trusted(const struct synced_key *key)
{
	return key->attr.mode != 0 && key->attr.uid == 0 && key->attr.gid == 0 && !key->is_shared;
}

struct bytes synced_key_twin(struct bytes key, struct arena *arena)
{
	return tree_is_directory(key) ? bytes_of(key.data, key.size - 1) : tree_with(key, '/', arena);
}
