#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs sync with the lists, the state and the service of the fourth release, and with the keys that its mount has
saved without an owner."""

import contextlib
import json
import os
import sys
import time

import test_upgrade_sync as upgrade
from lib import former
from lib.harness import BUILDDIR, expect, load, save, sh, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS
from lib.users import logged_in
from sync.named import edit, named_machines
from sync.test_hosts import DB, LOCALHOST, _google_hook, _google_lines
from sync.test_owners import SERVICE, VIM
from test_upgrade_sync import _install, _Mixed


def _names_owner(path):
    return "trusted.etcfs.owner" in os.listxattr(path)


def the_history_has_the_owner_that_an_old_mount_has_dropped(site):
    with site.machines(1) as (a,):
        a.sh(f"{SERVICE}; etcfs sync add --yes /etc/app")
        sh("for _ in 1 2 3; do sed -i s/^/x/ main; done; echo more >>main", cwd=site[2] / "app")
        expect(not _names_owner(site[1] / "app/main"), "the old mount has dropped the owner")
        revision = site[1].status()["revision"]
        a.serve().wait_for("app/main", "xxx0\nmore\n")
        expect(a.owner("app/main") == "redis:redis", "the file keeps its owner")
        until(lambda: _names_owner(site[1] / "app/main"), ARRIVAL_SECONDS, "the owner is written back to the key")
        a.sh("rm app/main; touch app/other")
        until(lambda: not (site[1] / "app/main").exists(), ARRIVAL_SECONDS, "the deletion is published")
        site[2].etcfs("restore", "--yes", "--at", revision, "/app/main")
        a.wait_for("app/main", "xxx0\nmore\n")
        expect(a.owner("app/main") == "redis:redis", "a restored version has its owner, too")
        a.wait_same()


def the_next_edit_repairs_an_owner_that_the_old_service_has_got_wrong(site):
    """The old service takes a key without an owner for root's, so the search must not end at what it has listed."""
    with site.machines(2) as (a, b):
        _install(a, site.programs)
        sh("mkdir app; echo 0 >app/main", cwd=site[2] / "")
        for machine in (a, b):
            machine.sync("add --yes /etc/app")
        b.sh("chown redis: app/main; etcfs sync push --yes /etc/app/main")
        sh("sed -i s/0/1/ main", cwd=site[2] / "app")
        a.serve().wait_for("app/main", "1\n")
        a.wait_same()
        expect(a.owner("app/main") == "root:root", "the old service has missed the new owner")
        _install(a, BUILDDIR)
        sh("echo 2 >>main", cwd=site[1] / "app")
        a.serve().wait_for("app/main", "1\n2\n")
        expect(a.owner("app/main") == "redis:redis", "the new service finds the owner in the history")


def a_file_that_vim_has_replaced_on_an_old_mount_is_held(site):
    with site.machines(1) as (a,):
        a.sh(f"{SERVICE}; etcfs sync add --yes /etc/app")
        sh(f"{VIM} -c 's/^/x/' -c wq main", cwd=site[2] / "app")
        a.serve().wait_held("/etc/app/main", "names no owner")
        expect((a.text("app/main"), a.owner("app/main")) == ("0\n", "redis:redis"), "the file has not become root's")


def without_the_history_only_access_files_are_installed(site):
    with site.machines(1) as (a,):
        a.sh(f"{SERVICE}; cp -a app/main app/authorized_keys; etcfs sync add --yes /etc/app")
        sh("sed -i s/0/1/ main authorized_keys; touch other", cwd=site[2] / "app")
        site[2].etcfs("compact", "--yes", site[2].status()["revision"])
        a.serve().wait_for("app/authorized_keys", "1\n")
        a.wait_held("/etc/app/main", "names no owner")
        expect((a.text("app/main"), a.owner("app/main"), a.owner("app/authorized_keys")) ==
               ("0\n", "redis:redis", "redis:redis"), "no file has become root's")


def a_test_that_the_old_service_has_begun_still_reverts_the_change(site):
    test = "! grep fatal /etc/app/a || { touch $ROOT/testing; until test -e $ROOT/go; do sleep 0.05; done; false; }"
    with site.machines(1) as (a,):
        _install(a, site.programs)
        a.sh(f"{upgrade.FILES}; etcfs sync add /etc/app --test '{test}'")
        a.serve()
        save(site[1] / "app/a", "fatal\n")
        until((a.root / "testing").exists, ARRIVAL_SECONDS, "the old service is testing the change")
        _install(a, BUILDDIR)
        (a.root / "go").touch()
        a.serve()
        until(lambda: a.text("app/a") == "1\n", 2 * ARRIVAL_SECONDS, "the new service reverts it")
        a.wait_cause("/etc/app/a", "change-failed-test")


