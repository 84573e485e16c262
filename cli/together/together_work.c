/* SPDX-License-Identifier: Apache-2.0 */
/* A tmpfs never uses an inode number again. So the number tells whether a file was changed, moved or replaced. */
#include "cli/together/together_work.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/proto.h"
#include "cli/local/local.h"
#include "cli/local/writer.h"

enum { WORK_TICK_MS = 50 /* the kernel gives files the time of its last tick, which is less old */ };

/* ---- names ---- */

/* The top is called "/", and comes before all other names. */
static struct bytes name_order(struct bytes name)
{
	return bytes_equal(name, BYTES_LITERAL("/")) ? BYTES_NONE : name;
}

static struct bytes name_parent(struct bytes name)
{
	for (name.size--; name.size != 0 && name.data[name.size - 1] != '/';)
		name.size--;
	return name;
}

static int work_order_original(const void *name, const void *original)
{
	return bytes_compare(name_order(*(const struct bytes *)name),
	                     name_order(proto_bytes(((const struct work_original *)original)->file.real->name)));
}

static int work_order_name(const void *name, const void *element)
{
	return bytes_compare(*(const struct bytes *)name,
	                     name_order((*(const struct work_name *const *)element)->walked.name));
}

static struct work_original *work_find(const struct work *work, struct bytes name)
{
	return bsearch(&name, work->originals, work->original_count, sizeof *work->originals, work_order_original);
}

/* A directory with an empty name is not walked: the one above it stands for it. */
static const struct work_name *work_parent(const struct work *work, struct bytes name)
{
	struct work_name **found = NULL;
	while (found == NULL) {
		name = name_parent(name);
		found = bsearch(&name, work->names, work->name_count, sizeof *work->names, work_order_name);
	}
	return *found;
}

static const char *work_path(const struct work *work, const struct walk_file *file)
{
	return arena_format(work->arena, ".%s", file->path + strlen(work->copy));
}

static enum cli_exit work_refuse(const struct work *work, const char *path, const char *why)
{
	return command_fail(EXIT_FAILED, "%s%s %s", work->directory, path + 1, why);
}

static enum cli_exit work_attributes(struct work *work, const struct walk_file *file, Etcfs__Control__ApplyFile *shown)
{
	etcfs__control__apply_file__init(shown);
	shown->name = proto_data(arena_dup(work->arena, file->name));
	shown->mode = file->stat.st_mode;
	return local_archive(file, -1, work->arena, shown);
}

/* ---- before the command ---- */

void work_add(struct work *work, const Etcfs__Control__ApplyFile *real)
{
	work->originals = arena_more(work->arena, work->originals, work->original_count, sizeof *work->originals);
	work->originals[work->original_count++] = (struct work_original){.file.real = real};
}

static enum cli_exit work_note(void *argument, const struct walk_file *file)
{
	struct work *work = argument;
	struct work_original *original = work_find(work, file->name);
	Etcfs__Control__ApplyFile *shown = arena_take(work->arena, sizeof *shown);
	if (original == NULL)
		return command_fail(EXIT_FAILED,
		                    "cannot copy %s in %s; choose a directory that does not contain that file",
		                    work_path(work, file), work->directory);
	original->file.shown = shown;
	original->path = work_path(work, file);
	original->inode = file->stat.st_ino;
	return work_attributes(work, file, shown);
}

/* Any user can put a key that does not fit. The directory above it has to stay, or the key would be removed with it. */
static void work_note_missing(struct work *work)
{
	const struct work_original *first = NULL;
	for (size_t at = 0; at < work->original_count; at++) {
		if (work->originals[at].inode != 0)
			continue;
		struct work_original *parent =
		    work_find(work, name_parent(proto_bytes(work->originals[at].file.real->name)));
		if (parent == NULL || parent->inode == 0)
			continue;
		parent->lacks_names = true;
		first = first != NULL ? first : parent;
	}
	if (first != NULL)
		command_fail(EXIT_FAILED,
		             "warning: some paths in %s%s are too long or too deeply nested; they will be hidden from "
		             "the command and left unchanged",
		             work->directory, first->path + 1);
}

