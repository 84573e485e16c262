# SPDX-License-Identifier: Apache-2.0
"""Finds the files that have changed since the newest release, for checks that find nothing new in the other files."""

import re
import subprocess
from functools import partial
from pathlib import Path

from lib import former
from lib.harness import BUILDDIR

# When a header moves, these lines change in all its users.
OWN_INCLUDE = '^#include "'


def _git(source, *words):
    command = ["git", "-c", "safe.directory=*", "-c", "core.quotePath=false", "-C", source, *words]
    return subprocess.run(command, capture_output=True, text=True, errors="replace", check=True).stdout


def changed_files(source=former.SOURCE, release=former.NEWEST):
    """The paths from the top of the tree, or None without the git history. Uncommitted and untracked files count. A
    file that has only moved does not."""
    git = partial(_git, source)
    try:
        # --name-only would disregard -I. In a patch, a file whose changes are all ignored has no +++ line.
        patch = git("diff-index", "--patch", "--unified=0", "--relative", "--find-renames", "-l0", "-I", OWN_INCLUDE,
                    release, "--")
        untracked = git("ls-files", "--others", "--exclude-standard")
    except (FileNotFoundError, subprocess.CalledProcessError):
        return None
    return {*re.findall(r"(?m)^\+\+\+ b/([^\t\n]*)", patch), *untracked.splitlines()}


def sources_of(program, build=BUILDDIR):
    """The files from which a program was built, or None if the build has not recorded them. The debug information names
    the C files that the linker has chosen from the libraries, and the compiler's dependency files name the headers."""
    units = subprocess.run(["readelf", "--debug-dump=info", "--dwarf-depth=1", build / program], capture_output=True,
                           text=True, check=True).stdout
    linked = set(re.findall(r"(?m)DW_AT_name .*: (.+\.c)$", units))
    top = re.search(r"(?m)^srcdir = (.*)", (build / "Makefile").read_text())[1]
    found = set()
    for name in linked:
        path = Path(name.removeprefix(f"{top}/"))
        rules = (rule.read_text() for rule in (build / path.parent).glob(f".deps/*{path.stem}.Po"))
        rules = [words for rule in rules if name in (words := re.findall(r"\S+\.\w+(?=\s)", rule))]
        if not rules:
            return None
        found.update(word.removeprefix(f"{top}/") for words in rules for word in words)
    return {re.sub(r"\.pb-c\.[ch]$", ".proto", name) for name in found} or None
