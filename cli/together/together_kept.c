/* SPDX-License-Identifier: Apache-2.0 */
/*
 *     files/     the new and changed files
 *     changed    their paths, each with a zero byte at its end
 *     removed    the paths of the removed ones, likewise
 *     apply      a script that repeats both in the directory
 */
#include "cli/together/together_kept.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/buffer.h"
#include "base/file.h"
#include "cli/local/writer.h"

#define KEPT_SCRIPT                                                                                                    \
	"#!/bin/sh\n"                                                                                                  \
	"# Applies the changes that etcfs together could not save, overwriting the current files.\n"                   \
	"set -e\n"                                                                                                     \
	"kept=$(cd \"$(dirname \"$0\")\" && pwd)\n"                                                                    \
	"cd %s\n"                                                                                                      \
	"tar -cf \"$kept/files.tar\" --format=posix --sparse --xattrs --acls --numeric-owner \\\n"                     \
	"    -C \"$kept/files\" --no-recursion --null -T \"$kept/changed\"\n"                                          \
	"xargs -0 rm -rf -- <\"$kept/removed\"\n"                                                                      \
	"tar -xpf \"$kept/files.tar\" --xattrs --xattrs-include='*' --acls --numeric-owner\n"

/* For a shell. */
static const char *kept_quote(const char *word, struct arena *arena)
{
	const char *quoted = "";
	if (word[strspn(word, "/._-0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ")] == '\0')
		return word;
	for (const char *quote; (quote = strchr(word, '\'')) != NULL; word = quote + 1)
		quoted = arena_format(arena, "%s%.*s'\\''", quoted, (int)(quote - word), word);
	return arena_format(arena, "'%s%s'", quoted, word);
}

/* Not in the copy, which ends with this process. NULL: see errno. */
static const char *kept_make_folder(const struct work *work)
{
	const char *const places[] = {getenv("TMPDIR"), "/tmp", "/var/tmp"};
	struct stat copy = {0}, place;
	stat(work->copy, &copy);
	for (size_t at = 0; at < sizeof places / sizeof *places; at++) {
		if (places[at] == NULL || stat(places[at], &place) != 0 || place.st_dev == copy.st_dev)
			continue;
		char *folder = arena_format(work->arena, "%s/etcfs-together.XXXXXX", places[at]);
		if (mkdtemp(folder) != NULL)
			return folder;
	}
	return NULL;
}

static bool kept_has(const struct work *work, const struct work_name *name)
{
	return name->is_changed && (name->origin == NULL || !owner_conceals(&work->owner, name->origin->file.real));
}

static enum cli_exit kept_write_file(const struct work *work, struct writer *writer, const struct work_name *name)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	Etcfs__Control__ApplyFile file = name->shown;
	if (name->walked.stat.st_nlink > 1 && !S_ISDIR(file.mode))
		file.id = arena_format(&arena, "%" PRIx64, (uint64_t)name->walked.stat.st_ino);
	owner_pass_user_xattrs(&work->owner, &name->wanted, &arena, &file);
	if (S_ISREG(file.mode))
		return writer_add_copy(writer, &file, name->walked.path);
	enum cli_exit status = work_read(name, &arena, &file.value);
	return status == EXIT_OK ? writer_add(writer, &file) : status;
}

/* One file that cannot be written is no reason to give up the others. */
static bool kept_write_files(const struct work *work, const char *path)
{
	struct writer *writer = NULL;
	bool is_whole = true;
	if (mkdir(path, 0700) != 0 || writer_open(path, &(struct writer_options){0}, &writer) != EXIT_OK)
		return false;
	for (size_t at = 0; at < work->name_count; at++)
		if (kept_has(work, work->names[at]))
			is_whole = kept_write_file(work, writer, work->names[at]) == EXIT_OK && is_whole;
	is_whole = writer_finish(writer) == EXIT_OK && is_whole;
	writer_free(writer);
	return is_whole;
}

static bool kept_create(const struct work *work, const char *folder, const char *name, struct bytes content)
{
	const char *path = arena_format(work->arena, "%s/%s", folder, name);
	int error = file_create(path, content, 0600);
	if (error != 0)
		command_fail(EXIT_FAILED, "%s: %s", path, strerror(error));
	return error == 0;
}

/* If the command has moved a file that the copy lacks, a removal could lose that file. Then there are none. */
static bool kept_write_lists(const struct work *work, const char *folder)
{
	AUTO_BUFFER struct buffer changed;
	AUTO_BUFFER struct buffer removed;
	buffer_init(&changed, SIZE_MAX / 2);
	buffer_init(&removed, SIZE_MAX / 2);
	bool removes = work_find_lost(work) == NULL;
	for (size_t at = 0; at < work->name_count; at++)
		if (kept_has(work, work->names[at]))
			buffer_put(&changed, bytes_of(work->names[at]->path, strlen(work->names[at]->path) + 1));
	for (size_t at = 0; at < work->original_count && removes; at++)
		if (work_is_removed(work, &work->originals[at]))
			buffer_put(&removed, bytes_of(work->originals[at].path, strlen(work->originals[at].path) + 1));
	const char *script = arena_format(work->arena, KEPT_SCRIPT, kept_quote(work->directory, work->arena));
	return kept_create(work, folder, "changed", buffer_bytes(&changed)) &&
	       kept_create(work, folder, "removed", buffer_bytes(&removed)) &&
	       kept_create(work, folder, "apply", bytes_of_string(script));
}

void kept_write(const struct work *work)
{
	const char *folder = kept_make_folder(work);
	if (folder == NULL) {
		command_fail(EXIT_FAILED,
		             "cannot create a recovery directory in $TMPDIR or /tmp: %s; any unsaved changes are lost, "
		             "so run the command again",
		             strerror(errno));
		return;
	}
	bool is_written = kept_write_files(work, arena_format(work->arena, "%s/files", folder));
	if (!work->is_whole) {
		command_fail(EXIT_FAILED,
		             "the recovery copy is incomplete: %s/files contains only the files that were copied "
		             "before this error",
		             folder);
		return;
	}
	if (!is_written || !kept_write_lists(work, folder)) {
		command_fail(EXIT_FAILED,
		             "the recovery copy in %s contains only some of your changes; set TMPDIR to a directory "
		             "with more free space and run the command again",
		             folder);
		return;
	}
	const char *script = kept_quote(arena_format(work->arena, "%s/apply", folder), work->arena);
	command_fail(EXIT_FAILED, "copies of the changed files have been saved in %s/files", folder);
	command_fail(EXIT_FAILED,
	             "to retry, run the command again, or overwrite the current files with the saved copies by "
	             "running: etcfs together %s sh %s",
	             kept_quote(work->directory, work->arena), script);
	command_fail(EXIT_FAILED,
	             "if the change is too large for one revision, write the saved copies one by one by running: sh %s",
	             script);
}
