/* SPDX-License-Identifier: Apache-2.0 */
/* The properties are described in org.freedesktop.systemd1(5). */
#include "client/reload/unit.h"

#include <fnmatch.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"

#define UNIT_PROPERTIES                                                                                                \
	"LoadState,ActiveState,SubState,Result,ExecMainStatus,ReloadResult,Job,CanReload,Type,RemainAfterExit,"        \
	"TriggeredBy,NRestarts,StateChangeTimestampMonotonic,InactiveExitTimestampMonotonic,"                          \
	"InactiveEnterTimestampMonotonic,ControlGroup,MainPID,PropagatesReloadTo,ConsistsOf,Requires,Requisite,"       \
	"BindsTo"

enum { UNIT_US_PER_MS = 1000, UNIT_TERMINATED_STATUS = 128 + SIGTERM };

static const struct {
	const char *name;
	enum unit_state state;
} unit_states[] = {
    {"active", UNIT_RUNNING},      {"reloading", UNIT_RELOADING},   {"refreshing", UNIT_RELOADING},
    {"activating", UNIT_STARTING}, {"deactivating", UNIT_STOPPING}, {"maintenance", UNIT_STOPPING},
    {"inactive", UNIT_INACTIVE},   {"failed", UNIT_FAILED},
};

struct shown {
	const char *lines; /* Each of them follows a newline. */
	struct arena *arena;
};

/* "": the unit's type does not have this property. */
static char *shown_text(struct shown shown, const char *property)
{
	const char *start = arena_format(shown.arena, "\n%s=", property), *line = strstr(shown.lines, start);
	const char *value = line != NULL ? line + strlen(start) : "";
	return arena_dup_string(shown.arena, bytes_of(value, strcspn(value, "\n")));
}

static bool shown_is(struct shown shown, const char *property, const char *value)
{
	return strcmp(shown_text(shown, property), value) == 0;
}

static uint64_t shown_number(struct shown shown, const char *property)
{
	return strtoull(shown_text(shown, property), NULL, 10);
}

/* systemctl puts a name that contains a backslash in double quotes, and doubles the backslash. */
static const char *shown_unquote(char *name)
{
	if (name[0] != '"')
		return name;
	char *end = name;
	for (const char *at = name + 1; *at != '\0' && *at != '"'; at++) {
		at += at[0] == '\\' && at[1] != '\0';
		*end++ = *at;
	}
	*end = '\0';
	return name;
}

static void shown_add_names(struct shown shown, const char *property, struct unit_names *names)
{
	char *rest = shown_text(shown, property);
	for (char *name; (name = strsep(&rest, " ")) != NULL && name[0] != '\0';) {
		names->all = arena_more(shown.arena, names->all, names->count, sizeof *names->all);
		names->all[names->count++] = shown_unquote(name);
	}
}

/* Since systemd 254, "auto-restart" is followed by "auto-restart-queued". */
static enum unit_state shown_state(struct shown shown)
{
	if (strstr(shown_text(shown, "SubState"), "auto-restart") != NULL)
		return UNIT_AWAITS_RESTART;
	for (size_t at = 0; at < sizeof unit_states / sizeof *unit_states; at++)
		if (shown_is(shown, "ActiveState", unit_states[at].name))
			return unit_states[at].state;
	return UNIT_UNKNOWN;
}

static enum unit_result shown_result(struct shown shown)
{
	if (shown_is(shown, "Result", "success") || shown_is(shown, "Result", ""))
		return UNIT_SUCCESS;
	if (shown_is(shown, "Result", "exec-condition"))
		return UNIT_SKIPPED;
	bool has_exited = shown_is(shown, "Result", "exit-code");
	return has_exited && shown_number(shown, "ExecMainStatus") == UNIT_TERMINATED_STATUS ? UNIT_TERMINATED
	                                                                                     : UNIT_CRASHED;
}

