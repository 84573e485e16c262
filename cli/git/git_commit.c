/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/git/git_commit.h"

#include <ctype.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/visible.h"
#include "base/when.h"
#include "cli/git/git_repository.h"

#define GIT_COMMITTER "etcfs"
#define GIT_TRAILERS "\n\nEtcfs-Path: "

enum {
	GIT_SHORT_NAME_BYTES = 8, /* of a name on Windows such as GITMOD~1 */
	GIT_DEPTH_MAX = 255,      /* as for etcfs export. git walks trees by recursion */
};

struct git_position git_position_of(int64_t revision, const char *time)
{
	struct git_position position = {.revision = revision};
	snprintf(position.time, sizeof position.time, "%s", time[0] != '\0' ? time : "-");
	return position;
}

const char *git_path_text(struct bytes path, struct arena *arena)
{
	return path.size != 0 ? visible_ascii(path, " ", arena) : "/";
}

/* ---- names ---- */

/* git fsck also rejects what Windows or macOS would take for one of its own names. This returns the name as they
 * compare it: in lower case, and without invisible characters, a stream name, or dots and spaces at the end. */
static const char *git_fold_name(struct bytes name, struct arena *arena)
{
	char *folded = arena_zero(arena, name.size + 1, 1);
	size_t size = 0;
	for (struct visible_character next; name.size != 0; name = bytes_from(name, next.size)) {
		next = visible_character(name);
		uint32_t code = next.code;
		if (next.kind == VISIBLE_INVALID || code == ':' || code == 0xfffe || code == 0xffff)
			break;
		bool is_invisible = (code >= 0x200c && code <= 0x200f) || (code >= 0x202a && code <= 0x202e) ||
		                    (code >= 0x206a && code <= 0x206f) || code == 0xfeff;
		if (!is_invisible)
			folded[size++] = (char)(next.size == 1 ? tolower((int)code) : '?');
	}
	while (size != 0 && (folded[size - 1] == '.' || folded[size - 1] == ' '))
		folded[--size] = '\0';
	return folded;
}

static bool git_is_short_name(const char *name)
{
	static const char *const stems[] = {"gitmod", "gitatt", "gi7eba", "gi7d29"};
	size_t size = strcspn(name, "~");
	if (strlen(name) != GIT_SHORT_NAME_BYTES || name[size] != '~' || !isdigit((unsigned char)name[size + 1]))
		return strcmp(name, "git~1") == 0;
	for (size_t at = 0; at < sizeof stems / sizeof *stems; at++)
		if (strncmp(name, stems[at], size) == 0)
			return true;
	return false;
}

/* Whether one of the path's names is in the list, which ends with NULL, or is the short form of a name of git's. */
static bool git_has_name(const char *path, const char *const *names)
{
	AUTO_ARENA struct arena arena = {0};
	for (const char *rest = path;; rest++) {
		size_t size = strcspn(rest, "/\\");
		const char *name = git_fold_name(bytes_of(rest, size), &arena);
		rest += size;
		for (const char *const *known = names; *known != NULL; known++)
			if (strcmp(name, *known) == 0 || git_is_short_name(name))
				return true;
		if (*rest == '\0')
			return false;
	}
}

/* git fsck parses every .gitmodules, and has rules for it that change from release to release. */
static bool git_accepts(const char *path)
{
	return !git_has_name(path, (const char *const[]){".git", ".gitmodules", NULL});
}

/* They rename authors, hide differences or choose filters, hide commits from blame, and name a server for git lfs. */
bool git_path_is_harmful(const char *path)
{
	static const char *const names[] = {".mailmap", ".gitattributes", ".git-blame-ignore-revs", ".lfsconfig", NULL};
	size_t depth = 0;
	for (const char *at = path; *at != '\0'; at++)
		depth += *at == '/';
	return depth > GIT_DEPTH_MAX || strlen(path) >= PATH_MAX || git_has_name(path, names);
}

/* ---- files ---- */

static void git_add_line(struct git_commit *commit, const char *command, const char *path)
{
	char *quoted = arena_zero(&commit->arena, strlen(path) + 1, sizeof "\\000"), *end = quoted;
	for (const unsigned char *at = (const unsigned char *)path; *at != '\0'; at++) {
		if (*at < ' ' || *at == '"' || *at == '\\')
			end += snprintf(end, sizeof "\\000", "\\%03o", *at);
		else
			*end++ = (char)*at;
	}
	commit->lines = arena_more(&commit->arena, commit->lines, commit->line_count, sizeof *commit->lines);
	commit->lines[commit->line_count++] = arena_format(&commit->arena, "%s \"%s\"\n", command, quoted);
}

void git_commit_delete(struct git_commit *commit, const char *path)
{
	if (git_accepts(path))
		git_add_line(commit, "D", path);
}

