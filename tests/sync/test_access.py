#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Nothing on one machine keeps a change of sudo's rules or of SSH keys from it, or from the others."""

import contextlib
import fcntl
import json
import os
import re
import sys
import time

from lib.harness import Worker, expect, save, sh, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site

KEYS = "/etc/ssh/keys"
PEOPLE = "mkdir ssh/keys; cd ssh/keys; for name in anna bert carl; do echo $name >$name; done"
SUDOERS = "mkdir sudoers.d; echo '@includedir /etc/sudoers.d' >sudoers; chmod 440 sudoers"
TEAM = "/etc/sudoers.d/team"
# Like that of sudo-rs, this visudo rejects a wildcard inside an argument.
STRICT_VISUDO = """#!/bin/sh
grep -Hn '[^ ]\\*' /etc/sudoers.d/* >&2 && exit 1
exec /usr/sbin/visudo "$@"
"""
WILDCARD = "carl ALL=/bin/ls app-*\n"
APP = "mkdir app; echo one >app/main; echo one >app/other"


def _wait_finding(node, name, is_there=True):
    def has_it():
        findings = json.loads(node.etcfs("health", "--json", status=None))["findings"]
        return name in [finding["name"] for finding in findings]
    until(lambda: has_it() == is_there, ARRIVAL_SECONDS, f"the finding {name} is there: {is_there}")


def _kept(machine, path=KEYS):
    return {file["path"].removeprefix(f"{path}/") for file in machine.paths()[path]["kept"]}


def _causes(machine):
    return {file["path"]: file["cause"] for file in machine.paths()["/etc/sudoers.d"]["files"]}


@contextlib.contextmanager
def _sharing_sudoers(site, script):
    with site.machines(2) as machines:
        for machine in machines:
            machine.sh(f"{SUDOERS}; {script}; etcfs sync add --yes /etc/sudoers.d")
            machine.serve().settle("/etc/sudoers.d")
        yield machines


def _make_strict(machine):
    save(machine.root / "bin/visudo", STRICT_VISUDO)
    (machine.root / "bin/visudo").chmod(0o755)


def the_cluster_wins_and_the_local_version_is_reported_until_it_is_acknowledged(site):
    with site.syncing(2, PEOPLE, path=KEYS) as (a, b):
        b.kill()
        b.sh("cd ssh/keys; echo mine | tee anna bert; setfacl -m u:5:r bert; rm carl")
        sh("echo new | tee anna carl; rm bert", cwd=site[1] / "ssh/keys")
        b.serve().wait_same()
        expect([b.text(f"ssh/keys/{name}") for name in ("anna", "bert", "carl")] == ["new\n", None, "new\n"], "it wins")
        expect(b.settle(KEYS).sh("cat etcfs-sync/.kept/*/etc/ssh/keys/*") == "mine\n" * 2, "nothing is lost")
        b.reboot().serve().settle(KEYS)
        expect(_kept(b) == {"anna", "bert", "carl"} and f"etcfs sync ack {KEYS}" in b.sync("", status=1), _kept(b))
        _wait_finding(site[1], "sync_kept")
        expect("replaced a local change" in b.sh(f"etcfs rollout --wait {KEYS}", status=1), "its own change is undone")
        a.sh(f"etcfs rollout --wait {KEYS}")
        b.sync(f"ack {KEYS}/carl")
        save(site[1] / "ssh/keys/anna", "mine\n")
        until(lambda: _kept(b) == {"bert"}, ARRIVAL_SECONDS, "a change that has come after all needs no review")
        b.sync("ack --all")
        _wait_finding(site[1], "sync_kept", False)
        b.sh(f"etcfs rollout --wait {KEYS}")
        b.sync("")


def the_option_and_the_settings_of_sshd_choose_who_wins(site):
    for path, option, result in (("ssh/keys", "--on-conflict hold", "mine"), ("app", "--on-conflict cluster", "new"),
                                 ("app", "", "mine"), ("logins", "", "new")):
        with site.machines(1) as (a,):
            a.sh(f"echo 'AuthorizedKeysFile=.ssh/keys /etc/logins/%u.pub' >ssh/sshd_config; mkdir {path}; "
                 f"echo old >{path}/a.pub; etcfs sync add -y /etc/{path} {option}; echo mine >{path}/a.pub")
            save(site[1] / path / "a.pub", "new\n")
            a.sync(f"add /etc/{path} {option}", status=int(result == "mine"))
            expect(a.text(f"{path}/a.pub") == f"{result}\n", f"{path} {option}")


def only_holds_of_local_changes_yield(site):
    with site.machines(2) as (a, b):
        a.sh(f"{PEOPLE}; etcfs sync add -y {KEYS}")
        b.sh(f"{PEOPLE}; echo own >anna; etcfs sync add {KEYS}", status=1)
        a.reboot().sh("cd ssh/keys; : >anna; echo mine | tee bert carl; chmod 700 .")
        sh("echo new >anna; echo new >bert; chown 5 bert", cwd=site[1] / "ssh/keys")
        for machine in (a, b):
            machine.sync(f"add {KEYS}", status=1)
        expect(a.text("ssh/keys/anna") == "new\n", "a hold after a reboot yields, also that of the directory")
        expect((a.text("ssh/keys/bert"), b.text("ssh/keys/anna")) == ("mine\n", "own\n"),
               "an untrusted key, a declined add")
        sh("rm *", cwd=site[1] / "ssh/keys")
        a.sync(f"add {KEYS}", status=1)
        expect(a.sh("ls ssh/keys") == "anna\nbert\ncarl\n", "a mass deletion")


