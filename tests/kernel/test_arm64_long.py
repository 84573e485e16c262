#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""An arm64 node, emulated by qemu, joins two nodes of this build. All three use TLS.

Emulation does not reorder memory accesses as a real arm64 processor does, so this cannot find a missing barrier."""

import contextlib
import fcntl
import json
import os
import random
import sys

import arm64_machine
from arm64_machine import ADDRESS, HOST_ADDRESS
from lib.cluster import LISTING, Cluster, expect_same_text
from lib.harness import BUILDDIR, enter_namespace, errno_of, expect, fetch, load, save, sh, until
from lib.recorder import Recorder
from lib.runner import after, cases_in, run

ELECTION_TIMEOUT = "10s"  # the emulated node can pause for seconds on a busy host
SECONDS = 120
# Names and contents with bytes above 127 matter, because `char` is unsigned on arm64 and signed on amd64.
MAKE_FILES = r"""
mkdir -p deep/er "$(printf 'caf\303\251')"
printf '\377\200text\n' >"$(printf 'deep/\377name')"
cp ../random deep/er/large
chown 1234:4000000000 deep/er/large
chmod 4750 deep/er/large
touch -d @-1234567890.123456789 old
ln -s deep/er/large symlink
ln old hardlink
setfattr -n user.note -v 0xff0080 old
"""
DESCRIBE = (f"{LISTING}; find . -type f -exec sha256sum {{}} + | LC_ALL=C sort; "
            "getfattr -R -h -e hex -n user.note . 2>/dev/null | grep = || :")


class _Site(contextlib.ExitStack):
    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self.arm = stack.enter_context(arm64_machine.Machine())
            self.cluster = stack.enter_context(Cluster(2, starts=False, election_timeout=ELECTION_TIMEOUT))
            self._start_amd64_nodes()
            self.push(stack.pop_all())
        return self

    def _start_amd64_nodes(self):
        first, second = self.cluster
        sh(f"{BUILDDIR}/etcfs cert init", cwd=self.arm.share)
        for name, address in ("n1", HOST_ADDRESS), ("n2", HOST_ADDRESS), ("arm", ADDRESS):
            sh(f"{BUILDDIR}/etcfs cert node {name} {address}", cwd=self.arm.share)
        for node in self.cluster:
            node.host, node.scheme = HOST_ADDRESS, "https"
            node.options.update(certificates=self.arm.share / "certificates" / node.name)
        first.options.update(initial_cluster=first.peer)
        second.options.update(initial_cluster=None, join=first.peer_url, listen_peer_urls=second.peer_url)
        self.cluster.start()

    def kill_all(self):
        self.arm.kill_all()
        self.cluster.kill_all()


def _describe_on_arm(site, folder):
    return site.arm.sh(f"cd {folder}; ({DESCRIBE}) | cat -v")


def _describe(folder):
    return sh(f"({DESCRIBE}) | cat -v", cwd=folder)


def _expect_same_files(site, name):
    described = _describe(site.cluster[2] / name)
    expect("M-^?name" in described and "user.note=0xff0080" in described, f"the files are described:\n{described}")
    expect_same_text(described, _describe_on_arm(site, f"/etc.d/{name}"), f"the files of {name} on amd64 and on arm64")


def the_arm64_node_joins_and_gets_the_files(site):
    system = site.arm.sh("uname -m -r")
    expect(system.startswith("6.1.") and system.endswith(" aarch64\n"), f"the machine runs {system}")
    first = site.cluster[1]
    (first / "random").write_bytes(random.Random(1).randbytes(900_000))
    sh(f"set -e; mkdir from-amd64; cd from-amd64; {MAKE_FILES}", cwd=first.mount)
    options = {"name": "arm", "mount": "/etc.d", "data-dir": "/var/lib/etcfs", "join": first.peer_url,
               "certificates": "/etc/etcfs-certificates", "listen-peer-urls": f"https://{ADDRESS}:2380",
               "election-timeout": ELECTION_TIMEOUT}
    save(site.arm.share / "etcfsd.conf", "".join(f"{name} = {value}\n" for name, value in options.items()))
    site.arm.sh("mkdir /etc.d; cp /mnt/etcfsd.conf /etc; cp -r /mnt/certificates/arm /etc/etcfs-certificates\n"
                "etcfsd --config-file /etc/etcfsd.conf >/tmp/etcfsd.log 2>&1 &")
    site.arm.wait("test -e /etc.d/random")
    until(lambda: first.voters() == {"n1", "n2", "arm"}, SECONDS, "all three nodes vote")
    _expect_same_files(site, "from-amd64")


@after(the_arm64_node_joins_and_gets_the_files)
def files_that_are_saved_on_arm64_reach_amd64(site):
    site.arm.sh(f"cd /etc.d; mkdir from-arm64; cd from-arm64; {MAKE_FILES}")
    _expect_same_files(site, "from-arm64")


@after(the_arm64_node_joins_and_gets_the_files)
def inotify_events_arrive_in_both_directions(site):
    there = site.cluster[1]
    sh("mkdir events marks", cwd=there.mount)
    change = "echo 1 >events/{0}; mv events/{0} events/{0}.new; rm events/{0}.new".format
    expected = "CREATE {0}\nMOVED_FROM {0}\nMOVED_TO {0}.new\nDELETE {0}.new\n".format
    site.arm.sh("inotifywait --monitor -e create,move,delete --format '%e %f' /etc.d/events >/tmp/events.log "
                "2>/tmp/watcher.log &")
    site.arm.wait("grep established /tmp/watcher.log")
    sh(change("amd64"), cwd=there.mount)
    site.arm.wait("grep DELETE /tmp/events.log")
    expect((seen := site.arm.sh("cat /tmp/events.log")) == expected("amd64"), f"the watcher on arm64 saw:\n{seen}")
    recorder = Recorder({"events": there / "events"}, there / "marks", "CREATE|DELETE|MOVED_FROM|MOVED_TO")
    site.arm.sh(f"cd /etc.d; {change('arm64')}")
    lines = recorder.end(site.cluster[2] / "marks")
    expect("".join(" ".join(line.split()[1:3]) + "\n" for line in lines) == expected("arm64"), lines)


@after(the_arm64_node_joins_and_gets_the_files)
def a_lock_on_amd64_excludes_arm64(site):
    attempt = "flock --nonblock --conflict-exit-code 9 /etc.d/lock true"
    with open(site.cluster[2] / "lock", "w", encoding="ascii") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        site.arm.sh(attempt, 9)
    site.arm.wait(attempt)


@after(the_arm64_node_joins_and_gets_the_files)
def sync_publishes_checks_and_applies_changes(site):
    shared = site.cluster[1] / "app/conf"
    site.arm.sh("mkdir /etc/app; echo 'good 1' >/etc/app/conf; etcfs sync serve >/tmp/sync.log 2>&1 &\n"
                "etcfs sync add --yes /etc/app --check 'grep good /etc/app/conf'")
    until(lambda: not errno_of(os.stat, shared) and load(shared) == "good 1\n", SECONDS, "the file is published")
    site.arm.sh("echo 'good 2' >/etc/app/conf")
    until(lambda: load(shared) == "good 2\n", SECONDS, "the edit is published")
    save(shared, "bad\n")
    site.arm.wait("! etcfs sync >/tmp/status.log && grep check /tmp/status.log")
    expect(site.arm.sh("cat /etc/app/conf") == "good 2\n", "a change that fails the check is not applied")
    save(shared, "good 3\n")
    site.arm.wait("grep 'good 3' /etc/app/conf && etcfs sync")


@after(the_arm64_node_joins_and_gets_the_files)
def a_reload_keeps_an_open_file(site):
    site.arm.sh("exec 3>/etc.d/open; echo before >&3; etcfsd --config-file /etc/etcfsd.conf --reload 3>&-\n"
                "echo after >&3")
    expect(load(site.cluster[2] / "open") == "before\nafter\n", "both writes are saved")


@after(the_arm64_node_joins_and_gets_the_files)
def the_arm64_node_leads_while_an_amd64_node_is_down(site):
    first, second = site.cluster
    first.etcfs("leader", "move", "arm")
    second.stop()
    save(first / "led", "by arm64\n")
    expect(site.arm.sh("etcfs leader; cat /etc.d/led") == "arm\nby arm64\n", "the arm64 node has committed the save")
    expect(load(second.ensure_running() / "led") == "by arm64\n", "the other node has caught up")


@after(files_that_are_saved_on_arm64_reach_amd64)
def all_stores_have_the_same_hash(site):
    path, request = "/v3/maintenance/hashkv", json.dumps({"revision": site.cluster[1].status()["revision"]})
    site.arm.sh("etcfs ls /")  # a linearizable read, so that the node has applied that revision
    site.cluster.wait_applied()
    answers = [fetch(node.client_url + path, request.encode()) for node in site.cluster]
    answers.append(site.arm.sh(f"busybox wget -q -O - --post-data '{request}' http://127.0.0.1:2379{path}"))
    hashes = [json.loads(answer)["hash"] for answer in answers]
    expect(len(set(hashes)) == 1, f"the hashes differ: {hashes}")


@after(files_that_are_saved_on_arm64_reach_amd64)
def a_backup_from_arm64_is_restored_on_amd64(site):
    site.arm.sh("echo secret >/mnt/passphrase; chmod 600 /mnt/passphrase\n"
                "etcfs backup --history --passphrase-file /mnt/passphrase /mnt/arm64.backup")
    with Cluster(1, restore=site.arm.share / "arm64.backup",
                 restore_passphrase_file=site.arm.share / "passphrase") as restored:
        expect_same_text(_describe(site.cluster[1].mount), _describe(restored[1].mount), "the cluster and its backup")


@after(files_that_are_saved_on_arm64_reach_amd64)
def a_backup_from_amd64_is_restored_on_arm64(site):
    site.cluster[1].etcfs("backup", "--history", site.arm.share / "amd64.backup")
    site.arm.sh("mkdir /restored; etcfsd --mount /restored --data-dir /var/lib/restored --restore /mnt/amd64.backup "
                "--initial-cluster default=tcp://127.0.0.1:3380 --listen-client-urls http://127.0.0.1:3379 "
                ">/tmp/restored.log 2>&1 &")
    site.arm.wait("test -e /restored/random")
    expect_same_text(_describe(site.cluster[1].mount), _describe_on_arm(site, "/restored"),
                     "the cluster and its backup")


def _prepare():
    arm64_machine.build()
    enter_namespace("--net")
    sh("ip link set lo up")


if __name__ == "__main__":
    run(_Site(), *cases_in(sys.modules[__name__]), prepare=_prepare, seconds=900,
        needs=["qemu-system-aarch64", "mmdebstrap", "busybox", "mke2fs", "ip", "unshare"])
