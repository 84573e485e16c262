#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A million reads (lib/versions.py) with round trips of 2 and 60 ms are neither stale nor torn, while nodes are
stopped, partitioned and reloaded, and the leader changes. TEST_CHECKS sets the number of reads for each round trip."""

import contextlib
import itertools
import os
import random
import signal
import time

from lib.distant import DistantCluster
from lib.restarts import restart
from lib.runner import Group, run_groups
from lib.versions import Versions

CHECKS = int(os.environ.get("TEST_CHECKS", "500000"))
CALM_SECONDS = 6
# A node that delays a save gets no leases for twenty times as long. So most faults are short.
FAULT_SECONDS = (0.05, 0.15, 0.3, 2.5)


@contextlib.contextmanager
def _stopped(pid):
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def _stop(cluster, at, seconds):
    with _stopped(cluster.nodes[at].process.pid):
        time.sleep(seconds)


def _partition(cluster, at, seconds):
    """The node keeps running and sending, but receives nothing, not even recalls."""
    with _stopped(cluster.proxies[at].pid):
        time.sleep(seconds)


def _reload(cluster, at, _):
    restart(cluster.nodes[at])


def _move_leader(cluster, at, _):
    cluster.leader().etcfs("leader", "move", cluster.followers()[at % 2].name, status=None)


def no_read_is_stale_or_torn(cluster):
    chance, done, terms = random.Random(1), 0, cluster[1].status()["term"]
    rounds = list(itertools.product(FAULT_SECONDS, (_stop, _partition, _reload, _move_leader)))
    with Versions(cluster.nodes) as versions:
        while versions.checks < CHECKS or done < len(rounds):
            time.sleep(CALM_SECONDS)
            versions.verify()
            seconds, fault = rounds[done % len(rounds)]
            fault(cluster, chance.randrange(len(cluster.nodes)), seconds)
            for node in cluster:
                node.wait_ready()
            done += 1
    print(f"{done} faults, {cluster[1].status()['term'] - terms} new terms")


if __name__ == "__main__":
    run_groups(*(Group(DistantCluster(3, delay, reads="linearizable"), no_read_is_stale_or_torn, label=f"{delay}ms")
                 for delay in (2, 60)), seconds=3600)
