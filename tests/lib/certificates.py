# SPDX-License-Identifier: Apache-2.0
"""Certificates of tests/support/certificates.sh for connections between nodes."""

import datetime
import shutil
from pathlib import Path

from lib.harness import sh

SOURCE = Path(__file__).resolve().parents[2]
CA_CONFIG = """[ca]
default_ca = ours
[ours]
database = ../index
serial = ../serial
new_certs_dir = ..
certificate = ca.crt
private_key = ca.key
default_md = sha256
copy_extensions = copy
unique_subject = no
policy = any
[any]
commonName = supplied
"""


def make(folder):
    sh(f"sh '{SOURCE}/tests/support/certificates.sh' '{folder}'")
    return folder


def use(made, name, place):
    """Replaces a file, as tools for certificates do."""
    place.parent.mkdir(exist_ok=True)
    shutil.copy(made / name, place.with_suffix(".new"))
    place.with_suffix(".new").rename(place)


def give(made, node, name, authorities):
    """The node shows this certificate to other nodes from its next start on, and trusts these CAs."""
    folder = node.folder / "tls"
    for source, place in ((f"{name}.crt", "cert"), (f"{name}.key", "key"), (authorities, "ca")):
        use(made, source, folder / place)
    node.tls = {"peer_cert_file": folder / "cert", "peer_key_file": folder / "key",
                "peer_trusted_ca_file": folder / "ca"}
    node.options.update(node.tls)


def secure(cluster, made):
    """The nodes use TLS between them from their next start on."""
    for node in cluster:
        give(made, node, "server", "ca.crt")
        node.scheme = "https"
    peers = ",".join(node.peer for node in cluster)
    for node in cluster:
        node.options.update(initial_cluster=peers)


def _from_now(**span):
    return (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(**span)).strftime("%Y%m%d%H%M%SZ")


def _sign(authority, words):
    for name, text in (("ca.cnf", CA_CONFIG), ("index", ""), ("serial", "1000\n")):
        (authority.parent / name).write_text(text)
    sh(f"openssl ca -batch -config ../ca.cnf {words}", cwd=authority)


def expire_soon(authority, name):
    """In a directory of `etcfs cert`, replaces a certificate by one that has ten days left."""
    sh(f"openssl x509 -x509toreq -copy_extensions copy -in {name}/node.crt -signkey {name}/node.key -out ../request",
       cwd=authority)
    _sign(authority, f"-notext -preserveDN -in ../request -startdate {_from_now(days=-300)} "
                     f"-enddate {_from_now(days=10, hours=1)} -out {name}/node.crt")


def write_list(authority, path, days_left):
    """An empty list of revoked certificates, which lasts for a week."""
    _sign(authority, f"-gencrl -crl_lastupdate {_from_now(days=days_left - 7)} "
                     f"-crl_nextupdate {_from_now(days=days_left)} -out '{path}'")
