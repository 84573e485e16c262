/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/local/synced.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/file.h"
#include "base/visible.h"
#include "cli/local/except.h"

enum {
	SYNCED_FILE_BYTES_MAX = 64 << 10,
	SYNCED_PATH_BYTES_MAX = 200, /* of a path's file in the list, and of its key: others get a suffix */
};

/* ---- files that stay ---- */

/* The directory is generated, but a certificate that somebody has put there can be synced by its own path. */
#define SYNCED_CERTIFICATES "/etc/ssl/certs"
/* It belongs to a certificate in that directory. A list of an older release may name it, and must still load. */
#define SYNCED_SNAKEOIL_KEY "/etc/ssl/private/ssl-cert-snakeoil.key"

#define PATTERNS(...) ((const char *const[]){__VA_ARGS__, NULL})
/* With its backups, drafts and locks, but without passwdqc.conf or shadowsocks. */
#define ACCOUNT_FILE(name) name, name "[-+]", name "[._0-9]*"

/* A pattern without a '/' at its beginning is for names at any depth. The others are for paths from /etc. */
static const struct {
	const char *reason, *const *patterns;
} synced_own[] = {
    {"it contains secrets that are specific to each machine",
     PATTERNS("/ssh/ssh_host_*", "/etcfs-ca", "/etcfs-certificates", "/krb5.keytab", "/credstore", "/credstore.*")},
    {"each machine generates its own snakeoil key and certificate",
     PATTERNS("/ssl/private/ssl-cert-snakeoil.key", "/ssl/certs/ssl-cert-snakeoil.pem")},
    {"it identifies this machine",
     PATTERNS("/hostname", "/machine-id", "/etcfsd.conf", "/etcfs-sync", "/iscsi/initiatorname.iscsi")},
    {"each machine needs its own version to boot or to reach the network",
     PATTERNS("/fstab", "/mtab", "/crypttab", "/mdadm", "/lvm", "/adjtime", "/network", "/netplan", "/systemd/network",
              "/NetworkManager", "/resolv.conf")},
    {"it is generated from the machine's packages",
     PATTERNS("/ld.so.*", "/alternatives", "/rc?.d", "/init.d", "/systemd/*/*.wants", "/systemd/*/*.requires", "/pam.d",
              "/nsswitch.conf")},
    {"it is generated from the machine's packages (add your own certificates by name)",
     PATTERNS("/ssl/certs", "/ssl/certs/ca-certificates.crt", "/ssl/certs/java", "/ssl/certs/????????.[0-9]")},
    {"it contains root and the system accounts (use 'etcfs sync add --users' to sync regular users)",
     PATTERNS(ACCOUNT_FILE("/passwd"), ACCOUNT_FILE("/shadow"), ACCOUNT_FILE("/group"), ACCOUNT_FILE("/gshadow"),
              ACCOUNT_FILE("/subuid"), ACCOUNT_FILE("/subgid"), "/.pwd.lock")},
    {"it is a temporary or internal file of an editor, git or dpkg",
     PATTERNS(".git", "*~", ".*.sw?", "4913", ".#*", "#*#", "*.dpkg-*", "*.ucf-*", "/sudoers.tmp", "/sudoers.d/*.tmp")},
};

/* Each listing asks for each file, so most patterns are ruled out by their first letter. */
static bool synced_matches(const char *pattern, const char *below, const char *name)
{
	if (pattern[0] == '/')
		return pattern[1] == below[1] && fnmatch(pattern, below, FNM_PATHNAME) == 0;
	return (pattern[0] == '*' || pattern[0] == name[0]) && fnmatch(pattern, name, 0) == 0;
}

static const char *synced_own_reason(const char *path)
{
	const char *below = path + strlen("/etc"), *name = strrchr(path, '/') + 1;
	for (size_t at = 0; at < sizeof synced_own / sizeof *synced_own; at++)
		for (const char *const *pattern = synced_own[at].patterns; *pattern != NULL; pattern++)
			if (synced_matches(*pattern, below, name))
				return synced_own[at].reason;
	return NULL;
}

