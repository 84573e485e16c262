#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Observers that are lost, sign off, are cloned, outlive a rollback, sit behind a balancer, or have a full disk."""

import contextlib
import itertools
import json
import os
import select
import shlex
import shutil
import socket
import socketserver
import struct
import sys
import threading
import uuid

from lib import former
from lib.counted import WAIT, rollout
from lib.faults import FINDING_SECONDS, findings, wait_ended, wait_finding
from lib.harness import DROP_MOUNTS, expect, load, save, sh, until
from lib.metrics import Metrics
from lib.observers import ObservedCluster
from lib.runner import cases_in, run

TWO_HOURS_MS = 2 * 3600 * 1000


@contextlib.contextmanager
def _site(count=1, **options):
    with ObservedCluster(count, starts=False, **options) as site:
        site.start()
        (site[1] / "app").mkdir()
        save(site[1] / "app/main", "1")
        site.add_profile("web", "/app")
        yield site


def _make_old(node):
    node.program = former.programs() / "etcfsd"
    return node


def _listed(member):
    said = member.etcfs("status", "--observers", "--json", status=None)
    return json.JSONDecoder().raw_decode(said)[0]["observers"]


def _wait_listed(member, *expected):
    """Each is a name, followed by the observer's problems."""
    until(lambda: [" ".join([one["name"], *one["troubles"]]) for one in _listed(member)] == list(expected),
          FINDING_SECONDS, f"{member.name} lists {expected}")


def _age_census(member):
    with open(member.data / "census", "r+b") as census:
        saved_ms, = struct.unpack("<Q", census.read(8))
        census.seek(0)
        census.write(struct.pack("<Q", saved_ms - TWO_HOURS_MS))


def _restart_two_hours_later(member):
    member.stop()
    _age_census(member)
    member.ensure_running()


def _join(site, member, **options):
    name = f"n{len(site.nodes) + 1}"
    site.cert("node", name)
    return site.join(member, "https", certificates=site.certificates / name, **options).wait_ready()


def _clone(site, original, upstream, **options):
    clone = site.add_observer("web", [upstream], starts=False, name=original.options["name"], **options)
    shutil.copytree(original.data, clone.data, ignore=shutil.ignore_patterns("*.sock"))
    return clone


def permanent_observers_stay_missing_across_restarts_and_new_voters(_):
    with _site() as site:
        site.add_profile("db", "/db")
        site.add_observer("db")
        for node in [site.add_observer("db"), site.add_observer("web"), site.add_observer("web"),
                     site.add_observer("web", ephemeral=True)]:
            node.stop()
        _restart_two_hours_later(site[1])
        _wait_listed(site[1], "o1", "o2 gone", "o3 gone", "o4 gone")
        successor = _join(site, site[1], replace="n1")
        site[1].wait_removed()
        until(lambda: findings(successor, "observers_gone").get("web@"), FINDING_SECONDS, "the new voter knows them")
        rollout(successor, "--timeout 500ms /app", 1)
        rollout(successor, "--forget web/o[3]")
        successor.stop()
        successor.options["observer_ttl"] = "1h"
        successor.ensure_running()
        rollout(successor, f"{WAIT} /app")


def a_lost_observer_fails_rollouts_under_every_leader_until_it_is_retired(_):
    with _site(3) as site:
        members, lost = site.nodes[:3], [site.add_observer("web") for _ in range(3)][0]
        lost.stop()
        for member in members:
            _wait_listed(member, "o1 gone", "o2", "o3")
        for member in members:
            member.stop()
            _age_census(member)
        site.start()
        site.add_observer("web")
        for member in members:
            member.etcfs("leader", "move", member.name)
            _wait_listed(member, "o1 gone", "o2", "o3", "o4")
            expect("--forget web/o1" in rollout(member, "--timeout 500ms /app", 1), "the rollout names the remedy")
        wait_finding(site[1], "observers_gone", "web@")
        rollout(site[1], "--forget web/o1")
        for member in members:
            _wait_listed(member, "o2", "o3", "o4")
            rollout(member, f"{WAIT} /app")


