/* SPDX-License-Identifier: Apache-2.0 */
#include "client/reload/reload.h"

#include <fnmatch.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/crc32c.h"

#define RELOAD_UNIT_FILES "systemctl daemon-reload"

enum { RELOAD_TICK_US = 4000 /* by which the timestamp of a file can be early */, RELOAD_POLL_MS = 250 };

/* ---- questions ---- */

static bool reload_is_declared_standby(const struct synced *synced)
{
	AUTO_ARENA struct arena arena = {0};
	const struct shell_job job = {.command = synced->stopped_if, .seconds = UNIT_QUICK_SECONDS};
	return synced->stopped_if != NULL && shell_run(&job, &arena).failure == NULL;
}

/* A reload that would start its unit says nothing about a standby. */
bool reload_is_stopped(const struct synced *synced)
{
	if (synced->stopped_if != NULL)
		return reload_is_declared_standby(synced);
	bool has_unit = false;
	for (size_t at = 0; at < synced->reloads.count; at++) {
		const struct reload_target target = job_parse(synced->reloads.words[at]);
		if (target.unit == NULL || target.request.starts_stopped)
			continue;
		if (!job_is_stopped(target.unit))
			return false;
		has_unit = true;
	}
	return has_unit;
}

/* What systemd's clock showed at the timestamp of a file. */
static uint64_t reload_systemd_us(int64_t file_ns)
{
	int64_t age_us = (clock_wall_ns() - file_ns) / (int64_t)CLOCK_NS_PER_US;
	return (uint64_t)MAX((int64_t)clock_systemd_us() - age_us + RELOAD_TICK_US, 0);
}

bool reload_has_stopped_since(const struct synced *synced, int64_t changed_ns)
{
	AUTO_ARENA struct arena arena = {0};
	for (size_t at = 0; at < synced->reloads.count; at++) {
		const char *unit = job_parse(synced->reloads.words[at]).unit;
		if (unit != NULL && unit_peek(unit, &arena).stopped_us > reload_systemd_us(changed_ns))
			return true;
	}
	return false;
}

bool reload_has_changed_between(const struct synced *synced, int64_t from_ns, int64_t to_ns)
{
	for (size_t at = 0; at < synced->reloads.count; at++) {
		const char *unit = job_parse(synced->reloads.words[at]).unit;
		if (unit != NULL && job_has_changed_between(unit, reload_systemd_us(from_ns), reload_systemd_us(to_ns)))
			return true;
	}
	return false;
}

bool reload_keeps_running(const struct synced *synced)
{
	AUTO_ARENA struct arena arena = {0};
	for (size_t at = 0; at < synced->reloads.count; at++) {
		const struct reload_target target = job_parse(synced->reloads.words[at]);
		if (target.unit != NULL && target.request.verb != VERB_RESTART &&
		    unit_peek(target.unit, &arena).can_reload)
			return true;
	}
	return false;
}

const char *reload_find_busy(const struct synced *synced)
{
	for (size_t at = 0; at < synced->reloads.count; at++) {
		const char *unit = job_parse(synced->reloads.words[at]).unit;
		if (unit != NULL && job_must_wait(unit))
			return unit;
	}
	return NULL;
}

struct job_sight reload_look(const struct synced *synced, const struct reload_memory *memory, struct arena *arena)
{
	struct job_sight sight = {0};
	for (size_t at = 0; at < synced->reloads.count && sight.failure == NULL; at++) {
		const char *unit = job_parse(synced->reloads.words[at]).unit;
		const struct job_sight next =
		    unit != NULL ? job_look(unit, memory->changed, arena) : (struct job_sight){0};
		sight = (struct job_sight){next.failure, sight.busy ?: next.busy};
	}
	bool is_fine = (sight.failure == NULL && sight.busy == NULL) || reload_is_declared_standby(synced);
	return is_fine ? (struct job_sight){0} : sight;
}

/* The pattern includes system.conf and system.control, which daemon-reload reads, too. */
static bool reload_has_unit_files(const struct synced *synced)
{
	return strcmp(synced->path, "/etc/systemd") == 0 || fnmatch("/etc/systemd/system*", synced->path, 0) == 0;
}

unsigned reload_count(const struct synced *synced)
{
	return (unsigned)reload_has_unit_files(synced) + (unsigned)synced->reloads.count;
}

/* ---- reloading ---- */

static const char *reload_name(const char *reload, struct arena *arena)
{
	return arena_format(arena, "the reload '%s'", reload);
}

static struct job_result reload_of_shell(struct shell_result shell)
{
	return (struct job_result){.status = shell.failure != NULL ? JOB_FAILED : JOB_DONE, .shell = shell};
}

/* One pass over the reloads of a path. */
struct reload_pass {
	struct reload_result all;
	struct reload_memory before, *memory;
	bool has_job;      /* One of the reloads in `passed` names a unit. */
	bool has_recovery; /* A reload that had failed has succeeded, so the later ones may have new input. */
	struct arena *arena;
};

static const char *reload_checksum(const char *reload, struct arena *arena)
{
	return arena_format(arena, "%08x", crc32c(0, bytes_of_string(reload)));
}

static bool reload_has_passed(const struct reload_memory *memory, const char *reload)
{
	AUTO_ARENA struct arena arena = {0};
	return unit_list_has(memory->passed, reload_checksum(reload, &arena));
}

bool reload_is_incomplete(const struct synced *synced, const struct reload_memory *memory)
{
	bool lacks_one = reload_has_unit_files(synced) && !reload_has_passed(memory, RELOAD_UNIT_FILES);
	for (size_t at = 0; at < synced->reloads.count; at++)
		lacks_one |= !reload_has_passed(memory, synced->reloads.words[at]);
	return memory->passed != NULL && lacks_one;
}