def a_held_key_or_account_can_still_be_revoked(site):
    with site.syncing(1, f"{PEOPLE}; useradd -p old bert", path=KEYS) as (a,):
        a.sync("add --yes --users")
        a.reboot().sh("echo more >>ssh/keys/bert; usermod -p new bert")
        expect(len(a.serve().settle(KEYS).settle("--users").holds()) == 2, "both are held")
        a.sh("rm ssh/keys/bert; usermod -L bert")
        until(lambda: not (site[1] / "ssh/keys/bert").exists() and
              "bert:!" in site[1].etcfs("get", "/etcfs-users/bert:shadow"), ARRIVAL_SECONDS, "both are revoked")


def a_revoked_key_does_not_return(site):
    with site.syncing(2, PEOPLE, path=KEYS) as (a, b):
        b.settle(KEYS).sh("cp -a ssh/keys $ROOT/backup; touch -d -1hour $ROOT/backup $ROOT/backup/*")
        a.sh("cd ssh/keys; rm bert; echo new >anna")
        b.wait_for("ssh/keys/bert", None)
        b.wait_for("ssh/keys/anna", "new\n")
        with b.settle(KEYS).stopped():  # Only the directory's time shows the restore, and rsync sets that last.
            b.sh("rsync -a --exclude anna $ROOT/backup/ ssh/keys")
        b.wait_for("ssh/keys/bert", None)
        b.settle(KEYS).sh("cp -p $ROOT/backup/anna ssh/keys")
        expect("earlier version" in b.settle(KEYS).holds()[f"{KEYS}/anna"] and _kept(b) == {"bert"}, b.paths())
        expect(sh("cat *", cwd=site[1] / "ssh/keys") == "new\ncarl\n", "the cluster is as it was")
        a.sh("echo bert >ssh/keys/bert")
        b.wait_for("ssh/keys/bert", "bert\n")


def a_key_that_another_machine_has_added_can_be_taken_out(site):
    with site.syncing(2, PEOPLE, path=KEYS) as (a, b):
        for grant, revoke in (("echo stolen >>anna", "sed -i /stolen/d anna; rm bert"),
                              ("echo lent >>anna", "cp -p $ROOT/before anna; echo '#stolen' >>carl"),
                              ("sed -i 's/#//' carl", "sed -i 's/stolen/#&/' carl")):
            b.sh("cp ssh/keys/anna $ROOT/before; touch -d -1hour $ROOT/before")
            for machine, other, script in ((a, b, grant), (b, a, revoke)):
                wanted = machine.settle(KEYS).sh(f"cd ssh/keys; {script}; grep . *")
                until(lambda: other.sh("cd ssh/keys; grep . *", status=None) == wanted, ARRIVAL_SECONDS, script)


def less_access_after_a_reboot_or_a_restore_is_neither_published_nor_undone(site):
    for accident in ("echo anna >anna", "echo anna >anna; rm bert; touch -d -1hour anna ."):
        with site.machines(1) as (a,):
            a.sh(f"{PEOPLE}; etcfs sync add -y .; echo second >>anna; etcfs sync add .")
            before = a.reboot().sh(f"cd ssh/keys; {accident}; cat *")
            a.sync(f"add {KEYS}", status=1)
            expect(a.sh("cat ssh/keys/*") == before and "second" in site[1].etcfs("get", "/ssh/keys/anna"), accident)


def unknown_keys_with_old_times_are_a_deployment_unless_all_of_etc_is_restored(site):
    with site.syncing(1, f"{PEOPLE}; cp -a . $ROOT/keys", path=KEYS) as (a,):
        deploy = "touch -d -1hour . $ROOT/keys; rsync -a --delete $ROOT/keys/ ssh/keys"
        a.settle(KEYS).sh(f"rm $ROOT/keys/bert; echo dora >$ROOT/keys/dora; {deploy}")
        a.settle(KEYS)
        expect(sh("ls", cwd=site[1] / "ssh/keys") == "anna\ncarl\ndora\n", "a deployment is published")
        a.sh("touch ssh/keys")
        a.settle(KEYS).sh(f"echo leaver >$ROOT/keys/leaver; touch -d -1hour etcfs-sync/*; {deploy}")
        expect("earlier version" in a.settle(KEYS).holds()[f"{KEYS}/leaver"], "a key from an old backup is held")


def a_restore_is_noticed_if_it_dates_a_directory_back_before_it_fills_it(site):
    with site.syncing(1, PEOPLE, path=KEYS) as (a,):
        a.settle(KEYS).sh("echo leaver >$ROOT/leaver; touch -d -1hour $ROOT/leaver etcfs-sync/*")
        a.sh("touch -r $ROOT/leaver ssh/keys")
        a.settle(KEYS).sh("cp -p $ROOT/leaver ssh/keys; touch -r $ROOT/leaver ssh/keys")
        expect(f"{KEYS}/leaver" in a.settle(KEYS).holds(), "a key from an old backup is held")


