/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/local/except.h"

#include <fnmatch.h>
#include <limits.h>
#include <string.h>

#include "base/check.h"

const char *except_normalize(const char *pattern, const char *top, struct arena *arena)
{
	int size = (int)strlen(pattern);
	while (size != 0 && pattern[size - 1] == '/')
		size--;
	bool is_at_top = size > 2 && strncmp(pattern, "./", 2) == 0;
	return arena_format(arena, "%s%.*s", is_at_top ? top : "", size - is_at_top, pattern + is_at_top);
}

enum err except_check(const char *pattern, struct problem *ret_problem)
{
	static const struct {
		const char *form, *reason;
	} refused[] = {
	    {"!*", "negation is not supported; list only the files to exclude, or use \\! to match a literal '!'"},
	    {"[-+] *", "rsync filter rules are not supported; pass only the pattern to exclude"},
	    {"*{*,*[!\\\\]}*", "braces are not expanded; pass --except once for each pattern, or use \\{ and \\} to "
	                       "match literal braces"},
	    {"?(*/)?(.).?(/*)", "a pattern that contains a '.' or '..' component never matches; specify the path "
	                        "relative to the synced directory"},
	    {"*//*", "a pattern that contains '//' never matches; remove the extra slash"},
	};
	for (size_t at = 0; at < sizeof refused / sizeof *refused; at++)
		if (fnmatch(refused[at].form, pattern, FNM_EXTMATCH) == 0)
			return problem_set(ret_problem, "--except '%s': %s", pattern, refused[at].reason);
	return ERR_OK;
}

/* Skips one component of a path or a pattern. */
static const char *except_next(const char *text)
{
	const char *end = strchrnul(text, '/');
	return end + (*end == '/');
}

/* The length of the first component if it consists of stars, otherwise 0. */
static size_t except_stars(const char *pattern)
{
	size_t count = strspn(pattern, "*");
	return pattern[count] == '/' || pattern[count] == '\0' ? count : 0;
}

static bool except_matches_component(const char *pattern, const char *path)
{
	char component[PATH_MAX];
	size_t size = strcspn(pattern, "/");
	if (size == 0 || size >= sizeof component)
		return false;
	*(char *)mempcpy(component, pattern, size) = '\0';
	return fnmatch(component, path, FNM_PATHNAME | FNM_LEADING_DIR) == 0;
}

/* A component of two stars stands for any number of directories. After a mismatch, only the latest one has to take
 * another directory, so the time is not exponential. At the end of the pattern, two stars match everything inside a
 * directory, and three also match the directory itself. */
static bool except_matches_components(const char *pattern, const char *path)
{
	const char *retry_pattern = NULL, *retry_path = NULL;
	while (*path != '\0') {
		if (except_stars(pattern) >= 2) {
			retry_pattern = pattern = except_next(pattern);
			retry_path = path;
		} else if (except_matches_component(pattern, path)) {
			pattern = except_next(pattern);
			path = except_next(path);
		} else if (retry_pattern != NULL) {
			pattern = retry_pattern;
			path = retry_path = except_next(retry_path);
		} else {
			return false;
		}
	}
	return *pattern == '\0' || strcmp(pattern, "***") == 0;
}

/* For rsync, two stars match slashes even within a name, as in "**.key". All wildcards of such a pattern then do. */
static bool except_crosses_slashes(const char *pattern)
{
	for (; *pattern != '\0'; pattern = except_next(pattern))
		if (except_stars(pattern) == 0 && memmem(pattern, strcspn(pattern, "/"), "**", 2) != NULL)
			return true;
	return false;
}

static bool except_matches_path(const char *pattern, const char *path)
{
	if (fnmatch(pattern, path, FNM_PATHNAME) == 0)
		return true;
	return strstr(pattern, "**") != NULL && (except_matches_components(pattern, path) ||
	                                         (except_crosses_slashes(pattern) && fnmatch(pattern, path, 0) == 0));
}

bool except_matches(const char *pattern, const char *path, const char *rest)
{
	check(path[0] == '/' && rest[0] == '/');
	if (pattern[0] != '/')
		return fnmatch(pattern, strrchr(rest, '/') + 1, FNM_PATHNAME) == 0 ||
		       except_matches_path(pattern, rest + 1);
	if (except_matches_path(pattern + 1, rest + 1))
		return true;
	/* Leading stars must not swallow the directories above the synced one. */
	return pattern[1] == '*' ? fnmatch(pattern, path, FNM_PATHNAME) == 0
	                         : except_matches_path(pattern + 1, path + 1);
}
