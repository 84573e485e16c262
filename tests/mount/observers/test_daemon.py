#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The daemon of an observer: its options, its mount, its starts, the local copy and the audit log."""

import errno
import fcntl
import json
import os
import shlex
import signal
import socket
import sys
import time
from pathlib import Path

from lib import etcdctl
from lib.harness import errno_of, expect, load, need, save, scaled, sh, until
from lib.observers import ObservedCluster
from lib.recorder import Recorder
from lib.runner import run

SANDBOX = Path(__file__).resolve().parents[1] / "commands/sandbox.py"


def _daemon(node, status=0, **changes):
    return sh(shlex.join(node.command(**changes)), status=status)


def _says(said, *words):
    expect(all(word in said for word in words), f"it says {words}:\n{said}")


def _wait_for(path, text):
    until(lambda: os.path.exists(path) and load(path) == text, 20, f"{path} has {text!r}")


def wrong_options_are_refused_with_their_remedy(cluster):
    n1 = cluster[1]
    with cluster.observing("options", starts=False) as observer:
        relay = cluster.add_relay("options", starts=False)
        _daemon(observer, check=True)
        _daemon(relay, check=True)
        for node, changes, words in (
                (observer, {"join": n1.peer_url}, "use --join only on members"),
                (observer, {"backup_dir": cluster.folder}, "use --backup-dir only on members"),
                (observer, {"reads": "linearizable"}, "not support linearizable reads"),
                (observer, {"observe": n1.observer_url.replace("https", "http")}, f"use {n1.observer_url}"),
                (observer, {"observe": "https://127.0.0.1"}, "use https://HOST:2382"),
                (relay, {"listen_observer_urls": "127.0.0.1"}, "use https://HOST:2382"),
                (observer, {"observe": ""}, "--observe must not be empty"),
                (observer, {"observe": f"{n1.observer_url},{n1.observer_url}"}, "twice"),
                (observer, {"zone": "rack 1"}, "not a valid zone"),
                (observer, {"certificates": None}, "etcfs cert observer"),
                (observer, {"certificates": n1.certificates}, "is not for an observer"),
                (observer, {"observe": None}, "add --observe"),
                (observer, {"listen_observer_urls": relay.observer_url}, "cannot serve other observers"),
                (observer, {"listen_client_urls": relay.observer_url}, "cannot be used to serve clients"),
                (observer, {"data_dir": n1.data}, "data_directory_of_member"),
                (relay, {"listen_observer_urls": None}, "add --listen-observer-urls"),
                (relay, {"listen_observer_urls": n1.observer_url}, "in use by another program"),
                (relay, {"observer_ttl": "5ms"}, "at least one second")):
            _says(_daemon(node, status=2, check=True, **changes), words)


def the_mount_only_reads_and_the_kernel_caches_it(cluster):
    with cluster.observing("mount", root_key="/mount", name=None, zone="west") as observer:
        file, old = observer / "a/file", cluster[1].status()["revision"]
        expect(sorted(os.listdir(observer.mount)) == ["a", "b"], "it has the paths of its profile")
        for change in ((save, file, "2"), (save, observer / "a/new", "2"), (os.unlink, file), (os.chmod, file, 0),
                       (os.mkdir, observer / "new"), (os.rename, file, observer / "b/new"), (os.truncate, file, 0),
                       (os.link, file, observer / "a/link"), (os.setxattr, file, "user.a", b"")):
            expect(errno_of(*change) == errno.EROFS, f"{change} fails with EROFS")
        with open(file, encoding="ascii") as opened:
            for lock in (fcntl.flock, fcntl.lockf):
                expect(errno_of(lock, opened, fcntl.LOCK_SH) == errno.ENOLCK, "there are no locks")
        expect(observer.requests_for(os.stat, file, times=1000) < 0.1, "the kernel answers stat")
        save(cluster[1] / "mount/other/file", "2")
        gap = cluster[1].status()["revision"]
        save(cluster[1] / "mount/a/file", "22")
        _wait_for(file, "22")
        for revision in (old, gap):
            expect(load(observer / f".etcfs/at/{revision}/a/file") == "1", f"it shows revision {revision}")
        _says(load(observer / ".etcfs/status"), f"name       {socket.gethostname()}\n", "profile    mount\n",
              "zone       west\n", "upstream   n1\n", "health     healthy\n")
        _says(load(observer / ".etcfs/log"), "/a/file")
        os.setxattr(cluster[1] / "mount/a/file", "user.etcfs.ttl", b"1h")
        cluster.settle(observer)
        expect(errno_of(os.getxattr, file, "user.etcfs.ttl") == errno.ENODATA, "it knows no leases")
        expect("root_key_outside_profile" not in load(observer.log), "the root may be above the paths")


