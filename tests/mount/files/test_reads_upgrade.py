#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Reads in a cluster that is partly upgraded from the newest release. test_reads_upgrade_long.py covers older ones."""

from lib import former
from lib.distant import DistantCluster
from lib.harness import until
from lib.looks import Talk
from lib.runner import run
from lib.versions import Versions

STEPS, MIXED_CHECKS = 24, 20_000


def no_read_is_stale_beside_a_version_that_recalls_for_its_own_changes(cluster):
    """n1 runs version 0.4.0. As the leader, it spares the leases that the others have suspended."""
    cluster[1].program = former.programs(former.FOURTH) / "etcfsd"
    cluster.start()
    with Talk(cluster.nodes, cluster.folder / "local", "talk", 1, count=4) as talk, Versions(cluster.nodes) as versions:
        for leader in cluster[1], cluster[2]:
            if cluster.leader() is not leader:
                cluster[2].etcfs("leader", "move", leader.name)
            checks = versions.checks + MIXED_CHECKS
            for _ in range(STEPS):
                talk.step()
            until(lambda checks=checks: versions.checks > checks, 300, f"files are read while {leader.name} leads")


if __name__ == "__main__":
    run(DistantCluster(3, 14, starts=False), no_read_is_stale_beside_a_version_that_recalls_for_its_own_changes,
        prepare=lambda: former.programs(former.FOURTH))
