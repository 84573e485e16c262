# SPDX-License-Identifier: Apache-2.0
"""A cluster of real daemons with real mounts, in its own directory. It leaves nothing behind.

    with Cluster(3) as cluster: ...

Nodes are called n1, n2, ... A node is ready once its mount answers a linearizable read. If an exception leaves the
block, the logs of all nodes are printed. Otherwise the daemons are asked to stop, and must stop cleanly. A daemon
that crashes fails the test in any case (lib/crashes.py), and so does one that loses an event (lib/lost_events.py).
"""

import contextlib
import errno
import fcntl
import functools
import itertools
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
import tempfile
from pathlib import Path

from lib import crashes, lost_events
from lib.harness import BUILDDIR, SLOW, Failure, children, errno_of, expect, has_exited, of_threads, scaled, sh, until
from lib.metrics import Metrics

DATA_BYTES_MAX = 2 << 30  # so that a leaking daemon is killed, and not the machine
HEAD_BYTES = 1 << 20  # of a program; they contain the names of its libraries
READY_SECONDS = 30
STOP_SECONDS = 30
STEADY_ELECTION_TIMEOUT = "5s"
LOG_LINES_SHOWN = 80
REMOVED = 3  # the exit status of a daemon that was removed from the cluster


class Ports:
    """A locked block of ports, below those that the kernel assigns. No other script takes them while this object
    exists. The lock is an abstract socket: like the ports, it belongs to the network namespace."""

    FIRST, LAST, BLOCK = 23000, 32000, 16

    def __init__(self):
        for first in range(self.FIRST, self.LAST, self.BLOCK):
            self._lock = socket.socket(socket.AF_UNIX)
            if errno_of(self._lock.bind, f"\0etcfs-test-ports/{first}"):
                continue
            self._rest = [port for port in range(first, first + self.BLOCK) if _is_free(port)]
            if len(self._rest) == self.BLOCK:
                return
        raise Failure("no free block of ports")

    def take(self):
        return self._rest.pop(0)


def _is_free(port):
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
        return True


def _top_mount(path):
    """The id and the type of the mount that programs find at a path; None: there is none. A mount can be put beneath
    another one, so the order of the lines says nothing."""
    with open("/proc/self/mountinfo", encoding="utf-8") as file:
        stack = [words for line in file if (words := line.split())[4] == str(path)]
    covered = {words[1] for words in stack}
    return next(((words[0], words[words.index("-") + 1]) for words in stack if words[0] not in covered), None)


def is_mounted(path):
    return _top_mount(path) is not None


@functools.cache
def is_sanitized():
    """Sanitizers map terabytes for their shadow memory, and keep freed memory."""
    with open(BUILDDIR / "etcfsd", "rb") as program:
        return b"san.so" in program.read(HEAD_BYTES)


