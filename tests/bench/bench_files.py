# SPDX-License-Identifier: Apache-2.0
"""Measures the mount beside the local disk: saves, their events, reads in each mode, and whole trees."""

import contextlib
import itertools
import os
import statistics
import time
from functools import partial

import events
from etcd import Etcd
from figures import (CACHE_SECONDS, LONG_SECONDS, OUTDATED_SECONDS, Table, by_turns, cpu_each, daemons, latency, load,
                     median, per_second, rate, seconds_of, short, tmpfs, wait_idle)
from lib.cluster import Cluster
from lib.harness import BUILDDIR, Worker, expect, save, sh
from machine import GIT, follower_with, in_use, make_project, watching
from sides import FOLLOWER, LEADER, TURN_SECONDS, Ours, fill, measured, saves, settle, turn

WRITERS = (1, 64)
EVENTS = 300  # in each turn
PROJECT_FILES, TREE_FILES = 1000, 300
MODES = {"default": {}, "`--read-leases=false`": {"read_leases": "false"}, "`--reads=local`": {"reads": "local"}}
READ_SECONDS, READER_PAUSE_SECONDS = 0.2, 0.01
LARGE_FILES, LARGE_BYTES = 4, 15 << 20
_numbers = itertools.count()


def _on_disk(cluster):
    """A new local directory on the disk of the nodes."""
    folder = cluster.folder / "local"
    folder.mkdir()
    return folder


# ---- saves and puts ----

def writes(options):
    with in_use() as cluster, Etcd(3) as etcd:
        ours, disk = Ours(cluster), _on_disk(cluster)
        fill(etcd)
        settle(ours, etcd)
        table = Table("Saves and puts", "", "one client, µs p50 / p99", f"{WRITERS[1]} clients, per s",
                      "µs p50 / p99", "CPU µs")
        _write_rows(options, table, {
            "local file with `fsync`": lambda writers: load("save-synced", disk, writers, TURN_SECONDS),
            "save at the leader": lambda writers: turn(partial(saves, LEADER, writers), ours),
            "save at a follower": lambda writers: turn(partial(saves, FOLLOWER, writers), ours),
            "put, etcd": partial(_puts, etcd), "put, etcfs": partial(_puts, ours)})
        # Afterwards, because changes are repeated for some seconds after their watcher has gone.
        with watching(*cluster.followers()[0].mount.glob("d0*")) as count:
            _write_rows(options, table, {"put, etcfs, with inotify at a follower": partial(_puts, ours)})
            expect(count() > 0, "the watcher got events")


def _puts(side, writers):
    return turn(partial(measured, "put", LEADER, (writers, 1)), side)


def _write_rows(options, table, rows):
    results = [by_turns(options.rounds, *(partial(row, writers) for row in rows.values())) for writers in WRITERS]
    for name, one, many in zip(rows, *results):
        table.row(name, latency(one), per_second(many), latency(many), cpu_each(many) if "cpu" in many[0] else "")


# ---- from a save to its event ----

