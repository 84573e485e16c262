/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/machine/sshd.h"

#include <fnmatch.h>
#include <glob.h>
#include <pwd.h>
#include <string.h>

#include "base/file.h"

#define ACCESS_SEPARATORS " \t\r=\""
#define ACCESS_GRANTING "AuthorizedKeysFile|AuthorizedPrincipalsFile|TrustedUserCAKeys"
#define ACCESS_REVOKING "RevokedKeys"

enum { ACCESS_CONFIG_BYTES_MAX = 1 << 20 };

static void access_read_setting(char *line, const char *pattern, struct setting_list *values, struct arena *arena)
{
	char *rest, *word = strtok_r(line, ACCESS_SEPARATORS, &rest);
	if (word == NULL || fnmatch(pattern, word, FNM_CASEFOLD | FNM_EXTMATCH) != 0)
		return;
	while ((word = strtok_r(NULL, ACCESS_SEPARATORS, &rest)) != NULL && word[0] != '#') {
		values->words = arena_more(arena, values->words, values->count, sizeof *values->words);
		values->words[values->count++] = word;
	}
}

struct setting_list access_read_sshd(const char *pattern, struct arena *arena)
{
	struct setting_list values = {0};
	glob_t found = {0};
	size_t count = glob("/etc/ssh/sshd_config{,.d/*.conf}", GLOB_BRACE, NULL, &found) == 0 ? found.gl_pathc : 0;
	for (size_t at = 0; at < count; at++) {
		struct bytes text;
		if (file_read(found.gl_pathv[at], ACCESS_CONFIG_BYTES_MAX, arena, &text) != ERR_OK)
			continue;
		for (char *rest = arena_dup_string(arena, text); rest != NULL;)
			access_read_setting(strsep(&rest, "\n"), pattern, &values, arena);
	}
	globfree(&found);
	return values;
}

/* Root's home directory is the only one in which a path can be synced. */
static char *access_make_absolute(const char *path, struct arena *arena)
{
	if (path[0] == '/' || strcasecmp(path, "none") == 0)
		return arena_format(arena, "%s", path[0] == '/' ? path : "");
	const struct passwd *root = getpwuid(0);
	return arena_format(arena, "%s/%s", root != NULL && strlen(root->pw_dir) > 1 ? root->pw_dir : "/root",
	                    strncmp(path, "%h/", strlen("%h/")) == 0 ? path + strlen("%h/") : path);
}

/* Tokens such as %u become wildcards. */
static struct setting_list access_read_patterns(const char *settings, struct arena *arena)
{
	struct setting_list paths = access_read_sshd(arena_format(arena, "@(%s)", settings), arena);
	for (size_t at = 0; at < paths.count; at++) {
		char *token = access_make_absolute(paths.words[at], arena);
		paths.words[at] = token;
		while ((token = strchr(token, '%')) != NULL && token[1] != '\0')
			token[0] = token[1] = '*';
	}
	return paths;
}

/* A pattern can match inside the path if its first components match the whole path. */
struct setting_list access_patterns_in(const struct synced *synced, struct arena *arena)
{
	struct setting_list all = access_read_patterns(ACCESS_GRANTING "|" ACCESS_REVOKING, arena);
	struct setting_list found = {.words = all.words};
	for (size_t at = 0; at < all.count && !synced_is_users(synced); at++) {
		char *head = arena_format(arena, "%s", all.words[at]);
		while (head[0] != '\0' && fnmatch(head, synced->path, FNM_PATHNAME) != 0)
			*strrchr(head, '/') = '\0';
		if (head[0] != '\0')
			found.words[found.count++] = all.words[at];
	}
	return found;
}

static bool access_matches(const char *path, const struct setting_list *patterns)
{
	for (size_t at = 0; at < patterns->count; at++)
		if (fnmatch(patterns->words[at], path, FNM_PATHNAME) == 0)
			return true;
	return false;
}

static bool access_is_home_of_keys(const char *directory)
{
	return control_access_of(directory) != CONTROL_ACCESS_NONE || fnmatch("*/.ssh", directory, 0) == 0;
}

void access_classify(const struct synced *synced, struct names *names)
{
	AUTO_ARENA struct arena arena = {0};
	const struct setting_list configured = access_read_patterns(ACCESS_GRANTING, &arena);
	const struct setting_list revoked = access_read_patterns(ACCESS_REVOKING, &arena);
	FOR_EACH_NAME(name, names) {
		if (name_is_settled(name))
			continue;
		const char *path = name_path(name, synced->path, &arena);
		enum control_access_file usual = control_access_of(path);
		bool has_keys = usual == CONTROL_ACCESS_KEYS || access_matches(path, &configured);
		name->facts.access = usual == CONTROL_ACCESS_SUDOERS ? ACCESS_SUDOERS
		                     : has_keys                      ? ACCESS_KEYS
		                                                     : ACCESS_NONE;
		name->facts.lists_revoked = access_matches(path, &revoked);
		name->facts.has_access_name = usual != CONTROL_ACCESS_NONE && !name->facts.lists_revoked &&
		                              !access_matches(path, &configured) && name->parent != NULL &&
		                              !access_is_home_of_keys(name_path(name->parent, synced->path, &arena));
	}
}

uint64_t access_largest_size(const struct synced *synced, const struct names *names, uint64_t least)
{
	AUTO_ARENA struct arena arena = {0};
	struct setting_list configured = {0};
	bool has_patterns = false;
	FOR_EACH_NAME(name, names) {
		if (name->facts.size <= least)
			continue;
		if (!has_patterns)
			configured = access_read_patterns(ACCESS_GRANTING "|" ACCESS_REVOKING, &arena);
		has_patterns = true;
		const char *path = name_path(name, synced->path, &arena);
		if (control_access_of(path) != CONTROL_ACCESS_NONE || access_matches(path, &configured))
			least = name->facts.size;
	}
	return least;
}
