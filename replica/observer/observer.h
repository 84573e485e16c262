/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A replica that is an observer. It has a store and a feed, and no log, consensus core, peers or keeper: the feed's
 * thread has the apply role, and does the regular work, too.
 */
#pragma once

#include "replica/mirror/mirror.h"
#include "replica/node/node.h"

/* Used by the feed's thread alone, except for has_signed_off. */
struct observer {
	struct mirror *mirror;
	uint64_t noted_ms;    /* when the time of DATA/observer was last written; 0: not yet */
	struct buffer voters; /* the latest body of FEED_TOPIC_VOTERS */
	uint64_t id;          /* as in DATA/observer */
	/* While the disk is full, it fetches again when so many bytes are free, or at that time. 0: it is fetching. */
	uint64_t retry_bytes, retry_ms;
	uint64_t attached_ms; /* to its present upstream */
	atomic_bool has_signed_off;
	/* About its reports. */
	uint64_t run, sequence;
	uint64_t run_ns;     /* when the run began; 0: with the next connection */
	int64_t reported_ms; /* 0: the next one is due */
	unsigned reported_flags;
	int64_t reported_crl;                        /* see replica_vitals.crl_revision */
	struct tls_revocations reported_revocations; /* of a relay */
};

extern const struct replica_operations observer_operations;

/* Sends a report to the upstream, if one is due. */
void observer_report(struct replica *replica);

/* The body of FEED_TOPIC_DISPLACED. If it names this run, the observer takes a new id. */
void observer_heard_displaced(struct replica *replica, struct bytes runs);

/* ---- machine.c: replaces the file's id if the data directory was last used on another machine ---- */
void observer_check_machine(const char *data_directory, struct observer_file *file);

/* ---- learned.c: the voters' addresses ---- */
void observer_load_voters(struct replica *replica);
void observer_heard_voters(struct replica *replica, struct bytes body);
/* Passes them to the feed. Call it in each tick. */
void observer_use_voters(struct replica *replica);
