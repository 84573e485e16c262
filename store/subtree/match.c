/* SPDX-License-Identifier: Apache-2.0 */
#include "store/subtree/match.h"

size_t tree_lower_bound(const struct bytes *keys, size_t count, struct bytes key)
{
	size_t low = 0;
	while (low < count) {
		size_t middle = low + (count - low) / 2;
		if (bytes_compare(keys[middle], key) < 0)
			low = middle + 1;
		else
			count = middle;
	}
	return low;
}

bool tree_has_key(const struct bytes *keys, size_t count, struct bytes key)
{
	size_t at = tree_lower_bound(keys, count, key);
	return at < count && bytes_equal(keys[at], key);
}

bool tree_has_prefix(const struct bytes *keys, size_t count, struct bytes prefix)
{
	size_t at = tree_lower_bound(keys, count, prefix);
	return at < count && bytes_have_prefix(keys[at], prefix);
}

/* The keys that are not deleted. */
struct kept {
	struct bytes *keys;
	size_t count;
};

/* A lease is a promise to a client, which keeps it alive or lets it end. So nobody else deletes its keys. */
static bool match_keeps(const struct tree_plan *plan, const struct tree_match *match, const struct kv_record *now)
{
	bool is_newer = match->part && match->part->seen != 0 && now->mod_revision > match->part->seen;
	bool is_spared = plan->spares != NULL && plan->spares(plan->argument, now->key);
	bool is_unknown =
	    match->keeps_transient && (kv_is_transient(plan->view, now) || now->create_revision <= match->then);
	return now->lease != 0 || is_newer || is_spared || is_unknown;
}

static struct kept match_kept(const struct tree_plan *plan, const struct tree_match *match)
{
	struct kept kept = {0};
	for (size_t at = 0; at < match->now.count; at++) {
		if (!match_keeps(plan, match, &match->now.records[at]))
			continue;
		kept.keys = arena_more(plan->arena, kept.keys, kept.count, sizeof *kept.keys);
		kept.keys[kept.count++] = match->now.records[at].key;
	}
	return kept;
}

/* An earlier part has handled the directory, and kept it, because all directories of wanted files are wanted, too. */
static bool match_is_earlier(const struct tree_match *match, struct bytes directory)
{
	return match->part && bytes_compare(directory, match->part->after) <= 0;
}

/* The highest directory above the key, or the key itself, in which nothing is to stay. Empty: none. */
static struct bytes match_unwanted(const struct tree_plan *plan, const struct tree_match *match,
                                   const struct kept *kept, struct bytes key)
{
	for (size_t size = plan->path.size + 1; size <= key.size; size++) {
		struct bytes above = bytes_of(key.data, size);
		if (tree_is_directory(above) && !match_is_earlier(match, above) &&
		    !(match->is_partial && plan->spares(plan->argument, above)) &&
		    !tree_has_prefix(match->wanted, match->wanted_count, above) &&
		    !tree_has_prefix(kept->keys, kept->count, above))
			return above;
	}
	return BYTES_NONE;
}

/* The marker is not wanted, but its directory stays, because something below it is wanted. The marker loses its
 * attr. */
static enum err match_reset(struct tree_plan *plan, const struct kv_record *now)
{
	return tree_plan_put(plan, now, &(struct kv_record){.key = now->key});
}

/* *at is an index in `now`. Moves it behind everything that is deleted together with a directory. */
static enum err match_remove(struct tree_plan *plan, const struct tree_match *match, const struct kept *kept,
                             size_t *at)
{
	const struct kv_record *now = &match->now.records[*at];
	if (match_keeps(plan, match, now)) {
		++*at;
		return ERR_OK;
	}
	struct bytes directory = match_unwanted(plan, match, kept, now->key);
	if (directory.size == 0) {
		++*at;
		bool spares = plan->spares != NULL || (match->part != NULL && match->part->seen != 0);
		bool is_for_spared = spares && !tree_has_prefix(match->wanted, match->wanted_count, now->key);
		if (tree_is_directory(now->key))
			return match->keeps_attributes || is_for_spared ? ERR_OK : match_reset(plan, now);
		tree_plan_delete(plan, now);
		return tree_plan_check(plan);
	}
	tree_plan_delete_directory(plan, directory);
	while (*at < match->now.count && bytes_have_prefix(match->now.records[*at].key, directory))
		++*at;
	return tree_plan_check(plan);
}

