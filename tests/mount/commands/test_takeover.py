#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A daemon is restarted in place. Programs keep their open files, directories and watches, and wait for a moment."""

import contextlib
import errno
import fcntl
import json
import mmap
import os
import shutil
import signal
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lib import crashes
from lib.cluster import Cluster, expect_alike, is_mounted
from lib.harness import BUILDDIR, IS_EMULATED, Failure, errno_of, expect, load, of_threads, save, scaled, until
from lib.ledger import Ledger
from lib.manager import Manager
from lib.recorder import Recorder
from lib.restarts import RESTART_SECONDS, restart, serves, wait_served
from lib.runner import Group, run_groups

RESTARTS = 2 if IS_EMULATED else 10
# Since Linux 6.9, the kernel repeats requests that a daemon has not answered.
KERNEL_REPEATS = tuple(int(word) for word in os.uname().release.split(".")[:2]) >= (6, 9)


class Program:
    """Everything that a program can hold on a mount, at once."""

    def __init__(self, node, other):
        self.node, self.other = node, other
        self.folder = node / "held"
        os.makedirs(self.folder / "below")
        save(self.folder / "read", "first second third")
        save(self.folder / "mapped", "mapped")
        save(self.folder / "removed", "still here")
        os.mkfifo(self.folder / "pipe")
        self.reader = os.open(self.folder / "read", os.O_RDONLY)
        expect(os.read(self.reader, 6) == b"first ", "the program reads the beginning of the file")
        self.writer = os.open(self.folder / "written", os.O_RDWR | os.O_CREAT)
        self.removed = os.open(self.folder / "removed", os.O_RDONLY)
        os.unlink(self.folder / "removed")
        fd = os.open(self.folder / "mapped", os.O_RDONLY)
        self.mapped = mmap.mmap(fd, 6, prot=mmap.PROT_READ, flags=mmap.MAP_PRIVATE)
        os.close(fd)
        self.inode = os.stat(self.folder / "below").st_ino
        self.pipe, self.heard = os.open(self.folder / "pipe", os.O_RDWR), []
        self.blocked = threading.Thread(target=lambda: self.heard.append(os.read(self.pipe, 5)), daemon=True)
        self.blocked.start()
        os.chdir(self.folder / "below")

    def turn(self, number):
        os.write(self.writer, f"{number}\n".encode())
        os.pwrite(self.writer, f"{number}\n".encode(), 2 * number)
        expect(os.pread(self.removed, 100, 0) == b"still here", "a file without a name is readable")
        expect(os.getcwd() == str(self.folder / "below"), "the working directory keeps its path")
        expect(os.stat(".").st_ino == self.inode, "the working directory is the same one")
        save("../by-a-relative-path", str(number))
        expect(load(self.other / "held/by-a-relative-path") == str(number),
               "other nodes see a file saved by a relative path")
        expect(self.mapped[:6] == b"mapped" and not self.heard,
               "the mapping is readable, and the reader of the pipe still waits")

    def end(self):
        expect(os.read(self.reader, 100) == b"second third", "reading continues at the same position")
        os.close(self.writer)
        written = "".join(f"{number}\n" for number in range(RESTARTS))
        expect(load(self.other / "held/written") == written, "the file has the writes of all daemons")
        os.write(self.pipe, b"heard")
        self.blocked.join(scaled(10))
        expect(self.heard == [b"heard"], "the reader of the pipe gets its data")
        os.chdir("/")
        for fd in (self.reader, self.removed, self.pipe):
            os.close(fd)
        self.mapped.close()
        os.unlink(self.folder / "pipe")


