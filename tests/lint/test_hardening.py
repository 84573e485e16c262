#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The installed programs have the hardening that configure has chosen, as readelf(1) shows it.

make sets BUILDDIR and HARDEN_FLAGS in the environment. By hand, run
BUILDDIR=build HARDEN_FLAGS="-pie -D_FORTIFY_SOURCE=3 -fstack-protector-strong" tests/lint/test_hardening.py.
"""

import os
import re
import subprocess
import sys
from pathlib import Path

PROGRAMS = ("etcfsd", "etcfs")
# The flag, what readelf shows with it, and what that is.
SIGNS = (
    ("-pie", r"FLAGS_1.*\bPIE\b", "a position-independent program"),
    ("-pie", r"GNU_RELRO", "read-only relocations"),
    ("-pie", r"FLAGS_1.*\bNOW\b", "full RELRO: all symbols are bound at the start"),
    ("-pie", r"GNU_STACK\s.*\bRW\s", "a stack that is not executable"),
    ("-D_FORTIFY_SOURCE", r"\b__\w+_chk\b", "checked functions of the C library"),
    ("-fstack-protector", r"\b__stack_chk_fail\b", "stack protectors"),
)


def missing(program, flags):
    command = ["readelf", "--wide", "--program-headers", "--dynamic", "--dyn-syms", program]
    shown = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    for flag, sign, meaning in SIGNS:
        if flag in flags and not re.search(sign, shown):
            yield f"{program.name} lacks {meaning}"


def main():
    flags, build = os.environ["HARDEN_FLAGS"].strip(), Path(os.environ["BUILDDIR"])
    if not flags:
        print("skipped: a build with a sanitizer is not hardened")
        return 77
    complaints = [complaint for name in PROGRAMS for complaint in missing(build / name, flags)]
    print("\n".join(complaints) if complaints else f"{len(PROGRAMS)} programs: nothing to say")
    return 1 if complaints else 0


if __name__ == "__main__":
    sys.exit(main())
