#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A node was away for so long that the others no longer have the log that it needs. It catches up with a snapshot, and
is then the same as the others."""

import errno
import fcntl
import os
import shutil
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from lib.cluster import Cluster, expect_alike
from lib.harness import errno_of, expect, load, save, until
from lib.runner import after, run

SAVES, WRITERS = 150, 4  # each writer; over twice the 64 messages that a leader sends without an answer
FILES = 50
SIZE_BYTES = 4096
KEPT_SECONDS = 40  # the log is kept for a while for a member that was recently alive
POLL_SECONDS = 0.25
INSTALLED = " snapshot_installed "


def _save_many(node, number):
    for i in range(SAVES):
        path, text = node / f"many/{number}.{i % FILES}", f"{i:04}" + "x" * SIZE_BYTES
        until(lambda path=path, text=text: errno_of(save, path, text) == 0, 30, "a save")


def _save_much(nodes):
    with ThreadPoolExecutor(WRITERS) as writers:
        list(writers.map(lambda number: _save_many(nodes[number % len(nodes)], number), range(WRITERS)))


def _leave_behind(cluster, node):
    """Saves until the others have dropped the log entries that `node`, which is down or stopped, would need."""
    def has_dropped(other):
        time.sleep(POLL_SECONDS)
        return other.members()[other.name]["first_index"] > last + 1

    others = [other for other in cluster.running if other is not node]
    last = others[0].members()[node.name]["last_index"]
    _save_much(others)
    for other in others:
        until(lambda other=other: has_dropped(other), KEPT_SECONDS,
              f"{other.name} has dropped its log up to {last + 1}, which {node.name} needs")


def _kill_and_catch_up(cluster, node):
    installed = node.logged(INSTALLED)
    node.kill()
    try:
        _leave_behind(cluster, node)
    finally:
        node.start()
    node.wait_ready().wait_logged(INSTALLED, installed)
    for other in cluster:
        expect_alike(other.mount, node.mount)


def a_follower_catches_up_by_snapshot(cluster):
    os.makedirs(cluster[1] / "many", exist_ok=True)
    node = cluster.followers()[0]
    save(node / "old", "old")
    _kill_and_catch_up(cluster, node)
    save(node / "after", "after")
    expect(load(cluster.leader() / "after") == "after", "the node can save again")


def the_old_leader_catches_up_by_snapshot(cluster):
    os.makedirs(cluster[1] / "many", exist_ok=True)
    _kill_and_catch_up(cluster, cluster.leader())


class Linked:
    """Files that are open on a node while other nodes add and remove names (hard links) of them."""

    NAMES = "some", "last", "one", "moved", "late"

    def __init__(self, node, other):
        os.mkdir(node / "linked")
        self.here, self.there = node / "linked", other / "linked"
        for name in self.NAMES:
            save(self.here / name, f"{name} before")
            if name != "one":
                os.link(self.here / name, self.here / f"{name}2")
        self.fds = _open_all(self.here, self.NAMES)
        self.numbers = {name: os.fstat(fd).st_ino for name, fd in self.fds.items()}

    def change(self):
        os.unlink(self.there / "last2")
        save(self.there / "some2", "some after")
        os.unlink(self.there / "some")
        os.link(self.there / "one", self.there / "one2")
        os.rename(self.there / "moved", self.there / "moved3")
        save(self.there / "moved", "another")
        os.unlink(self.there / "late")
        save(self.there / "late2", "late after")

    def check(self):
        for name, links, text in (("some", 1, "some after"), ("last", 1, "last before"), ("one", 2, "one before"),
                                  ("moved", 2, "moved before"), ("late", 1, "late after")):
            status = os.fstat(self.fds[name])
            expect((status.st_nlink, status.st_ino) == (links, self.numbers[name]), f"{name}: {status}")
            expect(os.pread(self.fds[name], 99, 0).decode() == text, f"{name} has its new content")
            save(f"/proc/self/fd/{self.fds[name]}", "MINE", os.O_WRONLY)
        for name, text in (("some2", "MINE after"), ("last", "MINE before"), ("one", "MINEbefore"),
                           ("one2", "MINEbefore"), ("late2", "MINE after"), ("moved2", "MINEd before"),
                           ("moved3", "MINEd before"), ("moved", "another")):
            _expect_both(self.here / name, self.there / name, text)


class Single:
    """Files that are open on a node while other nodes remove, replace or rename their only name."""

    NAMES = "gone", "replaced", "renamed", "left", "right", "folder/inner", "folder/gone"

    def __init__(self, node, other):
        os.makedirs(node / "single/folder")
        self.here, self.there = node / "single", other / "single"
        for name in self.NAMES:
            save(self.here / name, f"{name} before")
        self.fds = _open_all(self.here, self.NAMES)
        self.folder = os.open(self.here / "folder", os.O_RDONLY | os.O_DIRECTORY)

    def change(self):
        os.unlink(self.there / "gone")
        save(self.there / "new", "new")
        os.rename(self.there / "new", self.there / "replaced")
        os.mkdir(self.there / "far")
        os.rename(self.there / "renamed", self.there / "far/away")
        save(self.there / "far/away", "renamed after")
        for old, new in (("left", "between"), ("right", "left"), ("between", "right")):
            os.rename(self.there / old, self.there / new)
        os.unlink(self.there / "folder/gone")
        os.rename(self.there / "folder", self.there / "far/folder")
        os.mkdir(self.there / "folder")

    def check(self):
        for name in ("gone", "replaced", "folder/gone"):
            self._check_removed(self.fds[name], f"{name} before")
        expect(not (self.here / "gone").exists() and load(self.here / "replaced") == "new",
               "the names show the present files")
        for name, now, text in (("renamed", "far/away", "renamed after"), ("left", "right", "left before"),
                                ("right", "left", "right before"),
                                ("folder/inner", "far/folder/inner", "folder/inner before")):
            self._check_renamed(self.fds[name], now, text)
        expect(os.listdir(self.folder) == ["inner"], "an open directory is the same one under its new name")

    def _check_removed(self, fd, text):
        """The file must behave as if its only name had been removed under a node that is up to date."""
        expect(os.pread(fd, 99, 0).decode() == text, f"an open file keeps its content, not {os.pread(fd, 99, 0)}")
        expect(os.fstat(fd).st_nlink == 0 and os.fstat(fd).st_size == len(text), f"{os.fstat(fd)}")
        save(f"/proc/self/fd/{fd}", "MINE", os.O_WRONLY)
        expect(os.pread(fd, 99, 0).decode() == "MINE" + text[4:],
               "writes to a removed file are visible through its descriptor")
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)

    def _check_renamed(self, fd, now, text):
        expect(os.pread(fd, 99, 0).decode() == text,
               f"the descriptor has the content of {now}, not {os.pread(fd, 99, 0)}")
        expect(os.fstat(fd).st_nlink == 1, f"{os.fstat(fd)}")
        save(f"/proc/self/fd/{fd}", "MINE", os.O_WRONLY)
        _expect_both(self.here / now, self.there / now, "MINE" + text[4:])
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
        with open(self.there / now, encoding="utf-8") as file:
            expect(errno_of(fcntl.flock, file, fcntl.LOCK_EX | fcntl.LOCK_NB) == errno.EAGAIN,
                   f"a lock on the descriptor locks {now}")


def _open_all(folder, names):
    """Opens the files only for reading. If a child process closed a writable descriptor, this would be a flush that
    waits for the node."""
    return {name: os.open(folder / name, os.O_RDONLY) for name in names}


def _expect_both(here, there, text):
    expect(load(there) == load(here) == text, f"{there} is {load(there)} there and {load(here)} here, not {text}")


def open_files_survive_a_snapshot(cluster):
    _fall_behind_and_continue(cluster, signal.SIGCONT)


def open_files_survive_a_snapshot_and_a_restart_in_place(cluster):
    """The next daemon takes over the mount before it has heard from the others."""
    _fall_behind_and_continue(cluster, signal.SIGUSR2, signal.SIGCONT)


def _fall_behind_and_continue(cluster, *signals):
    os.makedirs(cluster[1] / "many", exist_ok=True)
    node, other = cluster.followers()[0], cluster.leader()
    installed = node.logged(INSTALLED)
    opened = Linked(node, other), Single(node, other)
    node.signal(signal.SIGSTOP)
    try:
        _save_much([other])  # more than the messages under way to the node, with which it would continue
        for files in opened:
            files.change()
        _leave_behind(cluster, node)
    finally:
        for number in signals:
            node.signal(number)
    node.wait_logged(INSTALLED, installed, 60)
    until(lambda: errno_of(os.stat, node.mount) == 0, 30, "the mount answers; no name has been looked up yet")
    for files in opened:
        files.check()
        for fd in files.fds.values():
            os.close(fd)
        expect_alike(files.there, files.here)
        shutil.rmtree(files.here)
    os.close(opened[1].folder)


@after(a_follower_catches_up_by_snapshot, the_old_leader_catches_up_by_snapshot)
def a_node_votes_and_leads_after_a_snapshot(cluster):
    for leader in cluster.nodes:
        leader.kill()
        until(lambda leader=leader: errno_of(save, cluster.running[0] / "turn", leader.name) == 0, 30, "a save")
        leader.start().wait_ready()
        expect(load(leader / "turn") == leader.name, f"{leader.name} has the newest save")


if __name__ == "__main__":
    run(Cluster(3, snapshot_count=50), a_follower_catches_up_by_snapshot, the_old_leader_catches_up_by_snapshot,
        open_files_survive_a_snapshot, open_files_survive_a_snapshot_and_a_restart_in_place,
        a_node_votes_and_leads_after_a_snapshot, essential=[a_follower_catches_up_by_snapshot],
        seconds=600)  # 3,600 saves, and four waits for the log