static struct reload_pass reload_begin(struct reload_memory *memory, struct arena *arena)
{
	const struct reload_pass pass = {.before = *memory, .memory = memory, .arena = arena};
	memory->pending = memory->passed = NULL;
	return pass;
}

/* `unit` is NULL for a command. */
static void reload_add(struct reload_pass *pass, const char *reload, const char *unit, struct job_result next)
{
	struct reload_memory *memory = pass->memory;
	bool has_failed = next.status == JOB_FAILED;
	shell_append(&pass->all.shell, &next.shell, pass->arena);
	pass->all.must_repeat |= has_failed;
	pass->all.idle_ms = next.idle_ms;
	pass->has_job |= !has_failed && unit != NULL;
	pass->has_recovery |= !has_failed && !reload_has_passed(&pass->before, reload);
	if (!has_failed)
		unit_list_add(&memory->passed, reload_checksum(reload, pass->arena), pass->arena);
	unit_list_merge(&memory->exited, next.exited, pass->arena);
	pass->all.is_running |= next.status == JOB_PENDING || next.status == JOB_STUCK;
	if (next.status == JOB_PENDING || next.status == JOB_STUCK || next.status == JOB_REFUSED)
		unit_list_add(&memory->pending, unit, pass->arena);
}

static struct reload_result reload_end(struct reload_pass *pass)
{
	bool is_over = !pass->all.must_repeat && pass->memory->pending == NULL;
	if (is_over || !pass->has_job)
		pass->memory->passed = NULL;
	if (is_over)
		pass->memory->exited = NULL;
	return pass->all;
}

/* sd_booted(3): without a running systemd, there is nothing to reload. */
static struct job_result reload_unit_files(struct arena *arena)
{
	const struct shell_job job = {.name = reload_name(RELOAD_UNIT_FILES, arena),
	                              .words = SYSTEMCTL("daemon-reload")};
	const struct shell_result result = shell_run(&job, arena);
	return reload_of_shell(access("/run/systemd/system", F_OK) == 0 ? result : (struct shell_result){0});
}

/* The caller has waited for busy units, but an earlier reload of the same path can make one busy again. */
static struct job_result reload_one(const struct synced *synced, const char *reload, const char *exited,
                                    struct arena *arena)
{
	const char *name = reload_name(reload, arena);
	struct reload_target target = job_parse(reload);
	if (target.unit == NULL)
		return reload_of_shell(shell_run(&(struct shell_job){.name = name, .command = reload}, arena));
	target.exited = exited;
	if (reload_is_declared_standby(synced))
		target.request.starts_stopped = target.request.starts_failed = false;
	uint64_t until_ms = clock_steady_ms() + RELOAD_RELOAD_MS_MAX;
	for (; clock_steady_ms() < until_ms; poll(NULL, 0, RELOAD_POLL_MS)) {
		const struct job_result result = job_run(&target, name, arena);
		if (result.status != JOB_DEFERRED)
			return result;
	}
	const char *failure = arena_format(arena, "%s timed out while it waited for %s", name, target.unit);
	return reload_of_shell((struct shell_result){.failure = failure, .timed_out = true});
}

/* For a reload that has run before, and has not failed. */
static struct job_result reload_follow_up(const struct reload_pass *pass, const char *reload, const char *unit)
{
	if (unit == NULL || !unit_list_has(pass->before.pending, unit))
		return (struct job_result){.status = JOB_DONE};
	return job_resume(unit, reload_name(reload, pass->arena), pass->before.changed.steady_ms, pass->arena);
}

struct reload_result reload_run(const struct synced *synced, struct reload_memory *memory, struct arena *arena)
{
	struct reload_pass pass = reload_begin(memory, arena);
	if (pass.before.passed == NULL)
		memory->changed = (struct job_moment){clock_systemd_us(), clock_steady_ms()};
	if (reload_has_unit_files(synced))
		reload_add(&pass, RELOAD_UNIT_FILES, NULL, reload_unit_files(arena));
	for (size_t at = 0; at < synced->reloads.count; at++) {
		const char *reload = synced->reloads.words[at], *unit = job_parse(reload).unit;
		bool has_job = unit != NULL && !pass.has_recovery && reload_has_passed(&pass.before, reload);
		reload_add(&pass, reload, unit,
		           has_job ? reload_follow_up(&pass, reload, unit)
		                   : reload_one(synced, reload, memory->exited, arena));
	}
	return reload_end(&pass);
}

struct reload_result reload_resume(const struct synced *synced, struct reload_memory *memory, struct arena *arena)
{
	struct reload_pass pass = reload_begin(memory, arena);
	if (reload_has_unit_files(synced))
		reload_add(&pass, RELOAD_UNIT_FILES, NULL, (struct job_result){.status = JOB_DONE});
	for (size_t at = 0; at < synced->reloads.count; at++) {
		const char *reload = synced->reloads.words[at], *unit = job_parse(reload).unit;
		reload_add(&pass, reload, unit, reload_follow_up(&pass, reload, unit));
	}
	return reload_end(&pass);
}

bool reload_revive_all(const struct synced *synced)
{
	bool has_revived = false;
	if (reload_is_declared_standby(synced))
		return false;
	for (size_t at = 0; at < synced->reloads.count; at++) {
		const struct reload_target target = job_parse(synced->reloads.words[at]);
		has_revived |= job_revive(&target);
	}
	return has_revived;
}
