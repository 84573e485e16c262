/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Values that are valid, but probably mistakes. Earlier versions accepted them, so a start only warns about them.
 * --check, and so a reload, refuses those that the node does not run with already. To tell them apart, each start lists
 * its doubtful values in the data directory (doubts.proto).
 *
 * Apart from a duration without a unit, a value that can do what was meant is never refused. Neither is one that an
 * earlier release accepted without listing it, because the reload that upgrades the node would take it for a new one.
 */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/quantity.h"
#include "base/setting.h"
#include "mountd/config/config.h"
#include "mountd/config/doubts.pb-c.h"
#include "mountd/config/option_table.h"

#define DOUBTS_FILE "doubtful.options"
enum { DOUBTS_FILE_BYTES_MAX = 256 << 10, DOUBTS_FILE_MODE = 0600 };
enum { DOUBTS_HISTORY_MONTHS_MAX = 120, DOUBTS_BACKUP_MONTHS_MAX = 3 }; /* larger numbers are hardly months */

/* A number without a unit means milliseconds or bytes, as in etcd. Below `least`, a larger unit was meant. */
static const struct doubts_row {
	enum option option;
	uint64_t least;
	const char *name, *unit, *meant;
} doubts_rows[] = {
    {OPTION_HEARTBEAT_INTERVAL, 10, "milliseconds", "ms", "s"},
    {OPTION_ELECTION_TIMEOUT, 50, "milliseconds", "ms", "s"},
    {OPTION_MAX_FILE_SIZE, 100, "bytes", "B", "MiB"},
    {OPTION_REQUEST_BYTES, 100, "bytes", "B", "MiB"},
    {OPTION_QUOTA, 10000, "bytes", "B", "GiB"},
};
static const struct doubts_row doubts_history_bytes = {OPTION_HISTORY_BYTES, 10000, "bytes", "B", "MiB"};

static const char *doubts_of_number(struct option_set *set, const struct doubts_row *row)
{
	const char *text = option_text(set, row->option);
	uint64_t number;
	if (quantity_count(text, &number) != ERR_OK || number == 0 || number >= row->least)
		return NULL;
	return arena_format(&set->arena,
	                    "%s: %s without a unit means %s, which is probably a mistake; use %s%s instead, or %s%s if "
	                    "you really mean that",
	                    option_origin(set, row->option), text, row->name, text, row->meant, text, row->unit);
}

/* Only the durations that etcd also has may be a number of milliseconds. */
static bool doubts_lacks_unit(const struct option_set *set, enum option option)
{
	return (option == OPTION_READ_TIMEOUT || option == OPTION_WRITE_TIMEOUT || option == OPTION_TAKEOVER_TIMEOUT ||
	        option == OPTION_LOCK_TTL) &&
	       quantity_lacks_unit(option_text(set, option));
}

static const char *doubts_of_duration(struct option_set *set, enum option option)
{
	const char *text = option_text(set, option);
	return arena_format(&set->arena, "%s: %s needs a unit; use %ss for seconds, or %sms for milliseconds",
	                    option_origin(set, option), text, text, text);
}

static bool doubts_takes_path(enum option option)
{
	const char *kind = option_rows[option].argument;
	return kind != NULL && (strcmp(kind, "DIR") == 0 || strncmp(kind, "FILE", 4) == 0);
}

/* Only a shell expands ~ and $HOME. */
static const char *doubts_of_path(struct option_set *set, enum option option)
{
	const char *text = option_text(set, option);
	if (text == NULL || !doubts_takes_path(option) || (text[0] != '~' && text[0] != '$') || access(text, F_OK) == 0)
		return NULL;
	return arena_format(&set->arena, "%s: the %c in %s is not expanded; use the full path",
	                    option_origin(set, option), text[0], text);
}

/* For options that usually have days or months, "6m" may have been meant as six months. */
static const char *doubts_of_minutes(struct option_set *set, enum option option)
{
	const char *text = option_text(set, option);
	size_t size = text != NULL ? strlen(text) : 0;
	uint64_t number;
	if (size == 0 || text[size - 1] != 'm' ||
	    quantity_count(arena_dup_string(&set->arena, bytes_of(text, size - 1)), &number) != ERR_OK || number == 0 ||
	    number > (option == OPTION_HISTORY ? DOUBTS_HISTORY_MONTHS_MAX : DOUBTS_BACKUP_MONTHS_MAX))
		return NULL;
	return arena_format(&set->arena,
	                    "%s: %s means minutes; write %" PRIu64 "mo for months, or %" PRIu64
	                    "min if you really mean minutes",
	                    option_origin(set, option), text, number, number);
}

/* `copy-to = off` looks like a switch, but names a directory below the working directory. */
static const char *doubts_of_switch(struct option_set *set, enum option option)
{
	static const char *const words[] = {"off",      "no", "false", "none", "null",   "disable",
	                                    "disabled", "on", "yes",   "true", "enable", "enabled"};
	const char *text = option_text(set, option);
	for (size_t at = 0; text != NULL && at < sizeof words / sizeof *words; at++)
		if (strcasecmp(text, words[at]) == 0)
			return arena_format(&set->arena,
			                    "%s: '%s' is taken as the path ./%s, not as a switch; %s to turn it off, "
			                    "or use a full path",
			                    option_origin(set, option), text, text,
			                    option == OPTION_COPY_TO ? "leave the value empty" : "remove the setting");
	return NULL;
}

