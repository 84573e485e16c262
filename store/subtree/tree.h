/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Changes many files in one transaction: restores a subtree to an older revision, or makes it equal to a directory on
 * somebody's disk. The plans are pure functions of a view and a request, like store/object/plan.h for single operations
 * of the kernel.
 *
 * The name of a subtree is its path as a key, without a '/' at the end: "/a" is the file /a, or the directory with
 * everything below it, or both.
 *
 * A file with other names (hard links) becomes a file of its own when it is written: each name gets its content
 * separately, and names outside the subtree do not change.
 *
 * Guards: files that the plan writes or deletes must still be as the view showed them. A new name must still be free,
 * and its directory must be the same one, or still be missing. In a directory that is deleted, nothing may have been
 * added or changed. A change of another file below the path does no harm, because it could as well have come later.
 */
#pragma once

#include "base/idmap.h"
#include "base/limits.h"
#include "store/kv.h"
#include "store/object/attr.h"

enum {
	TREE_OPS_MAX = KV_TXN_OPS_MAX - 8, /* also for compares; the rest is left for the parent of the path */
	/* For the data of a transaction, and so for its log entry: at least one file of the maximal size. */
	TREE_BYTES_MAX = LIMIT_VALUE_BYTES + LIMIT_ATTR_BYTES + 2 * LIMIT_KEY_BYTES,
	TREE_KEYS_MAX = 200000, /* below a path, at each of the two revisions: they are kept in memory */
};

/* Why a value is gone (kv_record.is_gone), for people. */
#define TREE_TOO_OLD                                                                                                   \
	"it was erased, or is from an etcd client or a heavy writer, which have a shorter history; try a backup"

/* Converts "4711", a time or an age (base/when.h) to a revision that can be read. ERR_INVALID, ERR_FUTURE,
 * ERR_COMPACTED (also for a time before the history begins), ERR_CORRUPT, ERR_IO. */
enum err tree_when(struct kv_view *view, const char *text, int64_t now_ns, int64_t *ret_revision);

/* Reads the records at and below a path at a revision, ordered by key: those after `after` (empty: from the first), at
 * most `max`. With max = TREE_KEYS_MAX + 1, the caller sees whether there are too many. The root does not include the
 * records of machines (base/recorded.h). */
struct tree_range {
	struct bytes path, after;
	struct bytes until; /* the last key; empty: no end */
	int64_t revision;
	size_t max;
	bool with_values; /* Only for a path whose size has a limit, because all values stay in the arena. */
	/* Called now and then; true ends the reading with ERR_CANCELED. May be NULL. */
	bool (*give_up)(void *argument);
	void *argument;
};
struct tree_records {
	struct kv_record *records;
	size_t count;
};
enum err tree_read(struct kv_view *view, const struct tree_range *range, struct arena *arena,
                   struct tree_records *ret_records);

/* The effective attr of a single record; for a directory, pass the record of its marker. ERR_CORRUPT,
 * ERR_FORMAT_NEWER. */
enum err tree_attr(const struct kv_record *record, struct attr *ret_attr);

/* The attributes that a directory had at a revision. The marker is NULL if it had none. If the directory has changed
 * since, its time is that of the marker, or time_ns. */
struct tree_past {
	struct kv_view *view;
	int64_t revision, time_ns;
};
enum err tree_directory_attr(const struct tree_past *past, struct bytes directory, const struct kv_record *marker,
                             struct attr *ret_attr);

/* The names below a path that a user could see at a revision. */
struct tree_sight {
	struct kv_view *view;
	int64_t revision;
	const struct caller *user; /* NULL: sees everything */
	struct bytes path;         /* the user must list it and the directories below it, and search those above it */
	struct bytes passed;       /* borrowed from an earlier key: a directory whose names the user sees */
};

/* *ret_directory is the first directory on the way to the key that hides it; empty: none. A directory is on the way to
 * its own key. Returns the errors of the store. */
enum err tree_find_hiding(struct tree_sight *sight, struct bytes key, struct bytes *ret_directory);
/* Only root sees the extended attribute with this name. */
bool tree_xattr_is_secret(struct bytes name);

/* Whether the key ends in '/'. */
bool tree_is_directory(struct bytes key);
/* The directory that contains the key, with its '/'. It is empty for the root. */
struct bytes tree_parent(struct bytes key);
/* The key with one more byte, in the arena. '/' gives the directory of this name, and '\0' the next possible key. */
struct bytes tree_with(struct bytes key, char last, struct arena *arena);

/* ---- plans ---- */

enum tree_change_kind { TREE_ADDED, TREE_REMOVED, TREE_CHANGED, TREE_ATTRIBUTES };