def a_pause_does_not_tear_a_rename_apart(site):
    with site.machines(1) as (a,):
        a.sh(f"{SUDOERS}; cd sudoers.d; for name in anna bert carl; do echo $name ALL=ALL >$name; done; "
             "etcfs sync add -y .; etcfs sync pause .; mv anna 10-anna; mv bert bert.off")
        save(site[1] / "sudoers.d/carl", "# carl ALL=ALL\n")
        a.sh("cd sudoers.d; etcfs sync add .; echo dora ALL=ALL >>10-anna; etcfs sync add .")
        expect(sh("ls", cwd=site[1] / "sudoers.d") == "anna\ncarl\n", "only the rule that was switched off is gone")
        expect(a.text("sudoers.d/carl") == "# carl ALL=ALL\n", "the removal of a line arrives")


def a_pause_does_not_protect_restored_keys(site):
    with site.machines(1) as (a,):
        a.sh(f"{PEOPLE}; touch -d -1hour . *; cp -a . $ROOT/backup; etcfs sync add -y .")
        sh("rm anna; echo new >bert", cwd=site[1] / "ssh/keys")
        a.sh(f"etcfs sync add {KEYS}; etcfs sync pause {KEYS}; cp -a $ROOT/backup/. ssh/keys")
        a.sync(f"add {KEYS}", status=None)
        expect((a.text("ssh/keys/anna"), a.text("ssh/keys/bert")) == (None, "new\n"), "both are revoked again")


def a_typo_in_another_file_blocks_no_revocation(site):
    for typo in ("echo 'oops(' >sudoers.d/typo", "echo 'oops(' >>sudoers", f"echo 'oops(' >{site[1]/'sudoers.d/typo'}"):
        with site.machines(1) as (a,):
            a.sh(f"{SUDOERS}; for name in anna bert carl dora; do echo $name ALL=ALL >sudoers.d/$name; done")
            a.sh(f"etcfs sync add -y /etc/sudoers.d; {typo}; etcfs sync add /etc/sudoers.d || true; rm sudoers.d/anna")
            sh("rm bert; echo '# none' >carl", cwd=site[1] / "sudoers.d")
            a.sync("add /etc/sudoers.d", status=None)
            expect(not (site[1] / "sudoers.d/anna").exists(), f"after {typo}, a deletion is published")
            expect((a.text("sudoers.d/bert"), a.text("sudoers.d/carl")) == (None, "# none\n"), "and others arrive")
            a.sh("mv sudoers.d/dora sudoers.d/ops; echo 'bad(' >>sudoers.d/ops")
            a.sync("add /etc/sudoers.d", status=1)
            expect((site[1] / "sudoers.d/dora").exists() and not (site[1] / "sudoers.d/ops").exists(), "a new typo")


def a_failing_check_blocks_no_revocation_whatever_it_prints(site):
    for output in (":", "echo $$: failed"):
        with site.machines(1) as (a,):
            a.sh(f"{PEOPLE}; echo old >>anna")
            a.sync(f"add -y {KEYS} --check 'test ! -e $ROOT/broken || {{ {output}; false; }}'")
            a.sh("touch $ROOT/broken")
            sh("rm bert; echo anna >anna", cwd=site[1] / "ssh/keys")
            a.sync(f"add {KEYS} --yes", status=None)
            expect((a.text("ssh/keys/anna"), a.text("ssh/keys/bert")) == ("anna\n", None), f"with {output}")
            save(site[1] / "ssh/keys/dora", "dora\n")
            a.sync(f"add {KEYS} --yes", status=1)
            expect(a.text("ssh/keys/dora") is None, "a new key is still held")


def rollout_offers_to_undo_a_typo_but_not_a_revocation(site):
    setup = f"{PEOPLE}; cd ..; echo good >extra"
    with site.syncing(1, setup, "--check '! grep typo /etc/ssh/extra'", path="/etc/ssh") as (a,):
        a.settle("/etc/ssh")  # Earlier cases may have left silent machines, so only a failure ends a rollout.
        site[1].etcfs("put", "/ssh/extra", "typo")
        site[1].etcfs("del", "/ssh/keys/bert")
        a.wait_for("ssh/keys/bert", None)
        said = a.settle("/etc/ssh").sh("etcfs rollout --wait /ssh", status=1)
        expect(said.count("etcfs undo --edit") == 1 and ": /ssh/extra\n" in said, said)


def a_line_that_one_machine_rejects_blocks_no_revocation_there(site):
    anna, bert, dora = (f"{name} ALL=ALL\n" for name in ("anna", "bert", "dora"))
    with _sharing_sudoers(site, f"printf '{anna}{bert}{dora}' >{TEAM}") as (a, b):
        _make_strict(b)
        for published, installed, cause in ((anna + bert + dora + WILDCARD, anna + bert + dora, "change-fails-check"),
                                            (anna + dora + WILDCARD, anna + dora, "change-partly-applied"),
                                            (anna + WILDCARD, anna, "change-partly-applied")):
            save(a / "sudoers.d/team", published)
            until(lambda: site[1].etcfs("get", "/sudoers.d/team") == published, ARRIVAL_SECONDS, "it is published")
            b.wait_for("sudoers.d/team", installed)
            until(lambda: _causes(b) == {TEAM: cause}, ARRIVAL_SECONDS, cause)
        b.reboot().serve().settle("/etc/sudoers.d")
        expect(_causes(b) == {TEAM: "change-partly-applied"} and "app-*" in b.sync("", status=1), "the line is shown")
        expect(site[1].etcfs("get", "/sudoers.d/team") == anna + WILDCARD, "nothing is published back")
        a.sh(f"sed -i 's/[*]/1/' {TEAM}")
        b.wait_for("sudoers.d/team", a.text("sudoers.d/team"))
        b.wait_same()
        expect(not _kept(b, "/etc/sudoers.d"), "there is nothing to review")


