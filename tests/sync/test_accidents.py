#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs sync publishes only finished, deliberate edits. An accident stays on its machine."""

import contextlib
import os
import re
import subprocess
import sys
import time

from lib.harness import Skip, enter_namespace, expect, save, scaled, sh, shifted_clocks, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site, tree

APP = "mkdir app; echo one >app/main; echo one >app/other"
RETURNED = "reverted to an earlier version"


def _wait_key(site, name, text):
    until(lambda: site[1].etcfs("get", f"/{name}", status=None) == text, ARRIVAL_SECONDS, f"/{name} has {text!r}")


def a_file_is_on_the_disk_before_it_is_recorded_or_published(site):
    with site.machines(1) as (a,):
        a.sh(APP)
        for words, script, paths in (("/etc/app", "echo two >app/new", ("/etc/app/new", "/etc/app")),
                                     ("--users", "useradd anna", ("/etc/passwd", "/etc/shadow", "/etc"))):
            a.sync(f"add --yes {words}")
            a.sh(f"{script}; strace -y -e trace=fsync -o $ROOT/calls etcfs sync add --yes {words}")
            calls = (a.root / "calls").read_text().split(".state")[0]
            expect(all(f"<{path}>" in calls for path in paths), calls)


def a_change_that_is_first_seen_after_a_reboot_is_held(site):
    with site.syncing(2, APP) as (a, b):
        a.settle().reboot().sh(": >app/main; rm app/other; echo half >app/new")
        a.serve().settle()
        expect(all("after a reboot" in a.holds()[f"/etc/app/{name}"] for name in ("main", "other", "new")), a.holds())
        a.sh("echo more >>app/new; echo later >app/later")
        b.wait_for("app/later", "later\n")
        expect([b.text(f"app/{name}") for name in ("main", "other", "new")] == ["one\n", "one\n", None], "none spread")
        a.sync("push /etc/app/new")
        b.wait_for("app/new", "half\nmore\n")
        a.sh("echo one | tee app/main app/other")
        a.wait_same()


SYSTEMCTL = """#!/bin/sh
echo "$*" >>$ROOT/asked
case "$*" in
is-system-running) cat $ROOT/system ;;
*FinishTimestampMonotonic*) cat $ROOT/finished ;;
*TriggeredBy*certbot.service) echo certbot.timer ;;
esac
"""
NO_LOGIN = 4294967295
CLOUD_INIT, CERTBOT = ("system.slice/cloud-final.service", NO_LOGIN), ("system.slice/certbot.service", NO_LOGIN)
CRON, SSH, UNKNOWN = ("system.slice/cron.service", 0), ("system.slice/ssh.service", 0), ("", NO_LOGIN)


def _begin_boot(machine, path="/etc/app"):
    """Reboots into a systemd that is still starting."""
    machine.settle(path).reboot().sh("mkdir -p /run/systemd/system; echo starting >$ROOT/system")
    (machine.root / "bin/systemctl").write_text(SYSTEMCTL)
    (machine.root / "bin/systemctl").chmod(0o755)
    machine.serve().settle(path).settle(path)
    if "sync_no_authors" in machine.log.read_text():
        raise Skip("fanotify is not available")


@contextlib.contextmanager
def _writing(machine, writer, script):
    """Runs the script in a shell for which the service sees this control group and login uid. It must make its changes
    with the shell's own commands."""
    with machine.begin(f"read line; {script}; echo; read line", stdin=subprocess.PIPE, stdout=subprocess.PIPE) as shell:
        for name, text in (("cgroup", f"0::/{writer[0]}\n"), ("loginuid", str(writer[1]))):
            (machine.root / f"{name}-{shell.pid}").write_text(text)
            sh(f"nsenter -m -t {machine.server.pid} "
               f"mount --bind {machine.root}/{name}-{shell.pid} /proc/{shell.pid}/{name}")
        print(file=shell.stdin, flush=True)
        expect(shell.stdout.readline() == "\n", "the change was made")
        yield


