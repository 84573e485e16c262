/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/sync/notes.h"

#include <string.h>

#include "base/check.h"

enum { NOTES_MAX = 4096 };

struct note notes[NOTES_MAX];
size_t note_count;
bool was_restored;
static struct seen seens[MACHINES_MAX];

void checker_reset(void)
{
	note_count = 0;
	memset(seens, 0, machine_count * sizeof *seens);
	excuses_reset();
	was_restored = false;
}

struct seen *seen_of(const struct machine *machine)
{
	return &seens[machine - machines];
}

struct note *note_add(enum note_kind kind, const struct machine *machine, struct file file, const char *text)
{
	check(note_count < NOTES_MAX);
	notes[note_count] =
	    (struct note){.kind = kind, .machine = machine, .file = file, .text = text, .is_open = true};
	return &notes[note_count++];
}

bool note_is(const struct note *note, enum note_kind kind, const struct machine *machine, struct file file)
{
	return note->kind == kind && note->machine == machine &&
	       (file.hash == ANY_HASH || note->file.hash == file.hash) && strcmp(note->file.name, file.name) == 0;
}

struct file any_version(const char *name)
{
	return (struct file){.name = name, .hash = ANY_HASH};
}

const struct note *note_find_open(enum note_kind kind, const struct machine *machine, struct file file)
{
	for (EACH_NOTE(note))
		if (note->is_open && note_is(note, kind, machine, file))
			return note;
	return NULL;
}

bool note_was_made(enum note_kind kind, const struct machine *machine, struct file file)
{
	for (EACH_NOTE(note))
		if (note_is(note, kind, machine, file))
			return true;
	return false;
}

void notes_close(enum note_kind kind, const struct machine *machine, struct file file)
{
	for (EACH_NOTE(note))
		note->is_open &= !note_is(note, kind, machine, file);
}

void notes_add_grants(enum note_kind kind, const struct machine *machine, struct file more, struct file less)
{
	const char *rest = file_grants(&more);
	for (const char *line; (line = text_next_line(&rest)) != NULL;)
		if (strncmp(line, "allow ", strlen("allow ")) == 0 && !file_has_grant(less, FORMAT("%s\n", line)))
			note_add(kind, machine, more, FORMAT("%s\n", line));
}

bool machine_has_granted(const struct machine *machine, const struct note *revoked)
{
	for (EACH_NOTE(note))
		if (note->is_open && note_is(note, NOTE_GRANTED, machine, any_version(revoked->file.name)) &&
		    strcmp(note->text, revoked->text) == 0)
			return true;
	return false;
}
