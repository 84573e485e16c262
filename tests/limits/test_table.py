#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Each row of tiny.txt names a constant that exists. Otherwise, only the long tests would notice a renamed one."""

from build import read_table, shrink

if __name__ == "__main__":
    for path, values in read_table().items():
        shrink(path, values)
    print("each constant of tests/limits/tiny.txt exists")
