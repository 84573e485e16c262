# SPDX-License-Identifier: Apache-2.0
"""Stops and reloads members and observers at random moments, while every kind of request is in flight. A mistake in the
order of a shutdown shows only now and then, and mostly only with sanitizers. TEST_SEED repeats the choices, but not
their timing."""

import contextlib
import os
import random
import re
import signal
import time

from lib.cluster import STOP_SECONDS, is_mounted
from lib.harness import BUILDDIR, expect, load, save, scaled, spawn, until
from lib.observers import ObservedCluster
from lib.restarts import serves, wait_served
from lib.synced import ARRIVAL_SECONDS, Machine

NEEDS = "curl", "etcdctl", "flock", "inotifywait"
GAP_SECONDS_MAX = 0.2  # between two signals
# A load works in $MOUNT/app only while that is on the mount, so it never writes to the directory below.
LOOP = """e() { "$ETCFS" --data-dir "$DATA" "$@"; }
m() { cd "$MOUNT/app" && [ -e ../.etcfs/health ]; }
while :; do if (eval "$2") >/dev/null 2>&1; then echo >>"$1"; fi; sleep "$3"; done
"""
# Commands, and the pause after each in seconds.
ON_ALL = {
    "names": ("m && for _ in {1..30}; do stat -t names/* names/d/*; cat conf/main; done", 0.2),
    "inotify": ("m && inotifywait -r -t 5 -e create,delete,close_write .", 0.2),
    "watch": ("e watch /app | head -n 20 | grep -q app", 0.2),
    "status": ("m && cat ../.etcfs/{status,metrics} && e status && curl -sf $URL/metrics $URL/health $PAGE", 0.5),
}
ON_MEMBERS = {
    "rollout": ("e rollout --timeout 100ms /app | grep -q sync", 0.1),
    "saves": ("m && mkdir -p names/d && for n in {1..5}; do echo $RANDOM >names/$n && echo >>names/d/$n; done && "
              "mv names/1 names/6 && rm -r names/d", 0.1),
    "locks": ("m && flock -w 5 lock sleep 0.1", 0.1),
    "etcd": ("etcdctl --endpoints $URL lock /held -- etcdctl --endpoints $URL get --prefix /app", 0.5),
    "stream": ("""curl -sN -m 3 $URL/v3/watch -d '{"create_request": {"key": "Lw==", "range_end": "MA=="}}' |
               grep -c events""", 0.1),
    "backup": ('e backup --history "$DATA.$BASHPID" && rm "$DATA.$BASHPID" && e log /app', 1),
    "change": ("m && echo $RANDOM >conf/main && echo $RANDOM >tested/main", 1.5),
}


