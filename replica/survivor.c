/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/survivor.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/random.h"
#include "base/role.h"
#include "replica/private.h"
#include "store/backup/backup.h"

#define SURVIVOR_WORK "recovering"
enum { SURVIVOR_READ_ENTRIES = 256, SURVIVOR_READ_BYTES = 8 << 20 };

/* ---- the plan ---- */

/* If the other voter runs 0.5.0 or older, it could have promoted such a learner without this member, and the two would
 * have been a majority. Later releases need both voters for that: see loop_changed_config(). */
static bool survivor_is_candidate(const struct replica *replica, bool reads_only, bool wants_no_vote)
{
	return replica->options.voters_max != 1 && !reads_only && !wants_no_vote;
}

/* The configurations of the state and of the log after it. The last one is not enough: if it was never committed, the
 * others may have gone on with an earlier one. */
struct survivor_past {
	bool was_needed;             /* every quorum of each of them includes this member */
	struct kv_member_list added; /* the members that only the log names */
};

static void survivor_note(const struct replica *replica, struct bytes payload, const struct kv_member_list *present,
                          struct arena *arena, struct survivor_past *past)
{
	struct raft_config config = {0};
	struct configuration configuration = {0};
	struct bytes facts;
	size_t voters = 0;
	past->was_needed &= raft_config_decode(payload, &config, &facts) == ERR_OK &&
	                    configuration_decode(arena_dup(arena, payload), arena, &configuration) == ERR_OK;
	for (size_t at = 0; at < config.count; at++)
		voters += config.members[at].voter;
	const struct raft_member *self = raft_config_find(&config, replica->identity.member);
	/* In a joint configuration these are the new voters. Each commit needs their majority, also after it ends. */
	past->was_needed &= self != NULL && self->voter && voters <= 2;
	for (size_t at = 0; at < configuration.fact_count; at++) {
		struct kv_member fact = configuration.facts[at];
		const struct raft_member *member = raft_config_find(&config, fact.id);
		if (member != NULL && !member->voter &&
		    survivor_is_candidate(replica, fact.reads_only, fact.wants_no_vote))
			past->was_needed = false;
		if (member == NULL || fact.peer_urls == NULL ||
		    members_find(present->members, present->count, fact.id) != NULL ||
		    members_find(past->added.members, past->added.count, fact.id) != NULL)
			continue;
		fact.name = fact.name ?: "";
		past->added.members = arena_more(arena, past->added.members, past->added.count, sizeof fact);
		past->added.members[past->added.count++] = fact;
	}
	raft_config_fini(&config);
}

static struct survivor_past survivor_read_past(struct replica *replica, uint64_t last_index, struct arena *arena)
{
	struct survivor_past past = {.was_needed = true};
	struct kv_member_list present;
	struct bytes payload;
	uint64_t index = store_applied(replica->store) + 1;
	if (replica_world_members(replica, arena, &present, NULL) != ERR_OK ||
	    store_config(replica->store, arena, &payload) != ERR_OK)
		return (struct survivor_past){0};
	survivor_note(replica, payload, &present, arena, &past);
	for (size_t count = 0; index <= last_index; index += count) {
		AUTO_ARENA struct arena piece = {0};
		struct raftlog_entry *entries = NULL;
		if (raftlog_read(replica->log, index, SURVIVOR_READ_ENTRIES, SURVIVOR_READ_BYTES, &piece, &entries,
		                 &count) != ERR_OK)
			return (struct survivor_past){.added = past.added};
		for (size_t at = 0; at < count; at++)
			if (entries[at].kind == RAFT_ENTRY_CONFIG)
				survivor_note(replica, entries[at].payload, &present, arena, &past);
	}
	return past;
}

struct kv_member_list replica_unapplied_members(struct replica *replica, struct arena *arena)
{
	return survivor_read_past(replica, atomic_load(&replica->shown.last_index), arena).added;
}

