/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/backups/shelf.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/directory.h"
#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/path.h"
#include "mountd/backups/place.h"
#include "mountd/backups/room.h"
#include "store/backup/backup.h"

enum {
	SHELF_BUFFER_BYTES_MAX = 2 * SHELF_CONTENT_BYTES, /* with the next piece, which may be encrypted */
	SHELF_REST_TIMES = 3,                             /* as long as the work before */
	SHELF_REST_MS_MAX = 1000,
	SHELF_FILE_MODE = 0600,
	SHELF_DIRECTORY_MODE = 0700,
};

struct shelf *shelf_new(const struct shelf_options *options, const struct shelf_found *known)
{
	struct shelf *shelf = memory_new(sizeof *shelf);
	size_t size = strlen(options->directory);
	while (size > 1 && options->directory[size - 1] == '/')
		size--;
	shelf->options = (struct shelf_options){
	    .directory = arena_dup_string(&shelf->arena, bytes_of(options->directory, size)),
	    .data_directory = arena_dup_string(&shelf->arena, bytes_of_string(options->data_directory)),
	    .node = arena_dup_string(&shelf->arena, bytes_of_string(options->node)),
	    .cluster = options->cluster,
	    .keep = options->keep,
	    .has_history = options->has_history,
	    .passphrase = arena_dup(&shelf->arena, options->passphrase)};
	shelf->series = (struct series){shelf->options.node, options->cluster};
	shelf->directory = shelf->file = -1;
	shelf->found = *known;
	buffer_init(&shelf->content, SHELF_BUFFER_BYTES_MAX);
	return shelf;
}

/* Nothing is left of an unfinished file. */
static void shelf_give_up(struct shelf *shelf)
{
	if (shelf->file >= 0)
		close(shelf->file);
	shelf->file = -1;
	if (shelf->partial[0] != '\0' && unlinkat(shelf->directory, shelf->partial, 0) != 0 && errno != ENOENT)
		log_warn("backup_left", "path=%s/%s error=\"%s\" reason=\"the next attempt removes it\"",
		         shelf->options.directory, shelf->partial, strerror(errno));
	shelf->partial[0] = '\0';
}

void shelf_free(void *argument)
{
	struct shelf *shelf = argument;
	shelf_give_up(shelf);
	if (shelf->directory >= 0)
		close(shelf->directory);
	seal_free(shelf->seal);
	free(shelf->times_s);
	free(shelf->plain_s);
	buffer_fini(&shelf->content);
	arena_fini(&shelf->arena);
	free(shelf);
}

/* ---- problems ---- */

/* Of the file at this place in the order in which they are kept; 0 if the disk does not say. */
static int64_t shelf_bytes_at(const struct shelf *shelf, size_t at)
{
	char name[SERIES_NAME_BYTES_MAX];
	struct stat status;
	size_t count = shelf->found.count;
	series_name(&shelf->series, at < count ? shelf->times_s[at] : shelf->plain_s[at - count], name);
	return fstatat(shelf->directory, name, &status, 0) == 0 ? status.st_size : 0;
}

/* A new backup needs space beside those that are kept, and in time all of them are as large as the new one. Its size is
 * not known yet: the largest of the unfinished file and the kept ones stands for it. */
static size_t shelf_count_fitting(const struct shelf *shelf)
{
	size_t count = shelf->found.count + shelf->plain_count, keep = 0;
	int64_t piece = (int64_t)shelf->content.size, spare = room_spare(shelf->directory, shelf->has_data);
	int64_t size = (int64_t)shelf->written + piece;
	int64_t room = (int64_t)shelf->written + (spare < piece ? spare : 0); /* else a quota has refused the piece */
	for (size_t at = 0; at < count; at++)
		room += shelf_bytes_at(shelf, at);
	for (; keep + 1 < count; keep++) {
		int64_t next = shelf_bytes_at(shelf, keep);
		size = next > size ? next : size;
		if (size > room / (int64_t)(keep + 2))
			break;
	}
	return keep;
}

static const char *shelf_remedy_for_space(struct shelf *shelf)
{
	size_t keep = shelf->directory >= 0 ? shelf_count_fitting(shelf) : 0;
	const char *smaller = shelf->options.has_history
	                          ? "; backups are smaller with --backup-history=false, but then a restore has no log"
	                          : "";
	if (keep == 0)
		return arena_format(&shelf->arena, "free up space on that disk, or choose another directory%s",
		                    smaller);
	return arena_format(&shelf->arena,
	                    "free up space on that disk, or set --backup-keep to %zu or less and reload etcfsd%s", keep,
	                    smaller);
}

