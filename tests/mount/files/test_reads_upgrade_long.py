#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Reads while nodes of earlier releases are replaced in place. The second release knew no read leases."""

import os
import shlex
import signal
import time

from lib import former
from lib.cluster import Cluster
from lib.distant import DistantCluster
from lib.harness import BUILDDIR, Worker, errno_of, expect, load, save, sh, until
from lib.looks import Talk
from lib.restarts import restart
from lib.runner import Group, run_groups
from lib.versions import Versions

STEPS, UPGRADES, READERS, MIXED_SAVES, MIXED_CHECKS = 24, 3, 3, 100, 20_000


def _install(node, folder):
    node.program = node.folder / "etcfsd"
    node.program.unlink(missing_ok=True)
    node.program.symlink_to(folder / "etcfsd")


def _replace(node, folder):
    _install(node, folder)
    restart(node)
    node.wait_ready()


def _start_former(cluster):
    for node in cluster:
        _install(node, former.programs(former.SECOND))
    cluster.start()


def no_answer_is_old_under_old_and_new_leaders(cluster):
    n1, n2, _ = cluster
    _start_former(cluster)
    with Talk(cluster.nodes, cluster.folder / "local", "talk", 1) as talk:
        for upgraded, leader in ((n1, n2), (None, n1), (n2, n2), (cluster[3], n1)):
            if upgraded:
                _replace(upgraded, BUILDDIR)
            if cluster.leader() is not leader:
                n1.etcfs("leader", "move", leader.name)
            for _ in range(STEPS):
                talk.step()
    for node in cluster:
        until(lambda node=node: node.requests_for(os.stat, node / "talk/0/held", times=1000) < 0.1, 30,
              f"the kernel of {node.name} answers stat by itself")


def no_answer_is_old_with_a_share_of_the_lease(cluster):
    """Only earlier releases implement --share-lease. This one accepts the option, and ignores it."""
    n1, n2, _ = cluster
    for node in cluster:
        node.options.update(share_lease=True, read_leases="false")
        _install(node, former.programs(former.THIRD))
    cluster.start()
    with Talk(cluster.nodes, cluster.folder / "local", "talk", 1) as talk:
        for upgraded, leader in ((None, n1), (n1, n1), (None, n2)):
            if upgraded:
                _replace(upgraded, BUILDDIR)
            if cluster.leader() is not leader:
                n1.etcfs("leader", "move", leader.name)
            for _ in range(STEPS):
                talk.step()


def no_read_is_stale_beside_a_version_without_exclusions_and_subtrees(cluster):
    """n1 runs version 0.3.0, and is first the leader, then a follower. The delay is enough for subtree leases."""
    _install(cluster[1], former.programs(former.THIRD))
    cluster.start()
    with Versions(cluster.nodes) as versions:
        for leader in cluster[1], cluster[2]:
            if cluster.leader() is not leader:
                cluster[2].etcfs("leader", "move", leader.name)
            saves = sum(versions.floors) + MIXED_SAVES
            until(lambda saves=saves: sum(versions.floors) > saves, 60, f"files are saved while {leader.name} leads")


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


def programs_do_not_notice_the_end_of_the_mode_open(cluster):
    """The former daemon makes threads walk their path again, and the kernel does that only once."""
    def swap():
        save(writer / "next", "text")
        os.rename(writer / "next", writer / "file")
        time.sleep(0.005)

    def read():
        errors.add(errno_of(load, reader / "file"))
        time.sleep(0.001)

    writer, reader, _ = cluster
    errors, reader.options["config_file"] = set(), reader.folder / "conf"
    save(reader.folder / "conf", "reads = open\n")
    _start_former(cluster)
    save(writer / "held", "held")
    swap()
    with open(reader / "held", encoding="ascii") as held:
        workers = [Worker(swap), *(Worker(read) for _ in range(READERS))]
        for folder in [BUILDDIR, former.programs(former.SECOND)] * (UPGRADES - 1) + [BUILDDIR]:
            _replace(reader, folder)
        save(reader.folder / "conf", "")
        restart(reader)
        for worker in workers:
            worker.stop()
        expect(held.read() == "held", "the open file stays")
    expect(errors == {0}, f"the readers got the errors {errors}")


def an_upgrade_keeps_a_mount_with_many_cached_names(cluster):
    """Version 0.3.0 unmounts if its helper needs too long for the names. A stopped helper always does."""
    node = cluster[1]
    _install(node, former.programs(former.THIRD))
    node.start().wait_ready()
    save(node / "cached", "text")
    until(lambda: node.requests_for(os.stat, node / "cached") < 0.5, 30, "the kernel caches the name")
    root = os.open(node.mount, os.O_RDONLY)
    os.kill(*node.helpers("etcfs-names"), signal.SIGSTOP)
    _install(node, BUILDDIR)
    sh(shlex.join(node.command(reload=True)))
    expect(os.listdir(root) == ["cached"], "the open directory stays")
    os.close(root)


if __name__ == "__main__":
    run_groups(Group(Cluster(3, starts=False), no_answer_is_old_under_old_and_new_leaders),
               Group(Cluster(3, starts=False), no_answer_is_old_with_a_share_of_the_lease),
               Group(DistantCluster(3, 14, starts=False),
                     no_read_is_stale_beside_a_version_without_exclusions_and_subtrees),
               Group(DistantCluster(3, 14, starts=False),
                     no_read_is_stale_beside_a_version_that_recalls_for_its_own_changes),
               Group(Cluster(3, starts=False), programs_do_not_notice_the_end_of_the_mode_open),
               Group(Cluster(1, starts=False), an_upgrade_keeps_a_mount_with_many_cached_names),
               prepare=lambda: [former.programs(release) for release in (former.SECOND, former.THIRD, former.FOURTH)])
