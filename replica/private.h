/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the files at the top of replica/: the parts of a node, and how work travels between the roles. */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "base/histogram.h"
#include "base/metric.h"
#include "base/mailbox.h"
#include "replica/repair/audit.h"
#include "replica/loop/loop.h"
#include "replica/compactor.h"
#include "replica/upstream/counting.h"
#include "replica/node/crew.h"
#include "replica/dialled.h"
#include "replica/health/digest.h"
#include "replica/health/health.h"
#include "replica/member/member.h"
#include "replica/observer/observer.h"
#include "replica/upstream/open_files.h"
#include "replica/replica.h"
#include "replica/snapshot/snapshot.h"
#include "replica/node/readers.h"
#include "replica/node/reports.h"
#include "replica/node/topology.h"
#include "replica/upstream/upstream.h"
#include "replica/health/vitals.h"
#include "replica/peer/peer.h"
#include "store/raftlog/raftlog.h"
#include "store/store.h"

enum {
	REPLICA_INBOX_MAX = 16384,           /* letters to the raft role */
	REPLICA_INBOX_BYTES_MAX = 192 << 20, /* of messages that wait in the inbox */
};

/* Letters go to the raft role. */
enum letter_kind {
	LETTER_MESSAGE,
	LETTER_UNREACHABLE,
	LETTER_TRANSFER,
	LETTER_CHANGE,
	LETTER_LEASE,
	LETTER_RETURN_READ_LEASES,
	LETTER_TRIM,
	LETTER_SNAPSHOT_READY,
	LETTER_SNAPSHOT_FAILED,
	LETTER_SNAPSHOT_INSTALLED,
	LETTER_STAND_BACK, /* do not campaign: the disk is full, and other members have room */
	LETTER_STAND,
};
struct letter {
	struct mailbox_letter link;
	enum letter_kind kind;
	uint64_t peer, index, term;
	struct arena arena; /* holds the fields below */
	Peer__Envelope *envelope;
	struct bytes config;
	struct change_request *change_request; /* or NULL; answered with ERR_STOPPED if the letter is dropped */
	struct lease_request *lease_request;   /* the same */
	bool from_reader;                      /* a MESSAGE from a member that only reads */
};

/* A proposal of the node's own; at most one of each kind is under way. */
struct internal_proposal {
	struct replica *replica;
	atomic_bool under_way;
};

struct replica {
	struct arena arena; /* holds the options' strings and the identity */
	struct replica_options options;
	struct identity identity;
	uint8_t seal_key[KV_SEAL_KEY_BYTES];
	bool has_seal_key;
	int lock;
	int64_t started_ns;
	uint64_t opened_ns; /* the same on the steady clock, after recovery */
	struct store *store;
	struct raftlog *log;
	struct transport *transport;
	struct pending *pending;
	struct barriers *barriers;
	struct holding *holding;
	struct replica_cache cache;
	struct loop *loop;
	struct crew *crew;
	struct mailbox *inbox;
	atomic_size_t inbox_bytes;
	struct loop_published shown;
	atomic_bool running, differs;
	atomic_bool confirmed; /* the node may make promises to others: replica/member/standing.h */
	atomic_bool has_twin;  /* the node makes no promises to others: replica/member/twin.h */
	atomic_bool wants_restart;
	/* Set at the start, and never cleared: the twin's promises are unknown, so the log must be repaired like a
	 * damaged one. */
	bool repairs;
	atomic_int told;    /* how a peer judged this node: enum err */
	atomic_int verdict; /* enum err; see replica_verdict() */

