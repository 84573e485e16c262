#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A disk stalls for longer than an election timeout. Its node does not lead, and the others continue."""

import base64
import contextlib
import fcntl
import http.client
import json
import signal
import time

from lib.cluster import STOP_SECONDS, Cluster, is_mounted
from lib.faults import stalled
from lib.harness import Worker, errno_of, expect, load, save, scaled, until
from lib.runner import run

ELECTION_SECONDS = 4  # twice the longest time after which a node without a leader campaigns


def _begin_put(node, key):
    """Returns the connection, without waiting for the answer."""
    connection = http.client.HTTPConnection("127.0.0.1", node.client_port)
    connection.request("POST", "/v3/kv/put", json.dumps({"key": base64.b64encode(key.encode()).decode()}))
    return connection


def expect_that_all_nodes_can_save(cluster):
    for node in cluster:
        node.wait_ready()
        save(node / node.name, "is back")
        expect(all(load(other / node.name) == "is back" for other in cluster), f"{node.name} can save again")


def a_leader_whose_disk_stalls_gives_up_leadership(cluster):
    leader, others = cluster.leader(), cluster.followers()
    with stalled(leader) as has_noticed:
        writer = Worker(lambda: errno_of(save, others[0] / "during", "x"))  # the leader cannot write these saves
        until(lambda: any(other.members()[other.name]["role"] == "leader" for other in others), 30,
              "another node leads")
        writer.stop()
        until(has_noticed, 30, "the old leader has noticed the stall")
        save(others[1] / "while", "its disk stalls")
        expect(load(others[0] / "while") == "its disk stalls", "the others continue")
    expect_that_all_nodes_can_save(cluster)


def a_node_whose_disk_stalls_is_not_elected(cluster):
    leader, others = cluster.leader(), cluster.followers()
    with stalled(others[0]) as has_noticed:
        save(leader / "more", "than it can write")
        until(has_noticed, 30, "the node has noticed the stall")
        refused = leader.etcfs("leader", "move", others[0].name, "--timeout", "5s", status=None)
        expect(leader.members()[others[0].name]["role"] != "leader", f"the node must not become the leader: {refused}")
        leader.stop()  # hands over to the other node
        until(lambda: others[1].members()[others[1].name]["role"] in ("leader", "candidate"), 30,
              "the other node wants to lead")
        end = time.monotonic() + ELECTION_SECONDS
        while time.monotonic() < end:
            role = others[1].members()[others[0].name]["role"]
            expect(role == "follower", f"the node with the stalled disk does not want to lead: {role}")
            time.sleep(0.1)
    leader.start().wait_ready()
    expect_that_all_nodes_can_save(cluster)


def a_follower_whose_disk_stalls_serves_its_connections(cluster):
    """Threads that bring messages and puts do the work of the replica, too. The sync must keep none that is needed."""
    leader, follower = cluster.leader(), cluster.followers()[0]
    puts = []
    with stalled(follower) as has_noticed:
        for number in range(3):  # the first one begins the sync
            puts.append(_begin_put(follower, f"/forwarded-{number}"))
            until(lambda number=number: (leader / f"forwarded-{number}").exists(), 10, "the follower forwards a put")
            until(has_noticed, 10, "the follower has noticed the stall")
        commit = leader.members()[leader.name]["commit"]
        until(lambda: follower.members()[follower.name]["commit"] >= commit, 10, "the follower hears the leader")
        for put in puts:
            put.close()
        follower.signal(signal.SIGTERM)
        until(lambda: not is_mounted(follower.mount), STOP_SECONDS, "the follower begins to stop")
    expect(follower.process.wait(scaled(STOP_SECONDS)) == 0, "the follower stops once its disk is back")
    follower.start().wait_ready()
    expect_that_all_nodes_can_save(cluster)


def a_closed_lock_is_free_although_its_release_is_slow(cluster):
    """As `flock -n` in scripts that run one after the other. A sync takes longer than the fixed wait for a release."""
    save(cluster[1] / "lock", "")
    with contextlib.ExitStack() as stack:
        for node in cluster:
            stack.enter_context(stalled(node, "250ms"))
        for node in (*cluster, *cluster):  # the first lock of a node waits for a lease anyway
            with open(node / "lock", encoding="ascii") as file:
                expect(errno_of(fcntl.flock, file, fcntl.LOCK_EX | fcntl.LOCK_NB) == 0, f"{node.name} gets the lock")


if __name__ == "__main__":
    run(Cluster(3), a_closed_lock_is_free_although_its_release_is_slow,
        a_leader_whose_disk_stalls_gives_up_leadership, a_node_whose_disk_stalls_is_not_elected,
        a_follower_whose_disk_stalls_serves_its_connections, needs=["strace"])
