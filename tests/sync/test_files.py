#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs sync keeps files of /etc the same on all machines, and holds what would lose a change."""

import errno
import fcntl
import json
import os
import re
import sys
import time
import urllib.request

from lib.harness import expect, save, sh, until
from lib.recorder import Recorder
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site, tree

APP = "mkdir -p app/conf.d; echo one >app/main; echo site >app/conf.d/site"


def _alike(first, *others, name="app"):
    def are_alike():
        try:
            return all(tree(first / name) == tree(other / name) for other in others)
        except OSError as error:
            if error.errno not in (errno.ENOENT, errno.ENOTDIR, errno.EISDIR, errno.EINVAL):
                raise
            return False  # a name has gone or changed its type during the scan
    until(are_alike, ARRIVAL_SECONDS, f"all machines have the same {name}")


def _passes(sender, receiver, text):
    """A later change has arrived, so earlier ones would have."""
    sender.sh(f"echo {text} >app/later")
    receiver.wait_for("app/later", f"{text}\n")


def every_kind_of_change_arrives_in_both_directions(site):
    with site.syncing(3, APP) as (a, b, c):
        for number, script in enumerate((
                "echo more >>main", "sed -i s/one/two/ main", "chmod 600 main", "ln -s ../main conf.d/link",
                "ln -sfn /nowhere conf.d/link", "mkdir -p x/y; mkdir -m 2750 empty; echo z >x/y/z", "mv x moved",
                "chmod 700 moved", "rm -r moved; echo file >moved", "rm moved; mkdir moved; : >moved/empty",
                "printf 'odd' >'a b\"c\\d'; ln main hard", "true", "true", "echo both >>hard",
                "rm -r moved empty hard")):
            machine = (a, b, c)[number % 3]
            machine.sh(f"cd app; {script}")
            _alike(a, b, c)
        expect(tree(site[1] / "app") == tree(a / "app"), "the mount has the same files")
        save(site[2] / "app/main", "on the mount\n")
        c.wait_for("app/main", "on the mount\n")
        c.wait_same()


def the_last_event_at_a_receiver_says_that_the_file_is_there(site):
    with site.syncing(2, APP) as (a, b):
        marks = b.root / "marks"
        marks.mkdir()
        recorder = Recorder({"app": b / "app"}, marks)
        a.sh("echo two >app/main")
        b.wait_for("app/main", "two\n")
        events = [line.split()[1:3] for line in recorder.end(marks)]
        changes = [event for event in events if not re.search("OPEN|ACCESS|NOWRITE", event[0])]
        expect(changes == [["MOVED_FROM", "main"], ["MOVED_TO", "main"]], f"the events are {events}")


def a_file_that_is_open_for_writing_waits_alone(site):
    with site.syncing(2, APP) as (a, b), open(a / "app/main", "w", encoding="ascii") as file:
        file.write("half")
        file.flush()
        _passes(a, b, "1")
        expect(b.text("app/main") == "one\n" and "still writing to it" in a.sync(""), "the half stays here")
        file.write(" and half\n")
        file.close()
        b.wait_for("app/main", "half and half\n")


def the_own_line_of_hosts_stays(site):
    with site.syncing(2, "true", path="/etc/hosts") as (a, b):
        before = b.text("hosts")
        a.sh("echo 10.0.0.9 db >>hosts")
        b.wait_for("hosts", before + "10.0.0.9 db\n")
        expect("127.0.1.1" not in site[1].etcfs("get", "/hosts"), "the cluster has no such line")
        b.sh("sed -i -e 's/m2/renamed/' -e s/db/database/ hosts")
        a.wait_for("hosts", before.replace("m2", "m1") + "10.0.0.9 database\n")


