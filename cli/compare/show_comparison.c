/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/compare/show_comparison.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>

#include "base/proto.h"
#include "base/recorded.h"
#include "base/visible.h"
#include "cli/common/authors.h"
#include "cli/compare/fleet.h"
#include "cli/diff/batch.h"
#include "cli/diff/difference.h"
#include "client/terminal/table.h"

constexpr size_t SHOW_ROWS_MAX = 8;     /* If a file has more machines to list, each row stands for a version. */
constexpr size_t SHOW_MACHINES_MAX = 3; /* Such a row names this many of its machines. */
constexpr size_t SHOW_NAMES_MAX = 4;    /* More names than this share their rows, or are counted in a list. */

struct show {
	const struct invocation *invocation;
	const Compare__Comparison *comparison;
	int machine_columns;
	struct arena *arena;
};

/* Differences that are printed together. */
struct entry {
	Compare__Difference **differences;
	size_t count;
};

/* ---- lists of names ---- */

static const char *list_add(const char *list, const char *item, struct arena *arena)
{
	return list[0] != '\0' ? arena_format(arena, "%s, %s", list, item) : item;
}

/* The directory that contains the name, directly below the compared path. Empty if there is none. */
static struct bytes show_top(const struct show *show, struct bytes name)
{
	size_t skipped = MIN(show->comparison->path.len + 1, name.size);
	const uint8_t *slash = memchr(name.data + skipped, '/', name.size - skipped);
	return bytes_of(name.data, slash != NULL ? (size_t)(slash - name.data) + 1 : 0);
}

static void show_names(const struct show *show, const char *label, const ProtobufCBinaryData *names, size_t count)
{
	AUTO_ARENA struct arena arena = {0};
	size_t room = strlen(label) + 1;
	for (size_t at = 0; at < count; at++)
		room += names[at].len + sizeof "1000000 names in , ";
	char *text = arena_take(&arena, room), *end = stpcpy(text, label);
	for (size_t at = 0, run; at < count; at += run) {
		struct bytes name = proto_bytes(names[at]), top = show_top(show, name);
		for (run = 1;
		     top.size != 0 && at + run < count && bytes_have_prefix(proto_bytes(names[at + run]), top);)
			run++;
		if (run <= SHOW_NAMES_MAX)
			run = 1;
		end = stpcpy(end, at != 0 ? ", " : "");
		end = stpcpy(end, run > 1 ? arena_format(&arena, "%zu names in ", run) : "");
		end = stpcpy(end, arena_dup_string(&arena, run > 1 ? top : name));
	}
	if (count != 0)
		table_print_paragraph(&(struct table_cell){.text = ""}, 0, text, &arena);
}

static void show_entry_names(const struct show *show, const char *label, struct entry entry)
{
	ProtobufCBinaryData *names = arena_zero(show->arena, entry.count + 1, sizeof *names);
	for (size_t at = 0; at < entry.count; at++)
		names[at] = entry.differences[at]->name;
	show_names(show, label, names, entry.count);
}

/* ---- rows ---- */

static const char *deviation_what(const Compare__Deviation *deviation, struct arena *arena)
{
	const char *what = strcmp(deviation->state, "differs") != 0 ? deviation->state : "";
	if (deviation->type.len != 0)
		what = list_add(what, visible_line(proto_bytes(deviation->type), arena), arena);
	else if (deviation->content)
		what = list_add(what, "differs", arena);
	if (deviation->mode.len != 0)
		what = list_add(what, arena_format(arena, "mode %s", visible_line(proto_bytes(deviation->mode), arena)),
		                arena);
	if (deviation->owner.len != 0)
		what = list_add(
		    what, arena_format(arena, "owner %s", visible_line(proto_bytes(deviation->owner), arena)), arena);
	if (deviation->acl.len != 0)
		what = list_add(what, bytes_equal(proto_bytes(deviation->acl), BYTES_LITERAL("yes")) ? "ACL" : "no ACL",
		                arena);
	return what;
}

static const char *deviation_who(const Compare__Deviation *deviation, struct arena *arena)
{
	const char *message = visible_line(proto_bytes(deviation->message), arena);
	const char *person = deviation->login != NULL ? author_user_name(deviation->login, arena) : "";
	return message[0] != '\0' ? list_add(person, message, arena) : person;
}

/* In the local time zone. */
static const char *deviation_when(const Compare__Deviation *deviation, struct arena *arena)
{
	struct tm fields = {0};
	char text[sizeof "2026-01-31 12:00"] = "";
	if (strptime(deviation->time, "%Y-%m-%dT%H:%M:%S", &fields) == NULL)
		return "";
	time_t seconds = timegm(&fields);
	if (localtime_r(&seconds, &fields) == NULL || strftime(text, sizeof text, "%F %R", &fields) == 0)
		return "";
	return arena_format(arena, "%s", text);
}

static int deviation_order_authors(const Compare__Deviation *left, const Compare__Deviation *right)
{
	return author_user_compare(left->login, right->login)
	           ?: bytes_compare(proto_bytes(left->message), proto_bytes(right->message));
}

