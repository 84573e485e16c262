#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A fleet after its voters were restored or rolled back: access that was revoked does not return by itself."""

import contextlib
import shutil
import sys

from lib.faults import wait_finding
from lib.harness import expect, sh, until
from lib.observers import revision_of
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Machine
from sync.disasters import KEYS, RESTORED, USERS, add_machines, fleet, restore, wait_previews


def a_rollback_restores_no_access_if_the_history_is_gone(_):
    with fleet(1) as cluster:
        cluster.start()
        cluster.add_profile("web", "/ssh")
        member, relay, snapshot = cluster[1], cluster.add_relay("web"), cluster.folder / "snapshot"
        direct, below = cluster.add_observer("web"), cluster.add_observer("web", [relay])
        machines = add_machines(cluster, [member, direct, below], [KEYS])
        member.stop()
        shutil.copytree(member.data, snapshot, ignore=shutil.ignore_patterns("*.sock"))
        member.ensure_running()
        machines[0].sh("rm ssh/keys/bert")
        member.etcfs("rollout", "--wait")
        lost = revision_of(member)
        machines[0].kill()
        for node in direct, below, relay, member:
            node.stop()

        member.forget()
        snapshot.rename(member.data)
        member.ensure_running()
        while revision_of(member) <= lost:
            member.etcfs("put", "/other", "new")
        member.etcfs("compact", "--yes")
        member.stop()
        relay.forget()
        for node in member, relay, direct, below:
            node.ensure_running()
        for node in direct, below:
            until(lambda node=node: node.logged("disks were rolled back") or revision_of(node) > lost, ARRIVAL_SECONDS,
                  f"{node.name} has connected")
            expect(not (node / "ssh/keys/bert").exists(), f"{node.name} is refused")
        wait_finding(member, "observers_ahead", "web@")

        machines[0].serve()
        for node in direct, below:
            node.stop()
            node.forget()
            node.ensure_running()
        for machine in machines:
            machine.wait_held(f"{KEYS}/bert", RESTORED)
        wait_previews(member, 3)
        expect("restores access: /etc/ssh/keys/bert" in member.etcfs("sync", "accept", status=1), "it is shown")
        machines[0].sync(f"push --yes {KEYS}")
        for machine in machines:
            machine.wait_same()
        expect(not any(machine.text("ssh/keys/bert") for machine in machines), "the key has never returned")


def a_rollback_of_only_the_last_publication_is_noticed(_):
    for later_changes in (0, 2):
        with fleet(1) as cluster:
            cluster.start()
            member, snapshot = cluster[1], cluster.folder / "snapshot"
            (machine,) = add_machines(cluster, [member], [KEYS])
            machine.kill()
            member.stop()
            shutil.copytree(member.data, snapshot, ignore=shutil.ignore_patterns("*.sock"))
            member.ensure_running()
            machine.sh(f"rm ssh/keys/bert; etcfs sync add {KEYS}")
            member.stop()
            member.forget()
            snapshot.rename(member.data)
            member.ensure_running()
            for number in range(later_changes):
                member.etcfs("put", "/other", str(number))
            said = machine.sync(f"add {KEYS}", status=None)
            expect(machine.text("ssh/keys/bert") is None and RESTORED in said, f"the key does not return:\n{said}")


def a_new_file_is_held_if_a_rollback_has_lost_it_and_its_revision_is_reused(_):
    with fleet(1) as cluster:
        cluster.start()
        member, snapshot = cluster[1], cluster.folder / "snapshot"
        (machine,) = add_machines(cluster, [member], [KEYS])
        machine.kill()
        member.stop()
        shutil.copytree(member.data, snapshot, ignore=shutil.ignore_patterns("*.sock"))
        member.ensure_running()
        machine.sh(f"echo ssh-rsa carl >ssh/keys/carl; etcfs sync add {KEYS}")
        lost = revision_of(member)
        member.stop()
        member.forget()
        snapshot.rename(member.data)
        member.ensure_running()
        while revision_of(member) < lost:
            member.etcfs("put", "/other", "new")
        said = machine.sync(f"add {KEYS}", status=None)
        expect(machine.text("ssh/keys/carl") and RESTORED in said, f"the key stays:\n{said}")


