# SPDX-License-Identifier: Apache-2.0
"""Reads many files and many revisions at a follower: the history beside git, first walks, and events."""

import contextlib
import itertools
import random
import statistics
import subprocess
import time
from functools import partial

from events import Watcher
from figures import LONG_SECONDS, OUTDATED_SECONDS, Table, by_turns, seconds_of, short
from lib.cluster import Cluster
from lib.harness import BUILDDIR, save, sh
from lib.metrics import Metrics
from lib.users import UID, logged_in
from machine import GIT, started

DIFF_FILES, WALKED_FILES, WATCHED_FILES = 1000, 5000, 2000
DIRECTORY_FILES, WATCHED_DIRECTORY_FILES = 10, 50
SAVED_FILES, PATCH_SAVES, LOG_SAVES = 200, 1000, 10_000
RARE_AUTHOR, RARE_EVERY = "games", 100
WALKS = {"find -size": "find . -size +1M", "ls -lR": "ls -lR", "grep -r": "grep -r setting7 ."}
_numbers = itertools.count()


def _text(chance):
    return "".join(f"setting{chance.randrange(1000)} = {chance.random()}\n" for _ in range(30))


def _make_tree(top, count, directory_files=DIRECTORY_FILES):
    chance = random.Random(1)
    for number in range(count):
        (folder := top / f"d{number // directory_files}").mkdir(parents=True, exist_ok=True)
        save(folder / f"f{number}.conf", _text(chance))
    return top


def _edit_tree(top):
    sh(f"sed -i '5s/=.*/= {next(_numbers)}/' */*", cwd=top, seconds=LONG_SECONDS)


def _apply(node, top, key):
    node.etcfs("apply", "--yes", "--to", key, top, seconds=LONG_SECONDS)


def _etcfs(node, words):
    return f"'{node.program.with_name('etcfs')}' --data-dir '{node.data}' {words} > /dev/null"


# ---- the history ----

def _diff_commands(nodes, folder, count):
    """Returns a command for each node, and one for git."""
    top = _make_tree(folder / "changed", count)
    git = f"{GIT} -c user.name=bench -c user.email=bench@example.org --git-dir '{top}.git' --work-tree '{top}'"
    sh(f"{GIT} init -q --bare '{top}.git'")
    for _ in range(2):
        before = [node.status()["revision"] for node in nodes]
        _edit_tree(top)
        sh(f"{git} add -A && {git} commit -qm all", seconds=LONG_SECONDS)
        for node in nodes:
            _apply(node, top, "/changed")
    return [*(_etcfs(node, f"diff {revision} now /changed") + "; [ $? = 1 ]" for node, revision in zip(nodes, before)),
            f"{git} diff HEAD~ HEAD > /dev/null"]


def _make_history(nodes, folder, name, count):
    """Makes the same saves on each node, and as commits. Returns the git command for their repository."""
    chance, commits, git = random.Random(1), [], f"{GIT} --git-dir '{folder / name}.git'"
    for node in nodes:
        (node / name).mkdir()
    for number in range(count):
        file, text, is_rare = f"f{chance.randrange(SAVED_FILES)}", _text(chance), number % RARE_EVERY == 0
        for node in nodes:
            if is_rare:
                sh(logged_in(UID, f"printf %s '{text}' > {file}"), cwd=node / name)
            else:
                save(node / name / file, text)
        author = RARE_AUTHOR if is_rare else "root"
        commits.append(f"commit refs/heads/main\ncommitter {author} <> {number + 10**9} +0000\n"
                       f"data 0\nM 644 inline {file}\ndata {len(text)}\n{text}\n")
    sh(f"{git} init -q --bare -b main")
    subprocess.run(f"{git} fast-import --quiet", shell=True, check=True, input="".join(commits), text=True)
    return git


def _history(options, nodes, folder):
    files, few, many = (count // options.divisor for count in (DIFF_FILES, PATCH_SAVES, LOG_SAVES))
    gits = {name: _make_history(nodes, folder, name, count) for name, count in (("few", few), ("many", many))}

    def log(name, words, git_words=""):
        return [*(_etcfs(node, f"log {words} /{name}") for node in nodes),
                f"{gits[name]} log {words} {git_words} > /dev/null"]

    rows = {f"`log` of {many:,} saves": log("many", "", "--name-status"),
            f"`log --author`, who made one in {RARE_EVERY}": log("many", f"--author {RARE_AUTHOR}", "--name-status"),
            f"`diff` of {files:,} files": _diff_commands(nodes, folder, files),
            f"`log -p` of {few:,} saves": log("few", "-p")}
    table = Table("The history beside git, in ms", "", "etcfs", *["former"] * bool(options.former), "git",
                  "etcfs : git")
    for name, commands in rows.items():
        results = by_turns(options.rounds, *(partial(seconds_of, command, "/") for command in commands))
        medians = [statistics.median(seconds) for seconds in results]
        table.row(name, *(short(1000 * seconds) for seconds in medians), f"{medians[0] / medians[-1]:.1f}")


# ---- requests of the kernel ----

def _requests(node):
    return sum(value for _, value in Metrics(node).all("etcfs_mount_requests_total"))


def _first_walk(command, top, node):
    name = f"walked{next(_numbers)}"
    _apply(node, top, f"/{name}")
    time.sleep(OUTDATED_SECONDS)
    before = _requests(node)
    seconds_of(f"{command} > /dev/null", node / name)
    return _requests(node) - before


def _events(top, count, writers, node):
    """Another node saves all files in one change."""
    name = f"watched{next(_numbers)}"
    _apply(writers[node], top, f"/{name}")
    with Watcher("CLOSE_WRITE", *(node / name).iterdir()) as watcher:
        _edit_tree(top)
        time.sleep(OUTDATED_SECONDS)
        before = _requests(node)
        _apply(writers[node], top, f"/{name}")
        for _ in range(count):
            watcher.next()
        return _requests(node) - before


def _requests_per_file(options, writers, folder):
    """The time of one request varies threefold between machines, so we count them."""
    walked, watched = WALKED_FILES // options.divisor, WATCHED_FILES // options.divisor
    top = _make_tree(folder / "walked", walked)
    watched_top = _make_tree(folder / "watched", watched, WATCHED_DIRECTORY_FILES)
    rows = {**{f"first `{name}` of {walked:,} files": (partial(_first_walk, command, top), walked)
               for name, command in WALKS.items()},
            f"inotify events for {watched:,} files": (partial(_events, watched_top, watched, writers), watched)}
    table = Table("FUSE requests per file", "", "etcfs", *["former"] * bool(options.former))
    for name, (measure, count) in rows.items():
        results = by_turns(options.rounds, *(partial(measure, node) for node in writers))
        table.row(name, *(f"{statistics.median(requests) / count:.1f}" for requests in results))


def breadth(options):
    with contextlib.ExitStack() as stack:
        clusters = [stack.enter_context(started(Cluster(3, starts=False), build / "etcfsd"))
                    for build in (BUILDDIR, options.former) if build]
        writers = {cluster.followers()[0]: cluster.leader() for cluster in clusters}
        _history(options, list(writers), clusters[0].folder)
        _requests_per_file(options, writers, clusters[0].folder)
