/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/change/checked.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/control/scope.h"
#include "base/filename.h"
#include "base/memory.h"
#include "base/proto.h"
#include "base/visible.h"
#include "cli/common/tree_client.h"
#include "cli/change/trees.h"
#include "cli/service/followed.h"
#include "client/local/checks.h"
#include "client/local/services.h"
#include "client/local/template_facts.h"
#include "client/node/client.h"
#include "client/terminal/terminal.h"
#include "store/object/sync_attr.h"

struct checked_service {
	const struct local_service *service;
	const char **keys; /* Those that it reads, also through links, and that overlap with the request. */
	size_t key_count;
};

/* The files of a request, and what it changes. */
struct checked {
	const struct invocation *invocation;
	struct arena *arena;
	const char *top; /* the key of the request, without a '/' at its end */
	Etcfs__Control__ApplyFile *const *files;
	size_t file_count;
	struct checked_change {
		const char *key;                       /* without a '/' at its end */
		const Etcfs__Control__ApplyFile *file; /* NULL: it is removed */
		enum { CHECKED_PLAIN, CHECKED_RENDERED, CHECKED_UNRENDERABLE } kind;
		struct bytes rendered;
	} * changes;
	size_t change_count;
	struct synced_list guarded;       /* without --check: the synced paths at `top` that have checks */
	struct checked_service *services; /* the same for `etcfs service` */
	size_t service_count;
	struct tree_listing templates; /* at `top`, if they must keep their tags */
	bool is_from_past;             /* a restore or an import, whose templates were stored before */
};

static const char *checked_key(const struct checked *checked, struct bytes name)
{
	name = scope_trim(name);
	return arena_format(checked->arena, "%s%s%s", checked->top, name.size != 0 ? "/" : "",
	                    arena_dup_string(checked->arena, name));
}

static void checked_add(struct checked *checked, struct bytes name, const Etcfs__Control__ApplyFile *file)
{
	checked->changes =
	    arena_more(checked->arena, checked->changes, checked->change_count, sizeof *checked->changes);
	checked->changes[checked->change_count++] =
	    (struct checked_change){.key = checked_key(checked, name), .file = file};
}

static int checked_order(const void *name, const void *file)
{
	return bytes_compare(*(const struct bytes *)name,
	                     proto_bytes((*(Etcfs__Control__ApplyFile *const *)file)->name));
}

/* The top comes first, whatever its name. NULL: the request does not have the name. */
static const Etcfs__Control__ApplyFile *checked_find(const struct checked *checked, struct bytes name)
{
	size_t has_top = checked->file_count != 0 && scope_trim(proto_bytes(checked->files[0]->name)).size == 0;
	if (scope_trim(name).size == 0)
		return has_top ? checked->files[0] : NULL;
	Etcfs__Control__ApplyFile *const *found =
	    bsearch(&name, checked->files + has_top, checked->file_count - has_top, sizeof(void *), checked_order);
	return found != NULL ? *found : NULL;
}

/* Where the files at and below a key are on this machine. */
struct checked_place {
	const char *key, *path;
	const struct synced *synced; /* NULL: the mount */
};

/* NULL: the place does not show the key. */
static const char *checked_path(const struct checked *checked, const struct checked_place *place, const char *key)
{
	const char *rest = synced_rest(place->key, key);
	if (rest == NULL || (rest[0] == '\0' && place->synced == NULL))
		return NULL;
	const char *names = rest[0] != '\0' ? filename_path_of_key(bytes_of_string(rest + 1), checked->arena) : NULL;
	char *path =
	    arena_format(checked->arena, "%s%s%s", place->path, names != NULL ? "/" : "", names != NULL ? names : "");
	for (char *above = arena_format(checked->arena, "%s", path);
	     place->synced != NULL && strlen(above) > strlen(place->path); *strrchr(above, '/') = '\0')
		if (synced_skips(place->synced, above))
			return NULL;
	return path;
}

