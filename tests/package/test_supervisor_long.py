#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The supervisor under etcfsd.service, on a machine whose process 1 uses the mount."""

import contextlib
import itertools
import re
import time
from functools import partial
from pathlib import Path

from containers import group_root, need_control_groups
from lib.harness import Skip, expect, load, save, scaled, sh, spawn, until
from lib.runner import Group, run_groups
from recipes import wait_for
from test_packages_long import PATIENCE, READY_SECONDS, Packages, former_package, repack, wait_healthy

MAIN, DAEMON = "$(systemctl show --property MainPID --value etcfsd)", "$(cat /var/lib/etcfs/lock)"
CONFIG = "mount = /etc.d\ndata-dir = /var/lib/etcfs\ncopy-to = /var/lib/etcfs-copy\n"
DROP_IN = "/etc/systemd/system/etcfsd.service.d/test.conf"
UNIT_GROUP = "system.slice/etcfsd.service"
# The keys are a controller and the version of control groups.
LIMITS = {("memory", 1): {"memory.swappiness": "0", "memory.limit_in_bytes": "1M"},
          ("memory", 2): {"memory.swap.max": "0", "memory.max": "1M"},
          ("cpu", 1): {"cpu.cfs_period_us": "1000000", "cpu.cfs_quota_us": "1000"},
          ("cpu", 2): {"cpu.max": "1000 1000000"}}
TIMEOUT_SECONDS = 6
NUMBERS = itertools.count()


class Supervised(Packages):
    def __enter__(self):
        super().__enter__()
        self.new = repack(self.package, self.folder, "1.0")
        self.last = former_package(self.folder, "0.9.0")
        return self

    def start(self, package):
        machine = self[1]
        machine.run(f"systemctl stop etcfsd; rm -f {DROP_IN}; mkdir -p /etc.d $(dirname {DROP_IN})")
        machine.run("ln -sf /etc/etcfsd.conf /usr/local/etc/")  # for the older programs
        save(machine / "etc/etcfsd.conf", CONFIG)
        self.install(machine, package)
        machine.run("systemctl daemon-reload && systemctl enable --now etcfsd && echo text >/etc.d/file")
        wait_for(machine, "cat /var/lib/etcfs-copy/files/file", "text")
        return machine

    def start_last(self):
        """That release cannot read the data that this one has left, so it begins a new cluster."""
        self[1].run("systemctl stop etcfsd; rm -rf /var/lib/etcfs", None)
        return self.start(self.last)


@contextlib.contextmanager
def _running(machine, unit, command):
    machine.run(f"systemd-run --collect --unit {unit} sh -c '{command}'")
    try:
        yield
    finally:
        machine.run(f"systemctl stop {unit}", None)


@contextlib.contextmanager
def _mount_kept(machine):
    log = f"/run/events{next(NUMBERS)}"
    with _running(machine, "watcher", f"inotifywait --monitor --event close_write /etc.d >{log} 2>&1"):
        wait_for(machine, f"cat {log}", "established")
        yield
        wait_for(machine, "systemctl show --property SubState etcfsd", "running")
        wait_for(machine, f"etcfs put /later text >/dev/null; cat {log}", "later")
    expect(machine.run("systemctl show --property NFileDescriptorStore --value etcfsd") == "0\n",
           "systemd does not hold the mount")


@contextlib.contextmanager
def _daemon_replaced(machine):
    before = machine.run(f"echo {DAEMON}")
    yield
    until(lambda: machine.run(f"echo {DAEMON}") != before, READY_SECONDS, "the next daemon runs")
    wait_healthy(machine)


def _is_supervised(machine):
    return len(set(machine.run(f"echo {MAIN} {DAEMON}").split())) == 2


def _state(machine):
    return machine.run("systemctl show --property SubState --value etcfsd").strip()


def _crashes(machine):
    return int(re.search(r"(?m)^etcfs_crashes_total (\d+)", machine.run("curl -s 127.0.0.1:2379/metrics"))[1])


def _processes(machine):
    """Those of the unit, by their pids outside the machine."""
    with contextlib.suppress(OSError):
        return load(machine.group / UNIT_GROUP / "cgroup.procs").split()
    return []


def _expect_stopped(machine):
    machine.run("systemctl stop etcfsd")
    expect(not _processes(machine), "no process is left")
    expect(machine.run("test ! -e /etc.d/.etcfs/health && cat /etc.d/file") == "text\n", "programs find the copy")


def the_mount_never_waits_for_systemd(site):
    machine = site.start(site.new)
    machine.run("printf '[Service]\\nExecStart=sleep infinity\\n' >/etc.d/app.service && "
                "systemctl link --runtime /etc.d/app.service && systemctl start app")
    with _running(machine, "asker", "while sleep 0.01; do systemctl status app; done >/dev/null"):
        for event in (*["systemctl restart etcfsd"] * 5, f"kill -KILL {MAIN}", f"kill -USR1 {DAEMON}",
                      f"kill -KILL {DAEMON}", f"kill -STOP {DAEMON}; systemctl restart etcfsd"):
            with _mount_kept(machine), _daemon_replaced(machine):
                machine.run(event)
    machine.run("systemctl stop app && systemctl disable --runtime app")
    expect(_crashes(machine) in (1, 2), "only the kill counts, and the freeze unless the restart has ended it")
    _expect_stopped(machine)


