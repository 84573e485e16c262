#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The copy on the local disk (--copy-to) always has the files of one whole revision. Programs find them at the mount
point while the daemon does not run (--show-copy)."""

import errno
import os
import pwd
import re
import shutil
import signal
import subprocess
import sys

from lib import etcdctl
from lib.cluster import READY_SECONDS, STOP_SECONDS, Cluster, expect_same_text, is_mounted
from lib.harness import Worker, append, errno_of, expect, load, of_threads, save, scaled, sh, until
from lib.restarts import restart
from lib.runner import run

DISK_KIB, FILES = 512, 8
ROUNDS = int(os.environ.get("ROUNDS", "2"))  # of killing the daemon
USER = pwd.getpwnam("man")
# As cluster.LISTING, but the history lacks the times of directories.
FILES_NOW, FILES_THEN = (
    rf"find . -mindepth 1 ! -path './.etcfs*' \( -type d -printf '%P\t%m\t%U:%G{time}\n' -o "
    r"-printf '%P\t%y\t%m\t%U:%G\t%s\t%T@\t%l\n' \) | LC_ALL=C sort" for time in (r"\t%T@", ""))
# Ends when the file is missing. Other errors are those of a daemon that has ended.
LOOKER = """
import os, sys
print(flush=True)
while True:
    try:
        os.stat(sys.argv[1])
    except FileNotFoundError:
        break
    except OSError:
        pass