static struct preview checked_preview(const struct checked *checked, const struct checked_place *place)
{
	struct preview preview = {0};
	for (const struct checked_change *change = checked->changes; change < checked->changes + checked->change_count;
	     change++) {
		const Etcfs__Control__ApplyFile *file = change->file;
		struct preview_file shown = {.path = checked_path(checked, place, change->key),
		                             .mode = file != NULL ? file->mode : 0};
		if (file != NULL && file->link_to.len != 0 &&
		    (file = checked_find(checked, proto_bytes(file->link_to))) == NULL)
			shown.source =
			    checked_path(checked, place, checked_key(checked, proto_bytes(change->file->link_to)));
		shown.content = file != NULL ? proto_bytes(file->value) : BYTES_NONE;
		if (place->synced != NULL && change->kind == CHECKED_UNRENDERABLE)
			continue;
		if (place->synced != NULL && change->kind == CHECKED_RENDERED)
			shown.content = change->rendered;
		if (shown.path != NULL &&
		    (shown.mode == 0 || S_ISREG(shown.mode) || S_ISDIR(shown.mode) || S_ISLNK(shown.mode)))
			preview_add(&preview, &shown, checked->arena);
	}
	return preview;
}

static enum cli_exit checked_run_given(const struct checked *checked)
{
	const Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	const Etcfs__Control__StatusResponse *node;
	struct synced_list list;
	struct problem problem;
	enum cli_exit status = client_ask(checked->invocation, "status", &request.base, checked->arena, &node);
	if (status != EXIT_OK)
		return status;
	if (synced_read(checked->arena, &list, &problem) != ERR_OK)
		return command_fail(EXIT_FAILED, "%s", problem.text);
	struct preview *previews = arena_zero(checked->arena, list.count + 1, sizeof *previews);
	AUTO_FREE char *mount = command_is_path(node->mount) ? realpath(node->mount, NULL) : NULL;
	if (mount != NULL)
		previews[list.count] = checked_preview(checked, &(struct checked_place){node->mount_key, mount, NULL});
	size_t shown = previews[list.count].count;
	for (size_t at = 0; at < list.count; at++) {
		const struct synced *synced = &list.all[at];
		if (synced->mistake == NULL && !synced_is_users(synced))
			previews[at] =
			    checked_preview(checked, &(struct checked_place){synced->key, synced->path, synced});
		shown += previews[at].count;
	}
	if (shown == 0 && checked->change_count != 0)
		return command_fail(EXIT_FAILED,
		                    "cannot run --check on these files, because they are neither mounted nor synced on "
		                    "this machine; run the command on a machine that has them");
	struct shell_job job = {.preview_count = list.count + 1, .is_attended = true};
	job.previews = preview_extend_to_mounts(previews, &job.preview_count, checked->arena);
	for (size_t at = 0; (job.command = checked->invocation->checks[at]) != NULL; at++) {
		const char *failure = shell_run(&job, checked->arena).failure;
		if (failure != NULL)
			return command_fail(EXIT_FAILED, "the check '%s' %s, so nothing was changed", job.command,
			                    failure);
	}
	return EXIT_OK;
}

/* Files that fail already, perhaps by an unrelated local typo, say nothing about the change. It may be a revocation, so
 * it goes ahead: each machine still checks it before applying it. */
static enum cli_exit checked_report(const struct checked *checked, const struct checked_place *place,
                                    const struct shell_result *result, const struct shell_result *before)
{
	char *rest = result->output != NULL ? arena_format(checked->arena, "%s", result->output) : NULL;
	for (const char *line; (line = strsep(&rest, "\n")) != NULL;)
		fprintf(stderr, "%s\n", visible_string(line, checked->arena));
	if (before->failure != NULL)
		return command_fail(EXIT_OK,
		                    "warning: %s. The checks for %s already failed on this machine before this change, "
		                    "so it is saved anyway; run 'etcfs rollout %s' to see whether machines apply it",
		                    result->failure, place->path, place->key);
	return command_fail(
	    EXIT_FAILED,
	    "%s: %s, so nothing was changed; fix the error, or pass '--check true' to skip this path's checks",
	    place->path, result->failure);
}

