#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Paths in one directory that share their commands are one entry, but each keeps its name."""

import contextlib
import json
import os
import re
import shutil
import sys

from lib.harness import expect, save, sh, until
from lib.observers import ObservedCluster
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Machine, Site

FILES = "mkdir -p app/conf; echo 0 | tee app/conf/a app/conf/b app/main; echo mine >app/own"
CONF, MAIN = "/etc/app/conf", "/etc/app/main"
# Neither half of a change passes alone.
CHECK = f"--check 'cmp {CONF}/a {MAIN}'"
RELOAD = f"--reload 'cat {CONF}/a {MAIN} | xargs >>$ROOT/reloads'"


class _Site(Site, ObservedCluster):
    def machines(self, count):
        """The nodes still expect the machines of the previous case."""
        for node in self.nodes:
            until(lambda node=node: "nothing" in node.etcfs("rollout", "--forget", "/", status=None), ARRIVAL_SECONDS,
                  "the node has forgotten its machine")
        return super().machines(count)


@contextlib.contextmanager
def _joined(site, count, options=CHECK):
    with site.syncing(count, FILES, options, path=f"{CONF} {MAIN}") as machines:
        yield machines


def _change(site, text):
    sh(f"{site.folder}/m1/bin/etcfs together . sh -c 'echo {text} >main; echo {text} >conf/a'", cwd=site[1] / "app")


def _entries(machine):
    return sorted(path.name for path in (machine / "etcfs-sync").glob("etc:*"))


def _write_separately(machine, options):
    """The list of a release that did not join paths."""
    machine.sh("mkdir -p etcfs-sync")
    for name in "conf", "main":
        save(machine / f"etcfs-sync/etc:app:{name}", f"path = /etc/app/{name}\n{options}\n")
        machine.sync(f"add --yes /etc/app/{name}")
    expect(_entries(machine) == ["etc:app:conf", "etc:app:main"], "existing entries stay as they are")


def halves_that_need_each_other_arrive_together(site):
    with _joined(site, 2, f"{CHECK} {RELOAD}") as (a, b):
        before = site[1].status()["revision"]
        with a.stopped():
            a.sh("echo 1 | tee app/main app/conf/a")
        b.wait_for("app/main", "1\n")
        until(lambda: (b.root / "reloads").read_text().endswith("0 0\n1 1\n"), ARRIVAL_SECONDS, "one reload has both")
        changes = [json.loads(site[1].etcfs("get", "--json", key))["record"]["mod_revision"]
                   for key in ("/app/main", "/app/conf/a")]
        expect(changes[0] == changes[1] > before, f"they are one revision: {changes}")
        save(site[1] / "app/main", "2\n")
        b.wait_cause(MAIN, "change-fails-check")
        expect({name: path["state"] for name, path in b.paths().items()} == {CONF: "same", MAIN: "held"}, "by name")
        save(site[1] / "app/conf/a", "3\n")
        said = a.sh("etcfs rollout --wait /app", status=1)
        expect(said.count(" differ: ") == 2 and said.count(f"{CONF}, {MAIN}: ") == 2, f"once a machine: {said}")
        save(site[1] / "app/conf/a", "2\n")
        rows = json.loads(site[1].etcfs("rollout", "--wait", "--json", "/app"))["rows"]
        expect([row["key"] for row in rows] == ["/app/conf", "/app/main"] * 2, f"each path has a row: {rows}")


def the_common_directory_is_not_synced(site):
    with _joined(site, 2) as (a, b):
        a.sh("chmod 751 app; echo more >app/new")
        sh("echo foreign >app/foreign; chmod 711 app", cwd=site[1].mount)
        _change(site, 1)
        for machine in a, b:
            machine.wait_for("app/main", "1\n")
            machine.wait_same()
        expect([sorted(os.listdir(place / "app")) for place in (a, b, site[1])] ==
               [["conf", "main", "new", "own"], ["conf", "main"], ["conf", "foreign", "main"]], "its other files stay")
        expect([(place / "app").stat().st_mode & 0o777 for place in (a, b, site[1])] == [0o751, 0o755, 0o711], "modes")
        rows = json.loads(site[1].etcfs("rollout", "--json", "/app/foreign", status=None))["rows"]
        expect([row["by"] for row in rows] == ["store"] * 2, f"no machine claims to have installed such a file: {rows}")
        expect("not synced" in a.sync("pull /etc/app/own", status=None), "and no command takes it")
        expect("not synced" in a.sync("remove /etc/app", status=3), "nor the directory")
        expect("overlaps" in a.sync("add /etc/app", status=1), "the whole directory is another path")


