#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""With --reads=local a read may be old. But it is complete, and no reader goes back in time."""

import base64
import json
import os
import time
import urllib.request

from lib.cluster import Cluster
from lib.harness import Worker, expect, load, save, scaled, sh, until
from lib.runner import run

SECONDS = 5


class Reader:
    def __init__(self, node):
        self.node, self.newest, self.answers = node, 0, 0

    def look(self):
        seen = load(self.node / "number")
        expect(seen.isdigit(), f"{self.node.name} shows {seen!r}, which was never saved")
        expect(int(seen) >= self.newest, f"{self.node.name} shows {seen} after {self.newest}")
        self.newest, self.answers = int(seen), self.answers + 1


def a_reader_sees_whole_files_in_their_order(cluster):
    """The file is replaced by renames. Each node has a reader, also the writer's own node."""
    writer, count = cluster[1], 1
    save(writer / "number", "1")
    for node in cluster:
        until(lambda node=node: os.path.exists(node / "number"), 20, f"{node.name} has the file")
    readers = [Reader(node) for node in cluster]
    workers = [Worker(reader.look) for reader in readers]
    over = time.monotonic() + SECONDS
    while time.monotonic() < over:
        count += 1
        save(writer / "number.new", str(count))
        os.rename(writer / "number.new", writer / "number")
        expect(load(writer / "number") == str(count), "the writer's node shows the newest save")
    for worker in workers:
        worker.stop()
    print(f"       {count} saves, {sum(reader.answers for reader in readers)} reads")
    for node in cluster:
        until(lambda node=node: load(node / "number") == str(count), 20, f"{node.name} shows the last save at the end")


def a_cached_listing_follows_the_directory(cluster):
    """On the same node at once, on others soon. This also holds if the times of the directory are set back to those of
    the list, as tar and rsync do."""
    here, others = cluster[1], [cluster[2], cluster[3]]
    os.mkdir(here / "listed")
    changes = [lambda: save(here / "listed/a", "1"), lambda: os.mkdir(here / "listed/b"),
               lambda: os.rename(here / "listed/a", here / "listed/c"), lambda: os.rmdir(here / "listed/b"),
               lambda: save(here / "listed/d", "1"), lambda: os.unlink(here / "listed/c")]
    expected = [["a"], ["a", "b"], ["b", "c"], ["c"], ["c", "d"], ["d"]]
    for change, names in zip(changes, expected):
        time.sleep(0.05)
        for node in cluster:  # loads the list into the kernel's memory, and reads it from there
            until(lambda node=node: os.path.isdir(node / "listed"), 20, f"{node.name} has the directory")
            expect(os.listdir(node / "listed") == os.listdir(node / "listed"), "two listings are the same")
        before_ns = os.stat(here / "listed").st_mtime_ns
        change()
        os.utime(here / "listed", ns=(before_ns, before_ns))
        expect(sorted(os.listdir(here / "listed")) == names, f"{here.name} lists {names}")
        for node in others:
            until(lambda node=node: sorted(os.listdir(node / "listed")) == names, 20, f"{node.name} lists {names}")


def a_save_updates_the_attributes_of_the_file(cluster):
    """Size and times are shown at once on the node of the save. The cleared suid bit is shown soon, even if only the
    mode is requested (as by stat -c %a)."""
    here, text = cluster[1], ""
    save(here / "tool", text)
    os.chown(here / "tool", 1000, 1000)
    for more in ("first", "second"):
        os.chmod(here / "tool", 0o4755)
        before = os.stat(here / "tool")
        sh(f"setpriv --reuid 1000 --clear-groups sh -c 'printf {more} >> tool'", cwd=here.mount)
        until(lambda: sh("stat -c %a tool", cwd=here.mount) == "755\n", 20, "the suid bit is gone")
        after, text = os.stat(here / "tool"), text + more
        expect(after.st_size == len(text) and after.st_mtime_ns > before.st_mtime_ns, f"{after} after {before}")
        expect(load(here / "tool") == text, "the file has the whole content")
    for node in cluster:
        until((node / "tool").exists, 20, f"{node.name} has the file")
        until(lambda node=node: os.stat(node / "tool").st_mtime_ns == after.st_mtime_ns, 20,
              f"{node.name} shows the time of the save")


def a_mode_that_only_this_node_still_has_is_set_again(cluster):
    """The node does not know yet that the file has another mode by now."""
    there, here = cluster.leader(), cluster.followers()[0]
    save(there / "mode", "")
    until(lambda: os.path.exists(here / "mode"), 20, "the node has the file")
    for turn in range(100):
        os.chmod(there / "mode", 0o666)
        os.chmod(here / "mode", 0o600)
        os.setxattr(there / "mode", "user.turn", str(turn).encode())  # the leader has applied all before it
        until(lambda: os.stat(there / "mode").st_mode & 0o777 == 0o600, 5, "the last chmod counts")


def a_node_that_was_killed_starts_again(cluster):
    """The kernel remembers answers of the dead daemon, which do not mean that the new one is ready."""
    node = cluster[2]
    save(node / "before", "")
    os.stat(node.mount)
    node.kill()
    node.start()
    node.wait_ready()
    until(lambda: os.path.exists(node / "before"), 20, "the restarted node shows its files")


def after_all_were_killed_one_node_shows_its_files_alone(cluster):
    """One node returns alone, without reaching any other. It still shows its files, and answers clients of etcd."""
    back = cluster[3]
    save(cluster[1] / "kept", "seen")
    until(lambda: os.path.exists(back / "kept") and load(back / "kept") == "seen", 20, "n3 has the file")
    revision = int(load(back / ".etcfs/revision"))
    cluster.kill_all()
    back.start().wait_ready()
    expect(load(back / "kept") == "seen", "n3 still shows the file")
    expect(int(load(back / ".etcfs/revision")) >= revision, "n3 does not go back to an older revision")
    query = json.dumps({"key": base64.b64encode(b"/kept").decode(), "serializable": True}).encode()
    with urllib.request.urlopen(f"{back.client_url}/v3/kv/range", query, timeout=scaled(10)) as answer:
        found = json.load(answer)
    expect(base64.b64decode(found["kvs"][0]["value"]) == b"seen", f"clients of etcd get the value: {found}")
    expect(int(found["header"]["revision"]) >= revision, f"{found} is older than {revision}")
    cluster.start()


if __name__ == "__main__":
    run(Cluster(3, reads="local"), a_reader_sees_whole_files_in_their_order,
        a_cached_listing_follows_the_directory, a_save_updates_the_attributes_of_the_file,
        a_mode_that_only_this_node_still_has_is_set_again, a_node_that_was_killed_starts_again,
        after_all_were_killed_one_node_shows_its_files_alone,
        essential=[a_cached_listing_follows_the_directory, after_all_were_killed_one_node_shows_its_files_alone])