def edit_warns_of_a_service_that_is_too_old_for_a_tag(site):
    with named_machines(site, 2) as (new, old):
        _install(old, site.programs)
        new.sh("mkdir app; echo 'id {{etcfs shortname}}' >app/a; etcfs sync add /etc/app; "
               "etcfs sync template /etc/app/a")
        old.sync("add /etc/app")
        new.serve().settle()
        old.serve().settle().wait_for("app/a", "id lb2\n")
        said = edit(new, "/etc/app/a", "s/shortname/fqdn/")
        expect("warning: etcfs sync on n2 is too old for {{etcfs fqdn}}" in said, said)
        old.wait_held("/etc/app/a", "invalid tag")
        expect(old.text("app/a") == "id lb2\n", "the old machine keeps its file")
        _install(old, BUILDDIR)
        old.serve().wait_for("app/a", "id lb2.example.org\n")
        old.settle()
        said = edit(new, "/etc/app/a", "s/id/name/")
        expect("n2: name lb2.example.org" in said and "too old" not in said, f"the old daemon passes facts on: {said}")


def _publish_googles_lines(site, machine):
    _install(machine, site.programs)
    machine.sh(f"printf '{LOCALHOST}' >hosts; {_google_hook(1)}; etcfs sync add --yes /etc/hosts")
    expect(site[1].etcfs("get", "/hosts") == LOCALHOST + _google_lines(1), "the old release publishes them")


def googles_lines_in_an_old_state_are_neither_an_edit_nor_a_conflict(site):
    for change in ("none", "hook", "local", "cluster"):
        with site.machines(1) as (a,):
            _publish_googles_lines(site, a)
            _install(a, BUILDDIR)
            local = key = LOCALHOST + _google_lines(1)
            if change == "hook":
                a.reboot().sh(_google_hook(2))
                local = LOCALHOST + _google_lines(2)
            elif change == "local":
                a.sh(f"printf '{DB}' >>hosts")
                local, key = local + DB, LOCALHOST + DB
            elif change == "cluster":
                local, key = local + DB, LOCALHOST + _google_lines(3) + DB
                (site[1] / "hosts").write_text(key)
            a.serve().settle("/etc/hosts").wait_same()
            expect((a.text("hosts"), site[1].etcfs("get", "/hosts")) == (local, key), f"after the change '{change}'")


def hosts_with_googles_lines_still_syncs_after_a_downgrade(site):
    with site.machines(1) as (a,):
        _install(a, BUILDDIR)
        a.sh(f"printf '{LOCALHOST}' >hosts; {_google_hook(1)}")
        until(lambda: time.time() - (a / "hosts").stat().st_ctime > 2, ARRIVAL_SECONDS, "the timestamp is trusted")
        a.sh("etcfs sync add --yes /etc/hosts")
        _install(a, site.programs)
        a.serve()
        until(lambda: site[1].etcfs("get", "/hosts") == a.text("hosts"), ARRIVAL_SECONDS,
              "the old service has read the file, and publishes all its lines")
        key = a.text("hosts") + DB
        save(site[1] / "hosts", key)
        a.wait_for("hosts", key)


def an_old_service_that_publishes_googles_lines_gets_no_answer(site):
    with site.machines(2) as (new, old):
        _publish_googles_lines(site, old)
        new.sh(f"printf '{LOCALHOST}' >hosts; {_google_hook(2)}; etcfs sync add --yes /etc/hosts")
        new.serve()
        old.serve()
        new.sh(f"printf '{DB}' >>hosts")
        old.wait_for("hosts", LOCALHOST + DB)
        old.sh(_google_hook(1))
        key = LOCALHOST + DB + _google_lines(1)
        until(lambda: site[1].etcfs("get", "/hosts") == key, ARRIVAL_SECONDS, "the old service publishes its lines")
        for machine in (new, old):
            machine.settle("/etc/hosts").wait_same()
        expect(site[1].etcfs("get", "/hosts") == old.text("hosts") == key, "the new service has left the key alone")
        expect(new.text("hosts") == LOCALHOST + _google_lines(2) + DB, "the new machine has its own lines")


def _old_rollout(site, *words):
    return sh(" ".join(map(str, (site.programs / "etcfs", "--data-dir", site[2].data, "rollout", *words, "2>&1"))))


