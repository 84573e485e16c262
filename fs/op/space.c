/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/op/space.h"

#include "store/weight.h"

#define SPACE_KEY BYTES_LITERAL("\0etcfs.room")

static void space_released(void *argument, enum err err, struct kv_result *result)
{
	(void)err;
	kv_result_free(result);
}

static void space_release(struct fs *fs)
{
	const struct kv_op op = {.kind = KV_DELETE, .del = {.range = {.start = SPACE_KEY}}};
	const struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	uint64_t deadline_ns = fs_deadline_ns(fs, fs->options.write_timeout_ms);
	enum err err = replica_propose(fs->replica, &command, deadline_ns, space_released, NULL);
	(void)err; /* the next put replaces it */
}

/* The save reports other errors. */
static void space_answered(void *argument, enum err err, struct kv_result *result)
{
	struct call *call = argument;
	bool was_taken = err == ERR_OK && result->err == ERR_OK;
	call->space = err == ERR_OK && result->err == ERR_QUOTA ? SPACE_FULL : SPACE_FREE;
	kv_result_free(result);
	if (was_taken)
		space_release(call->fs);
	call_again(call, 0);
}

/* The growth of value_bytes. */
static size_t space_growth(struct kv_view *view, const struct kv_put *put, struct arena *arena)
{
	struct kv_record was;
	const struct kv_record now = {.key = put->key, .value = put->value, .attr = put->attr};
	size_t size = weight_of_record(&now, kv_rules_version(view)), before = 0;
	if (kv_look(view, put->key, arena, &was) == ERR_OK)
		before = weight_of_record(&was, kv_rules_version(view)) - (put->keep_attr ? was.attr.size : 0);
	return size > before ? size - before : 0;
}

enum verdict space_check(struct call *call, struct kv_view *view, const struct kv_put *put)
{
	struct fs *fs = call->fs;
	struct kv_op op = {.kind = KV_PUT, .put = *put};
	struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	if (call->space != SPACE_UNKNOWN)
		return call->space == SPACE_FREE ? VERDICT_GO : VERDICT_NO_SPACE;
	enum err err = replica_foresee(
	    fs->replica, &(struct kv_command){.kind = command.kind, .caller = call->caller, .txn = command.txn});
	if (err != ERR_QUOTA)
		return err == ERR_CORRUPT ? VERDICT_UNREADABLE : VERDICT_GO;
	size_t growth = space_growth(view, put, &call->scratch),
	       own = weight_of_record(&(struct kv_record){.key = SPACE_KEY}, kv_rules_version(view));
	size_t size = growth > own ? growth - own : 0;
	op.put = (struct kv_put){.key = SPACE_KEY, .value = bytes_of(arena_zero(&call->scratch, size, 1), size)};
	call_arm(call);
	err = replica_propose(fs->replica, &command, fs_deadline_ns(fs, fs->options.write_timeout_ms), space_answered,
	                      call);
	if (err == ERR_OK)
		return VERDICT_WAIT;
	return err == ERR_QUOTA ? VERDICT_NO_SPACE : VERDICT_GO;
}
