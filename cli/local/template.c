/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/local/template.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdlib.h>
#include <strings.h>

#include "base/buffer.h"
#include "base/visible.h"

#define TEMPLATE_NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

struct renderer {
	const struct template_facts *facts;
	struct arena *arena;
	struct problem *problem;
	size_t line, tag_count;
	const char *missing;    /* why the first tag without a value has none; syntax errors are reported first */
	const char **addresses; /* that the tags have found */
	size_t address_count;
};

struct tag {
	const char **words; /* after "etcfs" */
	size_t count;
};

/* ---- syntax ---- */

static struct bytes text_skip_blanks(struct bytes text)
{
	while (text.size != 0 && (text.data[0] == ' ' || text.data[0] == '\t'))
		text = bytes_from(text, 1);
	return text;
}

/* Returns the offset of the first tag, or the size of the text. *ret_rest is what follows "etcfs". */
static size_t tag_find(struct bytes text, struct bytes *ret_rest)
{
	for (size_t at = 0; at + 1 < text.size; at++) {
		if (text.data[at] != '{' || text.data[at + 1] != '{')
			continue;
		struct bytes rest = text_skip_blanks(bytes_from(text, at + 2));
		if (bytes_have_prefix(rest, BYTES_LITERAL("etcfs ")) ||
		    bytes_have_prefix(rest, BYTES_LITERAL("etcfs\t"))) {
			*ret_rest = bytes_from(rest, strlen("etcfs"));
			return at;
		}
	}
	return text.size;
}

bool template_has_tags(struct bytes text)
{
	struct bytes rest;
	return tag_find(text, &rest) != text.size;
}

/* Takes a word of a tag, without its quotes. NULL: the line ends first, or has a control character. */
static const char *tag_take_word(struct bytes *rest, struct arena *arena)
{
	bool is_quoted = false;
	for (size_t size = 0; size < rest->size; size++) {
		uint8_t next = rest->data[size];
		if (next < ' ' && next != '\t')
			return NULL;
		is_quoted ^= next == '"';
		if (is_quoted || (next > ' ' && !bytes_have_prefix(bytes_from(*rest, size), BYTES_LITERAL("}}"))))
			continue;
		char *word = arena_zero(arena, size + 1, 1), *end = word;
		for (size_t at = 0; at < size; at++)
			if (rest->data[at] != '"')
				*end++ = (char)rest->data[at];
		*rest = bytes_from(*rest, size);
		return word;
	}
	return NULL;
}

static enum err tag_parse(struct renderer *renderer, struct bytes *rest, struct tag *tag)
{
	if (++renderer->tag_count > TEMPLATE_TAGS_MAX)
		return problem_set(renderer->problem, "line %zu: a template cannot have more than %d tags",
		                   renderer->line, TEMPLATE_TAGS_MAX);
	while (!bytes_have_prefix(*rest = text_skip_blanks(*rest), BYTES_LITERAL("}}"))) {
		const char *word = tag_take_word(rest, renderer->arena);
		if (word == NULL)
			return problem_set(renderer->problem, "line %zu: the tag is missing a closing '}}' or quote",
			                   renderer->line);
		tag->words = arena_more(renderer->arena, tag->words, tag->count, sizeof *tag->words);
		tag->words[tag->count++] = word;
	}
	*rest = bytes_from(*rest, strlen("}}"));
	return ERR_OK;
}

/* ---- values ---- */

static const char *value_missing(struct renderer *renderer, const char *reason)
{
	if (renderer->missing == NULL)
		renderer->missing = arena_format(renderer->arena, "line %zu: %s", renderer->line, reason);
	return "";
}

static const char *name_shorten(const char *name, struct arena *arena)
{
	return arena_dup_string(arena, bytes_of(name, strcspn(name, ".")));
}

/* A machine is called localhost or (none) until it gets its name, and a name from DHCP can contain anything. */
static bool name_is_usable(const char *name, struct arena *arena)
{
	const char *short_name = name_shorten(name, arena);
	return name[strspn(name, TEMPLATE_NAME_CHARACTERS)] == '\0' && short_name[0] != '\0' &&
	       strcasecmp(short_name, "localhost") != 0;
}

static const char *value_of_name(struct renderer *renderer)
{
	const char *name = renderer->facts->host_name;
	if (name_is_usable(name, renderer->arena))
		return name;
	return value_missing(renderer, arena_format(renderer->arena, "this machine has no valid host name (it is '%s')",
	                                            visible_string(name, renderer->arena)));
}

