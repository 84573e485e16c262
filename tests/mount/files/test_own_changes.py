#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A node's own change suspends its read leases instead of recalling them."""

import contextlib
import os
from concurrent.futures import ThreadPoolExecutor

from lib.cluster import FaultyCluster
from lib.harness import expect, load, save, sh, until
from lib.metrics import Metrics
from lib.runner import Group, run_groups

FILES = 20


def _waits(node):
    return Metrics(node).value("etcfs_mount_read_waits_total")


def _cache(node, what, place):
    """Before Linux 6.6, an open file is cached only after it has been read (fs/cache/paged.h)."""
    def is_cached():
        if isinstance(place, int):
            os.pread(place, 1, 0)
            load(f"/proc/self/fd/{place}")
        return node.requests_for(os.stat, place, times=200) < 0.2

    until(is_cached, 20, f"the kernel of {node.name} caches {what}")


def programs_that_write_trees_wait_for_the_leader_only_to_commit(cluster):
    """With recalls, each program waits at least twice for each file. A new directory needs a wait for its lease."""
    node, source = cluster[2], cluster.folder / "source"
    source.mkdir()
    for number in range(FILES):
        save(source / f"f{number}", "text")
    sh("tar -cf ../source.tar .", cwd=source)
    os.makedirs(node / "trees/tar")
    for command in (f"tar -C tar -xf {source}.tar", f"cp -a {source} cp", f"rsync -a {source}/ rsync", "rm -r tar"):
        _cache(node, "the directory", node / "trees")
        before = _waits(node)
        sh(command, cwd=node / "trees")
        waits = _waits(node) - before
        print(f"{command.split()[0]}: {waits:.0f} waits")
        expect(waits < FILES / 2, f"{command} waits {waits:.0f} times for {FILES} files")
    sh(f"diff -r {source} cp && diff -r {source} rsync && test ! -e tar", cwd=cluster[3] / "trees")


def _facts(place):
    try:
        found = os.stat(place)
    except FileNotFoundError:
        return None
    return found.st_mode, found.st_nlink, found.st_mtime_ns


@contextlib.contextmanager
def _stalled(node):
    save(node.folder / "stall", "")
    try:
        yield
    finally:
        os.unlink(node.folder / "stall")


def _check_late(node, other, what, change, places):
    """The node looks once the other node shows the change. It applies the change only when that look waits or ends."""
    here, there = places
    old = _facts(there)
    _cache(node, what, here)
    with ThreadPoolExecutor() as pool:
        with _stalled(node):
            changing = pool.submit(change)
            until(lambda: _facts(there) != old, 20, f"{other.name} shows the change")
            before = _waits(node)
            looking = pool.submit(_facts, here)
            until(lambda: looking.done() or _waits(node) > before, 20, "the look has ended, or waits")
        changing.result()
    expect(looking.result() == _facts(there),
           f"{node.name} shows {looking.result()} for {what} although another node shows {_facts(there)}")


def a_node_that_applies_its_change_late_shows_nothing_old(cluster):
    node, other = cluster[2], cluster[3]
    here, there = node / "late", other / "late"
    here.mkdir()
    for name in ("closed", "new", "cut", "touched", "removed"):
        save(here / name, "text")
    with contextlib.ExitStack() as stack:
        def opened(name):
            return [stack.enter_context(open(folder / name, "rb")).fileno() for folder in (here, there)]

        for what, change, places in (
                ("the root", lambda: os.mkdir(node / "top"), (node.mount, other.mount)),
                ("the closed file", lambda: os.chmod(here / "closed", 0o600), (here / "closed", there / "closed")),
                ("the open file", lambda: os.truncate(here / "cut", 1), opened("cut")),
                ("the open file's time", lambda: os.utime(here / "touched", (1, 1)), opened("touched")),
                ("the directory", lambda: os.chmod(here, 0o700), (here, there)),
                ("the parent of a new directory", lambda: os.mkdir(here / "below"), (here, there)),
                ("the parent of a removed file", lambda: os.unlink(here / "closed"), (here, there)),
                ("the target of a move", lambda: os.rename(here / "new", node / "top/new"),
                 (node / "top", other / "top")),
                ("the open file after its removal", lambda: os.unlink(here / "removed"), opened("removed"))):
            _check_late(node, other, what, change, places)


if __name__ == "__main__":
    run_groups(Group(FaultyCluster(), programs_that_write_trees_wait_for_the_leader_only_to_commit,
                     a_node_that_applies_its_change_late_shows_nothing_old), needs=["rsync"])
