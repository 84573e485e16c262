#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Systems whose OpenSSL refuses algorithms, as in FIPS mode, or has a crypto policy. A small provider stands in for the
FIPS module; test_hardened_long.py uses a real one."""

import re

import hardened
from hardened import ED25519, P256, Hardened
from lib import crypto
from lib.harness import expect, sh
from lib.runner import Group, after, run_groups

USAGE, IN_THE_WAY = 2, 3
AES_128, AES_256 = "ECDHE-ECDSA-AES128-GCM-SHA256", "ECDHE-ECDSA-AES256-GCM-SHA384"
TLS_1_2, TLS_1_3 = "-tls1_2", "-tls1_3"


@after(hardened.a_cluster_with_tls_and_users_works)
def tokens_in_a_cluster_that_is_partly_in_fips_mode(cluster):
    fips, usual = cluster.leader(), cluster.followers()[0]
    usual.stop()
    crypto.configure(usual, None)
    usual.start().wait_ready()
    cluster.wait_accepted(usual, cluster.login(fips, P256))
    token = cluster.login(usual, ED25519)
    expect(cluster.accepts(usual, token) and not cluster.accepts(fips, token), "a FIPS member lacks Ed25519")
    fips.wait_logged("token_unverifiable")


def a_daemon_names_the_algorithm_that_is_missing(site):
    rows = ((crypto.without_module(site.folder), "SHA-256"), (crypto.without(site.folder, "CTR-DRBG"), "random"),
            (crypto.without(site.folder, "HMAC"), "HMAC"), (crypto.without(site.folder, "ED25519", "ECDSA"), "P-256"))
    for config, algorithm in rows:
        for flags, status in (([], IN_THE_WAY), (["--check"], USAGE)):
            said = site.run(config, "etcfsd", *site[1].command()[1:], *flags, status=status)
            expect(re.search(f"OpenSSL refuses .*{algorithm}.*openssl.cnf", said), said)


def a_daemon_refuses_backups_that_it_could_not_encrypt(site):
    words = site[1].command(backup_dir=site.folder, backup_passphrase_file=site.folder / "passphrase")[1:]
    for missing in (["SCRYPT", "PBKDF2"], ["AES-256-GCM"]):
        said = site.run(crypto.without(site.folder, *missing), "etcfsd", *words, status=IN_THE_WAY)
        expect(f"--backup-passphrase-file: OpenSSL refuses {missing[-1]}" in said, said)


def a_daemon_refuses_a_token_key_that_it_could_not_use(site):
    sh("openssl genpkey -algorithm EC -pkeyopt group:P-256 -out jwt.key", cwd=site.folder)
    words = site[1].command(auth_token="jwt,priv-key=jwt.key,sign-method=ES256")[1:]
    said = site.run(crypto.without(site.folder, "ECDSA"), "etcfsd", *words, status=IN_THE_WAY)
    expect("OpenSSL refuses ES256" in said, said)


def commands_name_the_algorithm_that_is_missing(site):
    broken, node = crypto.without_module(site.folder), site[1].ensure_running()
    for config in (broken, *(crypto.without(site.folder, name) for name in ("EC", "ECDSA", "SHA1"))):
        said = site.run(config, "etcfs", "cert", "init", "--dir", "never", status=1)
        expect("OpenSSL refuses" in said and not (site.folder / "never/ca.key").exists(), said)
    etcfs = "etcfs", "--data-dir", node.data
    said = site.run(broken, *etcfs, "backup", "--passphrase-file", "passphrase", "never.backup", status=1)
    expect("OpenSSL refuses AES-256-GCM" in said and not (site.folder / "never.backup").exists(), said)
    sh(f"ETCDCTL_API=3 etcdctl --endpoints {node.client_url} snapshot save etcd.db", cwd=site.folder)
    said = site.run(broken, "etcfs", "backup", "check", "etcd.db", status=1)
    expect("OpenSSL refuses SHA-256" in said, said)
    said = site.run(broken, "etcfs", "--endpoint", f"https://127.0.0.1:{node.client_port}", "status", status=None)
    expect("OpenSSL cannot set up TLS" in said, said)
    site.run(broken, *etcfs, "put", "/key", "needs no OpenSSL, so it can help to repair openssl.cnf")
    node.stop()


def a_websocket_is_refused_without_sha_1(site):
    node = site[1]
    crypto.configure(node, crypto.without(site.folder, "SHA1"))
    node.start().wait_ready()
    said = sh(f"curl -sS -H 'Connection: Upgrade' -H 'Upgrade: websocket' -H 'Sec-WebSocket-Version: 13' "
              f"-H 'Sec-WebSocket-Key: {'A' * 22}==' {node.client_url}/v3/watch")
    expect("needs SHA-1" in said, said)
    node.stop()


def the_policy_only_makes_tls_stricter(site):
    node = site[1]
    site.secure()
    files = site.folder / "certificates/guest"

    def accepts(flags):
        return "CONNECTION ESTABLISHED" in sh(f"openssl s_client -brief -connect 127.0.0.1:{node.client_port} {flags} "
                                              f"-cert {files}/user.crt -key {files}/user.key", status=None)

    both = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"
    rows = (  # the policy, the options, what is accepted, and what is refused
        ({"MinProtocol": "TLSv1.3", "Groups": "P-384:ffdhe2048"}, {}, [f"{TLS_1_3} -groups X25519:P-384"],
         [TLS_1_2, "-groups X25519:P-256"]),
        ({"MaxProtocol": "TLSv1.2", "CipherString": "AES256"}, {}, [f"-cipher {AES_256}"],
         [TLS_1_3, f"-cipher {AES_128}", "-cipher ECDHE-ECDSA-AES256-SHA"]),
        ({"CipherString": "AES256"}, {"cipher_suites": both}, [f"{TLS_1_2} -cipher {AES_256}"],
         [f"{TLS_1_2} -cipher {AES_128}"]),
        ({"CipherString": "AESCCM"}, {}, [TLS_1_3], [f"{TLS_1_2} -cipher ALL"]),
        ({"MinProtocol": "TLSv1"}, {"cipher_suites": "TLS_ECDHE_ECDSA_WITH_AES_128_CCM"}, [f"{TLS_1_2} -cipher AESCCM"],
         ["-groups ffdhe8192", "-tls1_1 -cipher ALL:@SECLEVEL=0"]))
    for settings, options, accepted, refused in rows:
        crypto.configure(node, crypto.policy(site.folder, **settings))
        node.options.update({"cipher_suites": None, **options})
        node.start().wait_ready()
        for flags in accepted + refused:
            expect(accepts(flags) == (flags in accepted), f"{settings} and {options}, with a client that uses {flags}")
        node.stop()
    said = site.run(crypto.policy(site.folder, MinProtocol="TLSv1.3"), "etcfsd",
                    *node.command(tls_max_version="TLS1.2")[1:], status=IN_THE_WAY)
    expect("crypto policy allows none of the TLS versions" in said, said)


def a_policy_that_rules_out_the_certificate_is_refused(site):
    node = site[1]
    site.secure()
    only_peers = {"listen_client_urls": f"http://127.0.0.1:{node.client_port}"}
    only_clients = {"initial_cluster": None, "listen_peer_urls": f"tcp://127.0.0.1:{site.ports.take()}"}
    rows = (({"MaxProtocol": "TLSv1.2", "Groups": "P-384"}, "no shared cipher"),
            ({"MaxProtocol": "TLSv1.2", "CipherString": "aRSA"}, "no shared cipher"),
            ({"MaxProtocol": "TLSv1.2", "Groups": "ffdhe3072"}, ""), ({"ClientSignatureAlgorithms": "RSA+SHA256"}, ""),
            ({"CipherString": "DEFAULT:@SECLEVEL=4"}, "key too small"))
    for settings, reason in rows:
        config = crypto.policy(site.folder, **settings)
        for options in (only_peers, only_clients):
            for flags, status in ((["--check"], USAGE), ([], IN_THE_WAY)):
                said = site.run(config, "etcfsd", *node.command(**options)[1:], *flags, status=status)
                expect(re.search(f"node.crt: .*crypto policy.*{reason}.*openssl.cnf", said), f"{settings}: {said}")


@after(a_policy_that_rules_out_the_certificate_is_refused)
def a_reload_under_such_a_policy_is_refused(site):
    node, config = site[1], crypto.policy(site.folder)
    crypto.configure(node, config)
    node.start().wait_ready()
    config.write_text(crypto.policy(site.folder, MaxProtocol="TLSv1.2", Groups="P-384").read_text())
    said = site.run(config, "etcfsd", *node.command(reload=True)[1:], status=None)
    expect("crypto policy" in said, said)
    expect("header" in site.ask(node, "maintenance/status", {}), "the running daemon still serves clients")
    node.stop()


def a_port_that_some_clients_can_use_is_not_refused(site):
    node = site[1]
    rows = (  # the server's key, the policy, and the options of a client that can connect
        ("ec -pkeyopt group:P-256", {"MaxProtocol": "TLSv1.2", "Groups": "P-384"}, ""),
        ("ec -pkeyopt group:P-256", {"ClientSignatureAlgorithms": "RSA+SHA256"}, TLS_1_2),
        ("rsa:2048", {"SignatureAlgorithms": "RSA+SHA256"}, TLS_1_2))
    sh("openssl req -x509 -noenc -newkey rsa:2048 -subj /CN=client -keyout client.key -out client.crt", cwd=site.folder)
    node.options.update(cert_file=site.folder / "server.crt", key_file=site.folder / "server.key",
                        trusted_ca_file=site.folder / "client.crt")
    port = site.ports.take()
    node.options.update(listen_client_urls=f"{node.client_url},https://127.0.0.1:{port}")
    for key, settings, flags in rows:
        sh(f"openssl req -x509 -noenc -newkey {key} -subj /CN=n1 -keyout server.key -out server.crt", cwd=site.folder)
        crypto.configure(node, crypto.policy(site.folder, **settings))
        node.start().wait_ready()
        said = sh(f"openssl s_client -brief -connect 127.0.0.1:{port} {flags} -cert client.crt -key client.key",
                  cwd=site.folder, status=None)
        expect("CONNECTION ESTABLISHED" in said, f"{settings}: {said}")
        node.stop()


def a_revocation_names_the_algorithm_that_is_missing(site):
    site.run(None, "etcfs", "cert", "init", "--dir", "ca")
    site.run(None, "etcfs", "cert", "user", "--dir", "ca", "bob")
    for config in (crypto.without_module(site.folder),
                   *(crypto.without(site.folder, name) for name in ("EC", "ECDSA", "SHA1"))):
        said = site.run(config, "etcfs", "cert", "revoke", "--dir", "ca", "bob", status=1)
        expect(re.search("OpenSSL refuses .*openssl.cnf", said) and not (site.folder / "ca/crl.pem").exists(), said)


def like_rhel(folder):
    return crypto.without(folder, *crypto.NOT_IN_FIPS)


if __name__ == "__main__":
    run_groups(
        Group(Hardened(2, like_rhel), *hardened.CASES, tokens_in_a_cluster_that_is_partly_in_fips_mode),
        Group(Hardened(1, like_rhel), a_daemon_names_the_algorithm_that_is_missing,
              a_daemon_refuses_backups_that_it_could_not_encrypt, a_daemon_refuses_a_token_key_that_it_could_not_use,
              commands_name_the_algorithm_that_is_missing, a_websocket_is_refused_without_sha_1,
              a_revocation_names_the_algorithm_that_is_missing),
        Group(Hardened(1, like_rhel), the_policy_only_makes_tls_stricter),
        Group(Hardened(1, like_rhel), a_policy_that_rules_out_the_certificate_is_refused,
              a_reload_under_such_a_policy_is_refused),
        Group(Hardened(1, like_rhel), a_port_that_some_clients_can_use_is_not_refused),
        needs=["curl", "etcdctl", "openssl"], essential=[hardened.a_cluster_with_tls_and_users_works])
