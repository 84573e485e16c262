/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft: the consensus protocol as a pure function of (state, event).
 *
 * Source: D. Ongaro, "Consensus: Bridging Theory and Practice", 2014 (cited as "thesis §n"), with pre-vote and
 * check-quorum (thesis §9.6, §6.2), ReadIndex (thesis §6.4) and asynchronous log writes (thesis §10.2.1).
 *
 * The core has no thread, clock, socket, file or randomness of its own, and it holds no payloads. It knows the index,
 * term, kind and size of each entry. The driver keeps the bytes in its log, and attaches them to the messages that name
 * the entries. Configuration entries are the exception: the core gets their payload, because the configuration decides
 * quorums. The driver also passes the time and a seed, so the same events give the same updates.
 *
 * Call raft_step() once per event. Then act on the update before the next event, in this order:
 *
 *   0. publish  commit, role, leader, lease_until_ms and the end of the log, BEFORE any message of this
 *               update leaves. The receiver of a commit index may acknowledge it to a client, and this node may serve
 *               the client's next read by the lease.
 *   1. write    If update.write_id != 0: drop log entries >= truncate_from (if non-zero), append the named entries, and
 *               store term and vote, in one asynchronous write. When all of it is durable, and not before, step
 *               RAFT_EVENT_WRITTEN with that write_id. Writes complete in order: a WRITTEN says that all writes up to
 *               it are durable, so a batch of writes needs only one. Several writes may go to disk as one.
 *   2. messages Send messages with after_write 0 at once, and each other one AFTER the write with that write_id is
 *               durable. Messages may be lost, delayed, repeated and reordered. Deliver only messages that were sent to
 *               this member of this cluster.
 *   3. apply    Entries <= update.apply_to are committed and durable here. Apply them in order, at any later time, and
 *               step RAFT_EVENT_APPLIED when they are done.
 *   4. reads    Each read in update.reads is resolved, exactly once.
 *   5. snapshot See RAFT_EVENT_SNAPSHOT_*. After update.snapshot_from, the core appends nothing, commits nothing and
 *               does not campaign, until the driver answers with INSTALLED or FAILED.
 *
 * Process the messages that have arrived before you step a TICK. After a pause, the core then sees the leader's
 * messages before the election timer. Everything in an update is lent until the next raft_step(). Times are
 * milliseconds of a steady clock that also runs while the machine is suspended. Ids are non-zero; 0 means "none".
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"

/* While it has its lease, a leader may promise other members things for this part of an election timeout. After a
 * restart, a node that is the only voter does not lead before that time has passed. */
enum { RAFT_PROMISE_PART = 4 };

/* ---- configuration ---- */

struct raft_member {
	uint64_t id;
	bool voter;          /* in the current (incoming) set */
	bool voter_outgoing; /* in the old set, while the configuration is joint: thesis §4.3 */
	bool learner_next;   /* becomes a learner when the joint configuration is left */
};

/* A member with neither voter bit is a learner: it gets the log, but does not vote. */
struct raft_config {
	struct raft_member *members; /* ascending by id; owned; freed with raft_config_fini() */
	size_t count;
	bool auto_leave; /* joint: the leader leaves it without a request, once the joint configuration is committed */
};

void raft_config_init(struct raft_config *config); /* or = {0} */
void raft_config_fini(struct raft_config *config);
void raft_config_copy(struct raft_config *config, const struct raft_config *from); /* `config` must be initialized */
bool raft_config_is_joint(const struct raft_config *config);
const struct raft_member *raft_config_find(const struct raft_config *config, uint64_t id); /* or NULL */
/* Adds or changes one member, and keeps the order. ERR_LIMIT at LIMIT_MEMBERS, ERR_INVALID for id 0. */
enum err raft_config_set(struct raft_config *config, struct raft_member member);

struct buffer;
enum raft_change_op { RAFT_CHANGE_VOTER = 1, RAFT_CHANGE_LEARNER, RAFT_CHANGE_REMOVE };
struct raft_change {
	enum raft_change_op op;
	uint64_t id; /* LEARNER demotes a voter; an unknown id is added; id 0 is ignored */
};
/* Applies the changes. *config is untouched on failure. ERR_BUSY: it is joint. ERR_INVALID: no voter would be left,
 * or more than one voter differs. ERR_LIMIT. */
enum err raft_config_change(struct raft_config *config, const struct raft_change *changes, size_t count);
/* Thesis §4.3. ERR_BUSY: it is already joint. ERR_INVALID: no voter before or after. ERR_LIMIT. The caller sets
 * auto_leave. */
