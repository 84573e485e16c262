#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Files whose contents the store keeps apart from their attributes: each operation finds the content, and those that do
not need it leave it as it is."""

import os

from lib import etcdctl
from lib.cluster import Cluster
from lib.harness import append, expect, load, save
from lib.runner import run

KIB = 1024
SIZES = (4 * KIB - 1, 4 * KIB, 200 * KIB)  # in the record's row; in a row of its own; kept in memory while it is open


def text_of(size, word="0123456789abcde\n"):
    return (word * (size // len(word) + 1))[:size]


def expect_everywhere(cluster, name, text):
    for node in cluster:
        expect(os.stat(node / name).st_size == len(text), f"{node.name} shows the size of {name}")
        expect(load(node / name) == text, f"{node.name} reads {name}")


def attributes_and_names_change_without_the_content(cluster):
    for size in SIZES:
        name, text = f"kept{size}", text_of(size)
        save(cluster[1] / name, text)
        os.chmod(cluster[2] / name, 0o600)
        os.utime(cluster[1] / name, (1, 1))
        os.setxattr(cluster[2] / name, "user.mark", b"x")
        expect_everywhere(cluster, name, text)
        os.rename(cluster[1] / name, cluster[1] / (name + ".new"))
        os.link(cluster[2] / (name + ".new"), cluster[2] / name)
        expect_everywhere(cluster, name, text)
        expect(etcdctl.get(cluster[1], f"/{name}")["value"] == text.encode(), "etcd's clients get the content")
        os.unlink(cluster[1] / name)
        expect_everywhere(cluster, name + ".new", text)


def every_way_to_write_begins_with_the_content(cluster):
    for size in SIZES:
        name, text = f"written{size}", text_of(size)
        save(cluster[1] / name, text)
        append(cluster[2] / name, "end")
        expect_everywhere(cluster, name, text + "end")
        os.truncate(cluster[1] / name, size - 5)
        expect_everywhere(cluster, name, text[:-5])
        with open(cluster[2] / name, "r+", encoding="ascii") as file:
            file.seek(10)
            file.write("XYZ")
        expect_everywhere(cluster, name, text[:10] + "XYZ" + text[13:-5])
        os.truncate(cluster[1] / name, 0)
        expect_everywhere(cluster, name, "")


def open_files_keep_their_content(cluster):
    for size in SIZES:
        name, text = f"open{size}", text_of(size)
        save(cluster[1] / name, text)
        with open(cluster[1] / name, encoding="ascii") as one, open(cluster[2] / name, encoding="ascii") as other:
            save(cluster[2] / "other", text_of(size, "other "))
            os.rename(cluster[2] / "other", cluster[2] / name)
            expect_everywhere(cluster, name, text_of(size, "other "))
            expect(one.read() == text and other.read() == text, "a replaced file is read to its end")


def two_writers_are_merged(cluster):
    name, text = "merged", text_of(SIZES[1])
    save(cluster[1] / name, text)
    with open(cluster[1] / name, "a", encoding="ascii") as one:
        one.write("one")
        one.flush()
        append(cluster[2] / name, "two")
    expect_everywhere(cluster, name, text + "twoone")


def long_links_are_read(cluster):
    target = "x/" * 2047
    os.symlink(target, cluster[1] / "link")
    expect(os.readlink(cluster[2] / "link") == target, "a link can have 4094 bytes")


def trees_are_compared_and_restored_with_their_contents(cluster):
    node, text = cluster[1], text_of(SIZES[1])
    os.mkdir(node / "tree")
    save(node / "tree/a", text)
    revision = node.status()["revision"]
    save(node / "tree/a", text[:-1] + "!")
    expect("a" in node.etcfs("diff", revision, "/tree", status=None), "the difference is found")
    node.etcfs("restore", "--yes", "--at", revision, "/tree")
    expect_everywhere(cluster, "tree/a", text)
    expect(load(node / f".etcfs/at/{revision}/tree/a") == text, "the past has the content")


def watches_get_the_content(cluster):
    """A new mode comes with the content, which the store did not read to set it."""
    text = text_of(SIZES[1])
    save(cluster[1] / "watched", text)
    revision = cluster[1].status()["revision"]
    os.chmod(cluster[2] / "watched", 0o600)
    for node in cluster:
        event, = etcdctl.watched(node, "/watched", revision + 1, "/watched")
        expect(event["value"] == text.encode(), f"{node.name} sends the content")


if __name__ == "__main__":
    run(Cluster(2), attributes_and_names_change_without_the_content,
        every_way_to_write_begins_with_the_content, open_files_keep_their_content, two_writers_are_merged,
        long_links_are_read, trees_are_compared_and_restored_with_their_contents, watches_get_the_content,
        needs=["etcdctl"])
