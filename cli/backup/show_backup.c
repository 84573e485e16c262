/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs backup check, ls, cat, diff, extract: reads a backup without a cluster. */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/proto.h"
#include "cli/common/command.h"
#include "cli/common/progress.h"
#include "cli/diff/difference.h"
#include "cli/local/extraction.h"
#include "cli/keys/listing.h"
#include "cli/local/saved.h"
#include "client/terminal/terminal.h"

/* ---- check ---- */

static bool check_heard(void *argument, const struct backup_progress *progress)
{
	progress_show(argument, &(struct progress_step){
	                            .done = progress->done, .total = progress->total, .bytes = progress->done});
	return false;
}

static enum cli_exit command_backup_check(const struct invocation *invocation, struct arena *arena)
{
	struct backup *backup;
	struct progress progress;
	struct problem problem;
	const struct backup_listener listener = {check_heard, &progress};
	enum cli_exit status = saved_open(invocation, invocation->arguments[0], &backup);
	if (status != EXIT_OK)
		return status;
	progress_begin(&progress, "checking");
	enum err err = backup_check(backup, &listener, &problem);
	progress_end();
	if (err == ERR_OK)
		saved_print_facts(invocation, invocation->arguments[0], backup_about(backup), arena);
	else
		status = command_fail(EXIT_FAILED, "%s", problem.text);
	backup_close(backup);
	return status;
}

const struct command cmd_backup_check = {
    .name = "backup check",
    .group = "Backups",
    .summary = "verify a backup, and summarize its contents",
    .usage = "FILE",
    .arguments = {{.type = ARG_LOCAL_FILE}},
    .options = {OPT_PASSPHRASE_FILE},
    .run = command_backup_check,
    .help = "Reads a whole etcfs backup or etcd snapshot and verifies every checksum. Like backup ls, cat\n"
            "and extract, it works without a cluster, and '-' means standard input. If an etcd client has\n"
            "compacted its keys, their history starts later than that of files; --json reports that point as\n"
            "oldest_complete_revision.\n"
            "\n"
            "Example\n"
            "  etcfs backup check monday.etcfs\n",
};

/* ---- ls, cat ---- */

static const char *backup_path(const struct invocation *invocation)
{
	return invocation->argument_count > 1 ? invocation->arguments[1] : "/";
}

static enum cli_exit command_backup_ls(const struct invocation *invocation, struct arena *arena)
{
	struct backup *backup;
	struct tree_listing listing;
	const char *path = backup_path(invocation);
	enum cli_exit status = saved_open_files(invocation, invocation->arguments[0], &backup);
	if (status != EXIT_OK)
		return status;
	status = saved_list(backup, path, arena, &listing);
	backup_close(backup);
	if (status == EXIT_OK && listing.count == 0 && strlen(path) > 1)
		return command_fail(EXIT_NOT_FOUND, "%s: no such file or directory in the backup", path);
	if (status == EXIT_OK && !listing_has_directory(&listing, path, arena))
		return command_fail(
		    EXIT_NOT_FOUND,
		    "%s is not a directory in the backup; use 'etcfs backup cat' to print a single file", path);
	if (status == EXIT_OK)
		listing_show(invocation, &listing, path, arena);
	return status;
}

const struct command cmd_backup_ls = {
    .name = "backup ls",
    .group = "Backups",
    .summary = "list a directory in a backup",
    .usage = "FILE [PATH]",
    .arguments = {{.type = ARG_LOCAL_FILE}, {.type = ARG_RAW_KEY, .optional = true}},
    .options = {OPT_LIST_RECURSIVE, OPT_LONG, OPT_PASSPHRASE_FILE},
    .run = command_backup_ls,
    .help = "Lists PATH, or / by default, in the same format as etcfs ls.\n"
            "\n"
            "Examples\n"
            "  etcfs backup ls monday.etcfs /nginx\n"
            "  etcfs backup ls --recursive --long monday.etcfs\n",
};

/* As `etcfs get --json`. */
static void cat_print_json(const struct kv_record *record, int64_t revision, struct arena *arena)
{
	Etcfs__Control__Record shown = {.base = PROTO_BASE(etcfs__control__record),
	                                .key = proto_data(record->key),
	                                .value = proto_data(record->value),
	                                .create_revision = record->create_revision,
	                                .mod_revision = record->mod_revision,
	                                .version = record->version,
	                                .lease = record->lease,
	                                .id = arena_format(arena, "%" PRIx64, record->id),
	                                .time =
	                                    record->time_ns > 0 ? saved_time_exact(record->time_ns, arena) : (char *)"",
	                                .size = record->value.size};
	const Etcfs__Control__GetResponse response = {
	    .base = PROTO_BASE(etcfs__control__get_response), .record = &shown, .revision = revision};
	control_print_json(stdout, &response.base, CONTROL_INDENTED);
}

static enum cli_exit command_backup_cat(const struct invocation *invocation, struct arena *arena)
{
	struct backup *backup;
	struct kv_record record;
	enum cli_exit status = saved_open_files(invocation, invocation->arguments[0], &backup);
	if (status != EXIT_OK)
		return status;
	status = saved_get(backup, bytes_of_string(invocation->arguments[1]), arena, &record);
	if (status == EXIT_OK && invocation->json)
		cat_print_json(&record, backup_about(backup)->revision, arena);
	else if (status == EXIT_OK)
		terminal_print_content(record.value);
	backup_close(backup);
	return status;
}

