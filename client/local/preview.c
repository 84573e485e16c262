/* SPDX-License-Identifier: Apache-2.0 */
#include "client/local/preview.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/limits.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/file.h"
#include "base/label.h"
#include "base/metadata.h"
#include "base/mount_table.h"
#include "base/path.h"
#include "base/proto.h"
#include "base/setting.h"
#include "client/local/mounts.h"
#include "client/local/namespace.h"
#include "client/local/writer_file.h"

/* Opening a file for writing copies it into the layer, so a large log must not be able to use up the memory. */
constexpr unsigned long long LAYER_WRITTEN_BYTES_MAX = 256 << 20;

/* The working directory is the top of the layer, which no other user can reach. The real files may belong to another
 * user, who can replace any of their directories by a symbolic link, so no link among them is followed. */
struct layer {
	const char *top;
	int below; /* the real directory */
	struct labeler labeler;
	struct arena arena;
};

/* No layer can cover the root, so a directory directly in it is shown with its present attributes. */
void preview_add(struct preview *preview, const struct preview_file *file, struct arena *arena)
{
	if (S_ISDIR(file->mode) && strrchr(file->path, '/') == file->path)
		return;
	preview->files = arena_more(arena, preview->files, preview->count, sizeof *file);
	preview->files[preview->count++] = *file;
}

/* The path from the directory. NULL: it is not below it. */
static const char *preview_rest(const char *directory, const char *path)
{
	size_t size = strlen(directory);
	return strncmp(path, directory, size) == 0 && path[size] == '/' ? path + size + 1 : NULL;
}

/* Returns the change as it appears in another mount. Its path is NULL if that mount is not affected. */
static struct preview_file preview_translate(const struct mount_table *mounts, struct preview_file file,
                                             const struct mount_entry *home, const struct mount_entry *other,
                                             struct arena *arena)
{
	AUTO_ARENA struct arena scratch = {0};
	const char *root = mounts_translate(mounts, other->mount_point, other, home, &scratch);
	if (root != NULL && !S_ISDIR(file.mode) && preview_rest(file.path, root) != NULL)
		return (struct preview_file){.path =
		                                 other->mount_point}; /* A directory above its root is being removed. */
	/* The mounted directory keeps its present attributes, which spares us a layer over the directory above it. */
	bool is_root = root != NULL && S_ISDIR(file.mode) && strcmp(file.path, root) == 0;
	file.path = is_root ? NULL : mounts_translate(mounts, file.path, home, other, arena);
	return file;
}

/* `previews` has an element for each mount. A mount that this user cannot reach is out of the check's reach too. */
static void preview_add_elsewhere(struct preview *previews, const struct mount_table *mounts,
                                  const struct preview_file *file, struct arena *arena)
{
	const struct mount_entry *home = mount_table_resolve(mounts, file->path);
	for (size_t at = 0; at < mounts->count && home != NULL; at++) {
		const struct mount_entry *other = &mounts->all[at];
		const struct preview_file copy = preview_translate(mounts, *file, home, other, arena);
		if (copy.path != NULL && mounts_are_related(mounts, home, other) &&
		    (access(other->mount_point, F_OK) == 0 || errno != EACCES))
			preview_add(&previews[at], &copy, arena);
	}
}

const struct preview *preview_extend_to_mounts(const struct preview *previews, size_t *count, struct arena *arena)
{
	/* If another node has moved a bind mount's source, the table shows the old name until the new one is used. */
	for (size_t at = 0; at < *count; at++)
		for (size_t file = 0; file < previews[at].count; file++)
			lstat(previews[at].files[file].path, &(struct stat){0});
	const struct mount_table mounts = mount_table_read("self", arena);
	struct preview *all = arena_zero(arena, *count + mounts.count, sizeof *all);
	for (size_t at = 0; at < *count; at++) {
		all[at] = previews[at];
		for (size_t file = 0; file < previews[at].count; file++)
			preview_add_elsewhere(all + *count, &mounts, &previews[at].files[file], arena);
	}
	*count += mounts.count;
	return all;
}