def _wait_boot_hold(machine, path):
    def causes():
        return [file["cause"] for each in machine.paths().values() for file in each["files"] if path in file["path"]]
    until(lambda: set(causes()) == {"changed-during-boot"}, ARRIVAL_SECONDS, f"{path} is held")


def during_a_boot_only_the_changes_of_people_and_timers_are_published(site):
    with site.syncing(1, f"{APP}; printf 'anna\\nbert\\ncarl\\n' >app/authorized_keys") as (a,):
        _begin_boot(a)
        for name, writer in (("script", CLOUD_INIT), ("cron", CRON), ("unknown", UNKNOWN)):
            with _writing(a, writer, f"echo one >app/{name}"):
                _wait_boot_hold(a, f"/etc/app/{name}")
        for name, writer, text in (("main", SSH, "two"), ("other", CERTBOT, "two"),
                                   ("authorized_keys", SSH, "anna\nbert"), ("authorized_keys", UNKNOWN, "anna")):
            with _writing(a, writer, f"echo '{text}' >app/{name}"):
                _wait_key(site, f"app/{name}", f"{text}\n")
        for name in ("main", "authorized_keys"):
            with _writing(a, CLOUD_INIT, f": >app/{name}"):
                _wait_boot_hold(a, f"/etc/app/{name}")
        expect(sorted(os.listdir(site[1] / "app")) == ["authorized_keys", "main", "other"], "no held file has spread")
        a.sync("push /etc/app/script")
        _wait_key(site, "app/script", "one\n")


def the_last_script_of_a_boot_is_held_but_no_later_one(site):
    with site.syncing(1, APP) as (a,):
        _begin_boot(a)
        a.kill()
        a.sh("echo two >app/main; mkdir prepared; echo one >prepared/old")
        time.sleep(0.05)  # file timestamps are coarse
        a.sh(f"echo running >$ROOT/system; echo {time.monotonic_ns() // 1000} >$ROOT/finished")
        a.serve()
        _wait_boot_hold(a, "/etc/app/main")
        a.settle().sh("rm $ROOT/asked")
        with _writing(a, CLOUD_INIT, "echo two >app/other"):
            _wait_key(site, "app/other", "two\n")
        a.sh("mv prepared app/")
        _wait_key(site, "app/prepared/old", "one\n")
        expect(not (a.root / "asked").exists(), "systemd is not asked again")


def a_file_that_arrives_after_the_boot_does_not_hide_a_boot_script(site):
    with site.syncing(1, APP) as (a,):
        _begin_boot(a)
        a.kill()
        a.sh("echo two >app/main")
        time.sleep(0.05)  # file timestamps are coarse
        a.sh(f"echo running >$ROOT/system; echo {time.monotonic_ns() // 1000} >$ROOT/finished")
        time.sleep(0.05)
        a.sh("echo one >app/later")
        a.serve()
        _wait_key(site, "app/later", "one\n")
        expect((site[1] / "app/main").read_text() == "one\n", "the script's change is not published")
        _wait_boot_hold(a, "/etc/app/main")


def a_boot_that_never_finishes_holds_nothing_after_ten_minutes(site):
    with site.syncing(1, APP) as (a,):
        _begin_boot(a)
        a.kill()
        a.serve("unshare", *shifted_clocks(601)).settle().sh("echo two >app/main")
        _wait_key(site, "app/main", "two\n")


def an_account_from_a_boot_script_is_held_but_a_lock_by_a_person_is_not(site):
    with site.syncing(1, "useradd -p secret anna", path="--users") as (a,):
        _begin_boot(a, "--users")
        with _writing(a, CLOUD_INIT, "echo debian:x:1500:100::/:/bin/sh >>passwd"):
            _wait_boot_hold(a, "debian")
        a.settle("--users").settle("--users")
        with _writing(a, SSH, 'text=$(sed s/secret/!secret/ shadow); echo "$text" >shadow'):
            until(lambda: "!secret" in site[1].etcfs("get", "/etcfs-users/anna:shadow"), ARRIVAL_SECONDS, "the lock")
        expect(not (site[1] / "etcfs-users/debian:passwd").exists(), "the new account has stayed here")


