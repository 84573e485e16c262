/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/net.h"

#include <stdlib.h>

#include "base/map.h"
#include "base/proto.h"

struct bytes key_parent(struct bytes key)
{
	key = scope_trim(key);
	const uint8_t *slash = key.size != 0 ? memrchr(key.data, '/', key.size) : NULL;
	return bytes_of(key.data, slash != NULL ? (size_t)(slash - key.data) + 1 : 0);
}

struct bytes key_common_path(struct bytes one, struct bytes other)
{
	while (one.size != 0 && !scope_holds(one, other))
		one = key_parent(one);
	return scope_trim(one);
}

int key_order(const void *one, const void *other)
{
	return bytes_compare(*(const struct bytes *)one, *(const struct bytes *)other);
}

static int key_edit_order(const void *one, const void *other)
{
	const struct key_edit *left = one, *right = other;
	int order = bytes_compare(proto_bytes(left->event->record->key), proto_bytes(right->event->record->key));
	if (order == 0)
		order = (left->change->revision > right->change->revision) -
		        (left->change->revision < right->change->revision);
	return order ?: event_deletes(right->event) - event_deletes(left->event);
}

static void net_pair_renames(struct net *net)
{
	struct map removed = {0}; /* by the id of the file */
	for (struct net_file *file = net->files; file < net->files + net->count; file++)
		if (file_exists(&file->before) && file_is_absent(&file->after) && file->before.entry->details->id != 0)
			map_set(&removed, file->before.entry->details->id, file);
	for (struct net_file *file = net->files; file < net->files + net->count; file++) {
		if (!file_is_absent(&file->before) || !file_exists(&file->after) || file->after.entry->details->id == 0)
			continue;
		struct net_file *source = map_remove(&removed, file->after.entry->details->id);
		file->renamed_from = source;
		if (source != NULL)
			source->renamed_to = file;
	}
	map_fini(&removed);
}

struct net net_of(Etcfs__Control__Change *const *changes, size_t count, struct arena *arena)
{
	struct key_edit *edits = NULL;
	size_t edit_count = 0;
	for (size_t at = 0; at < count; at++) {
		for (size_t each = 0; each < changes[at]->n_events; each++) {
			edits = arena_more(arena, edits, edit_count, sizeof *edits);
			edits[edit_count++] = (struct key_edit){changes[at], changes[at]->events[each]};
		}
	}
	struct net net = {.files = arena_zero(arena, edit_count + 1, sizeof *net.files)};
	if (edit_count == 0)
		return net;
	qsort(edits, edit_count, sizeof *edits, key_edit_order);
	struct net_file *file = NULL;
	for (const struct key_edit *edit = edits; edit < edits + edit_count; edit++) {
		struct bytes key = proto_bytes(edit->event->record->key);
		int64_t revision = edit->change->revision;
		if (file == NULL || !bytes_equal(key, file->key)) {
			file = &net.files[net.count++];
			file->key = key;
			file->history.edits = edit;
			file->before =
			    (struct file_version){.entry = edit->event->before, .key = key, .revision = revision - 1};
		}
		file->history.count++;
		file->after = (struct file_version){.entry = edit->event->after, .key = key, .revision = revision};
	}
	net_pair_renames(&net);
	return net;
}

const struct net_file *net_find(const struct net *net, struct bytes key)
{
	return bsearch(&key, net->files, net->count, sizeof *net->files, key_order);
}
