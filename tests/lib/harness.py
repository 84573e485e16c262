# SPDX-License-Identifier: Apache-2.0
"""The tools of every case: checks, skips, deadlines, commands and files.

ETCFS_TEST_SLOW multiplies every deadline. A function of tests/lib that takes `seconds` does that itself.
"""

import contextlib
import fcntl
import functools
import os
import re
import shutil
import subprocess
import sys
import threading
import time
from pathlib import Path

BUILDDIR = Path(os.environ.get("BUILDDIR") or Path(__file__).resolve().parents[2] / "build").resolve()
LINUX = tuple(int(number) for number in re.findall(r"\d+", os.uname().release)[:2])
IS_EMULATED = bool(os.environ.get("MACHINE_IS_EMULATED"))  # by tests/kernel: the machine has one slow processor
# etcfsd refuses a variable ETCFS_... that is none of its options, so child processes get this one by another name.
if "ETCFS_TEST_SLOW" in os.environ:
    os.environ["TEST_SLOW"] = os.environ.pop("ETCFS_TEST_SLOW")
SLOW = float(os.environ.get("TEST_SLOW") or 1)
POLL_SECONDS, POLL_SECONDS_MAX = 0.02, 0.15
# A long-lived namespace must not keep the mounts of other tests alive.
DROP_MOUNTS = "findmnt -rn -t fuse.etcfs -o TARGET | xargs -r umount -lc 2>/dev/null"

if not SLOW >= 1:
    sys.exit(f"ETCFS_TEST_SLOW must be at least 1, not {SLOW:g}")


class Failure(AssertionError):
    pass


class Skip(Exception):
    """The case cannot run on this machine; the message says why. Raised by a context, it skips all its cases."""


def need(*programs):
    """Skips the case unless these programs are installed."""
    path = f"{os.environ['PATH']}:/usr/sbin:/sbin"
    missing = [str(program) for program in programs if not shutil.which(program, path=path)]
    if missing:
        raise Skip(f"not installed: {' '.join(missing)}")


def need_mounts():
    """Skips the case unless it can mount FUSE as root. A container may have root and the device, but not the rights."""
    if os.geteuid() != 0:
        raise Skip("not root")
    if errno_of(lambda: os.close(os.open("/dev/fuse", os.O_RDWR))):
        raise Skip("/dev/fuse is missing, or cannot be opened")
    if subprocess.run(["unshare", "--mount", "true"], check=False, stderr=subprocess.DEVNULL).returncode:
        raise Skip("no CAP_SYS_ADMIN, or mounting is forbidden")


def expect(condition, text):
    if not condition:
        raise Failure(text)


def scaled(seconds):
    """A deadline on this machine, for a wait outside tests/lib: process.wait(scaled(10)). None stays None."""
    return seconds and seconds * SLOW


def until(condition, seconds, what):
    """Waits for a condition that has no event of its own. Returns the value of condition() once it is true. Many
    conditions start a process, so a long wait polls less often."""
    began, waited = time.monotonic(), 0
    while not (value := condition()):
        if waited > scaled(seconds):  # as of before this look, so a stall of the test itself cannot fail it
            raise Failure(f"not within {scaled(seconds):g} s: {what}")
        time.sleep(min(POLL_SECONDS + waited / 20, POLL_SECONDS_MAX))
        waited = time.monotonic() - began
    return value


def sh(command, cwd=None, seconds=60, status=0, env=None):
    """Returns the output of a shell command. Fails with it if the exit status is another one (None: any)."""
    done = subprocess.run(["bash", "-o", "pipefail", "-c", command], cwd=cwd, timeout=scaled(seconds), text=True,
                          check=False, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          errors="surrogateescape", env={**os.environ, "LC_ALL": "C", **(env or {})})
    expect(status in (None, done.returncode),
           f"$ {command}\n{done.stdout}(exit status {done.returncode}, not {status})")
    return done.stdout


def build_once(pattern, command, lock, since=0):
    """Runs the command, unless the build directory has a file that matches the pattern and is newer than the time
    `since`. Returns that file. Scripts run in parallel, so only one of those that name the same lock builds at a time.
    """
    def built():
        return [path for path in BUILDDIR.glob(pattern) if path.stat().st_mtime >= since]
    if not built():
        with open(BUILDDIR / f"{lock}.lock", "w", encoding="ascii") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            if not built():
                sh(command, seconds=3600)
    return min(built())


