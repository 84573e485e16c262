#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A plan keeps its promise while machines are unhealthy: real nginx, nftables and sshd on machines with systemd.

    BUILDDIR=build tests/package/test_rollouts_long.py [SUITE...]
"""

import contextlib
import json
from functools import partial

from containers import need_control_groups
from lib.harness import expect, until
from lib.runner import Group, after, run_groups
from recipes import wait_for
from test_packages_long import PATIENCE, SUITES
from test_sync_long import run_dpkg, wait_held, wait_same
from test_sync_revert_long import RULES, SECONDS, SITE, WAIT, Fleet, expect_served, firewall, nginx, set_up

PLAN = "--stages 1,ask,all --bake 2s --stage-timeout 30s"
# Its script adapts a file to each machine, so the machines do not end up with the same version.
PACKAGE = """mkdir -p /root/p/DEBIAN && cd /root/p/DEBIAN &&
printf 'Package: types\\nVersion: 1\\nArchitecture: all\\nMaintainer: nobody\\nDescription: types\\n' >control &&
printf '#!/bin/sh\\necho "# for $(hostname)" >>/etc/nginx/mime.types\\n' >postinst && chmod 755 postinst &&
dpkg-deb --build /root/p /root/types.deb && dpkg --install /root/types.deb"""
STATE = "/var/lib/etcfs-sync"


def action(text):
    """The site needs a backend, which is down while /run/down exists."""
    return f"if (-f /run/down) {{ return 502; }} return 200 {text}"


def wait_state(site, state):
    def plan():
        return json.loads(site[1].run("etcfs rollout plan --json"))["plans"][0]
    until(lambda: plan()["state"] == state, SECONDS, f"the rollout is {state}")
    return plan()["text"]


def having(site, text):
    return [machine.name for machine in site.machines if text in machine.run(f"cat /etc/{SITE}")]


@contextlib.contextmanager
def trying(site, text):
    """A change that no test notices. Afterwards, it is aborted."""
    site[1].run(nginx(action(text), "/etc.d"))
    yield
    site[1].run("etcfs rollout abort /nginx")
    until(lambda: not having(site, text), SECONDS, "the change is gone")


def three_machines_have_a_plan(site):
    set_up(site, action("first"))
    site[1].run(f"etcfs rollout plan /nginx {PLAN} && {WAIT}")


@after(three_machines_have_a_plan)
def holds_after_a_package_upgrade_do_not_release_a_change(site):
    for machine in site.machines:
        run_dpkg(machine, PACKAGE)
        wait_held(machine, "/etc/nginx/mime.types", "dpkg")
    with trying(site, "upgraded"):
        wait_state(site, "approval")
        expect(having(site, "upgraded") == ["n1"], "a machine with a hold on another file passes the first stage")
    for machine in site.machines:
        machine.run("etcfs sync pull --yes /etc/nginx")


@after(three_machines_have_a_plan)
def a_backend_that_is_down_does_not_release_a_change(site):
    for machine in site.machines:
        machine.run("touch /run/down")
    with trying(site, "untested"):
        expect("no machine of this stage can pass" in wait_state(site, "stopped"), "the rollout says why")
        expect(having(site, "untested") == ["n1"], "only the first stage has the change")
    for machine in site.machines:
        machine.run("rm /run/down")
    wait_same(*site.machines)


@after(three_machines_have_a_plan)
def a_clients_key_does_not_release_a_change(site):
    with trying(site, "unapproved"):
        wait_state(site, "approval")
        for method in ("put", "deleterange"):
            site[1].run(f"curl -fsS localhost:2379/v3/kv/{method} -d '{{\"key\": \"L25naW54\"}}'")
            wait_state(site, "approval")
        site[1].run("etcfs rollout --wait --timeout 5s /nginx", 1)
        expect(having(site, "unapproved") == ["n1"], "the change still waits")


@after(three_machines_have_a_plan)
def a_change_that_fills_the_disk_is_reverted_at_the_first_machine(site):
    for machine in site.machines:
        machine.run(f"systemctl stop etcfs-sync && cp -a {STATE} /root/state && "
                    f"mount -t tmpfs -o size=8m none {STATE} && cp -a /root/state/. {STATE} && "
                    "systemctl start etcfs-sync")
    wait_same(*site.machines)
    flood = "'" + "x" * 4000 + "'\n"
    (site[1] / "root/flood").write_text(f"log_format flood {flood * 200};\n" + f"access_log {STATE}/log flood;\n" * 20)
    said = site[1].run(f"cp /root/flood /etc.d/nginx/conf.d/flood.conf && {WAIT} /nginx", 1)
    expect("reverted because it failed on n1" in said, said)
    until(lambda: not (site[1] / "etc/nginx/conf.d/flood.conf").exists(), SECONDS, "n1 is back at its previous files")
    expect(site[1].run(f"stat -c %s {STATE}/log").strip() != "0", "the log has filled n1's disk")
    for machine in site.machines[1:]:
        machine.run(f"test ! -e {STATE}/log")
    site[1].run(f"truncate -s 0 {STATE}/log && etcfs rollout ack /nginx")
    wait_same(*site.machines)


@after(three_machines_have_a_plan)
def a_reload_that_nginx_ignores_is_reverted(site):
    """nginx -t does not mind that sshd has the port. The running nginx does, and keeps its old configuration."""
    said = site[1].run(f"echo 'server {{ listen 22; }}' >/etc.d/nginx/conf.d/port.conf && {WAIT} /nginx", 1)
    expect("reverted because it failed on n1" in said and "no new workers" in said, said)
    site[1].run("etcfs rollout ack /nginx")
    wait_same(*site.machines)


@after(three_machines_have_a_plan)
def a_standby_is_chosen_last_and_fails_nothing(site):
    site[1].run(f"systemctl stop nginx && {nginx(action('standby'), '/etc.d')}")
    wait_state(site, "approval")
    expect(having(site, "standby") == ["n2"], "a machine whose service runs tries the change")
    said = site[1].run(f"etcfs rollout promote /nginx && {WAIT} /nginx")
    expect("standby" in said, said)
    site[1].run("systemctl start nginx")
    expect_served(site.machines, "standby")


def accepts_ssh(machine, client):
    return "ssh-" in client.run(f"ssh-keyscan -T 2 {machine.address}", None)


def an_ssh_lockout_on_a_pair_ends_without_a_human(site):
    set_up(site, action("first"))
    author, other = site.machines
    wait_for(author, f"etcfs rollout plan /{RULES} {PLAN} --approval-timeout 20s", "2 machines")
    expect(accepts_ssh(author, other) and accepts_ssh(other, author), "both accept SSH")
    author.run(firewall("tcp dport 22 drop"))
    wait_state(site, "approval")
    expect(not accepts_ssh(author, other) and not accepts_ssh(other, author), "no test notices the lockout")
    expect("not approved in time" in wait_state(site, "reverted"), "nobody could approve it")
    until(lambda: accepts_ssh(author, other) and accepts_ssh(other, author), SECONDS, "both accept SSH again")


CASES = (three_machines_have_a_plan, holds_after_a_package_upgrade_do_not_release_a_change,
         a_backend_that_is_down_does_not_release_a_change, a_clients_key_does_not_release_a_change,
         a_change_that_fills_the_disk_is_reverted_at_the_first_machine, a_reload_that_nginx_ignores_is_reverted,
         a_standby_is_chosen_last_and_fails_nothing)

if __name__ == "__main__":
    run_groups(*(group for suite in SUITES for group in (
        Group(partial(Fleet, suite, 3), *CASES, label=suite),
        Group(partial(Fleet, suite, 2), an_ssh_lockout_on_a_pair_ends_without_a_human, label=suite))),
        seconds=PATIENCE, needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"], prepare=need_control_groups)
