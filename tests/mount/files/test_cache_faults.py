#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Tests the tests of the kernel's caches: each planted fault (faulty.c) must make a case fail, for the right reason."""

import test_read_leases as leases
import test_whole_files as whole
from lib.cluster import FaultyCluster
from lib.harness import Failure, expect
from lib.runner import Group, run_groups

FAULTS = (
    ("cached-without-lease", leases.a_recall_ends_the_cached_directory_and_none_is_cached_without_a_lease, "the time"),
    ("cached-after-recall", leases.a_recall_ends_the_cached_directory_and_none_is_cached_without_a_lease, "time 0"),
    ("attributes-kept", leases.a_save_ends_the_cached_attributes, "the new size"),
    ("names-not-doubted", leases.a_walk_waits_until_a_removed_name_has_expired, "the old name"),
    ("directory-not-held", leases.a_walk_waits_until_a_removed_name_has_expired, "the old name"),
    ("own-name-kept", leases.a_rename_here_leaves_no_cached_name_behind, "the second name"),
    ("replayed-name-kept", leases.a_repeated_rename_leaves_no_cached_name_behind, "the second name"),
    ("attributes-with-name", leases.a_save_ends_the_cached_attributes, "the new size"),
    ("readers-ignored", whole.readers_beside_saves_get_whole_files, "bytes of"),
    ("new-size-trusted", whole.a_read_that_waited_for_a_reader_gets_the_new_size, "it reads"),
    ("replay-passes-readers", whole.a_mapping_follows_when_the_reader_is_done, "the mapping"),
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
    return Group(FaultyCluster(bug, old_kernel=case in whole.CASES), is_found)


if __name__ == "__main__":
    run_groups(*(_group(*fault) for fault in FAULTS))
