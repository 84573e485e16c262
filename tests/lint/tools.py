# SPDX-License-Identifier: Apache-2.0
"""The usual linters, the files that they check, and the command line of a script that runs checks.

A check yields complaints. If its program is missing, it raises Missing, and is reported as skipped.
"""

import os
import re
import shlex
import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from rules import FOLDERS, OTHER_FOLDERS

EXEMPT = "tests/lint/exempt.txt"
# Other versions have other checks, and would format the existing files differently.
CLANG_VERSIONS = {"clang-format": 14, "clang-tidy": 22}
# clang-tidy builds a large heap from small blocks. It is about a sixth faster if malloc uses huge pages, keeps freed
# memory, and caches more blocks.
_TIDY_MALLOC = ":".join(f"glibc.malloc.{setting}" for setting in (
    "hugetlb=1", f"top_pad={32 << 20}", f"mmap_threshold={32 << 20}", f"trim_threshold={1 << 30}", "tcache_count=1000"))
# With its default of 225,000 steps for each function, the analyzer alone would take half an hour of CPU time.
_ANALYZER_LIMIT = "-Xclang", "-analyzer-config", "-Xclang", "max-nodes=10000"
_SHELL = re.compile(rb"#!.*\b(ba)?sh\b")


class Missing(Exception):
    pass


def exempt(root):
    return {line for line in (root / EXEMPT).read_text().splitlines() if line and not line.startswith("#")}


def stale_exemptions(root):
    return [f"{EXEMPT}: there is no {name}: remove the line, or correct it if the file has moved"
            for name in sorted(exempt(root)) if not (root / name).is_file()]


def checked_files(root, *suffixes):
    """The files with these suffixes that are not exempt. A shell script without a suffix counts as .sh."""
    below = (path for folder in (*FOLDERS, *OTHER_FOLDERS, ".ci") for path in (root / folder).rglob("*"))
    names = {str(path.relative_to(root)) for path in (*root.glob("bootstrap"), *root.glob("*.sh"), *below)
             if path.is_file() and _suffix(path) in suffixes and ".pb-c." not in path.name}
    return sorted(names - exempt(root))


def _suffix(path):
    return path.suffix or (".sh" if _SHELL.match(path.read_bytes()) else "")


def find(*names):
    """The first of these programs that is installed. The first name is also that of Debian's package."""
    for name in filter(shutil.which, names):
        return name
    raise Missing(f"not installed: {names[0]}")


def find_clang(tool):
    version = CLANG_VERSIONS[tool]
    program = find(f"{tool}-{version}", tool)
    said = subprocess.run([program, "--version"], capture_output=True, text=True, check=True).stdout
    if f"version {version}." not in said:
        raise Missing(f"{tool} is not of version {version}")
    return program


def compiler_flags():
    if "HEADER_FLAGS" not in os.environ:
        raise Missing("the compiler's flags are not known: run make lint")
    return os.environ["HEADER_FLAGS"]


def complaints_of(root, *command, **variables):
    """The output of a command if it fails."""
    done = subprocess.run(command, cwd=root, text=True, check=False, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, env=os.environ | variables)
    return [done.stdout.rstrip() or f"{command[0]}: exit status {done.returncode}"] if done.returncode else []


def side_by_side(check, items):
    """The complaints about all items."""
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return [text for complaints in pool.map(check, items) for text in complaints]


def ruff(root):
    installed = Path(os.environ.get("BUILDDIR", root / "build"), "tools/bin/ruff")  # by ./bootstrap check
    program, names = installed if installed.exists() else find("ruff"), checked_files(root, ".py")
    options = "--quiet", "--no-cache", "--output-format=concise", f"--config={Path(__file__).with_name('ruff.toml')}"
    return complaints_of(root, program, "check", *options, *names) if names else []


def shellcheck(root):
    program, names = find("shellcheck"), checked_files(root, ".sh")
    return complaints_of(root, program, "--format=gcc", *names) if names else []


def yamllint(root):
    program, names = find("yamllint"), [name for name in checked_files(root, ".yml") if name.startswith("packaging/")]
    config = "{extends: default, rules: {line-length: {max: 120}, document-start: disable}}"
    return complaints_of(root, program, "--strict", "--format=parsable", "-d", config, *names) if names else []


def clang_tidy(root):
    """A header is checked as a file of its own, because all files that include it may be exempt."""
    program = find_clang("clang-tidy")
    flags = ["-x", "c", *shlex.split(compiler_flags()), "-w", *_ANALYZER_LIMIT]  # warnings are the job of the build

    def check(name):
        # The flags have paths from the build directory.
        return complaints_of(os.environ["BUILDDIR"], program, "--quiet", root / name, "--", *flags,
                             GLIBC_TUNABLES=_TIDY_MALLOC)

    return side_by_side(check, checked_files(root, ".c", ".h"))


def run_checks(root, *checks):
    """Runs the checks that the command line names, or all, as the cases of a test. Returns the exit status."""
    named, status = {check.__name__: check for check in checks}, 0
    if sys.argv[1:] == ["--list"]:
        print(*named, sep="\n")
        return 0
    if not named.keys() >= set(sys.argv[1:]):
        return f"usage: {sys.argv[0]} [--list] {' '.join(f'[{name}]' for name in named)}"
    for name in sys.argv[1:] or named:
        began = time.monotonic()
        try:
            complaints = list(named[name](root))
        except Missing as why:
            print(f"SKIP {name}: {why}", flush=True)
            continue
        verdict = f"FAIL {name}" if complaints else f"ok   {name} ({time.monotonic() - began:.1f} s)"
        print(*complaints, verdict, sep="\n", flush=True)
        status |= bool(complaints)
    return status
