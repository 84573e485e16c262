/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/store/model.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/memory.h"

struct model *model_new(void)
{
	struct model *model = memory_new(sizeof *model);
	model->states = memory_new_array(MODEL_REVISIONS_MAX, sizeof *model->states);
	model->revision = 1;
	return model;
}

void model_free(struct model *model)
{
	free(model->states);
	free(model);
}

struct model_state *model_now(struct model *model)
{
	return &model->states[model->revision];
}

struct model_key *model_find(struct model_state *state, const char *name)
{
	for (size_t i = 0; i < state->count; i++)
		if (strcmp(state->keys[i].name, name) == 0)
			return &state->keys[i];
	return NULL;
}

struct model_directory *model_directory(struct model *model, const char *prefix)
{
	for (size_t i = 0; i < model->directory_count; i++)
		if (strcmp(model->directories[i].prefix, prefix) == 0)
			return &model->directories[i];
	return NULL;
}

size_t model_value_size(const char *value)
{
	return value[0] == 'L' ? MODEL_LARGE_BYTES : strlen(value);
}

struct bytes model_value(const char *value, struct arena *arena)
{
	size_t size = model_value_size(value), period = strlen(value) + 1;
	uint8_t *data = arena_take(arena, size);
	for (size_t at = 0; at < size; at++)
		data[at] = (uint8_t)value[at % period];
	return bytes_of(data, size);
}

static void name_copy(char *to, struct bytes from)
{
	check(from.size < MODEL_NAME_MAX);
	if (from.size != 0)
		memcpy(to, from.data, from.size);
	to[from.size] = '\0';
}

static struct model_key *model_add(struct model_state *state, const char *name)
{
	check(state->count < MODEL_KEYS_MAX);
	size_t at = 0;
	while (at < state->count && strcmp(state->keys[at].name, name) < 0)
		at++;
	memmove(&state->keys[at + 1], &state->keys[at], (state->count - at) * sizeof state->keys[0]);
	state->count++;
	state->keys[at] = (struct model_key){0};
	snprintf(state->keys[at].name, MODEL_NAME_MAX, "%s", name);
	return &state->keys[at];
}

static void model_remove(struct model_state *state, const struct model_key *key)
{
	size_t at = (size_t)(key - state->keys);
	state->count--;
	memmove(&state->keys[at], &state->keys[at + 1], (state->count - at) * sizeof state->keys[0]);
}

static struct model_key *model_write(struct model_state *state, const char *name, int64_t revision)
{
	struct model_key *key = model_find(state, name);
	if (key == NULL) {
		key = model_add(state, name);
		key->create = revision;
	}
	key->version += key->mod != revision;
	key->mod = revision;
	return key;
}

/* An empty key of a directory that is older than the raise only preserves the directory. */
static bool model_is_older_folder(const struct model *model, const struct model_key *key)
{
	return model->converts && key->name[strlen(key->name) - 1] == '/' && !key->is_hidden && key->value[0] == '\0' &&
	       key->create <= model->raised;
}

void model_raise(struct model *model)
{
	model->has_folders = model->converts = true;
	model->raised = model->revision;
}

void model_convert(struct model *model)
{
	struct model_state *next = model_now(model) + 1;
	bool changes = false;
	*next = *model_now(model);
	for (size_t i = 0; i < next->count; i++) {
		struct model_key *key = &next->keys[i];
		if (!model_is_older_folder(model, key))
			continue;
		key->is_folder = key->is_hidden = changes = true;
		model_write(next, key->name, model->revision + 1);
	}
	model->revision += changes;
	model->carried_count = 0;
	model->converts = false;
	model_settle(model);
}

static bool is_below(const char *name, const char *end)
{
	size_t size = strlen(end);
	return end[size - 1] == '/' ? strncmp(name, end, size) == 0 : strcmp(name, end) == 0;
}

/* etcd's clients do not delete folders. */
static void model_delete_key(const struct model *model, struct model_state *state, struct model_key *key)
{
	if (!model->as_etcd || !key->is_folder) {
		model_remove(state, key);
	} else if (!key->is_hidden) {
		key = model_write(state, key->name, model->revision + 1);
		key->value[0] = '\0';
		key->is_hidden = true;
	}
}

static void model_delete_below(const struct model *model, struct model_state *state, const char *end)
{
	for (size_t i = state->count; i-- > 0;)
		if (is_below(state->keys[i].name, end))
			model_delete_key(model, state, &state->keys[i]);
}

static void model_carry(struct model *model, const char *from, const char *to)
{
	size_t size = strlen(from);
	for (size_t i = 0; i < model->directory_count && from[size - 1] == '/'; i++) {
		if (strncmp(model->directories[i].prefix, from, size) != 0)
			continue;
		check(model->carried_count < MODEL_DIRECTORIES_MAX);
		struct model_directory *carried = &model->carried[model->carried_count++];
		*carried = model->directories[i];
		snprintf(carried->prefix, MODEL_NAME_MAX, "%s%s", to, model->directories[i].prefix + size);
	}
}