def a_later_sibling_joins_and_leaves_again(site):
    with site.syncing(1, FILES, f"{RELOAD} --except '/b'", path=CONF) as (a,):
        expect("to join" in a.sync(f"add --dry-run {MAIN} {RELOAD}") and _entries(a) == ["etc:app:conf"], "a dry run")
        expect(f"joined     {CONF} and {MAIN}" in a.sync(f"add {MAIN} {RELOAD} {CHECK}"), "it says so")
        expect("joined" not in a.sync("add /etc/app/own"), "a sibling without these commands stays by itself")
        lines = a.sync("list").splitlines()
        expect(lines[0] == f"{CONF} --except /b {CHECK} {RELOAD}  # joined with main", lines)
        expect(lines[1] == f"{MAIN} {CHECK} {RELOAD}  # joined with conf", lines)
        expect(not json.loads(a.sync(f"add --json {MAIN} {RELOAD} {CHECK}"))["changed"], "repeating changes nothing")
        expect("key cannot change" in a.sync(f"add {MAIN} --as /elsewhere", status=1), "a part keeps its key")
        expect(a.sync(f"pause {MAIN}").count("paused") == 2, "both are paused")
        a.sync(f"resume {CONF}")
        _change(site, 1)
        a.wait_for("app/main", "1\n")
        expect(not (site[1] / "app/conf/b").exists(), "the exception still applies")
        a.sync(f"remove {MAIN}")
        a.sync(f"add {CONF} --check ''")
        _change(site, 2)
        a.wait_for("app/conf/a", "2\n")
        expect(a.text("app/main") == "1\n" and list(a.paths()) == [CONF, "/etc/app/own"], "only that path has left")
        a.sync(f"remove {CONF}")
        expect(_entries(a) == ["etc:app:own"], "the entry goes with its last path")


def paths_with_other_options_stay_apart(site):
    with site.machines(1) as (a,):
        a.sh(FILES)
        a.sync(f"add {CONF} {MAIN} --reload /bin/true --staged=false")
        said = a.sync("add /etc/app/own --reload /bin/true")
        expect("is not joined" in said and "--staged" in said and len(_entries(a)) == 2, said)


def an_invalid_part_syncs_nothing(site):
    with site.machines(1) as (a,):
        a.sh(f"{FILES}; mkdir etcfs-sync")
        for lines in "part = ../shadow", "part = ..", "part =", "part = main\npart = main", "except = a\npart = conf":
            save(a / "etcfs-sync/etc:app", f"path = /etc/app\n{lines}\n")
            expect(list(a.causes().values()) == ["invalid-settings"], lines)
        (a / "etcfs-sync/etc:app").unlink()
        said = a.sh("printf 'path = /etc/app\\npart = main\\n' | etcfs sync import -", status=1)
        expect("list each path by itself" in said, said)


def a_new_machine_gets_both_halves(site):
    with site.machines(3) as (a, b, c):
        a.sh(f"{FILES}; echo 1 | tee app/main app/conf/a")
        a.sync(f"add {CONF} {MAIN} {CHECK}")
        save(site.folder / "list", a.sync("export"))
        for machine, words in (b, f"add --yes {CONF} {MAIN} {CHECK}"), (c, f"import --yes {site.folder}/list"):
            machine.sh(FILES)
            expect("joined" in machine.sync(words), f"{words} joins them")
            machine.serve().wait_for("app/main", "1\n")
            expect(machine.text("app/own") == "mine\n" and machine.sync("export") == a.sync("export"), "the same list")
            said = machine.sync(f"import --json {site.folder}/list 2>/dev/null")
            expect(not json.loads(said)["changed"], "nothing is new")
        expect([path["path"] for path in json.loads(c.sync("wait --json"))["paths"]] == [CONF, MAIN], "by name")
        until(lambda: a.sync("export --from n1", status=None) == a.sync("export"), ARRIVAL_SECONDS, "it is stored")


