# SPDX-License-Identifier: Apache-2.0
"""Measures one node with many keys, beside etcd: its memory (PSS), its disk, and the time of a start."""

import json
import os
import statistics
import time
from functools import partial

from etcd import Etcd
from figures import LONG_SECONDS, Table, by_turns, proportional_mib, wait_idle
from lib.cluster import Cluster
from lib.harness import sh, until
from machine import started
from sides import LEADER, Ours, fill, measured, rpcload


def memory(options):
    _with_keys(options, "Memory", 100_000 // options.divisor)
    if options.former:
        _with_keys(options, "Memory of the former build", 100_000 // options.divisor, options.former / "etcfsd")


def million(options):
    _with_keys(options, "A million keys", 1_000_000 // options.divisor)


def _with_keys(options, title, keys, program=None):
    with started(Cluster(1, starts=False), program) as cluster, Etcd(1) as etcd:
        sides = ours, _ = Ours(cluster), etcd
        table = Table(title, "one node", "etcfs", "etcd", "etcfs : etcd")
        _row(table, "empty, MiB", *map(_memory_mib, sides))
        for side in sides:
            fill(side, keys)
        _row(table, f"after writing {keys:,} keys, MiB", *map(_memory_mib, sides))
        sh("find . -size +1M", cwd=cluster[1].mount, seconds=LONG_SECONDS)
        table.row("after `stat` of each through the mount, MiB", f"{_memory_mib(ours):,.0f}", "", "")
        starts = by_turns(options.rounds, *(partial(_start_ms, side) for side in sides))
        for side in sides:
            measured("range", LEADER, (10, 10), side)
        _row(table, "after a restart and a second of reads, MiB", *map(_memory_mib, sides))
        _row(table, "on disk, MiB", _disk_mib(cluster[1].data), _disk_mib(etcd.folder / "e0"))
        _row(table, "from the start to the first read, ms", *map(statistics.median, starts))


def _row(table, name, ours, theirs):
    table.row(name, f"{ours:,.0f}", f"{theirs:,.0f}", f"{ours / theirs:.2f}")


def _memory_mib(side):
    wait_idle(side.pids())
    return proportional_mib(side.pids())


def _disk_mib(folder):
    files = (os.path.join(path, name) for path, _, names in os.walk(folder) for name in names)
    return sum(os.lstat(file).st_blocks * 512 for file in files) / 2**20


def _start_ms(side):
    addresses = side.addresses()
    side.stop()
    start = time.monotonic()
    side.start()
    until(lambda: _answers(addresses), LONG_SECONDS, f"{addresses} answer")
    return 1000 * (time.monotonic() - start)


def _answers(addresses):
    done = rpcload("range", addresses, (1, 1), 0)
    return done.returncode == 0 and json.loads(done.stdout)["errors"] == 0
