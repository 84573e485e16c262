/* SPDX-License-Identifier: Apache-2.0 */
#include "base/label.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/metadata.h"

#define LABEL_XATTR "security.selinux"
#define LABEL_ENFORCE "/sys/fs/selinux/enforce"

enum { LABEL_BYTES_MAX = 8192 /* enough for all 1024 categories */, LABEL_FOR_FILES = 0 /* SELABEL_CTX_FILE */ };

/* ---- the machine ---- */

/* As is_selinux_enabled(3). A container lacks the configuration, or sees the kernel's interface read-only. */
bool label_is_enabled(void)
{
	struct statvfs facts;
	return statvfs(LABEL_ENFORCE, &facts) == 0 && (facts.f_flag & ST_RDONLY) == 0 &&
	       access("/etc/selinux/config", F_OK) == 0;
}

/* Whether the caller may continue after this error. Some filesystems have a single label for all files. */
static bool label_tolerates(int error)
{
	char mode = '1';
	bool is_harmless = error == EOPNOTSUPP || !label_is_enabled();
	int fd = is_harmless ? -1 : open(LABEL_ENFORCE, O_RDONLY | O_CLOEXEC);
	if (fd >= 0) {
		is_harmless = read(fd, &mode, 1) == 1 && mode == '0';
		close(fd);
	}
	errno = error;
	return is_harmless;
}

/* ---- the policy: selabel_open(3) ---- */

void labeler_load(struct labeler *labeler)
{
	if (labeler->is_loaded)
		return;
	labeler->is_loaded = true;
	if (geteuid() != 0 || !label_is_enabled())
		return;
	labeler->library = dlopen("libselinux.so.1", RTLD_NOW | RTLD_NODELETE);
	void *(*open_rules)(unsigned, const void *, unsigned) =
	    labeler->library != NULL ? dlsym(labeler->library, "selabel_open") : NULL;
	labeler->rules = open_rules != NULL ? open_rules(LABEL_FOR_FILES, NULL, 0) : NULL;
	labeler->error = labeler->rules != NULL ? 0 : open_rules == NULL ? ELIBACC : ENODATA;
}

void labeler_fini(struct labeler *labeler)
{
	void (*close_rules)(void *) = labeler->rules != NULL ? dlsym(labeler->library, "selabel_close") : NULL;
	if (close_rules != NULL)
		close_rules(labeler->rules);
	if (labeler->library != NULL)
		dlclose(labeler->library);
	*labeler = (struct labeler){0};
}

/* The rules are for paths without symbolic links. The directory may not exist yet. */
static char *label_resolve(const char *path)
{
	const char *slash = strrchr(path, '/'), *leaf = slash != NULL ? slash + 1 : path;
	AUTO_FREE char *above = memory_format("%.*s.", (int)(leaf - path), path);
	AUTO_FREE char *real = realpath(above, NULL);
	return real != NULL ? memory_format("%s/%s", real[1] != '\0' ? real : "", leaf) : memory_dup_string(path);
}

/* Returns 0 or an errno. The caller frees the label, which stays NULL if the policy has none for the path. */
static int labeler_find(struct labeler *labeler, const char *path, mode_t mode, char **ret_label)
{
	labeler_load(labeler);
	if (labeler->rules == NULL)
		return labeler->error;
	int (*look_up)(void *, char **, const char *, int) = dlsym(labeler->library, "selabel_lookup_raw");
	AUTO_FREE char *real = label_resolve(path);
	if (look_up == NULL)
		return ELIBACC;
	return look_up(labeler->rules, ret_label, real, (int)mode) == 0 || errno == ENOENT ? 0 : errno;
}

/* ---- files ---- */

/* The caller frees it. NULL: the file has none. */
static char *label_read(const char *path)
{
	char label[LABEL_BYTES_MAX];
	ssize_t size = lgetxattr(path, LABEL_XATTR, label, sizeof label);
	return size > 0 ? memory_format("%.*s", (int)size, label) : NULL;
}

static bool label_is(const char *path, const char *label)
{
	AUTO_FREE char *present = label_read(path);
	return present != NULL && strcmp(present, label) == 0;
}