enum cli_exit work_write(struct work *work)
{
	struct writer *writer = NULL;
	enum cli_exit status = writer_open(work->copy, &(struct writer_options){0}, &writer);
	for (size_t at = 0; at < work->original_count && status == EXIT_OK; at++) {
		const Etcfs__Control__ApplyFile file =
		    owner_show(&work->owner, work->originals[at].file.real, work->arena);
		if (walk_reaches(work->copy, proto_bytes(file.name)))
			status = writer_add(writer, &file);
	}
	if (status == EXIT_OK)
		status = writer_finish(writer);
	writer_free(writer);
	work->begun_ns = clock_wall_ns() - WORK_TICK_MS * (int64_t)CLOCK_NS_PER_MS;
	if (status == EXIT_OK)
		status = walk_files(work->copy, work_note, work);
	if (status == EXIT_OK)
		work_note_missing(work);
	return status;
}

/* ---- after the command ---- */

enum cli_exit work_read(const struct work_name *name, struct arena *arena, ProtobufCBinaryData *ret_value)
{
	Etcfs__Control__ApplyFile *file;
	*ret_value = proto_data(BYTES_NONE);
	if (!S_ISREG(name->shown.mode) && !S_ISLNK(name->shown.mode))
		return EXIT_OK;
	enum cli_exit status = local_read_file(&name->walked, LOCAL_PLAIN, SIZE_MAX / 2, arena, &file);
	if (status == EXIT_OK)
		*ret_value = file->value;
	return status;
}

struct comparison {
	struct work *work;
	struct map origins; /* by inode: struct work_original */
	struct map firsts;  /* by inode: the struct work_name that its other names link to */
};

static bool work_is_in_place(const struct work_name *name)
{
	return name->before != NULL && name->before->inode == name->walked.stat.st_ino;
}

static enum cli_exit work_visit(void *argument, const struct walk_file *file)
{
	struct comparison *comparison = argument;
	struct work *work = comparison->work;
	if (!walk_reaches(work->copy, file->name))
		return work_refuse(
		    work, work_path(work, file),
		    "is too long or too deeply nested for 'etcfs together'; create it directly on the mount");
	struct work_name *name = arena_zero(work->arena, 1, sizeof *name);
	enum cli_exit status = work_attributes(work, file, &name->shown);
	name->walked = *file;
	name->walked.path = arena_format(work->arena, "%s", file->path);
	name->walked.directory = AT_FDCWD; /* the copy is read-only by now */
	name->walked.leaf = name->walked.path;
	name->walked.name = proto_bytes(name->shown.name);
	name->path = work_path(work, file);
	name->before = work_find(work, file->name);
	name->origin = work_is_in_place(name) ? name->before : map_find(&comparison->origins, file->stat.st_ino);
	name->wanted = name->shown;
	name->wanted.in_place = work_is_in_place(name);
	if (name->origin != NULL)
		owner_restore(&work->owner, &name->origin->file, work->arena, &name->wanted);
	else
		owner_inherit(&work->owner, &work_parent(work, file->name)->wanted,
		              name->before != NULL ? &name->before->file : NULL, work->arena, &name->wanted);
	const struct work_name *first = map_find(&comparison->firsts, file->stat.st_ino);
	if (first == NULL || (!work_is_in_place(first) && work_is_in_place(name)))
		map_set(&comparison->firsts, file->stat.st_ino, name);
	work->names = arena_more(work->arena, work->names, work->name_count, sizeof name);
	work->names[work->name_count++] = name;
	return status;
}

/* The time of a directory follows its files in the cluster, too. It counts only if the command has set it. */
static bool work_sets_time(const struct work *work, const struct work_name *name)
{
	const Etcfs__Control__ApplyFile *now = &name->shown, *before = name->before->file.shown;
	if (now->modified_ns == before->modified_ns)
		return false;
	return !S_ISDIR(now->mode) || now->modified_ns < work->begun_ns || now->modified_ns > clock_wall_ns() ||
	       (work_is_in_place(name) && now->accessed_ns != before->accessed_ns);
}

/* A new file that equals the one it replaces is no change, unless one of them has other names. */
static bool work_differs_outside(const struct work *work, const struct work_name *name)
{
	if (name->before == NULL || work_sets_time(work, name))
		return true;
	const struct owner_file *before = &name->before->file;
	if (work_is_in_place(name))
		return !owner_same_attributes(&name->shown, before->shown);
	return !owner_same_attributes(&name->wanted, before->real) ||
	       (!S_ISDIR(name->shown.mode) && (name->walked.stat.st_nlink > 1 || before->real->id[0] != '\0'));
}

