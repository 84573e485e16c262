#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Synced files after etcfs recover: they carry on if no change can be missing, and are held otherwise."""

import contextlib
import shutil
import sys

from lib.cluster import Cluster
from lib.harness import expect, until
from lib.observers import ObservedCluster, revision_of
from lib.recovery import lose, recover
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Machine

RESTORED = "cluster-restored"


class _Fleet(ObservedCluster):
    """All members vote. The last machine is an observer behind a relay."""

    def __init__(self, count):
        super().__init__(count, election_timeout="1s")
        self.machines, self.relay = [], None

    def start(self):
        Cluster.start(self)

    def renew(self, node):
        """A recovery ends the certificates of the other members."""
        self.cert("renew", node.name)
        shutil.copytree(self.certificates / node.name, node.certificates, dirs_exist_ok=True)

    def sync(self):
        self.add_profile("web", "/app")
        self.relay = self.add_relay("web")
        for number, node in enumerate([*self, self.add_observer("web", [self.relay])], 1):
            machine = Machine(self.folder / f"m{number}", node, number)
            self.machines.append(machine)
            if number == 1:
                machine.sh("mkdir app; for name in a b key; do echo 1 >app/$name; done")
            self.settle()
            machine.sync("add --yes /etc/app")
            machine.serve()
        self[1].etcfs("rollout", "--wait")
        return self.machines

    def __exit__(self, kind, *rest):
        for machine in self.machines:
            if kind and machine.log.exists():
                print(machine.name, machine.log.read_text(errors="replace")[-1500:])
            machine.kill()
        super().__exit__(kind, *rest)


def _wait_followed(observer, member):
    until(lambda: observer.node.status()["cluster_id"] == member.status()["cluster_id"], ARRIVAL_SECONDS,
          f"the observer follows {member.name}")


def waiting_edits_of_a_pair_are_published_and_holds_stay(_):
    with _Fleet(2) as fleet:
        left, lost, observer = fleet.sync()
        left.reboot().sh("echo suspect >app/b")
        left.serve().wait_cause("/etc/app/b", "seen-after-reboot")
        lose(left.node, lost.node)
        left.sh("echo 2 >app/a; rm app/key")
        lost.sh("echo late >app/c")
        expect(recover(left.node)["complete"], "nothing is missing")
        observer.wait_for("app/a", "2\n")
        observer.wait_for("app/key", None)
        expect(left.causes() == {"/etc/app/b": "seen-after-reboot"} and observer.text("app/b") == "1\n", "the hold")

        expect("n2" not in left.node.etcfs("rollout", status=None), "rollouts do not wait for the lost member")

        lost.node.forget()
        fleet.renew(lost.node)
        lost.node.options.update(initial_cluster=None, join=left.node.peer_url, listen_peer_urls=lost.node.peer_url)
        lost.node.ensure_running()
        lost.wait_for("app/key", None)
        left.wait_for("app/c", "late\n")


def an_observer_holds_what_differs_if_both_sides_recover(_):
    """Neither member sees the other one running, as in a partition."""
    with _Fleet(2) as fleet:
        one, other, observer = fleet.sync()
        fleet.relay.stop()
        serial = other.node.members()[other.node.name]["certificate_serial"].encode()
        until(lambda: any(serial in file.read_bytes() for file in one.node.data.glob("log/*.log")), ARRIVAL_SECONDS,
              "the leader has recorded the certificate")
        lose(one.node, other.node)
        recover(one.node)
        one.sh("rm app/key")
        fleet.relay.ensure_running()
        observer.wait_for("app/key", None)
        until((fleet.relay.data / "published-crl.pem").exists, ARRIVAL_SECONDS, "the relay has saved the list")
        fleet.relay.stop()
        revision = revision_of(one.node)
        one.node.stop()

        lose(other.node.start())
        expect(recover(other.node)["complete"], "the other side knows no better")
        while revision_of(other.node) <= revision:
            other.node.etcfs("put", "/app/a", "other")
        fleet.relay.ensure_running().wait_logged("the other side's certificate was revoked")
        other.node.stop()
        fleet.renew(other.node)
        other.node.ensure_running()
        _wait_followed(observer, other.node)
        observer.wait_cause("/etc/app/key", RESTORED)
        observer.wait_cause("/etc/app/a", RESTORED)
        expect(observer.text("app/key") is None and observer.text("app/a") == "1\n", "its files are unchanged")
        one.node.ensure_running().etcfs("get", "/app/key", status=3)
        expect([set(node.members()) for node in fleet] == [{"n1"}, {"n2"}], "the clusters stay apart")


