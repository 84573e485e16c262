/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The nodes. Each is a whole replica, which is opened and started as in the daemon. It has a directory, and a disk of
 * its own for the Raft log that loses what was not synced (tests/unit/store/raftlog/memory_disk.h).
 *
 *     down --boot--> opening --replica_start()--> up --crash, or the node ends itself--> down
 *
 * Everything outside the log (identity, name of the database, data that the engine has flushed) is durable when the
 * call that writes it returns.
 */
#pragma once

#include "replica/replica.h"
#include "tests/sim/stack_world.h"
#include "tests/unit/store/raftlog/memory_disk.h"

struct raftlog;

enum machine_state { MACHINE_DOWN, MACHINE_OPENING, MACHINE_UP };

struct machine {
	enum machine_state state;
	uint64_t life;   /* grows with each crash */
	uint64_t member; /* its id; 0: unknown */
	char name[16], url[32], directory[128];
	bool joins; /* not an initial member: waits until it gets an id */
	bool gone;  /* stopped for good */
	struct replica *replica;
	struct raftlog *log;
	struct memory_disk *disk;
	int lock;
	bool dying;   /* it has ended itself, and must still be stopped */
	bool excused; /* it may end itself because of a planted fault */
	bool disk_slow;
	uint64_t boots;
	bool is_former; /* its program does not know the newest cluster version */
	bool was_older; /* its state had entries, and an older cluster version */
	bool is_newest; /* its state has reached the newest cluster version */
};

struct machine_plan {
	unsigned members; /* of the initial cluster */
	uint32_t heartbeat_ms, election_ms;
	uint64_t catchup_entries;
	uint32_t disk_us_max;
	bool small_messages; /* one message under way, with one entry until the faults end */
};

/* ---- life ---- */
void machine_begin(const struct machine_plan *plan);
void machine_end(void);
struct machine *machine_at(unsigned node); /* from 1 */
unsigned machine_count(void);
unsigned machine_of_member(uint64_t member); /* 0: none */
uint64_t machine_life(unsigned node);
bool machine_is_up(unsigned node);
bool machine_is_dying(unsigned node);
void machine_boot(unsigned node); /* not a node that is gone or has no id yet */
unsigned machine_add(void);       /* adds a node, which starts once it is a member */
void machine_join(unsigned node, uint64_t member);
void machine_retire(unsigned node);
/* Does nothing if the node is down. Closes its files and ends its threads. Its disk loses data as `loss` says. */
void machine_crash(unsigned node, enum memory_loss loss);
/* The next calls of the node's disk fail. The node ends because of this, which is allowed. */
void machine_fail_disk(unsigned node, int error);
void machine_fill_disk(unsigned node);
void machine_spare(unsigned node); /* ends such a fault */
/* The node crashes, and one bit of its durable log is flipped. False: there is nothing to damage. */
bool machine_flip_bit(unsigned node);
void machine_look(unsigned node);        /* ends the node if it has learned that it was removed */
uint64_t machine_applied(unsigned node); /* only for a running node */

/* ---- log lines of the node ---- */
void machine_complains(unsigned node, const char *event);
void machine_dies(unsigned node, const char *event);
void machine_rerun_line(void);
void machine_remove_place(long pid); /* removes the files of a run of that process */

/* The plan of this run. The latency of the disk may be changed during the run. */
struct machine_plan *machine_plan(void);
