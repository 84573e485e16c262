#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs clang-tidy with its static analyzer. That takes too long for `make check`, so it is not in lint.py. Run
`make lint`."""

import sys

from lint import ROOT
from tools import clang_tidy, run_checks

if __name__ == "__main__":
    sys.exit(run_checks(ROOT, clang_tidy))
