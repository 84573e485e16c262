#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Sends random requests to etcd 3.7.4 and to etcfsd, and compares whole answers. Go builds that etcd once.

    BUILDDIR=build tests/conformance/test_chance_long.py    also checks the recording, and the intended differences
    ... test_chance_long.py [--show] SEED...                only compares, with any seeds
    ... test_chance_long.py --record                        writes the recording for test_chance.py
"""

import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path[:0] = [str(Path(__file__).resolve().parents[1] / folder) for folder in ("mount", "clients")]
import debian  # noqa: E402

debian.require()
import chance  # noqa: E402
import etcd_of_go  # noqa: E402
import recording  # noqa: E402
import suite  # noqa: E402
from chance_differences import INTENDED  # noqa: E402
from compare import compare  # noqa: E402
from servers import Etcfsd  # noqa: E402

SEEDS = range(recording.SEEDS.stop, recording.SEEDS.stop + 20)


def pair_of(*kinds):
    return suite.Pair(chance.options_of_etcd(), chance.OPTIONS, kinds)


def recorded_and_live(intended=INTENDED):
    return recording.Recorded(etcd_of_go.RecentEtcd, chance.options_of_etcd(intended))


def compare_live(seeds):
    suite.run([chance.case_of(seed) for seed in seeds], 0, pair_of(etcd_of_go.RecentEtcd, Etcfsd))


def record():
    with pair_of(etcd_of_go.RecentEtcd) as etcd:
        for case in map(chance.case_of, recording.SEEDS):
            recording.write(case, *etcd.run(case))


def check_recording():
    print("the recording (shown as etcd) against the live etcd (shown as etcfs):", flush=True)
    suite.run([chance.case_of(seed) for seed in recording.SEEDS], 0, recorded_and_live())


def check_differences():
    """Without any one row, etcd's answers must differ from the recording."""
    for row in INTENDED:
        others = [other for other in INTENDED if other is not row]
        with recorded_and_live(others) as etcd:
            if not any(compare(*etcd.run(chance.case_of(seed, others))) for seed in recording.SEEDS):
                raise SystemExit(f"the listed difference does not occur: {row.why}")
    print(f"all {len(INTENDED)} intended differences occur")


def main():
    reason = etcd_of_go.build()
    if reason:
        print(f"SKIPPED: no etcd {etcd_of_go.VERSION} to compare with: {reason}", flush=True)
        return debian.SKIPPED
    seeds = [int(word) for word in sys.argv[1:] if word.isdigit()]
    sys.argv[1:] = [word for word in sys.argv[1:] if not word.isdigit()]
    if "--record" in sys.argv:
        record()
    elif seeds:
        compare_live(seeds)
    else:
        compare_live(SEEDS)
        check_recording()
        check_differences()
    return 0


if __name__ == "__main__":
    sys.exit(main())
