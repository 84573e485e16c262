/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides what etcfs notify sends, and when. It has no I/O and reads no clock.
 *
 * Each notifier compares its observations with what the administrator has been told, and a difference that lasts
 * becomes due. The notifiers of a cluster share that knowledge in one record. Before sending, a notifier writes a
 * claim, and reads it back in its next round: the last writer sends. If neither the record nor the claim has changed
 * after NOTIFY_CLAIM_MS, another one takes over. So nothing is written while there is nothing to say.
 */
#pragma once

#include "base/arena.h"
#include "cli/notify/notify.pb-c.h"

enum {
	NOTIFY_ROUND_MS = 2000,
	NOTIFY_GRACE_MS = 15000, /* longer than a reload, a restart or an election */
	NOTIFY_CLAIM_MS = 20000,
	NOTIFY_TRACKS_MAX = 400,
};

/* Problems of a member that are not observed at the moment, so they have not cleared either. */
struct gap {
	const char *member; /* "PROFILE/" stands for all observers of the profile */
	const char *name;   /* of a finding, which has no path; NULL: all problems */
};

struct observation {
	uint64_t now_ms;
	Notify__Notice **notices;
	size_t notice_count;
	Notify__Notice **routine; /* those of the notices that normally end by themselves within a day */
	size_t routine_count;
	struct gap *gaps;
	size_t gap_count;
	const Notify__State *shared; /* the cluster's record. NULL: there is no quorum, so the rest is unknown */
	int64_t revision;
	int64_t changed_revision; /* of the newest change to the paths */
	int64_t claim_revision;   /* 0: there is no claim newer than the record */
	bool is_own_claim;
};

bool notify_is_observed(const struct observation *seen, const Notify__Notice *notice);
bool notify_is_routine(const struct observation *seen, const Notify__Notice *notice);

struct notify_policy {
	struct arena arena; /* of the state */
	Notify__State *state;
	bool is_unsaved;  /* the state has changed in a way that must outlast a restart */
	bool owes_record; /* it has sent something without a quorum, which the others must not repeat */
	int64_t revision; /* of the cluster, when it last had a quorum */
	uint64_t now_ms, alone_ms, due_ms;
	uint64_t changes_ms, unchanged_ms; /* how long there have been unreported changes, or none */
	unsigned bursts;                   /* messages with changes since the paths were last quiet */
	int64_t claim_revision;
	uint64_t claim_since_ms, asked_at_ms, retry_at_ms;
	unsigned failures;
};

/* NOTIFY_SEND also stores the record. The message may be empty, and is then not sent. */
enum notify_action { NOTIFY_WAIT, NOTIFY_CLAIM, NOTIFY_SEND };

/* `saved` may be NULL. The policy is freed with notify_policy_fini(). */
void notify_policy_init(struct notify_policy *policy, const Notify__State *saved);
void notify_policy_fini(struct notify_policy *policy);
enum notify_action notify_policy_step(struct notify_policy *policy, const struct observation *seen);
/* Adds what is due, with the errors first. The notices are lent until the next step. */
void notify_policy_fill(const struct notify_policy *policy, Notify__Message *message, struct arena *arena);
/* The problems that were reported earlier and still last, except those in the message. They are lent too. */
size_t notify_policy_lasting(const struct notify_policy *policy, const Notify__Message *message, struct arena *arena,
                             Notify__Notice ***ret_notices);
/* The outcome of NOTIFY_SEND. `revision`: the message had the changes up to this one; 0: none. */
void notify_policy_sent(struct notify_policy *policy, int64_t revision);
void notify_policy_failed(struct notify_policy *policy, uint64_t now_ms);
/* The state has been stored as the cluster's record. */
void notify_policy_shared(struct notify_policy *policy);