enum err raft_config_enter_joint(struct raft_config *config, const struct raft_change *changes, size_t count);
/* ERR_INVALID: the configuration is not joint. */
enum err raft_config_leave_joint(struct raft_config *config);

/* The payload of a configuration entry begins with this encoding. The rest belongs to the driver (addresses). When
 * the core leaves a joint configuration, its entry has no such rest. */
void raft_config_encode(const struct raft_config *config, struct buffer *buffer);
/* *ret_rest is the driver's part. ERR_CORRUPT: the payload is not a configuration. ret_config must be initialized. */
enum err raft_config_decode(struct bytes payload, struct raft_config *ret_config, struct bytes *ret_rest);

/* ---- entries ---- */

enum raft_entry_kind {
	RAFT_ENTRY_NOOP = 1,    /* the first entry of a leader's term: thesis §6.4 step 1; no payload */
	RAFT_ENTRY_COMMAND = 2, /* for the state machine */
	RAFT_ENTRY_CONFIG = 3,
};

/* The core's view of an entry. */
struct raft_entry {
	uint64_t term;
	uint32_t size_bytes; /* of the payload */
	enum raft_entry_kind kind;
	struct bytes config_payload; /* only for RAFT_ENTRY_CONFIG; borrowed for the call */
};

/* ---- messages ---- */

enum raft_message_type {
	RAFT_PRE_VOTE = 1,
	RAFT_PRE_VOTE_REPLY,
	RAFT_VOTE,
	RAFT_VOTE_REPLY,
	RAFT_APPEND,
	RAFT_APPEND_REPLY,
	RAFT_HEARTBEAT,
	RAFT_HEARTBEAT_REPLY,
	RAFT_SNAPSHOT, /* "I have a snapshot at (index, term); fetch it from me" */
	RAFT_READ,     /* a follower asks the leader for a read index */
	RAFT_READ_REPLY,
	RAFT_TIMEOUT_NOW, /* thesis §3.10: leadership transfer */
	/* "my log is damaged: send a snapshot of everything that is committed now"; acknowledges nothing */
	RAFT_REPAIR,
	RAFT_RECEIVING, /* "your messages are arriving here, but slowly"; acknowledges nothing */
};

struct raft_message {
	enum raft_message_type type;
	uint64_t from, to;
	/* The sender's term. PRE_VOTE and a reply that grants it: the term that the candidate would have. */
	uint64_t term;
	/* Send only after this write is durable; 0: at once. Not sent to the receiver. */
	uint64_t after_write;

	/* PRE_VOTE, VOTE: the candidate's last entry. APPEND: the entry before the first one. SNAPSHOT: its last
	 * entry. APPEND_REPLY: see `reject`. */
	uint64_t index, index_term;
	/* APPEND, HEARTBEAT: the leader's commit index (HEARTBEAT: at most the last entry on which the receiver
	 * agrees with it). */
	uint64_t commit;
	/* Replies to votes: the vote is refused. APPEND_REPLY: the entry at `index` did not match, and (hint,
	 * hint_term) is the last one that could; if accepted, everything up to `index` matches and is durable at the
	 * sender. READ: the sender is damaged, so its term proves nothing. READ_REPLY: refused, ask again. */
	bool reject;
	uint64_t hint, hint_term;
	/* PRE_VOTE, VOTE: the leader of the term before has given up its lease, for a transfer or to succeed itself.
	 * So promises to a leader do not refuse it. */
	bool transfer;
	/* APPEND without entries: only a new commit index. A receiver that accepts it sends no answer. */
	bool notice;
	/* HEARTBEAT, APPEND: the newest round that the leader had begun when it sent the message. Their replies
	 * repeat it. So an acknowledgement counts only for reads and leases that are not younger than its round.
	 * Never used twice within a term. */
	uint64_t round;
	/* READ and its reply: the asker's id of the read; the reply has the read index in `index`. REPAIR, and the
	 * SNAPSHOT that answers it: the asker's id of the repair. PRE_VOTE and its reply: the id of the candidacy.
	 * The core chooses these ids. A node never uses one twice, not even after a restart. */
	uint64_t read_id;
	bool needs_quorum; /* READ: as in the event */

	/* APPEND: entries index+1 … index+count. In an update `entries` is NULL, and the driver attaches the
	 * payloads from its log. In an event the driver fills in the entries that it received. */
	size_t count;
	const struct raft_entry *entries;
	/* SNAPSHOT: the configuration at index, encoded (raft_config_encode). */
	struct bytes config_payload;
};

/* ---- events ---- */

