#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Deleting or locking an account reaches every machine, and stays in effect."""

import contextlib
import os
import re
import subprocess
import sys

from lib.accounts import FILES, PEOPLE, lines, rounds, sharing
from lib.harness import expect, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site

SAVE = f"cp {FILES} $ROOT"
CHECK_OUT = f"for file in {FILES}; do cat $ROOT/$file >$file; done"
HOME = "/var/lib/home/bert"
LOG_IN = (f"install -d -o bert -g bert {HOME}; touch {HOME}/file; "
          "install -D -m 600 -o bert /dev/null /var/spool/cron/crontabs/bert")
UID = 20000 + os.getpid() % 30000  # All tests see each other's processes.
WITH_RARE_UID = f"{PEOPLE} -u {UID}"
AS_BERT = f"setpriv --reuid {UID} --regid {UID} --clear-groups"


def _is_suspended(machine):
    fields = lines(machine, "bert", "shadow").split(":")
    return fields[1].startswith("!") and fields[7] == "1"


def _copy_image(source, machine):
    machine.sh(f"cd {source.etc}; cp {FILES} /etc")


def a_revocation_wins_a_conflict_in_both_directions(site):
    for revocation in ("userdel bert", "usermod -L bert", "usermod -e 1 bert", "usermod -s /sbin/nologin bert"):
        for order in (1, -1):
            with sharing(site) as (a, b):
                a.sh(f"usermod -c here -f 9 bert; {revocation}")
                b.sh("usermod -c there -p other bert")
                files = FILES if "userdel" in revocation else "passwd" if "nologin" in revocation else "shadow"
                revoked = lines(a, "bert", files)
                rounds(*(a, b)[::order], b, status=0 if "userdel" in revocation else None)
                expect(lines(a, "bert", files) == lines(b, "bert", files) == revoked, f"{revocation}, order {order}")


def a_revocation_reaches_a_machine_that_publishes_nothing(site):
    for state in ("receive-only", "rebooted", "paused"):
        with sharing(site) as (a, b):
            options = "--receive-only" if state == "receive-only" else ""
            if state == "rebooted":
                b.reboot()
            if state == "paused":
                b.sync("pause --users")
            b.sh("usermod -c own -p own bert")
            rounds(b, options=options, status=None)
            for revocation, files in (("gpasswd -d bert sudo", "group"), ("usermod -L bert", "shadow"),
                                      ("userdel bert", FILES)):
                a.sh(revocation)
                rounds(a)
                rounds(b, options=options, status=None)
                expect(lines(b, "bert", files) == lines(a, "bert", files), f"{revocation} when {state}")


def a_tool_can_undo_another_machines_revocation(site):
    with sharing(site) as (a, b):
        before = lines(a, "bert")
        a.sh("usermod -L bert; gpasswd -d bert sudo")
        rounds(a, b)
        b.sh("usermod -U bert; gpasswd -a bert sudo")
        rounds(b, a)
        expect(lines(a, "bert") == before, "the earlier state is published")


def old_files_undo_no_revocation(site):
    for restore in (CHECK_OUT, f"cd $ROOT; cp -p {FILES} /etc"):
        with sharing(site, f"{PEOPLE}; useradd -G sudo -p secret carl") as (a, b):
            b.sh(f"{SAVE}; cd $ROOT; touch -d yesterday {FILES}")
            a.sh("usermod -L bert; gpasswd -d carl sudo; useradd dora")
            rounds(a, b)
            before = lines(a, "")
            b.sh(restore)
            rounds(b, b, a, status=None)
            expect(lines(a, "") == before, restore)
            expect(restore == CHECK_OUT or lines(b, "bert") + lines(b, "dora") == lines(a, "bert") + lines(a, "dora"),
                   "files from a backup are brought up to date")