static enum cli_exit checked_run_path(const struct checked *checked, const struct synced *synced)
{
	const struct checked_place place = {synced->key, synced->path, synced};
	const struct preview preview = checked_preview(checked, &place);
	if (preview.count == 0)
		return EXIT_OK;
	const struct shell_result result = checks_run(synced, &preview, checked->arena);
	if (result.failure == NULL)
		return EXIT_OK;
	const struct shell_result before = checks_run(synced, NULL, checked->arena);
	return checked_report(checked, &place, &result, &before);
}

/* Whether one of the changes is at or below a key of the service, or removes a directory above one. */
static bool checked_concerns(const struct checked *checked, const struct checked_service *service)
{
	for (const struct checked_change *change = checked->changes; change < checked->changes + checked->change_count;
	     change++)
		for (size_t at = 0; at < service->key_count; at++)
			if (synced_rest(service->keys[at], change->key) != NULL ||
			    (change->file == NULL && synced_rest(change->key, service->keys[at]) != NULL))
				return true;
	return false;
}

static enum cli_exit checked_run_service(const struct checked *checked, const struct local_service *service)
{
	const Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	const Etcfs__Control__StatusResponse *node;
	enum cli_exit status = client_ask(checked->invocation, "status", &request.base, checked->arena, &node);
	AUTO_FREE char *mount = status == EXIT_OK && command_is_path(node->mount) ? realpath(node->mount, NULL) : NULL;
	if (mount == NULL)
		return status;
	const struct preview preview = checked_preview(checked, &(struct checked_place){node->mount_key, mount, NULL});
	const struct shell_result result = services_check(service->checks, &preview, checked->arena);
	if (result.failure == NULL)
		return EXIT_OK;
	const struct shell_result before = services_check(service->checks, NULL, checked->arena);
	return checked_report(checked, &(struct checked_place){.key = service->key, .path = service->name}, &result,
	                      &before);
}

bool checked_has_mark(Etcfs__Control__Xattr *const *xattrs, size_t count)
{
	for (size_t at = 0; at < count; at++)
		if (bytes_equal(proto_bytes(xattrs[at]->name), BYTES_LITERAL(SYNC_ATTR_OWNER)))
			return bytes_have_prefix(proto_bytes(xattrs[at]->value), BYTES_LITERAL(SYNC_ATTR_TEMPLATE));
	return false;
}

static bool checked_may_be_template(struct bytes content, struct arena *arena)
{
	return template_has_tags(content) || template_find_mistake(content, content, arena).text != NULL;
}

/* `entry` is the template that is being replaced, if there is one. */
static enum cli_exit checked_find_mistake(const struct checked *checked, const struct checked_change *change,
                                          const Etcfs__Control__TreeEntry *entry, int64_t revision)
{
	const char *key = visible_string(change->key, checked->arena);
	struct bytes source = proto_bytes(change->file->value), stored = source;
	enum cli_exit status = EXIT_OK;
	if (entry != NULL && !checked->is_from_past)
		status = tree_content(checked->invocation, entry->key, revision, checked->arena, &stored);
	const struct template_mistake mistake = template_find_mistake(source, stored, checked->arena);
	if (status != EXIT_OK || mistake.text == NULL)
		return status;
	if (mistake.is_refused)
		return command_fail(EXIT_FAILED, "nothing was changed, because the template %s has a mistake: %s", key,
		                    mistake.text);
	return command_fail(EXIT_OK, "warning: the template %s may have a mistake: %s", key, mistake.text);
}