static enum err value_of_choice(struct renderer *renderer, const struct tag *tag, const char **ret_value)
{
	struct arena *arena = renderer->arena;
	const char *name = value_of_name(renderer), *value = NULL;
	for (size_t at = 1; at < tag->count; at++) {
		const char *word = tag->words[at], *sign = strchr(word, '=');
		if (sign == NULL || sign == word)
			return problem_set(
			    renderer->problem,
			    "line %zu: invalid choice '%.60s'; write PATTERN=VALUE, and put double quotes "
			    "around a value that contains spaces",
			    renderer->line, visible_string(word, arena));
		const char *pattern = arena_dup_string(arena, bytes_of(word, (size_t)(sign - word)));
		if (value == NULL && (fnmatch(pattern, name, FNM_CASEFOLD) == 0 ||
		                      fnmatch(pattern, name_shorten(name, arena), FNM_CASEFOLD) == 0))
			value = sign + 1;
	}
	*ret_value = value ?: value_missing(renderer, arena_format(arena, "no pattern matches the host name %s", name));
	return ERR_OK;
}

static bool network_parse(const char *text, struct arena *arena, struct template_address *ret_address, size_t *ret_bits)
{
	const char *slash = strchr(text, '/');
	if (slash == NULL || !isdigit((unsigned char)slash[1]))
		return false;
	char *end;
	const char *address = arena_dup_string(arena, bytes_of(text, (size_t)(slash - text)));
	bool is_v6 = strchr(address, ':') != NULL;
	ret_address->family = is_v6 ? AF_INET6 : AF_INET;
	*ret_bits = strtoul(slash + 1, &end, 10);
	return *end == '\0' && *ret_bits <= CHAR_BIT * (is_v6 ? sizeof(struct in6_addr) : sizeof(struct in_addr)) &&
	       inet_pton(ret_address->family, address, ret_address->bytes) == 1;
}

static bool network_has(const struct template_address *network, size_t bits, const struct template_address *address)
{
	size_t whole = bits / CHAR_BIT, rest = bits % CHAR_BIT;
	return address->family == network->family && memcmp(address->bytes, network->bytes, whole) == 0 &&
	       (rest == 0 || (address->bytes[whole] ^ network->bytes[whole]) >> (CHAR_BIT - rest) == 0);
}

static enum err value_of_address(struct renderer *renderer, const char *text, const char **ret_value)
{
	struct arena *arena = renderer->arena;
	struct template_address network = {0};
	const char *value = NULL;
	size_t bits = 0;
	if (!network_parse(text, arena, &network, &bits))
		return problem_set(renderer->problem,
		                   "line %zu: invalid network '%.60s'; write it like 10.0.0.0/24 or fd00::/64",
		                   renderer->line, visible_string(text, arena));
	for (size_t at = 0; at < renderer->facts->address_count; at++) {
		const struct template_address *address = &renderer->facts->addresses[at];
		char found[INET6_ADDRSTRLEN];
		if (!network_has(&network, bits, address) ||
		    inet_ntop(address->family, address->bytes, found, sizeof found) == NULL)
			continue;
		if (value == NULL)
			value = arena_format(arena, "%s", found);
		else if (strcmp(value, found) != 0)
			value_missing(renderer,
			              arena_format(arena, "this machine has several addresses in %s (%s and %s)", text,
			                           value, found));
	}
	*ret_value = value ?: value_missing(renderer, arena_format(arena, "this machine has no address in %s", text));
	renderer->addresses = arena_more(arena, renderer->addresses, renderer->address_count, sizeof(void *));
	renderer->addresses[renderer->address_count++] = *ret_value;
	return ERR_OK;
}

static enum err value_of_tag(struct renderer *renderer, const struct tag *tag, const char **ret_value)
{
	const char *kind = tag->count != 0 ? tag->words[0] : "";
	if (tag->count == 2 && strcmp(kind, "address") == 0)
		return value_of_address(renderer, tag->words[1], ret_value);
	if (tag->count >= 2 && strcmp(kind, "choose") == 0)
		return value_of_choice(renderer, tag, ret_value);
	if (tag->count == 1 && strcmp(kind, "hostname") == 0)
		*ret_value = value_of_name(renderer);
	else if (tag->count == 1 && strcmp(kind, "shortname") == 0)
		*ret_value = name_shorten(value_of_name(renderer), renderer->arena);
	else
		return problem_set(renderer->problem,
		                   "line %zu: invalid tag; expected 'hostname', 'shortname', 'address NETWORK' or "
		                   "'choose PATTERN=VALUE...' after 'etcfs'",
		                   renderer->line);
	return ERR_OK;
}

