#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Commands accept a local path that leads into the mount, as /etc/nginx does if it is a link to /etc.d/nginx."""

import os
import signal

from lib.cluster import Cluster
from lib.harness import expect, load, save, sh, until
from lib.runner import Group, run_groups
from test_edit import editor

FAILED, USAGE, NOT_FOUND = 1, 2, 3


def _link(cluster, name):
    """Creates NAME/conf.d/site on the mount, and returns a local link to NAME."""
    os.makedirs(cluster[1] / f"{name}/conf.d")
    save(cluster[1] / f"{name}/conf.d/site", "one\n")
    link = cluster.folder / f"{name}-link"
    link.symlink_to(cluster[1] / name)
    return link


def _edit(node, path, **options):
    with editor(node, 'echo two >"$1"'):
        return node.etcfs("edit", path, **options)


def commands_follow_a_link_into_the_mount(cluster):
    node, link = cluster[1], _link(cluster, "web")
    before = node.status()["revision"]
    for name in "site", "new":
        _edit(node, link / "conf.d" / name)
        expect(load(link / "conf.d" / name) == "two\n", f"edit has saved {name} behind the link")
    for words in ["log"], ["diff", before, "now"]:
        expect("/web/conf.d/site" in node.etcfs(*words, link, status=None), f"{words} finds the change")
    expect(node.etcfs("rollout", link, status=None) == node.etcfs("rollout", "/web", status=None), "so does rollout")
    node.etcfs("restore", "--yes", "--at", before, link)
    expect(os.listdir(link / "conf.d") == ["site"], "restore has undone the edits")
    node.etcfs("export", link, cluster.folder / "exported")
    node.etcfs("apply", "--to", link / "copy", cluster.folder / "exported")
    expect(load(link / "copy/conf.d/site") == "one\n", "export and apply follow the link")
    node.etcfs("together", link, "touch", link / "touched")
    node.etcfs("lock", link / "touched", "true")
    for command in "get", "del", "ls":
        node.etcfs(command, link / "conf.d/site", status=NOT_FOUND)


def relative_paths_and_chains_of_links_work(cluster):
    node, link = cluster[1], _link(cluster, "app")
    sh("ln -s app-link chain && ln -s loop loop && ln -s conf.d chain/current", cwd=cluster.folder)
    for cwd, word in ((link, "./conf.d/site"), (link, "./current/site"), (link.parent, "./chain"),
                      (link.parent, "./chain/current/site"), ("/", f"{link}/../app//conf.d/")):
        expect("/app/conf.d/site" in node.etcfs("log", word, cwd=cwd), f"{word} in {cwd}")
    expect("/app/current" in node.etcfs("log", link / "current"), "a link on the mount stands for itself")
    node.etcfs("log", cluster.folder / "loop", status=NOT_FOUND)
    _edit(node, f"{link}/../.etcfs/at/2/app", status=USAGE)


def a_name_that_the_store_knows_stays_a_key(cluster):
    node, link = cluster[1], _link(cluster, "known")
    expect(f"{node.mount}/known/key or its key /known/key" in node.etcfs("put", link / "key", "value"), "put's note")
    expect("treated as a key" in _edit(node, link / "key"), "the ambiguity is reported")
    expect(not (link / "key").exists() and node.etcfs("get", link / "key").endswith("two\n"), "the key was edited")
    _edit(node, link / "conf.d/site")
    expect(load(link / "conf.d/site") == "two\n", "a stray key does not divert the edits of other files")
    node.etcfs("del", "--recursive", link)
    _edit(node, link / "key")
    expect(load(link / "key") == "two\n", "nor does a deleted one")
    expect(f"{link}/key" in node.etcfs("log", link), "for other commands, a name that only has a history is a key")
    for script in f"mkdir -p .{link}", f"rmdir .{link} && touch .{link}":
        sh(f"{script} && touch later && touch later", cwd=node.mount)
        node.etcfs("compact", "--yes")
        expect("treated as a key" in node.etcfs("log", link, status=None), f"without a history, after {script}")