static enum cli_exit work_judge(const struct work *work, struct work_name *name)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	ProtobufCBinaryData value;
	name->is_changed = work_differs_outside(work, name);
	if (name->is_changed || S_ISDIR(name->shown.mode))
		return EXIT_OK;
	struct bytes before = proto_bytes(name->before->file.real->value);
	name->is_changed = (size_t)name->walked.stat.st_size != before.size;
	if (name->is_changed)
		return EXIT_OK;
	enum cli_exit status = work_read(name, &arena, &value);
	name->is_changed = !bytes_equal(proto_bytes(value), before);
	return status;
}

static enum cli_exit work_compare_name(const struct comparison *comparison, struct work_name *name)
{
	const struct work_name *first = map_find(&comparison->firsts, name->walked.stat.st_ino);
	enum cli_exit status = EXIT_OK;
	if (first == name) {
		status = work_judge(comparison->work, name);
	} else if (!work_is_in_place(name)) {
		name->is_changed = true;
		name->wanted.link_to = first->shown.name;
	}
	if (name->before != NULL) {
		name->before->has_name = true;
		name->before->is_in_place = work_is_in_place(name);
		name->before->is_replaced =
		    first == name && name->is_changed && !work_is_in_place(name) && !S_ISDIR(name->shown.mode);
		name->before->is_touched |= name->is_changed || !work_is_in_place(name);
	}
	if (name->origin != NULL && !work_is_in_place(name))
		name->origin->is_touched = true;
	return status;
}

enum cli_exit work_compare(struct work *work)
{
	struct comparison comparison = {.work = work};
	for (size_t at = 0; at < work->original_count; at++)
		if (work->originals[at].inode != 0)
			map_set(&comparison.origins, work->originals[at].inode, &work->originals[at]);
	work->is_whole = walk_files(work->copy, work_visit, &comparison) == EXIT_OK;
	for (size_t at = 0; at < work->name_count; at++)
		work->is_whole = work_compare_name(&comparison, work->names[at]) == EXIT_OK && work->is_whole;
	map_fini(&comparison.origins);
	map_fini(&comparison.firsts);
	return work->is_whole ? EXIT_OK : EXIT_FAILED;
}

bool work_is_removed(const struct work *work, const struct work_original *original)
{
	if (!work->is_whole || original->has_name || original->inode == 0)
		return false;
	const struct work_original *parent = work_find(work, name_parent(proto_bytes(original->file.real->name)));
	return parent == NULL || parent->has_name;
}

const struct work_original *work_find_lost(const struct work *work)
{
	for (size_t at = 0; at < work->original_count; at++) {
		const struct work_original *original = &work->originals[at];
		if (owner_conceals(&work->owner, original->file.real) && (!original->has_name || original->is_touched))
			return original;
		if (original->lacks_names && !original->is_in_place)
			return original;
	}
	return NULL;
}

/* cp -a, tar and mv leave out attributes in silence. Programs that copy attributes copy the time, too. */
const struct work_name *work_find_stripped(const struct work *work)
{
	for (size_t at = 0; at < work->name_count && work->owner.lacks_user_xattrs; at++) {
		const struct work_name *name = work->names[at];
		int64_t time_ns = name->shown.modified_ns;
		if ((S_ISREG(name->shown.mode) || S_ISDIR(name->shown.mode)) && time_ns < work->begun_ns &&
		    (name->origin == NULL || time_ns != name->origin->file.shown->modified_ns))
			return name;
	}
	return NULL;
}

/* ---- the request ---- */

/* The node lets a user move the files of others, but neither their directories nor a second name. */
static enum cli_exit work_check(const struct work *work, const struct work_name *name)
{
	struct bytes own = name->walked.name;
	bool is_of_other = work->owner.is_alone && work->owner.uid != 0 && name->origin != NULL &&
	                   name->origin->file.real->uid != work->owner.uid;
	if (is_of_other && !work_is_in_place(name) && (S_ISDIR(name->shown.mode) || name->wanted.link_to.len != 0))
		return work_refuse(
		    work, name->origin->path,
		    "is owned by another user; to move or link it, run as root, or do it directly on the mount");
	if (name->before == NULL &&
	    (bytes_equal(own, BYTES_LITERAL(".etcfs")) || bytes_equal(own, BYTES_LITERAL(".etcfs/"))))
		return work_refuse(work, name->path, "is a reserved name on the mount");
	return EXIT_OK;
}