/* The deepest existing directory that contains the tree and all changes. */
static const char *preview_find_top(const struct preview *preview, struct arena *arena)
{
	char *top = dirname(arena_format(arena, "%s", preview->files[0].path));
	while (preview->tree != NULL && preview_rest(preview->tree, top) != NULL)
		top = dirname(top);
	for (size_t at = 0; at < preview->count; at++)
		while (top[1] != '\0' && preview_rest(top, preview->files[at].path) == NULL)
			top = dirname(top);
	for (; top[1] != '\0'; top = dirname(top)) {
		AUTO_FD int fd = path_open_direct(AT_FDCWD, top, O_PATH | O_DIRECTORY);
		if (fd >= 0)
			break;
	}
	return top;
}

static bool layer_open_top(struct layer *layer, const struct preview *preview)
{
	layer->top = preview_find_top(preview, &layer->arena);
	errno = EINVAL; /* the root cannot be covered */
	return layer->top[1] != '\0' &&
	       (layer->below = path_open_direct(AT_FDCWD, layer->top, O_PATH | O_DIRECTORY)) >= 0;
}

/* Of the real file with this name in the layer. False: see errno. */
static bool layer_stat_below(const struct layer *layer, const char *name, struct stat *ret_facts)
{
	int fd = path_open_direct(layer->below, name, O_PATH);
	if (fd < 0)
		return false;
	bool is_known = fstat(fd, ret_facts) == 0;
	close(fd);
	return is_known;
}

/* Under SELinux, a check such as sshd -t is confined like its service. It skips a directory of included files that it
 * may not read, and would then pass without having seen the change. */
static bool layer_set_label(struct layer *layer, const char *name)
{
	const char *path = strcmp(name, ".") != 0 ? arena_format(&layer->arena, "%s/%s", layer->top, name) : layer->top;
	return label_draft_over(&layer->labeler, name, path, metadata_path(layer->below, name, &layer->arena));
}

/* A user namespace has only one user, so another owner or an ACL can fail. The check then sees this user's file. */
static bool layer_set_attributes(struct layer *layer, const char *name, const struct preview_file *file)
{
	struct stat old = {.st_uid = geteuid(), .st_gid = getegid()};
	if (!layer_stat_below(layer, name, &old) && errno != ENOENT && errno != ENOTDIR)
		return false;
	if (lchown(name, file->has_owner ? file->uid : old.st_uid, file->has_owner ? file->gid : old.st_gid) != 0 &&
	    errno != EINVAL && errno != EPERM)
		return false;
	if (file->acl.size != 0 && lsetxattr(name, METADATA_ACL_ACCESS, file->acl.data, file->acl.size, 0) != 0 &&
	    errno != EINVAL && errno != EOPNOTSUPP)
		return false;
	return layer_set_label(layer, name) && (S_ISLNK(file->mode) || chmod(name, file->mode & ALLPERMS) == 0);
}

/* A directory of the layer gives its attributes to the one that is shown. */
static bool layer_copy_attributes(struct layer *layer, const char *name)
{
	struct stat old;
	bool exists = layer_stat_below(layer, name, &old) && S_ISDIR(old.st_mode);
	uint8_t acl[XATTR_SIZE_MAX];
	ssize_t size =
	    exists ? lgetxattr(metadata_path(layer->below, name, &layer->arena), METADATA_ACL_ACCESS, acl, sizeof acl)
	           : 0;
	const struct preview_file directory = {.mode = exists ? old.st_mode : S_IFDIR | 0755,
	                                       .acl = bytes_of(acl, size > 0 ? (size_t)size : 0)};
	return layer_set_attributes(layer, name, &directory);
}

/* ENOTDIR: something above the name is no directory in the layer. */
static bool layer_make_parents(struct layer *layer, const char *name)
{
	struct stat facts;
	for (const char *slash = name; (slash = strchr(slash + 1, '/')) != NULL;) {
		const char *above = arena_dup_string(&layer->arena, bytes_of(name, (size_t)(slash - name)));
		if (lstat(above, &facts) != 0) {
			if (mkdir(above, 0700) != 0 || !layer_copy_attributes(layer, above))
				return false;
		} else if (!S_ISDIR(facts.st_mode)) {
			errno = ENOTDIR;
			return false;
		}
	}
	return true;
}

