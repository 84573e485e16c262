#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Shells complete the commands, options, keys, members and revisions of etcfs, and the options of etcfsd. They never
show an error, and never wait long."""

import contextlib
import os
import signal
import subprocess
from pathlib import Path

from lib.cluster import Cluster
from lib.harness import BUILDDIR, expect, need, save, scaled, sh
from lib.runner import run

SCRIPTS = Path(__file__).resolve().parents[2] / "cli/completion"
PATH = f"{BUILDDIR}:{os.environ['PATH']}"


@contextlib.contextmanager
def node_with_files():
    with Cluster(1) as cluster:
        os.makedirs(cluster[1] / "nginx/sites")
        save(cluster[1] / "nginx/a b", "")
        save(cluster[1] / "motd", "")
        yield cluster


def answer(*words, program="etcfs"):
    """The lines of the answer, without their meanings."""
    done = subprocess.run([BUILDDIR / program, "complete", *map(str, words)], text=True, capture_output=True,
                          stdin=subprocess.DEVNULL, timeout=scaled(30), check=False)
    expect(done.returncode == 0 and not done.stderr, f"complete {words}: status {done.returncode}, {done.stderr}")
    return [line.split("\t")[0] for line in done.stdout.splitlines()]


def expect_answer(words, *wanted, program="etcfs"):
    found = answer(*words, program=program)
    expect(found == list(wanted), f"complete {words}: {found}, not {wanted}")


def words_of_the_tables(_):
    expect({"status", "member", "setup"} <= set(answer("")), "all commands")
    expect(not {"members", "version", "help", "rm", "cat"} & set(answer("")), "hidden commands are not offered")
    expect_answer(["rm", "--rec"], "--recursive")
    expect_answer(["cat", "--a"], "--at")
    expect_answer(["member", "pro"], "promote")
    expect_answer(["help", "member", "pro"], "promote")
    expect_answer(["--json", "put", "--tt"], "--ttl")
    expect_answer(["nonsense", ""])
    expect_answer(["apply", ""], ":directories")
    expect_answer(["setup", "etc"], ":files")
    expect_answer(["--cacert", ""], ":files")
    expect_answer(["--help"], "--help", "--help-all", program="etcfsd")
    expect_answer(["--config-f"], "--config-file", program="etcfsd")
    expect_answer(["--config-file", ""], ":files", program="etcfsd")
    expect_answer(["--mount", ""], ":directories", program="etcfsd")


def words_of_the_cluster(cluster):
    node = cluster[1]
    data = ["--data-dir", node.data]
    expect_answer([*data, "get", ""], "/motd", "/nginx/")
    expect_answer([*data, "get", "/nginx/"], "/nginx/a b", "/nginx/sites/")
    expect_answer([*data, "get", f"{node.mount}/ng"], ":files")
    expect_answer([*data, "leader", "move", ""], "n1")
    expect_answer([*data, "cert", "node", "n1", ""])
    newest = str(node.status()["revision"])
    expect(newest in answer(*data, "get", "--revision", ""), "the newest revision")
    expect(newest in answer(*data, "ls", "--at", ""), "the newest revision, for --at")
    expect_answer([*data, "cat", "/mo"], "/motd")
    expect_answer([*data, "get", f"--revision={newest}"], f"--revision={newest}")
    expect_answer([*data, "log", "--limit", ""])


def bash_asks_the_program(cluster):
    data = f"--data-dir {cluster[1].data}"
    for line, wanted in ((f"{data} get /nginx/a", r"/nginx/a\ b"), ("member dem", "demote"),
                         (f"{data} get --revision=", f"--revision={cluster[1].status()['revision']}"),
                         ("setup /etc/pass", "/etc/passwd"),
                         ("cert init --dir /usr/shar", "/usr/share")):
        word = line.rsplit(" ", 1)[1]
        found = sh(f"PATH={PATH}; . {SCRIPTS}/etcfs; compopt() {{ :; }}; COMP_WORDS=(etcfs {line}); "
                   f"COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1)); _etcfs etcfs '{word}'; "
                   "printf '%s\\n' \"${COMPREPLY[@]}\"")
        expect(wanted in found.splitlines(), f"{line}: {found}")


def fish_asks_the_program(cluster):
    need("fish")
    found = sh(f"PATH={PATH} HOME={cluster.folder} fish --no-config -c 'source {SCRIPTS}/etcfs.fish; "
               f"complete -C \"etcfs --data-dir {cluster[1].data} get /nginx/\"'")
    expect("/nginx/sites/" in found, f"fish: {found}")


def zsh_asks_the_program(cluster):
    need("zsh")
    found = sh(f"PATH={PATH} zsh -f -c 'compadd() {{ print -r -- $values }}; "
               f"words=(etcfs --data-dir {cluster[1].data} get /mo); CURRENT=$#words; . {SCRIPTS}/_etcfs'")
    expect(found.strip() == "/motd", f"zsh: {found}")


def a_daemon_that_does_not_answer_is_not_awaited(cluster):
    node = cluster[1]
    os.kill(node.process.pid, signal.SIGSTOP)
    try:
        expect_answer(["--data-dir", node.data, "get", "/"])
    finally:
        os.kill(node.process.pid, signal.SIGCONT)
    expect_answer(["--data-dir", "/nowhere", "get", "/"])


if __name__ == "__main__":
    run(node_with_files, words_of_the_tables, words_of_the_cluster, bash_asks_the_program, fish_asks_the_program,
        zsh_asks_the_program, a_daemon_that_does_not_answer_is_not_awaited, needs=["bash"])
