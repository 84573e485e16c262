#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The memory of members levels off once their caches are full. At eight revisions per second, this would take nearly
two hours. The log is kept short, because its index grows until the log has reached its full length."""

import itertools
import os
import re
import subprocess
from functools import partial

from lib.cluster import SteadyCluster
from lib.harness import Worker, expect, load, save, until
from lib.restarts import restart
from lib.runner import run

WARM_REVISIONS, MEASURED_REVISIONS = 25_000, 30_000
GROWTH_MIB_MAX = 4  # a leak of about 150 bytes for each revision exceeds it
FILES, SECONDS = 50, 900


def _heap_mib(node):
    return int(re.search(r"RssAnon:\s+(\d+)", load(f"/proc/{node.process.pid}/status"))[1]) / 1024


def _edit(cluster, node, numbers):
    """As an editor saves: each temporary file has a new name. All nodes read the result."""
    number = next(numbers)
    name = f"{node.name}/file{number % FILES}"
    save(temporary := node / f"{node.name}/.new{number}", f"{number}\n" * 50)
    os.rename(temporary, node / name)
    for reader in cluster:
        load(reader / name)


def _heaps_after(cluster, revisions):
    goal = int(cluster[1].status()["revision"]) + revisions
    writers = [Worker(partial(_edit, cluster, node, itertools.count())) for node in cluster]
    try:
        until(lambda: int(cluster[1].status()["revision"]) >= goal, SECONDS, f"the cluster reaches revision {goal}")
    finally:
        for writer in writers:
            writer.stop()
    return [_heap_mib(node) for node in cluster]


def memory_levels_off(cluster):
    """The reloads come first, because each of them starts a new process."""
    for node in cluster:
        (node / node.name).mkdir()
    with subprocess.Popen(["inotifywait", "-qmr", cluster[2].mount], stdout=subprocess.DEVNULL) as watcher:
        try:
            for node in cluster:
                _heaps_after(cluster, 100)
                restart(node)
            warm, last = _heaps_after(cluster, WARM_REVISIONS), _heaps_after(cluster, MEASURED_REVISIONS)
            expect(watcher.poll() is None, "the watcher is still running")
        finally:
            watcher.kill()
    said = ", ".join(f"{before:.1f} to {after:.1f} MiB" for before, after in zip(warm, last))
    print(f"     the heaps have grown from {said}")
    expect(all(after < before + GROWTH_MIB_MAX for before, after in zip(warm, last)), f"memory keeps growing: {said}")


if __name__ == "__main__":
    run(SteadyCluster(3, memory="8MiB", snapshot_count=5000), memory_levels_off, needs=["inotifywait"],
        seconds=2 * SECONDS)
