/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/machine/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <libgen.h>
#include <limits.h>
#include <linux/openat2.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/crc32c.h"
#include "base/directory.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/metadata.h"
#include "base/path.h"
#include "sync/machine/places.h"
#include "client/local/parts.h"
#include "sync/machine/machine.h"

#define DISK_REFUSED ":refused"

enum {
	DISK_DEPTH_MAX = 64,
	DISK_NAME_BYTES_MAX = 2048,
	DISK_OWNERS_MAX = 64,
	/* A second change within one tick of the file's clock leaves its times as they are. */
	DISK_TICK_MS = 20,
	DISK_COARSE_TICK_MS = 2000, /* of a filesystem that has only seconds */
};

int64_t disk_ns(struct timespec time)
{
	return time.tv_sec * (int64_t)CLOCK_NS_PER_S + time.tv_nsec;
}

int64_t disk_now_ns(void)
{
	return clock_wall_ns() - DISK_TICK_MS * (int64_t)CLOCK_NS_PER_MS;
}

/* Tools that restore files restore their mtimes, too. A filesystem whose ctimes are whole seconds rounds them down. */
bool disk_is_backdated(const struct name *name, int64_t known_ns)
{
	int64_t tick_ns = name->facts.ctime_ns % (int64_t)CLOCK_NS_PER_S == 0 ? 2 * (int64_t)CLOCK_NS_PER_S : 0;
	return known_ns != 0 && name->facts.mtime_ns + tick_ns < known_ns && known_ns <= clock_wall_ns();
}

/* ---- owners ---- */

static const struct owner *owners_add(struct owners *owners, const char *text, uid_t uid, gid_t gid)
{
	if (owners->all == NULL)
		owners->all = arena_zero(owners->arena, DISK_OWNERS_MAX, sizeof *owners->all);
	struct owner *owner = &owners->all[owners->count++ % DISK_OWNERS_MAX];
	*owner = (struct owner){text, uid, gid};
	return owner;
}

const struct owner *owners_find(struct owners *owners, const char *text)
{
	for (size_t at = 0; at < owners->count && at < DISK_OWNERS_MAX; at++)
		if (strcmp(owners->all[at].text, text) == 0)
			return &owners->all[at];
	char *group_name = arena_format(owners->arena, "%s", text);
	const struct passwd *user = getpwnam(strsep(&group_name, ":"));
	const struct group *group = user != NULL && group_name != NULL ? getgrnam(group_name) : NULL;
	return group != NULL ? owners_add(owners, arena_format(owners->arena, "%s", text), user->pw_uid, group->gr_gid)
	                     : NULL;
}

/* NULL: one of them has no name. */
static const char *owners_name(struct owners *owners, uid_t uid, gid_t gid)
{
	for (size_t at = 0; at < owners->count && at < DISK_OWNERS_MAX; at++)
		if (owners->all[at].uid == uid && owners->all[at].gid == gid)
			return owners->all[at].text;
	const struct passwd *user = getpwuid(uid);
	const struct group *group = user != NULL ? getgrgid(gid) : NULL;
	if (group == NULL)
		return NULL;
	return owners_add(owners, arena_format(owners->arena, "%s:%s", user->pw_name, group->gr_name), uid, gid)->text;
}

bool owner_parse_ids(struct owner *owner)
{
	return owner->text != NULL && sscanf(owner->text, "#%u:#%u", &owner->uid, &owner->gid) == 2;
}

/* ---- one file ---- */

uint64_t disk_stamp(const struct stat *facts)
{
	const uint64_t parts[] = {facts->st_ino, (uint64_t)facts->st_size, facts->st_mode,
	                          (uint64_t)disk_ns(facts->st_mtim)};
	return ((uint64_t)disk_ns(facts->st_ctim) ^ (uint64_t)crc32c(0, bytes_of(parts, sizeof parts)) << 32) | 1;
}

bool disk_has_changed(const struct name *name, const char *path)
{
	struct stat now;
	if (name_is_directory(name) || places_have(path))
		return false;
	if (lstat(path, &now) != 0 || S_ISDIR(now.st_mode))
		return name_exists(name, SIDE_LOCAL);
	return !name_exists(name, SIDE_LOCAL) || disk_ns(now.st_mtim) != name->facts.mtime_ns ||
	       (uint64_t)now.st_size != name->facts.size;
}

