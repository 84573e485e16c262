#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Staged rollouts with real daemons: plans, approvals, reverts, and who can cause them. tests/sim/stages.c has the
crashes and the large numbers."""

import contextlib
import json
import os
import re
import shutil
import sys

from lib.harness import expect, fetch, save, scaled, sh, until
from lib.metrics import Metrics
from lib.observers import ObservedCluster
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Machine
from mount.commands.terminal import typed

OPTIONS = "--check '! grep -rs bad /etc/app /etc/ssh'"


class _Site(ObservedCluster):
    """n2 has a status page."""

    def start(self):
        if "listen_metrics_urls" not in self[2].options:
            self[2].options["listen_metrics_urls"] = f"http://127.0.0.1:{self.more_ports.take()}"
        super().start()


def _rollout(cluster, words, status=0):
    return cluster.running[0].etcfs("rollout", *words.split(), status=status)


def _plan(cluster):
    return json.loads(_rollout(cluster, "plan --json"))["plans"][0]


def _wait_state(cluster, state):
    until(lambda: _plan(cluster)["state"] == state, ARRIVAL_SECONDS, f"the rollout is {state}")
    return _plan(cluster)


def _wait_findings(cluster, *names):
    def found():
        findings = json.loads(cluster[2].etcfs("health", "--json", status=None))["findings"]
        return tuple(finding["name"] for finding in findings if finding["name"].startswith("rollout"))
    until(lambda: found() == names, ARRIVAL_SECONDS, f"the findings are {names}")


def _as_client(cluster, words):
    """Only root can create a top-level name. Sync trusts its key no more than one that a user has left there."""
    sh(f"etcdctl --endpoints {cluster[1].client_url} {words}")


def _texts(machines, name="app/main"):
    return [machine.text(name) for machine in machines]


@contextlib.contextmanager
def _syncing(cluster, nodes, plan, name="app", options=OPTIONS, top="/etc"):
    cluster.start()
    (cluster[1] / name).mkdir(parents=True, exist_ok=True)
    save(cluster[1] / name / "main", "0")
    cluster.settle()
    machines = [Machine(cluster.folder / f"m{number}", node, number) for number, node in enumerate(nodes, 1)]
    try:
        for machine in machines:
            (machine.root / "bin/sshd").symlink_to("/bin/true")
            machine.sync(f"add --yes {top}/{name} {options}")
            machine.serve()
            until(lambda machine=machine: "sync_serves" in machine.log.read_text(), ARRIVAL_SECONDS, "it serves")
        until(lambda: f"\n{len(nodes)} machine" in _rollout(cluster, f"plan /{name} --bake 0 {plan}"), ARRIVAL_SECONDS,
              "all machines have reported")
        yield machines
    finally:
        cluster.start()
        for machine in machines:
            machine.kill()
            until(lambda machine=machine: machine.node.etcfs("rollout", "--forget", "/", status=None).count("nothing"),
                  ARRIVAL_SECONDS, "the node has forgotten the machine")
            shutil.rmtree(machine.root)
        cluster[1].etcfs("del", "--yes", "--recursive", "/", status=None)


def a_path_outside_etc_is_staged_but_its_ssh_keys_are_not(cluster):
    with _syncing(cluster, cluster.nodes[:2], "--stages 1,ask,all", options="--as /app",
                  top="/var/lib") as machines:
        save(cluster[1] / "app/main", "1")
        _wait_state(cluster, "approval")
        save(cluster[1] / "app/authorized_keys", "key")
        machines[1].wait_for("../var/lib/app/authorized_keys", "key")
        expect(_texts(machines, "../var/lib/app/main") == ["1", "0"], "only the first stage has the other file")
        for node in cluster[1], cluster[2]:  # on a machine of the first stage, and on one that is waiting
            node.etcfs("rollout", "--wait", "--timeout", "20s", "/app/authorized_keys")
        said = cluster[2].etcfs("rollout", "--wait", "--timeout", "1s", "/app/main", status=1)
        expect("etcfs rollout promote --revision" in said, f"a machine that is waiting sees the plan: {said}")
        machines[1].sync("pause /var/lib/app")
        save(cluster[1] / "app/authorized_keys", "")
        _rollout(cluster, "--wait --timeout 500ms /app/authorized_keys", status=1)
        machines[1].sync("resume /var/lib/app")
        _rollout(cluster, "promote /app")
        machines[1].wait_for("../var/lib/app/main", "1")


def a_key_file_is_confirmed_beside_a_held_file_and_a_staged_one(cluster):
    with _syncing(cluster, cluster.nodes[:2], "--stages 1,ask,all", options="--receive-only") as machines:
        keys, wait = cluster[1] / "app/authorized_keys", "--wait --timeout 20s /app/authorized_keys"
        save(machines[1].etc / "app/local", "held")
        save(cluster[1] / "app/main", "1")
        _wait_state(cluster, "approval")
        save(keys, "key")
        _rollout(cluster, wait)
        expect(machines[1].text("app/authorized_keys") == "key", "the key has arrived")
        keys.unlink()
        _rollout(cluster, wait)
        expect(not (machines[1].etc / "app/authorized_keys").exists(), "the key file is deleted")
        save(machines[1].etc / "app/authorized_keys", "local key")
        said = _rollout(cluster, wait, status=1)
        expect("held" in said, f"a hold on the key file itself is a failure: {said}")


def a_change_waits_for_approval(cluster):
    with _syncing(cluster, cluster.nodes, "--stages 1,ask,all") as machines:
        save(cluster[1] / "app/main", "1")
        seen = _wait_state(cluster, "approval")["current"]["revision"]
        expect(_texts(machines) == ["1", "0", "0"], "only the first stage has it")
        said = _rollout(cluster, "--wait --timeout 500ms /app", status=1)
        expect("waiting for approval" in said and "etcfs rollout promote --revision" in said, said)
        said = typed(cluster[1], "rollout", "--wait", "--timeout", "2s", "/app", status=1)
        expect("1 of 3 done; /app: stage 2 of 3: waiting for approval" in said, f"on a terminal: {said}")
        until(lambda: "1 rollout in progress" in cluster[2].etcfs("health", status=None), ARRIVAL_SECONDS, "health")
        expect(Metrics(cluster[2]).value("etcfs_rollouts_running") == 1, "the metric counts it")
        expect("1 rollout in progress" in fetch(cluster[2].options["listen_metrics_urls"]), "the status page shows it")
        _wait_findings(cluster)
        expect("during a rollout" in _rollout(cluster, "plan --remove /app", status=1), "removing would release it")
        save(cluster[1] / "app/main", "2")
        _wait_state(cluster, "approval")
        for command in ("promote", "promote --all", "abort"):
            said = _rollout(cluster, f"{command} --revision {seen} /app", status=1)
            expect("is not the same as at revision" in said, said)
        save(cluster[1] / "app/.main.swp", "an editor's file is no change")
        expect(_texts(machines) == ["2", "0", "0"], "the second change has begun at the first stage")
        _rollout(cluster, "promote /app")
        _rollout(cluster, "--wait /app")
        expect(_texts(machines) == ["2"] * 3, "all have it")
        expect("no rollout in progress" in _rollout(cluster, "abort /app", status=1), "it is too late")

        save(cluster[1] / "app/main", "3")
        _wait_state(cluster, "approval")
        cluster[1].etcfs("rollout", "plan", "/app", "--stages", "1, ask , all", "--bake", 0, "--approval-timeout", "1s")
        expect("not approved in time" in _rollout(cluster, "--wait /app", status=1), "the timeout reverts it")
        machines[0].wait_for("app/main", "2")
        expect("not approved in time" in cluster[1].etcfs("log", "--json", "--limit", "1", "/app"), "the log says why")
        _wait_findings(cluster, "rollout_reverted")
        _rollout(cluster, "plan --remove /app")
        save(cluster[1] / "app/main", "4")
        _rollout(cluster, "--wait /app")
        _wait_findings(cluster)


def a_clients_key_does_not_restart_a_rollout(cluster):
    with _syncing(cluster, cluster.nodes, "--stages 1,ask,all") as machines:
        _as_client(cluster, "put /app x")
        expect(_plan(cluster)["state"] == "idle", "the key does not begin a rollout")
        cluster[1].etcfs("put", "/app/main", "1")
        waiting = _wait_state(cluster, "approval")
        for words in ("del /app", "put /app y", "del /app"):
            _as_client(cluster, words)
            now = _plan(cluster)
            expect((now["state"], now["plan"]) == ("approval", waiting["plan"]), f"after {words}: {now}")
        expect(_texts(machines) == ["1", "0", "0"], "only the first stage has the change")
        _rollout(cluster, f"promote --revision {waiting['current']['revision']} /app")
        _rollout(cluster, "--wait /app")
        expect(_texts(machines) == ["1"] * 3, "the approval still applies")


def a_clients_key_is_ignored_without_the_history(cluster):
    def compact():
        _as_client(cluster, "put /other x")
        cluster[1].etcfs("compact", "--yes", cluster[1].status()["revision"])
    with _syncing(cluster, cluster.nodes[:2], "--stages 1,ask,all"):
        cluster[1].etcfs("put", "/app/main", "1")
        _wait_state(cluster, "approval")
        _as_client(cluster, "put /app x")
        compact()
        expect(_plan(cluster)["state"] == "approval", "the rollout still waits for approval")
        _rollout(cluster, "promote /app")
        _rollout(cluster, "--wait /app")
        for words in ("del /app", "put /app y"):
            before = _plan(cluster)["plan"]["good"]
            _as_client(cluster, words)
            until(lambda before=before: _plan(cluster)["plan"]["good"] != before, ARRIVAL_SECONDS,
                  "the plan has the fingerprint that a new observer or an older release computes")
            compact()
            expect(_plan(cluster)["state"] == "idle", f"no rollout begins after {words}")


def a_restart_keeps_to_the_machines_that_have_the_change(cluster):
    def restart(action):
        before = _wait_state(cluster, "approval")["revision"]
        action()
        until(lambda: _plan(cluster)["revision"] != before, ARRIVAL_SECONDS, "the rollout begins again")
        _wait_state(cluster, "approval")
        expect(_texts(machines) == ["1", "0", "0"], f"the machines have {_texts(machines)}")
    with _syncing(cluster, cluster.nodes, "--stages 1,ask,all") as machines:
        save(cluster[1] / "app/main", "1")
        restart(lambda: machines[0].sh("echo 1 >app/other"))
        restart(lambda: _rollout(cluster, "plan /app --bake 0 --stages 1,ask,2,all"))
        restart(lambda: save(cluster[1] / "app/other", "2"))
        expect(machines[0].text("app/other") == "2", "the same machine tries the further change")


def a_revert_spares_access_files(cluster):
    ssh = cluster[1] / "ssh"
    for name in ("keys/anna", "keys/bob", "people/carl"):
        (ssh / name).parent.mkdir(parents=True, exist_ok=True)
        save(ssh / name, "one\ntwo\n")
    save(ssh / "sshd_config", "AuthorizedKeysFile /etc/ssh/people/%u\n")
    with _syncing(cluster, cluster.nodes[:2], "--stages ask,all", "ssh") as machines:
        save(ssh / "main", "1")
        save(ssh / "keys/anna", "one\n")
        save(ssh / "people/carl", "one\n")
        (ssh / "keys/bob").unlink()
        _wait_state(cluster, "approval")
        for machine in machines:
            machine.wait_for("ssh/keys/bob", None)
            machine.wait_for("ssh/people/carl", "one\n")
        expect(_texts(machines, "ssh/main") == ["0", "0"], "only the revocations have passed the gate")
        until(lambda: _plan(cluster)["plan"]["layouts"], ARRIVAL_SECONDS, "the plan knows sshd's settings")
        _rollout(cluster, "abort /ssh")
        _rollout(cluster, "--wait /ssh")
        texts = [(ssh / name).read_text() for name in ("main", "keys/anna", "people/carl")]
        expect(texts == ["0", "one\n", "one\n"] and not (ssh / "keys/bob").exists(), "the revocations stay")
        _wait_findings(cluster)


def a_revocation_is_not_a_rollout(cluster):
    ssh = cluster[1] / "ssh"
    (ssh / "people").mkdir(parents=True)
    save(ssh / "people/carl", "one\ntwo\n")
    save(ssh / "revoked", "")
    save(ssh / "sshd_config", "AuthorizedKeysFile /etc/ssh/people/%u\nRevokedKeys /etc/ssh/revoked\n")
    with _syncing(cluster, cluster.nodes[:1], "--stages ask,all", "ssh") as (machine,):
        save(ssh / "main", "1")
        save(ssh / "revoked", "stolen\n")
        machine.wait_for("ssh/revoked", "stolen\n")
        _rollout(cluster, "plan /ssh --stages ask,all --approval-timeout 1s")
        revision = _wait_state(cluster, "reverted")["revision"]
        save(ssh / "people/carl", "one\n")
        machine.wait_for("ssh/people/carl", "one\n")
        status = _plan(cluster)
        expect((status["state"], status["revision"]) == ("reverted", revision), f"the plan is unchanged: {status}")
        expect((ssh / "revoked").read_text() == "stolen\n" and machine.text("ssh/main") == "0", "only main is back")


def only_a_correction_clears_a_revert(cluster):
    with _syncing(cluster, cluster.nodes[:1], "--stages 1,all") as (machine,):
        save(cluster[1] / "app/main", "bad")
        _wait_state(cluster, "reverted")
        save(cluster[1] / "app/cert", "renewed")
        machine.wait_for("app/cert", "renewed")
        _wait_state(cluster, "reverted")
        _wait_findings(cluster, "rollout_reverted")
        expect("etcfs rollout ack /app" in _rollout(cluster, "--wait /app", status=1), "it says how to dismiss it")
        save(cluster[1] / "app/main", "1")
        _wait_state(cluster, "idle")
        _wait_findings(cluster)


def a_power_failure_does_not_end_a_rollout(cluster):
    check = "! grep bad /etc/app/main || { echo >>$ROOT/runs; until test -e $ROOT/go; do sleep 0.2; done; false; }"
    with _syncing(cluster, cluster.nodes[2:], "--stages 1,all", options=f"--check '{check}'") as (machine,):
        runs = machine.root / "runs"
        save(cluster[1] / "app/main", "bad")
        until(runs.exists, ARRIVAL_SECONDS, "the check runs")
        machine.reboot().node.kill()
        runs.unlink()
        cluster.start()
        machine.serve()
        until(runs.exists, ARRIVAL_SECONDS, "the check runs again")
        expect("stage 1 of 2" in _rollout(cluster, "--wait --timeout 2s /app", status=1), "the stage continues")
        (machine.root / "go").touch()
        _wait_state(cluster, "reverted")


def a_plan_works_for_a_nested_key(cluster):
    with _syncing(cluster, cluster.nodes[:1], "--stages 1,all", "prod/50%/app", "") as (machine,):
        save(cluster[1] / "prod/50%/app/main", "1")
        machine.wait_for("prod/50%/app/main", "1")
        expect(_wait_state(cluster, "idle")["path"] == "/prod/50%/app", "the plan is listed")


def a_restore_of_everything_is_staged(cluster):
    with _syncing(cluster, cluster.nodes[:1], "--stages ask,all") as (machine,):
        backup = machine.root / "backup"
        _rollout(cluster, "plan --remove /app")
        cluster[1].etcfs("backup", f"{backup}.unplanned")
        _rollout(cluster, "plan /app --stages ask,all")
        cluster[1].etcfs("backup", str(backup))
        planned = _plan(cluster)
        save(cluster[1] / "app/main", "1")
        _rollout(cluster, "promote --all /app")
        machine.wait_for("app/main", "1")
        for source in (f"--at={planned['revision']}", f"--at={planned['plan']['good']['revision']}",
                       f"--from={backup}", f"--from={backup}.unplanned"):
            cluster[1].etcfs("restore", "--yes", source, "/")
            _wait_state(cluster, "approval")
            _rollout(cluster, "abort /app")
        revision = _plan(cluster)["revision"]
        cluster[1].etcfs("del", "--recursive", "/etcfs-rollouts")
        cluster[1].etcfs("restore", "--yes", "--at", str(revision), "/")
        expect(_plan(cluster)["state"] == "idle" and machine.text("app/main") == "1", "a deleted plan is restored")


def a_local_problem_does_not_revert_a_good_change(cluster):
    """Only the reload notices the edit. Each call of etcfs rollout repeats the test, and if that failed before the edit
    had its own turn, the machine would revert both changes, install the good one again, and report it as done."""
    runs = "test ! -e $ROOT/stopped"
    options = f"{OPTIONS} --reload '{runs} && ! grep fatal /etc/app/main' --test '{runs}'"
    with _syncing(cluster, cluster.nodes[:2], "--stages 1,ask,all", options=options) as (stopped, edited):
        (stopped.root / "stopped").touch()
        save(cluster[1] / "app/new", "1")
        expect(_wait_state(cluster, "approval")["plan"]["machines"] == ["n2"], "the healthy machine is chosen")
        edited.sh("echo fatal >app/main")
        until(lambda: re.search("n2 .* check_failed", _rollout(cluster, "--timeout 1s /app", status=1)),
              ARRIVAL_SECONDS, "the edit has failed")
        _rollout(cluster, "plan /app --stages 1,ask,all --approval-timeout 1s")
        said = _wait_state(cluster, "reverted")["text"]
        expect("not approved in time" in said, f"the coordinator has not blamed the change: {said}")


def a_refused_edit_does_not_revert_a_good_change(cluster):
    with _syncing(cluster, cluster.nodes[:1], "--stages 1,ask,all", options=f"{OPTIONS} --test true") as (edited,):
        edited.sh("echo bad >app/typo")
        edited.wait_cause("/etc/app/typo", "edit-fails-check")
        save(cluster[1] / "app/main", "1")
        until(lambda: _plan(cluster)["state"] == "reverted" or "postponed" in _rollout(cluster, "/app", status=1),
              ARRIVAL_SECONDS, "the change has reached the machine")
        # The time that the machine spends on its checks counts too, so the timeout must be well above that.
        _rollout(cluster, f"plan /app --stages 1,ask,all --stage-timeout {scaled(8):.0f}s")
        said = _rollout(cluster, "--wait /app", status=1)
        expect("no machine of this stage can pass" in said and "was reverted" not in said, f"it only stops:\n{said}")


def an_observer_can_only_stop_a_rollout(cluster):
    cluster.add_profile("web", "/app")
    observers = [cluster.add_observer("web") for _ in range(2)]
    with _syncing(cluster, observers, "--stages 1,all") as machines:
        cluster.add_profile("late", "/app")
        until(lambda: "profile late: /app /etcfs-rollouts/app" in cluster[1].etcfs("log"), ARRIVAL_SECONDS,
              "the new profile has the plan")
        save(cluster[1] / "app/main", "bad")
        said = _rollout(cluster, "--wait /app", status=1)
        expect(re.search(r"stopped because it failed on web/o1: .*check.*\n  \| /etc/app/main:bad", said), said)
        expect((cluster[1] / "app/main").read_text() == "bad", "the change stays in the cluster")
        _wait_findings(cluster, "rollout_stopped")
        _rollout(cluster, "plan /app --stages 1,all --bake 0 --trust-observers")
        save(cluster[1] / "app/main", "also bad")
        said = _rollout(cluster, "--wait /app", status=1)
        expect(re.search(r"reverted because it failed on web/o1: .*check.*\n  \| /etc/app/main:also bad", said), said)
        save(cluster[1] / "app/main", "1")
        _rollout(cluster, "--wait /app")
        expect(_texts(machines) == ["1", "1"], "a good change reaches both")
        _rollout(cluster, "plan --remove /app")
        expect("etcfs-rollouts" not in cluster[1].etcfs("profile", "list"), "the profiles lose the plan again")
    for name in ("web", "late"):
        cluster[1].etcfs("profile", "remove", name)
    for observer in observers:
        observer.ensure_stopped()


def a_compacted_history_can_prevent_a_revert(cluster):
    with _syncing(cluster, cluster.nodes[:1], "--stages ask,all") as (machine,):
        save(cluster[1] / "other", "")
        cluster[1].etcfs("compact", "--yes")
        save(cluster[1] / "app/main", "1")
        _rollout(cluster, "abort /app")
        expect((cluster[1] / "app/main").read_text() == "0", "the oldest revision still had the good files")
        save(cluster[1] / "app/main", "2")
        _wait_state(cluster, "approval")
        cluster[1].etcfs("compact", "--yes")
        expect("no longer in the history" in _rollout(cluster, "abort /app", status=1), "now it has not")
        _rollout(cluster, "plan /app --stages ask,all --approval-timeout 1s")
        expect("cannot revert" in _wait_state(cluster, "stopped")["text"], "so the rollout stops")
        _rollout(cluster, "promote --all /app")
        machine.wait_for("app/main", "2")


def a_new_leader_continues_and_silence_reverts(cluster):
    with _syncing(cluster, cluster.nodes, "--stages 1,ask,all") as machines:
        save(cluster[1] / "app/main", "1")
        _wait_state(cluster, "approval")
        cluster[1].etcfs("leader", "move")
        _rollout(cluster, "promote /app")
        _rollout(cluster, "--wait /app")
        save(cluster[1] / "app/main", "2")
        _wait_state(cluster, "approval")
        machines[0].kill()
        _rollout(cluster, "plan /app --stages 1,ask,all --stage-timeout 1s")
        _rollout(cluster, "promote /app")
        expect("n1: the machine stopped responding" in _wait_state(cluster, "reverted")["text"], "silence is a failure")
        for machine in machines[1:]:
            machine.wait_for("app/main", "1")


def a_failure_during_the_bake_time_reverts(cluster):
    test = "--test '! grep -q 1 /etc/app/main || test ! -e $ROOT/leaked'"
    with _syncing(cluster, cluster.nodes[:2], "--stages 1,all --bake 1h", options=test) as machines:
        save(cluster[1] / "app/main", "1")
        until(lambda: "n1      sync   /app" in (said := _rollout(cluster, "--timeout 1s /app", None)) and
              " done\n" in said.split("n2")[0], ARRIVAL_SECONDS, "the first stage has passed")
        (machines[0].root / "leaked").touch()
        _rollout(cluster, "plan /app --stages 1,all --bake 1s")
        expect("failed on n1" in _wait_state(cluster, "reverted")["text"], "the repeated test fails")
        _rollout(cluster, "ack /app")
        _rollout(cluster, "--wait /app")
        expect(_texts(machines) == ["0", "0"], "both have the old file")


def a_deleted_path_is_restored(cluster):
    with _syncing(cluster, cluster.nodes[:1], "--stages ask,all") as (machine,):
        machine.sh("install -D -m 640 -g redis app/main app/private/key; chmod 750 app/private")
        _wait_state(cluster, "approval")
        _rollout(cluster, "promote /app")
        _rollout(cluster, "--wait /app")
        shutil.rmtree(cluster[1] / "app")
        _rollout(cluster, "abort /app")
        status = _plan(cluster)
        expect(status["current"]["hash"] == status["plan"]["good"]["hash"], "the files have their old fingerprint")
        _rollout(cluster, "--wait /app")
        expect(machine.sh("stat -c '%a %G' app/private/key") == "640 redis\n", "the machine has kept them")


def a_rollout_that_cannot_proceed_is_overdue(cluster):
    with _syncing(cluster, cluster.nodes[:1], "--stages 1,all --stage-timeout 1s") as (machine,):
        machine.kill()
        save(cluster[1] / "app/main", "1")
        until(lambda: "rollout_overdue" in cluster[2].etcfs("health", status=None), 60, "health warns")
        machine.serve().wait_for("app/main", "1")
        _wait_findings(cluster)


def only_sound_plans_of_root_count(cluster):
    with _syncing(cluster, cluster.nodes[:1], "--stages ask,all") as (machine,):
        for path, words in (("/app/main", "overlaps /app"), ("/sudoers.d", "immediately"), ("/", "invalid path"),
                            ("/etcfs-users", "immediately"), ("/etcfs-rollouts", "immediately"),
                            ("/nothing", "does not exist")):
            said = _rollout(cluster, f"plan {path} --stages 1,all", status=None)
            expect(words in said, said)
        for options in ("--stages 1,10%", "--stages all,all", "--stages 0,all", "--stages ,all", "--stages 101%,all",
                        "--bake 1m", "--stages all --bake soon", "--stages all --stage-timeout 0s"):
            _rollout(cluster, f"plan /app {options}", status=2)
        plan = cluster[1] / "etcfs-rollouts/app"
        text = plan.read_text()
        save(plan, "{")
        _wait_findings(cluster, "rollout_stopped")
        save(cluster[1] / "app/main", "1")
        until(lambda: "plan is invalid" in machine.sync("", status=None), ARRIVAL_SECONDS, "the machine waits")
        save(plan, text)
        _wait_state(cluster, "approval")
        for accident in ("chown 1000 app", "chmod g+w app", "chmod o+w ."):
            sh(accident, cwd=plan.parent)
            until(lambda: "other than root" in machine.sync("", status=None), ARRIVAL_SECONDS, "the machine waits")
            expect("held back" in _rollout(cluster, "plan"), "the list explains why")
            sh("chown 0 app; chmod go-w . app", cwd=plan.parent)
            until(lambda: "other than root" not in machine.sync("", status=None), ARRIVAL_SECONDS, "the plan is valid")
        os.chown(plan.parent, 1000, 1000)
        _wait_findings(cluster, "rollout_stopped")
        expect("other than root" in _rollout(cluster, "plan /app --stages all", status=1), "nor can it get a new plan")
        os.chown(plan.parent, 0, 0)
        for accident in ("rm -r etcfs-rollouts", "mv etcfs-rollouts old", "mv etcfs-rollouts/app old"):
            sh(accident, cwd=cluster[1].mount, status=1)
        sh("touch .app.swp; rm .app.swp; sed -i '' app", cwd=plan.parent)
        _wait_state(cluster, "approval")
        expect(machine.text("app/main") == "0", "no accident has released the change")
        _rollout(cluster, "promote /app")
        machine.wait_for("app/main", "1")
        _wait_state(cluster, "idle")
        machine.sync("add --yes /etc/app --staged=false")
        until(lambda: "do not protect n1: it does not sync" in _rollout(cluster, "plan /app --stages all"),
              ARRIVAL_SECONDS, "the plan names the machine")
        _rollout(cluster, "plan /app --stages ask,all")
        save(cluster[1] / "app/main", "unapproved")
        machine.wait_for("app/main", "unapproved")


def an_undo_of_everything_brings_back_a_deleted_plan_but_rewinds_none(cluster):
    n1 = cluster[1]
    with _syncing(cluster, cluster.nodes[:2], "--stages 1,ask,all") as machines:
        for path in ("/etcfs-rollouts", "/"):
            n1.etcfs("del", "--yes", "--recursive", path)
            n1.etcfs("undo", "--yes", "/")
            _wait_state(cluster, "idle")
        save(n1 / "app/main", "1")
        _wait_state(cluster, "approval")
        expect(sorted(_texts(machines)) == ["0", "1"], "the next change waits for its approval")
        _rollout(cluster, "promote /app")
        _wait_state(cluster, "idle")
        save(n1 / "other", "")
        first = n1.status()["revision"]
        n1.etcfs("del", "--recursive", "/etcfs-rollouts")
        sh("rm other", cwd=n1.mount)
        edit = f"{int(first) + 1}-{n1.status()['revision']}"
        _rollout(cluster, "plan /app --stages all")
        n1.etcfs("undo", "--yes", "--edit", edit, "/")
        expect((n1 / "other").exists() and "ask" not in _rollout(cluster, "plan /app"), "the newer plan stays")


def a_stage_takes_one_of_two_observers_with_the_same_name(cluster):
    cluster.add_profile("alike", "/app")
    observers = [cluster.add_observer("alike", name="localhost") for _ in range(2)]
    with _syncing(cluster, observers, "--stages 1,ask,all") as machines:
        save(cluster[1] / "app/main", "1")
        expect(len(_wait_state(cluster, "approval")["plan"]["machines"]) == 1, "one machine is named")
        _rollout(cluster, "--timeout 1s /app", status=1)
        expect(sorted(_texts(machines)) == ["0", "1"], "only that machine has the change")
        save(cluster[1] / "app/main", "bad")
        said = _rollout(cluster, "--wait /app", status=1)
        expect(re.search(r"failed on alike/localhost@127.0.0.1: .*check.*\n  \| /etc/app/main:bad", said), said)
    cluster[1].etcfs("profile", "remove", "alike")
    for observer in observers:
        observer.ensure_stopped()


if __name__ == "__main__":
    run(_Site(3), *cases_in(sys.modules[__name__]), seconds=600, essential=[a_change_waits_for_approval])
