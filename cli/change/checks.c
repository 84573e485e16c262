/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/change/checks.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/control/scope.h"
#include "base/filename.h"
#include "base/memory.h"
#include "base/proto.h"
#include "base/visible.h"
#include "cli/service/followed.h"
#include "client/node/client.h"
#include "client/reload/checks.h"
#include "client/reload/services.h"

bool change_knows_paths(const struct invocation *invocation)
{
	return geteuid() == 0 && !client_is_remote(invocation);
}

/* ---- what a check sees ---- */

/* Where the files at and below a key are on this machine. */
struct place {
	const char *key, *path;
	const struct synced *synced; /* NULL for the mount */
};

/* Returns NULL if the place does not show the key. */
static const char *place_find_path(const struct place *place, const char *key, struct arena *arena)
{
	const char *rest = synced_rest(place->key, key);
	if (rest == NULL || (rest[0] == '\0' && place->synced == NULL))
		return NULL;
	const char *names = rest[0] != '\0' ? filename_path_of_key(bytes_of_string(rest + 1), arena) : NULL;
	char *path = arena_format(arena, "%s%s%s", place->path, names != NULL ? "/" : "", names != NULL ? names : "");
	for (char *above = arena_format(arena, "%s", path);
	     place->synced != NULL && strlen(above) > strlen(place->path); *strrchr(above, '/') = '\0')
		if (synced_skips(place->synced, above))
			return NULL;
	return path;
}

/* A hard link has the content of its other name, which is either in the request or an existing file. */
static void place_show_content(const struct plan *plan, const struct place *place, const struct planned_file *file,
                               struct preview_file *shown)
{
	struct arena *arena = plan->change->arena;
	struct bytes other = proto_bytes(file->wanted->link_to);
	const Etcfs__Control__ApplyFile *source =
	    other.size != 0 ? plan_find_file(plan->change->files, other) : file->wanted;
	shown->mode = file->wanted->mode;
	if (place->synced != NULL && file->form == PLANNED_RENDERED)
		shown->content = file->rendered;
	else if (source != NULL)
		shown->content = proto_bytes(source->value);
	else
		shown->source = place_find_path(
		    place, arena_format(arena, "%s/%s", plan->top, arena_dup_string(arena, other)), arena);
}

static enum cli_exit place_preview(const struct plan *plan, const struct place *place, struct preview *preview)
{
	for (struct planned_file *file = plan->files; file < plan->files + plan->count; file++) {
		struct preview_file shown = {.path = place_find_path(place, file->key, plan->change->arena)};
		if (shown.path == NULL || (place->synced != NULL && file->form == PLANNED_UNRENDERABLE))
			continue;
		TRY_EXIT(plan_load(plan, file));
		if (file->wanted != NULL)
			place_show_content(plan, place, file, &shown);
		if (file->wanted == NULL || S_ISREG(shown.mode) || S_ISDIR(shown.mode) || S_ISLNK(shown.mode))
			preview_add(preview, &shown, plan->change->arena);
	}
	return EXIT_OK;
}

/* The preview stays empty if this machine does not have the node's mount. */
static enum cli_exit place_preview_mount(const struct plan *plan, struct preview *preview)
{
	const Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	const Etcfs__Control__StatusResponse *node;
	TRY_EXIT(client_ask(plan->change->invocation, "status", &request.base, plan->change->arena, &node));
	AUTO_FREE char *mount = command_is_path(node->mount) ? realpath(node->mount, NULL) : NULL;
	return mount != NULL ? place_preview(plan, &(struct place){node->mount_key, mount, NULL}, preview) : EXIT_OK;
}

/* ---- --check ---- */

static enum cli_exit checks_run_given(const struct plan *plan)
{
	struct arena *arena = plan->change->arena;
	struct synced_list list;
	struct problem problem;
	if (synced_read(arena, &list, &problem) != ERR_OK)
		return command_fail(EXIT_FAILED, "%s", problem.text);
	struct preview *previews = arena_zero(arena, list.count + 1, sizeof *previews);
	TRY_EXIT(place_preview_mount(plan, &previews[list.count]));
	size_t shown = previews[list.count].count;
	for (size_t at = 0; at < list.count; at++) {
		const struct synced *synced = &list.all[at];
		if (synced->mistake == NULL && !synced_is_users(synced))
			TRY_EXIT(
			    place_preview(plan, &(struct place){synced->key, synced->path, synced}, &previews[at]));
		shown += previews[at].count;
	}
	if (shown == 0 && plan->count != 0)
		return command_fail(EXIT_FAILED,
		                    "cannot run --check on these files, because they are neither mounted nor synced on "
		                    "this machine; run the command on a machine that has them");
	struct shell_job job = {.preview_count = list.count + 1, .is_attended = true};
	job.previews = preview_extend_to_mounts(previews, &job.preview_count, arena);
	for (size_t at = 0; (job.command = plan->change->invocation->checks[at]) != NULL; at++) {
		const char *failure = shell_run(&job, arena).failure;
		if (failure != NULL)
			return command_fail(EXIT_FAILED, "the check '%s' %s, so nothing was changed", job.command,
			                    failure);
	}
	return EXIT_OK;
}

