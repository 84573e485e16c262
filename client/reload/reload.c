/* SPDX-License-Identifier: Apache-2.0 */
#include "client/reload/reload.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "base/cgroup.h"
#include "base/clock.h"

enum { RELOAD_IDLE_SECONDS = 1, RELOAD_TICK_US = 4000 /* by which the timestamp of a file can be early */ };

#define RELOAD_EXITED " exited after its reload" /* as in reload_unit.sh */

static const char reload_unit_script[] =
#include "client/reload/reload_unit.inc"
    ;

bool reload_is_unit(const char *reload)
{
	return reload[strspn(reload, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789:_.@-\\")] == '\0';
}

/* The values of --reload that name one unit. People also spell the command out, and that needs the same care. */
static const struct reload_form {
	const char *prefix, *verb;
	const char *standby_verb; /* for a verb that would start a stopped unit, one that does not; otherwise NULL */
	bool restarts_failed;
} reload_forms[] = {
    {"", "try-reload-or-restart --", NULL, true},
    {"systemctl restart ", "restart --", "try-restart --", true},
    {"systemctl reload-or-restart ", "reload-or-restart --", "try-reload-or-restart --", true},
    {"systemctl reload ", "reload", NULL, false},
    {"systemctl try-restart ", "try-restart", NULL, false},
    {"systemctl try-reload-or-restart ", "try-reload-or-restart", NULL, false},
};

struct reload_unit {
	const char *name; /* NULL: the value is another command */
	const struct reload_form *form;
	bool is_standby, has_exited, never_restarts;
	bool only_revives;
};

static struct reload_unit reload_parse(const char *reload)
{
	for (size_t at = 0; at < sizeof reload_forms / sizeof *reload_forms; at++) {
		size_t size = strlen(reload_forms[at].prefix);
		if (strncmp(reload, reload_forms[at].prefix, size) == 0 && reload_is_unit(reload + size))
			return (struct reload_unit){.name = reload + size, .form = &reload_forms[at]};
	}
	return (struct reload_unit){0};
}

static const char *reload_script_of_unit(struct reload_unit unit, struct arena *arena)
{
	const struct reload_form *form = unit.form;
	return arena_format(
	    arena, "verb='%s' unit='%s' idle=%d may_start=%s has_exited=%s never_restarts=%s only_revives=%s\n%s",
	    unit.is_standby && form->standby_verb != NULL ? form->standby_verb : form->verb, unit.name,
	    RELOAD_IDLE_SECONDS, form->restarts_failed && !unit.is_standby ? "yes" : "", unit.has_exited ? "yes" : "",
	    unit.never_restarts ? "yes" : "", unit.only_revives ? "yes" : "", reload_unit_script);
}

const char *reload_script(const char *reload, struct arena *arena)
{
	const struct reload_unit unit = reload_parse(reload);
	return unit.name != NULL ? reload_script_of_unit(unit, arena) : reload;
}

static const struct reload_form reload_leave = {.verb = "", .restarts_failed = true};

static bool reload_reports_exit(const struct shell_result *result, const char *unit, struct arena *arena)
{
	const char *report = arena_format(arena, "%s" RELOAD_EXITED ": see journalctl -u %s", unit, unit);
	return result->output != NULL && strstr(result->output, report) != NULL;
}

struct shell_result reload_run_service(const struct local_service *service, struct service_reload *reload,
                                       struct arena *arena)
{
	static const struct reload_form restart = {.verb = "try-restart --", .restarts_failed = true};
	struct reload_unit unit = reload_parse(arena_format(arena, "%s.service", service->name));
	unit.never_restarts = !service->restarts;
	unit.has_exited = reload->has_exited;
	if ((service->restarts || reload->may_be_fresh) && services_started_with(service->name, reload->digest))
		unit.form = &reload_leave;
	else if (service->restarts)
		unit.form = &restart;
	if (unit.form != &reload_leave) /* The record must not stand for the files that the service reads next. */
		services_forget_start(service->name);
	const struct shell_job job = {
	    .name = arena_format(arena, "the %s of %s", service->restarts ? "restart" : "reload", service->name),
	    .command = reload_script_of_unit(unit, arena)};
	const struct shell_result result = shell_run(&job, arena);
	reload->has_exited =
	    result.failure != NULL && (reload->has_exited || reload_reports_exit(&result, unit.name, arena));
	return result;
}

bool reload_revive(const char *reload, struct arena *arena)
{
	struct reload_unit unit = reload_parse(reload);
	if (unit.name == NULL || !unit.form->restarts_failed)
		return false;
	unit.form = &reload_leave;
	unit.only_revives = true;
	return shell_run(&(struct shell_job){.command = reload_script_of_unit(unit, arena)}, arena).failure == NULL;
}

static const char reload_loop_script[] =
    "show() { timeout 2 systemctl show -P \"$1\" -- \"$unit\" 2>/dev/null; }\n"
    "[ \"$(show SubState)\" = auto-restart ] && [ \"$(show Result)\" != success ] || exit 0\n"
    "printf '%s keeps failing: see journalctl -u %s' \"$unit\" \"$unit\"; exit 1";

const char *reload_find_loop(const char *reload, struct arena *arena)
{
	const struct reload_unit unit = reload_parse(reload);
	if (unit.name == NULL)
		return NULL;
	const char *script = arena_format(arena, "unit='%s'\n%s", unit.name, reload_loop_script);
	const struct shell_result result = shell_run(&(struct shell_job){.command = script}, arena);
	return result.output != NULL && strstr(result.output, " keeps failing") != NULL ? result.output : NULL;
}

/* A unit that has crashed is `failed`, or has a Result. But a unit is also inactive while it waits for its turn or for
 * a trigger, after a single run, and after one of its dependencies has failed. */
static const char reload_stopped_script[] =
    "show() { timeout 2 systemctl show -P \"$1\" -- \"$unit\"; }\n"
    "[ \"$(show ActiveState)\" = inactive ] && [ \"$(show Result)\" = success ] || exit\n"
    "case $(show LoadState) in loaded | masked) ;; *) exit 1 ;; esac\n"
    "[ -z \"$(show Job)$(show TriggeredBy)\" ] || exit\n"
    "[ \"$(show Type) $(show RemainAfterExit)\" != 'oneshot no' ] || exit\n"
    "needs=$(show Requires; show Requisite; show BindsTo)\n"
    "[ -z \"$needs\" ] || ! timeout 2 systemctl is-failed --quiet -- $needs";

/* The unit that this value reloads without starting it. NULL: it is another command, or it would start the unit. */
static const char *reload_find_unit(const char *reload)
{
	const struct reload_unit unit = reload_parse(reload);
	return unit.name != NULL && unit.form->standby_verb == NULL ? unit.name : NULL;
}

static bool reload_unit_is_stopped(const char *unit, struct arena *arena)
{
	const struct shell_job job = {.command = arena_format(arena, "unit='%s'\n%s", unit, reload_stopped_script)};
	return shell_run(&job, arena).failure == NULL;
}

/* The command can run in every round, so it has a short time limit. Otherwise it could delay a revocation. */
static bool reload_condition_holds(const char *command, struct arena *arena)
{
	const char *script = arena_format(arena, "timeout -s KILL 2 sh -c %s", synced_quote(command, arena));
	return shell_run(&(struct shell_job){.command = script}, arena).failure == NULL;
}

bool reload_is_stopped(const struct synced *synced)
{
	AUTO_ARENA struct arena arena = {0};
	if (synced->stopped_if != NULL)
		return reload_condition_holds(synced->stopped_if, &arena);
	bool has_unit = false;
	for (size_t at = 0; at < synced->reloads.count; at++) {
		const char *unit = reload_find_unit(synced->reloads.words[at]);
		if (unit != NULL && !reload_unit_is_stopped(unit, &arena))
			return false;
		has_unit |= unit != NULL;
	}
	return has_unit;
}

bool reload_revive_all(const struct synced *synced)
{
	AUTO_ARENA struct arena arena = {0};
	bool has_revived = false;
	if (synced->stopped_if != NULL && reload_condition_holds(synced->stopped_if, &arena))
		return false;
	for (size_t at = 0; at < synced->reloads.count; at++)
		has_revived |= reload_revive(synced->reloads.words[at], &arena);
	return has_revived;
}

bool reload_has_stopped_since(const struct synced *synced, int64_t changed_ns)
{
	AUTO_ARENA struct arena arena = {0};
	int64_t since_us = ((int64_t)clock_steady_ns() - (clock_wall_ns() - changed_ns)) / 1000 + RELOAD_TICK_US;
	for (size_t at = 0; at < synced->reloads.count; at++) {
		const char *unit = reload_parse(synced->reloads.words[at]).name;
		if (unit == NULL)
			continue;
		const char *script = arena_format(
		    &arena,
		    "! [ \"$(timeout 2 systemctl show -P InactiveEnterTimestampMonotonic -- '%s')\" -gt %" PRId64 " ]",
		    unit, MAX(since_us, 0));
		if (shell_run(&(struct shell_job){.command = script}, &arena).failure != NULL)
			return true;
	}
	return false;
}

bool reload_keeps_running(const struct synced *synced)
{
	AUTO_ARENA struct arena arena = {0};
	for (size_t at = 0; at < synced->reloads.count; at++) {
		const struct reload_unit unit = reload_parse(synced->reloads.words[at]);
		if (unit.name != NULL && strstr(unit.form->verb, "reload") != NULL &&
		    reload_condition_holds(
		        arena_format(&arena, "[ \"$(systemctl show -P CanReload -- '%s')\" = yes ]", unit.name),
		        &arena))
			return true;
	}
	return false;
}

bool reload_has_process(const char *reload, const uint32_t *pids, size_t count)
{
	AUTO_ARENA struct arena arena = {0};
	const char *unit = reload_parse(reload).name, *cgroups = "";
	if (unit == NULL || count == 0)
		return false;
	for (size_t at = 0; at < count; at++)
		cgroups = arena_format(
		    &arena, "%s %s", cgroups,
		    synced_quote(arena_format(&arena, "%.300s/", cgroup_of_process(pids[at], &arena)), &arena));
	const char *script =
	    arena_format(&arena,
	                 "unit='%s'; show() { timeout 2 systemctl show -P \"$@\"; }\n"
	                 "for own in $(show ControlGroup -- \"$unit\" $(show PropagatesReloadTo -- \"$unit\")); do\n"
	                 "  for cgroup in%s; do case $cgroup in \"$own\"/*) exit 0 ;; esac; done\n"
	                 "done; exit 1",
	                 unit, cgroups);
	return shell_run(&(struct shell_job){.command = script}, &arena).failure == NULL;
}

/* The pattern includes system.conf and system.control, which daemon-reload reads, too. */
static bool reload_has_units(const struct synced *synced)
{
	return strcmp(synced->path, "/etc/systemd") == 0 || fnmatch("/etc/systemd/system*", synced->path, 0) == 0;
}

unsigned reload_count(const struct synced *synced)
{
	return (unsigned)reload_has_units(synced) + (unsigned)synced->reloads.count;
}

static void reload_run_one(const char *name, const char *script, struct shell_result *result, struct arena *arena)
{
	const struct shell_job job = {.name = arena_format(arena, "the reload '%s'", name), .command = script};
	shell_run_next(&job, result, arena);
}

static void reload_run_unit(const struct synced *synced, const char *reload, const char **exited_units,
                            struct shell_result *result, struct arena *arena)
{
	struct reload_unit unit = reload_parse(reload);
	const char *word = arena_format(arena, " %s ", unit.name);
	unit.has_exited = *exited_units != NULL && strstr(*exited_units, word) != NULL;
	/* `systemctl reload` fails on a standby, although its service will read the files when it starts. */
	if (!unit.form->restarts_failed && !unit.has_exited && reload_unit_is_stopped(unit.name, arena))
		return;
	unit.is_standby = synced->stopped_if != NULL && reload_condition_holds(synced->stopped_if, arena);
	reload_run_one(reload, reload_script_of_unit(unit, arena), result, arena);
	if (!unit.has_exited && reload_reports_exit(result, unit.name, arena))
		*exited_units = arena_format(arena, "%s%s", *exited_units ?: "", word);
}

struct shell_result reload_run(const struct synced *synced, const char **exited_units, struct arena *arena)
{
	struct shell_result result = {0};
	if (reload_has_units(synced)) /* sd_booted(3): without a running systemd, there is nothing to reload */
		reload_run_one("systemctl daemon-reload", "systemctl daemon-reload || [ ! -d /run/systemd/system ]",
		               &result, arena);
	for (size_t at = 0; at < synced->reloads.count; at++) {
		const char *reload = synced->reloads.words[at];
		if (reload_parse(reload).name != NULL)
			reload_run_unit(synced, reload, exited_units, &result, arena);
		else
			reload_run_one(reload, reload, &result, arena);
	}
	if (result.failure == NULL)
		*exited_units = NULL;
	return result;
}

int64_t reload_idle_ns(const struct synced *synced)
{
	const char *last = synced->reloads.count != 0 ? synced->reloads.words[synced->reloads.count - 1] : NULL;
	bool is_unit = last != NULL && reload_parse(last).name != NULL;
	return is_unit ? RELOAD_IDLE_SECONDS * (int64_t)CLOCK_NS_PER_S : 0;
}
