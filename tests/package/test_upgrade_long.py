#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Package upgrades of three machines with systemd: node by node from the previous release, and by a full stop from one
that is too old."""

import re
from functools import partial

import test_packages_long as packages
from containers import need_control_groups
from lib.harness import expect, save
from lib.runner import Group, run_groups
from recipes import wait_for
from test_packages_long import PATIENCE, WEB, Packages, runs_the_installed_program, wait_healthy

UNITS = "etcfsd", "etcfs-sync", "etcfs-reload@web"


def _begin(site, package):
    """Each machine syncs a path, and has a service that reads the mount."""
    for machine in site.machines:
        site.install(machine, package)
        machine.run("rm -r /usr/local/etc && ln -s /etc /usr/local/etc")  # see former_package()
    packages.two_commands_make_three_machines_a_cluster(site)
    site[1].run("mkdir -p /etc.d/web/conf.d /etc/app && echo 1 | tee /etc/app/conf >/etc.d/web/conf.d/site")
    for machine in site.machines:
        save(machine / "etc/systemd/system/web.service", WEB)
        machine.run("etcfs sync add --yes /etc/app && systemctl enable --now web etcfs-reload@web")
    _expect_changes_arrive(site, "before")


def _expect_changes_arrive(site, text):
    """The edit is made on the mount, because sync holds a local one that comes right after a run of dpkg."""
    site[1].run(f"echo {text} | tee /etc.d/app/conf >/etc.d/web/conf.d/site")
    for machine in site.machines:
        for file in "/etc/app/conf", "/run/site":
            wait_for(machine, f"cat {file}", text)


def _expect_upgraded(site):
    for machine in site.machines:
        wait_healthy(machine)
        expect(runs_the_installed_program(machine), f"{machine.name} runs the new daemon")
        for unit in UNITS[1:]:
            wait_for(machine, f"test /proc/$(systemctl show -P MainPID {unit})/exe -ef /usr/bin/etcfs && echo new",
                     "new")
        expect(machine.run("cat /etc.d/motd") == "good morning\n", f"{machine.name} has the data")
    _expect_changes_arrive(site, "after")


def the_previous_release_is_upgraded_node_by_node(site):
    _begin(site, packages.former_package(site.folder, "0.9.0"))
    packages.an_upgrade_disturbs_no_program(site)
    _expect_upgraded(site)


def an_older_release_is_upgraded_by_the_steps_that_the_package_prints(site):
    _begin(site, packages.outdated_package(site.package, site.folder))
    processes = f"systemctl show -P MainPID {' '.join(UNITS)}; readlink /proc/$(cat /var/lib/etcfs/lock)/exe"
    for machine in (*site.machines, site[1]):  # A second installation must not reload it either.
        before = machine.run(processes).split()
        said = site.install(machine, site.package)
        expect("keeps running" in said, said)
        expect(set(machine.run(processes).split()) == {*before, "(deleted)"}, "nothing was restarted or reloaded")
    print(said)
    _expect_changes_arrive(site, "meanwhile")
    for command in re.findall("On all members, run: (.*)", said):
        for machine in site.machines:
            machine.run(command)
    _expect_upgraded(site)


if __name__ == "__main__":
    run_groups(*(Group(partial(Packages, "bookworm"), case) for case in (
        the_previous_release_is_upgraded_node_by_node,
        an_older_release_is_upgraded_by_the_steps_that_the_package_prints)),
        seconds=PATIENCE, needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"], prepare=need_control_groups)