/* The checks see a template as sync would install it on this machine. */
static enum cli_exit checked_render(const struct checked *checked, struct checked_change *change)
{
	const Etcfs__Control__ApplyFile *file = change->file;
	struct tree_listing now;
	struct problem problem;
	if (file == NULL || !S_ISREG(file->mode) || !checked_may_be_template(proto_bytes(file->value), checked->arena))
		return EXIT_OK;
	enum cli_exit status = tree_list(checked->invocation, change->key, NULL, checked->arena, &now);
	const Etcfs__Control__TreeEntry *entry =
	    status == EXIT_OK ? tree_find(&now, bytes_of_string(change->key)) : NULL;
	if (status != EXIT_OK || !(checked_has_mark(file->xattrs, file->n_xattrs) ||
	                           (entry != NULL && checked_has_mark(entry->xattrs, entry->n_xattrs))))
		return status;
	enum err err = template_render(proto_bytes(file->value), template_facts_read(checked->arena), checked->arena,
	                               &change->rendered, &problem);
	const char *key = visible_string(change->key, checked->arena);
	change->kind = err == ERR_OK ? CHECKED_RENDERED : CHECKED_UNRENDERABLE;
	if (err == ERR_INVALID)
		return command_fail(EXIT_FAILED, "nothing was changed, because the template %s is invalid: %s", key,
		                    problem.text);
	if (err != ERR_OK)
		command_fail(EXIT_OK, "warning: the template %s cannot be rendered here, so it was not checked: %s",
		             key, problem.text);
	return checked_find_mistake(checked, change, entry, now.revision);
}

static enum cli_exit checked_find_templates(struct checked *checked, ProtobufCBinaryData path)
{
	struct tree_listing now = {0}, *templates = &checked->templates;
	enum cli_exit status = EXIT_OK;
	if (checked_knows_paths(checked->invocation))
		status = tree_list(checked->invocation, arena_dup_string(checked->arena, proto_bytes(path)), NULL,
		                   checked->arena, &now);
	*templates = (struct tree_listing){.entries = now.entries, .revision = now.revision};
	for (size_t at = 0; at < now.count; at++)
		if (checked_has_mark(now.entries[at]->xattrs, now.entries[at]->n_xattrs))
			templates->entries[templates->count++] = now.entries[at];
	return status;
}

/* A version from before the tags, or a copy of an installed file, has the values of one machine. */
static enum cli_exit checked_keep_tags(const struct checked *checked)
{
	const struct invocation *invocation = checked->invocation;
	bool loses_tags = false;
	for (size_t at = 0; at < checked->change_count; at++) {
		const struct checked_change *change = &checked->changes[at];
		const Etcfs__Control__TreeEntry *entry = tree_find(&checked->templates, bytes_of_string(change->key));
		struct bytes now;
		if (entry == NULL || change->file == NULL || template_has_tags(proto_bytes(change->file->value)))
			continue;
		enum cli_exit status =
		    tree_content(invocation, entry->key, checked->templates.revision, checked->arena, &now);
		if (status != EXIT_OK)
			return status;
		if (!template_has_tags(now))
			continue;
		loses_tags = true;
		command_fail(EXIT_OK,
		             "warning: the template %s is being replaced by a version without tags, which gives all "
		             "machines the same values",
		             visible_string(change->key, checked->arena));
	}
	if (!loses_tags || invocation->yes || invocation->dry_run)
		return EXIT_OK;
	if (trees_asks_first(invocation))
		return terminal_confirm("Continue?") ? EXIT_OK : trees_declined();
	return command_fail(EXIT_FAILED, "nothing was changed; pass --yes to remove the template's tags anyway");
}

static enum cli_exit checked_run(const struct checked *checked)
{
	enum cli_exit status = checked_keep_tags(checked);
	for (size_t at = 0; at < checked->change_count && status == EXIT_OK; at++)
		status = checked_render(checked, &checked->changes[at]);
	if (status == EXIT_OK && checked->invocation->checks[0] != NULL)
		status = checked_run_given(checked);
	for (size_t at = 0; at < checked->guarded.count && status == EXIT_OK; at++)
		status = checked_run_path(checked, &checked->guarded.all[at]);
	for (size_t at = 0; at < checked->service_count && status == EXIT_OK; at++)
		if (checked_concerns(checked, &checked->services[at]))
			status = checked_run_service(checked, checked->services[at].service);
	return status;
}

bool checked_knows_paths(const struct invocation *invocation)
{
	return geteuid() == 0 && !client_is_remote(invocation);
}

