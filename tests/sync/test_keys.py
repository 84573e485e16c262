#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The node's side of etcfs sync: users cannot interfere, removals are recorded, and reports become findings."""

import contextlib
import shlex
import shutil
import socket
import struct
import sys

from lib.faults import findings, wait_ended, wait_finding
from lib.harness import DROP_MOUNTS, expect, scaled, sh, until
from lib.metrics import Metrics
from lib.observers import ObservedCluster, revision_of
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site

APP = "mkdir -p app/sub; echo 1 | tee app/main >app/sub/other"


class ObservedSite(ObservedCluster, Site):
    def __enter__(self):
        super().__enter__()
        self.folder.chmod(0o755)
        self.add_profile("web", "/app")
        self.add_observer("web")
        return self


def _as_user(site, script, status=0, gid=60):
    return sh(f"setpriv --reuid 5 --regid {gid} --clear-groups sh -ec {shlex.quote(script)}", status=status,
              cwd=site[1].mount, env={"ETCDCTL_ENDPOINTS": site[2].client_url})


def _take_names(site, script):
    """Leaves top-level names that belong to the user, like those from before the cluster had a mount."""
    site[1].mount.chmod(0o1777)
    _as_user(site, script)
    site[1].mount.chmod(0o755)


def _message(fields):
    """Encodes numbers, strings and dictionaries as protobuf, by field number."""
    def varint(number):
        return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)

    def field(number, value):
        if isinstance(value, int):
            return varint(number << 3) + varint(value)
        data = _message(value) if isinstance(value, dict) else value.encode()
        return varint(number << 3 | 2) + varint(len(data)) + data
    return b"".join(field(*item) for item in fields.items())


@contextlib.contextmanager
def _calling(node, method, request):
    """Yields the first answer, and keeps the connection open."""
    call = _message({1: method, 3: request})
    with socket.socket(socket.AF_UNIX) as control, control.makefile("rb") as answers:
        control.settimeout(scaled(ARRIVAL_SECONDS))
        control.connect(str(node.data / "control.sock"))
        control.sendall(struct.pack("<I", len(call)) + call)
        yield answers.read(*struct.unpack("<I", answers.read(4)))


def _call(node, method, request):
    with _calling(node, method, request) as answer:
        return answer.lower()


def a_users_key_with_the_name_of_a_directory_is_ignored(site):
    with site.machines(2) as (a, b):
        _take_names(site, "etcdctl put /app x; etcdctl put /role x; etcdctl put /motd/x x")
        a.sh(f"{APP}; chmod 777 app; cp -a app web; echo 1 >motd")
        for machine in (a, b):
            machine.sync("add --yes /etc/app /etc/motd")
            machine.sync("add --yes /etc/web --as /role/web")
            machine.serve()
        _as_user(site, "etcdctl put /app/sub x; etcdctl put /app y")
        a.sh("echo 2 | tee app/sub/other web/main >motd")
        for name in ("app/sub/other", "web/main", "motd"):
            b.wait_for(name, "2\n")
        b.wait_same()
        expect(site[1].etcfs("get", "/app").strip() == "y", "the user's key is left alone")


def push_and_import_take_a_key_away_from_a_users_lease(site):
    with site.machines(1) as (a,):
        lease = _as_user(site, "etcdctl lease grant 600").split()[1]
        _take_names(site, f"for key in /app/ /app/main /motd /b/main; do etcdctl put --lease {lease} $key x; done")
        a.sh(f"{APP}; echo 1 >motd")
        a.add_held("/etc/app /etc/motd")
        for path in ("/etc/app", "/etc/motd"):
            a.sync(f"push --yes {path}")
        a.sh("etcfs import /etc/app --to /b")
        revision = revision_of(site[1])
        _as_user(site, f"etcdctl lease revoke {lease}; ! etcdctl put /app/main again")
        expect(revision_of(site[1]) == revision, "nothing ends with the lease")
        a.wait_same()


