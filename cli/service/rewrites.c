/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/service/rewrites.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/memory.h"

enum {
	REWRITES_RUNS = 5, /* A person or a script rarely saves the same file during so many runs, and never between. */
	REWRITES_OTHERS_MS = 10000,
};

static void rewrites_remove(struct rewrites *rewrites, struct rewrite *rewrite)
{
	free((void *)rewrite->key.data);
	*rewrite = rewrites->all[--rewrites->count];
}

void rewrites_note_run(struct rewrites *rewrites, int64_t revision, uint64_t took_ms, uint64_t spread_ms)
{
	for (size_t at = rewrites->count; at-- > 0;)
		if (rewrites->all[at].last_run != rewrites->run)
			rewrites_remove(rewrites, &rewrites->all[at]);
	rewrites->run++;
	rewrites->revision = revision;
	rewrites->until_ms = clock_steady_ms() + REWRITES_OTHERS_MS + 2 * took_ms + spread_ms;
}

static struct rewrite *rewrites_lookup(struct rewrites *rewrites, struct bytes key)
{
	for (size_t at = 0; at < rewrites->count; at++)
		if (bytes_equal(rewrites->all[at].key, key))
			return &rewrites->all[at];
	return NULL;
}

bool rewrites_add(struct rewrites *rewrites, struct bytes key, int64_t revision, bool is_own)
{
	struct rewrite *rewrite = rewrites_lookup(rewrites, key);
	if (!is_own)
		return rewrite != NULL && rewrite->runs >= REWRITES_RUNS && clock_steady_ms() < rewrites->until_ms;
	if (revision > rewrites->revision) {
		if (rewrite != NULL && rewrite->runs < REWRITES_RUNS)
			rewrites_remove(rewrites, rewrite);
		return false;
	}
	if (rewrite == NULL && rewrites->count == REWRITES_KEYS_MAX)
		return rewrites_find(rewrites).size != 0;
	if (rewrite == NULL) {
		rewrite = &rewrites->all[rewrites->count++];
		*rewrite = (struct rewrite){.key = bytes_of(memory_dup(key.data, key.size), key.size)};
	}
	rewrite->runs += rewrite->last_run != rewrites->run;
	rewrite->last_run = rewrites->run;
	return rewrite->runs >= REWRITES_RUNS;
}

struct bytes rewrites_find(const struct rewrites *rewrites)
{
	for (size_t at = 0; at < rewrites->count; at++)
		if (rewrites->all[at].runs >= REWRITES_RUNS && rewrites->all[at].last_run == rewrites->run)
			return rewrites->all[at].key;
	return BYTES_NONE;
}

void rewrites_fini(struct rewrites *rewrites)
{
	while (rewrites->count != 0)
		rewrites_remove(rewrites, rewrites->all);
}
