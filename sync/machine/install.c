/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/machine/install.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <string.h>
#include <unistd.h>

#include "base/bug.h"
#include "base/calendar.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/path.h"
#include "base/proto.h"
#include "client/local/writer_file.h"
#include "sync/machine/installations.h"
#include "sync/machine/renames.h"
#include "sync/machine/spare.h"
#include "sync/policy/earlier.h"
#include "sync/policy/outcome.h"

#define INSTALL_WORK SYNCED_DIRECTORY "/.work"

/* A name that is being installed: its local file is `leaf` in `directory`, and its staged file is `slot` in `slots`. */
struct place {
	struct install *install;
	struct name *name;
	int directory, slots;
	const char *path, *leaf, *slot;
	struct arena *arena;
};

/* A directory of sync's own at the top of the path's filesystem. */
static const char *install_hidden(const struct install *install, const char *name, struct arena *arena)
{
	const char *root = install->location->root;
	return arena_format(arena, "%s/" SYNCED_HIDDEN "%s", root[1] != '\0' ? root : "", name);
}

static const char *install_slots(const struct install *install, struct arena *arena)
{
	if (install->location->is_apart)
		return install_hidden(install, install->synced->file, arena);
	return arena_format(arena, INSTALL_WORK "/%s", install->synced->file);
}

const char *install_slot(const struct install *install, const struct name *name, struct arena *arena)
{
	return arena_format(arena, "%s/%u", install_slots(install, arena), name->saved.staged.slot);
}

/* Creates the missing directories above the path. Sync's own have no labeler: they are private, inherit their SELinux
 * labels, and can be spares. The umask is cleared because chmod(2) would change whatever another user has put in the
 * place of a new directory. */
static bool install_make_parents(const char *path, struct labeler *labeler, const char *spares)
{
	AUTO_ARENA struct arena arena = {0};
	bool is_made = true;
	mode_t mask = umask(0);
	for (const char *slash = path; is_made && (slash = strchr(slash + 1, '/')) != NULL;) {
		AUTO_PLACE struct path_place above;
		is_made = path_find_name(AT_FDCWD, arena_format(&arena, "%.*s", (int)(slash - path), path), &above) &&
		          ((labeler != NULL ? label_make_directory(labeler, above.directory, above.name, 0755)
		                            : spare_make_directory(spares, above.directory, above.name)) ||
		           errno == EEXIST);
	}
	umask(mask);
	return is_made;
}

/* ---- staging ---- */

void install_clear(const struct install *install)
{
	AUTO_ARENA struct arena arena = {0};
	enum err err = file_remove_tree(install_slots(install, &arena));
	(void)err; /* logged; install_begin() fails then */
}

enum err install_begin(const struct install *install, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	const char *slots = install_slots(install, &arena);
	install_clear(install);
	synced_ignore_private();
	if (!install_make_parents(slots, NULL, install->spares) ||
	    !spare_make_directory(install->spares, AT_FDCWD, slots))
		return problem_set(ret_problem, "cannot create the temporary directory %s: %s", slots, strerror(errno));
	return ERR_OK;
}

static enum err install_make_slot(const struct install *install, struct name *name,
                                  const Etcfs__Control__ApplyFile *file, struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	struct stat facts;
	const char *slot = install_slot(install, name, &arena), *leaf = strrchr(slot, '/') + 1;
	AUTO_FD int slots = open(install_slots(install, &arena), O_PATH | O_DIRECTORY | O_CLOEXEC);
	bool is_made = S_ISDIR(file->mode) ? spare_make_directory(install->spares, slots, leaf)
	                                   : writer_file_make(slots, leaf, file);
	if (!is_made && errno == ENOSPC && S_ISREG(file->mode))
		is_made = spare_write(install->spares, slot, proto_bytes(file->value));
	is_made = is_made && writer_file_attributes(slots, leaf, file);
	if (is_made && !label_draft(install->labeler, slot, name_path(name, install->synced->path, &arena)))
		return problem_of(ERR_NOT_FOUND, problem,
		                  "cannot set its SELinux label (%s): check that restorecon works on this path, and "
		                  "look for denials in the audit log",
		                  strerror(errno));
	if (!is_made || lstat(slot, &facts) != 0 || (!install->is_bulk && !S_ISLNK(file->mode) && !disk_sync(slot)))
		return problem_set(problem, "cannot write the new version of the file: %s", strerror(errno));
	name->saved.staged.inode = facts.st_ino;
	return ERR_OK;
}

