#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Each way to a file through etcd's API, for each kind of caller. On the same machine, a caller gets exactly what the
mount allows the same user. A caller on another machine is nobody to files that have permissions."""

import base64
import errno
import grp
import json
import os
import pwd
import subprocess

from lib import etcdctl
from lib.cluster import Cluster
from lib.harness import enter_namespace, errno_of, expect, load, save, scaled, sh
from lib.runner import run

REFUSED = "permission denied"
HERE, THERE = "10.57.0.1", "10.57.0.2"  # the node, and a client in a network namespace of its own
FOLDERS = {"all": 0o755, "search": 0o711, "closed": 0o700, "shared": 0o1777, "group": 0o2770}
FILES = {"readable": 0o644, "private": 0o600, "of-group": 0o640, "writable": 0o666, "nobodys": 0o000}
OWNER, MEMBER, OTHER = (pwd.getpwnam(name) for name in ("games", "www-data", "man"))
GROUP = grp.getgrgid(MEMBER.pw_gid)


class Site(Cluster):
    """One node, and a client machine."""

    def __init__(self):
        super().__init__(1, starts=False)
        self.space = f"etcfs-{os.getpid()}"

    def __enter__(self):
        super().__enter__()
        self.node = next(iter(self))
        try:
            cable = f"ec{os.getpid()}"
            sh(f"ip netns add {self.space} && ip link add {cable} type veth peer name eth0 netns {self.space} &&"
               f"ip addr add {HERE}/24 dev {cable} && ip link set {cable} up &&"
               f"ip -n {self.space} addr add {THERE}/24 dev eth0 && ip -n {self.space} link set eth0 up")
            self.node.options["listen_client_urls"] = f"{self.node.client_url},http://{HERE}:{self.node.client_port}"
            self.node.options["advertise_client_urls"] = self.node.client_url
            self.start()
            make_files(self)
        except BaseException:
            self._clean()
            raise
        return self

    def _clean(self):
        super()._clean()
        subprocess.run(["ip", "netns", "del", self.space], check=False)


def enter_own_network():
    """Otherwise two scripts that run at once would have the same addresses."""
    enter_namespace("--net")
    sh("ip link set lo up")


def as_user(user, *command, data=None):
    """Runs a command with the user's id and groups. Returns its exit status and what it says."""
    words = ["setpriv", f"--reuid={user.pw_uid}", f"--regid={user.pw_gid}", "--clear-groups", *command]
    done = subprocess.run(words, input=data, timeout=scaled(60), check=False, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, env={**os.environ, "ETCDCTL_API": "3"})
    return done.returncode, done.stdout.decode(errors="replace")


def client(site, user, *words, data=b""):
    return as_user(user, "etcdctl", "--endpoints", site.node.client_url, *words, data=data)


def stranger(site, *words, data=b""):
    done = subprocess.run(["ip", "netns", "exec", site.space, "etcdctl", "--endpoints",
                           f"http://{HERE}:{site.node.client_port}", *words], input=data, timeout=scaled(60),
                          check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          env={**os.environ, "ETCDCTL_API": "3"})
    return done.returncode, done.stdout.decode(errors="replace")


def allowed(answer, what):
    status, said = answer
    if status == 0:
        return True
    expect(REFUSED in said.lower(), f"{what}: {said}")
    return False


# ---- the ways ----

def gateway(site, user, call, **fields):
    body = json.dumps({name: base64.b64encode(text.encode()).decode() for name, text in fields.items()})
    status, said = as_user(user, "curl", "-sS", "-d", body, f"{site.node.client_url}/v3/kv/{call}")
    expect(status == 0, said)
    return (0 if "code" not in json.loads(said) else 1), said


def watches(site, user, key, past):
    """Whether the user gets the event of the key's first put."""
    words = ["setpriv", f"--reuid={user.pw_uid}", f"--regid={user.pw_gid}", "--clear-groups", "--pdeathsig", "KILL",
             "etcdctl", "--endpoints", site.node.client_url, "watch", "--rev", str(past), key]
    with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, env={**os.environ, "ETCDCTL_API": "3"}) as process:
        said = process.stdout.readline()
        process.kill()
    expect(said == "PUT\n" or REFUSED in said.lower(), f"watch {key}: {said}")
    return said == "PUT\n"


def reads(site, user, key, past):
    """Every way to read a key. All of them must agree."""
    value = f'value("{key}") = "x"\n\nget nothing\n\nget nothing\n\n'
    ways = {
        "get": client(site, user, "get", key),
        "get of a revision": client(site, user, "get", "--rev", str(past), key),
        "names": client(site, user, "get", "--keys-only", key),
        "comparison": client(site, user, "txn", data=value.encode()),
        "gateway": gateway(site, user, "range", key=key),
    }
    answers = {way: allowed(answer, f"{way} {key}") for way, answer in ways.items()}
    answers["watch"] = watches(site, user, key, past)
    expect(len(set(answers.values())) == 1, f"{user.pw_name} and {key}: {answers}")
    return answers["get"]