def add_asks_before_it_replaces_and_keeps_the_old_files(site):
    with site.machines(2) as (a, b):
        a.sh(APP)
        expect("published  /etc/app/main" in a.sync("add /etc/app/"), "add names what it sends")
        b.sh("mkdir app; echo mine >app/main; echo extra >app/extra")
        said = b.sync("add app", status=1)
        expect("-mine\n+one\n" in said and "--yes" in said and b.paths() == {}, f"a script adds nothing:\n{said}")
        said = b.add_held("app")
        expect("-mine\n+one\n" in said and "etcfs sync pull /etc/app" in said, f"it shows the difference:\n{said}")
        expect(b.text("app/main") == "mine\n" and not (site[1] / "app/extra").exists(), "nothing has changed")
        kept = b.sync("add --yes /etc/app").split("were here before are in /etc/")[1].split()[0]
        expect(tree(b / "app") == tree(a / "app"), "the files are the cluster's")
        expect((b.text(f"{kept}/etc/app/main"), b.text(f"{kept}/etc/app/extra")) == ("mine\n", "extra\n"), "kept")


def private_files_need_a_yes_and_stay_private(site):
    with site.machines(1) as (a,):
        a.sh("mkdir app; mkdir -m 700 closed; echo secret >app/key; chmod 600 app/key; echo x >closed/file")
        expect("--yes" in a.sync("add /etc/app", status=1) and not a.paths(), "nothing is added")
        expect(not (site[1] / "app").exists(), "nothing is sent")
        a.sync("add --yes /etc/app")
        expect(os.stat(site[1] / "app/key").st_mode & 0o777 == 0o600, "the key has the mode")
        expect("in a private directory" in a.sync("add --yes /etc/closed/file", status=1), "an open key is held")
        os.mkdir(site[1] / "closed", 0o700)
        a.sync("add --yes /etc/closed/file")
        expect(site[1].etcfs("get", "/closed/file") == "x\n", "the remedy helps")


def a_change_on_both_sides_is_held_and_shown_everywhere(site):
    def metrics():
        with urllib.request.urlopen(f"{b.node.client_url}/metrics") as answer:
            return answer.read().decode()

    with site.syncing(2, APP) as (a, b):
        for ending, result in (("push", "b\n"), ("pull", "a\n")):
            b.kill()
            a.sh("echo a >app/main")
            until(lambda: site[1].etcfs("get", "/app/main") == "a\n", ARRIVAL_SECONDS, "it is sent")
            b.sh(f"echo {result if ending == 'push' else 'lost'} >app/main".replace("\n", ""))
            b.serve()
            until(lambda: "etcfs_sync_held_files 1\n" in metrics(), ARRIVAL_SECONDS, "the metric counts it")
            expect("both here and in the cluster" in b.sync("", status=1), "etcfs sync says why")
            expect("put 1 file on hold" in b.node.etcfs("status"), "the status has it")
            expect("put 1 file on hold" in (b.node / ".etcfs/health").read_text(), "so has the health")
            expect('sync_held file="/etc/app/main"' in b.log.read_text(), "and the log")
            _passes(a, b, ending)
            expect("-a\n+" in b.sync("diff /etc/app/main", status=1), "diff shows it")
            b.sync(f"{ending} /etc/app/main")
            for machine in (a, b):
                machine.wait_for("app/main", result)
            expect(b.sync("diff") == "", "the hold has ended")
            until(lambda: "etcfs_sync_held_files 0\n" in metrics(), ARRIVAL_SECONDS, "the metric says so")


def push_fails_only_for_its_own_files(site):
    with site.machines(1) as (a,):
        a.sh(APP)
        a.sync("add /etc/app")
        sh("echo there | tee main conf.d/site", cwd=site[1] / "app")
        a.sh("echo here | tee app/main app/conf.d/site")
        expect("held     /etc/app/conf.d/site" in a.sync("push /etc/app/main"), "the other hold is shown")
        with open(a / "app/conf.d/site", "a", encoding="ascii"):
            a.sync("pull /etc/app/conf.d", status=1)


