#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Files and keys are the same data: a put by etcd's own client is a file on every node, and a saved file is a key."""

import base64
import errno
import json
import os
import stat
import tempfile
import urllib.request

from lib import etcdctl
from lib.cluster import SteadyCluster
from lib.harness import BUILDDIR, append, errno_of, expect, load, save, scaled, sh, until
from lib.recorder import Recorder
from lib.runner import after, run

# Long binary data.
BYTES = bytes(range(256)) * 100


def content(path):
    with open(path, "rb") as file:
        return file.read()


def a_put_is_a_file_on_every_node(cluster):
    etcdctl.put(cluster[1], "/put/new", BYTES)
    for node in cluster:
        path = node / "put/new"
        at = os.stat(path)
        expect(content(path) == BYTES, f"{node.name} has the value of the put")
        expect(at.st_size == len(BYTES), f"{node.name} shows the size")
        expect(stat.S_IMODE(at.st_mode) == 0o644 and (at.st_uid, at.st_gid) == (0, 0),
               f"{node.name}: the file belongs to root, with mode 0644: {at}")
        directory = os.stat(node / "put")
        expect(stat.S_IMODE(directory.st_mode) == 0o755, f"{node.name}: the directory has mode 0755: {directory}")


def watch_while(cluster, change, **paths):
    """The events that programs on each node get for a change."""
    recorders = {}
    for node in cluster:
        os.makedirs(node / f"marks/{node.name}", exist_ok=True)
        recorders[node] = Recorder({label: node / path for label, path in paths.items()}, node / f"marks/{node.name}")
    for node, recorder in recorders.items():
        recorder.begin(node / f"marks/{node.name}")
    change()
    told = {}
    for node, recorder in recorders.items():
        told[node.name] = [line for line in recorder.end(node / f"marks/{node.name}") if "ACCESS" not in line]
        for name in ("begin", "end"):
            os.unlink(node / f"marks/{node.name}/{name}")
    return told


def expect_events(told, *events):
    """Each node must have these events in this order. Others may come in between."""
    for node, lines in told.items():
        left = iter(lines)
        for event in events:
            expect(any(event in line for line in left), f"{node} lacks the event {event}; it has:\n" + "\n".join(lines))


def programs_on_every_node_get_events_for_puts_and_deletes(cluster):
    os.mkdir(cluster[1] / "told")
    save(cluster[1] / "told/old", "before")
    for node in cluster:
        until(lambda node=node: load(node / "told/old") == "before", 10, f"{node.name} has the file")
    told = watch_while(cluster, lambda: etcdctl.put(cluster[2], "/told/new", b"1"), D="told")
    expect_events(told, "CREATE new", "CLOSE_WRITE new")
    told = watch_while(cluster, lambda: etcdctl.put(cluster[2], "/told/old", b"after"), D="told", F="told/old")
    expect_events(told, "MODIFY", "CLOSE_WRITE")
    expect(all("CREATE" not in line for lines in told.values() for line in lines), "a put keeps the file")
    told = watch_while(cluster, lambda: etcdctl.run(cluster[2], "del", "/told/old"), D="told")
    expect_events(told, "DELETE old")


def a_save_is_one_revision_with_the_content_of_the_file(cluster):
    save(cluster[1] / "saved", "first")
    before = etcdctl.get(cluster[2], "/saved")
    with open(cluster[1] / "saved", "wb") as file:
        for start in range(0, len(BYTES), 1000):
            file.write(BYTES[start:start + 1000])
            file.flush()
    after = etcdctl.get(cluster[3], "/saved")
    expect(before["value"] == b"first" and after["value"] == BYTES, "the value is the content of the file")
    expect(after["mod_revision"] == before["mod_revision"] + 1,
           f"a save is one revision: {before['mod_revision']}, {after['mod_revision']}")
    expect(after["version"] == before["version"] + 1, "a save is one version")
    expect(after["create_revision"] == before["create_revision"], "a save keeps the key")
    append(cluster[2] / "saved", "more")
    expect(etcdctl.get(cluster[1], "/saved")["value"] == BYTES + b"more", "an append puts the whole content")


