/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/parser/resolve.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "base/filename.h"
#include "base/limits.h"
#include "cli/parser/alias.h"
#include "client/local/synced.h"
#include "client/node/client.h"
#include "client/node/locate.h"

#define RESOLVE_ATTRIBUTE "user.etcfs.key"

/* Returns NULL with EILSEQ if the key, as an argument of a command, would mean something else: an argument ends at a
 * zero byte, and an empty last name gives the key of the directory above. */
static const char *resolve_text(struct bytes key, struct arena *arena)
{
	bool has_name = key.size == 1 || (key.size != 0 && key.data[key.size - 1] != '/');
	if (has_name && memchr(key.data, 0, key.size) == NULL)
		return arena_dup_string(arena, key);
	errno = EILSEQ;
	return NULL;
}

/* The key of an existing file. The key of a directory has no '/' at its end, except that of the root. That of
 * .etcfs/keys is empty. NULL: see errno. */
static const char *resolve_object(const char *path, struct arena *arena)
{
	char key[LIMIT_KEY_BYTES + 1];
	ssize_t size = lgetxattr(path, RESOLVE_ATTRIBUTE, key, LIMIT_KEY_BYTES);
	if (size < 0 || !locate_is_on_mount(path))
		return NULL;
	if (size == 0)
		return "";
	if (size > 1 && key[size - 1] == '/')
		size--;
	return resolve_text(bytes_of(key, (size_t)size), arena);
}

static const char *resolve_directory(const char *path, struct arena *arena)
{
	return dirname(arena_dup_string(arena, bytes_of_string(path))); /* dirname() changes its argument */
}

static const char *resolve_last(const char *path, struct arena *arena)
{
	return basename(arena_dup_string(arena, bytes_of_string(path)));
}

/* A folder that holds a part of a long name has no key of its own. */
static bool resolve_is_folder(const char *path, struct arena *arena)
{
	return filename_parse(resolve_last(path, arena), arena).kind == FILENAME_FOLDER;
}

/* The key of a file that does not exist or cannot tell its key: that of its directory, which may not exist either, and
 * its name. */
static const char *resolve_name(const char *path, struct arena *arena)
{
	const char *directory = resolve_directory(path, arena), *name = resolve_last(path, arena);
	for (; resolve_is_folder(directory, arena); directory = resolve_directory(directory, arena))
		name = arena_format(arena, "%s/%s", resolve_last(directory, arena), name);
	const char *key = resolve_object(directory, arena);
	if (key == NULL && errno == ENOENT && strcmp(directory, path) != 0)
		key = resolve_name(directory, arena);
	if (key == NULL)
		return NULL;
	struct filename_meaning meaning = filename_parse(name, arena);
	if (meaning.kind == FILENAME_ORDINARY || meaning.kind == FILENAME_SHADOWED)
		name = resolve_text(meaning.segment, arena);
	if (name == NULL)
		return NULL;
	return arena_format(arena, "%s%s%s", key, key[0] == '\0' || key[strlen(key) - 1] == '/' ? "" : "/", name);
}

/* A '/' at the end of the word means a directory, even if it does not exist. */
static const char *resolve_slash(const char *word, const char *key, struct arena *arena)
{
	bool wants_slash = word[strlen(word) - 1] == '/' && key[strlen(key) - 1] != '/';
	return wants_slash ? arena_format(arena, "%s/", key) : key;
}

/* The key of a path that this machine syncs. NULL: it does not. */
static const char *resolve_synced_path(const struct synced_list *list, const char *path, struct arena *arena)
{
	for (size_t at = list->count; at-- > 0;)
		if (list->all[at].mistake == NULL && synced_rest(list->all[at].path, path) != NULL)
			return arena_format(arena, "%s%s", list->all[at].key, synced_rest(list->all[at].path, path));
	return NULL;
}

/* A path that this machine syncs stands for its key. Outside /etc, a word that is also in a synced key is that key. */
static const char *resolve_synced(const char *word, struct arena *arena)
{
	struct synced_list list = {0};
	struct problem problem;
	if (word[0] != '/' || synced_read(arena, &list, &problem) != ERR_OK)
		return word;
	for (size_t at = 0; at < list.count && synced_rest("/etc", word) == NULL; at++)
		if (list.all[at].mistake == NULL && synced_rest(list.all[at].key, word) != NULL)
			return word;
	return resolve_synced_path(&list, word, arena) ?: word;
}

