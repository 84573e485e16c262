#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Members name the cause when an observer runs, but does not get the files that it needs."""

import json
import shutil
import sys

from lib.counted import WAIT, rollout
from lib.faults import FINDING_SECONDS, wait_ended, wait_finding
from lib.harness import BUILDDIR, expect, scaled, spawn, until
from lib.observers import ObservedCluster
from lib.runner import after, cases_in, run


class _Site(ObservedCluster):
    """o2 has only the relay r1. o3 prefers it, but also has the member."""

    def start(self):
        super().start()
        for name in "app", "db", "new":
            self[1].etcfs("put", f"/{name}/main", "x")
        self.add_profile("rack", "/app", "/db")
        self.add_profile("web", "/app")
        self.relay = self.add_relay("rack")
        self.leaf = self.add_observer("web", [self.relay])
        self.mover = self.add_observer("web", [self.relay, self[1]])


def _troubles(site):
    listed = json.loads(site[1].etcfs("status", "--observers", "--json"))["observers"]
    return {f"{one['profile']}/{one['name']}": one["troubles"] for one in listed}


def a_watcher_of_a_path_outside_the_profile_is_not_done(site):
    lacks = "does not include /db; to add it, run this on a member: etcfs profile add web /db"
    log = site.folder / "watcher"
    with open(log, "w", encoding="utf-8") as file:
        watcher = spawn([BUILDDIR / "etcfs", "--data-dir", site.leaf.data, "watch", "--exec", "true", "/db"], file)
    try:
        until(lambda: lacks in log.read_text(), FINDING_SECONDS, "it says so")
        expect(lacks in rollout(site[1], WAIT, 1), "so does a rollout")
        expect("relay" not in site[1].etcfs("profile", "add", "web", "/db"), "the relay has the path")
        rollout(site[1], WAIT)
        before = log.read_text().count(lacks)
        expect("relay" not in site[1].etcfs("profile", "remove", "web", "/db"), "web has no relays")
        until(lambda: log.read_text().count(lacks) > before, FINDING_SECONDS, "it says that it has lost the path")
    finally:
        watcher.terminate()
        watcher.wait(scaled(10))


def a_relay_lacks_a_path(site):
    remedy = ("relays with the profile rack can no longer serve observers with the profile web. If those observers "
              "use these relays, and every machine with the profile rack may read the new paths, run: "
              "etcfs profile add rack /new\n")
    expect(remedy in site[1].etcfs("profile", "add", "web", "/new"), "the command warns")
    expect("etcfs profile add" in wait_finding(site[1], "observers_no_profile", "web@"), "the remedy")
    said = rollout(site[1], "--timeout 500ms /new", 1)
    expect("web/o2: the observer is running on 127.0.0.1, but r1 refuses its connection: the relay's profile does not"
           in said, said)
    expect(_troubles(site) == {"rack/r1": [], "web/o2": ["no_profile"], "web/o3": []}, "o3 follows the member")
    site.add_profile("rack", "/new")
    rollout(site[1], f"{WAIT} /new")
    wait_ended(site[1], "observers_no_profile")
    expect(remedy in site[1].etcfs("profile", "remove", "rack", "/new"), "it warns of the same from the other side")
    site.add_profile("rack", "/new")


def a_machine_with_another_profile_counts_once(site):
    site.add_profile("db", "/db")
    site.cert("observer", "db")
    site.mover.stop()
    shutil.copytree(site.certificates / "db", site.mover.certificates, dirs_exist_ok=True)
    site.mover.options["observe"] = site[1].observer_url
    site.mover.ensure_running()
    until(lambda: set(_troubles(site)) == {"rack/r1", "web/o2", "db/o3"}, FINDING_SECONDS, "web/o3 is replaced")


@after(a_machine_with_another_profile_counts_once)
def a_restored_cluster_counts_those_that_are_ahead(site):
    member, backup = site[1], site.folder / "backup"
    member.etcfs("backup", backup)
    member.etcfs("put", "/db/main", "lost")
    site.settle(site.mover)
    member.stop()
    member.forget()
    member.options.update(initial_cluster=None, listen_peer_urls=member.peer_url, restore=backup, keep_revisions=True)
    member.ensure_running()
    expect("empty its data directory" in wait_finding(member, "observers_ahead", "db@"), "the remedy")
    said = rollout(member, "--timeout 500ms /db", 1)
    expect("db/o3: the observer is running on 127.0.0.1, but n1 refuses its connection: the observer is ahead" in said,
           said)
    for node in site.observers:
        node.stop()
        node.forget()
        node.ensure_running()
    wait_ended(member, "observers_ahead")


def a_fifth_relay_in_a_row_is_unserved(_):
    with ObservedCluster(1) as site:
        site.add_profile("deep", "/deep")
        upstream = site[1]
        for _ in range(4):
            upstream = site.add_relay("deep", [upstream])
        last = site.add_relay("deep", [upstream], starts=False).start()
        expect("'etcfs status' on them" in wait_finding(site[1], "observers_unserved", "deep@"), "it says where")
        said = " ".join(last.etcfs("status", status=None).split())
        expect("more than 4 relays in a row" in said and "add a member" in said, said)
        last.stop()
        last.options["observe"] += f",{site[1].observer_url}"
        last.ensure_running()
        wait_ended(site[1], "observers_unserved")


if __name__ == "__main__":
    run(_Site(1), *cases_in(sys.modules[__name__]))
