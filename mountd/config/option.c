/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/config/option.h"

#include <ctype.h>
#include <fnmatch.h>
#include <string.h>

#include "base/check.h"
#include "base/file.h"
#include "base/log.h"
#include "base/nearest.h"
#include "base/setting.h"
#include "mountd/config/foreign.h"
#include "mountd/config/option_table.h"

enum {
	OPTION_FILE_BYTES_MAX = 256 << 10,
	OPTION_NAME_BYTES_MAX = 64,
};

void option_set_init(struct option_set *set)
{
	*set = (struct option_set){0};
	for (enum option option = 0; option < OPTION_COUNT; option++)
		set->values[option].text = option_rows[option].fallback;
}

void option_set_fini(struct option_set *set)
{
	arena_fini(&set->arena);
}

void option_note_former(const struct option_set *set)
{
	for (enum option option = 0; option < OPTION_COUNT; option++)
		if (option_rows[option].section == SECTION_FORMER && option_is_given(set, option))
			log_warn("option_ignored", "option=%s reason=\"it no longer exists\" remedy=\"remove it\"",
			         option_rows[option].name);
}

/* ---- finding a row ---- */

static enum option option_find(struct bytes name)
{
	if (bytes_equal(name, BYTES_LITERAL("experimental-watch-progress-notify-interval")))
		return OPTION_WATCH_PROGRESS; /* its name before etcd 3.6 */
	enum option option = 0;
	while (option < OPTION_COUNT && !bytes_equal(name, bytes_of_string(option_rows[option].name)))
		option++;
	return option;
}

/* "ETCFS_LISTEN_PEER_URLS" for "listen-peer-urls". */
static void option_environment_name(enum option option, char name[OPTION_NAME_BYTES_MAX])
{
	size_t used = (size_t)snprintf(name, OPTION_NAME_BYTES_MAX, "ETCFS_%s", option_rows[option].name);
	check(used < OPTION_NAME_BYTES_MAX);
	for (size_t at = 0; at < used; at++)
		name[at] = name[at] == '-' ? '_' : (char)toupper((unsigned char)name[at]);
}

static const char *option_nearest(const char *name)
{
	const char *names[OPTION_COUNT];
	for (size_t option = 0; option < OPTION_COUNT; option++)
		names[option] = option_rows[option].name;
	char usual[OPTION_NAME_BYTES_MAX];
	snprintf(usual, sizeof usual, "%s", name);
	for (char *at = usual; *at != '\0'; at++)
		*at = *at == '_' ? '-' : (char)tolower((unsigned char)*at);
	return nearest_word(usual, names, OPTION_COUNT);
}

/* ERR_OK: it is an option of etcd that means nothing here, and is noted in the set. */
static enum err option_unknown(struct option_set *set, const char *where, const char *name, struct problem *problem)
{
	if (foreign_is_needless(name)) {
		set->ignored = set->ignored != NULL ? arena_format(&set->arena, "%s %s", set->ignored, name) : name;
		return ERR_OK;
	}
	const char *nearest = option_nearest(name), *remedy = foreign_remedy(name);
	if (remedy != NULL)
		return problem_set(problem, "%s%s is an etcd option that etcfsd does not support: %s", where, name,
		                   remedy);
	return problem_set(problem, "%s%s: unknown option; %s", where, name,
	                   nearest != NULL
	                       ? arena_format(&set->arena, "did you mean %s%s?", where[0] == '-' ? "--" : "", nearest)
	                       : "see 'etcfsd --help-all'");
}

/* ---- setting ---- */

static bool option_is_switch(enum option option)
{
	return option_rows[option].argument == NULL;
}

