#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""What the cluster does and says around a staged rollout: whose files a revert has undone, which files it spares, and
what the health, the plan's file, a restore and an export show."""

import json
import re
import sys

from lib.harness import BUILDDIR, expect, fetch, load, save, sh, until
from lib.metrics import Metrics
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS
from lib.users import logged_in
from mount.commands.terminal import typed
from sync.test_stages import _plan, _rollout, _Site, _syncing, _texts, _wait_findings, _wait_state

ANNA, BERT = 61001, 61002
ASK = "--stages ask,all"


def _as(cluster, uid, words):
    return sh(logged_in(uid, f"{BUILDDIR / 'etcfs'} --data-dir {cluster[1].data} {words} 2>&1"))


def _save(cluster, uid, name, text):
    path = cluster[1] / "app" / name
    sh(logged_in(uid, f"mkdir -p {path.parent}; cd {path.parent}; printf {text} >.new.swp; mv .new.swp {path}"))


def _named(said, label="reverted"):
    return {(key, int(uid)) for key, uid in re.findall(rf"  {label}: (\S+), changed by uid (\d+) on n1 in rev", said)}


def _warned(cluster):
    return _named(_rollout(cluster, "plan"))


def a_rollout_that_waits_for_approval_is_shown(cluster):
    with _syncing(cluster, [], ASK):
        save(cluster[1] / "app/main", "1")
        until(lambda: "1 rollout in progress, 1 waiting for approval" in cluster[2].etcfs("health", status=None),
              ARRIVAL_SECONDS, "the health shows it")
        expect("1 waiting for approval" in fetch(cluster[2].options["listen_metrics_urls"]), "so does the status page")
        expect(Metrics(cluster[2]).value("etcfs_rollouts_awaiting_approval") == 1, "the metric counts it")
        _wait_findings(cluster)
        _rollout(cluster, "promote --all /app")
        until(lambda: Metrics(cluster[2]).value("etcfs_rollouts_awaiting_approval") == 0, ARRIVAL_SECONDS, "it is over")


def a_warning_stays_until_each_author_has_saved_again(cluster):
    with _syncing(cluster, cluster.nodes[:1], "--stages 1,ask,all") as (machine,):
        _save(cluster, BERT, "cert", "renewed")
        _save(cluster, ANNA, "main", "bad")
        said = _rollout(cluster, "--wait /app", status=1)
        expect(_named(said) == {("/app/cert", BERT), ("/app/main", ANNA)}, said)
        _save(cluster, ANNA, "main", "fixed")
        _save(cluster, ANNA, "cert", "other")
        _wait_state(cluster, "approval")
        until(lambda: "waiting for approval" in cluster[2].etcfs("health", status=None), ARRIVAL_SECONDS, "n2 knows it")
        _wait_findings(cluster, "rollout_reverted")
        _rollout(cluster, "promote --all /app")
        machine.wait_for("app/main", "fixed")
        expect(_plan(cluster)["state"] == "reverted" and _warned(cluster) == {("/app/cert", BERT)}, "one edit is left")
        _save(cluster, BERT, "cert", "renewed")
        _rollout(cluster, "promote --all /app")
        _rollout(cluster, "--wait /app")
        _wait_findings(cluster)


def an_abort_does_not_write_through_a_hard_link(cluster):
    with _syncing(cluster, [], ASK):
        good = load(cluster[1] / "app/main")
        sh("echo unrelated >outside && ln -f outside app/main", cwd=cluster[1].mount)
        _wait_state(cluster, "approval")
        _rollout(cluster, "abort --yes /app")
        texts = [load(cluster[2] / name) for name in ("app/main", "outside")]
        expect(texts == [good, "unrelated\n"], f"only the file of the rollout is reverted: {texts}")
        said = cluster[1].etcfs("undo", "--yes", "/app", status=1)
        expect("the revert of a rollout" in said and load(cluster[1] / "app/main") == good, said)


def an_abort_acknowledges_only_the_askers_changes(cluster):
    with _syncing(cluster, [], ASK):
        _save(cluster, BERT, "main", "1")
        _save(cluster, ANNA, "main", "2")
        _save(cluster, BERT, "new/file", "1")
        said = _as(cluster, ANNA, "rollout abort --yes /app")
        berts = {("/app/main", BERT), ("/app/new/file", BERT)}
        expect(_named(said) == berts | {("/app/main", ANNA)} and _warned(cluster) == berts, said)
        _save(cluster, ANNA, "main", "3")
        said = _as(cluster, ANNA, "rollout abort /app")
        expect(_named(said) == {("/app/main", ANNA)}, f"the earlier edits are not reverted twice: {said}")
        expect(_warned(cluster) == berts, "the second revert does not hide the first")
        _wait_findings(cluster, "rollout_reverted")
        _rollout(cluster, "ack /app")
        _save(cluster, ANNA, "main", "4")
        _as(cluster, ANNA, "rollout abort /app")
        expect(_plan(cluster)["state"] == "idle", "nobody needs a warning about their own abort")
        _wait_findings(cluster)