def only_a_sign_off_ends_the_wait_for_an_ephemeral_observer(_):
    with _site() as site:
        relay = site.add_relay("web")
        permanent, temporary = site.add_observer("web"), site.add_observer("web", [relay], ephemeral=True)
        _wait_listed(site[1], "o2", "o3", "r1")
        expect("sign_off_skipped" in site.sign_off(permanent), "a permanent observer does not sign off")
        temporary.stop()
        _wait_listed(site[1], "o2 gone", "o3 gone", "r1")
        expect("no observer has run" in sh(shlex.join(temporary.command(sign_off=True, data_dir=site.folder / "other")),
                                           status=3), "it does not sign off with a new id")
        temporary.options["name"] = "renamed"
        expect("signed_off" in site.sign_off(temporary), "it signs off under the name that the daemon had")
        temporary.options["name"] = "o3"
        _wait_listed(site[1], "o2 gone", "r1")
        expect("matches no observer" in rollout(site[1], "--forget web/*@10.*", 3), "another address")
        rollout(site[1], "--forget */*@127.*")
        save(site[1] / "app/main", "2")
        expect("web - 1 1 0 0 0" in rollout(site[1], f"{WAIT} /app"), "only the running relay counts")
        temporary.ensure_running()
        _wait_listed(site[1], "o3", "r1")
        expect("all 2 observers" in rollout(site[1], "--forget web/*", 1), "running observers are not forgotten")
        relay.stop()
        expect("sign_off_failed" in site.sign_off(temporary, 1), "without an upstream, it fails")


def clones_are_counted_separately_and_a_restart_is_no_clone(_):
    with _site(voters=1) as site:
        port = site.more_ports.take()
        learner = _join(site, site[1], listen_observer_urls=f"https://127.0.0.1:{port}")
        relay = site.add_relay("web", [f"https://127.0.0.1:{port}"])
        original = site.add_observer("web", [relay])
        original.kill()
        clones = [_clone(site, original, upstream) for upstream in (site[1], site[1], relay)]
        original.ensure_running().stop()
        original.options["observe"] = site[1].observer_url
        original.ensure_running().kill()
        original.options["observe"] = relay.observer_url
        original.ensure_running()
        _wait_listed(learner, "o2", "r1")
        expect(not original.logged("observer_cloned"), "it has kept its id")
        clones[0].ensure_running()
        original.wait_logged("observer_cloned")
        for clone in clones[1:]:
            clone.start()
        _wait_listed(site[1], *["o2"] * 4, "r1")
        original.stop()
        original.ensure_running()
        expect(len({load(node.data / "observer") for node in (original, *clones)}) == 4, "each has saved its own id")
        clones[0].kill()
        until(lambda: any(one.get("gone") for one in _listed(site[1])), FINDING_SECONDS, "the dead clone is gone")
        said = rollout(site[1], "--timeout 1s /app", 1)
        expect("etcfs: web/o2@127.0.0.1: " in said, "the dead clone is missed")
        expect("--forget web/o2@127.0.0.1" in said, "the remedy does not forget its namesakes")


def _start_on(node, system, hardware):
    """Starts the observer with this machine ID and hardware UUID, in its own mount namespace."""
    (node.folder / "class/dmi/id").mkdir(parents=True, exist_ok=True)
    (node.folder / "class/dmi/id/product_uuid").write_text(f"{uuid.UUID(int=hardware)}\n")
    (node.folder / "etc").mkdir(exist_ok=True)
    (node.folder / "etc/machine-id").write_text(f"{system:032x}\n" if system else "uninitialized\n")
    enter = f'{DROP_MOUNTS}\nmount --bind "$0/class" /sys/class && mount --bind "$0/etc" /etc && exec "$@"'
    if "unshare" not in node.prefix:
        node.prefix += ["unshare", "--mount", "sh", "-c", enter, str(node.folder)]
    node.start()
    until(lambda: node.is_running and "follows n1" in node.etcfs("health", status=None), FINDING_SECONDS, "it runs")
    return load(node.data / "observer")


def a_clone_on_another_machine_gets_its_own_id_while_the_original_is_offline(_):
    with _site() as site:
        original = site.add_observer("web", starts=False, mount=None)
        ids = set()
        for system, hardware in (1, 1), (1, 2), (2, 2), (None, 3), (2, 2):
            original.ensure_stopped()
            ids.add(_start_on(original, system, hardware))
        expect(len(ids) == 1, "new hardware or a new system alone is no clone")
        _wait_listed(site[1], "o1")
        original.stop()
        clone = _clone(site, original, site[1], mount=None)
        own = _start_on(clone, 3, 3)
        expect(own not in ids and clone.logged("observer_cloned"), "the clone has a new id")
        clone.stop()
        expect(_start_on(clone, 3, 3) == own, "it keeps that id")