/* ---- the checks of this machine ---- */

/* Files that fail already, perhaps by an unrelated local typo, say nothing about the change. It may be a revocation, so
 * it goes ahead: each machine still checks it before applying it. */
static enum cli_exit checks_report(const struct place *place, struct shell_result result, struct shell_result before)
{
	AUTO_ARENA struct arena arena = {0};
	char *rest = result.output != NULL ? arena_format(&arena, "%s", result.output) : NULL;
	for (const char *line; (line = strsep(&rest, "\n")) != NULL;)
		fprintf(stderr, "%s\n", visible_string(line, &arena));
	if (before.failure == NULL)
		return command_fail(
		    EXIT_FAILED,
		    "%s: %s, so nothing was changed; fix the error, or pass '--check true' to skip this path's checks",
		    place->path, result.failure);
	command_warn("%s. The checks for %s already failed on this machine before this change, so it is saved anyway; "
	             "run 'etcfs rollout %s' to see whether machines apply it",
	             result.failure, place->path, place->key);
	return EXIT_OK;
}

static enum cli_exit checks_run_of_path(const struct plan *plan, const struct synced *synced)
{
	const struct place place = {synced->key, synced->path, synced};
	struct preview preview = {0};
	if (synced->mistake != NULL || checks_count(synced) == 0)
		return EXIT_OK;
	TRY_EXIT(place_preview(plan, &place, &preview));
	if (preview.count == 0)
		return EXIT_OK;
	const struct shell_result result = checks_run(synced, &preview, plan->change->arena);
	return result.failure == NULL ? EXIT_OK
	                              : checks_report(&place, result, checks_run(synced, NULL, plan->change->arena));
}

/* Whether a change is at or below a key that the service reads, or removes a directory above one. */
static bool checks_concern_service(const struct plan *plan, const struct local_service *service)
{
	struct bytes path = bytes_of_string(service->key);
	struct followed followed;
	struct invocation reader = *plan->change->invocation;
	bool concerns = false;
	reader.local = true; /* Otherwise each service could wait for a timeout of its own. */
	if (!followed_find(&reader, path, &followed))
		followed = followed_of_path(path);
	for (const struct followed_key *read = followed.keys; read < followed.keys + followed.count; read++) {
		if (!scope_overlaps(read->key, plan->change->path))
			continue;
		for (const struct planned_file *file = plan->files; file < plan->files + plan->count; file++)
			concerns |= scope_holds(read->key, bytes_of_string(file->key)) ||
			            (file->wanted == NULL && scope_holds(bytes_of_string(file->key), read->key));
	}
	followed_fini(&followed);
	return concerns;
}

static enum cli_exit checks_run_of_service(const struct plan *plan, const struct local_service *service)
{
	struct arena *arena = plan->change->arena;
	struct preview preview = {0};
	if (service->checks[0] == NULL || !checks_concern_service(plan, service))
		return EXIT_OK;
	TRY_EXIT(place_preview_mount(plan, &preview));
	if (preview.count == 0)
		return EXIT_OK;
	const struct shell_result result = services_check(service->checks, &preview, arena);
	return result.failure == NULL ? EXIT_OK
	                              : checks_report(&(struct place){.key = service->key, .path = service->name},
	                                              result, services_check(service->checks, NULL, arena));
}

static enum cli_exit checks_run_of_machine(const struct plan *plan)
{
	const struct local_services services = services_list(plan->change->arena);
	struct synced_list paths;
	struct problem problem;
	if (synced_read(plan->change->arena, &paths, &problem) != ERR_OK)
		paths.count = 0;
	for (size_t at = 0; at < paths.count; at++)
		TRY_EXIT(checks_run_of_path(plan, &paths.all[at]));
	for (size_t at = 0; at < services.count; at++)
		TRY_EXIT(checks_run_of_service(plan, &services.all[at]));
	return EXIT_OK;
}

enum cli_exit change_run_checks(const struct plan *plan)
{
	const struct invocation *invocation = plan->change->invocation;
	const char *why_unchecked = plan->change->why_unchecked;
	if (why_unchecked != NULL && invocation->checks[0] != NULL)
		return command_fail(EXIT_FAILED,
		                    "cannot run --check, because %s; choose a smaller directory, or omit the option",
		                    why_unchecked);
	if (plan->change->is_stepwise)
		command_warn("the changes need several revisions, so services may see some of them before the others");
	if (why_unchecked != NULL) {
		command_warn("the changes are not checked, because %s", why_unchecked);
		return EXIT_OK;
	}
	if (invocation->checks[0] != NULL)
		return checks_run_given(plan);
	return plan->count == 0 || invocation->dry_run || !change_knows_paths(invocation) ? EXIT_OK
	                                                                                  : checks_run_of_machine(plan);
}
