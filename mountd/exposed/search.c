/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/exposed/search.h"

#include "base/log.h"
#include "store/object/object.h"

enum { SEARCH_PAGE_KEYS = 256 };

void scope_include(struct scope *scope, struct bytes key)
{
	size_t common = 0;
	if (scope->size == 0) {
		memcpy(scope->key, key.data, key.size);
		scope->size = key.size;
	}
	for (size_t at = 0; at < scope->size && at < key.size && scope->key[at] == key.data[at]; at++)
		if (key.data[at] == '/')
			common = at + 1;
	scope->size = common;
}

void search_init(struct search *search, const struct exposed_options *options)
{
	search->rules.options = options;
	saves_init(&search->saves, options->data_directory);
}

void search_fini(struct search *search)
{
	saves_fini(&search->saves);
	rules_fini(&search->rules);
}

static void examples_add(struct example *examples, struct bytes key, struct bytes target)
{
	struct example *slot = NULL;
	for (struct example *example = examples; example < examples + SEARCH_EXAMPLES_MAX; example++) {
		bool is_valid = example->key_size != 0 && example->last_scan == 0;
		bool is_same =
		    example->key_size != 0 && bytes_equal(bytes_of(example->key, example->target_size), target);
		if (is_valid && is_same)
			return;
		if (!is_valid && (slot == NULL || is_same))
			slot = example;
	}
	if (slot == NULL)
		return;
	memcpy(slot->key, key.data, key.size);
	slot->key_size = key.size;
	slot->target_size = target.size;
	slot->last_scan = 0;
}

/* A user can delete root's file, and make its path lead elsewhere through a symbolic link. So a remembered key that is
 * missing yields a record of revision 0, for which only the directories are checked. */
static bool search_find(struct search *search, struct kv_view *view, struct bytes key, struct arena *arena,
                        struct kv_record *ret_record)
{
	if (kv_look(view, key, arena, ret_record) == ERR_OK)
		return true;
	*ret_record = (struct kv_record){.key = key};
	return saves_has(&search->saves, key);
}

static struct exposure search_check(struct search *search, struct kv_view *view, const struct kv_record *record)
{
	struct exposure exposure = {0};
	if (record->mod_revision != 0)
		exposure = rules_check(&search->rules, view, record);
	/* This finds the saves that happened before an upgrade, or that arrived in a snapshot. They do not displace
	 * others, because a user can rename one of root's files any number of times. */
	if (exposure.targets[EXPOSURE_REWRITABLE].size != 0 && search->saves.count < SAVES_MAX)
		saves_add(&search->saves, record->key);
	if (saves_has(&search->saves, record->key))
		exposure.targets[EXPOSURE_REWRITABLE] = rules_check_saved(&search->rules, view, record);
	return exposure;
}

static void search_visit(struct search *search, struct kv_view *view, const struct kv_record *record)
{
	const struct exposure exposure = search_check(search, view, record);
	for (size_t kind = 0; kind < EXPOSURE_KINDS; kind++)
		if (exposure.targets[kind].size != 0)
			examples_add(search->examples[kind], record->key, exposure.targets[kind]);
	/* Root may have protected the file by changing only its directory. */
	if (exposure.targets[EXPOSURE_REWRITABLE].size == 0 && !record->is_open && rules_is_roots_save(record))
		saves_remove(&search->saves, record->key);
}

void search_note_root(struct search *search, struct kv_view *view, const struct kv_record *record)
{
	if (record->attr.size != 0 && rules_check_saved(&search->rules, view, record).size != 0)
		saves_add(&search->saves, record->key);
	else
		saves_remove(&search->saves, record->key);
	if (record->attr.size != 0)
		search_note_change(search, view, record);
}

static void search_visit_key(struct search *search, struct kv_view *view, struct bytes key)
{
	AUTO_ARENA struct arena arena = {0};
	struct kv_record record;
	if (search_find(search, view, key, &arena, &record))
		search_visit(search, view, &record);
}