enum raft_event_type {
	RAFT_EVENT_TICK = 1,    /* time has passed; step it no later than update.wake_at_ms */
	RAFT_EVENT_MESSAGE,     /* .message */
	RAFT_EVENT_PROPOSE,     /* .entries: commands, or one configuration */
	RAFT_EVENT_WRITTEN,     /* .write_id is durable */
	RAFT_EVENT_APPLIED,     /* everything <= .index is applied; .index <= update.apply_to */
	RAFT_EVENT_READ,        /* .read_id asks for a read index (linearizable read) */
	RAFT_EVENT_TRANSFER,    /* leader only: transfer leadership to .peer */
	RAFT_EVENT_TRIMMED,     /* the log now begins at .index + 1; .index <= applied */
	RAFT_EVENT_UNREACHABLE, /* the connection to .peer is gone, or a message to it was dropped */
	/* Leader: the requested snapshot for .peer is ready at (.index, .term, .config_payload). It was made
	 * after the request. .peer may fetch it as long as raft_peers() says .snapshot. */
	RAFT_EVENT_SNAPSHOT_READY,
	/* Leader: the requested snapshot for .peer could not be made, or the snapshot at (.index, .term) that was
	 * offered to .peer does not exist any more. With .peer 0: a fetch by this node failed. */
	RAFT_EVENT_SNAPSHOT_FAILED,
	/* The fetched snapshot at (.index, .term, .config_payload) is durable and installed in the state machine.
	 * The driver's log is empty and begins after it. */
	RAFT_EVENT_SNAPSHOT_INSTALLED,
	RAFT_EVENT_DISK_STALLED, /* the current write has taken longer than an election timeout */
	/* Bytes from .peer are arriving, and its later messages wait behind them. Step it several times in each
	 * election timeout while that lasts. */
	RAFT_EVENT_ARRIVING,
};

struct raft_event {
	enum raft_event_type type;
	uint64_t now_ms; /* never decreases; read after the cause of the event arrived */
	const struct raft_message *message;
	const struct raft_entry *entries; /* PROPOSE; term is ignored */
	size_t count;
	uint64_t write_id, index, term, read_id, peer;
	bool needs_quorum; /* READ: the leader's lease does not count, so the answer depends on no clock */
	struct bytes config_payload;
};

/* ---- updates ---- */

enum raft_role { RAFT_FOLLOWER, RAFT_PRE_CANDIDATE, RAFT_CANDIDATE, RAFT_LEADER };

struct raft_read {
	uint64_t read_id;
	enum err err;   /* ERR_OK; ERR_NO_LEADER: not confirmed, ask again; ERR_BUSY: too many are waiting */
	uint64_t index; /* the state may be read once applied >= index */
};

struct raft_update {
	/* 1. write; 0: nothing to write. Ids grow by one, from 1. */
	uint64_t write_id;
	uint64_t term, vote;    /* always the current values; write them if the stored ones differ */
	uint64_t truncate_from; /* 0: nothing */
	uint64_t append_from;   /* index of the first entry to append; 0: none */
	/* These are the last append_count entries of the event (proposal or message), except for the no-op of a new
	 * leader (see append_kind). */
	size_t append_count;
	/* NOOP: created by the core, not from the event, without payload. CONFIG: created by the core to leave a
	 * joint configuration, with the payload below. COMMAND: from the event, each with its own kind. */
	enum raft_entry_kind append_kind;
	struct bytes append_payload;
	uint64_t append_term; /* of entries from a proposal or from the core */
	/* 2. */
	const struct raft_message *messages;
	size_t message_count;
	/* 3. */
	uint64_t commit;   /* known to be committed */
	uint64_t apply_to; /* min(commit, durable here): apply up to here */
	/* 4. */
	const struct raft_read *reads;
	size_t read_count;
	/* 5. */
	/* Leader: make a snapshot for this peer, and answer with SNAPSHOT_READY or _FAILED; 0: none. */
	uint64_t snapshot_for;
	/* Follower: fetch the snapshot (snapshot_index, snapshot_term) from this peer; 0: none. It replaces a
	 * fetch that is under way. If the earlier snapshot is already being installed, finish and report that
	 * first. */
	uint64_t snapshot_from;
	uint64_t snapshot_index, snapshot_term;
	/* The answer to PROPOSE. ERR_OK: appended. ERR_NOT_LEADER: send it to `leader`. ERR_NO_LEADER. ERR_BUSY: the
	 * limit of uncommitted or unapplied bytes is reached, a transfer or a configuration change is under way, or
	 * it is a configuration and nothing of this term is committed yet. ERR_INVALID: the current configuration
	 * cannot change to this one (thesis §4.1, §4.3), or the entries are not as RAFT_EVENT_PROPOSE says. The
	 * answer to TRANSFER. ERR_OK: begun. ERR_NOT_LEADER. ERR_BUSY: another one is under way. ERR_INVALID: the
	 * peer is not a voter, or is this node. */
	enum err proposal;
	/* The state to publish. */
	enum raft_role role;
	uint64_t leader; /* 0: unknown */
	/* Leader: reads of the published commit index are linearizable while the clock is below this; 0: no lease.
	 * After a request has arrived, read the clock, then this, then commit, in that order. raft/lease.h has the
	 * assumptions about clocks. */
	uint64_t lease_until_ms;
	bool config_changed; /* raft_config_now() has changed in this step */
	bool removed;        /* a committed configuration has removed this node (since the start) */
	bool damaged;        /* raft_start said so, and the log is not repaired yet */
	uint64_t wake_at_ms; /* step RAFT_EVENT_TICK no later than this */
};

