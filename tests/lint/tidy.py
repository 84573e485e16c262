#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Runs clang-tidy, with its static analyzer only on the files that have changed most recently. It takes too long for
`make check`, so it is not in lint.py. Run `make lint`."""

import sys

import tools
from lib.changes import changed_files, newest_first
from lint import ROOT

ANALYZED_MAX = 100  # a file takes about two seconds, and one release can change hundreds


def clang_tidy(root):
    changed = changed_files(root)
    if changed is not None:
        names = tools.checked_files(root, ".c", ".h")
        changed = newest_first(changed.intersection(names), root)[:ANALYZED_MAX]
        print(f"NOTE the analyzer checks the {len(changed)} of {len(names)} files that have changed most recently; "
              "make check-long analyzes all")
    return tools.clang_tidy(root, changed)


if __name__ == "__main__":
    sys.exit(tools.run_checks(ROOT, clang_tidy))
