/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Distributes revocation lists through the file CRL_KEY, which is part of every profile. A thread of each node
 * merges the file into the node's own lists, and saves those to disk. If the file lacks one of them, a member that may
 * write stores it again. This publishes a new list, and also repairs a file that was deleted or rolled back.
 * The leader adds the certificates of removed members to its own lists, and so publishes them in the same way.
 */
#include <stdlib.h>
#include <unistd.h>

#include "api/control/rows.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/proto.h"
#include "base/thread.h"
#include "base/wait.h"
#include "store/object/profile.h"
#include "store/subtree/publish.h"
#include "store/subtree/synced_key.h"

#define CRL_COPY "published-crl.pem"

enum {
	CRL_PASS_MS = 1000,
	CRL_CALL_MS = 2000,
	CRL_SAVE_AGAIN_MS = 60000, /* after a failure */
	CRL_BYTES_MAX = 4 << 20,   /* about 80,000 certificates */
	CRL_PROFILES_MAX = 1024,   /* in one transaction */
	CRL_MODE = 0644,
};

/* What a pass has found. */
struct crl_state {
	int64_t revision, time_ns; /* of the file; 0: there is none */
	uint64_t changes;          /* as in tls_published_state */
	bool has_list;             /* of a CA that this node trusts */
	bool is_incomplete;        /* this node has a list that the file lacks */
	int64_t enforced_revision;
	enum err err; /* of the last attempt to store the file */
};

struct crl {
	struct replica *replica;
	struct control_crl_options options;
	struct thread thread;
	struct arena arena; /* of the next two */
	struct bytes completed, saved;
	uint64_t save_ms;
	int64_t checked_revision; /* at which all profiles had the file */

	pthread_mutex_t mutex; /* protects the rest; a leaf */
	pthread_cond_t wake;
	bool is_stopping, is_due;
	struct crl_state state;
};

static struct crl_state crl_state(struct crl *crl)
{
	pthread_mutex_lock(&crl->mutex);
	const struct crl_state state = crl->state;
	pthread_mutex_unlock(&crl->mutex);
	return state;
}

/* All zero: there is no file. */
static struct kv_record crl_look(struct kv_view *view, struct arena *arena)
{
	struct kv_record record;
	return kv_look(view, BYTES_LITERAL(CRL_KEY), arena, &record) == ERR_OK ? record : (struct kv_record){0};
}

/* ---- receiving ---- */

static void crl_save(struct crl *crl)
{
	AUTO_ARENA struct arena arena = {0};
	for (const char *const *directory = crl->options.directories; *directory != NULL; directory++) {
		const char *path = arena_format(&arena, "%s/" CRL_COPY, *directory);
		struct bytes found;
		if (access(*directory, W_OK) != 0 ||
		    (file_read(path, CRL_BYTES_MAX, &arena, &found) == ERR_OK && bytes_equal(found, crl->saved)))
			continue;
		if (file_replace(path, crl->saved, CRL_MODE) != ERR_OK)
			crl->save_ms =
			    clock_steady_ms() + CRL_SAVE_AGAIN_MS; /* logged; the lists are enforced anyway */
	}
}

/* A user who has found a signed list must not be able to publish it: it may break the quorum. */
static enum err crl_fetch(struct kv_view *view, struct arena *arena, struct kv_record *record)
{
	struct synced_key key = {0};
	if (record->mod_revision != 0)
		TRY(synced_key_of(view, record, &key));
	if (synced_key_is_trusted(&key) && record->value.size <= CRL_BYTES_MAX)
		return kv_content(view, arena, record);
	record->value = BYTES_NONE;
	return ERR_OK;
}

