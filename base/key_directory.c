/* SPDX-License-Identifier: Apache-2.0 */
#include "base/key_directory.h"

#include <errno.h>
#include <fnmatch.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/file.h"
#include "base/path.h"

#define KEY_DIRECTORY_CA "etcfs-ca"
#define KEY_DIRECTORY_NODE "etcfs-certificates"
/* See base/tls/issue.h. A node adds published-crl.pem and has-run. */
#define KEY_DIRECTORY_FILES "@(@(ca|node|user).@(crt|key)|?(published-)crl.pem|issued|has-run|.gitignore)?(.new)"

/* A CA has a subdirectory for each certificate, with a copy of its own. */
static bool key_directory_owns(const char *directory, const char *name)
{
	AUTO_ARENA struct arena arena = {0};
	return fnmatch(KEY_DIRECTORY_FILES, name, FNM_EXTMATCH) == 0 ||
	       (access(arena_format(&arena, "%s/issued", directory), F_OK) == 0 &&
	        access(arena_format(&arena, "%s/%s/ca.crt", directory, name), F_OK) == 0);
}

static bool key_directory_is_ours(const char *directory)
{
	char real[PATH_MAX], working[PATH_MAX];
	if (realpath(directory, real) == NULL)
		return false;
	const char *leaf = strrchr(real, '/') + 1;
	if (strcmp(leaf, KEY_DIRECTORY_CA) == 0 || strcmp(leaf, KEY_DIRECTORY_NODE) == 0)
		return true;
	bool is_shared = strcmp(leaf, "private") == 0; /* /etc/ssl/private is empty on a new machine */
	if (is_shared || (getcwd(working, sizeof working) != NULL && strcmp(working, real) == 0))
		return false;
	AUTO_DIRECTORY DIR *names = opendir(real);
	for (const char *name; (name = directory_next_used(names)) != NULL;)
		if (!key_directory_owns(real, name))
			return false;
	return errno == 0;
}

/* An empty .gitignore is what a crash or a full disk has left. */
void key_directory_hide(const char *directory)
{
	AUTO_ARENA struct arena arena = {0};
	const char *path = arena_format(&arena, "%s/" KEY_DIRECTORY_IGNORE_FILE, directory);
	struct stat facts;
	if ((lstat(path, &facts) == 0 && facts.st_size != 0) || !key_directory_is_ours(directory))
		return;
	int error = file_create(path, BYTES_LITERAL("# Written by etcfs, to keep private keys out of git.\n*\n"), 0644);
	(void)error;
}

void key_directory_hide_existing(const char *key_file)
{
	AUTO_ARENA struct arena arena = {0};
	if (key_file == NULL)
		return;
	char *directory = dirname(arena_format(&arena, "%s", key_file));
	key_directory_hide(directory);
	key_directory_hide(arena_format(&arena, "%s/" KEY_DIRECTORY_CA, dirname(directory)));
}
