#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""An etcd client gets what its user gets on the mount: who creates a top-level name, who counts as root, and what the
mount shows of the keys that roles protect."""

import os
import re
import shlex
import stat

from lib import etcdctl
from lib.cluster import Cluster
from lib.harness import expect, load, save, sh, until
from lib.runner import Group, run_groups
from lib.users import GID, UID, User, in_container

OTHER = "setpriv --reuid 6 --regid 12 --clear-groups"
SECONDS = 30


def _other_puts(node, key, status=0):
    return sh(f"ETCDCTL_API=3 {OTHER} etcdctl --endpoints {node.client_url} put {key} other", status=status)


def _permissions(path):
    found = os.stat(path)
    return found.st_uid, stat.S_IMODE(found.st_mode)


# ---- top-level names ----

def a_user_cannot_take_a_name_before_root(cluster):
    user = User(cluster[2])
    for key in "/sites/shop.conf", "/motd":
        said = user.is_refused("etcdctl", "put", key, "x")
        expect("only root can create top-level names" in said, said)
        user.is_refused("etcfs", "put", key, "x")
    user.is_refused("etcdctl", "put", "/sites/", "x")
    user.is_refused("etcdctl", "lock", "/sites", "true")
    user.does("etcdctl", "put", "sites/without-a-slash", "x")


def the_logged_command_grants_a_directory(cluster):
    node, user = cluster[1], User(cluster[1])
    said = user.is_refused("etcdctl", "put", "/service/demo/leader", "x")
    node.wait_logged("install -d")
    command = re.search(r'(install -d [^"]*service)"', load(node.log))[1]
    expect(command in said, f"the client is told the same: {said}")
    sh(command)
    for through in cluster:
        User(through).does("etcdctl", "put", "/service/demo/leader", "x")
        User(through).does("etcdctl", "del", "--prefix", "/service/")
    _other_puts(node, "/service/demo/leader", status=1)


def root_takes_no_key_from_a_granted_or_shared_directory(cluster):
    node, user = cluster[1], User(cluster[1])
    sh(f"install -d -o {UID} -m 700 granted && install -d -m 777 open", node.mount)
    for top in "/granted", "/open":
        user.does("etcdctl", "put", f"{top}/demo/config", "x")
        for key in "demo/config", "new/key":
            etcdctl.run(node, "put", f"{top}/{key}", "by root")
            user.does("etcdctl", "put", f"{top}/{key}", "x")
        user.does("etcdctl", "put", f"{top}/new/other", "x")
        sh(f"rm -r .{top}/demo", node.mount)
        node.etcfs("undo", "--yes", f"{top}/demo")
        for key in "demo/config", "demo/leader":
            user.does("etcdctl", "put", f"{top}/{key}", "x")
    expect("by root" in node.etcfs("log", "--revisions", "/granted/new/key"), "the log hides who has put the key")
    os.mkdir(node / "granted/roots")
    etcdctl.run(node, "put", "/granted/roots/key", "x")
    user.is_refused("etcdctl", "put", "/granted/roots/key", "y")


def roots_new_key_has_the_same_owner_with_any_mode(cluster):
    node, user = cluster[1], User(cluster[1])
    sh(f"install -d -o {UID} -m 700 patroni", node.mount)
    for mask in "022", "027", "077":
        for key in f"/patroni/{mask}", f"/patroni/new{mask}/key":
            sh(f"umask {mask}; {user.program} --data-dir {node.data} put {key} paused")
            expect(_permissions(node / key[1:]) == (UID, 0o644 & ~int(mask, 8)), f"{key} has other permissions")
            user.does("etcdctl", "put", key, "running")
        user.does("etcdctl", "put", f"/patroni/new{mask}/other", "x")
    user.does("etcdctl", "get", "--prefix", "/patroni/")


def a_clients_key_follows_the_default_acl(cluster):
    node, user = cluster[1], User(cluster[1])
    sh(f"install -d -o {UID} hidden && install -d -m 777 wide narrow && setfacl -dm g::-,o::- hidden narrow && "
       "setfacl -dm u:6:r wide", node.mount)
    for top in "hidden", "narrow":
        for name in f"{top}/token", f"{top}/deep/er/token":
            user.does("etcdctl", "put", f"/{name}", "s3cret")
            user.does("etcdctl", "put", f"/{name}", "s3cret again")
            expect(_permissions(cluster[2] / name) == (UID, 0o600), f"{name} is not private")
            _other_puts(node, f"/{name}", status=1)
        expect(_permissions(cluster[2] / top / "deep/er") == (UID, 0o700), "a new directory is not private")
        keys = user.does("etcdctl", "get", "--prefix", "--keys-only", f"/{top}/").split()
        expect(keys == [f"/{top}/deep/er/token", f"/{top}/token"], f"the client sees other keys: {keys}")
        expect(abs(os.stat(node / top / "deep").st_atime - os.stat(node / top / "token").st_mtime) < 600, "wrong times")
    user.does("etcdctl", "put", "/wide/deep/key", "x")
    _other_puts(node, "/wide/deep/key")  # An ACL that keeps no reader out does not end the sharing.
    user.does("etcdctl", "del", "--prefix", "/hidden/deep/")
    expect(os.listdir(cluster[2] / "hidden") == ["token"] and not (cluster[2] / "hidden/deep/er").exists(),
           "the subdirectories have gone with their last key")


def no_command_gives_away_what_is_roots(cluster):
    user = User(cluster[1])
    os.mkdir(cluster[1] / "nginx")
    for key in "/nginx/site.conf", "/sudoers.d/x", "/etcfs-users/x", "/registry/x", "/a;reboot/x", "/../x":
        said = user.is_refused("etcdctl", "put", key, "x")
        expect("install" not in said, said)


def only_root_can_share_a_directory(cluster):
    node, user = cluster[1], User(cluster[1])
    sh(f"install -d -m 777 {node / 'common'} && install -d -m 1777 {node / 'sticky'} && "
       f"install -d -m 777 -o {UID} {node / 'users'}")
    for folder, status in ("common", 0), ("sticky", 1), ("users", 1):
        user.does("etcdctl", "put", f"/{folder}/deep/key", "x")
        _other_puts(node, f"/{folder}/deep/key", status)
    save(node / "common/roots", "x")
    user.is_refused("etcdctl", "put", "/common/roots", "y")


def what_clients_shared_before_the_first_mount_stays_shared(cluster):
    node, user = cluster[1], User(cluster[1])
    node.options["mount"] = None
    node.start()
    until(lambda: user.run("etcdctl", "put", "/present/key", "x")[0] == 0, SECONDS, "a user takes a name, as in etcd")
    for key in "/top", "/gone/key", "/removed/key":
        user.does("etcdctl", "put", key, "x")
    many = [f"/many{number}/key" for number in range(300)]
    for first in range(0, len(many), 100):
        user.does("etcdctl", "txn", data="\n" + "".join(f"put {key} x\n" for key in many[first:first + 100]) + "\n\n")
    user.does("etcdctl", "lock", "/locks/nightly", "true")
    user.does("etcdctl", "del", "/gone/key")
    etcdctl.run(node, "del", "/removed/key")
    before = etcdctl.get(node, "/present/key")
    node.stop()
    node.options["mount"] = node.mount
    starts = node.logged(" ready ")
    node.start().wait_ready()
    node.wait_logged(" ready ", starts)  # The mount serves before the top directory is closed.
    expect(etcdctl.get(node, "/present/key") == before, "the clients' keys are unchanged")
    user.does("etcdctl", "del", "--prefix", "/many")
    user.does("etcdctl", "del", "/present/key")
    for key in "/present/again", "/gone/again", "/top", many[0], many[-1]:
        _other_puts(node, key)
    user.does("etcdctl", "lock", "/locks/nightly", "true")
    user.does("etcdctl", "del", "/top")
    for key in "/new/key", "/removed/key":
        user.is_refused("etcdctl", "put", key, "x")


def a_profile_stands_for_the_mounts_of_observers(cluster):
    node, user = cluster[1], User(cluster[1])
    node.options["mount"] = None
    node.start()
    until(lambda: user.run("etcdctl", "put", "/first/key", "x")[0] == 0, SECONDS, "a user takes a name, as in etcd")
    node.etcfs("profile", "add", "web", "/first")
    names = iter(range(10**6))
    until(lambda: user.run("etcdctl", "put", f"/next{next(names)}/key", "x")[0] != 0, SECONDS, "the top is closed")
    user.does("etcdctl", "put", "/first/key", "y")


# ---- containers ----

def _in_container(node, *words, status, uid=0):
    command = f"setpriv --reuid {uid} --regid {uid} --clear-groups env ETCDCTL_API=3 etcdctl --endpoints"
    return sh(in_container(node, shlex.join([*command.split(), node.client_url, *words]), ""), status=status)


def root_in_a_container_is_nobody(cluster):
    node = cluster[1]
    sh("mkdir sudoers.d && echo s3cret >tls.key && chmod 600 tls.key && install -d -o nobody -m 700 boxed", node.mount)
    for words in ("get", "/tls.key"), ("put", "/sudoers.d/box", "rule"), ("snapshot", "save", "/copy"):
        said = _in_container(node, *words, status=None)
        expect("s3cret" not in said and "counts as nobody, because it runs in a container" in said, said)
    _in_container(node, "put", "/boxed/key", "x", status=0)


def a_user_in_a_container_is_nobody_but_not_in_a_sandbox(cluster):
    node, user = cluster[1], User(cluster[1])
    sh(f"echo s3cret >own.key && chown {UID} own.key && chmod 600 own.key && echo hello >hello", node.mount)
    get = user.words("etcdctl", "get", "/own.key")
    for sandbox in "", "unshare --mount --pid --fork --mount-proc", f"setpriv --regid {GID} --clear-groups unshare -m":
        expect("s3cret" in sh(f"{sandbox} {shlex.join(get)}"), f"'{sandbox}' has lost its user")
        said = _in_container(node, "get", "/own.key", status=1, uid=UID)
        expect("s3cret" not in said and "counts as nobody, because it runs in a container" in said, said)
    expect("hello" in _in_container(node, "get", "/hello", status=0, uid=UID), "a public file is refused")


def root_in_a_sandbox_or_with_many_connections_is_root(cluster):
    node = cluster[1]
    sh("echo s3cret >private && chmod 600 private", node.mount)
    get = f"etcdctl --endpoints {node.client_url} get /private"
    expect("s3cret" in sh(f"ETCDCTL_API=3 unshare --mount --pid --fork {get}"), "a sandboxed service is refused")
    said = sh("curl -sS --parallel --parallel-immediate --parallel-max 200 -d '{\"key\":\"L3ByaXZhdGU=\"}' "
              f"-H 'Connection: close' '{node.client_url}/v3/kv/range?[1-600]'")
    expect(said.count('"kvs"') == 600, f"some connections of root were refused: {said[-500:]}")


def a_daemon_that_cannot_see_the_process_says_so(cluster):
    node = cluster[1]
    node.options["mount"] = None
    node.prefix += ["unshare", "--pid", "--mount-proc", "--kill-child"]
    node.start()
    until(lambda: node.etcfs("ls", "--json", "/", status=None).startswith("{"), SECONDS, "the node answers")
    etcdctl.run(node, "put", "/greeting", "as in etcd")
    said = etcdctl.run(node, "put", "/sudoers.d/x", "x", status=1)
    expect("cannot see its process" in said and "--pid host" in said, said)
    node.kill()


# ---- roles ----

def _enable_users(node):
    for words in ("user add root:secret", "user grant-role root root", "user add app:secret", "role add app",
                  "role grant-permission app readwrite --prefix /", "user grant-role app app", "auth enable"):
        etcdctl.run(node, *words.split())


def keys_of_clients_are_private_while_users_are_enabled(cluster):
    first, second, user = cluster[1], cluster[2], User(cluster[1])
    second.stop()
    second.options["copy_to"] = copy = second.folder / "copy"
    second.start().wait_ready()
    sh("install -d -m 777 app && mkdir etc && echo public >etc/file", first.mount)
    for key in "/app/old", "/app/edited", "/app/published", "/app/below/key":
        user.does("etcdctl", "put", key, "s3cret")
    etcdctl.run(first, "put", "/top", "s3cret")
    save(first / "app/edited", "s3cret, by root's editor")
    revision, old = etcdctl.revision(first), etcdctl.get(first, "/app/old")
    for node in cluster:  # The kernel now has the old permissions in its cache.
        expect(User(node).does("cat", node / "app/old", node / "app/below/key", node / "top"), "public so far")
    until((copy / "files/top").exists, SECONDS, "the local copy has the key")
    _enable_users(first)
    user.does("etcdctl", "--user", "app:secret", "put", "/etc/new", "s3cret")
    sh("setfacl -dm u:6:r etc", first.mount)
    user.does("etcdctl", "--user", "app:secret", "put", "/etc/inherits", "s3cret")
    for node in cluster:
        user.is_refused("cat", node / "etc/new")
        user.is_refused("cat", node / "etc/inherits")
        for name in "app/old", "app/edited", "app/below/key", "top", f".etcfs/at/{revision}/app/old":
            until(lambda: user.run("cat", node / name)[0] != 0, SECONDS, f"{name} is private on {node.name}")
        expect("not permitted" in user.run("chmod", "644", node / "app/old")[1], "the last writer owns the key")
        expect(user.does("cat", node / "etc/file") == "public\n", "root's own files stay as they are")
        expect("below/key" not in user.does("cat", node / ".etcfs/log"), "the log names a private key")
    until(lambda: _permissions(copy / "files/top") == (0, 0o600), SECONDS, "the local copy follows")
    first.etcfs("export", "/app", first.folder / "exported")
    expect(_permissions(first.folder / "exported/old") == (0, 0o600), "an export is private, too")
    first.etcfs("backup", first.folder / "backup")
    first.etcfs("backup", "extract", first.folder / "backup", "/app", first.folder / "extracted")
    expect(_permissions(first.folder / "extracted/old") == (0, 0o600), "a file from a backup is private, too")
    os.chmod(first / "app/published", 0o644)
    user.does("etcdctl", "--user", "app:secret", "put", "/app/published", "for all")
    expect(user.does("cat", second / "app/published") == "for all", "root can publish a key")
    second.stop()
    second.start().wait_ready()
    user.is_refused("cat", second / "app/old")
    etcdctl.run(first, "--user", "root:secret", "auth", "disable")
    until(lambda: user.run("cat", second / "app/old")[0] == 0, SECONDS, "without users, the key is as before")
    expect(etcdctl.get(first, "/app/old") == old, "etcd's clients saw no change")


def the_root_of_a_mount_stays_readable(cluster):
    node = cluster[1]
    node.options["root_key"] = "/site/one"
    node.start().wait_ready()
    save(node / "motd", "public")
    _enable_users(node)
    etcdctl.run(node, "--user", "app:secret", "put", "/site/one/key", "s3cret")
    node.stop()
    node.start().wait_ready()
    expect(User(node).does("cat", node / "motd") == "public", "users are locked out of the mount")
    User(node).is_refused("cat", node / "key")


if __name__ == "__main__":
    run_groups(
        Group(Cluster(2, bcrypt_cost=4), a_user_cannot_take_a_name_before_root, the_logged_command_grants_a_directory,
              root_takes_no_key_from_a_granted_or_shared_directory, roots_new_key_has_the_same_owner_with_any_mode,
              a_clients_key_follows_the_default_acl, a_user_in_a_container_is_nobody_but_not_in_a_sandbox,
              no_command_gives_away_what_is_roots, only_root_can_share_a_directory, root_in_a_container_is_nobody,
              root_in_a_sandbox_or_with_many_connections_is_root, keys_of_clients_are_private_while_users_are_enabled),
        *(Group(Cluster(1, starts=False, bcrypt_cost=4), case)
          for case in (what_clients_shared_before_the_first_mount_stays_shared,
                       a_profile_stands_for_the_mounts_of_observers, a_daemon_that_cannot_see_the_process_says_so,
                       the_root_of_a_mount_stays_readable)),
        needs=["etcdctl", "setpriv", "unshare", "curl", "setfacl"],
        essential=[a_user_cannot_take_a_name_before_root, the_logged_command_grants_a_directory,
                   root_in_a_container_is_nobody, keys_of_clients_are_private_while_users_are_enabled])