def a_pause_does_not_protect_restored_access(site):
    with sharing(site, f"{PEOPLE}; useradd -G sudo -p secret carl") as (a, b):
        b.sh(f"{SAVE}; cd $ROOT; touch -d yesterday {FILES}")
        a.sh("usermod -L bert; gpasswd -d carl sudo")
        rounds(a, b)
        b.sh(f"etcfs sync pause --users; cd $ROOT; cp -p {FILES} /etc")
        rounds(b, status=None)
        expect(lines(b, "bert") + lines(b, "carl") == lines(a, "bert") + lines(a, "carl"), "both are revoked again")


def deleting_the_only_person_is_not_a_mass_deletion(site):
    with sharing(site, "useradd bert") as (a, b):
        a.sh("userdel bert")
        rounds(a, b)
        expect(not lines(b, "bert"), "the deletion arrives")
        a.sh("useradd carl; useradd dora")
        rounds(a, b)
        a.sh("userdel carl; userdel dora")
        rounds(a, status=1)
        rounds(b)
        expect(lines(b, "carl") and lines(b, "dora"), "deleting several is held")
        a.sync("push --yes --users")
        rounds(b)
        expect(not lines(b, "carl"), "the receiver honours the push")
        a.sh("useradd emil; useradd finn")
        rounds(a, b)
        for key in (site[1] / "etcfs-users").glob("[ef]*"):
            key.unlink()
        expect("removed in the cluster" in rounds(b, status=1), "tombstones of others hide no mass deletion")


def a_local_revocation_wins_even_where_the_cluster_wins_conflicts(site):
    with sharing(site) as (a, b):
        a.sh("usermod -p first anna; usermod -p first bert")
        b.sh("usermod -p second anna; usermod -L bert")
        rounds(a)
        rounds(b, options="--on-conflict cluster", status=None)
        rounds(a)
        expect("anna:first:" in b.text("shadow") and "bert:!secret:" in a.text("shadow"), "only the lock wins")


def a_lock_in_the_base_does_not_win(site):
    with sharing(site) as (a, b):
        a.sh("usermod -L bert")
        rounds(a, b)
        for first, second in ((a, b), (b, a)):
            first.sh(f"usermod -f 1{first.name[1]} bert")
            second.sh("usermod -p new bert")
            rounds(first)
            rounds(second, status=1)
            expect("bert:new:" in second.text("shadow"), "an ordinary conflict is held")
            second.sync("pull --yes --users bert")


def a_conflict_from_the_first_add_blocks_no_revocation(site):
    with sharing(site, count=3) as (a, _, c):
        c.sh(f"{PEOPLE}; usermod -c other -p other bert")
        rounds(c, status=1)
        for revocation, files in (("gpasswd -d bert sudo", "group"), ("usermod -L bert", "shadow"),
                                  ("userdel bert", FILES)):
            a.sh(revocation)
            rounds(a, c, status=None)
            expect(lines(c, "bert", files) == lines(a, "bert", files), revocation)


def deleting_a_namesake_makes_way_for_the_clusters_user(site):
    with sharing(site, count=3) as (a, _, c):
        c.sh(f"{PEOPLE}; usermod -u 1500 bert")
        before = lines(a, "bert")
        rounds(c, status=1)
        c.sh("userdel bert")
        rounds(c, a)
        expect(lines(c, "bert") == lines(a, "bert") == before, "both have the cluster's bert")


def an_old_image_restores_no_user_and_no_membership(site):
    with sharing(site, f"{PEOPLE}; useradd -G sudo carl", count=3) as (a, b, c):
        _copy_image(a, c)
        before = lines(a, "bert", "passwd shadow")
        a.sh("userdel bert; gpasswd -d carl sudo")
        rounds(a, b)
        site[1].etcfs("compact", "--yes")
        expect("deleted in the cluster" in rounds(c, c, status=1) and _is_suspended(c), "held and suspended")
        rounds(b)
        expect(not lines(b, "bert") and "carl" not in lines(b, "sudo"), "nothing comes back")
        c.sync("push --yes --users bert")
        rounds(b)
        expect(lines(b, "bert", "passwd shadow") == lines(c, "bert", "passwd shadow") == before, "push restores bert")