class Node:
    def __init__(self, name, folder, ports):
        self.name, self.folder, self.host, self.scheme = name, folder, "127.0.0.1", "tcp"
        self.data, self.mount, self.log = folder / "data", folder / "mnt", folder / "log"
        self.peer_port, self.client_port = ports.take(), ports.take()
        self.mount.mkdir(parents=True)
        self.program, self.is_new, self._ready_before = BUILDDIR / "etcfsd", False, 0
        self.process, self.prefix = None, ["setpriv", "--pdeathsig", "KILL"]
        if not is_sanitized():
            self.prefix += ["prlimit", f"--data={DATA_BYTES_MAX}"]
        self.options = {"name": name, "data_dir": self.data, "mount": self.mount, "initial_cluster": self.peer,
                        "listen_client_urls": self.client_url}

    def __truediv__(self, name):
        return self.mount / name

    @property
    def process(self):
        return self._process

    @process.setter
    def process(self, process):
        self._process = process
        if process:
            crashes.watch(process, self.name, self.log)
            lost_events.watch(self.log)

    @property
    def peer_url(self):
        return f"{self.scheme}://{self.host}:{self.peer_port}"

    @property
    def peer(self):
        return f"{self.name}={self.peer_url}"

    @property
    def client_url(self):
        return f"http://127.0.0.1:{self.client_port}"

    def command(self, **changes):
        """The daemon's command line with changed options (None: left out; True: a switch)."""
        words = [str(self.program)]
        for option, value in {**self.options, **changes}.items():
            if value is True:
                words.append("--" + option.replace("_", "-"))
            elif value is not None:
                words += ["--" + option.replace("_", "-"), str(value)]
        return words

    def start(self):
        """Starts the daemon. It ends with the calling thread in any case."""
        expect(not self.is_running, f"{self.name} is already running")
        self.is_new, self._ready_before = not (self.data / "identity").exists(), self.logged(" ready after_ms")
        with open(self.log, "a", encoding="utf-8") as log:
            self.process = subprocess.Popen([*self.prefix, *self.command()], stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log, start_new_session=True, env=crashes.environment())
        return self

    @property
    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def is_ready(self):
        expect(self.is_running, f"{self.name} ended with status {self.process.returncode}")
        # The answer must come from the mount of this start: the local copy, which may still cover it, and the directory
        # below have no such name either.
        mount = _top_mount(self.mount)
        if not mount or not mount[1].startswith("fuse"):
            return False
        answers = errno_of(os.stat, self.mount / "no such name") == errno.ENOENT
        return answers and self._is_current() and _top_mount(self.mount) == mount

    def _is_current(self):
        """Without a quorum, the mount answers from its last state."""
        try:
            return b"serving its last state" not in (self.mount / ".etcfs/health").read_bytes()
        except OSError:
            return False

    def wait_ready(self, seconds=READY_SECONDS):
        until(self.is_ready, seconds, f"{self.name} is ready")
        if self.is_new:  # A founder stores the cluster's settings, which must not surprise a case as a new revision.
            self.wait_logged(" ready after_ms", self._ready_before, seconds)
            self.is_new = False
        return self

    def ensure_running(self):
        return (self if self.is_running else self.start()).wait_ready()

    def ensure_stopped(self):
        if self.is_running:
            self.stop()

    def daemon_pid(self):
        """With the option `supervise`, self.process is the supervisor, and the daemon is its child."""
        if not self.options.get("supervise"):
            return self.process.pid

        def daemons():
            expect(self.is_running, f"the supervisor of {self.name} ended with status {self.process.returncode}")
            return children(self.process.pid)
        return until(daemons, READY_SECONDS, f"{self.name} has a daemon")[0]

    def signal(self, number):
        """A supervisor forwards signals to its daemon. Those that it cannot catch go to both processes."""
        if self.options.get("supervise") and self.is_running and number in (signal.SIGKILL, signal.SIGSTOP):
            self.process.send_signal(signal.SIGSTOP)
            until(lambda: self._has_stopped(self.process.pid), STOP_SECONDS, f"{self.name}'s supervisor has stopped")
            for pid in children(self.process.pid):
                os.kill(pid, number)
        self.process.send_signal(number)
        if number == signal.SIGSTOP:
            until(self._has_stopped, STOP_SECONDS, f"{self.name} has stopped")

    def _has_stopped(self, pid=None):
        """The other threads run on until one has taken the signal. After that, none leaves the kernel."""
        return not self.is_running or any(text.rpartition(") ")[2][:1] in ("T", "t")
                                          for (text,) in of_threads(pid or self.daemon_pid(), "stat"))

    def kill(self):
        self.signal(signal.SIGCONT)
        daemons = children(self.process.pid) if self.options.get("supervise") else []
        self.signal(signal.SIGKILL)
        self.process.wait(scaled(STOP_SECONDS))
        until(lambda: all(map(has_exited, daemons)), STOP_SECONDS, f"the daemon of {self.name} has exited")

    def stop(self):
        """Stops the daemon as an operator does. It must unmount and exit with status 0."""
        self.signal(signal.SIGTERM)
        status = self.process.wait(scaled(STOP_SECONDS))
        expect(status == 0, f"{self.name} stopped with status {status}")
        expect(not is_mounted(self.mount), f"{self.name} left its mount behind")

    def wait_removed(self, seconds=STOP_SECONDS):
        """Waits until the daemon has learned that it was removed. It must say so, unmount, and exit with its own
        status."""
        status = self.process.wait(scaled(seconds))
        said = self.log_tail()
        expect(status == REMOVED and "removed" in said, f"{self.name} ended with status {status}:\n{said}")
        expect(not is_mounted(self.mount), f"{self.name} left its mount behind")

    def forget(self):
        """Loses the data, and the mark that it has had any, as if the machine was installed again."""
        shutil.rmtree(self.data)
        for mark in self.marks():
            mark.unlink()

    def marks(self):
        """The files by which the node knows that it has run."""
        paths = [Path(f"{self.options[option]}.has-run") for option in ("config_file", "data_dir")
                 if self.options.get(option)]
        paths += [Path(self.options["certificates"], "has-run")] if self.options.get("certificates") else []
        return [path for path in paths if path.exists()]

    def clean(self):
        if self.is_running:
            self.kill()
        while is_mounted(self.mount):
            if subprocess.run(["umount", "-l", self.mount], check=False).returncode:
                break
        clear_immutable(self.mount)

    def etcfs(self, *words, status=0, seconds=60, cwd=None):
        """The output of etcfs for this node (status None: any exit status)."""
        command = [BUILDDIR / "etcfs", "--data-dir", self.data, *words]
        done = subprocess.run([str(word) for word in command], text=True, timeout=scaled(seconds), check=False,
                              cwd=cwd, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        expect(status in (None, done.returncode), f"{self.name}$ etcfs {' '.join(map(str, words))}\n{done.stdout}"
                                          f"(exit status {done.returncode}, not {status})")
        return done.stdout

    def status(self):
        return json.loads(self.etcfs("status", "--json", status=None))  # 1 without a quorum

    def members(self):
        """The members as this node knows them: their part of the status, by name."""
        return {member["name"]: member for member in self.status()["members"]}

    def voters(self):
        return {name for name, member in self.members().items() if member["voter"]}

    def helpers(self, name="etcfs-replay"):
        """The pids of the daemon's helpers that repeat changes. "etcfs-names" makes the kernel forget names."""
        def name_of(pid):
            with contextlib.suppress(OSError):
                return Path(f"/proc/{pid}/comm").read_text(encoding="ascii").strip()
            return None
        return [pid for pid in children(self.daemon_pid()) if name_of(pid) == name]

    @contextlib.contextmanager
    def without_replay(self):
        """Stops the daemon's helpers meanwhile, so that no change of another node is repeated here."""
        helpers = self.helpers()
        expect(helpers, f"{self.name} has a helper")
        for pid in helpers:
            os.kill(pid, signal.SIGSTOP)
        try:
            yield
        finally:
            for pid in helpers:
                os.kill(pid, signal.SIGCONT)

    def requests_for(self, action, *arguments, times=100):
        """How many requests the kernel sends for the action, on average. The daemon reads each with one system call.
        Its other work counts, too, so the result is a little too high."""
        def reads():
            return int(Path(f"/proc/{self.daemon_pid()}/io").read_text("ascii").split("syscr:")[1].split()[0])
        before = reads()
        for _ in range(times):
            action(*arguments)
        return (reads() - before) / times

    def logged(self, text):
        """How often the log contains the text, over all starts of the node."""
        return self.log.read_text(errors="replace").count(text) if self.log.exists() else 0

    def wait_logged(self, text, more_than=0, seconds=READY_SECONDS):
        """A daemon may log an event after it has answered, or changed its status. For a new one, pass logged()."""
        until(lambda: self.logged(text) > more_than, seconds, f"{self.name} has logged {text!r}")

    def wait_idle(self, seconds=READY_SECONDS):
        """Waits until the node has applied all that it knows to be committed, and has no background work that changes
        what a case sees: no snapshot, no conversion, and no events left to raise on the mount."""
        def is_idle():
            status = self.status()
            if status["applied"] < status["commit"] or status["snapshot_busy"] or status["converting"]:
                return False
            return not status["mount"] or Metrics(self).value("etcfs_replay_queue") == 0
        until(is_idle, seconds, f"{self.name} is idle")

    def log_tail(self):
        lines = self.log.read_text(errors="replace").splitlines() if self.log.exists() else []
        return "\n".join(f"{self.name}| {line}" for line in lines[-LOG_LINES_SHOWN:])


def clear_immutable(folder):
    """A killed daemon leaves the directory under its mount immutable (FS_IOC_SETFLAGS, Linux)."""
    get_flags, set_flags, immutable = 0x80086601, 0x40086602, 0x10
    with contextlib.suppress(OSError):
        fd = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
        try:
            flags = struct.unpack("i", fcntl.ioctl(fd, get_flags, b"\0" * 4))[0]
            fcntl.ioctl(fd, set_flags, struct.pack("i", flags & ~immutable))
        finally:
            os.close(fd)


class Cluster:
    def __init__(self, count, starts=True, **options):
        """Options are those of the daemon, with underscores. starts=False: each case starts its nodes itself."""
        self.count, self.options, self.starts = count, options, starts

    def __enter__(self):
        self.folder = Path(tempfile.mkdtemp(prefix="etcfs-test."))
        try:
            self.ports = Ports()
            self.nodes = [Node(f"n{i + 1}", self.folder / f"n{i + 1}", self.ports) for i in range(self.count)]
            peers = ",".join(node.peer for node in self.nodes)
            for node in self.nodes:
                node.options.update(initial_cluster=peers, **self.options)
            if self.starts:
                self.start()
        except BaseException:
            self._show_logs()
            self._clean()
            raise
        return self

    def __exit__(self, kind, *_):
        try:
            if kind is None:
                for node in self.running:
                    node.stop()
        except BaseException:
            kind = Failure
            raise
        finally:
            if kind is not None:
                self._show_logs()
            self._clean()

    def _show_logs(self):
        print("\n".join(node.log_tail() for node in getattr(self, "nodes", [])), flush=True)

    def _clean(self):
        for node in getattr(self, "nodes", []):
            node.clean()
        try:
            crashes.expect_none()
            lost_events.expect_none()
        finally:
            shutil.rmtree(self.folder, ignore_errors=True)

    def __iter__(self):
        return iter(self.nodes)

    def __getitem__(self, number):
        """cluster[1] is n1."""
        return self.nodes[number - 1]

    @property
    def running(self):
        return [node for node in self.nodes if node.is_running]

    def start(self):
        for node in self.nodes:
            if not node.is_running:
                node.start()
        for node in self.nodes:
            node.wait_ready()

    def join(self, member, scheme="tcp", program=None, **options):
        """Adds a node that joins the cluster through a member."""
        names = (f"n{number}" for number in itertools.count(len(self.nodes) + 1))
        name = next(name for name in names if not (self.folder / name / "mnt").exists())
        node = Node(name, self.folder / name, self.ports)
        node.scheme, node.program = scheme, program or node.program
        node.options.update(initial_cluster=None, join=member.peer_url, listen_peer_urls=node.peer_url, **self.options)
        node.options.update(options)
        self.nodes.append(node)
        return node.start()

    def wait_voters(self, *nodes, seconds=READY_SECONDS):
        """Waits until these nodes know that they vote, and nobody else."""
        ids = {node.status()["member_id"] for node in nodes}  # a member may have the name of the one that it replaces
        for node in nodes:
            until(lambda node=node: {member["id"] for member in node.status()["members"] if member["voter"]} == ids,
                  seconds, f"{node.name} knows that {sorted(node.name for node in nodes)} vote")

    def wait_applied(self, *nodes, seconds=READY_SECONDS):
        """Waits until these members, or all running ones, have applied every entry that one of those running has
        applied by now. This includes changes without a revision, such as those of members, users and leases."""
        index = max(node.status()["applied"] for node in self.running)
        for node in nodes or self.running:
            until(lambda node=node: node.status()["applied"] >= index, seconds, f"{node.name} has applied {index}")

    def kill_all(self):
        """Kills all daemons at once, so that none learns that the others have ended."""
        for node in self.running:
            node.process.kill()
        for node in self.nodes:
            if node.process:
                node.process.wait(scaled(STOP_SECONDS))

    def leader(self, seconds=READY_SECONDS):
        """The leader, as another node sees it, or as it sees itself if it is alone."""
        return until(self._leader_now, seconds, "there is a leader")

    def _leader_now(self):
        running = {node.name: node for node in self.running}
        for node in running.values():
            for member in node.status()["members"]:
                if member["role"] == "leader" and member["name"] in running:
                    return running[member["name"]]
        return None

    def followers(self):
        leader = self.leader()
        return [node for node in self.running if node is not leader]


class SteadyCluster(Cluster):
    """For scripts whose subject is not elections: n1 stays the leader, even if a busy machine stalls it for seconds.

    A new cluster of several members waits for a whole election timeout. So n1 begins alone, which takes no time, and
    the others join; of an even number, one does not vote. The timeout is still paid if the leader is killed, if a
    majority starts again, and when the last leader stops. No lease is shorter than one and a half timeouts."""

    def __init__(self, count, **options):
        # A daemon that is slow, as with sanitizers, needs longer for a large request, so its own deadlines grow too.
        stretched = {"read_timeout": f"{scaled(5):.0f}s", "write_timeout": f"{scaled(10):.0f}s"} if SLOW > 1 else {}
        super().__init__(count, **{"election_timeout": STEADY_ELECTION_TIMEOUT, **stretched, **options})

    def start(self):
        first, *others = self.nodes
        if first.process:
            super().start()
            return
        first.options["initial_cluster"] = first.peer
        first.start().wait_ready()
        for node in others:
            node.options.update(initial_cluster=None, join=first.peer_url, listen_peer_urls=node.peer_url)
        super().start()
        if len(self.nodes) % 2:
            self.wait_voters(*self.nodes)


class FaultyCluster(SteadyCluster):
    """Three daemons of tests/mount/faulty.c. A node applies nothing while its folder has a file called `stall`."""

    def __init__(self, bug=None, old_kernel=False, slow_stat=False, names_max=None):
        super().__init__(3)
        self.variables = [f"FAULTY_BUG={bug}"] * bool(bug) + ["FAULTY_OLD_KERNEL=yes"] * old_kernel
        self.variables += ["FAULTY_SLOW_STAT=yes"] * slow_stat + [f"FAULTY_NAMES_MAX={names_max}"] * bool(names_max)

    def start(self):
        for node in self.nodes:
            if not node.process:
                node.program = BUILDDIR / "tests/mount/faulty"
                node.prefix = ["env", *self.variables, f"FAULTY_STALL={node.folder / 'stall'}",
                               f"FAULTY_LATE_LISTING={node.folder / 'late'}", *node.prefix]
        super().start()


# The size of a directory depends on the filesystem, so it is left out.
LISTING = (r"find . -mindepth 1 -printf '%P\t%y\t%m\t%U:%G\t' \( -type d -o -printf %s \) -printf '\t%T@\t%l\n'"
           " | LC_ALL=C sort")


def listing(folder):
    """Name, type, mode, owner, size, modification time and link target of everything in a directory."""
    return sh(LISTING, cwd=folder)


def expect_alike(left, right):
    """Both must have the same content and the same listing."""
    sh(f"diff -r --no-dereference '{left}' '{right}'")
    expect_same_text(listing(left), listing(right), f"the listings of {left} and {right}")


def expect_same_text(left, right, what):
    if left == right:
        return
    there, here = set(left.splitlines()), set(right.splitlines())
    lines = [f"- {line}" for line in sorted(there - here)[:20]] + [f"+ {line}" for line in sorted(here - there)[:20]]
    raise Failure(f"{what} differ:\n" + "\n".join(lines))
