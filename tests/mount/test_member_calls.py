#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The members are changed with etcdctl, as etcd's manual shows it."""

import json
import subprocess

from cluster import Cluster
from harness import expect, load, require, run, save, until

WAIT_SECONDS = 60
LONG_NAME = ".".join(["a" * 63] * 3 + ["b" * 61])  # the longest host name
ODD_NAME = "rack 7/zürich:1"


def etcdctl(node, *words):
    done = subprocess.run(["etcdctl", "--endpoints", node.client_url, "--command-timeout=30s", *words], text=True,
                          check=False, timeout=WAIT_SECONDS, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    expect(done.returncode == 0, f"etcdctl {' '.join(words)}: {done.stdout}")
    return done.stdout


def members(node):
    return {one.get("name", ""): one for one in json.loads(etcdctl(node, "member", "list", "-w", "json"))["members"]}


def the_listed_urls_can_be_sent_back(cluster):
    n1 = cluster[1]
    before = members(n1)["n1"]
    expect(before["peerURLs"] == [f"http://127.0.0.1:{n1.peer_port}"], f"the list has {before}")
    etcdctl(n1, "member", "update", f"{before['ID']:x}", "--peer-urls", before["peerURLs"][0])
    expect(members(n1)["n1"] == before, "the member is the same")
    expect(n1.members()["n1"]["peer_urls"] == n1.peer_url, "etcfs shows the same URL as before")


def a_member_has_any_name(cluster):
    n1 = cluster[1]
    for name in (LONG_NAME, ODD_NAME):
        node = cluster.join(n1, name=name).wait_ready(WAIT_SECONDS)
        node.stop()
        node.start().wait_ready()
        expect(name in members(n1) and node.status()["name"] == name, f"the members are {list(members(n1))}")
        save(node / "by", name)
        expect(load(n1 / "by") == name, "the member works")
        n1.etcfs("member", "remove", name)
        node.wait_removed()


if __name__ == "__main__":
    require("etcdctl")
    run(Cluster(1),
        the_listed_urls_can_be_sent_back,
        a_member_has_any_name)
