#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""`./generate > FILE` saves no empty version of the file, whatever happens before the script prints."""

import contextlib
import os
import subprocess
import time

from lib.cluster import SteadyCluster
from lib.harness import expect, load, save, scaled, sh, until
from lib.restarts import restart
from lib.runner import run

SECONDS = 30


@contextlib.contextmanager
def _generating(node, name):
    """A shell has emptied the file, and run a program. It runs another one and prints when the block ends."""
    save(node / name, "old")
    script = 'exec >"$0"; /bin/true; echo waiting >&2; read -r _; /bin/true; echo new'
    with subprocess.Popen(["sh", "-c", script, node / name], text=True, stdin=subprocess.PIPE,
                          stderr=subprocess.PIPE) as shell:
        expect(shell.stderr.readline() == "waiting\n", "the shell has emptied the file")
        yield
        shell.communicate("\n", scaled(SECONDS))


def _expect_saves(cluster, name, text, count):
    found = load(cluster[2] / name), int(os.getxattr(cluster[2] / name, "user.etcfs.version"))
    expect(found == (text, count), f"{name} has the content and the number of saves {found}, not {(text, count)}")


def _wait_for_the_timer(cluster):
    """A new file that is not written is saved last."""
    name = f"timer-{time.monotonic_ns()}"
    with open(cluster[1] / name, "wb"):
        until((cluster[2] / name).exists, SECONDS, "a new file is saved although it stays open")


def children_that_exit_do_not_save_it(cluster):
    commands = ("sh -c 'name=$(echo new); echo $name' >$F", "cat >$F <<END\n$(echo new)\nEND",
                "{ echo new | cat; } >$F", "{ ls -l $F >&2; getfattr -d $F >&2; echo new; } >$F",
                "(/bin/true; echo new) >$F")
    for shell in ("bash", "sh"):
        for number, command in enumerate(commands):
            save(cluster[1] / (name := f"{shell}{number}"), "old")
            sh(f'{shell} -c "$COMMAND"', env={"COMMAND": command, "F": str(cluster[1] / name)})
            _expect_saves(cluster, name, "new\n", 2)


def the_timer_does_not_save_it(cluster):
    save(cluster[1] / "rewritten", "old")
    with _generating(cluster[1], "slow"), open(cluster[1] / "rewritten", "r+b", buffering=0) as file:
        file.truncate(0)
        os.fchmod(file.fileno(), 0o600)
        _wait_for_the_timer(cluster)
        expect(load(cluster[1] / "slow") == "", "programs on this node see the empty file")
        for name in ("slow", "rewritten"):
            _expect_saves(cluster, name, "old", 1)
        file.write(b"new")
        until(lambda: load(cluster[2] / "rewritten") == "new", SECONDS, "the timer saves it once it is written")
    _expect_saves(cluster, "slow", "new\n", 2)


def a_script_that_hangs_does_not_empty_a_later_save(cluster):
    for name in ("repaired", "untouched"):
        save(cluster[1] / name, "old")
    with open(cluster[1] / "repaired", "wb"), open(cluster[1] / "untouched", "wb"):
        save(cluster[2] / "repaired", "later")
        saved_ns = os.stat(cluster[2] / "repaired").st_mtime_ns
        _wait_for_the_timer(cluster)
    for node in cluster:
        found = load(node / "repaired"), os.stat(node / "repaired").st_mtime_ns, load(node / "untouched")
        expect(found == ("later", saved_ns, ""), f"{node.name} has {found}")


def a_reload_does_not_save_it(cluster):
    with _generating(cluster[1], "reloaded"):
        restart(cluster[1])
    _expect_saves(cluster, "reloaded", "new\n", 2)


def a_stop_does_not_save_it(cluster):
    with _generating(cluster[3], "stopped"):
        cluster[3].stop()
    cluster[3].ensure_running()
    _expect_saves(cluster, "stopped", "old", 1)


def a_file_can_still_be_emptied(cluster):
    """The check runs inside the shell, which may still have the file open."""
    for number, command in enumerate((": >$F", "/bin/true >$F", "sh -c '/bin/true; :' >$F", "truncate -s 0 $F",
                                      "exec 9>$F; sync $F", "exec 9>$F; flock 9")):
        save(cluster[1] / (name := f"emptied{number}"), "old")
        said = sh(f"{command}; cat {cluster[2] / name}", env={"F": str(cluster[1] / name)})
        expect(said == "", f"after {command}, another node reads {said!r}")


def a_log_is_emptied_while_it_stays_open(cluster):
    """This process still has the file open, but no longer through the descriptor that emptied it."""
    save(cluster[1] / "log", "old")
    with open(cluster[1] / "log", "ab"):
        save(cluster[1] / "log", "")
        until(lambda: load(cluster[2] / "log") == "", SECONDS, "the empty file is saved")


if __name__ == "__main__":
    run(SteadyCluster(3), children_that_exit_do_not_save_it, the_timer_does_not_save_it, a_reload_does_not_save_it,
        a_stop_does_not_save_it, a_file_can_still_be_emptied, a_log_is_emptied_while_it_stays_open,
        a_script_that_hangs_does_not_empty_a_later_save, needs=["getfattr"])
