# SPDX-License-Identifier: Apache-2.0
"""Staged rollouts: the time that coordination adds, without a bake time, a check, a reload or a test.

Each observer is a real daemon with its own etcfs sync. The same change is timed with and without a plan, from the save
on the mount until the last machine has the file in its /etc.
"""

import contextlib
import statistics
import time

from figures import Table, short, wait_idle
from lib.harness import save, until
from lib.observers import ObservedCluster
from lib.synced import Machine

OBSERVERS, STAGES, SECONDS_MAX = 100, "1,10%,all", 120


def _change_seconds(cluster, machines, text):
    wait_idle([node.process.pid for node in cluster.observers] +
              [pid for machine in machines for pid in machine.workers()])
    began = time.monotonic()
    save(cluster[1] / "app/main", text)
    for machine in machines:
        while machine.text("app/main") != text:
            until(lambda: time.monotonic() < began + SECONDS_MAX, 0, "all machines have the change")
            time.sleep(0.005)
    seconds = time.monotonic() - began
    cluster[1].etcfs("rollout", "--wait", "/app")
    return seconds


def stages(options):
    with ObservedCluster(3) as cluster, contextlib.ExitStack() as stack:
        (cluster[1] / "app").mkdir()
        save(cluster[1] / "app/main", "first")
        cluster.add_profile("web", "/app")
        machines = [Machine(cluster.folder / f"m{number}", cluster.add_observer("web"), number)
                    for number in range(OBSERVERS // options.divisor)]
        for machine in machines:
            machine.sync("add --yes /etc/app")
            stack.callback(machine.serve().kill)
        cluster[1].etcfs("rollout", "--wait", "/app")
        plain = statistics.median(_change_seconds(cluster, machines, f"plain {n}") for n in range(options.rounds))
        cluster[1].etcfs("rollout", "plan", "/app", "--stages", STAGES, "--bake", "0")
        cluster.settle()
        staged = statistics.median(_change_seconds(cluster, machines, f"staged {n}") for n in range(options.rounds))
    Table("From a save to the last machine's /etc", "observers", "without a plan, ms", f"with the stages {STAGES}, ms",
          "added per stage, ms").row(len(machines), short(1000 * plain), short(1000 * staged),
                                     short(1000 * (staged - plain) / len(STAGES.split(","))))
