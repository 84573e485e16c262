/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/census/polls.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"

enum { POLLS_ALL = POLLS_MAX + POLLS_OF_READERS_MAX, POLL_OVERHEAD_BYTES = 64 /* of the map and the allocator */ };

struct kept_answer {
	size_t size;
	[[gnu::counted_by(size)]] uint8_t data[];
};

static bool poll_is_of_reader(const struct polls *polls, const struct poll *poll)
{
	return poll >= polls->all + POLLS_MAX;
}

static size_t *poll_account(struct polls *polls, const struct poll *poll)
{
	return poll_is_of_reader(polls, poll) ? &polls->reader_bytes : &polls->bytes;
}

static void poll_drop(struct polls *polls, const struct poll *poll, struct kept_answer *answer)
{
	if (answer != NULL)
		*poll_account(polls, poll) -= POLL_OVERHEAD_BYTES + answer->size;
	free(answer);
}

static void poll_close(struct polls *polls, struct poll *poll)
{
	uint64_t observer;
	void *answer;
	for (size_t at = 0; map_next(&poll->answers, &at, &observer, &answer);)
		poll_drop(polls, poll, answer);
	map_fini(&poll->answers);
	*poll = (struct poll){0};
}

struct poll *polls_open(struct polls *polls, uint64_t asker, const struct census_question *rollout, uint64_t fresh,
                        int64_t now_ms)
{
	struct poll *oldest = polls->all + (rollout->is_of_reader ? POLLS_MAX : 0);
	struct poll *end = polls->all + (rollout->is_of_reader ? POLLS_ALL : POLLS_MAX);
	for (struct poll *poll = oldest; poll < end; poll++) {
		if (poll->question != 0 && poll->asker == asker && poll->command == rollout->id) {
			poll->used_ms = now_ms;
			return poll;
		}
		oldest = poll->used_ms < oldest->used_ms ? poll : oldest;
	}
	if (rollout->is_of_reader && now_ms < polls->reader_due_ms)
		return NULL;
	if (rollout->is_of_reader)
		polls->reader_due_ms = now_ms + POLL_READER_MS;
	poll_close(polls, oldest);
	*oldest = (struct poll){.asker = asker, .command = rollout->id, .question = fresh, .used_ms = now_ms};
	return oldest;
}

bool poll_take_turn(struct poll *poll, size_t observers, int64_t now_ms)
{
	if (now_ms < poll->due_ms)
		return false;
	poll->due_ms = now_ms + POLL_AGAIN_MS + (int64_t)(observers / POLL_OBSERVERS_PER_MS);
	return true;
}

void polls_put(struct polls *polls, uint64_t observer, const struct census_answer *answer)
{
	struct poll *poll = polls->all;
	while (poll < polls->all + POLLS_ALL && poll->question != answer->question)
		poll++;
	if (answer->question == 0 || poll == polls->all + POLLS_ALL)
		return;
	poll_drop(polls, poll, map_remove(&poll->answers, observer));
	size_t size = answer->body.size, *account = poll_account(polls, poll);
	size_t bytes_max = poll_is_of_reader(polls, poll) ? POLLS_BYTES_MAX / 4 : POLLS_BYTES_MAX;
	if (size == 0 || *account + POLL_OVERHEAD_BYTES + size > (size > POLL_SMALL_BYTES ? bytes_max / 2 : bytes_max))
		return;
	struct kept_answer *kept = memory_new(sizeof *kept + size);
	kept->size = size;
	memcpy(kept->data, answer->body.data, size);
	map_set(&poll->answers, observer, kept);
	*account += POLL_OVERHEAD_BYTES + size;
}

struct bytes poll_answer(const struct poll *poll, uint64_t observer)
{
	const struct kept_answer *kept = map_find(&poll->answers, observer);
	return kept != NULL ? bytes_of(kept->data, kept->size) : BYTES_NONE;
}

void polls_expire(struct polls *polls, int64_t now_ms)
{
	for (struct poll *poll = polls->all; poll < polls->all + POLLS_ALL; poll++)
		if (poll->question != 0 && now_ms >= poll->used_ms + POLL_IDLE_MS)
			poll_close(polls, poll);
}

void polls_fini(struct polls *polls)
{
	polls_expire(polls, INT64_MAX);
}