static void checked_find_keys(const struct checked *checked, struct checked_service *service)
{
	struct bytes path = bytes_of_string(service->service->key);
	struct followed followed;
	struct invocation reader = *checked->invocation;
	reader.local = true; /* Without a quorum, each service would wait for its own timeout. */
	if (!followed_find(&reader, path, &followed))
		followed = followed_of_path(path);
	service->keys = arena_zero(checked->arena, followed.count, sizeof *service->keys);
	for (size_t at = 0; at < followed.count; at++) {
		const char *key = arena_dup_string(checked->arena, followed.keys[at].key);
		if (synced_rest(key, checked->top) != NULL || synced_rest(checked->top, key) != NULL)
			service->keys[service->key_count++] = key;
	}
	followed_fini(&followed);
}

static void checked_find_services(struct checked *checked)
{
	const struct local_services list = services_list(checked->arena);
	checked->services = arena_zero(checked->arena, list.count + 1, sizeof *checked->services);
	for (size_t at = 0; at < list.count; at++) {
		struct checked_service service = {.service = &list.all[at]};
		if (list.all[at].checks[0] != NULL)
			checked_find_keys(checked, &service);
		if (service.key_count != 0)
			checked->services[checked->service_count++] = service;
	}
}

static struct checked checked_of(const struct invocation *invocation, ProtobufCBinaryData path, struct arena *arena)
{
	struct checked checked = {
	    .invocation = invocation, .arena = arena, .top = arena_dup_string(arena, scope_trim(proto_bytes(path)))};
	struct synced_list list;
	struct problem problem;
	if (invocation->checks[0] != NULL || invocation->dry_run || !checked_knows_paths(invocation))
		return checked;
	checked_find_services(&checked);
	if (synced_read(arena, &list, &problem) != ERR_OK)
		return checked;
	checked.guarded.all = list.all;
	for (size_t at = 0; at < list.count; at++) {
		const struct synced synced = list.all[at];
		if (synced.mistake == NULL && checks_count(&synced) != 0 &&
		    (synced_rest(synced.key, checked.top) != NULL || synced_rest(checked.top, synced.key) != NULL))
			checked.guarded.all[checked.guarded.count++] = synced;
	}
	return checked;
}

static bool checked_has_checks(const struct checked *checked)
{
	return checked->invocation->checks[0] != NULL || checked->guarded.count != 0 || checked->service_count != 0 ||
	       checked->templates.count != 0;
}

/* The syntax of a template is checked even if its path has no checks. */
static bool checked_has_tags(const struct invocation *invocation, Etcfs__Control__ApplyFile *const *files, size_t count)
{
	AUTO_ARENA struct arena arena = {0};
	for (size_t at = 0; at < count && !invocation->dry_run && checked_knows_paths(invocation); at++)
		if (checked_may_be_template(proto_bytes(files[at]->value), &arena))
			return true;
	return false;
}

static struct bytes checked_name(const struct checked *checked, ProtobufCBinaryData key)
{
	return bytes_part(proto_bytes(key), strlen(checked->top) + 1, key.len);
}

/* Adds the changes that a dry run has found. */
static void checked_add_plan(struct checked *checked, Etcfs__Control__PlannedChange *const *changes, size_t count)
{
	for (size_t at = 0; at < count; at++) {
		struct bytes name = checked_name(checked, changes[at]->key);
		bool is_removed = changes[at]->kind == ETCFS__CONTROL__PLANNED_KIND__removed;
		const Etcfs__Control__ApplyFile *file = is_removed ? NULL : checked_find(checked, name);
		if (changes[at]->key.len >= strlen(checked->top) && (is_removed || file != NULL))
			checked_add(checked, name, file);
	}
}

enum cli_exit checked_apply(const struct invocation *invocation, Etcfs__Control__ApplyRequest *request, bool keeps_tags,
                            struct arena *arena)
{
	struct checked checked = checked_of(invocation, request->path, arena);
	Etcfs__Control__ApplyRequest dry = *request;
	const Etcfs__Control__ApplyResponse *plan;
	enum cli_exit status = keeps_tags ? checked_find_templates(&checked, request->path) : EXIT_OK;
	if (status != EXIT_OK ||
	    (!checked_has_checks(&checked) && !checked_has_tags(invocation, request->files, request->n_files)))
		return status;
	dry.dry_run = true;
	status = client_ask(invocation, "apply", &dry.base, arena, &plan);
	if (status != EXIT_OK)
		return status;
	checked.files = request->files;
	checked.file_count = request->n_files;
	checked_add_plan(&checked, plan->changes, plan->n_changes);
	if (request->base_revision == 0 && invocation->checks[0] != NULL)
		request->base_revision = plan->at_revision;
	return checked_run(&checked);
}

