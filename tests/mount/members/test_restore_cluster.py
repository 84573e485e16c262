#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A cluster is lost, and begins again with a backup."""

import base64
import fcntl
import json
import os
import shutil
import urllib.error
import urllib.request

from lib.cluster import Cluster, Node
from lib.harness import expect, load, save, scaled, sh, until
from lib.runner import after, run

JOIN_SECONDS = 60
IN_THE_WAY = 3  # the exit status if a restart would not help
PASSWORD = "secret"


def ask(node, path, token=None, **fields):
    """One call of etcd's API, as JSON. Bytes are encoded. After an error, the answer has the field "error"."""
    body = {name: base64.b64encode(value).decode() if isinstance(value, bytes) else value
            for name, value in fields.items()}
    request = urllib.request.Request(f"{node.client_url}/v3/{path}", json.dumps(body).encode(),
                                     {"Authorization": token} if token else {})
    try:
        with urllib.request.urlopen(request, timeout=scaled(JOIN_SECONDS)) as answer:
            return json.load(answer)
    except urllib.error.HTTPError as error:
        return json.load(error)


def log_in(node):
    return ask(node, "auth/authenticate", name="root", password=PASSWORD)["token"]


def everything(node, token):
    """All that programs and clients see, except what differs between clusters."""
    files = sh("find . -mindepth 1 -printf '%P %y %m %U:%G %s %T@ %n %i %l\\n' | LC_ALL=C sort; "
               "getfattr -Rhd -m- . 2>/dev/null; getfacl -R . 2>/dev/null; find . -type f | LC_ALL=C sort | xargs cat",
               cwd=node.mount)
    keys = ask(node, "kv/range", token, key=b"\0", range_end=b"\0")["kvs"]
    leases = [lease["ID"] for lease in ask(node, "lease/leases", token)["leases"]]
    users = [{**ask(node, f"auth/{kind}/list", token), "header": None} for kind in ("user", "role")]
    return files, keys, leases, users


def fill(node):
    """Makes something of each kind that a cluster can keep."""
    sh("mkdir -p site/empty && echo one > site/a && ln site/a site/b && ln -s a site/c && chmod 640 site/a"
       " && setfattr -n user.note -v kept site/a && setfacl -m u:33:r site/a && chown -R 33:33 site"
       " && seq 130000 > large && tac large > reversed && mkfifo pipe", cwd=node.mount)
    lease = ask(node, "lease/grant", TTL=3600)["ID"]
    ask(node, "kv/put", key=b"no/file", value=b"of a client", lease=lease)
    for path, fields in (("user/add", {"name": "root", "password": PASSWORD}), ("role/add", {"name": "root"}),
                         ("user/grant", {"user": "root", "role": "root"}), ("user/add", {"name": "anna"}),
                         ("enable", {})):
        answer = ask(node, f"auth/{path}", **fields)
        expect("error" not in answer, f"auth/{path}: {answer}")


def new_disk(cluster, node, **options):
    node.data.rename(cluster.folder / f"{node.name}.old")
    node.options.update(initial_cluster=None, listen_peer_urls=node.peer_url, **options)


# ---- the cases, in this order ----

def a_lost_cluster_begins_again_with_everything(cluster):
    one, two, three = cluster
    backup, passphrase = cluster.folder / "backup", cluster.folder / "passphrase"
    passphrase.write_text("a few words\n", encoding="ascii")
    fill(two)
    token, lost_id = log_in(two), two.status()["cluster_id"]
    before, logged = everything(two, token), two.etcfs("log", "--revisions", "/site")
    held = os.open(three / "site/a", os.O_RDONLY)
    fcntl.flock(held, fcntl.LOCK_EX)
    two.etcfs("backup", backup, "--passphrase-file", passphrase)
    cluster.kill_all()
    os.close(held)
    new_disk(cluster, one, restore=backup, restore_passphrase_file=passphrase)
    new_disk(cluster, two, join=one.peer_url)
    one.start().wait_ready(JOIN_SECONDS)
    two.start().wait_ready(JOIN_SECONDS)
    for node in one, two:
        expect("error" in ask(node, "kv/range", token, key=b"a"), "tokens of the lost cluster have ended")
        for was, found in zip(before, everything(node, log_in(node))):
            expect(was == found, f"{node.name} has\n{found}\ninstead of\n{was}")
    expect(one.status()["cluster_id"] != lost_id, "it is another cluster")
    expect("site/a" not in one.etcfs("locks"), "the locks of lost nodes have ended")
    for node in one, two:
        expect(node.etcfs("log", "--revisions", "/site") == logged, f"{node.name} has the log, with its authors")
    last = int(logged.split()[0])
    expect(load(one / f".etcfs/at/{last}/site/a") == load(one / "site/a"), "old revisions can be read")
    lost = int(one.status()["revision"]) - 1000
    for words in (("get", "--revision", lost, "/site/a"), ("restore", "--yes", "--at", lost, "/site"),
                  ("compact", "--yes", lost), ("undo", "--yes", "--edit", lost)):
        expect("is lost" in one.etcfs(*words, status=1), f"{words[0]} refuses a revision that the restore has skipped")
    expect(not os.path.exists(one / f".etcfs/at/{lost}"), "so does the mount")
    expect("compacted" in one.etcfs("watch", "--revision", last, "/site", status=1), "a watch notices the restore")


