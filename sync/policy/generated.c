/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/policy/generated.h"

#include <sys/param.h>

#include "base/clock.h"
#include "sync/policy/outcome.h"

/* `rewrites` counts the reloads in a row that have changed the file. A daemon may write it only after the reload
 * command has returned. But quick edits look the same, so it takes several such changes to raise a suspicion. */
enum { GENERATED_SUSPECT = 8, GENERATED_LIKELY };

#define GENERATED_AFTER_NS ((int64_t)CLOCK_NS_PER_S)
#define GENERATED_QUIET_NS (3 * (int64_t)CLOCK_NS_PER_S)

bool generated_is_suspect(const struct name *name)
{
	return name->saved.rewrites >= GENERATED_SUSPECT;
}

bool generated_is_likely(const struct name *name)
{
	return name->saved.rewrites >= GENERATED_LIKELY;
}

/* Counts a change that was made during a reload, or within a second after it. A file is held as generated once at least
 * three reloads in a row have rewritten it, the last one after three quiet seconds. Publishing it would make all
 * machines reload forever. The hold also ends when the file changes at any other time. */
static void generated_count(struct name *name, const struct reload_run *last)
{
	if (name->saved.rewrites < GENERATED_SUSPECT && name->facts.ctime_ns < last->ended_ns)
		name->saved.rewrites = GENERATED_SUSPECT;
	else if (name->saved.rewrites < GENERATED_LIKELY)
		name->saved.rewrites++;
	else if (last->was_quiet && name->saved.mark == CAUSE_NONE)
		name->saved.mark = CAUSE_GENERATED;
}

/* A reload that writes a new name each time, such as a dated backup, continues the highest count. A file that appears
 * just after a reload is more likely an edit, so a held file only makes it a suspect. So does a file that the same
 * reload has written, because that one is not its predecessor in a series. */
struct highest {
	uint8_t during, after;
};

static struct highest generated_find_highest(const struct names *names, const struct reload_run *last)
{
	struct highest highest = {0};
	FOR_EACH_NAME(name, names) {
		bool is_current = name_exists(name, SIDE_LOCAL) && name->saved.changed_ns >= last->began_ns;
		uint8_t limit = name->saved.mark == CAUSE_GENERATED || is_current ? GENERATED_SUSPECT - 1 : UINT8_MAX;
		highest.during = MAX(highest.during, name->saved.rewrites);
		highest.after = MAX(highest.after, MIN(name->saved.rewrites, limit));
	}
	return highest;
}

static void generated_note_change(struct name *name, const struct reload_run *last, struct highest highest)
{
	bool is_near = name_exists(name, SIDE_LOCAL) && name->facts.ctime_ns >= last->began_ns &&
	               name->facts.ctime_ns <= last->ended_ns + GENERATED_AFTER_NS;
	if (!is_near) {
		name->saved.rewrites = 0;
		name->saved.mark = name->saved.mark == CAUSE_GENERATED ? CAUSE_NONE : name->saved.mark;
		return;
	}
	if (name->facts.before.mode == 0)
		name->saved.rewrites = name->facts.ctime_ns < last->ended_ns ? highest.during : highest.after;
	if (name->saved.is_reloaded || name->facts.before.mode == 0 || version_equal(&name->facts.before, &name->base))
		generated_count(name, last);
}

static bool generated_is_new_suspect(const struct name *name)
{
	return generated_is_suspect(name) && name->base.mode == 0 && name->saved.mark == CAUSE_NONE &&
	       name_exists(name, SIDE_LOCAL);
}

static bool generated_may_judge(const struct name *name)
{
	return !name->facts.is_busy && name->facts.access == ACCESS_NONE && !name_is_directory(name);
}

/* Clears the files that the last run has left alone.
 *
 * If each run leaves a file of a new name, the earlier ones are never rewritten. But publishing them would cause
 * further runs, here or on other machines. So they wait for the latest one, and are held if that one is. */
