#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A fleet that changes. Twenty observers come and go while all three voters are replaced at new addresses, observers
are revoked, and the CA is rotated. Nobody edits an observer's options. After each step, a change is rolled out, and the
answer of etcfs rollout --wait is compared with the files in /etc on all running machines."""

import json
import os
import shutil
import signal
import sys
from concurrent.futures import ThreadPoolExecutor

from lib.cluster import Node
from lib.harness import expect, save, until
from lib.observers import ObservedCluster
from lib.runner import after, cases_in, run
from lib.synced import Machine

PERMANENT, BEHIND_RELAY, OBSERVERS = 10, 3, 20
SECONDS = 60


class _Fleet(ObservedCluster):
    def __init__(self):
        super().__init__(3, election_timeout="2s")
        self.machines, self.ephemeral, self.options_at_start, self.revoked = {}, [], {}, set()
        self.changes, self.observer_count, self.ca = 0, 0, "certificates"

    def start(self):
        super().start()
        (self[1] / "app").mkdir()
        save(self[1] / "app/main", "0")
        self.add_profile("web", "/app")
        self.relay = self.add_relay("web")
        for node in (*self.nodes, self.relay):
            self.sync(node)
        self.permanent = [self.boot([self.relay] if number < BEHIND_RELAY else self.running)
                          for number in range(PERMANENT)]
        self.ephemeral = [self.boot(self.running, ephemeral="true") for _ in range(3)]

    def __exit__(self, *details):
        for machine in self.machines.values():
            machine.kill()
        super().__exit__(*details)

    @property
    def certificates(self):
        return self.folder / self.ca

    def cert(self, *words):
        return super().cert(*words, "--dir", self.ca)

    @property
    def member(self):
        return self.running[-1]

    def sync(self, node):
        machine = self.machines[node] = Machine(node.folder / "machine", node, len(self.machines))
        machine.sync("add --yes /etc/app")
        machine.serve()

    def boot(self, upstreams, **options):
        """A new machine with its own certificate."""
        node = self._new("o", upstreams)
        self.cert("observer", "web", node.name)
        self._give(node, node.name)
        node.options.update(options)
        self.options_at_start[node] = dict(node.options)
        self.observer_count += 1
        self.sync(node.ensure_running())
        return node

    def scale_in(self):
        node = self.ephemeral.pop(0)
        self.machines[node].kill()
        self.sign_off(node)

    def scale_out(self):
        self.ephemeral.append(self.boot([self.relay] if self.observer_count % 2 else self.running, ephemeral="true"))

    def churn(self):
        self.scale_in()
        self.scale_out()

    def replace(self, old):
        name = f"n{len(self.nodes) + 1}"
        node = Node(name, self.folder / name, self.more_ports)
        node.host, node.scheme = f"127.0.0.{len(self.nodes) + 1}", "https"
        self.cert("node", name, node.host)
        self._give(node, name)
        self._listen(node, self.more_ports.take())
        self.machines[old].kill()
        old.clean()
        node.options.update(self.options, initial_cluster=None, join=self.member.peer_url, replace=old.name,
                            listen_peer_urls=node.peer_url)
        self.nodes.append(node)
        self.sync(node.ensure_running())
        self.wait_voters(*self.running)

    def revoke(self, node):
        """The machine keeps running, as a stolen one would."""
        self.cert("revoke", "--publish", "--yes", "--data-dir", str(self.member.data), node.name)
        until(lambda: self.listed()[node.name]["gone"], SECONDS, "the revoked observer is disconnected")
        expect(f"web/{node.name}" in self.roll_out(status=1, timeout="3s"), "the rollout names it")
        self.member.etcfs("rollout", "--forget", f"web/{node.name}")
        self.revoked.add(node)

    def roll_out(self, status=0, timeout=f"{SECONDS}s"):
        """Returns the command's output. If it succeeds, exactly the revoked machines may lack the change."""
        self.changes += 1
        save(self.member / "app/main", str(self.changes))
        said = self.member.etcfs("rollout", "--wait", "--timeout", timeout, "/app", status=status, seconds=2 * SECONDS)
        stale = {node for node, machine in list(self.machines.items())
                 if node.is_running and machine.text("app/main") != str(self.changes)}
        expect(status != 0 or stale == self.revoked, f"{sorted(node.name for node in stale)} lack the change:\n{said}")
        return said

    def install(self, node, name, content):
        save(node.certificates / f"{name}.new", content)
        os.rename(node.certificates / f"{name}.new", node.certificates / name)

    def listed(self):
        said = self.member.etcfs("status", "--observers", "--json", status=None)
        return {observer["name"]: observer for observer in json.JSONDecoder().raw_decode(said)[0]["observers"]}