def a_program_survives_ten_restarts_under_load(cluster):
    n1, n2 = cluster[1], cluster[2]
    os.makedirs(n1 / "watched/marks")
    save(n1 / "watched/state", "begin")
    recorder = Recorder({"dir": n1 / "watched", "file": n1 / "watched/state"}, n1 / "watched/marks")
    program = Program(n1, n2)
    with Ledger(list(cluster), "load") as ledger:
        for number in range(RESTARTS):
            remote = threading.Thread(target=lambda number=number: [save(n2 / "watched/state", f"{number}.{part}")
                                                                    for part in range(20)])
            remote.start()
            restart(n1)
            program.turn(number)
            remote.join()
            recorder.lines.clear()
            save(n2 / "watched/state", f"{number} last")
            recorder.wait_mark(n2 / "watched/marks", f"{number}")
            told = {line.split()[0] for line in recorder.lines}
            expect(told == {"dir", "file"}, f"both watches must get events after restart {number}: {recorder.lines}")
            expect(load(n1 / "watched/state") == f"{number} last", "the file has the content of the last event")
    print(f"       {ledger.summary()}")
    ledger.check(cluster)
    ledger.check_failures(cluster, ())
    program.end()
    recorder.end(n2 / "watched/marks")
    expect_alike(n1 / "held", n2 / "held")


def changes_during_a_restart_raise_their_events_afterwards(cluster):
    """Watchers get an event for every change that another node makes during the restart, in order."""
    n1, n2 = cluster[1], cluster[2]
    os.makedirs(n1 / "told/marks")
    recorder = Recorder({"dir": n1 / "told"}, n1 / "told/marks", mask="all")
    recorder.begin(n2 / "told/marks")
    n1.signal(signal.SIGUSR2)
    names = [f"file-{number:03}" for number in range(300)]
    for name in names:
        save(n2 / "told" / name, name)
    lines = recorder.end(n2 / "told/marks")
    created = [line.split()[-1] for line in lines if "CREATE" in line]
    expect(created == names, f"{len(created)} of {len(names)} files have an event, in this order: {created[:5]} ...")


def commands_wait_for_the_next_daemon(cluster):
    """No command fails, and a watch misses nothing."""
    n1, n2 = cluster[1], cluster[2]
    os.makedirs(n1 / "commands")
    save(n1 / "commands/first", "")
    begin = json.loads(n1.etcfs("log", "--json", "--limit", "1", "/commands"))["revision"]
    watch = subprocess.Popen([BUILDDIR / "etcfs", "--data-dir", n1.data, "watch", "--json",
                              "--revision", str(begin), "/commands"], stdout=subprocess.PIPE, text=True)
    restarts = threading.Thread(target=lambda: [restart(n1) for _ in range(3)])
    restarts.start()
    puts = 0
    while restarts.is_alive():
        n1.etcfs("put", "/commands/asked", str(puts))
        save(n2 / "commands/elsewhere", str(puts))
        puts += 1
    restarts.join()
    save(n2 / "commands/last", "")
    told = []
    while not told or told[-1] != "/commands/last":
        change = json.loads(watch.stdout.readline()).get("change", {})
        told += [event["record"]["key"] for event in change.get("events", [])]
    watch.terminate()
    watch.communicate()
    wanted = ["/commands/first", *["/commands/asked", "/commands/elsewhere"] * puts, "/commands/last"]
    expect(list(dict.fromkeys(told)) == list(dict.fromkeys(wanted)) and told.count("/commands/asked") == puts,
           f"there were {puts} puts and as many saves, but the watch printed {told}")