/* The machines have the same version. The row shows the latest of their changes. */
static void show_row(const struct show *show, Compare__Deviation *const *deviations, size_t count)
{
	AUTO_ARENA struct arena arena = {0};
	const Compare__Deviation *latest = deviations[0];
	const char *machines = "", *others = "";
	for (size_t at = 0; at < count; at++) {
		if (at < SHOW_MACHINES_MAX)
			machines = list_add(machines, deviations[at]->machine, &arena);
		if (deviations[at]->revision != 0 && latest->revision != 0 &&
		    deviation_order_authors(deviations[at], latest) != 0)
			others = ", and others";
		if (deviations[at]->revision > latest->revision)
			latest = deviations[at];
	}
	if (count > SHOW_MACHINES_MAX)
		machines = arena_format(&arena, "%s and %zu more", machines, count - SHOW_MACHINES_MAX);
	const char *what = deviation_what(latest, &arena);
	printf("  %-*s    ", show->machine_columns, visible_string(machines, &arena));
	if (latest->revision != 0)
		printf("%-9s  %s  %s%s\n", what, deviation_when(latest, &arena), deviation_who(latest, &arena), others);
	else
		puts(what);
}

/* How many machines have the same version as the one at `first`. */
static size_t difference_run(const Compare__Difference *difference, size_t first)
{
	size_t end = first + 1;
	while (end < difference->n_machines &&
	       difference->machines[end]->version == difference->machines[first]->version)
		end++;
	return end - first;
}

static bool show_is_named(const struct show *show, const Compare__Difference *difference)
{
	struct bytes name = proto_bytes(difference->name);
	return name.size - fleet_is_directory(name) == show->comparison->path.len;
}

static void show_rows(const struct show *show, const Compare__Difference *difference)
{
	bool folds = difference->n_machines > SHOW_ROWS_MAX && !show_is_named(show, difference);
	size_t at = 0;
	for (size_t rows = 0; at < difference->n_machines && (!folds || rows < SHOW_ROWS_MAX); rows++) {
		size_t run = folds ? difference_run(difference, at) : 1;
		show_row(show, &difference->machines[at], run);
		at += run;
	}
	if (at < difference->n_machines)
		printf("  and %zu more, with other versions\n", difference->n_machines - at);
}

/* ---- --patch ---- */

/* *ret_entry is NULL if the record has no content for the file. The rows already show its real mode and owners. */
static enum cli_exit show_read_file(const struct show *show, const char *key, struct arena *arena,
                                    struct difference_side *ret_side, const Etcfs__Control__TreeEntry **ret_entry)
{
	TRY_EXIT(difference_of_cluster(show->invocation, key, "now", arena, ret_side));
	const Etcfs__Control__TreeEntry *found = tree_find(&ret_side->listing, bytes_of_string(key));
	*ret_entry = NULL;
	if (found == NULL || recorded_is_placeholder(bytes_of_string(key), found->mode))
		return EXIT_OK;
	Etcfs__Control__TreeEntry *entry = control_copy(&found->base, arena);
	entry->mode &= S_IFMT;
	entry->n_xattrs = 0;
	*ret_entry = entry;
	return EXIT_OK;
}

/* Compares the machine's file with that of the reference, or with nothing if that is NULL. */
static enum cli_exit show_patch(const struct show *show, struct bytes name, const char *reference, const char *machine)
{
	AUTO_ARENA struct arena arena = {0};
	struct difference_side sides[2] = {0};
	const Etcfs__Control__TreeEntry *before = NULL, *after;
	if (reference != NULL)
		TRY_EXIT(show_read_file(show, fleet_key(reference, name, &arena), &arena, &sides[0], &before));
	TRY_EXIT(show_read_file(show, fleet_key(machine, name, &arena), &arena, &sides[1], &after));
	if (after == NULL || (reference != NULL && before == NULL))
		return EXIT_OK;
	return difference_show_pair(show->invocation, sides, before, after, &arena);
}

/* Shows each version once. */
static enum cli_exit show_patches(const struct show *show, const Compare__Difference *difference)
{
	struct bytes name = proto_bytes(difference->name);
	for (size_t at = 0; at < difference->n_machines; at += difference_run(difference, at)) {
		const Compare__Deviation *deviation = difference->machines[at];
		bool is_reference = strcmp(deviation->machine, difference->reference) == 0;
		if (is_reference && strcmp(deviation->state, "extra") == 0)
			TRY_EXIT(show_patch(show, name, NULL, deviation->machine));
		else if (!is_reference && deviation->content)
			TRY_EXIT(show_patch(show, name, difference->reference, deviation->machine));
	}
	return EXIT_OK;
}

/* ---- entries ---- */

static int deviation_order(const Compare__Deviation *left, const Compare__Deviation *right)
{
	int order = strcmp(left->machine, right->machine) ?: strcmp(left->state, right->state);
	order = order ?: left->content - right->content;
	order = order ?: bytes_compare(proto_bytes(left->type), proto_bytes(right->type));
	order = order ?: bytes_compare(proto_bytes(left->mode), proto_bytes(right->mode));
	order = order ?: bytes_compare(proto_bytes(left->owner), proto_bytes(right->owner));
	order = order ?: bytes_compare(proto_bytes(left->acl), proto_bytes(right->acl));
	return order ?: deviation_order_authors(left, right);
}