/* A key can be both a symbolic link and a directory. The directory's attributes must not reach the link's target. */
static bool layer_make_directory(const char *name)
{
	struct stat facts;
	return mkdir(name, 0700) == 0 || (errno == EEXIST && lstat(name, &facts) == 0 && S_ISDIR(facts.st_mode));
}

static bool layer_make(struct layer *layer, const char *name, const struct preview_file *file)
{
	const Etcfs__Control__ApplyFile made = {.mode = file->mode, .value = proto_data(file->content)};
	if (S_ISDIR(file->mode))
		return layer_make_directory(name);
	if (file->source == NULL || !S_ISREG(file->mode))
		return writer_file_make(AT_FDCWD, name, &made);
	const char *covered = preview_rest(layer->top, file->source);
	int source = covered != NULL ? path_open_direct(layer->below, covered, O_RDONLY | O_NONBLOCK)
	                             : path_open(AT_FDCWD, file->source, O_RDONLY | O_NONBLOCK | O_NOFOLLOW, 0);
	return writer_file_copy(AT_FDCWD, name, source);
}

/* Removals come last: a new file may have taken the name. A device with the number 0 is a whiteout. */
static bool layer_fill(struct layer *layer, const struct preview *preview)
{
	for (const struct preview_file *file = preview->files; file < preview->files + preview->count; file++) {
		const char *name = preview_rest(layer->top, file->path);
		if (file->mode != 0 && !(layer_make_parents(layer, name) && layer_make(layer, name, file) &&
		                         layer_set_attributes(layer, name, file)))
			return false;
	}
	for (const struct preview_file *file = preview->files; file < preview->files + preview->count; file++) {
		const char *name = preview_rest(layer->top, file->path);
		if (file->mode == 0 && !(layer_make_parents(layer, name) && mknod(name, S_IFCHR, 0) == 0) &&
		    errno != EEXIST && errno != ENOTDIR)
			return false;
	}
	return true;
}

/* The mount points below the top. A recursive bind mount of one brings those below it along. */
static struct setting_list layer_list_mounts(struct layer *layer)
{
	const char **points = NULL;
	size_t count = 0;
	AUTO_ARENA struct arena arena = {0};
	struct mount_table mounts = mount_table_own(&arena);
	for (size_t mount = 0; mount < mounts.count; mount++) {
		const char *point = mounts.all[mount].mount_point;
		bool is_new = preview_rest(layer->top, point) != NULL;
		for (size_t at = 0; at < count && is_new; at++)
			is_new = strcmp(points[at], point) != 0 && preview_rest(points[at], point) == NULL;
		if (!is_new)
			continue;
		points = arena_more(&layer->arena, points, count, sizeof *points);
		points[count++] = arena_format(&layer->arena, "%s", point);
	}
	return (struct setting_list){.words = points, .count = count};
}

static bool preview_show(const struct preview *preview);

/* An overlay shows only one filesystem. So each mount below it is attached again, unless a change replaces or removes
 * its mount point, and gets an overlay of its own for the changes in it. */
static bool layer_attach_mount(struct layer *layer, const struct preview *preview, const char *point)
{
	struct preview inside = {0};
	for (const struct preview_file *file = preview->files; file < preview->files + preview->count; file++) {
		if (!S_ISDIR(file->mode) && (strcmp(file->path, point) == 0 || preview_rest(file->path, point) != NULL))
			return true;
		if (preview_rest(point, file->path) != NULL)
			preview_add(&inside, file, &layer->arena);
	}
	int covered = path_open_direct(layer->below, preview_rest(layer->top, point), O_PATH);
	if (covered < 0 || !namespace_mount(arena_format(&layer->arena, "/proc/self/fd/%d", covered), point, NULL,
	                                    MS_BIND | MS_REC, NULL))
		return errno == ENOENT || errno == ENOTDIR; /* the table also lists mounts that later ones hide */
	close(covered);
	return inside.count == 0 || preview_show(&inside);
}

