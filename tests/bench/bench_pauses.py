# SPDX-License-Identifier: Apache-2.0
"""The longest wait of a program that reads a file in a loop at a follower, with the settings of the package."""

import contextlib
import ctypes
import os
import signal
import statistics
import threading
import time
from functools import partial

from figures import LONG_SECONDS, Table, by_turns, daemons, resident_mib, tmpfs, wait_idle
from lib import restarts
from lib.cluster import Cluster
from lib.harness import BUILDDIR, errno_of, expect, load, save, sh, until
from lib.manager import Manager
from machine import has_supervisor, started
from sides import Ours, fill

MANY_KEYS = 100_000
CACHED_FILES, FOLDER_FILES = 60_000, 100  # the kernel may cache all of their names
READ_EVERY_SECONDS = 0.005
BEFORE_SECONDS, AFTER_SECONDS = 2, 6  # the reader gets a read lease first, and a second pause would show afterwards
GIVE_UP_SECONDS = 90
CLONE_FILES = 0x400


class Reader(threading.Thread):
    """A wait lasts from one successful read to the next."""

    def __init__(self, path):
        super().__init__(daemon=True)
        self.path, self.stopping = path, threading.Event()
        self.read_at, self.longest, self.errors = time.monotonic(), 0, 0

    def run(self):
        # A new daemon must not inherit the open file, because closing it would wait for that daemon.
        expect(ctypes.CDLL(None).unshare(CLONE_FILES) == 0, "the reader has descriptors of its own")
        while not self.stopping.wait(READ_EVERY_SECONDS):
            if errno_of(load, self.path):
                self.errors += 1
                continue
            now = time.monotonic()
            self.longest, self.read_at = max(self.longest, now - self.read_at), now


def _signal_daemon(number, _, node):
    os.kill(node.daemon_pid(), number)


def _reload(_, node):
    restarts.restart(node)


def _run_as_unit(node):
    """Starts the node again as etcfsd.service does."""
    node.stop()
    node.manager = Manager(node.folder)
    node.prefix = ["env", "ETCFSD_SUPERVISE=1", f"RUNTIME_DIRECTORY={node.folder}", *node.prefix]
    node.manager.start(node)
    node.wait_ready()


def _restart(_, node):
    """Takes the steps of `systemctl restart`, without the time that systemd itself needs."""
    (node.folder / "supervisor.restart").touch()
    node.signal(signal.SIGUSR1)
    node.process.wait()
    node.manager.start(node)


def _kill_leader(cluster, _):
    cluster.leader().kill()


def _kill_others(cluster, node):
    for other in cluster:
        if other is not node:
            other.kill()


@contextlib.contextmanager
def _cluster(build, keys):
    options = {"supervise": True, "reads": "available"} if has_supervisor(build / "etcfsd") else {}
    with Cluster(3, starts=False, **options) as cluster:
        for node in cluster:
            node.program, node.options["copy_to"] = build / "etcfsd", node.folder / "copy"
        cluster.start()
        if keys:
            fill(Ours(cluster), keys)
        save(cluster[1] / "read", "text")
        for node in cluster:
            until((node.folder / "copy/files/read").exists, LONG_SECONDS, f"{node.name} has its local copy")
        wait_idle(daemons(cluster))
        yield cluster
        for node in cluster.running:
            node.kill()


def _read_during(event, cluster, node, name):
    reader = Reader(node / name)
    reader.start()
    try:
        time.sleep(BEFORE_SECONDS)
        event(cluster, node)
        end = time.monotonic() + AFTER_SECONDS
        until(lambda: reader.read_at > end, GIVE_UP_SECONDS, "reads work again")
    finally:
        reader.stopping.set()
    reader.join()
    return reader


def _measure(build, event, keys):
    with _cluster(build, keys) as cluster:
        node = cluster.followers()[0]
        if event is _restart:
            _run_as_unit(node)
        return _read_during(event, cluster, node, "read")


