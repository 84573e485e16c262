#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A path means the same on every member, however it is spelled, and etcfs edit works on the cluster's version."""

import os
import re
import sys

from lib.harness import expect, load, save, sh, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site

APP = "mkdir -p app/available app/enabled; echo one >app/main; echo one >app/available/site"
CHECK = "--check '! grep -r typo /etc/app'"


def _edit(machine, words, script, status=0):
    """The script gets the copy as $1."""
    save(machine.root / "editor", script)
    return machine.sh(f"TMPDIR=$ROOT EDITOR=\"sh -e $ROOT/editor\" etcfs edit {words}", status=status)


def _serve(machine, option):
    """It is the service that stores a member's list in the cluster."""
    if not machine.server:
        machine.serve()
    until(lambda: option in machine.sync(f"export --from {machine.node.name}", status=None), ARRIVAL_SECONDS,
          f"the stored list has {option}")


def a_member_that_does_not_sync_a_path_finds_its_key(site):
    with site.machines(2) as (a, b):
        a.sh(f"{APP}; etcfs sync add /etc/app --as /staging/app")
        _serve(a, "/staging/app")
        b.sh("mkdir checkout; echo two >checkout/main; etcfs apply --yes --to /etc/app checkout")
        b.sh("etcfs put /etc/app//available/site three")
        expect(b.sh("etcfs get /etc/app/main") + load(site[1] / "staging/app/available/site") == "two\nthree", "keys")
        b.sh("etcfs del /etc/app/main")
        expect(not (site[2] / "staging/app/main").exists() and not (site[2] / "etc").exists(), "nothing is in /etc")


def the_directory_of_synced_paths_can_be_read_but_not_changed(site):
    with site.machines(2) as (a, b):
        a.sh(f"{APP}; etcfs sync add /etc/app/available /etc/app/enabled {CHECK}")
        _serve(a, "/etc/app/enabled")
        for machine in a, b:
            expect("/app/available/site" in machine.sh("etcfs log /etc/app/"), "the history is that of the key")
            machine.sh("etcfs rollout --wait /etc/app")
        said = b.sh("mkdir checkout; etcfs apply --to /etc/app checkout", status=2)
        expect("probably /app." in said, said)


def a_path_that_members_sync_differently_is_refused(site):
    with site.machines(3) as (a, b, c):
        for machine, key in (a, "/blue"), (b, "/green"):
            machine.sh(f"{APP}; etcfs sync add /etc/app --as {key}")
            _serve(machine, key)
        said = c.sh("etcfs put /etc/app/main two", status=2)
        expect("/blue/main on n1" in said and "/green/main on n2" in said, said)
        b.sh("etcfs put /etc/app/main two")
        expect(load(site[2] / "green/main") == "two", "a machine's own list comes first")
        b.sync("remove /etc/app")
        _serve(b, "the list is empty")
        expect(c.sh("etcfs get /etc/app/main") == "one\n", "a removed path no longer counts")


def a_key_in_etc_is_not_created_by_accident(site):
    with site.machines(1) as (a,):
        a.sh("mkdir checkout; echo one >checkout/main")
        for words, key in (("put /etc/other/main two", "/other/main"), ("put //etc/./other two", "/other"),
                           ("apply --yes --to /etc/other checkout", "/other"), ("apply --yes --to /etc checkout", "/"),
                           ("import checkout --to /etc/other", "/other"), ("edit /etc/other", "/other")):
            said = a.sh(f"EDITOR='cp /etc/hosts' etcfs {words}", status=2)
            expect(f"probably {key}." in said and not (site[1] / "etc").exists(), f"{words}: {said}")
        (site[1] / "etc").mkdir()
        a.sh("etcfs put /etc/other two")
        expect(load(site[1] / "etc/other") == "two", "a cluster can still have such keys")


def paths_are_cleaned_but_raw_keys_are_not(site):
    with site.machines(1) as (a,):
        a.sh(f"{APP}; etcfs sync add /etc/app")
        words = ("/etc/app/enabled/../main", "/etc//app/./main", "//app//main", "/app/none/../main",
                 "/etc/none/../app/main", f"{site[1].mount}/app/enabled/../main")
        for word in words:
            _edit(a, word, "echo more >>$1")
        for word in "/etc/app//", "/app/enabled/..", "/app/.":
            _edit(a, word, "echo more >>$1/main")
        expect(load(site[1] / "app/main").count("more") == len(words) + 3, "each spelling means the same file")
        _edit(a, f"{site[1].mount}/app/none/../main", "echo more >>$1", status=2)
        a.sh("etcfs put /raw//a/../b one")
        expect(a.sh("etcfs get /raw//a/../b").strip() == "one", "put takes a key as it is")
        expect("/raw//a/../b" in a.sh("etcfs log /raw//a/../b"), "and its history can be read")
        a.sh("etcfs get /raw/b", status=3)


