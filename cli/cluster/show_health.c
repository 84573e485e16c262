/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cluster/show_health.h"

#include <poll.h>
#include <string.h>

#include "base/clock.h"
#include "base/proto.h"
#include "base/visible.h"
#include "cli/cluster/show_observers.h"
#include "client/node/client.h"
#include "client/terminal/table.h"

enum {
	HEALTH_ALIKE_MAX = 5,  /* findings with one name that are shown */
	HEALTH_WAIT_MS = 4000, /* for a daemon that is connecting; one that keeps crashing would always be */
	HEALTH_AGAIN_MS = 50,
};

static enum cli_exit health_exit(const char *level)
{
	return strcmp(level, "OK") == 0 ? EXIT_OK : strcmp(level, "WARN") == 0 ? EXIT_HEALTH_WARN : EXIT_HEALTH_ERROR;
}

static void health_print_level(const char *level, const char *text, struct arena *arena)
{
	static const enum colour colours[] = {
	    [EXIT_OK] = COLOUR_GOOD, [EXIT_HEALTH_WARN] = COLOUR_WARN, [EXIT_HEALTH_ERROR] = COLOUR_BAD};
	table_print_paragraph(&(struct table_cell){level, colours[health_exit(level)]}, HEALTH_INDENT, text, arena);
}

static void health_print_fact(const char *label, const char *text, struct arena *arena)
{
	table_print_paragraph(&(struct table_cell){label, COLOUR_NONE}, HEALTH_INDENT, text, arena);
}

/* Prints the findings with the same remedy as the first one. Returns their number. */
static size_t health_print_alike(Etcfs__Control__Finding *const *findings, size_t count, struct arena *arena)
{
	const Etcfs__Control__Finding *first = findings[0];
	size_t alike = 0;
	for (; alike < count && strcmp(findings[alike]->name, first->name) == 0 &&
	       strcmp(findings[alike]->remedy, first->remedy) == 0;
	     alike++)
		if (alike < HEALTH_ALIKE_MAX)
			health_print_level(findings[alike]->level,
			                   arena_format(arena, "%s: %s", first->name, findings[alike]->text), arena);
	if (alike > HEALTH_ALIKE_MAX)
		health_print_fact("", arena_format(arena, "and %zu more: see --json", alike - HEALTH_ALIKE_MAX), arena);
	health_print_fact("  remedy", first->remedy, arena);
	return alike;
}

/* Monitoring systems show the first line alone. */
static const char *health_headline(const Etcfs__Control__Health *health, struct arena *arena)
{
	const char *line = health->summary;
	for (size_t at = 0; at < health->n_findings; at++)
		if (at == 0 || strcmp(health->findings[at]->name, health->findings[at - 1]->name) != 0)
			line = arena_format(arena, "%s%s %s", line, at == 0 ? ";" : ",", health->findings[at]->name);
	return line;
}

void health_print(const Etcfs__Control__Health *health, struct arena *arena)
{
	health_print_level(health->verdict, health_headline(health, arena), arena);
	putchar('\n');
	for (size_t at = 0; at < health->n_findings;)
		at += health_print_alike(health->findings + at, health->n_findings - at, arena);
	if (health->n_findings != 0)
		putchar('\n');
	const char *used = table_size(health->used_bytes, arena);
	health_print_fact("quota",
	                  health->quota_bytes == 0
	                      ? arena_format(arena, "none; %s used", used)
	                      : arena_format(arena, "%s of %s used (%.0f %%)", used,
	                                     table_size(health->quota_bytes, arena),
	                                     100.0 * (double)health->used_bytes / (double)health->quota_bytes),
	                  arena);
	if (health->newest_backup[0] != '\0')
		health_print_fact(
		    "backup", arena_format(arena, "last made at %s", table_time(health->newest_backup, arena)), arena);
	if (health->first_expiry[0] != '\0')
		health_print_fact("TLS",
		                  arena_format(arena, "the first certificate expires at %s, on %s",
		                               table_time(health->first_expiry, arena), health->first_to_expire),
		                  arena);
}

/* The worst finding is the first one. */
static void health_exclude(Etcfs__Control__Health *health, const char *const *names)
{
	size_t count = 0;
	for (size_t at = 0; at < health->n_findings; at++) {
		const char *const *name = names;
		while (*name != NULL && strcmp(*name, health->findings[at]->name) != 0)
			name++;
		if (*name == NULL)
			health->findings[count++] = health->findings[at];
	}
	health->n_findings = count;
	health->verdict = count != 0 ? health->findings[0]->level : (char *)"OK";
}

enum cli_exit health_await_connection(const struct invocation *invocation, struct arena *arena,
                                      const Etcfs__Control__StatusResponse **response)
{
	const Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	uint64_t until_ms = clock_steady_ms() + HEALTH_WAIT_MS;
	enum cli_exit status = EXIT_OK;
	while (status == EXIT_OK && (*response)->connecting && clock_steady_ms() < until_ms) {
		poll(NULL, 0, HEALTH_AGAIN_MS);
		status = client_ask(invocation, "status", &request.base, arena, response);
	}
	return status;
}

