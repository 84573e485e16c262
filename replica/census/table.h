/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The newest report of each observer. Reports arrive on several ways, late and twice; their order does not matter.
 *
 * Invariants:
 *  1. An observer leaves the table only if it has been gone for the time to live, if its machine has come back with a
 *     new data directory or profile, or to make room. One that is forgotten stays as a tombstone.
 *  2. Only the largest profile makes room, so no profile can push a smaller one out.
 *  3. An observer that finds no room leaves an overflow record of its profile, which stays as long as it would have.
 *  4. With census_set_keeps_missing(), the time to live applies only to ephemeral observers. A permanent one stays
 *     until census_forget(), because its machine may still be running with files that were revoked since.
 *  5. Of two runs with the same key, the one that started later owns the record. The earlier one has normally ended.
 *     If it has not, the data directory was copied, and census_take_displaced() lets that run find out.
 */
#pragma once

#include "replica/census/record.h"

enum {
	CENSUS_PROFILES_MAX = 8192,  /* twice those of a cluster: observers of removed ones still count */
	CENSUS_CREDIT_MAX = 64,      /* questions that an observer may answer late */
	CENSUS_DISPLACED_MAX = 4096, /* further runs are noted again with their next report */
};

struct census;
/* The seed is secret, so that nobody can choose names whose hashes collide. */
struct census *census_new(uint64_t seed);
void census_free(struct census *census);
/* Never 0. */
uint64_t census_hash(const struct census *census, const struct census_key *key);

/* Sets the time for all other calls. It never goes back. */
void census_set_time(struct census *census, int64_t now_ms);
void census_set_ttl(struct census *census, int64_t ttl_ms);
/* Decides who gets CENSUS_CRL_MISSING: any observer that does not enforce the list that was published at this revision
 * (0: none was), and any relay whose lists are outdated compared with those of the members and the other relays.
 * Returns the latest lists among the relays. Visits all. */
struct tls_revocations census_compare_crls(struct census *census, int64_t revision,
                                           const struct tls_revocations *of_members);
void census_set_keeps_missing(struct census *census, bool keeps_missing);
/* Forgets observers, by invariant 1. Visits all. */
void census_expire(struct census *census);

enum census_outcome { CENSUS_IGNORED, CENSUS_UPDATED, CENSUS_ADDED, CENSUS_REFUSED };
/* A report from below: it becomes news. `link` stands for the observer's connection; 0: it follows another node. */
enum census_outcome census_hear(struct census *census, const struct census_report *report, uintptr_t link);
/* A report from another member, or from the disk. */
enum census_outcome census_merge(struct census *census, const struct census_report *report);
bool census_has(const struct census *census, const struct census_key *key);
/* The connection has ended. That means nothing if the observer has reported on another one since. */
void census_leave(struct census *census, const struct census_key *key, uintptr_t link);
/* If the observer is gone, its record becomes a tombstone, and news. Allowed during a walk. */
void census_forget(struct census *census, const struct census_key *key);

/* Returns the number of runs that have lost their record to a later run, but are not known to have ended. */
size_t census_take_displaced(struct census *census, uint64_t ret_runs[CENSUS_DISPLACED_MAX]);

/* Moves a batch of news into the empty buffer, new observers first. False: there is none. */
bool census_take_news(struct census *census, struct buffer *buffer);
/* All reports become news. */
void census_repeat(struct census *census);

/* An observer may answer once for each question that has gone down. False: it is unknown, or answers too often. */
void census_grant_answer(struct census *census);
bool census_spend_answer(struct census *census, const struct census_key *key);

struct census_stats {
	size_t observers, overflows, news;
	size_t forgotten;    /* among the observers */
	size_t records;      /* tombstones count twice, so that the table with more of them knows more */
	uint64_t generation; /* grows when a record comes or goes */
};
struct census_stats census_stats(const struct census *census);

/* Visits the records in the order of their arrival. The table must not change during a walk. */
struct census_walk {
	const struct census *census;
	const struct census_entry *next;
	uint64_t place; /* of the last one that was visited */
};
/* Begins after a place of an earlier walk, or for 0 with the first. False: the place is of another table. */
bool census_walk_begin(const struct census *census, uint64_t after, struct census_walk *ret_walk);
/* The strings are lent until the table changes. */
bool census_walk_next(struct census_walk *walk, struct census_report *ret_report);
