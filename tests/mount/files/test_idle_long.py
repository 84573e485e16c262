#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""An idle member with a long history needs little CPU time, and still scrubs a year of 1,000 saves a day within an
hour. To save time, the test has half of that history, and allows half an hour."""

import subprocess
import time

from lib.cluster import Cluster
from lib.crowd import running_seconds
from lib.harness import BUILDDIR, expect, until
from lib.observers import revision_of
from lib.runner import run

KEYS, REVISIONS = 10_000, 365_000 // 2
CORE_SHARE_MAX = 0.01  # with room for a busy machine; the benchmark measures the exact figure
WINDOW_SECONDS, WINDOWS = 20, 6
ROUND_SECONDS_MAX = 1800


def _core_share(node):
    before = running_seconds(node.process.pid)
    time.sleep(WINDOW_SECONDS)
    return (running_seconds(node.process.pid) - before) / WINDOW_SECONDS


def a_long_history_is_scrubbed_cheaply(cluster):
    node = cluster.leader()
    while revision_of(node) < REVISIONS:
        subprocess.run([BUILDDIR / "tests/bench/rpcload", "put", f"{node.host}:{node.client_port}", "10", "10", "1",
                        str(KEYS)], check=True, stdout=subprocess.DEVNULL)
    for member in cluster:
        member.stop()
        member.options["log_level"] = "debug"
    cluster.start()
    began = time.monotonic()
    # After a start, the member also measures the size of its history, which takes about a minute.
    shares = [_core_share(node) for _ in range(WINDOWS)]
    print("     % of a core:", *(f"{100 * share:.1f}" for share in shares))
    expect(not node.logged("state_summed"), "the scrub was running during the measurement")
    expect(shares[-1] < CORE_SHARE_MAX, f"the idle member uses {100 * shares[-1]:.1f}% of a core")
    until(lambda: node.logged("state_summed"), ROUND_SECONDS_MAX - (time.monotonic() - began), "the scrub finishes")
    print(f"     the scrub took {time.monotonic() - began:.0f} s")


if __name__ == "__main__":
    run(Cluster(2, history_bytes="2GiB"), a_long_history_is_scrubbed_cheaply, seconds=2 * ROUND_SECONDS_MAX)