def locks_and_lock_requests_survive_a_restart(cluster):
    n1, n2 = cluster[1], cluster[2]
    save(n1 / "lock", "")
    holder, other = os.open(n1 / "lock", os.O_RDWR), os.open(n2 / "lock", os.O_RDWR)
    fcntl.flock(holder, fcntl.LOCK_EX)
    waits = subprocess.Popen(["flock", n1 / "lock", "echo", "has it"], stdout=subprocess.PIPE)
    until(lambda: os.path.lexists(f"/proc/{waits.pid}/fd/3") and "request_wait" in load(f"/proc/{waits.pid}/wchan"), 10,
          "another process has opened the file, and waits for the lock")
    for _ in range(2):
        restart(n1)
        expect(errno_of(fcntl.flock, other, fcntl.LOCK_EX | fcntl.LOCK_NB) == errno.EAGAIN, "the lock is still held")
        expect(waits.poll() is None or not KERNEL_REPEATS, "the other process still waits")
    fcntl.flock(holder, fcntl.LOCK_UN)
    expect(waits.communicate(timeout=scaled(RESTART_SECONDS))[0] == (b"has it\n" if KERNEL_REPEATS else b""),
           "the waiting process gets the lock")
    fcntl.flock(other, fcntl.LOCK_EX)
    os.close(holder)
    os.close(other)


def mappings_lose_no_update_under_a_lock(cluster):
    """If a program releases a lock while no daemon serves, the next daemon writes the pages of its mapping. Before
    Linux 6.9, the last daemon does."""
    save(cluster[1] / "counted", "0" * 20)
    stopping = threading.Event()

    def count(node):
        fd, turns = os.open(node / "counted", os.O_RDWR), 0
        with mmap.mmap(fd, 20) as mapped:
            while not stopping.is_set():
                while errno_of(fcntl.lockf, fd, fcntl.LOCK_EX) == errno.ENOLCK:
                    expect(not KERNEL_REPEATS, "the next daemon is asked for the lock")
                mapped[:] = f"{int(mapped[:]) + 1:020}".encode()
                fcntl.lockf(fd, fcntl.LOCK_UN)
                turns += 1
        os.close(fd)
        return turns

    with ThreadPoolExecutor() as pool:
        counts = [pool.submit(count, node) for node in (cluster[1], cluster[2])]
        try:
            for _ in range(RESTARTS):
                restart(cluster[1])
        finally:
            stopping.set()
    turns = [each.result() for each in counts]
    expect(int(load(cluster[2] / "counted")) == sum(turns), f"{turns} were counted as {load(cluster[2] / 'counted')}")


def hard_links_survive_a_restart(cluster):
    """Hard links: names are added and removed during restarts. The file is open through one name, and watched through
    another."""
    n1, n2 = cluster[1], cluster[2]
    os.makedirs(n1 / "linked/marks")
    os.makedirs(n1 / "linked/in")
    save(n1 / "linked/a", "first")
    os.link(n1 / "linked/a", n1 / "linked/in/b")
    os.link(n1 / "linked/a", n1 / "linked/in/c")
    recorder = Recorder({"dir": n1 / "linked/in", "file": n1 / "linked/in/b"}, n1 / "linked/marks")
    recorder.begin(n2 / "linked/marks")
    fd = os.open(n1 / "linked/a", os.O_RDWR)
    os.write(fd, b"FIRST")
    for number, (change, links, left, told) in enumerate((
            (lambda: os.unlink(n2 / "linked/a"), 2, "in/b", {"file ATTRIB"}),
            (lambda: os.link(n2 / "linked/in/c", n2 / "linked/in/d"), 3, "in/d", {"dir CREATE d", "file ATTRIB"}),
            (lambda: os.unlink(n2 / "linked/in/b"), 2, "in/c", {"dir DELETE b", "file ATTRIB"}),
            (lambda: os.rename(n2 / "linked/in/c", n2 / "linked/e"), 2, "e", {"dir MOVED_FROM c", "file MOVE_SELF"}),
            (lambda: os.unlink(n2 / "linked/in/d"), 1, "e", {"dir DELETE d", "file ATTRIB"}),
            (lambda: os.unlink(n2 / "linked/e"), 0, None, {"file ATTRIB"}))):
        recorder.lines.clear()
        served = serves(n1)
        n1.signal(signal.SIGUSR2)
        change()
        wait_served(n1, served)
        os.pwrite(fd, str(number).encode(), 0)
        os.fsync(fd)
        if left:
            expect(load(n2 / "linked" / left) == f"{number}IRST",
                   f"change {number}: writes to the open file must appear under the remaining name")
        until(lambda links=links: os.fstat(fd).st_nlink == links, 10, f"change {number}: {links} names must be left")
        recorder.wait_mark(n2 / "linked/marks", f"{number}")
        expect(told <= {line.partition(" cookie")[0] for line in recorder.lines},
               f"change {number}: watchers must get {told}, but have {recorder.lines}")
    expect(os.pread(fd, 9, 0) == b"5IRST", "the open file is readable without a name")
    os.close(fd)
    lines = recorder.end(n2 / "linked/marks")
    expect("file DELETE_SELF" in lines, f"closing the last descriptor must remove the file: {lines}")


