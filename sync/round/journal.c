/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/round/journal.h"

#include <inttypes.h>
#include <string.h>
#include <syslog.h>

#include "base/crc32c.h"
#include "base/log.h"
#include "base/visible.h"

enum {
	JOURNAL_NAMES_MAX = 20, /* lines about the holds of one round */
	JOURNAL_FIELDS_BYTES = 2048,
};

/* ---- versions ---- */

/* A command's standard error does not reach the journal, so it uses syslog(3). Its lines have the same identifier. */
__attribute__((format(printf, 3, 4))) static void journal_put(const struct round *round, const char *event,
                                                              const char *format, ...)
{
	AUTO_ARENA struct arena arena = {0};
	char fields[JOURNAL_FIELDS_BYTES];
	va_list arguments;
	va_start(arguments, format);
	log_format_fields(fields, sizeof fields, format, arguments);
	va_end(arguments);
	if (round->watcher != NULL)
		log_info(event, "%s", fields);
	else
		syslog(LOG_DAEMON | LOG_INFO, "%s %s", event, visible_string(fields, &arena));
}

void journal_version(const struct round *round, const struct name *name, const char *event,
                     const struct version *version, uint64_t revision)
{
	AUTO_ARENA struct arena arena = {0};
	const char *number = revision != 0 ? arena_format(&arena, " revision=%" PRIu64, revision) : "";
	journal_put(round, event, "file=\"%s\"%s%s%s", round_show(round, name, &arena),
	            version->mode == 0 ? " removed=1" : "", number,
	            name->saved.partial.is_installed && !name_is_base(name, SIDE_CLUSTER) ? " partial=1" : "");
}

/* Returns the revision in which the cluster got the version that a step has copied, or else one at which it had it.
 * 0: it is unknown, because the step was interrupted by a crash, and the cluster has changed since. */
static uint64_t journal_find_revision(const struct round *round, const struct name *name)
{
	if (!name_is_base(name, SIDE_CLUSTER) && !name->saved.partial.is_installed)
		return 0;
	if (name_exists(name, SIDE_CLUSTER) && name->saved.stamps[SIDE_CLUSTER] != 0)
		return name->saved.stamps[SIDE_CLUSTER];
	int64_t revision = name->decision.step == STEP_PUBLISH ? round->state.sent_revision : round->state.revision;
	return revision != INT64_MAX ? (uint64_t)revision : 0;
}

void journal_versions(const struct round *round)
{
	FOR_EACH_NAME(name, &round->state.names)
		if (name_is_done(name))
			journal_version(round, name, name->decision.step == STEP_PUBLISH ? "sync_sent" : "sync_taken",
			                &name->base, journal_find_revision(round, name));
}

/* ---- holds ---- */

static void journal_hold(const char *subject, struct cause cause)
{
	const struct cause_row *row = &cause_rows[cause.code];
	log_warn("sync_held", "%s reason=\"%s\" cause=%s remedy=\"%s\"", subject, cause.text, row->code, row->advice);
}

/* True: it has logged a line. */
static bool journal_name(const struct round *round, const struct name *name)
{
	AUTO_ARENA struct arena arena = {0};
	const char *shown = round_show(round, name, &arena);
	bool was_held = !cause_is(name->saved.cause, CLASS_WAIT);
	bool is_replaced = name->decision.is_done && name->decision.step == STEP_APPLY && name->decision.overrides;
	if ((is_replaced || name->facts.has_late_save) && name->saved.kept.text != NULL)
		log_warn("sync_kept", "file=\"%s\" reason=\"%s\" remedy=\"review it, then run 'etcfs sync ack'\"",
		         shown, name->saved.kept.text);
	if (name_is_held(name) && (!was_held || strcmp(name->decision.cause.text, name->saved.cause.text) != 0))
		journal_hold(arena_format(&arena, "file=\"%s\"", shown), name->decision.cause);
	else if (!name_is_held(name) && was_held && !name->decision.is_done)
		log_info("sync_released", "file=\"%s\"", shown);
	else
		return false;
	return true;
}

/* Whether the text differs from the last one of its kind, which it then replaces. */
static bool journal_remember(uint32_t *said, const char *text)
{
	uint32_t before = *said;
	*said = text != NULL ? crc32c(0, bytes_of_string(text)) : 0;
	return *said != 0 && *said != before;
}

/* A round that cannot save its state would repeat its lines about files each time. */
void journal_round(struct journal *journal, const struct round *round)
{
	AUTO_ARENA struct arena arena = {0};
	const struct state *state = &round->state;
	const struct setting_list *reloads = &round->synced->reloads;
	const char *top = round->synced->path;
	bool has_trouble = journal_remember(&journal->trouble, round_trouble(round).text);
	bool repeats =
	    !has_trouble && cause_is(state->trouble, CLASS_ERROR) && !names_have(&state->names, name_is_done);
	size_t lines = 0;
	for (size_t at = 0; at < state->names.count && lines < JOURNAL_NAMES_MAX && !repeats; at++)
		lines += journal_name(round, state->names.all[at]);
	if (lines == JOURNAL_NAMES_MAX)
		log_info("sync_more", "path=%s reason=\"the remaining holds are not logged\"", top);
	if (has_trouble)
		journal_hold(arena_format(&arena, "path=%s", top), state->trouble);
	if ((has_trouble || lines != 0 || names_have(&state->names, name_is_done)) && state->output != NULL)
		log_warn("sync_output", "path=%s output=\"%s\"", top, state->output);
	journal_versions(round);
	for (size_t at = 0; at < reloads->count && round->files == FILES_RELOADED; at++)
		log_info("sync_reloaded", "path=%s reload=\"%s\"", top, reloads->words[at]);
	struct cause test = verify_has_failed(&state->verification) ? verify_cause(state, &arena) : NO_CAUSE;
	if (round_has_local(round) && journal_remember(&journal->test, test.text))
		journal_hold(arena_format(&arena, "path=%s", top), test);
	bool is_brief = round->waits.code == CAUSE_DELETING ||
	                (round->waits.code == CAUSE_CHANGING && journal->waited != CAUSE_CHANGING);
	journal->waited = round->waits.code;
	if (!is_brief && journal_remember(&journal->waits, round->waits.text))
		log_info("sync_waits", "path=%s reason=\"%s\" cause=%s", top, round->waits.text,
		         cause_rows[round->waits.code].code);
	if (round->phase >= PHASE_DECIDED && journal_remember(&journal->warning, round->warning))
		log_warn("sync_warning", "path=%s reason=\"%s\"", top, round->warning);
}
