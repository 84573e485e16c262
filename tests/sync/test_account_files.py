#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Account sync copes with unusual and damaged account files, and treats them as shadow's tools would."""

import os
import sys

from lib.accounts import FILES, PEOPLE, lines, rounds, sharing
from lib.harness import Skip, expect, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site

KILLING_RELOAD = "--reload 'test ! -e $ROOT/pid || kill -KILL $(cat $ROOT/pid; rm $ROOT/pid)'"


def _keys(site):
    return {key.name: key.read_text() for key in (site[1] / "etcfs-users").iterdir()}


def _crash_in_reload(machine):
    machine.sh(f"echo $$ >$ROOT/pid; exec etcfs sync add --yes --users --groups sudo {KILLING_RELOAD}", status=None)


def a_truncated_file_changes_nothing_in_the_cluster(site):
    with sharing(site, f"{PEOPLE}; useradd carl; groupadd staff; gpasswd -M anna,bert staff") as (a, b):
        before = _keys(site)
        scripts = [f"{cut} {name}" for name in FILES.split() for cut in ("sed -i '$d'", "truncate -s -13")]
        for script in (*scripts, "truncate -s -3 group", f"sed -i '/^bert/,$d' {FILES}",
                       "sed -i 's/^bert:x:1/bert:x:l/' passwd", "sed -i '$d' passwd; useradd -r daemon",
                       "useradd -r printer; sed -i '/^bert/,$d' passwd"):
            b.sh(script)
            rounds(b, b, status=1)
            expect(_keys(site) == before, script)
            b.sync("pull --yes --users")
            expect(b.sh("id bert; id carl") == a.sh("id bert; id carl"), f"pull repairs {script}")


def a_user_whom_a_truncated_passwd_has_lost_is_deleted_completely(site):
    with sharing(site) as (a, b):
        b.sh("sed -i '$d' passwd")
        rounds(b, status=1)
        a.sh("userdel bert")
        rounds(a, b)
        expect(not lines(b, "bert"), f"a namesake would inherit {lines(b, 'bert')}")


def a_deletion_with_an_editor_is_published(site):
    with sharing(site, f"{PEOPLE}; useradd carl") as (a, b):
        for user, files in (("bert", "passwd"), ("carl", FILES)):
            a.sh(f"sed -i /^{user}:/d {files}")
            rounds(a, b)
            expect(not lines(b, user, "passwd shadow"), f"{user} is deleted")
        a.sh("useradd dora")
        rounds(a, b)
        # vipw compares timestamps in whole seconds to see whether the file was saved.
        a.sh("echo 'sleep 1; sed -i /^dora:/d $1; sleep 0.1' >$ROOT/editor; VISUAL=\"sh $ROOT/editor\" vipw")
        rounds(a, b)
        expect(not lines(b, "dora", "passwd shadow"), "vipw can delete the last line")


def lines_that_were_installed_before_a_crash_are_no_local_edits(site):
    with sharing(site) as (a, b):
        rounds(b, options=KILLING_RELOAD)
        a.sh("usermod -c one bert")
        rounds(a)
        _crash_in_reload(b)
        expect(":one:" in lines(b, "bert") and not (b.root / "pid").exists(), "it was killed after the installation")
        a.sh("usermod -c two bert")
        rounds(a)
        rounds(b, options=KILLING_RELOAD)
        expect(lines(b, "bert") == lines(a, "bert"), "the next change arrives without a conflict")


def a_user_who_was_published_just_before_a_crash_survives_a_truncation(site):
    with sharing(site) as (_, b):
        rounds(b, options=KILLING_RELOAD)
        b.sh("useradd carl")
        _crash_in_reload(b)
        expect("carl:passwd" in _keys(site) and not (b.root / "pid").exists(), "it was killed after the publication")
        b.sh("sed -i '$d' passwd")
        rounds(b, options=KILLING_RELOAD, status=None)
        expect("carl:passwd" in _keys(site), "the cluster still has the user")


