#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Runs the random tests of crashes and watchers on Debian 12's Linux 6.1, with the programs of this build. Unlike Linux
6.9 and later, this kernel cannot repeat the requests that a crashed daemon has left unanswered. It also accepts a late
listing's attributes for an inode that it has evicted meanwhile."""

import contextlib
import os
import signal

import check
from lib.harness import Failure
from lib.runner import run

CASE_SECONDS = 3 * 3600


class Host(contextlib.AbstractContextManager):
    def __exit__(self, *_):
        pass

    def boot_and_run(self, test):
        try:
            check.main([test])
        except SystemExit as error:
            raise Failure(str(error)) from None

    def kill_all(self):
        os.kill(os.getpid(), signal.SIGALRM)  # check.main() then kills its virtual machine.


def thirty_random_kills_lose_no_save_and_no_event(host):
    host.boot_and_run("tests/mount/failures/test_survival_long.py --few")


def watchers_follow_random_changes(host):
    host.boot_and_run("tests/mount/events/test_promise.py")


def walks_show_nothing_stale(host):
    host.boot_and_run("tests/mount/files/test_walks.py")


if __name__ == "__main__":
    run(Host(), thirty_random_kills_lose_no_save_and_no_event, watchers_follow_random_changes,
        walks_show_nothing_stale, mounts=False, needs=["qemu-system-x86_64", "busybox", "mke2fs"], seconds=CASE_SECONDS)
