#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Restores and rollbacks in a fleet where some members, relays or observers still run 0.3.0."""

import contextlib
import shutil
import sys

from lib import former
from lib.harness import expect, until
from lib.observers import revision_of
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS
from sync.disasters import KEYS, RESTORED, USERS, add_machines, fleet, has_bert, restore, wait_previews


def _old(node):
    node.program = former.programs(former.THIRD) / "etcfsd"
    return node


def three_voters_are_restored_twice_in_a_fleet_of_two_releases(_):
    with fleet(3) as cluster:
        _old(cluster[3])
        cluster.start()
        cluster.add_profile("web", "/ssh", "/etcfs-users")
        relay, old_relay = cluster.add_relay("web", [cluster[3]]), cluster.add_relay("web", [cluster[2]], starts=False)
        _old(old_relay).ensure_running()
        observers = [cluster.add_observer("web", [upstream]) for upstream in (relay, old_relay)]
        old_observer = _old(cluster.add_observer("web", [cluster[1]], starts=False)).ensure_running()
        machines = add_machines(cluster, [cluster[1], cluster[2], *observers, cluster[3], old_observer], [KEYS, USERS])
        first, second, *_, old_member, old_leaf = machines
        backup = cluster.folder / "backup"
        cluster[1].etcfs("backup", backup)
        first.sh("userdel bert; rm ssh/keys/bert; echo ssh-rsa new >ssh/keys/anna")
        cluster[1].etcfs("rollout", "--wait")

        old_leaf.kill()  # as docs/recovery.md says
        restore(cluster, backup)
        for count in range(5):
            cluster[1].etcfs("put", "/ssh/other", count)
        cluster.settle()
        restore(cluster, backup)
        old_leaf.serve()
        wait_previews(cluster[2], 8)
        said = cluster[2].etcfs("sync", "accept", status=1)
        expect("restores access: the account bert" in said and "/etc/ssh/keys/bert: ssh-rsa bert" in said, said)
        expect(not any(map(has_bert, machines)), "bert has not returned")

        second.sync(f"push --yes {KEYS}/bert")
        second.sync("push --yes --users")
        wait_previews(cluster[2], 4)
        said = cluster[2].etcfs("sync", "accept", "--yes", status=1)
        keys = [machine.text("ssh/keys/anna") for machine in machines]
        expect(keys == ["ssh-rsa anna\n"] * 4 + ["ssh-rsa new\n"] * 2, f"only this release has accepted:\n{said}")
        for machine in old_member, old_leaf:
            expect(f"{machine.node.name}: {KEYS}" in said and "etcfs sync pull" in said, f"it says what to do:\n{said}")
            machine.sync(f"pull --yes {KEYS}")
        cluster[2].etcfs("sync", "accept", "--yes")
        cluster[1].etcfs("rollout", "--wait")
        expect(not any(map(has_bert, machines)), "bert has left for good")


def old_files_under_the_same_cluster_id_are_held_behind_an_old_relay(_):
    """A relay of 0.3.0 sometimes does this after a restore. A rollback has the same effect, without the race."""
    with fleet(1) as cluster:
        cluster.start()
        cluster.add_profile("web", "/ssh", "/etcfs-users")
        member, snapshot = cluster[1], cluster.folder / "snapshot"
        relay = _old(cluster.add_relay("web", starts=False)).ensure_running()
        first, below = add_machines(cluster, [member, cluster.add_observer("web", [relay])], [KEYS, USERS])
        member.stop()
        shutil.copytree(member.data, snapshot, ignore=shutil.ignore_patterns("*.sock"))
        member.ensure_running()
        first.sh("userdel bert; rm ssh/keys/bert")
        member.etcfs("rollout", "--wait")
        relay.stop()
        member.stop()
        member.forget()
        snapshot.rename(member.data)
        member.ensure_running()
        for number in range(1010):
            (member / f"other{number}").mkdir()
        relay.forget()
        relay.ensure_running()
        below.wait_held(f"{KEYS}/bert", RESTORED)
        below.wait_held("bert in /etc/passwd", RESTORED)
        expect(not has_bert(below), "bert has not returned")


def a_file_that_is_no_longer_excluded_is_no_sign_of_a_restore(_):
    """Behind a relay of 0.3.0, such a file looks like a deleted one that has returned with its old revision."""
    with fleet(1) as cluster:
        cluster.start()
        cluster.add_profile("web", "/ssh")
        member, relay = cluster[1], _old(cluster.add_relay("web", starts=False)).ensure_running()
        first, below = add_machines(cluster, [member, cluster.add_observer("web", [relay])], [KEYS])
        first.sh("mkdir ssh/keys/guests; echo ssh-rsa carl >ssh/keys/guests/carl")
        below.wait_for("ssh/keys/guests/carl", "ssh-rsa carl\n")
        below.kill()
        below.sync(f"add --yes {KEYS} --except anna --except guests")
        below.sh("rm -r ssh/keys/guests")
        for number in range(1010):
            (member / f"other{number}").mkdir()
        (member / "ssh/keys/bert").unlink()
        cluster.settle()
        said = below.sync(f"add --yes {KEYS}", status=None)
        expect(below.text("ssh/keys/bert") is None and not below.holds(), f"the key is revoked:\n{said}")


def an_observer_can_be_upgraded_after_a_move_through_an_etcd_snapshot(_):
    """The imported history has the time of the move, while the profile keeps its own, earlier time."""
    with fleet(1) as cluster:
        cluster.start()
        cluster.add_profile("web", "/ssh")
        member, snapshot = cluster[1], cluster.folder / "snapshot"
        member.etcfs("backup", "--etcd", snapshot)
        member.options["keep_revisions"] = True
        restore(cluster, snapshot)
        observer = _old(cluster.add_observer("web", starts=False)).ensure_running()
        observer.stop()
        member.etcfs("put", "/ssh/key", "new")
        observer.program = member.program
        observer.ensure_running()
        until(lambda: observer.logged("rolled back") or revision_of(observer) == revision_of(member), ARRIVAL_SECONDS,
              "the observer has connected")
        expect(not observer.logged("rolled back"), "the observer is not refused")


if __name__ == "__main__":
    run(contextlib.nullcontext(), *cases_in(sys.modules[__name__]), needs=["useradd"],
        prepare=lambda: former.programs(former.THIRD))