/* A container's security profile may forbid remounts. The check then runs with the default limit of tmpfs. */
static void layer_limit_writes(struct layer *layer)
{
	struct statvfs facts;
	if (statvfs(".", &facts) != 0)
		return;
	unsigned long long used_bytes = (unsigned long long)(facts.f_blocks - facts.f_bfree) * facts.f_frsize;
	mount(NULL, ".", NULL, MS_REMOUNT,
	      arena_format(&layer->arena, "size=%llu", used_bytes + LAYER_WRITTEN_BYTES_MAX));
}

/* The overlay goes on top of the tmpfs that holds the layer, whatever name that has by now. */
static bool layer_mount(struct layer *layer, const struct preview *preview)
{
	int top = namespace_cover("etcfs-check", layer->top, 0);
	if (top < 0 || fchdir(top) != 0 || mkdir("work", 0700) != 0 || mkdir("layer", 0700) != 0 || chdir("layer") != 0)
		return false;
	if (!layer_copy_attributes(layer, ".") || !layer_fill(layer, preview) || fchdir(top) != 0)
		return false;
	layer_limit_writes(layer);
	return mount("etcfs-check", ".", "overlay", 0,
	             arena_format(&layer->arena, "lowerdir=/proc/self/fd/%d,upperdir=layer,workdir=work",
	                          layer->below)) == 0;
}

/* The descriptors stay open until the process starts the check, or exits. */
static bool preview_show(const struct preview *preview)
{
	struct layer layer = {.below = -1};
	labeler_load(&layer.labeler); /* the layer may cover the policy */
	bool has_top = layer_open_top(&layer, preview);
	const struct setting_list mounts = has_top ? layer_list_mounts(&layer) : (struct setting_list){0};
	bool is_shown = has_top && layer_mount(&layer, preview);
	for (size_t at = 0; at < mounts.count && is_shown; at++)
		is_shown = layer_attach_mount(&layer, preview, mounts.words[at]);
	int error = errno;
	labeler_fini(&layer.labeler);
	arena_fini(&layer.arena);
	errno = error;
	return is_shown;
}

/* Linux stacks at most two overlays, and the real directory may be on one. So of the previews whose layers would cover
 * each other, the outermost takes the files of the others. */
static struct preview *previews_merge(const struct preview *previews, size_t count, struct arena *arena)
{
	struct preview *merged = arena_zero(arena, count + 1, sizeof *merged);
	const char **tops = arena_zero(arena, count + 1, sizeof *tops);
	for (size_t at = 0; at < count; at++)
		tops[at] = previews[at].count != 0 ? preview_find_top(&previews[at], arena) : NULL;
	for (size_t at = 0; at < count; at++) {
		size_t outer = at;
		for (size_t other = 0; other < count && tops[at] != NULL; other++)
			if (tops[other] != NULL && (preview_rest(tops[other], tops[outer]) != NULL ||
			                            (other < outer && strcmp(tops[other], tops[outer]) == 0)))
				outer = other;
		merged[outer].tree = tops[outer];
		for (size_t file = 0; file < previews[at].count; file++)
			preview_add(&merged[outer], &previews[at].files[file], arena);
	}
	return merged;
}

/* The working directory is entered again, because it may be covered now. */
bool preview_enter(const struct preview *previews, size_t count)
{
	AUTO_ARENA struct arena arena = {0};
	char here[PATH_MAX];
	bool has_here = getcwd(here, sizeof here) != NULL;
	if ((unshare(CLONE_NEWNS) != 0 && (geteuid() == 0 || !namespace_unshare_user())) ||
	    mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) != 0)
		return false;
	previews = previews_merge(previews, count, &arena);
	for (size_t at = 0; at < count; at++)
		if (previews[at].count != 0 && !preview_show(&previews[at]))
			return false;
	return (has_here && chdir(here) == 0) || chdir("/") == 0;
}