def a_partly_applied_change_takes_sudo_only_from_those_who_were_removed(site):
    anna, bert = "anna ALL=ALL\n", "bert ALL=ALL\n"
    alias, rule = "User_Alias OPS = anna, \\\n bert\n", "OPS ALL=ALL\n"
    for old, new, installed in (
            (anna + bert, anna + "carl ALL=/bin/id, \\\n /bin/ls a*, \\\n /bin/df\n", anna),
            (alias + rule, "User_Alias OPS = anna\n" + rule + WILDCARD, "User_Alias OPS = anna\n" + rule),
            (alias + rule + "dora ALL=ALL\n", "User_Alias OPS = anna, (\n" + rule, alias + rule),
            ("anna, bert ALL=ALL\n", anna + "anna ALL=/bin/ls a*\n", anna),
            (anna + bert, "%ops ALL=ALL\n" + WILDCARD, "%ops ALL=ALL\n"),
            (anna + bert, "anna ALL=ALL, !/bin/ls a*\n", anna),
            (anna + bert, anna + "bert ALL=/bin/ls a*\n", anna),
            (anna + bert, anna + "robert ALL=ALL, /bin/su bert*\n", anna),
            (bert, WILDCARD, ""),
            ("Defaults use_pty\n" + anna + bert, "Defaults use_pty, nonsense\n" + anna, "Defaults use_pty\n" + anna),
            ("@includedir /etc/ssh\n" + bert, "@includedri /etc/ssh\n" + anna, "@includedir /etc/ssh\n" + anna),
            ("%sudo ALL=ALL\n" + bert, "%sudoALL=ALL\n" + bert, None),
            (anna + bert, "oops(\n", None)):
        with site.machines(1) as (a,):
            _make_strict(a)
            a.sh(SUDOERS)
            save(a / "sudoers.d/team", old)
            a.sync("add -y /etc/sudoers.d")
            save(site[1] / "sudoers.d/team", new)
            for _ in range(2):
                a.sync("add /etc/sudoers.d", status=1)
                expect(a.text("sudoers.d/team") == (old if installed is None else installed),
                       f"{old!r} and {new!r} give {a.text('sudoers.d/team')!r}")
            expect(_causes(a) == {TEAM: "change-fails-check" if installed is None else "change-partly-applied"}, new)
            expect(site[1].etcfs("get", "/sudoers.d/team") == new, "nothing is published back")


def a_local_edit_of_a_held_file_is_reported_and_no_push_is_offered(site):
    anna, bert, dora = (f"{name} ALL=ALL\n" for name in ("anna", "bert", "dora"))
    for is_partial in (False, True):
        with site.machines(1) as (a,):
            _make_strict(a)
            a.sh(f"{SUDOERS}; printf '{anna}{bert}{dora}' >{TEAM}; etcfs sync add -y /etc/sudoers.d")
            save(site[1] / "sudoers.d/team", anna + bert + ("" if is_partial else dora) + WILDCARD)
            a.sync("add /etc/sudoers.d", status=1)
            said = a.sh("etcfs sync 2>&1", status=1)
            expect("also has an edit" not in said and "sync push" not in said and "etcfs rollout /sudoers.d" in said,
                   said)
            a.sh(f"sed -i /bert/d {TEAM}; etcfs sync add /etc/sudoers.d", status=1)
            said = a.sync("", status=1)
            expect("also has an edit that is not published" in said, said)


def a_rejected_rule_for_a_group_keeps_the_rules_of_its_members(site):
    with site.machines(1) as (a,):
        _make_strict(a)
        a.sh(f"{SUDOERS}; echo ops:x:2000:carl,anna >>group; printf '%s ALL=ALL\\n' anna bert dora >{TEAM}")
        a.sync("add -y /etc/sudoers.d")
        save(site[1] / "sudoers.d/team", "%ops ALL=ALL, !/bin/su root*\ndora ALL=ALL\n")
        a.sync("add /etc/sudoers.d", status=1)
        expect(a.text("sudoers.d/team") == "anna ALL=ALL\ndora ALL=ALL\n", "only bert, who is not in ops, loses sudo")


def a_rule_that_moves_to_a_held_file_stays_and_a_local_repair_can_be_pushed(site):
    with site.machines(1) as (a,):
        _make_strict(a)
        a.sh(f"{SUDOERS}; printf '%s ALL=ALL\\n' anna bert >{TEAM}; etcfs sync add -y /etc/sudoers.d")
        save(site[1] / "sudoers.d/ops", "anna ALL=ALL\n" + WILDCARD)
        save(site[1] / "sudoers.d/team", WILDCARD)
        a.sync("add /etc/sudoers.d", status=1)
        expect(a.text("sudoers.d/team") == "anna ALL=ALL\n", a.text("sudoers.d/team"))
        a.sh(f"echo 'carl ALL=/bin/ls app-1' >>{TEAM}; etcfs sync add /etc/sudoers.d", status=1)
        a.sync(f"push {TEAM}", status=None)
        expect(site[1].etcfs("get", "/sudoers.d/team") == "anna ALL=ALL\ncarl ALL=/bin/ls app-1\n", "it is pushed")


