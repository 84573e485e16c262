# SPDX-License-Identifier: Apache-2.0
"""Clusters that move between etcd and etcfs by a snapshot, in both directions. test_etcd_snapshot.py moves them with
Debian's etcd, test_etcd_snapshot_long.py with recent ones."""

import base64
import json
import os
import re
import tempfile
import threading
import types
import urllib.error
import urllib.request
from pathlib import Path

from lib import certificates, etcdctl
from lib.cluster import Cluster, listing
from lib.etcd.servers import Etcd
from lib.harness import expect, load, save, scaled, sh

OURS = b"\0etcfs."  # the keys that etcfs adds to a snapshot
LEASE_SECONDS = 3000
SECONDS = 30
LARGE = os.urandom(100_000).hex().encode()


class MovingEtcd(Etcd):
    """`programs` has the commands `etcd` and `restore`."""

    def __init__(self, ports, programs):
        super().__init__(ports)
        self.programs = programs

    def program(self):
        return [self.programs["etcd"]]

    @property
    def client(self):
        return types.SimpleNamespace(name="etcd", client_url=self.url)

    def begin_with(self, snapshot):
        self.end()
        self.folder = Path(tempfile.mkdtemp(prefix="etcfs-moved."))
        sh(f"ETCDCTL_API=3 {self.programs['restore']} '{snapshot}' --name n1 --data-dir '{self.folder}/data' "
           f"--initial-cluster n1={self.peer_url} --initial-advertise-peer-urls {self.peer_url}")
        self.start()
        self.wait_ready()


class Moves:
    """Two nodes of etcfs that do not run yet, and an etcd."""

    def __init__(self, **programs):
        self.cluster, self.programs = Cluster(2, starts=False), programs

    def __enter__(self):
        self.cluster.__enter__()
        for node in self.cluster:
            node.options["initial_cluster"] = node.peer
        self.etcd = MovingEtcd(self.cluster.ports, self.programs)
        return self

    def __exit__(self, *error):
        self.etcd.end()
        self.cluster.__exit__(*error)

    def kill_all(self):
        self.etcd.kill()
        self.cluster.kill_all()

    def node(self, number, **options):
        return self.empty(number, **options).start().wait_ready()

    def empty(self, number, **options):
        """A node with a new data directory, which does not run yet."""
        node = self.cluster[number]
        if node.is_running:
            node.stop()
        if node.data.exists():
            node.forget()
        node.options.update({name: None for name in node.options if name.startswith(("restore", "keep_revisions"))})
        node.options.update(options)
        return node

    def save(self, client, *words):
        """A snapshot of a running server."""
        path = self.cluster.folder / "snapshot.db"
        path.unlink(missing_ok=True)
        etcdctl.run(client, "snapshot", "save", path, *words)
        return path


# ---- a cluster with something of everything ----

def call(client, path, token=None, **fields):
    """Sends JSON to the client port, which is faster than etcdctl. Bytes become base64."""
    body = json.dumps(fields, default=lambda data: base64.b64encode(data).decode()).encode()
    headers = {"Authorization": token} if token else {}
    request = urllib.request.Request(f"{client.client_url}/v3/{path}", body, headers)
    try:
        with urllib.request.urlopen(request, timeout=scaled(SECONDS)) as answer:
            return json.load(answer)
    except urllib.error.HTTPError as error:
        return json.load(error)


def must(client, path, **fields):
    answer = call(client, path, **fields)
    expect("header" in answer, f"{client.name} accepts {path} {fields}: {answer}")
    return answer


def put(client, key, value, **fields):
    return int(must(client, "kv/put", key=key, value=value, **fields)["header"]["revision"])


def fill(client):
    """Returns a revision in the middle."""
    lease = must(client, "lease/grant", TTL=LEASE_SECONDS)["ID"]
    for number in range(200):
        middle = put(client, b"/key/%d" % (number % 15), b"value %d" % number)
    put(client, b"/leased", b"1", lease=lease)
    put(client, b"/large", LARGE)
    put(client, b"/binary", bytes(range(256)))
    must(client, "kv/deleterange", key=b"/key/1", range_end=b"/key/2")
    put(client, b"/key/1", b"again")
    must(client, "kv/txn", success=[{"request_put": {"key": b"/two", "value": b"a"}},
                                    {"request_delete_range": {"key": b"/key/2"}},
                                    {"request_put": {"key": b"/three", "value": b"b"}}])
    put(client, b"no/path", b"x")
    must(client, "auth/user/add", name="root", password="secret")
    must(client, "auth/user/add", name="bob", password="word")
    for role, user in (("root", "root"), ("web", "bob")):
        must(client, "auth/role/add", name=role)
        must(client, "auth/user/grant", user=user, role=role)
    for permission in ({"permType": "READWRITE", "key": b"/key/", "range_end": b"/key0"},
                       {"permType": "READ", "key": b"/two"}):
        must(client, "auth/role/grant", name="web", perm=permission)
    put(client, b"/last", b"x")
    return middle


