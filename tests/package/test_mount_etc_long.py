#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""docs/mount-etc.md on machines with systemd and the Debian package. Whatever happens to the daemon, a user that only
the cluster knows logs in by SSH and has sudo.

    BUILDDIR=build tests/package/test_mount_etc_long.py [SUITE...]
"""

import itertools
import shutil
from functools import partial

from containers import need_control_groups
from lib.harness import expect, until
from lib.runner import Group, after, run_groups
from manual import Page, expect_all_run, follow
from recipes import wait_for
from test_packages_long import PATIENCE, READY_SECONDS, SUITES, Packages, repack, runs_the_installed_program

PAGE = Page("docs/mount-etc.md")
LOGIN = "ssh -F none -i /root/anna -o BatchMode=yes -o StrictHostKeyChecking=no anna@127.0.0.1 sudo id -un"
IDENTITY = "hostname; grep ^127.0.1.1 /etc/hosts; cat /etc/hostname /etc/machine-id /etc/ssh/ssh_host_ed25519_key.pub"
PID = "systemctl show --property MainPID --value"
UNIT = "[Service]\nExecStart=/bin/sleep infinity\nProtectSystem=strict\n[Install]\nWantedBy=multi-user.target"
READER = "while [ ! -e /run/enough ]; do id anna >/dev/null || echo failed; done; rm /run/enough; echo done"
NUMBERS = itertools.count()


def wait_mounted(machine):
    until(lambda: machine.run("cat /etc/.etcfs/health", None) == "healthy\n", READY_SECONDS,
          f"{machine.name} is healthy")


def expect_login(machine):
    expect(machine.run(LOGIN).endswith("root\n"), f"anna logs in at {machine.name}, and has sudo")


def expect_shared(site, machine):
    """Also a service in a mount namespace of its own sees the change."""
    text = f"change {next(NUMBERS)}"
    machine.run(f"echo {text} >/etc/motd")
    wait_for(site[1], "cat /etc/motd", text)
    wait_for(machine, f"cat /proc/$({PID} sandboxed)/root/etc/motd", text)
    expect_login(machine)


def prepare(site, machine):
    site.install(machine, repack(site.package, site.folder, "1.0"))
    machine.run(f"echo {machine.name} >/etc/hostname && hostname {machine.name} && rm /etc/ssh/ssh_host_* && "
                f"ssh-keygen -A && echo '127.0.1.1 {machine.name}' >>/etc/hosts && "
                "ssh-keygen -q -t ed25519 -N '' -f /root/anna")
    machine.identity = machine.run(IDENTITY)


def join(site, machine):
    site[1].run(f"cd /root && etcfs setup {machine.name}={machine.address}")
    shutil.move(site[1] / f"root/etcfs-{machine.name}.setup", machine / "root")
    machine.run(f"etcfs setup --mount /etc.d /root/etcfs-{machine.name}.setup && systemctl enable --now etcfsd")


def mount(site, number):
    follow(site, PAGE, "Mount /etc on each machine", machine=number)
    site[number].reboot()
    wait_mounted(site[number])
    expect(site[number].run(IDENTITY) == site[number].identity, "the machine has its own name, id and host key")


def two_machines_follow_the_steps(site):
    for machine in site.machines:
        prepare(site, machine)
    site[1].run(f"etcfs setup n1={site[1].address} && systemctl enable --now etcfsd")
    join(site, site[2])
    site[1].run("etcfs owners numbers --yes")
    for number in (1, 2):
        follow(site, PAGE, "Set aside each machine's own files", machine=number)
    follow(site, PAGE, "Import /etc from one machine", machine=1)
    for number in (1, 2):
        mount(site, number)
    expect(not site[2].run("grep -rl 'PRIVATE KEY' /var/lib/etcfs/copy/files", None), "the cluster has no secret key")


def a_third_machine_comes_later(site):
    join(site, site[3])
    follow(site, PAGE, "Set aside each machine's own files", machine=3)
    mount(site, 3)


def admit_anna(site):
    keys = "".join(machine.run("cat /root/anna.pub") for machine in site.machines)
    site[1].run(f"useradd --password '*' anna && echo '{keys}' >/etc/ssh/anna.keys && "
                "echo 'AuthorizedKeysFile /etc/ssh/%u.keys' >/etc/ssh/sshd_config.d/keys.conf && "
                "echo 'anna ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/anna")


def a_user_of_one_machine_logs_in_at_all(site):
    admit_anna(site)
    for machine in site.machines:
        wait_for(machine, "cat /etc/sudoers.d/anna", "anna")
        machine.run("systemctl restart ssh")
        expect_login(machine)


def a_boot_starts_the_units_of_the_cluster(site):
    machine = site[2]
    site[1].run(f"echo '{UNIT}' >/etc/systemd/system/sandboxed.service && systemctl enable sandboxed")
    wait_for(machine, "systemctl is-enabled sandboxed", "enabled")
    machine.reboot()
    wait_mounted(machine)
    expect(machine.run("systemctl --failed --no-legend") == "", "no unit has failed")
    expect_shared(site, machine)
    expect("anna" not in (machine / "etc/passwd").read_text(), "the machine's own /etc is unchanged")


def reloads_restarts_and_an_upgrade_fail_no_reader(site):
    machine, log = site[2], site.folder / "reader.log"
    reader, pid = machine.start(READER, log), machine.run(f"{PID} etcfsd")
    for _ in range(3):
        machine.run("systemctl reload etcfsd && echo at once >/etc/motd")
        expect_shared(site, machine)
    site.install(machine, repack(site.package, site.folder, "2.0"))
    expect(runs_the_installed_program(machine) and machine.run(f"{PID} etcfsd") == pid, "the new program runs in place")
    for _ in range(3):
        machine.run("systemctl restart etcfsd")
        expect_shared(site, machine)
    machine.run("touch /run/enough")
    reader.communicate("", READY_SECONDS)
    expect(log.read_text() == "done\n", f"anna was known all the time:\n{log.read_text()}")


def a_stop_leaves_the_copy(site):
    machine = site[2]
    machine.run("systemctl stop etcfsd")
    expect_login(machine)
    expect("Read-only" in machine.run("touch /etc/motd", 1), "nobody can change it")
    machine.run("systemctl start etcfsd")
    expect_shared(site, machine)


def the_mount_is_back_after_a_crash(site):
    machine = site[2]
    lock, daemon = machine / "var/lib/etcfs/lock", "$(cat /var/lib/etcfs/lock)"
    for event in (*[f"kill -KILL {daemon}"] * 3, f"kill -STOP {daemon}", f"kill -KILL $({PID} etcfsd)"):
        pid = lock.read_text()
        machine.run(event)
        until(lambda pid=pid: lock.read_text() != pid, READY_SECONDS, f"the next daemon runs after {event}")
        wait_mounted(machine)
        expect_shared(site, machine)
        wait_for(machine, "etcfs health", "need a restart")


def a_machine_without_a_quorum_lets_its_user_in(site):
    first, machine, last = site.machines
    for other in (first, last):
        other.run("systemctl stop etcfsd")
    wait_for(machine, "etcfs status", "quorum")
    for event in ("true", "systemctl reload etcfsd", "systemctl restart etcfsd", "systemctl kill -s KILL etcfsd"):
        machine.run(event)
        wait_for(machine, "ls /etc/.etcfs", "health")
        expect_login(machine)
    machine.run("touch /etc/unsaved", 1)
    machine.reboot()
    expect_login(machine)
    for other in (first, last):
        other.run("systemctl start etcfsd")
    wait_mounted(machine)
    expect_shared(site, machine)


def there_are_two_ways_back(site):
    follow(site, PAGE, "Reverting to a local /etc", machine=2)
    site[2].reboot()
    wait_for(site[2], "cat /etc.d/passwd", "anna")
    site[3].run("dpkg --purge etcfs")
    for machine in (site[2], site[3]):
        machine.run("! id anna && touch /etc/mine")
        expect((machine / "etc/mine").exists() and machine.run(IDENTITY) == machine.identity, "it has its own /etc")
    expect_all_run([PAGE], {})


CASES = (two_machines_follow_the_steps, a_third_machine_comes_later, a_user_of_one_machine_logs_in_at_all,
         a_boot_starts_the_units_of_the_cluster, reloads_restarts_and_an_upgrade_fail_no_reader, a_stop_leaves_the_copy,
         the_mount_is_back_after_a_crash, a_machine_without_a_quorum_lets_its_user_in, there_are_two_ways_back)
for earlier, case in itertools.pairwise(CASES):
    after(earlier)(case)

if __name__ == "__main__":
    run_groups(*(Group(partial(Packages, suite), *CASES, label=suite) for suite in SUITES), seconds=PATIENCE,
               needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"], prepare=need_control_groups)
