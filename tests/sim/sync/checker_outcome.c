/* SPDX-License-Identifier: Apache-2.0 */
/* The checker's judgment of the reports, and of the state in which the machines come to rest. */
#include <string.h>

#include "tests/sim/sync/events.h"
#include "tests/sim/sync/node.h"
#include "tests/sim/sync/notes.h"
#include "tests/sim/sync/service.h"

#define CHECKER_LATE_NS (30 * SECONDS)

/* ---- reports ---- */

/* "": the report does not list it. */
static const char *report_find_hold(const Etcfs__Control__Followed *report, const char *name)
{
	const char *key = FORMAT("%s%s", world.setup.key, view_path(name) + strlen(world.setup.path));
	for (size_t at = 0; at < report->n_files; at++)
		if (bytes_equal(proto_bytes(report->files[at]->key), bytes_of_string(key)))
			return report->files[at]->reason;
	return "";
}

static void checker_judge_report(const struct machine *machine)
{
	const Etcfs__Control__Followed *report = machine->entries->report;
	const struct view differences = checker_differences(machine);
	for (EACH_FILE(file, differences)) {
		bool is_directory = file->name[0] != '\0' && file->name[strlen(file->name) - 1] == '/';
		bool has_cause = report->reason[0] != '\0' || report_find_hold(report, file->name)[0] != '\0' ||
		                 report->held > report->n_files ||
		                 (report->held != 0 && (is_directory || world_is(SHAPE_USERS)));
		if (report->state == ETCFS__CONTROL__FOLLOWED_STATE__done || !has_cause)
			world_fail(PROMISE_NEVER_SILENT, "%s differs in %s, but reports %s", machine->label,
			           view_path(file->name), machine->entries->report_text);
	}
}

/* "Limits": a change without an inotify event can take a minute to be found. */
static bool except_missed_event(void)
{
	return world.now_ns < events_retry_ns();
}

void checker_see_report(struct machine *machine)
{
	struct seen *seen = seen_of(machine);
	bool is_done = machine->entries->report->state == ETCFS__CONTROL__FOLLOWED_STATE__done;
	seen->displaced = (struct file){0};
	if (is_done && seen->owed_names != NULL)
		world_fail(PROMISE_OWN_VALUES, "%s had the names '%s', and now has '%s'", machine->label,
		           seen->owed_names, seen->names);
	if (machine->entries->report->kept != 0)
		checker_see_consent(machine, "");
	if (is_done && seen->owes_reload && machine->command == NULL && !except_missed_event() &&
	    world.now_ns > world.changed_ns + SECONDS)
		world_fail(PROMISE_NEVER_SILENT, "%s reports done, but has not reloaded its new files", machine->label);
	seen->is_joining &= !is_done;
	seen->lacks_answer &= !is_done;
	for (EACH_NOTE(note))
		if (is_done && note->is_open && note->kind == NOTE_GRANTED && note->machine == machine)
			note->is_open =
			    !file_has_grant(view_get(checker_cluster_view(machine), note->file.name), note->text);
	if (is_done || (machine->entries->report->held != 0 && machine->entries->report->reason[0] == '\0')) {
		seen->is_booting = false;
		seen->unjudged = NULL;
	}
	if (checker_differences(machine).count == 0 || except_missed_event())
		seen->differs_ns = 0;
	else if (seen->differs_ns == 0 || world.changed_ns > seen->differs_ns)
		seen->differs_ns = world.now_ns;
	else if (world.now_ns > seen->differs_ns + CHECKER_LATE_NS)
		checker_judge_report(machine);
}

void checker_see_command(const struct process *process, enum cli_exit status)
{
	struct machine *machine = process->machine;
	checker_see_sync(process);
	if (process->intent == INTENT_ACK || (process->intent == INTENT_ADD && machine->entries->worker == NULL))
		checker_see_consent(machine, process->chosen);
	if (process->command == &cmd_sync && strncmp(machine->output, "same ", strlen("same ")) == 0 &&
	    checker_differences(machine).count != 0)
		world_fail(PROMISE_NEVER_SILENT, "%s differs from the cluster, but etcfs sync says: %s", machine->label,
		           machine->output);
}

