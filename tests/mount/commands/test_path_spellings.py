#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The table in KEYS AND PATHS of etcfs(1): every command that declares a path, with every spelling of one file."""

import re

from lib.harness import BUILDDIR, expect, load, save
from lib.observers import ObservedCluster
from lib.runner import run
from lib.synced import Machine

KEY = "/app/main.conf"
# Scripts rely on these taking raw keys. All other commands, including future ones, must follow links.
RAW = {"get", "put", "del", "ls", "watch", "notify", "profile add", "profile remove", "backup ls", "backup cat",
       "backup diff", "backup extract", "sync accept", "sync add --as"}


def _spellings(mount):
    """Each is a working directory, a word, and how raw commands take it: as the file, or as a key with a note."""
    return [("/", KEY, "file"), ("/", f"{mount}{KEY}", "file"), (f"{mount}/app", "./main.conf", "file"),
            ("/", "/etc/bound/main.conf", "file"), ("/etc/bound", "./main.conf", "file"),
            ("/", "/etc/synced/main.conf", "file"), ("/etc/synced", "./main.conf", "file"),
            ("/etc", "./link/main.conf", "file"), ("/", "/etc/link/main.conf", "note"),
            ("/etc", "link/main.conf", "note"), ("/", "/etc/link-to-bound/main.conf", "note"),
            (f"{mount}/app", "main.conf", "note"), ("/etc/bound", "main.conf", "note"),
            ("/etc/synced", "main.conf", "note")]


def _machine(cluster, node, name):
    """Returns a function that runs a script in a directory of a machine that has all the spellings."""
    (cluster[1] / "app").mkdir(exist_ok=True)
    save(cluster[1] / KEY[1:], "first\n")
    cluster.settle()
    machine = Machine(cluster.folder / name, node, 1)
    machine.sh(f"mkdir bound synced; ln -s {node.mount}/app link; ln -s bound link-to-bound; "
               "printf 'path = /etc/synced\\nas = /app\\n' | etcfs sync import --yes -")
    return lambda cwd, script: machine.sh(f"mount --bind {node.mount}/app bound; cd {cwd}; {script}")


def _try_all_commands(cluster, node):
    shell = _machine(cluster, node, f"{node.name}-machine")
    for cwd, word, raw_meaning in _spellings(node.mount):
        said = shell(cwd, f"{BUILDDIR}/tests/support/resolve {word}")
        results = re.findall(r"(?:etcfs: (.*)\n)?(.*): (.*)\n", said)
        expect(RAW | {"edit", "log", "undo", "apply --to"} < {command for _, command, _ in results}, said)
        for note, command, key in results:
            meaning = raw_meaning if command in RAW else "file"
            if command == "sync add --as" and word.startswith("/etc/synced"):
                meaning = "key"
            what = f"{command} takes {word} in {cwd} as {key}, and says '{note}'"
            if command in ("put", "del") and meaning == "note" and word.startswith("/etc/"):
                expect(key == "refused" and f"probably {KEY}." in note, what)
                continue
            expect(key == (KEY if meaning == "file" else word), what)
            names_both = re.search(rf"specify ({node.mount}/app|/etc/bound|\.)/main.conf or its key {KEY}$", note)
            expect(names_both if meaning == "note" else not note, what)


def each_spelling_has_its_meaning_on_a_member(cluster):
    _try_all_commands(cluster, cluster[1])


def each_spelling_has_its_meaning_on_an_observer(cluster):
    cluster.add_profile("web", "/app")
    _try_all_commands(cluster, cluster.add_observer("web"))


def commands_act_on_the_file_that_was_named(cluster):
    node = cluster[1]
    shell, before = _machine(cluster, node, "editing"), node.status()["revision"]
    for cwd, word, _ in _spellings(node.mount):
        said = shell(cwd, f"VISUAL='sed -i s/first/second/' etcfs edit {word}; etcfs log -p -n1 {word}")
        expect("+second" in said and load(node / KEY[1:]) == "second\n", f"edit and log of {word} in {cwd}: {said}")
        expect("+first" in shell(cwd, f"etcfs undo --dry-run {word}"), f"undo of {word} in {cwd}")
        shell(cwd, f"etcfs restore --yes --at {before} {word}")
        expect(load(node / KEY[1:]) == "first\n", f"restore of {word} in {cwd}")
        script = f"etcfs lock {word} 'echo locked' || :; etcfs together $(dirname {word}) cat {word} || :"
        is_on_mount = "synced" not in cwd + word
        if word != KEY:  # As a local path, the key would be one of the host's.
            said = shell(cwd, script)
            expect(said == "locked\nfirst\n" if is_on_mount else said.count("not on an etcfs mount") == 2, said)
    expect(node.etcfs("ls") == "app/\n", "no stray key was created")


if __name__ == "__main__":
    run(ObservedCluster(1), each_spelling_has_its_meaning_on_a_member, each_spelling_has_its_meaning_on_an_observer,
        commands_act_on_the_file_that_was_named, needs=["unshare"])
