/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/keys/leases.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/proto.h"
#include "base/quantity.h"
#include "client/node/client.h"
#include "client/terminal/table.h"

enum { LEASES_KEYS_SHOWN = 3 };

/* ---- one lease ---- */

enum cli_exit lease_grant(const struct invocation *invocation, const char *ttl, struct arena *arena,
                          const Etcfs__Control__LeaseResponse **ret_response)
{
	Etcfs__Control__LeaseGrantRequest request = ETCFS__CONTROL__LEASE_GRANT_REQUEST__INIT;
	uint64_t ttl_ms;
	if (quantity_duration_ms(ttl, &ttl_ms) != ERR_OK || ttl_ms == 0)
		return command_fail(EXIT_USAGE, "%sinvalid TTL '%s'; expected a duration such as 30s, 5m or 1h30m",
		                    ttl == invocation->ttl ? "--ttl: " : "", ttl);
	request.ttl_s = (int64_t)((ttl_ms + CLOCK_MS_PER_S - 1) / CLOCK_MS_PER_S);
	return client_ask(invocation, "lease_grant", &request.base, arena, ret_response);
}

enum cli_exit lease_check_id(const char *id)
{
	char *end;
	errno = 0;
	if (id[0] != '-' && strtoull(id, &end, 16) != 0 && end[0] == '\0' && errno == 0)
		return EXIT_OK;
	return command_fail(EXIT_USAGE, "invalid lease ID '%s'; run 'etcfs lease list' to see the existing leases", id);
}

const struct command cmd_lease = {
    .name = "lease",
    .group = "Files",
    .summary = "manage leases, which make keys expire",
    .usage = "COMMAND",
    .help = "A lease is a timer that you attach keys to with etcfs put --lease. When it expires, all its\n"
            "keys are deleted atomically. A service keeps its keys by renewing the lease, which is cheap\n"
            "because it writes nothing to disk. Lease IDs are the same as in etcdctl.\n",
};

static enum cli_exit command_lease_grant(const struct invocation *invocation, struct arena *arena)
{
	const Etcfs__Control__LeaseResponse *response;
	enum cli_exit status = lease_grant(invocation, invocation->arguments[0], arena, &response);
	if (status == EXIT_OK && invocation->json)
		control_print_json(stdout, &response->base, CONTROL_INDENTED);
	else if (status == EXIT_OK)
		printf("%s\n", response->lease->id);
	return status;
}

const struct command cmd_lease_grant = {
    .name = "lease grant",
    .group = "Files",
    .summary = "create a lease and print its ID",
    .usage = "TIME",
    .arguments = {{.type = ARG_TEXT}},
    .options = {OPT_TIMEOUT},
    .run = command_lease_grant,
    .help = "Creates a lease that expires after TIME, such as 30s, 5m or 1h30m, unless it is renewed.\n"
            "\n"
            "Example\n"
            "  lease=$(etcfs lease grant 30s)\n"
            "  etcfs put --lease $lease /services/web/n1 10.0.0.4:80\n"
            "  while etcfs lease keep-alive $lease; do sleep 10; done\n",
};

static enum cli_exit command_lease_keep(const struct invocation *invocation, struct arena *arena)
{
	const Etcfs__Control__LeaseKeepRequest request = {
	    .base = PROTO_BASE(etcfs__control__lease_keep_request),
	    .id = (char *)invocation->arguments[0],
	};
	enum cli_exit status = lease_check_id(request.id);
	return status == EXIT_OK ? client_change(invocation, "lease_keep", &request.base, arena) : status;
}

const struct command cmd_lease_keep_alive = {
    .name = "lease keep-alive",
    .group = "Files",
    .summary = "renew a lease",
    .usage = "ID",
    .arguments = {{.type = ARG_LEASE}},
    .options = {OPT_TIMEOUT},
    .run = command_lease_keep,
    .help = "Resets the lease to its full time to live, and exits. Repeat the command for as long as you\n"
            "need the lease. It fails if the lease has already expired.\n"
            "\n"
            "Example\n"
            "  etcfs lease keep-alive 694d71ddacfda227\n",
};