def a_put_keeps_the_attributes_of_a_file(cluster):
    path = cluster[1] / "kept"
    save(path, "before")
    os.chmod(path, 0o600)
    os.chown(path, 12, 34)
    os.setxattr(path, "user.note", b"mine")
    os.utime(path, ns=(1, 1))
    before = os.stat(path)
    etcdctl.put(cluster[2], "/kept", b"much longer than before")
    for node in cluster:
        at = os.stat(node / "kept")
        expect(load(node / "kept") == "much longer than before" and at.st_size == 23,
               f"{node.name} has the new content")
        expect((at.st_mode, at.st_uid, at.st_gid, at.st_ino) == (before.st_mode, 12, 34, before.st_ino),
               f"{node.name}: mode, owner and inode are unchanged: {at}")
        expect(os.getxattr(node / "kept", "user.note") == b"mine",
               f"{node.name}: the extended attributes are unchanged")
        expect(at.st_mtime_ns > 1 and at.st_ctime_ns >= before.st_ctime_ns,
               f"{node.name}: the modification time is new: {at}")


def a_delete_removes_both_key_and_file(cluster):
    save(cluster[1] / "gone", "content")
    with open(cluster[2] / "gone", encoding="utf-8") as held:
        etcdctl.run(cluster[3], "del", "/gone")
        for node in cluster:
            expect(errno_of(os.stat, node / "gone") == errno.ENOENT, f"{node.name}: the file is gone")
        expect(held.read() == "content", "a removed file can still be read while it is open")
    etcdctl.put(cluster[1], "/again", b"1")
    os.unlink(cluster[2] / "again")
    expect(etcdctl.get(cluster[3], "/again") is None, "removing a file removes its key")


def directories_are_prefixes(cluster):
    etcdctl.put(cluster[1], "/tree/a/b/c", b"deep")
    expect(os.listdir(cluster[2] / "tree/a") == ["b"], "a deep key creates the directories above it")
    os.mkdir(cluster[2] / "tree/made")
    expect(etcdctl.keys(cluster[1], "/tree/made") == [], "an explicitly created directory is no key")
    os.rename(cluster[2] / "tree/a", cluster[2] / "tree/moved")
    expect(etcdctl.keys(cluster[3], "/tree/") == ["/tree/moved/b/c"], "a rename moves the keys below")
    etcdctl.run(cluster[1], "del", "/tree/moved/b/c")
    expect(errno_of(os.stat, cluster[3] / "tree/moved") == errno.ENOENT,
           "a directory that was not created explicitly disappears with its last key")
    expect(os.listdir(cluster[3] / "tree") == ["made"], "an explicitly created directory stays")
    etcdctl.run(cluster[1], "del", "--prefix", "/tree/")
    expect(os.listdir(cluster[2] / "tree") == ["made"], "clients delete keys, and not explicitly created directories")


def a_transaction_changes_files_at_once(cluster):
    etcdctl.put(cluster[1], "/txn/a", b"1")
    etcdctl.put(cluster[1], "/txn/b", b"1")
    before = etcdctl.revision(cluster[1])
    etcdctl.run(cluster[2], "txn", value=b'value("/txn/a") = "1"\n\nput /txn/a 2\nput /txn/b 2\n\nput /txn/c 2\n\n')
    expect([load(cluster[3] / f"txn/{name}") for name in "ab"] == ["2", "2"], "both files have changed")
    expect(errno_of(os.stat, cluster[3] / "txn/c") == errno.ENOENT, "the other branch had no effect")
    expect(etcdctl.revision(cluster[1]) == before + 1, "the transaction is one revision")


def a_key_that_is_a_value_and_a_prefix_is_a_file_and_a_directory(cluster):
    etcdctl.put(cluster[1], "/both", b"value")
    etcdctl.put(cluster[1], "/both/below", b"deeper")
    for node in cluster:
        expect(load(node / "both/below") == "deeper", f"{node.name}: the directory has the plain name")
        expect(load(node / ".etcfs:vboth") == "value", f"{node.name}: the value has a reserved name")
    save(cluster[2] / ".etcfs:vboth", "saved")
    expect(etcdctl.get(cluster[3], "/both")["value"] == b"saved", "the value can be saved through its reserved name")
    etcdctl.run(cluster[1], "del", "/both/below")
    expect(load(cluster[3] / "both") == "saved", "without keys below it, the value has the plain name again")
    os.unlink(cluster[1] / "both")


def keys_outside_the_root_are_not_shown(cluster):
    for key in ("outside", "outside/deep"):
        etcdctl.put(cluster[1], key, b"1")
    shown = {name for node in cluster for name in os.listdir(node.mount)}
    expect("outside" not in shown, f"keys that do not begin with / are not files: {shown}")
    expect(etcdctl.keys(cluster[2], "outside") == ["outside", "outside/deep"],
           "keys that do not begin with / can be read")
    etcdctl.put(cluster[1], "/odd//./x", b"odd")
    expect(load(cluster[2] / "odd/.etcfs:x/.etcfs:x./x") == "odd",
           "a key that cannot be a file name is shown under an escaped name")