def succeeds(user, action, *arguments):
    """Makes a call with the user's id and group, in a child process. It may fail only for lack of permission."""
    pid = os.fork()
    if pid == 0:
        error = errno.EINVAL
        try:
            os.setgroups([])
            os.setgid(user.pw_gid)
            os.setuid(user.pw_uid)
            error = errno_of(action, *arguments)
        finally:
            os._exit(error)
    error = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    expect(error in (0, errno.EACCES, errno.EPERM), f"{user.pw_name} and {arguments}: {os.strerror(error)}")
    return error == 0


def may(site, user, key, flags):
    """Whether the mount lets the user open the file."""
    return succeeds(user, os.open, str(site.node.mount) + key, flags)


def may_change(site, user, key):
    """Whether the mount lets the user take the name out of its folder: renames it there and back."""
    path = str(site.node.mount) + key
    done = succeeds(user, os.rename, path, path + "-")
    if done:
        os.rename(path + "-", path)
    return done


# ---- cases ----

def make_files(site):
    os.chmod(site.folder, 0o755)  # lets other users than root reach the mount
    sh(f"install -d -m 777 {site.node / 'service'}")
    for folder, folder_mode in FOLDERS.items():
        os.mkdir(site.node / folder)
        for name, mode in FILES.items():
            path = site.node / folder / name
            save(path, "x")
            os.chown(path, OWNER.pw_uid, GROUP.gr_gid)
            os.chmod(path, mode)
        os.chown(site.node / folder, OWNER.pw_uid if folder == "closed" else 0,
                 GROUP.gr_gid if folder == "group" else 0)
        os.chmod(site.node / folder, folder_mode)


def compare_with_the_mount(site, *users):
    differ = []
    for user in users:
        for folder in FOLDERS:
            for name in FILES:
                key = f"/{folder}/{name}"
                want = may(site, user, key, os.O_RDONLY), may(site, user, key, os.O_WRONLY), may_change(site, user, key)
                created = etcdctl.get(site.node, key)["create_revision"]
                got = (reads(site, user, key, created),
                       allowed(client(site, user, "put", key, "x"), f"put {key}"),
                       _deletes(site, user, key))
                if want != got:
                    differ.append(f"{user.pw_name} {key}: the mount allows (read, write, remove) {want}, the API {got}")
    expect(not differ, "\n".join(differ))


def a_group_member_gets_what_the_mount_allows(site):
    """test_permissions_matrix.py has the other kinds of callers."""
    compare_with_the_mount(site, MEMBER)


def _deletes(site, user, key):
    """Deletes the key, and makes the file again."""
    path = str(site.node.mount) + key
    before = os.stat(path)
    if not allowed(client(site, user, "del", key), f"del {key}"):
        return False
    save(path, "x")
    os.chown(path, before.st_uid, before.st_gid)
    os.chmod(path, before.st_mode & 0o7777)
    return True


def nobody_becomes_root_by_a_file(site):
    """Also where no such folder exists yet: programs of root obey some files whoever owns them."""
    os.mkdir(site.node / "sudoers.d")
    for key in ("/sudoers.d/x", "/cron.d/x", "/ssh/sshd_config", "/profile", "/ld.so.preload"):
        status, said = client(site, OTHER, "put", key, "x")
        expect(status != 0 and REFUSED in said and key in said, said)
        expect(OTHER.pw_name in said or str(OTHER.pw_uid) in said, f"names the user: {said}")
        expect(not allowed(stranger(site, "put", key, "x"), key), f"a stranger has put {key}")
    site.node.wait_logged("client_refused")
    client(site, pwd.getpwuid(0), "put", "/ssh/sshd_config", "x")
    expect(load(site.node / "ssh/sshd_config") == "x", "root may")


def a_stranger_is_nobody_to_files(site):
    expect(not allowed(stranger(site, "get", "/all/private"), "get"), "a stranger reads a private file")
    expect(allowed(stranger(site, "get", "/all/readable"), "get"), "a stranger cannot read a file for everybody")
    expect(not allowed(stranger(site, "put", "/all/readable", "y"), "put"), "a stranger writes a file of the mount")
    expect(not allowed(stranger(site, "put", "/new/leader", "y"), "put"), "a stranger takes a top-level name")
    expect(allowed(stranger(site, "put", "/service/demo/leader", "y"), "put"), "a stranger cannot share keys")
    expect(allowed(stranger(site, "del", "--prefix", "/service/"), "del"), "a stranger cannot delete such keys")


