/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/change/report.h"

#include <inttypes.h>

#include "base/proto.h"
#include "client/terminal/table.h"
#include "client/terminal/terminal.h"

static const struct {
	const char *word;
	enum colour colour;
} report_kinds[] = {
    [ETCFS__CONTROL__PLANNED_KIND__added] = {"added", COLOUR_GOOD},
    [ETCFS__CONTROL__PLANNED_KIND__removed] = {"removed", COLOUR_BAD},
    [ETCFS__CONTROL__PLANNED_KIND__changed] = {"changed", COLOUR_NONE},
    [ETCFS__CONTROL__PLANNED_KIND__attributes] = {"attributes", COLOUR_NONE},
};

void change_print(Etcfs__Control__PlannedChange *const *changes, size_t count, struct arena *arena)
{
	for (size_t at = 0; at < count; at++) {
		size_t kind = (size_t)changes[at]->kind < sizeof report_kinds / sizeof *report_kinds
		                  ? (size_t)changes[at]->kind
		                  : ETCFS__CONTROL__PLANNED_KIND__changed;
		printf("%s%-10s%s  %s\n", terminal_begin(report_kinds[kind].colour), report_kinds[kind].word,
		       terminal_end(report_kinds[kind].colour), table_escape(proto_bytes(changes[at]->key), 0, arena));
	}
}

void change_print_end(const struct invocation *invocation, size_t count, int64_t revision)
{
	if (count == 0)
		printf("nothing to do\n");
	else if (invocation->dry_run)
		printf("a dry run: nothing was changed\n");
	else
		printf("revision %" PRId64 "\n", revision);
}

void change_print_applied(const struct invocation *invocation, const Etcfs__Control__ApplyResponse *response,
                          struct arena *arena)
{
	if (invocation->json) {
		control_print_json(stdout, &response->base, CONTROL_INDENTED);
		return;
	}
	change_print(response->changes, response->n_changes, arena);
	change_print_end(invocation, response->n_changes, response->revision);
}

const char *change_question_of_copy(const struct change *change, uint64_t changes, uint64_t removals,
                                    const char *ending)
{
	const char *to = change->invocation->to;
	if (removals == 0 && to != NULL)
		return NULL;
	return arena_format(
	    change->arena,
	    "This will make %" PRIu64 " change%s in the cluster under %s, including %" PRIu64 " deletion%s. %s",
	    changes, changes == 1 ? "" : "s", to ?: "the root", removals, removals == 1 ? "" : "s", ending);
}

enum cli_exit change_check_destination(const struct invocation *invocation)
{
	if (!invocation->remove || invocation->to != NULL)
		return EXIT_OK;
	return command_fail(EXIT_USAGE, "--delete requires --to; to replace all files in the cluster, pass '--to /'");
}

enum cli_exit change_check_source(const struct invocation *invocation, uint64_t entry_count)
{
	if (!invocation->remove || entry_count != 0)
		return EXIT_OK;
	return command_fail(EXIT_FAILED,
	                    "nothing was changed, because %s contains nothing to copy; to delete all files in %s, use "
	                    "'etcfs del --recursive'",
	                    invocation->arguments[0], invocation->to);
}