def the_permissions_of_the_root_follow(cluster):
    """The root of the mount is above the paths of the profile."""
    with cluster.observing("closed", root_key="/closed") as observer:
        for mode in (0o700, 0o751):
            os.stat(observer.mount)  # the kernel caches the old mode
            os.chmod(cluster[1] / "closed", mode)
            until(lambda mode=mode: os.stat(observer.mount).st_mode & 0o777 == mode, 20, f"the root has mode {mode:o}")


def the_log_names_a_root_key_outside_the_profile(cluster):
    with cluster.observing("root", root_key="/root/other") as observer:
        until(lambda: "etcfs profile add root /root/other/" in load(observer.log), 20, "the log has the remedy")
        expect("root_key_unprotected" not in load(observer.log), "there is nothing to protect")
        cluster.add_profile("root", "/root/other/")
        _wait_for(observer / "file", "1")


def a_first_start_shows_nothing_until_an_upstream_answers(cluster):
    need("systemd-analyze", "etcdctl")
    with cluster.observing("first", starts=False, read_timeout="200ms") as observer, \
            socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(str(observer.folder / "notify"))
        manager.settimeout(scaled(30))
        observer.prefix += ["env", f"NOTIFY_SOCKET={observer.folder}/notify",
                            "ASAN_OPTIONS=detect_leaks=0", sys.executable, SANDBOX]  # the sandbox refuses ptrace(2)
        cluster[1].stop()
        observer.start()
        while "has not received its files" not in (told := manager.recv(4096).decode()):
            expect("READY" not in told, "it is not ready")
        expect(errno_of(os.listdir, observer.mount) == errno.EIO, "the root is not empty")
        expect(errno_of(os.stat, observer / "first") == errno.EIO, "no file is missing")
        _says(observer.etcfs("ls", "--local", "/", status=1), "has not received its files")
        etcdctl.run(observer, "get", "--consistency=s", "--command-timeout=300ms", "/first/a/file", status=1)
        _says(observer.etcfs("health", status=2), "observer_trouble")
        cluster.start()
        while "READY=1" not in manager.recv(4096).decode():
            pass
        expect(load(observer / "first/a/file") == "1", "ready means that it has its files")


def a_killed_observer_starts_from_its_disk(cluster):
    with cluster.observing("killed") as observer:
        save(cluster[1] / "killed/a/file", "2")
        _wait_for(observer / "killed/a/file", "2")
        observer.kill()
        save(cluster[1] / "killed/a/file", "3")
        cluster[1].stop()
        observer.ensure_running()
        expect(load(observer / "killed/a/file") == "2", "it has what it has shown")
        cluster.start()
        _wait_for(observer / "killed/a/file", "3")


def an_observer_is_never_younger_than_its_relay(cluster):
    cluster.add_profile("aged", "/aged")
    relay, began = cluster.add_relay("aged"), time.time()
    cluster[1].stop()
    for noted, age in (began - 7200, 7200), (0, 0):  # with 0, the relay has never known its age
        relay.stop()
        os.utime(relay.data / "observer", (noted, noted))
        observer = cluster.add_observer("aged", upstreams=[relay.ensure_running()])
        until(lambda: time.time() - began + age <= int(observer.status()["observing"]["age_ms"]) / 1000, 5,
              f"its files are {age} s older than the stop of the member")
        observer.stop()
    relay.stop()
    cluster.start()


def a_reload_keeps_open_files_and_watches(cluster):
    with cluster.observing("reload") as observer, open(observer / "reload/b/file", encoding="ascii") as opened:
        there = cluster[1] / "reload"
        recorder = Recorder({"D": observer / "reload/a"}, observer / "reload/b", "CLOSE_WRITE")
        recorder.begin(there / "b")
        for number in range(3):
            save(there / f"a/{number}", "1")
            save(there / "other/file", "1")
            _daemon(observer, reload=True)
        expect(recorder.end(there / "b") == [f"D CLOSE_WRITE {number}" for number in range(3)], f"{recorder.lines}")
        expect(opened.read() == "1", "the file is still open")