def nobody_learns_names_in_a_closed_folder(site):
    """Neither by a range nor by its refusal. The mount does not list them either."""
    for folder, mode in (("unlisted", 0o711), ("hidden", 0o700)):
        os.mkdir(site.node / folder)
        save(site.node / folder / "name", "x")
        os.chmod(site.node / folder, mode)
        for words in (("get", "--prefix", f"/{folder}/"), ("get", "--from-key", f"/{folder}"),
                      ("del", "--prefix", f"/{folder}/"), ("watch", "--prefix", f"/{folder}/")):
            status, said = client(site, OTHER, *words)
            expect(REFUSED in said and f"/{folder}/:" in said and f"/{folder}/name" not in said,
                   f"{words}: {status} {said}")
    expect(allowed(client(site, OTHER, "get", "/unlisted/name"), "get"), "a name that is known can be read")
    log = as_user(OTHER, "cat", f"{site.node.mount}/.etcfs/log")[1]
    expect("/all/readable" in log, f"the log has names: {log}")
    expect("/unlisted/name" not in log and "/hidden/name" not in log, "the log tells names that the mount hides")


def a_key_that_moves_into_a_folder_gets_its_permissions(site):
    client(site, OTHER, "put", "/service/new.conf", "x")
    os.rename(site.node / "service/new.conf", site.node / "all/new.conf")
    expect(not allowed(client(site, MEMBER, "put", "/all/new.conf", "y"), "put"), "another user may write it")


def the_past_of_a_closed_folder_stays_closed(site):
    os.mkdir(site.node / "past", 0o700)
    save(site.node / "past/file", "then")
    then = str(etcdctl.get(site.node, "/past/file")["mod_revision"])
    save(site.node / "past/file", "now")
    os.chmod(site.node / "past", 0o755)
    expect(allowed(client(site, OTHER, "get", "/past/file"), "get"), "the present can be read")
    expect(as_user(OTHER, "cat", f"{site.node.mount}/.etcfs/at/{then}/past/file")[0] != 0, "the mount shows the past")
    expect(not allowed(client(site, OTHER, "get", "--rev", then, "/past/file"), "get"), "the API shows the past")


def a_lease_deletes_only_what_its_user_may_delete(site):
    save(site.node / "shared.conf", "x")
    os.chmod(site.node / "shared.conf", 0o666)
    lease = client(site, OTHER, "lease", "grant", "60")[1].split()[1]
    expect(allowed(client(site, OTHER, "put", "/shared.conf", "y"), "put"), "the user may write")
    expect(not allowed(client(site, OTHER, "put", "--lease", lease, "/shared.conf", "y"), "put"),
           "a lease deletes a file for a user without that permission")


def keys_without_an_owner_are_their_writers(site):
    client(site, OTHER, "put", "/service/demo/leader", "x")
    found = os.stat(site.node / "service/demo/leader")
    expect((found.st_uid, found.st_gid) == (OTHER.pw_uid, OTHER.pw_gid), f"it is {found.st_uid}'s")
    expect(allowed(client(site, MEMBER, "put", "/service/demo/leader", "y"), "put"), "Patroni's nodes share keys")
    save(site.node / "service/demo/leader", "z")  # root's editor
    expect(allowed(client(site, MEMBER, "put", "/service/demo/leader", "y"), "put"), "a save has closed a key")
    os.chmod(site.node / "service/demo/leader", 0o600)
    expect(not allowed(client(site, OTHER, "get", "/service/demo/leader"), "get"), "chmod does not close a key")


def secrets_are_nobodys_to_read(site):
    client(site, pwd.getpwuid(0), "put", "/registry/secrets/default/token", "secret")
    expect(not may(site, OTHER, "/registry/secrets/default/token", os.O_RDONLY), "a user reads a secret")
    expect(not allowed(client(site, OTHER, "get", "--prefix", "/registry/"), "get"), "a user gets secrets")
    expect(not allowed(stranger(site, "get", "/registry/secrets/default/token"), "get"),
           "a client on another machine gets a secret without a certificate")


if __name__ == "__main__":
    run(Site(), a_group_member_gets_what_the_mount_allows, nobody_becomes_root_by_a_file, a_stranger_is_nobody_to_files,
        nobody_learns_names_in_a_closed_folder, the_past_of_a_closed_folder_stays_closed,
        a_key_that_moves_into_a_folder_gets_its_permissions, a_lease_deletes_only_what_its_user_may_delete,
        keys_without_an_owner_are_their_writers, secrets_are_nobodys_to_read,
        needs=["etcdctl", "curl", "setpriv", "ip", "unshare"], prepare=enter_own_network,
        exhaustive=[a_group_member_gets_what_the_mount_allows])
