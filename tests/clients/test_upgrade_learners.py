#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The releases expect that all members dial each other. During an upgrade, old and new learners know each other."""

from lib import former
from lib.harness import BUILDDIR, expect, load, save
from lib.learners import WithLearners, closes_seen, wait_all_known, wait_connected
from lib.runner import Group, run_groups


def restart(node, programs):
    node.stop()
    node.program = programs / "etcfsd"
    node.start().wait_ready()


def expect_working(cluster, peers_of_n4):
    n4, n5, n6 = cluster.learners
    wait_connected(n4, peers_of_n4)
    wait_all_known(cluster)
    closes_seen(n4, n5, 1)
    save(n6 / "peers", str(len(peers_of_n4)))
    expect(load(n4 / "peers") == str(len(peers_of_n4)), "saves work")


def upgrade(cluster):
    n1, n2, n3, n4, n5, n6 = cluster
    for node in (n4, n5, n1):
        restart(node, BUILDDIR)
        if node is not n4:
            expect_working(cluster, [n1, n2, n3, n5, n6])
    for node in (n2, n3, n4):  # n4 again: it has never heard n6 then
        restart(node, BUILDDIR)
    expect_working(cluster, [n1, n2, n3, n6])
    restart(n2, cluster.programs)
    expect_working(cluster, [n1, n2, n3, n5, n6])
    for node in (n2, n6):
        restart(node, BUILDDIR)
    expect_working(cluster, [n1, n2, n3])


def from_the_first_release(cluster):
    upgrade(cluster)


def from_the_second_release(cluster):
    upgrade(cluster)


if __name__ == "__main__":
    run_groups(Group(lambda: WithLearners(3, 3, former.programs(former.FIRST)), from_the_first_release),
               Group(lambda: WithLearners(3, 3, former.programs(former.SECOND)), from_the_second_release),
               needs=["ss", "git", "autoreconf"], prepare=former.build_all)
