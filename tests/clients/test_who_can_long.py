#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""test_who_can.py in a cluster that is half started, and in one that was restored."""

from test_who_can import half_started, main, restored

if __name__ == "__main__":
    main(half_started, restored)
