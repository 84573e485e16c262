#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Nodes join, are replaced, lose their vote and leave, with one command each. Files that are saved meanwhile stay."""

import json

from lib.cluster import REMOVED, Cluster, expect_alike
from lib.harness import expect, load, save, scaled, until
from lib.ledger import Ledger
from lib.runner import after, run

FAILED, USAGE, NO_MEMBER = 1, 2, 3
JOIN_SECONDS = 60


def one_node_becomes_three_while_files_are_saved(cluster):
    n1 = cluster[1]
    save(n1 / "before", "before")
    with Ledger([n1], "grow") as ledger:
        ledger.wait_saves(20, until)
        n2 = cluster.join(n1).wait_ready(JOIN_SECONDS)
        until(lambda: n1.members()["n2"]["caught_up"], JOIN_SECONDS, "n2 has caught up")
        expect(n1.voters() == {"n1"}, "only one of two nodes votes")
        expect("caught up" in _line(n1.etcfs("status"), "n2"), f"etcfs status says so:\n{n1.etcfs('status')}")
        n3 = cluster.join(n2).wait_ready(JOIN_SECONDS)  # through a member that does not lead
        cluster.wait_voters(n1, n2, n3)
        ledger.add(n3)
        ledger.wait_saves(50, until)
    print(f"       {ledger.summary()}")
    ledger.check_failures([n1, n3], allowed=())
    ledger.check(cluster)
    for node in (n2, n3):
        expect(load(node / "before") == "before", "the new node has the earlier files")
        expect_alike(n1.mount, node.mount)


def _line(text, name):
    return next((line for line in text.splitlines() if line.startswith(name)), "")


@after(one_node_becomes_three_while_files_are_saved)
def a_joined_node_restarts_with_the_same_options(cluster):
    n3 = cluster[3]
    n3.stop()
    save(cluster[1] / "meanwhile", "meanwhile")
    n3.start().wait_ready()
    expect(load(n3 / "meanwhile") == "meanwhile", "the restarted node has caught up")
    expect(len(cluster[1].members()) == 3, "the restarted node is the same member")


@after(one_node_becomes_three_while_files_are_saved)
def all_nodes_restart_at_once_and_are_the_same_members(cluster):
    before = {name: member["id"] for name, member in cluster[1].members().items()}
    cluster.kill_all()
    cluster.start()
    for node in cluster:
        until(lambda node=node: {name: member["id"] for name, member in node.members().items()} == before,
              JOIN_SECONDS, f"{node.name} knows the members")
    expect(load(cluster[2] / "before") == "before", "the restarted nodes have their files")


@after(one_node_becomes_three_while_files_are_saved)
def leadership_moves_to_the_requested_node(cluster):
    for node in (cluster[2], cluster[3], cluster[1]):
        asked = cluster.followers()[0]  # not the leader: it passes the request on
        said = asked.etcfs("leader", "move", node.name)
        expect(node.name in said, f"etcfs leader move says: {said}")
        for other in cluster:
            until(lambda other=other, node=node: other.etcfs("leader").strip() == node.name, 10,
                  f"{other.name} knows that {node.name} leads")
        save(asked / "led by", node.name)
    cluster[2].etcfs("leader", "move")
    until(lambda: cluster.leader() is not cluster[1], 10, "another node leads")


@after(one_node_becomes_three_while_files_are_saved)
def commands_for_unknown_members_change_nothing(cluster):
    n1 = cluster[1]
    for words in (["member", "remove", "n9"], ["member", "promote", "abcdef"], ["leader", "move", "n9"]):
        said = n1.etcfs(*words, status=NO_MEMBER)
        expect(words[-1] in said and all(name in said for name in ("n1", "n2", "n3")), f"etcfs {words} says: {said}")
    expect("n2" in n1.etcfs("member", "add", "n2", "tcp://127.0.0.1:1", status=FAILED), "a name cannot be used twice")
    said = n1.etcfs("member", "add", "n9", cluster[3].peer_url, status=FAILED)
    expect("n3" in said or cluster[3].peer_url in said, f"an address cannot be used twice: {said}")
    for url in ("n9", "tcp://127.0.0.1", "ftp://127.0.0.1:1"):
        expect(url in n1.etcfs("member", "add", "n9", url, status=USAGE), f"{url} is refused")
    expect(list(n1.members()) == ["n1", "n2", "n3"], "nothing has changed, and the list is sorted")


@after(one_node_becomes_three_while_files_are_saved)
def a_demoted_member_has_all_files_and_no_vote(cluster):
    n1, n2, n3 = cluster
    identity = n1.members()["n3"]["id"]
    n1.etcfs("member", "demote", identity)  # this time by its id
    until(lambda: n1.voters() == {"n1", "n2"}, 10, "two members vote")
    cluster.wait_applied(n2)
    expect("demoted" in _line(n2.etcfs("status"), "n3"), f"etcfs status says so:\n{n2.etcfs('status')}")
    save(n3 / "learner", "saved on a learner")
    expect(load(n1 / "learner") == "saved on a learner", "a learner reads and writes like the others")
    n2.etcfs("member", "promote", "n3")
    cluster.wait_voters(n1, n2, n3)


