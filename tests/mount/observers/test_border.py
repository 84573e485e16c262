#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The border of a profile: nothing from outside is in any byte that an observer receives or stores, and the files
inside are right whatever crosses it."""

import contextlib
import ctypes
import os
import random
import secrets
import select
import shutil
import socket
import ssl
import stat
import threading

from lib.faults import wait_finding
from lib.harness import Worker, append, expect, load, save, scaled, sh, until
from lib.observers import ObservedCluster, revision_of
from lib.recorder import Recorder
from lib.runner import run

LIBC = ctypes.CDLL(None)
AT_FDCWD, RENAME_EXCHANGE = -100, 2
ROUNDS, STEPS = 40, 25


def mark():
    """Random, so that compression does not hide it."""
    return secrets.token_urlsafe(12).replace("-", "x")


class Tap:
    """Passes the connections of an observer on to an upstream, and keeps the clear text that comes back."""

    def __init__(self, cluster, upstream, profile):
        cluster.cert("observer", profile)
        self.front = self._context(ssl.PROTOCOL_TLS_SERVER, upstream.certificates)
        self.back = self._context(ssl.PROTOCOL_TLS_CLIENT, cluster.certificates / profile)
        self.listener, self.port, self.heard = socket.create_server(("127.0.0.1", 0)), upstream.observer_port, b""
        self.observer_url = f"https://127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self._serve, daemon=True).start()

    @staticmethod
    def _context(side, folder):
        context = ssl.SSLContext(side)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.maximum_version = ssl.TLSVersion.TLSv1_2  # it has no records without data after the handshake
        context.load_cert_chain(folder / "node.crt", folder / "node.key")
        return context

    def _serve(self):
        while True:
            with (contextlib.suppress(OSError), self.front.wrap_socket(self.listener.accept()[0], True) as below,
                  self.back.wrap_socket(socket.create_connection(("127.0.0.1", self.port))) as above):
                while data := (source := select.select([below, above], [], [])[0][0]).recv(1 << 16):
                    self.heard += data if source is above else b""
                    (below if source is above else above).sendall(data)


def walk(top):
    """The path and all below it. Unlike rglob(), it tolerates changes meanwhile."""
    return [top, *(top / folder / name for folder, folders, files in os.walk(top) for name in folders + files)]


def stored(node):
    """The names and bytes of all that a node has written: data directory, local copy and log. RocksDB moves bytes from
    one file to another, so a scan counts only if the files stay the same."""
    def paths():
        return {node.log, *walk(node.data), *walk(node.folder / "copy")}

    def scan():
        found, before = [], paths()
        for path in before:
            with contextlib.suppress(FileNotFoundError):
                found += bytes(path), path.read_bytes() if path.is_file() else b""
        return paths() == before and b"".join(found)
    return until(scan, 20, f"the files of {node.name} stay the same")


def tapped_observer(cluster, profile, upstream):
    tap = Tap(cluster, upstream, profile)
    node = cluster.add_observer(profile, upstreams=[tap], starts=False)
    node.options["copy_to"], node.tap = node.folder / "copy", tap
    return node.ensure_running()


def cross_the_border(member, secret, public):
    """Leaves `public` in three files of /site/web."""
    inside, outside = member / "site/web", member / f"site/web{secret}"
    os.makedirs(outside / "directory")
    os.setxattr(member / "site", f"user.{secret}", secret.encode())
    for name in "moved", "linked", "directory/file":
        save(outside / name, secret)
        save(outside / name, public)
    os.rename(outside / "moved", inside / f"{public}.moved")
    os.rename(outside / "directory", inside / public)
    os.link(outside / "linked", inside / f"{public}.linked")
    append(outside / "linked", "")
    save(inside / "leaves", "")
    os.link(inside / "leaves", outside / secret)
    os.rename(inside / "leaves", outside / "left")
    save(outside / "left", secret * 1000)
    sh(f"flock '{outside / secret}' true")
    member.etcfs("together", "-m", secret, member / "site", "sh", "-c",
                 f"echo {public} | tee {inside}/both > {outside}/both")
    member.etcfs("profile", "add", secret, f"/site/web{secret}")
    member.etcfs("rollout", f"/site/web{secret}", status=None)


def a_secret_is_in_no_byte_of_an_observer(cluster):
    member = cluster[1]
    os.makedirs(member / "site/web")
    cluster.add_profile("web", "/site/web")
    cluster.add_profile("all", "/")
    observers = [tapped_observer(cluster, "web", upstream) for upstream in (member, cluster.add_relay("all"))]
    for way in "live", "changes", "snapshot":
        secret, public = mark(), mark()
        for node in observers if way != "live" else ():
            node.stop()
        cross_the_border(member, secret, public)
        if way == "snapshot":
            member.etcfs("compact", "--yes", revision_of(member))
            cluster.settle()
        for node in observers:
            cluster.settle(node.ensure_running())
            for name in f"{public}.moved", f"{public}.linked", f"{public}/file":
                until(lambda: (node / "site/web" / name).exists(), 10, f"{way}: {name} is there")
                expect(load(node / "site/web" / name) == public, f"{way}: the content of {name}")
            for place, found in ("wire", node.tap.heard), ("disk", stored(node)):
                expect(public.encode() in found, f"{way}: the test can read the {place} of {node.name}")
                expect(secret.encode() not in found, f"{way}: the secret is on the {place} of {node.name}")


def a_path_that_leaves_the_profile_leaves_the_disk(cluster):
    member, old, present, name, newer = cluster[1], mark(), mark(), mark(), mark()
    sh("mkdir stays goes; echo kept > stays/file", cwd=member.mount)
    cluster.add_profile("shrinks", "/stays", "/goes")
    node = tapped_observer(cluster, "shrinks", member)
    for text in old, present:
        save(member / "goes" / name, text)
        until(lambda: text.encode() in stored(node), 10, "the file is on the disk")
    until(lambda: load(node / "goes" / name) == present, 10, "the kernel has the file")
    member.etcfs("profile", "remove", "shrinks", "/goes")
    save(member / "goes" / name, newer)
    until(lambda: not (node / "goes" / name).exists() and not (node / "goes").exists(), 5, "the mount has lost it")

    def is_erased():
        found = stored(node)
        return not any(text.encode() in found for text in (old, present, name))
    until(is_erased, 10, "the disk has lost it")
    cluster.settle(node)
    expect(newer.encode() not in node.tap.heard and load(node / "stays/file") == "kept\n", "only /stays arrives")


def an_erased_history_is_erased_behind_a_relay(cluster):
    member, leaked = cluster[1], mark()
    save(member / "motd", "")
    cluster.add_profile("motd", "/motd")
    node = cluster.add_observer("motd", upstreams=[cluster.add_relay("motd")])
    save(member / "motd", leaked)
    save(member / "motd", "harmless")
    cluster.settle(node)
    expect(leaked.encode() in stored(node), "the history is on the disk")
    member.etcfs("compact", "--yes", revision_of(member))
    until(lambda: leaked.encode() not in stored(node), 20, "the disk has lost it")


def the_directories_above_a_path_protect_it(cluster):
    member = cluster[1]
    sh("mkdir -p closed/open; echo text > closed/open/file; chmod 700 closed", cwd=member.mount)
    cluster.add_profile("closed", "/closed/open")
    node = cluster.add_observer("closed")
    attempt = "setpriv --reuid 4711 --regid 4711 --clear-groups cat closed/open/file; true"
    for change, said in ("true", "denied"), ("setfacl -m u:4711:x closed", "text"), ("setfacl -b closed", "denied"):
        sh(change, cwd=member.mount)
        until(lambda: said in sh(attempt, cwd=node.mount), 5, f"after {change}: {said}")


def a_file_that_is_replaced_from_outside_is_never_missing(cluster):
    member = cluster[1]
    save(member / "hosts", "0\n")
    os.mkdir(member / "hosts.marks")
    cluster.add_profile("hosts", "/hosts", "/hosts.marks")
    node = cluster.add_observer("hosts")
    recorder = Recorder({"root": node.mount}, node / "hosts.marks")
    arrived = {f"{number}\n": threading.Event() for number in range(100)}
    reader = Worker(lambda: arrived[load(node / "hosts")].set())
    try:
        for number in range(1, 100):
            sh(f"sed -i 1c{number} hosts", cwd=member.mount)
            expect(arrived[f"{number}\n"].wait(scaled(10)), f"save {number} has arrived")
    finally:
        reader.stop()
    expect("root CLOSE_WRITE hosts" in recorder.end(member / "hosts.marks"), "watchers are told")


def a_snapshot_raises_events_only_for_differences(cluster):
    member = cluster[1]
    sh("mkdir -p grows/marks grows/old grows/new; seq 9999 > grows/old/file; ln grows/old/file link", member.mount)
    member.etcfs("put", "/bare/old/file", "text")
    cluster.add_profile("grows", "/grows/marks", "/grows/old", "/bare/old")
    node = cluster.add_observer("grows")
    watched = ".", "grows", "grows/old", "grows/old/file", "bare", "bare/old", "bare/old/file"
    recorder = Recorder({name: node / name for name in watched}, node / "grows/marks")
    recorder.begin(member / "grows/marks")
    cluster.add_profile("grows", "/grows/new")
    cluster.settle(node)
    events = recorder.end(member / "grows/marks")
    expect(len(events) == 1 and events[0].startswith("grows CREATE"), events)


def tree(root, paths):
    """The mode of each object, and the inode number, time and content of each file."""
    found = {}
    for path in (below for top in paths for below in walk(root / top)):
        with contextlib.suppress(OSError):
            status = path.lstat()
            is_file = stat.S_ISREG(status.st_mode)
            found[str(path.relative_to(root))] = status.st_mode, is_file and (status.st_ino, status.st_mtime_ns,
                                                                              path.read_bytes())
    return found


def change_by_chance(root, chance):
    one, other = (root.joinpath(*chance.choices("abc", k=chance.randint(1, 3))) for _ in range(2))
    actions = (lambda: save(one, str(chance.random()) * chance.choice((1, 500))), lambda: os.makedirs(one),
               lambda: os.rename(one, other), lambda: os.link(one, other), lambda: os.unlink(one),
               lambda: LIBC.renameat2(AT_FDCWD, bytes(one), AT_FDCWD, bytes(other), RENAME_EXCHANGE),
               lambda: os.chmod(one, 0o700 | chance.randrange(0o100)), lambda: shutil.rmtree(one))
    with contextlib.suppress(OSError):
        chance.choices(actions, (6, 3, 8, 8, 2, 4, 1, 1))[0]()


def the_mount_is_right_whatever_crosses_the_border(cluster):
    seed, paths = random.randrange(1 << 32), ("chance/a", "chance/b/b", "chance/c/a/b")
    member, chance = cluster[1], random.Random(seed)
    os.mkdir(member / "chance")
    cluster.add_profile("chance", *(f"/{path}" for path in paths))
    node = cluster.add_observer("chance")
    for number in range(ROUNDS):
        for _ in range(STEPS):
            change_by_chance(member / "chance", chance)
        wanted = tree(member.mount, paths)
        with contextlib.suppress(AssertionError):
            until(lambda: tree(node.mount, paths) == wanted, 5, "both mounts are alike")
            continue
        differences = sorted(str(item)[:100] for item in tree(node.mount, paths).items() ^ wanted.items())
        expect(False, f"seed {seed}, round {number}: {differences}")


def an_observer_follows_a_restored_cluster_but_never_goes_back(_):
    with ObservedCluster(1) as cluster:
        member, backup = cluster[1], cluster.folder / "backup"
        save(member / "file", "in the backup")
        cluster.add_profile("web", "/file")
        member.etcfs("backup", backup)
        save(member / "file", "lost")
        node = cluster.add_observer("web")
        for keeps in True, None:
            member.stop()
            member.forget()
            member.options.update(initial_cluster=None, listen_peer_urls=member.peer_url, restore=backup,
                                  keep_revisions=keeps)
            member.ensure_running()
            if keeps:
                until(lambda: "data directory" in node.log_tail(), 20, "it says what helps")
                expect(load(node / "file") == "lost", "it keeps the newer revision")
        until(lambda: load(node / "file") == "in the backup", 20, "it has the files of the new cluster")


def observers_keep_their_files_if_the_cluster_starts_empty(_):
    def refused(node):
        until(lambda: "new cluster that started empty" in node.log_tail(), 20, f"{node.name} is refused")
        expect(load(node / "file") == "old", f"{node.name} keeps its file")

    with ObservedCluster(1) as cluster:
        member, backup = cluster[1], cluster.folder / "backup"
        save(member / "file", "old")
        cluster.add_profile("web", "/file")
        member.etcfs("backup", backup)
        relay = cluster.add_relay("web")
        direct, below = cluster.add_observer("web"), cluster.add_observer("web", [relay])
        member.stop()
        member.forget()
        member.ensure_running()
        while revision_of(member) <= revision_of(direct):
            member.etcfs("put", "/other", "new")
        cluster.add_profile("web", "/file")
        member.etcfs("compact", "--yes")
        refused(direct)
        refused(relay)
        relay.stop()
        relay.forget()
        relay.ensure_running()
        refused(below)
        expect("restore a backup" in wait_finding(member, "observers_ahead", "web@"), "the member's remedy")
        until(lambda: "restore it from a backup" in " ".join(direct.etcfs("health", status=None).split()), 20,
              "the observer's remedy")

        member.stop()
        member.forget()
        member.options.update(initial_cluster=None, listen_peer_urls=member.peer_url, restore=backup)
        member.ensure_running()
        save(member / "file", "restored")
        for node in cluster.observers:
            until(lambda node=node: (node / "file").exists() and load(node / "file") == "restored", 20,
                  f"{node.name} follows the restored cluster")


if __name__ == "__main__":
    run(ObservedCluster(1), a_secret_is_in_no_byte_of_an_observer, a_path_that_leaves_the_profile_leaves_the_disk,
        an_erased_history_is_erased_behind_a_relay, the_directories_above_a_path_protect_it,
        a_file_that_is_replaced_from_outside_is_never_missing, a_snapshot_raises_events_only_for_differences,
        the_mount_is_right_whatever_crosses_the_border, an_observer_follows_a_restored_cluster_but_never_goes_back,
        observers_keep_their_files_if_the_cluster_starts_empty,
        needs=["setfacl"], essential=[a_secret_is_in_no_byte_of_an_observer])
