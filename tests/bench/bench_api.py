# SPDX-License-Identifier: Apache-2.0
"""Measures etcd's API on etcfs and on etcd, with the same client, keys and values."""

from concurrent.futures import ThreadPoolExecutor
from functools import partial

from etcd import Etcd
from figures import Table, cpu_each, latency, median, per_second, ratio
from machine import in_use
from sides import ALL, FOLLOWER, KEYS, LEADER, Ours, fill, measured, settle, turn, turns

CLIENTS = ((1, 1), (10, 1), (10, 10), (100, 10))  # connections, parallel calls on each
# Reads come first, because those of etcd are slower after many writes.
CALLS = {"read": ("range", LEADER), "read at a follower": ("range", FOLLOWER),
         "serializable read": ("range-serializable", LEADER), "watch": ("watch", ALL),
         "transaction": ("txn", LEADER), "put": ("put", LEADER)}
SHOWN = {"read": ((1, 1), (10, 10)), "read at a follower": ((1, 1),), "watch": ((1, 1), (100, 10)),
         "transaction": ((10, 10),), "put": ((100, 10),)}
VERSIONS, COMPACTION_SECONDS = 100_000, 3
COPY_SECONDS = 300


def calls(options):
    _calls(options, "etcd's API", 3, SHOWN)


def local_copy(options):
    """A busy node updates its copy rarely, so a fair turn is long. The speed of a machine drifts during that time, and
    therefore both clusters get their puts simultaneously."""
    table = Table("Puts of 64 clients to 10,000 keys", "", "per s", "µs p50 / p99", "CPU µs")
    with in_use() as copying, in_use(copy_to=None) as plain:
        sides = Ours(copying), Ours(plain)
        settle(*sides)
        puts = partial(measured, "put", LEADER, (8, 8), amount=COPY_SECONDS // options.divisor)
        with ThreadPoolExecutor() as pool:
            for name, one in zip(("with the local copy", "without"), pool.map(partial(turn, puts), sides)):
                table.row(name, per_second([one]), latency([one]), cpu_each([one]))


def all_clients(options):
    _calls(options, "etcd's API on one node", 1, {name: CLIENTS for name in CALLS if CALLS[name][1] != FOLLOWER})
    _calls(options, "etcd's API on three nodes", 3, dict.fromkeys(CALLS, CLIENTS))


def _calls(options, title, nodes, clients_of):
    with in_use(nodes) as cluster, Etcd(nodes) as etcd:
        sides = _ready(cluster, etcd)
        table = Table(title, "call", "clients", "etcfs/s", "etcd/s", "etcfs : etcd", "etcfs µs p50 / p99",
                      "etcd µs p50 / p99", "CPU µs", "etcd CPU µs")
        for name, call in CALLS.items():
            for clients in clients_of.get(name, ()):
                ours, theirs = turns(options, sides, partial(measured, *call, clients))
                table.row(name, f"{clients[0] * clients[1]:,}", per_second(ours), per_second(theirs),
                          ratio(ours, theirs), latency(ours), latency(theirs), cpu_each(ours), cpu_each(theirs))


def _ready(cluster, etcd):
    """etcd gets the keys that the cluster has. Then it restarts, so that its reads do not suffer from these writes."""
    fill(etcd)
    etcd.restart()
    sides = Ours(cluster), etcd
    settle(*sides)
    return sides


def compaction(options):
    versions = VERSIONS // options.divisor
    table = Table(f"Puts of 100 clients while {versions:,} old versions are compacted", "", "quiet/s", "during/s",
                  "quiet µs p50 / p99", "during µs p50 / p99", "longest ms, quiet", "during")
    for nodes in (1, 3):
        with in_use(nodes) as cluster, Etcd(nodes) as etcd:
            for name, side in zip(("etcfs", "etcd"), _ready(cluster, etcd)):
                quiet, during = zip(*(_quiet_and_compacting(side, versions) for _ in range(options.rounds)))
                longest = (f"{median(rounds, lambda one: one['max_us']) / 1000:,.0f}" for rounds in (quiet, during))
                table.row(f"{name}, {'one node' if nodes == 1 else 'three nodes'}",
                          per_second(quiet), per_second(during), latency(quiet), latency(during), *longest)


def _quiet_and_compacting(side, versions):
    puts = partial(measured, "put", LEADER, (10, 10), side, COMPACTION_SECONDS)
    for _ in range(versions // KEYS):
        fill(side)
    quiet = puts()
    with ThreadPoolExecutor() as pool:
        during = pool.submit(puts)
        measured("compact", LEADER, (1, 1), side)
    return quiet, during.result()
