#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs sync accept: after a restore of the cluster, one command resolves the holds on all machines."""

import base64
import contextlib
import hashlib
import json
import re
import shutil
import socket
import struct
import sys

from lib.harness import expect, save, scaled, until
from lib.observers import ObservedCluster
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Machine
from mount.commands.terminal import typed

KEY = b"\0\0\0\x0bssh-ed25519\0\0\0\x20" + bytes(32)
KEY_LINE = f"ssh-ed25519 {base64.b64encode(KEY).decode()} stolen@laptop"
FINGERPRINT = "SHA256:" + base64.b64encode(hashlib.sha256(KEY).digest()).decode().rstrip("=")
USERS = "--users --groups sudo"


@contextlib.contextmanager
def _site(script, paths, observers=1, relayed=0):
    """The first machine is the member's, and runs the script before all machines begin to sync the paths."""
    with ObservedCluster(1) as cluster:
        cluster.add_profile("web", "/app", "/ssh", "/etcfs-users")
        nodes = [cluster[1], *(cluster.add_observer("web") for _ in range(observers))]
        nodes += [cluster.add_observer("web", [cluster.add_relay("web")]) for _ in range(relayed)]
        machines = [Machine(cluster.folder / f"m{number}", node, number) for number, node in enumerate(nodes, 1)]
        try:
            machines[0].sh(script)
            for machine in machines:
                (machine.root / "bin/sshd").symlink_to("/bin/true")
                cluster.settle()
                for path in paths:
                    machine.sync(f"add --yes {path}")
                machine.serve()
            cluster[1].etcfs("rollout", "--wait")
            yield cluster, machines
        except BaseException:
            for machine in machines:
                print(machine.log.read_text(errors="replace")[-2000:] if machine.log.exists() else "")
            raise
        finally:
            for machine in machines:
                machine.kill()
                shutil.rmtree(machine.root)


def _backup(cluster, name="backup"):
    cluster[1].etcfs("backup", cluster.folder / name)


def _restore(cluster, name="backup"):
    member = cluster[1]
    member.stop()
    member.forget()
    member.options.update(initial_cluster=None, listen_peer_urls=member.peer_url, restore=cluster.folder / name)
    member.ensure_running()
    cluster.settle()


def _accept(cluster, *words, status=0):
    return cluster[1].etcfs("sync", "accept", *words, status=status)


def _groups(cluster, count):
    """Waits until the previews name this many paths of machines."""
    def ask():
        groups = json.JSONDecoder().raw_decode(_accept(cluster, "--dry-run", "--json", "--timeout", "2s"))[0]["groups"]
        return sum(len(group["machines"]) for group in groups) == count and groups
    return until(ask, ARRIVAL_SECONDS, f"{count} paths are on hold")


def _order(node, group):
    """Sends an order straight to the observers, without the command's first call, which a read-only member refuses."""
    def field(number, data):
        return bytes([number << 3 | 2, len(data)]) + data
    question = b"\x11" + struct.pack("<Q", 1) + field(10, field(1, struct.pack("<Q", int(group, 16))))
    call = field(1, b"observers") + field(3, field(2, question))
    with socket.socket(socket.AF_UNIX) as control, control.makefile("rb") as answers:
        control.settimeout(scaled(ARRIVAL_SECONDS))
        control.connect(str(node.data / "control.sock"))
        control.sendall(struct.pack("<I", len(call)) + call)
        return answers.read(*struct.unpack("<I", answers.read(4)))


def _kept(machine, name):
    return [path.read_text() for path in (machine / "etcfs-sync/.kept").glob(f"*/etc/{name}")]


