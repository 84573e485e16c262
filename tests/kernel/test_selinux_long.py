#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs with its own systemd units while SELinux is enforcing. Changes reach the cluster through the mount, and the
sync service applies them to the machine's /etc."""

import sys

from lib.harness import expect
from lib.runner import after, cases_in, run
from selinux_machine import Machine

CONTEXT = "system_u:object_r:etc_t:s0:c1,c3"
CONFIG = "$(ls /usr/local/etc/etcfsd.conf /etc/etcfsd.conf 2>/dev/null)"


def _types(machine, paths):
    return [label.split(":")[2] for label in machine.sh(f"stat -c %C {paths}").split()]


def _expect_policy(machine, paths):
    said = machine.sh(f"restorecon -nvR {paths}")
    expect(said == "", said)


def _expect_fast_form(machine):
    """If the policy refused a step of that form, the daemon would fall back to the slower one, and still work."""
    shown = machine.sh("findmnt --noheadings --types fuse.etcfs --output FSROOT /etc.d")
    expect(shown == "/top\n", f"the mount shows the child of the FUSE root: {shown}")


def a_node_starts(machine):
    expect(machine.sh("getenforce") == "Enforcing\n", "SELinux is enforcing")
    machine.sh("cd /root; etcfs setup guest=127.0.0.1; systemctl start etcfsd")
    expect(_types(machine, "/etc.d") == ["fusefs_t"], "the mount has the usual type of FUSE")
    _expect_fast_form(machine)


@after(a_node_starts)
def the_mount_survives_a_restart_and_a_crash(machine):
    machine.sh("echo 1 >/etc.d/kept; exec 3</etc.d/kept; systemctl restart etcfsd\n"
               "daemon=$(cat /var/lib/etcfs/lock); kill -KILL $daemon; tail --pid $daemon -f /dev/null; grep 1 <&3")
    machine.wait("etcfs health | grep 'recovered from a crash'")


@after(a_node_starts)
def the_mount_survives_a_kill_of_the_supervisor(machine):
    machine.sh("echo 1 >/etc.d/kept; exec 3</etc.d/kept; daemon=$(cat /var/lib/etcfs/lock)\n"
               "systemctl kill --kill-whom=main --signal=KILL etcfsd; tail --pid $daemon -f /dev/null; grep 1 <&3")
    machine.wait("systemctl is-active etcfsd")


@after(a_node_starts)
def the_mount_survives_an_out_of_memory_kill(machine):
    """In a container, systemd may lack the memory controller, and then OOMPolicy= has no effect. Here, a file in
    memory uses up the unit's limit, and the kernel chooses the daemon."""
    machine.sh("echo 1 >/etc.d/kept; exec 3</etc.d/kept; daemon=$(cat /var/lib/etcfs/lock); choom -n 1000 -p $daemon\n"
               "main=$(systemctl show --property MainPID etcfsd); cd /sys/fs/cgroup/system.slice/etcfsd.service\n"
               "echo 64M >memory.max\n"
               "(echo 0 >cgroup.procs; while grep -qx 'oom_kill 0' memory.events; do head -c 1M /dev/zero; done\n"
               " echo max >memory.max) >/dev/shm/filler\n"
               "rm /dev/shm/filler; tail --pid $daemon -f /dev/null; grep 1 <&3; echo 2 >/etc.d/kept\n"
               "systemctl is-active etcfsd; test $main = $(systemctl show --property MainPID etcfsd)")
    machine.wait("journalctl -u etcfsd | grep 'OOM killer'")


@after(a_node_starts)
def a_synced_cron_job_runs(machine):
    job = "echo '* * * * * root touch /tmp/{0}' >{1}".format
    machine.sh(f"{job('before', '/etc/cron.d/replaced')}; etcfs sync add --yes /etc/cron.d\n"
               f"{job('replaced', '/etc.d/cron.d/replaced')}; {job('new', '/etc.d/cron.d/new')}")
    machine.wait("test -e /tmp/replaced -a -e /tmp/new", seconds=200)
    _expect_policy(machine, "/etc/cron.d")
    machine.sh("rm /etc.d/cron.d/replaced /etc.d/cron.d/new")


@after(a_node_starts)
def shadow_keeps_its_type(machine):
    machine.sh("useradd anna; etcfs sync add --yes --users\n"
               "cd /etc.d/etcfs-users; sed -i s/:99999:/:4242:/ anna:shadow; sed -i s,/bin/sh,/bin/bash, anna:passwd")
    machine.wait("grep :4242: /etc/shadow && grep ^anna.*bash /etc/passwd")
    expect(_types(machine, "/etc/shadow") == ["shadow_t"], "shadow is not readable by other domains")
    _expect_policy(machine, "/etc/passwd /etc/shadow")
    machine.sh("useradd bert")


@after(a_node_starts)
def a_confined_check_can_read_the_new_files(machine):
    machine.sh("etcfs sync add --yes /etc/ssh --reload ssh; cd /etc.d/ssh\n"
               "mkdir more; ln -s ../ssh_config more/link; echo 'MaxAuthTries 4' >sshd_config.d/tries.conf")
    machine.wait("test -L /etc/ssh/more/link -a -e /etc/ssh/sshd_config.d/tries.conf && etcfs sync")
    _expect_policy(machine, "/etc/ssh")
    machine.sh("echo 'Typo yes' >/etc.d/ssh/sshd_config.d/tries.conf")
    machine.wait("etcfs sync 2>&1 | grep 'Bad configuration option'", seconds=30)
    machine.sh("grep MaxAuthTries /etc/ssh/sshd_config.d/tries.conf; rm /etc.d/ssh/sshd_config.d/tries.conf")


@after(a_node_starts)
def exported_files_get_the_label_of_the_policy(machine):
    machine.sh("mkdir -p /etc.d/exported/ssl/private; cd /etc.d/exported; echo x >ssl/private/key; echo x >ssl/cert\n"
               "etcfs export --force /exported/ssl /etc/ssl")
    _expect_policy(machine, "/etc/ssl/private /etc/ssl/cert")


@after(a_node_starts)
def the_mount_and_its_copy_take_a_context(machine):
    def expect_context():
        said = machine.sh("stat -c %C /etc.d /etc.d/old /etc.d/new")
        expect(said.split() == [CONTEXT] * 3, said)

    machine.sh(f"echo 1 >/etc.d/old; echo copy-to = /var/lib/etcfs-copy >>{CONFIG}; systemctl reload etcfsd")
    machine.wait("test -e /var/lib/etcfs-copy/files/old")
    machine.sh(f"echo selinux-context = {CONTEXT} >>{CONFIG}; systemctl reload etcfsd")
    machine.wait("journalctl -u etcfsd | grep mount_label_unchanged")
    machine.sh("systemctl stop etcfsd; systemctl start etcfsd; echo 1 >/etc.d/new")
    _expect_fast_form(machine)
    expect_context()
    machine.sh("exec 3</etc.d/new; systemctl reload etcfsd; cat <&3\n"
               "mount -o remount,ro /etc.d; mount -o remount,rw /etc.d")
    expect_context()
    machine.wait("test -e /var/lib/etcfs-copy/files/new")
    machine.sh("systemctl stop etcfsd")
    expect_context()
    expect(machine.sh("journalctl -u etcfsd").count("mount_label_unchanged") == 1, "only a change is reported")


if __name__ == "__main__":
    run(Machine(), *cases_in(sys.modules[__name__]), seconds=3600,
        needs=["qemu-system-x86_64", "mmdebstrap", "busybox", "mke2fs"])
