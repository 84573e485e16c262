/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/notify/text.h"

#include <inttypes.h>
#include <string.h>

#include "base/visible.h"

enum {
	TEXT_LINE_BYTES_MAX = 900,       /* without the prefix; RFC 5321, section 4.5.3.1.6 allows 998 */
	TEXT_SHORT_BYTES_MAX = 1450,     /* leaves room for the subject and the closing lines */
	TEXT_SHORT_LINE_BYTES_MAX = 400, /* so that the first problem always fits */
};

static const char *problem_line(const Notify__Notice *notice, struct arena *arena)
{
	return arena_format(arena, "%s %s: %s", notice->level, notice->name, notice->text);
}

/* These two may come from another machine's notifier, so they are escaped again. */
static const char *lasting_line(const Notify__Notice *notice, struct arena *arena)
{
	return visible_string(arena_format(arena, "STILL OPEN %s: %s", notice->name, notice->text), arena);
}

static const char *cleared_line(const Notify__Notice *notice, struct arena *arena)
{
	return visible_string(arena_format(arena, "CLEARED %s, which was: %s", notice->name, notice->text), arena);
}

static const char *first_line(const Notify__Message *message, const struct text_extras *extras, struct arena *arena)
{
	return arena_format(arena, "This is etcfs on %s%s%s.", message->node, extras->greeting != NULL ? ": " : "",
	                    extras->greeting ?: "");
}

static const char *change_origin(const Notify__Change *change, struct arena *arena)
{
	return arena_format(arena, "%s%s%s%s", change->author[0] != '\0' ? " by " : "", change->author,
	                    change->node[0] != '\0' ? " on " : "", change->node);
}

/* ---- the full text ---- */

/* mail(1) takes a line that begins with a tilde for a command, and sendmail ends at a line with only a dot. So no line
 * begins with the text of a user. A long line is continued, and never split inside a character. */
static void text_print_lines(const char *prefix, const char *text)
{
	for (const char *start = prefix; text[0] != '\0';) {
		size_t end = strcspn(text, "\n"), size = 0;
		while (size < end && size < TEXT_LINE_BYTES_MAX)
			size += visible_character(bytes_of(text + size, end - size)).size;
		printf("%s%.*s\n", start, (int)size, text);
		start = size < end ? "  ..." : prefix;
		text += size + (text[size] == '\n');
	}
}

static void text_print_problem(const Notify__Notice *notice, struct arena *arena)
{
	text_print_lines("\n", problem_line(notice, arena));
	for (size_t line = 0; line < notice->n_details; line++)
		text_print_lines("  ", notice->details[line]);
	if (notice->since[0] != '\0')
		printf("  First seen at %.40s.%s\n", visible_string(notice->since, arena),
		       notice->is_over ? " It is over now." : "");
	text_print_lines("  What to do: ", notice->remedy);
}

static void text_print_change(const Notify__Change *change, struct arena *arena)
{
	text_print_lines("\n", arena_format(arena, "Revision %" PRId64 " at %.19sZ%s", change->revision, change->time,
	                                    change_origin(change, arena)));
	text_print_lines("  | ", change->message);
	for (size_t at = 0; at < change->n_files; at++) {
		const Notify__File *file = change->files[at];
		text_print_lines("  ", arena_format(arena, "%s %s%s%s", file->action, file->key,
		                                    file->note[0] != '\0' ? ": " : "", file->note));
		text_print_lines("    ", file->diff);
	}
}

void text_print(const Notify__Message *message, const struct text_extras *extras)
{
	AUTO_ARENA struct arena arena = {0};
	text_print_lines("", first_line(message, extras, &arena));
	for (size_t at = 0; at < message->n_problems; at++)
		text_print_problem(message->problems[at], &arena);
	for (size_t at = 0; at < extras->lasting_count; at++)
		text_print_lines(at == 0 ? "\n" : "", lasting_line(extras->lasting[at], &arena));
	for (size_t at = 0; at < message->n_cleared; at++)
		text_print_lines("\n", cleared_line(message->cleared[at], &arena));
	for (size_t at = 0; at < message->n_changes; at++)
		text_print_change(message->changes[at], &arena);
	if (message->omits_changes)
		puts("\nThere may be further changes, which 'etcfs log' shows.");
}

/* ---- the short form ---- */

/* Returns 1 if the line was left out, and otherwise 0. Once a line does not fit, no less important one follows. */
static size_t short_print(size_t *room_bytes, const char *text)
{
	char line[TEXT_SHORT_LINE_BYTES_MAX];
	size_t size = 0;
	for (; text[0] != '\0' && size < sizeof line; text += visible_character(bytes_of_string(text)).size)
		line[size++] = (char)(text[0] >= ' ' && text[0] <= '~' ? text[0] : '?');
	if (size + sizeof "..." > *room_bytes) {
		*room_bytes = 0;
		return 1;
	}
	*room_bytes -= size + sizeof "...";
	printf("%.*s%s\n", (int)size, line, text[0] != '\0' ? "..." : "");
	return 0;
}

static void short_print_changes(size_t *room_bytes, const Notify__Message *message, struct arena *arena)
{
	size_t count = 0;
	for (size_t at = 0; at < message->n_changes; at++) {
		const Notify__Change *change = message->changes[at];
		for (size_t file = 0; file < change->n_files; file++, count++)
			short_print(room_bytes, arena_format(arena, "%s %s%s", change->files[file]->action,
			                                     change->files[file]->key, change_origin(change, arena)));
	}
	if (count != 0 || message->omits_changes)
		printf("Changed files: %zu%s. Run 'etcfs log --patch' to see the changes.\n", count,
		       message->omits_changes ? " or more" : "");
}

void text_print_short(const Notify__Message *message, const struct text_extras *extras)
{
	AUTO_ARENA struct arena arena = {0};
	size_t room_bytes = TEXT_SHORT_BYTES_MAX, problems = 0, cleared = 0;
	short_print(&room_bytes, first_line(message, extras, &arena));
	for (size_t at = 0; at < message->n_problems; at++)
		problems +=
		    short_print(&room_bytes, arena_format(&arena, "%s%s", problem_line(message->problems[at], &arena),
		                                          message->problems[at]->is_over ? " (over now)" : ""));
	for (size_t at = 0; at < message->n_problems; at++)
		short_print(&room_bytes, arena_format(&arena, "What to do about %s: %s", message->problems[at]->name,
		                                      message->problems[at]->remedy));
	for (size_t at = 0; at < extras->lasting_count; at++)
		problems += short_print(&room_bytes, lasting_line(extras->lasting[at], &arena));
	for (size_t at = 0; at < message->n_cleared; at++)
		cleared += short_print(&room_bytes, cleared_line(message->cleared[at], &arena));
	if (room_bytes == 0)
		printf(
		    "Problems not shown: %zu open, %zu cleared. Run 'etcfs health' and 'etcfs rollout' for details.\n",
		    problems, cleared);
	short_print_changes(&room_bytes, message, &arena);
}