static enum cli_exit command_lease_revoke(const struct invocation *invocation, struct arena *arena)
{
	const Etcfs__Control__LeaseRevokeRequest request = {
	    .base = PROTO_BASE(etcfs__control__lease_revoke_request),
	    .id = (char *)invocation->arguments[0],
	    .force = invocation->force,
	};
	enum cli_exit status = lease_check_id(request.id);
	return status == EXIT_OK ? client_change(invocation, "lease_revoke", &request.base, arena) : status;
}

const struct command cmd_lease_revoke = {
    .name = "lease revoke",
    .group = "Files",
    .summary = "revoke a lease and delete its keys",
    .usage = "ID",
    .arguments = {{.type = ARG_LEASE}},
    .options = {OPT_TIMEOUT, OPT_FORCE_REVOKE},
    .run = command_lease_revoke,
    .help = "Deletes the lease and all its keys atomically. A lease that backs a node's file locks requires\n"
            "--force, because other machines could take those locks while their holders are still running.\n"
            "\n"
            "Example\n"
            "  etcfs lease revoke 694d71ddacfda227\n",
};

/* ---- all leases ---- */

static const char *lease_keys(const Etcfs__Control__Lease *lease, struct arena *arena)
{
	if (lease->locks_of[0] != '\0')
		return arena_format(arena, "(locks of files on %s: see `etcfs locks`)", lease->locks_of);
	const char *text = "";
	for (size_t at = 0; at < lease->n_keys && at < LEASES_KEYS_SHOWN; at++)
		text = arena_format(arena, "%s%s%s", text, at != 0 ? " " : "",
		                    table_escape(proto_bytes(lease->keys[at]), 0, arena));
	if (lease->n_keys <= LEASES_KEYS_SHOWN)
		return text;
	return arena_format(arena, "%s and %zu more", text, lease->n_keys - LEASES_KEYS_SHOWN);
}

static void leases_add(struct table *table, const Etcfs__Control__LeasesResponse *page, struct arena *arena)
{
	for (size_t at = 0; at < page->n_leases; at++) {
		const Etcfs__Control__Lease *lease = page->leases[at];
		table_add(table, lease->id);
		table_add(table, arena_format(arena, "%" PRId64 "s", lease->ttl_s));
		table_add(table, arena_format(arena, "%.19s", lease->granted));
		table_add(table, lease_keys(lease, arena));
	}
}

static enum cli_exit command_lease_list(const struct invocation *invocation, struct arena *arena)
{
	static const struct table_column columns[] = {
	    {"LEASE", TABLE_LEFT}, {"TIME", TABLE_RIGHT}, {"GRANTED", TABLE_LEFT}, {"KEYS", TABLE_LEFT}};
	Etcfs__Control__LeasesRequest request = ETCFS__CONTROL__LEASES_REQUEST__INIT;
	struct table table;
	table_init(&table, columns, sizeof columns / sizeof *columns, arena);
	for (bool more = true; more;) {
		const Etcfs__Control__LeasesResponse *page;
		enum cli_exit status = client_ask(invocation, "leases", &request.base, arena, &page);
		if (status != EXIT_OK)
			return status;
		if (invocation->json)
			control_print_json(stdout, &page->base, CONTROL_ONE_LINE);
		leases_add(&table, page, arena);
		more = page->more;
		if (more)
			request.after = page->leases[page->n_leases - 1]->id;
	}
	if (!invocation->json)
		table_print(&table, stdout);
	return EXIT_OK;
}

const struct command cmd_lease_list = {
    .name = "lease list",
    .group = "Files",
    .summary = "list the leases and their keys",
    .options = {OPT_TIMEOUT, OPT_LOCAL},
    .run = command_lease_list,
    .help = "Shows each lease with its time to live, when it was granted, and its keys. If a lease backs\n"
            "file locks, shows the node that holds them.\n"
            "\n"
            "Example\n"
            "  etcfs lease list\n",
};
