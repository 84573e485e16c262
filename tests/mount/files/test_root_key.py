#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""n2 mounts a directory (--root-key). Users come through n1, which mounts everything without the option."""

import os
import shutil
import stat

from lib import etcdctl
from lib.cluster import Cluster, Node
from lib.harness import expect, load, save, sh, until
from lib.runner import after, run
from lib.users import UID, User


def mount(cluster, key):
    """Returns n2's log from this start on."""
    node = cluster[2]
    until(lambda: cluster[1].status()["cluster_version"] >= 10, 30, "the cluster has the newest rules")
    node.ensure_stopped()
    node.log.unlink()
    node.options["root_key"] = key
    node.start().wait_ready()
    node.wait_logged(" ready ")
    expect("root_key_protected" in load(node.log), load(node.log))
    return load(node.log)


def is_roots(path):
    found = os.stat(path)
    expect((found.st_uid, found.st_gid, stat.S_IMODE(found.st_mode)) == (0, 0, 0o755), f"{path}: {found}")


def has_the_rules_of_the_top(user, key):
    etcdctl.run(user.node, "put", f"{key}/motd", "x")
    for name in ("new/leader", "sudoers.d/x", "passwd"):
        user.is_refused("etcdctl", "put", f"{key}/{name}", "x")
        user.is_refused("etcfs", "put", f"{key}/{name}", "x")


def the_root_is_roots_from_the_start(cluster):
    n1, n2, user = cluster[1], cluster[2], User(cluster[1])
    expect("root_key_unsafe" not in mount(cluster, "/site"), "a new directory is safe")
    has_the_rules_of_the_top(user, "/site")
    is_roots(n2.mount)
    sh(f"install -d -m 777 {n2 / 'service'}")
    user.does("etcdctl", "put", "/site/service/leader", "x")
    save(n2 / "nginx.conf", "x")
    user.is_refused("rm", "-f", n2 / "nginx.conf")
    user.is_refused("etcdctl", "del", "/site/nginx.conf")
    user.is_refused("etcdctl", "put", "/site/nginx.conf/below", "x")
    keys = user.does("etcdctl", "get", "--keys-only", "--prefix", "").split()
    expect(keys == ["/site/motd", "/site/nginx.conf", "/site/service/leader"], f"clients meet the mark: {keys}")
    etcdctl.run(n1, "put", "/site/service/config", "x")
    user.does("etcdctl", "put", "/site/service/config", "shared")
    etcdctl.run(n1, "put", "/site/nginx/site.conf", "x")
    user.is_refused("etcdctl", "put", "/site/nginx/site.conf", "root's")


def the_permissions_of_the_root_decide(cluster):
    user = User(cluster[1])
    mount(cluster, "/site")
    said = User(cluster[2]).is_refused("etcdctl", "put", "/site/users/key", "x")
    expect(f"-m 700 {cluster[2].mount}/users" in said, said)
    os.chmod(cluster[2].mount, 0o1777)
    user.does("etcdctl", "put", "/site/users/key", "x")
    os.chmod(cluster[2].mount, 0o755)


@after(the_root_is_roots_from_the_start)
def the_rules_outlast_the_directory_and_a_backup(cluster):
    shutil.rmtree(cluster[1] / "site")
    for form in ("backup", "etcd"):
        node, file = Node(form, cluster.folder / form, cluster.ports), cluster.folder / f"{form}.file"
        cluster.nodes.append(node)
        if form == "etcd":
            etcdctl.run(cluster[1], "snapshot", "save", file)
        else:
            cluster[1].etcfs("backup", file)
        node.options.update(initial_cluster=None, listen_peer_urls=node.peer_url, restore=file)
        has_the_rules_of_the_top(User(node.start().wait_ready()), "/site")
        is_roots(node / "site")
        node.stop()
    has_the_rules_of_the_top(User(cluster[1]), "/site")
    is_roots(cluster[2].mount)


def nobody_owns_the_directories_above(cluster):
    user = User(cluster[1])
    mount(cluster, "/a/b")
    user.is_refused("etcdctl", "put", "/a/other", "x")
    has_the_rules_of_the_top(user, "/a/b")
    is_roots(cluster[1] / "a")
    user.is_refused("mv", cluster[1] / "a/b", cluster[1] / "a/c")


def a_user_who_came_first_loses_the_root(cluster):
    user = User(cluster[1])
    sh(f"install -d -m 777 {cluster[1] / 'open'}")
    user.does("etcdctl", "put", "/open/first/come/cron.d/job", "x")
    os.chmod(cluster[1] / "open", 0o755)
    said = mount(cluster, "/open/first/come")
    expect('root_key_unsafe key="/open/first/come/cron.d/job"' in said, said)
    is_roots(cluster[1] / "open/first")
    is_roots(cluster[2].mount)
    shutil.rmtree(cluster[2] / "cron.d")
    has_the_rules_of_the_top(user, "/open/first/come")
    expect("root_key_unsafe" not in mount(cluster, "/open/first/come"), "the remedy helps")


def permissions_that_somebody_set_stay(cluster):
    n1, user = cluster[1], User(cluster[1])
    os.mkdir(n1 / "given")
    os.chown(n1 / "given", UID, UID)
    expect('root_key_unsafe key="/given/"' in mount(cluster, "/given"), "the log warns")
    expect(os.stat(cluster[2].mount).st_uid == UID, "the owner stays")
    os.chown(cluster[2].mount, 0, 0)
    expect("root_key_unsafe" not in mount(cluster, "/given"), "the remedy helps")
    user.is_refused("etcdctl", "put", "/given/conf.d/x", "a closed directory stays closed")


def kubernetes_stays_closed(cluster):
    etcdctl.run(cluster[1], "put", "/registry/secrets/a", "x")
    revision = etcdctl.revision(cluster[1])
    mount(cluster, "/registry/secrets")
    expect(etcdctl.revision(cluster[1]) == revision, "the node has changed something")


@after(the_root_is_roots_from_the_start)
def a_node_without_a_quorum_claims_later(cluster):
    n1, n2 = cluster[1], cluster[2]
    n2.stop()
    n1.stop()
    n2.log.unlink()
    n2.options.update(root_key="/late", reads="local")
    n2.start().wait_ready()
    n1.start().wait_ready()
    n2.wait_logged("root_key_protected")
    has_the_rules_of_the_top(User(n1), "/late")


if __name__ == "__main__":
    run(Cluster(2), the_root_is_roots_from_the_start, the_permissions_of_the_root_decide,
        the_rules_outlast_the_directory_and_a_backup, nobody_owns_the_directories_above,
        a_user_who_came_first_loses_the_root, permissions_that_somebody_set_stay, kubernetes_stays_closed,
        a_node_without_a_quorum_claims_later, needs=["etcdctl", "setpriv"],
        essential=[the_root_is_roots_from_the_start])
