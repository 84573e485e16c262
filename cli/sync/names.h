/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The names at and below one synced path, each with what this machine has, what the cluster has, and what both last
 * had in common: the base.
 *
 * A name is what follows the path, and the key: "" for a synced file, "/" for a synced directory, "/a/b" for a file in
 * it, "/a/" for a directory in it. So a file and a directory that replace each other are two names.
 */
#pragma once

#include <stdint.h>

#include "base/arena.h"
#include "base/map.h"
#include "base/problem.h"
#include "cli/sync/reason.h"

enum side { SIDE_LOCAL, SIDE_CLUSTER, SIDES };
enum { VERSION_DIGEST_BYTES = 32, NAMES_MAX = 100000 /* below one path: they are in memory */ };

/* All that is synced of a file. */
struct version {
	uint32_t mode;                        /* type and permissions; 0: there is no such file */
	const char *owner;                    /* "user:group" */
	uint8_t digest[VERSION_DIGEST_BYTES]; /* SHA-256 of the content, or of the target of a link */
};
#define VERSION_UNKNOWN ((struct version){.mode = UINT32_MAX, .owner = ""}) /* a base that differs from every file */

/* What happens if a key names no owner, and the local file is not root's. */
enum doubt { DOUBT_NONE, DOUBT_HELD, DOUBT_KEEPS_OWNER };

/* One side of a name. */
struct copy {
	struct version version;
	/* It changes with the content, so the digest can be reused: a hash of stat(2), or a revision. 0: unknown. */
	uint64_t stamp;
	const char *refusal; /* why it must not get to the other side; NULL: it may */
	bool is_listed;      /* by the present round */
	bool has_changed;    /* since the round before */
	bool lacks_owner;    /* its key names none: cli/sync/ownership.h */
	bool has_past_owner; /* but the key's history does, and that is the version's owner */
	enum doubt doubt;
	bool has_skipped; /* a directory with files in it that are not synced */
};

/* A hold that the three versions do not explain. It lasts until both sides are equal, or somebody chooses one. */
enum mark {
	MARK_NONE,
	MARK_ADDED,
	MARK_OTHER_CLUSTER,
	MARK_DPKG,
	MARK_REMOVED_LOCAL,
	MARK_REMOVED_CLUSTER,
	MARK_DISPLACED, /* a save met a replacement, and is in INSTALL_KEPT; only a choice ends this one */
	MARK_REBOOT,    /* the change was first seen after a reboot */
	MARK_DISK_FULL, /* it was made while the disk was full */
	MARK_RESTORED,  /* an earlier state has returned with its old timestamps, as from a backup */
	MARK_REVERTED,  /* an earlier state was written again, as by git checkout */
	MARK_MOUNT,     /* a filesystem was mounted or unmounted there */
	MARK_GENERATED, /* each reload rewrites it */
	MARK_RPM,
	MARK_EXPOSED, /* an ordinary user could have made the change: cli/sync/location.h */
	MARKS,
};

enum step { STEP_NONE, STEP_SEND, STEP_TAKE, STEP_WAIT, STEP_HOLD };

/* Access files decide who may log in or become root: cli/sync/access.h. */
enum access { ACCESS_NONE, ACCESS_SUDOERS, ACCESS_KEYS };

/* See cli/sync/template_steps.h. The numbers are stored in the state file. */
enum templating {
	TEMPLATING_NONE,
	TEMPLATING_TEMPLATE,
	TEMPLATING_UNDECIDED, /* the key has tags, but says neither that it is a template nor that they are text */
};