/* Only the daemon knows which findings exist, and it refuses a request that names another one. That must not fail the
 * check: the machines of a fleet share their monitoring, but not always their version. */
static enum cli_exit health_ask_status(const struct invocation *invocation, struct arena *arena,
                                       const Etcfs__Control__StatusResponse **ret_response)
{
	Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	request.findings = (char **)invocation->except;
	while (invocation->except[request.n_findings] != NULL)
		request.n_findings++;
	enum cli_exit status = client_ask(invocation, "status", &request.base, arena, ret_response);
	if (status != EXIT_USAGE || request.n_findings == 0)
		return status;
	const struct problem refusal = *invocation->problem;
	request.n_findings = 0;
	status = client_ask(invocation, "status", &request.base, arena, ret_response);
	return status == EXIT_OK ? command_fail(EXIT_OK, "warning: %s", refusal.text) : status;
}

static enum cli_exit health_ask(const struct invocation *invocation, struct arena *arena,
                                Etcfs__Control__Health *ret_health)
{
	const Etcfs__Control__StatusResponse *response;
	enum cli_exit status = health_ask_status(invocation, arena, &response);
	if (status == EXIT_OK)
		status = health_await_connection(invocation, arena, &response);
	if (status != EXIT_OK)
		return status;
	TRY_EXIT(client_check_release(invocation, response->version));
	*ret_health = *response->health;
	health_exclude(ret_health, invocation->except);
	return EXIT_OK;
}

static void health_print_check(const char *machine, const Etcfs__Control__Followed *followed, struct arena *arena)
{
	printf("\n%s: %s\n", visible_string(machine, arena), visible_string(followed->reason, arena));
	char *rest = followed->output[0] != '\0' ? arena_format(arena, "%s", followed->output) : NULL;
	for (const char *line; (line = strsep(&rest, "\n")) != NULL;)
		printf("  | %s\n", visible_string(line, arena));
}

/* Findings are public, so they lack the output of the services' checks. This adds it for those who may see rollouts.
 * No member has reached the revision in the request, so each answers with what it already knows. */
static void health_print_checks(const struct invocation *invocation, const Etcfs__Control__Health *health,
                                struct arena *arena)
{
	const Etcfs__Control__RolloutRequest request = {
	    .base = PROTO_BASE(etcfs__control__rollout_request), .id = 1, .revision = INT64_MAX};
	const Etcfs__Control__RolloutResponse *response;
	bool has_failed = false;
	for (size_t at = 0; at < health->n_findings; at++)
		has_failed |= strcmp(health->findings[at]->name, "check_failed") == 0;
	if (!has_failed || client_try(invocation, "rollout", &request.base, arena, &response) != ERR_OK)
		return;
	for (size_t at = 0, shown = 0; at < response->n_machines; at++) {
		const Etcfs__Control__Machine *machine = response->machines[at];
		for (size_t path = 0; machine->report != NULL && path < machine->report->n_paths; path++) {
			const Etcfs__Control__Followed *followed = machine->report->paths[path];
			if (followed->by == ETCFS__CONTROL__FOLLOWED_BY__watch &&
			    followed->state == ETCFS__CONTROL__FOLLOWED_STATE__check_failed &&
			    shown++ < HEALTH_ALIKE_MAX)
				health_print_check(machine->name, followed, arena);
		}
	}
}

/* As a monitoring plug-in, it also says on standard output why it cannot tell. */
static enum cli_exit command_health(const struct invocation *invocation, struct arena *arena)
{
	Etcfs__Control__Health health = ETCFS__CONTROL__HEALTH__INIT;
	struct problem problem = {0};
	const struct invocation quiet = client_quiet(invocation, &problem);
	bool is_known = health_ask(&quiet, arena, &health) == EXIT_OK;
	if (!is_known) {
		health.verdict = (char *)"UNKNOWN";
		health.summary = problem.text;
	}
	if (invocation->json)
		control_print_json(stdout, &health.base, CONTROL_INDENTED);
	else if (is_known)
		health_print(&health, arena);
	else
		health_print_level(health.verdict, health.summary, arena);
	if (!invocation->json) {
		observers_print_groups(health.observers, arena);
		health_print_checks(&quiet, &health, arena);
	}
	return command_flush() == EXIT_OK && is_known ? health_exit(health.verdict) : EXIT_HEALTH_UNKNOWN;
}

const struct command cmd_health = {
    .name = "health",
    .group = "Cluster",
    .summary = "check the cluster for problems, and suggest fixes",
    .options = {OPT_TIMEOUT, OPT_EXCLUDE},
    .usage_status = EXIT_HEALTH_UNKNOWN,
    .run = command_health,
    .help = "Lists every problem found on any member, with the name of the finding and what to do about it.\n"
            "ERROR means that something is failing now. WARN means that something is about to fail, or that\n"
            "one more failure would be serious. It works on any node, even without a quorum.\n"
            "\n"
            "Like a Nagios plugin, it exits with 0 for OK, 1 for WARN, 2 for ERROR and 3 for UNKNOWN.\n"
            "\n"
            "Examples\n"
            "  etcfs health\n"
            "  etcfs health --exclude plain_port\n"
            "  etcfs health --json | jq -r '.findings[].member'\n",
};
