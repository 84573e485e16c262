# SPDX-License-Identifier: Apache-2.0
"""Processes that save numbered versions of files, and others that read them on all nodes as fast as they can. A read
must return a whole version that is no older than any that was saved or read before the read began."""

import collections
import errno
import itertools
import math
import multiprocessing
import os
import random
import time

from lib.harness import expect, load, save, until

SIZES = 1000  # the size of a file is its version modulo this, plus the length of the number
DIGITS = 9
# `saved`: another name of the same file, by which it is saved. `by_time`: the version is its modification time.
File = collections.namedtuple("File", "path pause saved by_rename by_time", defaults=(None, False, False))
FILES = (File("busy", 0), File("often/busy", 0), File("often/twenty", 0.05), File("often/quiet", 1.3),
         File("renamed/file", 0.4, by_rename=True), File("tree/a/b/file", 3), File("tree/c/d/file", 5),
         File("links/read", 0.7, saved="other/saved"),
         *(File(f"timed/{number}/file", 0.15, by_time=True) for number in range(3)))
BURST, BURST_PAUSE = 60, 1  # so that busy files become quiet again
FORK = multiprocessing.get_context("fork")


def _text(version):
    return f"{version:0{DIGITS}}" + str(version % 10) * (version % SIZES)


def _time_of(path, opens):
    if not opens:
        return int(os.stat(path).st_mtime)
    with open(path, "rb", buffering=0) as file:
        return int(os.fstat(file.fileno()).st_mtime)


class Versions:
    """Each file is changed on one node. If it is saved in place, only the others read it, because a node shows its
    own saves before they are complete."""

    def __init__(self, nodes, whole_seconds=math.inf):
        """whole_seconds: a read that takes longer may be torn, as before Linux 6.6."""
        self.whole_seconds = whole_seconds
        self.nodes, self.ends, self.problems = nodes, FORK.RawValue("b"), FORK.SimpleQueue()
        self.floors = FORK.RawArray("q", len(FILES))
        self.counts = [FORK.RawValue("q") for _ in range(2 * len(nodes))]
        self.processes = [FORK.Process(target=self._work, args=(self._save, at)) for at in range(len(FILES))]
        self.processes += [FORK.Process(target=self._work, args=(self._read, at)) for at in range(len(self.counts))]

    def __enter__(self):
        first = self.nodes[0]
        for file in FILES:
            os.makedirs((first / file.path).parent, exist_ok=True)
            save(first / file.path, _text(0))
            if file.by_time:
                os.utime(first / file.path, (0, 0))
            if file.saved:
                os.makedirs((first / file.saved).parent)
                os.link(first / file.path, first / file.saved)
        for process in self.processes:
            process.daemon = True
            process.start()
        return self

    def __exit__(self, kind, *_):
        self.ends.value = True
        if kind is None:
            until(lambda: not any(process.is_alive() for process in self.processes), 60, "the readers have ended")
            self.verify()
            print(f"{self.checks} reads of {sum(self.floors)} versions")

    @property
    def checks(self):
        return sum(count.value for count in self.counts)

    def verify(self):
        expect(self.problems.empty(), self.problems.empty() or self.problems.get())

    def _work(self, work, at):
        try:
            work(at)
        except Exception as error:  # the parent reports it
            self.problems.put(repr(error))

    def _save(self, at):
        file, node = FILES[at], self.nodes[at % len(self.nodes)]
        path = node / (file.saved or file.path)
        for version in itertools.takewhile(lambda _: not self.ends.value, itertools.count(1)):
            try:
                if file.by_time:
                    os.utime(path, (version, version))
                else:
                    save(f"{path}~" if file.by_rename else path, _text(version))
                if file.by_rename:
                    os.rename(f"{path}~", path)
                self.floors[at] = version
            except OSError as error:
                expect(error.errno in (errno.EIO, errno.EROFS), f"the save of {path} fails: {error}")
            time.sleep(file.pause + BURST_PAUSE * (version % BURST == 0))

    def _read(self, reader):
        """Each node has one reader for the busy files, which are slow, and one for the others."""
        node, chance = self.nodes[reader // 2], random.Random(reader)
        mine = [at for at, file in enumerate(FILES) if (file.pause < 0.1) == reader % 2
                and (at % len(self.nodes) != reader // 2 or file.by_rename or file.by_time)]
        while not self.ends.value:
            try:
                self._check(node, chance.choice(mine), chance.random() < 0.25)
                self.counts[reader].value += 1
            except OSError as error:
                expect(error.errno == errno.EIO, f"a read on {node.name} fails: {error}")
            if chance.random() < 0.02:  # sometimes long enough for the leases to expire
                time.sleep(0.3 if chance.random() < 0.02 else 0.001)

    def _check(self, node, at, opens):
        path, floor = f"{node.mount}/{FILES[at].path}", self.floors[at]
        if FILES[at].by_time:
            version = _time_of(path, opens)
            expect(version >= floor, f"{path} has the time {version}, not {floor}")
            self.floors[at] = max(self.floors[at], version)
            return
        if not opens:
            ahead = (os.stat(path).st_size - DIGITS - floor) % SIZES
            expect(ahead <= self.floors[at] - floor + BURST, f"stat of {path} shows a version before {floor}")
            return
        began, text = time.monotonic(), load(path)
        if time.monotonic() - began >= self.whole_seconds:
            return
        version = int(text[:DIGITS])
        expect(text == _text(version), f"{path} is torn: {len(text)} bytes of version {version}")
        expect(version >= floor, f"{path} has version {version}, not {floor}")
        self.floors[at] = max(self.floors[at], version)
