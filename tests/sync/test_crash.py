#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Kills a round before the system calls that change the most, or with --all in every state that it passes through. No
file is half written or unchecked then, and the next round ends the work, with its reload."""

import collections
import re
import sys

from lib.harness import expect, sh
from lib.runner import run
from lib.synced import Site, tree

CHANGING = ("rename", "renameat", "renameat2", "unlink", "unlinkat", "rmdir", "linkat", "fchown", "fchmod", "sendto",
            "clone")
# Most calls only read, or change only the process, which the kill ends anyway. A kill before one of them leaves the
# same state as a kill before the next call. Any call that is not listed here counts as a change.
WITHOUT_EFFECT = re.compile(r"(newfstatat|fstat|statx|f?statfs|access|faccessat2?|readlink(at)?|getdents64|"
                            r"[lf]?(get|list)xattr|read|pread64|lseek|close|mmap|munmap|mprotect|brk|get\w+id)\(|"
                            r"openat2?\((?!.*O_(CREAT|TRUNC|TMPFILE)).*O_RDONLY|fcntl\(\d+, F_(GET|SETFD)")
# After these calls, another process is at work. It may get further before the next change, so both moments are tried.
HANDING_OVER = re.compile(r"(clone3?|v?fork|connect|send\w+|write)\(")
APP = "mkdir -p app/old app/mode; echo 1 >app/main; echo 1 >app/old/file; echo 1 >app/kind"
CHANGE = ("echo 2 >main; rm -r old kind; mkdir kind; echo 2 >kind/new; ln -s main link; chmod 700 mode")
ADD = "add --yes /etc/app --check '! grep -r bad /etc/app' --reload 'cp /etc/app/main $ROOT/reloaded'"
PEOPLE = "add --yes --users --groups sudo"


def _kills(machine, words):
    """The options of strace that kill the command before the calls of the run that it makes now."""
    machine.sh(f"strace -qq -o $ROOT/calls etcfs sync {words}", status=None)
    lines = re.findall(r"^\w+\(.*", (machine.root / "calls").read_text(), re.MULTILINE)
    counts, kills = collections.Counter(), []
    for previous, line in zip(["", *lines], lines):
        call = line.partition("(")[0]
        counts[call] += 1
        is_new_state = not WITHOUT_EFFECT.match(line) or HANDING_OVER.match(previous)
        if call in CHANGING or ("--all" in sys.argv and is_new_state):
            kills.append(f"-e trace={call} -e inject={call}:signal=KILL:when={counts[call]}")
    return kills


def _at_each_call(site, prepare, judge, words=ADD):
    with site.machines(1) as (machine,):
        prepare(machine)
        kills = _kills(machine, words)
    expect(kills, "there are calls")
    for kill in kills:
        with site.machines(1) as (machine,):
            before = prepare(machine)
            machine.sh(f"strace -qq -o /dev/null {kill} etcfs sync {words}", status=None)
            try:
                judge(machine, before)
            except AssertionError:
                print(f"killed by {kill}")
                raise
    print(f"{len(kills)} kills")


def _begin(site, machine, here="true", there="true"):
    machine.sh(APP)
    machine.sync(ADD)
    before = tree(machine / "app")
    machine.sh(f"cd app; {here}")
    sh(there, cwd=site[1] / "app")
    return before


def _expect_done(site, machine):
    machine.sync(ADD)
    expect(tree(machine / "app") == tree(site[1] / "app") and machine.text("app/main") == "2\n", "the change is whole")
    expect((machine.root / "reloaded").read_text() == "2\n", "the service was reloaded")
    expect(not list((machine / "etcfs-sync").glob(".kept/*")), "nothing was displaced")


def a_take_is_completed_without_the_node(site):
    def judge(machine, before):
        after = tree(site[1] / "app")
        expect(all(found in (before.get(name), after.get(name)) for name, found in tree(machine / "app").items()),
               "each file is the old one or the new one")
        machine.sh("ETCFS_DATA_DIR=/nowhere etcfs sync serve 2>$ROOT/alone & "
                   "until grep -qs 'waits.*nowhere' $ROOT/alone; do sleep 0.02; done; kill $!")
        expect(tree(machine / "app") in (before, after), "without the node, the files are all old or all new")
        _expect_done(site, machine)
    _at_each_call(site, lambda machine: _begin(site, machine, there=CHANGE), judge)


def a_bad_file_is_never_in_force(site):
    def judge(machine, before):
        expect(tree(machine / "app") == before, "the files are as before")
        machine.sync(ADD, status=1)
        expect(tree(machine / "app") == before, "and stay so")
    _at_each_call(site, lambda machine: _begin(site, machine, there="echo bad >main"), judge)


def a_send_is_completed(site):
    _at_each_call(site, lambda machine: _begin(site, machine, here=CHANGE),
                  lambda machine, _: _expect_done(site, machine))


def an_edit_that_is_undone_after_the_crash_stays_undone(site):
    """The file equals its base again, although the cluster may have the edit."""
    def judge(machine, _):
        machine.sh("echo 1 >app/main")
        machine.sync(ADD)
        expect(machine.text("app/main") == site[1].etcfs("get", "/app/main") == "1\n", "the later edit counts")
    _at_each_call(site, lambda machine: _begin(site, machine, here="echo 2 >main"), judge)


def an_edit_after_the_crash_is_not_lost(site):
    def judge(machine, _):
        machine.sh("echo mine >>app/main")
        said = machine.sync(ADD, status=None)
        expect("mine" in machine.text("app/main"), "the file has it")
        expect("held     /etc/app/main" in said or site[1].etcfs("get", "/app/main") == "2\nmine\n",
               f"{machine.text('app/main')!r} is held, or follows the cluster's change:\n{said}")
    _at_each_call(site, lambda machine: _begin(site, machine, there="echo 2 >main"), judge)


def a_replaced_file_on_another_filesystem_is_not_lost(site):
    """The machine's /var/lib is a mount of its own, so the old file has to be copied to .kept."""
    pull = "pull --yes /var/lib/app"

    def prepare(machine):
        machine.sh("mkdir /var/lib/app; echo 1 >/var/lib/app/main; etcfs sync add /var/lib/app --as /app; "
                   "echo mine >/var/lib/app/main")
        sh("echo 2 >main", cwd=site[1] / "app")

    def judge(machine, _):
        expect(machine.sh("cat /var/lib/app/main") in ("mine\n", "2\n"), "the file is the old one or the new one")
        machine.sync(pull)
        machine.sh("grep -x 2 /var/lib/app/main; grep -x mine etcfs-sync/.kept/*/var/lib/app/main")
    _at_each_call(site, prepare, judge, pull)


