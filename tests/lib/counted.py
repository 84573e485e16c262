# SPDX-License-Identifier: Apache-2.0
"""A cluster with each kind of member, and observers on each kind of upstream."""

from lib.harness import save, scaled
from lib.metrics import Metrics
from lib.observers import ObservedCluster

WAIT = f"--wait --timeout {int(scaled(40))}s"


class Site(ObservedCluster):
    """Three voters, the learner n4, and n5, which only reads. n1 feeds the relay r1 with o2 (web). o3 (web) follows n2
    or n3, and o4 (db) follows n4."""

    def __init__(self):
        super().__init__(5, election_timeout=2000, voters=3)

    def cert(self, *words):
        if words[0] != "node":
            return super().cert(*words)
        node = self[int(words[1][1:])]
        node.host = f"127.0.0.1{node.name[1:]}"
        return super().cert(*words, node.host)

    def start(self):
        everybody, self.nodes = self.nodes, self.nodes[:3]
        self[1].options["listen_metrics_urls"] = f"http://127.0.0.1:{self.more_ports.take()}"
        super().start()
        self.nodes = everybody
        for node in self[4], self[5]:
            node.options.update(initial_cluster=None, join=self[1].peer_url, listen_peer_urls=node.peer_url)
            node.ensure_running()
        self[1].etcfs("member", "read-only", "n5")
        for profile, path in ("all", "/"), ("web", "/app"), ("db", "/db"):
            self.add_profile(profile, path)
        for name in "app", "db":
            (self[1] / name).mkdir()
            save(self[1] / name / "main", "good\n")
        self.before = "".join(self[1].etcfs(*words.split(), status=None) for words in (
            "status", "status --json", "health", "rollout /app", "rollout --json /app")) + Metrics(self[1]).text
        self.relay = self.add_relay("all", [self[1]], zone="a")
        self.leaf = self.add_observer("web", [self.relay], zone="a")
        self.mover = self.add_observer("web", [self[2], self[3]], zone="b")
        self.db = self.add_observer("db", [self[4]])


def rollout(node, words, status=0):
    return " ".join(node.etcfs("rollout", *words.split(), status=status).split())
