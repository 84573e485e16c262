#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Health names the programs that have kept a dead mount or a writable local copy, and no others."""

import contextlib
import os
import re
import subprocess

from lib.cluster import Cluster
from lib.faults import wait_ended, wait_finding
from lib.harness import BUILDDIR, expect, hide_other_processes, load, save, scaled, sh, spawn, until
from lib.restarts import restart
from lib.runner import run

SECONDS = 60
NOBODY = "setpriv --reuid 65534 --regid 65534 --clear-groups"


class Host(Cluster):
    def __init__(self):
        super().__init__(1, starts=False)

    def __enter__(self):
        super().__enter__()
        node = self[1]
        node.options["copy_to"] = node.folder / "copy"
        for folder in (self.folder, node.folder):
            folder.chmod(0o755)
        (node.folder / "a volume").mkdir()
        self.start()
        os.mkdir(node / "app")
        save(node / "app/conf", "first")
        until((node.folder / "copy/files/app/conf").exists, SECONDS, "the file is copied")
        return self


@contextlib.contextmanager
def container(node, setup):
    """Yields the pid of a program in a private mount namespace. $M is the mount point, and $V an empty directory."""
    environment = {**os.environ, "M": str(node.mount), "V": str(node.folder / "a volume")}
    with subprocess.Popen(["unshare", "--mount", "sh", "-ec", f"{setup}; echo ready; exec cat"], env=environment,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        expect(process.stdout.readline() == "ready\n", f"{setup} works")
        yield process.pid


def expect_named(node, *pids):
    wait_finding(node, "old_mount", "n1")
    warning = node.status()["warning"]
    expect({int(pid) for pid in re.findall(r"\(pid (\d+)", warning)} == set(pids), f"only {pids} are named: {warning}")
    for pid in pids:
        node.wait_logged(f"cat (pid {pid}")
    return warning


def a_dead_mount_counts_unless_it_is_covered_or_only_inherited(cluster):
    node = cluster[1]
    with container(node, "true"), container(node, 'mount --rbind / "$V"'), \
            container(node, 'mount --bind $M/app "$V"; mount -t tmpfs cover "$V"'), \
            container(node, 'mount --bind $M/app "$V"; mount -t tmpfs cover "$V/.."'):
        with container(node, 'mount --bind $M/app "$V"') as volume, \
                container(node, "mount -t tmpfs inaccessible $M/app") as sandbox, \
                container(node, 'mount --rbind / "$V"; cd "$V$M"') as visitor, \
                container(node, "exec 3<$M/app/conf") as reader:
            node.stop()
            node.start().wait_ready()
            expect("a volume; restart it" in expect_named(node, volume, sandbox, visitor, reader), "it says what to do")
            public = sh(f"{NOBODY} cat .etcfs/health .etcfs/status", cwd=node.mount)
            expect("volume" not in public and "pid" not in public, f"other users see no details: {public}")
            restart(node)
            expect_named(node.wait_ready(), volume, sandbox, visitor, reader)
        wait_ended(node, "old_mount")


def a_dead_bind_mount_of_the_host_counts(cluster):
    node = cluster[1]
    sh(f"mount --bind {node.mount}/app 'a volume'", cwd=node.folder)
    try:
        node.stop()
        expect("a volume is dead" in expect_named(node.start().wait_ready()), "the mount is named")
    finally:
        sh("umount -l 'a volume'", cwd=node.folder)
    wait_ended(node, "old_mount")


def the_copy_counts_where_it_is_writable(cluster):
    node = cluster[1]
    node.stop()
    subprocess.run(node.command(show_copy=True), check=True, capture_output=True, timeout=scaled(SECONDS))
    with container(node, 'mount --bind $M/app "$V"'):
        with container(node, 'mount --bind $M/app "$V"; mount -o remount,bind,rw "$V"; echo new >"$V/cert"') as writer:
            node.start().wait_ready()
            path = re.search(r"rescue them from (.*?) \(", expect_named(node, writer)).group(1)
            expect(load(f"{path}/cert") == "new\n", "the saved file is where the warning says")
        wait_ended(node, "old_mount")


def a_rollout_is_not_done_until_the_unit_is_restarted(cluster):
    """A file over /proc/PID/cgroup puts the program into a unit, without touching this machine's cgroups."""
    node, tools = cluster[1], cluster.folder / "bin"
    tools.mkdir()
    save(tools / "cgroup", "0::/system.slice/app.service\n")
    save(tools / "systemctl", '#!/bin/sh\n[ $1 != show ] || echo ControlGroup=/system.slice/$5\n')
    (tools / "systemctl").chmod(0o755)
    save(node / "other", "")

    def rollout(key):
        return node.etcfs("rollout", key, status=None)

    with contextlib.ExitStack() as stack:
        with container(node, "mount --bind $M/app $M/app") as pid:
            sh(f"mount --bind {tools}/cgroup /proc/{pid}/cgroup")
            node.stop()
            node.start().wait_ready()
            expect("in app.service" in expect_named(node, pid), "the unit is named")
            for name in ("app", "other"):
                watch = spawn(["env", f"PATH={tools}:{os.environ['PATH']}", BUILDDIR / "etcfs", "--data-dir", node.data,
                               "watch", "--reload", f"{name}.service", f"/{name}"], subprocess.DEVNULL)
                stack.callback(watch.wait)
                stack.callback(watch.terminate)
            until(lambda: "needs a restart" in rollout("/app"), SECONDS, "the rollout asks for a restart")
            until(lambda: re.search(r"watch.*done", rollout("/other")), SECONDS, "another unit is done")
        until(lambda: re.search(r"watch.*done", rollout("/app")), SECONDS, "the restart completes the rollout")


if __name__ == "__main__":
    run(Host(), a_dead_mount_counts_unless_it_is_covered_or_only_inherited, the_copy_counts_where_it_is_writable,
        a_rollout_is_not_done_until_the_unit_is_restarted, a_dead_bind_mount_of_the_host_counts,
        needs=["setpriv", "unshare"], prepare=hide_other_processes)
