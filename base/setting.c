/* SPDX-License-Identifier: Apache-2.0 */
#include "base/setting.h"

#include <ctype.h>
#include <iconv.h>
#include <string.h>
#include <strings.h>

struct space {
	struct bytes first, last; /* in UTF-8; both have the same size */
	bool has_width;
};

/* Source: Unicode's White_Space property, and the format characters that are often in copied text. */
static const struct space spaces[] = {
    {BYTES_LITERAL("\xc2\x85"), BYTES_LITERAL("\xc2\x85"), true}, /* next line; C does not allow \\u for it */
    {BYTES_LITERAL("\u00a0"), BYTES_LITERAL("\u00a0"), true},     /* no-break space */
    {BYTES_LITERAL("\u00ad"), BYTES_LITERAL("\u00ad"), false},    /* soft hyphen */
    {BYTES_LITERAL("\u1680"), BYTES_LITERAL("\u1680"), true},
    {BYTES_LITERAL("\u2000"), BYTES_LITERAL("\u200a"), true},
    {BYTES_LITERAL("\u200b"), BYTES_LITERAL("\u200b"), false}, /* zero-width space */
    {BYTES_LITERAL("\u200e"), BYTES_LITERAL("\u200f"), false}, /* direction marks */
    {BYTES_LITERAL("\u2028"), BYTES_LITERAL("\u2029"), true},
    {BYTES_LITERAL("\u202a"), BYTES_LITERAL("\u202e"), false},
    {BYTES_LITERAL("\u202f"), BYTES_LITERAL("\u202f"), true},
    {BYTES_LITERAL("\u205f"), BYTES_LITERAL("\u205f"), true},
    {BYTES_LITERAL("\u2060"), BYTES_LITERAL("\u2060"), false}, /* word joiner */
    {BYTES_LITERAL("\u3000"), BYTES_LITERAL("\u3000"), true},
    {BYTES_LITERAL("\ufeff"), BYTES_LITERAL("\ufeff"), false}, /* byte-order mark */
};

/* The invisible space at the beginning of the text, or NULL. */
static const struct space *space_at(struct bytes text)
{
	if (text.size == 0 || isascii(text.data[0]))
		return NULL;
	for (size_t at = 0; at < sizeof spaces / sizeof *spaces; at++) {
		const struct space *space = &spaces[at];
		struct bytes head = bytes_of(text.data, space->first.size);
		if (text.size >= head.size && bytes_compare(head, space->first) >= 0 &&
		    bytes_compare(head, space->last) <= 0)
			return space;
	}
	return NULL;
}

/* The number of bytes of white space at the beginning of a text. */
static size_t space_head(struct bytes text)
{
	const struct space *space = space_at(text);
	if (space != NULL)
		return space->first.size;
	return text.size > 0 && isspace(text.data[0]) ? 1 : 0;
}

/* The same at its end. */
static size_t space_tail(struct bytes text)
{
	for (size_t size = 2; size <= 3 && size <= text.size; size++) {
		const struct space *space = space_at(bytes_from(text, text.size - size));
		if (space != NULL && space->first.size == size)
			return size;
	}
	return text.size > 0 && isspace(text.data[text.size - 1]) ? 1 : 0;
}

struct bytes setting_trim(struct bytes text)
{
	for (size_t size; (size = space_head(text)) > 0;)
		text = bytes_from(text, size);
	for (size_t size; (size = space_tail(text)) > 0;)
		text.size -= size;
	return text;
}

/* As setting_trim(), but keeps the spaces that a keyboard has, because they were typed on purpose. */
static struct bytes trim_invisible(struct bytes text)
{
	for (const struct space *space; (space = space_at(text)) != NULL;)
		text = bytes_from(text, space->first.size);
	for (size_t size; (size = space_tail(text)) > 1;)
		text.size -= size;
	return text;
}

const char *setting_clean(struct bytes text, struct arena *arena)
{
	text = trim_invisible(text);
	char *clean = arena_take(arena, text.size + 1);
	size_t used = 0;
	while (text.size > 0) {
		const struct space *space = space_at(text);
		size_t size = space != NULL ? space->first.size : 1;
		if (space == NULL || space->has_width) {
			memcpy(clean + used, text.data, size);
			used += size;
		}
		text = bytes_from(text, size);
	}
	clean[used] = '\0';
	return clean;
}

