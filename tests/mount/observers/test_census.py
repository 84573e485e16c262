#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Each member sums up all observers, and a rollout waits for them."""

import json
import shutil
import signal
import sys
import urllib.request

from lib.counted import WAIT, Site, rollout
from lib.faults import FINDING_SECONDS, health, wait_ended, wait_finding
from lib.harness import BUILDDIR, expect, save, scaled, spawn, until
from lib.metrics import Metrics
from lib.runner import cases_in, run

ALL = {"all@a": 1, "db@": 1, "web@a": 1, "web@b": 1}


def _counts(node, field="count"):
    groups = (health(node).get("observers") or {"groups": []})["groups"]
    return {f"{group['profile']}@{group['zone']}": group[field] for group in groups if group[field]}


def _wait_counts(node, counts, field="count"):
    until(lambda: _counts(node, field) == counts, FINDING_SECONDS, f"{node.name} has for {field}: {counts}")


def _json(node, words, status=None):
    return json.JSONDecoder().raw_decode(node.etcfs(*words.split(), "--json", status=status))[0]


def _upstreams(node):
    return {one["name"]: one["upstream"] for one in _json(node, "status --observers")["observers"]}


def nothing_is_said_of_observers_until_there_are_some(site):
    expect(all(word not in site.before for word in ('"observers"', "PROFILE", "etcfs_observers")), site.before)


def each_member_has_the_sums_and_the_names(site):
    for node in site:
        _wait_counts(node, ALL)
        upstreams = _upstreams(node)
        expect(upstreams.pop("o3") in ("n2", "n3") and upstreams == {"r1": "n1", "o2": "r1", "o4": "n4"}, upstreams)
        expect(Metrics(node).value("etcfs_observers", profile="web", zone="b") == 1, "the metrics have them")
    for command in "status", "health":
        said = " ".join(site[4].etcfs(command, status=None).split())
        expect("PROFILE ZONE OBSERVERS RELAYS GONE BEHIND AGE FAILURES all a 1 1 0 0" in said, said)
    expect("3 of 3 voters answer, and 4 of 4 observers" in said, said)
    expect("o2 web a 127.0.0.1 r1" in " ".join(site[5].etcfs("status", "--observers").split()), "it names them")
    with urllib.request.urlopen(site[1].options["listen_metrics_urls"], timeout=scaled(30)) as page:
        expect("<bdi>web</bdi>" in page.read().decode().partition("id='observers'")[2], "the page has them")


def a_rollout_waits_for_those_whose_profile_has_the_path(site):
    for node in site:
        save(site[1] / "app/main", f"good for {node.name}\n")
        said = rollout(node, f"{WAIT} /app/main")
        expect("FAILED all a 1 1 0 0 0 web a 1 1 0 0 0 web b 1 1 0 0 0 Observers: 0 with" in said, said)
    commit = site[1].status()["commit"]
    expect("db - 1 1 0 0 0" in rollout(site[2], WAIT) and site[1].status()["commit"] == commit, "all, without the log")
    site.mover.signal(signal.SIGSTOP)
    try:
        expect("etcfs: web/o3: the observer has not" in rollout(site[1], "--wait --timeout 700ms /app", 1),
               "no success")
        rollout(site[1], f"{WAIT} /db")
    finally:
        site.mover.signal(signal.SIGCONT)
    rollout(site[1], f"{WAIT} /app")


def an_observer_says_where_to_ask(site):
    for words in ("rollout", "/app"), ("status", "--observers"):
        expect("on a member" in site.leaf.etcfs(*words, status=1), words)


