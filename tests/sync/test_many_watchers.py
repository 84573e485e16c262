#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A machine with as many watchers as it allows still reloads its services, answers rollouts and syncs its files."""

import contextlib

from lib.faults import wait_finding
from lib.harness import BUILDDIR, expect, load, save, scaled, spawn, until
from lib.runner import run
from lib.synced import Site

WATCHERS_MAX = 256
SECONDS = 60


def watchers_leave_room_for_commands_and_sync(site):
    node, ran = site[1], site.folder / "ran"
    ran.mkdir()
    with site.machines(1) as (machine,), contextlib.ExitStack() as stack:
        def wait_ran(text):
            until(lambda: [load(path) for path in ran.iterdir()] == [text] * WATCHERS_MAX, SECONDS,
                  f"each watcher has seen {text!r}")

        def wait_rollout(path):
            node.etcfs("rollout", "--wait", "--timeout", f"{int(scaled(SECONDS))}s", path, seconds=2 * SECONDS)

        save(node / "conf", "one\n")
        log = stack.enter_context(open(site.folder / "watchers.log", "wb"))
        for number in range(WATCHERS_MAX):
            command = f"read line <{node / 'conf'}; echo $line >{ran}/{number}"
            watch = spawn([BUILDDIR / "etcfs", "--data-dir", node.data, "watch", "--exec", command, "/conf"], log)
            stack.callback(watch.wait)
            stack.callback(watch.kill)
        wait_ran("one\n")
        save(node / "conf", "two\n")
        wait_rollout("/conf")
        wait_ran("two\n")

        said = node.etcfs("watch", "--exec", "true", "/conf", status=1)
        expect(f"already has {WATCHERS_MAX} watchers" in said, said)
        machine.sh("mkdir app; echo one >app/main")
        machine.sync("add --yes /etc/app")
        machine.serve()
        until(lambda: "sync_serves" in machine.log.read_text(), SECONDS, "the sync service runs")
        save(node / "app/main", "two\n")
        wait_rollout("/app")
        expect(machine.text("app/main") == "two\n", "the change has been synced")
        wait_finding(node, "sync_stopped", "n1")


if __name__ == "__main__":
    run(Site(1), watchers_leave_room_for_commands_and_sync, needs=["unshare"])