def the_fleet_scales_in_and_out(fleet):
    fleet.roll_out()
    leaving = fleet.ephemeral[0]
    leaving.stop()
    with ThreadPoolExecutor() as pool:
        rollout = pool.submit(fleet.roll_out)
        fleet.machines[fleet.relay].wait_for("app/main", "2")
        expect(not rollout.done(), "stopping only the daemon is no sign-off")
        fleet.scale_in()
        rollout.result()
    fleet.scale_out()
    fleet.roll_out()


@after(the_fleet_scales_in_and_out)
def all_voters_are_replaced(fleet):
    for old, absent in zip(list(fleet.running), fleet.permanent[-3:]):
        absent.stop()
        fleet.replace(old)
        expect(f"web/{absent.name}" in fleet.roll_out(status=1, timeout="3s"), "the new voter knows who is missing")
        absent.ensure_running()
        fleet.roll_out()
        fleet.churn()
        fleet.roll_out()
    for node in (fleet.relay, fleet.permanent[-1]):  # every address in their options is dead now
        node.stop()
        node.ensure_running()
    fleet.roll_out()


@after(all_voters_are_replaced)
def a_machine_that_hangs_fails_the_rollout(fleet):
    for node in (fleet.permanent[-1], fleet.ephemeral[-1]):
        node.signal(signal.SIGSTOP)
        said = fleet.roll_out(status=1, timeout="3s")
        node.signal(signal.SIGCONT)
        expect(f"web/{node.name}" in said, said)
        fleet.roll_out()


@after(a_machine_that_hangs_fails_the_rollout)
def an_observer_is_revoked(fleet):
    fleet.revoke(fleet.permanent[0])
    fleet.churn()
    fleet.roll_out()
    fleet.relay.stop()
    fleet.relay.ensure_running()
    fleet.roll_out()


@after(an_observer_is_revoked)
def the_ca_is_rotated(fleet):
    def nodes():
        return [node for node in fleet.machines if node.is_running and node not in fleet.revoked]

    def trust(*authorities):
        for node in nodes():
            fleet.install(node, "ca.crt", "".join(authorities))
        for node in nodes():
            until(lambda node=node: len(node.status()["trusted_cas"]) == len(authorities), SECONDS,
                  f"{node.name} trusts {len(authorities)} CAs")
        fleet.roll_out()

    old = (fleet.certificates / "ca.crt").read_text()
    fleet.churn()
    fleet.ca = "new-ca"
    fleet.cert("init")
    new = (fleet.certificates / "ca.crt").read_text()
    trust(old, new)
    expect("old CA" in fleet.member.etcfs("status", status=None), "the status shows who still uses the old CA")
    for node in nodes():
        fleet.cert(*(("node", node.name, node.host) if node in fleet.nodes else
                     ("relay", node.name, "--profile", "web", node.host) if node is fleet.relay else
                     ("observer", "web", node.name)))
        for name in ("node.key", "node.crt"):
            shutil.copy(fleet.certificates / node.name / name, node.certificates / name)
    fleet.roll_out()
    newest = fleet.member.status()["trusted_cas"][-1]
    until(lambda: {each["certificate_ca"] for each in (*fleet.member.members().values(), *fleet.listed().values())}
          == {newest}, SECONDS, "all machines use the new CA")
    trust(new)
    fleet.churn()
    for node in (*fleet.running, fleet.relay):  # so that every connection is new
        node.stop()
        node.ensure_running()
        fleet.roll_out()


@after(the_ca_is_rotated)
def the_new_ca_can_revoke_too(fleet):
    fleet.revoke(fleet.permanent[BEHIND_RELAY])
    fleet.roll_out()


@after(the_new_ca_can_revoke_too)
def the_fleet_is_healthy_in_the_end(fleet):
    expect(fleet.observer_count == OBSERVERS, f"{fleet.observer_count} observers took part")
    expect(all(node.options == options for node, options in fleet.options_at_start.items()), "no option was edited")
    running = {node.name for node in fleet.observers if node.is_running and node not in fleet.revoked}
    expect(set(fleet.listed()) == running, f"the cluster lists {sorted(fleet.listed())}, not {sorted(running)}")
    for member in fleet.running:
        member.etcfs("health", "--exclude", "no_backup")


if __name__ == "__main__":
    run(_Fleet(), *cases_in(sys.modules[__name__]), seconds=900)
