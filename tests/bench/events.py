# SPDX-License-Identifier: Apache-2.0
"""Measures the time from a save on one node to the inotify event on another."""

import os
import subprocess
import time

from lib.harness import BUILDDIR, expect, save

WATCH = BUILDDIR / "tests/support/watch"


class Watcher:
    """The times of the events in some directories, by file, on the clock of clock()."""

    def __init__(self, mask, *folders):
        self._process = subprocess.Popen([WATCH, "--time", mask, *(f"D={folder}" for folder in folders)], text=True,
                                         stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        expect(self._process.stdout.readline() == "ready\n", "the watch exists")

    def next(self):
        time_ns, _, _, name = self._process.stdout.readline().split()
        return int(time_ns), name

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._process.stdin.close()
        self._process.wait(10)


def clock():
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME)


def _percentiles(times_ns):
    times_ns.sort()
    return {f"p{percent}_us": times_ns[(len(times_ns) - 1) * percent // 100] / 1000 for percent in (50, 99)}


def one_by_one(there, here, count):
    """Returns the time until the event of a save is read: from the start of the save, and from its end."""
    from_begin, from_end = [], []
    with Watcher("CLOSE_WRITE", here) as watcher:
        for turn in range(count):
            begin = clock()
            save(there / "file", f"{turn:256}")
            end = clock()
            told, _ = watcher.next()
            from_begin.append(told - begin)
            from_end.append(max(0, told - end))  # a local event can come before close returns
    return _percentiles(from_begin), _percentiles(from_end)


def prepare(cluster, name):
    """Creates a directory that the kernel of each node knows."""
    os.mkdir(cluster[1] / name)
    save(cluster[1] / name / "file", "begin")
    for node in cluster:
        os.stat(node / name / "file")
    return name