const struct command cmd_backup_cat = {
    .name = "backup cat",
    .group = "Backups",
    .summary = "print a file from a backup",
    .usage = "FILE PATH",
    .arguments = {{.type = ARG_LOCAL_FILE}, {.type = ARG_RAW_KEY}},
    .options = {OPT_PASSPHRASE_FILE},
    .run = command_backup_cat,
    .help = "Writes the contents of the file to standard output.\n"
            "\n"
            "Example\n"
            "  etcfs backup cat monday.etcfs /nginx/site.conf\n",
};

/* ---- diff ---- */

static enum cli_exit diff_content(const struct difference_side *side, const Etcfs__Control__TreeEntry *entry,
                                  struct arena *arena, struct bytes *ret_content)
{
	struct kv_record record;
	enum cli_exit status = saved_get((struct backup *)side->source, proto_bytes(entry->key), arena, &record);
	if (status == EXIT_OK)
		*ret_content = record.value;
	return status;
}

static enum cli_exit diff_read(const struct invocation *invocation, const char *file, struct arena *arena,
                               struct backup **backup, struct difference_side *side)
{
	enum cli_exit status = saved_open_files(invocation, file, backup);
	if (status != EXIT_OK)
		return status;
	*side = (struct difference_side){.source = *backup, .content = diff_content};
	return saved_list(*backup, backup_path(invocation), arena, &side->listing);
}

static enum cli_exit command_backup_diff(const struct invocation *invocation, struct arena *arena)
{
	struct backup *backups[2] = {NULL, NULL};
	struct difference_side sides[2];
	enum cli_exit status = diff_read(invocation, invocation->arguments[0], arena, &backups[0], &sides[0]);
	if (status == EXIT_OK && invocation->with != NULL)
		status = diff_read(invocation, invocation->with, arena, &backups[1], &sides[1]);
	else if (status == EXIT_OK)
		status = difference_of_cluster(invocation, backup_path(invocation), "now", arena, &sides[1]);
	status = status == EXIT_OK ? difference_show(invocation, sides, backup_path(invocation)) : difference_trouble();
	backup_close(backups[0]);
	backup_close(backups[1]);
	return status;
}

const struct command cmd_backup_diff = {
    .name = "backup diff",
    .group = "Backups",
    .summary = "compare a backup with the cluster or another backup",
    .usage = "FILE [PATH]",
    .arguments = {{.type = ARG_LOCAL_FILE}, {.type = ARG_RAW_KEY, .optional = true}},
    .options = {OPT_TIMEOUT, OPT_WITH, OPT_PASSPHRASE_FILE},
    .run = command_backup_diff,
    .help = "Shows what has changed in PATH (default: /) since the backup was made. The output and exit\n"
            "status are the same as for etcfs diff.\n"
            "\n"
            "Examples\n"
            "  etcfs backup diff monday.etcfs /nginx\n"
            "  etcfs backup diff monday.etcfs --with tuesday.etcfs\n",
};

/* ---- extract ---- */

struct extract {
	struct backup *backup;
	const char *path;
	struct extraction extraction;
};

static enum cli_exit extract_add(void *argument, const struct kv_record *record, struct arena *arena)
{
	struct extract *extract = argument;
	Etcfs__Control__ApplyFile *file;
	enum cli_exit status = saved_file(extract->backup, extract->path, record, arena, &file);
	return status == EXIT_OK ? extraction_add(&extract->extraction, file) : status;
}

static enum cli_exit command_backup_extract(const struct invocation *invocation, struct arena *arena)
{
	struct extract extract = {.path = invocation->arguments[1],
	                          .extraction = {.invocation = invocation, .target = invocation->arguments[2]}};
	enum cli_exit status = saved_open_files(invocation, invocation->arguments[0], &extract.backup);
	if (status != EXIT_OK)
		return status;
	extract.extraction.revision = backup_about(extract.backup)->revision;
	saved_conceal(extract.backup);
	progress_begin(&extract.extraction.progress, "extracting");
	status = saved_check(extract.backup, extract.path);
	if (status == EXIT_OK)
		status = saved_each(extract.backup, extract.path, extract_add, &extract);
	if (status == EXIT_OK && extraction_is_empty(&extract.extraction))
		status = command_fail(EXIT_NOT_FOUND, "%s: no such file or directory in the backup", extract.path);
	backup_close(extract.backup);
	return extraction_end(&extract.extraction, status, "");
}

const struct command cmd_backup_extract = {
    .name = "backup extract",
    .group = "Backups",
    .summary = "copy files from a backup to a local directory",
    .usage = "FILE PATH DIR",
    .arguments = {{.type = ARG_LOCAL_FILE}, {.type = ARG_RAW_KEY}, {.type = ARG_LOCAL_DIRECTORY}},
    .options = {OPT_FORCE_REPLACE, OPT_PASSPHRASE_FILE},
    .run = command_backup_extract,
    .help = "Extracts a file or directory with its owners, modes, times and other attributes. DIR must be\n"
            "new or empty unless you pass --force. If any of the files is damaged, nothing is written.\n"
            "\n"
            "Examples\n"
            "  etcfs backup extract monday.etcfs /nginx /tmp/nginx\n"
            "  etcfs backup extract monday.etcfs / /tmp/everything\n",
};
