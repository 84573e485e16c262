#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A node's own change suspends its read leases instead of recalling them. A new file that is not saved
yet is covered by the lease on its name."""

import contextlib
import errno
import os
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from lib.cluster import FaultyCluster
from lib.harness import errno_of, expect, load, save, sh, until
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


def new_files_wait_for_the_leader_only_to_commit(cluster):
    """Most programs call fstat after creating a file. Without a lease, each of these calls waits."""
    node = cluster[2]
    os.mkdir(node / "created")
    _cache(node, "the directory", node / "created")
    before = _waits(node)
    for number in range(FILES):
        with open(node / f"created/f{number}", "wb", buffering=0) as file:
            file.write(b"text")
            expect(os.fstat(file.fileno()).st_size == len("text"), "fstat shows the unsaved size")
    waits = _waits(node) - before
    expect(waits < FILES / 2, f"{FILES} new files wait {waits:.0f} times")
    expect(load(cluster[3] / f"created/f{FILES - 1}") == "text", "another node shows the last file")


@contextlib.contextmanager
def _unsaved(node, path):
    """Yields a new file once a lease covers it. It stays unsaved for as long as it is open and empty."""
    def is_covered():
        before = _waits(node)
        os.fstat(file.fileno())
        return _waits(node) == before

    os.makedirs((node / path).parent, exist_ok=True)
    with open(node / path, "wb", buffering=0) as file:
        until(is_covered, 20, "fstat of the unsaved file does not wait for the leader")
        yield file


def _look_after(node, change, look):
    """The result of a look at the node after another node's change, which it applies only when the look waits or
    ends."""
    with ThreadPoolExecutor() as pool, _stalled(node):
        change()
        before = _waits(node)
        looking = pool.submit(look)
        until(lambda: looking.done() or _waits(node) > before, 20, "the look has ended, or waits")
    return looking.result()


def an_unsaved_file_is_replaced_by_a_rename_on_another_node(cluster):
    """The second time, another node has renamed the directory, so the file needs the lease on its new path."""
    node, other = cluster[2], cluster[3]
    for first, last in ("plain", "plain"), ("before", "after"):
        os.mkdir(node / first)
        save(node / first / "old", "text")
        with open(node / first / "old", "rb"), _unsaved(node, f"{first}/new") as file:
            os.rename(other / first, other / last)
            _cache(node, "the directory", node / last)
            found = _look_after(node, partial(os.rename, other / last / "old", other / last / "new"),
                                partial(os.fstat, file.fileno()))
            expect(found.st_nlink == 0, f"the replaced file in {last}/ still has a name")
        expect(load(other / last / "new") == "text", "closing it changes nothing")


def an_exclusive_creation_stays_exact_beside_an_unsaved_file(cluster):
    """Other nodes do not see the unsaved file, so one of them can take its name. The writer then saves to that file."""
    def create(place):
        return errno_of(save, place, "", os.O_WRONLY | os.O_CREAT | os.O_EXCL)

    n1, node, other = cluster
    with _unsaved(node, "exclusive/new") as file:
        expect(create(node / "exclusive/new") == errno.EEXIST, "the name is taken on the writer's node")
        expect(create(other / "exclusive/new") == 0, "it is free on another node")
        expect(create(n1 / "exclusive/new") == errno.EEXIST, "but only once")
        os.chmod(other / "exclusive/new", 0o600)
        error = _look_after(node, partial(create, other / "exclusive/next"), partial(create, node / "exclusive/next"))
        expect(error == errno.EEXIST, f"the writer's node refuses a name that another node has taken: errno {error}")
        file.write(b"text")
    for reader in cluster:
        found = load(reader / "exclusive/new"), os.stat(reader / "exclusive/new").st_mode & 0o777
        expect(found == ("text", 0o600), f"{reader.name} shows the writer's text and the other node's mode: {found}")


def a_chmod_stays_exact_beside_an_unsaved_file(cluster):
    def stat_as_nobody():
        return sh(f"setpriv --reuid 65534 --regid 65534 --clear-groups stat -c %s '{node / 'above/below/new'}'",
                  status=None)

    node, other = cluster[2], cluster[3]
    cluster.folder.chmod(0o755)
    with _unsaved(node, "above/below/new") as file:
        for name in "above", "above/below":
            os.chmod(other / name, 0o755)
        expect(stat_as_nobody() == "0\n", "another user finds the unsaved file")
        said = _look_after(node, partial(os.chmod, other / "above", 0o700), stat_as_nobody)
        expect("Permission denied" in said, f"a private directory above the file locks that user out: {said}")
        os.fchmod(file.fileno(), 0o640)
        os.fsync(file.fileno())
        expect(os.stat(other / "above/below/new").st_mode & 0o777 == 0o640, "the file is saved with its writer's mode")
        found = _look_after(node, partial(os.chmod, other / "above/below/new", 0o600), partial(os.fstat, file.fileno()))
        expect(found.st_mode & 0o777 == 0o600, "once it is saved, its writer sees another node's chmod")


if __name__ == "__main__":
    run_groups(Group(FaultyCluster(), programs_that_write_trees_wait_for_the_leader_only_to_commit,
                     a_node_that_applies_its_change_late_shows_nothing_old,
                     new_files_wait_for_the_leader_only_to_commit,
                     an_unsaved_file_is_replaced_by_a_rename_on_another_node,
                     an_exclusive_creation_stays_exact_beside_an_unsaved_file,
                     a_chmod_stays_exact_beside_an_unsaved_file), needs=["rsync"])