def a_dropped_member_gives_a_new_observer_no_files(_):
    """The two members never run together after the recovery, so the old one cannot know of it."""
    with _Fleet(2) as fleet:
        left, lost = fleet
        left.etcfs("put", "/app/key", "1")
        fleet.add_profile("web", "/app")
        lose(left, lost)
        recover(left)
        left.etcfs("del", "/app/key")
        left.stop()
        lose(lost.start())
        observer = fleet.add_observer("web", starts=False).start()
        observer.wait_logged("has no quorum")
        expect("has not received its files" in observer.etcfs("health", status=2), "it waits")
        left.ensure_running()
        observer.wait_ready().etcfs("get", "/app/key", status=3)


def a_member_without_a_quorum_passes_on_a_revocation(_):
    """The observer has also missed a recovery, and another voter has refused the member since."""
    with _Fleet(2) as fleet:
        left, lost = fleet
        left.etcfs("put", "/app/key", "1")
        fleet.add_profile("web", "/app")
        observer = fleet.add_observer("web")
        observer.stop()
        lose(left, lost)
        recover(left)
        left.etcfs("del", "/app/key")
        lost.forget()
        fleet.renew(lost)
        lost.options.update(initial_cluster=None, join=left.peer_url, listen_peer_urls=lost.peer_url)
        fleet.wait_applied(left, lost.ensure_running())
        left.etcfs("member", "promote", lost.name)
        fleet.wait_voters(left, lost)
        lose(left, lost)
        left.stop()
        (left.data / "refused").write_text("\n")
        lose(left.start())
        observer.ensure_running()
        until(lambda: not (observer / "app/key").exists(), ARRIVAL_SECONDS, "the key is gone")


def a_revocation_that_one_of_three_has_missed_is_not_undone(_):
    with _Fleet(3) as fleet:
        first, second, left, observer = fleet.sync()
        left.node.stop()
        first.sh("rm app/key")
        observer.wait_for("app/key", None)
        fleet.kill_all()
        lose(left.node.start(), first.node, second.node)
        expect(not recover(left.node)["complete"], "changes may be missing")
        _wait_followed(observer, left.node)
        observer.wait_cause("/etc/app/key", RESTORED)
        expect(observer.text("app/key") is None, "the key stays revoked")


def a_snapshot_that_the_operator_has_forgotten_still_causes_holds(_):
    with _Fleet(2) as fleet:
        left, lost, observer = fleet.sync()
        left.kill()
        left.node.stop()
        snapshot = shutil.copytree(left.node.data, fleet.folder / "snapshot", ignore=shutil.ignore_patterns("*.sock"))
        left.node.ensure_running().etcfs("del", "/app/key")
        observer.wait_for("app/key", None)
        revision = revision_of(left.node)
        fleet.kill_all()
        left.node.forget()
        snapshot.rename(left.node.data)
        lose(left.node.start(), lost.node)
        recover(left.node)
        while revision_of(left.node) <= revision:
            left.node.etcfs("put", "/other", "1")
        _wait_followed(observer, left.node)
        observer.wait_cause("/etc/app/key", RESTORED)
        expect(observer.text("app/key") is None, "the key stays revoked")


if __name__ == "__main__":
    run(contextlib.nullcontext(), *cases_in(sys.modules[__name__]))