def a_user_cannot_acquire_roots_file_by_renaming_it(site):
    with site.syncing(1, f"{APP}; chmod 777 app; chown redis app/main") as (a,):
        sh("umask 077; echo secret >app/key", cwd=site[1].mount)
        a.wait_for("app/key", "secret\n")
        _as_user(site, "mv -f app/key app/main")
        a.wait_for("app/main", "secret\n")
        expect((a / "app/main").stat().st_uid == 0, "it still belongs to root")


@contextlib.contextmanager
def _user_in_group_zero(site):
    """A daemon looks up the groups of its clients, so n2 gets a passwd file of its own."""
    node, prefix = site[2], site[2].prefix
    (node.folder / "passwd").write_text("root:x:0:0::/:/bin/sh\nuser:x:5:0::/:/bin/sh\n")
    node.stop()
    node.prefix = ["unshare", "--mount", "sh", "-c", f'{DROP_MOUNTS}\nmount --bind "$0" /etc/passwd && exec "$@"',
                   node.folder / "passwd", *prefix]
    try:
        node.start()
        until(lambda: node.etcfs("get", "/app/main", status=None) == "1\n", ARRIVAL_SECONDS, "n2 is back")
        yield
    finally:
        node.stop()
        node.prefix = prefix
        node.ensure_running()


def group_zero_does_not_stand_in_for_the_group_of_a_file(site):
    script = f"{APP}; echo 1 >app/roots; chmod 660 app/main app/roots; chmod 770 app/sub; chgrp redis app/main app/sub"
    with site.syncing(1, script) as (a,), _user_in_group_zero(site):
        for attempt in ("cat app/main", "cat app/sub/other", "touch app/sub/new", "etcdctl get /app/main",
                        "etcdctl put /app/main x", "etcdctl del /app/sub/other",
                        r"printf '\nput /mine x\nget /app/main\n\n\n' | etcdctl txn",
                        f"cat {site.observers[0] / 'app/main'}"):
            site.settle()
            expect("denied" in (said := _as_user(site, attempt, None, gid=0)), f"{attempt}: {said}")
        _as_user(site, "cat app/roots; etcdctl put /app/roots 2", gid=0)
        sh("sed -i s/1/2/ app/main", cwd=site[1].mount)
        a.wait_for("app/main", "2\n")
        expect(a.sh("stat -c '%a %G' app/main").strip() == "660 redis", "a save on the mount keeps mode and group")


def only_a_pushed_removal_of_all_files_reaches_machines_that_were_off(site):
    for removed in ("app/*", "app"):
        with site.machines(3) as (a, *receivers):
            receivers[1].node = site.observers[0]
            a.sh(APP)
            for machine in (a, *receivers):
                site.settle()
                machine.sync("add --yes /etc/app")
            site.observers[0].stop()
            a.sh(f"rm -r {removed}; etcfs sync push --yes /etc/app")
            site[1].etcfs("put", "/unrelated", "1")
            site[1].etcfs("compact", "--yes", revision_of(site[1]))
            site.observers[0].ensure_running()
            for machine in receivers:
                machine.serve().wait_for("app/main", None)
                machine.wait_same()

            sh(APP, cwd=site[1].mount)
            for machine in receivers:
                machine.wait_for("app/sub/other", "1\n")
                machine.wait_for("app/main", "1\n")
                machine.wait_same()
                machine.kill()
            sh(f"rm -r {removed}", cwd=site[1].mount)
            site.settle()
            for machine in receivers:
                for _ in range(2):  # the second round finds the files already missing in the cluster
                    machine.sync("add /etc/app", status=None)
                machine.wait_held("/etc/app/main", "in the cluster")
                expect(machine.text("app/main") == "1\n", "an accident on the mount removes nothing")


