#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The promises of docs/security.md about the certificates of observers and relays: which connections they open, how
they are renewed and revoked, and how a foreign CA makes them. The table and the commands are read from the page."""

import json
import shutil
import socket
import ssl

from lib.etcd.wire import SRCDIR
from lib.harness import BUILDDIR, expect, load, save, scaled, sh, until
from lib.observers import ObservedCluster
from lib.runner import run
from test_who_can import read_tables

SECONDS = 10  # the page promises a revocation within this time
FAILED = 1


def _context(protocol, folder):
    """In TLS 1.2, the handshake of each side ends only after the other has accepted its certificate."""
    context = ssl.SSLContext(protocol)
    context.check_hostname, context.verify_mode, context.maximum_version = False, ssl.CERT_NONE, ssl.TLSVersion.TLSv1_2
    for certificate in folder.glob("[nu]*.crt"):
        context.load_cert_chain(certificate, certificate.with_suffix(".key"))
    return context


def _shakes_hands(context, connection):
    connection.settimeout(scaled(SECONDS))
    try:
        context.wrap_socket(connection, server_side=context.protocol == ssl.PROTOCOL_TLS_SERVER).close()
    except (ssl.SSLError, ConnectionError):
        return False
    return True


def gets_in(folder, port):
    return _shakes_hands(_context(ssl.PROTOCOL_TLS_CLIENT, folder), socket.create_connection(("127.0.0.1", port)))


def _is_followed(cluster, folder):
    """Whether a real observer accepts a server with this certificate."""
    port = cluster.more_ports.take()
    with socket.create_server(("127.0.0.1", port)) as server:
        server.settimeout(scaled(SECONDS))
        observer = cluster.add_observer("web", [f"https://127.0.0.1:{port}"], starts=False, mount=None).start()
        is_accepted = _shakes_hands(_context(ssl.PROTOCOL_TLS_SERVER, folder), server.accept()[0])
    observer.stop()
    return is_accepted


def _begin(cluster):
    n1 = cluster[1]
    if not n1.is_running:
        n1.metrics_port = cluster.more_ports.take()
        n1.options.update(listen_client_urls=f"https://127.0.0.1:{n1.client_port}",
                          listen_metrics_urls=f"https://127.0.0.1:{n1.metrics_port}")
        cluster.start()
        cluster.add_profile("web", "/motd")
        cluster.cert("observer", "web")
    save(n1 / "motd", "first")
    return n1


def _recipe():
    section = (SRCDIR / "docs/certificates.md").read_text().split("### Observers with an external CA")[1]
    return section.split("```")[1].replace("10.0.1.5", "127.0.0.1")


def _by_openssl(folder, recipe):
    """The folder has the CA. Returns the directories of an observer and a relay."""
    sh(f"set -e; {recipe}", folder)
    for name in "web", "r1":
        sh(f"mkdir {name} && cp ca.crt {name} && mv {name}.crt {name}/node.crt && mv {name}.key {name}/node.key",
           folder)
    return folder / "web", folder / "r1"


def each_certificate_opens_the_connections_of_the_table(cluster):
    n1, made = _begin(cluster), cluster.certificates
    relay = cluster.add_relay("web")
    cluster.cert("user", "alice")
    cluster.cert("user", "--admin", "bob")
    sh(f"mkdir hosted && cp {made}/ca.* hosted", cluster.folder)
    _, observer_with_host = _by_openssl(cluster.folder / "hosted", _recipe().replace("$arc.2", "$arc.1"))
    rows = {"a member": [made / "n1"], "a user or an administrator": [made / "alice", made / "bob"],
            "an observer": [made / "web", observer_with_host], "a relay": [relay.certificates]}
    ports = {"client port": [n1.client_port], "metrics port": [n1.metrics_port], "peer port, joining": [n1.peer_port],
             "observer port": [n1.observer_port, relay.observer_port]}
    table, = read_tables("certificate of")
    expect(set(table) == set(rows), f"the page has the rows {set(table)}")
    for row, folders in rows.items():
        for column, cell in table[row].items():
            found = [_is_followed(cluster, folder) for folder in folders] if column == "serving observers" else [
                gets_in(folder, port) for folder in folders for port in ports[column]]
            expect(set(found) == {cell == "yes"}, f"{row}, {column}: {found}")
    expect(not any(gets_in(made / "none", port) for port in ports["observer port"]), "a certificate is needed")


def _revoke(cluster, name, *nodes):
    said = cluster.cert("revoke", name)
    for node in nodes:
        shutil.copy(cluster.certificates / "crl.pem", node.certificates)
    return said


def _expect_cut_off(cluster, nodes, witness):
    for node in nodes:
        until(lambda node=node: not node.status()["observing"]["upstream"], SECONDS, f"{node.name} has no upstream")
    before = load(cluster[1] / "motd")
    save(cluster[1] / "motd", before + "+")
    until(lambda: load(witness / "motd") == before + "+", SECONDS, f"{witness.name} still follows")
    expect(all(load(node / "motd") == before for node in nodes), "they keep their files, and get no newer ones")


def revoked_observers_are_cut_off_until_they_get_a_new_certificate(cluster):
    n1 = _begin(cluster)
    cluster.add_profile("db", "/motd")
    relay = cluster.add_relay("web")
    observers = [cluster.add_observer("db", [upstream]) for upstream in (n1, relay)]
    said = _revoke(cluster, "db", n1, relay)
    expect("all observers of the profile" in said and f"crl.pem {relay.name}:" in said, said)
    _expect_cut_off(cluster, observers, relay)
    until(lambda: "etcfs cert observer PROFILE" in load(observers[0].log), SECONDS, "the log has the remedy")
    cluster.cert("observer", "db")
    sh(f"cp db/node.* {observers[0].certificates}", cluster.certificates)
    cluster.settle(observers[0])


def a_revoked_relay_is_refused_from_below_and_from_above(cluster):
    n1 = _begin(cluster)
    relay, direct = cluster.add_relay("web"), cluster.add_observer("web")
    below = cluster.add_observer("web", [relay])
    expect("to every observer" in _revoke(cluster, relay.name, below), "the command says who needs the list")
    _expect_cut_off(cluster, [below], relay)
    _revoke(cluster, relay.name, n1)
    _expect_cut_off(cluster, [relay], direct)
    cluster.cert("observer", "later")
    sh("cmp crl.pem web/crl.pem && cmp crl.pem later/crl.pem", cluster.certificates)


def kinds_share_no_name_and_a_renewal_keeps_the_kind(cluster):
    def cert(words, status=0):
        return sh(f"'{BUILDDIR}/etcfs' cert {words} --dir names", cluster.folder, status=status)

    def current():
        return {one["serial"]: (one["name"], one["kind"], one["profile"], one["hosts"])
                for one in json.loads(cert("list --json"))["certificates"][1:] if one["current"]}
    kinds = {"n": "node {}", "u": "user {}", "o": "observer {}", "r": "relay {} --profile o 10.0.0.5"}
    cert("init")
    for name, command in kinds.items():
        cert(command.format(name))
    before = current()
    for kind, name in "on", "ou", "or", "rn", "ru", "ro", "no", "nr", "uo", "ur":
        expect("different name" in cert(kinds[kind].format(name), FAILED), f"{kind} takes the name of {name}")
    cert("renew n u o r")
    expect(list(current().values()) == list(before.values()) and not set(current()) & set(before), current())
    shutil.rmtree(cluster.folder / "names/o")
    cert("node o", FAILED)  # its certificates are still valid
    cert("revoke o")
    cert("node o")
    expect("access to the profile o" in cert("relay r --profile less 10.0.0.5"), "the relay was not revoked with o")


def a_foreign_ca_makes_them_as_the_page_says(cluster):
    n1, folder = _begin(cluster), cluster.folder / "foreign"
    folder.mkdir()
    sh("openssl req -x509 -newkey rsa:2048 -noenc -keyout ca.key -out ca.crt -subj /CN=foreign", folder)
    web, r1 = _by_openssl(folder, _recipe())
    expect(not gets_in(web, n1.observer_port), "the member does not know this CA yet")
    sh(f"cat ca.crt >>{n1.certificates}/ca.crt && cat {cluster.certificates}/ca.crt >>r1/ca.crt", folder)
    until(lambda: gets_in(web, n1.observer_port), SECONDS, "the member has read the file")
    observer = cluster.add_observer("web", [cluster.add_relay("web", certificates=r1)], certificates=web)
    expect(load(observer / "motd") == "first", "the file has come through the relay")


if __name__ == "__main__":
    run(ObservedCluster(1, starts=False), each_certificate_opens_the_connections_of_the_table,
        revoked_observers_are_cut_off_until_they_get_a_new_certificate,
        a_revoked_relay_is_refused_from_below_and_from_above, kinds_share_no_name_and_a_renewal_keeps_the_kind,
        a_foreign_ca_makes_them_as_the_page_says, needs=["openssl"])