struct unit unit_parse(const char *name, const char *text, uint64_t now_us, struct arena *arena)
{
	const struct shown shown = {arena_format(arena, "\n%s", text), arena};
	const char *triggers = shown_text(shown, "TriggeredBy");
	struct unit unit = {
	    .name = name,
	    .state = shown_state(shown),
	    .result = shown_result(shown),
	    .exists = shown_is(shown, "LoadState", "loaded") || shown_is(shown, "LoadState", "masked"),
	    .has_job = shown_number(shown, "Job") != 0,
	    .can_reload = shown_is(shown, "CanReload", "yes"),
	    .has_refused_reload = !shown_is(shown, "ReloadResult", "success") && !shown_is(shown, "ReloadResult", ""),
	    .is_oneshot = shown_is(shown, "Type", "oneshot"),
	    .remains_after_exit = shown_is(shown, "RemainAfterExit", "yes"),
	    .has_trigger = triggers[0] != '\0',
	    .has_socket_or_timer = strstr(triggers, ".socket") != NULL || strstr(triggers, ".timer") != NULL,
	    .restarts = (unsigned)shown_number(shown, "NRestarts"),
	    .changed_us = shown_number(shown, "StateChangeTimestampMonotonic"),
	    .started_us = shown_number(shown, "InactiveExitTimestampMonotonic"),
	    .stopped_us = shown_number(shown, "InactiveEnterTimestampMonotonic"),
	    .cgroup = shown_text(shown, "ControlGroup"),
	    .main_pid = (uint32_t)shown_number(shown, "MainPID"),
	    .has_ssh_socket = unit_list_has(arena_format(arena, " %s ", triggers), "ssh.socket")};
	unit.is_wrapper = (unit.is_oneshot && unit.remains_after_exit) || shown_is(shown, "SubState", "exited") ||
	                  fnmatch("*.target", name, 0) == 0;
	if (unit.changed_us != 0 && unit.changed_us < now_us)
		unit.state_age_ms = (now_us - unit.changed_us) / UNIT_US_PER_MS;
	shown_add_names(shown, "PropagatesReloadTo", &unit.parts);
	if (unit.is_wrapper)
		shown_add_names(shown, "ConsistsOf", &unit.parts);
	shown_add_names(shown, "Requires", &unit.needs);
	shown_add_names(shown, "Requisite", &unit.needs);
	shown_add_names(shown, "BindsTo", &unit.needs);
	return unit;
}

static bool unit_has_failed_need(const struct unit *unit, unsigned seconds, struct arena *arena)
{
	static const char *const command[] = {"systemctl", "is-failed", "--quiet", "--"};
	const size_t count = sizeof command / sizeof *command;
	const char **words = arena_zero(arena, count + unit->needs.count + 1, sizeof *words);
	memcpy(words, command, sizeof command);
	memcpy(words + count, unit->needs.all, unit->needs.count * sizeof *words);
	return shell_run(&(struct shell_job){.words = words, .seconds = seconds}, arena).failure == NULL;
}

struct shell_result unit_read(const char *name, unsigned seconds, struct arena *arena, struct unit *ret_unit)
{
	const struct shell_job job = {
	    .words = SYSTEMCTL("show", "-p", (UNIT_PROPERTIES), "--", name), .seconds = seconds, .has_answer = true};
	const struct shell_result result = shell_run(&job, arena);
	const char *shown = result.failure == NULL && result.answer != NULL ? result.answer : "";
	*ret_unit = unit_parse(name, shown, clock_systemd_us(), arena);
	ret_unit->is_unanswered = result.timed_out;
	if (ret_unit->state == UNIT_INACTIVE && ret_unit->needs.count != 0)
		ret_unit->lacks_dependency = unit_has_failed_need(ret_unit, seconds, arena);
	return result;
}

struct unit unit_peek(const char *name, struct arena *arena)
{
	struct unit unit;
	unit_read(name, UNIT_QUICK_SECONDS, arena, &unit);
	return unit;
}

/* A socket or a timer can be a part too, but it reads no files of the service. */
static bool unit_is_new_part(const struct unit *top, const struct units *parts, const char *name)
{
	bool is_new = strcmp(name, top->name) != 0;
	for (size_t at = 0; at < parts->count; at++)
		is_new &= strcmp(name, parts->all[at].name) != 0;
	return is_new && (fnmatch("*.service", name, 0) == 0 || fnmatch("*.target", name, 0) == 0);
}

static void unit_add_parts(const struct unit *top, struct unit_names names, struct units *parts, struct arena *arena)
{
	for (size_t at = 0; at < names.count; at++) {
		if (!unit_is_new_part(top, parts, names.all[at]))
			continue;
		const struct unit part = unit_peek(names.all[at], arena);
		if (!part.exists && part.state == UNIT_INACTIVE)
			continue;
		parts->all = arena_more(arena, parts->all, parts->count, sizeof *parts->all);
		parts->all[parts->count++] = part;
	}
}

struct units unit_peek_parts(const struct unit *unit, struct arena *arena)
{
	struct units parts = {0};
	unit_add_parts(unit, unit->parts, &parts, arena);
	for (size_t at = 0; at < parts.count; at++)
		unit_add_parts(unit, parts.all[at].parts, &parts, arena);
	return parts;
}

bool unit_list_has(const char *list, const char *name)
{
	AUTO_ARENA struct arena arena = {0};
	return list != NULL && strstr(list, arena_format(&arena, " %s ", name)) != NULL;
}

void unit_list_add(const char **list, const char *name, struct arena *arena)
{
	if (!unit_list_has(*list, name))
		*list = arena_format(arena, "%s %s ", *list ?: "", name);
}

void unit_list_merge(const char **list, const char *other, struct arena *arena)
{
	char *rest = arena_format(arena, "%s", other ?: "");
	for (const char *name; (name = strsep(&rest, " ")) != NULL;)
		if (name[0] != '\0')
			unit_list_add(list, name, arena);
}