static const char *shelf_remedy(enum err err)
{
	static const struct {
		enum err err;
		const char *text;
	} remedies[] = {{ERR_PERMISSION, "give the daemon write access, or choose another directory"},
	                {ERR_NOT_FOUND, "create its parent directory, or mount its disk"},
	                {ERR_INVALID, "choose another directory"}};
	for (size_t at = 0; at < sizeof remedies / sizeof *remedies; at++)
		if (remedies[at].err == err)
			return remedies[at].text;
	return "check the disk and its connection";
}

/* Translates errno. */
static enum err shelf_failed(struct shelf *shelf, const char *deed)
{
	int error = errno;
	enum err err = err_from_errno(error);
	if (error == ENOLINK)
		return problem_of(err, &shelf->problem, "cannot %s %s: %s", deed, shelf->options.directory,
		                  path_strerror(error));
	return problem_of(err, &shelf->problem, "cannot %s %s: %s; %s", deed, shelf->options.directory, strerror(error),
	                  err == ERR_NO_SPACE ? shelf_remedy_for_space(shelf) : shelf_remedy(err));
}

static enum err shelf_check_room(struct shelf *shelf, uint64_t more_bytes)
{
	struct problem problem;
	enum err err = room_check(shelf->directory, shelf->options.directory, shelf->has_data, more_bytes, &problem);
	return err == ERR_OK ? ERR_OK
	                     : problem_of(err, &shelf->problem, "%s; %s", problem.text, shelf_remedy_for_space(shelf));
}

/* ---- looking ---- */

static enum err shelf_open(struct shelf *shelf)
{
	const char *path = shelf->options.directory;
	shelf->directory = path_open(AT_FDCWD, path, O_RDONLY | O_DIRECTORY, 0);
	if (shelf->directory >= 0)
		return ERR_OK;
	if (errno != ENOENT)
		return shelf_failed(shelf, "open");
	enum err err = place_check_empty(shelf->options.data_directory, path, &shelf->problem);
	if (err == ERR_UNREACHABLE)
		return err;
	if (!path_make_directory(path, SHELF_DIRECTORY_MODE))
		return shelf_failed(shelf, "create");
	shelf->directory = path_open(AT_FDCWD, path, O_RDONLY | O_DIRECTORY, 0);
	return shelf->directory >= 0 ? ERR_OK : shelf_failed(shelf, "open");
}

/* False if the disk does not say. */
static bool shelf_is_plain(const struct shelf *shelf, const char *name)
{
	uint8_t head[SEAL_HEAD_BYTES];
	int fd = path_open(shelf->directory, name, O_RDONLY | O_NONBLOCK | O_NOCTTY, 0);
	if (fd < 0)
		return false;
	ssize_t size = read(fd, head, sizeof head);
	close(fd);
	return size >= 0 && !seal_begins(bytes_of(head, (size_t)size));
}

/* Adds a file of the series, or removes it if it was not finished. */
static void shelf_add(struct shelf *shelf, const char *name)
{
	int64_t time_s;
	bool is_partial;
	if (series_read_name(&shelf->series, name, &time_s, &is_partial) != ERR_OK)
		return;
	if (is_partial) {
		int failed = unlinkat(shelf->directory, name, 0);
		log_info("backup_interrupted", "path=%s/%s removed=%s", shelf->options.directory, name,
		         failed == 0 ? "yes" : strerror(errno));
		return;
	}
	if (shelf->options.passphrase.size != 0 && shelf_is_plain(shelf, name)) {
		shelf->plain_s = memory_resize(shelf->plain_s, shelf->plain_count + 1, sizeof *shelf->plain_s);
		shelf->plain_s[shelf->plain_count++] = time_s;
		return;
	}
	shelf->times_s = memory_resize(shelf->times_s, shelf->found.count + 1, sizeof *shelf->times_s);
	shelf->times_s[shelf->found.count++] = time_s;
}

static enum err shelf_list(struct shelf *shelf)
{
	AUTO_DIRECTORY DIR *directory = directory_reopen(shelf->directory);
	if (directory == NULL)
		return shelf_failed(shelf, "read");
	shelf->found.count = shelf->plain_count = 0;
	for (const char *name; (name = directory_next(directory)) != NULL;)
		shelf_add(shelf, name);
	return errno != 0 ? shelf_failed(shelf, "read") : ERR_OK;
}

/* The revision is only for people: a file that cannot be read has none. But a file that the passphrase does not open
 * may be anybody's, so it puts off no backup. */
static void shelf_ask_newest(struct shelf *shelf, int64_t newest_s)
{
	struct backup *backup;
	struct problem problem;
	struct stat status;
	struct shelf_found *found = &shelf->found;
	series_name(&shelf->series, newest_s, shelf->name);
	*found = (struct shelf_found){.count = found->count, .newest_s = newest_s};
	if (fstatat(shelf->directory, shelf->name, &status, 0) == 0)
		found->bytes = (uint64_t)status.st_size;
	AUTO_FREE char *path = memory_format("%s/%s", shelf->options.directory, shelf->name);
	if (backup_open(path, shelf->options.passphrase, &backup, &problem) == ERR_OK) {
		found->revision = backup_about(backup)->revision;
		backup_close(backup);
	} else if (shelf->options.passphrase.size != 0) {
		log_warn("backup_refused", "reason=\"%s\" consequence=\"a new backup is made\"", problem.text);
		*found = (struct shelf_found){.count = found->count};
	}
}

