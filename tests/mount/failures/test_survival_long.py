#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Kills supervised daemons at random moments while all members write and compete for a lock, and all nodes read and
watch. Half of the kills come during a reload or a recovery, and some during a snapshot.

KILLS and SEED in the environment choose how often, and repeat the choices of a run."""

import collections
import contextlib
import itertools
import os
import random
import signal
import sys
import time
import traceback

from lib import faults, restarts
from lib.harness import IS_EMULATED, Worker, errno_of, expect, load, save, until
from lib.observers import ObservedCluster
from lib.recorder import Recorder
from lib.runner import run

PARTS = int((os.environ.get("TEST_PART") or "1/1").split("/")[1])
KILLS = 30 if "--few" in sys.argv else int(os.environ.get("KILLS", 500)) // PARTS
SEED = int(os.environ.get("SEED") or random.randrange(1 << 32))
SECONDS = 120
PAUSE_SECONDS = 0.3 if IS_EMULATED else 0.01  # The programs must leave some CPU time for the next daemon.
SNAPSHOT_COUNT = 50
NAMES_KEPT = 10
LOST = " mounted "  # in the log, for each new mount


def content(number):
    return f"{number}\n" * (1 + number % 7 * 500)


def number_in(text):
    number = int(text.partition("\n")[0] or -1)
    expect(text == content(number), f"a file is whole: {len(text)} bytes that begin with {text[:20]!r}")
    return number


class Writer:
    """Saves growing numbers in one file, in place or by rename, and creates and deletes files with new names."""

    def __init__(self, node):
        self.directory, self.name = node / "d", node.name
        self.saved = self.tried = 0
        self.present, self.deleted, self.failed = [], set(), set()
        save(self.directory / self.name, content(0))

    def step(self):
        self.tried += 1
        fresh = f"{self.name}.{self.tried}"
        self.failed.add(fresh)
        with contextlib.suppress(OSError):
            save(self.directory / (fresh if self.tried % 3 else self.name), content(self.tried))
            if self.tried % 3 == 1:
                os.rename(self.directory / fresh, self.directory / self.name)
            if self.tried % 3 == 2:
                self.present.append(fresh)
            else:
                self.saved = self.tried
            self.failed.remove(fresh)
        if len(self.present) > NAMES_KEPT:
            name = self.present.pop(0)
            (self.failed if errno_of(os.unlink, self.directory / name) else self.deleted).add(name)
        time.sleep(PAUSE_SECONDS)

    def check(self, files):
        number = number_in(files[self.name])
        expect(number == self.saved or (number > self.saved and f"{self.name}.{number}" in self.failed),
               f"{self.name} has {number}, and {self.saved} was acknowledged")
        own = {name: text for name, text in files.items() if name.startswith(f"{self.name}.")}
        expect(own.keys() - self.failed == set(self.present), f"{sorted(own)} exist, and {self.present} should")
        for name in self.present:
            expect(own[name] == content(int(name.partition(".")[2])), f"{name} is unchanged")


class Programs:
    """A reader and a watcher on one node."""

    def __init__(self, node, writers, is_current):
        self.node, self.writers, self.is_current = node, itertools.cycle(writers), is_current
        self.errors, self.mounts, self.snapshots = [], node.logged(LOST), 0
        self.recorder = Recorder({"d": node / "d"}, node / "marks")

    def read(self):
        writer = next(self.writers)
        saved = writer.saved
        try:
            # A file that is being saved in place on this node is shown unfinished, as on a local disk.
            if writer.name != self.node.name:
                text = load(self.node / "d" / writer.name)
                if self.is_current and restarts.KERNEL_RESENDS:
                    number_in(text)
                expect(not self.is_current or int(text.split()[0]) >= saved, f"{self.node.name} reads no old save")
            os.listdir(self.node / "d")
        except OSError:
            self.errors.append(traceback.format_exc())
        time.sleep(PAUSE_SECONDS)

    def has_lost_mount(self):
        return self.node.logged(LOST) != self.mounts

    def check(self, before, files, deleted):
        """The last event for each name must tell whether it exists."""
        last = {words[2]: words[1] for words in map(str.split, self.recorder.lines)
                if words[1] in ("CREATE", "MODIFY", "MOVED_TO", "DELETE", "MOVED_FROM")}
        self.recorder.lines.clear()
        snapshots, self.snapshots = self.snapshots, self.node.logged(" snapshot_installed ")
        changed = {name for name in before.keys() | files.keys() if before.get(name) != files.get(name)}
        for name in changed | (deleted if snapshots == self.snapshots and self.is_current else set()):
            expect(name in last and (last[name] in ("DELETE", "MOVED_FROM")) != (name in files),
                   f"{self.node.name} reports the change of {name}: the last event is {last.get(name)}")
        expect(files_of(self.node) == files, f"{self.node.name} shows the files")


class Jobs:
    """Two workers on each member compete for one `etcfs lock`. A job also takes a local lock, which the kernel releases
    when the job is killed. So a job that finds the local lock taken overlaps another one."""

    def __init__(self, cluster):
        self.log, self.chance = cluster.folder / "jobs", random.Random(SEED)
        self.log.touch()
        self.workers = [Worker(lambda node=node: self.run(node)) for node in [*cluster, *cluster]]

    def run(self, node):
        work = f"echo ran >>{self.log}; sleep {self.chance.choice([0.1, 0.5, 3])}"
        script = f"flock -n -E 99 {self.log} -c '{work}'; [ $? != 99 ] || echo overlap >>{self.log}"
        node.etcfs("lock", node / "lock", script, status=None, seconds=KILLS * 30)
        time.sleep(20 * PAUSE_SECONDS)

    def count(self):
        expect("overlap" not in load(self.log), "no two jobs have run at the same time")
        return load(self.log).count("ran")

    def wait_next(self):
        before = self.count()
        until(lambda: self.count() > before, SECONDS, "another job gets the lock")


def files_of(node):
    return {name: load(node / "d" / name) for name in os.listdir(node / "d")}


def kill_at_once(cluster, node, chance):
    time.sleep(chance.uniform(0.05, 0.3))


def kill_in_reload(cluster, node, chance):
    reloads = node.logged(" stopping ")
    os.kill(node.daemon_pid(), signal.SIGUSR2)
    node.wait_logged(" stopping ", reloads)
    time.sleep(chance.uniform(0, 0.3))


def kill_in_recovery(cluster, node, chance):
    kill_at_once(cluster, node, chance)
    crashes = node.logged("daemon_crashed")
    os.kill(node.daemon_pid(), signal.SIGKILL)
    node.wait_logged("daemon_crashed", crashes)
    time.sleep(chance.uniform(0, 0.1))


def kill_in_snapshot(cluster, node, chance):
    others = [other for other in cluster if other is not node]
    last, fetches = node.status()["applied"], node.logged(" snapshot_")
    os.kill(node.daemon_pid(), signal.SIGSTOP)
    for other in others:
        until(lambda other=other: other.members()[other.name]["first_index"] > last + 10 * SNAPSHOT_COUNT, SECONDS,
              f"{other.name} has dropped its log")
    os.kill(node.daemon_pid(), signal.SIGCONT)
    node.wait_logged(" snapshot_", fetches, SECONDS)
    time.sleep(chance.uniform(0, 0.3))


def kill(node):
    crashes = node.logged("daemon_crashed")
    os.kill(node.daemon_pid(), signal.SIGKILL)
    node.wait_logged("daemon_crashed", crashes)
    until(lambda: " serving " in node.log.read_text(errors="replace").rpartition("daemon_crashed")[2], SECONDS,
          f"{node.name} serves again")
    node.wait_ready(SECONDS)


def rest(cluster, writers, programs, before, mark):
    """Checks everything once the programs have stopped, and returns the files."""
    for writer, node in zip(writers, cluster, strict=True):
        for name in writer.failed & set(os.listdir(node / "d")):
            errno_of(os.unlink, node / "d" / name)
    for number in 1, 2:  # a node's own event can overtake those that it is still replaying
        save(cluster[number] / "marks" / f"{mark}.{number}", "x")
        for program in programs:
            program.recorder.wait_seen(f"{mark}.{number}")
    files = files_of(cluster[1])
    for program in programs:
        program.check(before, files, set().union(*(writer.deleted for writer in writers)))
    for writer in writers:
        writer.check(files)
        writer.deleted.clear()
    return files


def random_kills_lose_no_save_and_no_event(cluster):
    print(f"SEED={SEED}")
    chance, counts = random.Random(SEED), collections.Counter()
    for name in "d", "marks":
        os.mkdir(cluster[1] / name)
    writers = [Writer(node) for node in cluster]
    cluster.add_profile("all", "/d", "/marks")
    observer = cluster.add_observer("all", supervise=True)
    programs = {node: Programs(node, writers, node is not observer) for node in [*cluster, observer]}
    files = files_of(cluster[1])
    jobs = Jobs(cluster)
    for number in range(KILLS):
        jobs.wait_next()
        node = chance.choice(list(programs))
        weights = 47, 25, 25, 3 * (node is not observer)
        moment = chance.choices([kill_at_once, kill_in_reload, kill_in_recovery, kill_in_snapshot], weights)[0]
        restarts.wait_settled(node)
        workers = [Worker(step) for step in [*(one.step for one in writers), *(one.read for one in programs.values())]]
        moment(cluster, node, chance)
        kill(node)
        for worker in workers:
            worker.stop(SECONDS)
        is_lost = programs[node].has_lost_mount()
        counts[f"{moment.__name__}, mount {'lost' if is_lost else 'kept'}"] += 1
        if is_lost:
            expect(moment is kill_in_snapshot, f"{moment.__name__} on {node.name} keeps the mount")
            until(lambda node=node: "restart" in str(faults.health(node)["findings"]), SECONDS, "health says so")
            programs.pop(node).recorder.stop()
        files = rest(cluster, writers, programs.values(), files, number)
        if is_lost:
            node.wait_idle()
            programs[node] = Programs(node, writers, node is not observer)
        for program in programs.values():
            kills = 2 if moment is kill_in_recovery else 1
            allowed = kills * (program.node is node and not restarts.KERNEL_RESENDS)
            expect(len(program.errors) <= allowed, f"reads on {program.node.name} fail: {program.errors[:3]}")
            program.errors.clear()
        print(number + 1, node.name, dict(counts), f"{jobs.count()} jobs")
    for worker in jobs.workers:
        worker.stop(SECONDS)
    for program in programs.values():
        program.recorder.stop()


if __name__ == "__main__":
    run(ObservedCluster(3, election_timeout="3s" if IS_EMULATED else "1s", supervise=True,
                        snapshot_count=SNAPSHOT_COUNT, takeover_timeout="600s", read_timeout="30s",
                        lock_ttl="10s" if IS_EMULATED else "3s"),
        random_kills_lose_no_save_and_no_event, seconds=KILLS * 30, flags=["--few"])