/* ---- rendering ---- */

static size_t text_count_newlines(struct bytes text)
{
	size_t count = 0;
	for (size_t at = 0; at < text.size; at++)
		count += text.data[at] == '\n';
	return count;
}

static enum err renderer_run(struct renderer *renderer, struct bytes source, struct bytes *ret_content)
{
	AUTO_BUFFER struct buffer content;
	struct bytes rest = BYTES_NONE;
	buffer_init(&content, SIZE_MAX / 2);
	renderer->line = 1;
	for (size_t size; (size = tag_find(source, &rest)) != source.size; source = rest) {
		struct tag tag = {0};
		const char *value = "";
		renderer->line += text_count_newlines(bytes_of(source.data, size));
		TRY(tag_parse(renderer, &rest, &tag));
		TRY(value_of_tag(renderer, &tag, &value));
		buffer_put(&content, bytes_of(source.data, size));
		buffer_put(&content, bytes_of_string(value));
	}
	if (renderer->missing != NULL)
		return problem_of(ERR_NOT_FOUND, renderer->problem, "%s", renderer->missing);
	buffer_put(&content, source);
	*ret_content = arena_dup(renderer->arena, buffer_bytes(&content));
	return ERR_OK;
}

enum err template_render(struct bytes source, const struct template_facts *facts, struct arena *arena,
                         struct bytes *ret_content, struct problem *ret_problem)
{
	return renderer_run(&(struct renderer){.facts = facts, .arena = arena, .problem = ret_problem}, source,
	                    ret_content);
}

/* ---- merging ---- */

/* A text with N newlines has N + 1 lines, so adding a final newline does not change the line before it. */
struct text {
	struct line {
		struct bytes whole, body; /* without "\n", and also without the "\r" of "\r\n" */
		size_t partner; /* in the edited text: 1 + the index of the line in the template; 0: unknown */
	} * lines;
	size_t count;
};

struct merge {
	struct text source, rendered, edited;
	struct problem *problem;
};

static struct text text_split(struct bytes rest, struct arena *arena)
{
	struct text text = {.count = text_count_newlines(rest) + 1};
	text.lines = arena_zero(arena, text.count, sizeof *text.lines);
	for (size_t at = 0; rest.size != 0; at++) {
		const uint8_t *end = memchr(rest.data, '\n', rest.size);
		size_t size = end != NULL ? (size_t)(end - rest.data) : rest.size;
		text.lines[at].whole = bytes_of(rest.data, size);
		text.lines[at].body = bytes_of(rest.data, size - (size != 0 && rest.data[size - 1] == '\r'));
		rest = bytes_from(rest, size + (end != NULL));
	}
	return text;
}

/* The index of the next such line, or the number of lines. */
static size_t text_find(const struct text *text, size_t from, struct bytes body)
{
	while (from < text->count && !bytes_equal(text->lines[from].body, body))
		from++;
	return from;
}

bool template_has_values(struct bytes source, struct bytes content, struct bytes text)
{
	AUTO_ARENA struct arena arena = {0};
	struct text tagged = text_split(source, &arena), rendered = text_split(content, &arena),
	            other = text_split(text, &arena);
	bool has_one = false;
	for (size_t at = 0; at < tagged.count; at++) {
		if (!template_has_tags(tagged.lines[at].body) || text_skip_blanks(rendered.lines[at].body).size == 0)
			continue;
		if (text_find(&other, 0, rendered.lines[at].body) == other.count)
			return false;
		has_one = true;
	}
	return has_one;
}

static bool lines_are_equal(const struct line *left, const struct line *right, size_t count)
{
	for (size_t at = 0; at < count; at++)
		if (!bytes_equal(left[at].body, right[at].body))
			return false;
	return true;
}

/* Pairs all lines that look like this rendered one with those of the edited file, in order. On another machine they may
 * differ from each other, as when two tags both give "priority 100" here. Then their order matters, and it is only
 * certain if the edit is confined to one of the gaps between them. */