/* Setting even the same label needs permissions that a confined process may lack. */
static bool label_write(const char *path, const char *label)
{
	return label == NULL || label_is(path, label) ||
	       lsetxattr(path, LABEL_XATTR, label, strlen(label) + 1, 0) == 0 || label_tolerates(errno);
}

bool label_draft_over(struct labeler *labeler, const char *draft, const char *path, const char *old)
{
	struct stat new_facts, old_facts;
	if (lstat(draft, &new_facts) != 0)
		return label_tolerates(errno);
	bool replaces = lstat(old, &old_facts) == 0 && (old_facts.st_mode & S_IFMT) == (new_facts.st_mode & S_IFMT);
	AUTO_FREE char *label = replaces ? label_read(old) : NULL;
	int error = label == NULL ? labeler_find(labeler, path, new_facts.st_mode, &label) : 0;
	return error == 0 ? label_write(draft, label) : label_tolerates(error);
}

bool label_draft(struct labeler *labeler, const char *draft, const char *path)
{
	return label_draft_over(labeler, draft, path, path);
}

/* Where the filesystem lacks RENAME_NOREPLACE, a plain rename can only replace an empty directory. */
static bool label_move_directory(int above, const char *draft, const char *name)
{
	return renameat2(above, draft, above, name, RENAME_NOREPLACE) == 0 ||
	       (errno == EINVAL && renameat(above, draft, above, name) == 0);
}

static const char *label_path(int above, const char *name, struct arena *arena)
{
	return above == AT_FDCWD ? name : metadata_path(above, name, arena);
}

/* The draft's name ends with '~', so that sync skips it. */
bool label_make_directory(struct labeler *labeler, int above, const char *name, mode_t mode)
{
	AUTO_ARENA struct arena arena = {0};
	struct stat facts;
	if (!label_is_enabled() || fstatat(above, name, &facts, AT_SYMLINK_NOFOLLOW) == 0)
		return mkdirat(above, name, mode) == 0;
	char *path = arena_format(&arena, "%s", name);
	for (size_t size = strlen(path); size > 1 && path[size - 1] == '/'; size--)
		path[size - 1] = '\0';
	const char *slash = strrchr(path, '/');
	const char *draft = arena_format(&arena, "%.*s.etcfs-new.%d~", slash != NULL ? (int)(slash + 1 - path) : 0,
	                                 path, (int)getpid());
	unlinkat(above, draft, AT_REMOVEDIR); /* after a crash */
	bool is_made = mkdirat(above, draft, mode) == 0 &&
	               label_draft(labeler, label_path(above, draft, &arena), label_path(above, path, &arena)) &&
	               label_move_directory(above, draft, path);
	int error = errno;
	unlinkat(above, draft, AT_REMOVEDIR);
	errno = error;
	return is_made;
}

bool label_rename_at(int directory, const char *draft, const char *name)
{
	AUTO_ARENA struct arena arena = {0};
	struct labeler without_rules = {.is_loaded = true};
	return label_draft(&without_rules, label_path(directory, draft, &arena), label_path(directory, name, &arena)) &&
	       renameat(directory, draft, directory, name) == 0;
}

bool label_rename(const char *draft, const char *path)
{
	return label_rename_at(AT_FDCWD, draft, path);
}

/* ---- trees ---- */

/* As setfscreatecon(3). */
static bool label_new_files(const char *label)
{
	int fd = open("/proc/thread-self/attr/fscreate", O_WRONLY | O_CLOEXEC);
	int error = fd < 0 || write(fd, label, strlen(label) + 1) < 0 ? errno : 0;
	if (fd >= 0)
		close(fd);
	return error == 0 || label_tolerates(error);
}

/* A directory is labelled after its files, so the label of the top shows that the work is complete. */
bool label_tree(const char *path, const char *label)
{
	if (!label_new_files(label))
		return false;
	if (label_is(path, label) || access(path, F_OK) != 0)
		return true;
	AUTO_FREE char *top = memory_dup_string(path);
	FTS *tree = fts_open((char *[]){top, NULL}, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
	if (tree == NULL)
		return false;
	int error = 0;
	for (const FTSENT *file; error == 0 && (file = fts_read(tree)) != NULL;)
		if (file->fts_info != FTS_D && !label_write(file->fts_path, label) && errno != ENAMETOOLONG)
			error = errno;
	fts_close(tree);
	errno = error;
	return error == 0;
}