def a_lock_that_is_repeated_after_a_crash_is_not_lost(site):
    with sharing(site, f"{PEOPLE}; usermod -L bert") as (a, b):
        rounds(b, options=KILLING_RELOAD)
        a.sh("usermod -U bert")
        rounds(a)
        _crash_in_reload(b)
        expect("bert:secret" in b.text("shadow") and not (b.root / "pid").exists(), "it was killed after the unlock")
        b.sh("usermod -L bert")
        rounds(b, options=KILLING_RELOAD)
        expect("bert:!secret" in _keys(site)["bert:shadow"], "the lock is published")


def a_restore_does_not_undo_a_revocation_that_was_published_just_before_a_crash(site):
    with sharing(site) as (_, b):
        rounds(b, options=KILLING_RELOAD)
        b.sh("cp -p group gshadow $ROOT; gpasswd -d bert sudo")
        _crash_in_reload(b)
        expect("bert:member:sudo" not in _keys(site) and not (b.root / "pid").exists(), "it was killed afterwards")
        b.sh("cp -p $ROOT/group $ROOT/gshadow .")
        rounds(b, options=KILLING_RELOAD, status=None)
        expect("bert:member:sudo" not in _keys(site) and "sudo" not in b.sh("id bert"), "it is revoked again")


def a_grant_that_was_published_just_before_a_crash_is_not_repeated_after_its_revocation(site):
    with sharing(site, f"{PEOPLE}; useradd carl") as (a, b):
        rounds(b, options=KILLING_RELOAD)
        b.sh("gpasswd -a carl sudo")
        _crash_in_reload(b)
        expect("carl:member:sudo" in _keys(site) and not (b.root / "pid").exists(), "it was killed afterwards")
        rounds(a)
        a.sh("gpasswd -d carl sudo")
        rounds(a)
        rounds(b, options=KILLING_RELOAD, status=None)
        expect("carl:member:sudo" not in _keys(site) and "sudo" not in b.sh("id carl"), "it stays revoked")


def a_tool_that_runs_after_a_restore_does_not_make_it_a_deletion(site):
    with sharing(site) as (a, b):
        b.sh(f"cp -p {FILES} $ROOT")
        a.sh("useradd carl")
        rounds(a, b)
        b.sh(f"(cd $ROOT; cp -p {FILES} /etc); usermod -c one bert")
        rounds(b, status=1)
        expect({"carl:passwd", "carl:shadow"} <= _keys(site).keys(), "the cluster still has the user")


def repairing_passwd_does_not_publish_a_restored_membership(site):
    with site.syncing(1, "useradd carl; useradd -G sudo -p secret anna", "--groups sudo", path="--users") as (a,):
        a.sh("cp -p passwd group gshadow $ROOT; gpasswd -d anna sudo")
        until(lambda: not (site[1] / "etcfs-users/anna:member:sudo").exists(), ARRIVAL_SECONDS, "it is published")
        a.wait_same()
        a.sh("cp -p $ROOT/gshadow $ROOT/group .")
        until(lambda: "cause=last-administrator" in a.log.read_text(), ARRIVAL_SECONDS, "the membership is held")
        a.sh("sed -i '$d' passwd")
        until(lambda: "cause=account-file-damaged" in a.log.read_text(), ARRIVAL_SECONDS, "the service sees the damage")
        a.sh("cat $ROOT/passwd >passwd")
        a.wait_same()
        expect("anna:member:sudo" not in _keys(site) and "sudo" not in a.sh("id anna"), "it stays revoked")


def damage_and_stale_locks_block_no_revocation(site):
    with sharing(site) as (a, b):
        b.sh("sed -i '/^sshd/p; /^bert/p; 1a damaged' passwd; sed -i 's/anna,bert/anna, bert/; /^sudo/p' group; "
             ": >gshadow; echo 99999 | tee passwd.lock >group.lock")
        before = b.text("passwd").replace(lines(b, "bert", "passwd"), "")
        a.sh("gpasswd -d bert sudo")
        rounds(a, b, b, a, status=None)
        expect("bert" not in lines(a, "sudo") + lines(b, "sudo"), "the user has left the group")
        a.sh("userdel bert")
        rounds(a)
        expect("line 2 of /etc/passwd" in rounds(b, status=1), "the damage is reported")
        expect(not lines(b, "bert") and b.text("passwd") == before, "only the user's lines are gone")


