#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""sync add --test undoes a firewall that blocks only new incoming connections. Each member has its own network
namespace with real nftables."""

import contextlib

from lib.harness import expect, save, sh, until
from lib.runner import run
from lib.synced import Site
from mount.failures.networked import Wired

SECONDS = 120
PATH = "/etc/rules"
OPTIONS = f"--reload 'nft -f {PATH}' --test true"
OPEN = "ct state established accept; accept"
FORGETFUL = "ct state established accept; iif lo accept; drop"


class Firewalled(Site, Wired):
    def __init__(self):
        super().__init__(3, starts=False, allow_plain_peers=True)

    def __enter__(self):
        super().__enter__()
        self.start()
        return self

    def inside(self, node):
        return ["nsenter", f"--net=/run/netns/{self._space(node)}"]

    def rules(self, node):
        return sh(" ".join([*self.inside(node), "nft list ruleset"]))

    @contextlib.contextmanager
    def guarded(self, count, rules=OPEN):
        for node in self.running:
            until(lambda node=node: node.status()["has_quorum"], SECONDS, f"{node.name} has a quorum")
        with self.machines(count) as machines:
            for machine in machines:
                # No command of a machine may reach the firewall of the host.
                machine.enter = lambda *words, enter=machine.enter, node=machine.node: self.inside(node) + enter(*words)
                save(machine / "rules", _ruleset(rules))
                machine.sh(f"nft -f {PATH}")
                machine.sync(f"add --yes {PATH} {OPTIONS}")
                machine.serve().settle(PATH)
            yield machines


def _ruleset(rules):
    return f"flush ruleset\ntable inet filter {{ chain input {{ type filter hook input priority 0; {rules}; }}; }}\n"


def _expect_published(site, machine):
    rules = _ruleset(f"tcp dport {machine.node.peer_port} accept; {FORGETFUL}")
    save(machine / "rules", rules)
    until(lambda: (site[2] / "rules").read_text() == rules, SECONDS, "the edit is published")
    log = machine.log.read_text()
    expect("sync_tested" in log and "sync_reverted" not in log, "it has passed at the first attempt")


def _wait_rejected(site, machine):
    """The change is tried twice, because the first loss of contact might have had another cause."""
    def is_rejected():
        expect("sync_tested" not in machine.log.read_text(), f"{machine.name} must not accept the rules")
        return machine.log.read_text().count("sync_reverted") >= 2 and "drop" not in site.rules(machine.node)
    until(is_rejected, SECONDS, f"{machine.name} has reverted the rules twice")
    expect("drop" not in machine.text("rules"), f"{machine.name} has its previous file")


def the_first_stateful_ruleset_is_undone(site):
    """The kernel has not tracked the existing connections, so it can drop the other members' replies too."""
    with site.guarded(1, "accept") as (a,):
        save(a / "rules", _ruleset(FORGETFUL))
        _wait_rejected(site, a)


def an_edit_never_leaves_its_machine(site):
    with site.guarded(1) as (a,):
        revision = site[1].status()["revision"]
        save(a / "rules", _ruleset(FORGETFUL))
        _wait_rejected(site, a)
        expect("new connections to this machine's peer port" in a.log.read_text(), "the reason is logged")
        expect(site[1].status()["revision"] == revision, "nothing was published")


def a_save_on_the_mount_is_undone_on_all(site):
    with site.guarded(3) as machines:
        save(site[1] / "rules", _ruleset(FORGETFUL))
        for machine in machines:
            _wait_rejected(site, machine)


def a_correct_firewall_passes(site):
    with site.guarded(1) as (a,):
        _expect_published(site, a)


def a_stopped_member_does_not_fail_a_good_change(site):
    site[3].stop()
    with site.guarded(1) as (a,):
        _expect_published(site, a)


if __name__ == "__main__":
    run(Firewalled(), the_first_stateful_ruleset_is_undone, an_edit_never_leaves_its_machine,
        a_save_on_the_mount_is_undone_on_all, a_correct_firewall_passes,
        a_stopped_member_does_not_fail_a_good_change, needs=["ip", "nft", "nsenter"], seconds=900)