def observers_of_the_previous_release_work_alongside(_):
    with _site(3) as site:
        old_relay = _make_old(site.add_relay("web", [site[2]], starts=False)).ensure_running()
        temporary = [site.add_observer("web", [upstream], ephemeral=True) for upstream in (old_relay, site[1])]
        _make_old(site.add_observer("web", [site[3]], starts=False)).ensure_running()
        _wait_listed(site[1], "o2", "o3", "o4", "r1")
        for node in temporary:
            site.sign_off(node)
        for member in site:
            _wait_listed(member, "o4", "r1")
            rollout(member, f"{WAIT} /app")


def observers_do_not_skip_the_changes_of_a_cluster_that_was_rolled_back(_):
    with _site() as site:
        member, relay, snapshot = site[1], site.add_relay("web"), site.folder / "snapshot"
        observers = [site.add_observer("web"), site.add_observer("web", [relay])]
        member.stop()
        shutil.copytree(member.data, snapshot, ignore=shutil.ignore_patterns("*.sock"))
        member.ensure_running()
        for _ in range(3):
            member.etcfs("put", "/outside", "lost")
        site.settle()
        for node in (*observers, relay, member):
            node.stop()
        shutil.rmtree(member.data)
        snapshot.rename(member.data)
        member.ensure_running()
        for text in "234":
            member.etcfs("put", "/app/main", text)
        relay.forget()
        for node in (relay, *observers):
            node.ensure_running()
        _wait_listed(member, "o2 ahead", "o3 ahead", "r1")
        rollout(member, "--timeout 500ms /app", 1)


@contextlib.contextmanager
def _balancer(port, upstreams):
    """Passes each new connection to the next upstream."""
    turns = itertools.cycle(upstreams)

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            upstream = next(turns)
            with contextlib.suppress(OSError), socket.create_connection((upstream.host, upstream.observer_port)) as far:
                while data := (source := select.select([self.request, far], [], [])[0][0]).recv(1 << 16):
                    (self.request if source is far else far).sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", port), Handler) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"https://127.0.0.1:{port}"
        finally:
            server.shutdown()


def behind_a_load_balancer_an_observer_leaves_a_disconnected_relay(_):
    with _site() as site:
        uplinks = [site.add_relay("web"), site.add_relay("web")]
        relays = [site.add_relay("web", [uplink]) for uplink in uplinks]
        with _balancer(site.more_ports.take(), relays) as url:
            observer = site.add_observer("web", [url])
            for text, (lost, other) in ("2", uplinks), ("3", uplinks[::-1]):
                other.ensure_running()
                lost.stop()
                save(site[1] / "app/main", text)
                until(lambda text=text: load(observer / "app/main") == text, 40, "it has moved to the other relay")


def an_observer_with_a_full_disk_reports_and_does_not_refetch(_):
    with _site() as site:
        for number in range(40):
            (site[1] / f"app/large{number}").write_bytes(os.urandom(1 << 19))
        observer = site.add_observer("web", starts=False)
        observer.data.mkdir()
        sh(f"mount -t tmpfs -o size=32m etcfs-test '{observer.data}'")
        try:
            observer.start()
            wait_finding(site[1], "observers_unhealthy", "web@")
            _wait_listed(site[1], "o1 behind unhealthy")
            sent = Metrics(site[1]).value("etcfs_feed_sent_bytes_total")
            expect(observer.logged("upstream_followed") == 1 and sent < 30 << 20, f"it has fetched once: {sent} bytes")
            rollout(site[1], "--timeout 500ms /app", 1)
            sh(f"mount -o remount,size=128m '{observer.data}'")
            expect(load(observer.wait_ready() / "app/main") == "1", "it fetches again when there is space")
            wait_ended(site[1], "observers_unhealthy")
        finally:
            sh(f"umount -l '{observer.data}'")


if __name__ == "__main__":
    run(contextlib.nullcontext(), *cases_in(sys.modules[__name__]), prepare=former.programs)
