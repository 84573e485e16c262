#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""All seeds of test_seeds.py, also for the simulators that have not changed."""

from test_seeds import main

if __name__ == "__main__":
    main(lambda: None)
