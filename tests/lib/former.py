# SPDX-License-Identifier: Apache-2.0
"""Builds the programs of an earlier version from the git history, once for each build directory."""

import fcntl
import os
import re
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

from lib.harness import BUILDDIR, Failure, Skip

FIRST = "a43422e"  # 0.1.0: the last commit without a cluster version.
SECOND = "60e5817"  # 0.2.0
THIRD = "a10bec3a"  # 0.3.0
FOURTH = "b7734bbb"  # 0.4.0
FIFTH = "76505e7d"  # 0.5.0
SIXTH = "077e243f"  # 0.6.0
SEVENTH = "084e630d"  # 0.7.0
NEWEST = SEVENTH  # CI upgrades from this release, and lib/changes.py compares the sources with it.
# The newest cluster version of each release.
KNOWS = {FIRST: 5, SECOND: 9, THIRD: 11, FOURTH: 11, FIFTH: 11, SIXTH: 11, SEVENTH: 11}
COMMITS = {FIRST: "a43422ed0744188861b107369ef8053dec3d7fd5", SECOND: "60e581707db670bd492aa4792feb5dd1357d32ba",
           THIRD: "a10bec3a471e25bfc89b28781762ab1672188549", FOURTH: "b7734bbb55bea89d8877442ee414963b5d4c569a",
           FIFTH: "76505e7dc008241b6d2052c3d166c633db6c64ef", SIXTH: "077e243fcc914af894416f0b65af5eba77aea2f4",
           SEVENTH: "084e630dd0d8b43d6408eee2a58df4bbeea1a809"}
SOURCE = Path(__file__).resolve().parents[2]
GIT = ["git", "-c", "safe.directory=*", "-C", str(SOURCE)]  # The clone may belong to another user.
PROGRAMS = ("etcfsd", "etcfs")
# Only what the two programs need: automake makes generated files for `all` alone.
RULE = "include Makefile\nprograms: $(BUILT_SOURCES)\n\t$(MAKE) etcfsd etcfs\n"
BUILD = ["mkdir -p build-aux build", "autoreconf --install",
         "cd build && ../configure --quiet --disable-dependency-tracking CFLAGS='-O0 -g0'",
         f"cd build && make --no-print-directory -j{os.cpu_count()} -f programs.mk programs"]


def programs(commit=FIRST):
    """The folder with the programs of a release. Skips the case if the history is not available."""
    folder = BUILDDIR / f"former-{commit}"
    with open(BUILDDIR / f"former-{commit}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not all((folder / name).exists() for name in PROGRAMS):
            _build(commit, folder)
    return folder


def outdated(program):
    """The bytes of one of our programs, changed so that it claims a release that is too old for this one."""
    binary = Path(program).read_bytes()
    for path, pattern in ("configure.ac", r"AC_INIT\(\[etcfs], \[([^]]+)"), ("base/release.h", r'OLDEST_PEER "(.*)"'):
        release = re.search(pattern.encode(), (SOURCE / path).read_bytes())[1]
        binary = binary.replace(release + b"\0", b"0.7.0".ljust(len(release) + 1, b"\0"))
        binary = binary.replace(release + b"\n", b"0.7.0".ljust(len(release)) + b"\n")
    return binary


def build_all():
    """For `prepare` of the runner, so that the builds do not count for the script's time."""
    for commit in COMMITS:
        programs(commit)


def _build(commit, folder):
    find = [*GIT, "cat-file", "-e", f"{COMMITS[commit]}^{{commit}}"]
    if subprocess.run(find, check=False, stderr=subprocess.DEVNULL).returncode:
        raise Skip(f"{SOURCE} has no commit {commit}. In a shallow clone, run: git fetch --unshallow. A tarball has no "
                   "history.")
    began = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="former.", dir=BUILDDIR) as source:
        archive = subprocess.Popen([*GIT, "archive", COMMITS[commit]], stdout=subprocess.PIPE)
        subprocess.run(["tar", "x", "-C", source], stdin=archive.stdout, check=True)
        Path(source, "build").mkdir()
        Path(source, "build/programs.mk").write_text(RULE, encoding="ascii")
        for command in BUILD:
            _run(commit, command, source)
        made = Path(source, "made")
        made.mkdir()
        for name in PROGRAMS:
            shutil.copy(Path(source, "build", name), made)
        shutil.rmtree(folder, ignore_errors=True)
        made.rename(folder)
    print(f"     built the programs of {commit} ({time.monotonic() - began:.1f} s)", flush=True)


def _run(commit, command, source):
    """Removes the variables that a make above this process has set for its children."""
    of_make = "MAKEFLAGS", "MFLAGS", "MAKELEVEL", "BUILDDIR"
    environment = {name: value for name, value in os.environ.items() if name not in of_make}
    done = subprocess.run(["sh", "-c", command], cwd=source, env=environment, text=True, check=False,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode:
        raise Failure(f"$ {command}\n{done.stdout[-4000:]}\ncannot build the programs of {commit}")
