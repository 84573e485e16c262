/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs backup check, ls, cat, diff, extract: reads a backup without a cluster. */
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/proto.h"
#include "cli/difference.h"
#include "cli/listing.h"
#include "cli/progress.h"
#include "cli/saved.h"
#include "cli/terminal.h"
#include "cli/writer.h"

/* ---- check ---- */

static bool check_heard(void *argument, const struct backup_progress *progress)
{
	progress_show(argument, &(struct progress_step){
	                            .done = progress->done, .total = progress->total, .bytes = progress->done});
	return false;
}

enum cli_exit command_backup_check(const struct invocation *invocation, struct arena *arena)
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

/* ---- ls, cat ---- */

static const char *backup_path(const struct invocation *invocation)
{
	return invocation->argument_count > 1 ? invocation->arguments[1] : "/";
}

enum cli_exit command_backup_ls(const struct invocation *invocation, struct arena *arena)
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
		return command_fail(EXIT_NOT_FOUND, "there is no %s in the backup", path);
	if (status == EXIT_OK)
		listing_show(invocation, &listing, path, arena);
	return status;
}

enum cli_exit command_backup_cat(const struct invocation *invocation, struct arena *arena)
{
	struct backup *backup;
	struct bytes content;
	enum cli_exit status = saved_open_files(invocation, invocation->arguments[0], &backup);
	if (status != EXIT_OK)
		return status;
	status = saved_content(backup, bytes_of_string(invocation->arguments[1]), arena, &content);
	if (status == EXIT_OK)
		terminal_print_content(content);
	backup_close(backup);
	return status;
}

/* ---- diff ---- */

static enum cli_exit diff_content(const struct difference_side *side, const Etcfs__Control__TreeEntry *entry,
                                  struct arena *arena, struct bytes *ret_content)
{
	return saved_content((struct backup *)side->source, proto_bytes(entry->key), arena, ret_content);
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

enum cli_exit command_backup_diff(const struct invocation *invocation, struct arena *arena)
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

/* ---- extract ---- */

struct extract {
	const struct invocation *invocation;
	struct backup *backup;
	struct writer *writer; /* opened with the first file */
	struct progress progress;
	uint64_t files, bytes;
};

static enum cli_exit extract_add(void *argument, const struct kv_record *record, struct arena *arena)
{
	struct extract *extract = argument;
	const struct invocation *invocation = extract->invocation;
	const struct writer_options options = {.replaces = invocation->force};
	Etcfs__Control__ApplyFile *file;
	enum cli_exit status = EXIT_OK;
	if (extract->writer == NULL)
		status = writer_open(invocation->arguments[2], &options, &extract->writer);
	if (status == EXIT_OK)
		status = saved_file(extract->backup, invocation->arguments[1], record, arena, &file);
	if (status != EXIT_OK)
		return status;
	extract->files += !S_ISDIR(file->mode);
	extract->bytes += S_ISREG(file->mode) ? file->value.len : 0;
	progress_show(&extract->progress, &(struct progress_step){.files = extract->files, .bytes = extract->bytes});
	return writer_add(extract->writer, file);
}

enum cli_exit command_backup_extract(const struct invocation *invocation, struct arena *arena)
{
	struct extract extract = {.invocation = invocation};
	enum cli_exit status = saved_open_files(invocation, invocation->arguments[0], &extract.backup);
	if (status != EXIT_OK)
		return status;
	progress_begin(&extract.progress, "extracting");
	status = saved_check(extract.backup, invocation->arguments[1]);
	if (status == EXIT_OK)
		status = saved_each(extract.backup, invocation->arguments[1], extract_add, &extract);
	if (status == EXIT_OK && extract.writer == NULL)
		status = command_fail(EXIT_NOT_FOUND, "there is no %s in the backup", invocation->arguments[1]);
	if (status == EXIT_OK)
		status = writer_finish(extract.writer);
	progress_end();
	writer_free(extract.writer);
	backup_close(extract.backup);
	if (status == EXIT_OK && !invocation->json)
		printf("%s\n", progress_files(extract.files, extract.bytes, arena));
	return status;
}
