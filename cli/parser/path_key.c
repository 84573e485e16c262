/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/parser/path_key.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "base/filename.h"
#include "base/limits.h"
#include "client/local/synced.h"
#include "client/node/locate.h"

#define PATH_KEY_ATTRIBUTE "user.etcfs.key"

/* Returns NULL with EILSEQ if the key, as an argument of a command, would mean something else: an argument ends at a
 * zero byte, and an empty last name gives the key of the directory above. */
static const char *path_key_text(struct bytes key, struct arena *arena)
{
	bool has_name = key.size == 1 || (key.size != 0 && key.data[key.size - 1] != '/');
	if (has_name && memchr(key.data, 0, key.size) == NULL)
		return arena_dup_string(arena, key);
	errno = EILSEQ;
	return NULL;
}

/* The key of an existing file. The key of a directory has no '/' at its end, except that of the root. That of
 * .etcfs/keys is empty. NULL: see errno. */
static const char *path_key_object(const char *path, struct arena *arena)
{
	char key[LIMIT_KEY_BYTES + 1];
	ssize_t size = lgetxattr(path, PATH_KEY_ATTRIBUTE, key, LIMIT_KEY_BYTES);
	if (size < 0 || !locate_is_on_mount(path))
		return NULL;
	if (size == 0)
		return "";
	if (size > 1 && key[size - 1] == '/')
		size--;
	return path_key_text(bytes_of(key, (size_t)size), arena);
}

static const char *path_key_directory(const char *path, struct arena *arena)
{
	return dirname(arena_dup_string(arena, bytes_of_string(path))); /* dirname() changes its argument */
}

static const char *path_key_last(const char *path, struct arena *arena)
{
	return basename(arena_dup_string(arena, bytes_of_string(path)));
}

/* A folder that holds a part of a long name has no key of its own. */
static bool path_key_is_folder(const char *path, struct arena *arena)
{
	return filename_parse(path_key_last(path, arena), arena).kind == FILENAME_FOLDER;
}

/* The key of a file that does not exist or cannot tell its key: that of its directory, which may not exist either, and
 * its name. */
static const char *path_key_name(const char *path, struct arena *arena)
{
	const char *directory = path_key_directory(path, arena), *name = path_key_last(path, arena);
	for (; path_key_is_folder(directory, arena); directory = path_key_directory(directory, arena))
		name = arena_format(arena, "%s/%s", path_key_last(directory, arena), name);
	const char *key = path_key_object(directory, arena);
	if (key == NULL && errno == ENOENT && strcmp(directory, path) != 0)
		key = path_key_name(directory, arena);
	if (key == NULL)
		return NULL;
	errno = ENOENT; /* As for the kernel, there is no way through a directory that does not exist. */
	if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
		return NULL;
	struct filename_meaning meaning = filename_parse(name, arena);
	if (meaning.kind == FILENAME_ORDINARY || meaning.kind == FILENAME_SHADOWED)
		name = path_key_text(meaning.segment, arena);
	if (name == NULL)
		return NULL;
	return arena_format(arena, "%s%s%s", key, key[0] == '\0' || key[strlen(key) - 1] == '/' ? "" : "/", name);
}

const char *path_key_keep_slash(const char *word, const char *key, struct arena *arena)
{
	bool wants_slash = word[strlen(word) - 1] == '/' && key[strlen(key) - 1] != '/';
	return wants_slash ? arena_format(arena, "%s/", key) : key;
}

/* The key of a path that this machine syncs. NULL: it does not. */
static const char *path_key_synced_path(const struct synced_list *list, const char *path, struct arena *arena)
{
	for (size_t at = list->count; at-- > 0;)
		if (list->all[at].mistake == NULL && synced_rest(list->all[at].path, path) != NULL)
			return arena_format(arena, "%s%s", list->all[at].key, synced_rest(list->all[at].path, path));
	return NULL;
}

