#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A cluster grows from one node to five and shrinks back to one while every node writes and reads. Nothing is lost."""

import errno
import time
from collections import Counter

from lib.cluster import Cluster, expect_alike
from lib.harness import Worker, expect, load, until
from lib.ledger import CERTAIN, Ledger
from lib.runner import run

JOIN_SECONDS = 90
SAVES = 100  # between two changes
RETRYABLE = (CERTAIN, errno.EIO)  # documented: the change did not happen, or it may have happened


class Readers:
    """A reader on each node. Counts the errors."""

    def __init__(self, path):
        self.path, self.reads, self.failed, self._workers = path, 0, {}, {}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for worker in self._workers.values():
            worker.stop()

    def add(self, node):
        self.failed[node.name] = Counter()
        self._workers[node.name] = Worker(lambda: self._step(node))

    def leave(self, node):
        self._workers.pop(node.name).stop()

    def _step(self, node):
        try:
            load(node / self.path)
            self.reads += 1
        except OSError as error:
            self.failed[node.name][error.errno] += 1
        time.sleep(0.005)  # so that readers leave processor time to the writers

    def check(self, nodes):
        failures = sum(errors.total() for errors in self.failed.values())
        expect(self.reads > failures, f"most reads succeed, but {self.reads} did, and {failures} failed")
        for node in nodes:
            others = [errno.errorcode[error] for error in self.failed[node.name] if error != errno.EIO]
            expect(not others, f"reads on {node.name} failed: {others}")


def a_cluster_grows_to_five_and_shrinks_to_one_under_load(cluster):
    n1 = cluster[1]
    with Ledger([n1], "load") as ledger, Readers("load") as readers:
        readers.add(n1)
        ledger.wait_saves(SAVES, until)
        for size in (3, 5):
            grow(cluster, size, ledger, readers)
            settled(cluster.running, ledger)
        while len(cluster.running) > 1:
            shrink(cluster, ledger, readers)
            if len(cluster.running) == 3:
                settled(cluster.running, ledger)
        ledger.wait_saves(SAVES, until)
        last = cluster.running
        print(f"       {ledger.summary()}, {readers.reads} reads; on {last[0].name} failed "
              f"{sum(ledger.failed[last[0].name].values())} saves, {sum(readers.failed[last[0].name].values())} reads")
    ledger.check_failures(last, RETRYABLE)
    readers.check(last)
    ledger.check(last)
    again = cluster.join(last[0]).wait_ready(JOIN_SECONDS)
    ledger.check([again])
    expect_alike(last[0].mount, again.mount)


def grow(cluster, size, ledger, readers):
    """Two nodes join at once, through different members."""
    joined = [cluster.join(cluster.running[i]) for i in range(size - len(cluster.running))]
    for node in joined:
        node.wait_ready(JOIN_SECONDS)
        ledger.add(node)
        readers.add(node)
    cluster.wait_voters(*cluster.running, seconds=JOIN_SECONDS)
    ledger.wait_saves(SAVES, until)
    print(f"       {size} vote; {ledger.summary()}")


def shrink(cluster, ledger, readers):
    """Removes the leader and a follower in turn. The node's own writer continues until the node is gone."""
    leads = len(cluster.running) % 2 == 0
    node = cluster.leader() if leads else cluster.followers()[-1]
    left = [other for other in cluster.running if other is not node]
    left[0].etcfs("member", "remove", node.name)
    node.wait_removed()
    ledger.leave(node)
    readers.leave(node)
    cluster.wait_voters(*left, seconds=JOIN_SECONDS)
    ledger.wait_saves(SAVES, until)
    ledger.check_failures(left, RETRYABLE)
    readers.check(left)
    print(f"       {node.name}, {'the leader' if leads else 'a follower'}, is removed; {ledger.summary()}")


def settled(nodes, ledger):
    """While the cluster keeps running, each node must have everything that was acknowledged so far."""
    with ledger.paused():
        ledger.check(nodes)
        for node in nodes[1:]:
            expect_alike(nodes[0].mount, node.mount)


if __name__ == "__main__":
    run(Cluster(1), a_cluster_grows_to_five_and_shrinks_to_one_under_load)