def a_reload_fails(site):
    script = f"! grep broken {site.mover / 'app/main'}"
    with open(site.folder / "watcher", "w", encoding="utf-8") as log:
        watcher = spawn([BUILDDIR / "etcfs", "--data-dir", site.mover.data, "watch", "--exec", script, "/app"], log)
    try:
        until(lambda: "web/o3 watch" in rollout(site[1], "--observers /app", None), FINDING_SECONDS, "it is known")
        save(site[1] / "app/main", "broken secret\n")
        said = rollout(site[4], f"{WAIT} /app", 1)
        expect("web b 1 0 0 0 1 Observers:" in said and "etcfs: web/o3: the watcher" in said, said)
        expect("| broken secret" in said, said)
        said = rollout(site[5], f"{WAIT} /app", 1)
        expect("web b 1 0 0 0 1" in said and "secret" not in said, f"a reader gets no output: {said}")
        said = wait_finding(site[1], "reload_failed", "web@b")
        expect("1 of 1 observers of web in zone b has a failed reload" in said and "etcfs rollout" in said, said)
        expect(Metrics(site[1]).value("etcfs_observers_troubled", zone="b", trouble="reload_failed") == 1, "metric")
        save(site[1] / "app/main", "good\n")
        save(site[1] / "db/main", "outside its profile\n")
        rollout(site[1], WAIT)
        wait_ended(site[1], "reload_failed")
    finally:
        watcher.terminate()
        watcher.wait(scaled(10))


def one_that_moves_counts_once_and_one_behind_a_dead_relay_stays(site):
    _wait_counts(site[1], ALL)
    lost, other = (site[2], site[3]) if _upstreams(site[1])["o3"] == "n2" else (site[3], site[2])
    site.relay.kill()
    lost.kill()
    (lost.data / "census").unlink(missing_ok=True)
    until(lambda: _upstreams(site[1])["o3"] == other.name, FINDING_SECONDS, "o3 has moved")
    lost.start().wait_ready()
    rollout(lost, "--timeout 500ms /app", 1)
    _wait_counts(lost, ALL)
    expect("etcfs: web/o2: the observer has not" in rollout(lost, "--timeout 500ms /app", 1),
           "the other voters have told it")
    expect("start etcfsd on those" in wait_finding(site[5], "observers_gone", "all@a"), "the remedy")
    site.relay.start().wait_ready()
    wait_ended(site[5], "observers_gone")
    rollout(lost, f"{WAIT} /app")


def a_retired_machine_is_forgotten_until_it_reports_again(site):
    expect("db/o4, because it is still reporting" in rollout(site[1], "--forget db/o4", 1), "it runs")
    site.db.kill()
    _wait_counts(site[1], {"db@": 1}, "gone")
    said = rollout(site[1], "--timeout 100ms /db", 1)
    expect("(last seen" in said and "run: etcfs rollout --forget db/o4" in said, said)
    expect("web/o4: it matches no observer" in rollout(site[1], "--forget web/o4", 3), "another profile")
    expect("on a read-write member" in rollout(site[5], "--forget db/o4", 3), "a reader cannot")
    site[3].stop()
    until(lambda: not rollout(site[4], "--forget db/o4", None), FINDING_SECONDS, "a learner can")
    site[3].ensure_running()
    for node in site:
        expect("db -" not in rollout(node, f"{WAIT} /db"), "also the voter that was away forgets it")
        wait_ended(node, "observers_gone")
    site.db.start().wait_ready()
    _wait_counts(site[3], ALL)


def a_clone_counts_a_new_disk_does_not_and_the_gone_are_forgotten(site):
    site.db.stop()
    clone = site.add_observer("db", [site[4]], starts=False)
    shutil.copytree(site.db.data, clone.data)
    site.mover.stop()
    site.mover.forget()
    for node in site.db, clone, site.mover:
        node.ensure_running()
    _wait_counts(site[1], {**ALL, "db@": 2})
    clone.kill()
    _wait_counts(site[1], {"db@": 1}, "gone")
    site[3].stop()
    site[3].options["observer_ttl"] = "1s"
    site[3].ensure_running()
    for node in site:
        _wait_counts(node, ALL)
    rollout(site[1], WAIT)


if __name__ == "__main__":
    run(Site(), *cases_in(sys.modules[__name__]),
        essential=[nothing_is_said_of_observers_until_there_are_some, each_member_has_the_sums_and_the_names,
                   a_rollout_waits_for_those_whose_profile_has_the_path])
