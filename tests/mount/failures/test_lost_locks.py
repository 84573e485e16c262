#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A lock that ends with its daemon behaves like one that is lost in a partition, and health reports it."""

import contextlib
import errno
import fcntl
import os
import time

from lib import restarts
from lib.cluster import SteadyCluster
from lib.faults import wait_finding
from lib.harness import BUILDDIR, errno_of, expect, save, sh, try_close, until
from lib.runner import run

SECONDS = 60
ATTRIBUTES = "user.etcfs.lock_left", "user.etcfs.lock_token"


class Pair(SteadyCluster):
    """n1 is the only voter. n2 treats the kernel like Linux 6.1, which loses the requests of a crashed daemon."""

    def __init__(self):
        super().__init__(2, supervise=True, election_timeout="2s", lock_ttl="6s")

    def start(self):
        self[2].program = BUILDDIR / "tests/mount/faulty"
        self[2].prefix = ["env", f"FAULTY_CRASH={self[2].folder}", "FAULTY_NO_RESEND=yes", *self[2].prefix]
        super().start()


@contextlib.contextmanager
def _locked(path):
    fd = os.open(path, os.O_RDONLY | os.O_CREAT)
    try:
        fcntl.flock(fd, fcntl.LOCK_EX)
        yield fd
    finally:
        try_close(fd)


def _crash(node):
    restarts.wait_settled(node)
    restarts.crash(node)
    node.wait_ready()


def _stop_and_start(node):
    node.stop()
    node.ensure_running()


def _kill_and_start(node):
    node.kill()
    node.ensure_running()


def nobody_gets_a_lock_before_the_promised_time(cluster):
    for end in _crash, _stop_and_start, _kill_and_start:
        with _locked(cluster[2] / "promised") as fd:
            promised = time.monotonic() + int(os.getxattr(fd, ATTRIBUTES[0])) / 1000
            end(cluster[2])
            with _locked(cluster[1] / "promised"):
                expect(time.monotonic() > promised, f"{end.__name__}: {promised - time.monotonic():.1f} s were left")


def the_old_holder_learns_nothing_of_the_next_one(cluster):
    node = cluster[2]
    with contextlib.ExitStack() as first:
        old = first.enter_context(_locked(node / "token"))
        token = int(os.getxattr(old, ATTRIBUTES[1]))
        _crash(node)
        _crash(node)
        said = node.etcfs("lock", node / "token", f"touch {node.folder / 'ran'}", status=1)
        expect("was not run" in said and not (node.folder / "ran").exists(), f"nothing runs without a time: {said}")
        with _locked(node / "token") as new:
            restarts.restart(node)
            expect([errno_of(os.getxattr, old, name) for name in ATTRIBUTES] == [errno.EIO] * 2, "both attributes fail")
            first.close()
            until(lambda: not errno_of(os.getxattr, new, ATTRIBUTES[1]), SECONDS, "the new holder gets its token")
            expect(int(os.getxattr(new, ATTRIBUTES[1])) > token, "it is higher")


def a_close_that_the_crash_swallows_does_not_block_the_lock(cluster):
    node = cluster[2]
    restarts.wait_settled(node)
    served = restarts.serves(node)
    with _locked(node / "swallowed"):
        (node.folder / "crash-before-release").touch()
    restarts.wait_served(node, served)
    until(lambda: errno_of(os.getxattr, node / "swallowed", ATTRIBUTES[0]) == errno.ENODATA, SECONDS,
          "no holder is left")
    node.etcfs("lock", node / "swallowed", "true")


def health_and_the_log_name_what_a_crash_has_broken(cluster):
    node = cluster[2]
    _stop_and_start(node)
    save(node / "read", "text")
    with open(node / "read", "rb"), open(node / ".etcfs/status", "rb") as status:
        _crash(node)
        errno_of(status.close)
    expect("restart" not in wait_finding(node, "crashed", "n2"), "readers need no restart")
    sh(f"echo saved >{node / 'written'}")
    with _locked(node / "locked"):
        writer = os.open(node / "written", os.O_WRONLY | os.O_TRUNC)
        _crash(node)
        _crash(node)
        try_close(writer)
    restarts.restart(node)
    until(lambda: "lost a lock or an open file need a restart" in wait_finding(cluster[1], "crashed", "n2"), SECONDS,
          "another member reports it")
    for words in f"{node / 'locked'} pid={os.getpid()} ", f"{node / 'written'} ":
        expect(node.logged(f"file_broken path={words}") == 1, f"the log has {words} once")


if __name__ == "__main__":
    run(Pair(), nobody_gets_a_lock_before_the_promised_time, the_old_holder_learns_nothing_of_the_next_one,
        a_close_that_the_crash_swallows_does_not_block_the_lock, health_and_the_log_name_what_a_crash_has_broken)