def the_removal_of_everything_is_held(site):
    with site.syncing(2, APP) as (a, b):
        for count, script in enumerate(("rm -r app", "find app -type f -delete"), 1):
            a.sh(script)
            until(lambda: a.log.read_text().count('main" reason="the synced path') == count, ARRIVAL_SECONDS, "a hold")
            a.sh("mkdir -p app; echo new >app/later")
            b.wait_for("app/later", "new\n")
            expect(b.text("app/main") == "one\n", "a new file does not end the hold")
            a.sync("pull /etc/app")
            a.sh("rm app/later")
            _alike(a, b)
        a.sh("rm -r app")
        a.sync("push --yes /etc/app")
        until(lambda: not (b / "app").exists(), ARRIVAL_SECONDS, "the receiver honours the push")
        expect(not (site[1] / "app").exists(), "the key is gone")


def what_dpkg_changes_is_held(site):
    def dpkg(machine, script):
        with open(machine.root / "var/lib/dpkg/lock", "w", encoding="ascii") as lock:
            fcntl.lockf(lock, fcntl.LOCK_EX)
            machine.sh(script)
            expect("while dpkg was running" in machine.sync("", status=1), "its changes are held while it runs")
            machine.sh("cd /var/lib/dpkg; echo x >status-new; mv status-new status")

    with site.syncing(2, APP) as (a, b):
        dpkg(a, "echo upgraded >app/main; echo old >app/main.dpkg-old; rm app/conf.d/site")
        until(lambda: "while dpkg was running" in a.log.read_text(), ARRIVAL_SECONDS, "the service has seen it")
        _passes(a.settle(), b, "1")
        expect(set(a.holds()) == {"/etc/app/main", "/etc/app/conf.d/site"}, f"{a.holds()} are held")
        expect((b.text("app/main"), b.text("app/conf.d/site")) == ("one\n", "site\n"), "the other keeps its files")
        b.kill()
        dpkg(b, "echo upgraded >app/main; rm app/conf.d/site")
        b.serve().wait_held("/etc/app/main", "while dpkg was running")
        a.sync("push --yes /etc/app")
        b.wait_same()
        expect(b.text("app/main.dpkg-old") is None, "its litter stays")


def only_the_run_of_dpkg_itself_holds_edits(site):
    with site.syncing(1, APP) as (a,):
        dpkg, state = a.root / "var/lib/dpkg", a.root / "var/lib/etcfs-sync/etc:app.state"
        with open(dpkg / "lock-frontend", "wb") as frontend, open(dpkg / "lock", "wb") as lock:
            for file in (frontend, lock):
                fcntl.lockf(file, fcntl.LOCK_EX)
            a.settle().sh("echo prompt >app/main")
            expect(not a.settle().holds() and site[1].etcfs("get", "/app/main") == "prompt\n", "apt only prompts")
            (dpkg / "updates/tmp.i").touch()
            a.settle().sh("echo upgraded >app/conf.d/site")
            a.wait_held("/etc/app/conf.d/site", "while dpkg was running")
            a.sh("touch /var/lib/dpkg/status")
            a.settle()
            before = state.read_bytes()
            (dpkg / "updates/tmp.i").unlink()
        until(lambda: state.read_bytes() != before, 3, "the service has noticed the end of dpkg")
        a.sh("echo later >app/main")
        expect(list(a.settle().holds()) == ["/etc/app/conf.d/site"], "a later edit is published")


def a_package_that_fills_a_removed_path_is_held_too(site):
    with site.machines(1) as (a,):
        a.sh(APP)
        a.sync("add /etc/app")
        a.sh("rm -r app")
        a.sync("add /etc/app", status=1)
        a.sh("mkdir app; echo default >app/main; touch /var/lib/dpkg/status; chmod 644 app/main")
        expect("main: it changed here while dpkg was running" in a.sync("add /etc/app", status=1), "the default stays")


def a_removal_on_a_mount_is_held_as_a_whole(site):
    with site.syncing(1, "mkdir app; for n in $(seq 20); do echo $n >app/$n; done") as (a,):
        a.wait_same()
        before = tree(a / "app")
        for name in before:
            os.unlink(site[1] / "app" / name)
            time.sleep(0.01)
        until(lambda: "removed in the cluster" in a.log.read_text(), ARRIVAL_SECONDS, "it is held")
        expect(tree(a / "app") == before, "no file was removed")


