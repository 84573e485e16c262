# SPDX-License-Identifier: Apache-2.0
"""Stops and reloads members and observers at random moments, while every kind of request is in flight. A mistake in the
order of a shutdown shows only now and then, and mostly only with sanitizers. TEST_SEED repeats the choices, but not
their timing."""

import contextlib
import os
import random
import re
import signal
import subprocess
import time

from lib.cluster import STOP_SECONDS, is_mounted
from lib.harness import BUILDDIR, expect, load, save, scaled, spawn, until
from lib.observers import ObservedCluster
from lib.restarts import serves, wait_served
from lib.synced import ARRIVAL_SECONDS, Machine

NEEDS = "curl", "etcdctl", "flock", "inotifywait"
GAP_SECONDS_MAX = 0.2  # before each signal
# A load works in $MOUNT/app only while that is on the mount, so it never writes to the directory below.
LOOP = """e() { "$ETCFS" --data-dir "$DATA" "$@"; }
m() { cd "$MOUNT/app" && [ -e ../.etcfs/health ]; }
while :; do if eval "$2" >/dev/null 2>&1; then echo >>"$1"; fi; cd /; sleep "$3"; done
"""
# Commands, and the pause after each in seconds.
LOADS = {
    "names": ("m && for _ in {1..5}; do for n in names/*/{,d/}*; do [ -s $n ]; done; read -r <conf/main; done", 0.1),
    "inotify": ("m && inotifywait -r -e create,delete,close_write .", 0.1),
    "watch": ("e watch /app | head -n 5 | grep app", 0.1),
    "status": ("m && read -r <../.etcfs/metrics && e health --json | grep verdict && curl -sf $URL/health $PAGE", 0.5),
    "saves": ("m && mkdir -p names/$NAME/d && cd names/$NAME && echo $RANDOM >new && echo >>d/log && "
              "mv new file && rm -r d", 0.2),
    "locks": ("m && flock lock sleep 0.1", 0.3),
    "etcd": ("etcdctl --endpoints $URL lease grant 60 && etcdctl --endpoints $URL get --prefix /app", 1),
    "stream": ("""curl -sN $URL/v3/watch -d '{"create_request": {"key": "Lw==", "range_end": "MA=="}}' |
               grep -m 1 events""", 0.1),
    "backup": ('rm -f "$DATA.backup"* && e backup --history "$DATA.backup" && e log /app', 0.3),
    "rollout": ("e rollout --timeout 300ms /app | grep sync", 0.05),
    "change": ("m && echo $RANDOM >conf/main && echo $RANDOM >tested/main", 5),
}
ON_OBSERVERS = "names", "inotify", "watch", "status"
ON_BYSTANDER = "saves", "locks", "rollout", "change"  # a member that keeps running


class Busy(ObservedCluster):
    """Three members, a relay and an observer behind it. Two members and the observer sync a staged path and a tested
    one; a test makes the members connect to each other."""

    def __init__(self):
        super().__init__(3, starts=False, election_timeout="1s")
        self.machines = []

    def _equip(self, node):
        node.options.update(listen_metrics_urls=f"http://127.0.0.1:{self.more_ports.take()}",
                            audit_log=node.folder / "audit", copy_to=node.folder / "copy",
                            takeover_timeout=f"{scaled(30):.0f}s")
        return node

    def _start_nodes(self):
        for node in self:
            self._equip(node).options.update(backup_dir=node.folder / "backups", backup_every="5s", backup_keep=1)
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
            machine.sync("add --yes /etc/app/conf")
            machine.sync("add --yes /etc/app/tested --test true")
            machine.serve()
        plan = "rollout plan /app/conf --stages 1,all --bake 1s".split()
        until(lambda: "\n3 machine" in self[1].etcfs(*plan), ARRIVAL_SECONDS, "all machines have reported")

    @contextlib.contextmanager
    def syncing(self):
        try:
            self._start_nodes()
            self._start_sync()
            yield
        finally:
            for machine in self.machines:
                machine.kill()

    @contextlib.contextmanager
    def loading(self, member):
        """Loads this member and the observers. Yields a file for each load, which grows with every success."""
        bystander = next(node for node in self if node is not member)
        places = {member: LOADS, bystander: ON_BYSTANDER, **dict.fromkeys(self.observers, ON_OBSERVERS)}
        loads = dict(_start_load(node, name) for node, names in places.items() for name in names)
        try:
            yield list(loads)
        finally:
            for process in loads.values():
                os.killpg(process.pid, signal.SIGKILL)
            for process in loads.values():
                process.wait(scaled(STOP_SECONDS))

    def expect_loads_work(self):
        with self.loading(self[1]) as files:
            for done in files:
                until(done.exists, STOP_SECONDS, f"the load {done.stem} succeeds on {done.parent.name}")


