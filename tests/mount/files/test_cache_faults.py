#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Tests the tests of the kernel's caches and of crash recovery: each planted fault (faulty.c) must make a case fail,
for the right reason."""

import test_far_reads as far
import test_many_names as names
import test_own_changes as own
import test_read_leases as leases
import test_walks as walks
import test_whole_files as whole
from lib.cluster import FaultyCluster
from lib.harness import Failure, expect
from lib.runner import Group, run_groups
from mount.failures import test_survival as survival

FAULTS = (
    ("cached-without-lease", leases.a_recall_ends_the_cached_directory_and_none_is_cached_without_a_lease, "the time"),
    ("cached-after-recall", leases.a_recall_ends_the_cached_directory_and_none_is_cached_without_a_lease, "time 0"),
    ("attributes-kept", leases.a_save_ends_the_cached_attributes, "the new size"),
    ("names-not-doubted", leases.a_walk_waits_until_a_removed_name_has_expired, "the old name"),
    ("directory-not-held", leases.a_walk_waits_until_a_removed_name_has_expired, "the old name"),
    ("own-name-kept", leases.a_rename_here_leaves_no_cached_name_behind, "the second name"),
    ("replayed-name-kept", leases.a_repeated_rename_leaves_no_cached_name_behind, "the second name"),
    ("attributes-with-name", leases.a_save_ends_the_cached_attributes, "the new size"),
    ("suspension-ignored", own.a_node_that_applies_its_change_late_shows_nothing_old, "another node shows"),
    ("suspended-key-cached", own.a_node_that_applies_its_change_late_shows_nothing_old, "another node shows"),
    ("suspended-file-kept", own.a_node_that_applies_its_change_late_shows_nothing_old, "the open file"),
    ("readers-ignored", whole.readers_beside_saves_get_whole_files, "bytes of"),
    ("new-size-trusted", whole.a_read_that_waited_for_a_reader_gets_the_new_size, "it reads"),
    ("replay-passes-readers", whole.a_mapping_follows_when_the_reader_is_done, "the mapping"),
    ("opened-while-leased", whole.a_reader_of_cached_pages_stays_in_its_save, "it reads"),
    ("cached-reads-ignored", whole.a_reader_of_cached_pages_stays_in_its_save, "it reads"),
    ("leased-beside-others", whole.a_reader_that_opened_before_the_others_stays_in_its_save, "it reads"),
    ("readers-outlast-save", whole.an_open_file_does_not_delay_readers_for_a_whole_lease, "only for a moment"),
    ("leased-before-sized", whole.the_first_reader_of_a_save_asks_for_the_size, "requests"),
    ("evicted-name-kept", names.a_full_table_makes_room_and_shows_no_removed_name, "are still shown"),
    ("overdue-name-kept", names.a_stuck_helper_blocks_nothing_for_more_than_a_minute, "the old name"),
)
FAR_FAULTS = (
    ("busy-name-kept", far.a_busy_file_is_never_stale, "the new target"),
    ("busy-lookup-trusted", far.a_busy_file_is_never_stale, "the new target"),
    ("one-link-leased", far.a_hard_linked_file_is_read_without_the_leader, "the other name"),
)
WALK_FAULTS = (
    ("late-listing-kept", walks.a_late_listing_shows_nothing_stale, "the new size"),
)
CRASH_FAULTS = (
    ("dead-helper-obeyed", survival.the_old_helper_deletes_nothing, "the newer file"),
    ("resent-change-executed", survival.an_interrupted_change_is_made_once_and_reported, "the outcome"),
    ("incomplete-file-renamed", survival.a_file_that_lost_writes_replaces_no_other, "the good file"),
    ("attributes-outlive-crash", survival.cached_names_and_sizes_are_not_stale, "its new size"),
    ("names-outlive-crash", survival.cached_names_and_sizes_are_not_stale, "the names"),
    ("steps-lost-in-crash", survival.queued_events_are_raised, "the queued events"),
    ("missed-changes-skipped", survival.a_change_that_was_being_followed_raises_its_events, "gets the change"),
)


def _group(bug, case, words):
    def is_found(cluster):
        try:
            case(cluster)
        except Failure as failure:
            expect(words in str(failure), f"{case.__name__} fails for another reason: {failure}")
        else:
            expect(False, f"{case.__name__} passes")

    is_found.__name__ = f"{bug.replace('-', '_')}_is_found"
    if (bug, case, words) in FAR_FAULTS:
        return Group(far.FarCluster(bug), is_found)
    if (bug, case, words) in WALK_FAULTS:
        return Group(walks.WalkedCluster(bug), is_found)
    if (bug, case, words) in CRASH_FAULTS:
        return Group(survival.CrashingCluster(bug), is_found)
    if case is names.a_full_table_makes_room_and_shows_no_removed_name:
        return Group(FaultyCluster(bug, names_max=names.NAMES_MAX), is_found)
    return Group(FaultyCluster(bug, old_kernel=case in whole.CASES + whole.LEASED_CASES), is_found)


if __name__ == "__main__":
    run_groups(*(_group(*fault) for fault in FAULTS + FAR_FAULTS + WALK_FAULTS + CRASH_FAULTS))