def nothing_passes_below_a_directory_that_is_held(site):
    with site.machines(1) as (a,):
        a.sh(APP)
        a.sync("add /etc/app")
        os.chmod(site[1] / "app", 0o775)
        a.sh("chmod 700 app; echo secret >app/conf.d/new")
        expect("new: its parent directory is on hold" in a.sync("add --yes /etc/app", status=1), "it is not exposed")


def a_tools_temporary_file_on_the_mount_is_not_installed(site):
    """Sync waits only a second for the rename, so a slow save proves nothing."""
    def is_saved_in_time(name):
        a.settle().sh(": >$ROOT/reloads")
        began, text = time.monotonic(), f"{time.monotonic()}\n"
        save(site[1] / "app" / name, text)
        time.sleep(0.1)
        os.rename(site[1] / "app" / name, site[1] / "app/main")
        seconds = time.monotonic() - began
        a.wait_for("app/main", text)
        return seconds < 0.5

    with site.syncing(1, APP, "--reload 'ls -A /etc/app | xargs >>$ROOT/reloads'") as (a,):
        for name in "sedAHgTAn", ".main.Zx81qa":
            until(lambda name=name: is_saved_in_time(name), ARRIVAL_SECONDS, "the save is quick enough")
            seen = a.settle().sh("cat $ROOT/reloads")
            expect(len(seen.splitlines()) == 1 and name not in seen, f"there is one reload, without {name}: {seen}")
        save(site[1] / "app/sediments", "a real file\n")
        a.wait_for("app/sediments", "a real file\n")


def owners_travel_by_name(site):
    with site.syncing(2, f"{APP}; chown redis:redis app/main; chmod 640 app/main") as (a, b):
        expect(b.sh("stat -c %U:%G:%u app/main") == "redis:redis:112\n", "the receiver has its own id")
        expect(os.stat(site[1] / "app/main").st_uid == 0, "the id of one machine opens no key")
        sh(f"sed -i s/one/two/ {site[1] / 'app/main'}")
        b.wait_for("app/main", "two\n")
        expect(b.sh("stat -c %U:%G app/main") == "redis:redis\n", "a save by rename on a mount keeps the owner")
        until(lambda: "trusted.etcfs.owner" in os.listxattr(site[1] / "app/main"), ARRIVAL_SECONDS, "it is sent")
        a.sh("groupadd -r extra; chgrp extra app/conf.d/site")
        b.wait_held("/etc/app/conf.d/site", "user or group does not exist")
        b.sh("groupadd -r extra; touch app")
        b.wait_same()
        expect(b.sh("stat -c %G app/conf.d/site") == "extra\n", "the remedy helps")


def imported_files_keep_their_owners(site):
    """A chown on the mount makes the keys trusted, but it cannot tell sync their owners, so the file stays held."""
    for has_chown in (False, True):
        with site.machines(2) as (a, b):
            a.sh(f"{APP}; chown redis:redis app/main app/conf.d; etcfs import /etc/app --to /app")
            expect("run 'etcfs sync push'" in a.sync("add --yes /etc/app", status=1), "the reason has a remedy")
            if has_chown:
                a.sh(f"chown -R 0:0 {site[1] / 'app'}")
                expect("names no owner" in a.sync("add --yes /etc/app", status=1), "the file does not become root's")
            a.sync("push --yes /etc/app")
            for machine in (a, b):
                machine.sync("add /etc/app")
                expect(machine.sh("stat -c %U:%G app/main app/conf.d") == "redis:redis\n" * 2, f"{has_chown=}")


def other_commands_take_a_synced_path_for_its_key(site):
    with site.machines(1) as (a,):
        a.sh(APP)
        a.sync("add /etc/app --as /role/app")
        a.sh("EDITOR='sed -i s/one/two/' etcfs edit /etc/app/main")
        expect(site[1].etcfs("get", "/role/app/main") == "two\n", "edit has changed the key")
        expect("not a synced path" in a.sh("etcfs put /etc/application other", status=2), "a longer name is another")
        a.sync("diff /etc/app/typo", status=2)
        a.sync("pull /etc/app/typo", status=3)
        a.sync("pull /etc/app/main")
        expect("warning: the check" in a.sync("add /etc/app --as /role/app --check ngnix"), "a typo is told at once")


