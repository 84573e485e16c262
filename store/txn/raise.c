/* SPDX-License-Identifier: Apache-2.0 */
#include "store/txn/raise.h"

#include <inttypes.h>

#include "base/crc32c.h"
#include "base/log.h"
#include "store/mvcc/edit.h"
#include "store/txn/convert.h"

static bool raise_names(const struct kv_command *command, uint64_t member)
{
	for (size_t i = 0; i < command->raise.member_count; i++)
		if (command->raise.members[i] == member)
			return true;
	return false;
}

/* A member that joined after the leader had asked may not know the version. */
static bool raise_is_known_to_all(struct batch *batch, const struct kv_command *command)
{
	struct kv_member_list list = {0};
	enum err err = kv_members(batch->base, &batch->arena, &list);
	if (err != ERR_OK) {
		batch_fail(batch, err);
		return false;
	}
	for (size_t i = 0; i < list.count; i++)
		if (!raise_names(command, list.members[i].id))
			return false;
	return true;
}

/* A store without a change has no records. Programs that know no more than KV_CLUSTER_USERS convert it anyway. */
static bool raise_converts(const struct state *state, uint32_t version)
{
	bool is_new = state->index == 1 && state->revision == 1 && version > KV_CLUSTER_USERS;
	return state->version < KV_CLUSTER_FOLDERS && version >= KV_CLUSTER_FOLDERS && !is_new;
}

/* Adds the prefixes of the existing keys to the bytes in use. The keys of one directory have the same prefixes, so it
 * is enough to read the directories. */
static void raise_weigh_keys(struct batch *batch)
{
	enum err err = ERR_OK;
	struct walk walk;
	view_walk(batch->base, FAMILY_TREE, BYTES_NONE, &walk);
	for (walk_seek(&walk, BYTES_NONE); err == ERR_OK && walk_at_row(&walk); walk_next(&walk)) {
		AUTO_ARENA struct arena arena = {0};
		struct kv_directory directory;
		struct bytes prefix;
		err = layout_tree_split(walk_key(&walk), &arena, &prefix)
		          ? row_directory_decode(walk_value(&walk), &directory)
		          : ERR_CORRUPT;
		if (err == ERR_OK)
			batch->state.value_bytes += (int64_t)weight_of_prefixes(prefix) *
			                            (directory.children - directory.directories + directory.marker);
	}
	if (err == ERR_OK)
		err = walk_err(&walk);
	walk_close(&walk);
	if (err != ERR_OK)
		batch_fail(batch, err);
}

void raise_to(struct batch *batch, uint32_t version)
{
	struct state *state = &batch->state;
	log_info("cluster_version", "from=%u to=%" PRIu32 " index=%" PRIu64, state->version, version, state->index);
	if (raise_converts(state, version))
		convert_begin(batch);
	if (state->version < KV_CLUSTER_SAFE && version >= KV_CLUSTER_SAFE)
		raise_weigh_keys(batch);
	state->version = version;
	state_mix(state, crc32c(0, bytes_of(&version, sizeof version)));
}

void raise_apply(struct batch *batch, const struct kv_command *command, bool *ret_succeeded)
{
	uint32_t version = command->raise.version;
	*ret_succeeded = version <= batch->state.version || raise_is_known_to_all(batch, command);
	if (*ret_succeeded && version > batch->state.version)
		raise_to(batch, version);
}

enum kv_cluster_version kv_rules_version(const struct kv_view *view)
{
	return state_rules_version(&view->state);
}

enum kv_cluster_version kv_cluster_version(struct kv *kv)
{
	struct kv_view *view = kv_view_open(kv);
	enum kv_cluster_version version = view->state.version;
	kv_view_close(view);
	return version;
}