/* A source with a lower priority never overwrites one with a higher, whatever the order of the calls. */
static enum err option_set_value(struct option_set *set, enum option option, struct option_value value,
                                 const char *origin, struct problem *problem)
{
	bool is_on = false;
	if (option_is_switch(option) && setting_bool(value.text, &is_on) != ERR_OK)
		return problem_set(problem, "%s must be true or false, not '%s'", origin, value.text);
	if (option_is_switch(option))
		value.text = is_on ? "true" : "false";
	struct option_value *before = &set->values[option];
	if (before->source == value.source && strcmp(before->text, value.text) != 0)
		return problem_set(problem, "%s is set twice, to '%s' and to '%s'; remove one of them", origin,
		                   before->text, value.text);
	if (value.source > before->source)
		*before = value;
	else if (strcmp(before->text, value.text) != 0)
		set->overridden[option] = origin;
	return ERR_OK;
}

/* Reads a value as a person wrote it, with quotes, spaces and comments. */
static enum err option_read_text(struct option_set *set, enum option option, struct bytes written,
                                 struct option_value value, const char *origin, struct problem *problem)
{
	if (setting_read(written, &set->arena, &value.text) == ERR_OK)
		return option_set_value(set, option, value, origin, problem);
	return problem_set(
	    problem, "%s: cannot parse %s; a quoted value needs a closing quote, and only a # comment may follow it",
	    origin, arena_dup_string(&set->arena, setting_trim(written)));
}

/* ---- the command line ---- */

/* The value of a flag without '='. A switch has one only if the next word is one, because no flag is. */
static const char *option_next_word(enum option option, const char *const *argv, int *at)
{
	bool is_on;
	if (option_is_switch(option) && (argv[*at + 1] == NULL || setting_bool(argv[*at + 1], &is_on) != ERR_OK))
		return "true";
	return argv[*at + 1] != NULL ? argv[++*at] : NULL;
}

/* Reads the flag at argv[*at], with one dash or two. Moves *at past its value if that is a word of its own. */
static enum err option_read_flag(struct option_set *set, const char *const *argv, int *at, struct problem *problem)
{
	const char *word = argv[*at], *begin = word + strspn(word, "-");
	if (begin == word || begin > word + 2 || begin[0] == '\0')
		return problem_set(problem, "unexpected argument '%s': etcfsd takes only flags; see 'etcfsd --help'",
		                   word);
	struct bytes name = bytes_of(begin, strcspn(begin, "="));
	enum option option = strcmp(word, "-h") == 0 ? OPTION_HELP : option_find(name);
	if (option == OPTION_COUNT) {
		if (begin[name.size] != '=' && argv[*at + 1] != NULL && argv[*at + 1][0] != '-')
			++*at; /* its value */
		return option_unknown(set, begin == word + 1 ? "-" : "--", arena_dup_string(&set->arena, name),
		                      problem);
	}
	const char *text = begin[name.size] == '=' ? begin + name.size + 1 : option_next_word(option, argv, at);
	if (text == NULL)
		return problem_set(problem, "--%s requires a value; usage: --%s %s", option_rows[option].name,
		                   option_rows[option].name, option_rows[option].argument);
	struct option_value value = {setting_clean(bytes_of_string(text), &set->arena), text, OPTION_FROM_FLAG, 0};
	return option_set_value(set, option, value, option_flag(option), problem);
}

static bool option_only_prints(const struct option_set *set)
{
	return option_is_true(set, OPTION_HELP) || option_is_true(set, OPTION_HELP_ALL) ||
	       option_is_true(set, OPTION_VERSION);
}

enum err option_read_flags(struct option_set *set, int argc, const char *const *argv, struct problem *problem)
{
	for (int at = 1; at < argc; at++) {
		enum err err = option_read_flag(set, argv, &at, problem);
		if (err != ERR_OK || option_only_prints(set))
			return err;
	}
	return ERR_OK;
}

bool option_runs_no_daemon(enum option option)
{
	return option == OPTION_HELP || option == OPTION_HELP_ALL || option == OPTION_VERSION ||
	       option == OPTION_CHECK || option == OPTION_RELOAD || option == OPTION_SHOW_COPY ||
	       option == OPTION_SIGN_OFF;
}

bool option_is_flag_only(enum option option)
{
	return option == OPTION_SUPERVISE || option_runs_no_daemon(option);
}

/* ---- the environment ---- */

