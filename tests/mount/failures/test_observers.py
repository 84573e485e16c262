#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Voters, relays and observers in network namespaces. Each observer watches a file, and gets one event for each save,
while voters, relays and links fail."""

import os
import random
import re
import signal
import time

from lib.harness import Worker, expect, load, save, sh, until
from lib.observers import ObservedCluster
from lib.recorder import Recorder
from lib.runner import run
from networked import Wired

ZONES = "abc"
FAULTS = ("kill relay", "isolate relay", "stop relay", "kill voter", "isolate voter", "isolate observer")
SAVE_SECONDS, SAVES_PER_STEP, SECONDS = 0.05, 5, 60


class Site(ObservedCluster, Wired):
    def __init__(self):
        super().__init__(3, zones=ZONES, election_timeout="1s", read_timeout="60s", write_timeout="60s")

    def _new(self, letter, upstreams):
        node = super()._new(letter, upstreams)
        self._plug(len(self.nodes) + len(self.observers), node)
        return node

    def upstream_of(self, node):
        name = re.findall(r"upstream_followed .* name=(\w+)", load(node.log))[-1]
        return next(other for other in self.nodes + self.observers if other.name == name)


def _is_attached(node):
    return "ESTAB" in sh(f"nsenter --net --target {node.process.pid} ss -tn")


def _save(path, text):
    """In another process: the children of this one would inherit the open file, and their exit would save it."""
    sh(f"printf {text} | tee '{path}'")


class Saves:
    """The mount reports a burst on one file once. So the watched file is saved when all have its last event. Meanwhile
    new files in a watched directory follow each other without waiting."""

    def __init__(self, observers):
        self.recorders = {node: Recorder({"F": node / "web/file", "D": node / "web/new"}, node / "web/marks",
                                         "CLOSE_WRITE") for node in observers}
        self.saved = self.created = 0

    def _events(self, node, label):
        return [line.split()[-1] for line in self.recorders[node].lines if line.startswith(label)]

    def _step(self, member):
        if all(len(self._events(node, "F")) >= self.saved for node in self.recorders):
            _save(member / "web/file", self.saved + 1)
            self.saved += 1
        _save(member / f"web/new/{self.created}", "x")
        self.created += 1
        time.sleep(SAVE_SECONDS)

    def flow(self, member, meanwhile, victim=None):
        """Saves on the member until all observers except the victim have seen some saves from after meanwhile()."""
        saver = Worker(lambda: self._step(member))
        try:
            meanwhile()
            goal = self.created + SAVES_PER_STEP
            for node in self.recorders.keys() - {victim}:
                until(lambda node=node: str(goal) in self._events(node, "D"), SECONDS, f"{node.name} has file {goal}")
        finally:
            saver.stop()

    def expect_all(self, member):
        save(member / "web/marks/end", "x")
        for node, recorder in self.recorders.items():
            recorder.wait_seen("end")
            recorder.stop()
            count, names = len(self._events(node, "F")), self._events(node, "D")
            expect(count == self.saved, f"{node.name} has {count} events for {self.saved} saves")
            expect(load(node / "web/file") == str(self.saved), f"{node.name} has the last save")
            expect(names == list(map(str, range(self.created))), f"{node.name} saw each file once, in order: {names}")
        print(f"{self.saved} saves, {self.created} new files")


def _suffer(site, fault, observer, saves):
    """The fault hits the observer, or a node above it."""
    how, whom = fault.split()
    victim = observer if whom == "observer" else site.upstream_of(observer)
    while whom == "voter" and victim not in site.nodes:
        victim = site.upstream_of(victim)
    member = next(node for node in site if node is not victim)

    def begin():
        {"kill": victim.kill, "isolate": lambda: site.isolate(victim),
         "stop": lambda: victim.signal(signal.SIGSTOP)}[how]()
        if victim is observer:
            until(lambda: not _is_attached(victim), SECONDS, f"{victim.name} has given its upstream up")

    def end():
        site.reconnect(victim)
        victim.signal(signal.SIGCONT)
        victim.ensure_running()
    began = time.monotonic()
    saves.flow(member, begin, victim)
    print(f"{fault} {victim.name}: {SAVES_PER_STEP} more saves seen after {time.monotonic() - began:.1f} s", flush=True)
    saves.flow(member, end)


def exercise(site, relay_count, observer_count, faults):
    site.add_profile("web", "/web")
    (site[1] / "web/marks").mkdir(parents=True)
    (site[1] / "web/new").mkdir()
    save(site[1] / "web/file", "0")
    relays = [site.add_relay("web", zone=ZONES[number % 3]) for number in range(relay_count)]
    observers = [site.add_observer("web", relays, zone=ZONES[number % 3]) for number in range(observer_count)]
    site.settle()
    saves = Saves(observers)
    for fault in faults:
        _suffer(site, fault, random.choice(observers), saves)
    saves.expect_all(site[1])


def each_save_is_one_event_whatever_fails(site):
    exercise(site, 2, 3, FAULTS)


def a_close_is_reported_although_the_observer_was_cut_off(site):
    site.add_profile("log", "/log")
    (site[1] / "log").mkdir()
    observer = site.add_observer("log")
    site.settle(observer)
    recorder = Recorder({}, observer / "log", "CLOSE_WRITE")
    site.isolate(observer)
    with open(site[1] / "log/file", "wb", buffering=0) as file:
        file.write(b"x")
        os.fsync(file)
    until(lambda: not _is_attached(observer), SECONDS, "the observer has given its upstream up")
    site.reconnect(observer)
    recorder.wait_seen("file")
    recorder.stop()


if __name__ == "__main__":
    run(Site(), each_save_is_one_event_whatever_fails, a_close_is_reported_although_the_observer_was_cut_off,
        needs=["ip", "nsenter"],
        exhaustive=[each_save_is_one_event_whatever_fails])
