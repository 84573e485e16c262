/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/show.h"

#include <string.h>

#include "base/proto.h"
#include "base/visible.h"
#include "cli/sync/warnings.h"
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
		bool is_sent = name->decision.step == STEP_PUBLISH,
		     stays = name_exists(name, is_sent ? SIDE_LOCAL : SIDE_CLUSTER);
		const char *verb = name->decision.is_done ? (is_sent ? "sent" : "taken")
		                   : is_sent              ? "to send"
		                                          : "to take";
		if ((round->kind == ROUND_DRY_RUN ? name_is_copied(name) : name->decision.is_done) &&
		    ++count <= SHOW_FILES_MAX)
			printf("%-8s %s%s\n", verb, visible_string(round_show(round, name, &arena), &arena),
			       stays ? "" : " (removed)");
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

void show_add(struct session *session)
{
	Etcfs__Control__SyncSummary *summary = &session->summary;
	const struct round *round = &session->round;
	struct arena *arena = session->arena;
	Etcfs__Control__SyncPath *path = arena_take(arena, sizeof *path);
	enum path_state outcome = round_state(round);
	struct cause cause = round_summarize(round, arena);
	if (cause.code == CAUSE_STANDBY && !names_have(&round->state.names, name_is_held))
		outcome = round->waits.code != CAUSE_NONE || names_have(&round->state.names, name_is_pending)
		              ? PATH_WAITING
		              : PATH_SAME;
	*path = (Etcfs__Control__SyncPath){.base = PROTO_BASE(etcfs__control__sync_path),
	                                   .path = proto_data(bytes_of_string(round->synced->path)),
	                                   .key = proto_data(bytes_of_string(round->synced->key)),
	                                   .state = (char *)(outcome >= PATH_HELD      ? "held"
	                                                     : outcome == PATH_WAITING ? "waiting"
	                                                                               : "same"),
	                                   .reason = arena_format(arena, "%s", cause.text ?: ""),
	                                   .cause = (char *)cause_rows[cause.code].code,
	                                   .output = arena_format(arena, "%s", round_output(round) ?: ""),
	                                   .paused = round->synced->is_paused};
	FOR_EACH_NAME(name, &round->state.names) {
		if (name_is_pending(name)) {
			path->files = arena_more(arena, path->files, path->n_files, sizeof(void *));
			path->files[path->n_files++] =
			    show_file(round_show(round, name, arena), name_is_held(name) ? "held" : "waiting",
			              name_cause(name), arena);
		}
		if (name->saved.kept.text != NULL) {
			path->kept = arena_more(arena, path->kept, path->n_kept, sizeof(void *));
			path->kept[path->n_kept++] = show_file(round_show(round, name, arena), "kept",
			                                       (struct cause){.text = name->saved.kept.text}, arena);
		}
	}
	warnings_print_suspects(round->synced, arena);
	if (round->warning != NULL)
		command_fail(EXIT_OK, "warning: %s: %s", round->synced->path, round->warning);
	summary->paths = arena_more(arena, summary->paths, summary->n_paths, sizeof(void *));
	summary->paths[summary->n_paths++] = path;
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
	printf("%s%-8s%s %s%s%s%s%s\n", terminal_begin(colour), path->state, terminal_end(colour), shown,
	       is_usual ? "" : " as ", is_usual ? "" : key, path->reason[0] != '\0' ? ": " : "",
	       visible_string(path->reason, arena));
	show_files(path->files, path->n_files, arena);
	show_files(path->kept, path->n_kept, arena);
	char *rest = arena_format(arena, "%s", path->output);
	for (const char *line; path->output[0] != '\0' && (line = strsep(&rest, "\n")) != NULL;)
		printf("  | %s\n", visible_string(line, arena));
}

static bool show_is_partly_applied(const Etcfs__Control__SyncPath *path)
{
	for (size_t at = 0; at < path->n_files; at++)
		if (cause_find(path->files[at]->cause) == CAUSE_PARTLY_APPLIED)
			return true;
	return false;
}

