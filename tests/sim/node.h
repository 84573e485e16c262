/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Drives one core in memory. Carries out the updates as raft/raft.h says. The owner decides when writes of the disk
 * complete, and gets everything that leaves the node. The scenarios and the simulator use this.
 */
#pragma once

#include "raft/raft.h"

enum { NODE_PAYLOAD_MAX = 128, NODE_MESSAGES_MAX = 65536 };

struct node_entry {
	uint64_t term;
	enum raft_entry_kind kind;
	uint32_t size;
	uint64_t chain; /* hash of this entry and all before it */
	uint8_t payload[NODE_PAYLOAD_MAX];
};

struct node_log {
	uint64_t base_index, base_term, base_chain;
	struct node_entry base_config; /* only the payload counts */
	struct node_entry *entries;
	size_t count, capacity;
	uint64_t term, vote;
};

uint64_t node_log_last(const struct node_log *log);
struct node_entry *node_log_at(const struct node_log *log, uint64_t index); /* NULL: not in the log */
/* Of the entry or the base; 0 if the index is neither. */
uint64_t node_log_chain(const struct node_log *log, uint64_t index);
uint64_t node_log_last_term(const struct node_log *log);

struct node_write {
	uint64_t id, truncate_from, append_from, term, vote;
	uint64_t asked_ms;
	struct node_entry *entries; /* owned */
	size_t count;
};

/* The applied state. The chain of the last entry identifies all of it. */
struct node_state {
	uint64_t applied, applied_term, chain;
};

/* A message with copies of everything that it carries. */
struct node_message {
	struct raft_message head;
	struct node_entry *entries;
	struct node_entry config;
};
struct node_message *node_message_dup(const struct node_message *message);
void node_message_free(struct node_message *message);

struct node;
struct node_hooks {
	void (*trace)(void *world, struct node *node, const char *line);
	/* The message is taken. All writes that it waits for are durable. */
	void (*send)(void *world, struct node *node, struct node_message *message);
	void (*read_done)(void *world, struct node *node, const struct raft_read *read);
	void (*wrote)(void *world, struct node *node, const struct node_write *write); /* was requested */
	void (*updated)(void *world, struct node *node, const struct raft_event *event,
	                const struct raft_update *update);
	void (*applied)(void *world, struct node *node, uint64_t index, const struct node_entry *entry);
	void (*snapshot_wanted)(void *world, struct node *node, uint64_t peer);
	void (*fetch_wanted)(void *world, struct node *node, uint64_t from, uint64_t index, uint64_t term);
};

struct node {
	uint64_t id;
	const struct node_hooks *hooks;
	void *world;
	struct raft *raft;    /* NULL: crashed */
	struct node_log log;  /* as the core knows it */
	struct node_log disk; /* the durable part */
	struct node_state state, flushed;
	struct node_write *writes; /* oldest first */
	size_t write_count, write_capacity;
	struct node_message **held; /* messages that wait for writes */
	size_t held_count, held_capacity;
	bool damaged; /* the disk is damaged and not repaired yet */
	uint64_t now_ms;
	uint64_t absent_ms;             /* for the next start: see struct raft_start */
	struct raft_update update;      /* the newest; its pointers are invalid */
	const struct node_entry *given; /* the entries of the current event */
	size_t given_count;
	uint64_t installing; /* index of the snapshot being fetched; 0: none */
};

void node_init(struct node *node, uint64_t id, const struct node_hooks *hooks, void *world);
void node_fini(struct node *node);
/* Creates a disk that begins with this configuration. */
void node_format(struct node *node, struct bytes config_payload);
/* Starts from the disk. Sets id, seed and trace in the options. */
void node_start(struct node *node, struct raft_options options, uint64_t now_ms, uint64_t seed);
/* Loses everything that is not on disk; see node_tear(). */
void node_crash(struct node *node);

/* Sets now_ms, steps the core, carries out the update, and applies all entries that it may. */
void node_step(struct node *node, struct raft_event event);
void node_propose(struct node *node, enum raft_entry_kind kind, struct bytes payload);
void node_receive(struct node *node, const struct node_message *message);
/* Makes the oldest `count` writes durable. One WRITTEN reports all of them. */
void node_written(struct node *node, size_t count);
/* The part of the oldest write that is on disk after a crash during this write. */
struct node_tear {
	bool vote;      /* its term and vote */
	bool truncated; /* its truncation */
	size_t entries; /* the number of its entries; needs the truncation */
};
void node_tear(struct node *node, struct node_tear tear);
/* Loses the log after the flushed state. The node knows this. */
void node_damage(struct node *node);
void node_flush(struct node *node);
void node_trim(struct node *node, uint64_t index);
/* Makes the snapshot the durable state of this node, and tells the core. No writes may be pending. */
void node_install(struct node *node, const struct node_state *state, struct bytes config_payload);
/* The configuration in force at an index that is in the log, or at its base. */
struct bytes node_config_at(const struct node *node, uint64_t index);