class Busy(ObservedCluster):
    """Three members, a relay and an observer behind it. Two members and the observer sync a staged path and a tested
    one; a test makes the members connect to each other."""

    def __init__(self):
        super().__init__(3, starts=False, election_timeout="1s")
        self.loads, self.machines = {}, []

    def _equip(self, node):
        node.options.update(listen_metrics_urls=f"http://127.0.0.1:{self.more_ports.take()}",
                            audit_log=node.folder / "audit", copy_to=node.folder / "copy",
                            takeover_timeout=f"{scaled(30):.0f}s")
        return node

    def _start_nodes(self):
        for node in self:
            self._equip(node).options.update(backup_dir=node.folder / "backups", backup_every="2s", backup_keep=1)
        self.start()
        for folder in ("conf", "tested", "names"):
            (self[1] / "app" / folder).mkdir(parents=True)
            save(self[1] / "app" / folder / "main", "0")
        save(self[1] / "app/kept", "kept")
        self.add_profile("web", "/app")
        relay = self._equip(self.add_relay("web", starts=False)).ensure_running()
        self._equip(self.add_observer("web", upstreams=[relay], starts=False)).ensure_running()

    def _start_sync(self):
        for number, node in enumerate((self[1], self[2], self.observers[1]), 1):
            self.machines.append(machine := Machine(self.folder / f"m{number}", node, number))
            machine.sh("mkdir app")
            machine.sync("add --yes /etc/app/conf --staged")
            machine.sync("add --yes /etc/app/tested --test true")
            machine.serve()
        plan = "rollout plan /app/conf --stages 1,all --bake 1s".split()
        until(lambda: "\n3 machine" in self[1].etcfs(*plan), ARRIVAL_SECONDS, "all machines have opted in")

    def _start_load(self, node, name, command, pause):
        done = node.folder / f"{name}.done"
        variables = {"ETCFS": BUILDDIR / "etcfs", "DATA": node.data, "MOUNT": node.mount, "URL": node.client_url,
                     "PAGE": node.options["listen_metrics_urls"], "ETCDCTL_API": 3, "PATH": os.environ["PATH"]}
        with open(self.folder / "loads.log", "a", encoding="utf-8") as log:
            self.loads[done] = spawn(["bash", "-c", LOOP, "load", done, command, pause], log, start_new_session=True,
                                     env={name: str(value) for name, value in variables.items()})

    @contextlib.contextmanager
    def loaded(self):
        try:
            self._start_nodes()
            self._start_sync()
            for node in [*self.nodes, *self.observers]:
                for name, (command, pause) in {**ON_ALL, **(ON_MEMBERS if node in self.nodes else {})}.items():
                    self._start_load(node, name, command, pause)
            self.wait_loads()
            yield
            self.wait_loads()
        finally:
            for process in self.loads.values():
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
            for machine in self.machines:
                machine.kill()

    def wait_loads(self):
        """Waits until every load has succeeded once more."""
        for done in self.loads:
            done.unlink(missing_ok=True)
        for done in self.loads:
            until(done.exists, STOP_SECONDS, f"the load {done.stem} succeeds on {done.parent.name}")


def _finish_reload(node, served, kept):
    wait_served(node, served)
    expect(os.pread(kept, 4, 0) == b"kept", f"{node.name} has kept its mount")


def _finish_stop(node):
    status = node.process.wait(scaled(STOP_SECONDS))
    expect(status == 0 and not is_mounted(node.mount), f"{node.name} stopped with status {status}, and must unmount")
    node.start()


def _round(nodes, chance):
    """Disturbs all these nodes at about the same time. Returns the signals."""
    with contextlib.ExitStack() as stack:
        files = {node: stack.enter_context(open(node / "app/kept", "rb")).fileno() for node in nodes}
        served = {node: serves(node) for node in nodes}
        signals = {node: chance.choice((signal.SIGTERM, signal.SIGUSR2)) for node in nodes}
        for node, number in signals.items():
            time.sleep(chance.uniform(0, GAP_SECONDS_MAX))
            node.signal(number)
        for node, number in signals.items():
            if number == signal.SIGTERM:
                _finish_stop(node)
                wait_served(node, served[node])
            else:
                _finish_reload(node, served[node], files[node])
    for node in nodes:
        node.wait_ready()
    return list(signals.values())


def stop_and_reload(cluster, count):
    seed = int(os.environ.get("TEST_SEED") or random.randrange(1 << 32))
    chance, signals = random.Random(seed), []
    print(f"     TEST_SEED={seed}")
    with cluster.loaded():
        while len(signals) < count:
            signals += _round(chance.sample([chance.choice(cluster.nodes), *cluster.observers], 3), chance)
    for node in [*cluster.observers, *cluster.nodes]:  # a helper process can fail without ending its daemon
        report = re.search(r"(Sanitizer|runtime error:|check_failed file=).*", load(node.log), re.S)
        expect(not report, f"{node.name}: {report and report[0][:4000]}")
    print(f"     {signals.count(signal.SIGTERM)} stops and {signals.count(signal.SIGUSR2)} reloads")