# Keys that cannot be file names, or that have the name of another file. Each is shown under an escaped name.
ODD_KEYS = ("plain", "both", "both/below", "both/below/both", "both/below/both/x", "//deep", "a//b", "./x", "../y",
            "a/.", "a/..", ".etcfs:vfake", ".etcfs/inner", "nu\0l", "p%\0%", "L" * 300, "L" * 310, "L" * 100,
            "L" * 300 + "/below", "D" * 400 + "/file", "%" * 250 + "/x", "%" * 250, "S" * 250, "S" * 250 + "/below")


def gateway(node, call, **fields):
    """Calls the JSON gateway. A command line cannot pass all of these keys and values."""
    body = {name: base64.b64encode(value.encode()).decode() for name, value in fields.items()}
    with urllib.request.urlopen(f"{node.client_url}/v3/kv/{call}", json.dumps(body).encode(), scaled(60)) as answer:
        return json.load(answer)


def contents_below(node, prefix):
    """The keys below a directory with their values, without those that only represent directories."""
    found = gateway(node, "range", key=prefix, range_end=prefix[:-1] + chr(ord(prefix[-1]) + 1)).get("kvs", [])
    pairs = ((base64.b64decode(pair["key"]).decode()[len(prefix):], pair.get("value", "")) for pair in found)
    return {key: base64.b64decode(value).decode() for key, value in pairs if key and not key.endswith("/")}


def a_copy_of_odd_names_has_the_same_keys(cluster):
    n1, n2 = cluster[1], cluster[2]
    for key in ODD_KEYS:
        gateway(n1, "put", key=f"/from/{key}", value=f"of {key}")
    wanted = {key: f"of {key}" for key in ODD_KEYS}
    expect(contents_below(n2, "/from/") == wanted, "all keys exist")
    with tempfile.TemporaryDirectory(prefix="etcfs-copy.") as folder:
        sh(f"cp -a {n2 / 'from'} {folder}/copy")
        etcfs = f"{BUILDDIR}/etcfs --data-dir {n1.data}"
        ways = {"cp": f"cp -a {folder}/copy {n1 / 'cp'}",
                "tar": f"mkdir {n1 / 'tar'}; tar c -C {n2 / 'from'} . | tar x -C {n1 / 'tar'}",
                "rsync": f"rsync -aHAX {folder}/copy/ {n1 / 'rsync'} && rsync -aI {folder}/copy/ {n1 / 'rsync'}",
                "apply": f"for with in '' --archive; do {etcfs} apply $with --to /apply {folder}/copy; done"}
        for way, command in ways.items():
            sh(command)
            found = contents_below(n1, f"/{way}/")
            expect(found == wanted,
                   f"{way}: missing {wanted.keys() - found.keys()}, unexpected {found.keys() - wanted.keys()}")
            sh(f"diff -r {n2 / 'from'} {n1 / way}")


@after(a_copy_of_odd_names_has_the_same_keys)
def files_with_escaped_names_can_be_saved_and_removed(cluster):
    n1, n2 = cluster[1], cluster[2]
    files = sh("find . -type f | sort", cwd=n1 / "cp").splitlines()
    expect(len(files) == len(ODD_KEYS), f"each key is shown once: {files}")
    sh("find . -type f -exec sed -i 's/^of/now/' {} +", cwd=n1 / "cp")
    sh("find . -type f -exec sh -c 'for file; do echo more >> \"$file\" && chmod 600 \"$file\"; done' - {} +",
       cwd=n2 / "cp")
    odd = {key[:20] for key, value in contents_below(n1, "/cp/").items() if value != f"now {key}more\n"}
    expect(not odd, f"these keys were not saved: {odd}")
    sh("echo new > .etcfs:vlate && mkdir late && echo in > late/in && mv .etcfs:vlate late/ && mv .etcfs:vboth other",
       cwd=n1 / "cp")
    expect(gateway(n2, "range", key="/cp/late/late")["count"] == "1" and load(n2 / "cp/other") == "now bothmore\n",
           "files with escaped names can be moved")
    for way in ("cp", "tar", "rsync", "apply"):
        sh(f"rm -r {n2 / way}")
        expect(not contents_below(n1, f"/{way}/"), f"{way} is gone")


