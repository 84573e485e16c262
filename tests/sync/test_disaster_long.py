#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Restores in a fleet where some relays and observers still run the previous release."""

import contextlib
import sys

from lib import former
from lib.harness import expect
from lib.runner import cases_in, run
from sync.disasters import KEYS, USERS, add_machines, fleet, has_bert, restore, wait_previews


def _old(node):
    node.program = former.programs() / "etcfsd"
    return node


def three_voters_are_restored_twice_in_a_fleet_of_two_releases(_):
    with fleet(3) as cluster:
        cluster.start()
        cluster.add_profile("web", "/ssh", "/etcfs-users")
        relay, old_relay = cluster.add_relay("web", [cluster[3]]), cluster.add_relay("web", [cluster[2]], starts=False)
        _old(old_relay).ensure_running()
        observers = [cluster.add_observer("web", [upstream]) for upstream in (relay, old_relay)]
        old_observer = _old(cluster.add_observer("web", [cluster[1]], starts=False)).ensure_running()
        machines = add_machines(cluster, [cluster[1], cluster[2], *observers, cluster[3], old_observer], [KEYS, USERS])
        first, second, *_ = machines
        backup = cluster.folder / "backup"
        cluster[1].etcfs("backup", backup)
        first.sh("userdel bert; rm ssh/keys/bert; echo ssh-rsa new >ssh/keys/anna")
        cluster[1].etcfs("rollout", "--wait")

        restore(cluster, backup)
        for count in range(5):
            cluster[1].etcfs("put", "/ssh/other", count)
        cluster.settle()
        restore(cluster, backup)
        wait_previews(cluster[2], 12)
        said = cluster[2].etcfs("sync", "accept", status=1)
        expect("restores access: the account bert" in said and "/etc/ssh/keys/bert: ssh-rsa bert" in said, said)
        expect(not any(map(has_bert, machines)), "bert has not returned")

        second.sync(f"push --yes {KEYS}/bert")
        second.sync("push --yes --users")
        wait_previews(cluster[2], 6)
        cluster[2].etcfs("sync", "accept", "--yes")
        cluster[1].etcfs("rollout", "--wait")
        expect(all(machine.text("ssh/keys/anna") == "ssh-rsa anna\n" for machine in machines), "all have accepted")
        expect(not any(map(has_bert, machines)), "bert has left for good")


if __name__ == "__main__":
    run(contextlib.nullcontext(), *cases_in(sys.modules[__name__]), needs=["useradd"], prepare=former.programs)