static void crl_receive(struct crl *crl, struct kv_view *view, struct crl_state *state)
{
	AUTO_ARENA struct arena arena = {0};
	struct tls_published *published = crl->options.published;
	struct kv_record record = crl_look(view, &arena);
	uint64_t changes = tls_published_state(published).changes;
	if (record.mod_revision == state->revision && record.time_ns == state->time_ns && changes == state->changes)
		return;
	if (crl_fetch(view, &arena, &record) != ERR_OK)
		return; /* logged */
	const struct bytes before = arena_dup(&arena, crl->saved);
	arena_reset(&crl->arena);
	const struct tls_published_merge merge = tls_published_merge(published, record.value, &crl->arena);
	crl->completed = merge.completed;
	crl->saved = tls_published_text(published, &crl->arena);
	if (!bytes_equal(before, crl->saved)) {
		log_info("crl_loaded", "bytes=%zu", crl->saved.size);
		crl->save_ms = clock_steady_ms();
	}
	*state = (struct crl_state){.revision = record.mod_revision,
	                            .time_ns = record.time_ns,
	                            .changes = changes,
	                            .has_list = merge.valid_count != 0,
	                            .is_incomplete = merge.completed.size != 0,
	                            .enforced_revision = state->enforced_revision};
}

/* This cannot be undone, so it needs the present state, and the leader's view of the certificates that are in use. */
static void crl_end_removed(struct crl *crl)
{
	AUTO_ARENA struct arena arena = {0};
	struct tls_published *published = crl->options.published;
	const struct replica_place place = replica_place(crl->replica);
	if (place.leader_id != place.member_id ||
	    replica_ended_certificates(crl->replica, published, &arena).count == 0 ||
	    replica_barrier_wait(crl->replica, clock_steady_ns() + CRL_CALL_MS * CLOCK_NS_PER_MS) != ERR_OK)
		return;
	const struct replica_serials ended = replica_ended_certificates(crl->replica, published, &arena);
	for (size_t at = 0; at < ended.count; at++) {
		tls_published_end(published, ended.items[at]);
		log_info("certificate_ended", "serial=%s reason=\"its member was removed\"", ended.items[at]);
	}
}

/* ---- storing ---- */

static uint64_t crl_new_id(void *replica)
{
	return replica_new_id(replica);
}

/* False: it has no room for another path. */
static bool profile_add_crl(struct profile *profile, struct arena *arena)
{
	struct bytes *paths = arena_zero(arena, profile->path_count + 1, sizeof *paths);
	for (size_t at = 0; at < profile->path_count; at++)
		paths[at] = profile->paths[at];
	paths[profile->path_count++] = BYTES_LITERAL(CRL_KEY);
	profile->paths = paths;
	return profile_normalize(profile, arena) == ERR_OK;
}

/* A relay serves only profiles that its own covers, so a full profile must keep covering what it covers now. */
static enum err crl_plan_profiles(struct tree_plan *plan)
{
	struct profile *all, *full = NULL;
	size_t count, full_count = 0, planned = 0;
	TRY(profile_list(plan->view, plan->arena, &all, &count));
	for (size_t at = 0; at < count; at++) {
		struct profile grown = all[at];
		if (profile_includes(&grown, plan->path) || profile_add_crl(&grown, plan->arena))
			continue;
		full = arena_more(plan->arena, full, full_count, sizeof *full);
		full[full_count++] = all[at];
	}
	for (size_t at = 0; at < count && planned < CRL_PROFILES_MAX; at++) {
		bool stays = profile_includes(&all[at], plan->path);
		for (size_t other = 0; other < full_count && !stays; other++)
			stays = profile_covers(&full[other], &all[at]);
		if (stays || !profile_add_crl(&all[at], plan->arena))
			continue;
		const struct kv_txn txn = profile_plan_put(&all[at], plan->arena);
		tree_plan_add(plan, &txn);
		planned++;
	}
	return ERR_OK;
}

static enum err crl_plan(const struct crl *crl, struct tree_plan *plan)
{
	const struct attr attr = {.mode = S_IFREG | CRL_MODE, .atime_ns = plan->now_ns, .mtime_ns = plan->now_ns};
	const struct tree_want want = {.key = plan->path, .mode = attr.mode, .value = crl->completed, .attr = &attr};
	const struct tree_publish asked = {.wants = &want, .count = 1, .base_revision = kv_view_revision(plan->view)};
	if (crl->completed.size != 0)
		TRY(tree_publish(plan, &asked));
	return crl_plan_profiles(plan);
}