def an_offline_edit_is_checked_reloaded_and_published_even_after_a_reboot(site):
    options = "--check '! grep bad /etc/app/main' --reload 'cat /etc/app/main >>$ROOT/reloads'"
    with site.syncing(1, APP, options) as (a,):
        a.kill()
        a.serve("env", "ETCFS_DATA_DIR=/nowhere")
        # Otherwise the first round can see the edit before its event, whose round then races with the next edit.
        until(lambda: "sync_waits" in a.log.read_text(), ARRIVAL_SECONDS, "the first round has ended")
        a.sh("echo bad >app/main")
        until(lambda: "until you fix the local files" in a.log.read_text(), ARRIVAL_SECONDS, "the check fails")
        a.sh("echo two >app/main")
        until(lambda: "sync_reloaded" in a.log.read_text(), ARRIVAL_SECONDS, "the edit is reloaded")
        a.reboot().serve()
        _wait_key(site, "app/main", "two\n")
        a.settle()
        expect((a.root / "reloads").read_text() == "one\ntwo\n", (a.root / "reloads").read_text())


def a_save_on_a_full_disk_is_held_and_the_cluster_catches_up_later(site):
    for restarts in (False, True):
        with site.machines(1) as (a,):
            sh(f"cp -a {a.root} copy; mount -t tmpfs -o size=4m small {a.root}; cp -a copy/. {a.root}; rm -r copy",
               cwd=site.folder)
            try:
                a.log = site.folder / f"log-{restarts}"
                a.sh(f"{APP}; etcfs sync add /etc/app; ln app/main block")
                a.serve().settle()
                a.sh("! cat /dev/zero >$ROOT/fill; : >app/main~; mv app/main~ app/main")
                save(site[1] / "app/other", "two\n")
                a.settle()
                if restarts:
                    a.kill()
                os.unlink(a.root / "fill")
                (a.serve() if restarts else a).wait_for("app/other", "two\n")
                a.settle().sh("echo later >app/later")
                _wait_key(site, "app/later", "later\n")
                expect("disk was full" in a.holds()["/etc/app/main"], a.holds())
                expect(site[1].etcfs("get", "/app/main") == "one\n", "the empty file has stayed here")
            finally:
                a.kill()
                sh(f"umount -l {a.root}")


def root_can_edit_while_only_its_reserve_is_left(site):
    with site.machines(1) as (a,):
        sh("mkfs.ext4 -q -m 30 -d etc disk 32M && mount -o loop disk etc", cwd=a.root)
        try:
            a.sh(f"{APP}; chown redis app/other; etcfs sync add /etc/app; "
                 "setpriv --reuid 5 --regid 60 --clear-groups cat /dev/zero >fill || echo two | tee app/main app/other")
            said = a.sync("add /etc/app", status=1)
            expect("published  /etc/app/main" in said and "other: it changed while the disk was full" in said, said)
        finally:
            sh("umount -l etc", cwd=a.root)


def a_restore_does_not_roll_the_cluster_back(site):
    changes = "echo two >main; rm other; echo new >new"
    for change, restore in ((changes, "rm -r app; cp -a $ROOT/backup app"),
                            (changes, "rm -r app; cp -r $ROOT/backup app"),
                            ("echo new >new", "rsync -a --delete $ROOT/backup/ app"),
                            ("echo two >main", "cp -a $ROOT/backup/. app")):
        with site.machines(2) as machines:
            machines[0].sh(APP)
            for machine in machines:
                machine.sh("etcfs sync add /etc/app; touch -d -1hour app app/*; cp -a app $ROOT/backup")
            machines[0].sh(f"cd app; {change}")
            for machine in machines:
                machine.sync("add /etc/app")
                newest = tree(machine / "app")
                machine.sh(restore)
                machine.serve().settle()
                expect(tree(site[1] / "app") == newest, f"{restore} on {machine.name} has changed the cluster")
                expect(RETURNED in machine.sync("", status=1), "the machine says so")
                machine.sync("pull --yes /etc/app")
                expect(tree(machine / "app") == newest, "pull repairs it")