struct name {
	const char *text;
	struct name *parent; /* NULL for the top */
	struct version base;
	struct copy at[SIDES];
	uint64_t *earlier; /* oldest first, freed by names_fini(): cli/sync/earlier.h */
	uint32_t earlier_count;
	enum mark mark;
	uint64_t pending_ms; /* since when it has had a step to make, by the steady clock; 0: it has none */
	int64_t changed_ns;  /* when the local file got its version; for a directory, its mtime */
	uint8_t mounts;      /* 1 + the mount points at the name; 0: unknown */
	uint8_t rewrites;    /* see cli/sync/generated.c */
	bool is_reloaded;    /* a reload has seen the local version, which is not published yet */
	bool is_unsynced;    /* it differed at the first listing of the cluster, and has been pending ever since */
	bool is_default;     /* it is unsynced on a joining machine, so the cluster's version replaces it */
	bool is_accepted;    /* by etcfs sync accept, so the local file is kept when it is replaced */
	struct {
		const char *text;     /* what happened to a local change that the cluster's replaced; NULL: nothing */
		uint64_t fingerprint; /* of that change; 0: there were several, or it is unknown */
		bool is_reverted;     /* it was not replaced, but reverted after a failed test */
	} kept;
	/* Its part in the change that is being tested, or was reverted: cli/sync/verify.h. */
	struct {
		bool is_edit, is_incoming; /* neither: it has no part. Both: it was edited after it had arrived */
		bool is_stuck;             /* it could not be reverted */
		struct version old, new;
	} tested;
	bool has_passed;       /* an unpublished local edit has passed the test */
	struct version passed; /* the version of that edit */

	enum templating templating;  /* when the cluster last had the file */
	struct rendition *rendition; /* NULL: it is an ordinary file, or this round has not listed it */

	/* From the local listing of this round: */
	struct version before;      /* the local version at the listing before */
	int64_t ctime_ns, mtime_ns; /* if it is missing, those of the nearest directory */
	uint64_t size;
	const char *skipped; /* the path of a file below it that is not synced */
	enum access access;  /* only known unless the name is settled */
	bool lists_revoked;  /* it is sshd's RevokedKeys file; only known unless the name is settled */
	bool is_busy;        /* a program is writing the file, so it keeps the version that it had */
	bool is_restless;    /* it has been changing for seconds, so other files no longer wait for it */
	bool is_backdated;   /* its timestamp is older than the version that it had */
	bool has_other_mount;
	bool is_ignored; /* it stays as it is on both sides */

	/* The decision of this round: */
	enum step step;
	enum reason reason, reason_before;
	const char *hold, *hold_before; /* for people; NULL: it is not held */
	bool is_chosen;                 /* by push or pull */
	bool yields;                    /* the cluster wins a conflict */
	bool has_met;                   /* both sides have made the same change */
	bool meets_after_test;          /* a local edit must pass its test even if the cluster already has it */
	bool is_revocation;             /* its step takes access away, so a pause does not delay it */
	bool overrides; /* its step replaces a local change, which is kept and reported until it is acknowledged */
	bool is_done;   /* the step was made */
	bool leads_to_access; /* a directory that has to be created for an access file */

	struct bytes account_line;     /* the cluster's content, if the name is of an account and has a step */
	struct Sync__Account *account; /* saved with the state: see state.proto. NULL for files */
	struct {
		bool is_open; /* it was sent, and the outcome is unknown */
		struct version version;
		uint64_t stamp; /* the cluster's before */
	} sending;
	struct {
		uint32_t slot;           /* counted from 1; 0: nothing is staged. See install.h */
		uint64_t inode;          /* of the staged file */
		struct version old, new; /* of the whole local file */
		bool keeps_old;
		bool is_forced; /* it also replaces a file that differs from `old` */
	} taking;
	struct name *next; /* with the same hash */
};

struct names {
	struct name **all; /* after names_sort(): ascending, so a directory comes before its files */
	size_t count;
	size_t sorted_count, listed[SIDES];
	struct map index;
	struct arena *arena;
};

