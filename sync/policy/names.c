/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/policy/names.h"

#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/crc32c.h"
#include "base/crypto.h"
#include "client/local/synced.h"

static uint64_t names_hash(const char *text)
{
	return (uint64_t)crc32c(0, bytes_of_string(text)) + 1;
}

void names_fini(struct names *names)
{
	for (size_t at = 0; at < names->count; at++)
		free(names->all[at]->saved.earlier);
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
	if (slash == text && names->has_parts)
		return NULL;
	return slash != NULL ? names_get(names, arena_dup_string(&scratch, bytes_of(text, (size_t)(slash + 1 - text))))
	                     : NULL;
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
	names->sorted_count += names->sorted_count == names->count &&
	                       (names->count == 0 || strcmp(names->all[names->count - 1]->text, text) < 0);
	names->all[names->count++] = name;
	return name;
}

static int names_order(const void *left, const void *right)
{
	return strcmp((*(struct name *const *)left)->text, (*(struct name *const *)right)->text);
}

void names_sort(struct names *names)
{
	if (names->sorted_count != names->count)
		qsort(names->all, names->count, sizeof(void *), names_order);
	names->sorted_count = names->count;
}

bool names_have(const struct names *names, bool (*is)(const struct name *name))
{
	for (size_t at = 0; at < names->count; at++)
		if (is(names->all[at]))
			return true;
	return false;
}

size_t names_count(const struct names *names, bool (*is)(const struct name *name))
{
	size_t count = 0;
	FOR_EACH_NAME(name, names)
		count += is(name);
	return count;
}

const struct name *names_find_top(const struct names *names, enum side side)
{
	const struct name *found = NULL;
	FOR_EACH_NAME(name, names)
		if (name->parent == NULL && name_exists(name, side) && (found == NULL || name_is_directory(name)))
			found = name;
	return found;
}

struct names names_below(const struct names *names, const char *top, struct arena *arena)
{
	struct names some = *names;
	if (top[0] == '\0')
		return some;
	some.all = arena_zero(arena, names->count + 1, sizeof(void *));
	some.count = 0;
	FOR_EACH_NAME(name, names)
		if (synced_rest(top, name->text) != NULL)
			some.all[some.count++] = name;
	return some;
}

enum err names_count_listed(struct names *names, enum side side, struct problem *ret_problem)
{
	if (names->listed[side]++ > NAMES_MAX)
		return problem_set(ret_problem,
		                   "cannot sync a path with more than %d files; sync its subdirectories separately",
		                   NAMES_MAX);
	return ERR_OK;
}

struct name *names_find_namesake(const struct names *names, const struct name *name)
{
	AUTO_ARENA struct arena arena = {0};
	const char *path = name_path(name, "", &arena);
	return names_find(names, name_is_directory(name) ? path : arena_format(&arena, "%s/", path));
}

enum turn name_turn(const struct names *names, const struct name *name, enum side from)
{
	if (S_ISLNK(name->at[from].mode))
		return TURN_LINK;
	if (name_exists(name, from))
		return name_is_directory(name) || !name_exists(name, side_other(from)) ? TURN_CREATE : TURN_REPLACE;
	for (; name != NULL && !name_exists(name, from); name = name->parent) {
		const struct name *twin = names_find_namesake(names, name);
		if (twin != NULL && name_exists(twin, from))
			return TURN_MAKE_ROOM;
	}
	return TURN_DELETE;
}

struct name *names_in_turn(const struct names *names, enum turn turn, size_t at)
{
	return names->all[turn == TURN_MAKE_ROOM || turn == TURN_DELETE ? names->count - 1 - at : at];
}

uint64_t name_age_ms(const struct name *name, uint64_t now_ms)
{
	return name->saved.pending_ms != 0 && now_ms > name->saved.pending_ms ? now_ms - name->saved.pending_ms : 0;
}

bool name_is_settled(const struct name *name)
{
	return name->saved.mark == CAUSE_NONE && !name_is_held(name) && name->saved.pending_ms == 0 &&
	       !name->facts.is_busy && !name->saved.is_unsynced && !name->saved.publishing.is_open &&
	       !name_is_staged(name) && !name_is_tested(name) && name->saved.open_copy_count == 0 &&
	       name_is_base(name, SIDE_LOCAL) && name_is_base(name, SIDE_CLUSTER);
}

struct version name_published_version(const struct name *name)
{
	struct version version = name->at[SIDE_LOCAL];
	if (name_gives_only_content(name, SIDE_LOCAL)) {
		version.mode = name->base.mode;
		version.owner = name->base.owner;
	}
	return version;
}

/* The group's bits are also the mask of an ACL. Only the user is compared, because the group cannot write. */
bool name_has_new_writers(const struct name *name)
{
	const struct version *local = &name->at[SIDE_LOCAL];
	return local->mode == 0 || name->base.mode == 0 || (local->mode & (S_IWGRP | S_IWOTH)) != 0 ||
	       strncmp(local->owner, name->base.owner, strcspn(local->owner, ":") + 1) != 0;
}

/* Most waits are short, and the policy gives them no cause of their own. */
struct cause name_cause(const struct name *name)
{
	if (name->decision.cause.code != CAUSE_NONE)
		return name->decision.cause;
	if (name->facts.is_busy)
		return cause_of(CAUSE_BEING_WRITTEN);
	bool is_incoming = name->decision.step == STEP_APPLY || name_is_base(name, SIDE_LOCAL);
	return cause_of(is_incoming ? CAUSE_UNAPPLIED : CAUSE_UNPUBLISHED);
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

bool version_has_content_of(const struct version *left, const struct version *right)
{
	return (left->mode & S_IFMT) == (right->mode & S_IFMT) &&
	       (left->mode == 0 || memcmp(left->digest, right->digest, VERSION_DIGEST_BYTES) == 0);
}

void version_set_content(struct version *version, struct bytes content)
{
	int is_done = EVP_Digest(content.data, content.size, version->digest, NULL, EVP_sha256(), NULL);
	crypto_require(is_done == 1, "SHA-256");
}
