#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs tests for make, in the build directory. They start in the given order, several at a time.

automake's own runner cannot do this: it needs -j, runs no test alone, and counts programs instead of cases.

In the environment, TEST_JOBS sets how many tests run at a time. If CI is set, a skipped case fails the run, unless
EXPECTED_SKIPS names it as TEST:CASE. The duration of each test is appended to durations.tsv. host.py decides what a
test inherits from this machine.
"""

import argparse
import contextlib
import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

from host import Unsuitable, settled
from report import Result, count, read_cases, read_notes, skipped_names, summary

JOBS_MAX = 16  # more tests would use up the inotify instances of a user, 128 by default
INTERPRETERS = {".py": [sys.executable], ".sh": ["/bin/sh"]}
EXHAUSTIVE_MARK = re.compile(r"\b(essential|exhaustive)=")


def has_exhaustive_cases(source, test):
    path = source / test
    return path.suffix in INTERPRETERS and path.exists() and EXHAUSTIVE_MARK.search(path.read_text())


class Run:
    def __init__(self, host, tests, tiers, downloading):
        """tiers: for each test that runs only in part, which part: "check" or "exhaustive"."""
        self.host, self.waiting, self.running, self.results = host, list(tests), {}, []
        self.tiers, self.downloading = tiers, downloading
        self.is_stopped, self._signalled = False, set()
        # Python runs a handler only between bytecodes, so a blocking wait4() would miss a signal that arrives just
        # before it. We block on this pipe instead, to which each signal writes a byte.
        self._wakeups, writer = os.pipe()
        os.set_blocking(writer, False)
        signal.set_wakeup_fd(writer, warn_on_full_buffer=False)
        signal.signal(signal.SIGCHLD, lambda *_: None)

    def all(self, per_core, alone, quick):
        cores = len(os.sched_getaffinity(0))
        jobs = max(int(os.environ.get("TEST_JOBS") or min(per_core * cores, JOBS_MAX)), 1)
        alone_jobs = min(jobs, cores)
        for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
            signal.signal(number, self.stop)
        tests = set(self.waiting)
        if alone & tests:
            # The exhaustive cases of a quick test keep a processor busy, so they must not run next to these tests.
            light = {test for test in quick if self.tiers.get(test) != "exhaustive"}
            self.through((alone, alone_jobs), (light, min(jobs - alone_jobs, cores)))
        self.through((tests, jobs))

    def through(self, *lanes):
        """A lane is a set of tests, and how many of them may run at a time. Returns when those of the first lane have
        ended; the other lanes only fill the time until then."""
        while True:
            for tests, jobs in lanes:
                for test in [test for test in self.waiting if test in tests][:jobs - self._running_of(tests)]:
                    if not self.is_stopped:
                        self._start(test)
            if not self._running_of(lanes[0][0]):
                return
            self._wait()

    def _running_of(self, tests):
        return sum(test in tests for _, test, _, _ in self.running.values())

    def stop(self, *_):
        """Sends SIGTERM to each test, once: a script then removes its daemons and mounts."""
        self.is_stopped = True
        for pid in self.running.keys() - self._signalled:
            self._signalled.add(pid)
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)

    def _start(self, test):
        self.waiting.remove(test)
        path = Path(test)
        interpreter = INTERPRETERS.get(path.suffix)
        command = [*interpreter, self.host.source / path] if interpreter else [os.path.join(".", test)]
        log = path.with_suffix(".log")
        log.parent.mkdir(parents=True, exist_ok=True)
        log.unlink(missing_ok=True)
        environment = self.host.environment_for_downloads if test in self.downloading else self.host.environment
        began = time.monotonic()
        with open(log, "ab") as file:
            # In a process group of its own, the test gets no Ctrl-C, which would interrupt its cleanup after stop().
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file, stderr=file, process_group=0,
                                       cwd=self.host.build, env={**environment, "TEST_TIER": self.tiers.get(test, "")})
        self.running[process.pid] = process, test, log, began
        if self.is_stopped:  # during this start
            self.stop()

    def _wait(self):
        while not (ended := os.wait4(-1, os.WNOHANG))[0]:
            os.read(self._wakeups, 4096)
        pid, status, usage = ended
        process, test, log, began = self.running.pop(pid)
        process.returncode = os.waitstatus_to_exitcode(status)
        output = log.read_text(errors="replace")
        result = Result(test, log.absolute(), time.monotonic() - began, usage.ru_utime + usage.ru_stime,
                        read_cases(output, process.returncode), read_notes(output))
        self.results.append(result)
        print(f"{result.verdict}: {test} ({result.seconds:.1f} s, {result.cpu_seconds:.1f} s of CPU)", flush=True)
        with open("durations.tsv", "a", encoding="utf-8") as file:
            print(time.strftime("%FT%T"), test, self.tiers.get(test, "all"), result.verdict, f"{result.seconds:.1f}",
                  f"{usage.ru_utime:.1f}", f"{usage.ru_stime:.1f}", sep="\t", file=file)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--source", type=Path, required=True, help="the directory of the sources")
    parser.add_argument("--per-core", type=int, required=True, help="tests at a time for each processor")
    parser.add_argument("--alone", type=str.split, default=[], help="tests that run first, one for each processor")
    parser.add_argument("--quick", type=str.split, default=[], help="light tests that may run next to those")
    parser.add_argument("--first", type=str.split, default=[], help="file names of the tests that should start early")
    parser.add_argument("--downloading", type=str.split, default=[], help="tests that may need the host's proxy")
    parser.add_argument("--without-exhaustive", action="store_true", help="leave out the exhaustive cases of the tests")
    parser.add_argument("--exhaustive-of", type=str.split, default=[], help="also run these tests' exhaustive cases")
    parser.add_argument("tests", nargs="*")
    options = parser.parse_args()
    tiers = {test: "exhaustive" for test in options.exhaustive_of if test not in options.tests}
    tiers |= {test: "check" for test in options.tests if options.without_exhaustive}
    tiers = {test: tier for test, tier in tiers.items() if has_exhaustive_cases(options.source, test)}
    tests = sorted(dict.fromkeys([*options.tests, *tiers]), key=lambda test: Path(test).name not in options.first)
    if not tests:
        return 0
    try:
        with settled(options.source) as host:
            run = Run(host, tests, tiers, options.downloading)
            run.all(options.per_core, set(options.alone), options.quick)
    except Unsuitable as why:
        return str(why)
    if run.is_stopped:
        return "interrupted"
    expected = os.environ.get("EXPECTED_SKIPS", "").split()
    unexpected = [name for name in skipped_names(run.results) if name not in expected] if os.environ.get("CI") else []
    if unexpected:
        print(f"\nThe run fails, because CI is set and EXPECTED_SKIPS lacks {len(unexpected)} of the skipped cases. "
              f"The first is {unexpected[0]}")
    print("\n".join(summary(run.results)))
    return 1 if count(run.results)["FAIL"] or unexpected else 0


if __name__ == "__main__":
    sys.exit(main())
