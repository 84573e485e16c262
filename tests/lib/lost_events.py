# SPDX-License-Identifier: Apache-2.0
"""Fails a test in which a daemon loses an inotify event. This reads the logs, because the counters of failed and
dropped events end with their daemon. The runner asks after each case, and a cluster before it removes its directory."""

import contextlib
import threading

from lib.harness import expect

_read_bytes, _lock = {}, threading.Lock()


def watch(log):
    with _lock:
        _read_bytes.setdefault(log, 0)


def _take(log):
    """Returns the losses that were logged since the last call."""
    with _lock, contextlib.suppress(FileNotFoundError), open(log, "rb") as file:
        file.seek(_read_bytes.get(log, 0))
        lines = [line for line in file if line.endswith(b"\n")]
        _read_bytes[log] = _read_bytes.get(log, 0) + sum(map(len, lines))
        return [line.decode(errors="replace") for line in lines if b" event_lost " in line]
    return []


def expect_none():
    lost = [line for log in list(_read_bytes) for line in _take(log)]
    expect(not lost, "inotify events were lost:\n" + "".join(lost))


@contextlib.contextmanager
def excused(node):
    """For a block that makes the node lose events on purpose."""
    expect_none()
    try:
        yield
    finally:
        _take(node.log)