/* The doubts that only cause a warning. NULL: there is none. */
static const char *doubts_tolerated(struct option_set *set, enum option option)
{
	if (doubts_takes_path(option))
		return doubts_of_switch(set, option);
	if (option == OPTION_HISTORY || option == OPTION_BACKUP_EVERY)
		return doubts_of_minutes(set, option);
	return option == OPTION_HISTORY_BYTES ? doubts_of_number(set, &doubts_history_bytes) : NULL;
}

/* The doubts for which a new value is refused. NULL: there is none. */
static const char *doubts_of(struct option_set *set, enum option option)
{
	for (size_t at = 0; at < sizeof doubts_rows / sizeof *doubts_rows; at++)
		if (doubts_rows[at].option == option)
			return doubts_of_number(set, &doubts_rows[at]);
	return doubts_lacks_unit(set, option) ? doubts_of_duration(set, option) : doubts_of_path(set, option);
}

static const char *doubts_path(struct option_set *set, const struct config *config)
{
	return arena_format(&set->arena, "%s/" DOUBTS_FILE, config->data_directory);
}

static bool doubts_read(struct option_set *set, const struct config *config, struct bytes *ret_packed)
{
	return file_read(doubts_path(set, config), DOUBTS_FILE_BYTES_MAX, &set->arena, ret_packed) == ERR_OK;
}

/* Versions up to 0.3.0 wrote no list, so a node without a readable list may be running with any value. */
static bool doubts_is_new(struct option_set *set, const struct config *config, enum option option)
{
	struct bytes packed, value = bytes_of_string(option_text(set, option));
	Config__Doubts *list =
	    doubts_read(set, config, &packed) ? config__doubts__unpack(NULL, packed.size, packed.data) : NULL;
	if (list == NULL)
		return !config_holds_node(config->data_directory);
	bool is_listed = !list->has_all_durations && doubts_lacks_unit(set, option);
	for (size_t at = 0; at < list->n_doubts && !is_listed; at++) {
		const Config__Doubt *doubt = list->doubts[at];
		is_listed = strcmp(doubt->option, option_rows[option].name) == 0 &&
		            bytes_equal(bytes_of(doubt->value.data, doubt->value.len), value);
	}
	config__doubts__free_unpacked(list, NULL);
	return !is_listed;
}

enum err config_find_doubts(struct option_set *set, struct config *config, struct problem *ret_problem)
{
	enum err err = ERR_OK;
	for (enum option option = 0; option < OPTION_COUNT; option++) {
		const char *refusal = doubts_of(set, option), *doubt = refusal ?: doubts_tolerated(set, option);
		if (doubt == NULL)
			continue;
		log_warn("option_doubtful", "reason=\"%s\"", doubt);
		config_add_warning(config, doubt, &set->arena);
		if (refusal != NULL && doubts_is_new(set, config, option))
			err = problem_set(ret_problem, "%s", doubt);
	}
	return err;
}

/* A configuration file may have been written for an earlier release, and so may the flags of an existing node. */
enum err config_check_units(struct option_set *set, const struct config *config, struct problem *ret_problem)
{
	for (enum option option = 0; option < OPTION_COUNT; option++)
		if (doubts_lacks_unit(set, option) && set->values[option].source != OPTION_FROM_FILE &&
		    !config_holds_node(config->data_directory))
			return problem_set(ret_problem, "%s", doubts_of_duration(set, option));
	return ERR_OK;
}

static struct bytes doubts_pack(struct option_set *set)
{
	Config__Doubt doubts[OPTION_COUNT], *pointers[OPTION_COUNT];
	Config__Doubts list = CONFIG__DOUBTS__INIT;
	list.doubts = pointers;
	list.has_all_durations = true;
	for (enum option option = 0; option < OPTION_COUNT; option++) {
		if (doubts_of(set, option) == NULL)
			continue;
		const char *text = option_text(set, option);
		Config__Doubt *doubt = &doubts[list.n_doubts];
		config__doubt__init(doubt);
		doubt->option = (char *)option_rows[option].name;
		doubt->value = (ProtobufCBinaryData){.len = strlen(text), .data = (uint8_t *)text};
		pointers[list.n_doubts++] = doubt;
	}
	uint8_t *packed = arena_take(&set->arena, config__doubts__get_packed_size(&list));
	return bytes_of(packed, config__doubts__pack(&list, packed));
}

void config_record_doubts(struct option_set *set, const struct config *config)
{
	struct bytes before, packed = doubts_pack(set);
	if (doubts_read(set, config, &before) && bytes_equal(before, packed))
		return;
	enum err err = file_replace(doubts_path(set, config), packed, DOUBTS_FILE_MODE);
	(void)err; /* logged; the node serves without it */
}

void config_find_overridden(struct option_set *set)
{
	for (enum option option = 0; option < OPTION_COUNT; option++)
		if (set->overridden[option] != NULL)
			log_warn("option_overridden", "option=\"%s\" by=%s remedy=\"keep one of them\"",
			         set->overridden[option], option_origin(set, option));
}
