# SPDX-License-Identifier: Apache-2.0
"""Measures reads beside the least that FUSE can cost, programs that write trees, and what a long history costs. With
--former, another build takes turns with this one."""

import contextlib
import os
import statistics
import subprocess
import time
from functools import partial

from figures import (CACHE_SECONDS, LONG_SECONDS, Table, by_turns, cpu_seconds, daemons, load, per_second, ratio,
                     seconds_of, short, tmpfs, wait_idle)
from lib.cluster import Cluster, SteadyCluster
from lib.distant import DistantCluster
from lib.harness import BUILDDIR, until
from lib.metrics import Metrics
from lib.observers import ObservedCluster
from machine import AS_SERVICE, follower_with, in_use, make_project, started
from sides import FOLLOWER, LEADER, Ours, fill, measured, settle, turns

FILES, BUSY_LOOPS, READ_SECONDS = 1000, 4, 0.5
TREE_FILES, FAR_TREE_FILES, FAR_MS = 300, 30, 10
TREE_PROGRAMS = {"`tar x`": "mkdir tar && tar -C tar -xf {0}.tar", "`cp -r`": "cp -r {0} cp",
                 "`rsync -a`": "rsync -a {0}/ rsync", "`rm -r`": "rm -r tar"}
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
        one = load("read", file, 1, 2 * READ_SECONDS, AS_SERVICE)
    return 1e6 * one["seconds"] / one["count"]


def _read(file, tree, files):
    grep = 1e6 * seconds_of("! grep -r missing .", tree, CACHE_SECONDS, AS_SERVICE) / files if tree else 0
    return load("read", file, 1, READ_SECONDS, AS_SERVICE)["p50_us"], _read_beside_busy_loops_us(file), grep


def _observer_with(stack, program, project):
    """Returns the project on a new observer."""
    cluster = stack.enter_context(started(ObservedCluster(1, starts=False), program, installed=True))
    cluster[1].etcfs("apply", "--to", "/project", project, seconds=LONG_SECONDS)
    cluster.add_profile("project", "/project")
    observer = cluster.add_observer("project", starts=False)
    observer.program = program or observer.program
    observer.options.update(copy_to=observer.folder / "copy", supervise=cluster[1].options.get("supervise"))
    return observer.ensure_running() / "project"


def floor(options):
    files = FILES // options.divisor
    with contextlib.ExitStack() as stack:
        memory = stack.enter_context(tmpfs())
        project = make_project(memory / "project", files)
        seconds_of("rm -r .git", project)
        rows = {"trivial FUSE filesystem": (stack.enter_context(_floor(memory / "floor")), None),
                "tmpfs": (project / "d00/f0000.conf", project)}
        for name, program in _programs(options).items():
            cluster = stack.enter_context(in_use(program=program, installed=True))
            trees = {"a follower": follower_with(cluster, project) / "project",
                     "an observer": _observer_with(stack, program, project)}
            for place, tree in trees.items():
                seconds_of("! grep -r missing .", tree)
                rows[f"{name}, at {place}"] = tree / "d00/f0000.conf", tree
        results = by_turns(options.rounds, *(partial(_read, *row, files) for row in rows.values()))
    medians = [[statistics.median(column) for column in zip(*rounds)] for rounds in results]
    table = Table("Open, fstat, read and close", "", "µs", "times the trivial filesystem", "times tmpfs",
                  f"beside {BUSY_LOOPS} busy loops, µs", "`grep -r`, µs per file")
    for name, (quiet, busy, grep) in zip(rows, medians):
        table.row(name, short(quiet), f"{quiet / medians[0][0]:.2f}", f"{quiet / medians[1][0]:.1f}", short(busy),
                  short(grep) if grep else "")


def _tree_source(folder, files):
    seconds_of(f"rm -r .git && tar -cf {folder}.tar .", make_project(folder, files))
    return folder


def _tree_counts(node):
    return Metrics(node).value("etcfs_mount_read_waits_total"), int(node.status()["revision"])


def _write_trees(cluster, where, source, files):
    """For each program, the milliseconds, the waits of reads for the leader, and the commits, all per file."""
    node, found = Ours(cluster).nodes()[where][0], []
    for command in TREE_PROGRAMS.values():
        before = _tree_counts(node)
        took_ms = 1000 * seconds_of(command.format(source), node / "trees", CACHE_SECONDS)
        found.append([took_ms / files, *((now - then) / files for now, then in zip(_tree_counts(node), before))])
    seconds_of("rm -r cp rsync", node / "trees")
    wait_idle(daemons(cluster))
    return found


def tree_programs(options):
    near, far = TREE_FILES // options.divisor, FAR_TREE_FILES
    with contextlib.ExitStack() as stack:
        memory, rows = stack.enter_context(tmpfs()), {}
        sources = {files: _tree_source(memory / str(files), files) for files in {near, far}}
        for name, program in _programs(options).items():
            local, distant = (stack.enter_context(started(cluster, program, installed=True))
                              for cluster in (Cluster(3, starts=False), DistantCluster(3, FAR_MS, starts=False)))
            for cluster in local, distant:
                os.mkdir(cluster[1] / "trees")
            rows["at the leader", name] = local, LEADER, sources[near], near
            rows["at a follower", name] = local, FOLLOWER, sources[near], near
            rows[f"{FAR_MS} ms from the leader", name] = distant, FOLLOWER, sources[far], far
        results = by_turns(options.rounds, *(partial(_write_trees, *row) for row in rows.values()))
    table = Table("Programs that write trees", "program", "where", "build", "ms per file",
                  "waits for the leader per file", "commits per file")
    for at, program in enumerate(TREE_PROGRAMS):
        for row, rounds in zip(rows, results):
            columns = zip(*(one[at] for one in rounds))
            table.row(program, *row, *(f"{statistics.median(column):.2f}" for column in columns))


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