def a_failed_restart_leaves_the_copy_and_no_process(site):
    for mistake in (f"printf '[Service]\\nExecStart=\\nExecStart=/missing\\n' >{DROP_IN}",
                    f"printf '[Service]\\nEnvironment=ETCFS_LISTEN_CLIENT_URLS=unix:///absent/sock\\n' >{DROP_IN}"):
        machine = site.start(site.new)
        machine.run(f"{mistake} && systemctl daemon-reload && ! systemctl restart etcfsd")
        _expect_stopped(machine)


def a_stop_finds_a_daemon_that_has_lost_its_supervisor(site):
    """The drop-ins hold the unit in a state that normally lasts a second or less."""
    gate = ("ExecStopPost=\nExecStopPost=sh -c 'until systemctl list-jobs | grep -q stop; do sleep 0.1; done'\n"
            "ExecStopPost=/usr/sbin/etcfsd --config-file /etc/etcfsd.conf --show-copy")
    for settings, event, states in (("RestartSec=1h", f"kill -KILL {MAIN}", ("auto-restart", "running")),
                                    ("Restart=no", f"kill -KILL {MAIN}", ("failed",)),
                                    (gate, f"kill -KILL {MAIN}", ("stop-post",)),
                                    (gate, "systemctl restart --no-block etcfsd", ("stop-post",))):
        machine = site.start(site.new)
        save(machine / DROP_IN[1:], f"[Service]\n{settings}\n")
        machine.run(f"systemctl daemon-reload && old={MAIN} && {event} && while [ {MAIN} = $old ]; do sleep 0.1; done")
        until(lambda machine=machine, states=states: _state(machine) in states, READY_SECONDS, f"one of {states}")
        _expect_stopped(machine)


def a_daemon_stops_if_the_next_supervisor_hangs(site):
    machine = site.start(site.new)
    machine.run("echo 'takeover-timeout = 5s' >>/etc/etcfsd.conf && systemctl reload etcfsd && "
                f"printf '[Service]\\nExecStartPre=sleep infinity\\n' >{DROP_IN} && systemctl daemon-reload && "
                "systemctl restart --no-block etcfsd")
    wait_for(machine, "journalctl -u etcfsd", "no other one has started")
    _expect_stopped(machine)


def a_kill_of_the_whole_unit_is_reported(site):
    machine = site.start(site.new)
    with _daemon_replaced(machine):
        machine.run(f"kill -KILL {MAIN} {DAEMON}")
    wait_for(machine, "etcfs health", "need a restart")


@contextlib.contextmanager
def _daemon_limited(machine, controller):
    """Moves the daemon alone into a control group with the LIMITS of this controller, and yields the group."""
    inner, name = machine.run(f"echo {DAEMON}").strip(), f"{machine.space}-{controller}"
    (daemon,) = (pid for pid in _processes(machine) if re.search(rf"NSpid:.*\t{inner}\n", load(f"/proc/{pid}/status")))
    if own := re.search(rf":{controller}(?:,\w+)?:(.*)", load("/proc/self/cgroup")):
        home = Path(f"/sys/fs/cgroup/{controller}{own[1]}")
        group, limits = home / name, LIMITS[controller, 1]
    else:
        home, group, limits = machine.group / UNIT_GROUP, group_root() / name, LIMITS[controller, 2]
    group.mkdir()
    try:
        for file, value in limits.items():
            if not (group / file).exists():
                raise Skip(f"control groups have no {file}")
            save(group / file, value)
        save(group / "cgroup.procs", daemon)
        yield group
    finally:
        for pid in load(group / "cgroup.procs").split():
            save(home / "cgroup.procs", pid)
        group.rmdir()


def the_mount_survives_an_out_of_memory_kill(site):
    machine = site.start(site.new)
    with _mount_kept(machine), _daemon_replaced(machine), _daemon_limited(machine, "memory") as group:
        machine.run("for n in $(seq 20); do head -c 1000000 /dev/urandom >/etc.d/large; done", None)
        sh("grep -qs 'oom_kill [1-9]' memory.oom_control memory.events", cwd=group)
    wait_for(machine, "etcfs health", "recovered from a crash")


@contextlib.contextmanager
def _daemon_starved(machine):
    """A busy loop uses up the little CPU time that the group has."""
    loop = spawn(["sh", "-c", "while :; do :; done"], None)
    try:
        with _daemon_limited(machine, "cpu") as group:
            save(group / "cgroup.procs", str(loop.pid))
            yield
    finally:
        loop.kill()
        loop.wait()


