# SPDX-License-Identifier: Apache-2.0
"""Many thin observers (tests/feed/crowd.c), and what they cost their upstream."""

import contextlib
import os
import select
import statistics
import subprocess
import time
from pathlib import Path
from typing import NamedTuple

from lib.harness import BUILDDIR, expect, save, scaled
from lib.observers import revision_of

SETTLE_SECONDS = 180  # a thousand observers need about a minute on two cores
SESSION_NICE = -10  # about nine times the weight of a daemon
PAUSE_SECONDS = 0.1  # so that each save has a round of its own


class Crowd:
    def __init__(self, cluster, profile, count, upstreams):
        if not (cluster.certificates / profile).exists():
            cluster.cert("observer", profile)
        # Its threads stand for other machines, and must not take the processors from the upstreams.
        words = ["nice", "setpriv", "--pdeathsig", "KILL", BUILDDIR / "tests/feed/crowd",
                 cluster.certificates / profile, count, *(upstream.observer_port for upstream in upstreams)]
        self.attachments = 0
        self.process = subprocess.Popen(list(map(str, words)), text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        start_new_session=True)
        # If the kernel shares the CPU out by session (sched(7), "The autogroup feature"), nice has no effect, and a
        # thousand observers get as much CPU time as one daemon. Their handshakes then all progress so slowly that
        # they all time out and begin again, which cannot happen to separate machines.
        with contextlib.suppress(FileNotFoundError, PermissionError):
            Path(f"/proc/{self.process.pid}/autogroup").write_text(str(SESSION_NICE), encoding="ascii")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def signal(self, number):
        os.killpg(self.process.pid, number)

    def reach(self, revision):
        """Waits until all have the revision. Returns when the last one got a file, in ns of CLOCK_BOOTTIME."""
        print(revision, file=self.process.stdin, flush=True)
        expect(select.select([self.process.stdout], [], [], scaled(SETTLE_SECONDS))[0], f"all have revision {revision}")
        last_ns, self.attachments = map(int, self.process.stdout.readline().split())
        return last_ns


def running_seconds(*pids):
    """The processor time of processes, exact to the nanosecond: clock_getcpuclockid(3)."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def private_kib(pid):
    return int(Path(f"/proc/{pid}/status").read_text(encoding="ascii").split("RssAnon:")[1].split()[0])


class Cost(NamedTuple):
    connect_seconds: float  # of the newest ones
    last_ms: float  # from the start of a save to the last observer
    cpu_ms: float  # for a save, with the heartbeats until the next one
    more_kib: int


def costs(cluster, relay, profile, file, counts, saves):
    """Returns a Cost of the relay for each of the growing counts. The file is on n1."""
    pid, crowds, found = relay.process.pid, [], []
    save(file, "first")
    cluster.settle(relay)
    before_kib = private_kib(pid)
    with contextlib.ExitStack() as stack:
        for before, count in zip((0, *counts), counts):
            began, revision = time.monotonic(), revision_of(cluster[1])
            crowds.append(stack.enter_context(Crowd(cluster, profile, count - before, [relay])))
            crowds[-1].reach(revision)
            connect_seconds, cpu, delays = time.monotonic() - began, running_seconds(pid), []
            for number in range(1, saves + 1):
                time.sleep(PAUSE_SECONDS)
                began_ns = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
                save(file, f"{revision + number:256}")
                delays.append(max(crowd.reach(revision + number) for crowd in crowds) - began_ns)
            found.append(Cost(connect_seconds, statistics.median(delays) / 1e6,
                              1000 * (running_seconds(pid) - cpu) / saves, private_kib(pid) - before_kib))
    return found
