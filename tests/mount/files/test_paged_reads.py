#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Reads through the page cache, as before Linux 6.6, are neither stale nor torn (lib/versions.py) while a node is
reloaded or stopped, and the leader changes. TEST_CHECKS sets the number of reads."""

import os
import signal
import time

from lib.cluster import FaultyCluster
from lib.harness import IS_EMULATED, until
from lib.restarts import restart
from lib.runner import Group, run_groups
from lib.versions import Versions

CHECKS = int(os.environ.get("TEST_CHECKS", "10000" if IS_EMULATED else "40000"))
WHOLE_SECONDS = 0.2  # PAGED_MS
STOP_SECONDS = 0.05


def _stop(node):
    node.signal(signal.SIGSTOP)
    time.sleep(STOP_SECONDS)
    node.signal(signal.SIGCONT)


def no_read_through_the_page_cache_is_stale_or_torn(cluster):
    faults = (lambda: restart(cluster[2]), lambda: cluster[1].etcfs("leader", "move", "n2"), lambda: _stop(cluster[3]),
              lambda: None)
    with Versions(cluster.nodes, WHOLE_SECONDS) as versions:
        for fault in faults:
            wanted = versions.checks + CHECKS // len(faults)
            until(lambda wanted=wanted: versions.verify() or versions.checks >= wanted, 300, "the readers go on")
            fault()


if __name__ == "__main__":
    run_groups(Group(FaultyCluster(old_kernel=True), no_read_through_the_page_cache_is_stale_or_torn), seconds=1200)
