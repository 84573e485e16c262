# SPDX-License-Identifier: Apache-2.0
"""Measures reads beside the least that FUSE can cost, and what a long history costs. With --former, another build
takes turns with this one."""

import contextlib
import os
import statistics
import subprocess
import time
from functools import partial

from figures import (CACHE_SECONDS, LONG_SECONDS, Table, by_turns, cpu_seconds, daemons, load, per_second, ratio,
                     seconds_of, short, tmpfs)
from lib.cluster import SteadyCluster
from lib.harness import BUILDDIR, until
from machine import follower_with, in_use, make_project, started
from sides import LEADER, Ours, fill, measured, settle, turns

FILES, BUSY_LOOPS, READ_SECONDS = 1000, 4, 0.5
REVISIONS = (600_000, 1_200_000)
SCRUB_SECONDS, IDLE_SECONDS = 30, 20  # a scrub has begun after the first, and is measured for the second


def _programs(options):
    return {"this build": None, **({"the former build": options.former / "etcfsd"} if options.former else {})}


@contextlib.contextmanager
def _floor(folder):
    folder.mkdir()
    with subprocess.Popen([BUILDDIR / "tests/bench/floor", folder]):
        until(lambda: os.path.ismount(folder), LONG_SECONDS, "the trivial filesystem is mounted")
        try:
            yield folder / "file"
        finally:
            subprocess.run(["umount", folder], check=True)


def _read_beside_busy_loops_us(file):
    """The mean, because a few reads lose a whole time slice each."""
    with contextlib.ExitStack() as stack:
        for _ in range(BUSY_LOOPS):
            stack.callback(stack.enter_context(subprocess.Popen(["sh", "-c", "while :; do :; done"])).kill)
        one = load("read", file, 1, 2 * READ_SECONDS)
    return 1e6 * one["seconds"] / one["count"]


def _read(file, tree, files):
    grep = 1e6 * seconds_of("! grep -r missing .", tree, CACHE_SECONDS) / files if tree else 0
    return load("read", file, 1, READ_SECONDS)["p50_us"], _read_beside_busy_loops_us(file), grep


def floor(options):
    files = FILES // options.divisor
    with contextlib.ExitStack() as stack:
        memory = stack.enter_context(tmpfs())
        project = make_project(memory / "project", files)
        seconds_of("rm -r .git", project)
        rows = {"trivial FUSE filesystem": (stack.enter_context(_floor(memory / "floor")), None),
                "tmpfs": (project / "d00/f0000.conf", project)}
        for name, program in _programs(options).items():
            tree = follower_with(stack.enter_context(in_use(program=program)), project) / "project"
            seconds_of("! grep -r missing .", tree)
            rows[name] = tree / "d00/f0000.conf", tree
        results = by_turns(options.rounds, *(partial(_read, *row, files) for row in rows.values()))
    medians = [[statistics.median(column) for column in zip(*rounds)] for rounds in results]
    table = Table("Open, fstat, read and close", "at a follower", "µs", "times the trivial filesystem",
                  f"beside {BUSY_LOOPS} busy loops, µs", "`grep -r`, µs per file")
    for name, (quiet, busy, grep) in zip(rows, medians):
        table.row(name, short(quiet), f"{quiet / medians[0][0]:.2f}", short(busy), short(grep) if grep else "")


def _idle_percent(cluster):
    time.sleep(SCRUB_SECONDS)
    before = cpu_seconds(daemons(cluster))
    time.sleep(IDLE_SECONDS)
    return 100 * (cpu_seconds(daemons(cluster)) - before) / IDLE_SECONDS / len(cluster.nodes)


def age(options):
    table = Table("The cost of a long history", "build", "revisions", "CPU of an idle member, % of a core",
                  "puts/s of 100 clients", "against a new cluster")
    for name, program in _programs(options).items():
        with started(SteadyCluster(3, starts=False, history_bytes="2GiB"), program) as cluster:
            old = Ours(cluster)
            fill(old)
            for revisions in REVISIONS:
                while (reached := int(cluster[1].status()["revision"])) < revisions // options.divisor:
                    measured("put", LEADER, (10, 10), old)
                idle = _idle_percent(cluster)
                with started(SteadyCluster(3, starts=False), program) as fresh:
                    fill(Ours(fresh))
                    settle(old, Ours(fresh))
                    ours, theirs = turns(options, (old, Ours(fresh)), partial(measured, "put", LEADER, (10, 10)))
                table.row(name, f"{reached:,}", f"{idle:.1f}", per_second(ours), ratio(ours, theirs))