def a_full_disk_is_named_and_loses_nothing(site):
    with site.machines(1) as (a,):
        for place in ("etc", "var/lib"):
            sh(f"cp -a {place} copy && mount -t tmpfs -o size=1m,mode=755 small {place} && cp -a copy/. {place} && "
               "rm -r copy", cwd=a.root)
        try:
            a.sh(APP)
            a.sync("add /etc/app")
            for place in ("etc", "var/lib"):
                before = a.text("app/main")
                sh(f"cat /dev/zero >{place}/fill", cwd=a.root, status=1)
                save(site[1] / "app/main", place)
                a.sync("pull /etc/app", status=1)
                expect("space" in a.holds()["/etc/app"] and a.text("app/main") == before, f"{place} is full")
                os.unlink(a.root / place / "fill")
                a.sync("add /etc/app")
                expect(a.text("app/main") == place, "then it arrives")
        finally:
            sh("umount etc var/lib", cwd=a.root)


def keys_of_users_and_clients_are_never_taken(site):
    def as_user(key):
        sh(f"setpriv --reuid 5 --regid 60 --clear-groups etcdctl --endpoints {site[1].client_url} put {key} bad")

    with site.machines(1) as (a,):
        site[1].mount.chmod(0o1777)  # like a name that a user took before the cluster had a mount
        as_user("/balancer/balancer.cfg")
        site[1].mount.chmod(0o755)
        expect("not owned by root" in a.sync("add --yes /etc/balancer", status=1), "the directory is held")
        a.sync("pull /etc/balancer", status=1)
        a.sync("remove /etc/balancer")
        expect("is not trusted" in a.sync("add --yes /etc/balancer/balancer.cfg", status=1), "so is a file in it")
        expect(not (a / "balancer").exists(), "nothing was taken")
        a.sh("mkdir balancer; echo good >balancer/balancer.cfg")
        a.sync("add /etc/balancer", status=1)
        a.sync("push /etc/balancer")
        expect("denied" in sh(f"setpriv --reuid 5 --regid 60 --clear-groups etcdctl --endpoints "
                              f"{site[1].client_url} put /balancer/new bad", status=1), "push has closed it")
        site[1].etcfs("put", "/balancer/bare", "shared")
        sh("echo x >setuid; chmod 4755 setuid; mkfifo pipe; echo x >list; setfacl -m u:5:r list",
           cwd=site[1] / "balancer")
        a.serve()
        for name, reason in (("bare", "clients can change"), ("setuid", "setgid bit"), ("pipe", "not a regular file"),
                             ("list", "access control list")):
            a.wait_held(f"/etc/balancer/{name}", reason)
            until(lambda: f'sync_held file="/etc/balancer/{name}"' in a.log.read_text(), ARRIVAL_SECONDS, "it is held")
        expect(os.listdir(a / "balancer") == ["balancer.cfg"], "none was taken")
        sh("rm bare; printf shared >bare", cwd=site[1] / "balancer")
        a.wait_for("balancer/bare", "shared")


def local_files_that_cannot_travel_are_held(site):
    with site.syncing(2, APP) as (a, b):
        a.sh("ssh-keygen -qt ed25519 -N '' -f ssh/ssh_host_ed25519_key; mkdir new; cd new; cp ../ssh/*_key copy; "
             "head -c 1100000 /dev/zero >large; : >setuid; chmod 4755 setuid; : >list; setfacl -m u:5:r list; "
             ": >nameless; chown 4711 nameless; mkfifo pipe; mv * ../app")
        for name, reason in (("large", "--max-file-size"), ("setuid", "setgid bit"), ("list", "access control list"),
                             ("nameless", "has no name")):
            a.wait_held(f"/etc/app/{name}", reason)
        expect("copy is not synced, because it" in a.sync("", status=1), "a host key is skipped with a warning")
        _passes(a, b, "1")
        expect(sorted(os.listdir(site[1] / "app")) == ["conf.d", "later", "main"], "none was sent")


