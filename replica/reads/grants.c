/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/reads/grants.h"

#include <stdlib.h>

#include "base/bug.h"
#include "base/check.h"
#include "base/limits.h"
#include "base/memory.h"
#include "replica/reads/footprint.h"
#include "replica/reads/table.h"

struct holder {
	uint64_t member, nonce;
	uint64_t granted, returned; /* the numbers of the newest such requests */
	uint64_t until_ms;          /* of its last lease */
	bool is_recalled;
	uint64_t recalled_ms, recall_at_ms; /* when the recall began, and when to send it next */
	uint64_t barred_ms;                 /* it gets no lease before this time */
	uint64_t waited_ms;                 /* for its last return, until grants_next_late() */
};

struct followed {
	struct bytes directory;
	uint64_t index;    /* no later entry changes it */
	uint64_t quiet_ms; /* it gets no lease before this time */
	uint64_t row_ms;   /* a change before this time continues the row */
	uint64_t row;      /* of changes that came soon after each other */
	uint64_t asked_ms;
	uint64_t writer, writer_quiet_ms; /* the member that has shown the last changes, or 0; its own quiet_ms */
	struct followed *next_reached;    /* by the same command */
	uint64_t command;                 /* the number of the last command that reached it */
	uint64_t *until_ms;               /* of the leases, by the position of the holder */
	size_t holder_count;
};

struct grants {
	struct read_lease_times times;
	uint64_t follow_ms, sweep_at_ms;
	struct footprints *footprints;
	struct directory_table followed;
	struct holder holders[LIMIT_MEMBERS];
	size_t holder_count;
	uint64_t commands, ended;
};

/* ---- holders ---- */

/* NULL: there is no room. */
static struct holder *grants_holder(struct grants *grants, uint64_t member, uint64_t now_ms)
{
	struct holder *unused = NULL;
	for (struct holder *holder = grants->holders; holder < grants->holders + grants->holder_count; holder++) {
		if (holder->member == member)
			return holder;
		if (!holder->is_recalled && now_ms >= holder->until_ms && now_ms >= holder->barred_ms)
			unused = holder;
	}
	if (grants->holder_count < LIMIT_MEMBERS)
		unused = &grants->holders[grants->holder_count++];
	if (unused != NULL)
		*unused = (struct holder){.member = member};
	return unused;
}

static void holder_recall(struct holder *holder, uint64_t now_ms)
{
	if (!holder->is_recalled)
		holder->recalled_ms = holder->recall_at_ms = now_ms;
	holder->is_recalled = true;
}

static void grants_release(struct grants *grants, struct holder *holder, uint64_t now_ms)
{
	size_t at = (size_t)(holder - grants->holders);
	for (size_t i = 0; i < grants->followed.count; i++) {
		struct followed *followed = grants->followed.rows[i];
		if (at < followed->holder_count)
			followed->until_ms[at] = 0;
	}
	uint64_t end_ms = now_ms < holder->until_ms ? now_ms : holder->until_ms;
	if (holder->is_recalled && end_ms > holder->recalled_ms + grants->times.slow_ms) {
		holder->waited_ms = end_ms - holder->recalled_ms;
		holder->barred_ms = now_ms + holder->waited_ms * GRANTS_BAR;
	}
	grants->ended += holder->is_recalled;
	holder->is_recalled = false;
	holder->until_ms = 0;
}

void grants_returned(struct grants *grants, uint64_t member, const struct read_lease_ask *ask, uint64_t now_ms)
{
	for (struct holder *holder = grants->holders; holder < grants->holders + grants->holder_count; holder++) {
		if (holder->member != member || holder->nonce != ask->nonce)
			continue;
		if (ask->number > holder->returned)
			holder->returned = ask->number;
		if (holder->until_ms != 0 && ask->number >= holder->granted)
			grants_release(grants, holder, now_ms);
	}
}

bool grants_recall_all(struct grants *grants, uint64_t now_ms)
{
	bool are_none = true;
	for (struct holder *holder = grants->holders; holder < grants->holders + grants->holder_count; holder++) {
		if (now_ms >= holder->until_ms)
			continue;
		holder_recall(holder, now_ms);
		are_none = false;
	}
	return are_none;
}

/* ---- granting ---- */

/* Ends the directories that nobody has asked for since this time. */
static bool followed_ends(void *row, void *since_ms)
{
	struct followed *followed = row;
	if (followed->asked_ms >= *(const uint64_t *)since_ms)
		return false;
	free(followed->until_ms);
	return true;
}