def a_move_to_a_held_file_takes_sudo_only_from_those_who_were_removed(site):
    anna, bert, dora = (f"{name} ALL=ALL\n" for name in ("anna", "bert", "dora"))
    for is_one_change, old, new, installed in ((False, anna, None, anna),
                                               (False, anna + bert, None, anna),
                                               (False, anna + bert + dora, dora, anna + dora),
                                               (False, bert, None, None),
                                               (True, anna + bert, None, anna),
                                               (True, bert, None, None)):
        with site.machines(1) as (a,):
            _make_strict(a)
            a.sh(f"{SUDOERS}; printf '{old}' >{TEAM}; echo emil ALL=ALL >sudoers.d/emil")
            a.sync("add -y /etc/sudoers.d")
            save(site[1] / "sudoers.d/ops", anna + WILDCARD)
            if not is_one_change:
                a.sync("add /etc/sudoers.d", status=1)
                (site[1] / "sudoers.d/emil").unlink()
            if new is None:
                (site[1] / "sudoers.d/team").unlink()
            else:
                save(site[1] / "sudoers.d/team", new)
            for _ in range(2):
                a.sync("add /etc/sudoers.d", status=1)
                left = a.text("sudoers.d/team")
                expect((left or None) == installed, f"{old!r} and {new!r} give {left!r}")
                expect(is_one_change or a.text("sudoers.d/emil") is None, "another deletion does not wait")
            save(site[1] / "sudoers.d/ops", anna)
            a.sync("add /etc/sudoers.d")
            expect((a.text("sudoers.d/team"), a.text("sudoers.d/ops")) == (new, anna), "the move is completed")


def a_rejected_rule_for_an_alias_of_another_file_keeps_the_rules_of_its_members(site):
    with site.machines(1) as (a,):
        _make_strict(a)
        a.sh(f"{SUDOERS}; echo User_Alias OPS = anna >>sudoers; printf '%s ALL=ALL\\n' anna bert dora >{TEAM}")
        a.sync("add -y /etc/sudoers.d")
        save(site[1] / "sudoers.d/team", "OPS ALL=ALL, !/bin/su root*\ndora ALL=ALL\n")
        a.sync("add /etc/sudoers.d", status=1)
        expect(a.text("sudoers.d/team") == "anna ALL=ALL\ndora ALL=ALL\n", a.text("sudoers.d/team"))


def a_new_rule_waits_for_its_restriction_in_a_held_file(site):
    with site.machines(1) as (a,):
        _make_strict(a)
        a.sh(f"{SUDOERS}; echo anna ALL=ALL >{TEAM}; etcfs sync add -y /etc/sudoers.d")
        for name, text in (("limits", "bert ALL=!/bin/su root*\n"), ("bert", "bert ALL=ALL\n"),
                           ("dora", "dora ALL=ALL\n")):
            save(site[1] / "sudoers.d" / name, text)
            a.sync("add /etc/sudoers.d", status=1)
        expect(a.sh("ls sudoers.d") == "dora\nteam\n", "only the unrestricted user's rule is applied")
        save(site[1] / "sudoers.d/limits", "bert ALL=!/bin/su root\n")
        a.sync("add /etc/sudoers.d")
        expect(a.text("sudoers.d/bert") == "bert ALL=ALL\n", "the rule arrives with its restriction")


def a_file_that_is_renamed_and_filled_with_garbage_keeps_its_rules(site):
    with site.machines(1) as (a,):
        a.sh(f"{SUDOERS}; for name in anna bert; do echo $name ALL=ALL >sudoers.d/$name; done")
        a.sync("add -y /etc/sudoers.d")
        sh("mv anna 10-anna; echo 'oops(' >10-anna", cwd=site[1] / "sudoers.d")
        a.sync("add /etc/sudoers.d", status=1)
        (site[1] / "sudoers.d/bert").unlink()
        a.sync("add /etc/sudoers.d", status=1)
        expect((a.text("sudoers.d/anna"), a.text("sudoers.d/bert")) == ("anna ALL=ALL\n", None),
               "the renamed file stays, and a later deletion does not wait")


def a_local_typo_does_not_excuse_a_different_one_from_the_cluster(site):
    with site.machines(1) as (a,):
        a.sh(f"{SUDOERS}; echo anna ALL=ALL >{TEAM}; etcfs sync add -y /etc/sudoers.d")
        a.sh(f"echo 'oops(' >sudoers.d/typo; echo bert ALL=ALL >>{TEAM}")
        save(site[1] / "sudoers.d/team", "anna ALL=(ALL ALL\n")
        a.sync("add /etc/sudoers.d", status=1)
        expect(a.text("sudoers.d/team").startswith("anna ALL=ALL\n"), "the rejected version is not installed")


def a_revocation_may_remove_or_move_an_error(site):
    for old, new in (("bert ALL=ALL\noops(\n", "oops(\n"), ("oops(\nbert ALL=ALL\ntypo(\n", "typo(\n")):
        with site.machines(1) as (a,):
            a.sh(f"{SUDOERS}; echo anna ALL=ALL >sudoers.d/anna; mv sudoers off; touch sudoers")
            save(a / "sudoers.d/team", old)
            a.sh("etcfs sync add -y /etc/sudoers.d; mv off sudoers")
            save(a / "sudoers.d/team", new)
            a.sync("add /etc/sudoers.d", status=None)
            expect(site[1].etcfs("get", "/sudoers.d/team") == new, f"the change from {old!r} is published")


