#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Sends random requests to etcfsd, and compares whole answers with the recorded ones of etcd 3.7.4.

    BUILDDIR=build tests/conformance/test_chance.py [--show] [seed_N...]

After a change of the requests, record the answers again: test_chance_long.py --record
"""

import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "mount"))
import debian  # noqa: E402

debian.require()
import chance  # noqa: E402
import recording  # noqa: E402
import suite  # noqa: E402

ANSWERS_MIN = 3000

if __name__ == "__main__":
    suite.run([chance.case_of(seed) for seed in recording.SEEDS], ANSWERS_MIN, recording.Recorded())