@after(a_lost_cluster_begins_again_with_everything)
def a_node_of_the_lost_cluster_is_kept_out(cluster):
    one, two, three = cluster
    three.start()
    for node in one, two, three:
        until(lambda node=node: "another cluster" in node.log_tail(), 30, f"{node.name} says why it is not heard")
    save(one / "new", "new\n")
    expect(load(two / "new") == "new\n", "the new cluster works")
    expect(set(one.members()) == {"n1", "n2"}, "it does not know the old node")
    expect(not three.status()["has_quorum"], "the old node has no quorum")
    three.kill()
    new_disk(cluster, three, join=one.peer_url)
    three.start().wait_ready(JOIN_SECONDS)
    expect(load(three / "new") == "new\n", "with a new disk, the machine can join")
    cluster.wait_voters(*cluster)


@after(a_node_of_the_lost_cluster_is_kept_out)
def a_later_start_needs_no_backup(cluster):
    node = cluster[1]
    (cluster.folder / "backup").rename(cluster.folder / "moved")
    (cluster.folder / "passphrase").unlink()
    node.stop()
    node.start().wait_ready()
    expect("restore_ignored" in node.log_tail(), "the log says that the option has no effect")
    expect(load(node / "new") == "new\n", "the files are still there")


def ended(node, word):
    status, said = node.process.wait(scaled(JOIN_SECONDS)), node.log_tail()
    expect(status == IN_THE_WAY and word in said, f"{node.name} ended with status {status}, not with {word}:\n{said}")


@after(a_node_of_the_lost_cluster_is_kept_out)
def an_interrupted_restore_is_done_again_or_refused(cluster):
    node = Node("n4", cluster.folder / "n4", cluster.ports)
    backup, cut = cluster.folder / "plain", cluster.folder / "cut"
    cluster.nodes.append(node)
    cluster[2].etcfs("backup", backup)
    cut.write_bytes(backup.read_bytes()[:-1])
    node.options.update(initial_cluster=None, listen_peer_urls=node.peer_url, restore=cut)
    node.start()
    ended(node, "restore_failed")
    expect(not (node.data / "restoring").exists(), "a damaged backup changes nothing")
    node.options.update(restore=backup)
    node.start()
    until(lambda: (node.data / "restoring").exists() or (node.data / "identity").exists(), 30, "the restore has begun")
    node.kill()
    if not (node.data / "identity").exists():
        node.options.update(restore=None)
        node.start()
        ended(node, "restore_unfinished")
        node.options.update(restore=backup)
    node.start().wait_ready(JOIN_SECONDS)
    expect(load(node / "new") == "new\n", "the next start has everything")


@after(an_interrupted_restore_is_done_again_or_refused)
def a_passphrase_is_only_for_encrypted_backups(cluster):
    """The passphrase for a node's own backups says nothing about the one that it begins with."""
    node, passphrase = Node("n5", cluster.folder / "n5", cluster.ports), cluster.folder / "passphrase"
    cluster.nodes.append(node)
    passphrase.write_text("a few words\n", encoding="ascii")
    cluster[2].etcfs("backup", "--etcd", cluster.folder / "snapshot")
    node.options.update(initial_cluster=None, listen_peer_urls=node.peer_url, restore_passphrase_file=passphrase,
                        backup_dir=cluster.folder / "backups", backup_passphrase_file=passphrase)
    for source in cluster.folder / "plain", cluster[2].client_url, cluster.folder / "snapshot":
        node.log.write_text("", encoding="ascii")
        node.options.update(restore=source)
        node.start()
        ended(node, "not encrypted")
        expect("--restore-passphrase-file" in node.log_tail(), "the log names the option")
    node.options.update(restore_passphrase_file=None)
    node.start().wait_ready(JOIN_SECONDS)
    expect(load(node / "new") == "new\n", "without it, the snapshot is restored")


