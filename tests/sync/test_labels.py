#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Files get their SELinux label before they get their name.

Without SELinux in the kernel, a label is an ordinary extended attribute. The machines here have the real libselinux, a
small policy, and an imitation of /sys/fs/selinux. tests/kernel/test_selinux_long.py uses a kernel that enforces.
"""

import os
import re
import sys
from pathlib import Path

from lib.harness import Skip, enter_namespace, expect, sh
from lib.runner import cases_in, run
from lib.synced import Site

ENFORCE = Path("/sys/fs/selinux/enforce")
RULES = "selinux/test/contexts/files/file_contexts"
POLICY = {"/etc(/.*)?": "etc_t", "/etc/srv -d": "srv_t", "/etc/srv/app(/.*)?": "app_t", "/etc/srv/app/.* -l": "link_t",
          "/etc/srv/app/keys(/.*)?": "key_t", r"/etc/\.pwd\.lock": "lock_t"}
APP = "mkdir -p srv/app/keys; cd srv/app; echo one | tee main keys/host; ln -s main link"
TYPES = {"srv/app": "app_t", "srv/app/main": "app_t", "srv/app/link": "link_t", "srv/app/keys": "key_t",
         "srv/app/keys/host": "key_t"}


def _imitate_kernel():
    if ENFORCE.exists():
        raise Skip("this machine uses SELinux itself")
    enter_namespace("--mount")
    sh(f"mount -t tmpfs selinux /sys/fs && mkdir {ENFORCE.parent}")


def _enable(machine):
    ENFORCE.write_text("1", encoding="ascii")
    (machine / RULES).parent.mkdir(parents=True)
    (machine / "selinux/config").write_text("SELINUXTYPE=test\n")
    (machine / RULES).write_text("".join(f"{rule} system_u:object_r:{kind}:s0\n" for rule, kind in POLICY.items()))


def _type(path):
    if "security.selinux" not in os.listxattr(path, follow_symlinks=False):
        return None
    return os.getxattr(path, "security.selinux", follow_symlinks=False).decode().split(":")[2]


def _chcon(path, kind):
    os.setxattr(path, "security.selinux", f"system_u:object_r:{kind}:s0\0".encode())


def _expect_types(machine, types):
    found = {name: _type(machine / name) for name in types}
    expect(found == types, f"the types are {found}")


def _labels_only_drafts(machine, command):
    machine.sh(f"strace -f -e trace=lsetxattr -o $ROOT/calls {command}")
    names = re.findall(r'lsetxattr\("[^"]*?([^"/]*)", "security.selinux"', (machine.root / "calls").read_text())
    expect(names and all(re.fullmatch(r"\.?\D*\d+~?", name) for name in names), f"it has labelled {names}")


def new_files_get_the_label_of_the_policy_and_replaced_ones_keep_theirs(site):
    with site.machines(2) as (a, b):
        a.sh(f"{APP}; etcfs sync add --yes /etc/srv/app")
        _enable(b)
        _labels_only_drafts(b, "etcfs sync add --yes /etc/srv/app")
        _expect_types(b, {"srv": "srv_t", **TYPES})
        revision = site[2].etcfs("log", "/srv")
        _chcon(b / "srv/app/main", "chosen_t")
        b.sync("add /etc/srv/app")
        expect(site[2].etcfs("log", "/srv") == revision, "a new label is no edit")
        a.sh("cd srv/app; echo two >main; rm link; echo two >link; etcfs sync add /etc/srv/app")
        b.sync("add /etc/srv/app --check 'getfattr -n security.selinux /etc/srv/app/main >>$ROOT/seen'")
        expect(b.text("srv/app/main") == "two\n", "it is replaced")
        _expect_types(b, {"srv/app/main": "chosen_t", "srv/app/link": "app_t"})
        expect("No such" not in (seen := b.sh("cat $ROOT/seen")) and "chosen_t" in seen, f"the check sees {seen}")


def a_missing_label_holds_the_file_only_while_enforcing(site):
    with site.machines(2) as (a, b):
        a.sh(f"{APP}; etcfs sync add --yes /etc/srv/app")
        _enable(b)
        b.sync("add --yes /etc/srv/app")
        (b / RULES).unlink()
        a.sh("cd srv/app; echo two | tee main new; rm keys/host; etcfs sync add /etc/srv/app")
        expect("new: cannot set its SELinux label" in b.sync("add /etc/srv/app", status=1), "it is reported")
        found = [b.text(f"srv/app/{name}") for name in ("new", "main", "keys/host")]
        expect(found == [None, "two\n", None], f"the other changes are applied: {found}")
        ENFORCE.write_text("0", encoding="ascii")
        b.sync("add /etc/srv/app")
        expect(b.text("srv/app/new") == "two\n", "a permissive machine installs it")


def the_account_files_and_their_lock_are_labelled(site):
    with site.machines(2) as (a, b):
        a.sh("useradd anna; etcfs sync add --yes --users")
        _enable(b)
        _chcon(b / "shadow", "shadow_t")
        b.sync("add --yes --users")
        expect("anna" in b.text("shadow"), "it is replaced")
        _expect_types(b, {"shadow": "shadow_t", ".pwd.lock": "lock_t"})


def exported_files_and_backups_are_labelled(site):
    with site.machines(1) as (a,):
        sh(APP, cwd=site[1].mount)
        _enable(a)
        _labels_only_drafts(a, "etcfs export /srv /etc/srv")
        _expect_types(a, {"srv": "srv_t", **TYPES})
        _chcon(a / "srv/app/main", "chosen_t")
        a.sh("etcfs export --force /srv /etc/srv; etcfs backup saved")
        _chcon(a / "saved", "backup_t")
        a.sh("etcfs backup saved")
        _expect_types(a, {"srv/app/main": "chosen_t", "saved": "backup_t"})


if __name__ == "__main__":
    run(Site(2), *cases_in(sys.modules[__name__]), needs=["getfattr", "strace", "useradd"], prepare=_imitate_kernel)
