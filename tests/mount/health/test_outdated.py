#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A node beside releases that are too old: it yields to such members, and still serves such observers."""

import contextlib

from lib import former
from lib.cluster import Cluster
from lib.faults import FINDING_SECONDS, health, wait_finding
from lib.harness import BUILDDIR, expect, load, save, until
from lib.observers import ObservedCluster
from lib.runner import run


def _make_outdated(node):
    node.program = node.folder / "etcfsd"
    node.program.write_bytes(former.outdated(BUILDDIR / "etcfsd"))
    node.program.chmod(0o755)
    return node


def one_upgraded_member_yields_and_a_full_stop_completes_the_upgrade(_):
    with Cluster(3, starts=False) as cluster:
        for node in cluster:
            _make_outdated(node)
        cluster.start()
        old, other, new = cluster
        expect("older than" in old.etcfs("health", status=3), "the new command does not vouch for the old daemon")
        new.stop()
        new.program = BUILDDIR / "etcfsd"
        new.start()
        until(lambda: new.logged("peer_too_old"), FINDING_SECONDS, "the log has the cause")
        for member in old, other:
            wait_finding(new, "versions", member.name, "ERROR")
        found = health(new)["findings"]
        expect([each["name"] for each in found[:3]] == ["versions", "versions", "no_quorum"], f"the order: {found}")
        expect(all("stop etcfsd on all" in each["remedy"] for each in found[:3]), f"the remedies: {found}")
        save(old / "file", "meanwhile")
        expect(load(other / "file") == "meanwhile", "the old members still work")
        for node in cluster:
            node.stop()
            node.program = BUILDDIR / "etcfsd"
        cluster.start()
        expect(load(new / "file") == "meanwhile", "no data is lost")


def an_outdated_observer_still_gets_a_revocation(_):
    with ObservedCluster(1) as site:
        (site[1] / "keys").mkdir()
        save(site[1] / "keys/bert", "ssh-rsa bert")
        site.add_profile("web", "/keys")
        observer = _make_outdated(site.add_observer("web", starts=False)).ensure_running()
        until((observer / "keys/bert").exists, FINDING_SECONDS, "the key arrives")
        (site[1] / "keys/bert").unlink()
        until(lambda: not (observer / "keys/bert").exists(), FINDING_SECONDS, "the key is revoked")


if __name__ == "__main__":
    run(contextlib.nullcontext(), one_upgraded_member_yields_and_a_full_stop_completes_the_upgrade,
        an_outdated_observer_still_gets_a_revocation, essential=[an_outdated_observer_still_gets_a_revocation])
