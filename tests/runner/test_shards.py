#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Each test in LONG_TESTS is in exactly one shard of shards.txt, so the weekly workflow leaves none out."""

import re
import sys
from collections import Counter, defaultdict
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
TABLE = "tests/runner/shards.txt"
MINUTES_MAX = 25
ROW = re.compile(r"([a-z][a-z0-9-]*) +(\d+) +(\S+)(?: +(\d+/\d+))?")


def long_tests():
    """It reads the makefiles itself, so that it also runs without a build."""
    variables = defaultdict(list)
    for path in TOP.glob("tests/**/sources.mk"):
        for name, words in re.findall(r"(?m)^(\w+) *\+?=(.*)", path.read_text().replace("\\\n", " ")):
            variables[name] += words.split()

    def expand(name):
        return [test for word in variables[name] for test in (expand(word[2:-1]) if word[0] == "$" else [word])]
    return set(expand("LONG_TESTS"))


def complaints(lines, tests):
    minutes, parts, parted = Counter(), defaultdict(list), Counter()
    for line in (line for line in lines if line and not line.startswith("#")):
        if not (row := ROW.fullmatch(line)):
            yield f"'{line}' is not a row; write SHARD MINUTES TEST"
            continue
        minutes[row[1]] += int(row[2])
        parts[row[3]].append(row[4] or "1/1")
        parted[row[1]] += bool(row[4])
    for test in sorted(tests - set(parts)):
        shortest = min(minutes, key=minutes.get)
        yield (f"{test} is in no shard. Add a row such as '{shortest}  3  {test}', with the minutes that it takes. Use "
               f"a shard with related tests, or a new name; each may have up to {MINUTES_MAX} minutes")
    for test, found in parts.items():
        if test not in tests:
            yield f"{test} is not in LONG_TESTS. Remove its row, or add the test to its folder's sources.mk"
        elif set(found) != {f"{number + 1}/{len(found)}" for number in range(len(found))}:
            yield f"{test} must have exactly one row, or one for each of its parts 1/N to N/N"
    for shard, total in minutes.items():
        if total > MINUTES_MAX:
            yield f"{shard} takes {total} minutes, more than {MINUTES_MAX}. Move a test to another shard, or a new one"
        if parted[shard] > 1:
            yield f"{shard} has several rows with a part, but only one TEST_PART. Move one to another shard"


def main():
    found = [f"{TABLE}: {text}" for text in complaints((TOP / TABLE).read_text().splitlines(), long_tests())]
    print("\n".join(found) or "each long test is in one shard")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