void names_fini(struct names *names);
struct name *names_find(const struct names *names, const char *text);
/* Finds the name, or adds it, and the directories above it, without versions. */
struct name *names_get(struct names *names, const char *text);
void names_sort(struct names *names);
bool names_have(const struct names *names, bool (*is)(const struct name *name));
/* The local files that the cluster has deleted. */
size_t names_count_deleted(const struct names *names);
/* Call this for each name that a listing finds. Fails above NAMES_MAX. */
enum err names_count_listed(struct names *names, enum side side, struct problem *ret_problem) MUST_USE;
/* The directory that has the name of a file, or the reverse. NULL: there is none. */
struct name *names_find_twin(const struct names *names, const struct name *name);

/* The order in which steps take effect, so that no file or link ever refers to a name that is missing. */
enum turn { TURN_MAKE_ROOM, TURN_CREATE, TURN_REPLACE, TURN_LINK, TURN_DELETE, TURNS };
/* For a name that is copied from this side. */
enum turn name_turn(const struct names *names, const struct name *name, enum side from);
/* The name at a position in a turn: deletions begin with the deepest names. */
struct name *names_in_turn(const struct names *names, enum turn turn, size_t at);

/* A listing of one side has found this. */
void name_list(struct name *name, enum side side, const struct version *version, uint64_t stamp);
/* The listing is complete: that side lacks all other names. */
void names_end_listing(struct names *names, enum side side);
/* Ends the step of a name with a hold. */
void name_hold(struct name *name, const char *text);
void name_hold_for(struct name *name, enum reason reason, const char *text);
void name_wait_for(struct name *name, enum reason reason);
/* How long it has had a step to make. */
uint64_t name_age_ms(const struct name *name, uint64_t now_ms);
/* Both sides have the base, and nothing is left to do. */
bool name_is_settled(const struct name *name);
/* The step was made: both sides have the version of `from`. */
void name_finish(struct name *name, enum side from);
bool name_is_directory(const struct name *name);
/* The path or the key, without a '/' at its end. */
const char *name_path(const struct name *name, const char *top, struct arena *arena);

bool version_equal(const struct version *left, const struct version *right);
/* The same type and content, whatever their owners and permissions are. */
bool version_has_content_of(const struct version *left, const struct version *right);
void version_set_content(struct version *version, struct bytes content);

static inline enum side side_other(enum side side)
{
	return side == SIDE_LOCAL ? SIDE_CLUSTER : SIDE_LOCAL;
}

static inline enum step step_from(enum side side)
{
	return side == SIDE_LOCAL ? STEP_SEND : STEP_TAKE;
}

static inline bool name_exists(const struct name *name, enum side side)
{
	return name->at[side].version.mode != 0;
}

static inline bool name_is_base(const struct name *name, enum side side)
{
	return version_equal(&name->at[side].version, &name->base);
}

static inline bool name_is_same(const struct name *name)
{
	return version_equal(&name->at[SIDE_LOCAL].version, &name->at[SIDE_CLUSTER].version);
}

/* It is held, waits, or has a step that was not made. */
static inline bool name_is_pending(const struct name *name)
{
	return name->hold != NULL || name->step == STEP_WAIT || (name->step != STEP_NONE && !name->is_done);
}

static inline bool name_is_staged(const struct name *name)
{
	return name->taking.slot != 0;
}

static inline bool name_is_tested(const struct name *name)
{
	return name->tested.is_edit || name->tested.is_incoming;
}

/* Staging or reverting it could delay or undo a revocation. */
static inline bool name_controls_access(const struct name *name)
{
	return name->access != ACCESS_NONE || name->lists_revoked;
}

static inline bool name_awaits_stage(const struct name *name)
{
	return name->step == STEP_WAIT && name->reason == REASON_STAGE;
}

static inline bool name_is_done(const struct name *name)
{
	return name->is_done;
}

static inline bool name_is_copied(const struct name *name)
{
	return name->step == STEP_SEND || name->step == STEP_TAKE;
}

/* The side whose version `side` will have after the step. */
static inline enum side name_source(const struct name *name, enum side side)
{
	return name->step == step_from(side_other(side)) ? side_other(side) : side;
}