const char *synced_never(const char *path)
{
	AUTO_ARENA struct arena arena = {0};
	const char *reason = NULL;
	for (char *above = arena_format(&arena, "%s", path); reason == NULL && strlen(above) > strlen("/etc");) {
		reason = synced_own_reason(above);
		*strrchr(above, '/') = '\0';
		if (strcmp(above, SYNCED_CERTIFICATES) == 0)
			break;
	}
	return reason;
}

bool synced_skips(const struct synced *synced, const char *path)
{
	const char *rest = synced_rest(synced->path, path);
	if (rest == NULL || rest[0] == '\0')
		return false;
	for (size_t at = 0; at < synced->except_count; at++)
		if (except_matches(synced->except[at], path, rest))
			return true;
	return synced_own_reason(path) != NULL;
}

bool synced_contains(const struct synced *outer, const struct synced *inner)
{
	bool is_skipped = synced_rest(SYNCED_CERTIFICATES, inner->path) != NULL &&
	                  synced_rest(SYNCED_CERTIFICATES, outer->path) == NULL;
	return synced_rest(outer->path, inner->path) != NULL && !is_skipped;
}

/* ---- options ---- */

static const char *const synced_conflict_words[] = {
    [SYNCED_CONFLICT_HOLD] = "hold", [SYNCED_CONFLICT_CLUSTER] = "cluster"};

const char *synced_conflict_word(const struct synced *synced)
{
	return synced_conflict_words[synced->on_conflict];
}

enum err synced_set_conflict(struct synced *synced, const char *word, struct problem *ret_problem)
{
	for (enum synced_conflict choice = SYNCED_CONFLICT_HOLD; choice <= SYNCED_CONFLICT_CLUSTER; choice++) {
		if (strcmp(word, synced_conflict_words[choice]) == 0) {
			synced->on_conflict = choice;
			return ERR_OK;
		}
	}
	return problem_set(ret_problem, "on-conflict must be hold or cluster, not '%s'", word);
}

void synced_add_groups(struct synced *synced, const char *groups, struct arena *arena)
{
	synced->groups = synced->groups != NULL ? arena_format(arena, "%s,%s", synced->groups, groups) : groups;
}

static void options_add(struct synced_options *options, const char *name, const char *value, struct arena *arena)
{
	options->all = arena_more(arena, options->all, options->count, sizeof *options->all);
	options->all[options->count++] = (struct synced_option){name, value};
}

/* Defaults are left out, because an older release rejects a file with a name that it does not know. */
struct synced_options synced_options(const struct synced *synced, struct arena *arena)
{
	struct synced_options options = {0};
	options_add(&options, "as", synced->key, arena);
	for (size_t at = 0; at < synced->except_count; at++)
		options_add(&options, "except", synced->except[at], arena);
	for (size_t at = 0; at < synced->checks.count; at++)
		options_add(&options, "check", synced->checks.words[at], arena);
	for (size_t at = 0; at < synced->reloads.count; at++)
		options_add(&options, "reload", synced->reloads.words[at], arena);
	if (synced->groups != NULL)
		options_add(&options, "groups", synced->groups, arena);
	if (synced->on_conflict != SYNCED_CONFLICT_DEFAULT)
		options_add(&options, "on-conflict", synced_conflict_word(synced), arena);
	if (synced->is_receive_only)
		options_add(&options, "receive-only", NULL, arena);
	if (synced->is_paused)
		options_add(&options, "paused", NULL, arena);
	if (synced->is_imported)
		options_add(&options, "imported", NULL, arena);
	return options;
}

static const char *synced_default_key(const struct synced *synced)
{
	return synced_is_users(synced) ? SYNCED_USERS_KEY : synced->path + strlen("/etc");
}

const char *synced_quote(const char *word, struct arena *arena)
{
	if (strpbrk(word, " \t!\"#$&'()*;<>?[\\]^`{|}~") == NULL)
		return word;
	char *quoted = arena_zero(arena, strlen(word) + 1, sizeof "'\\''"), *end = quoted;
	for (; *word != '\0'; word++)
		end = *word == '\'' ? stpcpy(end, "'\\''") : mempcpy(end, word, 1);
	return arena_format(arena, "'%s'", quoted);
}

