# SPDX-License-Identifier: Apache-2.0
"""Measures the same file operations on a machine in use (machine.py) and on GlusterFS."""

import itertools
import os
import shlex
import statistics
import time
from functools import partial

import gluster
from figures import (CACHE_SECONDS, OUTDATED_SECONDS, Table, by_turns, daemons, load, median, rate, seconds_of, short,
                     tmpfs, wait_idle)
from lib.harness import BUILDDIR
from machine import GIT, follower_with, in_use, make_project

PROJECT_FILES, SMALL_FILES, NEW_FILES = 2000, 300, 200
TREE = "/etc"
WRITERS = 16
SECONDS = 1
DURABILITY = ("When `close` returns, etcfs has the file on a majority of disks. GlusterFS waits for no disk, so a "
              "power failure can lose the file. With `fsync` it waits for the disks of all three bricks.")
_numbers = itertools.count()


class Place:
    """A mount. `node`: of etcfs. `prefix`: the words before a command that is to see the mount."""

    def __init__(self, mount, pids=(), node=None, prefix=()):
        self.mount, self.pids, self.node, self.prefix = mount, pids, node, prefix

    def seconds(self, command, folder, pause=0):
        return seconds_of(command, folder, pause, self.prefix)

    def new_folder(self):
        folder = self.mount / f"new{next(_numbers)}"
        self.seconds(f"mkdir {folder}", "/")
        return folder


def bench_gluster(options):
    if not gluster.version():
        print("\n## SKIPPED: the comparison with GlusterFS\n\nInstall glusterfs-server to run it.", flush=True)
        return
    share = options.divisor
    with tmpfs() as memory, gluster.Gluster() as volume, in_use() as cluster:
        project = make_project(memory / "project", PROJECT_FILES // share)
        node = follower_with(cluster, project)
        ours = Place(node.mount, daemons(cluster), node)
        theirs = Place(volume.mount, volume.pids(), prefix=volume.prefix)
        theirs.seconds(f"cp -r {project} .", theirs.mount)
        print(f"\n## Beside GlusterFS\n\n{gluster.version()}: replica 3, default options, three bricks on the disk of "
              "etcfs, and its FUSE client. etcfs: three nodes of a machine in use, at a follower. Each ratio is the "
              "time of etcfs to that of GlusterFS.")
        time.sleep(OUTDATED_SECONDS)
        _reads(options, [ours, theirs, Place(memory)], PROJECT_FILES // share)
        _files(options, ours, theirs, NEW_FILES // share)
        _trees(options, ours, theirs, make_project(memory / "small", SMALL_FILES // share), SMALL_FILES // share)


def _ratio(ours, theirs):
    return f"{ours / theirs:.2f}"


def _reads(options, places, files):
    table = Table(f"Listing and reading {files:,} files\n\nSeconds. Cold: caches of one second have expired. Warm: "
                  "right after the same command. GlusterFS may answer from such caches, even when a file is opened.",
                  "", "etcfs", "GlusterFS", "local tmpfs", "etcfs : GlusterFS")
    for name, command in (("`ls -lR`", "ls -lR > /dev/null"), ("`cat` of each", "cat */* > /dev/null"),
                          ("`stat` of each", "stat */* > /dev/null"), ("`git status`", f"{GIT} status > /dev/null")):
        def cold_and_warm(place, command=command):
            time.sleep(CACHE_SECONDS if place.pids else 0)
            return [place.seconds(command, place.mount / "project") for _ in range(2)]

        results = by_turns(options.rounds, *(partial(cold_and_warm, place) for place in places))
        for at, state in enumerate(("cold", "warm")):
            times = [statistics.median(one[at] for one in rounds) for rounds in results]
            table.row(f"{name}, {state}", *(f"{took:.3f}" for took in times), _ratio(*times[:2]))


def _files(options, ours, theirs, count):
    table = Table(f"Creating and overwriting files of 256 bytes\n\nFiles per second. {DURABILITY}",
                  "", "etcfs", "GlusterFS", "with `fsync`", "etcfs : GlusterFS", ": with `fsync`")

    def turn(place, kind, writers, amount):
        one = load(kind, place.new_folder(), writers, amount, place.prefix)
        wait_idle(place.pids)
        return one

    for name, kind, amount in (("create", "fill", count), ("overwrite", "save", SECONDS)):
        for writers in (1, WRITERS):
            sides = [(ours, kind), (theirs, kind), (theirs, f"{kind}-synced")]
            rates = [median(rounds, rate) for rounds in
                     by_turns(options.rounds, *(partial(turn, *side, writers, amount) for side in sides))]
            table.row(f"{name}, {'1 writer' if writers == 1 else f'{writers} writers'}", *map(short, rates),
                      *(_ratio(other, rates[0]) for other in rates[1:]))


def _trees(options, ours, theirs, small, files):
    archive, tree = small.with_suffix(".tar"), small if options.quick else TREE
    seconds_of(f"tar --exclude=.git -cf {archive} .", small)
    table = Table("Writing trees\n\nSeconds. The durability is as above. With `fsync`: each file and directory is "
                  "synced after the command.",
                  "", "etcfs", "revisions", "`etcfs together`", "GlusterFS", "with `fsync`",
                  "etcfs : GlusterFS", ": with `fsync`", "`together` : GlusterFS")
    for name, command, names in ((f"`cp -a {tree}`, {_names(tree):,} names", f"cp -a {tree} {{}}", _names(tree)),
                                 (f"`tar x`, {files} files", f"tar -C {{}} -xf {archive}", files),
                                 (f"`git clone`, {files} files", f"env {GIT} clone -q file://{small} {{}}", files)):
        sides = [partial(_written, ours, command, names),
                 partial(_written, ours, _together(ours.node, command), names),
                 partial(_written, theirs, command, names)]
        default, together, other = by_turns(options.rounds, *sides)
        times = [median(rounds, lambda one: one["seconds"]) for rounds in (default, together, other)]
        synced = median(other, lambda one: one["synced"])
        cells = [f"{took:.2f}" for took in (*times, synced)]
        table.row(name, cells[0], f"{median(default, lambda one: one['revisions']):,.0f}", *cells[1:],
                  _ratio(times[0], times[2]), _ratio(times[0], synced), _ratio(times[1], times[2]))


def _together(node, command):
    return f"{shlex.quote(str(BUILDDIR / 'etcfs'))} --data-dir {node.data} together {{}} {command}"


def _written(place, command, names):
    """Runs a command whose {} stands for a new directory, which then must have that many names or more."""
    folder = place.new_folder()
    before = place.node.status()["revision"] if place.node else 0
    one = {"seconds": place.seconds(command.replace("{}", str(folder)), "/")}
    if place.node:
        one["revisions"] = place.node.status()["revision"] - before
    else:
        one["synced"] = one["seconds"] + place.seconds(r"find . \( -type f -o -type d \) -exec sync {} +", folder)
    place.seconds(f'[ "$(find . | wc -l)" -gt {names} ]', folder)
    wait_idle(place.pids)
    return one


def _names(tree):
    return sum(len(folders) + len(files) for _, folders, files in os.walk(tree))
