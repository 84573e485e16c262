/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs status, etcfs members. */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/visible.h"
#include "cli/cluster/member_note.h"
#include "cli/cluster/show_cas.h"
#include "cli/cluster/show_health.h"
#include "cli/cluster/show_observers.h"
#include "cli/common/stale_reads.h"
#include "client/node/client.h"
#include "client/terminal/table.h"
#include "client/terminal/terminal.h"

static enum colour status_role_colour(const Etcfs__Control__Member *member)
{
	if (!member->reachable && !member->self)
		return COLOUR_BAD;
	return strcmp(member->role, "leader") == 0 ? COLOUR_GOOD : COLOUR_NONE;
}

static void status_add_member(struct table *table, const Etcfs__Control__Member *member)
{
	table_add(table, arena_format(table->arena, "%s%s", member->name, member->self ? " *" : ""));
	table_add_coloured(table, member->role, status_role_colour(member));
	table_add_number(table, (long long)member->term);
	table_add_number(table, (long long)member->commit);
	table_add_number(table, (long long)member->applied);
	table_add_number(table, (long long)member->revision);
	table_add_number(table, (long long)member->lag);
	table_add_number(table, (long long)member->keys);
	table_add_size(table, member->store_bytes);
	table_add_size(table, member->log_bytes);
	table_add(table, table_time(member->up_since, table->arena));
}

static void status_say(enum colour colour, const char *text)
{
	fputs(terminal_begin(colour), stdout);
	terminal_print("%s", text);
	puts(terminal_end(colour));
}

/* "7 in /backup, the newest from 2026-12-22 06:21:32Z (3.1 MiB, revision 17)" */
static const char *status_backups(const Etcfs__Control__BackupStatus *backup, struct arena *arena)
{
	if (backup->newest[0] == '\0')
		return arena_format(arena, "none in %s yet", backup->directory);
	/* an encrypted file does not tell its revision if the passphrase has changed */
	const char *revision =
	    backup->revision != 0 ? arena_format(arena, ", revision %" PRId64, backup->revision) : "";
	return arena_format(arena, "%" PRIu32 " in %s, the newest from %s (%s%s)", backup->count, backup->directory,
	                    table_time(backup->newest, arena), table_size(backup->bytes, arena), revision);
}

static void status_print_head(const Etcfs__Control__StatusResponse *status, struct arena *arena)
{
	const char *name = visible_string(status->name, arena);
	terminal_print("cluster %s   leader %s   revision %" PRId64 "   asked %s, etcfsd %s", status->cluster_id,
	               status->leader[0] != '\0' ? visible_string(status->leader, arena) : "none", status->revision,
	               name, status->version);
	if (status->cluster_version != 0) /* older daemons do not send it */
		printf("   cluster version %" PRIu32, status->cluster_version);
	putchar('\n');
	if (status->trouble[0] != '\0')
		status_say(COLOUR_BAD,
		           visible_string(arena_format(arena, "%s; %s", status->trouble, status->remedy), arena));
	if (!status->has_quorum)
		status_say(COLOUR_BAD, status_has_stale_reads(status)
		                           ? "writes will fail; the mount is still readable"
		                           : "writes will time out; to read a file, use etcfs get --local");
	if (status->reads_only)
		printf("%s was made read-only by an administrator. To allow writes and locks here, run this on another "
		       "member: etcfs member read-write %s\n",
		       name, name);
	if (status->warning[0] != '\0')
		status_say(COLOUR_BAD, status->warning);
	if (status->certificate_expiry[0] != '\0')
		printf("the certificate for clients expires at %.10s %.8sZ\n", status->certificate_expiry,
		       status->certificate_expiry + 11);
	if (status->users_enabled)
		puts("users are enabled: their roles control what etcd clients can do");
	if (status->peer_certificate_expiry[0] != '\0')
		printf("the certificate for other nodes expires at %.10s %.8sZ\n", status->peer_certificate_expiry,
		       status->peer_certificate_expiry + 11);
	for (size_t at = 0; at < status->n_alarms; at++)
		printf("%salarm %s%s\n", terminal_begin(COLOUR_BAD), visible_string(status->alarms[at], arena),
		       terminal_end(COLOUR_BAD));
	if (status->backup != NULL)
		terminal_print("backups of this node: %s; the next one is due at %s\n",
		               status_backups(status->backup, arena), table_time(status->backup->next, arena));
	if (status->converting)
		printf("older records are being converted: %" PRId64 " so far\n", status->converted_records);
	if (status->snapshot_busy)
		printf("receiving a snapshot: %" PRIu64 " of %" PRIu64 " bytes\n", status->snapshot_done_bytes,
		       status->snapshot_total_bytes);
}