@after(one_node_becomes_three_while_files_are_saved)
def a_member_moves_to_another_address(cluster):
    n1, n2, n3 = cluster
    n3.stop()
    n3.peer_port = cluster.ports.take()
    n3.options.update(listen_peer_urls=n3.peer_url, initial_advertise_peer_urls=n3.peer_url)
    n1.etcfs("member", "update", "n3", n3.peer_url)
    n3.start().wait_ready()
    save(n2 / "moved", "to another port")
    expect(load(n3 / "moved") == "to another port", "n3 has what was saved after it moved")
    until(lambda: n2.members()["n3"]["reachable"], 30, "the others reach n3 at its new address")
    expect(n2.members()["n3"]["peer_urls"] == n3.peer_url, "the member list has the new address")


@after(one_node_becomes_three_while_files_are_saved)
def a_removal_that_would_lose_the_quorum_is_refused(cluster):
    n1, n2, n3 = cluster
    n3.kill()
    until(lambda: not n1.members()["n3"]["reachable"], 30, "n1 knows that n3 is down")
    said = n1.etcfs("member", "remove", "n2", status=FAILED)
    print("       " + said.strip())
    expect("n3" in said or "quorum" in said or "majority" in said, f"the message gives the reason: {said}")
    expect(n1.voters() == {"n1", "n2", "n3"}, "the refused removal changed nothing")
    save(n2 / "still", "written")


@after(a_removal_that_would_lose_the_quorum_is_refused)
def a_dead_node_is_replaced_by_one_command(cluster):
    n1, n2, n3 = cluster
    with Ledger([n1, n2], "replace") as ledger:
        ledger.wait_saves(20, until)
        n4 = cluster.join(n1, replace="n3").wait_ready(JOIN_SECONDS)
        cluster.wait_voters(n1, n2, n4)
        ledger.wait_saves(20, until)
    until(lambda: set(n1.members()) == {"n1", "n2", "n4"}, 30, "n4 has taken the place of n3")
    ledger.check_failures([n1, n2], allowed=())
    ledger.check([n1, n2, n4])
    n3.start()  # it was down, and does not know that it was removed
    n3.wait_removed()


@after(a_dead_node_is_replaced_by_one_command)
def a_lost_disk_is_replaced_under_the_same_name_and_address(cluster):
    n1, n2, _, n4 = cluster
    old = n1.members()["n4"]["id"]
    n4.kill()
    n4.forget()
    n4.options["replace"] = old
    n4.start().wait_ready(JOIN_SECONDS)
    cluster.wait_voters(n1, n2, n4)
    until(lambda: old not in {member["id"] for member in n1.status()["members"]}, 30, "the old member is not listed")
    expect(load(n4 / "before") == "before", "the new member has all files")


@after(a_dead_node_is_replaced_by_one_command)
def a_removed_node_reports_it_and_ends(cluster):
    n1, n2, _, n4 = cluster
    said = json.loads(n1.etcfs("member", "remove", "n4", "--json"))
    expect(said["id"], f"the answer has the id: {said}")
    n4.wait_removed()
    cluster.wait_applied(n1)
    expect(set(n1.members()) == {"n1", "n2"}, "the removed node is no longer listed")
    n4.start()
    expect(n4.process.wait(scaled(JOIN_SECONDS)) == REMOVED, "the removed node's data directory cannot be used again")
    expect("data-dir" in n4.log_tail() or str(n4.data) in n4.log_tail(), f"the log says what to do:\n{n4.log_tail()}")
    save(n2 / "after", "after")
    expect(load(n1 / "after") == "after", "the others continue")


@after(a_removed_node_reports_it_and_ends)
def a_leader_can_be_removed(cluster):
    leader = cluster.leader()
    other = cluster.followers()[0]
    leader.etcfs("member", "remove", leader.name)
    leader.wait_removed()
    until(lambda: other.voters() == {other.name}, 30, "one voter is left")
    save(other / "alone", "alone")
    said = other.etcfs("member", "remove", other.name, status=FAILED)
    print("       " + said.strip())
    expect("no voter would be left" in said, f"the last voter cannot be removed: {said}")


def an_initial_member_that_comes_after_another_was_removed_is_replaced(_):
    """Too few are left who know whether it has existed before."""
    with Cluster(3, starts=False) as cluster:
        n1, n2, n3 = cluster
        for node in (n1.start(), n2.start()):
            node.wait_ready()
        cluster.join(n1, replace="n2").wait_ready(JOIN_SECONDS)
        n2.wait_removed()
        n3.start()
        until(lambda: "join with --replace" in load(n3.log), JOIN_SECONDS, "the log names the remedy")
        n3.stop()
        n3.forget()
        n3.options.update(initial_cluster=None, join=n1.peer_url, listen_peer_urls=n3.peer_url, replace="n3")
        n3.start().wait_ready(JOIN_SECONDS)
        save(n3 / "late", "it has come")
        expect(load(n1 / "late") == "it has come", "it is a member")


if __name__ == "__main__":
    run(Cluster(1), one_node_becomes_three_while_files_are_saved, a_joined_node_restarts_with_the_same_options,
        all_nodes_restart_at_once_and_are_the_same_members, leadership_moves_to_the_requested_node,
        commands_for_unknown_members_change_nothing, a_demoted_member_has_all_files_and_no_vote,
        a_member_moves_to_another_address, a_removal_that_would_lose_the_quorum_is_refused,
        a_dead_node_is_replaced_by_one_command, a_lost_disk_is_replaced_under_the_same_name_and_address,
        a_removed_node_reports_it_and_ends, a_leader_can_be_removed,
        an_initial_member_that_comes_after_another_was_removed_is_replaced,
        essential=[one_node_becomes_three_while_files_are_saved, leadership_moves_to_the_requested_node,
                   a_demoted_member_has_all_files_and_no_vote])