def a_machine_without_gshadow_keeps_the_others_consistent(site):
    with sharing(site, f"rm gshadow; {PEOPLE}") as (a, b):
        b.sh("grpck -r; groupadd staff")
        rounds(b, a)
        a.sh("userdel bert; groupdel staff")
        rounds(a, b, b)
        b.sh("grpck -r")
        expect(not any("gshadow" in key for key in _keys(site)) and a.text("gshadow") is None, "nothing is left over")


def system_accounts_of_login_defs_stay_local(site):
    with sharing(site, count=3) as (a, b, c):
        raise_minimum = "sed -i 's/ID_MIN 1000/ID_MIN 5000/' login.defs"
        a.sh(f"{raise_minimum}; useradd -r postgres; useradd carl; usermod -p new bert")
        c.sh(f"useradd -G sudo -p secret anna; {raise_minimum}")
        rounds(a, b, c, c)
        for machine in (b, c):
            expect(lines(machine, "carl") and not lines(machine, "postgres"), "only the person is synced")
            expect("bert:new:" in machine.text("shadow"), "a synced account stays synced")


def what_leaves_the_scope_is_deleted_nowhere(site):
    with sharing(site, f"{PEOPLE}; useradd -m carl") as (a, b):
        before = _keys(site)
        a.sh("useradd dora; usermod -p new bert")
        rounds(a, a, options="--except bert,carl,dora")
        expect(a.sh("stat -c %U /var/lib/home/carl") == "carl\n", "the user keeps the account and the home")
        b.sh("usermod -u 500 carl; groupdel sudo")
        rounds(b, b, status=1)
        expect(_keys(site) == before, "the cluster is unchanged")
        b.sh("groupadd -r sudo; usermod -u 1002 carl")
        rounds(b)
        expect("anna,bert" in lines(b, "sudo", "group"), "a group that appears later gets its members")


def subordinate_ids_and_nscd_follow_the_users(site):
    with sharing(site) as (a, b):
        b.sh("echo redis:100000:70000 | tee subuid >subgid; mkdir /run/nscd; touch /run/nscd/socket; "
             "printf '#!/bin/sh\\necho $* >>/etc/flushed\\n' >$ROOT/bin/nscd; chmod +x $ROOT/bin/nscd")
        a.sh("useradd carl; useradd dora")
        rounds(a, b)
        expect(lines(b, "carl", "subuid subgid") == "carl:170000:65536\n" * 2, "the user gets the first free range")
        expect(b.text("flushed") == "-i passwd\n-i group\n", "nscd is flushed")
        b.sh("gpasswd -A carl,redis adm")
        a.sh("userdel carl")
        rounds(a, b)
        expect(b.text("subuid") == "redis:100000:70000\ndora:235536:65536\n", "only the user's range is removed")
        expect(lines(b, "adm", "gshadow") == "adm:*:redis:\n", "the user administers no group")


def an_id_or_name_from_a_directory_service_is_held(site):
    with sharing(site) as (a, b):
        b.sh("mkdir userdb; sed -i 's/^passwd: files/& systemd/' nsswitch.conf")
        (b / "userdb/dora.user").write_text('{"userName":"dora","uid":1002,"gid":100}')
        os.symlink("dora.user", b / "userdb/1002.user")
        if not b.sh("getent passwd dora", status=None):
            raise Skip("libnss-systemd is missing")
        a.sh("useradd carl; useradd dora; useradd emil")
        rounds(a)
        expect("nsswitch.conf" in rounds(b, status=1), "the reason is shown")
        expect(lines(b, "emil") and not lines(b, "carl") + lines(b, "dora"), "only the free account arrives")


if __name__ == "__main__":
    run(Site(1), *cases_in(sys.modules[__name__]), needs=["useradd", "pwck"])