/* The key for a relative path that is not on a mount. NULL: this machine does not sync it. */
static const char *resolve_synced_relative(const char *word, struct arena *arena)
{
	char real[PATH_MAX];
	const char *last = resolve_last(word, arena);
	bool has_name = strcmp(last, ".") != 0 && strcmp(last, "..") != 0; /* the file may be a link, or be removed */
	if (realpath(has_name ? resolve_directory(word, arena) : word, real) == NULL)
		return NULL;
	const char *path = arena_format(arena, "%s%s%s", real, has_name ? "/" : "", has_name ? last : "");
	struct synced_list list;
	struct problem problem;
	return synced_read(arena, &list, &problem) == ERR_OK ? resolve_synced_path(&list, path, arena) : NULL;
}

static enum cli_exit resolve_word(struct arena *arena, const char **word)
{
	if (**word == '\0') /* an unset variable of a script must not mean everything */
		return command_fail(EXIT_USAGE, "the key or path is empty; use / to select all keys");
	if (!command_is_path(*word)) {
		*word = resolve_synced(*word, arena);
		return EXIT_OK;
	}
	if (resolve_is_folder(*word, arena))
		return command_fail(EXIT_USAGE,
		                    "%s is a directory that exists only because it contains files; "
		                    "specify one of those files instead",
		                    *word);
	const char *key = resolve_object(*word, arena);
	if (key == NULL &&
	    (errno == ENOENT || errno == ENODATA)) /* xattr(7): links, pipes and sockets have no user attributes */
		key = resolve_name(*word, arena);
	bool is_elsewhere = key == NULL && (errno == ENODATA || errno == EOPNOTSUPP);
	if (is_elsewhere && (key = resolve_synced_relative(*word, arena)) == NULL)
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
	*word = resolve_slash(*word, key, arena);
	return EXIT_OK;
}

/* The key of a path through a link on the mount is that of today's target. But watch --exec follows the link itself.
 * Returns the rest of the word after the first such link, and leaves the path of the link. */
static const char *resolve_cut_at_link(struct arena *arena, const char **word)
{
	const char *whole = *word;
	struct stat facts;
	for (const char *slash = whole; whole[0] != '\0' && (slash = strchr(slash + 1, '/')) != NULL;) {
		const char *path = arena_dup_string(arena, bytes_of(whole, (size_t)(slash - whole)));
		if (command_is_path(path) && lstat(path, &facts) == 0 && S_ISLNK(facts.st_mode) &&
		    resolve_object(arena_format(arena, "%s/", resolve_directory(path, arena)), arena) != NULL) {
			*word = path;
			return slash;
		}
	}
	return "";
}

/* A path of the past has the key of today's file. So a command that changes files must not accept it. */
static enum cli_exit resolve_check_past(const char *word, struct arena *arena)
{
	char real[PATH_MAX];
	if (!command_is_path(word) || realpath(resolve_directory(word, arena), real) == NULL ||
	    strstr(real, "/.etcfs/at/") == NULL)
		return EXIT_OK;
	return command_fail(EXIT_USAGE, "%s is a past version, which is read-only; specify the current file or its key",
	                    word);
}

/* A link to the mount may itself be a synced file. */
static bool resolve_alias_is_synced(const char *word, const struct alias *alias, struct arena *arena)
{
	if (!command_is_path(word))
		return resolve_synced(word, arena) != word;
	return strcmp(alias->prefix, word) == 0 && resolve_synced_relative(word, arena) != NULL;
}

bool resolve_is_key(enum argument_type type)
{
	return type >= ARG_RAW_KEY;
}

enum cli_exit resolve_key(enum argument_type type, const struct invocation *invocation, struct arena *arena,
                          const char **word)
{
	struct alias alias;
	const char *key = NULL;
	enum cli_exit status = EXIT_OK;
	if (type == ARG_KEY_TO_SYNC && !command_is_path(*word))
		return EXIT_OK;
	bool accepts_alias = (type == ARG_PATH_TO_READ || type == ARG_PATH_TO_CHANGE) && invocation->from == NULL &&
	                     !client_is_remote(invocation);
	if (accepts_alias && alias_find(*word, arena, &alias) && !resolve_alias_is_synced(*word, &alias, arena))
		status = alias_resolve(invocation, *word, alias, arena, &key);
	if (key != NULL)
		*word = resolve_slash(*word, key, arena);
	if (key != NULL || status != EXIT_OK)
		return status;
	if (type == ARG_RAW_KEY_TO_CHANGE || type == ARG_PATH_TO_CHANGE)
		status = resolve_check_past(*word, arena);
	bool follows = type == ARG_RAW_KEY_TO_WATCH && (invocation->exec != NULL || invocation->reloads[0] != NULL);
	const char *rest = follows ? resolve_cut_at_link(arena, word) : "";
	if (status == EXIT_OK)
		status = resolve_word(arena, word);
	*word = arena_format(arena, "%s%s", *word, rest);
	return status;
}