def the_files_of_one_machine_are_refused_and_skipped(site):
    with site.machines(2) as (a, b):
        for path in ("/etc", "/etc/passwd", "/etc/fstab", "/etc/pam.d/sshd", "/etc/ssh/ssh_host_rsa_key", "/var/lib",
                     "/etc/../root", "/etc/etcfs-sync", "/etc/app --as /", "/etc/a /etc/b --as /c", "",
                     "--groups a /etc/a"):
            a.sync(f"add --yes {path}", status=2)
        a.sync("add /etc/typo", status=3)
        a.sh("echo key >ssh/ssh_host_rsa_key; echo Host x >ssh/ssh_config; : >ssh/ssh_config~")
        a.sync("add /etc/ssh")
        expect("is already synced" in a.sync("add /etc/ssh/ssh_config", status=1), "paths do not overlap")
        expect(os.listdir(site[1] / "ssh") == ["ssh_config"], "the key has stayed")
        save(site[1] / "ssh/ssh_host_rsa_key", "planted")
        for key in ("/ssh/../passwd", "/ssh/./x", "/ssh//y", "/ssh/" + "long" * 100):
            sh(f"etcdctl --endpoints {site[1].client_url} put {key} planted")
        b.sync("add /etc/ssh")
        expect(os.listdir(b / "ssh") == ["ssh_config"] and "root" in b.text("passwd"), "only that is taken")


def no_link_leads_out_of_the_path(site):
    with site.syncing(2, APP) as (a, b):
        b.kill()
        b.sh("mkdir outside; rm -r app/conf.d; ln -s ../outside app/conf.d")
        a.sh("echo new >app/conf.d/new")
        until((site[1] / "app/conf.d/new").exists, ARRIVAL_SECONDS, "it is sent")
        b.serve().wait_held("/etc/app/conf.d/new", "its parent directory is on hold")
        expect(os.listdir(b / "outside") == [], "nothing was written through the link")
        b.sh("ln -s outside way")
        expect("is a symbolic link; sync" in b.sync("add /etc/way/file --as /app/main", status=1), "nor above it")
        b.sh(f"ln -s {b.node / 'app'} linked")
        expect("is on an etcfs mount" in b.sync("add /etc/linked", status=1), "a link into the mount is refused")


def roles_and_own_files(site):
    with site.syncing(2, f"{APP}; cd app; mkdir d; echo a | tee conf.d/local-a x.own d/f top",
                      "--as /staging/app --except 'conf.d/local*' --except '*.own' --except d/ "
                      "--except ./top") as (a, b):
        expect("keep --except" in a.sync("add /etc/app --except ''", status=1), "none is dropped in silence")
        expect(sorted(tree(site[1] / "staging/app")) == ["conf.d", "conf.d/site", "main"], "the key has the rest")
        expect("same       /etc/app as /staging/app\n" == a.sync(""), "etcfs sync names the key")
        b.sh("rm -r app/conf.d")
        a.wait_for("app/conf.d/site", None)
        _passes(a, b, "1")
        expect(a.text("app/conf.d/local-a") == "a\n" and not (b / "app/conf.d").exists(), "own files stay, alone")
        a.wait_same()
        a.sh("echo again >app/conf.d/site")
        b.wait_for("app/conf.d/site", "again\n")


def remove_leaves_the_files(site):
    with site.syncing(2, APP) as (a, b):
        b.sh("ETCFS_DATA_DIR=/nowhere etcfs sync remove /etc/app")
        until(lambda: "paths=0" in b.log.read_text(), ARRIVAL_SECONDS, "serve has noticed it")
        a.sh("echo two >app/main")
        until(lambda: site[1].etcfs("get", "/app/main") == "two\n", ARRIVAL_SECONDS, "it is sent")
        expect(b.text("app/main") == "one\n" and "nothing is synced" in b.sync(""), "the files stay as they were")
        b.sync("pull /etc/app", status=3)


