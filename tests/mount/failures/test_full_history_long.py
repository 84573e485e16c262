#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""With the default limits, root's edit can still be undone after a user has written much more than the history holds.
It prints the slowest of root's saves while the history is measured and the user's versions are dropped."""

import os
import subprocess
import sys
import time

from lib.cluster import Cluster
from lib.harness import expect, load, save, sh, until
from lib.runner import Group, run_groups

USER, WRITERS, WRITTEN_BYTES = 1234, 32, 5 << 30
TINY_SAVES, SMALL_BYTES = 2000000, 1024  # The history holds about a million tiny saves.
WRITER = """
import os, sys
path, count = sys.argv[1], int(sys.argv[2])
with open(path, "wb") as file:
    file.write(os.urandom({size}))
for number in range(count):
    {step}
"""
APPEND = "with open(path, 'a') as file: file.write('line\\n')"
SET_ATTRIBUTE = "os.setxattr(path, 'user.a', os.urandom(30000))"
SAVE = "fd = os.open(path, os.O_WRONLY); os.write(fd, os.urandom({})); os.close(fd)"


def _flood(node, size, step, count):
    code = WRITER.format(size=size, step=step)
    writers = [subprocess.Popen([sys.executable, "-c", f"import os; os.setuid({USER})\n{code}",
                                 str(writer), str(count // WRITERS + 1)], cwd=node / "users")
               for writer in range(WRITERS)]
    expect([writer.wait() for writer in writers] == [0] * WRITERS, "the user's saves succeed")


def _check(cluster, size, step, count):
    node, delays = cluster[1], []
    sh(f"install -d -o {USER} users", cwd=node.mount)
    save(node / "motd", "old")
    save(node / "motd", "new")
    edit = int(node.status()["revision"])
    _flood(node, size, step, count)

    def has_dropped():
        began = time.monotonic()
        save(node / "clock", str(began))
        delays.append(time.monotonic() - began)
        return node.logged(f'loser="uid {USER}" condition=')

    until(has_dropped, 1800, "the user has lost versions")
    print(f"the slowest of {len(delays)} saves took {max(delays) * 1000:.0f} ms")
    expect(f"uid {USER}" in node.etcfs("health", status=None), "health names the user")
    node.etcfs("undo", "--yes", edit, "/motd")
    expect(load(node / "motd") == "old", "root's edit is undone")


def contents(cluster):
    _check(cluster, 1000000, APPEND, WRITTEN_BYTES // 1000000)


def attributes(cluster):
    _check(cluster, 1, SET_ATTRIBUTE, WRITTEN_BYTES // 30000)


def tiny_saves(cluster):
    _check(cluster, 1, SAVE.format(8), TINY_SAVES)


def small_saves(cluster):
    _check(cluster, 1, SAVE.format(SMALL_BYTES), WRITTEN_BYTES // SMALL_BYTES)


if __name__ == "__main__":
    # Large writes end the retention early. Tiny ones take too little room for that, so their day is shortened.
    parts = {"1/2": [Group(Cluster(1), contents), Group(Cluster(1), attributes),
                     Group(Cluster(1, auto_compaction_retention="10s"), tiny_saves)],
             "2/2": [Group(Cluster(1), small_saves)]}
    run_groups(*parts.get(os.environ.get("TEST_PART"), parts["1/2"] + parts["2/2"]), seconds=7200)
