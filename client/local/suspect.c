/* SPDX-License-Identifier: Apache-2.0 */
#include "client/local/suspect.h"

#include <fnmatch.h>
#include <string.h>
#include <unistd.h>

#include "client/local/except.h"
#include "client/local/parts.h"
#include "client/local/unit_name.h"

struct suspicion {
	const char *reason; /* NULL: the value looks right */
	bool is_certain;
};

static bool suspect_matches(const char *form, const char *value)
{
	return fnmatch(form, value, FNM_EXTMATCH) == 0;
}

/* A flag without a value takes the next flag as its value, as in "--test --except=*.key". */
static bool suspect_is_flag(const char *value)
{
	return suspect_matches("--@(as|except|check|reload|test|test-timeout|stopped-if|staged|groups|on-conflict|"
	                       "receive-only|allow-system-file|users|yes|dry-run|json)?(=*)",
	                       value);
}

/* The names of users and groups have neither spaces nor quotes. */
static struct suspicion suspect_names(const char *value, struct arena *arena)
{
	for (const char **name = setting_list(value, arena).words; *name != NULL; name++)
		if (strpbrk(*name, " ;|\"'") != NULL)
			return (struct suspicion){
			    "no account has such a name; separate names with commas, without quotes", true};
	return (struct suspicion){0};
}

/* A single name can contain commas and spaces, but hardly begins with "*." twice. */
static struct suspicion suspect_pattern(const struct synced *synced, const char *pattern, struct arena *arena)
{
	const char *bare, *advice = "";
	size_t suffixes = 0;
	if (synced_is_users(synced)) /* the list also has the pattern without its quotes and its comment */
		return setting_read(bytes_of_string(pattern), arena, &bare) == ERR_OK && strcmp(bare, pattern) != 0
		           ? (struct suspicion){0}
		           : suspect_names(pattern, arena);
	const struct setting_list parts = except_split(pattern, synced->path, arena);
	for (size_t at = 0; at < parts.count; at++)
		suffixes += strncmp(parts.words[at], "*.", 2) == 0;
	if (parts.count == 0)
		return (struct suspicion){0};
	if (parts.count > 1)
		advice = arena_format(arena, " and %s%s", synced_quote(parts.words[1], arena),
		                      parts.count > 2 ? ", and so on" : "");
	return (struct suspicion){
	    arena_format(
	        arena,
	        "it looks like a list, but is matched as one pattern; use a separate 'except' for each pattern "
	        "(%s%s), or put a backslash before each comma, space or quote that is part of a name",
	        synced_quote(parts.words[0], arena), advice),
	    suffixes > 1 || suspect_matches("\\[[\"']*[\"']]", pattern)};
}

/* A program can have a space in its path, and a variable can expand to anything. */
static struct suspicion suspect_command(const char *command, struct arena *arena)
{
	const char *bare;
	if (memmem(command, strcspn(command, " \"'#"), "\u00a0", strlen("\u00a0")) != NULL)
		return (struct suspicion){
		    "it has a no-break space, which the shell takes as part of the program's name; "
		    "type an ordinary space instead",
		    true};
	if (strchr("\"'", command[0]) == NULL || setting_read(bytes_of_string(command), arena, &bare) != ERR_OK ||
	    strpbrk(bare, "$`") != NULL || strchr(bare, ' ') == NULL || (bare[0] == '/' && strstr(bare, " -") == NULL))
		return (struct suspicion){0};
	return (struct suspicion){
	    "the shell takes everything between the quotes as the name of a program; remove the quotes", true};
}

/* Quotes or a comment turn the name of a unit into a shell command. That may be intended, as in
 * "newaliases # rebuild", so it only causes a warning, unless a suffix such as ".service" shows that a unit was
 * meant. */
static struct suspicion suspect_reload(const char *reload, struct arena *arena)
{
	const char *bare;
	if (reload_is_unit(reload) || setting_read(bytes_of_string(reload), arena, &bare) != ERR_OK ||
	    bare[0] == '\0' || !reload_is_unit(bare))
		return suspect_command(reload, arena);
	return (struct suspicion){
	    arena_format(arena,
	                 "with quotes or a comment, it runs the program %s instead of reloading that unit; write only "
	                 "the name of the unit, or the full path of the program",
	                 bare),
	    suspect_matches("*@(.service|.socket|.target|.timer|@*)", bare)};
}

/* The name of a directory can end with a space or a comma, but then that directory exists. */
static const char *suspect_path(const char *path)
{
	return suspect_matches("*[ ,;]/*", path) && access(path, F_OK) != 0
	           ? "it looks like several paths, but is used as one; add each path separately"
	           : NULL;
}

static struct suspicion suspect_option(const struct synced *synced, struct synced_option option, struct arena *arena)
{
	if (option.value == NULL)
		return (struct suspicion){0};
	if (suspect_is_flag(option.value))
		return (struct suspicion){
		    arena_format(arena, "that is another option; give --%s a value of its own", option.name), true};
	if (strcmp(option.name, "except") == 0)
		return suspect_pattern(synced, option.value, arena);
	if (strcmp(option.name, "reload") == 0)
		return suspect_reload(option.value, arena);
	if (suspect_matches("@(check|test|stopped-if)", option.name))
		return suspect_command(option.value, arena);
	return strcmp(option.name, "groups") == 0 ? suspect_names(option.value, arena) : (struct suspicion){0};
}

struct setting_list suspect_warnings(const struct synced *synced, struct arena *arena)
{
	const struct synced_options options = synced_options(synced, arena);
	struct setting_list warnings = {.words = arena_zero(arena, options.count + 2, sizeof *warnings.words)};
	if (suspect_path(synced->path) != NULL)
		warnings.words[warnings.count++] = suspect_path(synced->path);
	for (size_t at = 0; at < options.count; at++) {
		const char *reason = suspect_option(synced, options.all[at], arena).reason;
		if (reason != NULL)
			warnings.words[warnings.count++] =
			    arena_format(arena, "%s: %s", synced_flag(synced, options.all[at], arena), reason);
	}
	return warnings;
}

enum err suspect_check(const struct synced *synced, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	const struct synced old = parts_read_path(synced->path, &arena);
	const struct synced_options options = synced_options(synced, &arena), stored = synced_options(&old, &arena);
	if (old.mistake != NULL && suspect_path(synced->path) != NULL)
		return problem_set(ret_problem, "%s", suspect_path(synced->path));
	for (size_t at = 0; at < options.count; at++) {
		const struct suspicion suspicion = suspect_option(synced, options.all[at], &arena);
		if (suspicion.is_certain && !synced_has_option(&stored, options.all[at]))
			return problem_set(ret_problem, "%s: %s", synced_flag(synced, options.all[at], &arena),
			                   suspicion.reason);
	}
	return ERR_OK;
}
