#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Sends random requests to etcfsd, and compares whole answers with the recorded ones of etcd 3.7.

    BUILDDIR=build tests/conformance/test_chance.py [--show] [seed_N...]

After a change of the requests, record the answers again: test_chance_long.py --record
"""


import recording
import suite
from lib.etcd import chance

ANSWERS_MIN = 3000

if __name__ == "__main__":
    suite.run_cases(suite.group(recording.Recorded, [chance.case_of(seed) for seed in recording.SEEDS], ANSWERS_MIN))