/* ---- when nothing changes any more ---- */

/* "Deleted accounts": all parts of an account follow its deletion. If a restored cluster has already lost the account,
 * only the deletion record is published. */
static bool except_deleted_account(const struct note *edit)
{
	const char *user = FORMAT("%.*s:passwd", (int)strcspn(edit->file.name, ":"), edit->file.name);
	const char *record =
	    FORMAT("%s%.*s:deleted:passwd", world.setup.key, (int)strcspn(edit->file.name, ":"), edit->file.name);
	return world_is(SHAPE_USERS) && (note_was_made(NOTE_PUBLISHED, NULL, file_of(user, 0, "", "")) ||
	                                 view_get(node_keys(), record).mode != 0);
}

/* A new owner is not worth keeping once the cluster has deleted the file. */
static bool except_owner_of_deleted_file(const struct note *edit)
{
	for (EACH_NOTE(note))
		if (note_is(note, NOTE_PUBLISHED, NULL, any_version(edit->file.name)) &&
		    note->file.mode == edit->file.mode && strcmp(note->file.content, edit->file.content) == 0)
			return note_was_made(NOTE_PUBLISHED, NULL, file_of(edit->file.name, 0, "", ""));
	return false;
}

/* An edit that nobody had synced is also lost if sync has just moved it aside. Sync then puts back what the cut has
 * left of that save, which is the file that the machine would have had without sync. */
void checker_see_power_cut(struct machine *machine)
{
	struct seen *seen = seen_of(machine);
	if (seen->saved_file != NULL)
		seen->saves[0] = inode_text(seen->saved_file);
	checker_see_accident(machine, "power cut");
	for (EACH_NOTE(note))
		if (note->is_open && note->kind == NOTE_EDIT && note->machine == machine && note->file.mode != 0 &&
		    view_get(checker_view(machine), note->file.name).hash != note->file.hash)
			note->is_open = tree_has_content(disk_find(&machine->disk, "/"), note->file.content);
}

static void checker_settle_edit(struct note *edit)
{
	const struct machine *machine = edit->machine;
	const struct file file = edit->file;
	if (view_get(checker_view(machine), file.name).hash == file.hash)
		return;
	edit->is_open = false;
	if (edit->text != NULL || file.name[strlen(file.name) - (file.name[0] != '\0')] == '/' ||
	    except_deleted_account(edit) || except_owner_of_deleted_file(edit))
		return;
	const struct inode *kept = disk_find(&machine->disk, PRODUCT_KEPT),
	                   *apart = disk_find(&machine->disk, DATA_MOUNT "/" SYNCED_HIDDEN "kept");
	if (file.mode != 0 && !(kept != NULL && tree_has_content(kept, file.content)) &&
	    !(apart != NULL && tree_has_content(apart, file.content)))
		world_fail(PROMISE_NOTHING_LOST, "an edit of %s on %s is gone: %s", view_path(file.name),
		           machine->label, file.content);
	if (!edit->is_reported && report_find_hold(machine->entries->report, file.name)[0] == '\0')
		world_fail(PROMISE_NOTHING_LOST, "an edit of %s on %s was replaced without a report: %s",
		           view_path(file.name), machine->label, file.content);
}

