#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""One node of three is left. Linearizable reads and writes fail with the documented error after the documented time.
test_available.py covers the default read mode."""

import errno
import os
import signal
import subprocess
import time

from lib.cluster import Cluster
from lib.harness import errno_of, expect, load, save, scaled, sh, until
from lib.runner import Group, run_groups

READ_SECONDS, WRITE_SECONDS = 3, 4
SHELL_SECONDS = 2  # the write timeout in the case with shells
LATE_SECONDS = 6  # allows for a busy machine
BLOCKED_SECONDS = 0.5
PATIENT = f"{scaled(4 * LATE_SECONDS):.0f}s"  # so that only the signal can end a call in time


def alone(cluster, survivor):
    save(cluster[1] / "file", "content\n")
    expect(load(survivor / "file") == "content\n", "the survivor has the file")
    # Opened while there is a quorum, because otherwise no write could be tried.
    fd = os.open(survivor / "file", os.O_WRONLY)
    for node in cluster:
        if node is not survivor:
            node.kill()
    until(lambda: not survivor.status()["has_quorum"], 30, "the survivor knows that it is alone")
    return fd


def _timed(action, *arguments):
    start = time.monotonic()
    return errno_of(action, *arguments), time.monotonic() - start


def _expect_in_time(seconds, limit, what):
    expect(limit - 0.1 <= seconds < limit + scaled(LATE_SECONDS), f"{what} ended after {seconds:.1f} s, not {limit} s")


def _calls_fail_as_documented(cluster, survivor):
    fd = alone(cluster, survivor)
    error, seconds = _timed(load, survivor / "file")
    expect(error == errno.EIO, f"a read fails with {errno.errorcode.get(error, error)}, not EIO")
    _expect_in_time(seconds, READ_SECONDS, "a read")
    os.write(fd, b"changed!")
    error, seconds = _timed(os.close, fd)
    expect(error in (errno.EROFS, errno.EIO),
           f"a save fails with {errno.errorcode.get(error, error)}, not EROFS or EIO")
    _expect_in_time(seconds, WRITE_SECONDS, "a save")
    expect("Input/output error" in sh(f"cat '{survivor / 'file'}'", status=1), "cat reports the error")
    _answers_without_quorum(survivor)
    cluster.start()
    expected = {errno.EROFS: ("content\n",), errno.EIO: ("content\n", "changed!")}[error]
    expect(load(cluster[1] / "file") in expected,
           f"after {errno.errorcode[error]} it holds {load(cluster[1] / 'file')!r}")
    save(survivor / "file", "again\n")
    expect(load(cluster[2] / "file") == "again\n", "with a quorum, saves work again")


def _answers_without_quorum(survivor):
    start = time.monotonic()
    health = load(survivor / ".etcfs/health")
    status = survivor.etcfs("status", status=1)
    expect("quorum" in health.lower(), f".etcfs/health says {health!r}")
    expect("quorum" in status.lower(), f"etcfs status says:\n{status}")
    expect(all(name in status for name in ("n1", "n2", "n3")), f"etcfs status lists all members:\n{status}")
    expect(time.monotonic() - start < scaled(LATE_SECONDS), "both answer immediately")


def calls_on_a_follower_without_a_quorum_fail_as_documented(cluster):
    _calls_fail_as_documented(cluster, cluster.followers()[0])


def calls_on_a_leader_without_a_quorum_fail_as_documented(cluster):
    _calls_fail_as_documented(cluster, cluster.leader())


def ctrl_c_ends_a_blocked_call(cluster):
    survivor = cluster.followers()[0]
    os.close(alone(cluster, survivor))
    for command in (["cat", survivor / "file"], ["ls", survivor.mount], ["touch", survivor / "new"],
                    ["sh", "-c", f"echo x > '{survivor / 'file'}'"]):
        # The parent process may ignore SIGINT.
        words = ["env", "--default-signal=INT", *(str(word) for word in command)]
        process = subprocess.Popen(words, stderr=subprocess.DEVNULL, start_new_session=True)
        until(lambda process=process: "request_wait" in load(f"/proc/{process.pid}/wchan"), 30,
              f"{command} waits for the mount")
        start = time.monotonic()
        try:
            process.wait(BLOCKED_SECONDS)
            raise AssertionError(f"{command} did not block")
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGINT)
        process.wait(scaled(LATE_SECONDS))
        took = time.monotonic() - start - BLOCKED_SECONDS
        expect(process.returncode in (-signal.SIGINT, 128 + signal.SIGINT), f"{command}: status {process.returncode}")
        print(f"       {command[0]} ended {took * 1000:.0f} ms after SIGINT")
    cluster.start()


def without_a_quorum_shells_report_that_nothing_is_saved(cluster):
    """Shells ignore errors of close(2). With --reads=local, reads continue."""
    survivor, others = cluster[1], [cluster[2], cluster[3]]
    save(survivor / "told", "kept\n")
    held = os.open(survivor / "told", os.O_WRONLY | os.O_APPEND)
    for node in others:
        node.kill()
    until(lambda: not survivor.status()["has_quorum"], 30, "the node knows that it is alone")
    for shell in ("bash", "dash"):
        for name in ("told", "new"):
            begun = time.monotonic()
            said = sh(f"{shell} -c 'echo x > {name}'", cwd=survivor.mount, status=None)
            expect("Read-only" in said, f"{shell} must report the error: {said}")
            expect(time.monotonic() - begun < SHELL_SECONDS + scaled(LATE_SECONDS),
                   "the error comes in the documented time")
            expect(load(survivor / "told") == "kept\n" and not os.path.exists(survivor / "new"), "nothing was changed")
    error = errno_of(os.write, held, b"refused\n")
    expect(error == errno.EROFS, f"a write to an open file must fail with EROFS: {errno.errorcode.get(error, error)}")
    for node in others:
        node.start()
    until(lambda: errno_of(os.write, held, b"last\n") == 0, 30, "with a quorum, writes to the open file work again")
    os.close(held)
    sh("echo saved > new", cwd=survivor.mount)
    for node in cluster:
        until(lambda node=node: os.path.exists(node / "new") and load(node / "new") == "saved\n", 30,
              f"{node.name} has the new file")
        until(lambda node=node: load(node / "told") == "kept\nlast\n", 30, f"{node.name} has the accepted writes")


if __name__ == "__main__":
    run_groups(
        Group(Cluster(3, reads="linearizable", read_timeout=f"{READ_SECONDS}s", write_timeout=f"{WRITE_SECONDS}s"),
              calls_on_a_follower_without_a_quorum_fail_as_documented,
              calls_on_a_leader_without_a_quorum_fail_as_documented),
        Group(Cluster(3, reads="linearizable", read_timeout=PATIENT, write_timeout=PATIENT),
              ctrl_c_ends_a_blocked_call),
        Group(Cluster(3, reads="local", write_timeout=f"{SHELL_SECONDS}s"),
              without_a_quorum_shells_report_that_nothing_is_saved))
