#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Observers learn where the voters listen, and fall back to these addresses."""

from lib.harness import expect, load, save, until
from lib.observers import ObservedCluster
from lib.runner import after, run


class _Site(ObservedCluster):
    """o1 and the relay list only n1. `below` lists only the relay."""

    def start(self):
        super().start()
        save(self[1] / "file", "1")
        self.add_profile("web", "/file")
        self.direct, self.relay = self.add_observer("web", [self[1]]), self.add_relay("web", [self[1]])
        self.below = self.add_observer("web", [self.relay])


def knows(node, member):
    voters = node.data / "voters"
    return voters.exists() and member.observer_url.encode() in voters.read_bytes()


def _wait_upstream(node, *members):
    def follows():
        return any(f"follows {member.name};" in " ".join(node.etcfs("health", status=None).split())
                   for member in members)
    until(follows, 30, f"{node.name} follows one of {[member.name for member in members]}")


def a_configured_upstream_is_preferred_when_it_returns(site):
    until(lambda: knows(site.direct, site[2]) and knows(site.direct, site[3]), 20, "o1 knows the other voters")
    site[1].stop()
    _wait_upstream(site.direct, site[2], site[3])
    site[1].ensure_running()
    _wait_upstream(site.direct, site[1])


@after(a_configured_upstream_is_preferred_when_it_returns)
def observers_outlive_the_voter_that_they_list(site):
    until(lambda: knows(site.relay, site[2]), 20, "the relay knows the other voters")
    site[2].etcfs("member", "remove", "n1")
    site[1].wait_removed()
    until(lambda: not knows(site.direct, site[1]), 20, "o1 forgets the removed voter")
    site.direct.stop()
    site.direct.ensure_running()
    save(site[2] / "file", "2")
    for node in site.observers:
        until(lambda node=node: load(node / "file") == "2", 20, f"{node.name} has the change")
    expect(not (site.below.data / "voters").exists(), "an observer behind a relay learns no addresses")


@after(observers_outlive_the_voter_that_they_list)
def a_new_observe_option_drops_the_learned_addresses(site):
    site.direct.stop()
    site.direct.options["observe"] = site.relay.observer_url
    followed = site.direct.logged("kind=member")
    site.relay.stop()
    failed = site.direct.logged("upstream_failed")
    site.direct.ensure_running().wait_logged("upstream_failed", failed)
    site.relay.ensure_running()
    _wait_upstream(site.direct, site.relay)
    expect(site.direct.logged("kind=member") == followed, "o1 has not connected to a voter")


if __name__ == "__main__":
    run(_Site(3), a_configured_upstream_is_preferred_when_it_returns, observers_outlive_the_voter_that_they_list,
        a_new_observe_option_drops_the_learned_addresses)
