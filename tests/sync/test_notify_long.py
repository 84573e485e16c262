#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A notifier on each member, in real time: each problem gives one mail within a minute, even if its sender dies."""

import contextlib
import json
import sys

from lib import former
from lib.cluster import Cluster
from lib.harness import expect, save, until
from lib.restarts import restart
from lib.runner import Group, cases_in, run_groups
from lib.synced import ARRIVAL_SECONDS, Machine, Site
from sync.notifiers import Notifiers

APP = "mkdir app; echo good >app/main"
STAGED = "--reload '! grep -r bad /etc/app'"
# The first notifier that tries to send is killed, and leaves a file to say so.
DIES = "if mv ../fatal killed 2>/dev/null; then kill -KILL $PPID; exit; fi"


def _make_healthy(cluster):
    cluster[1].etcfs("backup", cluster.folder / "backup")
    for node in cluster:
        until(lambda node=node: "no_backup" not in node.etcfs("health", status=None), ARRIVAL_SECONDS, "it is healthy")


def _expect_one(site, notifiers, subject, *texts):
    """The killed notifier comes back, as it would under systemd. If it repeats the mail, the next step fails."""
    said = notifiers.next(subject, *texts)
    print(notifiers.mails[-1])
    for node in site:
        if (node.folder / "killed").exists():
            (node.folder / "killed").unlink()
            notifiers.start(node)
    expect(not (site.folder / "fatal").exists(), "a sender was killed")
    return said


def _problems(kills):
    with Site(3) as site, site.syncing(3, APP, STAGED) as machines, Notifiers(before=DIES) as notifiers:
        arm = (site.folder / "fatal").touch if kills else lambda: None
        machines[1].sh("echo first >web; etcfs sync add --yes /etc/web")
        _make_healthy(site)
        notifiers.start(*site).wait_greeted()
        for node in site:
            restart(node)

        arm()
        notifiers.kill(site[3])
        site[3].kill()
        _expect_one(site, notifiers, "voter_down on n3", "voter_down: n3 ", "quorum_at_risk")
        site[3].ensure_running()
        notifiers.start(site[3]).next("etcfs: cleared: ", "CLEARED voter_down, which was: n3 ")

        arm()
        machines[1].kill()
        machines[1].sh("echo mine >web")
        save(site[1] / "web", "theirs\n")
        machines[1].serve()
        _expect_one(site, notifiers, "held_files /etc/web on n2", "conflict: it has changed both")

        site[1].etcfs("rollout", "plan", "/app", "--stages", "1,ask,all", "--bake", "0")
        arm()
        save(site[1] / "app/main", "bad secret\n")
        said = _expect_one(site, notifiers, "rollout_reverted /app", "failed on n1", "/app/main, changed by root on n1")
        expect("secret" not in said, said)

        arm()
        save(site[1] / "app/main", "better\n")
        _expect_one(site, notifiers, "rollout_approval /app", "etcfs rollout promote --revision")
        site[1].etcfs("rollout", "promote", "/app")
        machines[2].wait_for("app/main", "better\n")

        expect("sync_behind" not in site[1].etcfs("health", status=None), "the hold has caused no other finding")
        machines[1].sync("pull --yes /etc/web")
        notifiers.next("cleared: held_files /etc/web on n2")


def each_problem_gives_one_mail(_):
    _problems(kills=False)


def each_problem_gives_one_mail_although_its_sender_is_killed(_):
    _problems(kills=True)


def the_survivor_of_a_pair_speaks_for_itself(_):
    with Cluster(2) as pair, Notifiers() as notifiers, contextlib.ExitStack() as stack:
        machine = Machine(pair.folder / "m1", pair[1], 1)
        machine.sh(f"{APP}; etcfs sync add --yes /etc/app --reload 'test ! -e $ROOT/broken'")
        old = pair[1].status()["revision"]
        machine.sh("echo better >app/main; etcfs sync push --yes /etc/app")
        stack.callback(machine.serve().kill)
        _make_healthy(pair)
        notifiers.start(*pair)
        notifiers.kill(pair[2])
        pair[2].kill()
        print(notifiers.next("ERROR no_quorum on n1", "voter_down: n2"))
        machine.sh(f"touch $ROOT/broken; etcfs restore --local --yes --at {old} /etc/app", status=1)
        print(notifiers.next("reload_failed /etc/app on n1"))
        pair[2].ensure_running()
        notifiers.start(pair[2]).next("etcfs: cleared: ", "CLEARED no_quorum", "CLEARED voter_down")
        expect("reload_failed" in pair[2].etcfs("health", status=None), "the problem has outlasted the outage")


def members_with_the_previous_release_are_reported(_):
    with Cluster(3, starts=False) as cluster, Notifiers("--json", "/app") as notifiers:
        current = cluster[1].program
        for node in cluster:
            node.program = former.programs() / "etcfsd"
        cluster.start()
        cluster[1].stop()
        cluster[1].program = current
        cluster[1].ensure_running()
        _make_healthy(cluster)
        notifiers.start(cluster[1], cluster[2])
        save(cluster[3] / "app", "one\n")
        notifiers.next("/app", "+one")
        cluster[3].kill()
        names = [problem["name"] for problem in json.loads(notifiers.next("voter_down on n3"))["problems"]]
        expect(names == ["voter_down", "quorum_at_risk"], names)


def an_upgrade_repeats_nothing_and_sends_no_greeting(_):
    with Cluster(1) as cluster, Notifiers("/app") as notifiers:
        notifiers.start(cluster[1], programs=former.programs()).next("no_backup")
        cluster[1].etcfs("put", "/app/first", "")
        notifiers.next("/app/first")
        notifiers.kill(cluster[1])
        cluster[1].etcfs("put", "/app/second", "")
        said = notifiers.start(cluster[1]).next("etcfs: /app/second created", "STILL OPEN no_backup")
        expect(len(notifiers.greetings) == 1 and "enabled" not in said, "only the first start has sent a greeting")


if __name__ == "__main__":
    run_groups(Group(contextlib.nullcontext(), *cases_in(sys.modules[__name__])), needs=["curl", "unshare"],
               prepare=former.programs, seconds=900)
