/* SPDX-License-Identifier: Apache-2.0 */
/* What the parts of the checker remember during a run. */
#pragma once

#include "tests/sim/sync/excuses.h"

#define ANY_HASH UINT64_MAX

enum note_kind {
	NOTE_HAD,       /* the machine has had this version; open until it has a newer one in common with the cluster */
	NOTE_PUBLISHED, /* the cluster has had it; it has no machine */
	NOTE_EDIT,      /* open until it is published or superseded */
	NOTE_ACCIDENT,  /* `text` says which */
	NOTE_CHECKED,   /* it has passed a check on the machine */
	NOTE_GRANTED,   /* an edit has added the grant `text`; open until the cluster has it */
	NOTE_REVOKED,   /* the cluster has lost the grant `text`; it has no machine */
	NOTE_PUSHED,    /* somebody has pushed a line with own values, which is the name; it has no machine */
	NOTE_NAMED,     /* the machine has had these own names in /etc/hosts, which are the name */
	NOTE_TOUCHED,   /* an edit since all machines last agreed, for finding conflicts */
};

struct note {
	const struct machine *machine;
	struct file file;
	const char *text;
	enum note_kind kind;
	bool is_open, is_reported;
};

extern struct note notes[];
extern size_t note_count;
#define EACH_NOTE(each)                                                                                                \
	struct note *each = notes;                                                                                     \
	(each) < notes + note_count;                                                                                   \
	(each)++

struct seen {
	struct view files, cluster;
	struct file displaced; /* the save that the last installation has replaced, and may put back */
	uint64_t disk_changes;
	unsigned host;        /* for which `cluster` is rendered */
	const char *names;    /* the machine's own, in /etc/hosts */
	const char *saves[2]; /* all of /etc/hosts, as other programs have last written it; the newest first */
	const struct inode *saved_file; /* that has the newest of them, even after sync has moved it aside */
	const char *names_before_save;
	const char *owed_names; /* that sync has replaced, and has to put back; NULL: none */
	int64_t differs_ns;     /* since when it has been able to notice a difference; 0: there is none */
	bool owes_reload, is_joining;
	bool lacks_answer;    /* to a publication, since it was last done */
	bool is_booting;      /* sync has not reported on its files since the boot */
	const char *unjudged; /* the same for an accident that a later edit can hide; NULL: there is none */
};

extern bool was_restored; /* the cluster, since all machines last agreed */

struct seen *seen_of(const struct machine *machine);
struct note *note_add(enum note_kind kind, const struct machine *machine, struct file file, const char *text);
bool note_is(const struct note *note, enum note_kind kind, const struct machine *machine, struct file file);
struct file any_version(const char *name);
const struct note *note_find_open(enum note_kind kind, const struct machine *machine, struct file file);
bool note_was_made(enum note_kind kind, const struct machine *machine, struct file file);
void notes_close(enum note_kind kind, const struct machine *machine, struct file file);
/* Notes each grant that `more` has and `less` lacks. */
void notes_add_grants(enum note_kind kind, const struct machine *machine, struct file more, struct file less);
bool machine_has_granted(const struct machine *machine, const struct note *revoked);

/* These are in checker.c. */
struct view checker_differences(const struct machine *machine);
void checker_touch(const struct machine *machine, struct file file);
bool except_no_worse(const struct machine *machine, struct file old, struct file new);
