#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Adding a path to a profile transfers only that path. tests/unit/replica/mirror/test_mirror.c has the details."""

import contextlib
import os
import sys

from lib.cluster import expect_alike
from lib.harness import expect, load, save, until
from lib.metrics import Metrics
from lib.observers import ObservedCluster
from lib.runner import cases_in, run

DIRECTORIES, FILES, FILE_BYTES = 20, 50, 4096
OLD_BYTES = DIRECTORIES * FILES * FILE_BYTES


def _fill(site):
    for number in range(DIRECTORIES * FILES):
        path = site.folder / "old" / f"directory{number % DIRECTORIES}" / f"file{number}.conf"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(os.urandom(FILE_BYTES))
    site[1].etcfs("import", site.folder / "old", "--to", "/old")
    (site[1] / "new").mkdir()
    save(site[1] / "new/file", "new")
    for name in ("site", "web"):
        site.add_profile(name, "/old")


def _sent(node):
    return Metrics(node).value("etcfs_feed_sent_bytes_total")


def _grow(site, *upstreams):
    """Returns the bytes that each upstream has sent."""
    site.settle()
    before = [_sent(node) for node in upstreams]
    for name in ("site", "web"):
        site.add_profile(name, "/new")
    site.settle()
    for node in site.observers:
        expect(load(node / "new/file") == "new", f"{node.name} has the new path")
        expect_alike(site[1] / "old", node / "old")
    return [_sent(node) - count for node, count in zip(upstreams, before)]


def only_the_new_path_is_sent_also_through_a_relay(_):
    with ObservedCluster(1) as site:
        _fill(site)
        relay = site.add_relay("site")
        site.add_observer("web", [relay])
        for sent in _grow(site, site[1], relay):
            print(f"     {sent:.0f} bytes were sent; the profile has {OLD_BYTES}")
            expect(sent < OLD_BYTES / 100, f"{sent} bytes")


def a_killed_observer_has_either_profile(_):
    with ObservedCluster(1) as site:
        _fill(site)
        node = site.add_observer("web")
        site.add_profile("web", "/new")
        until(lambda: (node.data / "store/refill").exists() or (node / "new").exists(), 20, "the transfer has begun")
        node.clean()
        site[1].stop()
        node.ensure_running()
        expect(not (node / "new").exists() or load(node / "new/file") == "new", "the new path is whole, or missing")
        site[1].ensure_running()
        expect_alike(site[1] / "old", node / "old")
        _grow(site)


if __name__ == "__main__":
    run(contextlib.nullcontext(), *cases_in(sys.modules[__name__]))
