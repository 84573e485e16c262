#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Reads and writes on all nodes have one order that agrees with real time, while the network between them fails in
various ways."""

import time

from lib.runner import run
from networked import FAILURES, Networked
from register import exercise, expect_the_same_everywhere

CUT_SECONDS = 3  # three election timeouts


def all_reads_and_writes_are_linearizable_while_the_network_fails(cluster):
    def nemesis(what):
        cluster.fail(what)
        time.sleep(CUT_SECONDS)
        cluster.heal()
        for node in cluster:
            node.wait_ready()
    exercise(cluster, cluster[1], FAILURES, nemesis)
    expect_the_same_everywhere(cluster)


if __name__ == "__main__":
    run(Networked(reads="linearizable", read_timeout="1s", write_timeout="2s"),
        all_reads_and_writes_are_linearizable_while_the_network_fails,
        needs=["ip", "bridge", "nsenter"])
