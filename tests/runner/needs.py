#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the test programs that make must build before it runs the given tests.

A script needs every program whose path, such as tests/FOLDER/NAME, appears in the script itself, in a module that it
imports, or in another script that it names.
"""

import argparse
import re
from pathlib import Path

PATH = re.compile(r"tests/[\w/.-]*\w")
IMPORT = re.compile(r"(?m)^[ \t]*(?:from ([\w.]+) )?import (\([^)]*\)|.*)")


def imported_files(script, text):
    """Yields every file that an import could refer to. Most of them do not exist."""
    for package, names in IMPORT.findall(text):
        for name in ("", *re.findall(r"[\w.]+", names)):
            module = f"{package}.{name}".strip(".").replace(".", "/")
            yield from (f"{folder}/{module}.py" for folder in ("tests", Path(script).parent))


def reachable_paths(source, tests):
    found, waiting = set(), list(tests)
    while waiting:
        path = waiting.pop()
        if path not in found and path.endswith((".py", ".sh")) and (source / path).is_file():
            text = (source / path).read_text()
            waiting += [*PATH.findall(text), *imported_files(path, text)]
        found.add(path)
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--source", type=Path, required=True, help="the directory of the sources")
    parser.add_argument("--programs", type=str.split, required=True, help="all test programs that make can build")
    parser.add_argument("tests", nargs="+")
    options = parser.parse_args()
    paths = reachable_paths(options.source, options.tests)
    print(*(program for program in options.programs if program in paths))


if __name__ == "__main__":
    main()
