# SPDX-License-Identifier: Apache-2.0
"""Faults of a machine, and the findings that etcfs health makes of them."""

import contextlib
import json
import struct
import subprocess
import tempfile

from lib.harness import BUILDDIR, expect, scaled, until

STALL = "3600s"  # for each sync: until the case ends the stall
FINDING_SECONDS = 40


def health(node, *words):
    return json.loads(node.etcfs("health", "--json", *words, status=None))


def findings(node, name):
    """Those with this name, by their members."""
    return {finding["member"]: finding for finding in health(node)["findings"] if finding["name"] == name}


def wait_finding(node, name, member="", level="WARN"):
    """Waits until the node has this finding. Returns its text and its remedy, as one text."""
    def look():
        finding = findings(node, name).get(member)
        return finding and finding["level"] == level and f"{finding['text']}; {finding['remedy']}"
    return until(look, FINDING_SECONDS, f"{node.name} says {level} {name} of '{member}'")


def wait_ended(node, name):
    until(lambda: not findings(node, name), FINDING_SECONDS, f"{node.name} has no finding {name}")


def give_clock(node):
    """From its next start on, set_clock() works for the node."""
    node.program = BUILDDIR / "tests/mount/faulty"
    node.prefix = ["env", f"FAULTY_CLOCK={node.folder / 'clock'}", *node.prefix]


def set_clock(node, ahead_s):
    (node.folder / "clock.new").write_bytes(struct.pack("q", int(ahead_s * 1e9)))
    (node.folder / "clock.new").rename(node.folder / "clock")


@contextlib.contextmanager
def stalled(node, stall=STALL):
    """From now on, each sync of the node's files takes `stall`. At the end, running syncs continue at once. Yields a
    function that says whether the node has noticed."""
    before = _stalls(node)
    with tempfile.TemporaryFile("w+") as said:
        strace = subprocess.Popen(["strace", "-f", "-o", "/dev/null", "-p", str(node.daemon_pid()),
                                   "-e", "trace=fdatasync,fsync",
                                   "-e", f"inject=fdatasync,fsync:delay_enter={stall}"], stderr=said)
        try:
            until(lambda: "attached" in _said(said) or strace.poll() is not None, 20, "strace is attached")
            expect(strace.poll() is None, f"strace ended: {_said(said)}")
            yield lambda: _stalls(node) > before
        finally:
            strace.terminate()
            strace.wait(scaled(30))


def _stalls(node):
    return node.log.read_text(errors="replace").count(" disk_stalled ")


def _said(file):
    file.seek(0)
    return file.read()
