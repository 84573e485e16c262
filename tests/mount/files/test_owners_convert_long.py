#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The conversions of test_owners_convert.py beside 0.6.0, the last release that stores owners only as numbers."""

from lib import former
from lib.cluster import READY_SECONDS
from lib.harness import expect, until
from lib.observers import revision_of
from lib.runner import after, run
from owned import Machines, expect_readers, on, share_mounts
from test_owners_convert import (a_conversion_asks_and_then_repairs_the_other_machines,
                                 a_numeric_cluster_warns_about_service_accounts,
                                 names_are_converted_back_to_the_numbers_of_one_machine)


def _switch(node, program):
    node.stop()
    previous, node.program = node.program, program
    node.ensure_running()
    return previous


@after(a_numeric_cluster_warns_about_service_accounts)
def old_members_prevent_a_conversion_and_old_observers_are_named(site):
    for node, status in (site[2], 1), (site.observers[0], 0):
        current = _switch(node, former.programs(former.SIXTH) / "etcfsd")
        until(lambda node=node: node.name in on(site[1], "etcfs owners names --dry-run", None), READY_SECONDS,
              f"{node.name} is named")
        on(site[1], f"etcfs owners names {'--yes' if status else '--dry-run'}", status)
        _switch(node, current)
    until(lambda: "would be" in on(site[1], "etcfs owners names --dry-run", None), READY_SECONDS, "all are upgraded")
    expect(revision_of(site[1]) == site.numeric, "nothing has changed")
    site.observers[0].stop()
    until(lambda: "has stopped reporting" in on(site[1], "etcfs owners names --dry-run"), 3 * READY_SECONDS,
          "a stopped observer is not called old")
    site.observers[0].ensure_running()


@after(names_are_converted_back_to_the_numbers_of_one_machine)
def numbers_allow_a_downgrade(site):
    current = _switch(site[2], former.programs(former.SIXTH) / "etcfsd")
    expect_readers(site[2], "app/key", ["bind"])
    _switch(site[2], current)


def _prepare():
    share_mounts()
    former.programs(former.SIXTH)


if __name__ == "__main__":
    run(Machines(2, ["/app"]), a_numeric_cluster_warns_about_service_accounts,
        old_members_prevent_a_conversion_and_old_observers_are_named,
        a_conversion_asks_and_then_repairs_the_other_machines, names_are_converted_back_to_the_numbers_of_one_machine,
        numbers_allow_a_downgrade, needs=["useradd"], prepare=_prepare)