/* The file gets the present time, so that programs which compare times notice it. */
enum err install_stage(const struct install *install, struct name *name, const struct version *old,
                       struct bytes content, struct problem *ret_problem)
{
	static uint32_t slot_count;
	name->saved.staged.slot = ++slot_count;
	name->saved.staged.old = *old;
	name->saved.staged.is_partial = name_is_partial(name) || name_gives_only_content(name, SIDE_CLUSTER);
	name->saved.staged.new = name_is_partial(name) ? name->decision.partial.version : name->at[SIDE_CLUSTER];
	name->saved.staged.inode = 0;
	version_set_content(&name->saved.staged.new, content);
	if (name->decision.doubt == DOUBT_KEEPS_OWNER && old->mode != 0 && !name_is_refused(name, SIDE_LOCAL))
		name->saved.staged.new.owner = old->owner;
	if (name_gives_only_content(name, SIDE_CLUSTER)) { /* the new mode is meant for another owner, group or ACL */
		const struct version *known = S_ISREG(name->base.mode) ? &name->base : old;
		name->saved.staged.new.owner = name->decision.keeps_ids ? old->owner : known->owner;
		name->saved.staged.new.mode = known->mode;
	}
	if (name->saved.staged.new.mode == 0 || (name_is_directory(name) && old->mode != 0))
		return ERR_OK;
	const struct owner *owner = owners_find(install->owners, name->saved.staged.new.owner);
	struct owner nameless = {.text = old->owner};
	if (name->decision.keeps_ids && owner_parse_ids(&nameless)) {
		name->saved.staged.new.owner = nameless.text;
		owner = &nameless;
	}
	if (owner == NULL)
		return problem_of(ERR_NOT_FOUND, ret_problem,
		                  "the file is owned by %s, but that user or group does not exist on this machine; "
		                  "create the missing account",
		                  name->saved.staged.new.owner);
	const Etcfs__Control__ApplyFile file = {.mode = name->saved.staged.new.mode,
	                                        .value = proto_data(content),
	                                        .uid = owner->uid,
	                                        .gid = owner->gid,
	                                        .accessed_ns = clock_wall_ns(),
	                                        .modified_ns = clock_wall_ns()};
	return install_make_slot(install, name, &file, ret_problem);
}

/* If the filesystem is unmounted after this, the slots disappear with it, and so nothing is installed. */
enum err install_end_staging(const struct install *install, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	const char *slots = install_slots(install, &arena);
	TRY(location_confirm(install->synced, install->location, ret_problem));
	bool is_flushed = install->is_bulk ? disk_sync_filesystem(slots) : disk_sync(slots);
	if (is_flushed && (install->location->is_apart ? disk_sync(install->location->root)
	                                               : disk_sync(INSTALL_WORK) && disk_sync(SYNCED_DIRECTORY)))
		return ERR_OK;
	return problem_set(ret_problem, "%s: %s", slots, strerror(errno));
}

/* ---- one name. These return 0 if it is done, EAGAIN if it has changed, or an errno ---- */

static bool place_has(struct place *place, int directory, const char *leaf, const struct version *version)
{
	struct disk_file file;
	return disk_read(directory, leaf, place->install->owners, place->arena, &file) == 0 && !file.is_busy &&
	       version_equal(&file.version, version);
}

/* The inode in the slot; 0: it is empty. */
static uint64_t place_slot_inode(const struct place *place)
{
	struct stat facts;
	return fstatat(place->slots, place->slot, &facts, AT_SYMLINK_NOFOLLOW) == 0 ? facts.st_ino : 0;
}

static int place_move_in(const struct place *place)
{
	if (renames_move(place->slots, place->slot, place->directory, place->leaf))
		return 0;
	return errno == ENOENT || errno == EEXIST ? EAGAIN : errno;
}

/* In this order, watchers get IN_MOVED_FROM, and then IN_MOVED_TO. The reverse would say that the file is gone. */
static int place_exchange(const struct place *place)
{
	if (renames_exchange(place->directory, place->leaf, place->slots, place->slot))
		return 0;
	return errno == ENOENT ? EAGAIN : errno;
}

/* If somebody saved the file just before the exchange, it is put back, unless the new file has been changed too. */
static int place_replace(struct place *place)
{
	const struct name *name = place->name;
	int error = 0;
	if (place_slot_inode(place) == name->saved.staged.inode)
		error = place_has(place, place->directory, place->leaf, &name->saved.staged.old) ? place_exchange(place)
		                                                                                 : EAGAIN;
	if (error != 0 || place_has(place, place->slots, place->slot, &name->saved.staged.old) ||
	    !place_has(place, place->directory, place->leaf, &name->saved.staged.new))
		return error;
	return place_exchange(place) == 0 ? EAGAIN : 0;
}

