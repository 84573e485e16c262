/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/names.h"

#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/crc32c.h"

static uint64_t names_hash(const char *text)
{
	return (uint64_t)crc32c(0, bytes_of_string(text)) + 1;
}

void names_fini(struct names *names)
{
	map_fini(&names->index);
}

struct name *names_find(const struct names *names, const char *text)
{
	struct name *name = map_find(&names->index, names_hash(text));
	while (name != NULL && strcmp(name->text, text) != 0)
		name = name->next;
	return name;
}

static struct name *names_get_parent(struct names *names, const char *text)
{
	AUTO_ARENA struct arena scratch = {0};
	size_t size = strlen(text);
	const char *slash = size > 1 ? memrchr(text, '/', size - 1) : NULL;
	return slash != NULL ? names_get(names, arena_format(&scratch, "%.*s/", (int)(slash - text), text)) : NULL;
}

struct name *names_get(struct names *names, const char *text)
{
	struct name *name = names_find(names, text);
	if (name != NULL)
		return name;
	name = arena_zero(names->arena, 1, sizeof *name);
	name->text = arena_dup_string(names->arena, bytes_of_string(text));
	name->parent = names_get_parent(names, text);
	name->next = map_find(&names->index, names_hash(text));
	map_set(&names->index, names_hash(text), name);
	names->all = arena_more(names->arena, names->all, names->count, sizeof(void *));
	names->all[names->count++] = name;
	return name;
}

static int names_order(const void *left, const void *right)
{
	return strcmp((*(struct name *const *)left)->text, (*(struct name *const *)right)->text);
}

void names_sort(struct names *names)
{
	if (names->count > 1)
		qsort(names->all, names->count, sizeof(void *), names_order);
}

bool names_have(const struct names *names, bool (*is)(const struct name *name))
{
	for (size_t at = 0; at < names->count; at++)
		if (is(names->all[at]))
			return true;
	return false;
}

void name_list(struct name *name, enum side side, const struct version *version, uint64_t stamp)
{
	struct copy *copy = &name->at[side];
	copy->has_changed = !version_equal(&copy->version, version);
	copy->version = *version;
	copy->stamp = stamp;
	copy->is_listed = true;
}

void names_end_listing(struct names *names, enum side side)
{
	for (size_t at = 0; at < names->count; at++)
		if (!names->all[at]->at[side].is_listed)
			name_list(names->all[at], side, &(struct version){0}, 0);
	names_sort(names);
}

void name_hold(struct name *name, const char *reason)
{
	name->step = STEP_HOLD;
	name->hold = reason;
}

void name_finish(struct name *name, enum side from)
{
	struct copy *copy = &name->at[side_other(from)];
	name->base = copy->version = name->at[from].version;
	copy->stamp = 0;
	name->mark = MARK_NONE;
	name->hold = NULL;
	name->is_done = true;
}

bool name_is_directory(const struct name *name)
{
	return name->text[0] != '\0' && name->text[strlen(name->text) - 1] == '/';
}

const char *name_path(const struct name *name, const char *top, struct arena *arena)
{
	return arena_format(arena, "%s%.*s", top, (int)(strlen(name->text) - name_is_directory(name)), name->text);
}

bool version_equal(const struct version *left, const struct version *right)
{
	return left->mode == right->mode &&
	       (left->mode == 0 || (strcmp(left->owner, right->owner) == 0 &&
	                            memcmp(left->digest, right->digest, VERSION_DIGEST_BYTES) == 0));
}

void version_set_content(struct version *version, struct bytes content)
{
	int is_done = EVP_Digest(content.data, content.size, version->digest, NULL, EVP_sha256(), NULL);
	check(is_done == 1);
}
