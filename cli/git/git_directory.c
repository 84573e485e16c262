/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/git/git_directory.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/file.h"
#include "base/metadata.h"
#include "base/visible.h"
#include "client/local/walk.h"

#define GIT_CONFIG "[core]\n\trepositoryformatversion = 0\n\tfilemode = true\n\tbare = true\n"

enum { GIT_LOCK_POLL_MS = 50, GIT_LOCK_POLLS = 40 }; /* twice as long as git itself waits: core.packedRefsTimeout */

const char *git_directory_path(const struct git_repository *repository, const char *name, struct arena *arena)
{
	return metadata_path(repository->directory, name, arena);
}

/* -1: there is no such file. */
static off_t git_size_of(const struct git_repository *repository, const char *name)
{
	struct stat facts;
	return fstatat(repository->directory, name, &facts, AT_SYMLINK_NOFOLLOW) == 0 ? facts.st_size : -1;
}

static bool git_has(const struct git_repository *repository, const char *name)
{
	return git_size_of(repository, name) >= 0;
}

/* ---- who may change it ---- */

struct git_check {
	const struct git_repository *repository;
	bool is_reachable; /* other users can enter the repository */
};

static enum cli_exit git_check_file(void *argument, const struct walk_file *file)
{
	AUTO_ARENA struct arena arena = {0};
	struct git_check *check = argument;
	mode_t mode = file->stat.st_mode;
	bool is_top = bytes_equal(file->name, BYTES_LITERAL("/"));
	if (is_top)
		check->is_reachable = (mode & (S_IXGRP | S_IXOTH)) != 0;
	bool is_writable = check->is_reachable && !S_ISLNK(mode) && (mode & (S_IWGRP | S_IWOTH)) != 0;
	if (!is_writable && (file->stat.st_uid == geteuid() || file->stat.st_uid == 0))
		return EXIT_OK;
	return command_fail(
	    EXIT_FAILED,
	    "%s%s%s %s, who could make git run commands as you; export to a new directory, or check the "
	    "repository's config and hooks, and then run 'chown -R' and 'chmod -R go-w' on it",
	    check->repository->path, is_top ? "" : "/", visible_line(is_top ? BYTES_NONE : file->name, &arena),
	    is_writable ? "is writable by other users" : "belongs to another user");
}

static enum cli_exit git_directory_check(const struct git_repository *repository)
{
	AUTO_ARENA struct arena arena = {0};
	return walk_files(git_directory_path(repository, ".", &arena), git_check_file,
	                  &(struct git_check){.repository = repository});
}

/* ---- creating it ---- */

/* Earlier releases ran git init, which also creates the other directories, and syncs nothing to disk. */
static bool git_is_initial_name(const char *name)
{
	static const char *const names[] = {"HEAD",        "HEAD.lock",  "HEAD.new",    "branches", "config",
	                                    "config.lock", "config.new", "description", "hooks",    "info",
	                                    "objects",     "refs",       GIT_PROGRESS};
	for (size_t at = 0; at < sizeof names / sizeof *names; at++)
		if (strcmp(name, names[at]) == 0)
			return true;
	return false;
}

/* A config without refs beside it is somebody's own file. */
static bool git_is_unfinished(const struct git_repository *repository)
{
	AUTO_DIRECTORY DIR *entries = directory_reopen(repository->directory);
	bool has_config = git_size_of(repository, "config") > 0;
	for (const char *name; (name = directory_next(entries)) != NULL;)
		if (!git_is_initial_name(name))
			return false;
	if (entries == NULL || (has_config && !git_has(repository, "refs")))
		return false;
	return !has_config || git_size_of(repository, "HEAD") <= 0 || !git_has(repository, "objects");
}

static bool git_make_directory(const struct git_repository *repository, const char *name)
{
	return mkdirat(repository->directory, name, 0755) == 0 || errno == EEXIST;
}

/* git init creates the objects last. Until then, its files may be incomplete. */
static bool git_write(const struct git_repository *repository, const char *name, const char *text)
{
	AUTO_ARENA struct arena arena = {0};
	const char *draft = arena_format(&arena, "%s.new", name);
	if (git_size_of(repository, name) > 0 && git_has(repository, "objects"))
		return true;
	errno = file_create(git_directory_path(repository, draft, &arena), bytes_of_string(text), 0644);
	return errno == 0 && renameat(repository->directory, draft, repository->directory, name) == 0;
}

enum cli_exit git_directory_refuse(const struct git_repository *repository)
{
	return command_fail(EXIT_FAILED,
	                    "%s is neither empty nor a bare git repository; export to a new directory, and run "
	                    "'git clone' on it if you want a work tree",
	                    repository->path);
}

enum cli_exit git_directory_prepare(const struct git_repository *repository)
{
	AUTO_DIRECTORY DIR *entries = directory_reopen(repository->directory);
	/* What others have put there before it became private is found by the check. */
	if (entries != NULL && directory_next(entries) == NULL)
		fchmod(repository->directory, S_IRWXU);
	bool is_unfinished = git_is_unfinished(repository);
	if (!is_unfinished && !git_has(repository, "HEAD"))
		return git_directory_refuse(repository);
	enum cli_exit status = git_directory_check(repository);
	if (status != EXIT_OK || !is_unfinished)
		return status;
	bool is_made = git_make_directory(repository, "refs") && git_make_directory(repository, "refs/heads") &&
	               git_write(repository, "config", GIT_CONFIG) &&
	               git_write(repository, "HEAD", "ref: " GIT_REF "\n") && git_make_directory(repository, "objects");
	int error = is_made ? file_sync_directory_if_possible(repository->directory, ".") : errno;
	if (error == 0)
		return EXIT_OK;
	return command_fail(EXIT_FAILED,
	                    "cannot create the repository %s: %s; fix the problem, then run this command again",
	                    repository->path, strerror(error));
}

/* ---- after a crash ---- */

/* git fast-import protects its pack before that is complete, and fails if it finds this mark for the same pack. */
static void git_remove_keeps(const struct git_repository *repository, struct arena *arena)
{
	glob_t found = {0};
	glob(git_directory_path(repository, "objects/pack/pack-*.keep", arena), 0, NULL, &found);
	for (size_t at = 0; at < found.gl_pathc; at++) {
		const char *keep = found.gl_pathv[at];
		if (access(arena_format(arena, "%.*sidx", (int)(strlen(keep) - strlen("keep")), keep), F_OK) != 0)
			unlink(keep);
	}
	globfree(&found);
}

/* No other export is running, but a git command of the user's may hold one of the locks for a moment. */
void git_directory_unlock(const struct git_repository *repository)
{
	static const char *const locks[] = {GIT_REF ".lock", "HEAD.lock", "packed-refs.lock"};
	AUTO_ARENA struct arena arena = {0};
	for (size_t at = 0; at < sizeof locks / sizeof *locks; at++) {
		int polls = 0;
		for (; polls < GIT_LOCK_POLLS && git_has(repository, locks[at]); polls++)
			poll(NULL, 0, GIT_LOCK_POLL_MS);
		if (polls == GIT_LOCK_POLLS)
			unlinkat(repository->directory, locks[at], 0);
	}
	git_remove_keeps(repository, &arena);
}
