#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Each case provokes a finding about the files, disks and options of n2, sees it on n1, and follows its remedy."""

import contextlib
import shutil
import subprocess

from lib.certificates import expire_soon, write_list
from lib.cluster import Cluster, clear_immutable
from lib.faults import findings, health, wait_ended, wait_finding
from lib.harness import BUILDDIR, expect, load, save, sh, until
from lib.runner import run


class Site(Cluster):
    """Two voters with the files of `etcfs cert node`. n2 has a copy of its own."""

    def __init__(self):
        super().__init__(2, starts=False)

    def __enter__(self):
        super().__enter__()
        self.cert("init")
        for node in self:
            node.scheme, node.host = "https", f"127.0.0.1{node.name[1:]}"
            self.cert(f"node {node.name} {node.host}")
        self.copy()
        for node, files in zip(self, ("certificates/n1", "tls")):
            node.options.update(initial_cluster=",".join(other.peer for other in self),
                                certificates=self.folder / files)
        self.start()
        return self

    def cert(self, words):
        sh(f"{BUILDDIR}/etcfs cert {words}", cwd=self.folder)

    def copy(self):
        shutil.copytree(self.folder / "certificates/n2", self.folder / "tls", dirs_exist_ok=True)

    @contextlib.contextmanager
    def n2_with(self, **options):
        """Afterwards n2 runs with its former options."""
        former = dict(self[2].options)
        self._restart({**former, **options})
        yield
        self._restart(former)

    def _restart(self, options):
        self[2].stop()
        self[2].options = options
        self[2].start().wait_ready()


@contextlib.contextmanager
def small_disk(path, size):
    path.mkdir()
    sh(f"mount -t tmpfs -o size={size} etcfs-test '{path}'")
    try:
        yield path
    finally:
        subprocess.run(["umount", "-l", path], check=False)


def fill(path):
    with open(path / "ballast", "ab", buffering=0) as file, contextlib.suppress(OSError):
        while True:
            file.write(b"x" * 4096)


def a_certificate_expires_soon(site):
    expect(health(site[1])["first_expiry"] and not findings(site[1], "certificate_expiry"), "new ones last long")
    expire_soon(site.folder / "certificates", "n2")
    site.copy()
    expect("expires in 10 days; run 'etcfs status'" in wait_finding(site[1], "certificate_expiry", "n2"), "the text")
    expect(health(site[1])["first_to_expire"] == "n2" and "tls/node.crt" in site[2].status()["warning"], "which one")
    site.cert("renew")
    site.copy()
    wait_ended(site[1], "certificate_expiry")


def a_machine_gets_the_certificate_of_another(site):
    until((site[2].data / "peer.urls").exists, 20, "n2 knows its host")
    shutil.copytree(site.folder / "certificates/n1", site.folder / "tls", dirs_exist_ok=True)
    expect("'etcfs status' on that machine" in wait_finding(site[1], "certificate_unfit", "n2"), "the remedy")
    expect("does not cover 127.0.0.12" in site[2].status()["warning"], "the status there says why")
    site.copy()
    wait_ended(site[1], "certificate_unfit")


def a_list_of_revoked_certificates_is_overdue(site):
    write_list(site.folder / "certificates", site.folder / "tls/crl.pem", days_left=-2)
    expect("install a newer" in wait_finding(site[1], "crl_overdue", "n2"), "the remedy")
    write_list(site.folder / "certificates", site.folder / "tls/crl.pem", days_left=7)
    wait_ended(site[1], "crl_overdue")


def a_port_has_no_tls(_):
    """The node has a network of its own."""
    with Cluster(1, starts=False) as cluster:
        node, url = cluster[1], f"http://0.0.0.0:{cluster[1].client_port}"
        node.prefix += ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
        node.options.update(listen_client_urls=url, advertise_client_urls=node.client_url)
        node.start().wait_ready()
        expect("bind it to 127.0.0.1" in wait_finding(node, "plain_port", "n1"), "the remedy")
        expect(url in node.status()["warning"], "the status there names the port")
        expect(not findings(node, "options"), "it is named once")
        node.stop()
        node.options.update(listen_client_urls=node.client_url)
        expect(not findings(node.start().wait_ready(), "plain_port"), "the finding has ended")


def an_option_is_doubtful(site):
    with site.n2_with(takeover_timeout="900"):
        wait_finding(site[1], "options", "n2")
        expect("use 900s" in site[2].status()["warning"], "the status there has the remedy")
    wait_ended(site[1], "options")


def backups_fail_on_a_full_disk(site):
    with small_disk(site.folder / "backups", "1m") as disk:
        fill(disk)
        with site.n2_with(backup_dir=disk, backup_every="2s"):
            wait_finding(site[1], "backup_failing", "n2")
            until(lambda: "space" in site[2].status()["warning"], 20, "the status there has the reason")
            (disk / "ballast").unlink()
            wait_ended(site[1], "no_backup")
            wait_ended(site[1], "backup_failing")


def the_local_copy_has_a_full_disk(site):
    with small_disk(site.folder / "copy", "1m") as disk, site.n2_with(copy_to=disk / "copy"):
        until(lambda: "etcfs_copy_revision 0" not in load(site[2] / ".etcfs/metrics"), 20, "there is a copy")
        fill(disk)
        save(site[1] / "large", "x" * 20000)
        wait_finding(site[1], "copy_failing", "n2")
        expect("free up space" in site[2].status()["warning"], "the status there has the remedy")
        (disk / "ballast").unlink()
        wait_ended(site[1], "copy_failing")
    clear_immutable(site[2].mount)


def a_member_is_unhealthy(site):
    with small_disk(site.folder / "audit", "64k") as disk, site.n2_with(audit_log=disk / "log"):
        fill(disk)
        for number in range(40):
            save(site[1] / f"audited-{number}", "x")
        wanted = "n2 is unhealthy: the audit log cannot be written; free up"  # its first report knew no leader yet
        until(lambda: wanted in wait_finding(site[1], "member_unhealthy", "n2", "ERROR"), 20, f"n1 says: {wanted}")
        (disk / "ballast").unlink()
        wait_ended(site[1], "member_unhealthy")


if __name__ == "__main__":
    run(Site(), a_certificate_expires_soon, a_machine_gets_the_certificate_of_another,
        a_list_of_revoked_certificates_is_overdue, a_port_has_no_tls, an_option_is_doubtful,
        backups_fail_on_a_full_disk, the_local_copy_has_a_full_disk, a_member_is_unhealthy, needs=["ip", "openssl"])
