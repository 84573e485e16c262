#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The findings about observers that take their time. Each is provoked, and ends with its remedy."""

import contextlib
import shutil
import sys

from lib.certificates import expire_soon, write_list
from lib.counted import WAIT, Site, rollout
from lib.faults import FINDING_SECONDS, wait_ended, wait_finding
from lib.harness import expect, save, until
from lib.metrics import Metrics
from lib.runner import cases_in, run
from lib.synced import Machine


@contextlib.contextmanager
def _syncing(site, options):
    machine = Machine(site.folder / "machine", site.leaf, 1)
    try:
        machine.sync(f"add --yes /etc/app {options}")
        machine.serve()
        until(lambda: "web/o2 sync" in rollout(site[1], "--observers /app", None), FINDING_SECONDS, "it is known")
        yield machine
    finally:
        machine.kill()
        shutil.rmtree(machine.root)
        until(lambda: not rollout(site.leaf, "--forget /app", None), FINDING_SECONDS, "it is forgotten")


def a_sync_fails_its_check_holds_a_file_and_stops(site):
    with _syncing(site, "--check '! grep -r bad /etc/app'") as machine:
        save(site[1] / "app/main", "bad\n")
        said = rollout(site[3], f"{WAIT} /app", 1)
        expect("etcfs: web/o2: /etc/app" in said and "| /etc/app/main:bad" in said, said)
        wait_finding(site[3], "check_failed", "web@a")
        save(site[1] / "app/main", "good again\n")
        save(site[1] / "db/main", "also outside\n")
        rollout(site[3], WAIT)
        expect(machine.text("app/main") == "good again\n", "it has the file when the rollout ends")
        wait_ended(site[3], "check_failed")
        wait_ended(site[3], "held_files")
        machine.sh("echo mine >app/main")
        wait_finding(site[3], "held_files", "web@a")
        machine.sync("pull /etc/app/main")
        wait_ended(site[3], "held_files")
        machine.kill()
        wait_finding(site[3], "sync_stopped", "web@a")
        expect("'etcfs rollout --forget /app' there" in rollout(site[3], "--timeout 1s /app", 1), "the remedy")
    wait_ended(site[3], "sync_stopped")


def a_certificate_expires_soon_and_a_list_is_overdue(site):
    expire_soon(site.certificates, "db")
    write_list(site.certificates, site.db.certificates / "crl.pem", days_left=-2)
    shutil.copy(site.certificates / "db/node.crt", site.db.certificates)
    expect("etcfs cert renew" in wait_finding(site[2], "observers_expiring", "db@"), "the remedy")
    expect("'etcfs health' on them" in wait_finding(site[2], "observers_unhealthy", "db@"), "the remedy")
    wait_finding(site.db, "crl_overdue", "o4")
    site.cert("renew")
    shutil.copytree(site.certificates / "db", site.db.certificates, dirs_exist_ok=True)
    write_list(site.certificates, site.db.certificates / "crl.pem", days_left=7)
    wait_ended(site[2], "observers_expiring")
    wait_ended(site[2], "observers_unhealthy")


def without_a_quorum_they_fall_behind(site):
    for node in site[2], site[3]:
        node.stop()
    expect("the upstream that" in wait_finding(site[1], "observers_behind", "web@a"), "the remedy")
    expect(Metrics(site[1]).value("etcfs_observers_age_seconds", profile="web", zone="a") >= 10, "how far")
    for node in site[2], site[3]:
        node.ensure_running()
    wait_ended(site[1], "observers_behind")


if __name__ == "__main__":
    run(Site(), *cases_in(sys.modules[__name__]), needs=["openssl"])
