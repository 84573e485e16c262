#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A member catches up under any leader, whatever has happened to the cluster while it was away. TEST_SEED chooses
another history."""

import os

from histories import History
from lib.runner import Group, run_groups


def all_members_follow_each_leader(history):
    history.play()


def main(seeds):
    seeds = [int(os.environ["TEST_SEED"])] if "TEST_SEED" in os.environ else seeds
    run_groups(*(Group(History(seed), all_members_follow_each_leader, label=f"seed-{seed}") for seed in seeds))


if __name__ == "__main__":
    main([1, 2])
