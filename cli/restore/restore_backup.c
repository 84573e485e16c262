/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs restore --from: brings files of a backup back, in one revision. */
#include <inttypes.h>
#include <string.h>

#include "api/control/scope.h"
#include "base/proto.h"
#include "base/quantity.h"
#include "cli/local/links.h"
#include "cli/local/local.h"
#include "cli/local/saved.h"
#include "cli/restore/outcome.h"
#include "cli/restore/sources.h"
#include "client/node/client.h"
#include "store/object/top.h"

struct restoring {
	const char *path; /* in the backup */
	struct backup *backup;
	struct arena *arena;
	struct tree_listing now; /* the files in the cluster, unless they come back to another path */
	struct links links;
	Etcfs__Control__ImportRequest *request;
	size_t bytes;
};

/* Is the record still the newest one of its key? Then its content need not be sent, and does not count. */
static bool restoring_is_same(const struct restoring *restoring, const struct kv_record *record, struct arena *scratch)
{
	const Etcfs__Control__TreeEntry *now = tree_find(&restoring->now, record->key);
	return now != NULL && now->revision == record->mod_revision &&
	       strcmp(now->time, saved_time_exact(record->time_ns, scratch)) == 0;
}

/* Keys that had a lease stay away: nobody would keep it alive now. */
static enum cli_exit restoring_add(void *argument, const struct kv_record *record, struct arena *scratch)
{
	struct restoring *restoring = argument;
	Etcfs__Control__ImportRequest *request = restoring->request;
	Etcfs__Control__ApplyFile *file;
	if (record->lease != 0)
		return EXIT_OK;
	/* On /, the daemon leaves the objects of Kubernetes alone, so they must not count toward the limit. */
	bool is_spared = scope_trim(proto_bytes(request->path)).size == 0 && strcmp(restoring->path, "/") == 0 &&
	                 top_is_in_kubernetes(record->key);
	bool is_same = is_spared || restoring_is_same(restoring, record, scratch);
	enum cli_exit status = saved_file(is_same ? NULL : restoring->backup, restoring->path, record, scratch, &file);
	if (status != EXIT_OK)
		return status;
	if (file->id[0] != '\0' && !is_spared) {
		const struct link *link =
		    links_add(&restoring->links, 0, quantity_id(file->id), proto_bytes(file->name));
		file->link_to = proto_data(link->count > 1 ? link->name : BYTES_NONE);
	}
	file->leave = is_same && file->link_to.len == 0; /* the first name may become another file */
	restoring->bytes += local_size(file);
	if (restoring->bytes > CHANGE_BYTES_MAX)
		return command_fail(EXIT_FAILED,
		                    "%s exceeds the limit of %d MiB for one revision; choose a smaller directory, or "
		                    "use 'etcfs backup extract' followed by 'etcfs import'",
		                    restoring->path, LIMIT_VALUE_BYTES >> 20);
	request->files = arena_more(restoring->arena, request->files, request->n_files, sizeof file);
	request->files[request->n_files++] = local_dup(file, restoring->arena);
	return EXIT_OK;
}

static enum cli_exit restoring_add_above(void *argument, const struct kv_record *record, struct arena *scratch)
{
	struct restoring *restoring = argument;
	Etcfs__Control__ImportRequest *request = restoring->request;
	Etcfs__Control__ApplyFile *file;
	enum cli_exit status = saved_file(restoring->backup, "/", record, scratch, &file);
	if (status != EXIT_OK)
		return status;
	request->above = arena_more(restoring->arena, request->above, request->n_above, sizeof file);
	request->above[request->n_above++] = local_dup(file, restoring->arena);
	return EXIT_OK;
}

/* The directories above the path may be gone, too. Their permissions protected the files. */
static enum cli_exit restoring_read_above(struct restoring *restoring)
{
	struct bytes path = bytes_of_string(restoring->path);
	enum cli_exit status = EXIT_OK;
	for (size_t size = 2; size < path.size && status == EXIT_OK; size++)
		if (path.data[size - 1] == '/')
			status =
			    saved_one(restoring->backup, bytes_of(path.data, size), restoring_add_above, restoring);
	return status;
}

static enum cli_exit restore_read(struct restoring *restoring, const struct invocation *invocation, struct arena *arena)
{
	const struct backup_about *about = backup_about(restoring->backup);
	struct restore_outcome restored = {.moment.time_ns = about->made_ns};
	etcfs__control__restore_response__init(&restored.response);
	restored.response.at_revision = about->revision;
	restored.response.at_time = (char *)saved_time(about->made_ns, arena);
	links_init(&restoring->links);
	/* Either answer also says which owners the cluster stores by name, which saved_file() needs to know. */
	const Etcfs__Control__MembersRequest question = ETCFS__CONTROL__MEMBERS_REQUEST__INIT;
	const Etcfs__Control__MembersResponse *members;
	enum cli_exit status = invocation->to == NULL
	                           ? tree_list(invocation, restoring->path, NULL, arena, &restoring->now)
	                           : client_ask(invocation, "members", &question.base, arena, &members);
	if (status == EXIT_OK)
		status = restoring_read_above(restoring);
	if (status == EXIT_OK)
		status = saved_each(restoring->backup, restoring->path, restoring_add, restoring);
	if (status == EXIT_OK && restoring->request->n_files == 0)
		status = command_fail(EXIT_NOT_FOUND, "%s: no such file or directory in the backup", restoring->path);
	if (status == EXIT_OK && invocation->users)
		status = restore_select_accounts(invocation, restoring->request, arena);
	struct change change = change_of_import(invocation, restoring->request, arena);
	if (status == EXIT_OK)
		status = restore_make(&change, &restored);
	links_fini(&restoring->links);
	return status;
}

enum cli_exit restore_from_backup(const struct invocation *invocation, struct arena *arena)
{
	Etcfs__Control__ImportRequest request = ETCFS__CONTROL__IMPORT_REQUEST__INIT;
	struct restoring restoring = {.path = invocation->arguments[0], .arena = arena, .request = &request};
	enum cli_exit status = saved_open_files(invocation, invocation->from, &restoring.backup);
	if (status != EXIT_OK)
		return status;
	request.path = proto_data(bytes_of_string(invocation->to != NULL ? invocation->to : restoring.path));
	const struct backup_about *about = backup_about(restoring.backup);
	request.whole = request.remove = request.leaves_leased = true;
	request.keeps_attributes = about->kind == BACKUP_ETCD && !about->has_attributes;
	status = restore_read(&restoring, invocation, arena);
	backup_close(restoring.backup);
	return status;
}
