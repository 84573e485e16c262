# SPDX-License-Identifier: Apache-2.0
"""Builds both programs with sanitizers and the sizes of tiny.txt, so that a little data fills many batches.

The product has no switch for this. The sizes are replaced in a copy of the sources, in BUILDDIR/tiny/source.
"""

import os
import re
import shlex
import shutil
from pathlib import Path

from lib.harness import expect, load, sh

SOURCE = Path(__file__).resolve().parents[2]
BUILD_SECONDS = 3600


def read_table():
    """For each file, its constants and their tiny values."""
    table = {}
    for line in load(Path(__file__).with_name("tiny.txt")).splitlines():
        if line and not line.startswith("#"):
            path, name, value = line.split()
            table.setdefault(path, {})[name] = value
    return table


def shrink(path, values):
    """The text of a source file, with these values."""
    text = load(SOURCE / path)
    for name, value in values.items():
        text, count = re.subn(rf"\b{name} = \d+( << \d+)?(?=\s*(,|/\*|}}))", f"{name} = {value}", text)
        expect(count == 1, f"{path} defines {name} once, and as a number; otherwise correct tests/limits/tiny.txt")
    return text


def _source_files():
    for folder, children, names in os.walk(SOURCE):
        children[:] = [name for name in children if name not in (".git", "autom4te.cache") and
                       not Path(folder, name, "config.status").exists()]
        yield from (str(Path(folder, name).relative_to(SOURCE)) for name in names)


def _update_copy(copy):
    """Keeps the times of unchanged files, so that make rebuilds only what it must."""
    table = read_table()
    for path in _source_files():
        target = copy / path
        target.parent.mkdir(parents=True, exist_ok=True)
        content = shrink(path, table[path]).encode() if path in table else (SOURCE / path).read_bytes()
        if target.exists() and target.read_bytes() == content and path.endswith((".c", ".h")):
            continue
        target.write_bytes(content)
        (shutil.copymode if path.endswith((".c", ".h")) else shutil.copystat)(SOURCE / path, target)


def build(builddir, *programs):
    """Returns the new build directory, which also has these test programs. It uses the compiler of `builddir`."""
    copy, tiny = builddir / "tiny/source", builddir / "tiny/build"
    _update_copy(copy)
    tiny.mkdir(exist_ok=True)
    environment = {"MAKEFLAGS": "", "MAKELEVEL": ""}  # those of `make check` name its tests
    if not (tiny / "Makefile").exists():
        compiler = re.search(r"^CC = (.*)", load(builddir / "Makefile"), re.MULTILINE).group(1)
        sh(f"../source/configure --quiet CC={shlex.quote(compiler)} CFLAGS='-Og -g1' --disable-werror "
           "--enable-sanitize=address,undefined", cwd=tiny, seconds=BUILD_SECONDS, env=environment)
    for targets in "all", " ".join(programs):  # automake generates sources only for `all`
        sh(f"make -s -j{os.cpu_count()} {targets}", cwd=tiny, seconds=BUILD_SECONDS, env=environment)
    return tiny
