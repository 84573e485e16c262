/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/stage/doubt.h"

#include "store/object/note.h"

/* The same mount also makes other changes of the file, for example when it renames the directory. */
static bool note_is_commit(const struct note *note, enum doubt_of of)
{
	switch (note->kind) {
	case NOTE_CREATE:
	case NOTE_CREATE_WRITING:
	case NOTE_WRITE:
	case NOTE_WRITING:
	case NOTE_APPEND:
		return of == DOUBT_OF_CONTENT;
	case NOTE_ATTR:
		return of == DOUBT_OF_ATTRIBUTES;
	case NOTE_ATTR_WRITING:
	case NOTE_TRUNCATE_WRITING:
	case NOTE_TRUNCATE:
	case NOTE_UNLINK:
	case NOTE_MKDIR:
	case NOTE_RMDIR:
	case NOTE_RENAME:
	case NOTE_EXCHANGE:
	case NOTE_SYMLINK:
	case NOTE_MKNOD:
	case NOTE_CREATE_OPEN:
	case NOTE_LINK:
		break;
	}
	return false;
}

static bool doubt_has_mount(const struct doubt *doubt, const struct note *note)
{
	return (note->mount == doubt->mount && note->op >= doubt->op) ||
	       (doubt->mount_now != 0 && note->mount == doubt->mount_now);
}

static bool doubt_is_of(const struct doubt *doubt, enum doubt_of of, struct kv_changes *changes,
                        const struct kv_change *change, uint64_t object)
{
	struct note note;
	struct kv_event event;
	bool is_ours = change->note.size != 0 && note_decode(change->note, &note) == ERR_OK &&
	               doubt_has_mount(doubt, &note) && note_is_commit(&note, of);
	while (is_ours && kv_changes_event(changes, &event) == ERR_OK)
		if (event.record.id == object)
			return true;
	return false;
}

enum err doubt_look(const struct doubt *doubt, enum doubt_of of, struct kv_view *view, const struct kv_record *record)
{
	struct kv_change change;
	if (record->mod_revision <= doubt->revision)
		return ERR_NOT_FOUND;
	struct kv_changes *changes = kv_changes_open(view);
	enum err err = kv_changes_from(changes, doubt->revision + 1, &change);
	while (err == ERR_OK && !doubt_is_of(doubt, of, changes, &change, record->id))
		err = kv_changes_from(changes, change.revision + 1, &change);
	kv_changes_close(changes);
	return err;
}