def a_restore_of_all_of_etc_is_recognized_while_the_service_runs(site):
    with site.syncing(1, APP) as (a,):
        a.kill()
        a.sh("touch -d -1hour app app/*; cp -a . $ROOT/backup")
        listed = (a / "etcfs-sync/etc:app").stat().st_mtime
        until(lambda: time.time() > listed + 2, ARRIVAL_SECONDS, "rsync can tell the backup from the present")
        a.serve().settle().sh("echo two >app/main; echo new >app/new")
        a.settle().sh("rsync -a --delete $ROOT/backup/app/ app; sleep 0.3; rsync -a --delete $ROOT/backup/ .")
        expect(all(RETURNED in a.settle().holds()[f"/etc/app/{name}"] for name in ("main", "new")), a.holds())


def an_incoming_file_does_not_hide_the_deletions_of_a_restore(site):
    with site.machines(1) as (a,):
        a.sh(f"{APP}; touch app/busy app/new; etcfs sync add /etc/app; rm app/new; touch -d -1hour app")
        save(site[1] / "app/main", "two\n")
        with a.begin("until test -e $ROOT/stop; do : >>app/busy; done") as writer:
            try:
                a.serve().wait_for("app/main", "two\n")
            finally:
                (a.root / "stop").touch()
                writer.wait()
        expect(RETURNED in a.settle().holds().get("/etc/app/new", ""), f"the deletion is held: {a.holds()}")


def an_incoming_file_does_not_hide_the_deletion_of_all_files(site):
    with site.machines(1) as (a,):
        a.sh(f"{APP}; etcfs sync add /etc/app; rm app/*")
        save(site[1] / "app/new", "new\n")
        a.serve().wait_for("app/new", "new\n")
        expect(sorted(a.settle().holds()) == ["/etc/app/main", "/etc/app/other"], f"both are held: {a.holds()}")
        expect(sorted(os.listdir(site[1] / "app")) == ["main", "new", "other"], "the cluster still has the files")


def a_backup_from_before_the_first_add_rolls_nothing_back(site):
    for restore, paths in (("tar xf $ROOT/etc.tar ./app ./ssh", "/etc/app /etc/ssh/keys"),
                           ("rsync -a $ROOT/backup/ .", "/etc/hosts"),
                           ("tar xf $ROOT/etc.tar; touch new", "/etc/hosts")):
        with site.machines(1) as (a,):
            a.sh(f"{APP}; mkdir ssh/keys; touch machine-id ssh/keys/anna ssh/keys/leaver; "
                 "find . | xargs touch -d -1hour; tar cf $ROOT/etc.tar .; cp -a . $ROOT/backup; touch machine-id; "
                 "echo two >app/main; rm ssh/keys/leaver; echo '10.0.0.9 db' >>hosts")
            a.sync(f"add -y {paths}")
            newest = tree(site[1] / "")
            a.sh(restore)
            said = a.sync(f"add {paths}", status=1)
            expect(tree(site[1] / "") == newest and said.count(RETURNED) == len(paths.split()), f"{restore}: {said}")


def a_key_from_a_backup_that_is_older_than_all_known_versions_is_removed(site):
    with site.machines(1) as (a,):
        a.sh("mkdir ssh/keys; touch machine-id; printf 'ssh-rsa kept\\nssh-rsa stolen\\n' >ssh/keys/anna; "
             "find . | xargs touch -d -1hour; tar cf $ROOT/etc.tar .; touch machine-id; sed -i /stolen/d ssh/keys/anna")
        a.sync("add -y /etc/ssh/keys")
        a.sh("tar xf $ROOT/etc.tar")
        a.sync("add /etc/ssh/keys", status=None)
        expect(a.text("ssh/keys/anna") == "ssh-rsa kept\n", "the cluster's version is back")