def an_edit_elsewhere_fails_with_the_check_of_the_others(site):
    with site.machines(2) as (a, b):
        a.sh(f"{APP}; etcfs sync add /etc/app {CHECK}")
        _serve(a, "grep -r typo")
        expect("accepted" not in _edit(b, "/etc/app/main", "echo three >$1"), "a good edit passes in silence")
        expect(a.text("app/main") == "three\n", "it has waited")
        said = _edit(b, "/app", "echo typo >$1/main", status=1)
        expect("n1: /etc/app/main" in said and "  | /etc/app/main:typo" in said and "copy" not in said, said)
        b.sh(re.search(r"run: (etcfs undo .*)", said)[1] + " --yes")
        expect(load(site[2] / "app/main") == "three\n", "the command undoes exactly that edit")
        _edit(b, "--check true /app/main", "echo typo >$1")
        a.kill()
        said = _edit(b, "/etc/app/main", "echo four >$1")
        expect("not all of them have accepted" in said, f"without its service, a machine has no verdict: {said}")


def an_edit_follows_a_link_within_the_cluster(site):
    with site.machines(2) as (a, b):
        a.sh(f"{APP}; cd app/enabled; ln -s ../available/site relative; ln -s /etc/app/available/site absolute; "
             "ln -s absolute chain; ln -s /etc/app/available all; ln -s /etc/hosts outside; ln -s loop loop; "
             "etcfs sync add /etc/app --as /staging/web")
        _serve(a, "/staging/web")
        names = "relative", "absolute", "chain", "all/site"
        for machine in a, b:
            for name in names:
                said = _edit(machine, f"/etc/app/enabled/{name}", "echo more >>$1")
                expect("leads to /staging/web/available/site" in said, said)
        expect(load(site[2] / "staging/web/available/site").count("more") == 2 * len(names), "the target is edited")
        expect("link to /etc/hosts" in _edit(a, "/etc/app/enabled/outside", "false", status=1), "the target is named")
        expect("too many levels" in _edit(a, "/etc/app/enabled/loop", "false", status=1), "a loop ends")
        sh("ln -s main foreign; chown -h 5 foreign", cwd=site[1] / "staging/web")
        expect("another user" in _edit(a, "/etc/app/foreign", "false", status=1), "root is not led by other users")


def a_link_in_an_edited_directory_never_leads_to_a_live_file(site):
    links = {"absolute": "/etc/app/available/site", "relative": "../available/site", "far": "/etc/far",
             "near": "../../far", "long": "/etc/app" + "/." * 2040}
    with site.machines(1) as (a,):
        a.sh(f"{APP}; echo one >far; " + "; ".join(f"ln -s {to} app/enabled/{name}" for name, to in links.items()))
        a.sync(f"add /etc/app {CHECK}")
        a.sync("add /etc/far")
        for path, inside in ("/etc/app", "$1/enabled"), ("/etc/app/enabled", "$1"), ("/", "$1/app/enabled"):
            for name in "absolute", "relative":
                _edit(a, path, f"echo more >>{inside}/{name}")
        expect(load(site[1] / "app/available/site").count("more") == 6, "each edit reaches the cluster's file")
        for name in "far", "near":
            _edit(a, "/etc/app", f"echo typo >$1/enabled/{name}", status=1)
        said = _edit(a, "/etc/app", "echo typo >$1/enabled/absolute", status=1)
        expect(a.text("app/available/site") == a.text("far") == "one\n", "the live files are unchanged")
        kept = re.search(r"has been saved in (\S+)", said)[1]
        expect(os.readlink(f"{kept}/enabled/absolute") == links["absolute"], "a kept copy has the real links")
        _edit(a, "/etc/app", "mv $1/enabled/absolute $1/enabled/renamed")
        links["renamed"] = links.pop("absolute")
        expect({link.name: os.readlink(link) for link in (site[1] / "app/enabled").iterdir()} == links, "links stay")


def terminal_signals_belong_to_the_editor(site):
    """A terminal signals the whole process group, as `kill 0` does."""
    with site.machines(1) as (a,):
        edit = "TMPDIR=$ROOT EDITOR=\"sh $ROOT/editor\" setsid -fw env --default-signal etcfs edit /motd"
        for name in "INT", "QUIT":
            save(a.root / "editor", f"trap : {name}; kill -{name} 0; echo {name} >$1")
            a.sh(edit)
            expect(load(site[1] / "motd") == f"{name}\n", f"the edit survives SIG{name}")
        save(a.root / "editor", "echo half >$1; kill -INT 0; sleep 60")
        expect("copy has been saved" in a.sh(edit, status=1), "an editor that dies of it saves nothing")


if __name__ == "__main__":
    run(Site(3), *cases_in(sys.modules[__name__]), essential=[a_member_that_does_not_sync_a_path_finds_its_key])
