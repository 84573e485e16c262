#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Transfers of large snapshots between real daemons. The receiver is killed during the transfer, and a bit flips on the
sender's disk."""

import os

from lib.cluster import Cluster, expect_alike
from lib.harness import expect, until
from lib.runner import run

FILE_BYTES = 900_000  # random data, which does not compress
KEPT_SECONDS = 60  # the log is kept for a while for a member that was recently alive
KILLS_MAX = 20
DAMAGES_MAX = 8
SOME_BYTES = 4 << 20  # enough of a file to continue with it


def _leave_behind(cluster, leader, node, name, count):
    """Saves large files until the others have dropped the log entries that `node` would need."""
    last = leader.members()[node.name]["last_index"]
    node.kill()
    os.mkdir(leader / name)
    for i in range(count):
        (leader / f"{name}/{i}").write_bytes(os.urandom(FILE_BYTES))
    for other in cluster.running:
        until(lambda other=other: other.members()[other.name]["first_index"] > last + 1, KEPT_SECONDS,
              f"{other.name} has dropped its log up to {last + 1}")


def _said(node):
    """The log since the last start."""
    return node.log.read_text(errors="replace").split(" starting version=")[-1]


def _has_fetched_some(node):
    try:
        return any(path.stat().st_size >= SOME_BYTES for path in (node.data / "snapshots").rglob("*"))
    except FileNotFoundError:  # the snapshot was installed in the meantime
        return False


def _kill_while_it_fetches(node):
    node.start()
    until(lambda: _has_fetched_some(node) or "_installed" in _said(node), 30, "the node fetches the snapshot")
    node.kill()


def a_receiver_that_is_killed_continues_its_transfer(cluster):
    leader, node = cluster.leader(), cluster.followers()[0]
    _leave_behind(cluster, leader, node, "large", 150)
    for _ in range(KILLS_MAX):
        _kill_while_it_fetches(node)
        if " snapshot_fetch_goes_on " in _said(node) or "_installed" in _said(node):
            break
    node.start().wait_ready()
    expect(" snapshot_fetch_goes_on " in node.log.read_text(errors="replace"), "the node continued the transfer")
    expect_alike(leader / "large", node / "large")


def _flip_a_bit(node):
    tables = sorted((node.data / "store").glob("db-*/*.sst"), key=lambda path: path.stat().st_size)
    with open(tables[-1], "r+b") as file:
        file.seek(tables[-1].stat().st_size // 3)
        byte = file.read(1)[0]
        file.seek(-1, os.SEEK_CUR)
        file.write(bytes([byte ^ 1]))


def _receiver_finds_the_damage(cluster, name):
    """False: a compaction of the leader has read the damaged block first, and the leader has repaired itself."""
    leader, (node, other) = cluster.leader(), cluster.followers()
    _leave_behind(cluster, leader, node, name, 60)
    before = len(_said(leader))
    _flip_a_bit(leader)
    node.start().wait_ready(60)
    expect_alike(other / name, node / name)
    until(lambda: any(word in _said(leader)[before:] for word in (" state_damaged ", " state_mended ")), 60,
          "the leader reports the damage")
    if " state_damaged " in _said(leader):
        expect(" snapshot_fetch_failed " in _said(node), "the node refused the leader's damaged data")
        leader.kill()
        return True
    leader.wait_ready()
    expect_alike(other / name, leader / name)
    return False


def a_damaged_state_does_not_spread_by_snapshot(cluster):
    expect(any(_receiver_finds_the_damage(cluster, f"more{at}") for at in range(DAMAGES_MAX)),
           "a receiver has got damaged data")


if __name__ == "__main__":
    run(Cluster(3, snapshot_count=50), a_receiver_that_is_killed_continues_its_transfer,
        a_damaged_state_does_not_spread_by_snapshot)
