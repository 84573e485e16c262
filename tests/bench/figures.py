# SPDX-License-Identifier: Apache-2.0
"""Runs loads, computes figures from their results, and prints them."""

import contextlib
import json
import os
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

from lib.harness import BUILDDIR, children, expect, sh

LONG_SECONDS = 600
CACHE_SECONDS = 1.2  # caches of one second have expired then
OUTDATED_SECONDS = 2  # reads are slower for less than this after a change
IDLE_SECONDS, IDLE_SHARE, IDLE_LOOKS_MAX = 0.1, 0.25, 100


def load(kind, path, threads, amount, prefix=()):
    words = [*prefix, BUILDDIR / "tests/bench/load", kind, path, str(threads), str(amount)]
    return json.loads(subprocess.run(words, check=True, capture_output=True, text=True).stdout)


def seconds_of(command, folder, pause=0, prefix=()):
    """The time of a shell command in a directory, after a pause. The start of the shell does not count."""
    time.sleep(pause)
    script = f'cd "$0" && began=$EPOCHREALTIME && {{ {command}; }} >&2 && echo $began $EPOCHREALTIME'
    done = subprocess.run([*prefix, "bash", "-c", script, folder], stdin=subprocess.DEVNULL, capture_output=True,
                          text=True, timeout=LONG_SECONDS, check=False, env={**os.environ, "LC_ALL": "C"})
    expect(done.returncode == 0, f"{folder}$ {command}\n{done.stderr}(exit status {done.returncode})")
    began, ended = map(float, done.stdout.split())
    return ended - began


def by_turns(rounds, *sides):
    """Returns a list of results for each side. Every other round runs backwards, so that no side is always first."""
    results = [(side, []) for side in sides]
    for number in range(rounds):
        for side, found in reversed(results) if number % 2 else results:
            found.append(side())
    return [found for _, found in results]


def cpu_seconds(pids):
    """User and system time of processes, with all their threads. Some children of a daemon exit after a moment."""
    ticks = 0
    for pid in pids:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            fields = Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rsplit(")", 1)[1].split()
            ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


def wait_idle(pids):
    """Work that one side does after its turn must not slow the next side down."""
    for _ in range(IDLE_LOOKS_MAX):
        before = cpu_seconds(pids)
        time.sleep(IDLE_SECONDS)
        if cpu_seconds(pids) - before < IDLE_SHARE * IDLE_SECONDS:
            return


def resident_mib(pids):
    total = 0
    for pid in pids:
        for line in Path(f"/proc/{pid}/status").read_text(encoding="ascii").splitlines():
            total += int(line.split()[1]) if line.startswith("VmRSS:") else 0
    return total / 1024


def proportional_mib(pids):
    """PSS: a page that several processes share is divided among them."""
    return sum(int(Path(f"/proc/{pid}/smaps_rollup").read_text(encoding="ascii").split("\nPss:")[1].split()[0])
               for pid in pids) / 1024


def _with_descendants(pids):
    return [found for pid in pids for found in (pid, *_with_descendants(children(pid)))]


def daemons(cluster):
    """The pids of the daemons and their helper processes."""
    return _with_descendants(node.process.pid for node in cluster.running)


def median(rounds, key):
    return statistics.median(key(one) for one in rounds)


@contextlib.contextmanager
def tmpfs():
    with tempfile.TemporaryDirectory() as folder:
        sh(f"mount -t tmpfs tmpfs {folder}")
        try:
            yield Path(folder)
        finally:
            sh(f"umount {folder}")


class Table:
    def __init__(self, title, *columns):
        print(f"\n## {title}\n")
        self.row(*columns)
        print(f"|{'---|' * len(columns)}", flush=True)

    def row(self, *cells):
        print("|", *(f"{cell} |".lstrip() for cell in cells), flush=True)


def rate(one):
    return one["count"] / one["seconds"]


def per_second(rounds):
    return f"{median(rounds, rate):,.0f}"


def latency(rounds):
    return " / ".join(short(median(rounds, lambda one, key=key: one[key])) for key in ("p50_us", "p99_us"))


def short(number):
    """As many digits as are useful."""
    return f"{number:,.0f}" if number >= 20 else f"{number:.1f}"


def cpu_each(rounds):
    return short(median(rounds, lambda one: 1e6 * one["cpu"] / max(1, one["count"])))


def with_cpu(pids, measure):
    before = cpu_seconds(pids)
    one = measure()
    one["cpu"] = cpu_seconds(pids) - before
    return one


def ratio(ours, theirs):
    return f"{median(ours, rate) / median(theirs, rate):.2f}"
