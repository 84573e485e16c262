# SPDX-License-Identifier: Apache-2.0
"""Shows whether a change has made etcfs slower: a minute of the main operations, in turns with another build."""

import contextlib
import itertools
from functools import partial

from figures import LONG_SECONDS, Table, load, median, seconds_of, short, tmpfs
from lib.harness import BUILDDIR, save, until
from machine import follower_with, in_use, make_project, reading
from sides import ALL, FOLLOWER, LEADER, TURN_SECONDS, Ours, measured, saves, settle, turns

PROJECT_FILES, NEW_FILES = 1000, 200
_numbers = itertools.count()


def short_form(options):
    builds = [BUILDDIR, options.former] if options.former else [BUILDDIR]
    files = PROJECT_FILES // options.divisor
    with contextlib.ExitStack() as stack:
        project = make_project(stack.enter_context(tmpfs()) / "project", files)
        sides = [Ours(stack.enter_context(in_use(program=build / "etcfsd"))) for build in builds]
        for side in sides:
            follower_with(side.cluster, project)
        _wait_for_flush(sides)
        settle(*sides)
        former = ("former", "this : former", "in single turns", "CPU, this : former") if options.former else ()
        table = Table("Short form", "time for each, µs", "this build", *former)
        for name, measure in _measures(project, files, NEW_FILES // options.divisor).items():
            ours, *others = turns(options, sides, measure)
            table.row(name, short(median(ours, _each_us)), *(_compared(ours, *others) if others else ()))


def _wait_for_flush(sides):
    """A store moves its keys from memory to table files after a minute, and reads are slower from then on. Without
    this wait, the side that started first would have done so, and the other would not."""
    until(lambda: all(any(node.data.glob("store/*/*.sst")) for side in sides for node in side.cluster), LONG_SECONDS,
          "all stores have table files")


def _measures(project, files, new_files):
    return {"read, 100 clients": partial(measured, "range", LEADER, (10, 10)),
            "put, one client": partial(measured, "put", LEADER, (1, 1)),
            "put, 100 clients": partial(measured, "put", LEADER, (10, 10)),
            "event of a watch, 100 watchers": partial(measured, "watch", ALL, (10, 10)),
            "save at a follower, one writer": partial(saves, FOLLOWER, 1),
            "save at the leader, 16 writers": partial(saves, LEADER, 16),
            "save of a file that all nodes read": _saves_beside_readers,
            "new file at the leader": lambda side: load("fill", _new_folder(side), 1, new_files),
            "`stat` at the leader": partial(_on_file, "stat", LEADER),
            "open, fstat, read, close at a follower": partial(_on_file, "read", FOLLOWER),
            "file of `ls -lR` at the leader": partial(_listed, files),
            "file of `etcfs apply`": partial(_applied, project, files)}


def _saves_beside_readers(side):
    save(side.nodes()[0] / "saves/w0", "")
    with reading(*(node / "saves/w0" for node in side.nodes())):
        return saves(LEADER, 1, side)


def _new_folder(side):
    folder = side.nodes()[0] / f"new{next(_numbers)}"
    folder.mkdir()
    return folder


def _on_file(kind, where, side):
    return load(kind, side.nodes()[where][0] / "project/d00/f0000.conf", 1, TURN_SECONDS)


def _listed(files, side):
    return {"count": files, "seconds": seconds_of("ls -lR > /dev/null", side.nodes()[0] / "project")}


def _applied(project, files, side):
    """With the command of the side's own build."""
    node = side.nodes()[0]
    command = f"'{node.program.with_name('etcfs')}' --data-dir {node.data} apply --to /new{next(_numbers)} ."
    return {"count": files, "seconds": seconds_of(command, project)}


def _each_us(one):
    return 1e6 * one["seconds"] / one["count"]


def _compared(ours, theirs):
    """The ratios of single turns show the noise."""
    ratios = [_each_us(one) / _each_us(other) for one, other in zip(ours, theirs)]
    cpu = [sum(one["cpu"] for one in rounds) / sum(one["count"] for one in rounds) for rounds in (ours, theirs)]
    return (short(median(theirs, _each_us)), f"{median(ratios, float):.2f}", f"{min(ratios):.2f} to {max(ratios):.2f}",
            f"{cpu[0] / cpu[1]:.2f}" if cpu[1] else "")
