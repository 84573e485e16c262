#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks the whole tree by tests/lint/rules.py, clang-format and the other linters, and compiles each header alone.

make sets SRCDIR, CC and HEADER_FLAGS in the environment. By hand, run tests/lint/lint.py, which then compiles no
headers.
"""

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True
from rules import FOLDERS, RULES, unknown_folders  # noqa: E402
from source import Source  # noqa: E402
from tools import (compiler_flags, complaints_of, find_clang, ruff, run_checks, shellcheck,  # noqa: E402
                   side_by_side, stale_exemptions, yamllint)

ROOT = Path(os.environ.get("SRCDIR") or Path(__file__).resolve().parents[2])
SUFFIXES = (".c", ".h", ".py", ".sh", ".js", ".java", ".proto", ".mk")


def sources(root):
    for folder in (*FOLDERS, "packaging", "tests"):
        for path in sorted((root / folder).rglob("*")):
            if path.suffix in SUFFIXES and ".pb-c." not in path.name and path.is_file():
                yield Source(str(path.relative_to(root)), path.read_text())


def code_at_top(root):
    """The C files in the folders at the top. Trees of a build or of a release are left out."""
    for folder in root.iterdir():
        if folder.is_dir() and not any((folder / name).exists() for name in ("config.status", "configure.ac")):
            yield from (str(path.relative_to(root)) for path in folder.glob("*.[ch]"))


def broken_rules(source):
    return [f"{source.path}:{line}: {text}" for rule in RULES for line, text in rule(source)]


def broken_header(path, compiler, flags):
    """Compiles a file that includes only this header. Returns the compiler's errors, or an empty string."""
    command = [*shlex.split(compiler), *shlex.split(flags), "-Wno-unused", "-fsyntax-only", "-x", "c", "-"]
    done = subprocess.run(command, input=f'#include "{path}"\n', text=True, stderr=subprocess.PIPE, check=False)
    return f"{path}:1: the header does not compile alone\n{done.stderr}" if done.returncode else ""


def badly_formatted(root, paths):
    command = [find_clang("clang-format"), "--dry-run", "--Werror", "--ferror-limit=1", *paths]
    return complaints_of(root, *command)


def rules(root):
    yield from (text for source in sources(root) for text in broken_rules(source))
    yield from unknown_folders(code_at_top(root))
    yield from stale_exemptions(root)


def clang_format(root):
    return badly_formatted(root, [source.path for source in sources(root) if source.is_c])


def begins_with(source):
    """The header that a C file includes before any other code, or None."""
    match = re.match(r'(?://.*\n|/\*(?:[^*]|\*(?!/))*\*/|\s)*#include "(.+)"', source.text)
    return match[1] if match and source.path.endswith(".c") else None


def headers_compile_alone(root):
    """The build has already compiled a header alone if a C file begins with it."""
    flags, compiler, files = compiler_flags(), os.environ["CC"], list(sources(root))
    built = set(map(begins_with, files))
    headers = [source.path for source in files if source.is_header and source.path not in built]
    return filter(None, side_by_side(lambda path: [broken_header(path, compiler, flags)], headers))


if __name__ == "__main__":
    sys.exit(run_checks(ROOT, rules, clang_format, headers_compile_alone, ruff, shellcheck, yamllint))
