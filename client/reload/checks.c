/* SPDX-License-Identifier: Apache-2.0 */
#include "client/reload/checks.h"

#include <fnmatch.h>
#include <glob.h>

#include "client/local/sudoers.h"

/* A mistake in these files locks the administrator out. A machine without the program has nothing to break. */
static const struct {
	const char *pattern; /* of the files that it checks */
	const char *name, *command;
	bool (*function)(const void *synced);
} checks_built_in[] = {
    /* Without -f, it also demands the mode 0440, which neither sudo needs nor `visudo -f` gives a new file. */
    {"/etc/sudoers*", "the check visudo -c", "! command -v visudo >/dev/null || visudo -c -f /etc/sudoers >/dev/null",
     NULL},
    {"/etc/sudoers*", "the check of owners and modes", NULL, sudoers_check_permissions},
    {"/etc/ssh/sshd_config*", "the check sshd -t",
     "! sshd=$(command -v sshd) || { mkdir -p -m 755 /run/sshd && \"$sshd\" -t; }", NULL},
};

enum { CHECKS_BUILT_IN_COUNT = sizeof checks_built_in / sizeof *checks_built_in };

static bool checks_may_apply(const char *pattern, const struct synced *synced)
{
	return !synced->skips_built_in_checks &&
	       (fnmatch(pattern, synced->path, 0) == 0 || synced_rest(synced->path, pattern) != NULL);
}

/* A directory above the files may be synced without them, such as /etc/ssh for the client's configuration. */
static bool checks_apply(const char *pattern, const struct synced *synced, const struct preview *preview)
{
	glob_t found = {0};
	if (!checks_may_apply(pattern, synced))
		return false;
	bool applies = fnmatch(pattern, synced->path, 0) == 0;
	if (applies)
		return true;
	for (size_t at = 0; preview != NULL && at < preview->count; at++)
		applies |= fnmatch(pattern, preview->files[at].path, 0) == 0;
	glob(pattern, 0, NULL, &found);
	for (size_t at = 0; at < found.gl_pathc; at++)
		applies |= !synced_skips(synced, found.gl_pathv[at]);
	globfree(&found);
	return applies;
}

unsigned checks_count(const struct synced *synced)
{
	unsigned count = (unsigned)synced->checks.count;
	for (size_t at = 0; at < CHECKS_BUILT_IN_COUNT; at++)
		count += checks_may_apply(checks_built_in[at].pattern, synced);
	return count;
}

struct shell_result checks_run(const struct synced *synced, const struct preview *preview, struct arena *arena)
{
	struct shell_result result = {0};
	struct shell_job job = {.argument = synced, .previews = preview, .preview_count = preview != NULL};
	for (size_t at = 0; at < CHECKS_BUILT_IN_COUNT; at++) {
		job.name = checks_built_in[at].name;
		job.command = checks_built_in[at].command;
		job.function = checks_built_in[at].function;
		if (checks_apply(checks_built_in[at].pattern, synced, preview))
			shell_run_next(&job, &result, arena);
	}
	job.function = NULL;
	for (size_t at = 0; at < synced->checks.count; at++) {
		job.command = synced->checks.words[at];
		job.name = arena_format(arena, "the check '%s'", job.command);
		shell_run_next(&job, &result, arena);
	}
	return result;
}
