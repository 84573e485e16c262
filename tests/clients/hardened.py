# SPDX-License-Identifier: Apache-2.0
"""A cluster with TLS and users whose machines are in FIPS mode, and the cases that every FIPS provider must pass."""

import base64
import hashlib
import json
import shlex
import struct

from lib import crypto
from lib.cluster import READY_SECONDS, Cluster
from lib.harness import BUILDDIR, expect, sh, until
from lib.runner import after

PASSPHRASE = "correct horse battery staple"
ED25519, P256 = 2, 3  # the first byte of a token
SCRYPT, PBKDF2 = 1, 2  # the format version of an encrypted backup


class Hardened(Cluster):
    """`make_config` gets a directory, and returns the openssl.cnf of FIPS mode. The cases start the nodes."""

    def __init__(self, count, make_config):
        super().__init__(count, starts=False, bcrypt_cost=4)
        self.make_config = make_config

    def __enter__(self):
        super().__enter__()
        self.fips = self.make_config(self.folder)
        (self.folder / "passphrase").write_text(PASSPHRASE)
        (self.folder / "passphrase").chmod(0o600)
        return self

    def run(self, config, program, *words, status=0):
        """Runs etcfs or etcfsd with this openssl.cnf, or with the system's if it is None."""
        return sh(shlex.join(map(str, [BUILDDIR / program, *words])), cwd=self.folder, status=status,
                  env={"OPENSSL_CONF": str(config)} if config else {})

    def secure(self):
        """Creates certificates in FIPS mode, which the nodes use between them and for clients."""
        self.run(self.fips, "etcfs", "cert", "init")
        for node in self:
            self.run(self.fips, "etcfs", "cert", "node", node.name, "127.0.0.1")
            crypto.configure(node, self.fips)
            node.scheme = "https"
            node.options.update(certificates=self.folder / "certificates" / node.name,
                                listen_client_urls=f"https://127.0.0.1:{node.client_port}")
        self.run(self.fips, "etcfs", "cert", "user", "root", "--admin")
        self.run(self.fips, "etcfs", "cert", "user", "guest")
        for node in self:
            node.options.update(initial_cluster=",".join(node.peer for node in self))

    def ask(self, node, call, request, token=None, user="guest"):
        """The answer of the JSON gateway."""
        files = self.folder / "certificates" / user
        words = ["curl", "-sS", "--cacert", files / "ca.crt", "--cert", files / "user.crt", "--key", files / "user.key",
                 *(["-H", f"Authorization: {token}"] if token else []), "-d", json.dumps(request),
                 f"https://127.0.0.1:{node.client_port}/v3/{call}"]
        return json.loads(sh(shlex.join(map(str, words))))

    def enable_users(self):
        for call, request in (("user/add", {"name": "root", "password": "secret"}), ("role/add", {"name": "root"}),
                              ("user/grant", {"user": "root", "role": "root"}), ("enable", {})):
            answer = self.ask(self[1], f"auth/{call}", request, user="root")
            expect("error" not in answer, f"{call}: {answer}")
        self.wait_applied()

    def login(self, node, form=None):
        answer = self.ask(node, "auth/authenticate", {"name": "root", "password": "secret"})
        expect("token" in answer, f"{node.name}: {answer}")
        found = base64.urlsafe_b64decode(answer["token"][:4])[0]
        expect(form in (None, found), f"the token of {node.name} has the form {found}")
        return answer["token"]

    def accepts(self, node, token):
        answer = self.ask(node, "auth/user/list", {}, token)
        expect("users" in answer or "invalid auth token" in answer["error"], f"{node.name}: {answer}")
        return "users" in answer

    def wait_accepted(self, node, token):
        """A member publishes its key soon after its start."""
        until(lambda: self.accepts(node, token), READY_SECONDS, f"{node.name} accepts the token")


def version_of(backup):
    return struct.unpack_from("<I", backup.read_bytes(), 43)[0]