	pthread_mutex_t jobs_mutex; /* protects the two queues; a leaf */
	struct write_jobs writes;
	struct apply_jobs applies;
	atomic_uint_fast64_t written;           /* all writes up to this write_id are durable */
	atomic_uint_fast64_t write_began_ns;    /* when the current write began; 0: there is none */
	atomic_size_t write_bytes;              /* payload of the current write */
	uint64_t written_told, stalled_told_ns; /* used by the raft role alone */
	atomic_uint_fast64_t log_read_ns;       /* when the raft role last read old entries for a member; 0: never */
	struct histogram writes_took, applies_took;
	struct metrics_sources metrics; /* from other parts of the program */
	struct replica_status_source status_sources[REPLICA_STATUS_SOURCES_MAX];
	size_t status_source_count;
	atomic_uint_fast64_t applied;   /* the completions up to this index have run, too */
	atomic_uint_fast64_t ids_given; /* see replica_new_id() */

	/* Protects the changes to leases that were applied and that the raft role has not seen; a leaf. */
	pthread_mutex_t leased_mutex;
	struct kv_lease_event *leased;
	size_t leased_count, leased_capacity;

	/* The newest version that each of identity.members knows, by its latest hello; 0: there was none. */
	atomic_uint greeted[LIMIT_MEMBERS];
	struct known_peers *known_peers;
	struct reports *reports;
	struct digests *digests;
	struct topology topology; /* used by the keeper alone */
	struct readers *readers;
	atomic_bool told_reads_only; /* the last log line about this node's rights */
	atomic_size_t inbox_readers; /* messages in the inbox from members that only read */
	/* Members as the log names them beyond the applied state at the start; in the arena. Used while the state is
	 * behind log_members_index. */
	struct kv_member_list log_members;
	uint64_t log_members_index;
	struct snapshots *snapshots;
	pthread_mutex_t facts_mutex; /* protects the facts below; a leaf */
	struct raft_config config;
	struct report_marks marks; /* of this node */
	struct standing standing;
	struct replica_writers writers;
	struct replica_inquiries inquiries;
	struct twin twin;
	struct audit audit;
	struct vitals vitals;
	struct {
		uint64_t asked, asked_ns, done_ns, disputed_ns; /* used by the keeper alone */
		atomic_bool disputed;
		atomic_bool fetched;   /* another member's state waits to be installed */
		atomic_bool installed; /* another state was installed since the keeper last looked */
	} mend;
	pthread_t keeper;
	struct mailbox *keeper_bell;
	bool keeper_started;
	struct internal_proposal publish, alarm, compact, raise, convert;
	struct compactor compactor;                                                /* used by the keeper alone */
	uint64_t flush_asked_ns, flush_asked_index, reported_ns, reported_applied; /* used by the keeper alone */
	uint64_t standing_said_ns;
	uint64_t version_looked_ns, version_said_ns; /* about the version's warning; used by the keeper alone */
	uint32_t version_said_crc;
	uint64_t room_looked_ns, room_said_ns, handed_over_ns; /* about the disk; used by the keeper alone */
	/* When any member led last; 0: never; used by the keeper alone. */
	uint64_t led_ns;
	bool stands_back;
	atomic_bool disk_full, disk_has_plenty, log_waits; /* log_waits: for room on the disk */
	atomic_bool unaudited;                             /* see replica_set_unaudited() */
	atomic_uint_fast64_t twin_noted;                   /* the incarnation of the twin in DATA/twin */
	uint64_t reported_forwarder;
	int reported_role;
	struct dialled dialled;

	struct observer observer;
	struct counting counting;
	struct feed_client *feed_client; /* NULL: it is a member */
	struct feed_server *feed_server; /* NULL: it serves no observers */
	struct open_files *open_files;   /* NULL: the same, or it is a relay */
	uint64_t feed_looked_ns;         /* at the files of their certificate */

	/* The node's own reads; its health depends on them. */
	atomic_bool reads; /* one is under way */
	atomic_uint_fast64_t read_asked_ns, read_answered_ns;
	/* Used by the keeper alone: the latest one, and the latest one that was logged. */
	enum health health_seen, health_told;
	uint64_t health_since_ns; /* when health_seen last changed */
};

