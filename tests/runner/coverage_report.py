#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The report of `make coverage`. Usage: coverage_report.py SOURCE-DIR BUILD-DIR PROGRAM...

Prints a table by folder, and leaves never-ran.txt, lcov.info and html/ in the build directory.
"""

import collections
import os
import subprocess
import sys
from pathlib import Path

KINDS = {"L": "lines", "FN": "functions", "BR": "branches"}


def export(source, build, programs):
    """Returns lcov's record of each source file of the product, by its relative name."""
    profiles = list(build.glob("profiles/*.profraw"))
    if not profiles:
        sys.exit("There is no coverage to report, because no test has run a program. See the errors above.")
    merged = build / "profiles/all.profdata"
    subprocess.run(["llvm-profdata-22", "merge", "-o", merged, *profiles], check=True)
    first, *others = (build / name for name in programs if (build / name).exists())
    text = subprocess.run(["llvm-cov-22", "export", "--format=lcov", f"--instr-profile={merged}", first,
                           *(f"--object={program}" for program in others)],
                          check=True, text=True, stdout=subprocess.PIPE).stdout
    records = {}
    for record in text.split("end_of_record\n")[:-1]:
        name = os.path.relpath(record.partition("\n")[0].removeprefix("SF:"), source)
        if not name.startswith(("../", "tests/")) and not (source / name).is_relative_to(build):
            records[name] = record + "end_of_record\n"
    return records


def fields(record):
    return [line.split(":", 1) for line in record.splitlines()[:-1]]


def never_ran(record):
    """A function in a header has a copy in each file that includes it, and has run if any copy has."""
    calls = collections.Counter()
    for tag, value in fields(record):
        if tag == "FNDA":
            count, function = value.split(",", 1)
            calls[function.rpartition(":")[2]] += int(count)
    return [function for function, count in calls.items() if count == 0]


def print_table(records):
    folders = collections.defaultdict(collections.Counter)
    for name, record in sorted(records.items()):
        folders[f"`{name.partition('/')[0]}/`"].update(
            {tag: int(value) for tag, value in fields(record) if tag[:-1] in KINDS})
    folders["all"] = sum(folders.values(), collections.Counter())
    print(f"| folder | {' | '.join(KINDS.values())} |\n|---|---|---|---|")
    for folder, counts in folders.items():
        shares = (f"{counts[kind + 'H'] / counts[kind + 'F']:.0%} of {counts[kind + 'F']:,}" for kind in KINDS)
        print(f"| {folder} | {' | '.join(shares)} |")


def main(source, build, programs):
    records = export(source, build, programs)
    (build / "lcov.info").write_text("".join(records.values()))
    (build / "never-ran.txt").write_text(
        "".join(f"{name} {function}\n" for name, record in records.items() for function in never_ran(record)))
    subprocess.run(["genhtml", "--quiet", "--branch-coverage", "--prefix", source, "--output-directory", build / "html",
                    build / "lcov.info"], check=True)
    print_table(records)
    print(f"\nSee {build}/html/index.html, and {build}/never-ran.txt for the functions that never ran.")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve(), sys.argv[3:])
