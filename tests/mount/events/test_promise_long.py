#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Like test_promise.py, with fresh seeds and all faults mixed. In the environment, CHANGES sets the total number of
changes, and SEED sets the first seed, which repeats the choices of an earlier run."""

import itertools
import os
import random

from lib.runner import Group, run_groups
from promise import faults
from promise.site import Site
from promise.trial import Trial
from test_promise import NEEDS

CHANGES, CHANGES_PER_SEED = int(os.environ.get("CHANGES", 20000)), 1000
CASE_SECONDS = 1200
SEEDS = itertools.count(int(os.environ.get("SEED") or random.getrandbits(32)))
# These are the weights of the kinds of rounds. Those that have to wait for a timeout are rare.
ALWAYS = {faults.no_fault: 70, faults.late_replay: 15, faults.partition: 1.5, faults.snapshot: 1.5, faults.expiry: 1}
FIRST_HALF = {**ALWAYS, faults.idle_watchers: 8 if faults.SEES_ALL_PROCESSES else 0}
SECOND_HALF = {**ALWAYS, faults.reload: 5, faults.crash: 5, faults.crash_in_reload: 1}


def watchers_follow_random_changes_and_faults(site):
    if not faults.SEES_ALL_PROCESSES:
        print(f"     leaving out the rounds with idle watchers: {faults.NO_SCAN}")
    with Trial(site, next(SEEDS)) as trial:
        print(f"     SEED={trial.seed}")
        while trial.counts["changes"] < CHANGES_PER_SEED:
            weights = FIRST_HALF if trial.counts["changes"] < CHANGES_PER_SEED / 2 else SECOND_HALF
            trial.run_round(*trial.chance.choices(list(weights), weights.values()))


if __name__ == "__main__":
    run_groups(*(Group(Site, watchers_follow_random_changes_and_faults, label=str(number))
                 for number, _ in enumerate(range(0, CHANGES, CHANGES_PER_SEED), 1)),
               needs=NEEDS, seconds=CASE_SECONDS)
