# SPDX-License-Identifier: Apache-2.0
"""Restarts the daemon of a node in place."""

import os
import re
import signal
import time
from datetime import datetime

from lib.harness import expect, until

RESTART_SECONDS = 30
QUICK_CRASH_SECONDS = 0.5  # CRASH_QUICK_MS
KERNEL_RESENDS = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2])) >= (6, 9)


def serves(node):
    """The number of daemons that have begun to serve."""
    expect(node.is_running, f"{node.name} keeps running\n{node.log_tail()}")
    return node.log.read_text(errors="replace").count(" serving ")


def wait_served(node, served):
    until(lambda: serves(node) > served, RESTART_SECONDS, f"the next daemon of {node.name} serves")


def _says_that_it_serves(node):
    text = node.log.read_text(errors="replace")
    return text.rfind(" serving ") > text.rfind(" starting ")


def wait_settled(node):
    """Waits until the daemon has served for so long that its crash would not count as part of a crash loop."""
    until(lambda: _says_that_it_serves(node), RESTART_SECONDS, f"{node.name} serves")
    since = datetime.fromisoformat(re.findall(r"(\S+Z) .* serving ", node.log.read_text(errors="replace"))[-1])
    time.sleep(max(0, since.timestamp() + QUICK_CRASH_SECONDS - time.time()))


def _replace(node, trigger):
    """The previous daemon may have answered before it has logged that it serves."""
    until(lambda: _says_that_it_serves(node), RESTART_SECONDS, f"{node.name} serves")
    served = serves(node)
    trigger()
    wait_served(node, served)


def restart(node):
    """Restarts in place: the process stays, with a new daemon."""
    _replace(node, lambda: node.signal(signal.SIGUSR2))


def crash(node, number=signal.SIGKILL):
    """Sends a signal to a supervised daemon, and waits until the next one serves."""
    _replace(node, lambda: os.kill(node.daemon_pid(), number))