/* A sole voter has no partner that could promote anyone. It lacks a quorum if it lost its peer while removing it. */
static bool survivor_has_candidate(const struct replica *replica, const struct replica_status *status)
{
	bool has_partner = false, has_candidate = false;
	for (const struct replica_member_status *it = status->members; it < status->members + status->member_count;
	     it++) {
		has_partner |= it->is_voter && !it->self;
		has_candidate |= !it->is_voter && survivor_is_candidate(replica, it->reads_only, it->wants_no_vote);
	}
	return has_partner && has_candidate;
}

static enum err survivor_check_self(struct replica *replica, const struct replica_status *status,
                                    struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	struct kv_member_list list = {0};
	enum health health = member_health(replica);
	if (status->reads_only)
		return problem_set(problem, "this member is read-only; run the command on a member with write access");
	if (atomic_load(&replica->repair->mend.disputed))
		health = HEALTH_DISPUTED;
	bool is_sound = health != HEALTH_DIFFERS && health != HEALTH_DAMAGED && health != HEALTH_COPIED &&
	                health != HEALTH_DISPUTED;
	if (!is_sound)
		return problem_set(problem, "%s; run the command on another member, or start from a backup",
		                   health_trouble(health)->reason);
	if (status->has_quorum)
		return problem_set(problem,
		                   "the cluster has a quorum; to drop a lost member, use 'etcfs member remove' "
		                   "or 'etcfs setup --replace'");
	if (health != HEALTH_NO_LEADER && health != HEALTH_CERTIFICATES && health != HEALTH_WAS_REFUSED &&
	    health != HEALTH_WELL)
		return problem_set(problem, "%s; %s", health_trouble(health)->reason, health_trouble(health)->remedy);
	if (!replica_promises(replica) || replica_world_members(replica, &arena, &list, NULL) != ERR_OK ||
	    members_find(list.members, list.count, replica->identity.member) == NULL)
		return problem_set(problem, "this member has not finished joining; run the command on another member");
	return ERR_OK;
}

/* Whether the members that respond are a majority of the voters, and of the old ones in a joint configuration. */
static bool survivor_hears_quorum(struct replica *replica, const struct replica_status *status)
{
	size_t voters = 0, heard = 0, old_voters = 0, old_heard = 0;
	pthread_mutex_lock(&replica->facts_mutex);
	for (size_t at = 0; at < status->member_count; at++) {
		const struct raft_member *member = raft_config_find(&replica->config, status->members[at].id);
		if (member == NULL)
			continue;
		voters += member->voter;
		heard += member->voter && status->members[at].reachable;
		old_voters += member->voter_outgoing;
		old_heard += member->voter_outgoing && status->members[at].reachable;
	}
	pthread_mutex_unlock(&replica->facts_mutex);
	return heard > voters / 2 && (old_voters == 0 || old_heard > old_voters / 2);
}

static enum err survivor_check_others(struct replica *replica, const struct replica_status *status, uint64_t last_index,
                                      struct problem *problem)
{
	for (const struct replica_member_status *it = status->members; it < status->members + status->member_count;
	     it++) {
		if (!it->self && it->reachable && !it->reads_only && it->last_index > last_index)
			return problem_set(
			    problem,
			    "%s is running and has more changes than this member; run the command there, "
			    "or stop etcfsd there to discard them",
			    it->name);
	}
	if (survivor_hears_quorum(replica, status))
		return problem_set(problem, "a majority of the voters is responding, so the cluster may get its quorum "
		                            "back; see 'etcfs health'");
	return ERR_OK;
}

enum err replica_plan_recovery(struct replica *replica, const struct replica_status *status,
                               struct replica_recovery *ret_recovery, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	struct replica_recovery plan = {.term = atomic_load(&replica->shown.term),
	                                .last_index = atomic_load(&replica->shown.last_index)};
	TRY(survivor_check_self(replica, status, ret_problem));
	TRY(survivor_check_others(replica, status, plan.last_index, ret_problem));
	plan.was_refused = refused_since_leader(replica);
	plan.is_complete = !plan.was_refused && !survivor_has_candidate(replica, status) &&
	                   survivor_read_past(replica, plan.last_index, &arena).was_needed;
	*ret_recovery = plan;
	return ERR_OK;
}

