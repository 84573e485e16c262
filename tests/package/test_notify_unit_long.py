#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The section "Notifications" of docs/monitoring.md, on a machine with systemd and the Debian package."""

from functools import partial

from containers import need_control_groups
from lib.harness import expect, save, until
from lib.runner import Group, run_groups
from manual import Page, paste
from test_packages_long import PATIENCE, SUITES, Packages, repack

MAIL = """#!/bin/sh
{ printf '[%s]' "$HOME" "$@"; cat; } >>/root/mails
"""
PID = "systemctl show --property MainPID --value etcfs-notify"
MAIL_SECONDS = 60


def _wait_mail(machine, text):
    until(lambda: text in machine.run("cat /root/mails", None), MAIL_SECONDS, f"a mail says {text}")


def the_unit_works_as_the_docs_say(site):
    machine, (enable, script, settings) = site[1], Page("docs/monitoring.md").take("Notifications")
    site.install(machine, repack(site.package, site.folder, "1.0"))
    save(machine / "usr/local/bin/mail", MAIL)
    machine.run("chmod +x /usr/local/bin/mail && etcfs setup --preset files n1=10.0.0.1 && "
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


if __name__ == "__main__":
    run_groups(*(Group(partial(Packages, suite, count=1), the_unit_works_as_the_docs_say, label=suite)
                 for suite in SUITES),
               seconds=PATIENCE, needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"],
               prepare=need_control_groups)