/* Removes the comment, which begins with a '#' at the beginning or after white space. */
static struct bytes without_comment(struct bytes text)
{
	for (size_t at = 0; at < text.size; at++)
		if (text.data[at] == '#' && (at == 0 || space_tail(bytes_of(text.data, at)) > 0))
			return setting_trim(bytes_of(text.data, at));
	return text;
}

enum err setting_read(struct bytes written, struct arena *arena, const char **ret_text)
{
	struct bytes text = setting_trim(written);
	if (text.size == 0 || (text.data[0] != '"' && text.data[0] != '\'')) {
		*ret_text = setting_clean(without_comment(text), arena);
		return ERR_OK;
	}
	const uint8_t *end = memchr(text.data + 1, text.data[0], text.size - 1);
	if (end == NULL)
		return ERR_INVALID;
	struct bytes quoted = bytes_of(text.data + 1, (size_t)(end - text.data) - 1);
	if (without_comment(setting_trim(bytes_from(text, quoted.size + 2))).size != 0)
		return ERR_INVALID;
	*ret_text = setting_clean(quoted, arena);
	return ERR_OK;
}

enum err setting_bool(const char *text, bool *ret_value)
{
	static const struct {
		const char *no, *yes;
	} words[] = {{"false", "true"}, {"no", "yes"}, {"off", "on"}, {"0", "1"}, {"f", "t"}, {"n", "y"}};
	struct bytes word = setting_trim(bytes_of_string(text));
	for (size_t at = 0; at < sizeof words / sizeof *words; at++) {
		for (int value = 0; value < 2; value++) {
			const char *known = value != 0 ? words[at].yes : words[at].no;
			if (strlen(known) != word.size || strncasecmp(known, (const char *)word.data, word.size) != 0)
				continue;
			*ret_value = value != 0;
			return ERR_OK;
		}
	}
	return ERR_INVALID;
}

struct setting_list setting_list(const char *text, struct arena *arena)
{
	struct setting_list list = {.words = arena_zero(arena, strlen(text) / 2 + 2, sizeof *list.words)};
	while (*text != '\0') {
		size_t size = strcspn(text, ",");
		struct bytes word = setting_trim(bytes_of(text, size));
		if (word.size > 0)
			list.words[list.count++] = arena_dup_string(arena, word);
		text += size + (text[size] == ',' ? 1 : 0);
	}
	return list;
}

/* ---- files ---- */

/* iconv takes the byte order from the mark at the start of the text, and drops that mark. */
static enum err utf16_decode(struct bytes text, struct arena *arena, struct bytes *ret_text)
{
	size_t left = text.size, room = text.size / 2 * 3;
	char *from = (char *)text.data, *start = arena_take(arena, room), *to = start;
	iconv_t converter = iconv_open("UTF-8", "UTF-16");
	if ((intptr_t)converter == -1)
		return ERR_INVALID;
	bool is_whole = iconv(converter, &from, &left, &to, &room) != (size_t)-1;
	iconv_close(converter);
	if (!is_whole)
		return ERR_INVALID;
	*ret_text = bytes_of(start, (size_t)(to - start));
	return ERR_OK;
}

enum err setting_decode(struct bytes content, struct arena *arena, struct bytes *ret_text)
{
	if (content.size >= 2 && (memcmp(content.data, "\xff\xfe", 2) == 0 || memcmp(content.data, "\xfe\xff", 2) == 0))
		return utf16_decode(content, arena, ret_text);
	*ret_text = content;
	return ERR_OK;
}

static struct bytes line_take(struct bytes *content)
{
	size_t size = 0, end = 0;
	while (size < content->size && content->data[size] != '\n' && content->data[size] != '\r')
		size++;
	if (size < content->size)
		end = size + 1 < content->size && memcmp(content->data + size, "\r\n", 2) == 0 ? 2 : 1;
	struct bytes line = bytes_of(content->data, size);
	*content = bytes_from(*content, size + end);
	return line;
}

bool setting_next_line(struct bytes *content, struct setting_line *line)
{
	do {
		if (content->size == 0)
			return false;
		line->text = setting_trim(line_take(content));
		line->number++;
	} while (line->text.size == 0 || line->text.data[0] == '#' ||
	         bytes_equal(without_comment(line->text), BYTES_LITERAL("---")));
	size_t mark = 0;
	while (mark < line->text.size && line->text.data[mark] != '=' && line->text.data[mark] != ':')
		mark++;
	line->has_value = mark < line->text.size;
	line->name = setting_trim(bytes_of(line->text.data, mark));
	line->written = line->has_value ? bytes_from(line->text, mark + 1) : BYTES_NONE;
	return true;
}