static int place_remove(struct place *place)
{
	const struct version *old = &place->name->saved.staged.old;
	if (place_slot_inode(place) == 0) {
		if (!place_has(place, place->directory, place->leaf, old))
			return EAGAIN;
		if (!renames_move(place->directory, place->leaf, place->slots, place->slot))
			return errno == ENOENT ? EAGAIN : errno;
	}
	return !place_has(place, place->slots, place->slot, old) && place_move_in(place) == 0 ? EAGAIN : 0;
}

/* Replaces or removes whatever file is there. install_sweep() keeps it. */
static int place_force(struct place *place)
{
	struct stat facts;
	bool stays = place->name->saved.staged.new.mode != 0;
	if (place_slot_inode(place) != place->name->saved.staged.inode)
		return 0;
	if (fstatat(place->directory, place->leaf, &facts, AT_SYMLINK_NOFOLLOW) != 0)
		return errno != ENOENT ? errno : stays ? place_move_in(place) : 0;
	if (S_ISDIR(facts.st_mode))
		return EAGAIN;
	if (stays)
		return place_exchange(place);
	return renames_move(place->directory, place->leaf, place->slots, place->slot) || errno == ENOENT ? 0 : errno;
}

static int place_remove_directory(const struct place *place)
{
	if (unlinkat(place->directory, place->leaf, AT_REMOVEDIR) == 0 || errno == ENOENT)
		return 0;
	return errno == ENOTEMPTY || errno == ENOTDIR ? EAGAIN : errno;
}

