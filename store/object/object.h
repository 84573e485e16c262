/* SPDX-License-Identifier: Apache-2.0 */
/* Objects and dentries, as read from a view. An object is the file or directory at a key. A dentry is a name in a
 * directory, with the object that has this name. Both are plain data, read once, and the input of plans. */
#pragma once

#include <stdbool.h>
#include <sys/stat.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/err.h"
#include "base/filename.h"
#include "store/kv.h"
#include "store/object/attr.h"
#include "store/object/verdict.h"

struct object {
	struct bytes key; /* the key of a directory ends in '/' */
	bool is_directory;
	bool is_root;            /* of the mount, or object_keys(); it exists even if nothing is stored */
	bool has_record;         /* for a directory: it has a marker */
	struct kv_record record; /* the file, or the directory's marker; without a large value: see object_content() */
	struct kv_directory directory;
	struct kv_names names; /* of a file that has or had several names (hard links) */
};

/* Memory: the arena. The cost does not depend on the size of the file. ERR_NOT_FOUND, ERR_IO. */
enum err object_read(struct kv_view *view, struct bytes key, struct arena *arena, struct object *ret_object);
/* The last step of object_read(), for an object whose record was read in another way. */
enum err object_read_names(struct kv_view *view, struct arena *arena, struct object *object);
/* The whole value, from the object's view. GO, UNREADABLE. */
[[nodiscard]] enum verdict object_content(struct kv_view *view, const struct object *object, struct arena *arena,
                                          struct bytes *ret_content);
uint64_t object_id(const struct object *object);
/* If `k` is a value and a directory at once, the value has the name ".etcfs:vk" (base/filename.h). A program may create
 * the value under this name while there is no directory `k`. Then the transaction also creates the directory's marker,
 * without attributes, so that the value keeps the name. The directory is hidden until somebody creates it or puts
 * something into it. Its marker is deleted with the value. */
bool object_is_hidden(struct kv_view *view, const struct object *directory);
/* True: the directory with this marker is hidden while it is empty. `value` is the record beside it. */
bool object_marker_keeps_name(const struct kv_record *marker, const struct kv_record *value);
struct bytes object_key_in(struct bytes parent_key, struct bytes segment, bool is_directory, struct arena *arena);
/* The key with one more byte: the next possible key, and for a directory the first possible key below it. */
struct bytes object_key_after(struct bytes key, struct arena *arena);
static inline bool object_key_is_directory(struct bytes key)
{
	return key.size != 0 && key.data[key.size - 1] == '/';
}
/* Records of etcfs itself, such as locks. They are no files. */
static inline bool object_key_is_own(struct bytes key)
{
	return bytes_have_prefix(key, BYTES_LITERAL("\0etcfs."));
}
/* The directory of the keys that do not begin with '/'. Its own key is empty. The store has no row for it, so it is
 * always root's with mode 0700, and shows the time that the caller gives. */
struct object object_keys(int64_t time_ns);
/* False: a child of the store with this segment is no file. In object_keys(), these are "/" and our own records. */
bool object_shows(const struct object *directory, struct bytes segment);
enum err object_attr(const struct object *object, struct attr *ret_attr);
/* ERR_CORRUPT, ERR_FORMAT_NEWER. */
enum err object_stat(const struct object *object, struct stat *ret_stat);
/* The results of getxattr(2) and listxattr(2): GO, NO_ATTRIBUTE, UNREADABLE. */
[[nodiscard]] enum verdict object_xattr(const struct object *object, const char *name, struct arena *arena,
                                        struct bytes *ret_value);
[[nodiscard]] enum verdict object_xattr_names(const struct object *object, uint32_t uid, struct arena *arena,
                                              struct bytes *ret_names);

enum dentry_kind { DENTRY_NEGATIVE, DENTRY_FILE, DENTRY_DIRECTORY };

struct dentry {
	struct bytes parent_key;
	uint64_t parent_id; /* 0: the root, which always exists */
	bool parent_has_marker;
	struct bytes segment;
	struct bytes file_key, directory_key; /* the keys for the segment */
	/* the kinds of objects that can have this name: both, except for escaped names */
	bool takes_file, takes_directory;
	enum dentry_kind kind;
	struct object object; /* unless kind is NEGATIVE */

	bool is_value;           /* the name is that of a value with a directory beside it */
	bool has_directory;      /* there is a directory at directory_key, even if this name does not show it */
	struct object directory; /* if there is one */
	bool is_kept;            /* that directory is hidden: see object_is_hidden() */
};

/* Finds the object with this name in the directory. VERDICT_GO, or the reason why there can be no such name. */
[[nodiscard]] enum verdict dentry_of(struct kv_view *view, const struct object *parent,
                                     const struct filename_meaning *meaning, struct arena *arena,
                                     struct dentry *ret_dentry);
/* The same for the name as text. */
[[nodiscard]] enum verdict dentry_read(struct kv_view *view, const struct object *parent, const char *name,
                                       struct arena *arena, struct dentry *ret_dentry);
