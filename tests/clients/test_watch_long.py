#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Like test_watch, but longer, in random order, and with nodes that need a snapshot while clients watch them."""

import random

from exercise import NOTICES, Exercise
from lib.cluster import Cluster
from lib.runner import run

ROUNDS = 2
SECONDS = 900  # the case takes about three minutes, which is close to the runner's usual limit


def every_watch_is_told_what_happens_once_and_in_order(cluster):
    nemeses = ["leave_behind"]
    for _ in range(ROUNDS):
        nemeses += ["move_leader", "kill_leader", "kill_follower", "stop_leader", "restart_follower", "compact",
                    "compact_far_back"]
    random.shuffle(nemeses)
    print(f"       {' '.join(nemeses)}", flush=True)
    Exercise(cluster).run(nemeses)


if __name__ == "__main__":
    run(Cluster(3, watch_progress_notify_interval=NOTICES, snapshot_count=50),
        every_watch_is_told_what_happens_once_and_in_order, seconds=SECONDS)
