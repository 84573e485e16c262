#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""In the compiled objects, functions call only parts and layers that the tables in rules.py allow, and
few files call each other in a cycle. The policy of sync calls nothing that has I/O.

make sets SRCDIR and BUILDDIR in the environment. By hand, run BUILDDIR=build tests/lint/test_layers.py.
"""

import os
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

sys.dont_write_bytecode = True
from rules import FOLDERS, home, may_call  # noqa: E402

CYCLE_FILES_MAX = 8

# All that sync/policy/ may call outside itself. None of it has I/O or reads a clock.
POLICY_CALLS = (
    "arena_", "memory_", "map_", "bytes_", "buffer_", "cursor_", "setting_", "crc32c", "check_failed", "problem_",
    "quantity_count", "template_merge", "template_has_", "except_", "synced_quote", "synced_is_users", "bug_planted",
    "synced_is_staged", "synced_rest", "parts_count", "parts_find", "parts_name", "parts_path",
    "protobuf_c_", "EVP_Digest", "EVP_sha256", "str", "stp", "mem", "fnmatch", "qsort", "bsearch", "free", "snprintf",
    "fmemopen", "fgetpwent_r", "fgetgrent_r", "fgetspent_r", "fclose",  # libc parses a line in memory
    "crypto_require", "basename", "visible_is_plain", "sync__", "__", "_GLOBAL_OFFSET_TABLE_")


def objects(source_root, build_root):
    """The object files of the product, except those whose source no longer exists."""
    for folder in FOLDERS:
        for path in sorted((build_root / folder).rglob("*.o")):
            name = path.name.split("-", 1)[-1].removesuffix(".o").removesuffix(".pb-c")
            source = source_root / path.parent.relative_to(build_root) / name
            if source.with_name(f"{name}.c").exists() or source.with_name(f"{name}.proto").exists():
                yield path


def symbols(root, paths):
    """(object file, letter of nm, name) of each global symbol."""
    command = ["nm", "--print-file-name", "--extern-only", "--format=posix", *paths]
    for line in subprocess.run(command, cwd=root, capture_output=True, text=True, check=True).stdout.splitlines():
        path, name, letter = line.replace(": ", " ").split()[:3]
        yield path, letter, name


def upward(found):
    """A complaint for each function that refers to one above it."""
    places = defaultdict(set)
    for path, letter, name in found:
        if letter != "U":
            places[name].add(home(path))
    for path, letter, name in found:
        caller = home(path)
        if letter == "U" and places[name] and not any(may_call(caller, callee) for callee in places[name]):
            yield f"{path}: must not refer to {name}() of {'/'.join(filter(None, min(places[name])))}/"


def cycles(found):
    """Each group of source files in which every file calls all the others, directly or indirectly."""
    def source(path):
        return f"{Path(path).parent}/{Path(path).stem.split('-')[-1]}"

    defined = {name: source(path) for path, letter, name in found if letter != "U"}
    reaches = defaultdict(set)
    for path, letter, name in found:
        if letter == "U" and name in defined:
            reaches[source(path)].add(defined[name])
    for middle in reaches:  # Warshall's algorithm
        for reached in reaches.values():
            if middle in reached:
                reached |= reaches[middle]
    return {tuple(sorted(other for other in reached if one in reaches.get(other, ())))
            for one, reached in reaches.items() if one in reached}


def tangled(found):
    """A complaint for each cycle that is too large."""
    for cycle in cycles(found):
        if len(cycle) > CYCLE_FILES_MAX:
            yield f"{len(cycle)} files call each other in a cycle, more than {CYCLE_FILES_MAX}: {' '.join(cycle)}"


def impure(found):
    """A complaint for each function that the policies of sync and of reloads should not call."""
    inside = [symbol for symbol in found if symbol[0].startswith(("sync/policy/", "client/reload/policy."))]
    defined = {name for _, letter, name in inside if letter != "U"}
    for path, _, name in inside:
        if name not in defined and not name.startswith(POLICY_CALLS):
            yield f"{path}: the policy is pure, so it must not call {name}(); make that a fact or a question"


def main():
    build = Path(os.environ["BUILDDIR"])
    root = Path(os.environ.get("SRCDIR") or Path(__file__).resolve().parents[2])
    found = list(symbols(build, [str(path.relative_to(build)) for path in objects(root, build)]))
    complaints = sorted({*upward(found), *tangled(found), *impure(found)})
    print("\n".join(complaints) if complaints else f"{len(found)} symbols: nothing to say")
    return 1 if complaints or not found else 0


if __name__ == "__main__":
    sys.exit(main())
