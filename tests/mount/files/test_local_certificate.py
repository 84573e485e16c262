#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A client on the node's own machine with a certificate may do what its user may, and what the certificate opens from
another machine."""

import os

from lib import etcdctl
from lib.cluster import Cluster
from lib.harness import BUILDDIR, expect, save, sh, until
from lib.runner import run
from lib.users import GID, UID, User

SECRET = "/registry/secrets/default/token"


class Site(Cluster):
    def __enter__(self):
        super().__enter__()
        self.node = self[1]
        try:
            url, made = f"https://127.0.0.1:{self.ports.take()}", self.folder / "certificates"
            sh(f"{BUILDDIR}/etcfs cert init && {BUILDDIR}/etcfs cert node n1 127.0.0.1 &&"
               f"{BUILDDIR}/etcfs cert user kubernetes && {BUILDDIR}/etcfs cert user reader && chmod 755 {made} &&"
               f"chown -R {UID} {made}/kubernetes {made}/reader", self.folder)
            self.node.options.update(listen_client_urls=f"{self.node.client_url},{url}", cert_file=made / "n1/node.crt",
                                     key_file=made / "n1/node.key", trusted_ca_file=made / "n1/ca.crt")
            self.start()
            until(lambda: self.node.status()["cluster_version"] >= 10, 30, "the cluster has the newest rules")
            self.plain, self.certified = User(self.node), User(self.node, url, made / "kubernetes")
            self.reader = User(self.node, url, made / "reader")
        except BaseException:
            self._clean()
            raise
        return self


def the_certificate_opens_kubernetes(site):
    user, first = site.certified, etcdctl.revision(site.node) + 1
    lease = user.does("etcdctl", "lease", "grant", 600).split()[1]
    user.does("etcdctl", "put", "--lease", lease, SECRET, "old")
    user.does("etcfs", "put", "/registry/pods/a", "x")
    for command in (["etcdctl", "get", "--prefix", "/registry/"], ["etcdctl", "get", "--rev", first, SECRET],
                    ["etcdctl", "lease", "timetolive", "--keys", lease], ["etcfs", "log", "/registry"],
                    ["etcfs", "ls", "--recursive", "/registry"], ["etcfs", "lease", "list"],
                    ["etcfs", "get", "--json", SECRET]):
        expect("secrets/default/token" in user.does(*command), f"{command} lacks the key")
    user.watches(SECRET, "etcdctl", "watch", "--rev", first, "--prefix", "/registry/")
    user.watches(SECRET, "etcfs", "watch", "--revision", first, "/registry")
    said = site.plain.is_refused("etcdctl", "get", SECRET)
    expect("certificate" in said and "chown" not in said, said)
    site.plain.is_refused("cat", f"{site.node.mount}{SECRET}")
    user.does("etcdctl", "lease", "keep-alive", "--once", lease)
    user.does("etcdctl", "lease", "revoke", lease)
    user.does("etcdctl", "del", "--prefix", "/registry/")


def only_a_certificate_can_change_the_key_for_compactions(site):
    """The API server crashes if this key disappears."""
    key = "compact_rev_key"
    site.plain.does("etcdctl", "del", "--prefix", "c")
    site.plain.is_refused("etcdctl", "put", key, "1")
    site.certified.does("etcdctl", "put", key, "2")
    for words in (["put", key, "3"], ["del", key], ["del", "--prefix", "c"], ["del", "--from-key", "a"]):
        said = site.plain.is_refused("etcdctl", *words)
        expect(f"may not write {key}: Kubernetes" in said and "sudo" not in said, said)
    for branches in (f"del {key}\n\n", f"\nput {key} 4\n"):
        site.plain.is_refused("etcdctl", "txn", data=f"\n{branches}\n")
    site.plain.does("etcdctl", "del", "a", key)
    site.plain.does("etcdctl", "put", f"{key}2", "5")
    expect(etcdctl.get(site.node, key)["value"] == b"2", "the key has the API server's value")
    site.certified.does("etcdctl", "del", key)


def another_prefix_needs_a_directory_of_nobody(site):
    """Root's keys stand for those of an API server that runs as root on a member."""
    site.certified.is_refused("etcdctl", "put", "/cluster2/secrets/new", "x")
    sh(f"install -d -o nobody -m 700 {site.node / 'cluster2'}")
    etcdctl.run(site.node, "put", "/cluster2/secrets/old", "x")
    for key in ("/cluster2/secrets/old", "/cluster2/secrets/new", "/cluster2/pods/new"):
        site.certified.does("etcdctl", "put", key, "x")
        site.plain.is_refused("etcdctl", "get", key)
        site.plain.is_refused("cat", f"{site.node.mount}{key}")
    site.certified.does("etcdctl", "del", "--prev-kv", "--prefix", "/cluster2/")


def another_certificate_has_the_rights_of_nobody(site):
    etcdctl.run(site.node, "put", SECRET, "x")
    site.node.etcfs("put", "/sites/shop.conf", "root's")
    expect("root's" in site.reader.does("etcfs", "get", "/sites/shop.conf"), "it reads a public file")
    for command in (["etcfs", "put", "/sites/shop.conf", "x"], ["etcdctl", "put", "/sites/more.conf", "x"],
                    ["etcfs", "ls", "--recursive", "/registry"], ["etcdctl", "put", "compact_rev_key", "1"],
                    ["etcdctl", "compact", "2"]):
        site.reader.is_refused(*command)
    expect("etcfs cert user kubernetes" in site.reader.is_refused("etcdctl", "get", SECRET), "the advice")


def a_role_can_grant_the_key_for_compactions(site):
    for words in ("user add root:secret", "user grant-role root root", "user add api:secret", "role add api",
                  "role grant-permission api readwrite compact_rev_key", "user grant-role api api", "auth enable"):
        etcdctl.run(site.node, *words.split())
    site.plain.does("etcdctl", "--user", "api:secret", "put", "compact_rev_key", "1")


def the_user_keeps_the_own_rights(site):
    os.mkdir(site.node / "own", 0o700)
    os.chown(site.node / "own", UID, UID)
    site.certified.does("etcdctl", "put", "/own/file", "x")
    expect(os.stat(site.node / "own/file").st_uid == UID, "the file is the user's")


def the_two_do_not_add_up_to_more(site):
    """The user may search the directory, and the certificate would open the key."""
    os.mkdir(site.node / "group", 0o750)
    os.chown(site.node / "group", 0, GID)
    etcdctl.run(site.node, "put", "/group/key", "root's")
    site.certified.does("etcdctl", "get", "/group/key")
    site.certified.is_refused("etcdctl", "put", "/group/key", "x")
    save(site.node / "private", "x")
    os.chmod(site.node / "private", 0o600)
    site.certified.is_refused("etcdctl", "get", "/private")
    site.certified.is_refused("etcdctl", "put", "/sudoers.d/x", "x")


if __name__ == "__main__":
    run(Site(1, starts=False), the_certificate_opens_kubernetes, the_user_keeps_the_own_rights,
        the_two_do_not_add_up_to_more, only_a_certificate_can_change_the_key_for_compactions,
        another_prefix_needs_a_directory_of_nobody, another_certificate_has_the_rights_of_nobody,
        a_role_can_grant_the_key_for_compactions,
        needs=["etcdctl", "setpriv"])