/* A full store must not block a revocation. */
static enum err crl_propose(struct crl *crl, const struct tree_plan *plan)
{
	uint64_t deadline_ns = clock_steady_ns() + CRL_CALL_MS * CLOCK_NS_PER_MS;
	const struct kv_command command = {
	    .kind = KV_COMMAND_TXN, .txn = tree_plan_txn(plan), .quota_bytes = REPLICA_BEYOND_QUOTA};
	struct kv_result *result;
	TRY(replica_propose_wait(crl->replica, &command, deadline_ns, &result));
	enum err err = result->err;
	kv_result_free(result);
	return err;
}

/* The transaction has guards, so it does no harm if the view is stale, or if several members propose it. */
static enum err crl_store(struct crl *crl, struct kv_view *view)
{
	AUTO_ARENA struct arena arena = {0};
	struct tree_plan plan = {.view = view,
	                         .arena = &arena,
	                         .path = BYTES_LITERAL(CRL_KEY),
	                         .now_ns = clock_wall_ns(),
	                         .new_id = crl_new_id,
	                         .argument = crl->replica};
	if (crl->completed.size == 0 && crl->checked_revision == kv_view_revision(view))
		return ERR_OK;
	if (replica_place(crl->replica).leader_id == 0 || replica_session(crl->replica) == 0)
		return ERR_NO_LEADER;
	TRY(crl_plan(crl, &plan));
	if (plan.op_count != 0)
		return crl_propose(crl, &plan);
	crl->checked_revision = kv_view_revision(view);
	return ERR_OK;
}

/* ---- the thread ---- */

static void crl_pass(struct crl *crl)
{
	struct crl_state state = crl_state(crl);
	crl_end_removed(crl);
	struct kv_view *view = kv_view_open(replica_kv(crl->replica));
	crl_receive(crl, view, &state);
	if (crl->save_ms != 0 && clock_steady_ms() >= crl->save_ms) {
		crl->save_ms = 0;
		crl_save(crl);
	}
	if ((state.has_list || state.is_incomplete) && !replica_is_observer(crl->replica) &&
	    !replica_reads_only(crl->replica))
		state.err = crl_store(crl, view);
	kv_view_close(view);
	view = kv_view_open(replica_kv(crl->replica));
	crl_receive(crl, view, &state);
	kv_view_close(view);
	if (tls_published_state(crl->options.published).is_enforced)
		state.enforced_revision = state.revision;
	pthread_mutex_lock(&crl->mutex);
	crl->state = state;
	pthread_mutex_unlock(&crl->mutex);
}

static void *crl_run(void *argument)
{
	struct crl *crl = argument;
	for (bool is_stopping = false; !is_stopping;) {
		crl_pass(crl);
		uint64_t until_ns = clock_steady_ns() + CRL_PASS_MS * CLOCK_NS_PER_MS;
		pthread_mutex_lock(&crl->mutex);
		while (!crl->is_stopping && !crl->is_due && wait_until(&crl->wake, &crl->mutex, until_ns))
			continue;
		is_stopping = crl->is_stopping && !crl->is_due;
		crl->is_due = false;
		pthread_mutex_unlock(&crl->mutex);
	}
	return NULL;
}

static void crl_wake(struct crl *crl, bool *reason)
{
	pthread_mutex_lock(&crl->mutex);
	*reason = true;
	pthread_cond_signal(&crl->wake);
	pthread_mutex_unlock(&crl->mutex);
}

struct tls_published *control_crl_load(const char *const *directories)
{
	AUTO_ARENA struct arena arena = {0};
	struct tls_published *published = tls_published_new();
	struct bytes text;
	for (; *directories != NULL; directories++)
		if (file_read(arena_format(&arena, "%s/" CRL_COPY, *directories), CRL_BYTES_MAX, &arena, &text) ==
		    ERR_OK)
			tls_published_load(published, text);
	return published;
}

