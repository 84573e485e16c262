/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A snapshot has replaced the whole state, and no change says what happened. So this compares the two states where
 * somebody may see it, and makes a step of each difference. Like a change, it has two parts on the apply role:
 * replay_replacing() notes the places of the nodes before the table follows, and replay_replaced() makes the steps.
 *
 * The steps come in three passes, so that the last event for a name tells what is there now:
 *  1. Nodes that have another place are renamed.
 *  2. Objects that have left a name in another way are removed, the deepest first.
 *  3. Objects that are new at a name are created, and those that differ are changed.
 * A name that has a file or link in both states is never removed: the third pass renames the new object onto it.
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/filename.h"
#include "base/memory.h"
#include "fs/replay/replay_state.h"
#include "fs/replay/shadow.h"

enum { REPLACED_PAGE = 256 /* children per read of the store */ };

/* A node at which somebody may see a change. */
struct seen {
	struct node *node, *parent; /* pinned; the parent is that of the state before, and NULL for a top */
	struct bytes was, is;       /* its keys; `is` is empty if it is gone */
	bool is_gone;
	bool is_listed;  /* a directory whose names may be watched */
	bool is_renamed; /* by the first pass */
};

struct replacement {
	struct replay *replay;
	struct kv_view *before, *now;
	struct arena arena, scratch; /* for the whole run; for one name */
	struct seen **list;
	size_t count;
	struct map by_id;
};

/* The object at a key, in one of the states. */
struct sight {
	enum { SIGHT_NOTHING, SIGHT_OBJECT, SIGHT_UNREADABLE } what;
	struct object object;
	const char *name;
};

/* A key in a directory, in both states. */
struct difference {
	struct node *directory;
	struct sight before, now;
	bool was_taken; /* before, the segment had a file or a directory */
};

typedef void (*difference_pass)(struct replacement *replacement, const struct difference *difference);

/* ---- before the table follows ---- */

/* NULL: the node has no place in the state before. */
static struct seen *seen_get(struct replacement *replacement, struct node *node)
{
	struct replay *replay = replacement->replay;
	struct seen *known = map_find(&replacement->by_id, node_id(node)), seen = {.node = node};
	if (known != NULL || node_key(replay->options.nodes, node, &replacement->arena, &seen.was, NULL) != ERR_OK)
		return known;
	if (!node_key_is_top(bytes_of_string(replay->root), seen.was)) {
		seen.parent = replay_bind_directory(replay, replacement->before, node_parent_key(seen.was));
		if (seen.parent == NULL)
			return NULL;
	}
	node_pin(replay->options.nodes, node);
	known = arena_take(&replacement->arena, sizeof *known);
	*known = seen;
	map_set(&replacement->by_id, node_id(node), known);
	replacement->list =
	    arena_more(&replacement->arena, replacement->list, replacement->count, sizeof(struct seen *));
	replacement->list[replacement->count++] = known;
	return known;
}

/* The names in a folder are those of its directory. */
static void seen_add(void *argument, struct node *node)
{
	struct replacement *replacement = argument;
	struct replay *replay = replacement->replay;
	struct node_look look = node_look(replay->options.nodes, node, NULL);
	if (look.state != NODE_LINKED || !replay_is_seen_moving(replay, node))
		return;
	struct node *owner = node_find(replay->options.nodes, folder_is(look.id) ? look.parent_id : look.id);
	struct seen *seen = owner != NULL ? seen_get(replacement, owner) : NULL;
	if (seen != NULL && look.is_directory)
		seen->is_listed |= folder_is(look.id) || replay_is_seen(replay, node);
	node_unpin(replay->options.nodes, owner);
}

static int seen_deeper_first(const void *left, const void *right)
{
	const struct seen *a = *(struct seen *const *)left, *b = *(struct seen *const *)right;
	return a->was.size != b->was.size ? (a->was.size < b->was.size) - (a->was.size > b->was.size)
	                                  : bytes_compare(a->was, b->was);
}