def mistakes_in_the_list_and_the_state_are_named(site):
    with site.syncing(2, APP) as (a, b):
        b.sh("echo 'chek = true' >>etcfs-sync/etc:app")
        b.wait_held("/etc/etcfs-sync/etc:app", "line 4")
        b.sh("sed -i /chek/d etcfs-sync/etc:app; chmod 666 etcfs-sync/etc:app")
        b.wait_held("/etc/etcfs-sync/etc:app", "writable only by root")
        with open(b.root / "var/lib/etcfs-sync/etc:app.lock", "rb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)  # a round of the former list may still be saving the state
            b.sh("echo x >>/var/lib/etcfs-sync/etc:app.state; echo mine >app/main; chmod 644 etcfs-sync/etc:app")
        b.wait_held("/etc/app", "is damaged")
        b.sh("rm /var/lib/etcfs-sync/etc:app.state; touch app")
        b.wait_held("/etc/app/main", "differed")
        expect(a.text("app/main") == "one\n", "nothing has spread")
        expect("is already running" in b.sync("serve", status=1), "one serves")
        b.kill()
        expect("is not running" in b.sync("", status=1), "etcfs sync says that none does")
        expect(json.loads(b.sh("etcfs sync --json 2>/dev/null", status=1))["serves"] is False, "also in JSON")
        expect("run as root" in sh("setpriv --reuid 5 --regid 60 --clear-groups /proc/self/fd/0 sync <"
                                 f"{b.root}/bin/etcfs", status=1), "users are told")


def edits_without_the_node_are_sent_later(site):
    with site.syncing(2, APP) as (a, b):
        b.node.kill()
        b.node.clean()
        b.sh("echo alone >app/main")
        a.sh("echo meanwhile >app/conf.d/site")
        said = b.sync("")
        expect("waiting    /etc/app: " in said and "waiting  /etc/app/main" in said, f"it waits:\n{said}")
        b.node.start().wait_ready()
        a.wait_for("app/main", "alone\n")
        b.wait_for("app/conf.d/site", "meanwhile\n")


def another_cluster_changes_nothing(site):
    with site.machines(1) as (a,), Site(1) as other:
        a.sh(APP)
        a.sync("add /etc/app")
        sh("mkdir app; echo other >app/main; echo new >app/new", cwd=other[1].mount)
        a.node = other[1]
        a.serve()
        for name in ("main", "new", "conf.d/site"):
            a.wait_held(f"/etc/app/{name}", "the cluster was restored")
        expect(a.text("app/main") == "one\n" and not (other[1] / "app/conf.d").exists(), "both sides are as before")
        a.sync("push --yes /etc/app")
        expect(tree(other[1] / "app") == tree(a / "app"), "push restores the cluster from the machine")


def a_save_at_the_moment_of_the_exchange_wins(site):
    for change, script, text in (("echo two >main", "echo mine >>app/main", "one\nmine\n"),
                                 ("echo two >main", "sed -i s/one/mine/ app/main", "mine\n"),
                                 ("rm main", "echo mine >app/main", "mine\n")):
        with site.machines(1) as (a,):
            a.sh(APP)
            a.sync("add /etc/app")
            sh(change, cwd=site[1] / "app")
            a.save_during("add /etc/app", "renameat2", script)
            expect(a.text("app/main") == text, f"after {script}, the file has {a.text('app/main')!r}")
            expect("both here" in a.holds()["/etc/app/main"], "it is held")


if __name__ == "__main__":
    run(Site(3), *cases_in(sys.modules[__name__]), needs=["etcdctl", "strace", "setfacl", "ssh-keygen"],
        essential=[every_kind_of_change_arrives_in_both_directions, a_change_on_both_sides_is_held_and_shown_everywhere,
                   owners_travel_by_name, remove_leaves_the_files])