def an_open_editor_changes_nothing_until_it_saves(site):
    """The sudoedit and visudo of sudo-rs save into a descriptor that they have opened at the start."""
    with _sharing_sudoers(site, f"printf '%s ALL=ALL\\n' anna bert >{TEAM}") as (a, b):
        with open(b / "sudoers.d/team", "r+", encoding="ascii") as editor:
            os.fchmod(editor.fileno(), 0o644)
            a.sh("echo carl ALL=ALL >sudoers.d/carl")
            b.wait_for("sudoers.d/carl", "carl ALL=ALL\n")
            editor.truncate(len("anna ALL=ALL\n"))
        a.wait_for("sudoers.d/team", "anna ALL=ALL\n")
        b.wait_same()


def an_open_editor_and_a_rejected_line_together_block_no_revocation(site):
    with site.syncing(1, f"{SUDOERS}; printf '%s ALL=ALL\\n' anna bert >{TEAM}", path="/etc/sudoers.d") as (a,):
        _make_strict(a)
        with open(a / "sudoers.d/team", "r+", encoding="ascii"):
            save(site[1] / "sudoers.d/team", "anna ALL=ALL\n" + WILDCARD)
            a.wait_for("sudoers.d/team", "anna ALL=ALL\n")


def a_save_into_a_replaced_file_is_reported_even_after_an_ack(site):
    with _sharing_sudoers(site, f"printf '%s ALL=ALL\\n' anna bert >{TEAM}") as (a, b):
        with contextlib.ExitStack() as stack:
            editors = []
            for name in ("carl", "dora", "emil"):
                editors.append(stack.enter_context(open(b / "sudoers.d/team", "r+", encoding="ascii")))
                b.wait_for("sudoers.d/team", a.sh(f"echo {name} ALL=ALL >>{TEAM}; cat {TEAM}"))
            b.settle("/etc/sudoers.d").sync("ack --all")
            b.kill()
            editors.pop().close()
            b.serve().settle("/etc/sudoers.d").sync("")
            for editor in editors:
                _wait_finding(site[1], "sync_kept", False)
                logged = b.log.read_text().count("sync_kept")
                editor.truncate(len("anna ALL=ALL\n"))
                editor.close()
                _wait_finding(site[1], "sync_kept")
                copy = re.search(r"/etc/etcfs-sync/\.kept/[^ ;]+", b.paths()["/etc/sudoers.d"]["kept"][0]["reason"])[0]
                expect(b.sh(f"cat {copy}") == "anna ALL=ALL\n", "the report names the saved version")
                expect(b.log.read_text().count("sync_kept") > logged, "it is logged")
                b.sync("ack --all")
        b.settle("/etc/sudoers.d").sync("")


def a_change_passes_a_local_typo_but_is_not_reloaded_with_it(site):
    with site.syncing(1, APP, "--check '! grep -r bad /etc/app' --reload 'cat /etc/app/* >$ROOT/loaded'") as (a,):
        a.sh("echo bad >app/main")
        a.wait_held("/etc/app/main", "the check")
        save(site[1] / "app/other", "two\n")
        a.wait_for("app/other", "two\n")
        expect(a.settle().sh("cat $ROOT/loaded") == "one\none\n", "the service has its old files")
        a.sh("echo good >app/main")
        until(lambda: a.sh("cat $ROOT/loaded") == "good\ntwo\n", ARRIVAL_SECONDS, "then it gets both")


def a_key_goes_although_its_file_is_open_and_dpkg_waits(site):
    with site.syncing(2, PEOPLE, path=KEYS) as (a, b), open(b / "ssh/keys/bert", "a", encoding="ascii"), \
            open(b.root / "var/lib/dpkg/lock", "w", encoding="ascii") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)
        a.sh("rm ssh/keys/bert")
        b.wait_for("ssh/keys/bert", None)
        b.sh("rm ssh/keys/carl")
        a.wait_for("ssh/keys/carl", None)


def a_file_that_never_stops_changing_starves_no_other(site):
    with site.syncing(2, APP, "--check 'sleep 0.1'") as (a, b):
        writer = Worker(lambda: (save(b / "app/state", f"{time.monotonic()}"), time.sleep(0.02)))
        try:
            a.sh("echo two >app/main")
            b.sh("echo two >app/other")
            b.wait_for("app/main", "two\n")
            a.wait_for("app/other", "two\n")
        finally:
            writer.stop()
        a.wait_for("app/state", b.text("app/state"))


def a_deletion_needs_no_owner(site):
    with site.machines(2) as (a, b):
        a.sh(f"{APP}; chown redis app/main")
        for machine in (a, b):
            machine.sh("etcfs sync add /etc/app; etcfs sync add /etc/app; userdel -f redis")
        a.sh("touch app/main; etcfs sync add /etc/app; rm app/main; etcfs sync add /etc/app")
        b.sync("add /etc/app")
        expect(b.text("app/main") is None, "the file is gone")