def an_edit_just_before_a_shutdown_is_published(site):
    check = "! test -e $ROOT/slow || { echo >$ROOT/slow; while test -e $ROOT/slow; do sleep 0.2; done; }"
    with site.syncing(1, APP, f"--check '{check}'") as (a,):
        for text, slow in (("two\n", None), ("three\n", a.root / "slow")):
            a.settle()
            if slow:
                slow.touch()
            save(a / "app/main", text)
            until(lambda: not slow or slow.read_text(), ARRIVAL_SECONDS, "the check runs")
            a.server.terminate()
            a.server.wait(scaled(10))
            a.reboot().sh("rm -f $ROOT/slow")
            a.serve()
            _wait_key(site, "app/main", text)


def new_edits_and_reverts_are_published(site):
    with site.syncing(2, APP) as (a, b):
        for script in ("echo two >app/main; rm app/other; echo new >app/new", "echo one >app/main",
                       "echo old >$ROOT/file; touch -d -1year $ROOT/file; cp -p $ROOT/file app/main"):
            a.settle().kill()
            a.sh(script)
            a.serve().settle()
            expect(tree(site[1] / "app") == tree(a / "app"), f"{script} while the service was stopped")
        b.settle().sh("echo one >app/main")
        a.wait_for("app/main", "one\n")


def files_that_are_checked_together_are_held_together(site):
    check = "--check 'test ! -e /etc/app/needs || grep mine /etc/app/other'"
    with site.machines(1) as (a,):
        a.sh(f"{APP}; etcfs sync add /etc/app {check}; head -c 2000000 /dev/zero >app/table; echo two >app/main")
        for words in (f"add /etc/app {check}", "push /etc/app"):
            expect("main: it is checked together with /etc/app/table" in a.sync(words, status=1), "it is too large")
        a.sh("echo small >app/table; echo mine >app/other")
        save(site[1] / "app/other", "theirs\n")
        for _ in range(2):
            expect("together with /etc/app/other" in a.sync(f"add /etc/app {check}", status=1), "one has a conflict")
        expect(site[1].etcfs("get", "/app/main") == "one\n", "nothing was published")
        a.sync("push /etc/app/main /etc/app/table")
        a.sh("echo later >app/main")
        expect("published  /etc/app/main" in a.sync(f"add /etc/app {check}", status=1), "a later edit stands alone")
        a.sh("touch app/needs")
        expect("depends on a file that is on hold" in a.sync(f"add /etc/app {check}", status=1), "unless it needs it")


def a_mask_stays_on_its_machine(site):
    with site.machines(2) as (a, b):
        a.sh("mkdir -p systemd/system; cd systemd/system; echo unit | tee app.service other.service")
        for machine in (a, b):
            machine.sync("add /etc/systemd/system")
        a.sh("cd systemd/system; ln -s /dev/null nginx.service; ln -sf /dev/null app.service")
        for machine in (a, b):
            machine.sync("add /etc/systemd/system")
        expect({text for _, text in tree(b / "systemd/system").values()} == {"unit\n"}, "the other has its units")
        a.sh("cd systemd/system; rm nginx.service app.service; etcfs sync add /etc/systemd/system")
        expect(tree(a / "systemd/system") == tree(b / "systemd/system"), "unmasking deletes nothing")


