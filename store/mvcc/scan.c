/* SPDX-License-Identifier: Apache-2.0 */
#include "store/mvcc/scan.h"

#include "base/check.h"
#include "base/log.h"

enum {
	SCAN_ROW_BYTES = 64,    /* cost of a row, in addition to its bytes */
	SCAN_SEEK_BYTES = 1024, /* cost of a seek */
};

static bool range_is_open(const struct kv_range *range)
{
	return range->end.size == 1 && range->end.data[0] == 0;
}

bool range_is_single(const struct kv_range *range)
{
	return range->end.size == 0;
}

/* The exclusive end as a key. Empty: there is no end. */
static struct bytes range_end(const struct kv_range *range, struct arena *arena)
{
	if (range_is_open(range))
		return BYTES_NONE;
	if (!range_is_single(range))
		return range->end;
	uint8_t *end = arena_zero(arena, range->start.size + 1, 1); /* the next key: with a zero byte at the end */
	memcpy(end, range->start.data, range->start.size);
	return bytes_of(end, range->start.size + 1);
}

/* ---- the position in `past` ---- */

static void scan_past_key(struct scan *scan)
{
	arena_reset(&scan->arena);
	scan->past_key = BYTES_NONE;
	if (scan->err != ERR_OK)
		return;
	if (!walk_at_row(&scan->past)) {
		scan->err = walk_err(&scan->past);
		return;
	}
	int64_t revision;
	if (!layout_past_split(walk_key(&scan->past), &scan->arena, &scan->past_key, &revision)) {
		log_error("past_row_unreadable",
		          "path=%s remedy=\"empty this node's data directory, and join again with --replace\"",
		          scan->past.path);
		scan->err = ERR_CORRUPT;
	}
}

static void scan_past_seek(struct scan *scan, struct bytes row)
{
	walk_seek(&scan->past, row);
	scan_past_key(scan);
}

void scan_open(struct scan *scan, const struct scan_options *options)
{
	*scan = (struct scan){.revision = options->revision,
	                      .newest = options->revision >= options->view->state.revision,
	                      .as_etcd = options->as_etcd,
	                      .patches = options->patches,
	                      .patch_count = options->patch_count,
	                      .patience = SIZE_MAX};
	arena_init(&scan->arena);
	arena_init(&scan->bounds);
	arena_init(&scan->step);
	check(scan->newest || scan->patch_count == 0);
	struct bytes end = range_end(&options->range, &scan->bounds);
	view_walk(options->view, FAMILY_HEAD, end, &scan->head);
	walk_seek(&scan->head, options->range.start);
	if (scan->newest)
		return;
	versions_open(&scan->versions, options->view, BYTES_NONE);
	struct bytes bound = end.size != 0 ? layout_past_bound(end, &scan->bounds) : BYTES_NONE;
	view_walk(options->view, FAMILY_PAST, bound, &scan->past);
	scan_past_seek(scan, layout_past_bound(options->range.start, &scan->bounds));
}

enum err scan_close(struct scan *scan)
{
	walk_close(&scan->head);
	if (!scan->newest) {
		walk_close(&scan->past);
		versions_close(&scan->versions);
	}
	arena_fini(&scan->arena);
	arena_fini(&scan->bounds);
	arena_fini(&scan->step);
	return scan->err;
}

/* ---- steps ---- */

static bool scan_decode(struct scan *scan, struct bytes row, struct kv_record *ret_record, bool *ret_tombstone)
{
	scan->err = row_record_decode(row, ret_record, ret_tombstone);
	if (scan->err != ERR_OK)
		log_error("record_unreadable",
		          "path=%s remedy=\"empty this node's data directory, and join again with --replace\"",
		          scan->head.path);
	return scan->err == ERR_OK;
}

static bool scan_head_at_row(struct scan *scan)
{
	if (scan->head_used)
		walk_next(&scan->head);
	scan->head_used = false;
	if (scan->err != ERR_OK)
		return false;
	if (walk_at_row(&scan->head))
		return true;
	scan->err = walk_err(&scan->head);
	return false;
}

static bool scan_head(struct scan *scan, struct kv_record *ret_record)
{
	bool tombstone = false;
	if (!scan_decode(scan, walk_value(&scan->head), ret_record, &tombstone))
		return false;
	ret_record->key = walk_key(&scan->head);
	scan->head_used = true;
	return true;
}