/* ---- the core ---- */

/* One line of `event key=value …` per decision. */
typedef void (*raft_trace)(void *argument, const char *line);

struct raft_options {
	uint64_t id;
	uint64_t seed; /* different for each node and start */
	uint32_t heartbeat_interval_ms, election_timeout_ms;
	bool leases;                    /* serve reads by lease, otherwise by a quorum round */
	uint32_t inflight_messages_max; /* per peer */
	size_t inflight_bytes_max;      /* per peer */
	size_t append_bytes_max;        /* per message; one entry is always allowed */
	size_t uncommitted_bytes_max;
	/* Committed entries that this node has not applied: a leader above this limit accepts no proposals. 0: no
	 * limit. */
	size_t unapplied_bytes_max;
	raft_trace trace; /* may be NULL */
	void *trace_argument;
};

/* The content of the disk at the start. */
struct raft_start {
	uint64_t now_ms;
	uint64_t term, vote;                    /* an entry of a higher term raises the term */
	uint64_t snapshot_index, snapshot_term; /* the log begins after this entry; 0, 0 if it was never trimmed */
	struct bytes config_payload;            /* the configuration as of snapshot_index */
	uint64_t applied;                       /* >= snapshot_index, <= last entry */
	const struct raft_entry *entries;       /* snapshot_index+1 …; borrowed */
	size_t count;
	/* The log is known to be damaged. (Term and vote are not. A node that lost those must be replaced under a
	 * new id.) The node does not vote, campaign or acknowledge until it has installed a snapshot with everything
	 * that was committed when it asked. `entries` may be the rest of the log, or none. Drop messages from before
	 * the damage. */
	bool damaged;
	/* The longest election timeout of an earlier run that may have answered a leader; 0: the current one. */
	uint32_t promised_ms;
	/* The last run ended at least this long before now_ms; 0: unknown. */
	uint64_t absent_ms;
};

struct raft;

/* ERR_CORRUPT: a configuration in `start` cannot be decoded. Free *ret_raft with raft_free(). */
enum err raft_new(const struct raft_options *options, const struct raft_start *start, struct raft **ret_raft);
void raft_free(struct raft *raft);

/* Never fails. Wrong messages from a peer are at most ignored and traced. *ret_update is lent until the next step.
 * Not thread-safe. */
void raft_step(struct raft *raft, const struct raft_event *event, struct raft_update *ret_update);

/* The latest configuration in the log, committed or not (thesis §4.1). Lent until the next step. */
const struct raft_config *raft_config_now(const struct raft *raft);

struct raft_peer_status {
	uint64_t id, match, next;
	uint64_t heard_ms;  /* the time of its last message */
	bool recent_active; /* heard within an election timeout */
	bool parted;        /* its connection broke after its last message; it may have crashed and lost its log */
	bool snapshot;
};
struct raft_status {
	uint64_t id, term, vote, leader, commit, applied, first_index, last_index, durable_index;
	enum raft_role role;
	size_t uncommitted_bytes, unapplied_bytes;
	/* Index of the entry with raft_config_now(), or the beginning of the log if that entry is older. */
	uint64_t config_index;
	bool settled;   /* leads, and an entry of its term is committed, so a configuration may be proposed */
	bool transfers; /* leads, and is transferring leadership */
	bool is_quorum; /* is settled, and the only voter, so no other node can have been elected */
};
void raft_status(const struct raft *raft, struct raft_status *ret_status);
/* Leader only. Fills in up to `max` members and returns their number. */
size_t raft_peers(const struct raft *raft, struct raft_peer_status *ret_peers, size_t max);
/* The term of an entry in the log or at the snapshot; 0 if the log does not have it (trimmed, or not written yet). */
uint64_t raft_term_at(const struct raft *raft, uint64_t index);

const char *raft_message_type_name(enum raft_message_type type);
