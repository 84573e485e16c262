#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The comparison of test_events.py, repeated with the inotify masks that well-known programs use."""

import fcntl
import os
import signal
import sys

from lib.cluster import Cluster
from lib.harness import expect, load, save
from lib.recorder import Recorder
from lib.runner import run
from test_events import compare_all

MASKS = {"systemd": "CLOSE_WRITE|MOVED_TO", "fsnotify": "MODIFY|CREATE|MOVED_TO|DELETE",
         "entr": "CLOSE_WRITE|DELETE_SELF|MOVE_SELF|ATTRIB"}


def programs_with_a_mask_get_the_same_events(cluster):
    for mask in MASKS.values():
        compare_all(cluster, mask)


def a_file_with_a_lease_raises_modify(cluster):
    near, far = cluster[1] / "leased", cluster[2] / "leased"
    os.makedirs(near / "marks")
    save(near / "file", "old")
    recorder = Recorder({"D": near}, near / "marks")
    signal.signal(signal.SIGIO, signal.SIG_IGN)
    with open(near / "file", "rb") as file:
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        save(far / "file", "new")
        events = recorder.end(far / "marks")
    expect("D MODIFY file" in events and load(near / "file") == "new", f"the watcher hears of the save: {events}")


if __name__ == "__main__":
    options = {"reads": "local"} if "--local" in sys.argv else {}
    run(Cluster(2, **options), programs_with_a_mask_get_the_same_events, a_file_with_a_lease_raises_modify,
        flags=["--local"], seconds=600)
