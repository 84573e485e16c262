#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Learners have connections only to the voters, and still know each other."""

import time

from lib.faults import findings, wait_ended, wait_finding
from lib.harness import expect, load, save, until
from lib.learners import SECONDS, WithLearners, closes_seen, unreachable, wait_all_known, wait_connected
from lib.runner import Group, run_groups

VALID_SECONDS = 7  # more than an entry of a digest is valid here


def wait_settled(cluster):
    for node in cluster.learners:
        wait_connected(node, cluster.voters)
    wait_all_known(cluster)


def a_learner_has_two_sockets_for_each_voter(cluster):
    wait_settled(cluster)
    wait_connected(cluster[1], cluster.nodes[1:])


def a_learner_knows_the_others(cluster):
    wait_settled(cluster)
    n4, n5, _ = cluster.learners
    save(n5 / "motd", "good morning")
    revision = n5.status()["revision"]
    until(lambda: n4.members()["n5"]["revision"] == revision, SECONDS, "n4 knows how far n5 is")
    there, here = n5.members()["n5"], n4.members()["n5"]
    expect(all(here[field] == there[field] for field in ("role", "version", "keys")), f"{here}\n{there}")
    expect("member_down" not in n4.etcfs("health", status=None) + load(n4 / ".etcfs/metrics"), "nobody is down")
    said = n4.etcfs("rollout", "--wait", "/motd")
    expect(said.count("done") == len(cluster.nodes), said)


def a_close_comes_before_the_next_change(cluster):
    wait_settled(cluster)
    events = closes_seen(cluster[4], cluster[5], 20)
    in_order = events[::2].count("CLOSE_WRITE")  # the kernel releases a file in the background, so it may lose
    expect(len(events) == 40 and in_order >= 15, events)


def a_dead_learner_is_named_until_it_is_back(cluster):
    n4, n5, n6 = cluster.learners
    wait_settled(cluster)
    n6.kill()
    wait_finding(n4, "member_down", "n6")
    n5.stop()
    n5.start().wait_ready()
    until(lambda: unreachable(n5) == {"n6"} and n5.members()["n6"]["version"], SECONDS, "n5 gets the whole table")
    n6.start().wait_ready()
    wait_ended(n4, "member_down")


def no_learner_seems_down_when_the_leader_dies(cluster):
    wait_settled(cluster)
    leader = cluster.leader()
    leader.kill()
    end = time.monotonic() + VALID_SECONDS
    while time.monotonic() < end:
        expect(not findings(cluster[4], "member_down"), "the learners run")
        time.sleep(0.1)
    closes_seen(cluster[4], cluster[5], 1)
    leader.start().wait_ready()


def the_connections_follow_the_votes(cluster):
    n1, n2, n3, n4, n5, n6 = cluster
    n1.etcfs("member", "promote", "n4")
    n1.etcfs("member", "demote", "n3")
    cluster.voters, cluster.learners = [n1, n2, n4], [n3, n5, n6]
    wait_settled(cluster)


def learners_find_the_cluster_after_all_voters_were_replaced(cluster):
    """The new voter dials n3. It cannot dial n4, which has moved, and does not dial n5, which was removed."""
    n1, n2, n3, n4, n5 = cluster
    save(n1 / "motd", "old")
    for node in (n3, n4, n5):
        expect(load(node / "motd") == "old", "it knows all members")
        node.stop()
    n1.etcfs("member", "remove", "n5")
    n1.etcfs("member", "promote", "n2")
    n2.etcfs("member", "remove", "n1")
    n1.wait_removed()
    save(n2 / "motd", "new")
    n4.peer_port = cluster.ports.take()
    n4.options["listen_peer_urls"] = n4.peer_url
    for node in (n3, n4, n5):
        node.start()
    for node in (n3, n4):
        expect(load(node.wait_ready() / "motd") == "new", f"{node.name} has caught up")
    n5.wait_removed()
    wait_all_known(cluster)


if __name__ == "__main__":
    run_groups(Group(WithLearners(3, 3), a_learner_has_two_sockets_for_each_voter, a_learner_knows_the_others,
                     a_close_comes_before_the_next_change, a_dead_learner_is_named_until_it_is_back,
                     no_learner_seems_down_when_the_leader_dies, the_connections_follow_the_votes),
               Group(WithLearners(1, 4), learners_find_the_cluster_after_all_voters_were_replaced), needs=["ss"])
