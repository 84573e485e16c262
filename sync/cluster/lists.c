/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/cluster/lists.h"

#include <string.h>

#include "base/proto.h"
#include "client/local/parts.h"
#include "sync/machine/machine.h"

struct bytes lists_key(const char *member, struct arena *arena)
{
	const struct bytes directory = LISTS_DIRECTORY;
	size_t size = directory.size + strlen(member);
	char *key = arena_take(arena, size + 1);
	memcpy(key, directory.data, directory.size);
	memcpy(key + directory.size, member, strlen(member) + 1);
	return bytes_of(key, size);
}

static bool lists_have(char *const *entries, size_t count, const char *entry)
{
	for (size_t at = 0; at < count; at++)
		if (strcmp(entries[at], entry) == 0)
			return true;
	return false;
}

static void lists_inherit(Sync__StoredList *now, char *const *entries, size_t count)
{
	for (size_t at = 0; at < count && now->n_former < SYNCED_MAX; at++)
		if (!lists_have(now->entries, now->n_entries, entries[at]) &&
		    !lists_have(now->former, now->n_former, entries[at]))
			now->former[now->n_former++] = entries[at];
}

/* Returns the record's new value. A damaged one counts as missing. */
static struct bytes lists_update(struct bytes stored, const char *writer, const struct synced_list *list,
                                 struct arena *arena)
{
	static const Sync__StoredList none = SYNC__STORED_LIST__INIT;
	ProtobufCMessage *message;
	const Sync__StoredList *old = control_unpack(&sync__stored_list__descriptor, stored, arena, &message) == ERR_OK
	                                  ? (const Sync__StoredList *)message
	                                  : &none;
	bool is_successor = strcmp(old->writer, writer) != 0;
	if (is_successor && list->count == 0)
		return stored;
	Sync__StoredList now = {.base = PROTO_BASE(sync__stored_list),
	                        .writer = (char *)writer,
	                        .entries = arena_zero(arena, list->count + 1, sizeof(char *)),
	                        .former = arena_zero(arena, SYNCED_MAX, sizeof(char *))};
	for (size_t at = 0; at < list->count; at++)
		now.entries[now.n_entries++] = (char *)synced_export_entry(&list->all[at], arena);
	if (is_successor)
		lists_inherit(&now, old->entries, old->n_entries);
	lists_inherit(&now, old->former, old->n_former);
	return control_pack(&now.base, arena);
}

static bool lists_may_store(const struct cluster *cluster, const struct synced_list *list)
{
	for (size_t at = 0; at < list->count; at++)
		if (list->all[at].mistake != NULL)
			return false;
	return !cluster->facts.is_observer && !cluster->facts.is_read_only && cluster->client.remote.endpoint == NULL;
}

enum err lists_store(struct cluster *cluster, const struct synced_list *list, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	if (!lists_may_store(cluster, list))
		return ERR_OK;
	const Etcfs__Control__GetRequest get = {.base = PROTO_BASE(etcfs__control__get_request),
	                                        .key = proto_data(lists_key(cluster->status->name, &arena))};
	const Etcfs__Control__GetResponse *found;
	enum err err =
	    cluster_ask(cluster, &(struct cluster_call){"get", &get.base, false, &arena}, &found, ret_problem);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;
	struct bytes stored = err == ERR_OK ? proto_bytes(found->record->value) : BYTES_NONE;
	const struct synced_list paths = parts_expand(list, &arena);
	const struct identity machine = machine_identify(&arena);
	const char *writer =
	    arena_format(&arena, "%s %s", cluster->status->member_id, machine.is_temporary ? "" : machine.id);
	const Etcfs__Control__PutRequest put = {.base = PROTO_BASE(etcfs__control__put_request),
	                                        .key = get.key,
	                                        .value = proto_data(lists_update(stored, writer, &paths, &arena))};
	const Etcfs__Control__PutResponse *response;
	if (bytes_equal(proto_bytes(put.value), stored))
		return ERR_OK;
	return cluster_ask(cluster, &(struct cluster_call){"put", &put.base, false, &arena}, &response, ret_problem);
}
