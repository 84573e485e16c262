# SPDX-License-Identifier: Apache-2.0
"""Measures reads at a follower under the conditions of real use: far from the leader, next to a file that changes,
after a long pause, and after a walk over many other files."""

import contextlib
import itertools
import os
import statistics
import time
from functools import partial

from figures import CACHE_SECONDS, LONG_SECONDS, OUTDATED_SECONDS, Table, load, seconds_of, short, tmpfs, wait_idle
from lib.cluster import Cluster
from lib.distant import DistantCluster
from lib.harness import BUILDDIR, Worker, save, sh
from machine import AS_SERVICE, started, wait_copied
from sides import Ours, fill

FAR_MS, NEAR_MS = 60, 2  # round trips between the voters
IDLE_SECONDS = 62  # earlier releases cached names for a minute
OTHER_FILES = 70_000  # more than the daemon lets the kernel cache
SAVES_PER_SECOND = 20
SLOW_MS = 5000  # a measurement that takes longer is not repeated
WARM_UPS = 3


def cold(options):
    """Each scenario returns rows: a name, a figure for each build, and a figure for comparison."""
    builds = [BUILDDIR, options.former] if options.former else [BUILDDIR]
    with contextlib.ExitStack() as stack:
        local = stack.enter_context(tmpfs())
        tree = _make_tree(local / "large", 10, 100 // options.divisor)
        clusters = _start(stack, builds, partial(Cluster, 3))
        nodes = [cluster.followers()[0] for cluster in clusters]
        for cluster, node in zip(clusters, nodes):
            fill(Ours(cluster), OTHER_FILES // options.divisor)
            _copy(node, tree, "walked")
        copies = [[_copy(node, tree, f"idle{number}") for number in range(options.rounds)] for node in nodes]
        for cluster in clusters:
            wait_copied(cluster)
        time.sleep(OUTDATED_SECONDS)
        for folder in itertools.chain(*copies):
            _ms("ls -lR", folder)
        idle_until = time.monotonic() + IDLE_SECONDS / options.divisor
        rows = [*_far(options, builds, local), *_busy(options, builds, local), _requests(builds)]
        time.sleep(max(0, idle_until - time.monotonic()))
        rows += [_after_idle(tree, copies), _after_walk(options, tree, clusters, nodes)]
    table = Table("Distant, busy and cold reads", "at a follower", "etcfs", *["former"] * bool(options.former),
                  "for comparison")
    for row in rows:
        table.row(*row)


def _start(stack, builds, make_cluster):
    return [stack.enter_context(started(make_cluster(starts=False), build / "etcfsd", installed=True))
            for build in builds]


def _make_tree(top, folders, files):
    for folder, file in itertools.product(range(folders), range(files)):
        (top / f"d{folder}").mkdir(parents=True, exist_ok=True)
        save(top / f"d{folder}/f{file}", "setting = on\n" * 20)
    return top


def _copy(node, tree, name):
    """Does not touch the mount, so nothing is cached yet."""
    sh(f"'{node.program.with_name('etcfs')}' --data-dir '{node.data}' apply --to /{name} '{tree}'",
       seconds=LONG_SECONDS)
    return node / name


def _ms(command, folder):
    return 1000 * seconds_of(f"{command} '{folder}' > /dev/null", "/", prefix=AS_SERVICE)


def _read_ms(file, seconds=0):
    return load("read", file, 1, seconds, AS_SERVICE)["p50_us"] / 1000


def _medians(rounds, sides, pause=0):
    """The sides take turns. Each is called with the number of the round, and returns milliseconds. Every other round
    runs backwards, so that no side is always first."""
    results = [[] for _ in sides]
    for number in range(rounds):
        time.sleep(pause)
        for side, found in list(zip(sides, results))[::-1 if number % 2 else 1]:
            if not found or found[0] < SLOW_MS:
                found.append(side(number))
    return [statistics.median(found) for found in results]


def _row(name, medians, comparison):
    return [f"{name}, ms", *(short(ms) if ms >= 1 else f"{ms:.2f}" for ms in medians), comparison]


def _far(options, builds, local):
    def row(name, measure, pause):
        medians = _medians(options.rounds, [partial(measure, node) for node in nodes], pause)
        return _row(name, medians, f"round trip: {FAR_MS}")

    tree = _make_tree(local / "small", 7, 7 if options.divisor == 1 else 1)
    deep = _make_tree(local / "deep/sites", 1, 1).parent
    with contextlib.ExitStack() as stack:
        clusters = _start(stack, builds, partial(DistantCluster, 3, FAR_MS))
        for cluster, number in itertools.product(clusters, range(options.rounds)):
            _copy(cluster.leader(), tree, f"listed{number}")
            _copy(cluster.leader(), deep, f"read{number}")
        nodes = [cluster.followers()[0] for cluster in clusters]
        time.sleep(OUTDATED_SECONDS)
        pause, last = CACHE_SECONDS / 2, f"read{options.rounds - 1}/sites/d0/f0"
        return [row(f"{FAR_MS} ms from the leader: first read of a file, three directories deep",
                    lambda node, number: _read_ms(node / f"read{number}/sites/d0/f0"), pause),
                row("the same file after a pause", lambda node, _: _read_ms(node / last), pause),
                row("first `ls -lR` of 49 files", lambda node, number: _ms("ls -lR", node / f"listed{number}"), pause)]


def _save_by_rename(file, text):
    """The temporary file is in the parent directory, so that `ls -l` does not find it vanishing."""
    temporary = file.parent.with_name("temporary")
    save(temporary, text)
    temporary.rename(file)


def _busy(options, builds, local):
    def listed(cluster, node, pause, write, _):
        """pause: between two saves; None: nothing is saved."""
        file = cluster.leader() / "busy/d0/f0"
        with contextlib.ExitStack() as writing:
            if pause is not None:
                writing.callback(Worker(lambda: (write(file, "setting = off\n"), time.sleep(pause))).stop)
            time.sleep(CACHE_SECONDS / 4)
            _ms("ls -l", node / "busy/d0")
            return _ms("ls -l", node / "busy/d0")

    def beside(pause, write=save):
        return _medians(options.rounds, [partial(listed, *side, pause, write) for side in zip(clusters, nodes)])

    def repeated(name):
        return _medians(options.rounds, [lambda _, file=node / name: _read_ms(file, 0.1) for node in nodes])

    tree = _make_tree(local / "busy", 1, 100)
    with contextlib.ExitStack() as stack:
        clusters = _start(stack, builds, partial(DistantCluster, 3, NEAR_MS))
        nodes = [cluster.followers()[0] for cluster in clusters]
        for leader in (cluster.leader() for cluster in clusters):
            _copy(leader, tree, "busy")
            sh("mkdir links && echo text > links/plain && echo text > links/first && ln links/first links/second",
               cwd=leader.mount)
        time.sleep(OUTDATED_SECONDS)
        linked = _row(f"{NEAR_MS} ms from the leader: repeated read of a file with two hard links",
                      repeated("links/second"), f"with one link: {repeated('links/plain')[0]:.2f}")
        quiet = f"without saves: {short(beside(None)[0])}"
        return [linked, _row(f"`ls -l` of 100 files while one is saved {SAVES_PER_SECOND} times per second",
                             beside(1 / SAVES_PER_SECOND), quiet),
                _row("the same while one is saved continuously", beside(0), quiet),
                _row(f"the same while one is replaced by a rename {SAVES_PER_SECOND} times per second",
                     beside(1 / SAVES_PER_SECOND, _save_by_rename), quiet),
                _row("the same while one is replaced continuously", beside(0, _save_by_rename), quiet)]


def _requests(builds):
    """The daemon for tests can treat any kernel like Linux 6.1. A former build may not include that daemon."""
    def read(file):
        descriptor = os.open(file, os.O_RDONLY)
        os.read(descriptor, os.fstat(descriptor).st_size)
        os.close(descriptor)

    def count(program):
        cluster = Cluster(1, starts=False)
        with started(cluster, program, "env", "FAULTY_OLD_KERNEL=yes"):
            save(cluster[1] / "file", "text")
            time.sleep(CACHE_SECONDS / 2)
            return f"{cluster[1].requests_for(read, cluster[1] / 'file', times=2000):.1f}"

    programs = [build / "tests/mount/faulty" for build in builds]
    return ["FUSE requests for a repeated read before Linux 6.6",
            *(count(program) if program.exists() else "" for program in programs), ""]


def _beside_tmpfs(name, tree, rounds, sides):
    *medians, local = _medians(rounds, [*sides, lambda _: _ms("ls -lR", tree)], CACHE_SECONDS / 4)
    return _row(name, medians, f"tmpfs: {short(local)}")


def _after_idle(tree, copies):
    return _beside_tmpfs("on loopback: `ls -lR` of 1,000 files after an idle minute", tree, len(copies[0]),
                         [lambda number, folders=folders: _ms("ls -lR", folders[number]) for folders in copies])


def _after_walk(options, tree, clusters, nodes):
    for cluster, node in zip(clusters, nodes):
        sh("find d0* -size +1M", cwd=node.mount, seconds=LONG_SECONDS)
        for _ in range(WARM_UPS):
            _ms("ls -lR", node / "walked")
        wait_idle(Ours(cluster).pids())
    return _beside_tmpfs(f"the same, repeated, after a `find` over {OTHER_FILES:,} other files", tree, options.rounds,
                         [lambda _, node=node: _ms("ls -lR", node / "walked") for node in nodes])
