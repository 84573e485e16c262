#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""docs/two-machines.md with real keepalived, nginx and ssh on machines with systemd. n1 and n2 are the pair, n3 is the
replacement for n1, and n4 is a client of the virtual address. Each machine has its own network namespace.

    BUILDDIR=build tests/package/test_pair_long.py [SUITE...]
"""

import contextlib
import json
from functools import partial

from containers import TOOLS, need_control_groups
from lib.harness import expect, load, scaled, sh, until
from lib.runner import Group, after, run_groups
from manual import Page, expect_all_run, follow, paste
from recipes import SECONDS, wait_for
from test_packages_long import PATIENCE, SUITES, wait_healthy
from test_sync_long import Machines, wait_same
from test_sync_revert_long import SITE, nginx

PAGE, VIRTUAL = Page("docs/two-machines.md"), "10.0.0.100"
FAILOVER_SECONDS = 10  # keepalived waits for three advertisements, which come once a second
# It stops at the end of its input, and prints the time and the status of each request.
CLIENT = (f"while :; do echo $(date +%s) $(curl -s -o /dev/null -m 3 -w '%{{http_code}}' {VIRTUAL}); sleep 0.1; done & "
          "cat; kill $!")
SSH = """mkdir -p -m 700 /root/.ssh && cd /root/.ssh && ssh-keygen -q -t ed25519 -N '' -f id_ed25519 &&
printf 'StrictHostKeyChecking no\\nLogLevel error\\n' >config && cat id_ed25519.pub"""


class Pair(Machines):
    tools, spares = (*TOOLS, "keepalived"), ()
    units = (*Machines.units, "keepalived")

    def __init__(self, suite):
        super().__init__(suite, count=4)
        self.history = []  # of each published change: its revision, and the text that nginx serves with it


@contextlib.contextmanager
def requests(site, failover=False):
    """All requests to the virtual address succeed, except during one failover, if there is one."""
    log = site.folder / "requests"

    def wait_for_more():
        count = len(load(log).splitlines())
        until(lambda: [line[-3:] for line in load(log).splitlines()[count:]][-5:] == ["200"] * 5, SECONDS,
              "the virtual address answers")

    with site[4].start(CLIENT, log):
        wait_for_more()
        yield
        wait_for_more()
    lines = [line.split() for line in load(log).splitlines()]
    failed = [at for at, line in enumerate(lines) if line[1:] != ["200"]]
    seconds = int(lines[failed[-1] + 1][0]) - int(lines[failed[0]][0]) if failed else 0
    print(f"{len(failed)} of {len(lines)} requests failed, within {seconds} s")
    expect(seconds <= scaled(FAILOVER_SECONDS) if failover else not failed, [lines[at] for at in failed])


def has_address(machine):
    return f" {VIRTUAL}/" in machine.run("ip address show eth0")


def wait_served(text, *machines):
    for machine in machines:
        wait_for(machine, "curl -s localhost", text)


def note_published(site, machine, text):
    wait_for(machine, f"etcfs get /{SITE}", text)
    site.history.append((machine.run("cat /etc.d/.etcfs/revision").strip(), text))


def changes(machine):
    return set(machine.run("etcfs log --json --limit 1000 /etc/nginx").splitlines())


def publish(site, author, other, text):
    author.run(nginx(f"return 200 {text}"))
    wait_served(text, author, other)
    note_published(site, author, text)


def cut_power(site, machine, survivor):
    """The kernel keeps the addresses of a network namespace, which a real machine would lose."""
    expect(has_address(machine) and not has_address(survivor), f"only {machine.name} has the virtual address")
    with requests(site, failover=True):
        machine.clean()
        ip(machine, "link set eth0 down")
        ip(machine, f"address flush dev eth0 to {VIRTUAL}/32")  # keepalived may have removed it as it died
        until(lambda: has_address(survivor), SECONDS, f"{survivor.name} has taken over")
    wait_for(survivor, "etcfs health", "no_quorum")


def ip(machine, words):
    sh(f"ip -n {machine.space} {words}")


def expect_healthy_pair(*machines):
    def findings(machine):
        return [row["name"] for row in json.loads(machine.run("etcfs health --json", None))["findings"]]
    wait_same(*machines)
    for machine in machines:
        until(lambda machine=machine: set(findings(machine)) <= {"no_backup"}, SECONDS, f"{machine.name} is healthy")


def two_machines_share_an_address_and_their_files(site):
    n1, n2, n3, client = site.machines
    keys = "".join(machine.run(SSH) for machine in (n1, n2))
    for machine in n1, n2, n3:
        site.install(machine, site.package)
        (machine / "root/.ssh").mkdir(exist_ok=True)
        (machine / "root/.ssh/authorized_keys").write_text(keys)
    n1.run(f"{nginx('return 200 first')} && systemctl reload nginx")
    follow(site, PAGE, "Creating the cluster")
    expect(not n2.run("find / -xdev -name '*.setup'"), "n2 never had a setup file")
    config, commands = PAGE.take("Sharing the configuration")
    (n1 / "etc/keepalived/keepalived.conf").write_text(f"{config.text}\n")
    paste(n1, commands.text)
    wait_for(client, f"curl -s -m 1 {VIRTUAL}", "first")
    with requests(site):
        n2.answer(commands.text, ["y"], "[y/N] ")
        note_published(site, n1, "first")
        publish(site, n2, n1, "second")
        n1.run("sed -i '1i # edited' /etc/keepalived/keepalived.conf")
        wait_for(n2, "journalctl -u etcfs-sync | grep sync_reloaded", "keepalived")
        expect_healthy_pair(n1, n2)


@after(two_machines_share_an_address_and_their_files)
def the_survivor_edits_and_undoes_until_the_other_is_back(site):
    n1, n2, *_ = site.machines
    cut_power(site, n1, n2)
    with requests(site):
        n2.run(nginx("return 200 offline"))
        wait_served("offline", n2)
        log, restore = Page("docs/history.md").take("Without a quorum")
        expect(SITE in paste(n2, log.text), "the history can be read")
        command = restore.text.replace("-10m", site.history[0][0]).replace("--local", "--local --yes")
        expect("no quorum" in n2.run(command.replace("--local", ""), 1), "a script fails")
        paste(n2, command)
        wait_served("first", n2)
        n2.run("grep -r offline /etc/etcfs-sync/.kept && echo '# offline' >/etc/nginx/conf.d/note.conf")
        ip(n1, "link set eth0 up")
        n1.boot()
        wait_served("first", n1)
        wait_for(n1, "cat /etc/nginx/conf.d/note.conf", "# offline")
        note_published(site, n1, "first")
        expect_healthy_pair(n1, n2)


@after(the_survivor_edits_and_undoes_until_the_other_is_back)
def the_address_follows_a_working_nginx(site):
    n1, n2, *_ = site.machines
    with requests(site, failover=True):
        n2.run("systemctl stop nginx")
        until(lambda: has_address(n1), SECONDS, "n1 has taken over")
        n2.run("systemctl start nginx")


@after(the_address_follows_a_working_nginx)
def a_lost_machine_is_replaced(site):
    n1, n2, n3, _ = site.machines
    publish(site, n1, n2, "acknowledged")
    log = changes(n2)
    cut_power(site, n1, n2)
    with requests(site):
        n2.run(nginx("return 200 waiting"))
        wait_served("waiting", n2)
        recover, *add = PAGE.take("Replacing a machine")
        n2.answer(recover.text, ["no", "y"], "] ")
        wait_healthy(n2)
        note_published(site, n2, "waiting")
        for item in add:
            paste(n2, item.text)
        n3.answer(PAGE.take("Sharing the configuration")[1].text, ["y"], "[y/N] ")
        wait_served("waiting", n3)
        publish(site, n3, n2, "last")
        expect_healthy_pair(n2, n3)
    for machine in n2, n3:
        expect(log and log < changes(machine), f"{machine.name} has the whole log")
        expect("reads" not in machine.run("cat /etc/etcfsd.conf"), f"{machine.name} has the default settings")
        for revision, text in site.history:
            expect(text in machine.run(f"etcfs get --revision {revision} /{SITE}"), f"revision {revision} has {text}")
    cut_power(site, n2, n3)
    expect_all_run([PAGE], {})


if __name__ == "__main__":
    run_groups(*(Group(partial(Pair, suite), two_machines_share_an_address_and_their_files,
                       the_survivor_edits_and_undoes_until_the_other_is_back, the_address_follows_a_working_nginx,
                       a_lost_machine_is_replaced, label=suite) for suite in SUITES),
               seconds=PATIENCE, needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"],
               prepare=need_control_groups)
