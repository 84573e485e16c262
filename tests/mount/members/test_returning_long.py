#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""More histories of test_returning.py."""

import os

from test_returning import main

if __name__ == "__main__":
    first = 3 + int(os.environ.get("SIM_SEED_OFFSET", "0"))
    main(range(first, first + 30))