/* While the owner changes, the directory has only what both modes allow. A crash can leave it so. */
static int place_change_directory(struct place *place)
{
	const struct version *old = &place->name->saved.staged.old, *new = &place->name->saved.staged.new;
	const struct owner *owner = owners_find(place->install->owners, new->owner);
	uint32_t both = old->mode & new->mode;
	AUTO_FD int fd = openat(place->directory, place->leaf, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return EAGAIN;
	bool is_expected = place_has(place, fd, ".", old); /* its name may be another directory's by now */
	for (size_t step = 0; step < 3 && !is_expected; step++) {
		struct version then = step == 0 ? *old : *new;
		then.mode = step < 2 ? both : new->mode;
		is_expected = place_has(place, fd, ".", &then);
	}
	if (!is_expected || owner == NULL)
		return EAGAIN;
	bool is_owned = strcmp(old->owner, new->owner) == 0 ||
	                (fchmod(fd, both & ALLPERMS) == 0 && fchown(fd, owner->uid, owner->gid) == 0);
	bool is_changed = is_owned && fchmod(fd, new->mode &ALLPERMS) == 0;
	return is_changed && (HAS_BUG(SYNC_MODE_NOT_FLUSHED) || fsync(fd) == 0) ? 0 : errno;
}

static int place_install(struct place *place)
{
	const struct name *name = place->name;
	bool was_there = name->saved.staged.old.mode != 0, stays = name->saved.staged.new.mode != 0;
	if (place->directory < 0) /* the directory is gone, so only the slot shows whether the step was made */
		return stays && place_slot_inode(place) == name->saved.staged.inode ? EAGAIN : 0;
	if (name->saved.staged.is_forced && !place->install->merges)
		return place_force(place);
	if (!was_there)
		return stays && place_slot_inode(place) != 0 ? place_move_in(place) : 0;
	if (name_is_directory(name))
		return stays ? place_change_directory(place) : place_remove_directory(place);
	return stays ? place_replace(place) : place_remove(place);
}

/* ---- all names ---- */

static struct place place_of(struct install *install, struct name *name, int slots, struct arena *arena)
{
	struct place place = {.install = install, .name = name, .directory = -1, .slots = slots, .arena = arena};
	place.path = name_path(name, install->synced->path, arena);
	place.leaf = strrchr(place.path, '/') + 1;
	place.slot = arena_format(arena, "%u", name->saved.staged.slot);
	return place;
}

static void install_one(struct install *install, struct name *name, int slots)
{
	AUTO_ARENA struct arena arena = {0};
	struct place place = place_of(install, name, slots, &arena);
	bool has_parents = name->parent != NULL || name->saved.staged.new.mode == 0 ||
	                   install_make_parents(place.path, install->labeler, NULL);
	int parent_error = has_parents ? 0 : errno;
	place.directory = disk_open_parent(place.path);
	renames_recover(slots, place.slot);
	int64_t now_ns = disk_now_ns();
	int error = place_install(&place);
	file_close_pointer(&place.directory);
	if (error == EAGAIN && parent_error != 0)
		error = parent_error;
	if (error == 0 && !name_is_directory(name))
		name->saved.changed_ns = now_ns;
	name->saved.stamps[SIDE_LOCAL] = 0; /* after a failure, too: the next listing finds out why */
	if (error == 0 && name->saved.staged.is_partial)
		outcome_partly_done(name, &name->saved.staged.new);
	else if (error == 0)
		outcome_done(name, SIDE_CLUSTER);
	else if (error == EAGAIN)
		outcome_stop(name, NO_CAUSE);
	else if (error == EXDEV || error == EBUSY)
		outcome_stop(name, cause_of(CAUSE_MOUNT_POINT));
	else
		outcome_stop(name, cause_with(install->names->arena, CAUSE_CANNOT_REPLACE, strerror(error)));
	/* If the file has kept its local owner, that owner is recorded, so that the next round publishes it instead of
	 * treating it as a new edit. Numeric IDs cannot be published, so in that case nothing is recorded. */
	struct owner installed = {.text = name->saved.staged.new.owner};
	if (error == 0 && !owner_parse_ids(&installed))
		name->at[SIDE_LOCAL].owner = installed.text;
}

/* A failure, as for an owner's quota, is ignored, because it must not block a revocation. */
static void install_set_attributes(const char *directory, uid_t uid, gid_t gid, mode_t mode)
{
	AUTO_FD int fd = open(directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	int status = fd < 0 ? -1 : fchown(fd, uid, gid) | fchmod(fd, mode & ALLPERMS);
	(void)status;
}

/* `cp -a` copies the mode and owner of a saved directory onto its original, and sync would publish that. So each saved
 * directory looks like its original, and `kept` itself like "/". The directory above `kept` keeps them all private. */
static bool install_mirror_parents(const char *kept, const char *path, const char *spares)
{
	AUTO_ARENA struct arena arena = {0};
	if (!install_make_parents(kept, NULL, spares))
		return false;
	for (const char *slash = path; slash != NULL; slash = strchr(slash + 1, '/')) {
		const char *original = arena_format(&arena, "%.*s", (int)(slash - path), path);
		const char *copy = arena_format(&arena, "%s%s", kept, original);
		struct stat facts;
		if (lstat(copy, &facts) == 0 && S_ISDIR(facts.st_mode))
			continue;
		if (!spare_make_directory(spares, AT_FDCWD, copy))
			return false;
		if (lstat(slash != path ? original : "/", &facts) == 0 && S_ISDIR(facts.st_mode))
			install_set_attributes(copy, facts.st_uid, facts.st_gid, facts.st_mode);
	}
	return true;
}

bool install_keep(const char **kept, const char *file, const char *path, const char *spares, struct arena *arena)
{
	AUTO_ARENA struct arena scratch = {0};
	if (*kept == NULL) {
		synced_ignore_private();
		*kept = arena_format(arena, SYNCED_KEPT "/%s", calendar_rfc3339(clock_wall_ns(), 9).text);
	}
	char *copy = arena_format(&scratch, "%s%s", *kept, path);
	return install_mirror_parents(*kept, path, spares) && link(file, copy) == 0 && disk_sync(dirname(copy));
}

static bool install_copy(const struct disk_file *file, const char *copy)
{
	const Etcfs__Control__ApplyFile made = {.mode = file->stat.st_mode,
	                                        .value = proto_data(file->content),
	                                        .uid = file->stat.st_uid,
	                                        .gid = file->stat.st_gid,
	                                        .accessed_ns = disk_ns(file->stat.st_atim),
	                                        .modified_ns = disk_ns(file->stat.st_mtim)};
	const char *leaf = strrchr(copy, '/') + 1;
	AUTO_FD int directory = disk_open_parent(copy);
	return directory >= 0 && writer_file_make(directory, leaf, &made) &&
	       writer_file_attributes(directory, leaf, &made) && (S_ISLNK(made.mode) || disk_sync(copy));
}

static void place_note_open_copy(struct place *place, const struct disk_file *file, const char *kept)
{
	struct saved *saved = &place->name->saved;
	struct arena *arena = place->install->names->arena;
	if (!file->is_busy)
		return;
	saved->open_copies = arena_more(arena, saved->open_copies, saved->open_copy_count, sizeof *saved->open_copies);
	saved->open_copies[saved->open_copy_count++] =
	    (struct open_copy){arena_format(arena, "%s%s", kept, place->path), earlier_fingerprint(&file->version)};
}

/* Saves the file in the slot. From another filesystem, it is copied. But a program that still has the file open would
 * write to the original, and a copy would lack an ACL. Such a file stays on its filesystem, behind a symbolic link. */
static bool place_keep_file(struct place *place)
{
	struct install *install = place->install;
	const char *slot = install_slot(install, place->name, place->arena);
	struct disk_file file;
	bool is_read = disk_read(place->slots, place->slot, install->owners, place->arena, &file) == 0;
	if (install_keep(&install->kept, slot, place->path, install->spares, install->names->arena)) {
		place_note_open_copy(place, &file, install->kept);
		return true;
	}
	if (errno != EXDEV || !install->location->is_apart)
		return false;
	char *copy = arena_format(place->arena, "%s%s", install->kept, place->path);
	if (is_read && !file.is_busy && file.refusal == CAUSE_NONE)
		return install_copy(&file, copy) && disk_sync(dirname(copy));
	const char *kept = arena_format(place->arena, "%s%s", install_hidden(install, "kept", place->arena),
	                                strrchr(install->kept, '/'));
	place_note_open_copy(place, &file, kept);
	return install_keep(&kept, slot, place->path, install->spares, place->arena) &&
	       symlink(arena_format(place->arena, "%s%s", kept, place->path), copy) == 0 && disk_sync(dirname(copy));
}

/* The same installation may have changed or removed directories above the file. They are saved as they were before. */
static bool place_keep(struct place *place)
{
	struct install *install = place->install;
	if (!place_keep_file(place))
		return false;
	const char *top = arena_format(place->arena, "%s%s", install->kept, install->synced->path);
	for (const struct name *above = place->name->parent; above != NULL; above = above->parent) {
		const struct version *old = &above->saved.staged.old;
		if (!name_is_staged(above) || !S_ISDIR(old->mode))
			continue;
		struct owner ids = {.text = old->owner};
		const struct owner *owner = owner_parse_ids(&ids) ? &ids : owners_find(install->owners, old->owner);
		owner = owner ?: &ids; /* root, if the account has just been deleted */
		install_set_attributes(name_path(above, top, place->arena), owner->uid, owner->gid, old->mode);
	}
	return true;
}

void install_note_kept(struct name *name, const char *copy, uint64_t fingerprint, struct arena *arena)
{
	const char *more = name->saved.kept.text != NULL ? INSTALL_MORE_KEPT : "";
	name->saved.kept.is_reverted = false;
	name->saved.kept.fingerprint = name->saved.kept.text == NULL ? fingerprint : 0;
	name->saved.kept.text =
	    copy != NULL
	        ? arena_format(arena, "the cluster's version replaced a local change, which is saved in %s%s", copy,
	                       more)
	        : arena_format(arena, "it was deleted here, but a change from another machine brought it back%s", more);
}

/* A program that keeps writing is logged only once. */
static void install_note_late_save(struct name *name, const char *copy, struct arena *arena)
{
	const char *before = name->saved.kept.text;
	const char *text = arena_format(
	    arena, "it was saved after sync had replaced it, so that edit is not in effect; it is in %s", copy);
	if (before != NULL && strncmp(before, text, strlen(text)) == 0)
		return;
	name->facts.has_late_save = true;
	name->saved.kept.is_reverted = false;
	name->saved.kept.fingerprint = 0;
	name->saved.kept.text = arena_format(arena, "%s%s", text, before != NULL ? INSTALL_MORE_KEPT : "");
}

void install_look_at_copies(struct name *name, struct owners *owners, struct arena *arena)
{
	struct saved *saved = &name->saved;
	size_t open_count = 0;
	for (size_t at = 0; at < saved->open_copy_count; at++) {
		AUTO_ARENA struct arena scratch = {0};
		struct open_copy copy = saved->open_copies[at];
		struct disk_file file;
		bool is_read = disk_read_path(copy.path, owners, &scratch, &file) == 0;
		if (is_read && file.version.mode != 0 && earlier_fingerprint(&file.version) != copy.fingerprint) {
			copy.fingerprint = earlier_fingerprint(&file.version);
			install_note_late_save(name, copy.path, arena);
		}
		if (!is_read || file.is_busy)
			saved->open_copies[open_count++] = copy;
	}
	saved->open_copy_count = open_count;
}

/* Keeps the file that a forced step has replaced, unless it is the expected one. If a tool has made the same change on
 * all machines, the file equals the new version, and nothing is lost either. */
static bool install_sweep_forced(struct place *place)
{
	struct name *name = place->name;
	struct install *install = place->install;
	struct arena *arena = install->names->arena;
	struct disk_file file;
	bool is_known =
	    disk_read(place->slots, place->slot, install->owners, place->arena, &file) == 0 && !file.is_busy;
	if (is_known && (version_equal(&file.version, &name->saved.staged.new) ||
	                 (!name->saved.staged.keeps_old && version_equal(&file.version, &name->saved.staged.old))))
		return true;
	bool exists = !is_known || file.version.mode != 0;
	if (exists && !place_keep(place))
		return false;
	install_note_kept(name, exists ? arena_format(place->arena, "%s%s", install->kept, place->path) : NULL,
	                  is_known ? earlier_fingerprint(&file.version) : 0, arena);
	return true;
}

/* A command says where it has saved the replaced files. If it has failed or died halfway, a later round completes its
 * steps, and has to report the files that it replaces. */
static bool install_is_unannounced(const struct name *name)
{
	return !name->decision.is_chosen && !name->saved.is_unsynced && !name->saved.is_accepted;
}

static bool install_sweep_expected(struct place *place)
{
	struct name *name = place->name;
	uint64_t inode = name_is_directory(name) ? 0 : place_slot_inode(place);
	bool is_staged = inode == name->saved.staged.inode;
	bool is_displaced = inode != 0 && !place_has(place, place->slots, place->slot,
	                                             is_staged ? &name->saved.staged.new : &name->saved.staged.old);
	if (is_displaced)
		outcome_displaced(name);
	else if (inode == 0 || is_staged || !name->saved.staged.keeps_old)
		return true;
	if (!place_keep(place))
		return false;
	if (!is_displaced && install_is_unannounced(name))
		install_note_kept(name, arena_format(place->arena, "%s%s", place->install->kept, place->path),
		                  earlier_fingerprint(&name->saved.staged.old), place->install->names->arena);
	return true;
}

/* A program may have opened the file just before the exchange. So the slot is read once more, as late as possible.
 * False: it has a version that must be kept, but cannot be moved to SYNCED_KEPT. The slot may be its only copy, so it
 * stays, and the whole path is held until a later round has saved it. */
static bool install_sweep(struct install *install, struct name *name, int slots)
{
	AUTO_ARENA struct arena arena = {0};
	struct place place = place_of(install, name, slots, &arena);
	bool is_safe = name->saved.staged.is_forced ? install_sweep_forced(&place) : install_sweep_expected(&place);
	if (!is_safe)
		outcome_stop(name, cause_with(install->names->arena, CAUSE_CANNOT_KEEP, strerror(errno)));
	return is_safe;
}

/* The names are sorted, so most directories are synced once. */
static void install_sync_directories(const struct install *install)
{
	AUTO_ARENA struct arena arena = {0};
	const struct name *synced = NULL;
	FOR_EACH_NAME(name, install->names) {
		if (name->saved.staged.slot == 0 || (name->parent != NULL && name->parent == synced))
			continue;
		synced = name->parent;
		disk_sync(dirname(arena_format(&arena, "%s", name_path(name, install->synced->path, &arena))));
	}
}

/* If the directory of the slots is gone, nothing shows how far the installation had come, so it is abandoned. */
void install_finish(struct install *install)
{
	AUTO_ARENA struct arena arena = {0};
	AUTO_FD int slots = open(install_slots(install, &arena), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	installations_note();
	for (enum turn turn = 0; turn < TURNS && slots >= 0; turn++) {
		for (size_t at = 0; at < install->names->count; at++) {
			struct name *name = names_in_turn(install->names, turn, at);
			if (name_is_staged(name) && !name->decision.is_done &&
			    name_turn(install->names, name, SIDE_CLUSTER) == turn)
				install_one(install, name, slots);
		}
	}
	installations_note();
	install_sync_directories(install);
	for (size_t at = install->names->count; at-- > 0;) { /* place_keep() needs the steps of the directories */
		struct name *name = install->names->all[at];
		if (name_is_staged(name) && (slots < 0 || install_sweep(install, name, slots)))
			memset(&name->saved.staged, 0, sizeof name->saved.staged);
	}
}