def an_acl_is_noticed_on_a_file_whose_owner_has_left(site):
    with site.machines(1) as (a,):
        a.sh(f"{APP}; chown redis app/main; chmod 664 app/main; etcfs sync add /etc/app; userdel -f redis")
        a.sh("setfacl -m u:5:rw app/main")
        a.sync("add /etc/app", status=None)
        expect(a.causes() == {"/etc/app/main": "acl"}, f"the file is held: {a.causes()}")


def the_last_keys_go_one_by_one_also_on_a_machine_that_was_off(site):
    with site.machines(2) as (a, b):
        a.sh(f"{PEOPLE}; etcfs sync add -y {KEYS}")
        b.sync(f"add {KEYS}")
        a.sh(f"for file in ssh/keys/*; do rm $file; etcfs sync add {KEYS}; done")
        expect(b.sh(f"etcfs sync add {KEYS} >/dev/null 2>&1; ls ssh/keys") == "", "no key is left")
        b.sh(f"etcfs sync remove {KEYS}; echo bert >ssh/keys/bert; etcfs sync add --yes {KEYS}")
        expect(sh("ls", cwd=site[1] / "ssh/keys") == "", "a machine that joins with an old key does not publish it")


def a_pause_protects_work_but_lets_deletions_through(site):
    with site.syncing(2, PEOPLE, path=KEYS) as (a, b):
        b.sh(f"etcfs sync pause {KEYS}; echo draft >ssh/keys/dora; rm ssh/keys/carl")
        a.sh("echo new >>ssh/keys/anna; rm ssh/keys/bert")
        b.wait_for("ssh/keys/bert", None)
        a.wait_for("ssh/keys/carl", None)
        _wait_finding(site[1], "sync_paused")
        expect(b.text("ssh/keys/anna") == "anna\n" and a.text("ssh/keys/dora") is None, "the rest waits")
        expect("published  /etc/ssh/keys/anna" not in b.sync(f"push {KEYS}"), "a push does not undo what waits")
        b.sync(f"resume {KEYS}")
        b.wait_for("ssh/keys/anna", "anna\nnew\n")
        a.wait_for("ssh/keys/dora", "draft\n")
        _wait_finding(site[1], "sync_paused", False)


def a_replaced_key_is_revoked_during_a_pause(site):
    with site.machines(1) as (a,):
        a.sh(f"{PEOPLE}; etcfs sync add -y .; etcfs sync pause .; echo draft >>bert")
        for name in ("anna", "bert"):
            save(site[1] / "ssh/keys" / name, "new\n")
        a.sync(f"add {KEYS}", status=None)
        expect(a.text("ssh/keys/anna") == "new\n", "the old key is gone")
        expect(a.text("ssh/keys/bert") == "bert\ndraft\n", "the pause protects a local edit")


def an_addition_to_the_revoked_keys_passes_a_pause(site):
    with site.machines(1) as (a,):
        a.sh(f"{APP}; echo RevokedKeys /etc/app/main >ssh/sshd_config; cd app; etcfs sync add .; etcfs sync pause .")
        save(site[1] / "app/main", "one\ntwo\n")
        a.sync("add /etc/app", status=None)
        expect(a.text("app/main") == "one\ntwo\n", "an addition arrives")
        a.sh("echo three >>app/main; etcfs sync add /etc/app", status=None)
        expect(site[1].etcfs("get", "/app/main") == "one\ntwo\nthree\n", "an addition is published")
        save(site[1] / "app/main", "one\n")
        a.sync("add /etc/app", status=None)
        expect(a.text("app/main") == "one\ntwo\nthree\n", "a removal grants access, so it waits")


def an_addition_to_the_revoked_keys_passes_an_error_in_another_file(site):
    with site.machines(1) as (a,):
        add = "add /etc/app --check '! grep -r bad /etc/app'"
        a.sh(f"{APP}; echo RevokedKeys /etc/app/main >ssh/sshd_config; etcfs sync {add}")
        sh("echo bad >other; echo two >>main", cwd=site[1] / "app")
        a.sync(add, status=1)
        expect((a.text("app/main"), a.text("app/other")) == ("one\ntwo\n", "one\n"), "only the error is held")


def _sync_once(*machines, path=KEYS):
    for machine in machines:
        machine.sync(f"add --yes {path}", status=None)


def _keys(machine):
    return machine.sh("cd ssh/keys; grep -H . *").split()


def _revoke_after(site, accident, on_mount):
    """Revokes keys on a machine and on the mount, by deleting files and by removing lines."""
    with site.machines(2) as (a, b):
        a.sh(f"{PEOPLE}; echo dora >dora; echo old | tee -a anna carl; chmod 600 *; etcfs sync add --yes .")
        b.sync(f"add {KEYS}")
        try:
            sh(accident, cwd=site[1].mount) if on_mount else a.sh(accident)
            _sync_once(a, b)
            a.sh("cd ssh/keys; rm bert; echo anna >anna")
            sh("rm dora; echo carl >carl", cwd=site[1] / "ssh/keys")
            _sync_once(a)
            _sync_once(b, a)
            expect(_keys(a) == _keys(b) == ["anna:anna", "carl:carl"], f"after {accident}: {_keys(a)} {_keys(b)}")
            expect(b.sh("stat -c %a:%U:%G ssh/keys/*") == "600:root:root\n" * 2, f"{accident} does not spread")
        finally:
            sh("setfacl -b .; chown 0:0 .; chmod 755 .", cwd=site[1].mount)