/* Options of the command line etcfs. */
static bool option_is_of_etcfs(struct bytes name)
{
	static const char *const names[] = {"ETCFS_ENDPOINT", "ETCFS_CACERT", "ETCFS_CERT", "ETCFS_KEY", "ETCFS_USER"};
	for (size_t at = 0; at < sizeof names / sizeof *names; at++)
		if (bytes_equal(name, bytes_of_string(names[at])))
			return true;
	return false;
}

/* Kubernetes sets these in every pod for a Service whose name begins with etcfs, such as etcfs or etcfs-peers. */
static bool option_is_service_link(const char *name)
{
	static const char *const patterns[] = {"*_SERVICE_HOST", "*_SERVICE_PORT", "*_SERVICE_PORT_*",
	                                       "*_PORT_[0-9]*_*P*"};
	for (size_t at = 0; at < sizeof patterns / sizeof *patterns; at++)
		if (fnmatch(patterns[at], name, 0) == 0)
			return true;
	return false;
}

static enum err option_read_variable(struct option_set *set, const char *variable, struct problem *problem)
{
	const char *equals = strchr(variable, '=');
	if (strncmp(variable, "ETCFS_", 6) != 0 || equals == NULL)
		return ERR_OK;
	struct bytes name = bytes_of(variable, (size_t)(equals - variable));
	if (option_is_of_etcfs(name))
		return ERR_OK;
	for (enum option option = 0; option < OPTION_COUNT; option++) {
		char expected[OPTION_NAME_BYTES_MAX];
		option_environment_name(option, expected);
		if (option_is_flag_only(option) || !bytes_equal(name, bytes_of_string(expected)))
			continue;
		return option_read_text(set, option, bytes_of_string(equals + 1),
		                        (struct option_value){NULL, equals + 1, OPTION_FROM_ENVIRONMENT, 0},
		                        arena_dup_string(&set->arena, name), problem);
	}
	/* ETCFS_PORT=tcp://10.0.0.1:2379 is such a link, whereas ETCFS_PORT=2379 is a mistake. */
	if (option_is_service_link(arena_dup_string(&set->arena, name)) || fnmatch("*_PORT=*p://*", variable, 0) == 0)
		return ERR_OK;
	return problem_set(problem, "unknown environment variable %s; unset it, or see 'etcfsd --help-all'",
	                   arena_dup_string(&set->arena, name));
}

static enum err option_read_environment(struct option_set *set, const char *const *environment, struct problem *problem)
{
	for (size_t at = 0; environment[at] != NULL; at++) {
		enum err err = option_read_variable(set, environment[at], problem);
		if (err != ERR_OK)
			return err;
	}
	return ERR_OK;
}

/* ---- the file: `key = value` or `key: value`, # begins a comment ---- */

/* The value as version 0.1.0 read it: it only removed white space and quotes at both ends. */
static const char *option_former(struct bytes text, struct arena *arena)
{
	while (text.size > 0 && isspace(text.data[0]))
		text = bytes_from(text, 1);
	while (text.size > 0 && isspace(text.data[text.size - 1]))
		text.size--;
	if (text.size >= 2 && (text.data[0] == '"' || text.data[0] == '\'') && text.data[text.size - 1] == text.data[0])
		text = bytes_of(text.data + 1, text.size - 2);
	return arena_dup_string(arena, text);
}

static enum err option_read_line(struct option_set *set, const char *where, const struct setting_line *line,
                                 struct problem *problem)
{
	if (memchr(line->text.data, '\0', line->text.size) != NULL)
		return problem_set(problem, "%s: this line is not valid UTF-8; save the file as UTF-8", where);
	if (!line->has_value)
		return problem_set(problem, "%s: invalid line '%.80s'; must be 'key = value' or 'key: value'", where,
		                   arena_dup_string(&set->arena, line->text));
	enum option option = option_find(line->name);
	if (option == OPTION_COUNT)
		return option_unknown(set, arena_format(&set->arena, "%s: ", where),
		                      arena_dup_string(&set->arena, line->name), problem);
	if (option == OPTION_CONFIG_FILE || option_is_flag_only(option))
		return problem_set(problem, "%s: %s cannot be set in a configuration file; pass it on the command line",
		                   where, option_rows[option].name);
	struct option_value value = {NULL, option_former(line->written, &set->arena), OPTION_FROM_FILE, line->number};
	return option_read_text(set, option, line->written, value,
	                        arena_format(&set->arena, "%s in %s", option_rows[option].name, where), problem);
}