static bool scan_next_newest(struct scan *scan, struct kv_record *ret_record)
{
	while (scan->err == ERR_OK) {
		bool at_row = scan_head_at_row(scan);
		if (scan->patch_count == 0)
			return at_row && scan_head(scan, ret_record);
		int order = at_row ? bytes_compare(walk_key(&scan->head), scan->patches->key) : 1;
		if (order < 0)
			return scan_head(scan, ret_record);
		const struct scan_patch *patch = scan->patches++;
		scan->patch_count--;
		scan->head_used = order == 0;
		if (patch->record != NULL) {
			*ret_record = *patch->record;
			ret_record->key = patch->key;
			return true;
		}
	}
	return false;
}

/* At an older revision, any number of successive rows may not have existed yet. Subtracts the cost of skipping them.
 * False: the scan pauses. */
static bool scan_passes(struct scan *scan, size_t bytes)
{
	scan->patience -= bytes < scan->patience ? bytes : scan->patience;
	scan->paused = scan->patience == 0;
	return !scan->paused;
}

/* Takes the next key, with its newest version. *ret_has_past: it has rows in `past`. */
static bool scan_key(struct scan *scan, struct version *ret_version, bool *ret_has_past)
{
	bool at_head = scan_head_at_row(scan), at_past = scan->past_key.data != NULL;
	if (scan->err != ERR_OK || (!at_head && !at_past))
		return false;
	int order = !at_past ? -1 : !at_head ? 1 : bytes_compare(walk_key(&scan->head), scan->past_key);
	struct version version = {0};
	if (order <= 0) {
		if (!scan_head(scan, &version.record))
			return false;
	} else {
		struct bytes row = arena_dup(&scan->step, walk_value(&scan->past));
		if (!scan_decode(scan, row, &version.record, &version.is_deletion))
			return false;
		version.record.key = arena_dup(&scan->step, scan->past_key);
		if (version.is_deletion)
			version.record.mod_revision = layout_past_revision(walk_key(&scan->past));
	}
	*ret_has_past = order >= 0;
	*ret_version = version;
	if (order >= 0)
		scan_past_seek(scan, layout_past_end(version.record.key, &scan->step));
	return scan->err == ERR_OK;
}

static bool scan_next_older(struct scan *scan, struct kv_record *ret_record)
{
	struct version newest;
	bool has_past = false;
	arena_reset(&scan->step);
	while (scan_key(scan, &newest, &has_past)) {
		const struct kv_record *record = &newest.record;
		size_t cost = SCAN_ROW_BYTES + record->value.size;
		if (has_past || record->create_revision <= scan->revision) {
			cost = SCAN_SEEK_BYTES;
			enum err err = versions_at(&scan->versions, &newest, scan->revision, &scan->step, ret_record);
			if (err == ERR_OK) {
				ret_record->key = record->key;
				return true;
			}
			scan->err = err == ERR_NOT_FOUND ? ERR_OK : err;
		}
		if (scan->err != ERR_OK || !scan_passes(scan, cost))
			return false;
	}
	return false;
}

bool scan_next(struct scan *scan, struct kv_record *ret_record)
{
	scan->paused = false;
	while (scan->newest ? scan_next_newest(scan, ret_record) : scan_next_older(scan, ret_record)) {
		if (!scan->as_etcd || !ret_record->is_hidden)
			return true;
		if (!scan_passes(scan, SCAN_ROW_BYTES))
			return false;
	}
	return false;
}

enum err kv_last_change(struct kv_view *view, struct kv_range range, int64_t until, int64_t *ret_revision)
{
	struct scan scan;
	struct version version;
	int64_t last = 0;
	enum err err = view_check(view, until);
	if (err != ERR_OK)
		return err;
	scan_open(&scan, &(struct scan_options){.view = view, .range = range}); /* at revision 0: with deleted keys */
	for (bool has_past; last < until && scan_key(&scan, &version, &has_past); arena_reset(&scan.step)) {
		err = versions_until(&scan.versions, &version, until, &scan.step, &version);
		if (err == ERR_OK && version.record.mod_revision > last)
			last = version.record.mod_revision;
		scan.err = err == ERR_NOT_FOUND ? ERR_OK : err;
	}
	err = scan_close(&scan);
	if (err == ERR_OK)
		*ret_revision = last;
	return err;
}

enum err kv_has_versions(struct kv_view *view, struct kv_range range, bool *ret_has)
{
	struct scan scan;
	scan_open(&scan, &(struct scan_options){.view = view, .range = range}); /* at revision 0: with deleted keys */
	bool has = scan_head_at_row(&scan) || scan.past_key.data != NULL;
	enum err err = scan_close(&scan);
	if (err == ERR_OK)
		*ret_has = has;
	return err;
}