static enum err shelf_judge(struct shelf *shelf, int64_t now_s)
{
	series_sort(shelf->times_s, shelf->found.count, now_s);
	if (shelf->plain_count != 0)
		log_warn("backups_not_encrypted",
		         "directory=%s files=%zu consequence=\"they do not count as backups, and are removed first\" "
		         "remedy=\"if they are newer than --backup-passphrase-file, find out who wrote them\"",
		         shelf->options.directory, shelf->plain_count);
	if (shelf->found.count != 0) {
		if (shelf->times_s[0] != shelf->found.newest_s)
			shelf_ask_newest(shelf, shelf->times_s[0]);
		return ERR_OK;
	}
	shelf->found = (struct shelf_found){0};
	if (shelf->plain_count != 0)
		return ERR_OK;
	enum err err = place_check_empty(shelf->options.data_directory, shelf->options.directory, &shelf->problem);
	shelf->was_emptied = err == ERR_NOT_FOUND;
	return err == ERR_UNREACHABLE ? err : ERR_OK;
}

void shelf_look(struct worker *worker, void *argument)
{
	struct shelf *shelf = argument;
	(void)worker;
	shelf->err = shelf_open(shelf);
	if (shelf->err == ERR_OK)
		shelf->err = shelf_list(shelf);
	if (shelf->err == ERR_OK)
		shelf->err = shelf_judge(shelf, shelf->time_s);
}

/* ---- removing ---- */

static bool shelf_remove(const struct shelf *shelf, const char *name)
{
	if (unlinkat(shelf->directory, name, 0) == 0 || errno == ENOENT)
		return true;
	log_warn("backup_kept", "path=%s/%s error=\"%s\" remedy=\"remove the file before the disk fills up\"",
	         shelf->options.directory, name, strerror(errno));
	return false;
}

/* Removes the oldest of these files until `keep` are left. Returns how many are. */
static size_t shelf_trim(const struct shelf *shelf, int64_t *times_s, size_t count, size_t keep)
{
	char name[SERIES_NAME_BYTES_MAX];
	series_sort(times_s, count, shelf->time_s);
	for (; count > keep; count--) {
		series_name(&shelf->series, times_s[count - 1], name);
		if (!shelf_remove(shelf, name))
			break;
	}
	return count;
}

static void shelf_remove_oldest(struct shelf *shelf)
{
	size_t keep = shelf->options.keep, count = shelf_trim(shelf, shelf->times_s, shelf->found.count, keep);
	shelf->plain_count = shelf_trim(shelf, shelf->plain_s, shelf->plain_count, count < keep ? keep - count : 0);
	shelf->found.count = count;
}

/* The backups from before a recovery are older than all others, so they go once enough new ones exist. */
static void shelf_remove_former(const struct shelf *shelf)
{
	AUTO_DIRECTORY DIR *directory = directory_reopen(shelf->directory);
	for (const char *name; directory != NULL && (name = directory_next(directory)) != NULL;)
		if (series_continues(&shelf->series, name))
			shelf_remove(shelf, name);
}

/* ---- writing ---- */

/* Many disks ignore priorities. So three quarters of the time belong to others, whose syncs wait at most for one step.
 * The work includes that of the thread that makes the content. */
static bool shelf_rest(struct shelf *shelf, struct worker *worker)
{
	uint64_t now_ns = clock_steady_ns(), rest_ns = (now_ns - shelf->rested_ns) * SHELF_REST_TIMES,
	         rest_ns_max = SHELF_REST_MS_MAX * CLOCK_NS_PER_MS;
	bool is_awaited = worker_rest(worker, now_ns + (rest_ns < rest_ns_max ? rest_ns : rest_ns_max));
	shelf->rested_ns = clock_steady_ns();
	return is_awaited;
}

/* Two backups have the same time if the clock was set back. */
static void shelf_choose_time(struct shelf *shelf)
{
	for (size_t at = 0; at < shelf->found.count;) {
		bool is_taken = shelf->times_s[at] == shelf->time_s;
		shelf->time_s += is_taken;
		at = is_taken ? 0 : at + 1;
	}
}

