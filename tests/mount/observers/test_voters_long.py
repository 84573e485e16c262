#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Observers learn where the voters listen, in a cluster where some nodes still run 0.3.0."""

import contextlib

from lib import former
from lib.harness import load, save, until
from lib.observers import ObservedCluster
from lib.runner import run
from test_voters import knows


def nodes_of_the_third_release_work_alongside(_):
    """They ignore the voters' addresses and the origin, and send neither."""
    old = former.programs(former.THIRD) / "etcfsd"
    with ObservedCluster(3, starts=False) as site:
        site[1].program = old
        site.start()
        save(site[1] / "file", "1")
        site.add_profile("web", "/file")
        old_relay = site.add_relay("web", [site[2]], starts=False)
        old_relay.program = old
        relay = site.add_relay("web", [site[1]])
        old_observer = site.add_observer("web", [relay], starts=False)
        old_observer.program = old
        site.add_observer("web", [old_relay.ensure_running()])
        old_observer.ensure_running()
        new = site.add_observer("web", [site[2]])
        until(lambda: knows(new, site[3]), 20, "it knows the other new voter")
        new.stop()
        new.program = old
        new.ensure_running()
        save(site[1] / "file", "2")
        for node in site.observers:
            until(lambda node=node: load(node / "file") == "2", 20, f"{node.name} has the change")


if __name__ == "__main__":
    run(contextlib.nullcontext(), nodes_of_the_third_release_work_alongside,
        prepare=lambda: former.programs(former.THIRD))