def a_stopped_rollout_does_not_hide_an_earlier_revert(cluster):
    with _syncing(cluster, [], ASK):
        _save(cluster, BERT, "cert", "renewed")
        _rollout(cluster, "abort /app")
        save(cluster[1] / "app/main", "1")
        cluster[1].etcfs("compact", "--yes")
        _rollout(cluster, f"plan /app {ASK} --approval-timeout 1s")
        _wait_state(cluster, "stopped")
        _rollout(cluster, "promote --all /app")
        said = _rollout(cluster, "--wait /app", status=1)
        expect(_named(said) == {("/app/cert", BERT)} and "etcfs rollout ack /app" in said, said)


def an_abort_asks_before_it_undoes_several_peoples_changes(cluster):
    with _syncing(cluster, [], ASK):
        _save(cluster, ANNA, "main", "1")
        typed(cluster[1], "rollout", "abort", "/app")
        for options, answer in (((), "y"), (("--yes",), "")):
            _save(cluster, ANNA, "main", "1")
            _save(cluster, BERT, "cert", "renewed")
            said = typed(cluster[1], "rollout", "abort", "/app", answer="n", status=1)
            expect(_named(said, "pending") == {("/app/main", ANNA), ("/app/cert", BERT)}, said)
            expect("--yes" in _rollout(cluster, "abort /app", status=1), "a script must confirm")
            expect(load(cluster[1] / "app/main") == "1", "nothing was reverted")
            typed(cluster[1], "rollout", "abort", *options, "/app", answer=answer)
            expect(load(cluster[1] / "app/main") == "0", "now it is")


def a_revert_of_very_many_files_still_fits_in_the_plan(cluster):
    with _syncing(cluster, [], ASK):
        sh(f"rm -rf many; mkdir many; cd many; seq -f {'x' * 240}%g 300 | xargs touch", cwd=cluster.folder)
        _as(cluster, ANNA, f"apply {cluster.folder / 'many'} --to /app/many")
        _save(cluster, ANNA, "main", "1")
        said = _rollout(cluster, "abort --yes /app")
        expect("further changes" in said and len(said.splitlines()) < 30, said)
        expect(_plan(cluster)["plan"]["reverted"]["unlisted"] > 0, "the plan counts the rest")


def an_observers_pattern_is_named_overridden_and_dropped(cluster):
    def declared():
        return [layout["machines"] for layout in _plan(cluster)["plan"]["layouts"]]
    cluster.add_profile("web", "/app")
    observers = [cluster.add_observer("web") for _ in range(2)]
    with _syncing(cluster, observers, "--stages 1,ask,all") as (_, declaring):
        declaring.sh("mkdir -p ssh; echo AuthorizedKeysFile /etc/app/m%u >ssh/sshd_config")
        save(cluster[1] / "app/main", "1")
        until(declared, ARRIVAL_SECONDS, "the plan has the pattern")
        said = _rollout(cluster, "abort /app", status=1)
        expect(f"/app/main is left as it is, because web/{observers[1].name} declares '/etc/app/m**'" in said, said)
        save(cluster[1] / "app/other", "1")
        said = _rollout(cluster, "abort /app")
        expect("reverted: /app/other" in said and "reverted: /app/main" not in said, said)
        cluster[1].etcfs(*re.search("run 'etcfs (restore .*?)'", said)[1].split(), "--yes", "/app/main")
        _wait_state(cluster, "idle")

        observers[1].ensure_stopped()
        save(cluster[1] / "app/main", "bad")
        _wait_state(cluster, "stopped")
        expect(declared(), "the pattern of an observer that is off still counts")
        observers[1].ensure_running()
        declaring.sync("remove /etc/app")
        until(lambda: not declared(), ARRIVAL_SECONDS, "the pattern is dropped")
        _rollout(cluster, "abort /app")
        expect(load(cluster[1] / "app/main") == "0", "the file is reverted")
    cluster[1].etcfs("profile", "remove", "web")
    for observer in observers:
        observer.ensure_stopped()


def a_file_that_only_looks_like_a_key_file_is_staged(cluster):
    keys = ("authorized_keys", "authorized_keys2", "authorized_keys.d/anna.conf", ".ssh/authorized_keys.old")
    for name in keys:
        (cluster[1] / "app" / name).parent.mkdir(parents=True, exist_ok=True)
    with _syncing(cluster, cluster.nodes[:2], "--stages 1,ask,all") as machines:
        save(cluster[1] / "app/authorized_keys.conf", "1")
        _wait_state(cluster, "approval")
        for name in keys:
            save(cluster[1] / "app" / name, "key")
            machines[1].wait_for(f"app/{name}", "key")
        expect(_texts(machines, "app/authorized_keys.conf") == ["1", None], "only the first stage has it")
        stored = json.loads(load(cluster[1] / "etcfs-rollouts/app"))
        expect(stored["good"]["hash"] == stored["trying"]["hash"], f"the hash of release 0.4.0 is the same: {stored}")
        _rollout(cluster, "abort /app")
        machines[0].wait_for("app/authorized_keys.conf", None)
        expect(all((cluster[1] / "app" / name).exists() for name in keys), "the key files are not reverted")
        save(cluster[1] / "app/authorized_keys.conf", "2")
        _rollout(cluster, "promote --all /app")
        machines[1].wait_for("app/authorized_keys.conf", "2")