def an_arriving_user_inherits_no_revoked_membership(site):
    with sharing(site, count=3) as (a, _, c):
        _copy_image(a, c)
        c.sh("sed -i /^bert:/d passwd shadow")
        a.sh("gpasswd -d bert sudo")
        rounds(a, c, c, a, status=None)
        expect("bert" not in lines(a, "sudo"), "the membership is not published")
        expect("sudo" not in c.sh("id bert"), "the user has arrived without it")


def an_old_image_gets_the_locks_that_it_has_missed(site):
    with sharing(site, f"{PEOPLE}; useradd -p secret carl; useradd dora", count=3) as (a, _, c):
        _copy_image(a, c)
        c.sh("usermod -p mine dora")
        a.sh("usermod -L bert; usermod -p other -e 1 carl")
        rounds(a)
        rounds(c, status=1)
        expect(all(lines(c, user) == lines(a, user) for user in ("bert", "carl")), "both are locked")
        expect(list(c.holds()) == ["dora in /etc/shadow"], "an account that never had a password is not a lock")


def a_new_user_inherits_nothing_from_a_suspended_one(site):
    with sharing(site, count=3) as (a, _, c):
        a.sh("groupadd -g 2000 staff")
        _copy_image(a, c)
        c.sh("gpasswd -a bert staff")
        a.sh("userdel bert")
        rounds(a, c, status=None)
        a.sh("useradd -p new bert")
        created = lines(a, "bert")
        rounds(a, c, a, status=None)
        expect(lines(a, "bert") == lines(c, "bert") == created, "the new user replaces the old one")


def a_checkout_restores_no_user_but_useradd_does(site):
    with sharing(site) as (a, b):
        before = lines(a, "bert")
        for machine, other in ((a, b), (b, a)):
            machine.sh(SAVE)
            a.sh(f"userdel bert; useradd -u 200{machine.name[1]} new{machine.name}")
            rounds(a, b)
            machine.sh(CHECK_OUT)
            rounds(machine, status=1)
            machine.sh("usermod -c changed bert")
            rounds(machine, status=1)
            rounds(other)
            expect(not lines(other, "bert") and _is_suspended(machine), "the user stays deleted")
            expect(lines(other, f"new{machine.name}", "passwd"), "a newer user stays")
            machine.sync("pull --yes --users")
            machine.sh("useradd -u 1001 -G sudo -p secret -c first bert; usermod -c '' bert")
            rounds(machine, other)
            expect(lines(other, "bert", "passwd group") == lines(machine, "bert", "passwd group") and
                   lines(other, "bert", "passwd") in before, "useradd creates the same line again")


def a_deletion_without_a_tombstone_gets_one(site):
    with sharing(site, count=3) as (a, _, c):
        _copy_image(a, c)
        for key in (site[1] / "etcfs-users").glob("bert:*"):
            key.unlink()
        rounds(a)
        rounds(c, status=1)
        expect(_is_suspended(c), "the image's user is known to be deleted")


def the_service_deletes_and_recreates_a_user(site):
    with site.syncing(2, PEOPLE, path="--users --groups sudo") as (a, b):
        for machine, other in ((a, b), (b, a)):
            a.sh("userdel bert")
            until(lambda: not lines(b, "bert"), ARRIVAL_SECONDS, "the deletion arrives")
            machine.sh("useradd -G sudo -p secret bert")
            until(lambda: lines(other, "bert") == lines(machine, "bert"), ARRIVAL_SECONDS, "the new user arrives")