def state(client):
    """All that clients can read: keys with their revisions, versions and leases, users and roles. Versions of etcd
    differ in the permissions that they show for the role root."""
    found = must(client, "kv/range", key=b"\0", range_end=b"\0")
    keys = {base64.b64decode(kv["key"]): kv for kv in found["kvs"]}
    leases = [lease["ID"] for lease in must(client, "lease/leases")["leases"]]
    users, roles = must(client, "auth/user/list")["users"], must(client, "auth/role/list")["roles"]
    return {"revision": int(found["header"]["revision"]),
            "keys": {key: kv for key, kv in keys.items() if not key.startswith(OURS)},
            "leases": {lease: _lease(client, lease) for lease in leases},
            "users": {user: must(client, "auth/user/get", name=user)["roles"] for user in users},
            "roles": {role: role == "root" or must(client, "auth/role/get", role=role)["perm"] for role in roles}}


def _lease(client, lease):
    found = must(client, "lease/timetolive", ID=lease, keys=True)
    expect(LEASE_SECONDS / 2 < int(found["TTL"]) <= LEASE_SECONDS, f"the lease {lease} has time left: {found}")
    return found["grantedTTL"], found["keys"]


def expect_same(actual, expected):
    for part, value in expected.items():
        expect(actual[part] == value, f"{part} are the same: {str(actual[part])[:3000]}\nnot {str(value)[:3000]}")


def events(client, first):
    return [{**event, "value": event["value"][:50]} for event in etcdctl.watched(client, "/", first, "/last")]


def with_settings(before):
    """A node that gets etcd's data adds two revisions: that it has a mount, and how it stores owners."""
    return {**before, "revision": before["revision"] + 2}


def expect_moved(client, before, first, told):
    """The other side has the same state, tells old watches the same, and continues at the next revision."""
    expect_same(state(client), before)
    expect(events(client, first) == told, "a watch from an old revision is told the same")
    expect(put(client, b"/next", b"x") == before["revision"] + 1, "the revisions continue")


def expect_passwords(client):
    must(client, "auth/enable")
    bob = must(client, "auth/authenticate", name="bob", password="word")["token"]
    must(client, "kv/put", token=bob, key=b"/key/1", value=b"x")
    refused = call(client, "kv/put", token=bob, key=b"/two", value=b"x")
    expect("permission denied" in refused["message"], f"bob may only read this key: {refused}")


# ---- cases ----

def etcfs_moves_to_etcd(moves):
    node = moves.node(1)
    middle = fill(node)
    for first, compacts in ((2, False), (middle, True)):
        if compacts:
            must(node, "kv/compaction", revision=middle)
        before, told = state(node), events(node, first)
        moves.etcd.begin_with(moves.save(node))
        expect_moved(moves.etcd.client, before, first, told)
    expect_passwords(moves.etcd.client)


def etcd_moves_to_etcfs(moves):
    moves.etcd.begin()
    moves.etcd.wait_ready()
    client = moves.etcd.client
    middle = fill(client)
    for first, compacts in ((2, False), (middle, True)):
        if compacts:
            must(client, "kv/compaction", revision=middle)
        before, told = state(client), events(client, first)
        node = moves.node(2, restore=moves.save(client), keep_revisions=True)
        expect_moved(node, with_settings(before), first, told)
    expect_passwords(node)


def etcfs_takes_the_snapshot_itself(moves):
    """From a running etcd, which may change afterwards: so the revisions go on far above."""
    moves.etcd.begin()
    moves.etcd.wait_ready()
    fill(moves.etcd.client)
    before = state(moves.etcd.client)
    must(moves.etcd.client, "auth/enable")
    password = moves.cluster.folder / "password"
    password.write_text("secret")
    node = moves.node(2, restore=moves.etcd.url, restore_user="root", restore_passphrase_file=password)
    must(node, "auth/disable", token=must(node, "auth/authenticate", name="root", password="secret")["token"])
    after = state(node)
    expect(after["revision"] > before["revision"] + 1_000_000, "nobody has seen the new revisions")
    expect_same({**after, "revision": 0}, {**before, "revision": 0})
    expect((node / "large").read_bytes() == LARGE, "the keys are files")


def refusal(moves, **options):
    """The reason why a restore fails."""
    node = moves.empty(2, **options).start()
    expect(node.process.wait(scaled(SECONDS)) != 0, "the node ends")
    return re.findall(r"restore_failed.*", load(node.log))[-1]


