#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Local calls and replayed changes use the same few names at the same time. Nothing hangs. At the end, a watcher that
only followed the events knows exactly the names that exist."""

import errno
import os
import random
import signal
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from lib.cluster import Cluster, expect_alike
from lib.harness import Worker, errno_of, expect, save, until
from lib.recorder import Recorder
from lib.runner import Group, run_groups

FOLDERS = ["one", "one/two", "one/two/three", "one/two/three/four"]
NAMES = ["a", "b", "c", "d"]
DIRECTORY_NAMES = ["c", "d"]  # if directories stay in their folders, only these names can be directories
LOCAL_WORKERS, OPERATIONS, SEED = 3, 250, 7
# A new file enters the cluster when it is closed, so a save fails if the other node has taken the name since the open.
# A call that changes the file before it is closed has to save it first, and then fails in the same way.
SAVE_ERRORS = {errno.EISDIR, errno.EEXIST}
# Apart from that, each operation can fail if its name is missing, or has the wrong type.
EXPECTED_ERRORS = {"_save": SAVE_ERRORS, "_create": {errno.EEXIST}, "unlink": {errno.ENOENT, *SAVE_ERRORS},
                   "_rename": {errno.ENOENT, errno.ENOTDIR, *SAVE_ERRORS}, "_mkdir": {errno.EEXIST},
                   "rmdir": {errno.ENOENT, errno.ENOTDIR}, "_chmod": {errno.ENOENT, *SAVE_ERRORS},
                   "_symlink": {errno.EEXIST}}
GONE_SECONDS = 10
MOVED_DIRECTORIES = 1000
STALE_MAX = 2  # in one case; most runs have none


class Stream:
    """Random operations below a directory. Each may fail, because other streams use the same names.

    If a call is already running when another node moves a directory to a new parent, the kernel itself can fail it
    with ESTALE (docs/files.md). So that error is counted, but only if `moves_directories` is true."""

    def __init__(self, root, seed, moves_directories=True):
        self.root, self.random, self.done = root, random.Random(seed), 0
        self.moves_directories, self.succeeded, self.stale = moves_directories, Counter(), 0

    def path(self):
        return self.root / self.random.choice(FOLDERS) / self.random.choice(NAMES)

    def step(self):
        if self.done >= OPERATIONS:
            return
        self.done += 1
        operation = self.random.choice([self._save, self._save, self._create, os.unlink, self._rename, self._rename,
                                        self._mkdir, os.rmdir, self._chmod, self._symlink])
        try:
            operation(self.path())
            self.succeeded[operation.__name__] += 1
        except OSError as error:
            if error.errno == errno.ESTALE and self.moves_directories:
                self.stale += 1
            elif error.errno not in EXPECTED_ERRORS[operation.__name__]:
                raise

    def _save(self, path):
        save(path, f"{self.done}\n" * self.random.randrange(1, 50))

    def _create(self, path):
        save(path, "", os.O_WRONLY | os.O_CREAT | os.O_EXCL)

    def _rename(self, path):
        target = self.path()
        if not self.moves_directories and path.name in DIRECTORY_NAMES:
            target = path.with_name(self.random.choice(DIRECTORY_NAMES))
        os.rename(path, target)

    def _mkdir(self, path):
        os.mkdir(path if self.moves_directories else path.with_name(self.random.choice(DIRECTORY_NAMES)))

    def _chmod(self, path):
        os.chmod(path, self.random.choice([0o600, 0o644, 0o755]))

    def _symlink(self, path):
        os.symlink("nowhere", path)


def prepare(cluster, root):
    for folder in (*FOLDERS, "marks"):
        os.makedirs(cluster[1] / root / folder)
    return cluster[1] / root, cluster[2] / root


def watcher_of(here):
    paths = {folder: here / folder for folder in FOLDERS}
    return Recorder(paths, here / "marks", "CREATE|DELETE|MOVED_FROM|MOVED_TO|MODIFY|ATTRIB")


def known_by_events(lines):
    """The names in each folder, according to the events."""
    known = {folder: set(os.path.basename(below) for below in FOLDERS if os.path.dirname(below) == folder)
             for folder in FOLDERS}
    for line in lines:
        folder, masks, *rest = line.split()
        masks = masks.split("|")
        if {"CREATE", "MOVED_TO"} & set(masks):
            known[folder].add(rest[0])
        elif {"DELETE", "MOVED_FROM"} & set(masks):
            known[folder].discard(rest[0])
    return known


def run_all(streams, meanwhile=lambda: None):
    workers = [Worker(stream.step) for stream in streams]
    meanwhile()
    until(lambda: all(stream.done >= OPERATIONS for stream in streams) or not all(map(Worker.is_alive, workers)), 120,
          "all operations end")
    for worker in workers:
        worker.stop()
    succeeded = sum((stream.succeeded for stream in streams), Counter())
    expect(set(succeeded) == set(EXPECTED_ERRORS) and succeeded.total() > len(streams) * OPERATIONS // 4,
           f"each kind of operation succeeds, and a quarter of all: {succeeded}")
    expect((stale := sum(stream.stale for stream in streams)) <= STALE_MAX, f"{stale} calls failed with ESTALE")


def run_on_both_nodes(cluster, root, moves_directories):
    there, here = prepare(cluster, root)
    recorder = watcher_of(here)
    run_all([*(Stream(here, SEED + number, moves_directories) for number in range(LOCAL_WORKERS)),
             Stream(there, SEED, moves_directories)])
    lines = recorder.end(there / "marks")
    expect_alike(there, here)
    known = known_by_events(lines)
    for folder in FOLDERS:
        present = set(os.listdir(here / folder))
        expect(known[folder] == present,
               f"{folder}: the events say {sorted(known[folder])}, but the folder has {sorted(present)}; "
                                         f"the last events: {'; '.join(lines[-60:])}")


def local_and_remote_calls_on_the_same_names(cluster):
    run_on_both_nodes(cluster, "stress", moves_directories=True)


def no_call_fails_with_estale_while_directories_keep_their_parents(cluster):
    run_on_both_nodes(cluster, "stay", moves_directories=False)


def remote_calls_alone_are_followed_exactly(cluster):
    there, here = prepare(cluster, "remote")
    recorder = watcher_of(here)
    run_all([Stream(there, SEED + 100 + number) for number in range(2)])
    lines = recorder.end(there / "marks")
    known = known_by_events(lines)
    for folder in FOLDERS:
        expect(known[folder] == set(os.listdir(here / folder)),
               f"{folder}: the events say {sorted(known[folder])}, but the folder has "
               f"{sorted(os.listdir(here / folder))}")


def directories_are_moved_on_while_another_node_moves_them(cluster):
    """Each rename here repeats until the directory has arrived, so it often comes before the replay of that move."""
    there, here = cluster[1] / "moves", cluster[2] / "moves"
    names = [str(number) for number in range(MOVED_DIRECTORIES)]
    for folder in ("second", "third", *(f"first/{name}" for name in names)):
        os.makedirs(here / folder)
    with ThreadPoolExecutor(1) as pool:
        for name in names:
            moved = pool.submit(os.rename, there / "first" / name, there / "second" / name)
            while error := errno_of(os.rename, here / "second" / name, here / "third" / name):
                expect(error == errno.ENOENT, os.strerror(error))
                if moved.done():
                    moved.result()  # raises the error of the other node, if any
            moved.result()
    expect(sorted(os.listdir(there / "third")) == sorted(names), "all directories were moved twice")


def helper_of(node):
    """The process id of the helper process, or None."""
    return next(iter(node.helpers()), None)


def a_helper_that_is_killed_is_replaced(cluster):
    there, here = prepare(cluster, "helper")
    first = until(lambda: helper_of(cluster[2]), 10, "there is a helper")
    recorder = watcher_of(here)
    run_all([Stream(there, SEED + 200)], lambda: os.kill(first, signal.SIGKILL))
    until(lambda: helper_of(cluster[2]) not in (None, first), 20, "there is a new helper")
    recorder.end(there / "marks")


def when_a_daemon_is_killed_no_program_hangs(cluster):
    there, here = prepare(cluster, "killed")
    node = cluster[2]
    helper = until(lambda: helper_of(node), 10, "there is a helper")
    released = set()

    def until_it_is_gone(number):
        local = Stream(here, number)

        def step():
            try:
                os.listdir(here)
                local.step()
            except OSError as error:
                if error.errno not in (errno.ENOTCONN, errno.ECONNABORTED):
                    raise
                released.add(number)
        return step

    workers = [Worker(until_it_is_gone(number)) for number in range(LOCAL_WORKERS)]
    remote = Stream(there, SEED + 300)
    stream = Worker(remote.step)
    until(lambda: remote.succeeded.total() > OPERATIONS // 10, 60, "the stream is under way")
    expect(not released, "the mount works until the daemon is killed")
    node.kill()
    until(lambda: len(released) == LOCAL_WORKERS, GONE_SECONDS, "every local caller got an error")
    until(lambda: not os.path.exists(f"/proc/{helper}"), GONE_SECONDS, "the helper is gone")
    for worker in workers:
        worker.stop()
    expect(errno_of(stream.stop) in (0, errno.EIO, errno.EROFS), "the other node has only lost its quorum")
    node.clean()
    node.start().wait_ready()
    expect_alike(cluster[1] / "killed", cluster[2] / "killed")


if __name__ == "__main__":
    # The first case can switch off rule 10 of fs/cache/cache.h for a while, so the last one needs a new cluster.
    run_groups(Group(Cluster(2), local_and_remote_calls_on_the_same_names,
                     no_call_fails_with_estale_while_directories_keep_their_parents,
                     remote_calls_alone_are_followed_exactly, a_helper_that_is_killed_is_replaced,
                     when_a_daemon_is_killed_no_program_hangs),
               Group(Cluster(2), directories_are_moved_on_while_another_node_moves_them))