void shelf_begin(struct worker *worker, void *argument)
{
	struct shelf *shelf = argument;
	(void)worker;
	shelf->has_data = room_has_data(shelf->directory, shelf->options.data_directory);
	shelf_remove_oldest(shelf); /* if fewer are to be kept now, this makes space for the new one */
	shelf->err = shelf_check_room(shelf, 0);
	if (shelf->err != ERR_OK)
		return;
	shelf_choose_time(shelf);
	series_name(&shelf->series, shelf->time_s, shelf->name);
	snprintf(shelf->partial, sizeof shelf->partial, "%s" SERIES_PARTIAL, shelf->name);
	shelf->file = openat(shelf->directory, shelf->partial, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, SHELF_FILE_MODE);
	if (shelf->file < 0)
		shelf->err = shelf_failed(shelf, "write to");
	else if (shelf->options.passphrase.size != 0) /* here, because making the key takes long */
		shelf->seal = seal_new(shelf->options.passphrase);
	shelf->rested_ns = clock_steady_ns();
}

/* Brings the bytes to the disk now. Otherwise the kernel would collect them, and a sync of the log would wait for all
 * of them. The result has errors that fsync() would not repeat; filesystems without this call give others. */
static bool shelf_flush(int file, off_t offset, off_t size)
{
	const unsigned all = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
	bool failed = sync_file_range(file, offset, size, all) != 0;
	return !failed || (errno != EIO && errno != ENOSPC && errno != EDQUOT);
}

/* Takes the written pages out of memory: other files need it more, and the file is to be read back from the disk. */
static void shelf_forget(int file)
{
	(void)posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
}

void shelf_write(struct worker *worker, void *argument)
{
	struct shelf *shelf = argument;
	struct bytes content = buffer_bytes(&shelf->content);
	shelf->err = shelf_check_room(shelf, content.size);
	if (shelf->err != ERR_OK)
		return;
	bool is_written = file_write_all(shelf->file, content) == ERR_OK &&
	                  shelf_flush(shelf->file, (off_t)shelf->written, (off_t)content.size);
	shelf->err = is_written ? ERR_OK : shelf_failed(shelf, "write to");
	shelf->written += content.size;
	shelf_forget(shelf->file);
	buffer_clear(&shelf->content);
	shelf_rest(shelf, worker);
}

/* ---- finishing ---- */

struct shelf_reading {
	struct shelf *shelf;
	struct worker *worker;
};

static bool shelf_heard(void *argument, const struct backup_progress *progress)
{
	const struct shelf_reading *reading = argument;
	(void)progress;
	return !shelf_rest(reading->shelf, reading->worker);
}

static enum err shelf_read_back(struct shelf *shelf, struct worker *worker)
{
	struct backup *backup;
	struct problem problem;
	struct shelf_reading reading = {shelf, worker};
	const struct backup_listener listener = {shelf_heard, &reading};
	AUTO_FREE char *path = memory_format("%s/%s", shelf->options.directory, shelf->partial);
	shelf_forget(shelf->file);
	enum err err = backup_open(path, shelf->options.passphrase, &backup, &problem);
	if (err == ERR_OK) {
		err = backup_check(backup, &listener, &problem);
		backup_close(backup);
		shelf_forget(shelf->file);
	}
	if (err == ERR_OK || err == ERR_CANCELED)
		return err;
	return problem_of(err, &shelf->problem,
	                  "the backup read from the disk differs from what was written: %s; check this disk",
	                  problem.text);
}

static enum err shelf_publish(struct shelf *shelf)
{
	if (renameat(shelf->directory, shelf->partial, shelf->directory, shelf->name) != 0)
		return shelf_failed(shelf, "rename a file in");
	shelf->partial[0] = '\0';
	errno = file_sync_directory_if_possible(shelf->directory, ".");
	return errno == 0 ? ERR_OK : shelf_failed(shelf, "write to");
}

void shelf_finish(struct worker *worker, void *argument)
{
	struct shelf *shelf = argument;
	bool is_synced = fsync(shelf->file) == 0;
	shelf->err = is_synced ? shelf_read_back(shelf, worker) : shelf_failed(shelf, "write to");
	int file = shelf->file;
	shelf->file = -1;
	if (close(file) != 0 && shelf->err == ERR_OK) /* a server may refuse the file as late as this */
		shelf->err = shelf_failed(shelf, "write to");
	if (shelf->err == ERR_OK)
		shelf->err = shelf_publish(shelf);
	if (shelf->err == ERR_OK)
		shelf->err = shelf_list(shelf);
	if (shelf->err != ERR_OK)
		return;
	shelf_remove_oldest(shelf);
	if (shelf->found.count >= shelf->options.keep)
		shelf_remove_former(shelf);
	shelf->found = (struct shelf_found){.count = shelf->found.count,
	                                    .newest_s = shelf->time_s,
	                                    .bytes = shelf->written,
	                                    .revision = shelf->revision};
	enum err err = place_note(shelf->options.data_directory, shelf->options.directory);
	(void)err; /* logged; only the next missing disk is noticed later */
}
