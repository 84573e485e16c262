# SPDX-License-Identifier: Apache-2.0
"""The command line as a person uses it: on a terminal, with typed answers."""

import itertools
import os
import pty
import subprocess

from lib.harness import BUILDDIR, expect, scaled

SECONDS = 30


def typed(node, *words, answer="", status=0, meanwhile=lambda: None, choice=""):
    """Returns everything that is shown. The answer is typed when the question appears. Without an answer, there must be
    no question. A list has one answer for each question. meanwhile() runs before each answer. The choice is typed
    if a numbered list is offered."""
    ended, shown = converse([BUILDDIR / "etcfs", "--data-dir", node.data, *words], answer, meanwhile, choice)
    expect(ended == status, f"etcfs {words} ended with {ended}:\n{shown}")
    expect(bool(answer) == ("[y/N]" in shown), f"etcfs {words}:\n{shown}")
    return shown


def converse(command, answer, meanwhile=lambda: None, choice=""):
    """As typed(), for any command. Returns its exit status and its output, and expects nothing of either."""
    here, there = pty.openpty()
    process = subprocess.Popen([str(word) for word in command], stdin=there, stdout=there, stderr=there,
                               env={**os.environ, "NO_COLOR": "1", "TERM": "xterm"})
    os.close(there)
    shown, answers = b"", iter(answer) if isinstance(answer, list) else itertools.repeat(answer)
    try:
        while more := _read(here):
            shown += more
            if shown.endswith(b"? [1] "):
                os.write(here, f"{choice}\n".encode())
            if answer and shown.endswith((b"[y/N] ", b"[yes/no] ")):
                meanwhile()
                os.write(here, f"{next(answers)}\n".encode())
        return process.wait(scaled(SECONDS)), shown.decode(errors="surrogateescape").replace("\r\n", "\n")
    finally:
        process.kill()
        os.close(here)


def _read(terminal):
    """Reading fails with EIO once the other end is closed."""
    try:
        return os.read(terminal, 4096)
    except OSError:
        return b""
