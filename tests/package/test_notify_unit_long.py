#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs notify on machines with systemd and the Debian package: the section "Notifications" of docs/monitoring.md, and
a pair that reports to Exim and to a webhook. The routine happens in real time. In between, the notifiers' clocks run
fast, and skip to the next day."""

import itertools
import re
import time
from functools import partial

from containers import TOOLS, need_control_groups
from lib.harness import expect, save, scaled, until
from lib.runner import Group, after, run_groups
from manual import Page, paste
from recipes import wait_for
from test_packages_long import PATIENCE, SUITES, Packages, repack, wait_healthy
from test_sync_long import Machines, run_dpkg, wait_same

MAIL = """#!/bin/sh
{ printf '[%s]' "$HOME" "$@"; cat; } >>/root/mails
"""
PID = "systemctl show --property MainPID --value etcfs-notify"
MAIL_SECONDS = 60
SPEED = 15 / scaled(1)
# For each unit, its command and the file in which its messages arrive.
CHANNELS = {"etcfs-notify": ('mail -s "$ETCFS_SUBJECT" root@localhost', "/var/mail/mail"),
            "etcfs-chat": ('{ echo "$ETCFS_SUBJECT"; cat; } | curl -fsS --data-binary @- 127.0.0.1:8080',
                           "/var/log/chat")}
WEBHOOK = """log_format chat escape=none '$status $request_body';
server { listen 127.0.0.1:8081; return 204; }
server {
    listen 127.0.0.1:8080;
    client_max_body_size 2000;
    access_log /var/log/chat chat;
    location / { proxy_pass http://127.0.0.1:8081; }
}
"""
APP = """mkdir -p /root/app/DEBIAN /root/app/etc/app && cd /root && echo release-{0} >app/etc/app/defaults &&
echo /etc/app/defaults >app/DEBIAN/conffiles &&
printf 'Package: app\\nVersion: {0}\\nArchitecture: all\\nMaintainer: test\\nDescription: test\\n' \\
>app/DEBIAN/control && dpkg-deb --build app && dpkg --install app.deb"""


class Pair(Machines):
    tools, spares = (*TOOLS, "exim4-daemon-light", "bsd-mailx", "libfaketime", "vim-tiny"), ()
    units = (*Machines.units, *CHANNELS)

    def received(self, unit):
        return "".join(path.read_text() for machine in self.machines
                       if (path := machine / CHANNELS[unit][1][1:]).exists())

    def wait_received(self, text):
        for unit in CHANNELS:
            until(lambda unit=unit: text in self.received(unit), MAIL_SECONDS, f"{unit} has delivered {text}")

    def set_clocks(self, day, speed):
        for machine in self.machines:
            machine.run("echo LD_PRELOAD=$(ls /usr/lib/*/faketime/libfaketime.so.1) >/root/clock && "
                        f"echo FAKETIME=+{day}d x{speed:g} >>/root/clock && systemctl restart {' '.join(CHANNELS)}")


def _wait_mail(machine, text):
    until(lambda: text in machine.run("cat /root/mails", None), MAIL_SECONDS, f"a mail says {text}")


def the_unit_works_as_the_docs_say(site):
    machine, (enable, script, settings) = site[1], Page("docs/monitoring.md").take("Notifications")
    site.install(machine, repack(site.package, site.folder, "1.0"))
    save(machine / "usr/local/bin/mail", MAIL)
    machine.run("chmod +x /usr/local/bin/mail && etcfs setup n1=10.0.0.1 && "
                "systemctl enable --now etcfsd")
    paste(machine, enable.text)
    _wait_mail(machine, "[/root][-s][etcfs: WARN no_backup][root]This is etcfs on n1.")

    save(machine / "usr/local/sbin/etcfs-alert", f"{script.text}\n")
    machine.run("chmod 700 /usr/local/sbin/etcfs-alert && mkdir /etc/systemd/system/etcfs-notify.service.d")
    save(machine / "etc/systemd/system/etcfs-notify.service.d/override.conf", settings.text)
    machine.run("systemctl daemon-reload && systemctl restart etcfs-notify")
    _wait_mail(machine, "[etcfs: WARN no_backup][ops@example.com]")

    old = machine.run(PID)
    machine.run("etcfs put /haproxy/haproxy.cfg global")
    site.install(machine, repack(site.package, site.folder, "2.0"))
    expect(machine.run(PID) not in (old, "0\n"), "an upgrade restarts the unit")
    _wait_mail(machine, "[etcfs: /haproxy/haproxy.cfg created][ops@example.com]")

    machine.run("dpkg --remove etcfs")
    expect(machine.run("systemctl is-active etcfs-notify", None) == "inactive\n", "a removal stops the unit")


def _pass_minutes(count):
    """On the notifiers' fast clocks."""
    time.sleep(count * 60 / SPEED)


def _install_channels(machine):
    save(machine / "etc/nginx/conf.d/chat.conf", WEBHOOK)
    machine.run("systemctl reload nginx && cp /lib/systemd/system/etcfs-notify.service "
                "/etc/systemd/system/etcfs-chat.service")
    for unit, (command, _) in CHANNELS.items():
        save(machine / "root" / unit, f"#!/bin/sh\nunset LD_PRELOAD\n{command}\n")
        machine.run(f"chmod 700 /root/{unit} && mkdir /etc/systemd/system/{unit}.service.d")
        save(machine / f"etc/systemd/system/{unit}.service.d/override.conf",
             f"[Service]\nEnvironment=COMMAND=/root/{unit} ARGUMENTS=/app\nEnvironmentFile=-/root/clock\n")
        machine.run(f"systemctl daemon-reload && systemctl enable --now {unit}")


def both_machines_greet_by_mail_and_chat(site):
    package = repack(site.package, site.folder, "1.0")
    for machine in site.machines:
        machine.run(f": >/etc/resolv.conf && echo 127.0.0.1 localhost {machine.name} >/etc/hosts")
        run_dpkg(machine, APP.format(1))
        site.install(machine, package)
    site[1].run("cd /root && etcfs setup n1=10.0.0.1 n2=10.0.0.2 && echo day-0 >/etc/app/main && "
                "systemctl enable --now --no-block etcfsd")
    (site[1] / "root/etcfs-n2.setup").rename(site[2] / "root/etcfs-n2.setup")
    site[2].run("etcfs setup /root/etcfs-n2.setup && systemctl enable --now etcfsd && etcfs backup /root/backup")
    for machine in site.machines:
        wait_healthy(machine)
        machine.run("etcfs sync add --yes /etc/app --reload nginx")
        _install_channels(machine)
        site.wait_received(f"notifications enabled on {machine.name}, watching /app")


@after(both_machines_greet_by_mail_and_chat)
def a_week_of_routine_sends_no_warning(site):
    """The package app is upgraded on n1 first, so its file is held until n2 follows."""
    upgrade = repack(site.package, site.folder, "2.0")
    chores = (lambda machine: machine.run("systemctl reload etcfsd"),
              lambda machine: machine.run(f"seq -s ' Zürich ' 500 >/etc/app/long-{machine.name}"),
              lambda machine: run_dpkg(machine, APP.format(2)),
              lambda machine: site.install(machine, upgrade),
              lambda machine: machine.run("systemctl restart etcfs-sync && systemctl reload nginx"),
              lambda machine: machine.run("etcfs backup /root/weekly"),
              lambda machine: machine.run("systemctl restart etcfsd"))
    for day, (chore, folder) in enumerate(zip(chores, itertools.cycle(("/etc", "/etc.d"))), start=1):
        site.set_clocks(day, SPEED)
        site[1 + day % 2].run(f"vim.tiny -u NONE -N -es -c s/{day - 1}/{day}/ -c wq {folder}/app/main")
        site.wait_received(f"    -day-{day - 1}\n    +day-{day}\n")
        for machine in site.machines:
            wait_for(machine, "cat /etc/app/main", f"day-{day}")
            site.set_clocks(day, 1)
            chore(machine)
            for other in site.machines:
                wait_for(other, "grep -x healthy /etc.d/.etcfs/health", "healthy")  # a hold adds a line
            time.sleep(20)  # longer than the grace period, so the running notifiers would report a lasting effect
            site.set_clocks(day, SPEED)
            _pass_minutes(3)
        wait_same(*site.machines)
    for text in "created /app/long-n1", "created /app/long-n2", "+release-2":
        site.wait_received(text)
    expect(re.search("(?m)^413 ", site.received("etcfs-chat")), "the webhook has rejected a long message")
    for unit in CHANNELS:
        said = site.received(unit)
        expect(not re.search(r"WARN|ERROR|CLEARED|delivery failed|\.swp|main~|/4913|.{999}", said), said)
        expect(said.count("etcfs: notifications enabled") == 2, f"each machine has sent one greeting: {said}")


@after(a_week_of_routine_sends_no_warning)
def five_outages_ten_minutes_apart_are_all_reported(site):
    """After the fifth, n2 stays off."""
    def count(unit):
        return len(re.findall("(?m)^(?:WARN|ERROR) voter_down: n2", site.received(unit)))
    site.set_clocks(8, SPEED)
    for number in range(1, 6):
        site[2].stop()
        for unit in CHANNELS:
            until(lambda unit=unit, number=number: count(unit) >= number, MAIL_SECONDS, f"{unit} has outage {number}")
        if number < 5:
            site[2].boot()
            wait_healthy(site[2])
        _pass_minutes(10)
    for unit, (_, file) in CHANNELS.items():
        expect(count(unit) == 5, f"each outage was reported once: {site.received(unit)}")
        last = site[1].run(f"cat {file}").rpartition("This is etcfs")[2]
        expect("voter_down: n2" in last and "no_quorum: n1" in last, f"the last message has the problem: {last}")


if __name__ == "__main__":
    run_groups(*(Group(partial(Packages, suite, count=1), the_unit_works_as_the_docs_say, label=suite)
                 for suite in SUITES),
               Group(partial(Pair, SUITES[0], count=2), both_machines_greet_by_mail_and_chat,
                     a_week_of_routine_sends_no_warning, five_outages_ten_minutes_apart_are_all_reported,
                     label=SUITES[0]),
               seconds=PATIENCE, needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"],
               prepare=need_control_groups)