/* Zero if the two have the same rows, apart from the times. */
static int difference_order_rows(const Compare__Difference *left, const Compare__Difference *right)
{
	int order = (left->n_machines > right->n_machines) - (left->n_machines < right->n_machines);
	for (size_t at = 0; at < left->n_machines && order == 0; at++)
		order = deviation_order(left->machines[at], right->machines[at]);
	return order;
}

static int difference_order(const void *left, const void *right)
{
	const Compare__Difference *one = *(Compare__Difference *const *)left;
	const Compare__Difference *other = *(Compare__Difference *const *)right;
	return difference_order_rows(one, other) ?: bytes_compare(proto_bytes(one->name), proto_bytes(other->name));
}

/* Single files come first. */
static int entry_order(const void *left, const void *right)
{
	const struct entry *one = left, *other = right;
	return (one->count > 1) - (other->count > 1)
	           ?: bytes_compare(proto_bytes(one->differences[0]->name), proto_bytes(other->differences[0]->name));
}

/* The difference with the latest change on its first machine. */
static const Compare__Difference *entry_latest(struct entry entry)
{
	const Compare__Difference *latest = entry.differences[0];
	for (size_t at = 1; at < entry.count; at++)
		if (entry.differences[at]->machines[0]->revision > latest->machines[0]->revision)
			latest = entry.differences[at];
	return latest;
}

/* A machine of another kind, or one package, accounts for hundreds of names that have the same rows. They share one
 * entry, unless the user has asked for details. A name that somebody else has changed keeps its own. */
static enum cli_exit show_entries(const struct show *show, struct entry all)
{
	struct entry *entries = arena_zero(show->arena, all.count + 1, sizeof *entries);
	bool folds = show->comparison->path.len == 0 && !show->invocation->patch;
	size_t count = 0;
	qsort(all.differences, all.count, sizeof(void *), difference_order);
	for (size_t at = 0; at < all.count; at += entries[count++].count) {
		size_t run = 1;
		while (folds && at + run < all.count &&
		       difference_order_rows(all.differences[at], all.differences[at + run]) == 0)
			run++;
		entries[count] = (struct entry){&all.differences[at], run > SHOW_NAMES_MAX ? run : 1};
	}
	qsort(entries, count, sizeof *entries, entry_order);
	for (size_t at = 0; at < count; at++) {
		show_entry_names(show, "", entries[at]);
		show_rows(show, entry_latest(entries[at]));
		if (show->invocation->patch)
			TRY_EXIT(show_patches(show, entries[at].differences[0]));
	}
	return EXIT_OK;
}

static void show_summary(const struct show *show)
{
	const Compare__Comparison *comparison = show->comparison;
	ProtobufCBinaryData *stale = arena_zero(show->arena, comparison->n_stale + 1, sizeof *stale);
	for (size_t at = 0; at < comparison->n_stale; at++)
		stale[at] = proto_data(bytes_of_string(comparison->stale[at]));
	show_names(show, "not compared, because the content is not recorded: ", comparison->not_compared,
	           comparison->n_not_compared);
	show_names(show, "stale records: ", stale, comparison->n_stale);
	printf("%zu machines: %zu different, %zu the same, %zu not compared\n", comparison->n_machines,
	       comparison->n_differences, (size_t)comparison->same, comparison->n_not_compared);
	if (comparison->n_sync_commands != 0)
		printf("To keep %s the same, run this on each of the machines:\n",
		       comparison->n_differences != 0 || comparison->n_sync_commands > 1 ? "identical directories"
		                                                                         : "it");
	for (size_t at = 0; at < comparison->n_sync_commands; at++)
		printf("  %s\n", comparison->sync_commands[at]);
}

enum cli_exit comparison_show(const struct invocation *invocation, const Compare__Comparison *comparison,
                              struct arena *arena)
{
	struct show show = {.invocation = invocation, .comparison = comparison, .arena = arena};
	struct entry listed = {arena_zero(arena, comparison->n_differences + 1, sizeof(void *)), 0};
	struct entry everywhere = {arena_zero(arena, comparison->n_differences + 1, sizeof(void *)), 0};
	for (size_t at = 0; at < comparison->n_machines; at++)
		show.machine_columns = MAX(show.machine_columns, (int)strlen(comparison->machines[at]));
	for (size_t at = 0; at < comparison->n_differences; at++) {
		Compare__Difference *difference = comparison->differences[at];
		struct entry *entry =
		    difference->on_every_machine && !show_is_named(&show, difference) ? &everywhere : &listed;
		entry->differences[entry->count++] = difference;
	}
	TRY_EXIT(batch_finish(show_entries(&show, listed)));
	show_entry_names(&show, "different on every machine: ", everywhere);
	show_summary(&show);
	return EXIT_OK;
}