static void generated_note_unchanged(struct names *names, const struct reload_run *last, int64_t now_ns)
{
	bool is_over = now_ns > last->ended_ns + GENERATED_AFTER_NS || now_ns < last->began_ns;
	bool latest_waits = false, latest_is_held = false;
	FOR_EACH_NAME(name, names) {
		latest_waits |=
		    generated_is_new_suspect(name) && (name->facts.has_changed[SIDE_LOCAL] || !name->saved.is_reloaded);
		latest_is_held |= name->saved.mark == CAUSE_GENERATED && name->facts.has_changed[SIDE_LOCAL] &&
		                  name->facts.before.mode == 0;
	}
	FOR_EACH_NAME(name, names) {
		if (!generated_may_judge(name) || name->facts.has_changed[SIDE_LOCAL] ||
		    name->saved.mark == CAUSE_GENERATED)
			continue;
		if (latest_is_held && generated_is_new_suspect(name))
			name->saved.mark = CAUSE_GENERATED;
		else if (is_over && (name->saved.is_reloaded || name_is_base(name, SIDE_LOCAL)) &&
		         !(latest_waits && generated_is_new_suspect(name)))
			name->saved.rewrites = 0;
	}
}

/* Ends the holds of generated_hold(). A round that cannot reach the cluster would otherwise keep them, and sync neither
 * tests nor reverts a held file, although the pending reload would put that file into effect. */
static void generated_release(struct names *names)
{
	FOR_EACH_NAME(name, names)
		if (generated_is_suspect(name) && name->decision.cause.code == CAUSE_RELOAD_POSTPONED)
			outcome_stop(name, NO_CAUSE);
}

void generated_note(struct names *names, const struct reload_run *last, int64_t now_ns)
{
	const struct highest highest = generated_find_highest(names, last);
	generated_release(names);
	FOR_EACH_NAME(name, names) {
		if (!generated_may_judge(name) || !name->facts.has_changed[SIDE_LOCAL])
			continue;
		generated_note_change(name, last, highest);
		if (last->may_be_outdated && name_exists(name, SIDE_LOCAL))
			name->saved.rewrites = MAX(name->saved.rewrites, GENERATED_SUSPECT);
	}
	generated_note_unchanged(names, last, now_ns);
}

void generated_reopen(struct names *names)
{
	FOR_EACH_NAME(name, names) {
		if (name->saved.mark != CAUSE_GENERATED)
			continue;
		name->saved.mark = CAUSE_NONE;
		name->saved.rewrites = GENERATED_SUSPECT;
		name->saved.is_reloaded = false;
	}
}

static bool generated_is_recent(const struct name *name, int64_t now_ns)
{
	return name->saved.changed_ns > now_ns - GENERATED_QUIET_NS && name->saved.changed_ns <= now_ns;
}

bool generated_needs(const struct name *name, const struct reload_run *last, int64_t now_ns)
{
	return name->saved.rewrites != 0 || (last->ended_ns != 0 && generated_is_recent(name, now_ns));
}

bool generated_is_quiet(const struct names *names, int64_t now_ns)
{
	for (size_t at = 0; at < names->count; at++)
		if (generated_is_recent(names->all[at], now_ns))
			return false;
	return true;
}

static bool generated_is_waiting(const struct name *name)
{
	return name->decision.cause.code == CAUSE_MAYBE_GENERATED;
}

static bool generated_is_new_and_waiting(const struct name *name)
{
	return generated_is_waiting(name) && generated_is_new_suspect(name);
}

/* A new file that appeared during a reload is published only once all newer files of that kind have also had their
 * extra reload. A newer one may be held or never synced, like a private key, so we must request its reload here too. */
bool generated_needs_reload(const struct names *names, int64_t now_ns)
{
	bool waits = false, has_new = names_have(names, generated_is_new_and_waiting);
	FOR_EACH_NAME(name, names) {
		bool is_awaited = generated_is_waiting(name) || (has_new && generated_is_new_suspect(name));
		if (!is_awaited || name->saved.is_reloaded)
			continue;
		if (name->saved.rewrites == GENERATED_SUSPECT)
			return true;
		waits = true;
	}
	return waits && generated_is_quiet(names, now_ns);
}

void generated_hold(struct names *names, struct cause cause)
{
	FOR_EACH_NAME(name, names)
		if (generated_is_waiting(name) && !name->saved.is_reloaded)
			outcome_stop(name, cause);
}
