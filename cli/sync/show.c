/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/show.h"

#include <string.h>

#include "base/proto.h"
#include "base/visible.h"
#include "cli/sync/advice.h"
#include "cli/sync/moves.h"
#include "cli/sync/warnings.h"
#include "client/local/parts.h"
#include "client/terminal/table.h"
#include "sync/service/serve.h"

enum { SHOW_FILES_MAX = 20 /* of one path; --json has all */ };

void show_steps(const struct round *round)
{
	AUTO_ARENA struct arena arena = {0};
	size_t count = 0;
	if (round->invocation->json)
		return;
	FOR_EACH_NAME(name, &round->state.names) {
		bool publishes = name->decision.step == STEP_PUBLISH,
		     stays = name_exists(name, publishes ? SIDE_LOCAL : SIDE_CLUSTER);
		const char *verb = name->decision.is_done ? (publishes ? "published" : "applied")
		                   : publishes            ? "to publish"
		                                          : "to apply";
		if ((round->kind == ROUND_DRY_RUN ? name_is_copied(name) : name->decision.is_done) &&
		    ++count <= SHOW_FILES_MAX)
			printf("%-*s %s%s\n", SHOW_COLUMN_WIDTH, verb,
			       visible_string(round_show(round, name, &arena), &arena), stays ? "" : " (removed)");
	}
	if (count > SHOW_FILES_MAX)
		printf("and %zu more\n", count - SHOW_FILES_MAX);
	if (round->source.kept != NULL)
		printf("the files that were here before are in %s\n", round->source.kept);
}

/* ---- the state of paths ---- */

static Etcfs__Control__SyncFile *show_file(const char *path, const char *state, struct cause cause, struct arena *arena)
{
	Etcfs__Control__SyncFile *file = arena_take(arena, sizeof *file);
	*file = (Etcfs__Control__SyncFile){.base = PROTO_BASE(etcfs__control__sync_file),
	                                   .path = proto_data(bytes_of_string(path)),
	                                   .state = (char *)state,
	                                   .reason = arena_format(arena, "%s", cause.text),
	                                   .cause = (char *)cause_rows[cause.code].code};
	return file;
}

/* A file that is pending in another path of the entry says nothing about this one. */
static enum path_state show_find_state(const struct round *round, const struct names *names, struct cause cause)
{
	bool is_elsewhere =
	    cause.code == CAUSE_NONE && names->has_parts && names_have(&round->state.names, name_is_pending);
	if ((cause.code != CAUSE_STANDBY && !is_elsewhere) || names_have(names, name_is_held))
		return round_state(round);
	return round->waits.code != CAUSE_NONE || names_have(names, name_is_pending) ? PATH_WAITING : PATH_SAME;
}

/* The advice looks each file up in this list, so it has only those that are printed. */
static void show_note_exclusion(struct session *session, const struct name *name, const Etcfs__Control__SyncPath *path)
{
	if (cause_rows[name->decision.cause.code].only_here == NULL || name_is_directory(name) ||
	    name->base.mode != 0 || name_exists(name, SIDE_CLUSTER) || path->n_files > SHOW_FILES_MAX)
		return;
	const char *pattern = moves_exception(session->round.synced, name, session->arena);
	if (pattern == NULL)
		return;
	session->exclusions =
	    arena_more(session->arena, session->exclusions, session->exclusion_count, sizeof *session->exclusions);
	session->exclusions[session->exclusion_count++] = (struct exclusion){path->files[path->n_files - 1], pattern};
}

static Etcfs__Control__SyncPath *show_describe(struct session *session, size_t part)
{
	const struct round *round = &session->round;
	struct arena *arena = session->arena;
	const struct synced synced = parts_path(round->synced, part);
	const struct names names = names_below(&round->state.names, parts_name(round->synced, part), arena);
	Etcfs__Control__SyncPath *path = arena_take(arena, sizeof *path);
	struct cause cause = round_summarize(round, arena);
	enum path_state outcome = show_find_state(round, &names, cause);
	bool has_output = outcome >= PATH_HELD || cause.code != CAUSE_NONE || !names.has_parts;
	*path =
	    (Etcfs__Control__SyncPath){.base = PROTO_BASE(etcfs__control__sync_path),
	                               .path = proto_data(bytes_of_string(synced.path)),
	                               .key = proto_data(bytes_of_string(synced.key)),
	                               .state = (char *)(outcome >= PATH_HELD      ? "held"
	                                                 : outcome == PATH_WAITING ? "waiting"
	                                                                           : "same"),
	                               .reason = arena_format(arena, "%s", cause.text ?: ""),
	                               .cause = (char *)cause_rows[cause.code].code,
	                               .output = arena_format(arena, "%s", has_output ? round_output(round) ?: "" : ""),
	                               .paused = synced.is_paused};
	FOR_EACH_NAME(name, &names) {
		if (name_is_pending(name)) {
			path->files = arena_more(arena, path->files, path->n_files, sizeof(void *));
			path->files[path->n_files++] =
			    show_file(round_show(round, name, arena), name_is_held(name) ? "held" : "waiting",
			              name_cause(name), arena);
			show_note_exclusion(session, name, path);
		}
		if (name->saved.kept.text != NULL) {
			path->kept = arena_more(arena, path->kept, path->n_kept, sizeof(void *));
			path->kept[path->n_kept++] = show_file(round_show(round, name, arena), "kept",
			                                       (struct cause){.text = name->saved.kept.text}, arena);
		}
	}
	warnings_print_suspects(&synced, arena);
	return path;
}