/* Puts everything below `from` in `before` below `to` in `after`. */
static size_t model_put_below(const struct model *model, const struct model_state *before, struct model_state *after,
                              const char *from, const char *to, int64_t revision)
{
	size_t count = 0;
	for (size_t i = 0; i < before->count; i++) {
		const struct model_key *source = &before->keys[i];
		if (!is_below(source->name, from))
			continue;
		char name[2 * MODEL_NAME_MAX];
		snprintf(name, sizeof name, "%s%s", to, source->name + strlen(from));
		check(strlen(name) < MODEL_NAME_MAX);
		struct model_key *target = model_write(after, name, revision);
		memcpy(target->value, source->value, sizeof target->value);
		target->id = source->id;
		target->has_attr = source->has_attr;
		bool is_older = model_is_older_folder(model, source);
		target->is_folder = source->is_folder || is_older;
		target->is_hidden = source->is_hidden || is_older;
		count++;
	}
	return count;
}

/* Does the move of `from` to `to` write this key? */
static bool is_target(struct model_state *before, const char *from, const char *to, const char *name)
{
	char source[2 * MODEL_NAME_MAX];
	if (!is_below(name, to))
		return false;
	snprintf(source, sizeof source, "%s%s", from, name + strlen(to));
	return model_find(before, source) != NULL;
}

/* Deletes the keys at both ends, except those that the move writes. Writing an existing key updates it. */
static enum err model_move(struct model *model, struct model_state *state, const struct kv_op *op, int64_t revision)
{
	static struct model_state before;
	char from[MODEL_NAME_MAX], to[MODEL_NAME_MAX];
	name_copy(from, op->move.from);
	name_copy(to, op->move.to);
	before = *state;
	size_t moved = model_put_below(model, &before, state, from, to, revision), back = 0;
	if (op->kind == KV_EXCHANGE)
		back = model_put_below(model, &before, state, to, from, revision);
	if (moved == 0 || (op->kind == KV_EXCHANGE && back == 0))
		return ERR_NOT_FOUND;
	for (size_t i = state->count; i-- > 0;) {
		const struct model_key *key = &state->keys[i];
		bool stays = is_target(&before, from, to, key->name) ||
		             (op->kind == KV_EXCHANGE && is_target(&before, to, from, key->name));
		if ((is_below(key->name, from) || is_below(key->name, to)) && !stays)
			model_remove(state, key);
	}
	model_carry(model, from, to);
	if (op->kind == KV_EXCHANGE)
		model_carry(model, to, from);
	return ERR_OK;
}

static enum err model_link(struct model_state *state, const struct kv_link *link, int64_t revision)
{
	char from[MODEL_NAME_MAX], to[MODEL_NAME_MAX];
	name_copy(from, link->from);
	name_copy(to, link->to);
	if (model_find(state, from) == NULL)
		return ERR_NOT_FOUND;
	struct model_key object = *model_find(state, from);
	if (model_find(state, to) != NULL && model_find(state, to)->id == object.id)
		return ERR_OK;
	struct model_key *key = model_write(state, to, revision);
	memcpy(key->value, object.value, sizeof key->value);
	key->id = object.id;
	key->has_attr = object.has_attr;
	return ERR_OK;
}

static void value_copy(char *to, struct bytes from)
{
	size_t size = 0;
	while (size < from.size && from.data[size] != '\0')
		size++;
	name_copy(to, bytes_of(from.data, size));
}

static void model_put(struct model *model, struct model_state *state, const char *name, const struct kv_put *put)
{
	int64_t revision = model->revision + 1;
	struct model_key *put_key = model_find(state, name);
	bool was_folder = put_key != NULL && put_key->is_hidden, was_key = put_key != NULL && !was_folder;
	put_key = model_write(state, name, revision);
	if (was_folder && model->as_etcd) { /* a new key for clients */
		put_key->create = revision;
		put_key->version = 1;
	}
	if (put_key->id == 0)
		put_key->id = KV_ID_OWN | ++model->ids;
	if (!put->keep_attr)
		put_key->has_attr = put->attr.size != 0;
	struct model_key object = *put_key;
	if (!put->keep_value)
		value_copy(object.value, put->value);
	if (name[strlen(name) - 1] == '/' && model->has_folders) {
		put_key->is_folder = !model->as_etcd || put_key->is_folder;
		put_key->is_hidden = !model->as_etcd && !was_key && object.value[0] == '\0';
	}
	for (size_t i = 0; i < state->count; i++) {
		struct model_key *key = &state->keys[i];
		if (key->id != object.id)
			continue;
		memcpy(key->value, object.value, sizeof key->value);
		key->has_attr = object.has_attr;
		model_write(state, key->name, revision);
	}
}