/* The keys of a new directory need no scan, because each of them has its own event. */
static void search_note_directory(struct search *search, struct kv_view *view, const struct kv_record *marker)
{
	struct kv_directory directory;
	if (kv_directory(view, marker->key, &directory) == ERR_OK && directory.children != 0 &&
	    directory.create_revision < marker->mod_revision)
		scope_include(&search->next, marker->key);
}

static bool exposure_is_empty(struct exposure exposure)
{
	for (size_t kind = 0; kind < EXPOSURE_KINDS; kind++)
		if (exposure.targets[kind].size != 0)
			return false;
	return true;
}

/* A newer version of the key has its own event, so the key is read only to confirm an exposure. */
void search_note_change(struct search *search, struct kv_view *view, const struct kv_record *record)
{
	if (object_key_is_directory(record->key))
		search_note_directory(search, view, record);
	else if (!exposure_is_empty(rules_check(&search->rules, view, record)))
		search_visit_key(search, view, record->key);
}

static void search_review_kind(struct search *search, struct kv_view *view, enum exposure_kind kind)
{
	AUTO_ARENA struct arena arena = {0};
	struct kv_record record;
	for (size_t at = 0; at < SEARCH_EXAMPLES_MAX; at++) {
		struct example *example = &search->examples[kind][at];
		if (example->key_size == 0 || example->last_scan != 0)
			continue;
		if (search_find(search, view, bytes_of(example->key, example->key_size), &arena, &record) &&
		    search_check(search, view, &record).targets[kind].size == example->target_size)
			continue;
		example->last_scan = search->scans + 1;
		scope_include(&search->next, BYTES_LITERAL("/"));
	}
}

void search_review(struct search *search, struct kv_view *view)
{
	AUTO_ARENA struct arena arena = {0};
	for (enum exposure_kind kind = 0; kind < EXPOSURE_KINDS; kind++)
		search_review_kind(search, view, kind);
	/* A scan can take long, and does not find missing keys. A visit may remove the key from the list. */
	for (size_t at = search->saves.count; at-- > 0;)
		search_visit_key(search, view, arena_dup(&arena, search->saves.keys[at]));
}

static void search_end_scan(struct search *search)
{
	search->cursor_size = 0;
	for (size_t kind = 0; kind < EXPOSURE_KINDS; kind++)
		for (size_t at = 0; at < SEARCH_EXAMPLES_MAX; at++)
			if (search->examples[kind][at].last_scan == search->scans)
				search->examples[kind][at].key_size = 0;
	log_debug("exposure_scanned", "scope=%s scans=%llu", search->current.size == 1 ? "store" : "directory",
	          (unsigned long long)search->scans);
}

bool search_scan(struct search *search, struct kv_view *view)
{
	AUTO_ARENA struct arena arena = {0};
	if (search->cursor_size == 0) {
		if (search->next.size == 0)
			return false;
		search->current = search->next;
		search->next.size = 0;
		search->scans++;
		search->cursor_size = search->current.size;
		memcpy(search->cursor, search->current.key, search->cursor_size);
	}
	rules_clear_cache(&search->rules);
	const struct kv_range scope = kv_prefix(bytes_of(search->current.key, search->current.size), &arena);
	const struct kv_range_request request = {.range = {bytes_of(search->cursor, search->cursor_size), scope.end},
	                                         .limit = SEARCH_PAGE_KEYS,
	                                         .keys_only = true,
	                                         .known_count = INT64_MAX};
	struct kv_response page;
	if (kv_range(view, &request, &arena, &page) != ERR_OK)
		return false; /* the error was logged, and the next call tries again */
	for (size_t at = 0; at < page.record_count; at++)
		search_visit(search, view, &page.records[at]);
	if (page.record_count < SEARCH_PAGE_KEYS) {
		search_end_scan(search);
		return search->next.size != 0;
	}
	const struct bytes next = object_key_after(page.records[page.record_count - 1].key, &arena);
	memcpy(search->cursor, next.data, next.size);
	search->cursor_size = next.size;
	return true;
}
