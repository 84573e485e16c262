#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Voters that are stopped at nearly the same time pass the leadership on, instead of back and forth."""

import re
import signal
import time

from lib.cluster import STOP_SECONDS, SteadyCluster
from lib.harness import expect, load, scaled
from lib.runner import run

ROUNDS = 3


def _wins(cluster):
    return {node.name: len(re.findall(r"leader term=.* self=1", load(node.log))) for node in cluster}


def _next_winner(cluster, before):
    """Polls faster than until(), because the old leader is gone 50 ms after the election."""
    deadline = time.monotonic() + scaled(STOP_SECONDS)
    while (wins := _wins(cluster)) == before:
        expect(time.monotonic() < deadline, "another node wins an election")
        time.sleep(0.001)
    return next(node for node in cluster if wins[node.name] != before[node.name])


def a_leader_does_not_take_the_leadership_back_from_a_stopping_heir(cluster):
    for _ in range(ROUNDS):
        cluster.wait_applied()
        leader = cluster.leader()
        for node in cluster:
            node.wait_ready()
        before = _wins(cluster)
        leader.signal(signal.SIGTERM)
        heir = _next_winner(cluster, before)
        heir.stop()
        expect(leader.process.wait(scaled(STOP_SECONDS)) == 0, "the old leader stops cleanly")
        wins = {name: count - before[name] for name, count in _wins(cluster).items()}
        expect(wins[leader.name] == 0 and wins[heir.name] == 1,
               f"{leader.name} and then {heir.name} were stopped, and the elections were won by {wins}")
        cluster.start()


if __name__ == "__main__":
    run(SteadyCluster(3), a_leader_does_not_take_the_leadership_back_from_a_stopping_heir)