static enum err model_op(struct model *model, struct model_state *state, const struct kv_op *op, int64_t revision)
{
	char name[MODEL_NAME_MAX];
	if (op->kind == KV_MOVE || op->kind == KV_EXCHANGE)
		return model_move(model, state, op, revision);
	if (op->kind == KV_LINK)
		return model_link(state, &op->link, revision);
	if (op->kind == KV_DELETE) {
		name_copy(name, op->del.range.start);
		if (op->del.range.end.size != 0)
			model_delete_below(model, state, name);
		else if (model_find(state, name) != NULL)
			model_delete_key(model, state, model_find(state, name));
		return ERR_OK;
	}
	name_copy(name, op->put.key);
	const struct model_key *key = model_find(state, name);
	if (op->put.keep_value && (key == NULL || (model->as_etcd && key->is_hidden)))
		return ERR_NOT_FOUND;
	model_put(model, state, name, &op->put);
	return ERR_OK;
}

static bool states_differ(const struct model_state *left, const struct model_state *right)
{
	if (left->count != right->count)
		return true;
	for (size_t i = 0; i < left->count; i++)
		if (strcmp(left->keys[i].name, right->keys[i].name) != 0 || left->keys[i].mod != right->keys[i].mod)
			return true;
	return false;
}

enum err model_apply(struct model *model, const struct kv_op *ops, size_t count)
{
	check(model->revision + 1 < MODEL_REVISIONS_MAX);
	struct model_state *next = &model->states[model->revision + 1];
	*next = *model_now(model);
	model->carried_count = 0;
	enum err err = ERR_OK;
	for (size_t i = 0; i < count && err == ERR_OK; i++)
		err = model_op(model, next, &ops[i], model->revision + 1);
	if (err == ERR_OK && states_differ(next, model_now(model)))
		model->revision++;
	return err;
}

/* ---- directories ---- */

static struct model_directory *found_add(struct model_directory *found, size_t *count, const char *prefix, size_t size)
{
	for (size_t i = 0; i < *count; i++)
		if (strlen(found[i].prefix) == size && strncmp(found[i].prefix, prefix, size) == 0)
			return &found[i];
	check(*count < MODEL_DIRECTORIES_MAX);
	struct model_directory *added = &found[(*count)++];
	*added = (struct model_directory){0};
	memcpy(added->prefix, prefix, size);
	return added;
}

static uint64_t member_mix(const char *name, size_t size, uint64_t id)
{
	uint64_t hash = id * UINT64_C(0x9e3779b97f4a7c15) + 1;
	for (size_t i = 0; i < size; i++)
		hash = (hash ^ (uint8_t)name[i]) * UINT64_C(0x100000001b3);
	/* Otherwise the sum is the same after an exchange of similar names. */
	return (hash ^ hash >> 32) * UINT64_C(0x9e3779b97f4a7c15);
}

static void model_inherit(struct model *model, struct model_directory *directory)
{
	const struct model_directory *was = model_directory(model, directory->prefix);
	for (size_t i = 0; i < model->carried_count; i++) {
		if (strcmp(model->carried[i].prefix, directory->prefix) == 0) {
			was = &model->carried[i];
			directory->carried = true;
		}
	}
	if (was != NULL) {
		directory->id = was->id;
		directory->create = was->create;
		directory->changed = was->changed;
	} else {
		directory->create = directory->changed = model->revision;
	}
}

static void model_count(struct model_state *state, struct model_directory *found, size_t *count)
{
	for (size_t i = 0; i < state->count; i++) {
		const char *name = state->keys[i].name;
		size_t size = strlen(name);
		for (size_t end = 1; end <= size; end++) {
			if (name[end - 1] != '/')
				continue;
			struct model_directory *directory = found_add(found, count, name, end);
			directory->marker |= end == size;
			if (end < size && strchr(name + end, '/') == NULL) {
				directory->children++;
				directory->members += member_mix(name + end, size - end, state->keys[i].id);
			}
		}
	}
}

static void found_count_directories(struct model_directory *found, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		size_t size = strlen(found[i].prefix) - 1;
		while (size > 0 && found[i].prefix[size - 1] != '/')
			size--;
		for (size_t j = 0; j < count && size > 0; j++) {
			if (strlen(found[j].prefix) != size || strncmp(found[j].prefix, found[i].prefix, size) != 0)
				continue;
			found[j].children++;
			found[j].directories++;
			found[j].members += member_mix(found[i].prefix, strlen(found[i].prefix), found[i].id);
		}
	}
}

void model_settle(struct model *model)
{
	static struct model_directory found[MODEL_DIRECTORIES_MAX];
	size_t count = 0;
	model_count(model_now(model), found, &count);
	for (size_t i = 0; i < count; i++)
		model_inherit(model, &found[i]);
	found_count_directories(found, count);
	for (size_t i = 0; i < count; i++) {
		const struct model_directory *was = model_directory(model, found[i].prefix);
		if (!found[i].carried && was != NULL && was->members != found[i].members)
			found[i].changed = model->revision;
	}
	memcpy(model->directories, found, count * sizeof found[0]);
	model->directory_count = count;
}
