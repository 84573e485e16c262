# SPDX-License-Identifier: Apache-2.0
"""Builds the programs of an earlier release from the git history, once for each build directory."""

import fcntl
import os
import re
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

from lib.harness import BUILDDIR, Failure, Skip

# 0.9.0. The tests upgrade from this release, and lib/changes.py compares the sources with it.
NEWEST = "4f912682fc177cdb4ec6ce4d442b2c7392a8438c"
SOURCE = Path(__file__).resolve().parents[2]
GIT = ["git", "-c", "safe.directory=*", "-C", str(SOURCE)]  # The clone may belong to another user.
PROGRAMS = ("etcfsd", "etcfs")
# Only what the two programs need: automake makes generated files for `all` alone.
RULE = "include Makefile\nprograms: $(BUILT_SOURCES)\n\t$(MAKE) etcfsd etcfs\n"
BUILD = ["mkdir -p build-aux build", "autoreconf --install",
         "cd build && ../configure --quiet --disable-dependency-tracking CFLAGS='-O0 -g0'",
         f"cd build && make --no-print-directory -j{os.cpu_count()} -f programs.mk programs"]


def programs(commit=NEWEST):
    """The folder with the programs of a release. Skips the case if the history is not available."""
    folder = BUILDDIR / f"former-{commit[:8]}"
    with open(BUILDDIR / f"former-{commit[:8]}.lock", "w", encoding="ascii") as lock:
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


def _build(commit, folder):
    find = [*GIT, "cat-file", "-e", f"{commit}^{{commit}}"]
    if subprocess.run(find, check=False, stderr=subprocess.DEVNULL).returncode:
        raise Skip(f"{SOURCE} has no commit {commit}. In a shallow clone, run: git fetch --unshallow. A tarball has no "
                   "history.")
    began = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="former.", dir=BUILDDIR) as source:
        archive = subprocess.Popen([*GIT, "archive", commit], stdout=subprocess.PIPE)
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
