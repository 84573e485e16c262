# SPDX-License-Identifier: Apache-2.0
"""Notices daemons that die of a signal that no test has sent, even if the test then starts them again, or never looks
at them. The runner asks after each case, and a cluster asks before it removes its directory."""

import os
import re
import shutil
import signal
import sys
import threading
from pathlib import Path

from lib.harness import BUILDDIR, expect

KEPT = BUILDDIR / "tests/crashes"
SENT_BY_TESTS = signal.SIGKILL, signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2
SHELL_STATUS = 128  # plus the signal: the exit status of a shell whose program was killed

_watched, _lock = {}, threading.Lock()


def environment():
    """For a daemon. By default, a sanitizer exits with status 1, which a test could take for an ordinary error."""
    names = "ASAN_OPTIONS", "UBSAN_OPTIONS"
    return {**os.environ, **{name: f"abort_on_error=1:{os.environ.get(name, '')}" for name in names}}


def watch(process, name, log):
    with _lock:
        _watched[process] = name, log


def excuse(process):
    """For a test that makes a daemon crash, and checks its status itself."""
    with _lock:
        _watched.pop(process, None)


def _signal_of(status):
    number = -status if status < 0 else status - SHELL_STATUS
    return signal.Signals(number) if 0 < number < signal.SIGRTMIN and number not in SENT_BY_TESTS else None


def _statuses(process, log):
    """A supervisor outlives its daemons, so their crashes show only in the log."""
    text = log.read_text(errors="replace") if "--supervise" in process.args and log.exists() else ""
    return [process.returncode, *(-int(number) for number in re.findall(r"daemon_crashed \S+ signal=(\d+)", text))]


def _keep(process, name, log):
    if not log.exists():
        return "its log was removed"
    KEPT.mkdir(parents=True, exist_ok=True)
    return f"its log is in {shutil.copy(log, KEPT / f'{Path(sys.argv[0]).stem}-{name}-{process.pid}.log')}"


def expect_none():
    """Fails once for each daemon that has crashed, and keeps a copy of its whole log."""
    with _lock:
        ended = [(process, *_watched.pop(process)) for process in list(_watched) if process.poll() is not None]
    crashes = [f"{name} died of {cause.name}; {_keep(process, name, log)}" for process, name, log in ended
               for status in _statuses(process, log) if (cause := _signal_of(status))]
    expect(not crashes, "\n".join(crashes))