bool git_commit_add(struct git_commit *commit, const char *path, uint32_t mode, struct bytes content)
{
	if ((!S_ISREG(mode) && !S_ISLNK(mode)) || !git_accepts(path) || git_path_is_harmful(path))
		return false;
	size_t mark = commit->line_count + 1; /* the next commit may use it again */
	fprintf(commit->stream, "blob\nmark :%zu\ndata %zu\n", mark, content.size);
	if (content.size != 0)
		fwrite(content.data, 1, content.size, commit->stream);
	const char *type = S_ISLNK(mode) ? "120000" : (mode & S_IXUSR) != 0 ? "100755" : "100644";
	git_add_line(commit, arena_format(&commit->arena, "M %s :%zu", type, mark), path);
	return true;
}

/* ---- the commit ---- */

/* Angle brackets enclose the address, and cannot be escaped. */
static const char *git_word(const char *text, struct arena *arena)
{
	char *word = arena_format(arena, "%s", visible_string(text, arena));
	for (char *at = word; (at = strpbrk(at, "<>")) != NULL;)
		*at = '?';
	return word;
}

static const char *git_user(const Etcfs__Control__Author *user, struct arena *arena)
{
	if (user == NULL)
		return "unknown";
	bool has_name = user->name[strspn(user->name, " ")] != '\0';
	return has_name ? git_word(user->name, arena) : arena_format(arena, "%" PRIu32, user->uid);
}

static bool git_is_line_end(uint8_t byte)
{
	return byte == '\n' || byte == '\r';
}

/* git wants UTF-8 without NUL, and prints it to terminals. So everything is escaped but tabs and the ends of lines. */
static const char *git_message_text(struct bytes rest, struct arena *arena)
{
	char *text = arena_zero(arena, rest.size + 1, VISIBLE_ESCAPE_BYTES_MAX), *end = text;
	while (rest.size != 0 && git_is_line_end(rest.data[rest.size - 1]))
		rest.size--;
	while (rest.size != 0) {
		size_t size = 0;
		while (size < rest.size && rest.data[size] != '\n' && rest.data[size] != '\t')
			size++;
		bool is_crlf = size != 0 && size < rest.size && rest.data[size] == '\n' && rest.data[size - 1] == '\r';
		end = stpcpy(end, visible_line(bytes_of(rest.data, size - is_crlf), arena));
		if (size < rest.size)
			*end++ = (char)rest.data[size++];
		rest = bytes_from(rest, size);
	}
	return text;
}

static const char *git_message(const struct git_description *description, struct arena *arena)
{
	const Etcfs__Control__Change *change = description->change;
	const char *text = git_message_text(description->message, arena);
	const char *user = change != NULL && change->login != NULL
	                       ? arena_format(arena, "Etcfs-User: %s\n", git_user(change->author, arena))
	                       : "";
	return arena_format(arena, "%s" GIT_TRAILERS "%s\nEtcfs-Revision: %" PRId64 "\nEtcfs-Time: %s\n%s", text,
	                    git_path_text(description->path, arena), description->position.revision,
	                    description->position.time, user);
}

void git_commit_write(struct git_commit *commit, const struct git_description *description)
{
	const Etcfs__Control__Change *change = description->change;
	struct arena *arena = &commit->arena;
	struct when made = {.time_ns = clock_wall_ns()};
	enum err err = when_parse(description->position.time, 0, &made);
	(void)err; /* revision 1 has no time */
	int64_t time_s = made.time_ns / (int64_t)CLOCK_NS_PER_S;
	const char *message = git_message(description, arena);
	fputs("commit " GIT_REF "\n", commit->stream);
	if (change != NULL) {
		const char *name = git_user(change->login ?: change->author, arena);
		fprintf(commit->stream, "author %s <%s@%s> %" PRId64 " +0000\n", name, name,
		        git_word(change->node, arena), time_s);
	}
	fprintf(commit->stream, "committer " GIT_COMMITTER " <> %" PRId64 " +0000\ndata %zu\n%s\n%s%s", time_s,
	        strlen(message), message, description->continues_branch ? "from " GIT_REF "^0\n" : "",
	        change == NULL ? "deleteall\n" : "");
	for (size_t at = 0; at < commit->line_count; at++)
		fputs(commit->lines[at], commit->stream);
	fputc('\n', commit->stream);
}

void git_commit_fini(struct git_commit *commit)
{
	arena_fini(&commit->arena);
}

/* A user's message can imitate the trailers, but the real ones follow it. git drops leading newlines. */
bool git_commit_parse(const char *tip, struct arena *arena, struct git_position *ret_position, const char **ret_path)
{
	const char *trailers = NULL;
	char *path = arena_zero(arena, strlen(tip) + 1, 1), revision[20], time[sizeof ret_position->time];
	for (const char *at = tip; (at = strstr(at, &GIT_TRAILERS[1])) != NULL; at++)
		trailers = at;
	if (strncmp(tip, GIT_COMMITTER "\n", sizeof GIT_COMMITTER) != 0 || trailers == NULL ||
	    sscanf(trailers, " Etcfs-Path: %s Etcfs-Revision: %18[0-9] Etcfs-Time: %47s", path, revision, time) != 3)
		return false;
	*ret_position = git_position_of(strtoll(revision, NULL, 10), time);
	*ret_path = path;
	return true;
}