/* Leaves out the last column if no member has a note. */
static void status_print_members(const Etcfs__Control__StatusResponse *status, struct arena *arena)
{
	static const struct table_column columns[] = {
	    {"NAME", TABLE_LEFT},     {"ROLE", TABLE_LEFT},      {"TERM", TABLE_RIGHT},    {"COMMIT", TABLE_RIGHT},
	    {"APPLIED", TABLE_RIGHT}, {"REVISION", TABLE_RIGHT}, {"LAG", TABLE_RIGHT},     {"KEYS", TABLE_RIGHT},
	    {"STORE", TABLE_RIGHT},   {"LOG", TABLE_RIGHT},      {"UP SINCE", TABLE_LEFT}, {"NOTE", TABLE_LEFT},
	};
	struct table table;
	size_t column_count = sizeof columns / sizeof *columns - 1;
	for (size_t at = 0; at < status->n_members; at++) {
		if (member_note(status, status->members[at], arena)[0] != '\0')
			column_count = sizeof columns / sizeof *columns;
	}
	table_init(&table, columns, column_count, arena);
	for (size_t at = 0; at < status->n_members; at++) {
		const Etcfs__Control__Member *member = status->members[at];
		status_add_member(&table, member);
		if (column_count == sizeof columns / sizeof *columns)
			table_add(&table, member_note(status, member, arena));
	}
	table_print(&table, stdout);
}

/* ---- on a terminal ---- */

enum { STATUS_NAME_COLUMNS = 18, STATUS_VERSION_COLUMNS = 8 };

static void status_show(const char *label, enum colour colour, const char *text, struct arena *arena)
{
	if (text[0] != '\0')
		table_print_paragraph(&(struct table_cell){label, colour}, HEALTH_INDENT, text, arena);
}

static void status_show_warnings(const Etcfs__Control__StatusResponse *status, struct arena *arena)
{
	for (char *rest = arena_format(arena, "%s", status->warning), *line; (line = strsep(&rest, "\n")) != NULL;)
		status_show("here", COLOUR_WARN, line, arena);
}

static const char *status_in_zone(const char *name, const char *zone, struct arena *arena)
{
	return zone[0] != '\0' ? arena_format(arena, "%s in the zone %s", name, zone) : name;
}

/* Also in a pipe. */
static void status_show_observer(const Etcfs__Control__StatusResponse *status, struct arena *arena)
{
	const Etcfs__Control__Observing *observing = status->observing;
	const char *profile = observing->profile, *upstream = observing->reason[0] != '\0'
	                                                          ? arena_format(arena, "none: %s", observing->reason)
	                                                          : "none";
	for (size_t at = 0; at < observing->n_paths; at++)
		profile = arena_format(arena, "%s%s %s", profile, at == 0 ? ":" : "", observing->paths[at]);
	if (observing->upstream[0] != '\0')
		upstream = status_in_zone(observing->upstream, observing->upstream_zone, arena);
	health_print(status->health, arena);
	status_show(
	    observing->relay ? "relay" : "observer", COLOUR_NONE,
	    arena_format(arena, "%s, etcfsd %s", status_in_zone(status->name, observing->zone, arena), status->version),
	    arena);
	status_show("profile", COLOUR_NONE, profile, arena);
	status_show("upstream", COLOUR_NONE, upstream, arena);
	if (observing->has_files)
		status_show("cluster", COLOUR_NONE,
		            arena_format(arena, "%s, revision %" PRId64 "%s", status->cluster_id, status->revision,
		                         status->users_enabled ? "; users are enabled" : ""),
		            arena);
	status_show_warnings(status, arena);
}

/* "365d", as in the options */
static const char *status_duration(uint64_t time_ms, struct arena *arena)
{
	static const struct {
		uint64_t ms;
		const char *name;
	} units[] = {{86400000, "d"}, {3600000, "h"}, {60000, "m"}, {1000, "s"}, {1, "ms"}};
	size_t at = 0;
	while (time_ms % units[at].ms != 0)
		at++;
	return arena_format(arena, "%" PRIu64 "%s", time_ms / units[at].ms, units[at].name);
}

