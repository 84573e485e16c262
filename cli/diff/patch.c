/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/diff/patch.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/proto.h"
#include "cli/diff/difference.h"
#include "client/node/client.h"
#include "client/terminal/table.h"

enum { PATCH_POINTER_BYTES = sizeof(Etcfs__Control__Event *) };

struct patch {
	const struct invocation *invocation;
	int64_t revision;
	/* The events by the ids of their files. A rename is a delete and a put of the same file. */
	const Etcfs__Control__Event **deletes, **puts;
	size_t delete_count, put_count;
};

static bool patch_is_delete(const Etcfs__Control__Event *event)
{
	return event->type == ETCFS__CONTROL__EVENT_TYPE__delete;
}

static int patch_order(const void *left, const void *right)
{
	const Etcfs__Control__Event *const *a = left, *const *b = right;
	return strcmp((*a)->record->id, (*b)->record->id);
}

/* The other half of a rename. NULL: the event is none. */
static const Etcfs__Control__Event *patch_find_partner(const struct patch *patch, const Etcfs__Control__Event *event)
{
	const Etcfs__Control__Event *const *found =
	    patch_is_delete(event)
	        ? bsearch(&event, patch->puts, patch->put_count, PATCH_POINTER_BYTES, patch_order)
	        : bsearch(&event, patch->deletes, patch->delete_count, PATCH_POINTER_BYTES, patch_order);
	return found != NULL && !bytes_equal(proto_bytes((*found)->record->key), proto_bytes(event->record->key))
	           ? *found
	           : NULL;
}

/* *ret_entry is NULL if there was no such key. The node checks the permissions as for etcfs diff. */
static enum err patch_find_entry(const struct patch *patch, ProtobufCBinaryData key, int64_t revision,
                                 struct arena *arena, const Etcfs__Control__TreeEntry **ret_entry)
{
	const Etcfs__Control__TreeRequest request = {.base = PROTO_BASE(etcfs__control__tree_request),
	                                             .path = key,
	                                             .until = key,
	                                             .when = arena_format(arena, "%" PRId64, revision)};
	const Etcfs__Control__TreeResponse *page;
	struct invocation asking = *patch->invocation;
	asking.local = true; /* The revision is from this node's log, as in tree_content(). */
	enum err err = client_try(&asking, "tree", &request.base, arena, &page);
	if (err != ERR_OK)
		return err;
	*ret_entry = NULL;
	for (size_t at = 0; at < page->n_entries; at++)
		if (bytes_equal(proto_bytes(page->entries[at]->key), proto_bytes(key)))
			*ret_entry = page->entries[at];
	return ERR_OK;
}

static enum cli_exit patch_explain(enum err err, const char *name)
{
	if (err == ERR_UNREACHABLE)
		return EXIT_NO_CONNECTION; /* the client has said why */
	if (err != ERR_COMPACTED && err != ERR_PERMISSION)
		return command_fail(EXIT_FAILED, "%s: %s", name, err_text(err));
	printf("unknown %s: %s\n", name,
	       err == ERR_COMPACTED ? "the history before this change has been compacted" : "permission denied");
	return EXIT_OK;
}

/* A renamed file is compared with the one that it replaces, because that is how editors save. Otherwise it is compared
 * with itself. */
static enum cli_exit patch_print_event(const struct patch *patch, const Etcfs__Control__Event *event)
{
	AUTO_ARENA struct arena arena = {0};
	const Etcfs__Control__Event *partner = patch_find_partner(patch, event);
	const Etcfs__Control__TreeEntry *before = NULL, *after = NULL;
	ProtobufCBinaryData key = event->record->key;
	const char *name = table_escape(proto_bytes(key), 0, &arena);
	if (key.len == 0 || key.data[0] != '/' || (partner != NULL && patch_is_delete(event)))
		return EXIT_OK; /* it is no file, or is shown with its new name */
	if (partner != NULL)
		printf("renamed %s -> %s\n", table_escape(proto_bytes(partner->record->key), 0, &arena), name);
	enum err err = patch_find_entry(patch, key, patch->revision - 1, &arena, &before);
	if (err == ERR_OK && before == NULL && partner != NULL)
		err = patch_find_entry(patch, partner->record->key, patch->revision - 1, &arena, &before);
	if (err == ERR_OK && !patch_is_delete(event))
		err = patch_find_entry(patch, key, patch->revision, &arena, &after);
	return err == ERR_OK ? difference_show_file(patch->invocation, patch->revision, before, after, &arena)
	                     : patch_explain(err, name);
}

enum cli_exit patch_print(const struct invocation *invocation, const Etcfs__Control__Change *change,
                          struct arena *arena)
{
	struct patch patch = {.invocation = invocation, .revision = change->revision};
	patch.deletes = arena_zero(arena, change->n_events + 1, PATCH_POINTER_BYTES);
	patch.puts = arena_zero(arena, change->n_events + 1, PATCH_POINTER_BYTES);
	for (size_t at = 0; at < change->n_events; at++) {
		if (patch_is_delete(change->events[at]))
			patch.deletes[patch.delete_count++] = change->events[at];
		else
			patch.puts[patch.put_count++] = change->events[at];
	}
	qsort(patch.deletes, patch.delete_count, PATCH_POINTER_BYTES, patch_order);
	qsort(patch.puts, patch.put_count, PATCH_POINTER_BYTES, patch_order);
	enum cli_exit status = EXIT_OK;
	for (size_t at = 0; at < change->n_events && status == EXIT_OK; at++)
		status = patch_print_event(&patch, change->events[at]);
	return status;
}
