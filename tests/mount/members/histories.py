# SPDX-License-Identifier: Apache-2.0
"""Seeded histories of a cluster's members. Machines are added, replaced and removed while other members are down, or
have lost their store or a part of their log. A member always returns under the youngest leader, which it is least
likely to know. At the end, each member leads in turn, and all others must follow it.

A seed repeats the choices, but not their timing."""

import random
import shutil

from lib.cluster import Cluster
from lib.harness import expect, load, save, until

STEPS = 12
MACHINES_MAX = 8  # A cluster has the ports for that many.
KEPT_ENTRIES = 20  # Few enough that some members return to a trimmed log, and need a snapshot.
CHANGE_SECONDS = 60


def _lose_store(node):
    shutil.rmtree(node.data / "store")


def _damage_log(node):
    for segment in node.data.glob("log/*.log"):
        with open(segment, "r+b") as file:
            file.write(b"damaged" * 100)


class History(Cluster):
    def __init__(self, seed):
        super().__init__(3, voters=9, snapshot_count=KEPT_ENTRIES)
        self.dice, self.members, self.saves = random.Random(seed), [], 0
        self.damaged = set()

    def start(self):
        super().start()
        self.members = list(self.nodes)

    @property
    def up(self):
        return [node for node in self.members if node.is_running]

    @property
    def down(self):
        return [node for node in self.members if not node.is_running]

    def _is_majority_without(self, node):
        """Every member votes, so the remaining ones must be a majority, also while one more is being added."""
        return 2 * len([other for other in self.up if other is not node]) > len(self.members)

    def _say(self, text):
        print(f"       {text}")

    def _change(self, *words):
        """The leader refuses a change while it is still making one of its own, such as a promotion."""
        def is_accepted():
            said = self.up[0].etcfs(*words, status=None)
            return not said.startswith("etcfs: ") or self._say(said.strip())
        until(is_accepted, CHANGE_SECONDS, f"etcfs {' '.join(words)} succeeds")

    def _wait_members(self):
        names = {node.name for node in self.members}
        for node in self.up:
            until(lambda node=node: set(node.members()) == node.voters() == names, CHANGE_SECONDS,
                  f"{node.name} knows that {sorted(names)} are the members, and vote")

    def lead(self, node):
        if self.leader() is not node:
            self._change("leader", "move", node.name)

    def expect_following(self, count=1):
        """Each member that is up can save a file, and reads what the others have saved."""
        for writer in self.up * count:
            self.saves += 1
            save(writer / "latest", str(self.saves))
        for node in self.up:
            until(lambda node=node: node.is_ready() and load(node / "latest") == str(self.saves), CHANGE_SECONDS,
                  f"{node.name} has the latest save")

    # ---- the steps; each returns False if it is not possible now ----

    def take_down(self):
        node = self.dice.choice(self.up)
        if not self._is_majority_without(node):
            return False
        self._say(f"{node.name} goes down")
        self.lead(next(other for other in self.up if other is not node))
        self.dice.choice((node.stop, node.kill))()
        node.clean()
        return True

    def damage(self):
        if not (intact := [node for node in self.down if node not in self.damaged]):
            return False
        node, harm = self.dice.choice(intact), self.dice.choice((_lose_store, _lose_store, _damage_log))
        self._say(f"{node.name}: {harm.__name__.replace('_', ' ').strip()}")
        harm(node)
        self.damaged.add(node)
        return True

    def bring_back(self):
        if not self.down:
            return False
        node, youngest = self.dice.choice(self.down), self.up[-1]
        self._say(f"{node.name} returns while {youngest.name} leads")
        self.lead(youngest)
        node.start().wait_ready(CHANGE_SECONDS)
        self.damaged.discard(node)
        return True

    def _join(self, **options):
        node = self.join(self.dice.choice(self.up), **options).wait_ready(CHANGE_SECONDS)
        self.members.append(node)
        return node

    def add(self):
        if len(self.nodes) == MACHINES_MAX:
            return False
        node = self._join()
        self._say(f"{node.name} has joined")
        self._change("member", "promote", node.name)
        return True

    def replace(self):
        old = self.dice.choice(self.members)
        if len(self.nodes) == MACHINES_MAX or not self._is_majority_without(old):
            return False
        self._say(f"{old.name} is replaced")
        self.lead(next(other for other in self.up if other is not old))
        old.clean()
        self.members.remove(old)
        self._join(replace=old.name)
        return True

    def remove(self):
        node = self.dice.choice(self.members)
        if len(self.members) <= 3 or not self._is_majority_without(node):
            return False
        self._say(f"{node.name} is removed")
        self.members.remove(node)
        self._change("member", "remove", node.name)
        if node.is_running:
            node.wait_removed()
        return True

    def play(self):
        steps = (self.take_down, self.take_down, self.damage, self.bring_back, self.add, self.replace, self.remove)
        for _ in range(STEPS):
            while not self.dice.choice(steps)():
                pass
            self._wait_members()
            self.expect_following(self.dice.choice((1, 1, KEPT_ENTRIES)))
        while self.bring_back():
            self._wait_members()
        for node in self.members:
            self.lead(node)
            self.expect_following()
            expect(self.leader() is node, f"{node.name} has remained the leader")