def a_full_disk_only_delays_changes(cluster):
    with cluster.observing("full", starts=False) as observer:
        observer.data.mkdir()
        sh(f"mount -t tmpfs -o size=64m etcfs-test '{observer.data}'")
        try:
            observer.ensure_running()
            sh("cat /dev/zero >ballast", cwd=observer.data, status=1)
            save(cluster[1] / "full/a/file", "2")
            until(lambda: "disk" in load(observer / ".etcfs/health"), 20, "it names the disk")
            observer.wait_logged("until this disk has at least")
            expect(load(observer / "full/a/file") == "1", "it shows its files")
            observer.stop()
            # The restart frees the store's reserve, and the change would fit into that space.
            cluster[1].signal(signal.SIGSTOP)
            try:
                expect(load(observer.ensure_running() / "full/a/file") == "1", "it starts on the full disk")
                sh("cat /dev/zero >>ballast", cwd=observer.data, status=1)
                refusals = observer.logged("until this disk has at least")
            finally:
                cluster[1].signal(signal.SIGCONT)
            observer.wait_logged("until this disk has at least", refusals)
            os.unlink(observer.data / "ballast")
            _wait_for(observer / "full/a/file", "2")
        finally:
            sh(f"umount -l '{observer.data}'")


def the_copy_loses_what_leaves_the_profile(cluster):
    copy = cluster.folder / "copy"

    def wait_for_files(count):
        until(lambda: sh("find . -name file 2>/dev/null", cwd=copy, status=None).count("\n") == 2 * count, 20,
              f"both trees have {count} files")
    copy.mkdir(mode=0o700)
    with cluster.observing("copy", copy_to=copy) as observer:
        wait_for_files(2)
        cluster[1].etcfs("profile", "remove", "copy", "/copy/b")
        wait_for_files(1)
        observer.stop()
        cluster[1].etcfs("profile", "remove", "copy", "/copy/a")
        for directory in (None, copy):  # as if it had crashed before the copy followed
            observer.ensure_stopped()
            observer.options["copy_to"] = directory
            cluster.settle(observer.ensure_running())
        wait_for_files(0)


def the_audit_log_has_each_change_once(cluster):
    n1, log = cluster[1], cluster.folder / "audit"
    with cluster.observing("audit", audit_log=log) as observer:
        for name in ("first", "second"):
            save(n1 / "audit/a" / name, "1")
            until(lambda name=name: log.exists() and name in load(log), 20, f"the log has {name}")
            observer.stop()
            observer.ensure_running()
        lines = [json.loads(line) for line in load(log).splitlines()]
        revisions = [line["revision"] for line in lines]
        expect(revisions == sorted(set(revisions)), f"no line is repeated: {lines}")
        cluster_id = n1.status()["cluster_id"].zfill(16)  # as the audit log writes it
        expect({line["cluster"] for line in lines} == {cluster_id}, f"they name the cluster: {lines}")


def a_member_that_serves_observers_can_have_every_other_part_too(cluster):
    """Each part takes a place in fixed tables, such as that of the store's subscribers."""
    n1 = cluster[1]
    usual = dict(n1.options)
    n1.ensure_stopped()
    n1.options.update(copy_to=n1.folder / "copy", audit_log=n1.folder / "audit", backup_dir=n1.folder / "backups",
                      listen_metrics_urls=f"http://127.0.0.1:{cluster.more_ports.take()}")
    save(n1.start().wait_ready() / "everything", "1")
    _wait_for(n1.folder / "copy/files/everything", "1")
    n1.stop()
    n1.options = usual
    n1.start().wait_ready()


run(ObservedCluster(1), wrong_options_are_refused_with_their_remedy, the_mount_only_reads_and_the_kernel_caches_it,
    a_first_start_shows_nothing_until_an_upstream_answers, a_killed_observer_starts_from_its_disk,
    a_reload_keeps_open_files_and_watches, a_full_disk_only_delays_changes, the_copy_loses_what_leaves_the_profile,
    the_audit_log_has_each_change_once, an_observer_is_never_younger_than_its_relay,
    the_permissions_of_the_root_follow, the_log_names_a_root_key_outside_the_profile,
    a_member_that_serves_observers_can_have_every_other_part_too,
    essential=[the_mount_only_reads_and_the_kernel_caches_it, a_killed_observer_starts_from_its_disk])