def returning_access_is_shown_before_it_is_accepted(_):
    script = (f"mkdir app ssh/keys; echo old >app/main; printf 'ssh-rsa kept\\n{KEY_LINE}\\n' >ssh/keys/anna; "
              "for user in anna bert dora; do useradd -G sudo -p one $user; done; useradd -p one carl")
    with _site(script, ["/etc/app", "/etc/ssh/keys", USERS], observers=2, relayed=1) as (cluster, machines):
        member, _, off, _ = machines
        expect("no machine reports" in _accept(cluster), "there is nothing to accept yet")
        _backup(cluster)
        member.sh("echo new >app/main; echo added >app/added; sed -i /stolen/d ssh/keys/anna; usermod -p two anna; "
                  "userdel bert; usermod -L carl; gpasswd -d dora sudo; useradd emil; usermod -u 2000 dora")
        cluster[1].etcfs("rollout", "--wait")
        off.node.stop()
        _restore(cluster)
        expect(len(_groups(cluster, 9)) == 3, "machines with the same files share one preview")
        said = _accept(cluster, status=1)
        expect(sorted(re.findall("restores access: (.*)", said)) == [
            f"/etc/ssh/keys/anna: ssh-ed25519 {FINGERPRINT} stolen@laptop", "an earlier password of anna",
            "an earlier user ID of dora",
            "bert in group sudo", "dora in group sudo", "the account bert",
            "the account carl, which has been locked or set to expire"], said)
        for text in ("/etc/app on n1, web/o1, web/o4", "delete /etc/app/added", "delete emil in /etc/passwd", "--yes"):
            expect(text in said, f"{text}:\n{said}")
        expect(all(machine.text("app/main") == "new\n" for machine in machines), "nothing was changed")

        member.sync("push --yes /etc/app/added")
        expect("every machine that answered" in _accept(cluster, "--yes"), "the restored cluster does not know web/o2")
        for machine in set(machines) - {off}:
            expect(machine.text("app/main") == "old\n" and machine.text("app/added"), f"{machine.name} has the files")
            expect("stolen" in machine.text("ssh/keys/anna") and "bert" in machine.text("passwd"), "and the access")
            expect("emil" not in machine.text("passwd") and "emil" in _kept(machine, "passwd")[0], "accounts are kept")
            expect(_kept(machine, "app/main") == ["new\n"], "files are kept")

        off.node.ensure_running()
        expect({tuple(group["machines"]) for group in _groups(cluster, 3)} == {("web/o2",)}, "it gets its own preview")
        expect("stolen" not in off.text("ssh/keys/anna") and "bert" not in off.text("passwd"), "nothing has returned")
        _accept(cluster, "--yes")
        cluster[1].etcfs("rollout", "--wait")
        expect(cluster[1].etcfs("sync", "accept", "--json").count("web/") == 0, "nothing is left")


def an_id_covers_only_the_files_and_the_restore_that_were_shown(_):
    with _site("mkdir app; echo old >app/main", ["/etc/app"], observers=2) as (cluster, machines):
        member, edited, _ = machines
        _backup(cluster)
        member.sh("echo new >app/main")
        cluster[1].etcfs("rollout", "--wait")
        _restore(cluster)
        seen = _groups(cluster, 3)[0]["id"]
        expect("no machine syncs" in _accept(cluster, "--yes", "/apps", status=3), "a wrong path is no success")
        edited.sh("echo edited >app/main")
        said = _accept(cluster, "--yes", "--only", f" {seen.upper()}", status=1)
        expect("web/o1: /etc/app still has files on hold" in said, said)
        expect([machine.text("app/main") for machine in machines] == ["old\n", "edited\n", "old\n"], "it is spared")

        _backup(cluster, "later")
        member.sh("echo new >app/main")
        edited.sh("echo new >app/main")
        cluster[1].etcfs("rollout", "--wait")
        _restore(cluster, "later")
        expect(_groups(cluster, 3)[0]["id"] != seen, "the same differences have another ID after another restore")
        expect("no machine reports the ID" in _accept(cluster, "--yes", "--only", seen, status=3), "it is refused")
        expect(all(machine.text("app/main") == "new\n" for machine in machines), "the earlier order has not come back")
        edited.kill()
        expect("web/o1: /etc/app: the sync service did not answer" in _accept(cluster, "--yes", status=1), "it fails")
        edited.serve()
        _groups(cluster, 1)
        typed(cluster[1], "sync", "accept", answer="n", status=1)
        expect(edited.text("app/main") == "new\n", "a stopped service has missed the order")


def long_lists_are_accepted_in_parts_and_guards_still_apply(_):
    script = ("mkdir app ssh/keys; echo old >app/main; touch ssh/keys/root; useradd -p one anna; for n in $(seq 50); "
              f"do echo {KEY_LINE} >ssh/keys/user$n; done")
    with _site(script, ["/etc/app", "/etc/ssh/keys", USERS]) as (cluster, (member, machine)):
        _backup(cluster)
        member.sh("echo new >app/main; rm ssh/keys/user*; useradd -G sudo -p one admin")
        cluster[1].etcfs("rollout", "--wait")
        machine.sync("pause /etc/app")
        _restore(cluster)
        _groups(cluster, 6)
        for _ in range(2):
            before = set((machine / "ssh/keys").iterdir())
            said = _accept(cluster, "--yes", status=1)
            returned = {f"/etc/ssh/keys/{path.name}" for path in set((machine / "ssh/keys").iterdir()) - before}
            expect(0 < len(returned) < 50 and returned == set(re.findall(r"restores access: (\S+):", said)), said)
        expect(len(list((machine / "ssh/keys").iterdir())) == 51, "all keys are back")
        expect("admin" in machine.text("passwd") and "administrator" in said, f"the last administrator stays:\n{said}")
        expect(machine.text("app/main") == "new\n" and "paused" in said, f"a paused path waits:\n{said}")
        machine.kill()
        machine.sync("resume /etc/app")
        machine.serve().wait_for("app/main", "old\n")
        until(lambda: _kept(machine, "app/main") == ["new\n"], ARRIVAL_SECONDS, "the file is kept after a restart")


