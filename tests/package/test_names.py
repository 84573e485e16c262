#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Machines that know each other by names with IPv4 and IPv6 addresses. If one of them cannot be reached, the others say
why, and how far it is behind."""

import json

from lib.harness import expect, load, save, until
from lib.runner import after, run
from machines import Site, in_network

SECONDS = 40
START = "systemctl enable --now --no-block etcfsd"


def connect(machine, hosts):
    """Gives the machine an IPv6 address, unless it is the third one, and these lines of /etc/hosts."""
    if machine.name == "n3":
        in_network(machine.init, "echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6")
    else:
        in_network(machine.init, f"ip address add fd00::{machine.name[1:]}/64 dev eth0 nodad")
    save(machine / "etc/hosts", "127.0.0.1 localhost\n" + hosts)
    save(machine / "etc/host.conf", "multi on\n")


def both(*numbers):
    return "".join(f"fd00::{number} m{number} m{number}.\n10.0.0.{number} m{number} m{number}.\n" for number in numbers)


def log(machine):
    return load(machine / "var/log/etcfsd.log")


def member(machine, name):
    return next(one for one in json.loads(machine.run("etcfs status --json", None))["members"] if one["name"] == name)


def wait_trouble(machine, name, words):
    until(lambda: words in member(machine, name)["trouble"], SECONDS, f"{machine.name} says of {name}: {words}")


def set_up(site, number):
    site[1].run(f"scp etcfs-n{number}.setup 10.0.0.{number}:")
    site[number].run(f"etcfs setup etcfs-n{number}.setup")


def a_dial_that_fails_is_explained(site):
    n1 = site[1]
    for number in (1, 2, 3):
        connect(site[number], both(1, 2, 3))
    n1.run("etcfs setup n1=m1 n2=m2. n3=m3")
    in_network(n1.init, "ip neighbour add fd00::9 lladdr 02:00:00:00:00:09 dev eth0")  # as behind a firewall
    save(n1 / "etc/hosts", "fd00::9 m2.\n" + both(1, 2))
    n1.run("sed -i 's/^hosts:.*/hosts: files/' /etc/nsswitch.conf; "
           f"echo 'listen-client-urls = http://127.0.0.1:2379,https://m1:2379' >>/etc/etcfsd.conf; {START}")
    until(lambda: log(n1).count("peer_unreachable") == 2, SECONDS, "the log names both")
    for words in ("[fd00::2]:2380: Connection refused", "10.0.0.2:2380: Connection refused", 'tried="m3:2380: ',
                  "[fd00::9]:2380: Timed out"):
        expect(words in log(n1), f"the log has {words}")
    wait_trouble(n1, "n2", "nothing is listening")
    wait_trouble(n1, "n3", "cannot be resolved")


@after(a_dial_that_fails_is_explained)
def each_address_of_a_name_is_tried(site):
    """n2 listens as version 0.2.0 set it up. n3 has no IPv6, so its first address gives no answer."""
    n1, n2, n3 = site[1], site[2], site[3]
    save(n1 / "etc/hosts", both(1, 2, 3))
    set_up(site, 2)
    set_up(site, 3)
    n2.run(f"sed -i 's/\\[::\\]/0.0.0.0/' /etc/etcfsd.conf; {START}")
    n3.run(START)
    for machine in (n1, n2, n3):
        machine.wait_healthy()
        until(lambda machine=machine: log(machine).count("peer_connected") >= 2, SECONDS, f"{machine.name} dials both")
    expect(not member(n1, "n2")["trouble"], "the reason is gone")


@after(each_address_of_a_name_is_tried)
def ports_have_both_families(site):
    for address in ("fd00::1", "10.0.0.1"):
        for port in (2379, 2380):
            site[2].run(f"exec 3<>/dev/tcp/{address}/{port}")
    said = site[2].run("etcfsd --check --data-dir /tmp/other --listen-client-urls http://127.0.0.1:2479 "
                       "--allow-plain-peers --listen-peer-urls 'tcp://[::]:2380' "
                       "--initial-advertise-peer-urls tcp://m2:2380", status=2)
    expect("in use" in said, f"[::] needs the port of IPv4, too: {said}")


@after(each_address_of_a_name_is_tried)
def a_joiner_tries_each_address(site):
    """Its own URL has a name, too, where it listens on each address."""
    n1, n4 = site[1], site[4]
    connect(n4, both(1, 2, 3, 4))
    for number in (1, 2, 3):
        save(site[number] / "etc/hosts", both(1, 2, 3, 4))
    n1.run("etcfs setup --join https://m2.:2380 n4=m4")
    set_up(site, 4)
    n4.run(f"sed -i 's/\\[::\\]/m4/' /etc/etcfsd.conf; {START}")
    n4.wait_healthy()
    for address in ("fd00::4", "10.0.0.4"):
        n1.run(f"exec 3<>/dev/tcp/{address}/2380")


@after(a_joiner_tries_each_address)
def a_silent_node_is_not_blamed_on_tls(site):
    """First its daemon hangs, while the kernel still accepts connections. Then its cable is pulled."""
    n1, n2 = site[1], site[2]
    expect(member(n1, "n2")["voter"], "n2 votes")
    n2.run("echo 'takeover-timeout = 10m' >>/etc/etcfsd.conf && systemctl reload etcfsd")  # or it would be replaced
    n2.run("kill -STOP $(cat /var/lib/etcfs/lock)")
    wait_trouble(n1, "n2", "at its peer URL")
    n1.wait_healthy()
    n1.run("for number in $(seq 41); do etcfs put /key $number; done")
    expect(int(member(n1, "n2")["lag"]) >= 41, f"it is behind: {member(n1, 'n2')}")
    for name in ("n2", "n3", "n4"):
        in_network(site.switch_pid, f"ip link set {name} down")
    wait_trouble(n1, "n3", "there is no response")
    until(lambda: "no quorum" in n1.run("etcfs status", None), SECONDS, "n1 has no quorum")
    said = n1.run("etcfs status", None)
    expect("TLS" not in said and "peer_tls_failed name=" not in log(n1), f"{said}\n{log(n1)}")


if __name__ == "__main__":
    run(Site(), a_dial_that_fails_is_explained, each_address_of_a_name_is_tried, ports_have_both_families,
        a_joiner_tries_each_address, a_silent_node_is_not_blamed_on_tls, needs=["ip", "nsenter", "setpriv", "unshare"])
