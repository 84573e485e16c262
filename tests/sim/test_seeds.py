#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The fixed seeds of the slower simulators. They all passed at the newest release, and a simulator is deterministic, so
one whose sources have not changed since then runs only a few of them. test_seeds_long.py always runs all."""

import contextlib

from lib.changes import changed_files, sources_of
from lib.harness import BUILDDIR, sh
from lib.runner import Group, run_groups

SECONDS_MAX = 1800


class Seeds(contextlib.nullcontext):
    def __init__(self, changed):
        """changed: the files that have changed, or None to run all seeds."""
        super().__init__(self)
        self._changed = changed

    def run(self, program, always, more):
        """Both are lists of arguments, with one entry for each run of the program."""
        sources = None if self._changed is None else sources_of(program)
        if sources and not self._changed & {*sources, "tests/sim/test_seeds.py"}:
            print(f"NOTE {program} has not changed since the newest release, so make check-long runs most of its seeds")
            more = []
        for arguments in (*always, *more):
            print(sh(f"{program} {arguments}", cwd=BUILDDIR, seconds=SECONDS_MAX), end="")

    def kill_all(self):
        """Each run has its own deadline."""


def the_core(seeds):
    """sim-quick.sh has the first seeds. Only the standard range checks that every fault and rare path occurs."""
    seeds.run("tests/sim/sim", ["--seeds 201..220"], [""])


def whole_nodes(seeds):
    """In the single seed, an older program learns the cluster's version only from a snapshot."""
    seeds.run("tests/sim/stack", ["--seed 18927"], ["--seeds 21..200"])


def the_feed(seeds):
    seeds.run("tests/sim/feed", ["450 1"], [""])


def stages(seeds):
    seeds.run("tests/sim/stages", [""], ["100"])


def rollouts(seeds):
    found_real_bugs = [
        "--seed 500406",  # A machine that was already failing reboots during its stage.
        "--seed 8300584",  # A machine fails its test with its own version of the changed file.
        "--seed 8300268",  # A machine reboots during a test, and its previous files are bad.
        "--seed 8300652"]  # A machine has rejected an edit, and becomes a standby.
    seeds.run("tests/sim/rollout/sim", found_real_bugs, ["", "--bugs"])


def entries(seeds):
    found_real_bugs = [
        "--seed 100856",  # Another entry installs files during the check before the reload of a revocation.
        "--seed 308208"]  # A file is edited between the listing and the check of a change that replaces it.
    seeds.run("tests/sim/entries/sim", found_real_bugs, ["", "--bugs"])


def main(find_changes):
    run_groups(Group(lambda: Seeds(find_changes()), whole_nodes, the_core, the_feed, stages, rollouts, entries),
               mounts=False, needs=["readelf"], seconds=SECONDS_MAX)


if __name__ == "__main__":
    main(changed_files)
