#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Observers on machines with systemd and the Debian package. n1 is the only member, n2 a web server with a few paths,
and n3 has all of /etc on its mount.

    BUILDDIR=build tests/package/test_observers_long.py [SUITE...]
"""

import re
import resource
import shutil
from functools import partial

import test_mount_etc_long as etc
from containers import need_control_groups
from lib.harness import expect, load
from lib.runner import Group, after, run_groups
from manual import TOP, follow
from recipes import wait_for
from test_packages_long import PATIENCE, SUITES, WEB, Packages, repack, runs_the_installed_program, wait_healthy
from test_sync_long import SITE, server, wait_served

SYNC = "etcfs sync add /etc/nginx --check 'nginx -t' --reload nginx"


def constant(file, name):
    return int(re.search(rf"\b{name} = (\d+),", load(TOP / "replica/feed" / file))[1])


def observe(site, machine, profile, paths):
    site[1].run(f"cd /root && etcfs profile add {profile} {paths} && etcfs setup --observer {profile}")
    shutil.move(site[1] / f"root/etcfs-{profile}.setup", machine / "root")
    machine.run(f"etcfs setup /root/etcfs-{profile}.setup && systemctl enable --now etcfsd")


def change_services(site, text):
    site[1].run(f"{server(text)} >{SITE} && echo {text} >/etc.d/web/conf.d/site")
    wait_served([site[2]], text)
    wait_for(site[2], "cat /run/site", text)


def a_member_has_the_files_of_its_etc(site):
    for machine in site.machines:
        etc.prepare(site, machine)
    site[1].run(f"etcfs setup n1={site[1].address} && systemctl enable --now etcfsd")
    site[1].run("etcfs owners numbers --yes")
    etc.admit_anna(site)
    for section in ("Set aside each machine's own files", "Import /etc from one machine"):
        follow(site, etc.PAGE, section, machine=1)


@after(a_member_has_the_files_of_its_etc)
def the_unit_has_descriptors_for_the_most_observers(site):
    """A container may be unable to exceed the limit of this process."""
    connections = constant("feed.h", "FEED_OBSERVERS_MAX") + constant("port.c", "PORT_ANONYMOUS_MAX")
    needed = connections * constant("port.c", "PORT_DESCRIPTORS_ONE_IN")
    allowed = int(site[1].run("systemctl show --property LimitNOFILE --value etcfsd"))
    expect(allowed >= needed, f"the unit allows {allowed} open files, and an upstream needs {needed}")
    has = int(site[1].run(f"prlimit --pid $({etc.PID} etcfsd) --nofile --noheadings --output SOFT"))
    expect(has >= min(allowed, resource.getrlimit(resource.RLIMIT_NOFILE)[1]), f"the daemon may open only {has}")


@after(a_member_has_the_files_of_its_etc)
def the_services_of_an_observer_follow_their_files(site):
    site[1].run(f"mkdir -p /etc.d/web/conf.d && {SYNC}")
    observe(site, site[2], "web", "/nginx /web")
    expect(site[2].run("ls /etc.d") == "nginx\nweb\n", "it has its files once the unit has started, and no others")
    (site[2] / "etc/systemd/system/web.service").write_text(WEB)
    site[2].run(f"systemctl enable --now web etcfs-reload@web && {SYNC}")
    change_services(site, "first")
    site[1].run("etcfs rollout --wait /nginx")


@after(the_services_of_an_observer_follow_their_files)
def an_observer_boots_and_serves_without_an_upstream(site):
    machine = site[2]
    change_services(site, "before")
    site[1].stop()
    machine.reboot()
    states = machine.run("systemctl is-active etcfsd etcfs-sync etcfs-reload@web")
    expect(states == "active\n" * 3, f"no unit waits for the upstream:\n{states}")
    expect(machine.run("cat /etc.d/web/conf.d/site") == "before\n", "the mount has the file")
    expect("Read-only" in machine.run("touch /etc.d/web/new", 1), "nobody can change it")
    wait_served([machine], "before")
    wait_for(machine, "etcfs health", "observer_trouble")
    site[1].boot()
    change_services(site, "afterwards")
    wait_healthy(machine)


@after(the_services_of_an_observer_follow_their_files)
def upgrades_keep_the_stream_and_the_open_files(site):
    package, log = repack(site.package, site.folder, "2.0"), site.folder / "reader.log"
    site[1].run("echo kept >/etc.d/web/open")
    wait_for(site[2], "cat /etc.d/web/open", "kept")
    reader = site[2].start("exec 3</etc.d/web/open; touch /run/opened; read line; cat <&3", log)
    wait_for(site[2], "ls /run", "opened")
    for machine in (site[1], site[2]):
        site.install(machine, package)
        expect(runs_the_installed_program(machine), f"the new program runs on {machine.name}")
    change_services(site, "upgraded")
    reader.communicate("go on\n")
    expect(log.read_text() == "kept\n", f"the file was still open: {log.read_text()}")


@after(upgrades_keep_the_stream_and_the_open_files)
def an_ephemeral_observer_signs_off_only_at_power_off(site):
    machine = site[2]

    def is_listed():
        return " web " in site[1].run("etcfs status --observers")
    machine.run("echo 'ephemeral = true' >>/etc/etcfsd.conf && systemctl reload etcfsd")
    expect(machine.run("systemctl is-active etcfs-sign-off") == "active\n", "the upgrade has started the unit")
    expect("ssh.service" in machine.run("systemctl show --property Before etcfs-sign-off"), "sshd stops first")
    machine.run("systemctl stop etcfsd && systemctl restart etcfs-sign-off")
    expect(is_listed(), "stopping the daemon is no sign-off")
    machine.run("systemctl start etcfsd")
    machine.stop("reboot")
    expect(is_listed(), "a reboot is no sign-off")
    machine.boot()
    machine.stop()
    expect(not is_listed(), "it has signed off")
    site[1].run("etcfs rollout --wait /nginx")


@after(a_member_has_the_files_of_its_etc)
def an_observer_mounts_all_of_etc(site):
    machine = site[3]
    observe(site, machine, "all", "/")
    follow(site, etc.PAGE, "Set aside each machine's own files", machine=3)
    etc.mount(site, 3)
    for number, event in enumerate(("reload", "restart", "kill --signal=KILL")):
        machine.run(f"systemctl {event} etcfsd")
        site[1].run(f"echo change {number} >/etc.d/motd")
        wait_for(machine, "cat /etc/motd", f"change {number}")
        etc.wait_mounted(machine)
        etc.expect_login(machine)
    site[1].stop()
    machine.reboot()
    machine.run("test -d /etc/.etcfs")
    etc.expect_login(machine)
    site[1].boot()
    etc.wait_mounted(machine)


def take_etc_away(site):
    site[1].run("etcfs profile remove all /")
    for file in ("/etc/passwd", "/var/lib/etcfs/copy/files/passwd"):
        wait_for(site[3], f"ls {file}", "No such file")


@after(an_observer_mounts_all_of_etc)
def an_empty_etc_comes_back_with_its_path(site):
    take_etc_away(site)
    site[1].run("etcfs profile add all /")
    wait_for(site[3], etc.LOGIN, "root\n")
    wait_for(site[3], "cat /var/lib/etcfs/copy/files/passwd", "anna")


@after(an_observer_mounts_all_of_etc)
def without_passwd_in_its_profile_it_boots_with_its_own_etc(site):
    machine = site[3]
    take_etc_away(site)
    machine.clean()  # like a power cut
    machine.boot("systemctl is-active multi-user.target")
    wait_for(machine, "systemctl status etcfsd", "etcfs profile add")
    machine.run("id root && ! id anna")
    site[1].run("etcfs profile add all /")
    etc.wait_mounted(machine)
    machine.run("id anna")


if __name__ == "__main__":
    cases = (a_member_has_the_files_of_its_etc, the_unit_has_descriptors_for_the_most_observers,
             the_services_of_an_observer_follow_their_files, an_observer_boots_and_serves_without_an_upstream,
             upgrades_keep_the_stream_and_the_open_files, an_ephemeral_observer_signs_off_only_at_power_off,
             an_observer_mounts_all_of_etc, an_empty_etc_comes_back_with_its_path,
             without_passwd_in_its_profile_it_boots_with_its_own_etc)
    run_groups(*(Group(partial(Packages, suite), *cases, label=suite) for suite in SUITES), seconds=PATIENCE,
               needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"], prepare=need_control_groups)