static enum err match_put(struct tree_plan *plan, const struct tree_match *match, size_t wanted,
                          const struct kv_record *now)
{
	struct kv_record whole, made;
	AUTO_ARENA struct arena scratch; /* existing records are only read */
	arena_init(&scratch);
	if (now && match->revisions && match->revisions[wanted] == now->mod_revision)
		return ERR_OK;
	enum err err = now ? kv_get(plan->view, now->key, &scratch, &whole) : ERR_OK;
	struct tree_making making = {plan, match->argument, wanted, now ? &whole : NULL, &scratch};
	if (err == ERR_OK)
		err = match->make(&making, &made);
	if (err == ERR_OK && plan->goes_back)
		err = tree_go_back(&making, &made);
	return err == ERR_OK ? tree_plan_put(plan, now ? &whole : NULL, &made) : err;
}

/* The comparison of all keys: the next places in `now` and in `wanted`. */
struct matching {
	struct tree_plan *plan;
	const struct tree_match *match;
	struct kept kept;
	bool *changed; /* which wanted keys the plan writes */
	size_t now, wanted;
};

static enum err match_want(struct matching *matching, const struct kv_record *now)
{
	struct tree_plan *plan = matching->plan;
	const struct tree_match *match = matching->match;
	size_t wanted = matching->wanted, before = plan->op_count;
	size_t same_as = match->same_as ? match->same_as[wanted] : 0;
	struct bytes link_to = match->link_to ? match->link_to[wanted] : BYTES_NONE;
	enum err err = ERR_OK;
	if ((match->is_left && match->is_left[wanted]) || (match->leaves_leased && now && now->lease != 0))
		return ERR_OK;
	if (same_as != 0)
		err = tree_plan_link(plan, now, match->wanted[wanted], match->wanted[same_as - 1],
		                     matching->changed[same_as - 1]);
	else if (link_to.size != 0)
		err = tree_plan_link(plan, now, match->wanted[wanted], link_to, false);
	else
		err = match_put(plan, match, wanted, now);
	matching->changed[wanted] = plan->op_count != before;
	return err;
}

static enum err match_next(struct matching *matching)
{
	const struct tree_match *match = matching->match;
	struct tree_plan *plan = matching->plan;
	int order = matching->now == match->now.count ? 1
	            : matching->wanted == match->wanted_count
	                ? -1
	                : bytes_compare(match->now.records[matching->now].key, match->wanted[matching->wanted]);
	enum err err = ERR_OK;
	if (order < 0 && match->remove)
		err = match_remove(plan, match, &matching->kept, &matching->now);
	else if (order < 0)
		matching->now++;
	else
		err = match_want(matching, order == 0 ? &match->now.records[matching->now] : NULL);
	matching->now += order == 0;
	matching->wanted += order >= 0;
	return err == ERR_OK && plan->give_up && plan->give_up(plan->argument) ? ERR_CANCELED : err;
}

static void match_tell_part(const struct matching *matching)
{
	struct tree_part *part = matching->match->part;
	struct bytes done = part->after;
	if (matching->wanted != 0)
		done = matching->match->wanted[matching->wanted - 1];
	if (matching->now != 0 && bytes_compare(done, matching->match->now.records[matching->now - 1].key) < 0)
		done = matching->match->now.records[matching->now - 1].key;
	part->taken = matching->wanted;
	part->done = done;
}

enum err tree_match(struct tree_plan *plan, const struct tree_match *match)
{
	struct matching matching = {.plan = plan, .match = match, .kept = match_kept(plan, match)};
	matching.changed = arena_zero(plan->arena, match->wanted_count + 1, sizeof *matching.changed);
	enum err err = ERR_OK;
	while (err == ERR_OK && (matching.now < match->now.count || matching.wanted < match->wanted_count)) {
		const struct tree_plan before = *plan;
		const struct matching last = matching;
		err = match_next(&matching);
		bool is_full = match->part && !match->part->is_whole && before.op_count != 0 &&
		               (err == ERR_LIMIT || err == ERR_TOO_LARGE);
		if (is_full) { /* the next part gets this key */
			*plan = before;
			matching = last;
			match->part->is_full = true;
			err = ERR_OK;
			break;
		}
	}
	if (match->part)
		match_tell_part(&matching);
	return err;
}