static const char *status_history_limit(const Etcfs__Control__HistoryStatus *history, struct arena *arena)
{
	if (strcmp(history->limit, "none") == 0)
		return "no limit";
	if (strcmp(history->limit, "size") == 0)
		return arena_format(arena, "limited to %s by --history-bytes", table_size(history->limit_bytes, arena));
	const char *by = strcmp(history->limit, "age") == 0         ? "by --history"
	                 : strcmp(history->limit, "retention") == 0 ? "by --auto-compaction-retention"
	                                                            : "until all members are upgraded";
	if (history->limit_revisions != 0)
		return arena_format(arena, "limited to %" PRIu64 " revisions %s", history->limit_revisions, by);
	return arena_format(arena, "limited to %s %s", status_duration(history->limit_ms, arena), by);
}

static void status_show_node(const Etcfs__Control__StatusResponse *status, struct arena *arena)
{
	const char *version = status->cluster_version != 0
	                          ? arena_format(arena, "version %" PRIu32, status->cluster_version)
	                          : "no version yet";
	status_show("cluster", COLOUR_NONE,
	            arena_format(arena, "%s, %s, revision %" PRId64 ", term %" PRIu64 "%s", status->cluster_id, version,
	                         status->revision, status->term, status->users_enabled ? "; users are enabled" : ""),
	            arena);
	if (status->history != NULL && status->history->since[0] != '\0')
		status_show("history", COLOUR_NONE,
		            arena_format(arena, "since %.16s; %s", table_time(status->history->since, arena),
		                         status_history_limit(status->history, arena)),
		            arena);
	if (status->backup != NULL)
		status_show("backups", COLOUR_NONE,
		            arena_format(arena, "of this node: %s; the next one is due at %s",
		                         status_backups(status->backup, arena),
		                         table_time(status->backup->next, arena)),
		            arena);
	for (size_t at = 0; at < status->n_alarms; at++)
		status_show("alarm", COLOUR_BAD, status->alarms[at], arena);
	if (status->reads_only)
		status_show("here", COLOUR_NONE,
		            arena_format(arena,
		                         "%s is read-only. To allow writes and locks here, run this on another member: "
		                         "etcfs member read-write %s",
		                         status->name, status->name),
		            arena);
	if (status->converting)
		status_show("here", COLOUR_NONE,
		            arena_format(arena, "older records are being converted: %" PRId64 " so far",
		                         status->converted_records),
		            arena);
	status_show_warnings(status, arena);
}

static void status_show_members(const Etcfs__Control__StatusResponse *status, struct arena *arena)
{
	static const struct table_column columns[] = {
	    {"NAME", TABLE_LEFT},   {"ROLE", TABLE_LEFT},    {"LAG", TABLE_RIGHT},
	    {"STORE", TABLE_RIGHT}, {"VERSION", TABLE_LEFT}, {"UP SINCE", TABLE_LEFT},
	};
	struct table table;
	table_init(&table, columns, sizeof columns / sizeof *columns, arena);
	for (size_t at = 0; at < status->n_members; at++) {
		const Etcfs__Control__Member *member = status->members[at];
		table_add(&table, arena_format(arena, "%s%s",
		                               table_escape(bytes_of_string(member->name), STATUS_NAME_COLUMNS, arena),
		                               member->self ? " *" : ""));
		table_add_coloured(&table, member->role, status_role_colour(member));
		table_add(&table, member->lag < 10000 ? arena_format(arena, "%" PRIu64, member->lag) : ">9999");
		table_add_size(&table, member->store_bytes);
		table_add(&table, table_escape(bytes_of_string(member->version), STATUS_VERSION_COLUMNS, arena));
		table_add(&table, arena_format(arena, "%.16s", table_time(member->up_since, arena)));
	}
	table_print(&table, stdout);
	for (size_t at = 0; at < status->n_members; at++) {
		const char *note = member_note(status, status->members[at], arena);
		if (note[0] != '\0')
			status_show("note", COLOUR_NONE, arena_format(arena, "%s: %s", status->members[at]->name, note),
			            arena);
	}
}

/* A pipe gets what scripts have always read. */
static void status_print(const struct invocation *invocation, const Etcfs__Control__StatusResponse *status,
                         struct arena *arena)
{
	const char **cas = NULL;
	size_t ca_count = cas_describe(invocation, status, arena, &cas);
	if (isatty(STDOUT_FILENO) != 1 || status->health == NULL) {
		status_print_head(status, arena);
		for (size_t at = 0; at < ca_count; at++)
			puts(cas[at]);
		putchar('\n');
		status_print_members(status, arena);
		return;
	}
	health_print(status->health, arena);
	status_show_node(status, arena);
	for (size_t at = 0; at < ca_count; at++)
		status_show("CA", COLOUR_NONE, cas[at], arena);
	putchar('\n');
	status_show_members(status, arena);
}