@functools.cache
def _product_time():
    """When the programs were last linked, or the packaging was last edited."""
    top = Path(__file__).resolve().parents[2]
    paths = (BUILDDIR / "etcfsd", BUILDDIR / "etcfs", *top.glob("packaging/**/*"), *top.glob("debian/**/*"))
    return max(path.stat().st_mtime for path in paths if path.is_file())


def make_package(pattern, arguments):
    """Builds a package, unless it is newer than the product. All packages share a lock, because each run of make
    replaces the source tarball from which they are built."""
    return build_once(pattern, f"make -C {BUILDDIR} {arguments}", "packages", since=_product_time())


def fetch(url, data=None, seconds=30):
    """The body of the answer to an HTTP request."""
    import urllib.request  # loading it takes a third of a script's start, and most scripts never need it
    with urllib.request.urlopen(url, data, timeout=scaled(seconds)) as answer:
        return answer.read().decode()


def spawn(command, log, **options):
    """Starts a program whose output goes to a file. It ends with the calling thread in any case."""
    return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *map(str, command)],
                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, **options)


def enter_namespace(*options):
    """Begins the script again under unshare with these options, and returns there. For `prepare` of the runner."""
    if not os.environ.get("TEST_IS_UNSHARED"):
        os.environ["TEST_IS_UNSHARED"] = "yes"
        if {"--mount", "--mount-proc"} & set(options):
            options += ("sh", "-c", f'{DROP_MOUNTS}; exec "$@"', "sh")
        os.execvp("unshare", ["unshare", *options, sys.executable, *sys.orig_argv[1:]])


def shifted_clocks(seconds):
    """Options for unshare that move the clocks since the boot. The kernel's offsets replace those that we may have."""
    rows = map(str.split, load("/proc/self/timens_offsets").splitlines())
    return ["--time", *(f"--{clock}={int(offset) + seconds}" for clock, offset, _ in rows)]


def hide_other_processes():
    """For `prepare` of the runner."""
    enter_namespace("--pid", "--fork", "--kill-child", "--mount-proc")


def of_threads(pid, *names):
    """For each thread of a process, the texts of these files in /proc. Leaves out a thread that ends meanwhile."""
    found = []
    for thread in os.listdir(f"/proc/{pid}/task"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            found.append([load(f"/proc/{pid}/task/{thread}/{name}") for name in names])
    return found


def children(pid):
    """The processes that the threads of a process have started."""
    with contextlib.suppress(OSError):
        return [int(word) for (text,) in of_threads(pid, "children") for word in text.split()]
    return []


def has_exited(pid):
    """Whether all threads of a process have exited, even if its parent has not waited for it."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return all("State:\tZ" in text and "Threads:\t1\n" in text for (text,) in of_threads(pid, "status"))
    return True


def errno_of(action, *arguments):
    """The errno with which a call fails; 0 if it succeeds."""
    try:
        action(*arguments)
    except OSError as error:
        return error.errno
    return 0


def save(path, text, flags=os.O_WRONLY | os.O_CREAT | os.O_TRUNC):
    """One save: open, write, close. Raises the error of any of these, especially of close."""
    fd, rest = os.open(path, flags, 0o644), text.encode()
    try:
        while rest:
            rest = rest[os.write(fd, rest):]
    except OSError:
        try_close(fd)
        raise
    os.close(fd)


def try_close(fd):
    try:
        os.close(fd)
    except OSError:
        pass


def append(path, text):
    save(path, text, os.O_WRONLY | os.O_CREAT | os.O_APPEND)


def load(path):
    with open(path, encoding="utf-8", errors="surrogateescape") as file:
        return file.read()


class Worker(threading.Thread):
    """Calls step() repeatedly until stop(), which raises the exception of step() if there was one."""

    def __init__(self, step):
        super().__init__(daemon=True)
        self._step, self._stopping, self._error = step, threading.Event(), None
        self.start()

    def run(self):
        try:
            while not self._stopping.is_set():
                self._step()
        except BaseException as error:  # stop() raises it again
            self._error = error

    def stop(self, seconds=60):
        self._stopping.set()
        self.join(scaled(seconds))
        expect(not self.is_alive(), f"a worker has not ended after {scaled(seconds):g} s")
        if self._error:
            raise self._error
