/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/member/observer_file.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/random.h"

#define OBSERVER_HEAD "etcfs observer\nformat 1\nid "
enum { OBSERVER_FILE_BYTES_MAX = 256, OBSERVER_FILE_MODE = 0600 };

/* A member's store has all files, and an observer would keep them. */
static enum err observer_check_unused(const char *data_directory, struct arena *arena)
{
	static const char *const names[] = {"identity", "joining", "log", "store", "restoring"};
	for (size_t at = 0; at < sizeof names / sizeof *names; at++) {
		if (access(arena_format(arena, "%s/%s", data_directory, names[at]), F_OK) != 0)
			continue;
		log_error("data_directory_of_member",
		          "path=%s remedy=\"remove --observe; to make this machine an observer, remove it with 'etcfs "
		          "member remove', and empty the directory\"",
		          data_directory);
		return ERR_WRONG_MEMBER;
	}
	return ERR_NOT_FOUND;
}

enum err observer_file_load(const char *data_directory, struct observer_file *ret_file)
{
	AUTO_ARENA struct arena arena = {0};
	const char *path = arena_format(&arena, "%s/" OBSERVER_FILE, data_directory);
	struct bytes text = BYTES_NONE;
	struct stat status;
	uint64_t id = 0;
	enum err err = file_read(path, OBSERVER_FILE_BYTES_MAX, &arena, &text);
	if (err != ERR_OK && err != ERR_TOO_LARGE)
		return err == ERR_NOT_FOUND ? observer_check_unused(data_directory, &arena) : err;
	if (bytes_have_prefix(text, BYTES_LITERAL(OBSERVER_HEAD)))
		id = strtoull(arena_dup_string(&arena, text) + strlen(OBSERVER_HEAD), NULL, 16);
	if (id == 0 || stat(path, &status) != 0) {
		log_error("observer_file_unreadable",
		          "path=%s reason=\"it is damaged, or a newer version wrote it\" remedy=\"empty the data "
		          "directory; the observer will fetch its files again\"",
		          path);
		return ERR_CORRUPT;
	}
	*ret_file = (struct observer_file){.id = id, .current_ns = status.st_mtime * (int64_t)CLOCK_NS_PER_S};
	return ERR_OK;
}

enum err observer_file_create(const char *data_directory, struct observer_file *ret_file)
{
	*ret_file = (struct observer_file){.id = random_from_system() | 1};
	AUTO_FREE char *path = memory_format("%s/" OBSERVER_FILE, data_directory);
	AUTO_FREE char *text = memory_format(OBSERVER_HEAD "%016" PRIx64 "\n", ret_file->id);
	enum err err = file_replace(path, bytes_of_string(text), OBSERVER_FILE_MODE);
	observer_file_set_time(data_directory, 0);
	return err;
}

/* After a failure, the next start takes the files for older than they are. */
void observer_file_set_time(const char *data_directory, int64_t current_ns)
{
	AUTO_FREE char *path = memory_format("%s/" OBSERVER_FILE, data_directory);
	const struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = current_ns / (int64_t)CLOCK_NS_PER_S}};
	(void)utimensat(AT_FDCWD, path, times, 0);
}
