#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The prompts that protect the history and a password, on a real terminal."""

import contextlib
import os
import pty
import signal
import subprocess
import sys
import termios

from lib import etcdctl
from lib.cluster import Cluster
from lib.harness import BUILDDIR, expect, save, scaled, until
from lib.runner import cases_in, run
from mount.commands.terminal import SECONDS, typed


def compact_erases_only_what_was_confirmed(cluster):
    node, revisions = cluster[1], {}

    def saves(*texts):
        for text in texts:
            save(node / "file", text)
            revisions[text] = node.status()["revision"]

    def kept():
        return [text for text, at in revisions.items() if node.etcfs("get", "--at", at, "/file", status=None) == text]

    saves("old", "shown")
    typed(node, "compact", answer="n", status=1)
    expect("--yes" in node.etcfs("compact", status=1), "a script must confirm")
    expect(kept() == ["old", "shown"], f"nothing was erased: {kept()}")
    typed(node, "compact", answer="y", meanwhile=lambda: saves("later", "latest"))
    expect(kept() == ["shown", "later", "latest"], f"saves during the question keep their history: {kept()}")
    for since, is_cut in (("-1h", True), (revisions["old"], True), (revisions["later"], False)):
        said = node.etcfs("log", "--since", since, "/file")
        expect(("only goes back to" in said) == is_cut, f"a search says if it cannot go back to {since}: {said}")


def _echoes(terminal):
    return bool(termios.tcgetattr(terminal)[3] & termios.ECHO)


@contextlib.contextmanager
def _asking_for_password(node):
    here, there = pty.openpty()
    with subprocess.Popen([BUILDDIR / "etcfs", "--endpoint", node.client_url, "--user", "root", "get", "/secret"],
                          stdin=there, stdout=there, stderr=there) as process:
        try:
            until(lambda: not _echoes(there), SECONDS, "the terminal hides what is typed")
            yield process, here
            expect(_echoes(there), "the terminal shows what is typed again")
        finally:
            process.kill()
            os.close(here)
            os.close(there)


def a_password_is_never_shown(cluster):
    node = cluster[1]
    save(node / "secret", "content")
    for words in ("user add root:sesame", "user grant-role root root", "auth enable"):
        etcdctl.run(node, *words.split())
    with _asking_for_password(node) as (process, terminal):
        os.write(terminal, b"sesame\n")
        expect(process.wait(scaled(SECONDS)) == 0, "the password is accepted")
        shown = b""
        while b"content" not in shown:
            shown += os.read(terminal, 4096)
        expect(b"sesame" not in shown, shown)
    with _asking_for_password(node) as (process, _):
        process.send_signal(signal.SIGINT)
        expect(process.wait(scaled(SECONDS)) == -signal.SIGINT, "Ctrl-C ends the command")


if __name__ == "__main__":
    run(Cluster(1, bcrypt_cost=4), *cases_in(sys.modules[__name__]), needs=["etcdctl"])
