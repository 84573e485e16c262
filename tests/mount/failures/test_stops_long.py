#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""500 stops and reloads under load; see stops.py. It finds the most with sanitizers:

    make -C build check-sanitize TESTS=tests/mount/failures/test_stops_long.py
"""

from lib.runner import run
from stops import NEEDS, Busy, stop_and_reload

STOPS, SECONDS = 500, 3600


def busy_daemons_stop_cleanly_and_reloads_keep_the_mount(cluster):
    stop_and_reload(cluster, STOPS)


if __name__ == "__main__":
    run(Busy(), busy_daemons_stop_cleanly_and_reloads_keep_the_mount, needs=NEEDS, seconds=SECONDS)
