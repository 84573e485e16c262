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
    here, there = pty.openpty()
    command = [BUILDDIR / "etcfs", "--data-dir", node.data, *words]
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
        shown = shown.decode(errors="surrogateescape")
        expect(process.wait(scaled(SECONDS)) == status, f"etcfs {words} ended with {process.returncode}:\n{shown}")
    finally:
        process.kill()
        os.close(here)
    expect(bool(answer) == ("[y/N]" in shown), f"etcfs {words}:\n{shown}")
    return shown.replace("\r\n", "\n")


def _read(terminal):
    """Reading fails with EIO once the other end is closed."""
    try:
        return os.read(terminal, 4096)
    except OSError:
        return b""