def an_administrator_with_a_key_and_passwordless_sudo_counts(site):
    key = "echo 'AuthorizedKeysFile /etc/ssh/%u.pub' >ssh/sshd_config; echo ssh-ed25519 AAAA >ssh/anna.pub"
    rule = "mkdir -p sudoers.d; echo '%sudo ALL=(ALL:ALL) NOPASSWD: ALL' >sudoers.d/rule"
    for almost, rest in ((key, rule), (rule, key), (f"{key}; {rule.replace(': ALL', ': /bin/ls')}", rule)):
        with sharing(site, "useradd -G sudo anna; useradd -G sudo -p secret bert") as (a, b):
            before = lines(b, "bert")
            a.sh("userdel bert")
            b.sh(almost)
            rounds(a)
            expect("without an administrator" in rounds(b, status=1) and lines(b, "bert") == before, almost)
            b.sh(rest)
            rounds(b)
            expect(not lines(b, "bert"), "anna can take over")


def the_last_administrator_keeps_a_shell_that_exists(site):
    with sharing(site) as (a, b):
        for user, status in (("bert", 0), ("anna", 1)):
            a.sh(f"usermod -s /var/lib/zsh {user}")
            rounds(a)
            said = rounds(b, status=status)
        expect("install the shell /var/lib/zsh" in said, said)
        b.sh("ln -s /bin/sh /var/lib/zsh")
        rounds(b)


def a_deleted_users_home_and_crontab_are_secured(site):
    for script in ("userdel bert", "userdel bert; useradd carl"):
        with sharing(site) as (a, b):
            a.sh(f"{LOG_IN}; {script}")
            b.sh(LOG_IN)
            rounds(a, b)
            for machine in (a, b):
                expect(machine.sh(f"stat -c %u:%g:%a {HOME}; ls {HOME}") == "0:0:700\nfile\n", script)
                (crontab,) = os.listdir(machine.root / "var/spool/cron/crontabs")
                expect(crontab.startswith(".bert.deleted"), "the crontab is disabled, and kept")


def other_homes_are_left_alone(site):
    for owner, script in ((1000, "userdel bert"), (1001, "usermod -l robert bert"), (1001, "sed -i '$d' passwd")):
        with sharing(site) as (a, b):
            a.sh(script)
            for machine in (a, b):
                machine.sh(f"install -d -o {owner} {HOME}")
                rounds(machine, status=None)
                expect(machine.sh(f"stat -c %u:%a {HOME}") == f"{owner}:755\n", script)


def a_home_that_cannot_be_secured_holds_only_the_new_user(site):
    with sharing(site) as (a, b):
        a.sh("userdel bert; useradd carl")
        rounds(a)
        said = b.sh(f"{LOG_IN}; mount -o bind,ro {HOME} {HOME}; etcfs sync add --yes --users --groups sudo", status=1)
        expect("cannot be restricted to root" in said and not lines(b, "bert") and not lines(b, "carl"), said)
        rounds(b)
        expect(lines(b, "carl") and b.sh(f"stat -c %u {HOME}") == "0\n", "a later round completes it")