/* If a directory is deleted, one change stands for everything below it. */
struct tree_change {
	enum tree_change_kind kind;
	struct bytes key;
	/* Its resulting attributes. The mode is 0 if it is removed, or is linked to a file of an earlier part. */
	struct attr attr;
};

struct tree_plan {
	struct kv_view *view;
	struct arena *arena;
	struct bytes path;
	int64_t now_ns;                     /* the time that changed files get */
	uint64_t (*new_id)(void *argument); /* an id for an object that replaces another at its name; never 0 */
	bool (*give_up)(void *argument);    /* as in tree_range */
	/* True: tree_restore() leaves this key as it is now. May be NULL. */
	bool (*spares)(void *argument, struct bytes key);
	void *argument;
	struct kv_compare *compares;
	struct kv_op *ops;
	struct tree_change *changes;
	size_t compare_count, op_count, change_count, bytes;
	bool keeps_times; /* a different modification time is a difference, too */
	bool times_later; /* but not of directories: their files may still follow */
	/* tree_check_shown() accepts the removal of later files, and later saves that have kept a file's attributes. */
	bool overrides_saves;
	bool needs_attributes; /* tree_add_put() gives them to every new key, because sync trusts no other keys */
	bool takes_over;       /* written keys lose their lease, and are no longer open to etcd's clients */
	/* The wanted records are old versions. A file whose content they replace gets the current time, and any other
	 * file keeps its time. tree_restore() sets this itself. */
	bool goes_back;
	/* With goes_back, a present owner or ACL stays if the old one has such an id. `was_converted`: the present one
	 * is stored by name. May be NULL. */
	bool (*locks_out)(enum idmap_kind kind, uint32_t id, bool was_converted);
	size_t kept_owners;          /* The number of files for which that has happened. */
	struct bytes guarded_parent; /* the last parent that got a guard */
	bool parent_is_new;
	/* Of the directories from which new files inherit attributes, the one whose own have changed last. */
	struct bytes inherited_from;
	int64_t inherited_revision;
	size_t too_old_count; /* of a restore: files whose content is gone */
	struct bytes too_old_first;
	const char *why; /* the reason of an error, for people; NULL: the error's own text is enough */
	/* With ERR_PERMISSION: the user may not do this (a verb) with this key. */
	const char *refused_deed;
	struct bytes refused_key;
};

/* The view and the path are lent as long as the plan is used. Everything else is in the arena. Except for one key (see
 * below), a plan also needs now_ns and new_id. */
void tree_plan_init(struct tree_plan *plan, struct kv_view *view, struct bytes path, struct arena *arena);
/* Borrows from the plan. If it has no operations, there is nothing to do. */
struct kv_txn tree_plan_txn(const struct tree_plan *plan);

/* Adds the guards and the operations of a transaction without a failure branch, and borrows from them. */
void tree_plan_add(struct tree_plan *plan, const struct kv_txn *txn);

/* Restores a revision: files that were deleted since come back, and files that were added since are deleted. Keys that
 * have a lease, or had one then, are left alone. If the value of a file is gone, so are all transient keys, because
 * half of a client's old state is worse than none; ERR_COMPACTED if there are no other files. ERR_NOT_FOUND: nothing
 * was at the path, and nothing is now. ERR_CONFLICT: a file is in the way of the path. ERR_LIMIT, ERR_TOO_LARGE: more
 * than one transaction can hold. ERR_COMPACTED, ERR_FUTURE, ERR_CORRUPT, ERR_FORMAT_NEWER, ERR_IO. */
enum err tree_restore(struct tree_plan *plan, int64_t revision);

/* A file or directory that the subtree should have. Ordered by key. The key of a directory ends in '/'. */
struct tree_want {
	struct bytes key;
	uint32_t mode;      /* type and permissions: a file, a directory, a symbolic link */
	struct bytes value; /* content, or the target of a symbolic link */
	uint32_t umasked;   /* The umask has removed these permissions from `mode`, which a default ACL overrides. */
	/* All attributes except the time of the change (ctime). Then `mode` may have any type, and a different
	 * modification time is a difference. NULL: new files get the owner in tree_apply, existing ones keep theirs,
	 * and attr_mode_of_copy() limits the mode. */
	const struct attr *attr;
	/* Only without an attr: the extended attributes of the source. The file gets those of etcfs sync, if they
	 * name an owner, and no others (store/object/sync_attr.h). */
	struct bytes marks;
	/* Only with an attr: this is another name of an earlier file, which has this place, counted from 1. 0: a file
	 * of its own. */
	size_t same_as;
	struct bytes link_to;    /* the same for a file that an earlier part has written: its key */
	bool is_bare;            /* it has no attributes, as the keys of etcd's clients */
	bool is_open;            /* kv_record.is_open */
	bool is_left;            /* the key stays as it is */
	struct bytes moved_from; /* only for tree_amend(): the key that the file had, and loses */
	bool is_in_place;        /* only for tree_amend(): the object at the key changes, under all its names */
	bool has_twin;           /* a directory and a file of this name are both wanted, perhaps in another part */
};

