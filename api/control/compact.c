/* SPDX-License-Identifier: Apache-2.0 */
/* Removes the history of all keys. The answer does not wait for the store to be rewritten, which can take minutes. */
#include <inttypes.h>

#include "api/control/rows.h"
#include "api/control/shape.h"
#include "api/control/trees.h"
#include "base/clock.h"
#include "base/proto.h"
#include "store/subtree/tree.h"

/* Where old contents can be afterwards. The last one: only below KV_CLUSTER_KEPT. */
static const char *const compact_copies[] = {
    "each member's Raft log (log/ in its data directory), until newer entries overwrite it",
    "snapshots/ and replaced/ in a data directory, if they are not empty",
    "the stores of removed members, and of members that are down or busy until they catch up",
    "backups and etcd snapshots, including automatic ones",
    "outdated local copies (--copy-to), git exports (log --git), and anything else that was exported or read",
    "freed disk blocks, and filesystem snapshots",
    "every member's store, because the cluster version is below 10; compact again after upgrading",
};

static void compact_answer(struct rpc_call *call)
{
	Etcfs__Control__CompactResponse *response = call->state;
	struct kv *kv = replica_kv(call->service->replica);
	response->erasing = kv_is_erasing(kv);
	response->copies = (char **)compact_copies; /* only read by protobuf-c */
	response->n_copies =
	    sizeof compact_copies / sizeof *compact_copies - (kv_cluster_version(kv) >= KV_CLUSTER_KEPT);
	rpc_reply(call, &response->base);
}

static void compact_done(struct rpc_call *call, const struct kv_result *result)
{
	compact_answer(call);
}

/* A point before the history is no error: the files of the stores may still have what was compacted. */
static enum err compact_find(struct rpc_call *call, struct kv_view *view, Etcfs__Control__CompactResponse *response)
{
	const char *when = ((const Etcfs__Control__CompactRequest *)call->request)->when;
	int64_t revision = 0, time_ns = 0;
	enum err err = tree_when(view, when, clock_wall_ns(), &revision);
	if (err == ERR_COMPACTED)
		revision = kv_view_compacted(view);
	else if (err != ERR_OK)
		err = tree_find_when(call, view, when, &revision); /* it knows "", and explains the errors */
	if (err == ERR_OK || err == ERR_COMPACTED)
		err = kv_revision_time(view, revision, &time_ns);
	response->compacted_revision = revision;
	response->time = shape_time(time_ns, &call->arena);
	return err;
}

static void compact_begin(struct rpc_call *call)
{
	Etcfs__Control__CompactResponse *response = arena_take(&call->arena, sizeof *response);
	etcfs__control__compact_response__init(response);
	call->state = response;
	struct kv *kv = replica_kv(call->service->replica);
	struct kv_view *view = kv_view_open(kv);
	enum err err = compact_find(call, view, response);
	int64_t revision = response->compacted_revision;
	bool has_effect = revision > kv_view_compacted(view) || kv_cluster_version(kv) >= KV_CLUSTER_KEPT;
	kv_view_close(view);
	if (err != ERR_OK) {
		rpc_fail(call, err);
	} else if (((const Etcfs__Control__CompactRequest *)call->request)->dry_run || !has_effect) {
		compact_answer(call);
	} else {
		const struct kv_command command = {.kind = KV_COMMAND_COMPACT,
		                                   .compact = {.revision = revision, .erases = true}};
		rpc_note(call, "%" PRId64, revision);
		rpc_propose(call, &command, compact_done);
	}
}

void control_compact(struct rpc_call *call)
{
	rpc_barrier(call, compact_begin);
}