static enum err option_read_lines(struct option_set *set, const char *path, struct bytes content,
                                  struct problem *problem)
{
	struct setting_line line = {0};
	struct problem later;
	enum err first = ERR_OK;
	/* Only the first error is reported, but --reload still needs data-dir to tell the daemon about it. */
	while (setting_next_line(&content, &line)) {
		if (first != ERR_OK && option_find(line.name) != OPTION_DATA_DIR)
			continue;
		const char *where = arena_format(&set->arena, "%s:%zu", path, line.number);
		enum err err = option_read_line(set, where, &line, first == ERR_OK ? problem : &later);
		first = first == ERR_OK ? err : first;
	}
	return first;
}

static enum err option_read_file(struct option_set *set, struct problem *problem)
{
	const char *path = option_text(set, OPTION_CONFIG_FILE);
	if (path == NULL || path[0] == '\0')
		return ERR_OK;
	struct bytes content;
	enum err err =
	    set->reads_no_file ? ERR_OK : file_read(path, OPTION_FILE_BYTES_MAX, &set->arena, &set->file_text);
	if (err != ERR_OK)
		return problem_of(err == ERR_TOO_LARGE ? ERR_INVALID : ERR_NOT_FOUND, problem,
		                  "%s: cannot read %s: %s%s", option_origin(set, OPTION_CONFIG_FILE), path,
		                  err_text(err), err == ERR_NOT_FOUND ? "; run 'etcfs setup' to create it" : "");
	set->has_file_text = true;
	if (setting_decode(set->file_text, &set->arena, &content) != ERR_OK)
		return problem_set(problem, "%s: this file contains invalid UTF-16; save it as UTF-8", path);
	return option_read_lines(set, path, content, problem);
}

enum err option_set_read(struct option_set *set, int argc, const char *const *argv, const char *const *environment,
                         struct problem *ret_problem)
{
	enum err err = option_read_flags(set, argc, argv, ret_problem);
	if (err != ERR_OK || option_only_prints(set))
		return err;
	err = option_read_environment(set, environment, ret_problem);
	return err == ERR_OK ? option_read_file(set, ret_problem) : err;
}

/* ---- reading the options ---- */

const char *option_text(const struct option_set *set, enum option option)
{
	return set->values[option].text;
}

const char *option_former_text(const struct option_set *set, enum option option)
{
	const struct option_value *value = &set->values[option];
	return value->former != NULL && strcmp(value->former, value->text) != 0 ? value->former : NULL;
}

bool option_is_given(const struct option_set *set, enum option option)
{
	return set->values[option].source != OPTION_FROM_DEFAULT;
}

bool option_is_true(const struct option_set *set, enum option option)
{
	const char *text = set->values[option].text;
	return text != NULL && strcmp(text, "true") == 0;
}

const char *option_flag(enum option option)
{
	return option_rows[option].flag;
}

const char *option_origin(struct option_set *set, enum option option)
{
	char name[OPTION_NAME_BYTES_MAX];
	switch (set->values[option].source) {
	case OPTION_FROM_ENVIRONMENT:
		option_environment_name(option, name);
		return arena_format(&set->arena, "%s", name);
	case OPTION_FROM_FILE:
		return arena_format(&set->arena, "%s in %s:%zu", option_rows[option].name,
		                    option_text(set, OPTION_CONFIG_FILE), set->values[option].line);
	case OPTION_FROM_DEFAULT:
	case OPTION_FROM_FLAG:
		return option_rows[option].flag;
	}
	check(false);
	return NULL;
}