struct crl *control_crl_new(struct replica *replica, const struct control_crl_options *options)
{
	struct crl *crl = memory_new(sizeof *crl);
	*crl = (struct crl){
	    .replica = replica, .options = *options, .mutex = PTHREAD_MUTEX_INITIALIZER, .state.changes = UINT64_MAX};
	wait_cond_init(&crl->wake);
	return crl;
}

enum err control_crl_start(struct crl *crl)
{
	return crl->options.published != NULL ? thread_start(&crl->thread, "crl", crl_run, crl) : ERR_OK;
}

void control_crl_stop(struct crl *crl)
{
	crl_wake(crl, &crl->is_stopping);
	thread_join(&crl->thread);
}

void control_crl_free(struct crl *crl)
{
	control_crl_stop(crl);
	pthread_cond_destroy(&crl->wake);
	arena_fini(&crl->arena);
	free(crl);
}

/* ---- for other threads ---- */

void control_crl_add_status(void *argument, struct arena *arena, struct replica_status *status)
{
	struct crl *crl = argument;
	const struct crl_state state = crl_state(crl);
	struct replica_vitals *vitals = &status->vitals;
	struct kv_view *view = kv_view_open(replica_kv(crl->replica));
	int64_t revision = crl_look(view, arena).mod_revision;
	kv_view_close(view);
	status->crl_revision = state.has_list ? revision : 0;
	vitals->crl_revision = crl->options.published != NULL ? state.enforced_revision : revision;
	vitals->crl_is_unpublished =
	    state.is_incomplete && state.revision == revision && replica_is_up_to_date(crl->replica);
	vitals->enforces_crl = revision != 0 && vitals->crl_revision == revision;
	vitals->revocations = crl->options.published != NULL ? tls_published_revocations(crl->options.published)
	                                                     : (struct tls_revocations){.is_known = true};
	if (crl->options.certificate == NULL)
		return;
	struct tls_context *context = tls_files_context(crl->options.certificate);
	vitals->certificate = tls_context_identity(context);
	status->ca_count = tls_context_cas(context, arena, &status->cas);
	tls_context_unref(context);
}

void control_crl(struct rpc_call *call)
{
	struct crl *crl = call->service->crl;
	struct tls_published *published = crl->options.published;
	const Etcfs__Control__CrlRequest *request = (const Etcfs__Control__CrlRequest *)call->request;
	struct bytes list = proto_bytes(request->list);
	enum err err = replica_reads_only(crl->replica) ? ERR_READS_ONLY : rank_check_write(call);
	if (err == ERR_OK && list.size != 0 &&
	    (published == NULL || list.size > CRL_BYTES_MAX || !tls_published_accepts(published, list)))
		err = rpc_explain(call, ERR_CONFLICT,
		                  "cannot publish the revocation list, because this node does not trust the CA that "
		                  "signs it; pass the directory of this cluster's CA with --dir");
	if (err != ERR_OK) {
		rpc_fail(call, err);
		return;
	}
	if (list.size != 0 && !request->dry_run) {
		tls_published_merge(published, list, &call->arena);
		rpc_note(call, "publish");
		crl_wake(crl, &crl->is_due);
	}
	const struct crl_state state = crl_state(crl);
	bool is_stored = state.has_list && !state.is_incomplete && state.err == ERR_OK &&
	                 state.changes == tls_published_state(published).changes;
	const struct replica_serials ended = replica_ended_certificates(crl->replica, published, &call->arena);
	const Etcfs__Control__CrlResponse response = {
	    .base = PROTO_BASE(etcfs__control__crl_response),
	    .lists = proto_data(published != NULL ? tls_published_text(published, &call->arena) : BYTES_NONE),
	    .n_ended = ended.count,
	    .ended = (char **)ended.items,
	    .revision = is_stored ? state.revision : 0,
	    .obstacle = (char *)(state.err != ERR_OK ? err_text(state.err) : "")};
	rpc_reply(call, &response.base);
}
