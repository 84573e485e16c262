#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Sends random requests to etcd 3.7 and to etcfsd, and compares whole answers. Go builds that etcd once.

    BUILDDIR=build tests/conformance/test_chance_long.py    also checks the recording, and the intended differences
    ... SEED=77 test_chance_long.py [--show] live           only compares, with any seed
    ... test_chance_long.py --record                        writes the recording for test_chance.py
"""

import os
import sys
from functools import partial

import recording
import suite
from lib.etcd import chance, etcd_of_go
from lib.etcd.chance_differences import INTENDED
from lib.etcd.compare import compare
from lib.etcd.servers import Etcfsd
from lib.harness import expect
from lib.runner import Group

SEEDS = [int(os.environ["SEED"])] if "SEED" in os.environ else range(recording.SEEDS.stop, recording.SEEDS.stop + 20)


def pair_of(*kinds):
    return suite.Pair(chance.options_of_etcd(), chance.OPTIONS, kinds)


def recorded_and_live(intended=INTENDED):
    return recording.Recorded(etcd_of_go.RecentEtcd, chance.options_of_etcd(intended))


def record(etcd):
    for case in map(chance.case_of, recording.SEEDS):
        recording.write(case, *etcd.run(case))


def group_without(number, row):
    """Without any one intended difference, etcd's answers must differ from the recording."""
    others = [other for other in INTENDED if other is not row]

    def case(etcd):
        expect(any(compare(*etcd.run(chance.case_of(seed, others))) for seed in recording.SEEDS),
               f"the listed difference does not occur: {row.why}")
    case.__name__ = f"difference_{number}_occurs"
    return Group(partial(recorded_and_live, others), case)


def groups():
    if "--record" in sys.argv:
        return [Group(partial(pair_of, etcd_of_go.RecentEtcd), record)]
    live, recorded = ([chance.case_of(seed) for seed in seeds] for seeds in (SEEDS, recording.SEEDS))
    return [suite.group(partial(pair_of, etcd_of_go.RecentEtcd, Etcfsd), live, label="live"),
            # A failure shows the recording as etcd, and the live etcd as etcfs.
            suite.group(recorded_and_live, recorded, label="recorded"),
            *(group_without(number, row) for number, row in enumerate(INTENDED, 1))]


if __name__ == "__main__":
    suite.run_cases(*groups(), prepare=etcd_of_go.build_or_skip, flags=["--record"])
