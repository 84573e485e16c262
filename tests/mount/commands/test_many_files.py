#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A command that handles many files connects, asks the leader and flushes the disk once, and not for each file."""

import sys
import time

from lib.crowd import running_seconds
from lib.distant import DistantCluster
from lib.harness import BUILDDIR, expect, save, scaled, sh
from lib.runner import cases_in, run
from lib.synced import Machine, tree

FILES, MANY_FILES, LATER_FILES = 100, 300, 8000
FAR_MS = 200


def _import(node, name, count, text="old"):
    """Returns the revision after the import."""
    (top := node.folder / name).mkdir(exist_ok=True)
    for number in range(count):
        save(top / str(number), text + "\n")
    node.etcfs("import", "--yes", "--to", f"/{name}", top)
    return node.status()["revision"]


def _traced(calls, trace):
    return f"strace --follow-forks --quiet=all --trace={calls} --output='{trace}'"


def a_remote_diff_keeps_its_connection(cluster):
    node, trace = cluster[1], cluster.folder / "trace"
    old, new = (_import(node, "remote", FILES, text) for text in ("old", "new"))
    said = sh(f"{_traced('connect', trace)} {BUILDDIR}/etcfs --endpoint {node.client_url} diff {old} {new} /remote",
              status=1)
    count = trace.read_text().count(f"htons({node.client_port})")
    expect(said.count("+new") == FILES and 0 < count < FILES / 4, f"it has connected {count} times")


def a_diff_and_a_patch_wait_for_the_leader_once(cluster):
    old, new = (_import(cluster[1], "far", FILES, text) for text in ("old", "new"))
    cluster.round_trip_ms.value = FAR_MS
    try:
        for words, status in (("diff", old, new), 1), (("log", "--revisions", "--limit", 1, "--patch"), 0):
            began = time.monotonic()
            said = cluster.followers()[0].etcfs(*words, "/far", status=status)
            trips = (time.monotonic() - began) * 1000 / FAR_MS
            expect(said.count("+new") == FILES and trips < scaled(FILES / 2), f"{words} took {trips:.0f} round trips")
    finally:
        cluster.round_trip_ms.value = 0


def old_files_cost_no_more_after_others_were_added(cluster):
    def cost(revision):
        before = running_seconds(node.daemon_pid())
        sh(f"ls -l .etcfs/at/{revision}/listed", cwd=node.mount)
        return running_seconds(node.daemon_pid()) - before

    node = cluster[1]
    revisions = [_import(node, "listed", FILES, str(number)) for number in range(6)]
    quiet = min(map(cost, revisions[:3]))
    _import(node, "a-sorts-first", LATER_FILES)
    least = min(map(cost, revisions[3:]))  # RocksDB may be working in the background
    expect(least < 5 * quiet, f"a listing took {quiet:.3f} s of CPU before, and {least:.3f} s afterwards")


def sync_flushes_many_files_at_once(cluster):
    machine = Machine(cluster.folder / "machine", cluster[1], 1)
    _import(cluster[1], "synced", MANY_FILES)
    machine.sh(f"{_traced('fsync,syncfs', machine.root / 'trace')} etcfs sync add --yes /etc/synced")
    calls = (machine.root / "trace").read_text()
    expect(len(tree(machine / "synced")) == MANY_FILES, "all files have arrived")
    count = calls.count("fsync(")
    expect("syncfs(" in calls and count < MANY_FILES / 4, f"it has made {count} flushes")


if __name__ == "__main__":
    run(DistantCluster(3, 0), *cases_in(sys.modules[__name__]), needs=["strace"])
