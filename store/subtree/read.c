/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what is, or was, at and below a path. */
#include "base/problem.h"
#include "base/recorded.h"
#include "store/object/concealed.h"
#include "store/subtree/match.h"

#include "base/when.h"

enum { READ_PAGE_KEYS = 1000 /* between two calls of give_up() */ };

enum err tree_when(struct kv_view *view, const char *text, int64_t now_ns, int64_t *ret_revision)
{
	struct when when;
	enum err err = when_parse(text, now_ns, &when);
	if (err != ERR_OK)
		return err;
	if (when.kind == WHEN_TIME) {
		err = kv_revision_at(view, when.time_ns, ret_revision);
		return err == ERR_NOT_FOUND ? ERR_COMPACTED : err;
	}
	if (when.revision > kv_view_revision(view))
		return ERR_FUTURE;
	if (when.revision < kv_view_compacted(view) || kv_revision_before_loss(view, when.revision) != when.revision)
		return ERR_COMPACTED;
	*ret_revision = when.revision;
	return ERR_OK;
}

bool tree_is_directory(struct bytes key)
{
	return key.size != 0 && key.data[key.size - 1] == '/';
}

struct bytes tree_parent(struct bytes key)
{
	if (tree_is_directory(key))
		key.size--;
	while (key.size != 0 && key.data[key.size - 1] != '/')
		key.size--;
	return key;
}

struct bytes tree_with(struct bytes key, char last, struct arena *arena)
{
	uint8_t *longer = arena_take(arena, key.size + 1);
	if (key.size != 0)
		memcpy(longer, key.data, key.size);
	longer[key.size] = (uint8_t)last;
	return bytes_of(longer, key.size + 1);
}

static enum err tree_read_itself(struct kv_view *view, const struct tree_range *range, struct arena *arena,
                                 struct tree_records *records)
{
	struct kv_record record;
	if (range->path.size == 0 || bytes_compare(range->after, range->path) >= 0)
		return ERR_OK;
	enum err err =
	    (range->with_values ? kv_get_at : kv_look_at)(view, range->path, range->revision, arena, &record);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? ERR_OK : err;
	records->records = arena_more(arena, records->records, records->count, sizeof record);
	record.value = range->with_values ? record.value : BYTES_NONE;
	records->records[records->count++] = record;
	return ERR_OK;
}

/* Reads the next page, and moves the start of the request behind it. *ret_more: there may be another one. */
static enum err tree_read_page(struct kv_view *view, struct kv_range_request *request, struct arena *arena,
                               struct tree_records *records, bool *ret_more)
{
	struct kv_response response = {0};
	enum err err = kv_range(view, request, arena, &response);
	if (err != ERR_OK)
		return err;
	for (size_t at = 0; at < response.record_count; at++) {
		records->records = arena_more(arena, records->records, records->count, sizeof *records->records);
		records->records[records->count++] = response.records[at];
	}
	*ret_more = response.record_count == (size_t)request->limit;
	if (*ret_more)
		request->range.start = tree_with(response.records[response.record_count - 1].key, '\0', arena);
	return ERR_OK;
}

/* Reads the keys of `bounds` that the range asks for. */
static enum err tree_read_within(struct kv_view *view, const struct tree_range *range, struct kv_range bounds,
                                 struct arena *arena, struct tree_records *records)
{
	struct kv_range_request request = {
	    .range = bounds, .revision = range->revision, .keys_only = !range->with_values, .known_count = 1};
	if (bytes_compare(range->after, request.range.start) >= 0)
		request.range.start = tree_with(range->after, '\0', arena);
	if (range->until.size != 0 && bytes_compare(range->until, request.range.end) < 0)
		request.range.end = tree_with(range->until, '\0', arena);
	bool is_empty = range->until.size != 0 && bytes_compare(request.range.start, range->until) > 0;
	for (bool more = !is_empty; more && records->count < range->max;) {
		size_t left = range->max - records->count;
		request.limit = left < READ_PAGE_KEYS ? (int64_t)left : READ_PAGE_KEYS;
		if (range->give_up && range->give_up(range->argument))
			return ERR_CANCELED;
		TRY(tree_read_page(view, &request, arena, records, &more));
	}
	return ERR_OK;
}

enum err tree_read(struct kv_view *view, const struct tree_range *range, struct arena *arena,
                   struct tree_records *ret_records)
{
	struct tree_records records = {0};
	struct kv_range below = kv_prefix(tree_with(range->path, '/', arena), arena);
	TRY(tree_read_itself(view, range, arena, &records));
	if (range->path.size == 0) {
		TRY(tree_read_within(view, range, (struct kv_range){below.start, RECORDED_TOP}, arena, &records));
		below.start = kv_prefix(RECORDED_TOP, arena).end;
	}
	TRY(tree_read_within(view, range, below, arena, &records));
	*ret_records = records;
	return ERR_OK;
}

enum err tree_plan_read(const struct tree_plan *plan, int64_t revision, struct tree_records *ret_records)
{
	const struct tree_range range = {.path = plan->path,
	                                 .revision = revision,
	                                 .max = TREE_KEYS_MAX + 1,
	                                 .give_up = plan->give_up,
	                                 .argument = plan->argument};
	return tree_read(plan->view, &range, plan->arena, ret_records);
}

enum err tree_directory_attr(const struct tree_past *past, struct bytes directory, const struct kv_record *marker,
                             struct attr *ret_attr)
{
	struct kv_directory then = {.changed_time_ns = past->time_ns}, today;
	enum err err = kv_directory(past->view, directory, &today);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;
	if (err == ERR_OK && today.changed_revision <= past->revision && (!marker || today.id == marker->id))
		then = today;
	return attr_of_directory(directory, &then, marker, ret_attr);
}

enum err tree_attr(const struct kv_record *record, struct attr *ret_attr)
{
	if (!tree_is_directory(record->key))
		return attr_of_file(record, ret_attr);
	struct attr attr = {.mode = ATTR_MODE_DIRECTORY};
	enum err err = record->attr.size != 0 ? attr_decode(record->attr, &attr) : ERR_OK;
	concealed_apply(record->key, record, &attr);
	if (err == ERR_OK)
		*ret_attr = attr;
	return err;
}