def an_import_brings_back_lost_paths_as_joined_ones(site):
    with site.machines(1) as (a,):
        a.sh(FILES)
        _write_separately(a, "reload = /bin/true")
        a.sh("etcfs sync export >$ROOT/list; rm etcfs-sync/etc:*; etcfs sync import $ROOT/list")
        expect(a.sync("export") == (a.root / "list").read_text(), "the separate entries do not count as lost")


def an_import_deletes_no_path_that_the_cluster_lacks(site):
    with site.machines(2) as (a, b):
        for machine in a, b:
            machine.sh(FILES)
        a.sync(f"add {CONF}")
        b.sh(f"printf 'path = %s\\nreload = /bin/true\\n' {CONF} {MAIN} | etcfs sync import -")
        b.serve()
        until(lambda: b.paths()[MAIN]["cause"] == "not-in-cluster", ARRIVAL_SECONDS, "the entry is held")
        b.sync(f"push {MAIN}")
        b.wait_same()
        expect(b.text("app/main") == site[1].etcfs("get", "/app/main") == "0\n", "a push publishes it")
    with site.machines(1) as (a,):
        a.sh(f"{FILES}; chmod 751 app")
        a.sh(f"printf 'path = %s\\nreload = /bin/true\\n' {CONF} {MAIN} | etcfs sync import -")
        a.sync(f"push {CONF} {MAIN}")
        expect((site[1] / "app").stat().st_mode & 0o777 == 0o755, "the first push also creates the common directory")


def an_import_joins_a_path_with_a_synced_one(site):
    with site.machines(3) as (a, b, c):
        a.sh(f"{FILES}; etcfs sync add {CONF} {MAIN} --reload /bin/true")
        words = f"printf 'path = {MAIN}\\nreload = /bin/true\\n' | %s etcfs sync import -"
        for machine in b, c:
            machine.sh(f"mkdir app; etcfs sync add {CONF} --reload /bin/true")
        expect("joined" in b.sh(words % "") and b.text("app/main") == a.text("app/main"), "the path is joined")
        expect(b.sh("ls etcfs-sync") == a.sh("ls etcfs-sync"), "it has one entry, as after etcfs sync add")
        said = c.sh(words % "ETCFS_DATA_DIR=/nowhere")
        expect(f"run: etcfs sync add {MAIN} {CONF}" in said, f"without the cluster, the command is named: {said}")


def entries_that_hold_each_other_say_how_to_join(site):
    with site.machines(1) as (a,):
        a.sh(FILES)
        _write_separately(a, f"check = cmp {CONF}/a {MAIN}")
        a.serve().settle("/app")
        _change(site, 1)
        a.wait_held(MAIN, "join them")
        a.kill()
        a.sh("echo edit >app/conf/b")
        command = re.search("etcfs sync add .*", a.holds()[MAIN])[0]
        a.sh(command)
        expect(_entries(a) == ["etc:app"] and a.text("app/main") == a.text("app/conf/a") == "1\n", "the hold ends")
        expect(site[1].etcfs("get", "/app/conf/b") == "edit\n", "an unpublished edit is still known as one")
        save(a / "etcfs-sync/etc:app:main", f"path = {MAIN}\n")
        expect(a.sync("list").count("joined with") == len(a.paths()) == 2, "an interrupted join counts as complete")
        a.sync(f"remove {MAIN}")
        expect(_entries(a) == ["etc:app"], "and leaves no entry that could come back")