/* Outside /etc, a word that is also in a synced key is that key. */
static const char *path_key_synced_absolute(const char *word, struct arena *arena)
{
	struct synced_list list = {0};
	struct problem problem;
	if (synced_read(arena, &list, &problem) != ERR_OK)
		return NULL;
	for (size_t at = 0; at < list.count && synced_rest("/etc", word) == NULL; at++)
		if (list.all[at].mistake == NULL && synced_rest(list.all[at].key, word) != NULL)
			return NULL;
	return path_key_synced_path(&list, word, arena);
}

/* The key for a relative path that is not on a mount. NULL: this machine does not sync it. */
static const char *path_key_synced_relative(const char *word, struct arena *arena)
{
	char real[PATH_MAX];
	const char *last = path_key_last(word, arena);
	bool has_name = strcmp(last, ".") != 0 && strcmp(last, "..") != 0; /* the file may be a link, or be removed */
	if (realpath(has_name ? path_key_directory(word, arena) : word, real) == NULL)
		return NULL;
	const char *path = arena_format(arena, "%s%s%s", real, has_name ? "/" : "", has_name ? last : "");
	struct synced_list list;
	struct problem problem;
	return synced_read(arena, &list, &problem) == ERR_OK ? path_key_synced_path(&list, path, arena) : NULL;
}

const char *path_key_synced(const char *word, struct arena *arena)
{
	return word[0] == '/' ? path_key_synced_absolute(word, arena) : path_key_synced_relative(word, arena);
}

enum cli_exit path_key_ask_mount(struct arena *arena, const char **word)
{
	if (path_key_is_folder(*word, arena))
		return command_fail(EXIT_USAGE,
		                    "%s is a directory that exists only because it contains files; "
		                    "specify one of those files instead",
		                    *word);
	const char *key = path_key_object(*word, arena);
	if (key == NULL &&
	    (errno == ENOENT || errno == ENODATA)) /* xattr(7): links, pipes and sockets have no user attributes */
		key = path_key_name(*word, arena);
	bool is_elsewhere = key == NULL && (errno == ENODATA || errno == EOPNOTSUPP);
	if (is_elsewhere && (key = path_key_synced_relative(*word, arena)) == NULL)
		return command_fail(EXIT_USAGE, "%s is not on an etcfs mount; specify a key, such as /nginx/site.conf",
		                    *word);
	if (key == NULL && errno == EILSEQ)
		return command_fail(
		    EXIT_USAGE,
		    "%s cannot be used as an argument, because its key contains a NUL byte or ends with an empty name",
		    *word);
	if (key == NULL)
		return command_fail(EXIT_USAGE, "%s: %s", *word, strerror(errno));
	if (key[0] == '\0')
		return command_fail(EXIT_USAGE, "%s does not correspond to a key; specify a file or directory in it",
		                    *word);
	*word = path_key_keep_slash(*word, key, arena);
	return EXIT_OK;
}

const char *path_key_cut_at_link(struct arena *arena, const char **word)
{
	const char *whole = *word;
	struct stat facts;
	for (const char *slash = whole; whole[0] != '\0' && (slash = strchr(slash + 1, '/')) != NULL;) {
		const char *path = arena_dup_string(arena, bytes_of(whole, (size_t)(slash - whole)));
		if (command_is_path(path) && lstat(path, &facts) == 0 && S_ISLNK(facts.st_mode) &&
		    path_key_object(arena_format(arena, "%s/", path_key_directory(path, arena)), arena) != NULL) {
			*word = path;
			return slash;
		}
	}
	return "";
}

enum cli_exit path_key_check_past(const char *word, struct arena *arena)
{
	char real[PATH_MAX];
	if (realpath(path_key_directory(word, arena), real) == NULL || strstr(real, "/.etcfs/at/") == NULL)
		return EXIT_OK;
	return command_fail(EXIT_USAGE, "%s is a past version, which is read-only; specify the current file or its key",
	                    word);
}