/* In the cluster, a directory stays if its name is used again, and so does a file that an equal one replaces. */
static bool work_has_moved(const struct work_name *name)
{
	return name->origin != NULL && !work_is_in_place(name) && name->wanted.link_to.len == 0 &&
	       (!name->origin->has_name || name->origin->is_replaced);
}

static enum cli_exit work_request_name(const struct work *work, struct work_name *name, size_t *bytes,
                                       Etcfs__Control__AmendRequest *request)
{
	bool has_value = name->wanted.link_to.len == 0 && !S_ISDIR(name->wanted.mode);
	enum cli_exit status = work_check(work, name);
	if (work_has_moved(name))
		name->wanted.moved_from = name->origin->file.real->name;
	*bytes += local_size(&name->wanted) + (has_value ? (size_t)name->walked.stat.st_size : 0);
	if (status == EXIT_OK && *bytes > CONTROL_FRAME_BYTES_MAX - (1 << 20))
		return work_refuse(work, name->path,
		                   arena_format(work->arena,
		                                "would make the change exceed the limit of %d MiB per revision",
		                                LIMIT_VALUE_BYTES >> 20));
	if (status == EXIT_OK && has_value)
		status = work_read(name, work->arena, &name->wanted.value);
	request->files = arena_more(work->arena, request->files, request->n_files, sizeof *request->files);
	request->files[request->n_files++] = &name->wanted;
	return status;
}

/* Lists the directories that the command has replaced with different ones. All lists are sorted by name, so the first
 * entry that does not come before a directory tells whether anything in it has changed. */
static void work_request_swaps(const struct work *work, Etcfs__Control__AmendRequest *request)
{
	size_t file = 0, removed = 0;
	for (size_t at = 0; at < work->name_count; at++) {
		const struct work_name *directory = work->names[at];
		struct bytes name = directory->walked.name;
		if (!S_ISDIR(directory->shown.mode) || directory->before == NULL || work_is_in_place(directory))
			continue;
		while (file < request->n_files &&
		       bytes_compare(name_order(proto_bytes(request->files[file]->name)), name) < 0)
			file++;
		while (removed < request->n_removed && bytes_compare(proto_bytes(request->removed[removed]), name) < 0)
			removed++;
		bool differs =
		    (file < request->n_files && bytes_have_prefix(proto_bytes(request->files[file]->name), name)) ||
		    (removed < request->n_removed && bytes_have_prefix(proto_bytes(request->removed[removed]), name));
		if (!differs)
			continue;
		request->swapped =
		    arena_more(work->arena, request->swapped, request->n_swapped, sizeof *request->swapped);
		request->swapped[request->n_swapped++] = directory->shown.name;
	}
}

enum cli_exit work_request(const struct work *work, Etcfs__Control__AmendRequest *request)
{
	const struct work_original *lost = work_find_lost(work);
	enum cli_exit status = EXIT_OK;
	size_t bytes = 0;
	if (lost != NULL && lost->lacks_names)
		return work_refuse(
		    work, lost->path,
		    "contains files that are hidden from the command; move or delete it directly on the mount");
	if (lost != NULL)
		return work_refuse(work, lost->path,
		                   "is not readable by you, so 'etcfs together' cannot change, move or delete it; do "
		                   "that directly on the mount");
	for (size_t at = 0; at < work->name_count && status == EXIT_OK; at++)
		if (work->names[at]->is_changed)
			status = work_request_name(work, work->names[at], &bytes, request);
	for (size_t at = 0; at < work->original_count; at++) {
		if (!work_is_removed(work, &work->originals[at]))
			continue;
		request->removed =
		    arena_more(work->arena, request->removed, request->n_removed, sizeof *request->removed);
		request->removed[request->n_removed++] = work->originals[at].file.real->name;
	}
	work_request_swaps(work, request);
	return status;
}