void replay_replacing(struct replay *replay, struct kv_view *before)
{
	check(replay->replacement == NULL);
	struct replacement *replacement = replay->replacement = memory_new(sizeof *replacement);
	*replacement = (struct replacement){.replay = replay, .before = before};
	node_each_held(replay->options.nodes, seen_add, replacement);
	if (replacement->count != 0)
		qsort(replacement->list, replacement->count, sizeof(struct seen *), seen_deeper_first);
}

/* ---- the two states ---- */

/* An empty key has nothing. */
static struct sight sight_at(struct replacement *replacement, struct kv_view *view, struct bytes key)
{
	struct arena *arena = &replacement->scratch;
	struct sight sight = {.what = SIGHT_NOTHING, .name = ""};
	enum err err = key.size != 0 ? object_read(view, key, arena, &sight.object) : ERR_NOT_FOUND;
	if (err == ERR_NOT_FOUND ||
	    (err == ERR_OK && sight.object.is_directory && object_is_hidden(view, &sight.object)))
		return sight;
	sight.what = err == ERR_OK ? SIGHT_OBJECT : SIGHT_UNREADABLE;
	enum filename_role role = object_key_is_directory(key)                              ? FILENAME_OF_DIRECTORY
	                          : shadow_covers(view, key, kv_view_revision(view), arena) ? FILENAME_OF_SHADOWED_FILE
	                                                                                    : FILENAME_OF_FILE;
	if (!node_key_is_top(bytes_of_string(replacement->replay->root), key))
		sight.name = filename_of_segment(node_key_segment(key), role, arena);
	return sight;
}

/* A record that a damaged disk does not return counts as the same object, with another content. */
static bool difference_keeps_object(const struct difference *difference)
{
	const struct sight *before = &difference->before, *now = &difference->now;
	if (before->what == SIGHT_NOTHING || now->what == SIGHT_NOTHING)
		return false;
	return before->what == SIGHT_UNREADABLE || now->what == SIGHT_UNREADABLE ||
	       (object_id(&before->object) == object_id(&now->object) && strcmp(before->name, now->name) == 0);
}

static bool difference_replaces_file(const struct difference *difference)
{
	const struct sight *before = &difference->before, *now = &difference->now;
	return before->what == SIGHT_OBJECT && now->what == SIGHT_OBJECT && !now->object.is_directory &&
	       object_id(&before->object) != object_id(&now->object) && strcmp(before->name, now->name) == 0;
}

/* Returns the time at which the directory got its name. An observer is not told that for the directories above its
 * profile, whose markers all have the create_revision 1 (filter_above()). */
static int64_t directory_named_ns(const struct object *object)
{
	if (object->has_record && object->record.create_revision == 1)
		return 0;
	return object->directory.moved_time_ns != 0 ? object->directory.moved_time_ns
	                                            : object->directory.create_time_ns;
}

/* Whether another directory has taken the name. The id does not always show that, because `etcfs together` keeps it,
 * and an observer assigns ids by path. */
static bool difference_swaps_directory(const struct difference *difference)
{
	const struct object *before = &difference->before.object, *now = &difference->now.object;
	if (difference->before.what != SIGHT_OBJECT || !now->is_directory)
		return false;
	return object_id(before) != object_id(now) || attr_shows_swap(before->record.attr, now->record.attr) ||
	       (directory_named_ns(before) != 0 && directory_named_ns(now) > directory_named_ns(before));
}

static bool sight_is_regular(const struct sight *sight)
{
	struct attr attr;
	return !sight->object.is_directory && (object_attr(&sight->object, &attr) != ERR_OK || S_ISREG(attr.mode));
}

static bool sights_share_content(const struct sight *before, const struct sight *now)
{
	return now->object.is_directory ||
	       (before->what == SIGHT_OBJECT && kv_same_value(&before->object.record, &now->object.record));
}

