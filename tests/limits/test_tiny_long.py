#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Crosses the sizes of batches, pages and chunks under the sanitizers, in a build where those sizes are tiny."""

import contextlib

from build import SOURCE, build
from lib.harness import BUILDDIR, SLOW, sh
from lib.runner import run

SECONDS = 3600
SANITIZED_SLOW = 4  # as for make check-sanitize
# The daemon converts only the records of the first two releases, so the workload cannot reach that code.
CONVERSION = "tests/unit/store/txn/test_convert"


def _run(tiny, test):
    print(sh(str(test), cwd=SOURCE, seconds=SECONDS,
             env={"BUILDDIR": str(tiny), "TEST_SLOW": f"{max(SLOW, SANITIZED_SLOW):g}"}), end="")


@contextlib.contextmanager
def tiny_build():
    yield build(BUILDDIR, CONVERSION)


def a_tree_survives_every_batch(tiny):
    _run(tiny, SOURCE / "tests/limits/workload.py")


def old_records_are_converted_in_many_steps(tiny):
    _run(tiny, tiny / CONVERSION)


if __name__ == "__main__":
    run(tiny_build, a_tree_survives_every_batch, old_records_are_converted_in_many_steps, needs=["etcdctl", "git"],
        seconds=SECONDS)
