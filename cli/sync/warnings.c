/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/warnings.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/map.h"
#include "base/mount_table.h"
#include "cli/common/command.h"
#include "client/local/suspect.h"
#include "client/reload/reload.h"
#include "client/reload/run.h"
#include "client/reload/unit.h"
#include "sync/source/hosts.h"

static bool warn_finds_unit(const char *name, struct arena *arena)
{
	const struct shell_job job = {.words = SYSTEMCTL("show", "-P", "LoadState", "--", name), .has_answer = true};
	return strcmp(shell_run(&job, arena).answer, "loaded\n") == 0;
}

static bool warn_finds_command(const char *name, struct arena *arena)
{
	const char *command =
	    arena_format(arena, "found=$(command -v -- '%s') && case $found in /*) test -x \"$found\"; esac", name);
	return shell_run(&(struct shell_job){.command = command}, arena).failure == NULL;
}

/* For a command, only its first word is looked up, and only if the shell would not have to expand that word. */
static void warn_of_reload(const char *reload, struct arena *arena)
{
	bool is_unit = reload_is_unit(reload);
	const char *name = arena_dup_string(arena, bytes_of(reload, strcspn(reload, " ;&|<>")));
	if (name[0] != '\0' && strpbrk(name, "'\"\\$`=(~*?[") == NULL &&
	    !(is_unit ? warn_finds_unit(name, arena) : warn_finds_command(name, arena)))
		command_fail(EXIT_OK,
		             "warning: the %s %s was not found on this machine, so every reload will fail; install it, "
		             "or run 'etcfs sync add' again with a different --reload",
		             is_unit ? "unit" : "command", name);
}

