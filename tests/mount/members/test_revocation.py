#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""`etcfs cert list`, `renew` and `revoke`, and `etcfs setup --read-only`, with daemons that `etcfs setup` has
prepared. The cases follow the commands that are printed. Each machine is a directory with an address of loopback."""

import errno
import json
import re
import shutil
import ssl
import subprocess

from lib.cluster import Cluster, Node
from lib.harness import BUILDDIR, errno_of, expect, load, save, scaled, sh, until
from lib.observers import ManyPorts
from lib.runner import after, run

RELOAD_SECONDS = 20  # A node looks every 3 s.
FAILED, USAGE = 1, 2
CERTIFICATES = "etc/etcfs-certificates"
NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"


class Site(Cluster):
    """Three nodes. The CA is in `ca`."""

    def __init__(self):
        super().__init__(0, starts=False)

    def __enter__(self):
        super().__enter__()
        self.ports = ManyPorts()
        first = [self.machine() for _ in range(3)]
        self.setup("--name n1 " + " ".join(node.peer for node in first))
        for node in first:
            self.install(node)
        for node in first:
            node.wait_ready()
        return self

    def machine(self):
        number = len(self.nodes) + 1
        node = Node(f"n{number}", self.folder / f"n{number}", self.ports)
        node.scheme, node.host, node.data = "https", f"127.0.0.1{number}", node.folder / "var/lib/etcfs"
        node.observer_port = self.ports.take()
        node.data.parent.mkdir(parents=True)
        self.nodes.append(node)
        return node

    def install(self, node):
        if node.name != "n1":
            self.etcfs(f"setup --root {node.folder} etcfs-{node.name}.setup")
        node.options = {"config_file": next(node.folder.glob("**/etcfsd.conf")), "data_dir": node.data,
                        "mount": node.mount, "certificates": node.folder / CERTIFICATES,
                        "listen_client_urls": f"https://{node.host}:{node.client_port}",
                        "listen_observer_urls": f"https://{node.host}:{node.observer_port}"}
        return node.start()

    def etcfs(self, words, status=0):
        return sh(f"{BUILDDIR}/etcfs {words}", cwd=self.folder, status=status)

    def setup(self, words, status=0):
        return self.etcfs(f"setup --root n1 --dir ca {words}", status)

    def cert(self, words, status=0, ca="ca"):
        return self.etcfs(f"cert {words} --dir {ca}", status)

    def listed(self, name, ca="ca"):
        return [item for item in json.loads(self.cert("list --json", ca=ca))["certificates"] if item["name"] == name]

    def copy_as_told(self, said):
        """Returns the names of the nodes that got something."""
        nodes = {node.host: node for node in self}
        copies = re.findall(rf"(?m)^  scp (\S+) (\S+):/{CERTIFICATES}/$", said)
        for files, host in copies:
            sh(f"cp {files} {nodes[host].folder / CERTIFICATES}/", cwd=self.folder)
        return [nodes[host].name for _, host in copies]

    def ask(self, node, identity, status=0):
        url = f"https://{node.host}:{node.client_port}"
        return self.etcfs(f"--endpoint {url} --certificates {identity} members", status)

    def wait_refused(self, node, identity):
        until(lambda: "revoked" in self.ask(node, identity, None), RELOAD_SECONDS, f"{node.name} refuses {identity}")

    def issue_as_before(self, ca, name, days, extension="extendedKeyUsage=clientAuth", stem="user"):
        """A certificate of which the CA has no copy, as in release 0.2.0."""
        sh(f"mkdir -p {name} && cp ca.crt {name}/ && openssl req -x509 {NEW_KEY} -CA ca.crt -CAkey ca.key "
           f"-subj /CN={name} -days {days} -addext basicConstraints=CA:FALSE -addext {extension} "
           f"-keyout {name}/{stem}.key -out {name}/{stem}.crt", cwd=self.folder / ca)

    def verify(self, ca, file, status):
        return sh(f"openssl verify -crl_check -CAfile ca.crt -CRLfile crl.pem {file}", cwd=self.folder / ca,
                  status=status)


def a_renewed_certificate_is_used_without_a_restart(site):
    n2 = site[2]
    site.cert("user --admin root2")
    before = site.listed("n2")[0]
    expect(site.copy_as_told(site.cert("renew n2 root2")) == ["n2"], "only the node has a machine")
    new, former = site.listed("n2")
    expect(new["hosts"] == before["hosts"] and n2.host in new["hosts"] and new["kind"] == "node", new)
    expect(former["serial"] == before["serial"] and new["current"] and not former["current"], former)
    expect([item["kind"] for item in site.listed("root2")] == ["admin"] * 2, "an administrator stays one")
    until(lambda: ssl.get_server_certificate((n2.host, n2.client_port)) == load(site.folder / "ca/n2/node.crt"),
          RELOAD_SECONDS, "n2 shows the new certificate")
    site.ask(n2, "ca/root2")
    expect(re.search(rf"(?m)^n2 +node +\d{{4}}-\d\d-\d\d +valid, former +n2,.*{n2.host}$", site.cert("list")),
           site.cert("list"))


def a_revoked_user_is_refused_with_all_its_certificates(site):
    site.cert("user alice")
    site.issue_as_before("ca", "bob", 100)
    for copy in ("first", "second"):
        shutil.copytree(site.folder / "ca/bob", site.folder / copy)
        site.ask(site[1], copy)
        site.cert("renew bob")
    shutil.move(site.folder / "ca/bob", site.folder / "third")
    said = site.cert("revoke bob")
    expect("3 certificates of bob are revoked" in said and site.copy_as_told(said) == ["n1", "n2", "n3"], said)
    for node in site:
        for copy in ("first", "second", "third"):
            site.wait_refused(node, copy)
        site.ask(node, "ca/alice")
        expect(not node.status()["warning"], f"the list is not overdue: {node.status()['warning']}")
    expect([item["revoked"] for item in site.listed("bob") + site.listed("alice")] == [True] * 3 + [False], "listed")
    expect(load(site.folder / "ca/n1/crl.pem") == load(site.folder / "ca/crl.pem"), "a node's directory has the list")


@after(a_revoked_user_is_refused_with_all_its_certificates)
def a_revoked_node_is_cut_off_until_it_has_a_new_certificate(site):
    n1, n2, n3 = site
    said = site.cert("revoke n3")
    expect(site.copy_as_told(said) == ["n1", "n2"], said)
    until(lambda: "revoked" in n1.log.read_text().partition("peer_tls_failed")[2] and not n3.status()["leader"],
          RELOAD_SECONDS, "n3 has lost the others")
    until(lambda: errno_of(save, n1 / "secret", "new") == 0, RELOAD_SECONDS, "the others go on")
    n3.etcfs("get", "--local", "/secret", status=3)
    until(lambda: "give that node a new certificate" in " ".join(n1.etcfs("health", status=None).split()),
          RELOAD_SECONDS, "health does not advise starting n3")
    site.wait_refused(n2, "first")
    expect("has been revoked. To issue a new one" in site.cert("renew n3", FAILED), "a renewal does not undo it")
    remedy = re.search(r"etcfs (cert node .*)", said)[1]
    site.copy_as_told(site.etcfs(remedy))
    until(lambda: n3.etcfs("get", "--local", "/secret", status=None) == "new", RELOAD_SECONDS, "n3 is back")
    for node in site:
        node.wait_ready()


@after(a_revoked_user_is_refused_with_all_its_certificates)
def a_machine_of_setup_read_only_cannot_save(site):
    node = site.machine()
    for _ in range(2):  # the file may get lost
        expect(f"{node.name} was added as a read-only member" in site.setup(f"--read-only {node.peer}"), "it is added")
    expect(site[1].members()[node.name]["reads_only"], "the cluster knows it before the machine has its file")
    site.install(node).wait_ready()
    save(site[1] / "motd", "hello")
    expect(load(node / "motd") == "hello" and errno_of(save, node / "motd", "mine") == errno.EROFS, "it only reads")
    site.wait_refused(node, "first")
    node.stop()
    node.start().wait_ready()
    expect(errno_of(save, node / "motd", "mine") == errno.EROFS, "also after a restart")
    expect(not node.status()["warning"], node.status()["warning"])


@after(a_machine_of_setup_read_only_cannot_save)
def a_later_machine_is_told_how_it_may_write(site):
    node = site.machine()
    remedy = re.search(r"will join as read-only.*\n  etcfs (member add .*)", said := site.setup(node.peer))
    expect(remedy, said)
    site[1].etcfs(*remedy[1].split())
    expect("read-only" not in site.setup(node.peer), "now it has its place")
    site.install(node).wait_ready()
    save(node / "motd", "mine")


def without_a_daemon_the_operator_adds_the_member(site):
    node = site.machine()
    said = site.etcfs(f"setup --root safe --dir ca --join {site[2].peer_url} --read-only {node.peer}")
    site.install(node)
    expect(node.process.wait(scaled(RELOAD_SECONDS)) != 0 and "member add --read-only" in node.log.read_text(),
           "it does not join with more rights")
    site[1].etcfs(*re.search(r"etcfs (member add --read-only .*)", said)[1].split())
    node.start().wait_ready()
    expect(errno_of(save, node / "motd", "mine") == errno.EROFS, "it only reads")


def wrong_uses_of_read_only_are_explained(site):
    shutil.copytree(site[1].options["config_file"].parent, site.folder / "down" /
                    site[1].options["config_file"].parent.relative_to(site[1].folder))
    for words, status, text in (
            ("--root none --name n9 n9=127.0.0.19", USAGE, "a running cluster"),
            ("--root n1 etcfs-n2.setup", USAGE, "a running cluster"),
            ("--root n1 --replace n2 n9=127.0.0.19", USAGE, "combined with --read-only"),
            (f"--root none --join {site[1].peer_url} --name n9 n9=127.0.0.19", FAILED, "move the CA to another"),
            ("--root down n9=127.0.0.19", FAILED, "start it, or pass --join"),
            (f"--root n1 n9={site[2].peer_url}", FAILED, "cannot add n9: ")):
        said = site.etcfs(f"setup --read-only --dir ca {words}", status)
        expect(text in said, f"{words}: {said}")
    site.setup("--read-only --dry-run n9=127.0.0.19")
    expect(not list(site.folder.glob("**/*n9*")) and "n9" not in site[1].members(), "nothing was made")


def a_replacement_offers_to_revoke_only_the_old_certificate(site):
    site.cert("init", ca="lost")
    site.cert("node n8 127.0.0.18", ca="lost")
    setup = f"setup --root safe --dir lost --join {site[2].peer_url} --replace n8"
    expect("etcfs cert revoke --dir lost --publish n8\n" in site.etcfs(f"{setup} n7=127.0.0.17"), "under another name")
    expect("no former certificate" in site.cert("revoke --former n8", FAILED, "lost"), "n8 has only one")
    said = site.etcfs(f"{setup} n8=127.0.0.18")
    expect("--publish --former n8\n" in said and "is not a member" in said, f"under the same name: {said}")
    site.cert("revoke --former n8", ca="lost")
    expect([item["revoked"] for item in site.listed("n8", "lost")] == [False, True], "the new one stays valid")
    site.cert("revoke n8", ca="lost")
    expect("still valid" not in site.etcfs(f"{setup} n8=127.0.0.18"), "it was revoked before the replacement")


def a_published_list_reaches_the_client_ports(site):
    site.cert("user grace")
    site.ask(site[3], "ca/grace")
    site.cert(f"revoke --publish --timeout {int(scaled(RELOAD_SECONDS))}s --data-dir {site[1].data} grace")
    for node in site.running:
        expect("revoked" in site.ask(node, "ca/grace", None), f"{node.name} refuses the user")


def the_key_of_a_lost_machine_is_not_reused(site):
    n1, _, n3 = site.nodes[:3]
    replace = f"--replace n3 {n3.peer}"
    expect("after the new machine has joined" in site.setup(replace), "n3 is still running")
    serial = site.listed("n3")[0]["serial"]
    sh(f"cp ca/n3/node.* {n3.folder / CERTIFICATES}/", cwd=site.folder)
    until(lambda: n1.members()["n3"]["certificate_serial"] == serial, RELOAD_SECONDS, "n3 uses the setup file's key")
    n3.stop()
    until(lambda: not n1.members()["n3"]["reachable"], RELOAD_SECONDS, "n3 is missed")
    expect("this now" in site.setup(replace) and site.listed("n3")[0]["serial"] != serial, "the file has a new key")
    n3.start().wait_ready()


def an_observer_can_have_its_own_certificate(site):
    site.cert("init", ca="own")
    site.cert("observer web", ca="own")
    site.cert("observer web web1", ca="own")
    site.etcfs("setup --root safe --dir own --observer web --name web2 --observe 192.0.2.1")
    expect("name = web2" in load(site.folder / "etcfs-web2.setup"), "the setup file names its machine")
    expect("already has a certificate for the profile web" in site.cert("observer db web", FAILED, "own"), "taken")
    expect("keep their access" in site.cert("revoke web", ca="own"), "the profile's name is not all observers")
    expect("all observers" not in site.cert("revoke web1", ca="own"), "only one machine is affected")
    expect("cert observer --dir own web web1" in site.cert("renew web1", FAILED, "own"), "the remedy has the profile")
    expect([(item["profile"], item["revoked"]) for item in site.listed("web2", "own")] == [("web", False)], "web2")
    key = load(site.folder / "own/web2/node.key")
    (site.folder / "etcfs-web2.setup").unlink()
    site.etcfs("setup --root safe --dir own --observer web --name web2 --observe 127.0.0.11")
    expect(load(site.folder / "own/web2/node.key") != key, "a rebuilt observer does not get the key on its lost disk")
    expect("usage: etcfs cert revoke NAME" in site.cert("revoke", USAGE, "own"), "names are needed without --publish")


def a_machine_without_the_ca_is_sent_to_it(site):
    for words in ("list", "renew", "revoke n2", "node n2 127.0.0.12"):
        expect("on the machine that has the CA" in (said := site.cert(words, FAILED, "nowhere")), said)


def without_names_those_that_expire_soon_are_renewed(site):
    site.cert("init", ca="soon")
    for name, days in (("near", 80), ("far", 100), ("gone", 80)):
        site.issue_as_before("soon", name, days)
    site.issue_as_before("soon", "n7", 5, "subjectAltName=DNS:n7,IP:fd00::7", "node")
    site.cert("revoke gone", ca="soon")
    expect(site.listed("near", "soon")[0]["state"] == "expires soon", site.cert("list", ca="soon"))
    said = site.cert("renew", ca="soon")
    expect(re.findall(r"The (\w+ \w+) has a new", said) == ["node n7", "user near"], said)
    expect(site.listed("n7", "soon")[0]["hosts"] == ["n7", "fd00::7"], "the hosts stay")
    expect("No certificate expires" in site.cert("renew", ca="soon"), "once is enough")
    expect("no current certificate for 'typo'" in site.cert("renew far typo", FAILED, "soon"), "an unknown name")
    expect("nothing was revoked" in site.cert("revoke far typo", FAILED, "soon"), "an unknown name")
    expect([item["state"] for item in site.listed("far", "soon")] == ["valid"], "the known name was left alone")


def the_end_of_the_ca_is_announced(site):
    sh(f"mkdir short && openssl req -x509 {NEW_KEY} -keyout short/ca.key -out short/ca.crt -subj /CN=short -days 3",
       cwd=site.folder)
    site.cert("user carol", ca="short")
    for words, status in (("list", 0), ("renew", FAILED)):
        said = site.cert(words, status, "short")
        expect("switch to a new CA" in said and "has a new" not in said, said)
    site.cert("revoke carol", ca="short")
    ends = sh("openssl x509 -in ca.crt -noout -enddate; openssl crl -in crl.pem -noout -nextupdate",
              cwd=site.folder / "short")
    expect(len(set(re.findall("=(.*)", ends))) == 1, f"the list lasts as long as its CA: {ends}")


def a_list_of_openssl_is_continued(site):
    ca, crl = site.folder / "old", site.folder / "old/crl.pem"
    site.cert("init", ca="old")
    for name in ("dave", "erin", "fred"):
        site.issue_as_before("old", name, 100)
    site.cert("init", ca="other")
    site.cert("user erin", ca="other")
    site.cert("revoke erin", ca="other")
    shutil.copy(site.folder / "other/erin/user.crt", ca / "foreign.crt")
    openssl = "openssl ca -config ca.cnf -cert ca.crt -keyfile ca.key -md sha256"
    save(ca / "ca.cnf", "[ca]\ndefault_ca=etcfs\n[etcfs]\ndatabase=revoked.txt\n")
    sh(f"touch revoked.txt && {openssl} -revoke dave/user.crt && mv dave ..", cwd=ca)
    expect("old/crl.pem is missing" in site.cert("revoke erin", FAILED, "old"), "no list begins empty")
    sh(f"{openssl} -gencrl -crldays 1 -out crl.pem && cat ../other/crl.pem >>crl.pem", cwd=ca)
    expect("1 certificate of erin" in site.cert("revoke erin", ca="old"), "that of another CA does not count")
    for file in ("../dave/user.crt", "erin/user.crt"):
        expect("certificate revoked" in site.verify("old", file, 2), file)
    site.verify("old", "fred/user.crt", 0)
    expect(load(site.folder / "other/crl.pem") in load(crl), "the list of the other CA stays")
    whole = load(crl)
    save(crl, whole[:-50])
    expect("Restore it from" in site.cert("revoke fred", FAILED, "old") and load(crl) == whole[:-50], "a damaged list")
    save(crl, whole)
    save(ca / "broken.crt", "nonsense")
    expect("broken.crt, which is unreadable" in site.cert("revoke fred", FAILED, "old"),
           "a damaged certificate is named")
    site.verify("old", "fred/user.crt", 2)


def revocations_at_the_same_time_all_count(site):
    names = [f"user{number}" for number in range(8)]
    site.cert("init", ca="busy")
    for name in names:
        site.cert(f"user {name}", ca="busy")
    jobs = [subprocess.Popen([BUILDDIR / "etcfs", "cert", "revoke", "--dir", "busy", name], cwd=site.folder,
                             stdout=subprocess.DEVNULL) for name in names]
    statuses = [job.wait(scaled(RELOAD_SECONDS)) for job in jobs]
    said = site.cert("list", ca="busy")
    expect(not any(statuses) and said.count("revoked") == len(names), said)


if __name__ == "__main__":
    run(Site(), a_renewed_certificate_is_used_without_a_restart, a_revoked_user_is_refused_with_all_its_certificates,
        a_revoked_node_is_cut_off_until_it_has_a_new_certificate, a_machine_of_setup_read_only_cannot_save,
        a_later_machine_is_told_how_it_may_write, without_a_daemon_the_operator_adds_the_member,
        wrong_uses_of_read_only_are_explained, a_machine_without_the_ca_is_sent_to_it,
        a_replacement_offers_to_revoke_only_the_old_certificate, an_observer_can_have_its_own_certificate,
        without_names_those_that_expire_soon_are_renewed, the_end_of_the_ca_is_announced,
        a_list_of_openssl_is_continued, revocations_at_the_same_time_all_count,
        a_published_list_reaches_the_client_ports, the_key_of_a_lost_machine_is_not_reused, needs=["openssl"],
        essential=[a_renewed_certificate_is_used_without_a_restart,
                   a_revoked_user_is_refused_with_all_its_certificates])
