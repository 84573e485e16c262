#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A published revocation list passes through members and relays of 0.3.0, and health names them."""

import shutil

from lib import former
from lib.cluster import READY_SECONDS
from lib.harness import expect, load, save, until
from lib.observers import ObservedCluster
from lib.revocations import add_own_observer, findings, observers, publish, wait_refused
from lib.runner import run


def older_nodes_pass_the_list_on(cluster):
    old = former.programs(former.THIRD) / "etcfsd"
    cluster[2].program = cluster[3].program = old
    cluster.start()
    for profile in ("web", "site"):
        cluster.add_profile(profile, "/app")
    old_relay = cluster.add_relay("site", [cluster[2]], starts=False)
    old_relay.program = old
    relay = cluster.add_relay("site", [old_relay.ensure_running()])
    stolen, old_observer = add_own_observer(cluster, "web", [relay]), add_own_observer(cluster, "web", [relay], old)
    cluster.cert("user", "anna")
    cluster.cert("revoke", "anna")
    shutil.copy(cluster.certificates / "crl.pem", cluster[1].certificates)
    until(lambda: findings(cluster[1], "crl_missing") == {"n2", "n3", "site@"}, READY_SECONDS,
          "older members and relays cannot confirm a copied list")
    expect("only 1 of 3 voters" in publish(cluster, "n2", "n3", status=1), "their certificates are found by name")
    said = publish(cluster, stolen.name, status=1, seconds=10)
    expect(f"observer {stolen.name} (" in said and f"enforce it: n2, n3, {old_relay.name}" in said, said)
    wait_refused(stolen)
    save(cluster[3] / "app", "secret")
    cluster.settle(old_observer)
    expect(load(old_observer / "app") == "secret" and not (stolen / "app").exists(), "only the other observer gets it")
    until(lambda: {name for name, one in observers(cluster).items() if "crl_missing" in one["troubles"]} ==
          {old_relay.name, relay.name, old_observer.name}, READY_SECONDS, "the unconfirmed ones are listed")
    until(lambda: findings(cluster[1], "crl_missing") == {"n2", "n3", "site@", "web@"}, READY_SECONDS, "health warns")
    for node in (cluster[2], cluster[3], old_relay, old_observer):
        node.stop()
        node.program = cluster[1].program
        node.ensure_running()
    until(lambda: all(observers(cluster)[node.name]["enforces_crl"] for node in (old_relay, relay, old_observer)) and
          not findings(cluster[1], "crl_missing"), READY_SECONDS, "the upgrade ends the warning")


if __name__ == "__main__":
    run(ObservedCluster(3, starts=False), older_nodes_pass_the_list_on, prepare=lambda: former.programs(former.THIRD))