static void grants_sweep(struct grants *grants, uint64_t now_ms)
{
	uint64_t age_ms = grants->followed.count == GRANTS_DIRECTORIES_MAX ? grants->times.wait_ms : grants->follow_ms;
	uint64_t since_ms = now_ms > age_ms ? now_ms - age_ms : 0;
	grants->sweep_at_ms = now_ms + grants->times.pause_ms;
	directory_table_sweep(&grants->followed, followed_ends, &since_ms);
}

static struct followed *grants_followed(struct grants *grants, struct bytes directory, uint64_t last_index)
{
	if (directory.size == 0 || directory.size > READ_LEASE_KEY_BYTES_MAX ||
	    directory.data[directory.size - 1] != '/')
		return NULL;
	struct followed *followed = directory_table_find(&grants->followed, directory);
	if (followed != NULL || grants->followed.count == GRANTS_DIRECTORIES_MAX)
		return followed;
	followed = directory_table_add(&grants->followed, directory, sizeof *followed);
	followed->index = last_index;
	return followed;
}

static void followed_lease(struct followed *followed, size_t at, uint64_t until_ms)
{
	if (at >= followed->holder_count)
		followed->until_ms = memory_resize(followed->until_ms, at + 1, sizeof *followed->until_ms);
	while (followed->holder_count <= at)
		followed->until_ms[followed->holder_count++] = 0;
	followed->until_ms[at] = until_ms;
}

static bool holder_may_lease(struct holder *holder, const struct read_lease_ask *ask, uint64_t now_ms)
{
	if (holder == NULL || holder->is_recalled || now_ms < holder->barred_ms)
		return false;
	if (holder->nonce != ask->nonce && now_ms >= holder->until_ms)
		*holder = (struct holder){.member = holder->member, .nonce = ask->nonce};
	return holder->nonce == ask->nonce && ask->number > holder->returned;
}

void grants_give(struct grants *grants, struct grants_request *request, uint64_t last_index, uint64_t now_ms)
{
	struct holder *holder = grants_holder(grants, request->member, now_ms);
	size_t asked = holder_may_lease(holder, &request->ask, now_ms) ? request->count : 0;
	request->count = 0;
	for (size_t i = 0; i < asked; i++) {
		struct followed *followed = grants_followed(grants, request->leases[i].directory, last_index);
		if (followed == NULL)
			continue;
		followed->asked_ms = now_ms;
		if (now_ms < (followed->writer == request->member ? followed->writer_quiet_ms : followed->quiet_ms))
			continue;
		/* the current millisecond has already begun */
		holder->until_ms =
		    now_ms + 1 + (HAS_BUG(CLOCKS_NEVER_STOP) ? grants->times.promise_ms : grants->times.wait_ms);
		if (request->ask.number > holder->granted)
			holder->granted = request->ask.number;
		followed_lease(followed, (size_t)(holder - grants->holders), holder->until_ms);
		/* The core may have refused a command that was admitted. */
		uint64_t index = followed->index < last_index ? followed->index : last_index;
		request->leases[request->count++] = (struct read_lease){request->leases[i].directory, index};
	}
}

/* ---- admitting ---- */

struct admission {
	struct grants *grants;
	struct kv_view *view;
	const struct grants_command *command;
	uint64_t now_ms;
	struct followed *reached;
	bool waits;
};

static bool command_is_shown_by(const struct grants_command *command, const struct holder *holder)
{
	bool covers = holder->nonce == command->shown.nonce && holder->granted <= command->shown.number;
	return holder->member == command->proposer && command->shown.number != 0 &&
	       (covers || HAS_BUG(SHOWN_FOR_LATER_LEASES));
}

static void admission_test(struct admission *admission, struct kv_range range, struct followed *followed)
{
	struct grants *grants = admission->grants;
	if (followed == NULL || followed->command == grants->commands ||
	    !footprints_reach(grants->footprints, admission->view, range, followed->directory))
		return;
	followed->command = grants->commands;
	followed->next_reached = admission->reached;
	admission->reached = followed;
	if (admission->command->index > followed->index)
		followed->index = admission->command->index;
	for (size_t i = 0; i < followed->holder_count; i++) {
		if (admission->now_ms >= followed->until_ms[i] ||
		    command_is_shown_by(admission->command, &grants->holders[i]))
			continue;
		holder_recall(&grants->holders[i], admission->now_ms);
		admission->waits = true;
	}
}

