# SPDX-License-Identifier: Apache-2.0
"""Measures the mount beside the local disk: saves, their events, reads in each mode, and whole trees."""

import base64
import contextlib
import itertools
import json
import os
import signal
import statistics
import time
import urllib.request
from functools import partial
from types import SimpleNamespace

import events
import gluster
from etcd import Etcd
from figures import (CACHE_SECONDS, LONG_SECONDS, OUTDATED_SECONDS, Table, by_turns, cpu_each, daemons, latency, load,
                     median, per_second, rate, seconds_of, short, tmpfs, wait_idle)
from lib.cluster import Cluster
from lib.harness import BUILDDIR, Worker, expect, save, sh
from machine import AS_SERVICE, GIT, SERVICE, follower_with, in_use, make_project, reading, wait_copied, watching
from sides import FOLLOWER, LEADER, TURN_SECONDS, Ours, fill, measured, saves, settle, turn

WRITERS = (1, 16, 64)
EVENTS = 300  # in each turn
PROJECT_FILES, TREE_FILES = 1000, 300
MODES = {"etcfs": {}, "`--read-leases=false`": {"read_leases": "false"}, "`--reads=local`": {"reads": "local"}}
AT_LEADER, AS_ROOT = "etcfs, at the leader", "etcfs, as root"
READ_SECONDS, LEASE_PAUSE_SECONDS = 0.2, 0.02
READ_FILE = "d00/f0000.conf"
LARGE_FILES, LARGE_BYTES = 4, 15 << 20
_numbers = itertools.count()


def _on_disk(cluster):
    """A new local directory on the disk of the nodes."""
    folder = cluster.folder / "local"
    folder.mkdir()
    return folder


# ---- saves and puts ----

def _write_table(title):
    return Table(title, "", "one client, µs p50 / p99", f"{WRITERS[1]} clients, per s", f"{WRITERS[2]} clients, per s",
                 "µs p50 / p99", "CPU µs")


def writes(options):
    saves_as_installed(options)
    puts_with_defaults(options)


def saves_as_installed(options):
    programs = {"": None, **({", the former build": options.former / "etcfsd"} if options.former else {})}
    with contextlib.ExitStack() as stack:
        sides = {name: Ours(stack.enter_context(in_use(program=program, installed=True)))
                 for name, program in programs.items()}
        disk = _on_disk(sides[""].cluster)
        settle(*sides.values())
        for side in sides.values():
            wait_copied(side.cluster)
        _write_rows(options, _write_table("Saves"), {
            "local file with `fsync`": lambda writers: load("save-synced", disk, writers, TURN_SECONDS),
            **{f"save at {place}{name}": partial(_saves, side, where)
               for place, where in (("the leader", LEADER), ("a follower", FOLLOWER)) for name, side in sides.items()}})


def _saves(side, where, writers):
    return turn(partial(saves, where, writers), side)


def puts_with_defaults(options):
    """The watcher has a cluster of its own, because changes are still repeated for some seconds after it has gone."""
    with in_use() as cluster, in_use() as watched_cluster, Etcd(3) as etcd, contextlib.ExitStack() as stack:
        ours, watched = Ours(cluster), Ours(watched_cluster)
        formers = [Ours(stack.enter_context(in_use(program=options.former / "etcfsd")))] if options.former else []
        fill(etcd)
        settle(ours, watched, etcd, *formers)
        with watching(*watched_cluster.followers()[0].mount.glob("d0*")) as count:
            _write_rows(options, _write_table("Puts"), {
                "put, etcd": partial(_puts, etcd), "put, etcfs": partial(_puts, ours),
                **{"put, the former build": partial(_puts, former) for former in formers},
                "put, etcfs, with inotify at a follower": partial(_puts, watched)})
            expect(count() > 0, "the watcher got events")


def _puts(side, writers):
    return turn(partial(measured, "put", LEADER, (writers, 1)), side)


def _write_rows(options, table, rows):
    results = [by_turns(options.rounds, *(partial(row, writers) for row in rows.values())) for writers in WRITERS]
    for name, one, some, many in zip(rows, *results):
        table.row(name, latency(one), per_second(some), per_second(many), latency(many),
                  cpu_each(many) if "cpu" in many[0] else "")


def in_a_container(options):
    """The programs stay outside, as when a container provides the mount to its host."""
    with in_use() as host, in_use(contained=True) as contained:
        sides = Ours(host), Ours(contained)
        settle(*sides)
        table = Table("In a container", "the daemon's PID namespace", f"puts of {WRITERS[2]} clients, per s", "CPU µs",
                      "`stat`, µs")
        puts = by_turns(options.rounds, *(partial(_puts, side, WRITERS[2]) for side in sides))
        stats = by_turns(options.rounds, *(partial(load, "stat", side.nodes()[1] / "d0000/f0000000", 1, READ_SECONDS)
                                           for side in sides))
        for name, put, stat in zip(("the host's", "its own"), puts, stats):
            table.row(name, per_second(put), cpu_each(put), short(median(stat, lambda one: one["p50_us"])))


# ---- from a save to its event ----

