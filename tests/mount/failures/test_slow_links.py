#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""On a slow link, a large save takes several election timeouts to send, and heartbeats wait behind it. That must cause
no election, and nothing may be sent over and over again."""

import contextlib
import json
import os

from lib.harness import expect, sh, until
from lib.runner import Group, run_groups
from networked import Networked

FILE_BYTES = 1_000_000
SEND_SECONDS = 3  # for one copy of the file; the election timeout is one second
WAIT_SECONDS = 60


class Slowed(Networked):
    def __init__(self, **options):
        super().__init__(write_timeout=f"{WAIT_SECONDS}s", **options)

    @contextlib.contextmanager
    def slow_link(self, sender, connections=1):
        """Limits what the node sends. The block must cause no election, and send the file once on each connection."""
        device = f"tc -n {self._space(sender)} -s -j qdisc {{}} dev eth0 root"
        term = self.leader().status()["term"]
        sh(device.format("add") + f" tbf rate {8 * FILE_BYTES // SEND_SECONDS}bit burst 16kb limit 4mb")
        try:
            yield
            self.wait_applied(seconds=WAIT_SECONDS)
            (self.leader() / "last").touch()  # Any repetition is ahead of this in the queue.
            sent = json.loads(sh(device.format("show")))[0]["bytes"]
        finally:
            sh(device.format("del"))
        expect(all(node.status()["term"] == term for node in self.running), "there was no election")
        expect(FILE_BYTES < sent < (connections + 1) * FILE_BYTES, f"{sender.name} has sent {sent} bytes")


def _pair(cluster):
    """Stops one follower, so that the leader depends on the other. Returns the leader and the two followers."""
    for node in cluster:
        node.ensure_running()
    leader, (follower, stopped) = cluster.leader(), cluster.followers()
    cluster.wait_applied()
    stopped.stop()
    return leader, follower, stopped


def _save(node):
    content = os.urandom(FILE_BYTES)
    (node / "large").write_bytes(content)
    return content


def the_leader_saves(cluster):
    leader, follower, _ = _pair(cluster)
    with cluster.slow_link(leader):
        content = _save(leader)
    expect((follower / "large").read_bytes() == content, "the follower has the file")


def a_follower_saves(cluster):
    leader, follower, _ = _pair(cluster)
    with cluster.slow_link(follower):
        content = _save(follower)
    expect((leader / "large").read_bytes() == content, "the leader has the file")


def a_followers_save_comes_back_slowly(cluster):
    leader, follower, _ = _pair(cluster)
    entries = leader.status()["applied"]
    with cluster.slow_link(leader):
        _save(follower)
    expect(leader.status()["applied"] - entries < 6, "the follower has not repeated its proposal")


def _catch_up(cluster, leader, absent, content, connections=1):
    with cluster.slow_link(leader, connections):
        absent.start().wait_ready(WAIT_SECONDS)
    expect((absent / "large").read_bytes() == content, "it has the file")


def a_member_catches_up_from_the_log(cluster):
    """The leader uses the member's connection until it has dialled its own. A heartbeat on the new one can overtake the
    file, which then looks lost."""
    leader, _, absent = _pair(cluster)
    _catch_up(cluster, leader, absent, _save(leader), connections=2)


def a_member_catches_up_from_a_snapshot(cluster):
    leader, _, absent = _pair(cluster)
    content, index = _save(leader), leader.status()["applied"]

    def is_trimmed():
        (leader / "small").write_text("small")
        return leader.members()[leader.name]["first_index"] > index
    until(is_trimmed, WAIT_SECONDS, "the leader has trimmed its log")
    _catch_up(cluster, leader, absent, content)
    expect(absent.logged("snapshot_fetch ") == 1, "it has fetched one snapshot")


if __name__ == "__main__":
    run_groups(Group(Slowed(), the_leader_saves, a_follower_saves, a_followers_save_comes_back_slowly,
                     a_member_catches_up_from_the_log),
               Group(Slowed(snapshot_count=10), a_member_catches_up_from_a_snapshot),
               needs=["ip", "tc", "nsenter"])
