#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""As test_observers.py, with more machines, and many faults in a random order."""

import random

from lib.runner import run
from test_observers import FAULTS, Site, exercise

RELAYS, OBSERVERS, ROUNDS = 6, 24, 6


def each_save_is_one_event_on_many_observers(site):
    exercise(site, RELAYS, OBSERVERS, random.sample(FAULTS * ROUNDS, len(FAULTS) * ROUNDS))


if __name__ == "__main__":
    run(Site(), each_save_is_one_event_on_many_observers, needs=["ip", "nsenter"], seconds=1200)