def _wait_state(site, state):
    """Both releases must agree on it."""
    until(lambda: all(json.loads(said)["plans"][0]["state"] == state for said in (
        site[1].etcfs("rollout", "plan", "--json"), _old_rollout(site, "plan", "--json"))), ARRIVAL_SECONDS, state)


def _lead(site, name):
    if not any((member["name"], member["role"]) == (name, "leader") for member in site[1].status()["members"]):
        site[1].etcfs("leader", "move", name)


@contextlib.contextmanager
def _planned(site, leader):
    _lead(site, leader)
    with site.machines(2) as (new, old):
        _install(old, site.programs)
        new.sh("mkdir app; echo 0 | tee app/a app/authorized_keys.conf; etcfs sync add --yes /etc/app --staged")
        old.sync("add --yes /etc/app --staged")
        new.serve().settle()
        old.serve().settle()
        _old_rollout(site, "plan /app --stages 1,ask,all --bake 0")
        yield new, old


def a_rollout_of_the_old_release_continues(site):
    with _planned(site, "n2") as (new, old):
        said = site[1].etcfs("rollout", "plan", "/app")
        expect("etcfs sync is older than 0.5 on n2;" in said and "etcfsd is older than 0.5 on n2, n3;" in said, said)
        for text, leader in (("1\n", "n1"), ("2\n", "n2")):
            save(site[3] / "app/a", text)
            _wait_state(site, "approval")
            _lead(site, leader)
            expect(new.text("app/a") == text != old.text("app/a"), "only the first stage has the change")
            site[1].etcfs("rollout", "promote", "/app")
            site[1].etcfs("rollout", "--wait", "/app")
            expect(old.text("app/a") == text, f"{leader} has finished the rollout")


def both_releases_keep_the_warning_about_a_revert(site):
    with _planned(site, "n1") as (_, old):
        sh(logged_in(61001, "echo 1 >app/cert"), cwd=site[1] / "")
        site[1].etcfs("rollout", "abort", "/app")
        _wait_state(site, "reverted")
        for leader in ("n2", "n1"):
            _lead(site, leader)
            save(site[3] / "app/a", leader)
            _wait_state(site, "approval")
            expect(("cert, changed by uid 61001" in site[1].etcfs("rollout", "plan")) == (leader == "n1"),
                   "the old coordinator drops the authors, and the new one finds them in the history")
            _old_rollout(site, "promote --all /app")
            old.wait_for("app/a", leader)
            _wait_state(site, "reverted")
        _old_rollout(site, "ack /app")
        _wait_state(site, "idle")


def an_old_node_finds_its_fingerprint_in_a_plan_that_stages_lookalikes(site):
    with _planned(site, "n1") as (_, old):
        file = site[1] / "etcfs-rollouts/app"
        plan = json.loads(load(file))
        expect("stages_lookalikes" not in plan, "they are not staged while an old member could lead")
        file.write_text(json.dumps({**plan, "stages_lookalikes": True}))  # as an old observer would receive it
        until(lambda: "lookalikes\":\"" in load(file).replace(" ", ""), ARRIVAL_SECONDS, "the plan has the second hash")
        site[1].etcfs("rollout", "promote", "--all", "/app")
        save(site[3] / "app/a", "1\n")
        _wait_state(site, "approval")
        expect(old.text("app/a") == "0\n", "the old machine waits")
        site[1].etcfs("rollout", "promote", "/app")
        old.wait_for("app/a", "1\n")


def an_old_git_export_continues_without_the_plans(site):
    with _planned(site, "n1"):
        repository = site.folder / "export.git"
        sh(f"{site.programs / 'etcfs'} --data-dir {site[2].data} log --git {repository}")
        files = f"git -C {repository} ls-tree -r --name-only $(git -C {repository} rev-list --all -1)"
        expect("etcfs-rollouts/app" in sh(files), "the old release exports the plan")
        save(site[1] / "app/b", "1\n")
        expect("1 new commit," in site[1].etcfs("log", "--git", repository), "only the change is a commit")
        expect("app/b" in sh(files) and "etcfs-rollouts" not in sh(files), "no outdated plan is left behind")


if __name__ == "__main__":
    run(lambda: _Mixed(former.FOURTH), upgrade.an_upgrade_alone_changes_nothing,
        upgrade.holds_stay_and_pending_changes_pass, upgrade.both_services_exchange_files_hosts_and_accounts,
        upgrade.an_interrupted_installation_is_completed_without_the_node,
        *cases_in(sys.modules[__name__]), needs=["useradd", "strace", "git", "autoreconf", "vim.tiny"])