/* True if the node may make promises to other members, and use theirs. */
static inline bool replica_promises(struct replica *replica)
{
	return atomic_load(&replica->confirmed) && !atomic_load(&replica->has_twin);
}

/* The one that it shows to other nodes. NULL: none. */
static inline struct tls_files *replica_certificate(const struct replica *replica)
{
	return replica_is_observer(replica) ? replica->options.feed.certificate : replica->options.peer_certificate;
}

/* ---- post.c ---- */
struct letter *letter_new(struct letter content);
void letter_free(struct letter *letter);
void replica_drop_letters(struct mailbox_letter *letters);
/* Takes the letter, and wakes the raft role. */
void replica_post(struct replica *replica, struct letter *letter);
/* The same for a job for the log role, and for one for the apply role. */
void replica_write(struct replica *replica, struct write_job *job);
void replica_apply_later(struct replica *replica, struct apply_job *job);
/* Addresses an envelope that has only its body, and queues it for transport_flush(). The errors of transport_send(). */
enum err replica_send(struct replica *replica, uint64_t member, Peer__Envelope *envelope) MUST_USE;

/* ---- replica_raft.c ---- */
void replica_trace(void *argument, const char *line);
void replica_raft(void *argument); /* the duty of the crew */
enum err replica_loop_new(struct replica *replica, const struct raft_start *start, struct loop **ret_loop) MUST_USE;
bool replica_received(void *argument, struct arena *arena, Peer__Envelope *envelope);
void replica_delivered(void *argument, enum transport_loan loan);
void replica_unreachable(void *argument, uint64_t peer);

/* The members in the applied state, and the removed ones (unless NULL). In the arena. */
enum err replica_world_members(void *argument, struct arena *arena, struct kv_member_list *ret_members,
                               struct kv_member_list *ret_removed);

/* ---- replica_readers.c ---- */
/* Follows the applied state: call it at the start, and when the members or the whole state have changed. */
void replica_follow_readers(struct replica *replica);
/* The same for configurations that are about to be written to the log. By the raft role. */
void replica_foresee_readers(struct replica *replica, const struct write_job *job);
/* True if the message may go on. From a member that only reads, it may be changed: see replica/node/readers.h. Changes are
 * allocated in the arena. */
bool replica_admits(struct replica *replica, struct arena *arena, Peer__Envelope *envelope);
/* As loop_world.unheld. */
const char *replica_world_unheld(void *argument, uint64_t member, struct arena *arena);

/* ---- replica_log.c ---- */
void replica_log(void *argument); /* the duty of the crew */

/* ---- replica_apply.c ---- */
void replica_apply(void *argument); /* the duty of the crew */
/* True: the node stops, and the next start applies the rest. */
bool replica_ends_applying(void *argument);
/* Applies the log's entries up to `last`, which are known to be committed, before any thread runs. ERR_CANCELED: see
 * give_up. */
enum err replica_replay(struct replica *replica, uint64_t last) MUST_USE;

/* ---- replica_lease.c ---- */
void replica_leases_init(struct replica *replica);
void replica_leases_fini(struct replica *replica);
/* Observes the store on the apply role. */
struct kv_observer replica_lease_observer(struct replica *replica);
/* Passes the applied changes of leases to the loop. By the raft role. */
void replica_leases_told(struct replica *replica);
enum err replica_world_leases(void *argument, int64_t after, size_t max, struct arena *arena,
                              struct kv_lease_list *ret_list);