static enum err merge_pair(struct merge *merge, size_t tagged)
{
	const struct text *rendered = &merge->rendered, *edited = &merge->edited;
	struct bytes body = rendered->lines[tagged].body;
	size_t changed_gaps = 0;
	bool are_alike = true;
	for (size_t old = 0, new = 0;; old++, new ++) {
		size_t old_size = text_find(rendered, old, body) - old, new_size = text_find(edited, new, body) - new;
		changed_gaps +=
		    old_size != new_size || !lines_are_equal(rendered->lines + old, edited->lines + new, old_size);
		old += old_size;
		new += new_size;
		if ((old == rendered->count) != (new == edited->count))
			return problem_of(ERR_CONFLICT, merge->problem,
			                  "line %zu has a per-machine value, and was %s here", tagged + 1,
			                  new == edited->count ? "changed or removed" : "duplicated");
		if (old == rendered->count)
			break;
		are_alike &= bytes_equal(merge->source.lines[old].body, merge->source.lines[tagged].body);
		edited->lines[new].partner = old + 1;
	}
	if (are_alike || changed_gaps <= 1)
		return ERR_OK;
	return problem_of(
	    ERR_CONFLICT, merge->problem,
	    "line %zu has a per-machine value, and cannot be told apart from an identical line after this "
	    "edit",
	    tagged + 1);
}

static bool text_continues_word(struct bytes text, size_t at)
{
	return at < text.size && (isalnum(text.data[at]) || text.data[at] == '_' || text.data[at] == '-');
}

static bool text_has_word(struct bytes text, const char *word)
{
	size_t size = strlen(word);
	for (size_t at = 0; at + size <= text.size; at++)
		if (strncasecmp((const char *)text.data + at, word, size) == 0 &&
		    !text_continues_word(text, at + size) && (at == 0 || !text_continues_word(text, at - 1)))
			return true;
	return false;
}

/* Such a line was probably meant for this machine alone. */
static enum err merge_refuse_value(const struct merge *merge, const char *value)
{
	size_t old = 0;
	for (size_t at = 0; at < merge->edited.count; at++) {
		const struct line *line = &merge->edited.lines[at];
		if (line->partner != 0 || !text_has_word(line->body, value))
			continue;
		if ((old = text_find(&merge->rendered, old, line->body)) == merge->rendered.count &&
		    (old = text_find(&merge->rendered, 0, line->body)) == merge->rendered.count)
			return problem_of(ERR_EXISTS, merge->problem,
			                  "line %zu adds this machine's own name or address (%s)", at + 1, value);
	}
	return ERR_OK;
}

static enum err merge_join(const struct merge *merge, struct buffer *joined)
{
	for (size_t at = 0; at < merge->edited.count; at++) {
		const struct line *line = &merge->edited.lines[at];
		if (at != 0)
			buffer_put_u8(joined, '\n');
		if (line->partner == 0 && template_has_tags(line->body))
			return problem_of(ERR_CONFLICT, merge->problem, "a tag was added to line %zu of the local file",
			                  at + 1);
		if (line->partner == 0) {
			buffer_put(joined, line->whole);
		} else if (bytes_equal(line->whole, merge->rendered.lines[line->partner - 1].whole)) {
			buffer_put(joined, merge->source.lines[line->partner - 1].whole);
		} else {
			buffer_put(joined, merge->source.lines[line->partner - 1].body);
			buffer_put(joined, bytes_from(line->whole, line->body.size));
		}
	}
	return ERR_OK;
}

enum err template_merge(const struct template_edit *edit, struct arena *arena, struct bytes *ret_source,
                        struct problem *ret_problem)
{
	AUTO_ARENA struct arena scratch = {0};
	AUTO_BUFFER struct buffer joined;
	struct renderer renderer = {.facts = edit->facts, .arena = &scratch, .problem = ret_problem};
	struct bytes content = BYTES_NONE;
	buffer_init(&joined, SIZE_MAX / 2);
	TRY(renderer_run(&renderer, edit->source, &content));
	struct merge merge = {text_split(edit->source, &scratch), text_split(content, &scratch),
	                      text_split(edit->edited, &scratch), ret_problem};
	for (size_t at = 0; at < merge.source.count; at++)
		if (template_has_tags(merge.source.lines[at].body))
			TRY(merge_pair(&merge, at));
	TRY(merge_join(&merge, &joined));
	if (template_render(buffer_bytes(&joined), edit->facts, &scratch, &content, ret_problem) != ERR_OK ||
	    !bytes_equal(content, edit->edited))
		return problem_of(ERR_CONFLICT, ret_problem, "the edit changes the ending of a line that has a tag");
	if (!edit->allows_own_values && name_is_usable(edit->facts->host_name, &scratch))
		TRY(merge_refuse_value(&merge, name_shorten(edit->facts->host_name, &scratch)));
	for (size_t at = 0; at < renderer.address_count && !edit->allows_own_values; at++)
		TRY(merge_refuse_value(&merge, renderer.addresses[at]));
	*ret_source = arena_dup(arena, buffer_bytes(&joined));
	return ERR_OK;
}
