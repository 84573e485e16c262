#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""`etcfs setup --preset files` on machines with systemd: an ordinary user can change only what file permissions allow,
and the guides work. n1 to n3 are members, and n4 is an observer. test_pair_long.py follows the guide for a pair.

    BUILDDIR=build tests/package/test_preset_long.py [SUITE...]
"""

import base64
import json
import shlex
import shutil
from functools import partial

from containers import TOOLS, need_control_groups
from lib.harness import expect, save
from lib.runner import Group, after, run_groups
from manual import Page, follow, paste
from recipes import wait_for
from test_notify_unit_long import MAIL
from test_packages_long import PATIENCE, SUITES, wait_healthy
from test_sync_long import Machines
from tutorial import the_tutorial_works_as_written

INSTALL, OBSERVERS, MONITORING = (Page(f"docs/{name}.md") for name in ("install", "observers", "monitoring"))
SOCKET, LOOPBACK = "--unix-socket /run/etcfs/client.sock http://localhost", "http://127.0.0.1:2379"


class Fleet(Machines):
    tools, spares = TOOLS, ()


def as_user(command):
    return f"runuser -u nobody -- sh -c {shlex.quote(command)}"


def put(endpoint, key):
    return f"curl -fsSk -m 10 {endpoint}/v3/kv/put -d '{json.dumps({'key': base64.b64encode(key.encode()).decode()})}'"


def hand_over(site, name, machine):
    shutil.move(site[1] / f"etcfs-{name}.setup", machine / f"etcfs-{name}.setup")


def expect_closed(site, machine):
    ports = set(machine.run("ss -Hltnp | awk '/\"etcfsd\"/ { print $4 }'").split())
    expect(ports <= {f"{machine.address}:2380", f"{machine.address}:2382"}, f"{machine.name} listens on {ports}")
    before = site[1].run("etcfs log --json")
    for key in "/motd", "/haproxy":
        for command in (*(put(endpoint, key) for endpoint in (SOCKET, LOOPBACK, *(f"https://{at}" for at in ports))),
                        f"etcfs put {key} mine", f"etcfs --endpoint {LOOPBACK} put {key} mine",
                        f"echo mine >/etc.d{key}", f"etcfs together /etc.d touch /etc.d{key}"):
            machine.run(f"! {as_user(command)}")
    expect(site[1].run("etcfs log --json") == before, f"the user on {machine.name} has changed nothing")


def the_guides_create_three_members_and_an_observer(site):
    for machine in site.machines:
        site.install(machine, site.package)
    setup, start = INSTALL.take("Three machines")
    paste(site[1], setup.text.replace("etcfs setup", "etcfs setup --preset files"))
    for machine in site[2], site[3]:
        hand_over(site, machine.name, machine)
        machine.run(f"etcfs setup etcfs-{machine.name}.setup")
    for machine in site.machines[:3]:
        paste(machine, start.text)
    for machine in site.machines[:3]:
        wait_healthy(machine)
    make, use = OBSERVERS.take("The first observer")
    paste(site[1], make.text)
    hand_over(site, "web", site[4])
    paste(site[4], use.text)
    site[1].run("echo roots >/etc.d/motd && mkdir -p /etc.d/ssh/keys && echo key >/etc.d/ssh/keys/anna")
    wait_for(site[4], "cat /etc.d/ssh/keys/anna", "key\n")


@after(the_guides_create_three_members_and_an_observer)
def a_user_can_change_only_what_permissions_allow(site):
    site[2].reboot()
    wait_healthy(site[2])
    for machine in site.machines:
        expect_closed(site, machine)
    site[1].run(f"{put(SOCKET, '/by-root')} && install -d -o nobody /etc.d/own")
    site[2].run(as_user("echo mine >/etc.d/own/file"))


@after(the_guides_create_three_members_and_an_observer)
def the_tutorial_works(site):
    the_tutorial_works_as_written(site)


@after(the_guides_create_three_members_and_an_observer)
def a_lost_member_is_reported_and_its_replacement_has_the_preset(site):
    check = as_user("grep -x healthy /etc.d/.etcfs/health")
    site[3].run(check)
    save(site[1] / "usr/local/bin/mail", MAIL)
    site[1].run("chmod +x /usr/local/bin/mail")
    follow(site, MONITORING, "Notifications", last="systemctl enable", machine=1)
    site[3].run(f"systemctl stop etcfsd && ! {check} && rm -r /etc/etcfsd.conf /etc/etcfs-certificates && "
                "mv /var/lib/etcfs /var/lib/etcfs.old")
    expect(site[3].run("cat /etc.d/ssh/keys/anna") == "key\n", "the local copy is at the mount point")
    wait_for(site[1], "cat /root/mails", "voter_down")
    site[1].run("systemctl stop etcfs-notify && etcfs setup --replace n3 n3=10.0.0.3")
    hand_over(site, "n3", site[3])
    site[3].run("etcfs setup etcfs-n3.setup && systemctl enable --now etcfsd")
    wait_healthy(site[3])
    wait_for(site[1], "cat /etc.d/etcfs-crl.pem", "removed member")
    expect_closed(site, site[3])


@after(the_guides_create_three_members_and_an_observer)
def one_line_converts_a_node(site):
    site[2].run("sed -i /^listen-client-urls/d /etc/etcfsd.conf && "
                "printf '# no newline' >>/etc/etcfsd.conf && systemctl reload etcfsd")
    wait_healthy(site[2])
    site[2].run(as_user(put(LOOPBACK, "by-user")))
    follow(site, INSTALL, "Without the etcd port", machine=2)
    wait_healthy(site[2])
    expect_closed(site, site[2])


if __name__ == "__main__":
    cases = (the_guides_create_three_members_and_an_observer, a_user_can_change_only_what_permissions_allow,
             the_tutorial_works, a_lost_member_is_reported_and_its_replacement_has_the_preset, one_line_converts_a_node)
    run_groups(*(Group(partial(Fleet, suite, count=4), *cases, label=suite) for suite in SUITES), seconds=PATIENCE,
               needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"], prepare=need_control_groups)
