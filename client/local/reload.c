/* SPDX-License-Identifier: Apache-2.0 */
#include "client/local/reload.h"

#include <fnmatch.h>
#include <string.h>

#include "base/clock.h"

enum { RELOAD_IDLE_SECONDS = 1 };

/*
 * Runs `systemctl $verb $unit`, or restarts the unit if it has failed.
 *
 * Restarts on request count towards a unit's start limit (systemd.unit(5), StartLimitBurst=), so a few quick saves
 * would stop it. reset-failed clears that count, but it also makes a failed unit look as if it was stopped on purpose.
 * So a failed unit is reset only if systemd got as far as trying to start it, not if a dependency or its file is bad.
 *
 * systemctl returns as soon as it has forked a service of Type=simple, or sent SIGHUP to one. The service gets a second
 * to reject its files. With Restart=, it may then be in a restart loop and not yet failed.
 */
static const char reload_unit_script[] =
    "unit() { systemctl \"$@\" -- \"$unit\"; }\n"
    "if ! unit is-failed --quiet; then\n"
    "  unit reset-failed 2>/dev/null\n"
    "  unit $verb || exit\n"
    "elif since=$(unit show -P StateChangeTimestampMonotonic); ! said=$(unit restart 2>&1); then\n"
    "  [ \"$since\" != \"$(unit show -P StateChangeTimestampMonotonic)\" ] || { echo \"$said\" >&2; exit 1; }\n"
    "  unit reset-failed && unit restart || exit\n"
    "fi\n"
    "sleep $idle\n"
    "for fact in $(unit show -p Result -p NRestarts); do\n"
    "  case $fact in Result=success | Result=exec-condition | NRestarts=[01]) ;; *) crashed=yes ;; esac\n"
    "done\n"
    "[ \"$crashed\" ] || unit is-failed --quiet || exit 0\n"
    "echo \"$unit failed after its reload: see journalctl -u $unit\" >&2\n"
    "exit 1";

bool reload_is_unit(const char *reload)
{
	return reload[strspn(reload, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789:_.@-\\")] == '\0';
}

static const char *reload_script_of_unit(const char *verb, const char *unit, struct arena *arena)
{
	return arena_format(arena, "verb=%s unit='%s' idle=%d crashed=\n%s", verb, unit, RELOAD_IDLE_SECONDS,
	                    reload_unit_script);
}

/* People also spell a restart out, and that has the same start limit. */
const char *reload_script(const char *reload, struct arena *arena)
{
	static const char *const verbs[] = {"restart", "reload-or-restart"};
	if (reload_is_unit(reload))
		return reload_script_of_unit("try-reload-or-restart", reload, arena);
	for (size_t at = 0; at < sizeof verbs / sizeof *verbs; at++) {
		const char *prefix = arena_format(arena, "systemctl %s ", verbs[at]);
		if (strncmp(reload, prefix, strlen(prefix)) == 0 && reload_is_unit(reload + strlen(prefix)))
			return reload_script_of_unit(verbs[at], reload + strlen(prefix), arena);
	}
	return reload;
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
	static const char *const prefixes[] = {"", "systemctl reload ", "systemctl try-restart ",
	                                       "systemctl try-reload-or-restart "};
	for (size_t at = 0; at < sizeof prefixes / sizeof *prefixes; at++)
		if (strncmp(reload, prefixes[at], strlen(prefixes[at])) == 0 &&
		    reload_is_unit(reload + strlen(prefixes[at])))
			return reload + strlen(prefixes[at]);
	return NULL;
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

struct shell_result reload_run(const struct synced *synced, struct arena *arena)
{
	struct shell_result result = {0};
	if (reload_has_units(synced)) /* sd_booted(3): without a running systemd, there is nothing to reload */
		reload_run_one("systemctl daemon-reload", "systemctl daemon-reload || [ ! -d /run/systemd/system ]",
		               &result, arena);
	for (size_t at = 0; at < synced->reloads.count; at++) {
		/* `systemctl reload` fails on a standby, although its service will read the files when it starts. */
		const char *reload = synced->reloads.words[at], *unit = reload_find_unit(reload);
		if (unit == NULL || unit == reload || !reload_unit_is_stopped(unit, arena))
			reload_run_one(reload, reload_script(reload, arena), &result, arena);
	}
	return result;
}

int64_t reload_idle_ns(const struct synced *synced)
{
	AUTO_ARENA struct arena arena = {0};
	const char *last = synced->reloads.count != 0 ? synced->reloads.words[synced->reloads.count - 1] : NULL;
	bool is_unit = last != NULL && reload_script(last, &arena) != last;
	return is_unit ? RELOAD_IDLE_SECONDS * (int64_t)CLOCK_NS_PER_S : 0;
}
