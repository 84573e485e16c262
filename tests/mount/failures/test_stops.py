#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Requests that arrive at the worst moment of a shutdown. stops.py searches for more such moments."""

import contextlib
import errno
import os
import re
import signal
import socket
import subprocess
import time
from pathlib import Path

from lib import crashes
from lib.cluster import STOP_SECONDS
from lib.harness import Failure, errno_of, expect, load, save, scaled, spawn, until
from lib.metrics import Metrics
from lib.observers import ObservedCluster
from lib.restarts import serves, wait_served
from lib.runner import run
from lib.synced import Machine

POISON = ["env", "GLIBC_TUNABLES=glibc.malloc.perturb=165:glibc.malloc.tcache_count=0"]  # freed memory is overwritten
PATIENT = {"write_timeout": f"{scaled(20):.0f}s", "takeover_timeout": f"{scaled(40):.0f}s"}


class Poisoned(ObservedCluster):
    def start(self):
        for node in self.nodes:
            if not node.process:
                node.prefix = [*POISON, *node.prefix]
        super().start()


@contextlib.contextmanager
def _syncing(cluster, node, name, options=""):
    machine = Machine(cluster.folder / name, node, 1)
    machine.sh(f"mkdir {name}")
    machine.sync(f"add --yes /etc/{name}/a {options}")
    try:
        machine.serve()
        until(lambda: "sync_serves" in load(machine.log), STOP_SECONDS, "the service runs")
        cluster[1].etcfs("rollout", "--wait", f"/{name}/a")
        yield machine
    finally:
        machine.kill()


def _refuses_clients(node):
    with socket.socket(socket.AF_UNIX) as probe:
        return errno_of(probe.connect, str(node.data / "control.sock")) == errno.ECONNREFUSED


@contextlib.contextmanager
def _in_the_middle_of_a_reload(cluster, node, name):
    """The API has stopped, but the replica still runs: the daemon waits for its helper to raise an event."""
    def has_waiting_event():
        save(cluster[1] / name / f"b/{time.monotonic_ns()}", "")
        return Metrics(node).value("etcfs_replay_queue") > 0

    served, starts = serves(node), node.logged(" starting ")
    with open(node / name / "b/file", encoding="ascii") as kept, open(node.folder / "events", "w+b") as log:
        watcher = spawn(["inotifywait", "--monitor", node / name / "b"], log)
        until(lambda: "established" in load(log.name), STOP_SECONDS, "the directory is watched")
        with node.without_replay():
            until(has_waiting_event, STOP_SECONDS, "an event waits for the helper")
            node.signal(signal.SIGUSR2)
            until(lambda: _refuses_clients(node), STOP_SECONDS, "the API has stopped")
            yield
            expect(node.logged(" starting ") == starts, "the old daemon is still there")
        wait_served(node, served)
        expect(kept.read() == "1", "the reload has kept the mount")
        watcher.kill()
        watcher.wait()


def an_observer_is_asked_about_a_rollout_while_it_reloads(cluster):
    with cluster.observing("asked", starts=False, **PATIENT) as observer:
        observer.prefix = [*POISON, *observer.prefix]
        with _syncing(cluster, observer.ensure_running(), "asked"):
            with _in_the_middle_of_a_reload(cluster, observer, "asked"):
                said = cluster[1].etcfs("rollout", "--timeout", "1s", "/asked/a", status=1)
                expect(observer.name in said, f"the observer was asked, and has not answered: {said}")


def a_member_is_asked_to_connect_back_while_it_reloads(cluster):
    with cluster.observing("tested", starts=False), _syncing(cluster, cluster[1], "tested", "--test true") as machine:
        with _in_the_middle_of_a_reload(cluster, cluster[2], "tested"):
            save(cluster[1] / "tested/a/file", "2")
            machine.wait_for("tested/a/file", "2")


def a_name_is_looked_up_after_its_expiry_was_abandoned(cluster):
    """strace delays the signal with which the daemon ends the helper."""
    n1, node = cluster[1], cluster[3]
    (n1 / "names").mkdir()
    save(n1 / "names/file", "")
    until(lambda: node.requests_for(os.stat, node / "names/file") < 0.5, STOP_SECONDS, "the kernel caches the name")
    (helper,) = node.helpers("etcfs-names")
    trace = node.folder / "trace"
    with open(trace, "w", encoding="ascii") as log:
        tracer = spawn(["strace", "-f", "-p", node.process.pid, "-e", "trace=kill,sendto", "-e", "signal=none", "-e",
                        f"inject=kill:delay_enter={scaled(2):.0f}s:when=1"], log)
    until(lambda: "attached" in load(trace), STOP_SECONDS, "strace has attached")
    os.kill(helper, signal.SIGSTOP)
    with subprocess.Popen(["rm", n1 / "names/file"]):
        until(lambda: re.search(r"sendto\(.*file", load(trace)), STOP_SECONDS, "the helper is asked")
        node.signal(signal.SIGTERM)
        until(lambda: f"kill({helper}, SIGKILL" in load(trace), STOP_SECONDS, "the daemon has abandoned the call")
        os.kill(helper, signal.SIGCONT)
        until(lambda: not Path(f"/proc/{helper}/exe").exists(), STOP_SECONDS, "the helper has ended")
    tracer.terminate()
    tracer.wait(scaled(STOP_SECONDS))
    expect(node.process.wait(scaled(STOP_SECONDS)) == 0, f"the daemon stopped with status {node.process.returncode}")
    node.ensure_running()


def a_crash_fails_the_test_even_after_a_restart(cluster):
    node = cluster[3].ensure_running()
    os.kill(node.process.pid, signal.SIGABRT)
    node.process.wait(scaled(STOP_SECONDS))
    node.ensure_running()
    try:
        crashes.expect_none()
    except Failure as failure:
        kept = Path(re.fullmatch(r"n3 died of SIGABRT; its log is in (.*)", str(failure))[1])
        expect(" serving " in load(kept), "the log is kept")
        kept.unlink()
        return
    raise Failure("the crash was not noticed")


if __name__ == "__main__":
    run(Poisoned(3, **PATIENT), an_observer_is_asked_about_a_rollout_while_it_reloads,
        a_member_is_asked_to_connect_back_while_it_reloads, a_name_is_looked_up_after_its_expiry_was_abandoned,
        a_crash_fails_the_test_even_after_a_restart, needs=["inotifywait", "strace"])
