/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Distinguishes edits of the account files from accidents. The content is not enough for that: `useradd` and
 * `git checkout` can add the same line, and deleting the last line looks like truncation.
 *
 * The evidence is the backup. Just before they replace /etc/passwd, shadow's tools copy it to /etc/passwd- with its old
 * mtime, and likewise for the other files. The next write destroys the evidence, so the conclusions go into the state.
 */
#include "sync/source/account_files.h"

#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/proto.h"
#include "sync/machine/disk.h"
#include "sync/policy/outcome.h"

enum { ORIGIN_BACKUP_SECONDS_MAX = 2 }; /* from finishing the backup to writing the file, with no fsync in between */

/* The changes to one file since the last listing. */
struct origin_file {
	bool is_by_tool;
	bool is_by_vipw; /* unlike the other tools, it writes the new file before the backup */
	bool has_lost_end;
	struct accounts_table backup; /* empty unless is_by_tool */
	int64_t previous_day;         /* of its mtime at the last listing */
	size_t missing_count;         /* synced lines that have disappeared */
};

struct origin {
	const struct accounts *accounts;
	const struct names *names;
	struct origin_file files[TABLES];
	struct arena *arena;
};

static const char *origin_backup_path(enum table_kind kind, struct arena *arena)
{
	return arena_format(arena, "%s-", table_path(kind));
}

void accounts_remember_files(const struct accounts *accounts, struct names *names)
{
	Sync__Account *memo = accounts_memo(accounts, names_get(names, "/"));
	memo->files = arena_zero(accounts->arena, TABLES, sizeof(void *));
	memo->n_files = TABLES;
	for (enum table_kind kind = 0; kind < TABLES; kind++) {
		const struct accounts_table *table = &accounts->tables[kind];
		Sync__AccountFile *file = memo->files[kind] = arena_take(accounts->arena, sizeof *file);
		struct stat backup;
		sync__account_file__init(file);
		file->modified_ns = disk_ns(table->stat.st_mtim);
		if (lstat(origin_backup_path(kind, accounts->arena), &backup) == 0)
			file->backup_changed_ns = disk_ns(backup.st_ctim);
		for (size_t at = 0; at < table->count; at++)
			if (table->rows[at]->type == ROW_ACCOUNT)
				file->last_account = proto_data(bytes_of_string(table->rows[at]->fields[ROW_NAME]));
	}
}

/* A copy of both files fails one of these tests, whether it preserves their times or not. That includes a copy of the
 * very files that were last listed, because a tool always leaves a newer mtime. A power cut can leave the backup empty,
 * which must not be taken as proof that a revoked line had already been removed. */
static bool origin_is_by_tool(const struct stat *file, const struct stat *backup, const Sync__AccountFile *before)
{
	int64_t written_ns = disk_ns(file->st_mtim), backed_up_ns = disk_ns(backup->st_ctim);
	return backup->st_size != 0 && backed_up_ns != before->backup_changed_ns && written_ns > before->modified_ns &&
	       disk_ns(backup->st_mtim) < backed_up_ns && disk_ns(backup->st_mtim) < written_ns &&
	       backed_up_ns <= disk_ns(file->st_ctim) &&
	       written_ns - backed_up_ns < ORIGIN_BACKUP_SECONDS_MAX * (int64_t)CLOCK_NS_PER_S;
}

static struct origin_file origin_examine(const struct accounts_table *table, const Sync__AccountFile *before,
                                         struct arena *arena)
{
	const char *path = origin_backup_path(table->kind, arena);
	struct stat backup;
	bool is_by_tool = lstat(path, &backup) == 0 && origin_is_by_tool(&table->stat, &backup, before);
	const char *text = is_by_tool ? accounts_read_text(path, arena) : NULL;
	return (struct origin_file){
	    .is_by_tool = is_by_tool,
	    .is_by_vipw = is_by_tool && disk_ns(table->stat.st_mtim) < disk_ns(backup.st_ctim),
	    .has_lost_end = table_find(table, arena_dup_string(arena, proto_bytes(before->last_account))) == NULL,
	    .backup = table_parse(table->kind, text != NULL ? bytes_of_string(text) : BYTES_NONE, arena),
	    .previous_day = before->modified_ns / (int64_t)CLOCK_NS_PER_S / ROW_SECONDS_PER_DAY};
}

/* Whether a missing passwd or group line was lost rather than deleted. A deletion also removes the shadow line.
 * But so does a checkout from before the newest user was created. A file that is cut short just after a tool has run
 * looks like that tool's work, so a remaining shadow line counts for more. Only vipw leaves that line on purpose. */
static bool origin_is_cut_off(const struct origin *origin, enum table_kind kind, const char *account)
{
	const struct origin_file *file = &origin->files[kind];
	const struct accounts_table *table = &origin->accounts->tables[kind];
	const struct accounts_table *shadow =
	    &origin->accounts->tables[kind == TABLE_PASSWD ? TABLE_SHADOW : TABLE_GSHADOW];
	if (table_find_line(table, account) != NULL)
		return true;
	if (!file->has_lost_end || (file->is_by_vipw && table_find(&file->backup, account) != NULL))
		return false;
	if (table_find_line(shadow, account) != NULL || table->rows[table->count - 1]->is_unterminated)
		return true;
	return !file->is_by_tool &&
	       (file->missing_count > 1 || shadow->stat.st_mode == 0 || access("/etc/.git", F_OK) == 0);
}