enum cause_code disk_refuse_mode(uint32_t mode)
{
	if (!S_ISREG(mode) && !S_ISDIR(mode) && !S_ISLNK(mode))
		return CAUSE_SPECIAL_FILE;
	return S_ISREG(mode) && (mode & (S_ISUID | S_ISGID)) != 0 ? CAUSE_SETUID : CAUSE_NONE;
}

/* fcntl(2): a read lease is refused while the file is open for writing. It is returned at once, as it stops writers. */
static bool disk_is_written(int fd)
{
	if (fcntl(fd, F_SETLEASE, F_RDLCK) != 0)
		return errno == EAGAIN;
	fcntl(fd, F_SETLEASE, F_UNLCK);
	return false;
}

static int disk_read_regular(int directory, const char *leaf, struct arena *arena, struct disk_file *file)
{
	AUTO_FD int fd = openat(directory, leaf, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	if (fd < 0)
		return errno;
	struct stat after;
	size_t size = (size_t)file->stat.st_size;
	/* A key stores at most 64 MiB, whatever --max-file-size says, so a larger file is refused without being
	 * read. */
	if (size > LIMIT_VALUE_BYTES) {
		file->refusal = CAUSE_FAR_TOO_LARGE;
		size = 0;
	}
	uint8_t *data = arena_take(arena, size + 1);
	if (file_read_some(fd, data, size, &size) != ERR_OK)
		return errno;
	file->content = bytes_of(data, size);
	file->is_busy = disk_is_written(fd);
	if (fstat(fd, &after) != 0)
		return errno;
	file->is_busy |= disk_stamp(&after) != file->stamp;
	return 0;
}

static int disk_read_link(int directory, const char *leaf, struct arena *arena, struct disk_file *file)
{
	char *target = arena_take(arena, PATH_MAX);
	ssize_t size = readlinkat(directory, leaf, target, PATH_MAX);
	file->content = bytes_of(target, size > 0 ? (size_t)size : 0);
	return size < 0 ? errno : 0;
}

int disk_read(int directory, const char *leaf, struct owners *owners, struct arena *arena, struct disk_file *ret_file)
{
	struct disk_file *file = ret_file;
	*file = (struct disk_file){0};
	if (fstatat(directory, leaf, &file->stat, AT_SYMLINK_NOFOLLOW) != 0)
		return errno == ENOENT ? 0 : errno;
	file->stamp = disk_stamp(&file->stat);
	file->refusal = disk_refuse_mode(file->stat.st_mode);
	file->version = (struct version){.mode = file->stat.st_mode,
	                                 .owner = owners_name(owners, file->stat.st_uid, file->stat.st_gid)};
	/* Owners are synced by name, so a file whose user or group has none cannot be published. If the file is
	 * unchanged and its account has merely been deleted, disk_recall_owner() lifts this refusal. */
	if (file->version.owner == NULL) {
		file->version.owner = arena_format(owners->arena, "#%u:#%u", file->stat.st_uid, file->stat.st_gid);
		file->is_orphan = true;
		file->refusal = CAUSE_OWNER_UNNAMED;
	}
	/* If a file has an ACL, copying only its mode would give the group what only the named users have: acl(5).
	 * Like every refusal, this holds the file once it is to be published, unless it is also in conflict. The hold
	 * ends when the ACL is removed. */
	if (lgetxattr(metadata_path(directory, leaf, arena), METADATA_ACL_ACCESS, NULL, 0) > 0)
		file->refusal = CAUSE_ACL;
	int error = S_ISREG(file->stat.st_mode)   ? disk_read_regular(directory, leaf, arena, file)
	            : S_ISLNK(file->stat.st_mode) ? disk_read_link(directory, leaf, arena, file)
	                                          : 0;
	if (file->refusal != CAUSE_NONE) /* this makes it differ from its base, so it is not replaced */
		file->version.owner = arena_format(owners->arena, "%s" DISK_REFUSED, file->version.owner);
	version_set_content(&file->version, file->content);
	bool is_replaced = error == ENOENT || error == ELOOP || error == EINVAL || error == EAGAIN;
	file->is_busy |= is_replaced;
	return is_replaced ? 0 : error;
}

int disk_open_parent(const char *path)
{
	AUTO_ARENA struct arena arena = {0};
	const struct open_how how = {.flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC, .resolve = RESOLVE_NO_SYMLINKS};
	return (int)syscall(SYS_openat2, AT_FDCWD, dirname(arena_format(&arena, "%s", path)), &how, sizeof how);
}

int disk_read_path(const char *path, struct owners *owners, struct arena *arena, struct disk_file *ret_file)
{
	*ret_file = (struct disk_file){0};
	AUTO_FD int directory = disk_open_parent(path);
	if (directory < 0)
		return errno == ENOENT ? 0 : errno;
	return disk_read(directory, strrchr(path, '/') + 1, owners, arena, ret_file);
}

bool disk_is_reachable(const char *path)
{
	AUTO_ARENA struct arena arena = {0};
	struct stat facts;
	for (char *above = arena_format(&arena, "%s", path); strcmp(above = dirname(above), "/") != 0;)
		if (stat(above, &facts) == 0 && (facts.st_mode & S_IXOTH) == 0)
			return false;
	return true;
}

/* ---- all files ---- */

void name_list(struct name *name, enum side side, const struct version *version, uint64_t stamp)
{
	if (side == SIDE_LOCAL)
		name->facts.before = name->at[side];
	name->facts.has_changed[side] = !version_equal(&name->at[side], version);
	name->facts.is_listed[side] = true;
	name->at[side] = *version;
	name->saved.stamps[side] = stamp;
}

void names_end_listing(struct names *names, enum side side)
{
	FOR_EACH_NAME(name, names)
		if (!name->facts.is_listed[side])
			name_list(name, side, &(struct version){0}, 0);
	names_sort(names);
}

static bool disk_skips(const struct synced *synced, const char *path)
{
	return synced_skips(synced, path) || places_have(path);
}

bool disk_allows(const struct synced *synced, const char *name)
{
	AUTO_ARENA struct arena arena = {0};
	size_t size = strlen(name) - (name[0] != '\0' && name[strlen(name) - 1] == '/'), depth = 0;
	const char *path = arena_format(&arena, "%s%.*s", synced->path, (int)size, name),
	           *leaf = strrchr(path, '/') + 1;
	for (size_t at = 0; at < size; at++)
		depth += name[at] == '/';
	return depth <= DISK_DEPTH_MAX && size <= DISK_NAME_BYTES_MAX && leaf[0] != '\0' && strlen(leaf) <= NAME_MAX &&
	       strcmp(leaf, ".") != 0 && strcmp(leaf, "..") != 0 && !disk_skips(synced, path);
}

static bool disk_is_fresh(const struct stat *facts)
{
	int64_t tick_ms = facts->st_ctim.tv_nsec != 0 ? DISK_TICK_MS : DISK_COARSE_TICK_MS;
	return clock_wall_ns() - disk_ns(facts->st_ctim) < tick_ms * (int64_t)CLOCK_NS_PER_MS;
}

/* After userdel, the user's files have an owner without a name. That is not an edit, so they keep the known owner. */
static void disk_recall_owner(const struct disk_listing *listing, const struct version *known, struct disk_file *file)
{
	if (file->refusal != CAUSE_OWNER_UNNAMED || file->version.mode != known->mode || known->owner[0] == '#' ||
	    strstr(known->owner, DISK_REFUSED) != NULL || !version_has_content_of(&file->version, known) ||
	    owners_find(listing->owners, known->owner) != NULL)
		return;
	file->version.owner = known->owner;
	file->refusal = CAUSE_NONE;
}

static bool disk_is_mount(int directory, const char *leaf)
{
	struct statx facts;
	return statx(directory, leaf, AT_SYMLINK_NOFOLLOW, 0, &facts) == 0 &&
	       (facts.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

/* For the synced path itself, the mount points between /etc and it are counted too. */
static void disk_note_mounts(const struct disk_listing *listing, int directory, const char *leaf, struct name *name)
{
	AUTO_ARENA struct arena arena = {0};
	uint8_t mounts = 1 + disk_is_mount(directory, leaf);
	char *above =
	    name->parent == NULL ? arena_format(&arena, "%s", name_path(name, listing->synced->path, &arena)) : NULL;
	while (above != NULL && strlen(above = dirname(above)) > strlen("/etc"))
		mounts += disk_is_mount(AT_FDCWD, above);
	name->facts.has_other_mount = name->saved.mounts != 0 && name->saved.mounts != mounts;
	name->saved.mounts = mounts;
}

/* A busy file keeps the version that it had. */
static int disk_list_file(const struct disk_listing *listing, int directory, const char *leaf, struct name *name,
                          const struct stat *facts)
{
	AUTO_ARENA struct arena arena = {0};
	const struct version *known = &name->at[SIDE_LOCAL];
	struct disk_file file = {.version = *known, .stat = *facts, .stamp = disk_stamp(facts)};
	bool is_known = file.stamp == name->saved.stamps[SIDE_LOCAL];
	int error = is_known ? 0 : disk_read(directory, leaf, listing->owners, &arena, &file);
	name->facts.is_busy =
	    file.is_busy || file.version.mode == 0 || S_ISDIR(file.version.mode) != name_is_directory(name);
	name->facts.size = (uint64_t)file.stat.st_size;
	name->facts.ctime_ns = disk_ns(file.stat.st_ctim);
	name->facts.mtime_ns = disk_ns(file.stat.st_mtim);
	if (!is_known || name->saved.mounts == 0)
		disk_note_mounts(listing, directory, leaf, name);
	if (listing->filter != NULL && !name->facts.is_busy && !is_known && S_ISREG(file.version.mode))
		version_set_content(&file.version, listing->filter(file.content, &arena));
	disk_recall_owner(listing, known, &file);
	bool is_lasting = !name->facts.is_busy && file.refusal == CAUSE_NONE && !disk_is_fresh(&file.stat);
	name_list(name, SIDE_LOCAL, name->facts.is_busy ? known : &file.version, is_lasting ? file.stamp : 0);
	name->facts.refusals[SIDE_LOCAL] = cause_of(file.refusal);
	return error;
}

static enum err disk_list_name(const struct disk_listing *listing, int directory, const char *leaf, struct name *parent,
                               struct problem *problem);

static enum err disk_list_directory(const struct disk_listing *listing, int above, const char *leaf, struct name *name,
                                    struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	const char *path = name_path(name, listing->synced->path, &arena);
	if (listing->enters != NULL)
		listing->enters(listing->argument, path);
	int fd = openat(above, leaf, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	AUTO_DIRECTORY DIR *directory = fd >= 0 ? fdopendir(fd) : NULL;
	for (const char *child; (child = directory_next(directory)) != NULL;)
		TRY(disk_list_name(listing, fd, child, name, problem));
	if (errno == ENOENT || errno == ENOTDIR)
		return problem_of(ERR_BUSY, problem, "%s is being modified", path);
	return errno != 0 ? problem_set(problem, "%s: %s", path, strerror(errno)) : ERR_OK;
}

/* Sockets, pipes and devices are skipped, because they are not configuration. */
static enum err disk_list_name(const struct disk_listing *listing, int directory, const char *leaf, struct name *parent,
                               struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	const char *top = listing->synced->path;
	const char *above = parent != NULL ? parent->text : listing->names->has_parts ? "/" : NULL;
	const char *text = above != NULL ? arena_format(&arena, "%s%s", above, leaf) : "";
	const char *path = arena_format(&arena, "%s%s", top, text);
	struct stat facts = {0}; /* the node's mount is not asked, because it may hang */
	if (!places_have(path) && fstatat(directory, leaf, &facts, AT_SYMLINK_NOFOLLOW) != 0)
		return errno == ENOENT ? ERR_OK : problem_set(problem, "%s: %s", path, strerror(errno));
	bool is_special = disk_refuse_mode(facts.st_mode & S_IFMT) != CAUSE_NONE;
	bool is_allowed = parent == NULL || (!is_special && disk_allows(listing->synced, text));
	if (!is_allowed && (is_special || disk_skips(listing->synced, path))) {
		if (!parent->facts.has_skipped[SIDE_LOCAL])
			parent->facts.skipped = arena_format(listing->names->arena, "%s", path);
		parent->facts.has_skipped[SIDE_LOCAL] = true;
		return ERR_OK;
	}
	if (listing->only != NULL && S_ISREG(facts.st_mode) && facts.st_nlink > 1) /* its other names get no event */
		return problem_set(problem, "%s has several hard links, so the whole synced path must be rescanned",
		                   path);
	TRY(names_count_listed(listing->names, SIDE_LOCAL, problem));
	struct name *name =
	    names_get(listing->names, S_ISDIR(facts.st_mode) ? arena_format(&arena, "%s/", text) : text);
	int error = disk_list_file(listing, directory, leaf, name, &facts);
	if (error != 0)
		return problem_set(problem, "%s: %s", path, strerror(error));
	if (!is_allowed)
		name->facts.refusals[SIDE_LOCAL] = cause_of(CAUSE_TOO_DEEP);
	bool descends = S_ISDIR(facts.st_mode) && is_allowed && listing->only == NULL;
	return descends ? disk_list_directory(listing, directory, leaf, name, problem) : ERR_OK;
}

static enum err disk_list_path(const struct disk_listing *listing, const char *path, struct name *parent,
                               struct problem *problem)
{
	AUTO_FD int directory = disk_open_parent(path);
	if (directory < 0 && errno == ELOOP)
		return problem_set(
		    problem, "one of the path's parent directories is a symbolic link; sync the real path instead");
	if (directory < 0)
		return errno == ENOENT ? ERR_OK
		                       : problem_set(problem, "cannot open the parent directory: %s", strerror(errno));
	return disk_list_name(listing, directory, strrchr(path, '/') + 1, parent, problem);
}

enum err disk_list(const struct disk_listing *listing, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	const char *top = listing->synced->path;
	if (listing->only == NULL && listing->names->has_parts && listing->enters != NULL)
		listing->enters(listing->argument, top);
	for (size_t at = 0; listing->only == NULL && at < parts_count(listing->synced); at++)
		TRY(disk_list_path(listing, parts_path(listing->synced, at).path, NULL, ret_problem));
	for (size_t at = 0; listing->only != NULL && at < listing->only_count; at++)
		for (struct name *name = listing->only[at]; name != NULL && !name->facts.is_listed[SIDE_LOCAL];
		     name = name->parent)
			TRY(disk_list_path(listing, name_path(name, top, &arena), name->parent, ret_problem));
	names_end_listing(listing->names, SIDE_LOCAL);
	return ERR_OK;
}

/* ---- durability ---- */

static bool disk_sync_by(const char *path, int (*call)(int fd))
{
	AUTO_FD int fd = path_open(AT_FDCWD, path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY, 0);
	return fd >= 0 && call(fd) == 0;
}

bool disk_sync(const char *path)
{
	return disk_sync_by(path, fsync);
}

bool disk_sync_filesystem(const char *path)
{
	return disk_sync_by(path, syncfs);
}

/* Only errors of the disk count. Any other means that the path is a link, or has changed again since the listing. */
static enum err disk_flush_by(const char *path, int (*call)(int fd), struct problem *problem)
{
	if (disk_sync_by(path, call) || (errno != EIO && errno != ENOSPC && errno != EDQUOT && errno != EROFS))
		return ERR_OK;
	return problem_set(problem, "cannot write %s to disk: %s", path, strerror(errno));
}

enum err disk_flush_file(const char *path, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	TRY(disk_flush_by(path, fsync, ret_problem));
	return disk_flush_by(dirname(arena_format(&arena, "%s", path)), fsync, ret_problem);
}

enum err disk_flush(const struct synced *synced, const struct names *names, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	size_t count = 0;
	FOR_EACH_NAME(name, names)
		count += name->facts.has_changed[SIDE_LOCAL];
	bool is_at_once = machine_flushes_at_once(count);
	FOR_EACH_NAME(name, names) {
		if (is_at_once && (name->parent == NULL || name->saved.mounts > 1))
			TRY(disk_flush_by(name_path(name, synced->path, &arena), syncfs, ret_problem));
		if (!is_at_once && name->facts.has_changed[SIDE_LOCAL])
			TRY(disk_flush_file(name_path(name, synced->path, &arena), ret_problem));
	}
	return ERR_OK;
}
