#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs undo in the random histories of undo_histories.py. TEST_SEEDS=FIRST-LAST chooses others."""

import collections
import os

import undo_histories
from lib.harness import Failure, expect
from lib.runner import run
from lib.synced import Site
from lib.users import logged_in

FIRST, LAST = map(int, os.environ.get("TEST_SEEDS", "1-40").split("-"))
RULES = 15


def no_history_breaks_a_rule(site, kind=undo_histories.History):
    logged_in(1, ":")
    checked, failures = collections.Counter(), []
    for seed in range(FIRST, LAST + 1):
        try:
            checked += undo_histories.play(site, seed, kind)
        except Failure as failure:
            failures.append(seed)
            print(f"TEST_SEEDS={seed}-{seed}: {failure}")
    print(*(f"{count:6} times: {rule}" for rule, count in sorted(checked.items())), sep="\n")
    expect(not failures, f"these seeds have failed: {failures}")
    expect(FIRST == LAST or len(checked) == RULES, "every rule was checked")


if __name__ == "__main__":
    run(Site(2), no_history_breaks_a_rule, needs=["setfacl", "useradd"], seconds=240 + LAST - FIRST)
