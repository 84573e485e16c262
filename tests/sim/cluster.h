/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cluster of nodes on virtual time, with network, clocks and disks, all from one seed. This file has the means for
 * faults, faults.h the faults, plan.h their schedule, and checker.h the rules.
 *
 * Each link and each machine has its own random numbers. So a change to one hardly affects the others.
 *
 * The clock of a node has its own offset, and its own rate within CLUSTER_DRIFT_PPM of true time, as raft/lease.h
 * allows. If a node is paused, its events wait, but its clock continues.
 */
#pragma once

#include <stdio.h>

#include "base/random.h"
#include "tests/sim/checker.h"
#include "tests/sim/events.h"
#include "tests/sim/node.h"

enum {
	CLUSTER_HEARTBEAT_MS = 100,
	CLUSTER_ELECTION_MS = 1000,
	CLUSTER_DRIFT_PPM = 100000,
	CLUSTER_MS = 1000, /* microseconds */
};

enum cluster_event {
	CLUSTER_DELIVER = 1,
	CLUSTER_TICK,
	CLUSTER_DISK,
	CLUSTER_FETCHED,
	CLUSTER_SNAPSHOT_MADE,
	CLUSTER_RESTART,
	CLUSTER_CLIENT,
	CLUSTER_READ,
	CLUSTER_PROPOSE,
	CLUSTER_FAULT,
	CLUSTER_AMBUSH,
	CLUSTER_FLAP,
	CLUSTER_RESUME,
	CLUSTER_ARRIVING,
};

/* Moments at which a fault does the most harm. */
enum cluster_moment {
	MOMENT_ELECTED,
	MOMENT_OFFERED,   /* a leader offers a snapshot */
	MOMENT_FETCHING,  /* a member begins to fetch a snapshot */
	MOMENT_INSTALLED, /* a member has installed a snapshot */
	MOMENT_CONFIG,    /* a leader appends a configuration */
	MOMENT_TRANSFER,  /* a leader tells a member to campaign */
	MOMENT_TRUNCATED,
	MOMENT_HURRY, /* a leader was elected, and is asked for a change at once */
	MOMENT_ROUT,  /* this one and the next two are planned by the fault itself */
	MOMENT_OVERTAKE,
	MOMENT_AMNESIA,
	MOMENT_COUNT,
};

struct machine { /* the surroundings of a node */
	struct random dice;
	uint64_t life; /* grows with each crash; events of an earlier life are void */
	uint64_t clock_ppm, clock_offset_ms;
	uint64_t paused_until_us;
	struct events waiting; /* until the pause ends */
	uint64_t tick_at_us;   /* of the newest tick that was requested */
	bool disk_busy, disk_slow, stall_told;
	uint64_t fetch;                    /* grows with each fetch; earlier fetches are void, … */
	uint64_t older_fetch, older_index; /* … except one that was being installed when it was superseded */
};

struct weather { /* the state of the network and the disks */
	uint32_t drop_ppm, repeat_ppm, late_ppm;
	uint32_t echo_ppm;   /* repeated after everybody has forgotten the message */
	uint32_t modest_ppm; /* rejections name a lower index than they could, as other versions may do */
	uint32_t delay_us_max;
	uint64_t echo_us_max;
	uint32_t disk_us_max;
	uint32_t fetch_us_max; /* of a snapshot */
};
extern const struct weather cluster_fair_weather;

struct cluster {
	uint64_t now_us;
	struct events events;
	struct node nodes[CHECKER_NODES_MAX + 1];
	struct machine machines[CHECKER_NODES_MAX + 1];
	size_t node_count, voter_count;
	struct random links[CHECKER_NODES_MAX + 1][CHECKER_NODES_MAX + 1];       /* [from][to] */
	bool cut[CHECKER_NODES_MAX + 1][CHECKER_NODES_MAX + 1];                  /* [from][to] */
	uint32_t slow_us[CHECKER_NODES_MAX + 1][CHECKER_NODES_MAX + 1];          /* [from][to] */
	uint64_t backlog_until_us[CHECKER_NODES_MAX + 1][CHECKER_NODES_MAX + 1]; /* [from][to] */
	struct weather weather;
	struct raft_options options;
	struct checker *checker;
	FILE *trace;                       /* prints what happens, for people; or NULL */
	const struct raft_message *unsaid; /* a heartbeat, printed only if it has an effect */
	bool calm;                         /* no more faults */
	uint64_t alone;                    /* the member that the last regrouping isolated */
	uint64_t proposed, delivered, crashes;
	void (*fault)(struct cluster *cluster);
	void (*client)(struct cluster *cluster);
	/* Called at this moment. `number` distinguishes moments of the same kind. */
	void (*moment)(struct cluster *cluster, enum cluster_moment moment, uint64_t node, uint64_t number);
	/* For events that one of these functions has planned. */
	void (*ambush)(struct cluster *cluster, uint64_t node, uint64_t key);
	void (*flap)(struct cluster *cluster, uint64_t node, uint64_t key);
	void *plan;
};

/* voters 0: the seed decides how many voters and learners there are. outsiders: the number of nodes in no configuration
 * yet. */
struct cluster *cluster_new(uint64_t seed, size_t voters, size_t outsiders);
void cluster_free(struct cluster *cluster);
/* Runs until this time, or until `done` returns true. False: it never did. */
bool cluster_run(struct cluster *cluster, uint64_t until_us, bool (*done)(struct cluster *cluster));
void cluster_plan(struct cluster *cluster, enum cluster_event kind, uint64_t node, uint64_t in_us);
void cluster_plan_key(struct cluster *cluster, enum cluster_event kind, uint64_t node, uint64_t in_us, uint64_t key);
bool cluster_is_up(const struct cluster *cluster, uint64_t id);
struct node *cluster_leader(struct cluster *cluster); /* of the highest term, or NULL */
/* Prints a line of the trace. */
void cluster_say(struct cluster *cluster, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Reads the node's clock, then steps its core. Does nothing if the node is paused. */
void cluster_step(struct cluster *cluster, uint64_t id, struct raft_event event);
void cluster_propose(struct cluster *cluster, uint64_t id, enum raft_entry_kind kind, struct bytes payload);
enum cluster_damage { CLUSTER_INTACT, CLUSTER_DAMAGED };
void cluster_crash(struct cluster *cluster, uint64_t id, enum cluster_damage damage);
void cluster_restart(struct cluster *cluster, uint64_t id);
void cluster_silence(struct cluster *cluster, uint64_t id); /* loses its messages that are under way */
void cluster_pause(struct cluster *cluster, uint64_t id, uint64_t for_us);
void cluster_resume(struct cluster *cluster, uint64_t id); /* handles the events that have waited */
void cluster_trim(struct cluster *cluster, uint64_t id);
