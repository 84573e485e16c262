#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""All our units under the newest systemd that Debian's mirror offers, because a new systemd can give a setting of the
sandbox a wider meaning. The first lines of the output say which version that was."""

import contextlib
import re
import shutil
import time

from bare import CONFIG, UNITS, Bare
from containers import make_root, need_control_groups
from lib.harness import BUILDDIR, expect
from lib.runner import after, run

SUITES = "sid", "forky", "trixie"
ARCHIVE_SECONDS_MAX = 7 * 24 * 3600  # The suites that are not released yet keep changing.
MORE_CONFIG = "copy-to = /var/lib/etcfs/copy\nlisten-peer-urls = tcp://127.0.0.1:2380\n"
RUNTIMES = "containerd", "crio", "docker", "kubelet", "podman-restart"
# As container runtimes do for a volume without :ro, this clears the read-only flag of a private bind mount.
CONTAINER = """#!/bin/sh -e
mkdir -p /run/$1 && mount --rbind /etc.d/app /run/$1 && mount -o remount,bind,rw /run/$1
stat -f -c %T /run/$1 >/run/$1.type
exec sleep infinity
"""
RUNTIME = """[Service]
ExecStart=/usr/bin/unshare --mount /opt/container %N
[Install]
WantedBy=multi-user.target
"""
SLOW_NETWORK = """[Unit]
Before=network-online.target
[Service]
Type=oneshot
ExecStart=/bin/sleep 3
[Install]
WantedBy=network-online.target
"""
WEB = "[Service]\nExecStartPre=/bin/cp /etc.d/web/site /run/site\nExecStart=/bin/sleep infinity\n"


class Newest(Bare):
    tools = ("systemd-sysv", "dbus", "inotify-tools", "podman")
    units = ("etcfsd", "'etcfs-*'")

    def __init__(self):
        for archive in BUILDDIR.glob("deb/*.tar"):
            if archive.name.startswith(SUITES[:-1]) and time.time() - archive.stat().st_mtime > ARCHIVE_SECONDS_MAX:
                archive.unlink()
        super().__init__(suite=next(filter(self._can_install, SUITES[:-1]), SUITES[-1]))

    def _can_install(self, suite):
        try:
            return make_root(suite, None, (*self.tools, "systemd", "procps"), ())
        except AssertionError as error:
            print(f"NOTE: Debian {suite} cannot be installed:\n{error}")
            return None

    def start_cluster(self):
        print(f"NOTE: this is {self.run('systemctl --version').splitlines()[0]}")
        self.install("/etc/etcfsd.conf", CONFIG + MORE_CONFIG)
        self.run("systemctl enable --now etcfsd")

    def drop_in(self, unit, text):
        self.run(f"mkdir -p /etc/systemd/system/{unit}.service.d")
        self.install(f"/etc/systemd/system/{unit}.service.d/test.conf", text)
        self.run("systemctl daemon-reload")

    @contextlib.contextmanager
    def keeping_the_mount(self):
        self.run("systemd-run --unit holder --collect --working-directory /etc.d sleep infinity")
        yield
        self.run("ls /proc/$(systemctl show -P MainPID holder)/cwd/.etcfs/health && systemctl stop holder")


def systemd_accepts_every_setting(site):
    names = " ".join(unit.stem.replace("@", "@web") for unit in UNITS.glob("*.service.in"))
    said = site.run(f"systemd-analyze verify --man=no {names}")
    expect("etcfs" not in said, said)


def the_sandbox_allows_events_and_the_local_copy(site):
    site.run("echo old >/etc.d/motd && systemd-run -p StandardOutput=file:/run/events inotifywait -m /etc.d")
    site.wait("etcfs put /motd new && grep CLOSE_WRITE /run/events", "a watcher is told of a change by etcd's API")
    site.wait("grep new /var/lib/etcfs/copy/files/motd", "the copy is up to date")
    said = site.run("etcfs health", None)
    expect(not re.search("no_events|no_file_handles|hidden_writers", said), f"nothing is turned off:\n{said}")
    site.run("systemctl stop etcfsd && grep new /etc.d/motd && ! test -e /etc.d/.etcfs")
    site.run("umount /etc.d && systemctl start etcfs-copy && grep new /etc.d/motd && systemctl start etcfsd")


def signals_reloads_and_restarts_keep_the_mount(site):
    for event in ("systemctl kill --kill-who=main --signal=HUP etcfsd", "systemctl reload etcfsd",
                  "systemctl restart etcfsd", "kill -KILL $(cat /var/lib/etcfs/lock)"):
        with site.keeping_the_mount():
            site.run(f"{event} && echo saved >/etc.d/file && systemctl is-active etcfsd")


def systemd_keeps_the_mount_only_during_a_restart_by_sigusr1(site):
    site.drop_in("etcfsd", "[Service]\nExecStop=\nExecStop=/bin/sh -c 'kill -USR1 $MAINPID'\n")
    with site.keeping_the_mount():
        site.run("systemctl restart etcfsd")
    site.wait("systemctl show -P NFileDescriptorStore etcfsd | grep -x 0", "systemd has closed its descriptors")
    site.drop_in("etcfsd", "")


def the_other_units_do_their_work(site):
    site.install("/etc/systemd/system/web.service", WEB)
    site.run("mkdir /etc.d/web /etc/app && echo 1 | tee /etc.d/web/site /etc/app/conf && "
             "etcfs service add --restart web && systemctl start web && etcfs sync add --yes /etc/app")
    site.run("echo 2 | tee /etc.d/web/site /etc.d/app/conf")
    site.wait("grep 2 /run/site && grep 2 /etc/app/conf", "the watcher and sync have installed the change")
    site.run("systemctl start etcfs-synced && systemctl restart etcfs-sign-off")
    site.drop_in("etcfs-notify", "[Service]\nEnvironment='COMMAND=cat >>/run/notices' ARGUMENTS=/web\n")
    site.run("systemctl start etcfs-notify")
    site.wait("grep /web/site /run/notices || { date >/etc.d/web/site; sleep 5; false; }", "a notification arrives")
    expect("etcfs" not in (said := site.run("systemctl --failed")), said)


def _expect_volumes(site, has_mount):
    for name in RUNTIMES:
        site.wait(f"test -s /run/{name}.type", f"{name} has started")
        found = site.run(f"cat /run/{name}.type")
        expect(found.startswith("fuse") == has_mount, f"the volume of {name} is on {found}")


def containers_get_the_mount_at_boot(site):
    site.run("mkdir -p /etc.d/app && touch /etc.d/app/state")
    site.wait("test -e /var/lib/etcfs/copy/files/app/state", "the copy has the volume")
    site.install("/opt/container", CONTAINER)
    for name, text in {**dict.fromkeys(RUNTIMES, RUNTIME), "slow-network": SLOW_NETWORK}.items():
        site.install(f"/etc/systemd/system/{name}.service", text)
        site.run(f"systemctl enable {name}")
    site.reboot()
    _expect_volumes(site, has_mount=True)


def quadlet_orders_its_units_after_the_mount(site):
    site.run("mkdir -p /usr/share/containers/systemd/container.d /etc/containers/systemd")
    shutil.copy(UNITS / "etcfs.conf", site.machine / "usr/share/containers/systemd/container.d")
    site.install("/etc/containers/systemd/app.container", "[Container]\nImage=localhost/app\n")
    site.run("systemctl daemon-reload && systemctl show -P After app | grep -w etcfs-mounted.service")


@after(containers_get_the_mount_at_boot)
def a_daemon_that_needs_a_container_forms_no_cycle(site):
    site.drop_in("etcfs-mounted", "[Service]\nEnvironment=TIMEOUT=2s\n")
    site.drop_in("etcfsd", "[Unit]\nAfter=docker.service\n")
    site.reboot()
    site.run("systemctl is-active docker && ! systemctl is-failed etcfs-mounted")
    expect("ordering cycle" not in (said := site.run("journalctl --boot")), said)
    for unit in "etcfsd", "etcfs-mounted":
        site.drop_in(unit, "")


@after(containers_get_the_mount_at_boot)
def a_node_without_a_quorum_blocks_no_boot(site):
    """The second voter does not return after a reboot. With linearizable reads, the daemon then never mounts."""
    site.run("systemd-run /opt/etcfsd --name n2 --data-dir /var/lib/n2 --join tcp://127.0.0.1:2380 "
             "--listen-peer-urls tcp://127.0.0.1:2390 --listen-client-urls http://127.0.0.1:2389")
    site.wait("etcfs member promote n2", "n2 votes")
    site.machine.reboot()
    _expect_volumes(site, has_mount=True)
    site.run("echo reads = linearizable >>/etc/etcfsd.conf")
    site.drop_in("etcfs-mounted", "[Service]\nEnvironment=TIMEOUT=8s\n")
    site.machine.stop()
    site.machine.boot("systemctl is-active multi-user.target")
    _expect_volumes(site, has_mount=False)
    site.run("systemctl is-active etcfsd | grep -x activating")


if __name__ == "__main__":
    run(Newest, systemd_accepts_every_setting, the_sandbox_allows_events_and_the_local_copy,
        signals_reloads_and_restarts_keep_the_mount, systemd_keeps_the_mount_only_during_a_restart_by_sigusr1,
        the_other_units_do_their_work, containers_get_the_mount_at_boot, quadlet_orders_its_units_after_the_mount,
        a_daemon_that_needs_a_container_forms_no_cycle, a_node_without_a_quorum_blocks_no_boot,
        needs=["ip", "nsenter", "unshare", "mmdebstrap"], prepare=need_control_groups)
