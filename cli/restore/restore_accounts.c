/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcfs restore --users. An account is several keys in a directory that it shares with all others. So the old state of
 * that directory is imported, with every other key marked to be left alone. That includes the records of deleted
 * accounts, which a restore must not forget.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/proto.h"
#include "cli/common/account_keys.h"
#include "cli/local/local.h"
#include "cli/restore/outcome.h"
#include "cli/restore/sources.h"
#include "client/node/client.h"

/* Restoring a group gives no membership back to a deleted user: the next user of that name would get it. */
static bool restore_is_selected(const struct invocation *invocation, const struct tree_listing *now,
                                ProtobufCBinaryData name)
{
	static const char *const lines[] = {"passwd", "shadow", "group", "gshadow"};
	AUTO_ARENA struct arena arena = {0};
	char *part = arena_dup_string(&arena, proto_bytes(name));
	if (strchr(part, '/') != NULL || !account_keys_match(invocation->account, name))
		return false;
	const char *owner = strsep(&part, ":");
	for (size_t at = 0; at < sizeof lines / sizeof *lines; at++)
		if (strcmp(part, lines[at]) == 0)
			return true;
	const char *user = arena_format(&arena, "%s/%s:passwd", invocation->arguments[0], owner);
	return strncmp(part, "member:", strlen("member:")) == 0 &&
	       (invocation->account == NULL || strcmp(owner, invocation->account) == 0 ||
	        tree_find(now, bytes_of_string(user)) != NULL);
}

static void restore_add(Etcfs__Control__ImportRequest *request, Etcfs__Control__ApplyFile *file, struct arena *arena)
{
	request->files = arena_more(arena, request->files, request->n_files, sizeof(void *));
	request->files[request->n_files++] = file;
}

static Etcfs__Control__ApplyFile *restore_left_alone(struct bytes name, struct arena *arena)
{
	Etcfs__Control__ApplyFile *file = arena_take(arena, sizeof *file);
	*file = (Etcfs__Control__ApplyFile){
	    .base = PROTO_BASE(etcfs__control__apply_file), .name = proto_data(name), .leave = true};
	return file;
}

enum cli_exit restore_select_accounts(const struct invocation *invocation, Etcfs__Control__ImportRequest *request,
                                      struct arena *arena)
{
	const Etcfs__Control__ImportRequest past = *request;
	struct tree_listing now;
	enum cli_exit status = tree_list(invocation, invocation->arguments[0], NULL, arena, &now);
	if (status != EXIT_OK)
		return status;
	request->files = NULL;
	request->n_files = 0;
	request->seen_revision = now.revision;
	size_t tops = 0;
	for (size_t at = 0; at < past.n_files; at++) {
		bool is_top = bytes_equal(proto_bytes(past.files[at]->name), BYTES_LITERAL("/"));
		if (is_top) {
			past.files[at]->leave =
			    tree_find(&now, bytes_of_string(arena_format(arena, "%s/", invocation->arguments[0]))) !=
			    NULL;
			tops++;
		}
		if (is_top || restore_is_selected(invocation, &now, past.files[at]->name))
			restore_add(request, past.files[at], arena);
	}
	if (request->n_files == tops && invocation->account == NULL)
		return command_fail(EXIT_NOT_FOUND, "no accounts were synced at that time, so there is nothing to "
		                                    "restore; choose a revision from 'etcfs log --users'");
	if (request->n_files == tops)
		return command_fail(EXIT_NOT_FOUND,
		                    "cannot restore the account %s, because it was not synced at that time; choose a "
		                    "revision from 'etcfs log --users'",
		                    invocation->account);
	for (size_t at = 0; at < now.count; at++) {
		struct bytes key = proto_bytes(now.entries[at]->key),
		             name = bytes_part(key, past.path.len + 1, key.size);
		if (name.size != 0 && !restore_is_selected(invocation, &now, proto_data(name)))
			restore_add(request, restore_left_alone(name, arena), arena);
	}
	qsort(request->files + tops, request->n_files - tops, sizeof(void *), local_order);
	return EXIT_OK;
}

enum cli_exit restore_accounts(const struct invocation *invocation, struct arena *arena)
{
	Etcfs__Control__ImportRequest request = {.base = PROTO_BASE(etcfs__control__import_request),
	                                         .path = proto_data(bytes_of_string(invocation->arguments[0])),
	                                         .whole = true,
	                                         .remove = true};
	struct restore_outcome restored = {.response = ETCFS__CONTROL__RESTORE_RESPONSE__INIT};
	enum cli_exit status = moment_read(invocation->at, arena, &restored.moment);
	Etcfs__Control__ExportRequest past = {.base = PROTO_BASE(etcfs__control__export_request),
	                                      .path = request.path,
	                                      .when = (char *)restored.moment.when};
	for (bool more = true; more && status == EXIT_OK;) {
		const Etcfs__Control__ExportResponse *page;
		status = client_ask(invocation, "export", &past.base, arena, &page);
		if (status != EXIT_OK)
			return status;
		for (size_t at = 0; at < page->n_files; at++)
			restore_add(&request, page->files[at], arena);
		restored.response.at_revision = page->revision;
		past.when = arena_format(arena, "%" PRId64, page->revision);
		past.after = page->last;
		more = page->more;
	}
	if (status == EXIT_OK)
		status = restore_select_accounts(invocation, &request, arena);
	struct change change = change_of_import(invocation, &request, arena);
	return status == EXIT_OK ? restore_make(&change, &restored) : status;
}
