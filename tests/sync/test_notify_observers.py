#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A hold on an observer is a notice by machine and file, so one hold does not hide the next."""

import contextlib

from lib.faults import wait_finding
from lib.harness import expect, load, save, until
from lib.mock_observer import MockObserver, holding
from lib.observers import ObservedCluster
from lib.runner import Group, run_groups
from lib.synced import ARRIVAL_SECONDS, Machine
from sync.notifiers import Notifiers

SPEED = 10
HELD = 1 << 5  # CENSUS_HELD
NAMED_MAX = 20


@contextlib.contextmanager
def _site():
    with ObservedCluster(1) as site:
        (site[1] / "app").mkdir()
        for name in "first", "second":
            save(site[1] / "app" / name, "1\n")
        site.add_profile("web", "/app")
        site[1].etcfs("backup", site.folder / "backup")
        yield site


def a_second_hold_is_news_on_the_member_and_on_the_observer(_):
    with _site() as site, Notifiers(speed=SPEED) as central, Notifiers(speed=SPEED) as local, \
            contextlib.ExitStack() as stack:
        observer = site.add_observer("web")
        machine = Machine(site.folder / "m1", observer, 1)
        stack.callback(machine.kill)
        machine.sync("add --yes /etc/app")
        machine.serve()
        until(lambda: "sync_serves" in machine.log.read_text(), ARRIVAL_SECONDS, "it serves")
        central.start(site[1])
        local.start(observer)
        for name in "first", "second":
            machine.sh(f"echo secret >>app/{name}")
            for notifiers, member in (central, "web/o1"), (local, "o1"):
                said = notifiers.next(f"held_files /etc/app/{name} on {member}")
                expect("secret" not in said and "web@" not in said, said)
        machine.sync("pull --yes /etc/app/first")
        central.next("cleared: held_files /etc/app/first on web/o1")

        local.kill(observer)
        observer.stop()
        wait_finding(site[1], "observers_gone", "web@")
        expect("STILL OPEN held_files" in central.next("observers_gone"), "the hold has not ended with the reports")
        site[1].etcfs("rollout", "--forget", "web/o1")
        central.next("cleared: ", "/etc/app/second", "observers_gone")


def a_file_that_a_whole_fleet_holds_hides_no_other_file(_):
    fleet = [("web", f"w{number}") for number in range(150)]
    with _site() as site, Notifiers(speed=SPEED) as notifiers:
        site.cert("relay", "relay", "--profile", "web", "127.0.0.1")
        # A member refuses new observers until it has confirmed its quorum, and the mock does not try again.
        until(lambda: load(site[1] / ".etcfs/health").startswith("healthy\n"), ARRIVAL_SECONDS, "n1 is healthy")
        with MockObserver(site.certificates / "relay", site[1]) as relay:
            reports = {machine: holding("/etc/motd") for machine in fleet}
            relay.answer(reports)
            relay.report(fleet, flags=HELD)
            said = notifiers.start(site[1]).next("held_files /etc/motd on web/w0", "on hold on observers of web")
            expect(said.count("/etc/motd is on hold") == NAMED_MAX + 1, said)
            relay.answer({**reports, fleet[-1]: holding("/etc/motd", "/etc/sudoers.d/new")})
            relay.report(fleet, flags=HELD)
            notifiers.next("held_files /etc/sudoers.d/new on web observers")


if __name__ == "__main__":
    run_groups(Group(contextlib.nullcontext(), a_second_hold_is_news_on_the_member_and_on_the_observer,
                     a_file_that_a_whole_fleet_holds_hides_no_other_file), needs=["curl", "unshare"])