/* Times count only if no change of the content explains them. Those of a directory follow its names. */
static bool sights_share_attributes(const struct sight *before, const struct sight *now)
{
	struct attr was, is;
	if (before->what != SIGHT_OBJECT || object_attr(&before->object, &was) != ERR_OK ||
	    object_attr(&now->object, &is) != ERR_OK)
		return false;
	bool times_count = !now->object.is_directory && sights_share_content(before, now);
	return was.mode == is.mode && was.uid == is.uid && was.gid == is.gid && bytes_equal(was.xattrs, is.xattrs) &&
	       (!times_count || was.mtime_ns == is.mtime_ns);
}

/* True if a file with the same content has another time, as after touch(1). */
static bool sight_was_touched(const struct sight *before, const struct sight *now)
{
	struct attr was, is;
	return sight_is_regular(now) && sights_share_content(before, now) &&
	       object_attr(&before->object, &was) == ERR_OK && object_attr(&now->object, &is) == ERR_OK &&
	       was.mtime_ns != is.mtime_ns;
}

/* ---- steps ---- */

static struct step_place place_new(struct replay *replay, struct node *directory, const char *name)
{
	return (struct step_place){.directory = node_pin(replay->options.nodes, directory),
	                           .directory_id = node_id(directory),
	                           .name = memory_dup_string(name)};
}

static struct step_object object_new(struct replay *replay, struct node *node)
{
	struct node_look look = node_look(replay->options.nodes, node, NULL);
	return (struct step_object){node_pin(replay->options.nodes, node), look.id, look.is_directory};
}

static struct step *step_new(enum helper_kind kind, struct step_place at, struct step_object object)
{
	struct step *step = step_make();
	step->kind = kind;
	step->at = at;
	step->object = object;
	return step;
}

/* Creates a step that raises an event of this kind for difference->now, which is the file or directory that the
 * snapshot has at this name. The caller must queue the step. */
static struct step *difference_step(struct replacement *replacement, const struct difference *difference,
                                    enum helper_kind kind)
{
	struct replay *replay = replacement->replay;
	const struct object *object = &difference->now.object;
	const struct node_place place = {.parent = difference->directory,
	                                 .segment = node_key_segment(object->key),
	                                 .is_directory = object->is_directory,
	                                 .record_id = object_id(object),
	                                 .revision = object->is_directory ? 0 : kv_content_revision(&object->record)};
	struct node *node = difference->now.name[0] == '\0' ? node_pin(replay->options.nodes, difference->directory)
	                                                    : node_bind_anyway(replay->options.nodes, &place);
	struct step *step =
	    step_new(kind, place_new(replay, difference->directory, difference->now.name), object_new(replay, node));
	node_unpin(replay->options.nodes, node);
	return step;
}

static void difference_report(struct replacement *replacement, const struct difference *difference,
                              enum helper_kind kind)
{
	replay_queue(replacement->replay, difference_step(replacement, difference, kind));
}

static void difference_report_changes(struct replacement *replacement, const struct difference *difference)
{
	if (!sights_share_content(&difference->before, &difference->now))
		difference_report(replacement, difference, HELPER_CONTENT);
	if (!sights_share_attributes(&difference->before, &difference->now))
		difference_report(replacement, difference, HELPER_ATTR);
	if (sight_was_touched(&difference->before, &difference->now))
		difference_report(replacement, difference, HELPER_CLOSE);
}

/* ---- the passes ---- */

/* A file that has several names was not necessarily renamed: its names are removed and created. */
static void seen_rename(struct replacement *replacement, struct seen *seen)
{
	struct replay *replay = replacement->replay;
	struct difference moved = {.before = sight_at(replacement, replacement->before, seen->was),
	                           .now = sight_at(replacement, replacement->now, seen->is)};
	if (seen->parent == NULL || moved.before.what != SIGHT_OBJECT || moved.now.what != SIGHT_OBJECT)
		return;
	moved.directory = replay_bind_directory(replay, replacement->now, node_parent_key(seen->is));
	bool stays = moved.directory == seen->parent && strcmp(moved.before.name, moved.now.name) == 0;
	seen->is_renamed = moved.directory != NULL && !stays && moved.before.object.names.count <= 1 &&
	                   moved.now.object.names.count <= 1;
	if (seen->is_renamed) {
		struct step *step = step_new(HELPER_RENAME, place_new(replay, seen->parent, moved.before.name),
		                             object_new(replay, seen->node));
		step->to = place_new(replay, moved.directory, moved.now.name);
		step_count_arrivals(step);
		replay_queue(replay, step);
		difference_report_changes(replacement, &moved);
	}
	node_unpin(replay->options.nodes, moved.directory);
}