const char *synced_flag(const struct synced *synced, struct synced_option option, struct arena *arena)
{
	if (option.value == NULL)
		return strcmp(option.name, "receive-only") == 0 ? arena_format(arena, "--%s", option.name) : NULL;
	if (strcmp(option.name, "as") == 0 && strcmp(option.value, synced_default_key(synced)) == 0)
		return NULL;
	return arena_format(arena, "--%s %s", option.name, synced_quote(option.value, arena));
}

static const char *synced_format(const struct synced *synced, struct arena *arena)
{
	const struct synced_options options = synced_options(synced, arena);
	const char **lines = arena_zero(arena, options.count, sizeof *lines);
	const char *head = arena_format(arena, "# Written by etcfs sync add.\npath = %s\n", synced->path);
	size_t size = strlen(head);
	for (size_t at = 0; at < options.count; at++) {
		lines[at] = arena_format(arena, "%s = %s\n", options.all[at].name, options.all[at].value ?: "true");
		size += strlen(lines[at]);
	}
	char *text = arena_take(arena, size + 1), *end = stpcpy(text, head);
	for (size_t at = 0; at < options.count; at++)
		end = stpcpy(end, lines[at]);
	return text;
}

bool synced_equal(const struct synced *left, const struct synced *right)
{
	AUTO_ARENA struct arena arena = {0};
	return strcmp(left->mistake ?: "", right->mistake ?: "") == 0 &&
	       strcmp(synced_format(left, &arena), synced_format(right, &arena)) == 0;
}

/* ---- one path ---- */

bool synced_is_users(const struct synced *synced)
{
	return strcmp(synced->path, SYNCED_USERS) == 0;
}

const char *synced_rest(const char *top, const char *path)
{
	size_t size = strlen(top);
	return strncmp(path, top, size) == 0 && (path[size] == '/' || path[size] == '\0') ? path + size : NULL;
}

static bool synced_is_plain_path(const char *path, struct arena *arena)
{
	const char *ended = arena_format(arena, "%s/", path);
	return path[0] == '/' && strlen(path) <= SYNCED_PATH_BYTES_MAX && strstr(ended, "//") == NULL &&
	       strstr(ended, "/./") == NULL && strstr(ended, "/../") == NULL && strstr(ended, "/.etcfs/") == NULL;
}

static enum err synced_check_never(const char *path, struct problem *problem)
{
	const char *reason = synced_never(path);
	return reason != NULL ? problem_set(problem, "%s is never synced: %s", path, reason) : ERR_OK;
}

enum err synced_check_new(const struct synced *synced, struct problem *ret_problem)
{
	for (size_t at = 0; at < synced->except_count; at++)
		TRY(except_check(synced->except[at], ret_problem));
	return synced_is_users(synced) ? ERR_OK : synced_check_never(synced->path, ret_problem);
}

static enum err synced_check_path(const struct synced *synced, struct arena *arena, struct problem *problem)
{
	const char *path = synced->path;
	if (strcmp(path, "/etc") == 0)
		return problem_set(problem, "cannot sync all of /etc, because much of it is specific to each machine: "
		                            "specify a file or a directory in it");
	if (synced_rest("/etc", path) == NULL || !synced_is_plain_path(path, arena))
		return problem_set(problem, "cannot sync %s: the path must be below /etc and at most %d bytes long",
		                   path, SYNCED_PATH_BYTES_MAX);
	if (strcmp(path, SYNCED_SNAKEOIL_KEY) != 0)
		TRY(synced_check_never(path, problem));
	return synced->groups != NULL ? problem_set(problem, "--groups can only be used with --users") : ERR_OK;
}

static enum err synced_check_value(const char *value, struct problem *problem)
{
	struct bytes text = bytes_of_string(value != NULL ? value : "-");
	if (text.size == 0 || !visible_is_plain(text) || setting_trim(text).size != text.size)
		return problem_set(
		    problem, "invalid value '%s'; must be a single, non-empty line without leading or trailing spaces",
		    value);
	return ERR_OK;
}

/* The words stay terminated by NULL. */
static void synced_append(const char ***words, size_t *count, const char *word, struct arena *arena)
{
	if (*count == 0)
		*words = arena_more(arena, NULL, 0, sizeof **words);
	*words = arena_more(arena, *words, *count + 1, sizeof **words);
	(*words)[(*count)++] = word;
	(*words)[*count] = NULL;
}

