#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A new or restored cluster has permissions from its first answer on. An upgraded one says that it has none yet.

    BUILDDIR=build tests/clients/test_founding.py
"""

import json
import subprocess
import urllib.request

from lib import former
from lib.cluster import Cluster
from lib.harness import BUILDDIR, expect, load, scaled, sh, until
from lib.runner import run

SECONDS = 30
FILES = "mkdir sudoers.d && echo secret >shadow && chmod 600 shadow && echo public >motd"
CLOSED = (("put", "/sudoers.d/x", "all"), ("get", "--consistency=s", "/shadow"), ("compact", "2"))


def is_refused(node, *words):
    """For user 1000."""
    command = ["setpriv", "--reuid=1000", "--regid=1000", "--clear-groups", "env", "ETCDCTL_API=3", "etcdctl",
               "--endpoints", node.client_url, *words]
    done = subprocess.run(command, text=True, timeout=scaled(SECONDS), check=False, capture_output=True)
    expect(done.returncode == 0 or "permission denied" in done.stderr, f"{words}: {done.stderr}")
    return done.returncode != 0


def start(nodes, programs):
    for node in nodes:
        node.program = programs / "etcfsd"
        node.start()
    for node in nodes:
        node.wait_ready()


def expect_closed(node):
    for words in CLOSED:
        expect(is_refused(node, *words), f"{node.name} must refuse {words}")
    until(lambda: load(node / ".etcfs/health") == "healthy\n", SECONDS, f"{node.name} is healthy, without a warning")


def a_majority_founds_a_cluster_and_refuses_older_programs(_):
    with Cluster(3, starts=False) as cluster:
        n1, n2, n3 = cluster
        n1.start()
        until(lambda: "first_start" in load(n1.log), SECONDS, "n1 waits for the others")
        expect(is_refused(n1, "member", "remove", "1"), "a node without an entry judges by the newest rules")
        start([n2], BUILDDIR)
        sh(FILES, cwd=n1.wait_ready().mount)
        expect_closed(n1)
        n3.program = former.programs(former.FIRST) / "etcfsd"
        n3.start()
        until(lambda: "upgrade etcfs on that machine" in n1.etcfs("status"), SECONDS, "the status names n3")
        n3.kill()
        n3.program = former.programs(former.SECOND) / "etcfsd"
        expect(n3.start().process.wait(scaled(SECONDS)) != 0 and "version_unknown" in load(n3.log),
               "n3 says why it ends")
        start([n3], BUILDDIR)
        expect_closed(n3)


def an_upgrade_that_waits_says_so_and_its_backup_is_restored_closed(_):
    with Cluster(3, starts=False) as cluster, Cluster(1, starts=False) as restored:
        n1, n2, n3 = cluster
        programs, backup = former.programs(former.SECOND), cluster.folder / "backup"
        copy = n1.options["copy_to"] = n1.folder / "copy"
        start([n1, n2], programs)
        sh(f"{FILES} && '{programs / 'etcfs'}' --data-dir '{n1.data}' backup '{backup}'", cwd=n1.mount)
        until((copy / "files/motd").exists, SECONDS, "the earlier program has made a local copy")
        n1.stop()
        start([n1], BUILDDIR)
        sh("echo later >later", cwd=n1.mount)
        until((copy / "files/later").exists, SECONDS, "the local copy is continued")
        expect(load(copy / "files/shadow") == "secret\n", "the local copy still has the earlier files")
        waits = "the cluster membership; the version upgrade is waiting for n3 (start it, or remove it)"
        until(lambda: waits in load(n1.log), SECONDS, "the log says what is open")
        expect(waits in n1.etcfs("status"), "the status says it")
        lines = load(n1 / ".etcfs/health").splitlines()
        expect(lines[0] == "healthy" and waits in lines[1], f"the file says it: {lines}")
        with urllib.request.urlopen(f"{n1.client_url}/health", timeout=scaled(SECONDS)) as answer:
            health = json.load(answer)
        expect(health["health"] == "true" and waits in health["warning"], f"/health says it: {health}")
        for words in (*CLOSED, CLOSED[1], ("get", "/motd")):
            expect(not is_refused(n1, *words), f"the older rules allow {words}")
        told = [line for line in load(n1.log).splitlines() if "client_will_be_refused user=1000 " in line]
        expect(len(told) == len(CLOSED) and 'key="/shadow"' in told[1], f"each is announced once: {told}")
        start([n3], BUILDDIR)
        until(lambda: n1.status()["cluster_version"] == former.KNOWS[former.SECOND], SECONDS, "the version rises")
        expect_closed(n1)

        restored[1].options["restore"] = backup
        restored.start()
        log = load(restored[1].log)
        expect(" cluster_version " in log[:log.index(" opened ")], "the version rises before the node serves")
        expect(load(restored[1] / "shadow") == "secret\n", "the backup of the earlier program is restored")
        expect_closed(restored[1])


def answers_until_refused(node):
    """The answers to serializable reads of user 1000, from the first one on."""
    ask = ("curl", "--silent", "--data", '{"key":"L3NoYWRvdw==","serializable":true}', f"{node.client_url}/v3/kv/range")
    script = 'while :; do said=$("$@"); echo "$said"; case $said in *denied*) exit; esac; done'
    command = ["setpriv", "--reuid=1000", "--regid=1000", "--clear-groups", "sh", "-c", script, "sh", *ask]
    done = subprocess.run(command, text=True, timeout=scaled(SECONDS), check=True, capture_output=True)
    return done.stdout.split("\n")


def a_node_that_joins_does_not_answer_by_the_rules_of_the_log_that_it_replays(_):
    with Cluster(3, starts=False) as cluster:
        n1, n2, n3 = cluster
        start([n1, n2], former.programs(former.SECOND))
        sh(f"{FILES} && for i in $(seq 400); do seq $i 2000 >motd; done", cwd=n1.mount)
        start([n3], BUILDDIR)
        until(lambda: n3.status()["cluster_version"] == former.KNOWS[former.SECOND], SECONDS, "the version rises")
        answers = [answer for answer in answers_until_refused(cluster.join(n3)) if answer]
        expect(len(answers) == 1, f"the first answer is the refusal, not {answers[0]} … {answers[-2:]}")


if __name__ == "__main__":
    run(Cluster(0), a_majority_founds_a_cluster_and_refuses_older_programs,
        an_upgrade_that_waits_says_so_and_its_backup_is_restored_closed,
        a_node_that_joins_does_not_answer_by_the_rules_of_the_log_that_it_replays,
        needs=["curl", "etcdctl", "git", "autoreconf"],
        prepare=former.build_all)
