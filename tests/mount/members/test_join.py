#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A machine joins a running cluster with only the URL of a member. Also what happens if it may not join."""

import signal

from lib.cluster import REMOVED, STOP_SECONDS, Cluster, is_mounted
from lib.harness import expect, load, save, scaled, until
from lib.runner import after, run

IN_THE_WAY = 3  # the exit status if a restart would not help


def contents(node):
    return {path.name: load(path) for path in sorted(node.mount.iterdir())}


def refused(node, status, *words):
    """The daemon must exit with this status and leave no mount. The log must give the reason, with these words."""
    found = node.process.wait(scaled(STOP_SECONDS))
    said = node.log_tail()
    expect(found == status, f"{node.name} ended with status {found}, not {status}:\n{said}")
    for word in words:
        expect(word in said, f"{node.name} does not say {word!r}:\n{said}")
    expect(not is_mounted(node.mount), f"{node.name} left its mount behind")


def attempt(cluster, **options):
    """The fourth machine tries to join with these options and an empty data directory."""
    if len(cluster.nodes) < 4:
        return cluster.join(cluster[2], **options)
    node = cluster[4]
    node.forget()
    node.options.update({"name": "n4", "join": cluster[2].peer_url, "election_timeout": "1s", "replace": None,
                         **options})
    return node.start()


def two_machines_join_a_single_node(cluster):
    save(cluster[1] / "before", "there was one\n")
    second = cluster.join(cluster[1]).wait_ready()
    expect(load(second / "before") == "there was one\n", "the second node has the earlier files")
    third = cluster.join(second)  # this member does not lead, but names the leader
    third.wait_ready()
    save(third / "after", "now there are three\n")
    for node in cluster:
        expect(contents(node) == {"before": "there was one\n", "after": "now there are three\n"},
               f"{node.name} has all files")
    cluster.wait_voters(*cluster)
    ids = {member["id"] for member in cluster[1].members().values()}
    expect(len(ids) == 3, "each member has its own id")


@after(two_machines_join_a_single_node)
def a_joiner_that_restarts_is_the_same_member(cluster):
    node = cluster[3]
    before = node.status()["member_id"]
    node.stop()
    save(cluster[1] / "meanwhile", "two wrote\n")
    node.start().wait_ready()
    expect(load(node / "meanwhile") == "two wrote\n", "the node has the changes that it missed")
    expect("join_ignored" in node.log_tail(), "the log says that --join has no effect any more")
    node.stop()
    node.options["join"] = None  # the data directory is enough
    node.start().wait_ready()
    expect(node.status()["member_id"] == before and len(node.members()) == 3, "the node is the same member")


@after(two_machines_join_a_single_node)
def a_joiner_without_an_answer_waits_and_can_be_stopped(cluster):
    node = attempt(cluster, join="tcp://127.0.0.1:1")
    until(lambda: "waits_for" in node.log_tail(), 30, "the log says what the node waits for")
    expect("127.0.0.1:1" in node.log_tail() and not is_mounted(node.mount),
           "the node waits for an answer from this URL, without a mount")
    node.signal(signal.SIGTERM)
    refused(node, 0, "join_given_up")


@after(two_machines_join_a_single_node)
def joining_at_a_client_url_is_refused(cluster):
    node = attempt(cluster, join=cluster[1].client_url)
    refused(node, IN_THE_WAY, "join_failed", "peer URL", "client URL")


@after(two_machines_join_a_single_node)
def a_taken_name_and_another_election_timeout_are_refused(cluster):
    node = attempt(cluster, name="n1")
    refused(node, IN_THE_WAY, "join_refused", "the name n1 belongs to member", "--replace")
    node = attempt(cluster, election_timeout="3s")
    refused(node, IN_THE_WAY, "join_refused", "--election-timeout 1000ms")
    node = attempt(cluster, replace="nobody")
    refused(node, IN_THE_WAY, "join_refused", "no member named nobody")
    expect(len(cluster[1].members()) == 3, "no refused node was added")


@after(a_taken_name_and_another_election_timeout_are_refused)
def a_node_that_began_to_join_does_not_start_a_cluster(cluster):
    cluster[4].options.update(join=None, replace=None)
    cluster[4].start()
    refused(cluster[4], IN_THE_WAY, "join_unfinished", "--join URL")


@after(two_machines_join_a_single_node)
def a_joiner_that_lost_its_disk_takes_its_own_place(cluster):
    node = cluster[3]
    before = node.status()["member_id"]
    node.kill()
    node.forget()
    node.options["join"] = cluster[1].peer_url
    node.start()
    refused(node, IN_THE_WAY, "join_refused", "the name n3 belongs to member", "--replace")
    node.options["replace"] = "n3"
    node.start().wait_ready()
    until(lambda: before not in [member["id"] for member in cluster[1].status()["members"]], 30,
          "the old member is gone")
    cluster.wait_voters(*cluster.running)
    expect(contents(node) == contents(cluster[1]), "the new member has all files")
    expect(node.status()["member_id"] != before, "the new member has a new id")


@after(two_machines_join_a_single_node)
def a_removed_node_ends_and_does_not_start_again(cluster):
    node = cluster[3]
    cluster[1].etcfs("member", "remove", node.name)
    node.wait_removed()
    node.start()
    refused(node, REMOVED, "removed", "--join URL and an empty data directory")
    save(cluster[1] / "later", "two go on\n")
    expect(load(cluster[2] / "later") == "two go on\n", "the others continue")


@after(two_machines_join_a_single_node)
def a_node_that_was_removed_while_stopped_learns_it_from_the_others(cluster):
    node = attempt(cluster).wait_ready()
    until(lambda: node.name in cluster[1].members(), 30, "the node is a member")
    node.stop()
    cluster[1].etcfs("member", "remove", node.name)
    node.start()
    node.wait_removed()
    expect(node.name not in cluster[1].members(), "the others no longer list the removed member")


if __name__ == "__main__":
    run(Cluster(1, heartbeat_interval="100ms", election_timeout="1s"), two_machines_join_a_single_node,
        a_joiner_that_restarts_is_the_same_member, a_joiner_without_an_answer_waits_and_can_be_stopped,
        joining_at_a_client_url_is_refused, a_taken_name_and_another_election_timeout_are_refused,
        a_node_that_began_to_join_does_not_start_a_cluster, a_joiner_that_lost_its_disk_takes_its_own_place,
        a_removed_node_ends_and_does_not_start_again,
        a_node_that_was_removed_while_stopped_learns_it_from_the_others)