def each_path_is_guarded_against_a_loss_by_itself(site):
    with site.machines(3) as (a, b, c):
        a.sh(FILES)
        for machine in a, b:
            machine.sync(f"add --yes {CONF} {MAIN} --reload /bin/true")
        _write_separately(c, "reload = /bin/true")
        for machine in a, b, c:
            machine.serve().wait_for("app/conf/b", "0\n")
        a.sh("rm app/conf/b")
        b.wait_for("app/conf/b", None)  # a round about that file alone does not take it for the last one
        a.sh("echo 0 >app/conf/b")
        for machine in b, c:
            machine.wait_for("app/conf/b", "0\n")
        with a.stopped():
            a.sh("rm app/conf/*; echo 1 >app/main")
        a.wait_cause(f"{CONF}/a", "removed-here")
        b.wait_for("app/main", "1\n")
        a.sync(f"push --yes {CONF}")
        for machine in b, c:
            machine.wait_for("app/conf/a", None)


def a_failed_test_reverts_both_paths(site):
    with site.machines(1) as (a,):
        a.sh(FILES)
        a.sync(f"add {CONF} {MAIN} {CHECK} {RELOAD} --test '! grep bad {MAIN}' --test-timeout 1s")
        a.serve().settle("/app")
        _change(site, "bad")
        a.wait_cause(f"{CONF}/a", "change-failed-test")
        until(lambda: (a.root / "reloads").read_text().endswith("bad bad\n0 0\n"), ARRIVAL_SECONDS, "both are back")


def a_plan_is_for_the_whole_entry_also_on_an_observer(site):
    with _joined(site, 1) as (a,), contextlib.ExitStack() as stack:
        a.settle("/app")
        said = site[1].etcfs("rollout", "plan", "/app/main", "--stages", "all", status=1)
        expect("create the plan for /app instead" in said, said)
        site.add_profile("parts", "/app/conf", "/app/main")
        observer = site.add_observer("parts")
        b = Machine(site.folder / "observer", observer, 2)
        stack.callback(shutil.rmtree, b.root)
        stack.callback(observer.ensure_stopped)
        stack.callback(b.kill)
        b.sync(f"add {CONF} {MAIN} {CHECK}")
        b.serve()
        plan = "rollout", "plan", "/app", "--stages", "1,ask,all", "--bake", "0"
        until(lambda: "\n2 machines" in site[1].etcfs(*plan), ARRIVAL_SECONDS, "both machines are staged")
        _change(site, 1)
        until(lambda: "approval" in site[1].etcfs("rollout", "plan"), ARRIVAL_SECONDS, "the first stage has passed")
        until(lambda: "awaits-stage" in {*a.causes().values(), *b.causes().values()}, ARRIVAL_SECONDS, "one waits")
        expect(sorted(machine.text("app/main") for machine in (a, b)) == ["0\n", "1\n"], "one machine has the change")
        site[1].etcfs("rollout", "promote", "/app")
        for machine in a, b:
            machine.wait_for("app/conf/a", "1\n")
        site[1].etcfs("rollout", "--wait", "/app")
        site[1].etcfs("rollout", "plan", "--remove", "/app")
        site[1].etcfs("profile", "remove", "parts")


def an_older_plan_for_one_path_still_protects_a_machine_that_has_joined_it(site):
    with site.machines(2) as (a, b):
        a.sh(FILES)
        _write_separately(a, "reload = /bin/true")
        a.serve().settle("/app")
        site[1].etcfs("rollout", "plan", "/app/main", "--stages", "1,ask,all", "--bake", "0")
        expect("rollout plan of its own" in a.sync(f"add {CONF} {MAIN}") and len(_entries(a)) == 2, "it stays apart")
        save(site.folder / "list", a.sync("export"))
        b.sync(f"import {site.folder}/list")
        b.sync("pull --all")
        save(site[1] / "app/main", "1\n")
        a.wait_for("app/main", "1\n")
        b.sync(f"add {MAIN}")
        expect(b.causes()[MAIN] == "awaits-stage" and b.text("app/main") == "0\n", "the joined machine waits")
        site[1].etcfs("rollout", "promote", "--all", "/app/main")
        b.serve().wait_for("app/main", "1\n")


if __name__ == "__main__":
    run(_Site(2), *cases_in(sys.modules[__name__]),
        essential=[halves_that_need_each_other_arrive_together, a_later_sibling_joins_and_leaves_again])
