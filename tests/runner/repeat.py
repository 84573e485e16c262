#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Finds races in new tests: runs those that have changed since a commit several times, beside a busy loop on each core.

    repeat.py --source DIR --since COMMIT --times N --tests 'ALL TESTS' -- COMMAND THAT RUNS TESTS

It stops after the first round with a failure, so that its logs are not overwritten.
"""

import argparse
import os
import re
import subprocess
import sys
from pathlib import Path

BUSY_LOOP = ["setpriv", "--pdeathsig", "KILL", "sh", "-c", "while :; do :; done"]


def changed_files(source, since):
    """Uncommitted and untracked files count, too."""
    names = set()
    for words in (["diff", "--name-only", "--relative", since, "--"], ["ls-files", "--others", "--exclude-standard"]):
        done = subprocess.run(["git", "-c", "safe.directory=*", "-C", source, *words], text=True,
                              stdout=subprocess.PIPE, check=False)
        if done.returncode:
            sys.exit(f"cannot list the changes since {since}: set SINCE to a commit of this repository")
        names.update(done.stdout.splitlines())
    return names


def files_of(source, test):
    """Its source, and the modules in its own folder that it imports, such as its cases."""
    path = Path(test)
    if path.suffix != ".py":
        return {test, f"{test}.c"}
    imports = re.findall(r"(?m)^(?:from|import) (\w+)", (source / path).read_text())
    return {test, *(str(path.with_name(f"{name}.py")) for name in imports)}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--source", type=Path, required=True)
    parser.add_argument("--since", required=True)
    parser.add_argument("--times", type=int, required=True)
    parser.add_argument("--tests", type=str.split, required=True)
    parser.add_argument("command", nargs="+")
    options = parser.parse_args()
    changed = changed_files(options.source, options.since)
    tests = [test for test in dict.fromkeys(options.tests) if files_of(options.source, test) & changed]
    if not tests:
        print(f"No test has changed since {options.since}.")
        return 0
    loops = [subprocess.Popen(BUSY_LOOP) for _ in os.sched_getaffinity(0)]
    try:
        for number in range(1, options.times + 1):
            print(f"Round {number} of {options.times}", flush=True)
            if subprocess.run([*options.command, *tests], check=False).returncode:
                return f"Round {number} of {options.times} has failed."
    finally:
        for loop in loops:
            loop.kill()
            loop.wait()
    return 0


if __name__ == "__main__":
    sys.exit(main())
