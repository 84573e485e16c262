/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/remount.h"

#include <errno.h>
#include <string.h>
#include <sys/mount.h>

#include "cli/parser/commands.h"

enum { REMOUNT_SOURCE = 1, REMOUNT_POINT, REMOUNT_DASH_O, REMOUNT_OPTIONS, REMOUNT_WORDS };
enum { REMOUNT_EXIT_USAGE = 1, REMOUNT_EXIT_FAILED = 32 }; /* mount(8) */

#define REMOUNT_ATIMES (MS_NOATIME | MS_RELATIME | MS_STRICTATIME)

static const struct remount_option {
	const char *name; /* with '=' at the end: any value */
	unsigned long sets, clears;
} remount_options[] = {
    {"remount", MS_REMOUNT, 0},
    {"ro", MS_RDONLY, 0},
    {"rw", 0, MS_RDONLY},
    {"noexec", MS_NOEXEC, 0},
    {"exec", 0, MS_NOEXEC},
    {"nosymfollow", MS_NOSYMFOLLOW, 0},
    {"symfollow", 0, MS_NOSYMFOLLOW},
    {"noatime", MS_NOATIME, REMOUNT_ATIMES},
    {"relatime", MS_RELATIME, REMOUNT_ATIMES},
    {"strictatime", MS_STRICTATIME, REMOUNT_ATIMES},
    {"nodiratime", MS_NODIRATIME, 0},
    /* The mount stays nosuid and nodev. mount.fuse3 adds suid and dev by itself, so they show no wish of the user. */
    {"nosuid", 0, 0},
    {"nodev", 0, 0},
    {"suid", 0, 0},
    {"dev", 0, 0},
    /* mount(8) repeats these from the table of mounts. */
    {"user_id=", 0, 0},
    {"group_id=", 0, 0},
    {"default_permissions", 0, 0},
    {"allow_other", 0, 0},
    {"seclabel", 0, 0},
    {"context=", 0, 0},
};

static const struct remount_option *remount_find(const char *word)
{
	size_t size = strcspn(word, "=") + 1; /* with the '=' or the zero */
	for (size_t at = 0; at < sizeof remount_options / sizeof *remount_options; at++)
		if (strncmp(word, remount_options[at].name, size) == 0)
			return &remount_options[at];
	return NULL;
}

/* As strsep(3), but an SELinux context in quotes can contain commas. */
static const char *remount_next(char **options)
{
	char *word = *options, *end = word;
	if (word == NULL)
		return NULL;
	for (bool is_quoted = false; *end != '\0' && (*end != ',' || is_quoted); end++)
		is_quoted ^= *end == '"';
	*options = *end != '\0' ? end + 1 : NULL;
	*end = '\0';
	return word;
}

/* Returns an unknown option, or NULL. */
static const char *remount_read(char *options, unsigned long *ret_flags)
{
	const char *unknown = NULL;
	unsigned long flags = MS_NOSUID | MS_NODEV;
	for (const char *word; (word = remount_next(&options)) != NULL;) {
		const struct remount_option *option = remount_find(word);
		if (option != NULL)
			flags = (flags & ~option->clears) | option->sets;
		else if (word[0] != '\0')
			unknown = word;
	}
	*ret_flags = flags;
	return unknown;
}

bool remount_is_asked(int argc, char *const *argv)
{
	const char *nearest;
	return argc == REMOUNT_WORDS && strcmp(argv[REMOUNT_DASH_O], "-o") == 0 && argv[REMOUNT_SOURCE][0] != '-' &&
	       command_find(NULL, argv[REMOUNT_SOURCE], &nearest) == NULL;
}

static const char *remount_remedy(int error)
{
	return error == EBUSY    ? "a file is open for writing; run 'fuser -vm' on the mount point to find the process"
	       : error == EPERM  ? "run this command as root"
	       : error == EINVAL ? "nothing is mounted there"
	                         : "check that etcfsd is running";
}

int remount_run(char *const *argv, struct arena *arena)
{
	unsigned long flags;
	const char *point = argv[REMOUNT_POINT],
	           *unknown = remount_read(arena_dup_string(arena, bytes_of_string(argv[REMOUNT_OPTIONS])), &flags);
	if (!(flags & MS_REMOUNT)) {
		command_fail(EXIT_USAGE,
		             "mount(8) cannot start a node; run 'etcfsd --mount %s', or start its systemd unit", point);
		return REMOUNT_EXIT_USAGE;
	}
	if (unknown != NULL) {
		command_fail(EXIT_USAGE, "%s: cannot set '%s' in a remount; only ro, rw, noexec and exec are supported",
		             point, unknown);
		return REMOUNT_EXIT_USAGE;
	}
	/* Without MS_BIND, rw also makes the filesystem writable, which mount -i may have made read-only. */
	if (mount(NULL, point, NULL, flags & MS_RDONLY ? flags | MS_BIND : flags, NULL) == 0)
		return EXIT_OK;
	command_fail(EXIT_FAILED, "cannot remount %s: %s; %s", point, strerror(errno), remount_remedy(errno));
	return REMOUNT_EXIT_FAILED;
}
