# SPDX-License-Identifier: Apache-2.0
"""The sides that take turns, and the thin client of etcd's API (rpcload) that measures them.

A side is `Ours` or an `Etcd`. Both have addresses(), pids(), stop() and start().
"""

import json
import subprocess
from functools import partial

from figures import by_turns, daemons, load, wait_idle, with_cpu
from lib.harness import BUILDDIR, expect

KEYS = 10_000
TURN_SECONDS = 1  # many short turns, because the speed of a machine drifts
SETTLE_SECONDS, SETTLE_TURNS_MAX = 3, 60
SECONDS_MAX = 1800
LEADER, FOLLOWER, ALL = slice(1), slice(1, 2), slice(None)  # of addresses()


class Ours:
    def __init__(self, cluster):
        self.cluster = cluster

    def nodes(self):
        """The leader comes first."""
        leader = self.cluster.leader()
        return [leader, *(node for node in self.cluster if node is not leader)]

    def addresses(self):
        return [node.client_url.removeprefix("http://") for node in self.nodes()]

    def pids(self):
        return daemons(self.cluster)

    def stop(self):
        for node in self.cluster:
            node.stop()

    def start(self):
        for node in self.cluster:
            node.start()


def rpcload(kind, addresses, clients, amount):
    """`clients`: the connections, and the parallel calls on each. Returns the finished process."""
    words = [BUILDDIR / "tests/bench/rpcload", kind, ",".join(addresses), *map(str, clients), str(amount), str(KEYS)]
    return subprocess.run(words, capture_output=True, text=True, timeout=SECONDS_MAX, check=False)


def measured(kind, where, clients, side, amount=TURN_SECONDS):
    done = rpcload(kind, side.addresses()[where], clients, amount)
    expect(done.returncode == 0, f"rpcload {kind}: {done.stderr}")
    one = json.loads(done.stdout)
    expect(one["errors"] == 0, f"rpcload {kind}: {one}")
    return one


def saves(where, writers, ours):
    """The cluster has a directory /saves."""
    return load("save", ours.nodes()[where][0] / "saves", writers, TURN_SECONDS)


def fill(side, keys=KEYS):
    return measured("fill", LEADER, (2, 4), side, keys)


def settle(*sides):
    """After a start or a listing, etcfs repeats changes until it has looked for watchers (decision 0032). That takes
    longer on a busy machine. etcd gets the same puts."""
    for side in sides:
        measured("put", LEADER, (1, 1), side, SETTLE_SECONDS - TURN_SECONDS)
        helpers = [pid for node in getattr(side, "cluster", ()) for pid in node.helpers()]
        for _ in range(SETTLE_TURNS_MAX):
            if with_cpu(helpers, partial(measured, "put", LEADER, (1, 1), side))["cpu"] == 0:
                break


def turn(measure, side):
    """The result of measure(side), with the processor time of the side's servers."""
    one = with_cpu(side.pids(), partial(measure, side))
    wait_idle(side.pids())
    return one


def turns(options, sides, measure):
    """Returns a list of results for each side."""
    return by_turns(options.rounds, *(partial(turn, measure, side) for side in sides))
