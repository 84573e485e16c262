#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A path that is behind says so, whatever the cause, and catches up as soon as it can."""

import json
import os
import re
import signal
import sys
import time
import urllib.request

from lib.harness import expect, save, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site

APP = "mkdir app; echo one >app/main; echo one >app/other"
LATE_SECONDS = 30


def _members_with(node, name):
    findings = json.loads(node.etcfs("health", "--json", status=None))["findings"]
    return {finding["member"] for finding in findings if finding["name"] == name}


def _metric(node):
    with urllib.request.urlopen(f"{node.client_url}/metrics") as answer:
        return float(re.search(r"^etcfs_sync_behind_seconds (\S+)", answer.read().decode(), re.MULTILINE)[1])


def a_change_that_waits_for_30_seconds_raises_the_alarm(site):
    """The causes share the half minute: an open file, a worker that hangs, a missing node, and a slow check, which
    does not count."""
    with site.syncing(4, APP, "--check 'test ! -p $ROOT/gate || { cat $ROOT/gate; rm $ROOT/gate; }'") as (a, b, c, d):
        d.kill()
        for machine in (a, b, c):
            machine.settle()
        began, (worker,) = time.monotonic(), b.workers()
        os.kill(worker, signal.SIGSTOP)
        d.serve("env", "ETCFS_DATA_DIR=/nowhere")
        os.mkfifo(c.root / "gate")
        with open(a / "app/main", "a", encoding="ascii"):
            save(site[1] / "app/main", "two\n")
            with open(c.root / "gate", "wb"):
                expect("waiting" in a.sync(""), "a short wait is no failure")
                for machine, reason in ((a, "a program is still writing to it"), (b, "stuck"), (d, "/nowhere")):
                    until(lambda: "sync_behind" in machine.log.read_text(), LATE_SECONDS + ARRIVAL_SECONDS, "the log")
                    expect(time.monotonic() - began > LATE_SECONDS, "it was not early")
                    until(lambda: "behind" in machine.sync("", status=None), ARRIVAL_SECONDS, "it is late")
                    said = machine.sync("", status=1)
                    expect(re.search(f"/etc/app has been behind for .*{reason}", said), said)
                until(lambda: _members_with(site[3], "sync_behind") == {"n1", "n2"}, ARRIVAL_SECONDS,
                      "another member warns")
                expect(min(_metric(a.node), _metric(b.node)) >= LATE_SECONDS > _metric(c.node), "the metric")
                c.sync("")
        os.kill(worker, signal.SIGKILL)
        for machine in (a, b, c):
            machine.wait_for("app/main", "two\n")
        until(lambda: not _members_with(site[3], "sync_behind"), ARRIVAL_SECONDS, "the warnings end")


def a_hold_gives_one_finding_but_hides_no_other_delay(site):
    with site.syncing(3, APP, "--check '! grep typo /etc/app/main'") as (a, b, c):
        for machine in (a, b, c):
            machine.settle().sh("echo typo >app/main")
            machine.wait_cause("/etc/app/main", "edit-fails-check")
        expect("/etc/app/main: Fix the local file." in a.sync(">/dev/null", status=1), "the remedy is the cause's")
        (worker,) = c.settle().workers()
        os.kill(worker, signal.SIGSTOP)
        with open(b / "app/other", "a", encoding="ascii"):
            save(site[1] / "app/other", "two\n")
            until(lambda: _metric(a.node) > LATE_SECONDS and {"n2", "n3"} <= _members_with(site[1], "sync_behind"),
                  LATE_SECONDS + ARRIVAL_SECONDS, "an open file and a stuck worker are reported")
        expect("n1" in _members_with(site[1], "held_files") - _members_with(site[1], "sync_behind"), "n1 only holds")
        os.kill(worker, signal.SIGCONT)


def health_warns_if_every_machine_is_a_standby(site):
    options = "--test 'test ! -e $ROOT/off' --stopped-if 'test -e $ROOT/off'"
    with site.syncing(3, APP, options) as (a, b, c):
        for machine in (a, b, c):
            machine.settle().sh("touch $ROOT/off")
        save(site[1] / "app/main", "two\n")
        until(lambda: len(_members_with(site[3], "check_failed")) == 3, 60 + 2 * ARRIVAL_SECONDS, "health warns")
        expect("correct --stopped-if" in a.sh("etcfs rollout --wait /app", status=1), "the rollout says what to do")
        b.sh("rm $ROOT/off")
        until(lambda: not _members_with(site[3], "check_failed"), 2 * ARRIVAL_SECONDS, "one active machine is enough")


def a_disk_that_cannot_be_written_is_named_and_retried(site):
    with site.syncing(1, APP) as (a,):
        inside = f"nsenter -m -t {a.settle().server.pid}"
        a.sh(f"{inside} mount -o remount,bind,ro /etc")
        save(site[1] / "app/main", "two\n")
        expect("Read-only file system" in a.settle().sh(f"{inside} etcfs sync", status=1), "it says why")
        a.sh(f"{inside} mount -o remount,bind,rw /etc")
        a.wait_for("app/main", "two\n")


def a_path_that_a_restore_drops_from_the_list_is_reported(site):
    with site.syncing(1, APP) as (a,):
        for remedy in ("add", "remove"):
            a.sh("rm etcfs-sync/etc:app")
            expect("etcfs-sync is missing" in a.sync("", status=1), "the machine says so")
            until(lambda: "etcfs-sync is missing" in site[2].etcfs("rollout", "--timeout", "1s", "/app", status=None),
                  ARRIVAL_SECONDS, "so does the rollout")
            a.sync(f"{remedy} /etc/app")
            a.sync("")


def all_64_paths_of_a_machine_are_served(site):
    with site.machines(1) as (a,):
        a.serve().sh("for n in $(seq 64); do echo one >p$n; done; ls p[0-9]* | xargs -n 16 etcfs sync add")
        a.sh("for n in $(seq 64); do echo two >p$n; done")
        for number in range(1, 65):
            until(lambda: (site[1] / f"p{number}").read_text() == "two\n", ARRIVAL_SECONDS, "it is published")


def a_failed_check_is_repeated_when_another_path_changes(site):
    with site.syncing(1, f"{APP}; mkdir certs; touch certs/one", path="/etc/certs") as (a,):
        a.sync("add /etc/app --check 'test -e /etc/certs/$(cat /etc/app/main)'")
        save(site[1] / "app/main", "two\n")
        for _ in range(6):  # after so many failures, the next retry by the clock is a minute away
            a.settle()
        save(site[1] / "certs/two", "")
        a.wait_for("app/main", "two\n")


if __name__ == "__main__":
    run(Site(3), *cases_in(sys.modules[__name__]), needs=["nsenter"], seconds=600)