static bool show_includes(const struct synced *entry, size_t part, const char *below)
{
	return below[0] == '\0' || parts_find(entry, below) == part;
}

void show_add(struct session *session, const char *below)
{
	Etcfs__Control__SyncSummary *summary = &session->summary;
	const struct round *round = &session->round;
	struct arena *arena = session->arena;
	for (size_t part = 0; part < parts_count(round->synced); part++) {
		if (!show_includes(round->synced, part, below))
			continue;
		summary->paths = arena_more(arena, summary->paths, summary->n_paths, sizeof(void *));
		summary->paths[summary->n_paths++] = show_describe(session, part);
	}
	if (round->warning != NULL)
		command_fail(EXIT_OK, "warning: %s: %s", parts_describe(round->synced, arena), round->warning);
}

void show_replace(struct session *session, const char *below)
{
	Etcfs__Control__SyncSummary *summary = &session->summary;
	const struct synced *entry = session->round.synced;
	size_t count = 0;
	for (size_t at = 0; at < summary->n_paths; at++) {
		const char *path = arena_dup_string(session->arena, proto_bytes(summary->paths[at]->path));
		if (!parts_include(entry, path) ||
		    !show_includes(entry, parts_find(entry, synced_rest(entry->path, path)), below))
			summary->paths[count++] = summary->paths[at];
	}
	summary->n_paths = count;
	show_add(session, below);
}

static void show_files(Etcfs__Control__SyncFile *const *files, size_t count, struct arena *arena)
{
	for (size_t at = 0; at < count && at < SHOW_FILES_MAX; at++)
		printf("  %-8s %s: %s\n", files[at]->state, table_escape(proto_bytes(files[at]->path), 0, arena),
		       visible_string(files[at]->reason, arena));
	if (count > SHOW_FILES_MAX)
		printf("  and %zu more\n", count - SHOW_FILES_MAX);
}

static void show_path(const Etcfs__Control__SyncPath *path, struct arena *arena)
{
	enum colour colour = strcmp(path->state, "held") == 0   ? COLOUR_BAD
	                     : strcmp(path->state, "same") == 0 ? COLOUR_GOOD
	                                                        : COLOUR_NONE;
	const char *shown = table_escape(proto_bytes(path->path), 0, arena),
	           *key = table_escape(proto_bytes(path->key), 0, arena);
	bool is_usual = key[0] == '\0' || strcmp(shown, arena_format(arena, "/etc%s", key)) == 0;
	printf("%s%-*s%s %s%s%s%s%s\n", terminal_begin(colour), SHOW_COLUMN_WIDTH, path->state, terminal_end(colour),
	       shown, is_usual ? "" : " as ", is_usual ? "" : key, path->reason[0] != '\0' ? ": " : "",
	       visible_string(path->reason, arena));
	show_files(path->files, path->n_files, arena);
	show_files(path->kept, path->n_kept, arena);
	char *rest = arena_format(arena, "%s", path->output);
	for (const char *line; path->output[0] != '\0' && (line = strsep(&rest, "\n")) != NULL;)
		printf("  | %s\n", visible_string(line, arena));
}

enum cli_exit show_summary(struct session *session)
{
	Etcfs__Control__SyncSummary *summary = &session->summary;
	const struct invocation *invocation = session->invocation;
	AUTO_ARENA struct arena arena = {0};
	enum cli_exit status = EXIT_OK;
	summary->serves = serve_is_running();
	if (invocation->json)
		control_print_json(stdout, &summary->base, CONTROL_INDENTED);
	for (size_t at = 0; at < summary->n_paths; at++) {
		const Etcfs__Control__SyncPath *path = summary->paths[at];
		if (!invocation->json)
			show_path(path, &arena);
		if (strcmp(path->state, "held") == 0)
			status = EXIT_FAILED;
	}
	fflush(stdout);
	if (!invocation->json)
		advice_print(session);
	return status;
}