def a_program_stays_in_a_folder_for_long_names(cluster):
    """The store has no such folder, so the next daemon gets it from the previous one."""
    long = "l" * 256
    folder = cluster[1] / f"long/.etcfs:l{long[:60]}"
    os.makedirs(folder)
    directory = os.open(folder, os.O_RDONLY)
    restart(cluster[1])
    with open(os.open(long[60:], os.O_WRONLY | os.O_CREAT, dir_fd=directory), "w", encoding="utf-8") as file:
        file.write("found")
    expect(os.listdir(directory) == [long[60:]], "the new file is in the folder")
    os.close(directory)
    expect(load(cluster[2] / f"long/.etcfs:l{long[:60]}/{long[60:]}") == "found",
           "another node has the file in the same folder")


def programs_wait_until_a_daemon_has_caught_up(cluster):
    """Without the others, no daemon can catch up. So programs wait, even if the usual timeouts are short, and through
    several restarts if the kernel repeats their requests."""
    n3, others = cluster[3], cluster.nodes[:2]
    usual = dict(n3.options)
    n3.stop()
    # The timeouts are short, but enough for a save on a busy machine.
    n3.options.update(reads="linearizable", read_timeout="1500ms", write_timeout="1500ms")
    n3.start().wait_ready()
    os.makedirs(n3 / "late")
    fd = os.open(n3 / "late/closed", os.O_WRONLY | os.O_CREAT)
    os.fsync(fd)
    late = n3 / "late"
    asks = {"stat": f"stat -c %F '{late}'", "list": f"ls '{late}' >/dev/null && echo listed",
            "save": f"echo saved >'{late}/saved' && cat '{late}/saved'", "lock": f"flock '{late}/lock' echo locked"}
    with _stopped(others):
        restart(n3)
        waiting = {name: subprocess.Popen(["sh", "-c", ask], stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
                   for name, ask in asks.items()}
        os.write(fd, b"closed")
        closing = ThreadPoolExecutor(1).submit(os.close, fd)
        until(lambda: not os.path.lexists(f"/proc/self/fd/{fd}"), 10,
              "the file is being closed, so that no child process inherits the descriptor")
        for _ in range(2):
            for _ in range(3):  # each command takes as long as the usual timeout
                expect("no quorum" in n3.etcfs("get", "/late/saved", status=None), "commands fail without a quorum")
            expect(not closing.done() and all(ask.poll() is None for ask in waiting.values()), "programs wait")
            if KERNEL_REPEATS:
                restart(n3)
    told = {name: ask.communicate(timeout=scaled(RESTART_SECONDS))[0].decode() for name, ask in waiting.items()}
    expect(told == {"stat": "directory\n", "list": "listed\n", "save": "saved\n", "lock": "locked\n"},
           f"the waiting programs must get their answers: {told}")
    closing.result(scaled(RESTART_SECONDS))
    expect(load(cluster[1] / "late/closed") == "closed", "the file that was closed meanwhile is saved")
    with _stopped(others):
        until(lambda: errno_of(os.stat, n3 / "late/saved") == errno.EIO, 10,
              "later the usual timeouts are in force again")
    n3.stop()
    n3.options = usual
    n3.start().wait_ready()


def _waits_for_the_mount():
    return any("request_wait" in place for (place,) in of_threads("self", "wchan"))


def a_save_that_waits_for_a_quorum_survives_a_restart(cluster):
    """A save may wait for longer than a restart may take. Then the next daemon continues with it."""
    n3, others = cluster[3], cluster.nodes[:2]
    fd = os.open(n3 / "patient", os.O_WRONLY | os.O_CREAT)
    os.fsync(fd)
    with _stopped(others):
        os.write(fd, b"saved")
        saving = ThreadPoolExecutor(1).submit(os.fsync, fd)
        until(_waits_for_the_mount, 10, "the save waits")
        restart(n3)
    failed = errno_of(saving.result, RESTART_SECONDS)
    expect(failed == 0 or not KERNEL_REPEATS, f"the save must succeed: {errno.errorcode.get(failed)}")
    os.close(fd)
    expect(load(cluster[1] / "patient") == "saved", "the file is saved")


@contextlib.contextmanager
def _stopped(nodes):
    for node in nodes:
        node.signal(signal.SIGSTOP)
    try:
        yield
    finally:
        for node in nodes:
            node.signal(signal.SIGCONT)


def a_new_program_at_the_same_path_takes_over(cluster):
    n3 = cluster[3]
    save(n3 / "open", "content")
    copy = cluster.folder / "next" / "etcfsd"
    copy.parent.mkdir()
    shutil.copy(n3.program.resolve(), copy)
    fd = os.open(n3 / "open", os.O_RDONLY)
    n3.program.unlink()
    n3.program.symlink_to(copy)
    restart(n3)
    expect(Path(f"/proc/{n3.process.pid}/exe").resolve() == copy, "the process runs the new program")
    expect(os.read(fd, 10), "the new program serves files that were opened before")
    os.close(fd)


PASSES_CHECK = 'for word; do [ "$word" != --check ] || exit 0; done'


def no_program_waits_longer_than_the_takeover_timeout(cluster):
    """A new daemon that never serves, and one that ends at once although it had accepted its options: the kernel gives
    an error to all waiting programs."""
    n3 = cluster[3]
    save(n3 / "open", "content")
    usual = n3.program.resolve()
    for script, status in (("exec sleep 1000", -signal.SIGALRM), ("exit 7", 7)):
        fd = os.open(n3 / "open", os.O_RDONLY)
        stub = cluster.folder / "stub"
        save(stub, f"#!/bin/sh\n{PASSES_CHECK}\n{script}\n")
        stub.chmod(0o755)
        n3.program.unlink()
        n3.program.symlink_to(stub)
        crashes.excuse(n3.process)
        n3.signal(signal.SIGUSR2)
        expect(n3.process.wait(scaled(RESTART_SECONDS)) == status,
               f"the process ended with status {n3.process.returncode}, not {status}")
        expect(errno_of(os.pread, fd, 1, 0) in (errno.ENOTCONN, errno.ECONNABORTED), "the open file returns an error")
        until(lambda: errno_of(os.stat, n3.mount) != 0, 1, "stat fails when the read lease has ended")
        expect(errno_of(os.stat, n3.mount) in (errno.ENOTCONN, errno.ECONNABORTED), "the mount returns an error")
        os.close(fd)
        n3.program.unlink()
        n3.program.symlink_to(usual)
        n3.start().wait_ready()
        expect(load(n3 / "open"), "the next start mounts the filesystem again")


def a_service_manager_keeps_the_mount_between_two_daemons(cluster):
    """The process that starts the daemon must not hold anything on the mount, or it would wait for the daemon that it
    is about to start. So separate programs use the mount."""
    n1, n3 = cluster[1], cluster[3]
    manager = Manager(cluster.folder)
    n3.stop()
    manager.start(n3)
    n3.wait_ready()
    script = 'exec 3>"$0"; printf "one " >&3; echo; read -r _; printf two >&3'
    writer = subprocess.Popen(["bash", "-c", script, n3 / "two halves"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    expect(writer.stdout.readline() == b"\n", "the first half is written")
    n3.signal(signal.SIGUSR1)
    expect(n3.process.wait(scaled(RESTART_SECONDS)) == 0 and is_mounted(n3.mount),
           "the daemon has ended, but the mount still exists")
    expect(len(manager.kept) == 2, f"the manager has {manager.kept}")
    asks = subprocess.Popen(["stat", "-c", "%s", n3 / "two halves"], stdout=subprocess.PIPE)
    manager.start(n3)
    expect(asks.communicate(timeout=scaled(RESTART_SECONDS))[0] == b"4\n",
           "the next daemon answers a request from the time without a daemon")
    writer.communicate(b"go on\n", timeout=scaled(RESTART_SECONDS))
    expect(load(n1 / "two halves") == "one two", "the file has the writes through both daemons")
    until(lambda: not manager.kept, RESTART_SECONDS, "the daemon has taken back all descriptors")
    n3.stop()
    n3.start().wait_ready()


def a_daemon_says_that_the_service_manager_has_lost_the_mount(cluster):
    """On RHEL, SELinux does not let systemd receive /dev/fuse."""
    n3, manager = cluster[3], Manager(cluster.folder / "n3")
    n3.stop()
    starts = n3.logged(" ready ")
    manager.start(n3)
    n3.wait_logged(" ready ", starts)
    expect(not n3.logged("mount_not_kept"), "an ordinary start has no warning")
    n3.signal(signal.SIGUSR1)
    n3.process.wait(scaled(RESTART_SECONDS))
    os.close(manager.kept.pop("etcfs-connection"))
    manager.start(n3)
    n3.wait_ready().wait_logged("mount_not_kept")
    until(lambda: not manager.kept, RESTART_SECONDS, "the store has room for the next restart")
    n3.stop()
    n3.start().wait_ready()


def a_stop_after_a_restart_unmounts(cluster):
    n2 = cluster[2]
    restart(n2)
    n2.stop()
    expect(not is_mounted(n2.mount), "the mount is gone")
    n2.start().wait_ready()


class Replaceable(Cluster):
    """Each node's program is a symbolic link that a case can change."""

    def __enter__(self):
        self.starts = False
        super().__enter__()
        for node in self:
            link = node.folder / "etcfsd"
            link.symlink_to(node.program)
            node.program = link
        try:
            self.start()
        except BaseException as error:
            self.__exit__(Failure, error, None)
            raise
        return self


if __name__ == "__main__":
    patient = {"takeover_timeout": f"{scaled(20):.0f}s", "write_timeout": f"{scaled(30):.0f}s"}
    run_groups(
        Group(Replaceable(3, **patient), a_program_survives_ten_restarts_under_load,
              changes_during_a_restart_raise_their_events_afterwards, commands_wait_for_the_next_daemon,
              locks_and_lock_requests_survive_a_restart, mappings_lose_no_update_under_a_lock,
              hard_links_survive_a_restart, a_program_stays_in_a_folder_for_long_names,
              programs_wait_until_a_daemon_has_caught_up, a_save_that_waits_for_a_quorum_survives_a_restart,
              a_new_program_at_the_same_path_takes_over,
              a_service_manager_keeps_the_mount_between_two_daemons,
              a_daemon_says_that_the_service_manager_has_lost_the_mount, a_stop_after_a_restart_unmounts),
        Group(Replaceable(3, takeover_timeout="5s"), no_program_waits_longer_than_the_takeover_timeout),
        essential=[changes_during_a_restart_raise_their_events_afterwards,
                   locks_and_lock_requests_survive_a_restart, a_new_program_at_the_same_path_takes_over])
