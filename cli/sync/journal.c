/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/journal.h"

#include <string.h>

#include "base/crc32c.h"
#include "base/log.h"
#include "cli/sync/verify.h"

enum { JOURNAL_NAMES_MAX = 20 /* lines about the files of one round */ };

static bool journal_is_news(const char *now, const char *before)
{
	return now != NULL && (before == NULL || strcmp(now, before) != 0);
}

/* True: it has logged a line. */
static bool journal_name(const struct round *round, const struct name *name)
{
	AUTO_ARENA struct arena arena = {0};
	const char *shown = round_show(round, name, &arena);
	if (name->is_done && name->step == STEP_TAKE && name->overrides && name->kept.text != NULL)
		log_warn("sync_kept", "file=\"%s\" reason=\"%s\" remedy=\"review it, then run 'etcfs sync ack'\"",
		         shown, name->kept.text);
	if (journal_is_news(name->hold, name->hold_before))
		log_warn("sync_held", "file=\"%s\" reason=\"%s\" remedy=\"run 'etcfs sync' for details\"", shown,
		         name->hold);
	else if (name->is_done)
		log_info(name->step == STEP_SEND ? "sync_sent" : "sync_taken", "file=\"%s\"%s", shown,
		         name->base.mode == 0 ? " removed=1" : "");
	else if (name->hold == NULL && name->hold_before != NULL)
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

static void journal_test(struct journal *journal, const struct round *round)
{
	AUTO_ARENA struct arena arena = {0};
	const struct verification *verification = &round->state.verification;
	const char *failure = verify_has_failed(verification) ? verify_explain(verification, &arena) : NULL;
	if (round->phase >= PHASE_LOCAL_LISTED && journal_remember(&journal->test, failure))
		log_warn("sync_held", "path=%s reason=\"%s\"", round->synced->path, failure);
}

/* A round that cannot save its state would repeat its lines about files each time. */
void journal_round(struct journal *journal, const struct round *round)
{
	const struct state *state = &round->state;
	const struct setting_list *reloads = &round->synced->reloads;
	const char *top = round->synced->path;
	bool has_trouble = journal_remember(&journal->trouble, state->trouble.text);
	bool repeats =
	    !has_trouble && state->trouble.reason == REASON_ERROR && !names_have(&state->names, name_is_done);
	size_t lines = 0;
	for (size_t at = 0; at < state->names.count && lines < JOURNAL_NAMES_MAX && !repeats; at++)
		lines += journal_name(round, state->names.all[at]);
	if (lines == JOURNAL_NAMES_MAX)
		log_info("sync_more", "path=%s reason=\"the remaining files are not logged\"", top);
	if (has_trouble)
		log_warn("sync_held", "path=%s reason=\"%s\"", top, state->trouble.text);
	if ((has_trouble || lines != 0) && state->output != NULL)
		log_warn("sync_output", "path=%s output=\"%s\"", top, state->output);
	for (size_t at = 0; at < reloads->count && round->files == FILES_RELOADED; at++)
		log_info("sync_reloaded", "path=%s reload=\"%s\"", top, reloads->words[at]);
	journal_test(journal, round);
	bool is_brief = round->waits.reason == REASON_DELETING ||
	                (round->waits.reason == REASON_CHANGING && journal->reason != REASON_CHANGING);
	journal->reason = round->waits.reason;
	if (!is_brief && journal_remember(&journal->waits, round->waits.text))
		log_info("sync_waits", "path=%s reason=\"%s\"", top, round->waits.text);
	if (round->phase >= PHASE_DECIDED && journal_remember(&journal->warning, round->warning))
		log_warn("sync_warning", "path=%s reason=\"%s\"", top, round->warning);
}
