/* SPDX-License-Identifier: Apache-2.0 */
/* ssh_config(5), Include. The conditions of Host and Match are ignored: one more copy does no harm. */
#include "cli/together/together_ssh.h"

#include <glob.h>
#include <pwd.h>
#include <string.h>
#include <strings.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"

#define SSH_BLANKS " \t\r"
#define SSH_KEYWORD "Include"

enum {
	SSH_FILE_BYTES_MAX = 1 << 20,
	SSH_FILES_MAX = 1024, /* to read: files can include each other */
	SSH_DEPTH_MAX = 16,   /* as in ssh */
};

struct ssh_search {
	struct ssh_files found;
	struct arena *arena;
	const char *home;
	const char *base; /* of relative paths */
	unsigned depth, count;
};

static void ssh_read_file(struct ssh_search *search, const char *path);

static void ssh_read_pattern(struct ssh_search *search, const char *pattern)
{
	glob_t matches;
	if (strncmp(pattern, "~/", 2) == 0)
		pattern = arena_format(search->arena, "%s%s", search->home, pattern + 1);
	else if (pattern[0] != '/' && pattern[0] != '~')
		pattern = arena_format(search->arena, "%s/%s", search->base, pattern);
	if (search->depth == SSH_DEPTH_MAX || glob(pattern, GLOB_TILDE, NULL, &matches) != 0)
		return;
	search->depth++;
	for (size_t at = 0; at < matches.gl_pathc; at++)
		ssh_read_file(search, arena_format(search->arena, "%s", matches.gl_pathv[at]));
	search->depth--;
	globfree(&matches);
}

static void ssh_read_line(struct ssh_search *search, const char *line)
{
	line += strspn(line, SSH_BLANKS);
	if (strcspn(line, SSH_BLANKS "=") != strlen(SSH_KEYWORD) ||
	    strncasecmp(line, SSH_KEYWORD, strlen(SSH_KEYWORD)) != 0)
		return;
	line += strlen(SSH_KEYWORD);
	for (line += strspn(line, SSH_BLANKS "="); line[0] != '\0' && line[0] != '#';
	     line += strspn(line, SSH_BLANKS)) {
		const char quote[] = {line[0], '\0'};
		bool is_quoted = line[0] == '"' || line[0] == '\'';
		size_t size = strcspn(line + is_quoted, is_quoted ? quote : SSH_BLANKS);
		ssh_read_pattern(search, arena_dup_string(search->arena, bytes_of(line + is_quoted, size)));
		line += is_quoted + size;
		line += is_quoted && line[0] != '\0';
	}
}

static void ssh_read_file(struct ssh_search *search, const char *path)
{
	struct ssh_files *found = &search->found;
	struct stat facts;
	struct bytes content;
	if (++search->count > SSH_FILES_MAX || stat(path, &facts) != 0 || !S_ISREG(facts.st_mode) ||
	    facts.st_size > SSH_FILE_BYTES_MAX || access(path, R_OK) != 0 ||
	    file_read(path, SSH_FILE_BYTES_MAX, search->arena, &content) != ERR_OK)
		return;
	if (facts.st_uid == 0 && (facts.st_mode & (S_IWGRP | S_IWOTH)) == 0) {
		found->files = arena_more(search->arena, found->files, found->count, sizeof *found->files);
		found->files[found->count++] = (struct ssh_file){path, content};
	}
	char *rest = arena_dup_string(search->arena, content);
	for (const char *line; (line = strsep(&rest, "\n")) != NULL;)
		ssh_read_line(search, line);
}

struct ssh_files ssh_files_read(struct arena *arena)
{
	const struct passwd *user = getpwuid(getuid());
	struct ssh_search search = {
	    .arena = arena, .home = arena_format(arena, "%s", user != NULL ? user->pw_dir : ""), .base = "/etc/ssh"};
	ssh_read_pattern(&search, "ssh_config");
	search.base = arena_format(arena, "%s/.ssh", search.home);
	ssh_read_pattern(&search, "config");
	return search.found;
}

/* The copies outlive the mount of their tmpfs. */
void ssh_files_cover(const struct ssh_files *files, const char *scratch, struct arena *arena)
{
	if (files->count == 0 || mount("etcfs-ssh", scratch, "tmpfs", 0, "mode=0700") != 0)
		return;
	for (size_t at = 0; at < files->count; at++) {
		const char *copy = arena_format(arena, "%s/%zu", scratch, at);
		if (file_create(copy, files->files[at].content, 0400) == 0)
			mount(copy, files->files[at].path, NULL, MS_BIND, NULL);
	}
	mount(NULL, scratch, NULL, MS_REMOUNT | MS_RDONLY, NULL);
	umount2(scratch, MNT_DETACH);
}
