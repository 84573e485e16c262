#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""`etcfs cert` makes a CA and certificates, as docs/certificates.md shows. A node and its clients use them, and
openssl(1) finds nothing wrong with them. Then etcfs asks the node over its client port, as from another machine."""

import os
import pwd
import select
import shutil
import ssl
import stat
import subprocess

from lib.cluster import Cluster
from lib.harness import BUILDDIR, expect, load, save, scaled, sh, until
from lib.runner import run
from lib.users import UID, User

READY_SECONDS = 30
RELOAD_SECONDS = 20  # The daemon looks every 3 s.
FAILED, USAGE, NOT_FOUND, NO_CONNECTION = 1, 2, 3, 4
YEAR = 365 * 24 * 3600
OTHER = pwd.getpwnam("man")


class Certified(Cluster):
    """A node that has the directory of `etcfs cert node`, with an http and an https port."""

    def __init__(self):
        super().__init__(1, starts=False)

    def __enter__(self):
        super().__enter__()
        self.made = self.folder / "certificates"
        self.used = self.folder / "used"
        for words in ("init", "node n1 10.0.0.1 n1.example.com", "user alice"):
            sh(f"{BUILDDIR}/etcfs cert {words}", cwd=self.folder)
        shutil.copytree(self.made / "n1", self.used)
        self.port = self.ports.take()
        self.url, self.misnamed = f"https://127.0.0.1:{self.port}", f"https://127.0.0.2:{self.port}"
        self[1].options["listen_client_urls"] += f",{self.url},{self.misnamed}"
        self[1].options["certificates"] = self.used
        self.start()
        until(lambda: "true" in sh(f"curl -sS {self[1].client_url}/health"), READY_SECONDS, "the node is healthy")
        save(self[1] / "motd", "hello\n")
        return self

    def cert(self, words, status=0, before=""):
        return sh(f"{before} {BUILDDIR}/etcfs cert {words}", cwd=self.folder, status=status)

    def etcfs(self, *words, status=0, url=None, identity=None):
        """etcfs on another machine."""
        identity = identity or ["--certificates", self.made / "alice"]
        command = [BUILDDIR / "etcfs", "--endpoint", url or self.url, *identity, *words]
        done = subprocess.run([str(word) for word in command], text=True, timeout=scaled(60), check=False, cwd="/",
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        expect(status == done.returncode, f"{words}: {done.stdout}(exit status {done.returncode}, not {status})")
        return done.stdout


def openssl_accepts_the_certificates(certified):
    made = certified.made
    for name, uses in (("n1/node", ("sslserver", "sslclient")), ("alice/user", ("sslclient",))):
        for use in uses:
            sh(f"openssl verify -x509_strict -purpose {use} -CAfile {made}/ca.crt {made}/{name}.crt")
        keys = [sh(f"openssl {words}") for words in (f"x509 -in {made}/{name}.crt -noout -pubkey",
                                                     f"pkey -in {made}/{name}.key -pubout")]
        expect(keys[0] == keys[1], f"{name}: the key fits")
        sh(f"openssl x509 -in {made}/{name}.crt -noout -checkend {4 * YEAR}")
    sh(f"openssl verify -purpose sslserver -CAfile {made}/ca.crt {made}/alice/user.crt", status=2)
    names = sh(f"openssl x509 -in {made}/n1/node.crt -noout -subject -nameopt RFC2253 -ext subjectAltName")
    for name in ("subject=CN=n1\n", "DNS:n1,", "DNS:localhost", "IP Address:127.0.0.1", "IP Address:10.0.0.1",
                 "IP Address:0:0:0:0:0:0:0:1", "DNS:n1.example.com"):
        expect(name in names, f"{name} is not in {names}")
    expect("CN=alice" in sh(f"openssl x509 -in {made}/alice/user.crt -noout -subject -nameopt RFC2253"), "the user")
    sh(f"openssl x509 -in {made}/ca.crt -noout -checkend {19 * YEAR}")


def keys_are_for_nobody_else(certified):
    keys = [*certified.made.rglob("*.key")]
    expect(len(keys) == 3, f"there are {keys}")
    for key in keys:
        expect(stat.S_IMODE(key.stat().st_mode) == 0o600, f"{key} has mode {key.stat().st_mode:o}")
    expect("PRIVATE" not in certified[1].log.read_text(), "no key is in the log")


def mistakes_are_explained(certified):
    before = load(certified.made / "ca.crt")
    expect("already exists" in certified.cert("init", FAILED), "a CA is not replaced")
    expect(load(certified.made / "ca.crt") == before, "it is the same")
    for words, status, why in (("node a/b", USAGE, "is not a valid node name"), ("user a/b", USAGE, "contain '/'"),
                               ("node n2 https://n2:2379", FAILED, "without a scheme"),
                               ("node n2 --dir none", FAILED, "etcfs cert init"), ("node", USAGE, "usage:"),
                               ("init --dir no/such", FAILED, "its parent directory does not exist")):
        said = certified.cert(words, status)
        expect(why in said, f"{words}: {said}")
    expect(not (certified.made / "n2").exists(), "nothing is left of a mistake")


def no_node_gets_the_key_of_an_administrator(certified):
    certified.cert("user --admin ops")
    for words, path in (("user --admin n1", "n1/user.key"), ("node ops", "ops/node.key")):
        said = certified.cert(words, FAILED)
        expect("use different names" in said and not (certified.made / path).exists(), f"{words}: {said}")


def a_full_disk_changes_nothing(certified):
    full = certified.folder / "full"
    full.mkdir()
    sh(f"mount -t tmpfs -o size=64k tmpfs {full}")
    try:
        certified.cert(f"init --dir {full}")
        certified.cert(f"node n1 --dir {full}")
        before = {path: path.read_bytes() for path in full.rglob("*.*")}
        sh(f"head -c 1M /dev/zero >{full}/rest", status=None)
        expect("free up some space" in certified.cert(f"node n1 --dir {full}", FAILED), "the remedy is told")
        (full / "rest").unlink()
        expect({path: path.read_bytes() for path in full.rglob("*.*")} == before, "the former files are there")
    finally:
        sh(f"umount {full}")


def other_clients_use_them(certified):
    alice = certified.made / "alice"
    files = f"--cacert {alice}/ca.crt --cert {alice}/user.crt --key {alice}/user.key"
    expect("hello" in sh(f"ETCDCTL_API=3 etcdctl --endpoints {certified.url} {files} get /motd"), "etcdctl")
    expect("true" in sh(f"curl -sS {files} {certified.url}/health"), "curl")
    expect("certificate required" in sh(f"curl -sS --cacert {alice}/ca.crt {certified.url}/health", status=None),
           "a client without a certificate is refused")


def a_renewal_needs_no_restart(certified):
    before = ssl.get_server_certificate(("127.0.0.1", certified.port))
    certified.cert("node n1 10.0.0.1")
    sh(f"cp {certified.made}/n1/* {certified.used}/")
    until(lambda: ssl.get_server_certificate(("127.0.0.1", certified.port)) != before, RELOAD_SECONDS,
          "the new certificate is served")
    certified.etcfs("status")


def commands_are_the_same_from_afar(certified):
    near, far = certified[1].etcfs, certified.etcfs
    far("put", "/far/key", "value")
    for words in (("get", "/far/key"), ("ls", "/far"), ("ls", "-r", "/far"), ("log", "/far"), ("members",),
                  ("get", "/far/key", "--json"), ("leader",), ("lease", "list"), ("locks",)):
        expect(far(*words) == near(*words), f"{words} says the same")
    expect(far("get", "/none", status=NOT_FOUND) == near("get", "/none", status=NOT_FOUND), "a missing key")
    expect("cluster " in far("status"), "the status")
    before = str(certified[1].status()["revision"])
    far("put", "/far/key", "other")
    said = far("diff", before, "now", "/far", status=1)
    expect("-value" in said and "+other" in said, f"the difference: {said}")
    far("del", "--recursive", "/far")
    far("get", "/far/key", status=NOT_FOUND)
    value = "x" * 1_000_000
    save(certified[1] / "large", value)
    expect(far("get", "/large").strip() == value, "a large value")


def new_files_of_a_remote_administrator_belong_to_root(certified):
    """The uid of a CI job can be anybody's on the members."""
    certified.cert("user --admin ci")
    user, source = User(certified[1], certified.url, certified.folder / "ci"), certified.folder / "checkout"
    sh(f"cp -r {certified.made}/ci . && mkdir -p {source}/sub && touch {source}/sub/new && chown -R {UID} ci {source}",
       cwd=certified.folder)
    user.does("etcfs", "apply", "--to", "/deployed/app", source)
    user.does("etcfs", "apply", "--archive", "--to", "/archived", source)
    said = sh("find deployed -printf '%U:%G\\n' | sort -u; stat -c %u archived/sub/new", cwd=certified[1].mount)
    expect(said == f"0:0\n{UID}\n", f"only --archive keeps the owner: {said}")


