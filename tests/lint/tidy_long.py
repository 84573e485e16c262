#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs clang-tidy with its static analyzer on all files. A changed header can cause a bug in an unchanged file."""

import sys

from lint import ROOT
from tools import clang_tidy, run_checks

if __name__ == "__main__":
    sys.exit(run_checks(ROOT, clang_tidy))
