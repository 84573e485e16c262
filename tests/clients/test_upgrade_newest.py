#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The upgrade of test_upgrade.py, from the newest release."""

from lib import former
from test_upgrade import main

if __name__ == "__main__":
    main(former.NEWEST)
