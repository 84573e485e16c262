# SPDX-License-Identifier: Apache-2.0
"""Observers: their cost for the leader, for a relay and for their own machine, and the time until they have a save.

Two clusters of three voters take turns. In one, two relays follow the leader, which is its worst case, and real
observers follow the relays. Each observer has an inotify watch. All share this machine's processors and clock.
"""

import contextlib
import os
import statistics
import time

from events import Watcher, clock
from figures import Table, by_turns, median, resident_mib, short
from lib.crowd import costs, private_kib, running_seconds
from lib.harness import children, save
from lib.observers import ObservedCluster

OBSERVERS, FILES, THIN = 100, 100, (250, 500, 1000)
SINGLE_SAVES, BURST_SAVES, PAUSE_SECONDS, IDLE_SECONDS = 50, 500, 0.1, 100
LAST_ROUND_SECONDS = 0.25
MORE_TURNS = 3  # times as many as in other parts: the leader's time varies much beside so many processes


def _fill(cluster):
    cluster.add_profile("web", "/web")
    (cluster[1] / "web").mkdir()
    for number in range(FILES):
        save(cluster[1] / f"web/f{number}", f"{number:1024}")


def _last_event_ns(watchers, name):
    return max((next(ns for ns, seen in iter(watcher.next, None) if seen == name) for watcher in watchers), default=0)


def _pin(pids, cores):
    for thread in (int(name) for pid in pids for name in os.listdir(f"/proc/{pid}/task")):
        with contextlib.suppress(ProcessLookupError):
            os.sched_setaffinity(thread, cores)


@contextlib.contextmanager
def _apart(cluster):
    """Voters and saves get half of the cores, and all other processes the rest, as if they had their own machines."""
    cores = sorted(os.sched_getaffinity(0))
    everybody = [pid for child in children(os.getpid()) for pid in (child, *children(child))]
    _pin(everybody, cores[len(cores) // 2:])
    _pin([os.getpid(), *(node.process.pid for node in cluster)], cores[:max(len(cores) // 2, 1)])
    yield
    _pin([os.getpid(), *everybody], cores)


def _burst(leaders, watchers, count):
    """Each leader's µs for a save."""
    before = [running_seconds(leader.process.pid) for leader in leaders]
    for number in range(1, count + 1):
        for leader in leaders:
            save(leader / ("web/f1" if number < count else "web/f2"), f"{clock():256}")
    time.sleep(LAST_ROUND_SECONDS)
    used = [running_seconds(leader.process.pid) - first for leader, first in zip(leaders, before)]
    _last_event_ns(watchers, "f2")
    return [1e6 * seconds / count for seconds in used]


def _turn(cluster, watchers, divisor):
    """Single saves keep the same pace on both sides, so the leader's idle work counts alike."""
    leader, singles, delays = cluster.leader(), SINGLE_SAVES // divisor, []
    before = running_seconds(leader.process.pid)
    for _ in range(singles):
        began = clock()
        save(leader / "web/f0", f"{began:256}")
        time.sleep(PAUSE_SECONDS)
        delays.append((_last_event_ns(watchers, "f0") - began) / 1e6)
    found = {"single": 1e6 * (running_seconds(leader.process.pid) - before) / singles, "delays": delays,
             "burst": _burst([leader], watchers, BURST_SAVES // divisor)[0]}
    with _apart(cluster):
        return {**found, "apart": _burst([leader], watchers, BURST_SAVES // divisor)[0]}


def _saves(options, plain, observed, nodes):
    with contextlib.ExitStack() as stack:
        watchers = [stack.enter_context(Watcher("CLOSE_WRITE", node / "web")) for node in nodes]
        none, many = by_turns(MORE_TURNS * options.rounds, lambda: _turn(plain, [], options.divisor),
                              lambda: _turn(observed, watchers, options.divisor))
        for base, ours in zip(none, many):
            base["both"], ours["both"] = _burst([plain.leader(), observed.leader()], watchers,
                                                BURST_SAVES // options.divisor)
    table = Table("Observers", "the leader's processor time for a save, µs", "no observers",
                  f"{len(nodes)} behind two relays", "ratio")
    for key, title in (("single", "ten saves in a second"), ("burst", "one save after another"),
                       ("both", "the same, in both clusters at once"),
                       ("apart", "the same, with the observers on other cores")):
        base, ours = (median(side, lambda one, key=key: one[key]) for side in (none, many))
        table.row(title, short(base), short(ours), f"{ours / base:.2f}")
    delays = sorted(delay for one in many for delay in one["delays"])
    Table("From a save to the event on the last observer", "observers", "median, ms", "99 %, ms").row(
        len(nodes), short(statistics.median(delays)), short(delays[len(delays) * 99 // 100]))


def _idle(options, nodes):
    pids, seconds = [[node.process.pid, *children(node.process.pid)] for node in nodes], IDLE_SECONDS / options.divisor
    before = [running_seconds(*own) for own in pids]
    time.sleep(seconds)
    used = statistics.mean(running_seconds(*own) - first for own, first in zip(pids, before))
    # The helpers map the same files as the daemon, so only their own pages count.
    memory = median(pids, lambda own: resident_mib(own[:1]) + sum(map(private_kib, own[1:])) / 1024)
    Table("An idle observer, with its helpers", "% of a core", "memory, MiB").row(
        f"{100 * used / seconds:.3f}", f"{memory:.1f}")


def _thin(options, cluster):
    counts = [count // options.divisor for count in THIN]
    table = Table("One relay with thin observers", "connections", "from a save to the last, ms",
                  "processor time for a save, ms", "more memory, MiB")
    found = costs(cluster, cluster.add_relay("web"), "web", cluster[1] / "web/f0", counts,
                  SINGLE_SAVES // options.divisor)
    for count, cost in zip(counts, found):
        table.row(f"{count:,}", short(cost.last_ms), short(cost.cpu_ms), short(cost.more_kib / 1024))


def observers(options):
    with ObservedCluster(3) as plain:
        _fill(plain)
        with ObservedCluster(3) as observed:
            _fill(observed)
            relays = [observed.add_relay("web", [observed.leader()]) for _ in range(2)]
            nodes = [observed.add_observer("web", relays) for _ in range(OBSERVERS // options.divisor)]
            _saves(options, plain, observed, nodes)
            _idle(options, nodes)
        _thin(options, plain)