def latency_of_events(options):
    with in_use() as cluster:
        leader, first, second = Ours(cluster).nodes()
        disk = _on_disk(cluster)
        rows = {"local disk, without `fsync`": (disk, disk)}
        for name, writer, watcher in (("leader to follower", leader, first), ("follower to leader", first, leader),
                                      ("follower to follower", first, second)):
            folder = events.prepare(cluster, name.replace(" ", "-"))
            rows[name] = writer / folder, watcher / folder
        table = Table("From a save to the event on another node", "", "from `open`, µs p50 / p99",
                      "from the end of `close`, µs p50 / p99")
        results = by_turns(options.rounds, *(partial(events.one_by_one, *folders, EVENTS // options.divisor)
                                             for folders in rows.values()))
        for name, rounds in zip(rows, results):
            table.row(name, *map(latency, zip(*rounds)))


# ---- reads ----

def reads(options):
    files = PROJECT_FILES // options.divisor
    with contextlib.ExitStack() as stack:
        clusters = {name: stack.enter_context(in_use(**more)) for name, more in MODES.items()}
        project = make_project(_on_disk(clusters["default"]), files)
        rows = {name: follower_with(cluster, project) / "project" for name, cluster in clusters.items()}
        rows = {"local disk": project, "default, at the leader": clusters["default"].leader() / "project", **rows}
        time.sleep(OUTDATED_SECONDS)  # and git distrusts an index of the same second as the files
        for folder in rows.values():
            changed = sh(f"{GIT} status --short", cwd=folder, seconds=LONG_SECONDS)
            expect(not changed, f"{folder} is not as it was committed:\n{changed}")
        table = Table("Reads", "at a follower", "`stat`, µs", "open, read, close, µs",
                      f"`ls -lR` of {files:,} files, ms", "`git status`, ms")
        results = by_turns(options.rounds, *(partial(_read, folder) for folder in rows.values()))
        for name, rounds in zip(rows, results):
            table.row(name, *(short(statistics.median(column)) for column in zip(*rounds)))


def _read(folder):
    """The cells of a row. The commands begin when all read leases have ended."""
    return [*(load(kind, folder / "d00/f0000.conf", 1, READ_SECONDS)["p50_us"] for kind in ("stat", "read")),
            *(1000 * seconds_of(f"{command} > /dev/null", folder, CACHE_SECONDS)
              for command in ("ls -lR", f"{GIT} status"))]


def beside_readers(options):
    """Programs on both followers read one file all the time, or none does."""
    with in_use() as cluster:
        ours = Ours(cluster)
        os.mkdir(cluster[1] / "nginx")
        save(cluster[1] / "nginx/conf", "text")
        table = Table("Beside readers", "", "alone", "while both followers read", "ratio")
        for name, step in (("puts elsewhere, per s", lambda: rate(_puts(ours, WRITERS[1]))),
                           ("saves of that file, per s", partial(_saves_per_second, cluster.leader() / "nginx/conf"))):
            alone, beside = map(statistics.median, by_turns(options.rounds, step, partial(_while_read, cluster, step)))
            table.row(name, short(alone), short(beside), f"{beside / alone:.2f}")


def _saves_per_second(path, count=300):
    began = time.monotonic()
    for _ in range(count):
        save(path, "text")
    return count / (time.monotonic() - began)


def _while_read(cluster, step):
    """The readers pause for a moment, or they would take the processors."""
    def read(node):
        (node / "nginx/conf").read_bytes()
        time.sleep(READER_PAUSE_SECONDS)

    readers = [Worker(partial(read, node)) for node in cluster.followers()]
    try:
        return step()
    finally:
        for reader in readers:
            reader.stop()


# ---- whole trees ----

def trees(options):
    files = TREE_FILES // options.divisor
    with in_use() as cluster, tmpfs() as memory:
        node, disk = cluster.followers()[0], _on_disk(cluster)
        source, archive = make_project(memory / "source", files), memory / "source.tar"
        sh(f"rm -r .git && tar -cf {archive} .", cwd=source)
        etcfs, tar = f"'{BUILDDIR / 'etcfs'}' --data-dir {node.data}", f'tar -C "$PWD" -xf {archive}'
        rows = {"`tar x` and `sync` on the local disk": (disk, f"{tar} && sync -f ."), "`tar x`": (node.mount, tar),
                "`etcfs together . tar x`": (node.mount, f"{etcfs} together . {tar}"),
                "`etcfs apply`": (node.mount, f'{etcfs} apply --to "/${{PWD##*/}}" {source}')}
        table = Table("Many files", f"{files} files, at a follower", "ms", "revisions")
        results = by_turns(options.rounds, *(partial(_written, cluster, files, *row) for row in rows.values()))
        for name, rounds in zip(rows, results):
            revisions = median(rounds, lambda one: one["revisions"])
            table.row(name, short(median(rounds, lambda one: one["ms"])), f"{revisions:,.0f}" if revisions else "")


def _written(cluster, files, parent, command):
    """Runs a command in a new directory, which then must contain that many files."""
    folder = parent / f"new{next(_numbers)}"
    folder.mkdir()
    os.sync()  # so that the command's own sync writes nothing else
    leader = cluster.leader()
    before = leader.status()["revision"]
    one = {"ms": 1000 * seconds_of(command, folder), "revisions": leader.status()["revision"] - before}
    found = sum(len(names) for _, _, names in os.walk(folder))
    expect(found == files, f"{command} wrote {found} files, not {files}")
    wait_idle(daemons(cluster))
    return one


# ---- beside large files ----

def large_files(options):
    """One operation after another, on an empty file in an empty directory, and beside large files."""
    table = Table(f"Beside {LARGE_FILES} files of {LARGE_BYTES >> 20} MiB", "operation", "alone µs p50",
                  "beside them µs p50", "ratio")
    with Cluster(1, max_file_size=LARGE_BYTES) as cluster:
        folders = [cluster[1] / name for name in ("alone", "beside")]
        for folder in folders:
            os.mkdir(folder)
            save(folder / "empty", "")
        for number in range(LARGE_FILES):
            save(folders[1] / f"large{number}", "x" * LARGE_BYTES)
        for name, step in BESIDE.items():
            alone, beside = ([statistics.median(times) for times in by_turns(options.rounds * 100, *(
                lambda folder=folder, step=step: _step_us(step, folder) for folder in folders))])
            table.row(name, f"{alone:.0f}", f"{beside:.0f}", f"{beside / alone:.2f}")


def _step_us(step, folder):
    start = time.perf_counter_ns()
    step(folder)
    return (time.perf_counter_ns() - start) / 1000


def _create_and_remove(folder):
    os.close(os.open(folder / "new", os.O_CREAT | os.O_EXCL | os.O_WRONLY))
    os.unlink(folder / "new")


def _list(folder):
    with os.scandir(folder) as entries:
        expect(any(entry.name == "empty" for entry in entries), "the directory is listed")


def _first(folder):
    """The large file, if there is one."""
    large = folder / "large0"
    return large if folder.name == "beside" else folder / "empty"


BESIDE = {"create and remove a file": _create_and_remove, "list": _list,
          "stat": lambda folder: os.stat(_first(folder)),
          "getxattr": lambda folder: os.getxattr(_first(folder), "user.etcfs.revision"),
          "chmod": lambda folder: os.chmod(_first(folder), 0o600),
          "rename": lambda folder: (os.rename(_first(folder), folder / "moved"),
                                    os.rename(folder / "moved", _first(folder)))}