/* ---- replica_facts.c ---- */
void replica_config_set(struct replica *replica, const struct raft_config *config);
/* A copy in the arena; not for raft_config_fini(). */
struct raft_config replica_config(struct replica *replica, struct arena *arena);
/* The ids are in the arena. Returns their number. */
size_t replica_voters(struct replica *replica, struct arena *arena, uint64_t **ret_ids);
size_t replica_members(struct replica *replica, struct arena *arena, uint64_t **ret_ids);
bool replica_is_voter(struct replica *replica, uint64_t member);
bool replica_is_member(struct replica *replica, uint64_t member);  /* in either half of the configuration */
bool replica_is_learner(struct replica *replica, uint64_t member); /* as topology_is_learner() */
/* True if both this node and the member are learners: usually there is no connection between them. */
bool replica_is_fellow_learner(struct replica *replica, uint64_t member);
/* The voters and this node's marks: they decide whose state differs. In the arena. */
struct report_comparison replica_comparison(struct replica *replica, struct arena *arena);
/* Notes the checksum of the state if entries first … last include an index at which states are compared. By the apply
 * role. */
void replica_mark(struct replica *replica, uint64_t first, uint64_t last);

/* ---- replica_report.c ---- */
/* The status that this node sends to the others; in the arena. */
Peer__Status *replica_own_status(struct replica *replica, struct arena *arena);
void replica_broadcast_status(struct replica *replica);
void replica_heard_status(struct replica *replica, uint64_t member, const Peer__Status *status);

/* ---- replica_digest.c ---- */
/* If this node votes and the member does not: keeps its status for the other learners. */
void replica_forward_status(struct replica *replica, uint64_t member, const Peer__Status *status);
void replica_digest_review(struct replica *replica, uint64_t now_ns, struct arena *arena); /* by the keeper */
/* The voter that forwards between this node and learners. 0: none that can do so is heard. ON_ANY_THREAD */
uint64_t replica_forwarder(struct replica *replica);
void replica_heard_digest(struct replica *replica, const Peer__Digest *digest);

/* ---- replica_standing.c: callbacks of the transport, and their consequences, which the keeper handles ---- */
/* Why others cannot tell this member (0: one that is to be added) from the rest, with the remedy. NULL: they can. May
 * be in the arena. */
const char *replica_unproven(struct replica *replica, uint64_t member, struct arena *arena);
enum transport_verdict replica_judge(void *argument, const Peer__Hello *hello);
void replica_judged(void *argument, const Peer__Hello *answer);
bool replica_is_fresh(void *argument);
bool replica_speaks(void *argument, uint64_t peer, uint64_t directory);
void replica_standing_review(struct replica *replica, uint64_t now_ns);
/* Closes the connections to peers that are not members any more. They have to say hello again, and learn of their
 * removal. */
void replica_forget_removed(struct replica *replica, const struct kv_member_list *members);

/* ---- replica_writing.c ---- */
/* In the arena. NULL: nobody has called replica_share_writing(). */
Peer__Writing *replica_own_writing(struct replica *replica, struct arena *arena);
void replica_heard_writing(struct replica *replica, uint64_t member, const Peer__Writing *writing);

/* ---- replica_inquiry.c ---- */
void replica_heard_inquiry(struct replica *replica, uint64_t member, const Peer__Inquiry *message);

/* ---- replica_read_leases.c ---- */
void replica_world_recalled(void *argument); /* as loop_world.recalled */
/* A node that stops returns its read leases first, so that no save waits for it. */
void replica_return_read_leases(struct replica *replica);

/* ---- replica_room.c ---- */
/* The member that should lead when this node stops, because the disks of others are full. 0: the most up-to-date
 * voter. */
uint64_t replica_heir(struct replica *replica);
/* By the keeper. */
void replica_room_review(struct replica *replica, uint64_t now_ns, struct arena *arena);
/* False: a command that puts so many bytes must be refused. ON_ANY_THREAD */
bool replica_disk_takes(struct replica *replica, uint64_t put_bytes);
bool replica_wait_for_room(void *argument, uint64_t bytes); /* see raftlog_options */

/* ---- replica_twin.c ---- */
/* A peer has refused this node because it knows a later start of the same member. */
void replica_twin_told(struct replica *replica, const Peer__Hello *answer);
/* By the keeper. */
void replica_twin_review(struct replica *replica, uint64_t now_ns, struct arena *arena);