def removing_a_folder_does_not_remove_its_directory(cluster):
    """If somebody removes the content of such a folder with etcfs(1), this must not remove the whole directory."""
    node, long = cluster[2], "L" * 300
    for key in ("stays", long):
        etcdctl.put(cluster[1], f"/odd-folder/{key}", b"1")
    removes, part = f"{os.path.abspath(BUILDDIR)}/etcfs --data-dir {node.data} del -r", f".etcfs:l{long[:60]}"
    revision = load(node / ".etcfs/revision").strip()
    for place in (node / "odd-folder", node / f".etcfs/at/{revision}/odd-folder"):
        expect(errno_of(os.getxattr, place / part, "user.etcfs.key") == errno.ENODATA, f"{place}: a folder has no key")
        for said in (sh(f"{removes} {place / part}", status=2), sh(f"{removes} .", cwd=place / part, status=2)):
            expect("; specify " in said, f"{place}: {said}")
    expect(sorted(contents_below(node, "/odd-folder/")) == sorted((long, "stays")),
           "the refused commands removed nothing")


def events_have_the_names_that_listings_show(cluster):
    long = "L" * 256
    for key in ("k/x", f"{long}-there"):
        etcdctl.put(cluster[1], f"/odd-told/{key}", b"1")
    told = watch_while(cluster, lambda: [etcdctl.put(cluster[2], f"/odd-told/{key}", b"1") for key in ("k", long)],
                       D="odd-told", F=f"odd-told/.etcfs:l{long[:60]}")
    expect_events(told, "CREATE .etcfs:vk", f"CREATE {long[60:]}")
    told = watch_while(cluster, lambda: [etcdctl.run(cluster[3], "del", f"/odd-told/{key}") for key in ("k", long)],
                       D="odd-told", F=f"odd-told/.etcfs:l{long[:60]}")
    expect_events(told, "DELETE .etcfs:vk", f"DELETE {long[60:]}")


def a_save_leaves_the_lease_of_a_key(cluster):
    lease = etcdctl.run(cluster[1], "lease", "grant", "600").split()[1]
    etcdctl.put(cluster[1], "/leased", b"1", "--lease", lease)
    expect(os.getxattr(cluster[2] / "leased", "user.etcfs.lease") not in (b"", b"0"),
           "the file has its lease as an attribute")
    save(cluster[2] / "leased", "saved")
    expect(etcdctl.get(cluster[3], "/leased").get("lease") == int(lease, 16), "a save keeps the lease")
    etcdctl.run(cluster[3], "lease", "revoke", lease)
    expect(errno_of(os.stat, cluster[1] / "leased") == errno.ENOENT, "the file is removed with the lease")


def a_save_is_one_event_for_a_watcher(cluster):
    os.mkdir(cluster[1] / "watched")
    first = etcdctl.revision(cluster[1]) + 1
    with open(cluster[1] / "watched/file", "wb") as file:
        for start in range(0, len(BYTES), 1000):
            file.write(BYTES[start:start + 1000])
            file.flush()
    os.rename(cluster[2] / "watched/file", cluster[2] / "watched/moved")
    etcdctl.put(cluster[3], "/watched/last", b"1")
    events = etcdctl.watched(cluster[3], "/watched/", first, "/watched/last")
    told = [(event.get("type", "PUT"), event["key"]) for event in events]
    expect(told == [("PUT", "/watched/file"), ("PUT", "/watched/moved"), ("DELETE", "/watched/file"),
                    ("PUT", "/watched/last")], f"each change is one event: {told}")
    expect(events[0]["value"] == events[1]["value"] == BYTES, "the events have the content of the file")
    expect(events[1]["mod_revision"] == events[2]["mod_revision"], "a rename is one revision")


if __name__ == "__main__":
    run(SteadyCluster(3), a_put_is_a_file_on_every_node, programs_on_every_node_get_events_for_puts_and_deletes,
        a_save_is_one_revision_with_the_content_of_the_file, a_put_keeps_the_attributes_of_a_file,
        a_delete_removes_both_key_and_file, directories_are_prefixes, a_transaction_changes_files_at_once,
        a_key_that_is_a_value_and_a_prefix_is_a_file_and_a_directory, keys_outside_the_root_are_not_shown,
        a_copy_of_odd_names_has_the_same_keys, files_with_escaped_names_can_be_saved_and_removed,
        events_have_the_names_that_listings_show, removing_a_folder_does_not_remove_its_directory,
        a_save_leaves_the_lease_of_a_key, a_save_is_one_event_for_a_watcher, needs=["etcdctl"],
        essential=[a_put_is_a_file_on_every_node, programs_on_every_node_get_events_for_puts_and_deletes,
                   a_save_is_one_revision_with_the_content_of_the_file, a_delete_removes_both_key_and_file,
                   a_transaction_changes_files_at_once])
