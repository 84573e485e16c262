#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""An ordinary user can neither block a revocation by filling the quota, nor take the names that etcfs uses."""

import contextlib
import os
import subprocess
import sys

from lib.harness import expect, load, save, sh, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site
from sync.test_owners import VIM

AS_USER = "setpriv --reuid 1002 --regid 1002 --clear-groups"
RULES = "anna ALL=(ALL) ALL\nbert ALL=(ALL) ALL\n"
SAVES = 300  # so that the alarm returns in the middle of one
REFUSED = "etcfsd rejected the change"


def _etcdctl(node):
    return f"{AS_USER} env ETCDCTL_API=3 etcdctl --endpoints {node.client_url}"


def _fill(site):
    """Returns the command that adds one more key."""
    sh("install -d -o 1002 bert", cwd=site[2] / "")
    put = f"i=$((i + 1)); printf %0${{size}}d 0 | {_etcdctl(site[2])} put /bert/$i >/dev/null 2>&1"
    sh(f"i=0; for size in 200000 20000; do while {put}; do :; done; done")
    return put


@contextlib.contextmanager
def _full(site):
    """The user keeps trying, so the alarm returns whenever it is cleared."""
    put = _fill(site)
    stop = site.folder / "stop"
    with subprocess.Popen(["sh", "-c", f"i=999; size=200000; until [ -e {stop} ]; do {put}; done"]):
        try:
            until(lambda: "NOSPACE" in sh(f"{_etcdctl(site[2])} alarm list"), ARRIVAL_SECONDS, "the quota is full")
            yield
        finally:
            stop.touch()
    stop.unlink()


def an_account_is_locked_and_deleted(site):
    with site.syncing(2, "useradd -G sudo -p one anna; useradd -G sudo -p one bert", "--groups sudo",
                      path="--users") as (a, b), _full(site):
        a.sh("usermod --lock bert")
        until(lambda: "bert:!" in b.text("shadow"), ARRIVAL_SECONDS, "the lock arrives")
        a.sh("userdel bert")
        until(lambda: "bert" not in b.text("passwd") + b.text("group"), ARRIVAL_SECONDS, "the deletion arrives")


def access_files_under_other_keys_have_the_reserve(site):
    with site.machines(0):
        names = "staging/sudoers.d/admins", "staging/ssh/keys/admins", "root-keys", "keys/deploy"
        for name in names:
            (site[1] / name).parent.mkdir(parents=True, exist_ok=True)
            save(site[1] / name, RULES)
        _fill(site)
        for name in names:  # it grows by more than the user has left
            sh(f"(sed 's/^bert/#&/' {name}; printf '#%030000d' 0) >{site.folder}/new; cp {site.folder}/new {name}",
               cwd=site[1] / "")
            expect("#bert" in load(site[2] / name), f"the line in {name} is commented out")
        said = sh(f"printf %030000d 0 | etcdctl --endpoints {site[1].client_url} put /registry/a/ssh/b", status=1)
        expect("space exceeded" in said, f"Kubernetes does not have the reserve: {said}")


def root_edits_sudo_rules_on_the_mount_but_adds_nothing_large(site):
    with site.machines(0):
        (site[1] / "sudoers.d").mkdir()
        save(site[1] / "sudoers.d/admins", RULES)
        with _full(site):
            sh("sed -i 's/^bert/# has left: &/' sudoers.d/admins", cwd=site[1] / "")
            expect("# has left: bert" in load(site[2] / "sudoers.d/admins"), "the rule is commented out")
            for _ in range(SAVES):
                with open(site[1] / "sudoers.d/admins", "a", encoding="ascii") as rules:
                    rules.write("#\n")
            said = sh("head -c 70000 /dev/zero >other", cwd=site[1] / "", status=1)  # at most 1/16 of the quota is free
            expect("No space left" in said, f"large changes do not have the reserve: {said}")
            grow = "for name in $(seq 40); do head -c 60000 /dev/zero >sudoers.d/$name || exit; done"
            expect("No space left" in sh(grow, cwd=site[1] / "", status=1), "the reserve is small")


def files_that_grow_do_not_keep_a_revocation_back(site):
    script = "mkdir -p app/anna app/bert; seq 2 | tee app/main app/anna/authorized_keys app/bert/authorized_keys; " \
             "chown -R redis: app/*/"
    with site.syncing(2, script) as (a, b), _full(site):
        a.kill()
        a.sh("seq 15000 | tee -a app/main app/anna/authorized_keys >/dev/null; sed -i /2/d app/bert/authorized_keys")
        a.serve()
        b.wait_for("app/bert/authorized_keys", "1\n")
        a.wait_held("/etc/app/main", REFUSED)
        a.wait_held("/etc/app/anna/authorized_keys", REFUSED)  # a user's own file cannot use up the reserve