@after(a_passphrase_is_only_for_encrypted_backups)
def what_roles_protected_is_closed(cluster):
    """A snapshot without attributes is what etcd writes."""
    old, node, snapshot = cluster[2], cluster[5], cluster.folder / "bare"
    token = log_in(old)
    ask(old, "auth/role/add", token, name="web")
    ask(old, "auth/role/grant", token, name="web", perm={"permType": 2, "key": "L3dlYi8=", "range_end": "L3dlYjA="})
    ask(old, "auth/user/add", token, name="bob", password=PASSWORD)
    ask(old, "auth/user/grant", token, user="bob", role="web")
    for key in b"/db/", b"/db/password", b"/top":
        ask(old, "kv/put", token, key=key, value=b"secret")
    ask(old, "kv/deleterange", token, key=b"/db/")
    old.etcfs("backup", "--etcd", "--bare", snapshot)
    for keeps in None, True:
        node.stop()
        shutil.rmtree(node.data)
        node.options.update(restore=snapshot, keep_revisions=keeps)
        node.start().wait_ready(JOIN_SECONDS)
        bob = ask(node, "auth/authenticate", name="bob", password=PASSWORD)["token"]
        expect("error" not in ask(node, "kv/put", bob, key=b"/web/later", value=b"secret"), "roles work")
        revision = node.status()["revision"]
        read = "setpriv --reuid 1000 --regid 1000 --clear-groups cat "
        for name in "db/password", "top", "web/later", f".etcfs/at/{revision}/db/password":
            expect(load(node / name) == "secret" and "denied" in sh(read + name, node.mount, status=1), name)
        expect(sh(f"chmod 755 db && chmod 644 db/password && {read} db/password", node.mount) == "secret",
               "root can publish a key")
    expect("error" not in ask(node, "auth/disable", log_in(node)), "users are disabled")
    get = f"setpriv --reuid 1000 --regid 1000 --clear-groups curl -s {node.client_url}/v3/kv/range -d "
    get += """'{"key": "L3dlYi9sYXRlcg=="}'"""  # /web/later
    expect("kvs" in json.loads(sh(get)), "without users, clients share the keys, as in etcd")
    sh("chmod 700 web", node.mount)
    expect("permission denied" in sh(get), "until the mode has changed")


@after(what_roles_protected_is_closed)
def a_server_with_users_asks_for_a_login(cluster):
    node, password = cluster[5], cluster.folder / "password"
    node.stop()
    shutil.rmtree(node.data)
    node.options.update(restore=cluster[2].client_url)
    node.start().process.wait(scaled(JOIN_SECONDS))
    said = node.log_tail()
    expect("--restore-user" in said and "--restore-passphrase-file" in said, f"the log names the options:\n{said}")
    password.write_text(PASSWORD, encoding="ascii")
    node.options.update(restore_user="root", restore_passphrase_file=password)
    node.start().wait_ready(JOIN_SECONDS)
    expect(load(node / "top") == "secret", "they work")


def a_snapshot_for_etcd_keeps_the_owners_of_directories(_):
    """A user has written the only key in a directory of root, which nobody has made by mkdir."""
    with Cluster(1) as single:
        node, snapshot = single[1], single.folder / "snapshot"
        os.chmod(single.folder, 0o755)
        put = f"setpriv --reuid 1000 --regid 1000 --clear-groups curl -s {node.client_url}/v3/kv/put -d "
        os.chmod(node.mount, 0o1777)
        revision = ask(node, "kv/put", key=b"/app/sub/log")["header"]["revision"]
        sh("chmod 666 app/sub/log", node.mount)
        sh(put + """'{"key": "L2FwcC9zdWIvbG9n"}'""")  # /app/sub/log
        sh(put + """'{"key": "L293bi9rZXk="}'""")  # /own/key
        node.etcfs("compact", "--yes", int(revision) + 3)
        node.etcfs("backup", "--etcd", snapshot)
        for keeps in None, True:
            node.stop()
            node.forget()
            node.options.update(restore=snapshot, keep_revisions=keeps)
            node.start().wait_ready(JOIN_SECONDS)
            owners = sh("stat -c %u app app/sub own", node.mount).split()
            expect(owners == ["0", "0", "1000"], f"the owners are {owners}")
            expect("permission denied" in sh(put + """'{"key": "L2FwcC9uZXc="}'"""), "the user adds no /app/new")


def a_snapshot_for_etcd_keeps_all_roles_of_a_user(_):
    with Cluster(1) as single:
        node, roles = single[1], ["web", "db", "mail"]
        ask(node, "auth/user/add", name="anna")
        for role in roles:
            ask(node, "auth/role/add", name=role)
            ask(node, "auth/user/grant", user="anna", role=role)
        node.options["restore"] = single.folder / "snapshot"
        node.etcfs("backup", "--etcd", node.options["restore"])
        node.stop()
        node.forget()
        node.start().wait_ready(JOIN_SECONDS)
        ask(node, "auth/user/revoke", name="anna", role="mail")
        anna = ask(node, "auth/user/get", name="anna")
        expect(anna["roles"] == ["db", "web"], anna)


if __name__ == "__main__":
    run(Cluster(3), a_lost_cluster_begins_again_with_everything, a_node_of_the_lost_cluster_is_kept_out,
        a_later_start_needs_no_backup, an_interrupted_restore_is_done_again_or_refused,
        a_passphrase_is_only_for_encrypted_backups, what_roles_protected_is_closed,
        a_server_with_users_asks_for_a_login, a_snapshot_for_etcd_keeps_the_owners_of_directories,
        a_snapshot_for_etcd_keeps_all_roles_of_a_user,
        needs=["setfattr", "setfacl", "curl"], essential=[a_lost_cluster_begins_again_with_everything])
