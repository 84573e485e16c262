#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Like test_netns, but with random failures. While the network fails, a node may also be killed or stopped."""

import random
import signal
import time

from lib.harness import until
from lib.runner import run
from networked import FAILURES, Networked
from register import exercise, expect_the_same_everywhere

ROUNDS = 14  # about two minutes
SECONDS = (0.3, 4)  # duration of one failure


def all_reads_and_writes_are_linearizable_whatever_fails(cluster):
    watched, seed = cluster[1], random.getrandbits(32)
    chance = random.Random(seed)
    print(f"       seed {seed}")

    def wait_a_while():
        over = time.monotonic() + chance.uniform(*SECONDS)
        until(lambda: time.monotonic() > over, SECONDS[1] + 1, "the failure has lasted long enough")

    def nemesis(what):
        fault = chance.choice(("kill", "stop", "none"))
        victim = chance.choice([node for node in cluster if node is not watched])
        cluster.fail(what)
        wait_a_while()
        if fault == "kill":
            victim.kill()
        elif fault == "stop":
            victim.signal(signal.SIGSTOP)
        wait_a_while()
        if chance.random() < 0.5:
            cluster.heal()
            wait_a_while()
        if fault == "kill":
            victim.start()
        victim.signal(signal.SIGCONT)
        cluster.heal()
        for node in cluster:
            node.wait_ready()
    exercise(cluster, watched, [chance.choice(FAILURES) for _ in range(ROUNDS)], nemesis)
    expect_the_same_everywhere(cluster)


if __name__ == "__main__":
    run(Networked(reads="linearizable", read_timeout="1s", write_timeout="2s"),
        all_reads_and_writes_are_linearizable_whatever_fails,
        needs=["ip", "bridge", "nsenter"])