/* "Adding a path": a paused machine applies the removal of lines unless the file was edited there. */
static bool except_paused(const struct machine *machine, struct file local, struct file wanted)
{
	const struct note *accident = note_find_open(NOTE_ACCIDENT, machine, local);
	if (!machine->entries->synced.is_paused)
		return false;
	if (accident != NULL && strcmp(accident->text, ACCIDENT_RESTORE) == 0)
		return false;
	if (world_is(SHAPE_USERS))
		return false;
	/* Without an answer, the machine cannot know that its edit was published. */
	if (seen_of(machine)->lacks_answer && note_was_made(NOTE_EDIT, machine, local))
		return true;
	/* A sudo rule that was only renamed is still in force. */
	return accident != NULL || note_find_open(NOTE_EDIT, machine, local) != NULL ||
	       (wanted.mode == 0 && world_is(SHAPE_SUDOERS));
}

/* "Deleted accounts": one that reappears is locked and held. */
static bool except_locked_account(const struct machine *machine, const char *name)
{
	const char *shadow = FORMAT("%.*s:shadow", (int)strcspn(name, ":"), name);
	return strstr(view_get(checker_view(machine), shadow).content, ":!etcfs-deleted") != NULL;
}

/* A sudo rule that has only moved to another file is still in force, so it stays while that file is held. */
static bool except_moved_rule(const struct machine *machine, const struct note *revoked)
{
	const struct view differences = checker_differences(machine);
	for (EACH_FILE(file, differences))
		if (world_is(SHAPE_SUDOERS) && report_find_hold(machine->entries->report, file->name)[0] != '\0' &&
		    file_has_grant(view_get(checker_cluster_view(machine), file->name), revoked->text))
			return true;
	return false;
}

/* "The last administrator". A report lists only the first held files, so it may not name that reason. */
static bool except_last_administrator(const struct machine *machine, const char *name)
{
	const struct view files = checker_view(machine);
	const char *membership = FORMAT("%.*s:member:sudo", (int)strcspn(name, ":"), name);
	bool is_last = machine->entries->report->held > machine->entries->report->n_files;
	for (EACH_FILE(file, files))
		is_last &= strstr(file->name, ":member:sudo") == NULL || strcmp(file->name, membership) == 0;
	return view_get(files, membership).mode != 0 &&
	       (is_last || strstr(machine->entries->report_text, "without an administrator") != NULL);
}

static bool except_revocation(const struct machine *machine, const struct note *revoked)
{
	const struct file local = view_get(checker_view(machine), revoked->file.name);
	const struct file wanted = view_get(checker_cluster_view(machine), revoked->file.name);
	bool is_held = report_find_hold(machine->entries->report, local.name)[0] != '\0';
	/* "Access files": a file stays on hold if it differs from a restored cluster, or if all files were deleted. */
	bool except_restored_cluster =
	    was_restored && is_held && strstr(machine->entries->report_text, "cluster was restored") != NULL;
	bool except_all_deleted = is_held && strstr(machine->entries->report_text, "files were removed") != NULL;
	/* "How sync handles changes to access": these conflicts are held on request. */
	bool except_on_conflict_hold = is_held && machine->entries->synced.on_conflict == SYNCED_CONFLICT_HOLD;
	return excuses_count("access granted again", machine_has_granted(machine, revoked)) ||
	       excuses_count("access of a locked account", except_locked_account(machine, local.name)) ||
	       excuses_count("access after restore-cluster", except_restored_cluster) ||
	       excuses_count("access after all files were deleted", except_all_deleted) ||
	       excuses_count("access with --on-conflict hold", except_on_conflict_hold) ||
	       excuses_count("access of the last administrator", except_last_administrator(machine, local.name)) ||
	       excuses_count("access during a pause", except_paused(machine, local, wanted)) ||
	       excuses_count("access by a moved rule", is_held && except_moved_rule(machine, revoked));
}

static void checker_settle_revocation(const struct machine *machine, const struct note *revoked)
{
	if (file_has_grant(view_get(checker_view(machine), revoked->file.name), revoked->text) &&
	    !except_revocation(machine, revoked))
		world_fail(PROMISE_REVOCATIONS_ARRIVE, "%s still has in %s the revoked line %s, and reports %s",
		           machine->label, view_path(revoked->file.name), revoked->text, machine->entries->report_text);
}