@contextlib.contextmanager
def _running(machine, prefix=AS_BERT):
    """A process that ends with the block."""
    with machine.begin(f"exec {prefix} cat", stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        print(file=process.stdin, flush=True)
        expect(process.stdout.readline() == "\n", f"'{prefix}' runs")
        yield process


def a_deletion_is_not_done_while_the_user_has_processes(_):
    with Site(2) as site, sharing(site, WITH_RARE_UID) as (a, b):
        for machine in (a, b):
            machine.serve().wait_same()
        with _running(b) as process:
            a.sh("userdel bert")
            until(lambda: not lines(b, "bert"), ARRIVAL_SECONDS, "the account goes immediately")
            for said in a.sh("etcfs rollout --wait --users", status=1), b.sync("", status=1):
                expect(re.search(rf"bert's former UID {UID} .* '(pkill -KILL -u {UID}|kill -KILL {process.pid})'",
                                 " ".join(said.split())), said)
            a.sh(f"useradd -u {UID} carl; useradd dora")
            until(lambda: lines(b, "dora"), ARRIVAL_SECONDS, "other changes arrive")
            expect(not lines(b, "carl", "passwd") and process.poll() is None, "carl is held, and nothing is killed")
        until(lambda: lines(b, "carl", "passwd"), ARRIVAL_SECONDS, "carl arrives when the process has ended")
        a.sh("etcfs rollout --wait --users")


def only_processes_in_roots_containers_are_not_the_users(site):
    other_etc = "sh -c 'mount -t tmpfs none /etc && exec \"$@\"' sh"
    for prefix, counts in ((f"{other_etc} {AS_BERT}", False), (f"{AS_BERT} unshare -Urm {other_etc}", True),
                           (f"setpriv --ruid {UID}", True), (f"setpriv --euid {UID}", True)):
        with sharing(site, WITH_RARE_UID) as (a, b):
            a.sh("userdel bert")
            rounds(a)
            with _running(b, prefix):
                expect(("still has processes" in rounds(b, status=None)) == counts, prefix)
            rounds(b)


def the_processes_of_the_same_or_a_later_user_hold_nothing(site):
    with sharing(site, WITH_RARE_UID) as (a, b), _running(b):
        a.sh("usermod -l robert bert")
        rounds(a, b)
        expect(lines(b, "robert", "passwd"), "a renamed user keeps the uid")
    with sharing(site, WITH_RARE_UID) as (a, b):
        b.sh(f"userdel bert; useradd -u {UID} carl")
        with _running(b):
            rounds(b, a)


def the_old_uid_of_a_renumbered_user_is_not_free_either(site):
    with sharing(site, WITH_RARE_UID) as (a, b):
        with _running(b):
            a.sh("usermod -u 1500 bert")
            rounds(a, b)
            a.sh(f"useradd -u {UID} carl")
            rounds(a)
            expect("still has processes" in rounds(b, status=1) and not lines(b, "carl", "passwd"), "carl is held")
        rounds(b)


def a_local_useradd_does_not_hide_the_deleted_users_processes(site):
    with sharing(site, WITH_RARE_UID) as (a, b):
        with _running(b):
            a.sh("userdel bert")
            rounds(a)
            rounds(b, status=1)
            b.sh(f"useradd -u {UID} carl")
            expect("still has processes" in rounds(b, status=1), "bert's process has become carl's")
        rounds(b)


def old_files_undo_neither_a_lock_nor_the_removal_from_a_group(site):
    people = "useradd -G sudo -p a anna; useradd -G sudo -p b bert"
    for is_running in (True, False):
        with site.syncing(2, people, "--groups sudo", path="--users") as (a, b):
            b.sh("mkdir $ROOT/old; cp shadow group gshadow $ROOT/old")
            a.sh("usermod -L -G '' bert")
            until(lambda: "bert:!b" in b.text("shadow"), ARRIVAL_SECONDS, "the lock arrives")
            b.wait_same()
            if not is_running:
                b.kill()
            b.sh("cp $ROOT/old/* .")
            if is_running:
                for name in ("bert in /etc/shadow", "bert in group sudo"):
                    b.wait_held(name, "revoked on another machine")
            else:
                b.sync("add --yes --users --groups sudo")
                expect("bert:!b" in b.text("shadow") and "sudo" not in b.sh("id bert"), "both are revoked again")


def a_checkout_from_before_a_new_user_deletes_nobody(site):
    with site.machines(1) as (a,):
        a.sh(f"mkdir .git; useradd anna; {SAVE}; useradd bert; etcfs sync add --yes --users; {CHECK_OUT}")
        a.sync("add --yes --users", status=1)
        expect((site[1] / "etcfs-users/bert:passwd").exists(), "the cluster still has the user")


if __name__ == "__main__":
    run(Site(1), *cases_in(sys.modules[__name__]), needs=["useradd", "pwck"])