static bool object_is_renamed(struct replacement *replacement, const struct object *object)
{
	struct node_table *nodes = replacement->replay->options.nodes;
	struct node *node = node_find_record(nodes, object_id(object));
	const struct seen *seen = node != NULL ? map_find(&replacement->by_id, node_id(node)) : NULL;
	node_unpin(nodes, node);
	return seen != NULL && seen->is_renamed;
}

/* If the object is elsewhere now, a phantom takes its place: the kernel would end a directory, and a file without other
 * names. */
static struct step_object object_leaving(struct replay *replay, const struct object *object)
{
	struct node *node = node_find_record(replay->options.nodes, object_id(object));
	bool loses_name = node != NULL &&
	                  (object->names.count > 1 || node_look(replay->options.nodes, node, NULL).state == NODE_GONE);
	struct step_object leaving =
	    loses_name ? object_new(replay, node) : replay_phantom_new(replay, object->is_directory);
	node_unpin(replay->options.nodes, node);
	return leaving;
}

static void difference_remove(struct replacement *replacement, const struct difference *difference)
{
	struct replay *replay = replacement->replay;
	const struct object *object = &difference->before.object;
	if (difference->before.what != SIGHT_OBJECT || difference_keeps_object(difference) ||
	    difference_replaces_file(difference) || object_is_renamed(replacement, object))
		return;
	replay_queue(replay, step_new(HELPER_REMOVE, place_new(replay, difference->directory, difference->before.name),
	                              object_leaving(replay, object)));
}

/* Raises the same events as for a put that replaces a file: see file_event.h. */
static void difference_replace(struct replacement *replacement, const struct difference *difference)
{
	struct replay *replay = replacement->replay;
	struct step *step = difference_step(replacement, difference, HELPER_MAKE);
	step_make_replacement(replay, step, object_leaving(replay, &difference->before.object));
	replay_queue(replay, step);
	if (sight_is_regular(&difference->now))
		difference_report(replacement, difference, HELPER_CONTENT);
}

/* If the name had another object before, that one may have left it after the rename: then the name is created, too. */
static void difference_create(struct replacement *replacement, const struct difference *difference)
{
	const struct sight *now = &difference->now;
	if (now->what != SIGHT_OBJECT)
		return;
	if (difference_swaps_directory(difference))
		replay_queue_swap(replacement->replay, difference_step(replacement, difference, HELPER_ATTR));
	else if (difference_keeps_object(difference))
		difference_report_changes(replacement, difference);
	else if (difference_replaces_file(difference))
		difference_replace(replacement, difference);
	else if (difference->was_taken || !object_is_renamed(replacement, &now->object))
		difference_report(replacement, difference, sight_is_regular(now) ? HELPER_CREATE_WRITTEN : HELPER_MAKE);
}

/* ---- walking ---- */

static void seen_locate(struct replacement *replacement, struct seen *seen)
{
	seen->is_gone =
	    node_key(replacement->replay->options.nodes, seen->node, &replacement->arena, &seen->is, NULL) != ERR_OK;
}