/* Quotes and '#' are part of a pattern. But whoever writes them into the list hardly means that, so the pattern without
 * its quotes and its comment applies as well. */
static void synced_add_pattern(struct synced *synced, const char *written, struct arena *arena)
{
	const char *pattern = except_normalize(written, synced->path, arena), *bare;
	for (size_t at = 0; at < synced->except_count; at++)
		if (strcmp(synced->except[at], pattern) == 0)
			return;
	synced_append(&synced->except, &synced->except_count, pattern, arena);
	if (setting_read(bytes_of_string(pattern), arena, &bare) != ERR_OK)
		return;
	bare = except_normalize(bare, synced->path, arena);
	if (synced_check_value(bare, &(struct problem){0}) == ERR_OK)
		synced_add_pattern(synced, bare, arena);
}

enum err synced_complete(struct synced *synced, struct arena *arena, struct problem *ret_problem)
{
	bool is_users = synced_is_users(synced);
	if (!is_users)
		TRY(synced_check_path(synced, arena, ret_problem));
	if (is_users && synced->checks.count != 0)
		return problem_set(ret_problem, "--check cannot be used with --users: accounts are always validated");
	if (synced->key == NULL)
		synced->key = synced_default_key(synced);
	if (!synced_is_plain_path(synced->key, arena))
		return problem_set(
		    ret_problem,
		    "invalid key '%s'; must be an absolute path, such as /staging/nginx, at most %d bytes long",
		    synced->key, SYNCED_PATH_BYTES_MAX);
	const struct setting_list written = {synced->except, synced->except_count};
	synced->except_count = 0;
	for (size_t at = 0; at < written.count; at++)
		synced_add_pattern(synced, written.words[at], arena);
	const struct synced_options options = synced_options(synced, arena);
	TRY(synced_check_value(synced->path, ret_problem));
	for (size_t at = 0; at < options.count; at++)
		TRY(synced_check_value(options.all[at].value, ret_problem));
	if (strlen(synced_format(synced, arena)) > SYNCED_FILE_BYTES_MAX)
		return problem_set(ret_problem,
		                   "the options are too long: move long --check or --reload commands into a script");
	char *file = arena_format(arena, "%s", is_users ? "users" : synced->path + 1);
	for (char *slash = file; (slash = strchr(slash, '/')) != NULL;)
		*slash = ':';
	synced->file = file;
	return ERR_OK;
}

/* ---- its file ---- */

static enum err synced_set_switch(bool *is_on, const char *word, struct problem *problem)
{
	return setting_bool(word, is_on) == ERR_OK
	           ? ERR_OK
	           : problem_set(problem, "invalid value '%s'; must be true or false", word);
}

/* A value is the rest of its line: quotes and '#' belong to a command. */
static enum err synced_parse_line(const struct setting_line *line, struct arena *arena, struct synced *synced,
                                  struct problem *problem)
{
	const char *name = line->has_value ? arena_dup_string(arena, line->name) : "";
	const char *value = arena_dup_string(arena, setting_trim(line->written));
	if (strcmp(name, "path") == 0)
		synced->path = value;
	else if (strcmp(name, "as") == 0)
		synced->key = value;
	else if (strcmp(name, "except") == 0)
		synced_append(&synced->except, &synced->except_count, value, arena);
	else if (strcmp(name, "check") == 0)
		synced_append(&synced->checks.words, &synced->checks.count, value, arena);
	else if (strcmp(name, "reload") == 0)
		synced_append(&synced->reloads.words, &synced->reloads.count, value, arena);
	else if (strcmp(name, "groups") == 0)
		synced_add_groups(synced, value, arena);
	else if (strcmp(name, "on-conflict") == 0)
		return synced_set_conflict(synced, value, problem);
	else if (strcmp(name, "receive-only") == 0)
		return synced_set_switch(&synced->is_receive_only, value, problem);
	else if (strcmp(name, "paused") == 0)
		return synced_set_switch(&synced->is_paused, value, problem);
	else if (strcmp(name, "imported") == 0)
		return synced_set_switch(&synced->is_imported, value, problem);
	else
		return problem_set(problem,
		                   "line %zu has an unknown setting (expected path, as, except, check, reload, groups, "
		                   "on-conflict, receive-only or paused)",
		                   line->number);
	return ERR_OK;
}

