#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Random edits on three machines and in the cluster, while etcfs sync serve and its workers are killed before random
system calls, and nodes are cut off. Each edit appends a line of its own. A line may only end if somebody has removed
its file and seen it there. TEST_SEED and TEST_STEPS choose another run."""

import collections
import contextlib
import errno
import os
import random
import re
import signal
import subprocess
import threading
import time

from lib.harness import BUILDDIR, Worker, errno_of, expect, load, sh, until
from lib.runner import run
from lib.synced import Site, tree

SEED, STEPS = int(os.environ.get("TEST_SEED", "1")), int(os.environ.get("TEST_STEPS", "120"))
NAMES = [f"{folder}f{number}" for folder in ("", "d/", "d/e/") for number in range(4)]
# A kill comes before one of the first so many calls.
CALLS = {"renameat2": 10, "rename": 10, "unlinkat": 10, "fsync": 40, "write": 40, "sendto": 40, "openat": 600,
         "read": 600, "close": 600, "poll": 600, "newfstatat": 600}
SUPERVISOR_CALLS = {"sendto": 40, "poll": 40}
FAULTS_MIN = collections.Counter({"killed worker": 7, "killed supervisor": 1, "stopped node": 1})
EXTRA_STEPS_MAX = 600  # kills depend on timing, so the run continues until it has had those faults
LINE = re.compile(r"(line \d+ x{5000}\n)*")
STEP_SECONDS_MAX = 0.25  # more than the quiet time, so some edits meet a round, and some follow one


class Trial:
    def __init__(self, site, machines):
        self.site, self.machines, self.chance = site, machines, random.Random(SEED)
        self.owed, self.count, self.cut_off = {}, 0, None
        self.faults, self.dead_workers = collections.Counter(), collections.Counter()
        self.appending = threading.Lock()  # a reader can see a part of a long write

    def new_line(self):
        self.count += 1
        return f"line {self.count} {'x' * 5000}\n"

    def saw_removed(self, text):
        for line in text.splitlines(keepends=True):
            self.owed.pop(line, None)

    def append_here(self, machine, name):
        path, line = machine / "app" / name, self.new_line()
        with contextlib.suppress(FileNotFoundError, FileExistsError):  # its directory may just be taken away
            path.parent.mkdir(parents=True, exist_ok=True)
            with open(path, "ab", buffering=0) as file, self.appending:
                file.write(line.encode())
            self.owed[line] = name

    def remove_here(self, machine, name):
        with contextlib.suppress(FileNotFoundError):
            os.rename(machine / "app" / name, machine.root / "removed")
            self.saw_removed((machine.root / "removed").read_text())
            error = errno_of(os.rmdir, (machine / "app" / name).parent)
            expect(error in (0, errno.ENOENT, errno.ENOTEMPTY), f"rmdir: {os.strerror(error)}")

    def edit_in_cluster(self, name):
        node, line = self.chance.choice([node for node in self.site if node is not self.cut_off]), self.new_line()
        removes = self.chance.random() < 0.3
        script = f"cat {name} && rm {name}" if removes else f"mkdir -p $(dirname {name}) && cat >>{name}"
        done = subprocess.run([BUILDDIR / "etcfs", "together", ".", "sh", "-c", script], cwd=node / "app", input=line,
                              text=True, capture_output=True, check=False,
                              env={**os.environ, "TMPDIR": str(node.folder)})
        if done.returncode == 0 and removes:
            self.saw_removed(done.stdout)
        elif done.returncode == 0:
            self.owed[line] = name

    def cut_or_heal(self):
        if self.cut_off:
            self.cut_off.signal(signal.SIGCONT)
            self.cut_off = None
        else:
            self.cut_off = self.chance.choice(self.site.nodes[1:])
            self.cut_off.signal(signal.SIGSTOP)
            self.faults["stopped node"] += 1

    def serve(self, machine):
        """With -f, strace counts the calls of each process separately."""
        calls, options = (CALLS, ["-f"]) if self.chance.random() < 0.85 else (SUPERVISOR_CALLS, [])
        call = self.chance.choice(list(calls))
        machine.kill()
        machine.serve("strace", "-D", *options, "-qq", "-o", "/dev/null", "-e", f"trace={call}", "-e",
                      f"inject={call}:signal=KILL:when={self.chance.randrange(1, calls[call])}")
        # If strace is killed while it starts, it leaves a stopped child behind.
        until(lambda: machine.server.poll() is not None or load(f"/proc/{machine.server.pid}/comm") == "etcfs\n",
              30, "strace has started the service")

    def restart_killed(self):
        """A worker that the supervisor restarts dies at the same call again, so most get a new service instead."""
        for machine in self.machines:
            if not machine.server:
                self.serve(machine)
            elif machine.server.poll() is not None:
                expect(machine.server.returncode == -signal.SIGKILL, f"the service of {machine.name} has crashed")
                self.faults["killed supervisor"] += 1
                self.serve(machine)
            elif machine.log.read_text().count("sync_worker_died") > self.dead_workers[machine]:
                self.dead_workers[machine] += 1
                self.faults["killed worker"] += 1
                if self.chance.random() < 0.8:
                    self.serve(machine)

    def step(self):
        machine, name, kind = self.chance.choice(self.machines), self.chance.choice(NAMES), self.chance.random()
        self.restart_killed()
        if kind < 0.5:
            self.append_here(machine, name)
        elif kind < 0.65:
            self.remove_here(machine, name)
        elif kind < 0.85:
            self.edit_in_cluster(name)
        elif kind < 0.9 or self.cut_off:
            self.cut_or_heal()
        time.sleep(self.chance.random() * STEP_SECONDS_MAX)

    def look_for_halves(self):
        for machine in self.machines:
            for name in NAMES:
                with contextlib.suppress(FileNotFoundError), open(machine / "app" / name, "rb") as file, self.appending:
                    text = file.read().decode()
                    expect(LINE.fullmatch(text), f"{name} of {machine.name} is half written: {len(text)} bytes")
        time.sleep(0.05)

    def settle(self):
        """Returns the files that each machine holds."""
        if self.cut_off:
            self.cut_or_heal()
        for machine in self.machines:
            machine.kill()
            expect("check_failed file=" not in machine.log.read_text(), f"a worker of {machine.name} has aborted")
        for _ in range(3):
            for machine in self.machines:
                until(lambda: "waiting" not in machine.sync("add /etc/app", status=None), 30, "a round ends")
        return {machine: {name.removeprefix("/etc/app/") for name in machine.holds()} for machine in self.machines}

    def judge(self):
        held, cluster = self.settle(), tree(self.site[1] / "app")
        for machine in self.machines:
            for name in set(NAMES) - held[machine]:
                expect(tree(machine / "app").get(name) == cluster.get(name), f"{name} of {machine.name} differs")
        for line, name in self.owed.items():
            places = [self.site[1] / "app" / name]
            for machine in (machine for machine in self.machines if name in held[machine]):
                places += [machine / "app" / name, *(machine / "etcfs-sync/.kept").glob(f"*/etc/app/{name}")]
            expect(any(place.exists() and line in place.read_text() for place in places),
                   f"{line[:12]} of {name} is lost")
        print(f"{len(self.owed)} lines are there; {sum(map(len, held.values()))} holds; so far {dict(self.faults)}")
        for machine in self.machines:
            machine.sync("pull --yes /etc/app")
            sh(f"diff -r {machine / 'app'} {self.site[1] / 'app'} && rm -rf {machine / 'etcfs-sync/.kept'}")
        self.owed = {line: name for line, name in self.owed.items() if line in cluster.get(name, ("", ""))[1]}


def no_edit_is_lost(site):
    with site.machines(3) as machines:
        machines[0].sh("mkdir app; : >app/stays")
        for machine in machines:
            machine.sync("add /etc/app")
        trial = Trial(site, machines)
        reader = Worker(trial.look_for_halves)
        try:
            for step in range(1, STEPS + EXTRA_STEPS_MAX):
                trial.step()
                is_last = step >= STEPS and trial.faults >= FAULTS_MIN
                if step % 60 == 0 or is_last:
                    trial.judge()
                if is_last:
                    break
        finally:
            reader.stop()
            if trial.cut_off:
                trial.cut_or_heal()
        expect(trial.faults >= FAULTS_MIN, f"too few faults have occurred: {dict(trial.faults)}")


if __name__ == "__main__":
    run(Site(3), no_edit_is_lost, needs=["strace"], seconds=240 + STEPS)