/* These holds are about somebody's edit in the cluster, which only needs a correction. A push would discard it. */
static bool show_has_refused_edit(const Etcfs__Control__SyncPath *path)
{
	for (size_t at = 0; at < path->n_files; at++) {
		enum cause_code code = cause_find(path->files[at]->cause);
		if (strstr(path->files[at]->reason, "'etcfs sync push'") != NULL) /* see refusal_decide() */
			continue;
		if (code == CAUSE_KEY_NOT_ROOTS || code == CAUSE_KEY_ACL || code == CAUSE_KEY_SETUID ||
		    code == CAUSE_PRIVATE_IN_CLUSTER || code == CAUSE_OWNER_MISSING || code == CAUSE_BROKEN_LINK ||
		    code == CAUSE_CHANGE_FAILS_CHECK)
			return true;
	}
	return false;
}

static bool show_yields_to_pull(const Etcfs__Control__SyncPath *path)
{
	for (size_t at = 0; at < path->n_files; at++)
		if (cause_yields_to(cause_find(path->files[at]->cause), OVERRIDE_PULL))
			return true;
	return false;
}

/* The remedy of each cause is given once, for the first file or path that has it. */
static void show_remedy(ProtobufCBinaryData path, const char *cause, bool is_shown[CAUSES], struct arena *arena)
{
	enum cause_code code = cause_find(cause);
	if (cause_rows[code].class != CLASS_WAIT && code != CAUSE_STANDBY && !is_shown[code])
		fprintf(stderr, "What to do about %s: %s\n", table_escape(proto_bytes(path), 0, arena),
		        cause_rows[code].advice);
	is_shown[code] = true;
}

static void show_remedies(const Etcfs__Control__SyncSummary *summary, struct arena *arena)
{
	bool is_shown[CAUSES] = {0};
	for (size_t at = 0; at < summary->n_paths; at++) {
		const Etcfs__Control__SyncPath *path = summary->paths[at];
		show_remedy(path->path, path->cause, is_shown, arena);
		for (size_t file = 0; file < path->n_files; file++)
			show_remedy(path->files[file]->path, path->files[file]->cause, is_shown, arena);
	}
}

static void show_choices(const struct session *session, const Etcfs__Control__SyncPath *held, struct arena *arena)
{
	const char *path = table_escape(proto_bytes(held->path), 0, arena);
	bool may_push = !session->cluster.facts.is_read_only && !session->cluster.facts.is_observer;
	for (size_t at = 0; at < session->list.count; at++)
		may_push &= !session->list.all[at].is_receive_only || strcmp(session->list.all[at].path, path) != 0;
	if (!session->cluster.facts.has_quorum && !session->cluster.facts.is_observer) {
		fprintf(stderr,
		        "'etcfs sync diff', 'push' and 'pull' need a quorum. Until it is back, edit the file, or undo "
		        "a change with:\n  etcfs restore --local --at TIME %s\n",
		        path);
		return;
	}
	may_push &= !show_has_refused_edit(held);
	bool may_pull = show_yields_to_pull(held);
	fprintf(stderr, "A file stays held until you fix the cause%s:\n",
	        may_push || may_pull ? " or choose which version to keep. These commands also accept a single file"
	                             : "");
	fprintf(stderr, "  etcfs sync diff %s    show the differences\n", path);
	if (may_push)
		fprintf(stderr, "  etcfs sync push %s    keep this machine's version%s\n", path,
		        show_is_partly_applied(held) ? ", which deletes the rejected lines on all machines" : "");
	if (may_pull)
		fprintf(stderr, "  etcfs sync pull %s    keep the cluster's version\n", path);
}

enum cli_exit show_summary(struct session *session)
{
	Etcfs__Control__SyncSummary *summary = &session->summary;
	const struct invocation *invocation = session->invocation;
	AUTO_ARENA struct arena arena = {0};
	const Etcfs__Control__SyncPath *example = NULL;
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
		if (strcmp(path->state, "held") == 0 && path->n_files != 0 && example == NULL)
			example = path;
	}
	fflush(stdout);
	if (!invocation->json)
		show_remedies(summary, &arena);
	if (example != NULL && !invocation->json)
		show_choices(session, example, &arena);
	return status;
}
