#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""If a program would follow a change on a local disk, it follows it on every node, however the change was made.

Each case makes random changes with its name as the seed. promise/trial.py explains how the watchers are checked."""

import os
import signal

from lib.harness import IS_EMULATED, expect
from lib.runner import run
from promise import edits, entrances, faults
from promise.site import Site
from promise.trial import Trial

EMULATED_ROUNDS_MAX = 2
NEEDS = ["ip", "nsenter", "ss"]


def _case(name, rounds, make_changes, allowed_edits=edits.ALL):
    def case(site):
        with Trial(site, name, allowed_edits) as trial:
            for _ in range(min(rounds, EMULATED_ROUNDS_MAX) if IS_EMULATED else rounds):
                trial.run_round(make_changes)
        expect(trial.counts["watchers checked"] > trial.counts["watchers excused"], "most watchers work on tmpfs")
    case.__name__ = f"watchers_follow_{name}"
    return case


def _through(*ways):
    def no_fault(trial):
        trial.change_some(ways)
    return no_fault


def _while_stopped(trial):
    """The nodes then learn that a file was closed before they have applied its changes."""
    daemons = [node.daemon_pid() for node in trial.site.watching]
    for pid in daemons:
        os.kill(pid, signal.SIGSTOP)
    try:
        for app in trial.apps:
            trial.change(app, entrances.mount)
    finally:
        for pid in daemons:
            os.kill(pid, signal.SIGCONT)


def _snapshot(trial):
    """A snapshot takes long, so a second trial shares it, in which every application swaps a directory."""
    def snapshot(swaps):
        with faults.catching_up_by_snapshot(trial.site):
            for _ in range(5):
                trial.change_some(entrances.REMOTE)
            for number, app in enumerate(swaps.apps):
                swaps.change(app, entrances.mount if number % 3 else entrances.together)

    with Trial(trial.site, "swaps_in_a_snapshot", [edits.replace_directory]) as swaps:
        swaps.run_round(snapshot)


CASES = [
    _case("touched_files", 2, _through(entrances.mount), [edits.touch]),
    _case("replaced_files_and_links", 2, _through(entrances.together, entrances.apply, entrances.restore),
          [edits.replace, edits.replace_all, edits.swap_link]),
    _case("files_renamed_while_open", 2, _while_stopped, [edits.rename_while_open]),
    _case("swapped_directories", 2, _through(entrances.together), [edits.replace_directory]),
    _case("deleted_directories", 3, faults.late_replay, [edits.delete_directory, edits.replace_directory]),
    _case("all_kinds_of_changes", 12, faults.no_fault),
    _case("changes_after_being_idle", 1, faults.idle_watchers),
    _case("changes_that_are_replayed_late", 4, faults.late_replay),
    _case("files_that_expire", 1, faults.expiry),
    _case("changes_during_a_reload", 1, faults.reload),
    _case("changes_during_a_crash", 1, faults.crash),
    _case("changes_during_a_partition", 1, faults.partition),
    _case("changes_in_a_snapshot", 1, _snapshot),
]

if __name__ == "__main__":
    run(Site(), *CASES, needs=NEEDS)