def _start_load(node, name):
    done = node.folder / f"{name}.done"
    done.unlink(missing_ok=True)
    variables = {"ETCFS": BUILDDIR / "etcfs", "DATA": node.data, "MOUNT": node.mount, "URL": node.client_url,
                 "PAGE": node.options["listen_metrics_urls"], "NAME": node.name, "ETCDCTL_API": 3,
                 "PATH": os.environ["PATH"]}
    return done, spawn(["bash", "-c", LOOP, "load", done, *LOADS[name]], subprocess.DEVNULL, start_new_session=True,
                       env={name: str(value) for name, value in variables.items()})


def _disturb(cluster, member, signals, chance):
    """Sends the signals once the loads are under way, and keeps those running until the old daemons have gone."""
    starts = {node: node.logged(" starting ") for node in signals}
    with cluster.loading(member) as files:
        until(lambda: 4 * sum(done.exists() for done in files) >= len(files), STOP_SECONDS, "the loads are under way")
        for node, number in signals.items():
            time.sleep(chance.uniform(0, GAP_SECONDS_MAX))
            node.signal(number)
        for node in signals:
            until(lambda node=node: not node.is_running or node.logged(" starting ") > starts[node], STOP_SECONDS,
                  f"the old daemon of {node.name} has gone")


def _round(cluster, chance):
    """Stops or reloads a member and all observers at about the same time. Returns the signals."""
    member = chance.choice(cluster.nodes)
    nodes = chance.sample([member, *cluster.observers], len(cluster.observers) + 1)
    signals = {node: chance.choice((signal.SIGTERM, signal.SIGUSR2)) for node in nodes}
    served = {node: serves(node) for node in nodes}
    with contextlib.ExitStack() as stack:
        kept = {node: stack.enter_context(open(node / "app/kept", "rb")) for node in nodes}
        _disturb(cluster, member, signals, chance)
        for node in nodes:
            if signals[node] == signal.SIGTERM:
                expect(node.process.returncode == 0, f"{node.name} stopped with status {node.process.returncode}")
                expect(not is_mounted(node.mount), f"{node.name} left its mount behind")
                node.start()
        for node in nodes:
            wait_served(node, served[node])
            node.wait_ready()
            expect(signals[node] == signal.SIGTERM or kept[node].read() == b"kept", f"{node.name} has kept its mount")
    return list(signals.values())


def stop_and_reload(cluster, count):
    seed = int(os.environ.get("TEST_SEED") or random.randrange(1 << 32))
    chance, signals = random.Random(seed), []
    print(f"     TEST_SEED={seed}")
    with cluster.syncing():
        cluster.expect_loads_work()
        while len(signals) < count:
            signals += _round(cluster, chance)
        cluster.expect_loads_work()
    for node in [*cluster.observers, *cluster.nodes]:  # a helper process can fail without ending its daemon
        report = re.search(r"(Sanitizer|runtime error:|check_failed file=).*", load(node.log), re.S)
        expect(not report, f"{node.name}: {report and report[0][:4000]}")
    print(f"     {signals.count(signal.SIGTERM)} stops and {signals.count(signal.SIGUSR2)} reloads")