def latency_of_events(options):
    with in_use(installed=True) as cluster:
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
    """Each row has its own cluster. Otherwise, a second node would have the row's files in its cache, and the cost of
    invalidating them would slow down only that row."""
    files = PROJECT_FILES // options.divisor
    with contextlib.ExitStack() as stack:
        former = {"the former build": {"program": options.former / "etcfsd"}} if options.former else {}
        modes = {**MODES, **former, AT_LEADER: {}, AS_ROOT: {}}
        clusters = {name: stack.enter_context(in_use(installed=True, **more)) for name, more in modes.items()}
        project = make_project(stack.enter_context(tmpfs()) / "project", files)
        rows = {name: (follower_with(cluster, project) / "project", ()) for name, cluster in clusters.items()}
        rows = {"tmpfs": (project, ()), **rows, AT_LEADER: (clusters[AT_LEADER].leader() / "project", ())}
        if gluster.version():
            volume = stack.enter_context(gluster.Gluster())
            seconds_of(f"cp -r {project} . && chmod 755 ..", volume.mount, prefix=volume.prefix)
            rows[f"{gluster.version()}, replica 3"] = volume.mount / "project", volume.prefix
        for folder, prefix in rows.values():
            # A service rarely owns its configuration, and the kernel checks the ACL for everybody but the owner.
            seconds_of(f"mkdir ../saved && chown -R {SERVICE}: . ../saved && chown root: {READ_FILE}", folder,
                       prefix=prefix)
        time.sleep(OUTDATED_SECONDS)  # and git distrusts an index of the same second as the files
        for name, (folder, prefix) in rows.items():
            rows[name] = folder, (*prefix, *AS_SERVICE)
            seconds_of(f'changes=$({GIT} status --short) && [ -z "$changes" ]', folder, prefix=rows[name][1])
        # git lets root read the repository of the user who ran sudo.
        rows[AS_ROOT] = rows[AS_ROOT][0], ("env", f"SUDO_UID={project.stat().st_uid}")
        table = Table("Reads", "at a follower", "`stat`, µs", "read, µs", "`ls -lR`, ms", "`git status`, ms",
                      "first `stat`, µs", "save, µs")
        results = by_turns(options.rounds, *(partial(_read, *place) for place in rows.values()))
        medians = [[statistics.median(column) for column in zip(*rounds)] for rounds in results]
        for name, (*times, first, saved) in zip(rows, medians):
            table.row(name, *(f"{short(took)} ({short(took / least)})" for took, least in zip(times, medians[0])),
                      short(first), short(saved))
    if not gluster.version():
        print("\nSKIPPED: the row for GlusterFS. Install glusterfs-server to get it.", flush=True)


def _read(folder, prefix):
    """The cells of a row. The commands and the first stat begin when all read leases have ended. The kernel keeps
    the names of directories for a minute, and the other rows can take longer, so each turn walks the tree first."""
    file = folder / READ_FILE
    seconds_of(f"ls -lR > /dev/null; {GIT} status > /dev/null", folder, prefix=prefix)
    cells = [load(kind, file, 1, READ_SECONDS, prefix)["p50_us"] for kind in ("stat", "read")]
    time.sleep(CACHE_SECONDS)
    first = load("stat", file, 1, 0, prefix)["p50_us"]
    cells += [1000 * seconds_of(f"{command} > /dev/null", folder, CACHE_SECONDS, prefix)
              for command in ("ls -lR", f"{GIT} status")]
    return [*cells, first, load("save", folder.parent / "saved", 1, READ_SECONDS, prefix)["p50_us"]]


def beside_readers(options):
    with in_use() as cluster:
        ours, numbers = Ours(cluster), itertools.count(1)
        file, leader = "nginx/w0", cluster.leader()
        side = SimpleNamespace(addresses=ours.addresses().copy)  # a stopped node cannot say who leads
        save(leader / file, "text")

        def puts():
            expiring = Worker(lambda: _put_with_lease(leader, next(numbers)))
            try:
                return measured("put", LEADER, (WRITERS[2], 1), side, 3 * TURN_SECONDS)
            finally:
                expiring.stop()

        def puts_beside_stopped():
            stopped = ours.nodes()[FOLLOWER][0]
            stopped.signal(signal.SIGSTOP)
            try:
                return puts()
            finally:
                stopped.signal(signal.SIGCONT)

        def turn_of(step, read):
            """The other side reads a local file, so that both have the same programs."""
            with reading(*(node / file if read else __file__ for node in cluster.followers())):
                time.sleep(READ_SECONDS)
                one = step()
            wait_idle(ours.pids())
            return one

        table = Table("Writes with concurrent readers", "", "nobody reads", "both followers read", "ratio")
        for name, step, figure in (
                ("puts elsewhere, per s", puts, rate),
                ("the slowest of them while a follower is stopped, ms", puts_beside_stopped, _slowest_ms),
                ("saves of that file, per s", partial(load, "save", leader / "nginx", 1, TURN_SECONDS), rate)):
            alone, beside = (median(rounds, figure) for rounds in
                             by_turns(options.rounds, partial(turn_of, step, False), partial(turn_of, step, True)))
            table.row(name, short(alone), short(beside), f"{beside / alone:.2f}")


def _slowest_ms(one):
    return one["max_us"] / 1000


def _put_with_lease(node, number):
    """The lease is as short as the cluster allows. The key is beside those of rpcload."""
    key = base64.b64encode(f"/d0000/leased{number}".encode()).decode()
    for path, body in (("lease/grant", {"TTL": 1, "ID": number}), ("kv/put", {"key": key, "lease": number})):
        with urllib.request.urlopen(f"{node.client_url}/v3/{path}", json.dumps(body).encode(), LONG_SECONDS):
            pass
    time.sleep(LEASE_PAUSE_SECONDS)


# ---- whole trees ----

def trees(options):
    files = TREE_FILES // options.divisor
    with in_use(installed=True) as cluster, tmpfs() as memory:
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