def _cells(readers):
    waits = [reader.longest for reader in readers]
    return f"{statistics.median(waits):.2f} / {max(waits):.2f}", sum(reader.errors for reader in readers)


def pauses(options):
    many = MANY_KEYS // options.divisor
    crash, freeze = (partial(_signal_daemon, number) for number in (signal.SIGKILL, signal.SIGSTOP))
    events = (("the daemon crashes", crash, 0), (f"the same with {many:,} keys", crash, many), ("reload", _reload, 0),
              ("restart", _restart, 0), ("the leader dies", _kill_leader, 0), ("the quorum is lost", _kill_others, 0),
              ("the daemon freezes", freeze, 0))
    builds = [BUILDDIR, options.former] if options.former else [BUILDDIR]
    columns = ("this build", "failed reads", "former", "failed reads")[:2 * len(builds)]
    table = Table("Longest pause of a reader", "seconds, median / worst", *columns)
    for name, event, keys in events:
        # Up to version 0.5.0, reads do not resume by themselves after the other events.
        able = [build for build in builds
                if event in (_reload, _restart, _kill_leader) or has_supervisor(build / "etcfsd")]
        results = by_turns(options.rounds, *(partial(_measure, build, event, keys) for build in able))
        cells = [cell for readers in results for cell in _cells(readers)]
        table.row(name, *cells, *[""] * (len(columns) - len(cells)))


@contextlib.contextmanager
def _follower_with(build, tree):
    """Yields a cluster and a follower. Only that node keeps a local copy, because more would only prolong the setup."""
    with started(Cluster(3, starts=False, reads="available"), build / "etcfsd") as cluster:
        node = cluster.followers()[0]
        node.stop()
        node.options["copy_to"] = node.folder / "copy"
        node.start().wait_ready()
        cluster.leader().etcfs("import", "--to", "/tree", tree, seconds=LONG_SECONDS)
        save(node / "last", "text")
        until((node.folder / "copy/files/last").exists, LONG_SECONDS, f"{node.name} has its local copy")
        restarts.restart(node)  # otherwise, the first crash would also have to apply the import again
        yield cluster, node
        for member in cluster.running:
            member.kill()


def _measure_after_walk(event, cluster, node):
    """Returns the reader, and the daemon's resident memory: before or after the event, whichever is more."""
    sh("find tree -size +1M", cwd=node.mount, seconds=LONG_SECONDS)
    wait_idle(daemons(cluster))
    before_mib = resident_mib([node.daemon_pid()])
    reader = _read_during(event, cluster, node, "tree/d0/f0")
    return reader, max(before_mib, resident_mib([node.daemon_pid()]))


def full_cache(options):
    """After a crash, the first read in a directory waits until all of its cached names have been checked. So one large
    directory is the worst case."""
    files = CACHED_FILES // options.divisor
    builds = [BUILDDIR, options.former] if options.former else [BUILDDIR]
    columns = [column for name in ("this build", "former")[:len(builds)] for column in (name, "failed reads", "MiB")]
    table = Table(f"Longest pause of a reader after a `find` over {files:,} files", "seconds, median / worst", *columns)
    for shape, each in (f"directories of {FOLDER_FILES} files", FOLDER_FILES), ("one directory", files):
        with tmpfs() as tree, contextlib.ExitStack() as stack:
            for number in range(files):
                (tree / f"d{number // each}").mkdir(exist_ok=True)
                save(tree / f"d{number // each}/f{number}", "setting = on\n")
            sides = [stack.enter_context(_follower_with(build, tree)) for build in builds]
            for name, event in ("crash", partial(_signal_daemon, signal.SIGKILL)), ("reload", _reload):
                results = by_turns(options.rounds, *(partial(_measure_after_walk, event, *side) for side in sides))
                columns = (zip(*rounds) for rounds in results)
                table.row(f"{shape}: {name}",
                          *(cell for readers, mib in columns for cell in (*_cells(readers), f"{max(mib):.0f}")))
