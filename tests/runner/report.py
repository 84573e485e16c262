# SPDX-License-Identifier: Apache-2.0
"""Reads the cases of a test from its output, and reports on a whole run.

A script prints `ok   NAME`, `FAIL NAME` or `SKIP NAME: why` for each case. A C program prints cmocka's lines, and
`skipped: why` inside a case that it skips. A test that prints none of these is one case. A test that leaves out
some of its work on purpose prints `NOTE what and why`, and the report repeats that line.
"""

import re
from collections import Counter, defaultdict
from dataclasses import dataclass
from pathlib import Path

SKIP_STATUS = 77
SLOWEST_COUNT = 10
SKIPS_LISTED_MAX = 10  # for one reason
CAUSE_LINES_MAX = 15
CAUSES_MAX = 3  # of one test; the later failures often follow from the first

_VERDICTS = {"ok  ": "PASS", "OK": "PASS", "FAIL": "FAIL", "FAILED": "FAIL", "SKIP": "SKIP", "SKIPPED": "SKIP"}
_SCRIPT_END = re.compile(r"(ok  |FAIL|SKIP) (.*)")
_CMOCKA_BEGIN = "[ RUN      ] "
_CMOCKA_END = re.compile(r"\[ +(OK|FAILED|SKIPPED) +\] (\S+)$")
_SANITIZER = re.compile(r"ERROR: \w+Sanitizer|WARNING: ThreadSanitizer|: runtime error: ")


@dataclass(frozen=True)
class Case:
    verdict: str  # PASS, FAIL or SKIP
    name: str
    lines: list  # the output since the case before


@dataclass(frozen=True)
class Result:
    test: str
    log: Path
    seconds: float
    cpu_seconds: float
    cases: list
    notes: list

    @property
    def verdict(self):
        verdicts = {case.verdict for case in self.cases}
        return next(verdict for verdict in ("FAIL", "PASS", "SKIP") if verdict in verdicts)


def read_cases(output, status):
    """The cases of a test that has ended. A failure outside of its cases counts as one more."""
    cases, lines, running = [], [], None
    for line in filter(str.strip, output.splitlines()):
        if line.startswith(_CMOCKA_BEGIN):
            running, lines = line.removeprefix(_CMOCKA_BEGIN), []
        # cmocka repeats the names of failed and skipped cases at its end.
        elif match := (_CMOCKA_END.search(line) if running else _SCRIPT_END.match(line)):
            cases.append(_case(_VERDICTS[match[1]], match[2], lines))
            running, lines = None, []
        else:
            lines.append(line)
    verdict = {0: "PASS", SKIP_STATUS: "SKIP"}.get(status, "FAIL")
    if not any(case.verdict == verdict or verdict == "PASS" for case in cases):
        ending = f"signal {-status}" if status < 0 else f"exit status {status}"
        cases.append(_case(verdict, running or ending, lines))
    return cases


def read_notes(output):
    return re.findall(r"(?m)^NOTE (.*)", output)


def _case(verdict, name, lines):
    if verdict == "SKIP" and ": " not in name:
        name += ": " + (lines[-1].removeprefix("skipped: ") if lines else "no reason is given")
    return Case(verdict, name, lines)


def cause(lines):
    """The start of a sanitizer's report, or else the last lines before the failure."""
    for number, line in enumerate(lines):
        if _SANITIZER.search(line):
            return lines[number:number + CAUSE_LINES_MAX]
    return lines[-CAUSE_LINES_MAX:]


def _skipped(results):
    """Without root, over a thousand cases are skipped for the same reason, so those are only counted."""
    by_reason = defaultdict(list)
    for result in results:
        for case in result.cases:
            if case.verdict == "SKIP":
                by_reason[case.name.partition(": ")[2]].append((result.test, case.name))
    for reason, cases in by_reason.items():
        if len(cases) > SKIPS_LISTED_MAX:
            yield f"SKIP {len(cases)} cases in {len({test for test, _ in cases})} tests: {reason}"
        else:
            yield from (f"SKIP {test}: {name}" for test, name in cases)


def skipped_names(results):
    """Returns each skipped case as TEST:CASE."""
    return [f"{result.test}:{case.name.partition(': ')[0]}"
            for result in results for case in result.cases if case.verdict == "SKIP"]


def summary(results):
    """The lines that end a run: the slowest tests, the notes, the skipped cases, the failed ones, and the count."""
    if len(results) > SLOWEST_COUNT:
        yield "\nThe slowest tests:"
        for result in sorted(results, key=lambda result: -result.seconds)[:SLOWEST_COUNT]:
            yield f"{result.seconds:7.1f} s  {result.test} ({result.cpu_seconds:.1f} s of CPU)"
    yield ""
    yield from (f"NOTE {result.test}: {note}" for result in results for note in result.notes)
    yield from _skipped(results)
    for result in results:
        failed = [case for case in result.cases if case.verdict == "FAIL"]
        for number, case in enumerate(failed):
            yield f"FAIL {result.test}: {case.name}"
            yield from (f"     {line}" for line in cause(case.lines) if number < CAUSES_MAX)
        if failed:
            yield f"     The whole output is in {result.log}"
    counts = count(results)
    yield f"{counts['PASS']} passed, {counts['FAIL']} failed, {counts['SKIP']} skipped"


def count(results):
    return Counter(case.verdict for result in results for case in result.cases)
