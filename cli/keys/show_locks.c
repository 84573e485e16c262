/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs locks. */
#include <inttypes.h>

#include "base/proto.h"
#include "cli/common/command.h"
#include "client/node/client.h"
#include "client/terminal/table.h"

static const char *lock_range(const Etcfs__Control__Lock *lock, struct arena *arena)
{
	if (lock->start == 0 && lock->length == 0)
		return "all";
	if (lock->length == 0)
		return arena_format(arena, "%" PRIu64 "-", lock->start);
	return arena_format(arena, "%" PRIu64 "-%" PRIu64, lock->start, lock->start + lock->length - 1);
}

static void locks_print(Etcfs__Control__Lock *const *locks, size_t count, struct arena *arena)
{
	static const struct table_column columns[] = {
	    {"FILE", TABLE_LEFT}, {"NODE", TABLE_LEFT},  {"PID", TABLE_RIGHT},  {"COMMAND", TABLE_LEFT},
	    {"KIND", TABLE_LEFT}, {"BYTES", TABLE_LEFT}, {"STATE", TABLE_LEFT}, {"SINCE", TABLE_RIGHT},
	};
	struct table table;
	table_init(&table, columns, sizeof columns / sizeof *columns, arena);
	for (size_t i = 0; i < count; i++) {
		const Etcfs__Control__Lock *lock = locks[i];
		bool ranges = lock->kind == ETCFS__CONTROL__LOCK_KIND__range;
		const char *mode = lock->exclusive ? "exclusive" : "shared";
		table_add(&table, lock->key.len != 0 ? table_escape(proto_bytes(lock->key), 0, arena) : lock->inode);
		table_add(&table, lock->node);
		table_add_number(&table, lock->pid);
		table_add(&table, lock->command);
		table_add(&table, ranges ? "fcntl" : "flock");
		table_add(&table, lock_range(lock, arena));
		table_add(&table, lock->waits ? arena_format(arena, "waits, %s", mode) : mode);
		table_add_number(&table, lock->revision);
	}
	table_print(&table, stdout);
}

static enum cli_exit command_locks(const struct invocation *invocation, struct arena *arena)
{
	Etcfs__Control__LocksRequest request = ETCFS__CONTROL__LOCKS_REQUEST__INIT;
	Etcfs__Control__Lock **locks = NULL;
	size_t count = 0;
	do {
		const Etcfs__Control__LocksResponse *page;
		enum cli_exit status = client_ask(invocation, "locks", &request.base, arena, &page);
		if (status != EXIT_OK)
			return status;
		for (size_t i = 0; i < page->n_locks; i++) {
			locks = arena_more(arena, locks, count, sizeof *locks);
			locks[count++] = page->locks[i];
		}
		request.after = page->next;
	} while (request.after.len != 0);
	for (size_t i = 0; i < count && invocation->json; i++)
		control_print_json(stdout, &locks[i]->base, CONTROL_ONE_LINE);
	if (count != 0 && !invocation->json)
		locks_print(locks, count, arena);
	return EXIT_OK;
}

const struct command cmd_locks = {
    .name = "locks",
    .group = "Files",
    .summary = "show who holds or waits for file locks",
    .options = {OPT_TIMEOUT, OPT_LOCAL},
    .run = command_locks,
    .help = "Lists the flock(2) and fcntl(2) locks on the mounts of all nodes, both held and requested. FILE\n"
            "is the name the file had when it was locked. SINCE is the revision at which the lock was taken\n"
            "or requested; for an exclusive lock, this is its fencing token. See LOCKS in etcfsd(8).\n"
            "\n"
            "Examples\n"
            "  etcfs locks\n"
            "  etcfs locks --json | jq -r 'select(.waits | not) | .node'\n",
};