void replica_ask_recovery(struct replica *replica, const struct replica_recovery *recovery)
{
	pthread_mutex_lock(&replica->facts_mutex);
	replica->driver->recovery = *recovery;
	pthread_mutex_unlock(&replica->facts_mutex);
}

bool replica_wants_recovery(struct replica *replica)
{
	pthread_mutex_lock(&replica->facts_mutex);
	bool wants = replica->driver->recovery.last_index != 0;
	pthread_mutex_unlock(&replica->facts_mutex);
	return wants;
}

/* ---- steps 1 to 3 ---- */

struct survivor {
	struct replica *replica;
	struct arena arena;
	const char *work, *old, *backup; /* paths */
	struct kv_member_list former;    /* the members of the old cluster, as the new one records them */
	enum err err;
};

static enum err survivor_apply(struct replica *replica, struct store *store, const char *checkpoint)
{
	AUTO_ARENA struct arena arena = {0};
	TRY(store_snapshot_make(replica->store, checkpoint, &arena, &(struct store_snapshot){0}));
	TRY(store_snapshot_install(store, checkpoint));
	while (store_applied(store) < replica->driver->recovery.last_index) {
		struct raftlog_entry *from = NULL;
		size_t count = 0;
		arena_reset(&arena);
		TRY(raftlog_read(replica->log, store_applied(store) + 1, SURVIVOR_READ_ENTRIES, SURVIVOR_READ_BYTES,
		                 &arena, &from, &count));
		struct store_entry *entries = arena_zero(&arena, count, sizeof *entries);
		for (size_t at = 0; at < count; at++)
			entries[at] = replica_store_entry(&from[at], &arena);
		store_apply(store, entries, count, NULL, NULL);
		if (store_is_unreadable(store))
			return ERR_CORRUPT;
	}
	return ERR_OK;
}

static enum err survivor_write_backup(const struct replica *replica, struct store *store, const char *path)
{
	const struct replica_options *options = &replica->options;
	const struct backup_wish wish = {.history = true,
	                                 .version = options->version,
	                                 .node = options->name,
	                                 .cluster = replica->identity.cluster,
	                                 .made_ns = clock_wall_ns()};
	AUTO_FD int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return err_from_errno(errno);
	AUTO_BUFFER struct buffer piece;
	buffer_init(&piece, SIZE_MAX);
	struct backup_writer *writer = NULL;
	struct kv_view *view = kv_view_open(store_kv(store));
	enum err err = backup_writer_new(view, &wish, &writer);
	kv_view_close(view);
	for (bool is_done = false; err == ERR_OK && !is_done; buffer_clear(&piece)) {
		bool gives_up = options->give_up != NULL && options->give_up(options->patience_argument);
		err = gives_up ? ERR_CANCELED : backup_writer_next(writer, &piece, &is_done);
		if (err == ERR_OK)
			err = file_write_all(fd, buffer_bytes(&piece));
	}
	backup_writer_free(writer);
	return err == ERR_OK && fsync(fd) != 0 ? err_from_errno(errno) : err;
}

static struct kv_member survivor_name_of(const struct kv_member *member)
{
	return (struct kv_member){.id = member->id, .name = member->name, .peer_urls = ""};
}

/* The history needs the names of all members, and the new cluster looks out for those that it drops. */
static enum err survivor_list_former(struct survivor *survivor)
{
	const struct identity *identity = &survivor->replica->identity;
	struct kv_member_list present, removed, added = replica_unapplied_members(survivor->replica, &survivor->arena);
	TRY(replica_world_members(survivor->replica, &survivor->arena, &present, &removed));
	struct kv_member *all = arena_zero(&survivor->arena, removed.count + present.count + added.count, sizeof *all);
	size_t count = 0;
	for (const struct kv_member *it = removed.members; it < removed.members + removed.count; it++)
		all[count++] = dropped_is_record(it) ? *it : survivor_name_of(it);
	for (const struct kv_member *it = present.members; it < present.members + present.count; it++)
		all[count++] =
		    it->id != identity->member ? dropped_record(it, identity->cluster) : survivor_name_of(it);
	for (size_t at = 0; at < added.count; at++)
		all[count++] = dropped_record(&added.members[at], identity->cluster);
	survivor->former = (struct kv_member_list){all, count};
	return ERR_OK;
}