def the_links_of_systemctl_stay_on_their_machine(site):
    with site.machines(2) as (a, b):
        add, alias = "etcfs sync add /etc/systemd/system", "systemd/system/syslog.service"
        # This alias is in the cluster, as after a release that synced it.
        sh("mkdir -p systemd/system; ln -s /lib/rsyslog.service " + alias, cwd=site[1].mount)
        for machine in (a, b):
            machine.sh(f"mkdir -p systemd/system; ln -s /lib/rsyslog.service {alias}; {add}")
        a.sh(f"rm {alias}; cd systemd/system; ln -s /lib/ssh.service sshd.service; echo unit >app.service; {add}")
        expect(b.sh(f"{add} >/dev/null 2>&1; ls systemd/system").split() == ["app.service", "syslog.service"], "b")
        expect(a.sh(f"{add} >/dev/null 2>&1; ls systemd/system").split() == ["app.service", "sshd.service"], "a")
        (site[1] / alias).unlink()
        b.sh(f"{add}; test -L {alias}")
        said = b.sh("etcfs undo --yes /systemd/system 2>&1")
        expect((site[1] / alias).is_symlink() and "local change" not in said, f"a link is no local edit: {said}")


def a_mount_that_comes_or_goes_is_no_edit(site):
    with site.machines(1) as (a,):
        mount = "mount --bind $ROOT/volume app/certs"
        a.sh(f"{APP}; mkdir app/certs $ROOT/volume; echo key >$ROOT/volume/key; {mount}; etcfs sync add /etc/app")
        expect("key: it changed because a filesystem was mounted" in a.sync("add /etc/app", status=1), "it is missing")
        a.sh(f"{mount}; etcfs sync add /etc/app")
        a.sh(f"{mount}; mount --bind app/certs/key app/main; etcfs sync add /etc/app", status=1)
        expect([site[1].etcfs("get", f"/app/{name}") for name in ("certs/key", "main")] == ["key\n", "one\n"], "keys")


def a_path_that_becomes_a_link_or_an_empty_hosts_is_held(site):
    with site.syncing(1, "echo one >app.conf", path="/etc/app.conf /etc/hosts") as (a,):
        a.sh("cp app.conf $ROOT/moved; ln -sf $ROOT/moved app.conf; : >hosts")
        holds = a.settle("/etc/app.conf").settle("/etc/hosts").holds()
        expect("symbolic link" in holds["/etc/app.conf"] and "emptied" in holds["/etc/hosts"], holds)
        expect(site[1].etcfs("get", "/app.conf") == "one\n" and "localhost" in site[1].etcfs("get", "/hosts"), "keys")


def the_output_of_a_reload_is_not_published(site):
    with site.syncing(1, APP, "--reload 'date +%N >/etc/app/table.db; echo >>$ROOT/reloads'") as (a,):
        a.wait_held("/etc/app/table.db", "reload rewrites it")
        a.settle().sh("rm $ROOT/reloads; echo two >app/main")
        _wait_key(site, "app/main", "two\n")
        a.settle().settle()
        expect((a.root / "reloads").read_text() == "\n" and not (site[1] / "app/table.db").exists(), "there is no loop")


def the_output_of_a_reload_is_not_published_after_a_crash(site):
    reload = "test ! -e $ROOT/generates || date +%N >/etc/app/table.db; while test -e $ROOT/hold; do sleep 0.05; done"
    with site.syncing(1, APP, f"--reload '{reload}'") as (a,):
        a.settle().sh("touch $ROOT/generates $ROOT/hold; echo two >app/main")
        until(lambda: a.text("app/table.db"), ARRIVAL_SECONDS, "the reload has written its file")
        a.kill()
        a.sh("rm $ROOT/hold; echo edited >app/new")
        a.serve()
        _wait_key(site, "app/new", "edited\n")
        expect(not (site[1] / "app/table.db").exists(), "only the edit is published")


def an_edit_during_a_reload_is_published(site):
    with site.syncing(1, APP, "--reload 'test ! -p $ROOT/gate || { cat $ROOT/gate; rm $ROOT/gate; }'") as (a,):
        a.sh("mkfifo $ROOT/gate; echo two >app/main; { echo three >app/main; } 3>$ROOT/gate")
        _wait_key(site, "app/main", "three\n")
        a.wait_same()