"""


class Copied(Cluster):
    """n2 has a copy, on a small disk of its own. The others have a quorum without it."""

    def __init__(self):
        super().__init__(3, starts=False)

    def __enter__(self):
        super().__enter__()
        node = self[2]
        for folder in (self.folder, node.folder):
            folder.chmod(0o755)
        self.disk = node.folder / "disk"
        self.disk.mkdir()
        sh(f"mount -t tmpfs -o size={DISK_KIB}k etcfs-test '{self.disk}'")
        self.above = node.folder / "above"  # a mount whose propagation the cases choose
        self.above.mkdir()
        sh(f"mount -t tmpfs -o mode=755 etcfs-test '{self.above}' && mkdir '{self.above}/mnt'")
        node.options["mount"] = node.mount = self.above / "mnt"
        node.options["copy_to"] = node.copy = self.disk / "copy"
        node.files = node.copy / "files"
        self.start()
        return self

    def _clean(self):
        for node in getattr(self, "nodes", []):
            node.clean()
        for path in filter(is_mounted, (self.disk, self.above)):
            subprocess.run(["umount", "-l", path], check=False)
        super()._clean()


def copied_revision(node):
    """The revision of the copy; 0: there is none."""
    try:
        return int(re.match(r"revision=(\d+)\n", load(node.copy / "revision")).group(1))
    except FileNotFoundError:
        return 0


def expect_same(left, right, listing):
    """Both have the same files. diff cannot compare pipes, but the listing has them."""
    sh(f"diff -r --no-dereference -x .etcfs -x pipe '{left}' '{right}'")
    expect_same_text(sh(listing, cwd=left), sh(listing, cwd=right), f"{left} and {right}")


def expect_current(node):
    """Waits until the copy has everything that the node knows now."""
    revision = etcdctl.revision(node)
    until(lambda: copied_revision(node) >= revision and "other_revision=-1" not in load(node.copy / "revision"), 60,
          f"the copy has all of revision {revision}")
    expect_same(node.mount, node.files, FILES_NOW)


def expect_whole(cluster, node):
    """The copy is exactly the revision that it names."""
    expect_same(cluster[1] / f".etcfs/at/{copied_revision(node)}", node.files, FILES_THEN)


def show(node, **environment):
    """Runs the program as the systemd unit does when the daemon has ended."""
    done = subprocess.run(node.command(show_copy=True), env={**os.environ, **environment}, text=True,
                          timeout=scaled(30), check=False, capture_output=True)
    expect(done.returncode == 0, f"--show-copy ended with status {done.returncode}: {done.stderr}")
    return done.stderr


def save_and_copy(cluster, name, text):
    save(cluster[1] / name, text)
    expect_current(cluster[2])


def as_user(command):
    return subprocess.run(["setpriv", f"--reuid={USER.pw_uid}", f"--regid={USER.pw_gid}", "--clear-groups", "sh", "-c",
                           command], check=False, capture_output=True, text=True, timeout=scaled(30))


def changes_of_another_node_are_copied(cluster):
    node = cluster[2]
    sh("mkdir -p a/b private && echo one >a/b/one && ln a/b/one two && ln -s a/b/one link && mkfifo pipe && "
       "chmod 4711 two && chmod 700 private && echo x >private/x && touch -d 2001-02-03 a", cwd=cluster[1].mount)
    expect_current(node)
    sh("chmod 600 a/b/one && mv a/b c && rm link && ln -s new link && mkdir two.d && mv two two.d/",
       cwd=cluster[1].mount)
    expect_current(node)
    expect((node.copy / "files.other").exists() and node.copy.stat().st_mode & 0o777 == 0o700, "only root can enter")


def a_killed_daemon_leaves_one_whole_revision(cluster):
    node, numbers = cluster[2], iter(range(1 << 30))
    folder = cluster.folder / "set"
    folder.mkdir()

    def change():
        number = next(numbers)
        for name in range(FILES):
            save(folder / f"{name}", f"{number}\n" * (1 + number % 3))
        cluster[1].etcfs("apply", "--to", "/set", folder)
        (cluster[1] / "set").rename(cluster[1] / f"moved{number % 2}")
        sh(f"rm -rf moved{1 - number % 2}", cwd=cluster[1].mount)

    writer = Worker(change)
    for _ in range(ROUNDS):
        first = copied_revision(node)
        until(lambda first=first: copied_revision(node) > first, 30, "the copy follows")
        node.kill()
        expect_whole(cluster, node)
        node.start().wait_ready()
    writer.stop()
    expect_current(node)


def a_full_disk_keeps_the_old_revision(cluster):
    node, filler = cluster[2], cluster.disk / "filler"
    save_and_copy(cluster, "before", "before")
    with open(filler, "wb") as file:
        subprocess.run(["cat", "/dev/zero"], stdout=file, stderr=subprocess.DEVNULL, check=False)
    save(cluster[1] / "large", "x" * 20000)
    until(lambda: "the local copy is stuck" in load(node / ".etcfs/health"), 20, "the health says so")
    expect("etcfs_copy_failing 1" in load(node / ".etcfs/metrics"), "the metrics say so")
    until(lambda: "copy_failed" in load(node.log), 20, "the log says so")
    said = next(line for line in load(node.log).splitlines() if "copy_failed" in line)
    expect("No space left" in said and "free up space" in said, f"the log has reason and remedy: {said}")
    expect_whole(cluster, node)
    expect(not (node.files / "large").exists(), "the old revision stays")
    filler.unlink()
    expect_current(node)
    expect(load(node.files / "large") == "x" * 20000, "the copy has continued")
    until(lambda: load(node / ".etcfs/health") == "healthy\n", 10, "the node is healthy again")


def the_copy_does_not_fill_its_disk(cluster):
    """It is complete again once the files that do not fit are deleted, also after a power cut."""
    node, many = cluster[2], cluster.folder / "many"
    sh(f"mkdir '{many}' && for name in $(seq {DISK_KIB // 4}); do echo >'{many}'/$name; done")
    expect_current(node)
    cluster[1].etcfs("apply", "--to", "/zz", many)
    until(lambda: "etcfs_copy_failing 1" in load(node / ".etcfs/metrics"), 20, "the files do not fit")
    disk = os.statvfs(cluster.disk)
    expect(disk.f_bavail >= disk.f_blocks // 10 - 1, f"a tenth stays free: {disk}")
    node.kill()
    with open(node.copy / "revision", "r+b") as mark:  # as after a power cut
        mark.seek(mark.read().index(b"boot=") + len("boot="))
        mark.write(b"X")
    cluster[1].etcfs("del", "--recursive", "/zz")
    save(cluster[1] / "aa", "first")
    node.start().wait_ready()
    expect_current(node)
    cluster[1].etcfs("apply", "--to", "/zz", many)
    until(lambda: "etcfs_copy_failing 1" in load(node / ".etcfs/metrics"), 20, "they do not fit again")
    save(cluster[1] / "ab", "second")
    cluster[1].etcfs("del", "--recursive", "/zz")
    expect_current(node)


def a_nearly_full_disk_skips_only_new_names(cluster):
    node, far, near = cluster[2], cluster[1] / "low", cluster[2].files / "low"

    def is_incomplete():
        return "the local copy is incomplete" in load(node / ".etcfs/health")

    def wait_copied():
        revision = etcdctl.revision(node)
        until(lambda: copied_revision(node) >= revision and is_incomplete(), 30, "the copy follows, and warns")

    for resource in ("blocks", "inodes"):
        sh(f"mkdir -p '{far}/old/sub' && cd '{far}' && echo anna bert | tee keys open moved old/sub/file && >gone")
        expect_current(node)
        sh(f"mount -o remount,nr_inodes=400 '{cluster.disk}' && mkdir '{cluster.disk}/filler'")
        disk = os.statvfs(cluster.disk)  # Leave a twentieth free.
        sh(f"head -c {(disk.f_bavail - disk.f_blocks // 20) * disk.f_frsize} /dev/zero >file" if resource == "blocks"
           else f"touch $(seq {disk.f_favail - disk.f_files // 20})", cwd=cluster.disk / "filler")
        sh("echo new >added; sed -i 's/ bert//' keys; rm gone; chmod 600 open; mkdir to; mv old to/new", cwd=far)
        for step in ("mv keys keys~", "cp keys~ keys; rm keys~"):  # as vim saves
            sh(step, cwd=far)
            wait_copied()
        node.stop()
        sh("mv moved arrived; mv added skipped", cwd=far)
        node.start().wait_ready()
        wait_copied()
        expect(sorted(os.listdir(near)) == ["arrived", "keys", "open", "to"], f"{resource}: {os.listdir(near)}")
        expect(load(near / "keys") == "anna\n" and (near / "open").stat().st_mode & 0o777 == 0o600, "revocations apply")
        expect(load(near / "to/new/sub/file") == "anna bert\n", "a renamed directory keeps its files")
        shutil.rmtree(cluster.disk / "filler")
        until(lambda: not is_incomplete(), 120, "the copy catches up")
        expect_current(node)
        expect_same(node.files, node.copy / "files.other", FILES_NOW)
        shutil.rmtree(far)


def only_root_sees_which_name_cannot_be_copied(cluster):
    node = cluster[2]
    os.makedirs(cluster[1] / "private/merger", 0o700)
    os.chmod(cluster[1] / "private", 0o700)
    expect_current(node)
    blocked = os.open(node.files / "private/merger", os.O_PATH)  # The two trees exchange their names.
    sh(f"mount -t tmpfs etcfs-test '{node.files}/private/merger'")
    try:
        os.rmdir(cluster[1] / "private/merger")
        until(lambda: "merger" in node.status()["warning"], 20, "root is shown the name")
        public = as_user(f"cd '{node.mount}' && cat .etcfs/health .etcfs/status").stdout
        expect("the local copy is stuck" in public and "merger" not in public, f"a user is not: {public}")
    finally:
        sh(f"umount '{os.readlink(f'/proc/self/fd/{blocked}')}'")
        os.close(blocked)
    until(lambda: load(node / ".etcfs/health") == "healthy\n", 20, "the node is healthy again")


def programs_find_the_copy_while_the_daemon_does_not_run(cluster):
    node = cluster[2]
    save(cluster[1] / "open", "open")
    save(cluster[1] / "closed", "closed")
    os.chmod(cluster[1] / "closed", 0o600)
    expect_current(node)
    expect("copy_not_needed" in show(node), "a daemon serves the mount")
    for end in (node.stop, node.kill):
        end()
        show(node)
        expect(load(node / "open") == "open" and as_user(f"cat '{node / 'open'}'").stdout == "open", "files are read")
        expect("denied" in as_user(f"cat '{node / 'closed'}'").stderr, "their permissions hold")
        expect(errno_of(append, node / "open", "x") == errno.EROFS, "nobody can change them")
        os.chown(node.files / "open", USER.pw_uid, USER.pw_gid)  # not even their owner
        expect("Read-only" in as_user(f"echo x >'{node / 'open'}'").stderr, "the copy is read-only")
        show(node)  # a second time changes nothing
        save(cluster[1] / "open", "open")
        node.start().wait_ready()
        save(node / "new", end.__name__)
        expect(load(cluster[1] / "new") == end.__name__, "the mount is back")
    node.stop()
    expect(not is_mounted(node.mount), "nothing is left below the mount")
    node.start().wait_ready()


def a_restart_in_place_keeps_the_mount(cluster):
    node = cluster[2]
    save_and_copy(cluster, "open", "open")
    with open(node / "open", encoding="ascii") as held:
        node.signal(signal.SIGSTOP)  # as while no daemon runs: nobody answers
        # A thread that still runs would take a request, and keep it.
        until(lambda: all(") T " in text for (text,) in of_threads(node.process.pid, "stat")), 30, "all threads stop")
        show(node, EXIT_STATUS="0")
        show(node, ASAN_OPTIONS="detect_leaks=0")  # it would wait to stop the thread that asks the mount
        node.signal(signal.SIGCONT)
        restart(node)
        expect(held.read() == "open", "the file is still open")
    save_and_copy(cluster, "after", "restart")
    expect(load(node.files / "after") == "restart", "the copy continues")


def a_daemon_that_cannot_start_leaves_the_copy(cluster):
    node = cluster[2]
    save_and_copy(cluster, "after", "restart")
    node.stop()
    show(node)
    with open(node.log, "a", encoding="utf-8") as log:
        failed = subprocess.Popen(node.command(listen_client_urls=cluster[1].client_url), stdout=log, stderr=log)
        expect(failed.wait(scaled(STOP_SECONDS)) == 1, "its port is taken")
    show(node, EXIT_STATUS="1")
    expect(load(node / "after") == "restart", "programs find the files")
    node.start().wait_ready()


def the_copy_stays_until_the_node_has_a_quorum(cluster):
    node = cluster[2]
    save_and_copy(cluster, "after", "restart")
    for each in cluster:
        each.kill()
    starts = load(node.log).count(" serving ")
    node.start()
    until(lambda: load(node.log).count(" serving ") > starts, READY_SECONDS, "the daemon runs")
    expect("quorum" in node.etcfs("status", status=1), "the status says why it waits")
    expect(load(node / "after") == "restart", "programs find the files")
    expect(subprocess.run(node.command(check=True), check=False).returncode == 0, "--check accepts the mount point")
    node.signal(signal.SIGUSR2)
    until(lambda: load(node.log).count(" serving ") > starts + 1, READY_SECONDS, "the next daemon runs")
    expect(errno_of(append, node / "after", "x") == errno.EROFS, "the copy also stays after a reload")
    node.stop()
    node.start()
    cluster.start()
    save(node / "quorum", "back")
    expect_current(node)


def the_mount_point_is_never_empty(cluster):
    """Mounts are shared as under systemd. Linux 6.5 also needs no propagation."""
    node, usual = cluster[2], cluster[2].prefix
    save_and_copy(cluster, "after", "restart")
    is_new = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2])) >= (6, 5)
    node.stop()
    node.prefix = [*usual, "env", f"NOTIFY_SOCKET={node.folder / 'manager'}"]
    for propagation in ("shared", "private") if is_new else ("shared",):
        sh(f"mount --make-{propagation} '{cluster.above}'")
        node.start().wait_ready()
        with subprocess.Popen([sys.executable, "-c", LOOKER, node / "after"], stdout=subprocess.PIPE) as looker:
            try:
                looker.stdout.readline()
                for end, shows in ((signal.SIGKILL, 2), (signal.SIGKILL, 0), (signal.SIGTERM, 1)):
                    node.signal(end)
                    node.process.wait(scaled(STOP_SECONDS))
                    for _ in range(shows):
                        show(node)
                    node.start().wait_ready()
                    expect(looker.poll() is None, f"{propagation}: a program missed the file after {end.name}")
            finally:
                looker.kill()
        mounts = [line.split()[4] for line in load("/proc/self/mountinfo").splitlines()]
        expect(mounts.count(str(node.mount)) == 1, "no mount is left beneath")
        node.kill()
    node.prefix = usual
    node.start().wait_ready()


def a_copy_that_was_removed_while_it_was_shown_is_made_again(cluster):
    node = cluster[2]
    expect_current(node)
    node.stop()
    show(node)
    shutil.rmtree(node.copy)
    node.start().wait_ready()
    expect_current(node)


def the_copy_hides_no_other_files(cluster):
    node, other = cluster[2], cluster.folder / "other"
    expect_current(node)
    other.mkdir()
    save(other / "mine", "mine")
    done = subprocess.run(node.command(mount=other, show_copy=True), text=True, capture_output=True, check=False)
    subprocess.run(["umount", other], capture_output=True, check=False)
    expect(done.returncode != 0 and "not empty" in done.stderr, f"a wrong --mount is refused: {done.stderr}")


if __name__ == "__main__":
    run(Copied(), changes_of_another_node_are_copied, a_killed_daemon_leaves_one_whole_revision,
        a_full_disk_keeps_the_old_revision, the_copy_does_not_fill_its_disk,
        a_nearly_full_disk_skips_only_new_names, only_root_sees_which_name_cannot_be_copied,
        programs_find_the_copy_while_the_daemon_does_not_run, a_restart_in_place_keeps_the_mount,
        a_daemon_that_cannot_start_leaves_the_copy, the_copy_stays_until_the_node_has_a_quorum,
        the_mount_point_is_never_empty, a_copy_that_was_removed_while_it_was_shown_is_made_again,
        the_copy_hides_no_other_files, needs=["etcdctl", "setpriv"],
        essential=[changes_of_another_node_are_copied, programs_find_the_copy_while_the_daemon_does_not_run])
