#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The first boot of new machines with systemd: "New machines" of docs/sync.md. n1 is the cluster, n2 becomes an
observer, and n3 a member.

    BUILDDIR=build tests/package/test_sync_boot_long.py [SUITE...]
"""

import shutil
from functools import partial

from containers import need_control_groups
from lib.harness import expect, scaled, sh
from lib.runner import Group, after, run_groups
from manual import follow
from recipes import wait_for
from test_packages_long import PATIENCE, SUITES, wait_healthy
from test_sync_long import PAGE, Machines

BOOTED = "systemctl is-active multi-user.target"  # etcfsd.service keeps starting until it has a quorum
RECORD = "[Service]\nExecStartPre=/bin/sh -c 'cat /etc/nginx/origin >>/run/starts'\n"
# Unlike a reload, a restart waits for the units that nginx is ordered after.
ADD = "etcfs sync add /etc/nginx --check 'nginx -t' --reload 'systemctl restart nginx' && etcfs sync add /etc/issue"


def prepare_image(site, number, timeout_seconds):
    """Leaves the machine off, with the package's nginx ordered after the first sync."""
    machine = site[number]
    follow(site, PAGE, "Starting a service after the first sync", machine=number)
    (machine / "etc/systemd/system/nginx.service.d/record.conf").write_text(RECORD)
    (machine / "etc/systemd/system/etcfs-synced.service.d").mkdir()
    (machine / "etc/systemd/system/etcfs-synced.service.d/timeout.conf").write_text(
        f"[Service]\nEnvironment=TIMEOUT={timeout_seconds}s\n")
    machine.run("echo default | tee /etc/nginx/origin /etc/nginx/example && systemctl enable etcfsd")
    machine.stop()
    return machine


def state(machine, unit):
    return machine.run(f"systemctl is-active {unit}", None).strip()


def a_list_is_exported(site):
    for machine in site.machines:
        site.install(machine, site.package)
    site[1].run("etcfs setup n1=10.0.0.1 && systemctl enable --now etcfsd")
    wait_healthy(site[1])
    site[1].run(f"echo cluster >/etc/nginx/origin && {ADD}")
    expect('"changed": false' in site[1].run("etcfs sync add --json /etc/issue"), "a repetition changes nothing")
    site[1].run("systemctl stop etcfs-sync")
    expect('"changed": true' in site[1].run("etcfs sync add --json /etc/issue"), "starting the unit is a change")
    follow(site, PAGE, "New machines", machine=1)


@after(a_list_is_exported)
def a_service_starts_with_the_files_of_the_cluster(site):
    site[1].run("cd / && etcfs profile add web /nginx /issue && etcfs setup --observer web --sync-list web.list")
    machine = prepare_image(site, 2, int(scaled(50)))  # a deadlock with the reload would last 60 seconds
    shutil.copy(site[1] / "etcfs-web.setup", machine / "root")
    said = sh(f"chroot {machine.root} etcfs setup /root/etcfs-web.setup")
    expect("--check 'nginx -t' --reload 'systemctl restart nginx'" in said and "as root" in said, said)
    machine.boot(BOOTED)
    expect(state(machine, "etcfs-synced") == "active", machine.run("journalctl -u etcfs-synced"))
    expect(set(machine.run("cat /run/starts").split()) == {"cluster"}, "nginx never started with its defaults")
    machine.run("test ! -e /etc/nginx/example && grep -x default /etc/etcfs-sync/.kept/*/etc/nginx/example")
    site[1].run("etcfs rollout --wait && test ! -e /etc.d/nginx/example")
    for command in ("setup /root/etcfs-web.setup", "sync import -"):
        expect('"changed": false' in machine.run(f"etcfs sync export | etcfs {command} --json"), f"{command} again")


@after(a_service_starts_with_the_files_of_the_cluster)
def without_a_quorum_only_the_first_boot_waits(site):
    site[1].run("cd / && etcfs setup n3=10.0.0.3 && systemctl stop etcfsd")
    machine = prepare_image(site, 3, 3)
    shutil.copy(site[1] / "etcfs-n3.setup", machine / "root")
    sh(f"chroot {machine.root} etcfs setup --name n3 /root/etcfs-n3.setup && "
       f"chroot {machine.root} etcfs sync import - <{site[1] / 'web.list'}")
    machine.boot(BOOTED)
    expect(state(machine, "etcfs-synced") == "failed" and state(machine, "nginx") == "active", "the boot continues")
    expect(machine.run("cat /run/starts") == "default\n", "nginx has started with its defaults")

    site[2].stop()
    site[2].boot(BOOTED)
    expect(state(site[2], "etcfs-synced") == "active", "a machine that has synced before does not wait")

    site[1].run("systemctl start etcfsd")
    wait_for(machine, "cat /run/starts", "cluster")
    machine.run("etcfs sync wait")


CASES = (a_list_is_exported, a_service_starts_with_the_files_of_the_cluster, without_a_quorum_only_the_first_boot_waits)

if __name__ == "__main__":
    run_groups(*(Group(partial(Machines, suite), *CASES, label=suite) for suite in SUITES), seconds=PATIENCE,
               needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"], prepare=need_control_groups)