def a_revocation_that_is_pushed_after_a_restore_holds_against_an_old_image(_):
    with fleet(1) as cluster:
        cluster.start()
        member, backup = cluster[1], cluster.folder / "backup"
        first, image = add_machines(cluster, [member, member], [USERS])
        image.kill()
        image.sync("remove --users")
        member.etcfs("backup", backup)
        first.sh("gpasswd -d bert sudo")
        until(lambda: not (member / "etcfs-users/bert:member:sudo").exists(), ARRIVAL_SECONDS, "it is published")
        restore(cluster, backup)
        first.wait_held("bert in group sudo", RESTORED)
        first.sync("push --yes --users")
        image.sync(f"add --yes {USERS}", status=None)
        expect("bert:member:sudo" not in member.etcfs("ls", "/etcfs-users"), "the membership does not return")


def a_sync_list_is_private_and_outlasts_its_machine_and_the_cluster(_):
    def serve(machine):
        machine.serve().settle().kill()
        return node.status()["revision"]

    with fleet(1) as cluster:
        node, copy, backup = cluster[1], cluster.folder / "copy", cluster.folder / "backup"
        node.options["copy_to"] = copy
        cluster.start()
        cluster.folder.chmod(0o755)
        cluster.add_profile("all", "/")
        observer = cluster.add_observer("all")
        old, new = cluster.machines = [Machine(cluster.folder / f"m{number}", node, number) for number in (1, 2)]
        old.sh("mkdir app other; etcfs sync add /etc/app --check ': secret'; etcfs sync add /etc/other")
        expect(serve(old) == serve(old), "an unchanged list makes no revision")
        wanted, export = old.sync("export"), ("sync", "export", "--from", node.name)
        expect(node.etcfs(*export) == wanted, "the cluster has the list")
        expect(f"those of {node.name}" in node.etcfs("sync", "export", "--from", "n9", status=1), "it names the lists")

        node.etcfs("put", "/last", "visible")
        cluster.settle()
        until(lambda: sh(f"grep -rs visible {copy}", status=None), ARRIVAL_SECONDS, "the copy is current")
        as_user = f"setpriv --reuid 5 --regid 60 --clear-groups etcdctl --endpoints {node.client_url}"
        for command in (f"{as_user} get --prefix ''", f"timeout 1 {as_user} watch --rev 1 --prefix ''",
                        f"grep -ras secret {copy} {node.mount}/.etcfs/keys {observer.data}"):
            expect("secret" not in (said := sh(command, status=None)), said)
        expect("secret" in sh(f"etcdctl --endpoints {node.client_url} get --prefix ''"), "root can read it")
        expect("etcfs.sync" not in node.etcfs("log", "--json"), "the log does not show it")

        node.etcfs("backup", backup)
        restore(cluster, backup)
        new.serve()
        until((new.root / "run/etcfs-sync.status").exists, ARRIVAL_SECONDS, "it has made its first report")
        expect(node.etcfs(*export) == wanted, "the replacement's empty list leaves the record alone")
        new.sh("etcfs sync add /etc/app")
        until(lambda: "# check = : secret\n" in node.etcfs(*export), ARRIVAL_SECONDS, "the old entry becomes a comment")
        new.sh(f"etcfs sync import - <<'END'\n{wanted}END")
        until(lambda: node.etcfs(*export) == wanted, ARRIVAL_SECONDS, "the imported entries replace the comments")
        new.sync("remove /etc/other")
        until(lambda: "other" not in node.etcfs(*export), ARRIVAL_SECONDS, "a removed path is forgotten")


if __name__ == "__main__":
    run(contextlib.nullcontext(), *cases_in(sys.modules[__name__]), needs=["useradd", "etcdctl", "setpriv"])