static bool origin_is_lost(const struct origin *origin, const struct name *name, const struct account_part *part)
{
	const struct accounts_table *tables = origin->accounts->tables;
	enum table_kind kind = accounts_owner_kind(part);
	const struct row *owner = table_find(&tables[kind], part->account);
	const struct row *row = table_find(&tables[part->kind], part->seat != NULL ? part->seat : part->account);
	if (!name_was_synced(name, SIDE_LOCAL))
		return false;
	if (owner == NULL)
		return origin_is_cut_off(origin, kind, part->account);
	if (row != NULL)
		return row->is_unterminated;
	return part->seat == NULL || origin_is_cut_off(origin, TABLE_GROUP, part->seat);
}

/* If the backup already has the user, another tool has run since the line appeared, as in adduser. Then the date of the
 * password decides: useradd sets it to the current day. */
static bool origin_is_created(const struct origin *origin, const struct account_part *part)
{
	const struct origin_file *file = &origin->files[part->kind];
	const struct row *shadow = table_find(&origin->accounts->tables[TABLE_SHADOW], part->account);
	uint32_t day = shadow != NULL ? row_id(shadow, ROW_CHANGED_DAY) : 0;
	return file->is_by_tool &&
	       (table_find(&file->backup, part->account) == NULL || day == 0 || day >= file->previous_day);
}

/* A restored membership has no base, because the cluster lacks it. If its user's line is lost before sync could remove
 * it, it is still in /etc/group. It then needs a base, or it would count as a new edit once passwd is repaired. */
static void origin_trace(const struct origin *origin, struct name *name, const struct account_part *part)
{
	bool is_new = name->base.mode == 0 && name_exists(name, SIDE_LOCAL) && !name_is_held(name);
	const struct name *tombstone = names_find(origin->names, accounts_tombstone(name, origin->arena));
	Sync__Account *memo = accounts_memo(origin->accounts, name);
	bool has_returned = name->saved.mark == CAUSE_RESTORED || name->saved.mark == CAUSE_REVERTED;
	if (has_returned && part->seat != NULL && name->base.mode == 0 &&
	    table_find(&origin->accounts->tables[TABLE_PASSWD], part->account) == NULL)
		name->base = VERSION_UNKNOWN;
	memo->is_lost = origin_is_lost(origin, name, part);
	memo->is_by_tool = origin->files[part->kind].is_by_tool && !memo->is_lost;
	if (!name_exists(name, SIDE_LOCAL))
		memo->is_recreated = false;
	else if (is_new && tombstone != NULL && name_exists(tombstone, SIDE_CLUSTER))
		memo->is_recreated |= origin_is_created(origin, part);
}

/* Whether the file had the cluster's version just before a tool last changed it. */
static bool origin_backup_is_current(const struct origin *origin, const struct name *name, unsigned *ret_locks)
{
	const struct account_part part = accounts_part(name->text, origin->arena);
	if (part.account == NULL || !origin->files[part.kind].is_by_tool)
		return false;
	struct accounts then = *origin->accounts;
	then.tables[part.kind] = origin->files[part.kind].backup;
	const struct row *row = table_find(&then.tables[part.kind], part.seat ?: part.account);
	bool exists =
	    row != NULL && (part.seat == NULL || strstr(arena_format(origin->arena, ",%s,", row->fields[ROW_MEMBERS]),
	                                                arena_format(origin->arena, ",%s,", part.account)) != NULL);
	const struct version version = exists ? accounts_version(&then, name) : (struct version){0};
	*ret_locks = row_locks(row, then.today);
	return version_equal(&version, &name->at[SIDE_CLUSTER]);
}

/* After a crash, the lines that sync has installed must not count as local edits, because the cluster may have changed
 * them again since. And a tool that has undone such a line, for example by locking the user again, has made an edit. */
static void origin_note_installed(const struct origin *origin, struct name *name)
{
	Sync__Account *memo = name->saved.account;
	if (memo == NULL || !memo->is_being_applied)
		return;
	memo->is_being_applied = false;
	const struct version local = name->at[SIDE_LOCAL];
	unsigned locks = memo->local_locks;
	if (name_is_same(name) ? !name->facts.has_changed[SIDE_LOCAL] : !origin_backup_is_current(origin, name, &locks))
		return;
	name->at[SIDE_LOCAL] = name->facts.before;
	outcome_done(name, SIDE_CLUSTER);
	name_list(name, SIDE_LOCAL, &local, 0);
	memo->base_locks = locks;
}

void accounts_trace_changes(const struct accounts *accounts, struct names *names)
{
	AUTO_ARENA struct arena arena = {0};
	static const Sync__AccountFile unknown = SYNC__ACCOUNT_FILE__INIT;
	const Sync__Account *top = accounts_memo(accounts, names_get(names, "/"));
	struct origin origin = {.accounts = accounts, .names = names, .arena = &arena};
	struct account_part *changed = arena_zero(&arena, names->count, sizeof *changed);
	for (enum table_kind kind = 0; kind < TABLES; kind++)
		origin.files[kind] =
		    origin_examine(&accounts->tables[kind], kind < top->n_files ? top->files[kind] : &unknown, &arena);
	for (size_t at = 0; at < names->count; at++) {
		origin_note_installed(&origin, names->all[at]);
		if (names->all[at]->facts.has_changed[SIDE_LOCAL])
			changed[at] = accounts_part(names->all[at]->text, &arena);
		if (changed[at].account != NULL && changed[at].seat == NULL)
			origin.files[changed[at].kind].missing_count += !name_exists(names->all[at], SIDE_LOCAL);
	}
	for (size_t at = 0; at < names->count; at++)
		if (changed[at].account != NULL)
			origin_trace(&origin, names->all[at], &changed[at]);
}