def a_guarded_change_fails_after_any_other_change_of_its_path(site):
    def send(name, watched):
        return _call(site[1], "sync_send", {1: "/guarded", 2: {1: name, 2: 0o100644}, 4: base, 5: watched})

    (site[1] / "guarded").mkdir()
    base = revision_of(site[1])
    expect(b"conflict" not in send("first", base), "the first machine wins")
    own = revision_of(site[1])
    expect(b"conflict" in send("loser", base), "another one loses, although its names differ")
    _take_names(site, "etcdctl put /guarded x")
    expect(b"conflict" not in send("second", own), "the winner sends its next part")
    own = revision_of(site[1])
    (site[1] / "guarded/first").unlink()
    expect(b"conflict" in send("third", own), "a removal counts, too")
    expect(b"conflict" not in send("third", 0) and b"conflict" in send("second", 0), "unguarded, only its names do")
    shutil.rmtree(site[1] / "guarded")


def reads_are_tied_to_the_id_of_the_cluster(site):
    site[1].etcfs("put", "/app/main", "1")
    site.settle()
    for node in (site[1], *site.observers):
        for method in ("sync_list", "get"):
            expect(b"/app/main" in _call(node, method, {1: "/app/main", 4: site[1].status()["cluster_id"]}), "its own")
            expect(b"stale_session" in _call(node, method, {1: "/app/main", 4: "1234"}), "not another one")


def the_search_for_a_past_owner_stops_at_a_version_that_is_known_to_be_roots(site):
    """The history is longer than a search may read, so the search finds an owner only if it stops early."""
    (site[1] / "edited").mkdir()
    for number in range(300):
        known = revision_of(site[1])
        (site[1] / "edited/main").write_text(f"{number}\n")
    request = {1: "/edited/main", 9: 1}
    expect(b"root:root" not in _call(site[1], "sync_list", request), "the whole history is too long")
    expect(b"root:root" in _call(site[1], "sync_list", {**request, 10: known}), "the known version is near")


def the_last_change_of_a_path_is_found_without_reading_later_ones(site):
    for words in ("put /quiet/a 1", "put /quiet/b 1", "del --recursive /quiet", "put /busy 1", "put /quiet/b 2"):
        site[1].etcfs(*words.split())
    request = {1: "/quiet", 2: revision_of(site[1]), 4: "/quiet/a"}  # with `after`, log reads only one change
    expect(b"/quiet/b" not in _call(site[1], "log", request), "that is the change of another key")
    expect(b"/quiet/b" in _call(site[1], "log", {**request, 6: 1}), "seeking finds the deletion")


def reports_become_findings_and_metrics(site):
    def follower(behind_ms=0, paused=0, kept=0, interval_ms=0):
        return {1: "sync", 2: {2: "/etc/app", 3: "/app", 6: 1, 17: behind_ms, 19: paused, 20: kept}, 4: interval_ms}

    for node, name in ((site[2], "n2"), (site.observers[0], "web@")):
        with _calling(node, "watch", {1: "/app", 4: follower(behind_ms=30000)}):
            expect(Metrics(node).value("etcfs_sync_behind_seconds") == 30, "the metric shows any delay")
            expect(not findings(node, "sync_behind"), "but that is not late yet")
            written = (node.data / "followers").stat().st_mtime_ns
            _call(node, "sync_report", {2: follower(behind_ms=30001, paused=1, kept=2)})
            for finding in ("sync_behind", "sync_paused", "sync_kept"):
                wait_finding(site[1], finding, name)
            metrics = Metrics(node)
            expect((metrics.value("etcfs_sync_paused_paths"), metrics.value("etcfs_sync_kept_files")) == (1, 2), "both")
            _call(node, "sync_report", {2: follower()})
            for finding in ("sync_behind", "sync_paused", "sync_kept"):
                wait_ended(site[1], finding)
            _call(node, "sync_report", {2: follower(interval_ms=50)})
            until(lambda node=node: findings(node, "sync_behind"), ARRIVAL_SECONDS, "a silent service is behind")
            expect((node.data / "followers").stat().st_mtime_ns == written, "reports cause no writes")
        _call(node, "sync_report", {2: {1: "sync"}})


if __name__ == "__main__":
    run(ObservedSite(3), *cases_in(sys.modules[__name__]), needs=["etcdctl"])
