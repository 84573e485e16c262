#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Locks hold across nodes: an exclusive lock has one holder at a time, even if processes and daemons are killed,
stopped or interrupted."""

import contextlib
import errno
import fcntl
import json
import mmap
import os
import signal
import sqlite3
import struct
import subprocess
import sys

from lib.cluster import Cluster, SteadyCluster
from lib.harness import BUILDDIR, errno_of, expect, load, save, scaled, sh, until
from lib.restarts import restart
from lib.runner import Group, run_groups

TTL = 3  # time to live of the nodes' leases where they must expire, in seconds
ROUNDS = 12
RAISE = 'n=$(cat "$1"); echo $((n + 1)) > "$1"'
MAPPED_AT = 64  # position in a page, in bytes
RAISE_MAPPED = f"""
import fcntl, mmap, os, struct, sys
fd = os.open(sys.argv[1], os.O_RDWR)
page = mmap.mmap(fd, mmap.PAGESIZE)
for _ in range(int(sys.argv[3])):
    getattr(fcntl, sys.argv[2])(fd, fcntl.LOCK_EX)
    number, = struct.unpack_from("q", page, {MAPPED_AT})
    struct.pack_into("q", page, {MAPPED_AT}, number + 1)
    getattr(fcntl, sys.argv[2])(fd, fcntl.LOCK_UN)
"""
RAISE_OWN = """
import fcntl, mmap, os, struct, sys
fd, at = os.open(sys.argv[1], os.O_RDWR), int(sys.argv[2])
page = mmap.mmap(fd, mmap.PAGESIZE)
for _ in range(int(sys.argv[3])):
    fcntl.lockf(fd, fcntl.LOCK_EX, 8, at)
    number, = struct.unpack_from("q", page, at)
    struct.pack_into("q", page, at, number + 1)
    fcntl.lockf(fd, fcntl.LOCK_UN, 8, at)
"""
# This calls libc directly, because Python would repeat a call after EINTR.
LOCK_UNDER_A_TIMER = """
import ctypes, fcntl, os, signal, sys
libc, whole = ctypes.CDLL(None, use_errno=True), ctypes.c_long(0)
signal.signal(signal.SIGALRM, lambda *_: None)
for _ in range(5):
    fd = os.open(sys.argv[1], os.O_RDWR)
    for name, *arguments in (("lockf", os.F_TLOCK, whole), ("lockf", os.F_ULOCK, whole),
                             ("flock", fcntl.LOCK_EX | fcntl.LOCK_NB), ("flock", fcntl.LOCK_UN),
                             ("lockf", os.F_LOCK, whole), ("write", b"1", 1), ("close",)):
        signal.setitimer(signal.ITIMER_REAL, 0.0002, 0.002)
        if getattr(libc, name)(fd, *arguments) < 0:
            print(name, arguments, os.strerror(ctypes.get_errno()))
        signal.setitimer(signal.ITIMER_REAL, 0)