def a_cluster_with_tls_and_users_works(cluster):
    cluster.secure()
    cluster.start()
    (cluster[1] / "file").write_text("saved")
    expect((cluster[2] / "file").read_text() == "saved", "n2 has the file")
    cluster.enable_users()
    for maker in cluster:
        token = cluster.login(maker)
        for node in cluster:
            cluster.wait_accepted(node, token)
    expect(not cluster.accepts(cluster[2], token[:9] + "AB"[token[9] == "A"] + token[10:]), "a changed token is bad")
    said = cluster.run(cluster.fips, "etcfs", "--endpoint", f"https://127.0.0.1:{cluster[2].client_port}",
                       "--certificates", "certificates/root", "get", "/file")
    expect(said.strip() == "saved", said)


@after(a_cluster_with_tls_and_users_works)
def a_certificate_is_revoked(cluster):
    cluster.run(cluster.fips, "etcfs", "cert", "user", "mallory", "--admin")
    get = "etcfs", "--endpoint", f"https://127.0.0.1:{cluster[2].client_port}", "--certificates", "stolen", "status"
    sh("cp -r certificates/mallory stolen", cwd=cluster.folder)
    expect("revoked" not in cluster.run(cluster.fips, *get, status=None), "the certificate is accepted")
    cluster.run(cluster.fips, "etcfs", "--data-dir", cluster[1].data, "cert", "revoke", "mallory")
    until(lambda: "revoked" in cluster.run(cluster.fips, *get, status=None), READY_SECONDS, "n2 rejects it")


@after(a_cluster_with_tls_and_users_works)
def a_scheduled_encrypted_backup_is_restored(cluster):
    node, shelf = cluster.followers()[0], cluster.folder / "backups"
    shelf.mkdir()
    node.stop()
    node.options.update(backup_dir=shelf, backup_every="1s", backup_passphrase_file=cluster.folder / "passphrase")
    node.start().wait_logged("backup_made")
    node.stop()
    node.options.update(backup_dir=None, backup_every=None, backup_passphrase_file=None)
    node.start().wait_ready()
    backup = min(path for path in shelf.iterdir() if not path.name.startswith("."))
    with Cluster(1, starts=False, restore=backup, restore_passphrase_file=cluster.folder / "passphrase") as restored:
        crypto.configure(restored[1], cluster.fips)
        restored.start()
        expect((restored[1] / "file").read_text() == "saved", "the restored cluster has the file")


@after(a_cluster_with_tls_and_users_works)
def a_backup_uses_pbkdf2_and_is_readable_elsewhere(cluster):
    backup = cluster.folder / "fips.backup"
    cluster.run(cluster.fips, "etcfs", "--data-dir", cluster[1].data, "backup", "--passphrase-file", "passphrase",
                backup)
    head = backup.read_bytes()  # as docs/internals/backup-format.md describes it
    secret = hashlib.pbkdf2_hmac("sha512", PASSPHRASE.encode(), head[52:68], 8 << head[51], 48)
    expect(version_of(backup) == PBKDF2 and secret[32:] == head[68:84], "the key is derived with PBKDF2")
    said = cluster.run(None, "etcfs", "backup", "cat", "--passphrase-file", "passphrase", backup, "/file")
    expect(said == "saved", f"a machine without FIPS mode reads it: {said}")


@after(a_cluster_with_tls_and_users_works)
def a_backup_with_scrypt_is_refused_with_the_reason(cluster):
    backup = cluster.folder / "scrypt.backup"
    cluster.run(None, "etcfs", "--data-dir", cluster[1].data, "backup", "--passphrase-file", "passphrase", backup)
    expect(version_of(backup) == SCRYPT, "where scrypt exists, backups keep the format that older releases read")
    said = cluster.run(cluster.fips, "etcfs", "backup", "check", "--passphrase-file", "passphrase", backup, status=1)
    expect("scrypt" in said and "without FIPS mode" in said, said)
    said = cluster.run(cluster.fips, "etcfsd", "--data-dir", "refused", "--restore", backup, "--listen-peer-urls",
                       f"tcp://127.0.0.1:{cluster.ports.take()}", "--restore-passphrase-file", "passphrase", status=3)
    expect("scrypt" in said and "without FIPS mode" in said, said)


CASES = (a_cluster_with_tls_and_users_works, a_certificate_is_revoked, a_scheduled_encrypted_backup_is_restored,
         a_backup_uses_pbkdf2_and_is_readable_elsewhere, a_backup_with_scrypt_is_refused_with_the_reason)
