/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/round/journal.h"

#include <string.h>

#include "base/crc32c.h"
#include "base/log.h"

enum { JOURNAL_NAMES_MAX = 20 /* lines about the files of one round */ };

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
	else if (name->decision.is_done)
		log_info(name->decision.step == STEP_PUBLISH ? "sync_sent" : "sync_taken", "file=\"%s\"%s", shown,
		         name->base.mode == 0 ? " removed=1" : "");
	else if (!name_is_held(name) && was_held)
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
		log_info("sync_more", "path=%s reason=\"the remaining files are not logged\"", top);
	if (has_trouble)
		journal_hold(arena_format(&arena, "path=%s", top), state->trouble);
	if ((has_trouble || lines != 0) && state->output != NULL)
		log_warn("sync_output", "path=%s output=\"%s\"", top, state->output);
	for (size_t at = 0; at < reloads->count && round->files == FILES_RELOADED; at++)
		log_info("sync_reloaded", "path=%s reload=\"%s\"", top, reloads->words[at]);
	struct cause test =
	    verify_has_failed(&state->verification) ? verify_cause(&state->verification, &arena) : NO_CAUSE;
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