static enum cli_exit command_status(const struct invocation *invocation, struct arena *arena)
{
	Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	const Etcfs__Control__StatusResponse *response;
	if (invocation->observers)
		return observers_print_each(invocation, arena);
	enum cli_exit status = client_ask(invocation, "status", &request.base, arena, &response);
	if (status == EXIT_OK && response->kept_mount && !response->has_quorum) /* a reload is no outage */
		status = health_await_connection(invocation, arena, &response);
	if (status != EXIT_OK)
		return status;
	if (invocation->json)
		control_print_json(stdout, &response->base, CONTROL_INDENTED);
	else if (response->observing != NULL && response->health != NULL)
		status_show_observer(response, arena);
	else
		status_print(invocation, response, arena);
	if (!invocation->json && response->health != NULL)
		observers_print_groups(response->health->observers, arena);
	return response->has_quorum ? EXIT_OK : EXIT_FAILED;
}

const struct command cmd_status = {
    .name = "status",
    .group = "Cluster",
    .summary = "show the state of the cluster and of each node",
    .options = {OPT_OBSERVERS},
    .run = command_status,
    .help = "Shows each member's role, lag, store size and start time, and why a member is unreachable or\n"
            "does not vote. An asterisk marks the node that answered. The lag of an unreachable member is\n"
            "based on its last report. Observers are summarized by profile and zone.\n"
            "\n"
            "It also shows this node's automatic backups and the progress of data conversion after an\n"
            "upgrade, and on a terminal the health and quota. Without a quorum, it exits with status 1.\n"
            "\n"
            "Examples\n"
            "  etcfs status\n"
            "  etcfs status --json | jq -r .leader\n",
};

/* ---- members ---- */

static const char *members_join(char *const *urls, size_t count, struct arena *arena)
{
	const char *joined = count > 0 ? urls[0] : "-";
	for (size_t at = 1; at < count; at++)
		joined = arena_format(arena, "%s,%s", joined, urls[at]);
	return joined;
}

static void members_print(const Etcfs__Control__MembersResponse *list, struct arena *arena)
{
	static const struct table_column columns[] = {
	    {"NAME", TABLE_LEFT},     {"ID", TABLE_LEFT},         {"VOTES", TABLE_LEFT},
	    {"PEER URL", TABLE_LEFT}, {"CLIENT URL", TABLE_LEFT},
	};
	struct table table;
	table_init(&table, columns, sizeof columns / sizeof *columns, arena);
	for (size_t at = 0; at < list->n_members; at++) {
		const Etcfs__Control__MemberAddress *member = list->members[at];
		table_add(&table, member->name);
		table_add(&table, member->id);
		table_add(&table, member->reads_only ? "no, only reads" : member->voter ? "yes" : "no");
		table_add(&table, members_join(member->peer_urls, member->n_peer_urls, arena));
		table_add(&table, members_join(member->client_urls, member->n_client_urls, arena));
	}
	table_print(&table, stdout);
}

static enum cli_exit command_members(const struct invocation *invocation, struct arena *arena)
{
	Etcfs__Control__MembersRequest request = ETCFS__CONTROL__MEMBERS_REQUEST__INIT;
	const Etcfs__Control__MembersResponse *response;
	enum cli_exit status = client_ask(invocation, "members", &request.base, arena, &response);
	if (status != EXIT_OK)
		return status;
	if (invocation->json)
		control_print_json(stdout, &response->base, CONTROL_INDENTED);
	else
		members_print(response, arena);
	return EXIT_OK;
}

const struct command cmd_member_list = {
    .name = "member list",
    .group = "Cluster",
    .summary = "list the members and their addresses",
    .run = command_members,
    .help = "Shows each member's name, ID and URLs, and whether it votes. Works without a quorum.\n"
            "\n"
            "Example\n"
            "  etcfs member list --json | jq -r '.members[] | select(.voter).name'\n",
};

const struct command cmd_members = {
    .name = "members",
    .summary = "list the members and their addresses",
    .run = command_members,
    .help = "An alias of etcfs member list. Works without a quorum.\n"
            "\n"
            "Example\n"
            "  etcfs members\n",
};
