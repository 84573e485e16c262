#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""--mount /etc over a machine's own files, without a service manager. tests/package/test_mount_etc_long.py has systemd.

n1 has a mount namespace that outlasts its daemons, with a directory of the test at /etc. Only the cluster knows anna.
"""

import json
import os
import shlex
import subprocess
import time

from lib.cluster import READY_SECONDS, STOP_SECONDS, Cluster
from lib.harness import BUILDDIR, Worker, expect, load, save, scaled, sh, until
from lib.runner import after, run
from lib.users import logged_in

ROOT, ANNA = "root:x:0:0::/root:/bin/sh\n", "anna:x:1000:1000::/:/bin/sh\n"
OWN = {"passwd": ROOT, "nsswitch.conf": "passwd: files\n", "own": ""}
READ_SECONDS, READ_SECONDS_MAX = 0.05, 0.4
COMMAND_SECONDS = 45  # ends a daemon that should have refused to start


class Machines(Cluster):
    """n2 and n3 have their mounts at the usual places."""

    def __init__(self):
        super().__init__(3, starts=False)

    def __enter__(self):
        super().__enter__()
        node = self[1]
        self.etc, self.copy = node.folder / "etc", node.folder / "copy"
        self.etc.mkdir(mode=0o755)
        for name, text in OWN.items():
            save(self.etc / name, text)
        save(node.folder / "options", "log-level = info\n")
        self.holder = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--propagation", "private", "sh", "-c",
             f"mount --bind {self.etc} /etc && echo ready && exec sleep infinity"], stdout=subprocess.PIPE, text=True)
        expect(self.holder.stdout.readline() == "ready\n", "the namespace has its own /etc")
        self.enter = ["nsenter", f"--mount=/proc/{self.holder.pid}/ns/mnt"]
        node.prefix += self.enter
        node.options.update(mount="/etc", reads="local", copy_to=self.copy, config_file=node.folder / "options",
                            write_timeout=f"{scaled(2):.0f}s")
        return self

    def __exit__(self, *error):
        try:
            super().__exit__(*error)
        finally:
            self.holder.kill()  # the mounts end with the namespace
            self.holder.communicate()

    def run(self, command, status=0):
        return sh(shlex.join([*self.enter, "sh", "-c", f"exec 2>&1; {command}"]), status=status)

    def etcfsd(self, status=0, then="true", **changes):
        command = shlex.join(self[1].command(**changes))
        return self.run(f"timeout {scaled(COMMAND_SECONDS)} {command} && {then}", status)

    def wait_mounted(self):
        until(lambda: "health" in self.run("ls /etc/.etcfs", None), READY_SECONDS, "n1 has mounted /etc")

    def expect_shared(self, text):
        until(lambda: self.run(f"echo {text} >/etc/motd && echo saved", None).strip() == "saved", READY_SECONDS,
              "n1 saves")
        expect(load(self[2] / "motd") == f"{text}\n", "n2 reads what n1 wrote")
        self.run("id anna")

    def read_slowly(self):
        """The daemon does not wait for a reader that a busy machine has held up for long."""
        began = time.monotonic()
        try:
            with open(f"/proc/{self.holder.pid}/root/etc/passwd", encoding="ascii") as file:
                time.sleep(READ_SECONDS)
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)  # or the kernel answers
                expect(ANNA in file.read(), "/etc has the files of the cluster")
        except OSError:
            if time.monotonic() - began < READ_SECONDS_MAX:
                raise

    def expect_copy(self):
        expect("Read-only" in self.run("id anna && touch /etc/motd", 1), "/etc is the copy")

    def expect_own(self):
        expect(self.run("ls /etc").split() == sorted(OWN), "/etc is the machine's own")
        self.run("test $(stat -c %a /etc) = 755 && touch /etc/new && rm /etc/new")


def options_that_would_lock_the_machine_out_are_refused(machines):
    for missing in ("copy_to", "reads"):
        expect("add --copy-to and --reads=local" in machines.etcfsd(3, **{missing: None}), "the log has the remedy")
        expect("--reads=local" in machines.etcfsd(2, check=True, **{missing: None}), "so has the check")
    machines.run(f"ln -s {machines[1].folder / 'options'} /etc/options")
    expect("after a crash" in machines.etcfsd(3, config_file="/etc/options"), "a link in /etc is of no use then")
    machines.run("rm /etc/options")
    machines.etcfsd(check=True)
    machines.expect_own()


def an_empty_cluster_does_not_hide_etc(machines):
    for node in machines:
        node.start()
    for node in (machines[2], machines[3]):
        node.wait_ready()
    save(machines[2] / "nsswitch.conf", OWN["nsswitch.conf"])
    until(lambda: "files" in machines[1].etcfs("get", "/nsswitch.conf", status=None), READY_SECONDS, "n1 has caught up")
    machines.etcfsd(reload=True)  # it returns after the daemon has decided whether to mount
    machines[1].etcfs("get", "/nsswitch.conf")
    machines.expect_own()


@after(an_empty_cluster_does_not_hide_etc)
def the_mount_comes_with_passwd(machines):
    save(machines[2] / "passwd", ROOT + ANNA)
    machines.wait_mounted()
    machines.expect_shared("first")
    until(lambda: (machines.copy / "files/passwd").exists(), READY_SECONDS, "there is a copy")


@after(the_mount_comes_with_passwd)
def the_daemon_does_not_ask_its_mount_for_a_login_user(machines):
    """Without systemd-logind, the change has only her uid, which no reader looks up."""
    machines.run(logged_in(1000, "echo by anna >/etc/motd"))
    etcfs = shlex.join([str(BUILDDIR / "etcfs"), "--data-dir", str(machines[1].data)])
    expect("root for " in (said := machines.run(f"{etcfs} log -p --limit 1 /motd")) and "for anna" not in said, said)
    login = json.loads(machines[2].etcfs("log", "--json", "--limit", 1, "/motd"))["login"]
    expect(login["uid"] == 1000 and login["name"] != "anna", f"outside this /etc she is {login}")


@after(the_mount_comes_with_passwd)
def a_reload_fails_no_reader(machines):
    """The next daemon is loaded while /etc is the copy."""
    machines.run("touch /etc/ld.so.cache /etc/ld.so.preload")
    reader = Worker(machines.read_slowly)
    try:
        for number in range(3):
            machines.etcfsd(reload=True, then="test -d /etc/.etcfs")
            machines.expect_shared(f"reload {number}")
    finally:
        reader.stop(STOP_SECONDS)
    expect(machines[1].is_running, "the process has stayed")


@after(the_mount_comes_with_passwd)
def a_stop_leaves_the_copy(machines):
    machines[1].stop()
    machines.expect_copy()
    machines[1].start()
    machines.wait_mounted()
    machines.expect_shared("restart")


@after(the_mount_comes_with_passwd)
def after_a_crash_come_the_copy_and_the_mount(machines):
    for shows_copy in (True, False):
        machines[1].kill()
        if shows_copy:
            machines.etcfsd(show_copy=True)
            machines.expect_copy()
        machines[1].start()
        machines.wait_mounted()
        machines.expect_shared(f"crash {shows_copy}")


@after(the_mount_comes_with_passwd)
def without_a_quorum_a_machine_boots_and_reads(machines):
    for node in machines:
        node.stop()
    machines.run("umount /etc")
    machines.expect_own()
    machines.etcfsd(show_copy=True)
    machines.expect_copy()
    machines[1].start()
    machines.wait_mounted()
    machines.etcfsd(reload=True, then="id anna && test -d /etc/.etcfs && ! touch /etc/unsaved")
    for node in (machines[2], machines[3]):
        node.start()
    machines[2].wait_ready()
    machines.expect_shared("quorum")


@after(the_mount_comes_with_passwd)
def without_a_usable_copy_a_crash_uncovers_the_own_files(machines):
    (machines[2] / "passwd").unlink()
    until(lambda: not (machines.copy / "files/passwd").exists(), READY_SECONDS, "the copy follows")
    machines[1].kill()
    machines.etcfsd(show_copy=True)
    machines.expect_own()


if __name__ == "__main__":
    run(Machines(), options_that_would_lock_the_machine_out_are_refused, an_empty_cluster_does_not_hide_etc,
        the_mount_comes_with_passwd, the_daemon_does_not_ask_its_mount_for_a_login_user, a_reload_fails_no_reader,
        a_stop_leaves_the_copy, after_a_crash_come_the_copy_and_the_mount, without_a_quorum_a_machine_boots_and_reads,
        without_a_usable_copy_a_crash_uncovers_the_own_files, needs=["unshare", "nsenter", "setpriv"])
