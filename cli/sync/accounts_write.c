/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the cluster's changes to this machine. A round after a crash repeats whatever is missing. */
#include "cli/sync/accounts_private.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "cli/local/shell.h"
#include "cli/sync/install.h"

static bool write_is_current(const struct accounts_table *table)
{
	struct stat now = {0};
	lstat(table_path(table->kind), &now);
	return disk_stamp(&now) == disk_stamp(&table->stat);
}

static enum err write_table(struct accounts *accounts, const struct accounts_table *new, const char **kept,
                            struct problem *problem)
{
	struct accounts_table *table = &accounts->tables[new->kind];
	const char *path = table_path(new->kind);
	if (table->stat.st_mode == 0 || bytes_equal(table_format(table, accounts->arena), new->text))
		return ERR_OK;
	if (kept != NULL && !install_keep(kept, path, path, accounts->arena))
		return problem_set(problem, "cannot back up %s in " INSTALL_KEPT ": %s", path, strerror(errno));
	int error = accounts_replace_file(path, new->text);
	if (error != 0)
		return problem_set(problem, "cannot write %s: %s", path, strerror(error));
	*table = *new;
	lstat(path, &table->stat);
	return ERR_OK;
}

static enum err write_locked(struct accounts *accounts, struct names *names, const char **kept, struct problem *problem)
{
	struct accounts_table tables[TABLES];
	for (enum table_kind kind = 0; kind < TABLES; kind++)
		if (!write_is_current(&accounts->tables[kind]))
			return problem_of(ERR_BUSY, problem, "another program is modifying the account files");
	accounts_vacate_uids(accounts, names);
	accounts_edit(accounts, names, tables);
	accounts_update_subids(accounts, &tables[TABLE_PASSWD]);
	for (enum table_kind kind = 0; kind < TABLES; kind++)
		TRY(write_table(accounts, &tables[kind], kept, problem));
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		if (name->step != STEP_TAKE)
			continue;
		name_finish(name, SIDE_CLUSTER);
		accounts_memo(accounts, name)->local_locks =
		    row_locks(accounts_row(accounts, name, SIDE_LOCAL), accounts->today);
	}
	accounts->trouble = accounts_find_damage(accounts);
	accounts_remember_files(accounts, names);
	accounts_remember_homes(accounts, names);
	return ERR_OK;
}

/* Otherwise nscd could serve a deleted user or membership until its entry expires. */
static void write_flush_nscd(struct arena *arena)
{
	const struct shell_job job = {.command = "timeout 2 nscd -i passwd && timeout 2 nscd -i group"};
	const char *failure = access("/run/nscd/socket", F_OK) == 0 ? shell_run(&job, arena).failure : NULL;
	if (failure != NULL)
		log_warn("sync_nscd_not_flushed", "reason=\"nscd -i %s\"", failure);
}

enum err accounts_write(struct accounts *accounts, struct names *names, const char **kept, struct problem *ret_problem)
{
	int lock;
	TRY(accounts_lock(F_WRLCK, &lock, ret_problem));
	enum err err = write_locked(accounts, names, kept, ret_problem);
	close(lock);
	if (err != ERR_BUSY)
		write_flush_nscd(accounts->arena);
	return err;
}