enum cli_exit checked_import(const struct invocation *invocation, const Etcfs__Control__ImportRequest *request,
                             struct arena *arena)
{
	struct checked checked = checked_of(invocation, request->path, arena);
	Etcfs__Control__ImportRequest dry = *request;
	const Etcfs__Control__ImportResponse *plan;
	checked.is_from_past = true;
	enum cli_exit status = checked_find_templates(&checked, request->path);
	if (status != EXIT_OK || !checked_has_checks(&checked))
		return status;
	dry.dry_run = true;
	checked.files = request->files;
	checked.file_count = request->n_files;
	status = client_ask(invocation, "import", &dry.base, arena, &plan);
	if (status != EXIT_OK)
		return status;
	checked_add_plan(&checked, plan->changes, plan->n_changes);
	return checked_run(&checked);
}

static enum cli_exit checked_add_restored(struct checked *checked, const struct tree_listing *past,
                                          ProtobufCBinaryData key)
{
	const Etcfs__Control__TreeEntry *entry = tree_find(past, proto_bytes(key));
	Etcfs__Control__ApplyFile *file = arena_zero(checked->arena, 1, sizeof *file);
	struct bytes content = BYTES_NONE;
	enum cli_exit status = EXIT_OK;
	if (key.len < strlen(checked->top)) /* a directory above it */
		return EXIT_OK;
	if (entry != NULL && (S_ISREG(entry->mode) || S_ISLNK(entry->mode)))
		status = tree_content(checked->invocation, key, past->revision, checked->arena, &content);
	file->mode = entry != NULL ? entry->mode : 0;
	file->value = proto_data(content);
	file->xattrs = entry != NULL ? entry->xattrs : NULL;
	file->n_xattrs = entry != NULL ? entry->n_xattrs : 0;
	checked_add(checked, checked_name(checked, key), entry != NULL ? file : NULL);
	return status;
}

enum cli_exit checked_restore(const struct invocation *invocation, Etcfs__Control__RestoreRequest *request,
                              struct arena *arena)
{
	struct checked checked = checked_of(invocation, request->path, arena);
	Etcfs__Control__RestoreRequest dry = *request;
	const Etcfs__Control__RestoreResponse *plan;
	struct tree_listing past;
	checked.is_from_past = true;
	enum cli_exit status = checked_find_templates(&checked, request->path);
	if (status != EXIT_OK || !checked_has_checks(&checked))
		return status;
	dry.dry_run = true;
	status = client_ask(invocation, "restore", &dry.base, arena, &plan);
	if (status != EXIT_OK)
		return status;
	request->when = arena_format(arena, "%" PRId64, plan->at_revision);
	status =
	    tree_list(invocation, arena_dup_string(arena, proto_bytes(request->path)), request->when, arena, &past);
	for (size_t at = 0; at < plan->n_changes && status == EXIT_OK; at++)
		status = checked_add_restored(&checked, &past, plan->changes[at]->key);
	return status == EXIT_OK ? checked_run(&checked) : status;
}

enum cli_exit checked_amend(const struct invocation *invocation, const Etcfs__Control__AmendRequest *request,
                            struct arena *arena)
{
	struct checked checked = checked_of(invocation, request->path, arena);
	if (!checked_has_checks(&checked) && !checked_has_tags(invocation, request->files, request->n_files))
		return EXIT_OK;
	checked.files = request->files;
	checked.file_count = request->n_files;
	for (size_t at = 0; at < request->n_files; at++)
		checked_add(&checked, proto_bytes(request->files[at]->name), request->files[at]);
	for (size_t at = 0; at < request->n_removed; at++)
		checked_add(&checked, proto_bytes(request->removed[at]), NULL);
	return checked_run(&checked);
}
