/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds files that the reload itself rewrites each time, as postmap does. Publishing them would make every machine
 * reload forever. A check that writes files counts as a part of the reload, or as the reload if the path has none.
 *
 * An administrator can save a file during a reload, too, and inotify does not say who wrote it. So such a file waits
 * for an experiment: the reload runs again, which an edit needs anyway. If that leaves the file alone, it is published.
 * If not, the reload runs once more after some quiet seconds, and a file that changes even then is held.
 *
 * Times are those of the wall clock, like the timestamps of files.
 */
#pragma once

#include "sync/policy/names.h"

/* The last reload of a path. */
struct reload_run {
	int64_t began_ns, ended_ns;
	bool was_quiet;       /* no file had changed for some seconds before it */
	bool may_be_outdated; /* a crash may have kept a later reload from being recorded; this is not saved */
};

/* After a local listing. */
void generated_note(struct names *names, const struct reload_run *last, int64_t now_ns);
/* After `sync add`, whose new reload or exception may show that a held file was an edit: repeats the experiment. */
void generated_reopen(struct names *names);
/* Whether the file has to wait for the experiment. */
bool generated_is_suspect(const struct name *name);
/* Whether a further reload has also rewritten the suspected file. One more reload then decides if it is generated. */
bool generated_is_likely(const struct name *name);
/* Whether these functions have to see the name, even if it has not changed. */
bool generated_needs(const struct name *name, const struct reload_run *last, int64_t now_ns);
bool generated_is_quiet(const struct names *names, int64_t now_ns);
/* Whether the experiment needs a reload now. */
bool generated_needs_reload(const struct names *names, int64_t now_ns);
/* Call it if the extra reload cannot run, for example because the check fails. It puts the files that wait for that
 * reload on hold with this cause, so that the user sees why. The next generated_note() ends these holds. */
void generated_hold(struct names *names, struct cause cause);