def a_receive_only_machine_never_publishes(site):
    with site.machines(1) as (a,):
        sh(APP, cwd=site[1].mount)
        a.sh("etcfs sync add --receive-only /etc/app; echo mine >app/main")
        expect("--receive-only" in a.sync("push /etc/app", status=1), "not even by push")
        save(site[1] / "app/other", "two\n")
        a.serve().wait_for("app/other", "two\n")
        expect(site[1].etcfs("get", "/app/main") == "one\n", "the edit has stayed here")


def add_offers_a_push_unless_the_new_options_forbid_it(site):
    with site.machines(2) as machines:
        sh(APP, cwd=site[1].mount)
        for machine, option in zip(machines, ("--receive-only", "")):
            machine.sh("mkdir app; echo mine >app/main")
            said = machine.add_held(f"{option} /etc/app")
            expect("sync pull /etc/app " in said and ("sync push /etc/app " in said) == (option == ""), said)


def new_names_come_first_then_links_then_deletions(site):
    with site.machines(1) as (a,):
        a.sh("mkdir -p app/old; cd app; echo 1 | tee old/gone a; ln -s old current; etcfs sync add /etc/app")
        sh("mkdir z; echo 2 | tee z/new a; ln -sfn z current; rm -r old", cwd=site[1] / "app")
        a.sh("strace -e trace=renameat2 -o $ROOT/calls etcfs sync add /etc/app")
        order = re.findall(r'"([a-z]+)"', (a.root / "calls").read_text())
        expect(order == ["z", "new", "a", "current", "gone"], order)


def files_arrive_on_a_filesystem_without_rename_flags(site):
    with site.machines(1) as (a,):
        a.sh(f"{APP}; etcfs sync add /etc/app; echo mine >app/main")
        sh("echo two >main; rm other; mkdir d; echo new >d/new", cwd=site[1] / "app")
        a.sh("strace -o /dev/null -e trace=renameat2 -e inject=renameat2:error=EINVAL etcfs sync pull -y /etc/app")
        expect(tree(a / "app") == tree(site[1] / "app"), "all have arrived")
        expect(a.sh("cat etcfs-sync/.kept/*/etc/app/main") == "mine\n", "the old file is kept")


def nothing_is_left_out_silently(site):
    with site.machines(1) as (a,):
        a.sh(f"{APP}; mkdir app/d; etcfs sync add /etc/app; touch app/d/f~; mkdir -p app/{'deep/' * 70}")
        sh("rmdir d; ln -s main d", cwd=site[1] / "app")
        said = a.sync("add /etc/app", status=1)
        expect("64 directories deep" in said and "remove /etc/app/d/f~" in said, said)
        a.sh("mkdir top; echo secret >top/file; etcfs sync add /etc/top/file; chmod 700 top")
        expect("can still read its files on the mount" in a.sync("status /etc/top/file", status=None), "it warns")


def a_save_lists_only_its_own_file(site):
    with site.machines(2) as (a, b):
        a.sh(f"{APP}; touch app/a app/b app/z")
        for machine in (a, b):
            machine.sync("add /etc/app")
            machine.serve("strace", "-D", "-f", "-e", "trace=newfstatat", "-o", machine.root / "calls").settle()
        a.settle()
        before = (b.root / "calls").read_text().count('"other"')
        for number in range(10):
            a.sh(f"echo {number} >app/main")
            b.wait_for("app/main", f"{number}\n")
        count = (b.root / "calls").read_text().count('"other"') - before
        expect(before > 0 and count < 5, f"the receiver has looked at another file {count} times")
        a.sh("rm app/a app/z")
        b.wait_for("app/z", None)
        a.sh("rm app/*")
        expect(len(a.settle().holds()) == 3, "such rounds have forgotten no file, and recognize a mass deletion")


if __name__ == "__main__":
    run(Site(2), *cases_in(sys.modules[__name__]), needs=["strace", "rsync", "useradd"],
        prepare=lambda: enter_namespace("--mount"),
        essential=[a_change_that_is_first_seen_after_a_reboot_is_held, a_receive_only_machine_never_publishes])