def etcfs_takes_the_snapshot_of_an_etcd_with_certificates_and_users(moves):
    """Its gateway refuses each certificate with a common name."""
    made, etcd = certificates.make(moves.cluster.folder / "made"), moves.etcd
    url, before = f"https://127.0.0.1:{moves.cluster.ports.take()}", dict(etcd.options)
    etcd.options.update(listen_client_urls=f"{etcd.url},{url}", cert_file=made / "server.crt", client_cert_auth="true",
                        key_file=made / "server.key", trusted_ca_file=made / "ca.crt")
    etcd.begin()
    etcd.options = before
    etcd.wait_ready()
    fill(etcd.client)
    must(etcd.client, "auth/enable")
    password = made / "password"

    def of(name):
        return {"restore": url, "restore_trusted_ca_file": made / "ca.crt", "restore_cert_file": made / f"{name}.crt",
                "restore_key_file": made / f"{name}.key"}
    said = refusal(moves, restore=url, restore_trusted_ca_file=made / "ca.crt")
    expect("specify one with --restore-cert-file" in said, said)
    said = refusal(moves, **of("alice"))
    expect("not found" in said and "pass --restore-user" in said and "or a --restore-cert-file" in said, said)
    login = {"restore_user": "root", "restore_passphrase_file": password}
    save(password, "wrong")
    expect("authentication failed" in refusal(moves, **of("alice"), **login), "the server's words")
    password.unlink()
    os.mkfifo(password)
    threading.Thread(target=save, args=(password, "secret\n"), daemon=True).start()
    for options in {**of("alice"), **login}, of("root"):
        expect((moves.node(2, **options) / "large").read_bytes() == LARGE, f"it has the keys: {options}")


def a_key_that_is_too_long_is_named_and_can_be_deleted(moves):
    moves.etcd.begin()
    moves.etcd.wait_ready()
    client, long = moves.etcd.client, b"/long" + b"g" * 9000 + b"/x"
    fill(client)
    put(client, long, b"x")
    said = refusal(moves, restore=moves.save(client))
    expect("begins with /longgg" in said and "delete it in etcd, and make another snapshot" in said, said)
    deleted = int(must(client, "kv/deleterange", key=long)["header"]["revision"])
    for compacts, keeps in (False, None), (False, True), (True, True):
        if compacts:
            must(client, "kv/compaction", revision=deleted)
        before, after = state(client), state(moves.node(2, restore=moves.save(client), keep_revisions=keeps))
        expect_same(after, with_settings(before) if keeps else {**before, "revision": after["revision"]})
    must(client, "auth/user/add", name="u" * 5000, password="x")
    said = refusal(moves, restore=moves.etcd.url)
    expect("the user uuu" in said and "delete it in etcd" in said, said)
    must(client, "auth/user/delete", name="u" * 5000)
    must(client, "auth/enable")
    save(password := moves.cluster.folder / "password", "secret")
    moves.node(2, restore=moves.etcd.url, restore_user="root", restore_passphrase_file=password)


def etcfs_takes_the_snapshot_of_another_etcfs(moves):
    node = moves.node(1)
    sh("mkdir -m 711 empty; echo secret > key; chmod 600 key; chown 12:34 key", cwd=node.mount)
    before = listing(node.mount)
    node = moves.node(2, restore=node.client_url)
    expect(listing(node.mount) == before, f"the files are the same: {listing(node.mount)}\nnot {before}")


def files_keep_their_attributes_in_etcd(moves):
    node = moves.node(1)
    sh("mkdir -m 750 empty full; echo secret > full/key; chmod 600 full/key; chown 12:34 full/key; "
       "ln -s key full/link; setfattr -n user.color -v blue full/key; touch -d 2001-02-03 full/key", cwd=node.mount)
    before = listing(node.mount)
    moves.etcd.begin_with(moves.save(node))
    put(moves.etcd.client, b"/full/new", b"x")
    must(moves.etcd.client, "kv/deleterange", key=b"/full/new")
    node = moves.node(2, restore=moves.save(moves.etcd.client), keep_revisions=True)
    expect(_without_times(listing(node.mount)) == _without_times(before),
           f"the files are the same: {listing(node.mount)}\nnot {before}")
    expect(sh("stat -c %y full/key; getfattr --only-values -n user.color full/key", cwd=node.mount)
           .startswith("2001-02-03"), "the file keeps its time")
    expect(sh("cat full/key", cwd=node.mount) == "secret\n", "and its content")


def _without_times(lines):
    """The directory `full` has changed in etcd."""
    return [line.split("\t")[:5] + line.split("\t")[6:] for line in lines.splitlines()]


CASES = [etcfs_moves_to_etcd, etcd_moves_to_etcfs, etcfs_takes_the_snapshot_itself,
         etcfs_takes_the_snapshot_of_an_etcd_with_certificates_and_users,
         a_key_that_is_too_long_is_named_and_can_be_deleted,
         etcfs_takes_the_snapshot_of_another_etcfs, files_keep_their_attributes_in_etcd]