static void warn_of_file_type(const char *path)
{
	char target[PATH_MAX] = "";
	struct statx facts;
	if (readlink(path, target, sizeof target - 1) > 0)
		command_fail(EXIT_OK,
		             "warning: %s is a symbolic link, so only the link is synced, not the contents of %s", path,
		             target);
	else if (statx(AT_FDCWD, path, 0, STATX_TYPE, &facts) == 0 && S_ISREG(facts.stx_mode) &&
	         (facts.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0)
		command_fail(EXIT_OK,
		             "warning: %s is a bind mount, which cannot be replaced; the cluster's changes will not be "
		             "applied until you unmount it",
		             path);
}

static bool warning_syncs(const struct synced *synced, const char *path, struct arena *arena)
{
	if (synced_rest(synced->path, path) == NULL)
		return false;
	for (char *above = arena_format(arena, "%s", path); above[0] != '\0'; *strrchr(above, '/') = '\0')
		if (synced_skips(synced, above))
			return false;
	return true;
}

void warnings_print_root_keys(const struct synced *synced, struct arena *arena)
{
	const struct passwd *root = getpwuid(0);
	const char *path = arena_format(arena, "%s/.ssh/authorized_keys",
	                                root != NULL && strlen(root->pw_dir) > 1 ? root->pw_dir : "/root");
	if (warning_syncs(synced, path, arena))
		command_fail(
		    EXIT_OK,
		    "warning: %s is synced, so one bad change can lock root out of every machine; make sure that "
		    "you have another way to log in, such as a console or an SSH key in a file that is not synced",
		    path);
}

void warnings_print_suspects(const struct synced *synced, struct arena *arena)
{
	const struct setting_list warnings = suspect_warnings(synced, arena);
	for (size_t at = 0; at < warnings.count; at++)
		command_fail(EXIT_OK, "warning: %s: %s", synced->path, warnings.words[at]);
}

/* ---- cloud-init ---- */

/* The value "localhost" only maintains the line for the machine's own name, which stays local anyway. */
static void cloud_read(const char *path, const char **source, struct arena *arena)
{
	char line[LINE_MAX], value[16];
	FILE *file = fopen(path, "re");
	if (file == NULL)
		return;
	while (fgets(line, sizeof line, file) != NULL) {
		bool is_on = false;
		if (sscanf(line, " manage_etc_hosts%*[:\"' \t]%15[a-zA-Z0-9]", value) != 1)
			continue;
		bool rewrites = strcmp(value, "template") == 0 || (setting_bool(value, &is_on) == ERR_OK && is_on);
		*source = rewrites ? arena_format(arena, "%s", path) : NULL;
	}
	fclose(file);
}

/* Later files override earlier ones. The last two are cloud-init's copies of the vendor data and the user data. */
static void warn_of_cloud_init(struct arena *arena)
{
	const char *source = NULL;
	glob_t found = {0};
	glob("{/etc/cloud/cloud.cfg{,.d/*.cfg},/var/lib/cloud/instance/{vendor-,}cloud-config.txt}", GLOB_BRACE, NULL,
	     &found);
	for (size_t at = 0; at < found.gl_pathc; at++)
		cloud_read(found.gl_pathv[at], &source, arena);
	globfree(&found);
	if (source != NULL && access("/etc/cloud/cloud-init.disabled", F_OK) != 0)
		command_fail(
		    EXIT_OK,
		    "warning: cloud-init rewrites " HOSTS_PATH
		    " at every boot, which removes the cluster's entries; set 'manage_etc_hosts: localhost' in %s",
		    synced_rest("/etc", source) != NULL ? source : "the instance's user data");
}

/* ---- bind mounts ---- */

/* The synced file that a mount of a process binds, or NULL. The mount's root is a path within its filesystem, which
 * need not begin at /. So the name only suggests a file, and the inode decides. */
static const char *bound_file(const struct synced *synced, const char *process, const struct mount_entry *mount,
                              struct arena *arena)
{
	const char *below = strrchr(synced->path, '/');
	struct stat here, there;
	for (const char *rest = mount->root; (rest = strstr(rest, below)) != NULL; rest++) {
		const char *path = arena_format(arena, "%.*s%s", (int)(below - synced->path), synced->path, rest);
		if (synced_rest(synced->path, path) != NULL && !synced_skips(synced, path) && lstat(path, &here) == 0 &&
		    S_ISREG(here.st_mode) &&
		    stat(arena_format(arena, "%s/root%s", process, mount->mount_point), &there) == 0 &&
		    here.st_dev == there.st_dev && here.st_ino == there.st_ino)
			return path;
	}
	return NULL;
}

/* `seen` has the mount namespaces that were already searched. */
static const char *bound_find(const struct synced *synced, const char *process, struct map *seen, struct arena *arena)
{
	AUTO_ARENA struct arena scratch = {0};
	const char *path = NULL;
	struct stat space;
	if (stat(arena_format(arena, "%s/ns/mnt", process), &space) != 0 || map_find(seen, space.st_ino) != NULL)
		return NULL;
	const struct mount_table mounts = mount_table_read(basename(process), &scratch);
	if (mounts.count != 0)
		map_set(seen, space.st_ino, seen);
	for (size_t at = 0; path == NULL && at < mounts.count; at++)
		path = bound_file(synced, process, &mounts.all[at], arena);
	return path;
}

static void warn_of_bound_file(const struct synced *synced, struct arena *arena)
{
	glob_t processes = {0};
	struct map seen = {0};
	const char *path = NULL;
	glob("/proc/[0-9]*", GLOB_NOSORT, NULL, &processes);
	for (size_t at = 0; at < processes.gl_pathc && path == NULL; at++)
		if ((path = bound_find(synced, processes.gl_pathv[at], &seen, arena)) != NULL)
			command_fail(EXIT_OK,
			             "warning: %s is bind-mounted (see %s/mountinfo), and that mount keeps the old "
			             "content when sync replaces the file; mount its parent directory instead, or set "
			             "--reload to a command that restarts the container",
			             path, processes.gl_pathv[at]);
	map_fini(&seen);
	globfree(&processes);
}

/* The new files exist only in the check's own mount namespace. A container that is already running does not see them,
 * and neither does one that a daemon starts. */
static bool check_is_blind(const char *check)
{
	static const char *const patterns[] = {
	    "*podman exec *",  "*docker exec *",  "*docker run *", "*compose exec *", "*compose run *",
	    "*nerdctl exec *", "*kubectl exec *", "*lxc exec *",   "*incus exec *",   "*lxc-attach *"};
	if (strstr(check, " -i ") != NULL || strstr(check, " --interactive ") != NULL || strstr(check, " -T ") != NULL)
		return false; /* It gets the files on standard input. */
	for (size_t at = 0; at < sizeof patterns / sizeof *patterns; at++)
		if (fnmatch(patterns[at], check, 0) == 0)
			return true;
	return false;
}

enum cli_exit warnings_refuse_blind_checks(const struct synced *synced)
{
	for (size_t at = 0; at < synced->checks.count; at++)
		if (check_is_blind(synced->checks.words[at]))
			return command_fail(EXIT_USAGE,
			                    "the check '%s' runs in a container that sees the installed files instead "
			                    "of the new ones, so it "
			                    "would accept a bad change, and then refuse its correction; pass a --check "
			                    "that uses 'podman run "
			                    "--rm' with the directory as a volume, or that gets the files on standard "
			                    "input (see docs/recipes.md)",
			                    synced->checks.words[at]);
	return EXIT_OK;
}

/* ---- all warnings ---- */

void warnings_print(const struct synced *synced, struct arena *arena)
{
	const struct setting_list groups = setting_list(synced->groups != NULL ? synced->groups : "", arena);
	for (size_t at = 0; at < groups.count; at++)
		if (getgrnam(groups.words[at]) == NULL)
			command_fail(EXIT_OK,
			             "warning: group %s does not exist on this machine, so its memberships will not be "
			             "synced until you create it",
			             groups.words[at]);
	for (size_t at = 0; at < synced->reloads.count; at++)
		warn_of_reload(synced->reloads.words[at], arena);
	if (synced_is_users(synced))
		return;
	if (synced->tests.count != 0 && control_access_of(synced->path) != CONTROL_ACCESS_NONE)
		command_fail(EXIT_OK,
		             "warning: --test has no effect on %s, because changes to sudo rules and SSH "
		             "keys are never delayed or reverted",
		             synced->path);
	warn_of_file_type(synced->path);
	warnings_print_root_keys(synced, arena);
	warn_of_bound_file(synced, arena);
	if (strcmp(synced->path, HOSTS_PATH) == 0)
		warn_of_cloud_init(arena);
}

void warnings_run_checks(const struct synced *synced, struct arena *arena)
{
	for (size_t at = 0; at < synced->checks.count; at++) {
		const char *command = synced->checks.words[at];
		const char *failure =
		    shell_run(&(struct shell_job){.command = command, .is_like_unit = true}, arena).failure;
		if (failure != NULL)
			command_fail(EXIT_OK,
			             "warning: the check '%s' %.*s on the current files; no changes will be synced "
			             "until it passes",
			             command, (int)strcspn(failure, "\n"), failure);
	}
	for (size_t at = 0; at < synced->tests.count; at++) {
		const char *command = synced->tests.words[at];
		const char *failure =
		    shell_run(&(struct shell_job){.command = command, .is_like_unit = true}, arena).failure;
		if (failure != NULL)
			command_fail(EXIT_OK,
			             "warning: the test '%s' %s on the current files; it cannot detect a bad change "
			             "until it passes, so fix the test or the service",
			             command, failure);
	}
}