static enum err synced_parse(struct bytes text, struct arena *arena, struct synced *synced, struct problem *problem)
{
	if (setting_decode(text, arena, &text) != ERR_OK)
		return problem_set(problem, "it is not UTF-8 text");
	for (struct setting_line line = {0}; setting_next_line(&text, &line);)
		TRY(synced_parse_line(&line, arena, synced, problem));
	return synced->path != NULL ? synced_complete(synced, arena, problem)
	                            : problem_set(problem, "it has no path setting");
}

static bool synced_is_roots(const char *path)
{
	struct stat facts;
	return stat(path, &facts) == 0 && facts.st_uid == 0 && (facts.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

/* One with a mistake has the path of its file, so that `etcfs sync` shows it. */
struct synced synced_read_one(const char *file, struct arena *arena)
{
	const char *path = arena_format(arena, SYNCED_DIRECTORY "/%s", file);
	struct synced synced = {0};
	struct problem problem = {"only root may have write access to this file and its directory"};
	struct bytes text = BYTES_NONE;
	enum err err = synced_is_roots(path) && synced_is_roots(SYNCED_DIRECTORY) ? ERR_OK : ERR_PERMISSION;
	if (err == ERR_OK && file_read(path, SYNCED_FILE_BYTES_MAX, arena, &text) != ERR_OK)
		err = problem_set(&problem, "it cannot be read");
	if (err == ERR_OK)
		err = synced_parse(text, arena, &synced, &problem);
	if (err == ERR_OK && synced.file != NULL && strcmp(synced.file, file) != 0)
		err = problem_set(&problem, "the sync configuration file for %s must be named %s", synced.path,
		                  synced.file);
	if (err == ERR_OK)
		return synced;
	return (struct synced){.file = arena_format(arena, "%s", file),
	                       .path = path,
	                       .key = "",
	                       .mistake = arena_format(arena, "%s: correct the file, or remove it", problem.text)};
}

static int synced_order(const void *left, const void *right)
{
	return strcmp(((const struct synced *)left)->path, ((const struct synced *)right)->path);
}

static void synced_find_overlaps(struct synced_list *list, struct arena *arena)
{
	for (size_t at = 0; at < list->count; at++) {
		struct synced *one = &list->all[at];
		if (at >= SYNCED_MAX)
			one->mistake = arena_format(
			    arena, "cannot sync more than %d paths on one machine; remove one with 'etcfs sync remove'",
			    SYNCED_MAX);
		for (const struct synced *other = list->all; other < one && one->mistake == NULL; other++)
			if (synced_contains(other, one))
				one->mistake = arena_format(
				    arena, "it is inside %s, which is also synced: remove one of them", other->path);
	}
}

/* Other names are those of editors' files, and of etcfs sync's own directories. */
enum err synced_read(struct arena *arena, struct synced_list *ret_list, struct problem *ret_problem)
{
	struct synced_list list = {0};
	AUTO_DIRECTORY DIR *directory = opendir(SYNCED_DIRECTORY);
	for (const char *name; (name = directory_next(directory)) != NULL;) {
		if ((strncmp(name, "etc:", strlen("etc:")) != 0 && strcmp(name, "users") != 0) ||
		    name[strlen(name) - 1] == '~')
			continue;
		list.all = arena_more(arena, list.all, list.count, sizeof *list.all);
		list.all[list.count++] = synced_read_one(name, arena);
	}
	if (errno != 0 && errno != ENOENT)
		return problem_set(ret_problem, SYNCED_DIRECTORY ": %s", strerror(errno));
	if (list.count > 1)
		qsort(list.all, list.count, sizeof *list.all, synced_order);
	synced_find_overlaps(&list, arena);
	*ret_list = list;
	return ERR_OK;
}

bool synced_is_current(const struct synced *synced)
{
	AUTO_ARENA struct arena arena = {0};
	struct synced stored = synced_read_one(synced->file, &arena);
	if (stored.mistake == NULL) /* an overlap is a mistake of the list, not of this file */
		stored.mistake = synced->mistake;
	return synced_equal(synced, &stored) &&
	       faccessat(AT_FDCWD, arena_format(&arena, SYNCED_DIRECTORY "/%s", synced->file), F_OK,
	                 AT_SYMLINK_NOFOLLOW) == 0;
}

/* A failure must not stop a change from being applied. The next call tries again. */
void synced_ignore_private(void)
{
	static const char path[] = SYNCED_DIRECTORY "/.gitignore";
	struct stat facts;
	if (lstat(path, &facts) == 0 && facts.st_size != 0)
		return;
	int error = file_create(path, BYTES_LITERAL("# Written by etcfs sync.\n/.kept\n/.work\n"), 0644);
	(void)error;
}

enum err synced_write(const struct synced *synced, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	const char *path = arena_format(&arena, SYNCED_DIRECTORY "/%s", synced->file);
	const char *draft = arena_format(&arena, "%s~", path);
	synced_ignore_private();
	int error = file_create(draft, bytes_of_string(synced_format(synced, &arena)), 0644);
	if (error == 0)
		error = rename(draft, path) == 0 ? file_sync_directory_if_possible(AT_FDCWD, SYNCED_DIRECTORY) : errno;
	return error == 0 ? ERR_OK : problem_set(ret_problem, "%s: %s", path, strerror(error));
}

/* ---- a whole list as one text ---- */

const char *synced_export(const struct synced_list *list, struct arena *arena)
{
	const char *text = "# Paths to sync. To use this list, run: etcfs sync import FILE\n";
	for (const struct synced *synced = list->all; synced < list->all + list->count; synced++) {
		const struct synced_options options = synced_options(synced, arena);
		const char *entry = arena_format(arena, "\npath = %s\n", synced->path);
		for (const struct synced_option *option = options.all; option < options.all + options.count; option++)
			if (synced_flag(synced, *option, arena) != NULL)
				entry =
				    arena_format(arena, "%s%s = %s\n", entry, option->name, option->value ?: "true");
		text = arena_format(arena, "%s%s", text, entry);
	}
	return text;
}

static enum err synced_split_export(struct bytes text, struct arena *arena, struct synced_list *list,
                                    struct problem *problem)
{
	for (struct setting_line line = {0}; setting_next_line(&text, &line);) {
		bool begins = bytes_equal(line.name, BYTES_LITERAL("path"));
		if (begins && list->count == SYNCED_MAX)
			return problem_set(problem, "cannot sync more than %d paths on one machine", SYNCED_MAX);
		if (begins)
			list->all[list->count++] = (struct synced){.path = ""};
		if (list->count == 0)
			return problem_set(problem,
			                   "line %zu: a sync list must begin with a line such as 'path = /etc/hosts'; "
			                   "to create a list, run 'etcfs sync export'",
			                   line.number);
		TRY(synced_parse_line(&line, arena, &list->all[list->count - 1], problem));
	}
	return ERR_OK;
}

static enum err synced_check_exported(const struct synced_list *list, struct synced *synced, struct arena *arena,
                                      struct problem *problem)
{
	synced->is_paused = synced->is_imported = false;
	TRY(synced_complete(synced, arena, problem));
	TRY(synced_check_new(synced, problem));
	for (const struct synced *other = list->all; other < synced; other++)
		if (strcmp(other->file, synced->file) == 0 || synced_contains(other, synced) ||
		    synced_contains(synced, other))
			return problem_set(problem, "it overlaps with %s; remove one of them from the list",
			                   other->path);
	return ERR_OK;
}

enum err synced_parse_export(struct bytes text, struct arena *arena, struct synced_list *ret_list,
                             struct problem *ret_problem)
{
	struct synced_list list = {.all = arena_zero(arena, SYNCED_MAX, sizeof *list.all)};
	struct problem problem;
	if (setting_decode(text, arena, &text) != ERR_OK ||
	    (text.size != 0 && memchr(text.data, '\0', text.size) != NULL))
		return problem_set(ret_problem, "it is not UTF-8 text");
	TRY(synced_split_export(text, arena, &list, ret_problem));
	for (size_t at = 0; at < list.count; at++)
		if (synced_check_exported(&list, &list.all[at], arena, &problem) != ERR_OK)
			return problem_set(ret_problem, "path = %s: %s", list.all[at].path, problem.text);
	*ret_list = list;
	return ERR_OK;
}