"""
FLOCK = "hhqqi4x"  # struct flock with 64 bits
LOCK_TYPES = {"read": fcntl.F_RDLCK, "write": fcntl.F_WRLCK, "none": fcntl.F_UNLCK}


def ask(fd, command, kind, start=0, length=0):
    """Calls fcntl(2) for a byte range. Returns the answer of F_GETLK as (type, start, length, pid)."""
    asked = struct.pack(FLOCK, LOCK_TYPES[kind], os.SEEK_SET, start, length, 0)
    answer = struct.unpack(FLOCK, fcntl.fcntl(fd, command, asked))
    names = {number: name for name, number in LOCK_TYPES.items()}
    return names[answer[0]], answer[2], answer[3], answer[4]


def refused(fd, kind, start=0, length=0, command=fcntl.F_SETLK):
    return errno_of(ask, fd, command, kind, start, length) == errno.EAGAIN


def locks(node):
    return [json.loads(line) for line in node.etcfs("locks", "--json").splitlines()]


def waiting(node):
    return [lock for lock in locks(node) if lock["waits"]]


class Open:
    """Opens files, and closes them at the end in reverse order."""

    def __init__(self, *paths):
        self.fds = [os.open(path, os.O_RDWR | os.O_CREAT, 0o644) for path in paths]

    def __enter__(self):
        return self.fds[0] if len(self.fds) == 1 else self.fds

    def __exit__(self, *_):
        for fd in reversed(self.fds):
            try:
                os.close(fd)
            except OSError:
                pass


@contextlib.contextmanager
def holder(node, name="lock"):
    """A process that holds the lock until the block or the process ends."""
    process = subprocess.Popen(["flock", "-o", node / name, "sh", "-c", "echo; exec sleep 60"], stdout=subprocess.PIPE,
                               start_new_session=True)
    with process.stdout:
        process.stdout.readline()
        try:
            yield process
        finally:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()


def a_lease_with_locks_is_not_revoked_by_mistake(cluster):
    n1, n2, _ = cluster
    with holder(n1, "leased"):
        leases = json.loads(n2.etcfs("lease", "list", "--json"))["leases"]
        held = [lease["id"] for lease in leases if lease["locks_of"] == "n1"]
        expect(len(held) == 1, f"the lease names the node with the locks: {leases}")
        expect("locks of files on n1" in n2.etcfs("lease", "list"), "the text for people names the node, too")
        expect("--force" in n2.etcfs("lease", "revoke", held[0], status=1),
               "revoking the lease is refused, and the message names --force")
        expect(not is_free(n2, "leased"), "the file is still locked")
        n2.etcfs("lease", "revoke", "--force", held[0])
        until(lambda: is_free(n2, "leased"), 30, "the lock ends with the revoked lease")


def is_free(node, name="lock"):
    return sh(f"flock -n '{node / name}' true && echo free", status=None).strip() == "free"


def count_on_all(cluster, meanwhile=lambda: None, workers=2):
    """Each worker increases a shared number in a file, under a lock. No increase may get lost."""
    save(cluster[1] / "counter", "0\n")
    loop = f'for i in $(seq {ROUNDS}); do flock lock sh -c \'{RAISE}\' - counter || exit 1; done'
    running = [subprocess.Popen(["sh", "-c", loop], cwd=node.mount) for node in cluster for _ in range(workers)]
    try:
        meanwhile()
        for process in running:
            expect(process.wait(scaled(100)) == 0, "a worker failed")
    finally:
        for process in running:
            process.kill()
            process.wait()
    wanted = len(running) * ROUNDS
    expect(load(cluster[1] / "counter") == f"{wanted}\n", f"{load(cluster[1] / 'counter')!r}, not {wanted}")


def a_shared_number_is_raised_by_one_at_a_time(cluster):
    count_on_all(cluster)


def a_shared_number_is_correct_while_leadership_moves(cluster):
    def move():
        for _ in range(3):
            cluster[1].etcfs("leader", "move")
    count_on_all(cluster, move)


def the_locks_of_a_killed_process_are_released(cluster):
    with holder(cluster[1]) as process:
        expect(not is_free(cluster[1]) and not is_free(cluster[2]), "the lock is held on both nodes")
        process.kill()
        until(lambda: is_free(cluster[2]), 10 * TTL, "the lock is free once its holder is killed")


def a_lock_is_free_as_soon_as_its_file_is_closed(cluster):
    """As `flock -n` in scripts that run one after the other: a lock is free as soon as its file is closed."""
    for number in range(ROUNDS * 5):
        node = cluster[number % 3 + 1]
        with Open(node / "closed") as fd:
            expect(errno_of(fcntl.flock, fd, fcntl.LOCK_EX | fcntl.LOCK_NB) == 0,
                   f"{node.name} must get the lock, after {number} others")
    with Open(cluster[1] / "closed", cluster[2] / "closed") as (one, two):
        fcntl.flock(one, fcntl.LOCK_EX)
        expect(errno_of(fcntl.flock, two, fcntl.LOCK_EX | fcntl.LOCK_NB) == errno.EAGAIN,
               "a lock that is held is refused")


def a_waiter_is_interrupted(cluster):
    with holder(cluster[1]):
        for number in (signal.SIGINT, signal.SIGKILL):
            waiter = subprocess.Popen(["flock", cluster[2] / "lock", "true"])
            until(lambda: waiting(cluster[1]), 10, "the process waits for the lock")
            waiter.send_signal(number)
            expect(waiter.wait(scaled(10)) == -number, "the signal ends the waiting process")
            until(lambda: not waiting(cluster[1]), 10, "the request is gone")


def a_handled_signal_fails_no_call_that_waits_for_nobody(cluster):
    save(cluster[1] / "timer", "0")
    failed = subprocess.check_output([sys.executable, "-c", LOCK_UNDER_A_TIMER, cluster[2] / "timer"], text=True,
                                     timeout=scaled(60))
    expect(not failed, f"these calls have failed:\n{failed}")


def readers_share_and_a_writer_waits_for_them(cluster):
    with Open(*(node / "shared" for node in cluster)) as fds:
        for fd in fds:
            fcntl.flock(fd, fcntl.LOCK_SH | fcntl.LOCK_NB)
        expect(errno_of(fcntl.flock, fds[0], fcntl.LOCK_EX | fcntl.LOCK_NB) == errno.EAGAIN,
               "an exclusive lock is refused while others have shared locks")
        for fd in fds[1:]:
            fcntl.flock(fd, fcntl.LOCK_UN)
        fcntl.flock(fds[0], fcntl.LOCK_EX | fcntl.LOCK_NB)
        expect(errno_of(fcntl.flock, fds[1], fcntl.LOCK_SH | fcntl.LOCK_NB) == errno.EAGAIN,
               "a shared lock is refused while another process has an exclusive lock")
        fcntl.flock(fds[0], fcntl.LOCK_SH)
        fcntl.flock(fds[1], fcntl.LOCK_SH | fcntl.LOCK_NB)


def byte_ranges_are_split_and_joined(cluster):
    with Open(cluster[1] / "ranges", cluster[2] / "ranges") as (here, there):
        ask(here, fcntl.F_SETLK, "write", 0, 100)
        ask(here, fcntl.F_SETLK, "none", 40, 20)
        ask(there, fcntl.F_SETLK, "write", 40, 20)
        expect(ask(there, fcntl.F_GETLK, "write", 0, 0) == ("write", 0, 40, 0),
               "the first part is locked, by a process on another node")
        expect(refused(there, "read", 99, 1) and not refused(there, "write", 100, 0), "the second part ends at 100")
        ask(there, fcntl.F_SETLK, "none")
        ask(here, fcntl.F_SETLK, "read", 40, 20)
        ask(here, fcntl.F_SETLK, "read", 0, 100)
        expect(ask(there, fcntl.F_GETLK, "write", 50, 1) == ("read", 0, 100, 0), "the parts are joined again")
        expect(not refused(there, "read", 0, 100), "both nodes can have shared locks")


def the_lowest_lock_of_the_first_holder_is_named(cluster):
    paths = [node / "named" for node in cluster]
    with Open(*paths) as (one, two, three):
        for fd, start in ((two, 60), (one, 20), (two, 40), (one, 0)):
            ask(fd, fcntl.F_SETLK, "write", start, 5)
        expect(ask(three, fcntl.F_GETLK, "write") == ("write", 40, 5, 0), "n2 was first: its lowest lock")
        expect(ask(three, fcntl.F_GETLK, "read", 2, 30) == ("write", 0, 5, 0), "in this range, only n1 has locks")
        expect(ask(one, fcntl.F_GETLK, "write") == ("write", 40, 5, 0), "a holder is not named to itself")


def a_process_loses_its_ranges_by_any_close(cluster):
    with Open(cluster[1] / "posix", cluster[2] / "posix") as (here, there):
        ask(here, fcntl.F_SETLK, "write")
        expect(refused(there, "write"), "the range is locked")
        os.close(os.open(cluster[1] / "posix", os.O_RDONLY))
        expect(not refused(there, "write"), "closing another descriptor of the process frees the range")


def an_open_file_keeps_its_ranges(cluster):
    with Open(cluster[2] / "ofd") as there:
        here = os.open(cluster[1] / "ofd", os.O_RDWR | os.O_CREAT)
        ask(here, fcntl.F_OFD_SETLK, "write", 10, 10)
        os.close(os.open(cluster[1] / "ofd", os.O_RDONLY))
        os.close(os.dup(here))
        expect(refused(there, "write", 0, 0, fcntl.F_OFD_SETLK), "closing other descriptors does not free the range")
        os.close(here)
        until(lambda: not refused(there, "write", 0, 0, fcntl.F_OFD_SETLK), 10, "closing the file frees the range")


def a_deadlock_across_nodes_is_detected(cluster):
    """Two processes each hold a file that the other one wants. The one that began to wait last gets an error."""
    with Open(cluster[1] / "one", cluster[1] / "two") as (one, two):
        ask(one, fcntl.F_SETLK, "write")
        script = ("import sys, fcntl; one, two = (open(path, 'r+') for path in sys.argv[1:]); "
                  "fcntl.lockf(two, fcntl.LOCK_EX); fcntl.lockf(one, fcntl.LOCK_EX)")
        other = subprocess.Popen([sys.executable, "-c", script, cluster[2] / "one", cluster[2] / "two"])
        until(lambda: waiting(cluster[1]), 20, "the other process has one file, and waits for the other one")
        expect(errno_of(ask, two, fcntl.F_SETLKW, "write") == errno.EDEADLK, "waiting forever is refused")
        ask(one, fcntl.F_SETLK, "none")
        expect(other.wait(scaled(20)) == 0, "the other process gets the lock")


def sqlite_counts_on_all_nodes(cluster):
    """sqlite locks byte ranges, and reads its cached pages again if another process has changed them."""
    script = (f"import sqlite3, sys; db = sqlite3.connect(sys.argv[1], timeout={scaled(60)}, isolation_level=None)\n"
              "for i in range(5): db.execute('update t set n = n + 1')")
    with contextlib.closing(sqlite3.connect(cluster[1] / "db", isolation_level=None)) as db:
        db.execute("create table t(n integer)")
        db.execute("insert into t values (0)")
        running = [subprocess.Popen([sys.executable, "-c", script, node / "db"]) for node in cluster]
        expect([process.wait(scaled(100)) for process in running] == [0, 0, 0], "no process has failed")
        expect(db.execute("select n from t").fetchall() == [(15,)], "no update was overwritten")


def an_unlock_saves_first(cluster):
    """Even without a close, data written under the lock is visible to the next holder."""
    with Open(cluster[1] / "saved", cluster[2] / "saved") as fds:
        for i in range(ROUNDS):
            fd = fds[i % 2]
            fcntl.flock(fd, fcntl.LOCK_EX)
            expect(os.pread(fd, 100, 0) == b"x" * i, f"round {i}: {os.pread(fd, 100, 0)}")
            os.pwrite(fd, b"x" * (i + 1), 0)
            fcntl.flock(fd, fcntl.LOCK_UN)


def a_lock_shows_the_newest_content(cluster):
    """Also to a program that has read the start of the file before."""
    n1, n2 = cluster[1], cluster[2]
    for take in (lambda fd: fcntl.flock(fd, fcntl.LOCK_SH), lambda fd: fcntl.lockf(fd, fcntl.LOCK_SH)):
        save(n1 / "newest", "old old ")
        fd = os.open(n2 / "newest", os.O_RDONLY)
        expect(os.read(fd, 4) == b"old ", "the first half is the old one")
        save(n1 / "newest", "new new ")
        take(fd)
        expect(os.read(fd, 4) == b"new ", "the second half is read under the lock")
        os.close(fd)


def ranges_of_one_page_are_locked_separately(cluster):
    """Each node has its own number in a shared page, and locks only that range."""
    save(cluster[1] / "ranges", "\0" * mmap.PAGESIZE)
    until(lambda: all(os.path.exists(node / "ranges") for node in cluster), 10, "all nodes have the file")
    programs = [subprocess.Popen([sys.executable, "-c", RAISE_OWN, node / "ranges", str(8 * place), str(ROUNDS)])
                for place, node in enumerate(cluster)]
    expect([program.wait(scaled(60)) for program in programs] == [0] * len(programs), "all programs succeed")
    for node in cluster:
        with open(node / "ranges", "rb") as file:
            numbers = struct.unpack_from("qqq", file.read())
        expect(numbers == (ROUNDS,) * 3, f"{numbers} on {node.name}")


def a_mapping_loses_nothing_under_a_lock(cluster):
    """Programs on all nodes increase one number through mappings of one file, and never call msync(2)."""
    for how in ("flock", "lockf"):
        save(cluster[1] / "mapped", "\0" * mmap.PAGESIZE)
        until(lambda: all(os.path.exists(node / "mapped") for node in cluster), 10, "all nodes have the file")
        programs = [subprocess.Popen([sys.executable, "-c", RAISE_MAPPED, node / "mapped", how, str(ROUNDS)])
                    for node in cluster]
        expect([program.wait(scaled(60)) for program in programs] == [0] * len(programs), "all programs succeed")
        for node in cluster:
            with open(node / "mapped", "rb") as file:
                number, = struct.unpack_from("q", file.read(), MAPPED_AT)
            expect(number == ROUNDS * len(programs), f"{how}: {number} on {node.name}, not {ROUNDS * len(programs)}")


def a_killed_daemon_loses_its_locks(cluster):
    victim = cluster.followers()[0]
    other = next(node for node in cluster if node is not victim)
    with holder(victim):
        victim.kill()
        until(lambda: is_free(other), 10 * TTL, "the lock is free once the lease ends")
    victim.start().wait_ready()


def a_stop_releases_locks_and_a_reload_keeps_them(cluster):
    """tests/mount/failures/test_lost_locks.py covers crashes, and holders that were promised a time."""
    victim = cluster.followers()[0]
    other, usual = next(node for node in cluster if node is not victim), victim.options["lock_ttl"]
    victim.stop()
    victim.options["lock_ttl"] = "600s"
    victim.start().wait_ready()
    with holder(victim):
        victim.stop()
        victim.start().wait_ready()
        until(lambda: is_free(other), 30, "the lock of the stopped daemon is free")
    with holder(victim, "kept"):
        taken_over = victim.logged("taken_over")
        restart(victim)
        victim.wait_logged("taken_over", taken_over)
        with holder(victim, "new"):
            expect(not is_free(other, "kept"), "the lock stays during a restart in place")
    no_lock_is_left(cluster)
    victim.stop()
    victim.options["lock_ttl"] = usual
    victim.start().wait_ready()


def a_command_ends_before_others_have_its_lock(cluster):
    victim = cluster.followers()[0]
    other = next(node for node in cluster if node is not victim)
    expect(victim.etcfs("lock", victim / "command", "echo done; exit 3", status=3) == "done\n",
           "the command's output and exit status are passed on")
    command = [BUILDDIR / "etcfs", "lock", victim / "command", "echo; sleep 60; true"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as process:
        process.stdout.readline()
        victim.signal(signal.SIGSTOP)
        try:
            sh(f"flock '{other / 'command'}' true")
            expect(process.stdout.read() == b"", "no process of the command is left with the output open")
            expect(process.wait(scaled(10)) == 1, "etcfs lock exits with status 1 because the lock is lost")
        finally:
            victim.signal(signal.SIGCONT)
    victim.wait_ready()


def a_lock_outside_a_mount_leaves_no_file(cluster):
    folder = cluster.folder / "outside"
    folder.mkdir()
    (folder / "existing").touch()
    (folder / "link").symlink_to(folder / "target")
    (folder / "inside").symlink_to(cluster[1] / "through-a-link")
    for words in (["new"], ["existing"], ["link"], ["--once", "1h", "new"], ["--once", "1h", "existing"]):
        said = cluster[1].etcfs("lock", *words, "true", cwd=folder, status=1)
        expect("is not on an etcfs mount" in said, f"{words}: {said}")
    expect("No such file" in cluster[1].etcfs("lock", cluster[1] / "none/new", "true", status=1), "no directory")
    expect(sorted(os.listdir(folder)) == ["existing", "inside", "link"], f"these files are there: {os.listdir(folder)}")
    cluster[1].etcfs("lock", "inside", "true", cwd=folder)
    expect(os.path.exists(cluster[2] / "through-a-link"), "the file of a link into the mount is created")


def one_command_at_a_time_runs_with_a_new_file(cluster):
    """Others have the file open before they wait, and flock(1) does not look whether it is still there."""
    n1, n2, n3 = cluster
    alone = f"mkdir '{cluster.folder}/alone' && sleep 0.1 && rmdir '{cluster.folder}/alone'"
    with subprocess.Popen([BUILDDIR / "etcfs", "lock", n1 / "fresh", f"echo; read go; {alone}"], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as first:
        first.stdout.readline()
        others = [subprocess.Popen([*program, node / "fresh", *words]) for program, node, words in (
            (["flock"], n2, ["sh", "-c", alone]), ([BUILDDIR / "etcfs", "lock"], n3, [alone]))]
        until(lambda: len(waiting(n1)) == 2, 20, "two commands wait")
        first.stdin.write(b"\n")
        first.stdin.close()
        expect(first.wait(scaled(20)) == 0, "the first command succeeds")
        others.append(subprocess.Popen([BUILDDIR / "etcfs", "lock", n1 / "fresh", alone]))
        expect([other.wait(scaled(20)) for other in others] == [0, 0, 0], "each command runs alone")


def a_paused_node_loses_its_locks(cluster):
    victim = cluster.followers()[0]
    other = next(node for node in cluster if node is not victim)
    with Open(victim / "paused", other / "paused", victim / "paused") as (old, new, late):
        fcntl.flock(old, fcntl.LOCK_EX)
        token = int(os.getxattr(victim / "paused", "user.etcfs.lock_token"))
        os.write(old, b"written under the lock, and not saved in time")
        victim.signal(signal.SIGSTOP)
        try:
            fcntl.flock(new, fcntl.LOCK_EX)
            os.write(new, b"the next one's")
            os.fsync(new)
        finally:
            victim.signal(signal.SIGCONT)
        expect(int(os.getxattr(other / "paused", "user.etcfs.lock_token")) > token, "the next holder's token is higher")
        expect(errno_of(os.fsync, old) == errno.EIO, "the old holder's data is refused")
        expect(errno_of(os.getxattr, victim / "paused", "user.etcfs.lock_token") == errno.EIO,
               "the old holder has no token")
        expect(errno_of(os.write, old, b"more") == errno.EIO, "the old holder cannot write")
        expect(errno_of(fcntl.flock, old, fcntl.LOCK_EX | fcntl.LOCK_NB) == errno.ENOLCK,
               "the old holder cannot lock again yet")
        expect(errno_of(fcntl.flock, old, fcntl.LOCK_UN) == errno.EIO, "the unlock reports the loss, too")
        expect(load(victim / "paused") == "the next one's", "the next holder's content stays")
        expect(errno_of(fcntl.flock, late, fcntl.LOCK_EX | fcntl.LOCK_NB) == errno.EAGAIN,
               "other processes on the node can still request the lock")
        os.close(new)
        fcntl.flock(old, fcntl.LOCK_EX)
        os.pwrite(old, b"starts again..", 0)
        os.fsync(old)
    expect(load(other / "paused") == "starts again..", "after the unlock the process can lock and write again")


def no_lock_is_left(cluster):
    until(lambda: not any(locks(node) for node in cluster), 2 * TTL, "all locks are released")


if __name__ == "__main__":
    run_groups(
        # A node that a busy machine stalls must not lose its locks, unless the case is about the lease.
        Group(SteadyCluster(3, lock_ttl="600s"), a_shared_number_is_raised_by_one_at_a_time,
              the_locks_of_a_killed_process_are_released, a_lock_is_free_as_soon_as_its_file_is_closed,
              a_handled_signal_fails_no_call_that_waits_for_nobody,
              a_waiter_is_interrupted, readers_share_and_a_writer_waits_for_them, byte_ranges_are_split_and_joined,
              the_lowest_lock_of_the_first_holder_is_named, a_process_loses_its_ranges_by_any_close,
              an_open_file_keeps_its_ranges, a_deadlock_across_nodes_is_detected, sqlite_counts_on_all_nodes,
              an_unlock_saves_first, a_mapping_loses_nothing_under_a_lock, ranges_of_one_page_are_locked_separately,
              a_lock_shows_the_newest_content, a_lock_outside_a_mount_leaves_no_file,
              one_command_at_a_time_runs_with_a_new_file, a_lease_with_locks_is_not_revoked_by_mistake,
              no_lock_is_left),
        Group(Cluster(3, lock_ttl=f"{TTL}s"), a_shared_number_is_correct_while_leadership_moves,
              a_killed_daemon_loses_its_locks, a_stop_releases_locks_and_a_reload_keeps_them,
              a_command_ends_before_others_have_its_lock, a_paused_node_loses_its_locks, no_lock_is_left,
              label="expiry"),
        needs=["flock"],
        essential=[the_locks_of_a_killed_process_are_released, readers_share_and_a_writer_waits_for_them,
                   byte_ranges_are_split_and_joined, a_deadlock_across_nodes_is_detected,
                   one_command_at_a_time_runs_with_a_new_file])