def a_plain_name_is_the_file_unless_it_names_something_else(cluster):
    node, link = cluster[1], _link(cluster, "plain")
    expect("/plain/conf.d/site" in node.etcfs("log", "conf.d", cwd=link), "it is the directory")
    node.etcfs("put", "conf.d/key", "value")
    said = node.etcfs("log", "conf.d", cwd=link)
    expect("conf.d/key" in said and f"specify {node.mount}/plain/conf.d\n" in said, said)
    expect(node.etcfs("get", "conf.d/key", cwd=node / ".etcfs/keys").strip() == "value", "the same key needs no note")
    said = node.etcfs("rollout", "--forget", "web/w1", cwd=link, status=None)
    expect("web/w1" in said and "/plain" not in said, f"an observer's name is no path: {said}")


def a_write_that_leaves_the_mount_is_refused(cluster):
    node, link = cluster[1], _link(cluster, "leaving")
    sh(f"mkdir keys && echo one >keys/site && ln -s $PWD/keys {link}/ssl && ln -s {link}/conf.d {link}/back",
       cwd=cluster.folder)
    before, keys = node.status()["revision"], cluster.folder / "keys"
    for word in link / "ssl/site", link / "ssl/new", "ssl/site", "./ssl/site", node / "leaving/ssl/site":
        _edit(node, word, status=USAGE, cwd=link)
        for words in ["apply", keys, "--to"], ["import", keys, "--to"], ["restore", "-y", "--at", before]:
            expect("mount" in node.etcfs(*words, word, status=USAGE, cwd=link), f"{words} {word} says why")
    expect(node.status()["revision"] == before, "no key was written")
    _edit(node, link / "back/site")
    expect(load(link / "conf.d/site") == "two\n", "a path may return to the mount")
    sh(f"ln -sfn /nowhere {link}/ssl")
    node.etcfs("restore", "--yes", "--at", before, link / "ssl")
    expect((link / "ssl").readlink() == keys, "a final link stands for itself")


def a_note_does_not_wait_for_a_frozen_node(cluster):
    node, link, backup = cluster[1], _link(cluster, "frozen"), cluster.folder / "backup"
    node.etcfs("put", link / "conf.d/site", "raw value")
    node.etcfs("backup", backup)
    node.signal(signal.SIGSTOP)
    try:
        expect("raw value" in node.etcfs("backup", "cat", backup, link / "conf.d/site", seconds=10), "it is a key")
    finally:
        node.signal(signal.SIGCONT)


def another_users_link_is_refused(cluster):
    node, link = cluster[1], _link(cluster, "private")
    sh(f"ln -s {link} theirs && ln -s conf.d {link}/theirs && chown -h 1234 theirs {link}/theirs", cwd=link.parent)
    for word in link.parent / "theirs/conf.d/site", "./theirs/conf.d/site", link / "theirs/site":
        expect("another user" in _edit(node, word, status=USAGE, cwd=link.parent), f"{word} is refused")


def the_mount_is_not_accessed_without_a_quorum(cluster):
    node, link = cluster[1], _link(cluster, "web")
    cluster[2].kill()
    until(lambda: not node.status()["has_quorum"], 30, "the quorum is lost")
    expect("/web/conf.d/site" in node.etcfs("log", "--local", link / "conf.d/site", seconds=10), "--local works")
    said = node.etcfs("get", "--local", link / "conf.d/site", status=NOT_FOUND, seconds=10)
    expect("its key /web/conf.d/site" in said, f"the note of a raw command needs no quorum: {said}")
    expect("no quorum" in node.etcfs("log", "--timeout", "100ms", link / "conf.d", status=FAILED, seconds=10), "why")
    expect("etcfs get --local" in node.etcfs("status", status=FAILED), "the status says how to read a file")


if __name__ == "__main__":
    run_groups(Group(Cluster(1), commands_follow_a_link_into_the_mount, relative_paths_and_chains_of_links_work,
                     a_name_that_the_store_knows_stays_a_key, another_users_link_is_refused,
                     a_plain_name_is_the_file_unless_it_names_something_else, a_write_that_leaves_the_mount_is_refused,
                     a_note_does_not_wait_for_a_frozen_node),
               Group(Cluster(2, reads="linearizable", read_timeout="60s"), the_mount_is_not_accessed_without_a_quorum),
               exhaustive=[a_name_that_the_store_knows_stays_a_key, the_mount_is_not_accessed_without_a_quorum,
                           a_write_that_leaves_the_mount_is_refused, a_note_does_not_wait_for_a_frozen_node])