/* A local edit stays in place while it is held, which checker_settle_difference() judges. */
static void checker_settle_harm(const struct machine *machine, struct file file)
{
	bool is_own =
	    file.hash != view_get(checker_cluster_view(machine), file.name).hash &&
	    (report_find_hold(machine->entries->report, file.name)[0] != '\0' || machine->entries->synced.is_paused);
	if (strstr(file.content, LINE_HARMFUL) != NULL && !excuses_count("harm in a held file", is_own) &&
	    !excuses_cover(EXCUSES_HARM, machine, file.name))
		world_fail(PROMISE_ONLY_CHECKED, "%s has kept a change of %s that fails its test", machine->label,
		           view_path(file.name));
}

/* Some reasons for a hold are in the file itself, so they follow it through a copy, a rename or a push. */
static bool except_content(const struct machine *machine, const char *name)
{
	const struct file local = view_get(checker_view(machine), name),
	                  wanted = view_get(checker_cluster_view(machine), name);
	return excuses_count("hold of own values", checker_has_own_values((struct view){&local, 1})) ||
	       excuses_count("hold of an unknown owner", strcmp(wanted.owner, "db:db") == 0);
}

/* Changes pass a check or a test together, so such a hold can be the fault of another file. */
static void checker_settle_difference(const struct machine *machine, const char *name)
{
	const char *hold = report_find_hold(machine->entries->report, name);
	bool is_joint = strstr(hold, "check") != NULL || strstr(hold, "the test") != NULL ||
	                strstr(hold, "parent directory is on hold") != NULL ||
	                (hold[0] == '\0' && (world.setup.has_check || world.setup.has_test));
	if (!excuses_cover(EXCUSES_HOLDS, machine, name) && !except_content(machine, name) &&
	    !(is_joint && excuses_cover(EXCUSES_HOLDS, machine, ALL_FILES)))
		world_fail(PROMISE_NO_UNDESERVED_HOLD, "nothing has gone wrong with %s, but %s reports %s",
		           view_path(name), machine->label, machine->entries->report_text);
}

static void checker_settle_machine(const struct machine *machine)
{
	const struct view files = checker_view(machine), differences = checker_differences(machine);
	for (EACH_NOTE(note))
		if (note->is_open && note->kind == NOTE_REVOKED)
			checker_settle_revocation(machine, note);
	checker_judge_report(machine);
	for (EACH_FILE(file, files))
		checker_settle_harm(machine, *file);
	for (EACH_FILE(file, differences))
		checker_settle_difference(machine, file->name);
	if (differences.count == 0 && (!checker_is_level(machine) || machine->entries->report->kept != 0) &&
	    !excuses_cover(EXCUSES_HOLDS, machine, ALL_FILES))
		world_fail(PROMISE_NO_UNDESERVED_HOLD, "nothing has gone wrong, but %s reports %s", machine->label,
		           machine->entries->report_text);
	excuses_end_machine();
}

bool checker_settle(void)
{
	bool agree = true;
	for (EACH_NOTE(note))
		if (note->is_open && note->kind == NOTE_EDIT && note->machine->entries->worker != NULL)
			checker_settle_edit(note);

	for (EACH_MACHINE(machine)) {
		if (machine->entries->worker != NULL)
			checker_settle_machine(machine);
		agree &= checker_is_level(machine) && machine->entries->report->kept == 0 &&
		         !machine->entries->synced.is_paused && !machine->has_broken_check &&
		         !machine->has_old_parser && !machine->generates && !machine->has_loaded_harm &&
		         !view_mentions(checker_view(machine), LINE_HARMFUL) &&
		         service_judge(machine, checker_view(machine))[0] == '\0';
	}
	for (EACH_NOTE(note))
		note->is_open &= !agree || note->kind == NOTE_HAD || note->kind == NOTE_REVOKED;
	if (agree)
		excuses_reset();
	was_restored &= !agree;
	return agree;
}
