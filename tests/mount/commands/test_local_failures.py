#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""When something on the local machine stops a command, nothing is lost, and no secret is left behind."""

import os
import shlex
import signal
import subprocess
import sys

from lib.cluster import READY_SECONDS, Cluster, is_mounted
from lib.disk import Disk
from lib.harness import BUILDDIR, enter_namespace, expect, load, save, scaled, sh, spawn, until
from lib.runner import cases_in, run

ETCFS = BUILDDIR / "etcfs"


def an_interrupted_backup_leaves_only_the_previous_one(cluster):
    node, folder = cluster[1], cluster.folder / "backups"
    folder.mkdir()
    node.etcfs("backup", folder / "daily")
    previous = (folder / "daily").read_bytes()
    node.signal(signal.SIGSTOP)
    try:
        backup = spawn([ETCFS, "--data-dir", node.data, "backup", "--timeout", "10m", folder / "daily"],
                       subprocess.DEVNULL)
        until(lambda: len(os.listdir(folder)) == 2 and ") S " in load(f"/proc/{backup.pid}/stat"), READY_SECONDS,
              "the command has a temporary file, and waits for the daemon")
        backup.terminate()
        expect(backup.wait(scaled(READY_SECONDS)) == -signal.SIGTERM, "the signal ends the command")
    finally:
        node.signal(signal.SIGCONT)
    expect(os.listdir(folder) == ["daily"] and (folder / "daily").read_bytes() == previous, os.listdir(folder))


def an_edit_without_a_temporary_directory_changes_nothing(cluster):
    node = cluster[1]
    save(node / "edited", "old")
    said = sh(f"TMPDIR=$PWD/missing VISUAL='sed -i s/old/new/' '{ETCFS}' --data-dir '{node.data}' edit /edited",
              cwd=cluster.folder, status=1)
    expect("missing/etcfs-edit" in said and load(node / "edited") == "old", said)


def a_failed_setup_leaves_no_private_key(cluster):
    first, second = (cluster.folder / name for name in ("first", "second"))
    sh(f"mkdir -p first/etc second/etc && '{ETCFS}' setup --root {first} --mount /shared/etc "
       "--name n1 n1=127.0.0.2 n2=127.0.0.3", cwd=cluster.folder)
    setup = f"'{ETCFS}' setup --root {second} etcfs-n2.setup"
    (second / "shared").symlink_to("missing/directory")
    said = sh(setup, cwd=cluster.folder, status=1)
    expect("cannot create" in said and not list(second.rglob("*.key")), said)
    (second / "shared").unlink()
    sh(setup, cwd=cluster.folder)
    expect(list(second.rglob("*.key")), "the second attempt installs the key")


def a_copy_that_was_never_completed_is_not_shown(cluster):
    copy, mount = cluster.folder / "unfinished", cluster.folder / "shown"
    sh(f"mkdir -p {copy}/files {mount} && echo partial >{copy}/files/sudoers")
    said = sh(shlex.join(cluster[1].command(data_dir=cluster.folder / "none", copy_to=copy, mount=mount,
                                            show_copy=True)), status=3)
    expect("copy_not_shown" in said and not is_mounted(mount), said)


def an_acl_that_does_not_fit_in_the_copy_lets_nobody_else_in(cluster):
    """ext4 has one block for the attributes of a file. Without the ACL, the mode would admit those whom it denies."""
    with Disk(cluster.folder / "disk") as disk, Cluster(1, copy_to=disk.top / "copy") as single:
        node, files = single[1], disk.top / "copy/files"
        denied = ",".join(f"u:{uid}:-" for uid in range(2000, 2200))
        sh(f"umask 022 && echo secret >file && setfacl -m {denied} file && touch later", cwd=node.mount)
        until((files / "later").exists, READY_SECONDS, "the copy goes on")
        mode = (files / "file").stat().st_mode & 0o777
        expect(mode == 0o600 and load(files / "file") == "secret\n", f"the mode is {mode:o}")
        node.wait_logged("system.posix_acl_access of")


def a_snapshot_that_cannot_be_written_keeps_the_previous_one(cluster):
    """The daemon assembles a snapshot for etcd in its data directory."""
    snapshot = cluster.folder / "snapshot"
    with Disk(cluster.folder / "store", 512) as disk, Cluster(1, starts=False) as single:
        node = single[1]
        node.data = node.options["data_dir"] = disk.top / "data"
        save(node.ensure_running() / "file", "text")
        node.etcfs("backup", "--etcd", snapshot)
        previous = snapshot.read_bytes()
        save(node / "file", "newer")
        sh(f"chattr +i {node.data}")
        node.etcfs("backup", "--etcd", snapshot, status=1)
        sh(f"chattr -i {node.data}")
        node.wait_logged("backup_spool_failed")
        expect(snapshot.read_bytes() == previous, "the failed snapshot has replaced nothing")


if __name__ == "__main__":
    run(Cluster(1), *cases_in(sys.modules[__name__]), needs=["setfacl"],
        prepare=lambda: enter_namespace("--mount"))