@contextlib.contextmanager
def _unit_paused(machine):
    save(machine.group / UNIT_GROUP / "cgroup.freeze", "1")
    try:
        yield
    finally:
        save(machine.group / UNIT_GROUP / "cgroup.freeze", "0")


def a_starved_or_paused_daemon_is_kept(site):
    machine = site.start(site.new)
    machine.run(f"echo 'takeover-timeout = {TIMEOUT_SECONDS}s' >>/etc/etcfsd.conf && systemctl reload etcfsd")
    for stall in (_daemon_starved, _unit_paused):
        with _mount_kept(machine):
            with stall(machine):
                callers = machine.start("yes /etc.d | head -n 6000 | xargs -P 12 -n 500 stat -f", site.folder / "calls")
                time.sleep(2 * TIMEOUT_SECONDS)
                is_slow = callers.poll() is None
            expect(callers.wait(scaled(READY_SECONDS)) == 0, "no call has failed")
        expect(_crashes(machine) == 0, f"{stall.__name__}: the daemon was not killed")
        expect(is_slow, f"{stall.__name__}: the callers had to wait")


def a_shutdown_stops_the_daemon_in_order(site):
    machine = site.start(site.new)
    machine.run("systemctl restart etcfsd")
    wait_healthy(machine)
    (machine / "var/lib/etcfs/stopped").unlink(missing_ok=True)
    machine.stop()
    expect((machine / "var/lib/etcfs/stopped").exists(), "the daemon has recorded a clean stop")
    machine.boot()
    wait_healthy(machine)


def a_service_that_starts_before_the_daemon_finds_the_copy(site):
    machine = site.start(site.new)
    save(machine / DROP_IN[1:], "[Service]\nExecStartPre=-cp /etc.d/file /run/early\n")
    machine.reboot()
    expect(machine.run("cat /run/early") == "text\n", "enabling etcfsd was enough")
    machine.run("systemctl disable etcfsd")
    machine.reboot()
    machine.run("! mountpoint /etc.d")


def the_last_release_is_upgraded_with_its_supervisor(site):
    machine = site.start_last()
    with _mount_kept(machine):
        site.install(machine, site.new)
        machine.run(f"test /proc/{MAIN}/exe -ef /usr/sbin/etcfsd")
        for event in f"kill -KILL {DAEMON}", "systemctl restart etcfsd":
            with _daemon_replaced(machine):
                machine.run(event)
    _expect_stopped(machine)


def an_upgrade_that_crashes_returns_to_the_running_release(site):
    machine = site.start(site.new)
    machine.run("cp /usr/sbin/etcfsd /opt/etcfsd")
    crashing = ('#!/bin/bash\ncase "$*" in *--check | *--reload | *--show-copy) ;; *) kill -ABRT $$ ;; esac\n'
                'exec -a "$0" /opt/etcfsd "$@"\n')
    with _mount_kept(machine):
        said = site.install(machine, repack(site.package, site.folder, "1.1", crashing))
        expect("keeps running" in said, f"the package says so:\n{said}")
        wait_for(machine, "etcfs health", "failed to reload")


def a_failed_upgrade_falls_back_and_says_so(site):
    machine = site.start_last()
    sh(f"dpkg-deb --extract {site.new} {machine / 'opt/new'}")
    failing = ('#!/bin/bash\ncase "$*" in *--check | *--reload) ;; *) echo nonsense >>/etc/etcfsd.conf ;; esac\n'
               'exec -a "$0" /opt/new/usr/sbin/etcfsd "$@"\n')
    with _mount_kept(machine):
        said = site.install(machine, repack(site.package, site.folder, "0.99", failing))
        expect("keeps running" in said and _is_supervised(machine), f"the old daemon runs under a supervisor:\n{said}")
        save(machine / "etc/etcfsd.conf", CONFIG)
        site.install(machine, site.new)
        with _daemon_replaced(machine):
            machine.run(f"kill -KILL {DAEMON}")


if __name__ == "__main__":
    run_groups(Group(partial(Supervised, "bookworm", count=1), the_mount_never_waits_for_systemd,
                     a_failed_restart_leaves_the_copy_and_no_process, a_daemon_stops_if_the_next_supervisor_hangs,
                     a_stop_finds_a_daemon_that_has_lost_its_supervisor, a_starved_or_paused_daemon_is_kept,
                     a_service_that_starts_before_the_daemon_finds_the_copy,
                     a_kill_of_the_whole_unit_is_reported, the_mount_survives_an_out_of_memory_kill,
                     a_shutdown_stops_the_daemon_in_order, a_failed_upgrade_falls_back_and_says_so,
                     the_last_release_is_upgraded_with_its_supervisor,
                     an_upgrade_that_crashes_returns_to_the_running_release),
               seconds=PATIENCE, needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"],
               prepare=need_control_groups)