/* Every other machine has lost its membership, so its certificates end like those of a removed member: see
 * replica/certificates.c. `store` has the whole log applied, so it also knows those that were recorded last. */
static enum err survivor_end_certificates(struct survivor *survivor, struct store *store)
{
	struct kv_member_list present, removed;
	struct kv_view *view = kv_view_open(store_kv(store));
	enum err err = kv_members(view, &survivor->arena, &present);
	if (err == ERR_OK)
		err = kv_members_removed(view, &survivor->arena, &removed);
	kv_view_close(view);
	TRY(err);
	for (size_t at = 0; at < survivor->former.count; at++) {
		struct kv_member *former = &survivor->former.members[at];
		const struct kv_member *row = members_find(present.members, present.count, former->id)
		                                  ?: members_find(removed.members, removed.count, former->id);
		if (row != NULL && former->id != survivor->replica->identity.member)
			former->certificates = row->certificates;
	}
	return ERR_OK;
}

static enum err survivor_export(struct survivor *survivor)
{
	struct replica *replica = survivor->replica;
	const struct store_options options = {.directory = arena_format(&survivor->arena, "%s/copy", survivor->work),
	                                      .memory_bytes = replica->options.memory_bytes,
	                                      .version_max = replica->options.version_max,
	                                      .law = replica->options.law};
	struct store *store;
	TRY(store_open(&options, &store));
	enum err err = survivor_apply(replica, store, arena_format(&survivor->arena, "%s/checkpoint", survivor->work));
	if (err == ERR_OK)
		err = survivor_end_certificates(survivor, store);
	if (err == ERR_OK)
		err = survivor_write_backup(replica, store, survivor->backup);
	store_close(store);
	return err == ERR_OK ? file_remove_tree(options.directory) : err;
}

static enum err survivor_found(struct survivor *survivor)
{
	struct replica *replica = survivor->replica;
	const struct replica_restore restore = {.file = survivor->backup,
	                                        .former = &survivor->former,
	                                        .keeps_revisions = replica->driver->recovery.is_complete,
	                                        .recovers = replica->identity.cluster};
	struct replica_options options = replica->options;
	options.data_directory = survivor->work;
	options.restore = &restore;
	struct identity derived, identity = replica->identity;
	struct kv_member self;
	struct kv_view *view = kv_view_open(store_kv(replica->store));
	enum err err = kv_member(view, identity.member, &survivor->arena, &self);
	kv_view_close(view);
	TRY(err);
	TRY(identity_derive(&options, &survivor->arena, &derived));
	AUTO_FREE char *urls = replica_own_urls(replica, &self);
	self.peer_urls = urls;
	identity.members = &self;
	identity.member_count = 1;
	identity.contact_count = 0;
	identity.directory = random_from_system();
	identity.formed = false;
	TRY(restore_begin(&options, &identity));
	/* The options still describe the old cluster, and the next start must accept them: see identity_check(). */
	self.peer_urls = members_find(derived.members, derived.member_count, derived.member)->peer_urls;
	identity.joined = true;
	return identity_save(survivor->work, &identity);
}

static enum err survivor_prepare(struct survivor *survivor)
{
	TRY(file_make_directory(survivor->work, 0700));
	TRY(file_make_directory(survivor->old, 0700));
	TRY(survivor_list_former(survivor));
	TRY(survivor_export(survivor));
	TRY(identity_save(survivor->old, &survivor->replica->identity));
	return survivor_found(survivor);
}

