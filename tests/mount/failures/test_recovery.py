#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The steps of an operator when addresses change or disks are lost, as docs/recovery.md and the log describe them."""

import os
import signal
import subprocess

from lib.cluster import Cluster
from lib.harness import expect, load, save, scaled, sh, until
from lib.runner import Group, after, run_groups

JOIN_SECONDS = 60
IN_THE_WAY = 3  # the exit status if a restart would not help


def ended(node, *words):
    """The daemon must end by itself, and the log must give the reason, with these words."""
    found, said = node.process.wait(scaled(JOIN_SECONDS)), node.log_tail()
    expect(found == IN_THE_WAY and all(word in said for word in words),
           f"{node.name} ended with status {found}:\n{said}")


def url_of(node):
    return node.members()[node.name]["peer_urls"]


def a_single_node_is_made_reachable(cluster):
    """The node began alone. Now another machine wants to join it."""
    node = cluster[1]
    node.stop()
    node.peer_port = cluster.ports.take()
    node.options.update(initial_cluster=None, listen_peer_urls=node.peer_url)
    node.start().wait_ready()
    until(lambda: url_of(node) == node.peer_url, JOIN_SECONDS, "the cluster knows the node's new URL")
    save(node / "before", "one was alone\n")
    expect(load(cluster.join(node).wait_ready() / "before") == "one was alone\n",
           "another node joins through the new URL")


@after(a_single_node_is_made_reachable)
def a_member_without_its_url_names_the_old_one(cluster):
    node = cluster[2]
    node.stop()
    node.options.update(join=None, listen_peer_urls=None)
    node.start()
    ended(node, "peer_url_missing", f"set --listen-peer-urls to {node.peer_url}")
    node.options["listen_peer_urls"] = node.peer_url
    node.start().wait_ready()


def a_lost_disk_is_reported_with_a_remedy_that_works(cluster):
    """The service starts as usual, before anybody knows that the disk is a new one."""
    node = cluster[3]
    save(node / "kept", "kept\n")
    node.kill()
    node.forget()
    node.start()
    ended(node, "directory_lost", "empty this one and join again", "--replace n3, without --initial-cluster")
    node.forget()
    node.options.update(initial_cluster=None, join=cluster[1].peer_url, replace="n3", listen_peer_urls=node.peer_url)
    node.start().wait_ready(JOIN_SECONDS)
    cluster.wait_voters(*cluster)
    expect(load(node / "kept") == "kept\n", "the replaced node has all files")


def a_cluster_recovers_from_a_copy_that_ran_elsewhere(cluster):
    """As if a running machine was cloned, and the clone started. The original reports this, and continues once the copy
    is gone."""
    node, copy = cluster[3], cluster.folder / "copy"
    save(node / "site", "before")
    with open(node / "site", encoding="ascii") as opened:
        node.signal(signal.SIGSTOP)
        try:
            sh(f"cp -a {node.data} {copy}")
        finally:
            node.signal(signal.SIGCONT)
        ports = cluster.ports.take(), cluster.ports.take()
        words = node.command(data_dir=copy, mount=None, listen_peer_urls=f"tcp://127.0.0.1:{ports[0]}",
                             listen_client_urls=f"http://127.0.0.1:{ports[1]}")
        twin = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *words], stderr=subprocess.DEVNULL)
        try:
            until(lambda: "copy of this data directory" in load(node / ".etcfs/health"), 30,
                  "the health file reports the copy")
            expect("copy of this data directory" in node.etcfs("status", status=None), "etcfs status reports the copy")
            expect("copy of this data directory" in sh(f"curl -s {node.client_url}/readyz"), "readyz reports the copy")
            node.wait_logged("data_directory_copied")
        finally:
            twin.kill()
            twin.wait()
        until(lambda: load(node / ".etcfs/health") == "healthy\n", 60, "the node continues by itself")
        expect(opened.read() == "before", "open files stay open")
        save(node / "site", "after")
        expect(load(cluster[1] / "site") == "after", "the node can save again")
    os.remove(node / "site")


def the_state_of_one_node_starts_a_new_cluster(cluster):
    node, saved = cluster[1], cluster.folder / "saved"
    save(node / "site", "before")
    for dead in cluster[2], cluster[3]:
        dead.kill()
        dead.forget()
    until(lambda: not node.status()["has_quorum"], 30, "the node has no quorum")
    node.etcfs("backup", "--local", saved)
    node.stop()
    node.data.rename(cluster.folder / "old")
    node.options.update(initial_cluster=None, listen_peer_urls=node.peer_url, restore=saved)
    node.start().wait_ready()
    expect(load(node / "site") == "before", "the file is there")
    for other in cluster[2], cluster[3]:
        other.options.update(initial_cluster=None, join=node.peer_url, replace=None, listen_peer_urls=other.peer_url)
        other.start().wait_ready(JOIN_SECONDS)
    cluster.wait_voters(*cluster)


if __name__ == "__main__":
    run_groups(
        Group(Cluster(1), a_single_node_is_made_reachable, a_member_without_its_url_names_the_old_one),
        Group(Cluster(3), a_cluster_recovers_from_a_copy_that_ran_elsewhere,
              a_lost_disk_is_reported_with_a_remedy_that_works, the_state_of_one_node_starts_a_new_cluster),
        needs=["setfattr"])