def _fill_to_the_byte(site):
    sh(f"i=5000; for size in 200000 20000 2000 200 1; do while {_fill(site)}; do :; done; done")


def keys_are_revoked_in_a_users_file(site):
    script = "mkdir -p app/deploy; seq 3 >app/deploy/authorized_keys; chown -R redis: app/deploy"
    with site.syncing(2, script) as (a, b):
        for edit, text in (("s/^1/#&/", "#1\n2\n3\n"), ("s/2/a longer key/", "#1\na longer key\n3\n")):
            _fill_to_the_byte(site)
            a.sh(f"sed -i '{edit}' app/deploy/authorized_keys")
            b.wait_for("app/deploy/authorized_keys", text)
        for edit, text in ("sed -i /3/d", "#1\na longer key\n"), (f"{VIM} -c /key/d -c wq", "#1\n"):
            _fill_to_the_byte(site)
            sh(f"{edit} authorized_keys", cwd=site[1] / "app/deploy")
            b.wait_for("app/deploy/authorized_keys", text)


def users_and_programs_leave_a_part_of_the_reserve(site):
    script = "useradd -p one anna; useradd -p one bert; mkdir -p app/bert; echo bert >app/keys; " \
             "seq 2 >app/bert/authorized_keys; chown -R redis: app/bert"
    with site.syncing(2, script, path="--users") as (a, b):
        a.sync("add --yes /etc/app")
        b.sync("add --yes /etc/app")
        a.kill()
        _fill(site)
        a.sh("i=0; for size in 60000 3000 100; do while i=$((i + 1)); "
             "printf %0${size}d 0 | install -m 644 -o redis /dev/stdin app/bert/$i; "
             "etcfs sync push --yes /etc/app/bert/$i; do :; done; rm app/bert/$i; done")
        expect(len(os.listdir(site[1] / "app/bert")) > 10, "the user's files have used up their share")
        a.serve().sh("printf '#%01000d\\n2\\n' 1 >app/bert/authorized_keys")
        a.wait_held("/etc/app/bert/authorized_keys", REFUSED)  # the user could repeat such an edit without end
        a.sh("sed -i /#/d app/bert/authorized_keys")
        b.wait_for("app/bert/authorized_keys", "2\n")
        a.sh("printf '#%01000d\\n' 0 >app/keys")
        b.wait_for("app/keys", f"#{0:01000d}\n")
        sh("i=0; for size in 60000 3000 100 1; do while i=$((i + 1)); env printf %0${size}d 0 >junk$i; do :; done; "
           "done", cwd=site[1] / "")
        a.sh("usermod --lock --comment \"$(printf %0500d 0)\" bert")
        until(lambda: "bert:!" in b.text("shadow"), ARRIVAL_SECONDS, "the lock arrives")


def only_root_writes_the_names_of_etcfs(site):
    with site.machines(0):
        site[1].mount.chmod(0o1777)  # Otherwise the user could create no name at all.
        for key in ("/etcfs-crl.pem", "/etcfs-crl.pem/a", "/etcfs-rollouts/app", "/etcfs-users/a:passwd"):
            expect("permission denied" in sh(f"{_etcdctl(site[1])} put {key} x", status=1), f"a user puts {key}")
        sh(f"{_etcdctl(site[1])} put /etcfs-other/a x")
        site[1].mount.chmod(0o755)
        sh("install -d -o 1002 etcfs-crl.pem mine; echo old | install -o 1002 /dev/stdin etcfs-crl.pem/a",
           cwd=site[1] / "")
        os.chmod(site.folder, 0o755)
        for script in ("echo x >etcfs-crl.pem/b", "mkdir etcfs-crl.pem/b", "touch mine/b; mv mine/b etcfs-crl.pem",
                       "ln mine/b etcfs-crl.pem/b", "seq 9 | tee etcfs-crl.pem/a"):
            said = sh(f"{AS_USER} sh -ec '{script}'", cwd=site[1] / "", status=None)
            expect("Permission denied" in said, f"{script}: {said}")
        expect(sh(f"{_etcdctl(site[1])} get --print-value-only /etcfs-crl.pem/a") == "old\n\n", "a key stays readable")
        sh(f"{AS_USER} rm etcfs-crl.pem/a", cwd=site[1] / "")


if __name__ == "__main__":
    run(lambda: Site(2, quota_backend_bytes="1MiB"), *cases_in(sys.modules[__name__]),
        needs=["setpriv", "etcdctl", "vim.tiny"])
