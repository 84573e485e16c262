#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Nodes cannot reach each other. The majority continues, the others report the problem, and nobody reads old data."""

import errno
import fcntl
import os
import time

from lib.faults import findings, wait_ended, wait_finding
from lib.harness import errno_of, expect, load, save, until
from lib.runner import run
from networked import Networked


def _try_save(path, text):
    return errno_of(save, path, text) == 0


def a_leader_that_is_cut_off_reports_it_and_shows_no_old_data(cluster):
    leader = cluster.leader()
    others = [node for node in cluster if node is not leader]
    save(leader / "file", "before")
    cluster.isolate(leader)
    start = time.monotonic()
    until(lambda: _try_save(others[0] / "file", "after"), 30, "the others continue")
    print(f"       the others saved again after {time.monotonic() - start:.2f} s")
    expect(load(others[1] / "file") == "after", "both others have the save")
    expect(errno_of(load, leader / "file") == errno.EIO, "a read on the isolated node fails with EIO")
    error = errno_of(save, leader / "other", "x")
    expect(error in (errno.EROFS, errno.EIO), f"a save on the isolated node fails: {errno.errorcode.get(error, error)}")
    cluster.heal()
    until(lambda: errno_of(os.stat, leader / "file") == 0, 30, "the isolated node works again")
    expect(load(leader / "file") == "after", "the isolated node has the newest save")
    if error == errno.EROFS:
        expect(not os.path.exists(others[0] / "other"), "a save that failed with EROFS did not happen")


def a_lock_of_a_node_that_is_cut_off_is_lost(cluster):
    """Only a node that can save gets the lock. So data of the old holder is refused, then and later."""
    victim = cluster.leader()
    other = next(node for node in cluster if node is not victim)
    save(victim / "locked", "")
    with open(victim / "locked", "r+", encoding="ascii") as old, open(other / "locked", "r+", encoding="ascii") as new:
        fcntl.flock(old, fcntl.LOCK_EX)
        cluster.isolate(victim)
        os.write(old.fileno(), b"old")
        until(lambda: errno_of(fcntl.flock, new, fcntl.LOCK_EX | fcntl.LOCK_NB) == 0, 30, "another node gets the lock")
        os.write(new.fileno(), b"new")
        os.fsync(new)
        expect(errno_of(os.fsync, old) in (errno.EROFS, errno.EIO), "the old holder cannot save")
        expect(errno_of(os.getxattr, victim / "locked", "user.etcfs.lock_token") == errno.EIO,
               "the old holder has no token")
        cluster.heal()
        victim.wait_ready()
        expect(errno_of(fcntl.flock, old, fcntl.LOCK_UN) == errno.EIO, "the unlock reports the loss")
        # After EROFS from fsync(2), data is left to save, and close(2) tries again.
        expect(errno_of(old.close) in (0, errno.EIO), "the close may report the loss again")
    expect(load(victim / "locked") == "new", "the new holder's content stays")


def _replace_leader(cluster, cut):
    leader = cluster.leader()
    others = [node for node in cluster if node is not leader]
    after = f"after {cut.__name__}"
    save(leader / "file", f"before {cut.__name__}")
    cut(leader)
    start = time.monotonic()
    until(lambda: _try_save(others[0] / "file", after), 30, "the others continue")
    print(f"       {cut.__name__}: the others saved again after {time.monotonic() - start:.2f} s")
    expect(load(others[1] / "file") == after, "both others have the save")
    expect(errno_of(load, leader / "file") == errno.EIO, "the old leader shows no old data")
    cluster.heal()
    until(lambda: errno_of(load, leader / "file") == 0, 30, "the old leader works again")
    expect(load(leader / "file") == after, "the old leader has the newest save")


def a_leader_that_only_sends_is_replaced(cluster):
    _replace_leader(cluster, cluster.deafen)


def a_leader_that_only_receives_is_replaced(cluster):
    _replace_leader(cluster, cluster.mute)


def the_leader_reports_a_broken_link_between_its_followers(cluster):
    for node in cluster:  # A link that an earlier case has cut may still be reconnecting.
        wait_ended(node, "voter_down")
    leader, (one, other) = cluster.leader(), cluster.followers()
    cluster.part(one, other)
    for silent, listener in (one, other), (other, one):
        said = wait_finding(leader, "voter_down", silent.name)
        expect(f"{silent.name} is running, but is not responding to {listener.name}" in said and "MTU" in said, said)
    expect(leader.name not in findings(leader, "voter_down"), "nobody misses the leader")
    cluster.heal()
    for node in cluster:
        wait_ended(node, "voter_down")


def a_broken_link_between_two_nodes_does_not_stop_saves(cluster):
    leader, (one, other) = cluster.leader(), cluster.followers()
    for pair in ((one, other), (leader, one)):
        cluster.part(*pair)
        start = time.monotonic()
        third = next(node for node in cluster if node not in pair)
        for i in range(20):
            until(lambda i=i: _try_save(third / "third", f"{i}"), 30, "the node that reaches both others can save")
        print(f"       {pair[0].name} and {pair[1].name} apart: 20 saves in {time.monotonic() - start:.2f} s")
        until(lambda: cluster.leader() is not None, 30, "there is a leader")
        cluster.heal()
        for node in cluster:
            node.wait_ready()
            expect(load(node / "third") == "19", f"{node.name} has the last save")


def a_node_that_cannot_connect_uses_the_connections_of_the_others(cluster):
    """The node's packets to the peer ports of the others are blocked. So it uses the connections that the others have
    made."""
    for number, node in enumerate((cluster.followers()[0], cluster.leader())):
        cluster.block(node)
        until(lambda node=node, number=number: _try_save(node / "blocked", f"{number}"), 30, "the node can save")
        node.stop()
        node.start().wait_ready()  # it also restarts in this situation
        expect(load(node / "blocked") == f"{number}", "the restarted node can read")
        for other in cluster:
            until(lambda other=other: load(other / ".etcfs/health") == "healthy\n", 30, f"{other.name} is healthy")
        cluster.heal()


def a_node_without_answers_reports_it_everywhere(cluster):
    node = cluster.followers()[0]
    save(node / "unheard", "")
    reports = node.logged("unhealthy reason=")
    cluster.mute(node)
    until(lambda: errno_of(load, node / "unheard") == errno.EIO, 30, "reads fail")
    until(lambda: "unhealthy: no quorum" in load(node / ".etcfs/health"), 30, "the health file reports the problem")
    expect("no quorum" in node.etcfs("status", status=None), "etcfs status reports the problem")
    node.wait_logged("unhealthy reason=", reports)
    cluster.heal()
    until(lambda: load(node / ".etcfs/health") == "healthy\n", 30, "the node is healthy again")
    expect("no quorum" not in node.etcfs("status"), "etcfs status no longer reports the problem")


if __name__ == "__main__":
    run(Networked(reads="linearizable", read_timeout="2s", write_timeout="3s", lock_ttl="3s"),
        a_leader_that_is_cut_off_reports_it_and_shows_no_old_data, a_lock_of_a_node_that_is_cut_off_is_lost,
        a_leader_that_only_sends_is_replaced, a_leader_that_only_receives_is_replaced,
        the_leader_reports_a_broken_link_between_its_followers, a_broken_link_between_two_nodes_does_not_stop_saves,
        a_node_that_cannot_connect_uses_the_connections_of_the_others, a_node_without_answers_reports_it_everywhere,
        needs=["ip", "bridge", "nsenter"], essential=[a_leader_that_is_cut_off_reports_it_and_shows_no_old_data])