static void *survivor_main(void *argument)
{
	struct survivor *survivor = argument;
	role_take(&role_apply);
	role_check(&role_apply);
	survivor->err = survivor_prepare(survivor);
	return NULL;
}

void replica_recover(struct replica *replica)
{
	const struct replica_recovery *plan = &replica->driver->recovery;
	const struct loop_published *shown = &replica->shown;
	if (atomic_load(&shown->leader) != 0 || atomic_load(&shown->term) != plan->term ||
	    atomic_load(&shown->last_index) != plan->last_index) {
		log_error("recover_failed", "reason=\"other members have come back\" remedy=\"see `etcfs status`\"");
		return;
	}
	struct survivor survivor = {.replica = replica};
	survivor.work = arena_format(&survivor.arena, "%s/" SURVIVOR_WORK, replica->options.data_directory);
	survivor.old = arena_format(&survivor.arena, "%s/old", survivor.work);
	survivor.backup = arena_format(&survivor.arena, "%s/state.backup", survivor.old);
	pthread_t thread; /* the apply role needs a thread of its own */
	check(pthread_create(&thread, NULL, survivor_main, &survivor) == 0);
	pthread_join(thread, NULL);
	if (survivor.err != ERR_OK)
		log_error("recover_failed",
		          "path=%s reason=\"%s\" remedy=\"fix the cause, and run `etcfs recover` again\"",
		          survivor.work, err_text(survivor.err));
	arena_fini(&survivor.arena);
}

/* ---- steps 4 and 5 ---- */

/* A name that is missing was moved before a power cut, or has never existed. */
static enum err survivor_move(const char *from, const char *name, const char *to, const char *new_name)
{
	AUTO_ARENA struct arena arena = {0};
	const char *path = arena_format(&arena, "%s/%s", from, name);
	if (rename(path, arena_format(&arena, "%s/%s", to, new_name)) == 0 || errno == ENOENT)
		return ERR_OK;
	int error = errno;
	log_error("file_failed", "call=rename path=%s error=\"%s\"", path, strerror(error));
	return err_from_errno(error);
}

static enum err survivor_sync(const char *to, const char *from)
{
	TRY(file_sync_directory(to));
	return file_sync_directory(from);
}

static enum err survivor_switch(const char *data, const char *work, struct arena *arena)
{
	static const char *const former[] = {"log", "store", "peers", "peer.urls", "timeline", REFUSED_FILE};
	const char *old = arena_format(arena, "%s/old", work);
	struct identity identity;
	TRY(identity_load(work, arena, &identity));
	TRY(survivor_sync(work, data)); /* the process may have ended before it had synced the identity */
	for (size_t at = 0; at < sizeof former / sizeof *former; at++)
		TRY(survivor_move(data, former[at], old, former[at]));
	if (access(old, F_OK) == 0)
		TRY(survivor_sync(old, data));
	/* etcfs recover derives this name from the status, which shows the id without leading zeros. */
	const char *kept = arena_format(arena, REPLICA_BEFORE_RECOVERY "%" PRIx64, identity.cluster);
	TRY(survivor_move(work, "old", data, kept));
	TRY(survivor_move(work, "restoring", data, "restoring"));
	TRY(survivor_move(work, "installing", data, "installing"));
	TRY(survivor_sync(data, work));
	TRY(survivor_move(work, "identity", data, "identity"));
	TRY(survivor_sync(data, work));
	log_info("recovered", "cluster=%016" PRIx64 " old_state=%s/%s", identity.cluster, data, kept);
	return ERR_OK;
}

enum err survivor_finish(const char *data_directory)
{
	AUTO_ARENA struct arena arena = {0};
	const char *work = arena_format(&arena, "%s/" SURVIVOR_WORK, data_directory);
	if (access(arena_format(&arena, "%s/identity", work), F_OK) == 0 || errno != ENOENT)
		TRY(survivor_switch(data_directory, work, &arena));
	return file_remove_tree(work);
}