def remote_administrators_are_told_apart_by_their_certificates(certified):
    save(certified[1] / "alarm", "good")
    certified[1].etcfs("put", "/alarm", "bad")
    for name, status, text in ("first", 0, "undid"), ("second", 1, "somebody else's undo"), ("first", 1, "your own"):
        if not (certified.made / name).exists():
            certified.cert(f"user --admin {name}")
        said = certified.etcfs("undo", "--yes", "/alarm", status=status,
                               identity=["--certificates", certified.made / name])
        expect(certified[1].etcfs("get", "/alarm") == "good" and text in said, said)


def a_watch_is_told_from_afar(certified):
    command = [BUILDDIR / "etcfs", "--endpoint", certified.url, "--certificates", certified.made / "alice", "watch",
               "/seen", "--json"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as watch:
        try:
            until(lambda: _is_told(certified[1], watch), 30, "a change is told")
        finally:
            watch.kill()


def _is_told(node, watch):
    """Changes the key until the watch has begun, and prints it."""
    node.etcfs("put", "/seen/it", "x")
    ready, _, _ = select.select([watch.stdout], [], [], 0.1)
    return ready and "/seen/it" in watch.stdout.readline()


def faults_of_tls_have_a_remedy(certified):
    alice, plain = certified.made / "alice", certified[1].client_url
    other = certified.folder / "other"
    certified.cert(f"init --dir {other}")
    certified.cert(f"user alice --dir {other}")
    pair = ["--cert", alice / "user.crt", "--key", alice / "user.key"]
    for identity, url, why in (
            (["--cacert", alice / "ca.crt"], None, "one with --cert and --key"),
            (["--certificates", other / "alice"], None, "--cacert"),
            (["--cacert", alice / "ca.crt", "--cert", other / "alice/user.crt", "--key", other / "alice/user.key"],
             None, "does not trust"),
            ([*pair, "--cacert", alice / "ca.crt"], certified.misnamed, "not valid for this host"),
            ([*pair, "--cacert", alice / "ca.crt"], plain.replace("http:", "https:"), "does not speak TLS"),
            (["--certificates", alice], certified.url.replace("https:", "http:"), "use https://"),
            (["--certificates", alice], f"https://127.0.0.1:{certified.ports.take()}", "is etcfsd running")):
        said = certified.etcfs("status", url=url, identity=identity, status=NO_CONNECTION)
        expect(why in said, f"{identity} {url}: {said}")
    for identity, why in ((["--cert", alice / "user.crt"], "used together"), (["--certificates", "/none"], "/none/")):
        expect(why in certified.etcfs("status", identity=identity, status=USAGE), why)


def a_client_refuses_a_revoked_node(certified):
    """The node has not received the list, and its thief would ignore it."""
    stolen = certified.folder / "stolen"
    shutil.copytree(certified.made, stolen)
    certified.cert(f"revoke n1 --dir {stolen}")
    certified.cert(f"user later --dir {stolen}")
    for name in "alice", "later":
        said = certified.etcfs("status", identity=["--certificates", stolen / name], status=NO_CONNECTION)
        expect("the node's certificate has been revoked" in said, said)


def the_control_socket_takes_no_names(certified):
    """There, a command would have root's rights, and not those of the user that it names."""
    for words in ("--user anna:secret", f"--certificates {certified.made}/alice"):
        said = certified[1].etcfs(*words.split(), "put", "/named", "x", status=USAGE)
        expect("requires --endpoint" in said, said)


def users_of_the_machine_have_their_permissions(certified):
    node = certified[1]
    save(node / "private", "secret")
    os.chmod(node / "private", 0o600)
    shutil.chown(node / "private", "root")
    command = f"setpriv --reuid={OTHER.pw_uid} --regid={OTHER.pw_gid} --clear-groups {BUILDDIR}/etcfs " \
              f"--endpoint {node.client_url}"
    expect("hello" in sh(f"{command} get /motd", cwd="/"), "others may read this file")
    for words in ("get /private", "put /private x", "restore --at 1 --yes /", "member remove n1"):
        expect("permission denied: user" in sh(f"{command} {words}", cwd="/", status=FAILED), words)
    said = sh(f"head -c 5000000 /dev/zero | {command} put /large", cwd="/", status=FAILED)
    expect("larger than 4 MiB" in said, said)
    expect("secret" in sh(f"{BUILDDIR}/etcfs --endpoint {node.client_url} get /private", cwd="/"), "root may")


def three_machines_get_an_encrypted_cluster(certified):
    """As docs/certificates.md says, with loopback addresses."""
    with Cluster(3, starts=False) as cluster:
        for node in cluster:
            node.scheme = "https"
            certified.cert(f"node {node.name} 127.0.0.{node.name[1:]}")
        peers = ",".join(node.peer for node in cluster)
        for node in cluster:
            node.options.update(initial_cluster=peers, certificates=certified.made / node.name)
        cluster.start()
        save(cluster[1] / "motd", "hello")
        expect(load(cluster[3] / "motd") == "hello", "a save arrives")
        until(lambda: cluster[2].etcfs("members").count("https://") == 3, READY_SECONDS, "all talk over TLS")
        said = certified.etcfs("status", url=f"https://127.0.0.1:{cluster[1].peer_port}", status=NO_CONNECTION)
        expect("use one of its --listen-client-urls" in said, f"the certificate of a user makes no member: {said}")


def roles_count_when_users_are_enabled(certified):
    """The name in a certificate is a user, unless somebody logs in."""
    alice, far = certified.made / "alice", certified.etcfs
    etcdctl = f"ETCDCTL_API=3 etcdctl --endpoints {certified.url} --cacert {alice}/ca.crt --cert {alice}/user.crt " \
              f"--key {alice}/user.key"
    for words in ("user add root:secret", "role add root", "user grant-role root root", "user add alice:other",
                  "role add web", "role grant-permission web --prefix=true readwrite /web/",
                  "user grant-role alice web", "auth enable"):
        sh(f"{etcdctl} {words}")
    far("put", "/web/page", "hello")
    expect("hello" in far("get", "/web/page") and "page" in far("ls", "/web"), "the role allows it")
    for words in (("get", "/motd"), ("ls", "/"), ("put", "/motd", "x"), ("restore", "--at", "1", "--yes", "/web"),
                  ("member", "remove", "n1")):
        said = far(*words, status=FAILED)
        expect("permission denied" in said, f"{words}: {said}")
    root = ["--certificates", alice, "--user", "root:secret"]
    expect("hello" in far("get", "/motd", identity=root), "root may read all")
    (certified.folder / "web").mkdir()
    save(certified.folder / "web/new", "new")
    far("apply", "--to", "/web", certified.folder / "web", identity=root)
    expect(load(certified[1] / "web/new") == "new", "root may set owners and modes")
    said = far("get", "/motd", identity=["--certificates", alice, "--user", "root:wrong"], status=FAILED)
    expect("invalid user ID or password" in said, said)
    said = far("get", "/motd", identity=["--certificates", alice, "--user", "root"], status=USAGE)
    expect("ETCFS_USER" in said, said)
    plain = sh(f"{BUILDDIR}/etcfs --endpoint {certified[1].client_url} get /motd", cwd="/", status=FAILED)
    expect("pass --user" in plain, f"without a name: {plain}")


if __name__ == "__main__":
    run(Certified(), openssl_accepts_the_certificates, keys_are_for_nobody_else, mistakes_are_explained,
        no_node_gets_the_key_of_an_administrator, a_full_disk_changes_nothing, other_clients_use_them,
        a_renewal_needs_no_restart, commands_are_the_same_from_afar, a_watch_is_told_from_afar,
        faults_of_tls_have_a_remedy, a_client_refuses_a_revoked_node, the_control_socket_takes_no_names,
        new_files_of_a_remote_administrator_belong_to_root, remote_administrators_are_told_apart_by_their_certificates,
        users_of_the_machine_have_their_permissions, three_machines_get_an_encrypted_cluster,
        roles_count_when_users_are_enabled, needs=["openssl", "curl", "etcdctl"])