/* ---- replica_mend.c ---- */
/* Compares the states of the members, and has a state that differs replaced. By the keeper. */
void replica_mend_review(struct replica *replica, uint64_t now_ns, struct arena *arena);
/* True if a majority of the voters has another state than that member. */
bool replica_contradicts(struct replica *replica, uint64_t member, struct arena *arena, uint64_t *ret_index);
/* Tells whether this job may be done. By the apply role, while the state differs. Nothing is applied to such a state.
 * Another member's state waits until this node's log has reached its index on disk; otherwise the log would end below
 * the state after a power cut, and count as damaged. */
bool replica_mend_takes(struct replica *replica, const struct apply_job *job);
/* By the apply role: installs another member's state; and what follows after any state was installed. */
void replica_mend_install(struct replica *replica, const struct apply_job *job);
void replica_mended(struct replica *replica);
/* Saves on disk what the differing state has and the snapshot in that directory lacks. Call it before the snapshot is
 * installed. */
void replica_mend_keep(struct replica *replica, const char *directory);
/* A part of the state cannot be read: has the state replaced if another member votes, and ends the process if not. By
 * the apply role, or before it runs. */
void replica_mend_unreadable(struct replica *replica);
/* True if an earlier start found that the state differs, and the state was not replaced since. */
bool replica_differed(const struct replica *replica);

/* ---- replica_alarms.c: by the keeper, on a leader ---- */
void replica_alarms_review(struct replica *replica, struct arena *arena);

/* ---- replica_snapshot.c ---- */
struct snapshots *replica_snapshots_new(struct replica *replica);

/* ---- replica_version.c ---- */
/* The newest cluster version that this node knows. */
unsigned replica_knows(const struct replica *replica);
/* True if a hello or a joiner with this newest known version is older than the cluster's version. */
bool replica_is_too_old(struct replica *replica, unsigned knows);
/* Notes the version in the hello of an initial member. ON_ANY_THREAD */
void replica_greeted(struct replica *replica, const Peer__Hello *hello);
/* True if the latest hello of this initial member was refused for its version. ON_ANY_THREAD */
bool replica_refused_as_old(struct replica *replica, uint64_t member);
/* As loop_world.first_command. */
struct blob *replica_world_first_command(void *argument);
/* The version for status and metrics. 0: the cluster is new, and this node has not applied its first entry. */
unsigned replica_version_shown(struct replica *replica);
void replica_version_review(struct replica *replica, struct arena *arena); /* by the keeper */

/* ---- status.c ---- */
enum health replica_health(struct replica *replica);

/* ---- replica_health.c: by the keeper ---- */
void replica_health_review(struct replica *replica, uint64_t now_ns);
void replica_health_tell(struct replica *replica, uint64_t now_ns); /* only the log lines */

/* ---- replica_join.c ---- */
void replica_asked(void *argument, uint64_t ticket, const Peer__Join *join);

/* ---- serve.c ---- */
/* A leader that stops transfers leadership to another member first. */
void replica_hand_over(struct replica *replica);
/* True on a leader with its lease. The state at *ret_index then includes everything that is committed. */
bool replica_lease_index(struct replica *replica, uint64_t *ret_index);

/* ---- proposals of the node itself ---- */
/* Proposes the command, unless one of this kind is under way. The outcome is ignored: the caller proposes it again
 * while the reason remains. By the keeper. */
void replica_propose_internal(struct replica *replica, struct internal_proposal *proposal,
                              const struct kv_command *command);

/* ---- replica_keeper.c: runs a few times a second ---- */
void replica_keeper_start(struct replica *replica);
void replica_keeper_stop(struct replica *replica);
/* Begins its next round now. ON_ANY_THREAD */
void replica_keeper_wake(struct replica *replica);
/* Tells the transport the peers that the state and the configuration name. */
void replica_peers_refresh(struct replica *replica);