def permissions_on_the_mount_block_no_revocation(site):
    for accident in ("chmod 700 ssh", "chmod 700 .", "chgrp 4 .", "setfacl -m u:5:rx .", "chgrp 4 ssh/keys",
                     "setfacl -m u:5:rx ssh/keys", "chgrp -R 4 .", "setfacl -R -m u:5:rX .", "chmod -R go= ssh",
                     "chmod u+s ssh/keys/*"):
        _revoke_after(site, accident, on_mount=True)


def local_permissions_block_no_revocation(site):
    for accident in ("setfacl -m u:5:rx ssh/keys", "setfacl -m u:5:rwx ssh/keys", "setfacl -R -m u:5:rX ssh",
                     "chown -R 4321 ssh/keys", "chmod 700 ssh; chmod 750 ssh/keys"):
        _revoke_after(site, accident, on_mount=False)


def a_held_mode_of_the_directory_blocks_no_revocation(site):
    with site.machines(1) as (a,):
        a.sh(f"{PEOPLE}; etcfs sync add -y {KEYS}")
        a.reboot().sh("chmod 750 ssh/keys")
        for script in ("true", "rm ssh/keys/bert"):
            a.sh(f"{script}; etcfs sync add {KEYS}", status=1)
        sh("rm carl", cwd=site[1] / "ssh/keys")
        a.sync(f"add {KEYS}", status=1)
        expect(_keys(a) == ["anna:anna"] and os.listdir(site[1] / "ssh/keys") == ["anna"], "both keys are gone")


def a_private_directory_on_the_mount_is_named_and_holds_all_but_revocations(site):
    with site.machines(1) as (a,):
        add = "add --yes /etc/sudoers.d --as /private/sudoers.d"
        a.sh(f"{SUDOERS}; cd sudoers.d; for name in anna bert carl; do echo $name ALL=ALL >$name; done; chmod 440 *")
        a.sync(add)
        sh("chmod 700 ..; mv anna renamed; echo dora ALL=ALL | tee -a renamed bert; rm carl",
           cwd=site[1] / "private/sudoers.d")
        said = a.sync(add, status=1)
        expect(a.sh("cat sudoers.d/*") == "anna ALL=ALL\nbert ALL=ALL\n", "a rule that has only moved stays")
        expect("directory /private/ in the cluster" in said and "chmod o+x" in said and "700" not in said, said)
        sh("echo dora ALL=ALL >sudoers.d/bert", cwd=site[1] / "private")
        a.sync(add, status=1)
        expect(a.text("sudoers.d/bert") == "dora ALL=ALL\n", "a held addition does not block a later removal")
        sh("chmod o+x .", cwd=site[1] / "private")
        a.sync(add)


def a_user_who_can_write_neither_revokes_nor_grants_through_a_hold(site):
    for accident in ("chown 5 ssh", "setfacl -m u:5:rwx ssh", "chgrp 4 ssh/keys; chmod g+w ssh/keys"):
        with site.machines(1) as (a,):
            a.sh(f"{PEOPLE}; etcfs sync add -y {KEYS}")
            sh(f"{accident}; rm ssh/keys/anna", cwd=site[1].mount)
            a.sync(f"add {KEYS}", status=1)
            expect(a.text("ssh/keys/anna") == "anna\n", accident)
    for accident in ("setfacl -m u:5:rw anna", "setfacl -m u:5:rwx ."):
        with site.machines(1) as (a,):
            a.sh(f"{PEOPLE}; etcfs sync add -y {KEYS}; {accident}; echo eve >anna; etcfs sync add {KEYS}", status=1)
            expect(site[1].etcfs("get", "/ssh/keys/anna") == "anna\n", accident)


def a_group_or_an_acl_on_the_keys_of_accounts_blocks_no_lock(site):
    for accident in ("chgrp -R 4", "setfacl -m u:5:rx", "setfacl -R -m u:5:rX"):
        with site.machines(2) as (a, b):
            a.sh("useradd -p secret bert; etcfs sync add --yes --users")
            b.sync("add --yes --users")
            sh(f"{accident} etcfs-users", cwd=site[1].mount)
            a.sh("usermod -L bert")
            _sync_once(a, path="--users")
            _sync_once(b, path="--users")
            expect("bert:!secret" in b.text("shadow"), accident)


def a_hanging_command_delays_only_its_own_path(site):
    for option in ("--check", "--reload"):
        with site.syncing(1, f"{APP}; {PEOPLE}", path=KEYS) as (a,):
            a.sync(f"add /etc/app {option} 'test ! -p $ROOT/gate || exec cat $ROOT/gate'")
            a.settle().sh("mkfifo $ROOT/gate; echo two >app/main")
            with open(a.root / "gate", "wb", buffering=0) as gate:
                (site[1] / "ssh/keys/bert").unlink()
                a.wait_for("ssh/keys/bert", None)
                a.sync("remove /etc/app")
                gate.write(b"this fails unless the command is still waiting")
            until(lambda: len(a.workers()) == 1, ARRIVAL_SECONDS, "its worker exits")
            expect(option == "--reload" or site[1].etcfs("get", "/app/main") == "one\n", "nothing more was published")


if __name__ == "__main__":
    run(Site(2), *cases_in(sys.modules[__name__]), needs=["visudo", "rsync", "setfacl", "userdel"],
        essential=[a_held_key_or_account_can_still_be_revoked, a_revoked_key_does_not_return])