def accounts_are_completed(site):
    def prepare(machine):
        machine.sh("useradd -G sudo alice; useradd bob")
        machine.sync(PEOPLE)
        sh("rm bob:*; echo carol:x:1500:1500::/:/bin/sh >carol:passwd; echo carol:hash:1:0:9:7::: >carol:shadow; "
           "echo carol:x:1500: >carol:group; echo carol:!:: >carol:gshadow; : >carol:member:sudo; chmod 600 *",
           cwd=site[1] / "etcfs-users")

    def judge(machine, _):
        machine.sync(PEOPLE)
        machine.sh("pwck -qr; grpck -r; ! grep bob passwd shadow group gshadow")
        expect("sudo" in machine.sh("id carol") and "carol:hash" in machine.text("shadow"), "the new one is whole")
    _at_each_call(site, prepare, judge, PEOPLE)


if __name__ == "__main__":
    run(Site(1), a_take_is_completed_without_the_node, a_bad_file_is_never_in_force, a_send_is_completed,
        an_edit_that_is_undone_after_the_crash_stays_undone, an_edit_after_the_crash_is_not_lost,
        a_replaced_file_on_another_filesystem_is_not_lost, accounts_are_completed,
        needs=["strace", "useradd"], flags=["--all"],
        seconds=3600 if "--all" in sys.argv else 600)
