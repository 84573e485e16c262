# SPDX-License-Identifier: Apache-2.0
"""Runs etcfs notify on some nodes, with a mail server on the loopback interface that keeps what they send."""

import contextlib
import email
import glob
import os
import signal
import socketserver
import threading

from lib.harness import BUILDDIR, Skip, expect, scaled, shifted_clocks, spawn, until

MAIL_SECONDS = 60
# The headers are pasted together without any care, as an administrator's script would do it.
SEND = ("{{ echo \"Subject: $ETCFS_SUBJECT\"; echo; cat; }} | "
        "curl -sS --noproxy '*' --crlf smtp://127.0.0.1:{}/test --mail-from etcfs@test --mail-rcpt root@test -T -")


def with_faster_clocks(speed):
    """An environment in which the clocks of a program run that many times faster."""
    libraries = glob.glob("/usr/lib/*/faketime/libfaketime.so.1")
    if not libraries:
        raise Skip("not installed: faketime")
    return {**os.environ, "LD_PRELOAD": libraries[0], "FAKETIME": f"+0 x{speed / scaled(1):g}",
            "ASAN_OPTIONS": f"{os.environ.get('ASAN_OPTIONS', '')}:verify_asan_link_order=0"}


class _Session(socketserver.StreamRequestHandler):
    def handle(self):
        self.wfile.write(b"220 test\r\n")
        for line in self.rfile:
            if line.startswith(b"DATA"):
                self.wfile.write(b"354 continue\r\n")
                text = b"".join(iter(lambda: self.rfile.readline() or b".\r\n", b".\r\n"))
                mail = email.message_from_string(text.decode().replace("\r\n", "\n"))
                is_greeting = mail.get("Subject", "").startswith("etcfs: notifications enabled")
                (self.server.greetings if is_greeting else self.server.mails).append(mail)
            self.wfile.write(b"250 ok\r\n")


class Notifiers(contextlib.AbstractContextManager):
    """`speed` makes their clocks run faster. `before` is shell code that runs before each mail is sent."""

    def __init__(self, *words, speed=1, before=":"):
        self.words, self.speed, self.before, self.processes, self.taken = words, speed, before, {}, 0
        self.server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), _Session)
        self.mails = self.server.mails = []
        self.greetings = self.server.greetings = []
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, kind, *_):
        for node, process in self.processes.items():
            process.kill()
            process.wait(scaled(10))
            if kind is not None:
                print(node.name, self.log(node))
            for path in node.folder / "notify.log", *node.data.glob("notify.*"):
                path.unlink()
        if kind is not None:
            print(*self.mails, sep="\n----\n")
        self.server.shutdown()
        self.server.server_close()

    def start(self, *nodes, programs=BUILDDIR, behind_s=0):
        """With `behind_s`, their steady clocks run at the normal speed, but that far behind the daemons'."""
        environment = with_faster_clocks(self.speed) if self.speed != 1 and not behind_s else None
        etcfs = [*(["unshare", *shifted_clocks(-behind_s)] if behind_s else []), programs / "etcfs"]
        command = f"unset LD_PRELOAD; {self.before}; {SEND.format(self.server.server_address[1])}"
        for node in nodes:
            connections = self.log(node).count("notify_connected")
            with open(node.folder / "notify.log", "a", encoding="utf-8") as log:
                self.processes[node] = spawn(
                    [*etcfs, "--data-dir", node.data, "notify", "--exec", command, *self.words], log,
                    env=environment, cwd=node.folder)
            until(lambda node=node, old=connections: self.log(node).count("notify_connected") > old and
                  any(node.data.glob("notify.????????")), MAIL_SECONDS, f"the notifier of {node.name} has begun")
        return self

    def wait_greeted(self):
        until(lambda: len(self.greetings) >= len(self.processes), MAIL_SECONDS, "each notifier has sent its greeting")

    def kill(self, node, number=signal.SIGKILL):
        self.processes[node].send_signal(number)
        self.processes[node].wait(scaled(10))

    @staticmethod
    def log(node):
        path = node.folder / "notify.log"
        return path.read_text() if path.exists() else ""

    def next(self, subject, *texts, seconds=MAIL_SECONDS):
        """The body of the next mail. It must be the expected one, so a mail too many fails the test."""
        until(lambda: len(self.mails) > self.taken, seconds, f"a mail about {subject} has arrived")
        mail = self.mails[self.taken]
        self.taken += 1
        body = mail.get_payload()
        expect(subject in mail["Subject"] and mail.keys() == ["Subject"], f"the next mail is about {subject}: {mail}")
        expect(all(text in body for text in texts), f"the mail says {texts}: {body}")
        return body