/* One of several plans for a large tree. The wanted files of all parts are in the order of their keys. Each part begins
 * where the one before has ended. It has as many changes as one transaction can hold. */
struct tree_part {
	struct bytes after; /* `done` of the part before; empty: this is the first one */
	bool is_last;       /* nothing else is wanted after these files */
	bool is_whole;      /* ERR_LIMIT, ERR_TOO_LARGE if one transaction cannot hold all changes */
	int64_t seen;       /* not 0: keep unwanted files that were changed after this revision */
	/* Set by tree_apply(): how many of the wanted files it has handled, and the last key. */
	size_t taken;
	struct bytes done;
	bool is_full; /* other changes are left for the next part */
};

struct tree_apply {
	const struct tree_want *wants;
	size_t count;
	/* Directories above the path, as they are made if they are missing. Others get mode 0755. */
	const struct tree_want *above;
	size_t above_count;
	bool remove; /* delete what is not wanted, except keys with a lease */
	/* If there are any, `remove` deletes no other keys, and no others are read. They are sorted. tree_plan.spares
	 * must spare the rest. */
	const struct bytes *removed;
	size_t removed_count;
	bool leaves_leased;     /* do not change those either */
	bool keeps_attributes;  /* existing files and directories keep theirs, if none are wanted */
	bool existing;          /* wanted directories get only their times, and are skipped if they do not exist */
	uint32_t uid, gid;      /* for new files; existing ones keep their owner and their xattrs */
	struct tree_part *part; /* NULL: these are all files, and one transaction must hold all changes */
};
/* Makes the subtree what `whole` wants. Errors: see tree_restore(). ERR_CONFLICT also: a directory is where a file is
 * wanted, or the reverse, and may not be deleted. */
enum err tree_apply(struct tree_plan *plan, const struct tree_apply *whole);

/* Some changes below a directory. All other keys stay as they are. */
struct tree_amend {
	/* Each has an attr. Its directory exists, or is wanted. link_to: a file that stays, or a wanted one. */
	const struct tree_want *wants;
	size_t count;
	const struct bytes *removed; /* keys, ascending; that of a directory stands for everything below it */
	size_t removed_count;
	const struct bytes *swapped; /* The keys of directories that others have replaced in the copy, ascending. */
	size_t swapped_count;
	/* ERR_CONFLICT if one of these keys has changed since, or a key without a lease at or below `watched`. */
	int64_t base_revision;
	struct bytes watched;
	const struct caller *user; /* may do only what the mount allows this user; NULL: everything */
};
/* Errors: see tree_restore(). Also ERR_INVALID, ERR_PERMISSION. */
enum err tree_amend(struct tree_plan *plan, const struct tree_amend *asked);

/* Call this on a finished plan whose preview was made at `revision`. ERR_CONFLICT: the plan would overwrite or remove a
 * later change. ERR_COMPACTED: that can no longer be determined. */
enum err tree_check_shown(struct tree_plan *plan, int64_t revision);
/* The same for a key that the plan depends on, but may not change. It is lent as long as the plan is used. */
enum err tree_require_key(struct tree_plan *plan, struct bytes key, int64_t revision);
/* The same for everything in a directory, except files that have come and gone since. */
enum err tree_require_directory(struct tree_plan *plan, struct bytes directory, int64_t revision);

/* ---- one key ---- */

/* For callers that put or delete one key and mean a file or a directory. Adds guards, or returns ERR_CONFLICT with the
 * reason: other files would be hidden, or a directory would lose its owner and mode. A put also conflicts if a file and
 * a directory would get the same name, or if it would overwrite a symbolic link or a special file. ERR_INVALID: content
 * for a directory. Keys that no file can have may be put and deleted as they are. */
enum err tree_check_put(struct tree_plan *plan, struct bytes key, bool has_content);
enum err tree_check_delete(struct tree_plan *plan, struct bytes key);
/* Adds the put to a plan that tree_check_put() has guarded. A new file gets attributes only if the creator's umask or
 * its directory makes them differ from those of a key without any. The mode in `creator` is ignored. */
enum err tree_add_put(struct tree_plan *plan, struct kv_put put, struct attr_new creator);