def a_service_account_cannot_skip_the_stages_with_a_key_file(cluster):
    """The machine where it is created syncs only a part of the plan's path."""
    with _syncing(cluster, cluster.nodes[:1], "--stages 1,all") as (a,):
        a.sh("mkdir app/sites; chmod 775 app/sites; etcfs rollout --wait /app; etcfs sync remove /etc/app; "
             "etcfs sync add /etc/app/sites")
        a.sh("cd app/sites; echo bad >authorized_keys; mkdir authorized_keys.d; echo bad >authorized_keys.d/site")
        held = {f"/etc/app/sites/{name}": "would-skip-stages" for name in ("authorized_keys", "authorized_keys.d/")}
        until(lambda: held.items() <= a.causes().items(), ARRIVAL_SECONDS, "both are held")
        a.sh("cd app/sites; mkdir -m 775 .ssh; mkdir -m 755 root; "
             "echo key | tee .ssh/authorized_keys root/authorized_keys")
        for name in ".ssh", "root":
            until((cluster[1] / f"app/sites/{name}/authorized_keys").exists, ARRIVAL_SECONDS, f"{name} is not affected")
        expect(not list((cluster[1] / "app/sites").glob("authorized*")), "the held files are not published")
        a.sync("push /etc/app/sites/authorized_keys", status=None)
        expect(load(cluster[1] / "app/sites/authorized_keys") == "bad\n", "root can publish it")
        a.sh(": >app/sites/authorized_keys")
        until(lambda: load(cluster[1] / "app/sites/authorized_keys") == "", ARRIVAL_SECONDS, "a revocation passes")


def the_plan_does_not_contain_a_machines_command(cluster):
    command = "! grep -q 'bad' /etc/app/main # secret"
    for option in ("check", "test"):
        with _syncing(cluster, cluster.nodes[:1], "--stages 1,all", options=f'--{option} "{command}"'):
            save(cluster[1] / "app/main", "bad")
            _wait_state(cluster, "reverted")
            stored = load(cluster[1] / "etcfs-rollouts/app") + cluster[1].etcfs("log", "--json", "--limit", "9")
            expect(f"the {option} exited with status 1" in stored and "secret" not in stored, stored)
            said = cluster[2].etcfs("rollout", "--wait", "/app", status=1)
            expect(re.search(f"failed on n1: .*the {option} '{command}' exited with status 1", said), said)


def a_restore_says_that_it_is_staged(cluster):
    with _syncing(cluster, [], ASK):
        good = _plan(cluster)["plan"]["good"]["revision"]
        save(cluster[1] / "app/main", "1")
        expect("stages" not in cluster[1].etcfs("restore", "-y", "--at", good, "/app"), "the good files need no stages")
        save(cluster[1] / "app/main", "1")
        _rollout(cluster, "promote --all /app")
        restore = f"{BUILDDIR / 'etcfs'} --data-dir {cluster[1].data} restore --yes --at {good} /app"
        said = sh(f"{restore} 2>&1 >/dev/null")
        expect("now go through its stages" in said, said)
        _rollout(cluster, re.search("run: etcfs rollout (.*)", said)[1])
        expect(_plan(cluster)["state"] == "idle", "the command skips them")
        said = cluster[1].etcfs("undo", "--yes", "/")
        expect("+++ /app/main" in said and "go through its stages" in said, f"undo leaves the plan alone: {said}")


def a_file_that_keeps_restarting_the_rollout_is_named(cluster):
    def rewrite():
        until(lambda: "to begin" not in _plan(cluster)["text"], ARRIVAL_SECONDS, "the rollout has restarted")
        save(cluster[1] / "app/feed", str(cluster[1].status()["revision"]))
        return "/app/feed changes faster than the stages can finish" in cluster[2].etcfs("health", status=None)
    with _syncing(cluster, [], "--stages ask,all --approval-timeout 5s --stage-timeout 1s"):
        save(cluster[1] / "app/edit", "1")
        until(rewrite, 60, "the warning names the file")
        expect("most recently because /app/feed changed" in _rollout(cluster, "plan"), "so does the plan")
        _rollout(cluster, "promote --all /app")
        expect(_plan(cluster)["plan"]["restarts"] == 0, "the next rollout counts anew")


def a_git_export_leaves_out_the_plans(cluster):
    def export(name, *path):
        cluster[1].etcfs("log", "--git", cluster.folder / name, *path)
        return sh("git log --all --name-only", cwd=cluster.folder / name)
    with _syncing(cluster, [], ASK):
        for text in "12":
            save(cluster[1] / "app/main", text)
            _wait_state(cluster, "approval")
            _rollout(cluster, "abort /app")
            log = export("all.git")
            expect("etcfs-rollouts" not in log and "an administrator aborted" in log, log)
        expect("etcfs-rollouts/app" in export("plans.git", "--with-secrets", "/etcfs-rollouts"),
               "they can still be asked for")


if __name__ == "__main__":
    run(_Site(3), *cases_in(sys.modules[__name__]), needs=["git"])