def accepting_and_forgetting_are_in_the_audit_log(_):
    def calls():
        return [(line["called"], line["changed"]) for line in map(json.loads, log.read_text().splitlines())
                if line.get("called") in ("rollout", "rollout_forget", "observers")]
    with _site("mkdir app; echo old >app/main", ["/etc/app"]) as (cluster, (member, observer)):
        log = cluster[1].options["audit_log"] = cluster.folder / "audit"
        _backup(cluster)
        member.sh("echo new >app/main")
        observer.wait_for("app/main", "new\n")
        _restore(cluster)
        (group,) = _groups(cluster, 2)
        _accept(cluster, "--yes")
        member.kill()
        observer.node.kill()
        for name in ("/app", "web/*"):
            until(lambda name=name: "etcfs: " not in cluster[1].etcfs("rollout", "--forget", name, status=None), 60,
                  f"{name} is forgotten")
        expected = [("rollout", f"accept / {group['id']}"), ("rollout_forget", "/app"),
                    ("observers", "forget 1 matching web/*")]
        until(lambda: len(calls()) >= len(expected), ARRIVAL_SECONDS, "the log is written")
        expect(calls() == expected, f"previews and failed attempts are left out: {calls()}")


def a_read_only_member_cannot_accept(_):
    with _site("mkdir app; echo old >app/main", ["/etc/app"]) as (cluster, machines):
        _backup(cluster)
        machines[0].sh("echo new >app/main")
        cluster[1].etcfs("rollout", "--wait")
        _restore(cluster)
        cluster.cert("node", "n2", "127.0.0.2")
        url = f"https://127.0.0.2:{cluster.more_ports.take()}"
        cluster[1].etcfs("member", "add", "--read-only", "n2", url)
        reader = cluster.join(cluster[1], listen_peer_urls=url, certificates=cluster.certificates / "n2").wait_ready()
        seen = _groups(cluster, 2)[0]["id"]
        said = reader.etcfs("sync", "accept", "--yes", status=1)
        expect("this member is read-only" in said and machines[1].text("app/main") == "new\n", said)
        until(lambda: b"/etc/app" in _order(reader, seen), ARRIVAL_SECONDS, "the observer has answered the reader")
        expect(len(_groups(cluster, 2)) == 1, "the observer has ignored the order")
        until(lambda: _order(cluster[1], seen) and machines[1].text("app/main") == "old\n", ARRIVAL_SECONDS,
              "the same call works on a member with write access")


def the_plan_in_a_backup_stays_in_force(_):
    def plan():
        return json.loads(cluster[1].etcfs("rollout", "plan", "--json"))["plans"][0]

    def wait_state(state):
        until(lambda: plan()["state"] == state, ARRIVAL_SECONDS, f"the rollout is {state}")

    def texts():
        return [machine.text("app/main") for machine in machines]

    options = "/etc/app --check '! grep -r bad /etc/app'"
    with _site("mkdir app; printf 0 >app/main", [options], observers=2) as (cluster, machines):
        cluster[1].etcfs("rollout", "plan", "/app", "--stages", "1,ask,all", "--bake", "0")
        save(cluster[1] / "app/main", "1")
        wait_state("approval")
        _backup(cluster, "running")
        save(cluster[1] / "app/main", "2")
        cluster[1].etcfs("rollout", "promote", "--all", "/app")
        cluster[1].etcfs("rollout", "--wait")

        _restore(cluster, "running")
        _groups(cluster, 3)
        said = _accept(cluster, "--yes", status=1)
        expect("has not been released to this machine" in said and texts() == ["1", "2", "2"], f"{texts()}\n{said}")
        cluster[1].etcfs("rollout", "promote", "/app")
        cluster[1].etcfs("rollout", "--wait")
        expect(texts() == ["1"] * 3 and _kept(machines[2], "app/main") == ["2"], "the rollout has continued")

        _backup(cluster, "idle")
        save(cluster[1] / "app/main", "3")
        cluster[1].etcfs("rollout", "promote", "--all", "/app")
        cluster[1].etcfs("rollout", "--wait")
        _restore(cluster, "idle")
        _groups(cluster, 3)
        _accept(cluster, "--yes")
        expect(texts() == ["1"] * 3 and plan()["state"] == "idle", "files that had passed their stages need no rollout")
        save(cluster[1] / "app/main", "bad")
        expect("reverted" in cluster[1].etcfs("rollout", "--wait", status=1), "a bad change is reverted")
        expect((cluster[1] / "app/main").read_text() == "1" and texts() == ["1"] * 3, "to the restored files")


if __name__ == "__main__":
    run(contextlib.nullcontext(), *cases_in(sys.modules[__name__]), needs=["useradd"],
        essential=[accepting_and_forgetting_are_in_the_audit_log])