static void walk_child(struct replacement *replacement, const struct seen *directory, const struct kv_child *child,
                       difference_pass pass)
{
	struct arena *arena = &replacement->scratch;
	if (!object_shows(&(struct object){.key = directory->was}, child->name))
		return;
	arena_reset(arena);
	struct bytes was = object_key_in(directory->was, child->name, child->is_directory, arena);
	struct bytes beside = object_key_in(directory->was, child->name, !child->is_directory, arena);
	struct bytes is =
	    directory->is_gone ? BYTES_NONE : object_key_in(directory->is, child->name, child->is_directory, arena);
	struct difference difference = {.directory = directory->node,
	                                .before = sight_at(replacement, replacement->before, was),
	                                .now = sight_at(replacement, replacement->now, is)};
	difference.was_taken = difference.before.what != SIGHT_NOTHING ||
	                       sight_at(replacement, replacement->before, beside).what != SIGHT_NOTHING;
	pass(replacement, &difference);
}

/* The second pass needs the names of the state before, and the third those of now. */
static void walk_names(struct replacement *replacement, const struct seen *seen, difference_pass pass)
{
	bool removes = pass == difference_remove;
	struct kv_list_request request = {.prefix = removes ? seen->was : seen->is, .max = REPLACED_PAGE};
	for (size_t count = REPLACED_PAGE; (removes || !seen->is_gone) && count == REPLACED_PAGE;) {
		AUTO_ARENA struct arena page = {0};
		struct kv_child *children;
		if (kv_list(removes ? replacement->before : replacement->now, &request, &page, &children, &count) !=
		    ERR_OK)
			return;
		for (size_t at = 0; at < count; at++)
			walk_child(replacement, seen, &children[at], pass);
		if (count == REPLACED_PAGE) {
			request.after_name = arena_dup(&replacement->arena, children[count - 1].name);
			request.after_is_directory = children[count - 1].is_directory;
		}
	}
}

/* The node's own name, unless that is among the names of its directory. */
static void walk_self(struct replacement *replacement, const struct seen *seen, difference_pass pass)
{
	const struct seen *above = map_find(&replacement->by_id, node_id(seen->parent));
	if (above != NULL && above->is_listed)
		return;
	struct seen directory = {.node = seen->parent, .was = node_parent_key(seen->was)};
	seen_locate(replacement, &directory);
	const struct kv_child child = {.name = node_key_segment(seen->was),
	                               .is_directory = object_key_is_directory(seen->was)};
	walk_child(replacement, &directory, &child, pass);
}

/* A top has no name, only attributes. */
static void walk_root(struct replacement *replacement, const struct seen *seen)
{
	const struct difference root = {.directory = seen->node,
	                                .before = sight_at(replacement, replacement->before, seen->was),
	                                .now = sight_at(replacement, replacement->now, seen->is)};
	if (root.before.what != SIGHT_NOTHING && root.now.what == SIGHT_OBJECT)
		difference_report_changes(replacement, &root);
}

static void walk(struct replacement *replacement, difference_pass pass)
{
	for (size_t at = 0; at < replacement->count; at++) {
		const struct seen *seen = replacement->list[at];
		if (seen->is_listed)
			walk_names(replacement, seen, pass);
		if (seen->parent != NULL)
			walk_self(replacement, seen, pass);
		else if (pass == difference_create)
			walk_root(replacement, seen);
	}
}

static void replacement_free(struct replacement *replacement)
{
	for (size_t at = 0; at < replacement->count; at++) {
		node_unpin(replacement->replay->options.nodes, replacement->list[at]->node);
		node_unpin(replacement->replay->options.nodes, replacement->list[at]->parent);
	}
	map_fini(&replacement->by_id);
	arena_fini(&replacement->scratch);
	arena_fini(&replacement->arena);
	free(replacement);
}

void replay_replaced(struct replay *replay, struct kv_view *now)
{
	struct replacement *replacement = replay->replacement;
	replay->replacement = NULL;
	replacement->now = now;
	for (size_t at = 0; at < replacement->count; at++) {
		struct seen *seen = replacement->list[at];
		seen_locate(replacement, seen);
		arena_reset(&replacement->scratch);
		seen_rename(replacement, seen);
	}
	walk(replacement, difference_remove);
	walk(replacement, difference_create);
	replacement_free(replacement);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&replay->mutex);
	replay->all_stale = true;
	pthread_cond_signal(&replay->wake);
}