/* Tests the directories above the start of the range, and those inside the range. */
static void admission_range(struct admission *admission, struct kv_range range)
{
	const struct directory_table *table = &admission->grants->followed;
	for (size_t i = 0; i < range.start.size && i < READ_LEASE_KEY_BYTES_MAX; i++)
		if (range.start.data[i] == '/')
			admission_test(admission, range,
			               directory_table_find(table, bytes_of(range.start.data, i + 1)));
	if (range.end.size == 0)
		return;
	for (size_t at = directory_table_seek(table, range.start); at < table->count; at++) {
		struct followed *followed = table->rows[at];
		if (!footprint_range_has(range, followed->directory))
			break;
		admission_test(admission, range, followed);
	}
}

static void followed_pause(struct followed *followed, const struct admission *admission)
{
	const struct grants_command *command = admission->command;
	uint64_t until_ms = admission->now_ms + admission->grants->times.pause_ms;
	uint64_t writer = !admission->waits && command->shown.number != 0 ? command->proposer : 0;
	if (!admission->waits) {
		followed->row = admission->now_ms < followed->row_ms ? followed->row + 1 : 1;
		followed->row_ms = until_ms;
	}
	followed->quiet_ms = admission->waits || followed->row >= GRANTS_OFTEN ? until_ms : 0;
	if (writer != followed->writer)
		followed->writer_quiet_ms = followed->quiet_ms;
	followed->writer = writer;
}

bool grants_admit(struct grants *grants, struct kv_view *view, const struct grants_command *command, uint64_t now_ms)
{
	AUTO_ARENA struct arena arena = {0};
	struct admission admission = {.grants = grants, .view = view, .command = command, .now_ms = now_ms};
	const struct footprint footprint =
	    footprints_add(grants->footprints, view, command->encoded, command->index, &arena);
	grants->commands++;
	for (size_t i = 0; i < footprint.count; i++)
		admission_range(&admission, footprint.ranges[i]);
	for (struct followed *followed = admission.reached; followed != NULL; followed = followed->next_reached)
		followed_pause(followed, &admission);
	if (admission.waits)
		footprints_take_back(grants->footprints);
	return !admission.waits;
}

bool grants_follow(const struct grants *grants)
{
	return grants->followed.count != 0;
}

void grants_begin(struct grants *grants, uint64_t last_index)
{
	footprints_clear(grants->footprints);
	for (size_t i = 0; i < grants->followed.count; i++)
		((struct followed *)grants->followed.rows[i])->index = last_index;
}

void grants_appended(struct grants *grants, struct kv_view *view, struct bytes command, uint64_t index)
{
	AUTO_ARENA struct arena arena = {0};
	footprints_add(grants->footprints, view, command, index, &arena);
}

/* ---- time ---- */

uint64_t grants_next_recall(struct grants *grants, uint64_t now_ms)
{
	if (now_ms >= grants->sweep_at_ms)
		grants_sweep(grants, now_ms);
	for (struct holder *holder = grants->holders; holder < grants->holders + grants->holder_count; holder++) {
		if (holder->is_recalled && now_ms >= holder->until_ms)
			grants_release(grants, holder, now_ms);
		if (holder->is_recalled && now_ms >= holder->recall_at_ms) {
			holder->recall_at_ms = now_ms + grants->times.pause_ms;
			return holder->member;
		}
	}
	return 0;
}

struct grants_late grants_next_late(struct grants *grants)
{
	for (struct holder *holder = grants->holders; holder < grants->holders + grants->holder_count; holder++) {
		const struct grants_late late = {holder->member, holder->waited_ms};
		holder->waited_ms = 0;
		if (late.waited_ms > grants->times.pause_ms)
			return late;
	}
	return (struct grants_late){0};
}

uint64_t grants_ended(const struct grants *grants)
{
	return grants->ended;
}

uint64_t grants_wake_ms(const struct grants *grants)
{
	uint64_t wake_ms = UINT64_MAX;
	for (size_t i = 0; i < grants->holder_count; i++) {
		const struct holder *holder = &grants->holders[i];
		uint64_t next_ms = holder->recall_at_ms < holder->until_ms ? holder->recall_at_ms : holder->until_ms;
		if (holder->is_recalled && next_ms < wake_ms)
			wake_ms = next_ms;
	}
	return wake_ms;
}

struct grants *grants_new(uint64_t election_timeout_ms)
{
	struct grants *grants = memory_new(sizeof *grants);
	grants->times = read_lease_times(election_timeout_ms);
	grants->follow_ms = election_timeout_ms * GRANTS_FOLLOW_TIMEOUTS;
	grants->footprints = footprints_new();
	return grants;
}

void grants_free(struct grants *grants)
{
	directory_table_sweep(&grants->followed, followed_ends, &(uint64_t){UINT64_MAX});
	directory_table_fini(&grants->followed);
	footprints_free(grants->footprints);
	free(grants);
}
