#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""`etcfs setup` makes everything that three machines and a fourth one need. The machines are directories here, and
their daemons use loopback."""

import itertools
import json
import os
import re
import shutil
import signal
import socket
import ssl
import stat
import subprocess
import tempfile
from pathlib import Path

from lib.cluster import Ports, is_mounted
from lib.harness import BUILDDIR, enter_namespace, expect, load, save, scaled, sh, until
from lib.runner import after, run

FAILED, USAGE = 1, 2
FILES = "listen-client-urls = unix:///run/etcfs/client.sock"
READY_SECONDS, STOP_SECONDS = 30, 30


class Machine:
    """A machine with the given name, whose files are in a directory."""

    def __init__(self, site, name, address=None):
        self.site, self.name, self.root = site, name, site.folder / name
        self.address, self.process = address or f"127.0.0.1:{site.ports.take()}", None
        self.observer_address = None

    def setup(self, words, status=0):
        return self.site.setup(f"--root {self.root} {words}", status)

    def result(self, words):
        return json.loads(self.setup(f"--json {words} 2>/dev/null"))

    def expect_unchanged(self, words):
        """Returns the names that the command lists setup files for."""
        def files():
            found = [*self.root.glob("**/etcfsd.conf"), *self.root.glob("etc/**/*"), *self.site.folder.glob("*.setup")]
            return {path: (path.stat().st_ino, path.read_bytes()) for path in found if path.is_file()}
        before, result = files(), self.result(words)
        expect(result["changed"] is False and files() == before, f"{words} changes nothing: {result}")
        return [file["name"] for file in result["files"]]

    @property
    def config(self):
        return next(self.root.glob("**/etcfsd.conf"))

    def options(self):
        return dict(line.split(" = ") for line in load(self.config).splitlines() if line[:1] not in ("", "#"))

    def command(self):
        """The daemon reads the options, but its directories are below those of the machine."""
        places = [f"--{name}={self.root}{self.options()[name]}" for name in ("data-dir", "mount", "certificates")]
        if self.options().get("listen-observer-urls", "").endswith(":2382"):  # all machines would take this port
            self.observer_address = f"127.0.0.1:{self.site.ports.take()}"
            places.append(f"--listen-observer-urls=https://{self.observer_address}")
        return [str(BUILDDIR / "etcfsd"), "--config-file", str(self.config), *places,
                f"--listen-client-urls=unix://{self.root}/client.sock"]

    def start(self):
        (self.root / "var/lib").mkdir(parents=True, exist_ok=True)
        with open(self.root / "log", "w", encoding="utf-8") as log:
            self.process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *self.command()],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def stop(self):
        if self.process:
            self.process.send_signal(signal.SIGTERM)
            expect(self.process.wait(scaled(STOP_SECONDS)) == 0, f"{self.name} stops:\n{load(self.root / 'log')}")
            expect(not is_mounted(self.root / "etc.d"), f"{self.name} has unmounted")

    def is_healthy(self):
        expect(self.process.poll() is None, f"{self.name} has ended:\n{load(self.root / 'log')}")
        health = self.root / "etc.d/.etcfs/health"
        return is_mounted(self.root / "etc.d") and "healthy\n" == load(health)


class Site:
    def __enter__(self):
        self.place = tempfile.TemporaryDirectory(prefix="etcfs-setup-")
        self.folder, self.ports = Path(self.place.name), Ports()
        self.machines = [Machine(self, f"n{number}") for number in range(1, 5)]
        return self

    def __exit__(self, kind, *_):
        for machine in self.machines:
            machine.stop()
        self.place.cleanup()

    def kill_all(self):
        for machine in self.machines:
            if machine.process:
                machine.process.kill()

    def setup(self, words, status=0):
        return sh(f"{BUILDDIR}/etcfs setup {words}", cwd=self.folder, status=status)


def the_first_machine_makes_a_file_for_each_other_one(site):
    n1, n2, n3, _ = site.machines
    words = " ".join(f"{machine.name}={machine.address}" for machine in (n1, n2, n3))
    said = n1.setup(f"--dry-run --name n1 {words}")
    expect("name = n1" in said and not n1.root.exists() and not list(site.folder.glob("*.setup")),
           f"--dry-run shows the options, and writes nothing:\n{said}")
    said = n1.setup(f"--name n1 {words}")
    for machine in (n2, n3):
        file = f"etcfs-{machine.name}.setup"
        expect(stat.S_IMODE(os.stat(site.folder / file).st_mode) == 0o600, f"only its owner can read {file}")
        expect(f"scp {file} 127.0.0.1:" in said and f"ssh 127.0.0.1 etcfs setup {file}" in said,
               f"the commands for {machine.name} are in the output:\n{said}")
        expect(f"  ssh 127.0.0.1 etcfs setup - < {file}\n" in said, f"so is the single line:\n{said}")
        machine.setup(file)
    keys = {load(machine.root / "etc/etcfs-certificates/node.key") for machine in (n1, n2, n3)}
    expect(len(keys) == 3, "each machine has a key of its own")
    expect(not (n2.root / "etc/etcfs-ca").exists(), "only the first machine has the CA")


@after(the_first_machine_makes_a_file_for_each_other_one)
def nothing_that_exists_is_replaced(site):
    n1, n2, *_ = site.machines
    before = load(n1.config)
    expect("already set up" in n1.setup("", FAILED), "a cluster of its own")
    expect("name was n2, but would now be n3" in n2.setup("etcfs-n3.setup", FAILED), "the file of another machine")
    expect("--replace n2" in n1.setup("n2=127.0.0.9", FAILED), "a name that is taken")
    alone = Machine(site, "alone")
    alone.setup("--name alone")
    expect("has a node named alone" in alone.setup("alone=127.0.0.9", FAILED), "the name of a node that is alone")
    other = Machine(site, "other")
    for place, word in (("var/lib/etcfs/log", "contains a node's data"), ("etc.d/file", "not an empty directory"),
                        ("etc/etcfs-certificates/node.key", "exists")):
        (other.root / place).parent.mkdir(parents=True)
        save(other.root / place, "mine")
        expect(word in other.setup("n9=127.0.0.9 --name n9", FAILED), f"{place} is in the way")
        expect(load(other.root / place) == "mine" and not list(other.root.glob("**/etcfsd.conf")), f"{place} stays")
        os.unlink(other.root / place)
    expect(load(n1.config) == before, "the options stay")


def a_repeated_command_changes_nothing(site):
    first, second, other = (Machine(site, name, "no address") for name in ("a1", "a2", "other-cluster"))
    words = "--name a1 a1=192.0.2.1 a2=192.0.2.2"
    expect(first.result(f"--dry-run {words}")["changed"] is True, "it would change something")
    result = first.result(words)
    expect(result["changed"] is True and result["files"] == [
        {"name": "a2", "path": str(site.folder.resolve() / "etcfs-a2.setup")}], result)
    expect(first.expect_unchanged(words) == ["a2"], "the file has yet to be copied")
    expect(second.result("etcfs-a2.setup")["changed"] is True, "the file is installed")
    for more in ("a3=192.0.2.3", "a4=fd00:0::4", "--replace a3 a3=192.0.2.5", "--observer shop --observe 192.0.2.1",
                 "--relay shop --observe 192.0.2.1 a6=192.0.2.6"):
        expect(first.result(more)["changed"] is True, f"{more} writes a file")
        expect(len(first.expect_unchanged(more)) == 1, f"{more} lists its file again")
    for name, more in (("a2", "--replace a2 a2=192.0.2.2"), ("a4", "a4=fd00:0::4"), ("shop", "--observer shop")):
        key = load(first.root / f"etc/etcfs-ca/{name}/node.key")
        os.rename(site.folder / f"etcfs-{name}.setup", site.folder / f"{name}.installed")
        first.setup(more + " --observe 192.0.2.1" * (name == "shop"))
        expect((key in load(site.folder / f"etcfs-{name}.setup")) == (name == "shop"),
               f"{more}: only observers get a key that another machine may have had")
    os.rename(site.folder / "a2.installed", site.folder / "etcfs-a2.setup")
    key = load(first.root / "etc/etcfs-ca/a3/node.key")
    sh(f"{BUILDDIR}/etcfs cert revoke --dir {first.root}/etc/etcfs-ca a3")
    first.setup("--replace a3 a3=192.0.2.5")
    expect(key not in load(site.folder / "etcfs-a3.setup"), "a revoked certificate is not reused")

    for machine in first, second:
        save(machine.config, load(machine.config).replace("/etc.d", "/srv/shared") + "zone = mine\n")
        save(machine.root / "etc/etcfs-certificates/node.crt", "renewed")
    shutil.rmtree(first.root / "etc/etcfs-ca")
    second.expect_unchanged("etcfs-a2.setup")
    os.unlink(site.folder / "etcfs-a2.setup")
    expect(first.expect_unchanged("--name a1 a2=192.0.2.2 a1=192.0.2.1") == [], "in any order, and without the CA")
    expect("a3=https://192.0.2.3:2380" in first.setup(f"{words} a3=192.0.2.3", FAILED), "another list")
    expect("mount was /etc.d, but would now be /m" in first.setup(f"{words} --mount /m", FAILED), "another mount")
    other.setup(words)
    expect("different certificate" in second.setup("etcfs-a2.setup", FAILED), "another cluster at the same addresses")
    os.unlink(other.root / "etc/etcfs-certificates/setup-record")  # as earlier releases left it
    other.expect_unchanged(words)
    alone = Machine(site, "guessed", "no address")
    alone.setup("")
    alone.expect_unchanged("")


def only_a_new_setup_removes_the_mark_of_a_node_that_has_run(site):
    only = Machine(site, "only", "192.0.2.1")
    words = f"--name only only={only.address}"
    only.setup(words)
    mark = only.root / "etc/etcfs-certificates/has-run"
    mark.touch()
    only.expect_unchanged(words)
    expect(mark.exists(), "a repeated command leaves the mark")
    os.unlink(only.config)
    only.setup(words)
    expect(not mark.exists(), "the node may found a cluster again")


def an_interrupted_setup_can_be_repeated(site):
    """The command is killed before each of its renames in turn."""
    words, renames = "--name b1 b1=192.0.2.1 b2=192.0.2.2", "rename,renameat,renameat2"
    for number in itertools.count(1):
        machine = Machine(site, f"interrupted-{number}", "no address")
        sh(f"ASAN_OPTIONS=detect_leaks=0 strace -o /dev/null -e inject={renames}:error=EIO:signal=KILL:when={number} "
           f"{BUILDDIR}/etcfs setup --root {machine.root} {words}", cwd=site.folder, status=None)
        if list(machine.root.glob("**/etcfsd.conf")):
            break
        ca = machine.root / "etc/etcfs-ca"
        key = load(ca / "ca.key") if (ca / "ca.key").exists() else None
        machine.setup(words)
        expect(key in (None, load(ca / "ca.key")), f"rename {number}: the CA stays")
        expect(load(ca / "ca.crt") in load(site.folder / "etcfs-b2.setup"), f"rename {number}: b2 trusts this CA")
        own = machine.root / "etc/etcfs-certificates"
        ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).load_cert_chain(own / "node.crt", own / "node.key")
    expect(number > 10, f"setup was interrupted only {number - 1} times")


def a_dead_mount_is_named_with_its_remedy(site):
    machine = Machine(site, "crashed")
    mount = machine.root / "etc.d"
    mount.mkdir(parents=True)
    sh(f"mount -i -t fuse.etcfs -o fd=3,rootmode=40000,user_id=0,group_id=0 etcfs {mount} 3<>/dev/fuse")
    try:
        said = machine.setup("--name crashed", FAILED)
    finally:
        sh(f"umount -l {mount}")
    expect(f"run 'umount -l {mount}'" in said, said)
    machine.setup("--name crashed")


def a_machine_that_shows_its_copy_can_be_set_up_again(site):
    """Its data directory was moved away, or it had the preset of 0.8.0."""
    for name, copy in ("moved", "etcfs.old/copy"), ("preset", "etcfs-copy"), ("foreign", "photocopy"):
        machine = Machine(site, name, "no address")
        mount, files = machine.root / "etc.d", machine.root / "var/lib" / copy / "files"
        sh(f"mkdir -p {mount} {files} && touch {files}/motd && mount --bind -o ro {files} {mount}")
        try:
            machine.setup(f"--name {name}", FAILED if name == "foreign" else 0)
        finally:
            sh(f"umount -l {mount}")


def a_voter_that_is_down_keeps_its_name(_):
    """These members have no client URLs, and n1 has not heard from n2 since it restarted."""
    with Site() as site:
        n1, n2 = site.machines[:2]
        n1.setup(f"--name n1 n1={n1.address}")
        n1.start()
        until(n1.is_healthy, READY_SECONDS, "n1 is healthy")
        n1.setup(f"n2={n2.address}")
        n2.setup("etcfs-n2.setup && rm etcfs-n2.setup")
        n2.start()
        until(n2.is_healthy, READY_SECONDS, "n2 has joined")
        etcfs = f"{BUILDDIR}/etcfs --data-dir {n1.root}/var/lib/etcfs"
        until(lambda: "promoted!" in sh(f"{etcfs} member promote n2 && echo promoted!", status=None), READY_SECONDS,
              "the leader knows that n2 has caught up")
        sh(f"{etcfs} put /applied yes")
        n2.stop()
        n1.stop()
        n1.start()
        until(lambda: len(re.findall(r'"voter": ?true', sh(f"{etcfs} status --json", status=None))) == 2,
              READY_SECONDS, "n1 lists both voters")
        expect("--replace n2" in n1.setup(f"n2={n2.address}"), "the same address needs no file")
        expect("--replace n2" in n1.setup("n2=127.0.0.9", FAILED), "another address is refused")


def a_machine_with_the_ca_joins_without_a_file(site):
    """The machine of the CA was lost, and the CA was kept: it takes its own place again."""
    lost = Machine(site, "lost")
    words = f"--dir {site.folder}/ca --join https://192.0.2.1:2380 --replace n1 --name n1 n1={lost.address}"
    said = site.setup(f"--root {site.folder}/first --dir {site.folder}/ca --name n1 n1={lost.address}")
    expect("is now" in said or "image" in said, said)
    expect("would become the node n1" in lost.setup(f"--dry-run {words}") and not lost.root.exists(),
           "--dry-run writes nothing")
    said = lost.setup(words)
    expect("the node n1" in said and "scp" not in said, f"there is nothing to copy:\n{said}")
    expect(lost.options()["replace"] == "n1" and lost.options()["join"] == "https://192.0.2.1:2380", "it joins")
    expect(not (site.folder / "etcfs-n1.setup").exists(), "there is no file for it")
    shutil.rmtree(site.folder / "ca")
    lost.expect_unchanged(words)
    expect("rm -r" in lost.setup(f"{words} --zone a", FAILED), "the way to begin again, before the first start")


@after(the_first_machine_makes_a_file_for_each_other_one)
def bad_words_are_explained(site):
    for words, status, text in (
            ("n1", FAILED, "Specify NAME=ADDRESS"), ("--join https://192.0.2.1:2380", USAGE, "requires the new"),
            ("n1=10.0.0.1 n2", USAGE, "NAME=ADDRESS"),
            ("n/1=10.0.0.1", USAGE, "valid node name"), ("n1=10.0.0.1:99999", USAGE, "10.0.0.1:99999"),
            ("n1=10.0.0.1 --mount etc", USAGE, "--mount"),
            ("n1=tcp://10.0.0.1:2380", USAGE, "TLS"), ("n1=10.0.0.1 n1=10.0.0.2", USAGE, "its own"),
            ("n1=10.0.0.1 n2=10.0.0.1", USAGE, "its own"), ("n1=10.0.0.1 --name n2", USAGE, "--name n2"),
            ("n1=10.0.0.2/24", USAGE, "remove the /24"), ("n1=fd00::2/64", USAGE, "remove the /64"),
            ("n1=10.0.0.256", USAGE, "0 to 255"), ("n1=10.0.1:2390", USAGE, "0 to 255"),
            ("n1=010.0.0.1", USAGE, "leading zeros"), ("n1= 10.0.0.1", USAGE, "do not put a space"),
            ("--join https://10.0.0.256:2380 n1=10.0.0.1", USAGE, "0 to 255"),
            (",".join(f"n{number}=10.0.0.{number}" for number in range(30)), USAGE, "machines (30)"),
            ("--observer web w1=10.0.0.7", USAGE, "a single setup file"), ("--observer a/b", USAGE, "profile name"),
            ("--relay r1=10.0.0.5", USAGE, "PROFILE NAME=ADDRESS"),
            ("--observer web --read-only", USAGE, "cannot be used when setting up an observer"),
            ("--observe 10.0.0.1", USAGE, "--observer PROFILE"), ("--zone a/b", USAGE, "not a valid zone"),
            ("--observer web --observe http://10.0.0.1:2382", USAGE, "TLS"), ("--observer web", FAILED, "no CA"),
            ("--observe 10.0.0.1 etcfs-n2.setup", USAGE, "a setup file for a member"),
            ("--observer web --dir n1/etc/etcfs-ca", FAILED, "with --observe"),
            ("n1=10.0.0.1 n2=10.0.0.2", USAGE, "--name")):
        said = site.setup(f"--root {site.folder}/nowhere {words}", status)
        expect(text in said, f"{words}: {said}")
    expect(not (site.folder / "nowhere").exists(), "nothing was written")
    whole = load(site.folder / "etcfs-n2.setup")
    for name, text in (("cut", whole[:-60]), ("headless", whole[whole.index("[ca.crt]"):])):
        save(site.folder / name, text)
        expect(re.search("incomplete|is not a setup file", site.setup(f"--root {site.folder}/nowhere {name}", FAILED)),
               name)
    os.mkfifo(site.folder / "pipe")
    said = site.setup(f"--root {site.folder}/nowhere pipe", FAILED)
    expect("pipe is a pipe or a device; save" in said, said)


@after(the_first_machine_makes_a_file_for_each_other_one)
def two_machines_are_warned_that_they_survive_no_failure(site):
    for count in 2, 3:
        folder = site.folder / f"of{count}"
        folder.mkdir()
        words = " ".join(f"m{at}=127.0.0.{at + 1}" for at in range(count))
        said = sh(f"{BUILDDIR}/etcfs setup --root root --name m0 {words}", cwd=folder)
        expect(("the cluster stops on both" in said) == (count == 2), said)
        expect(("etcfs restore --local" in said and "etcfs recover" in said) == (count == 2), said)
        expect(("the mount is read-only" in said) == (count == 2) and "unavailable" not in said, said)


@after(the_first_machine_makes_a_file_for_each_other_one)
def a_setup_file_can_be_piped(site):
    machine, etcfs = Machine(site, "piped", "unused"), f"{BUILDDIR}/etcfs setup --root piped -"
    for source, text in (("true", "is empty"), ("head -c -60 etcfs-n2.setup", "is incomplete"),
                         ("echo text", "is not a setup file"), ("yes", "is too large")):
        said = sh(f"{source} | {etcfs}", cwd=site.folder, status=FAILED)
        expect(f"standard input {text}" in said and not machine.root.exists(), f"{source}: {said}")
    said = sh(f"script --quiet --return --command '{etcfs}' /dev/null", cwd=site.folder, status=FAILED)
    expect("standard input is a terminal" in said, said)
    said = sh(f"cat etcfs-n2.setup | {etcfs}", cwd=site.folder)
    expect("the node n2" in said and "delete it" not in said, said)
    expect(machine.options() == site.machines[1].options(), "the machine is set up as if from the file")
    machine.expect_unchanged("- <etcfs-n2.setup")


def words_and_files_may_be_as_people_bring_them(site):
    for words in ("n1=10.0.0.1,n2=10.0.0.2", "n1=10.0.0.1, n2=10.0.0.2"):
        said = site.setup(f"--root {site.folder}/nowhere --dry-run --name n1 {words}")
        expect("initial-cluster = n1=https://10.0.0.1:2380,n2=https://10.0.0.2:2380\n" in said, f"{words}: {said}")
    whole, n2 = load(site.folder / "etcfs-n2.setup"), site.machines[1]
    crlf, bare = whole.replace("\n", "\r\n"), whole[whole.index("[etcfsd.conf]"):]
    for name, content in (("crlf", crlf.encode()), ("bom", bare.encode("utf-8-sig")), ("wide", crlf.encode("utf-16")),
                          ("spaces", whole.replace("\n", " \n\n  ").encode()), ("short", whole.rstrip().encode())):
        (site.folder / f"{name}.file").write_bytes(content)
        machine = Machine(site, name, n2.address)
        machine.setup(f"{name}.file")
        expect(machine.options() == n2.options(), f"{name}: the options are {machine.options()}")
        sh(f"diff -r {machine.root}/etc/etcfs-certificates {n2.root}/etc/etcfs-certificates")


def this_machine_is_found_by_its_addresses(site):
    port = site.ports.take()
    address = f"127.0.0.1:{port}"
    words = f"--dry-run --dir {site.folder}/ca"
    said = site.setup(f"{words} n1=192.0.2.77 n2={address}")
    expect("would become the node n2" in said, f"its address is on this machine:\n{said}")
    expect("--name" in site.setup(f"{words} n1=127.0.0.1 n2={address}", USAGE), "two addresses of this machine")
    expect("none of these" in site.setup(f"{words} n1=192.0.2.77", FAILED), "no address of this machine")
    said = sh(f"unshare --net sh -c 'ip link set lo up && {BUILDDIR}/etcfs setup {words} n1=192.0.2.77'", status=FAILED)
    expect("it has no address" in said, f"the network is not up yet:\n{said}")
    said = site.setup(f"{words} --name n1 n1=192.0.2.77")
    expect("0.0.0.0:2380" in said and "initial-advertise-peer-urls = https://192.0.2.77:2380" in said,
           f"others may reach this machine by an address that it does not have:\n{said}")
    expect("listen-observer-urls = https://0.0.0.0:2382" in said, f"and so may observers:\n{said}")
    expect("observer" not in site.setup(f"{words} --name n1 n1=192.0.2.77:2382"), "the peers have their port")
    with socket.create_server(("127.0.0.1", port)):
        expect("in use" in site.setup(f"{words} n2={address}", FAILED), "another program has the port")


@after(the_first_machine_makes_a_file_for_each_other_one)
def the_ca_may_be_on_a_machine_that_is_no_node(site):
    shutil.copytree(site.machines[0].root / "etc/etcfs-ca", site.folder / "safe")
    site.setup("--dir safe --join https://192.0.2.1:2380 n8=192.0.2.8")
    expect("join = https://192.0.2.1:2380\n" in load(site.folder / "etcfs-n8.setup"), "the new node asks this member")
    expect("no CA found" in site.setup("--dir nowhere --join https://192.0.2.1:2380 n6=192.0.2.6", FAILED), "no CA")


@after(the_first_machine_makes_a_file_for_each_other_one)
def the_machines_are_a_cluster(site):
    n1, n2, n3, n4, *_ = site.machines
    for machine in (n1, n2, n3):
        machine.start()
    for machine in (n1, n2, n3):
        until(machine.is_healthy, READY_SECONDS, f"{machine.name} is healthy")
    save(n1.root / "etc.d/motd", "good morning")
    expect(load(n3.root / "etc.d/motd") == "good morning", "n3 reads what n1 wrote")
    n1.setup(f"n4={n4.address}")
    n4.setup("etcfs-n4.setup")
    n4.start()
    until(n4.is_healthy, READY_SECONDS, "n4 is healthy")
    expect(load(n4.root / "etc.d/motd") == "good morning", "n4 has joined")
    n4.expect_unchanged("etcfs-n4.setup")
    expect("stop etcfsd, and move" in n4.setup("etcfs-n3.setup", FAILED), "the way to another cluster, at once")
    sh(f"{BUILDDIR}/etcfs --data-dir {n2.root}/var/lib/etcfs get /motd")  # unlike the list, a read makes n2 catch up
    members = json.loads(sh(f"{BUILDDIR}/etcfs --data-dir {n2.root}/var/lib/etcfs members --json"))["members"]
    expect({member["name"] for member in members} == {"n1", "n2", "n3", "n4"}, f"the members: {members}")


@after(the_machines_are_a_cluster)
def a_machine_that_has_joined_gets_no_second_file(site):
    n1, n4 = site.machines[0], site.machines[3]
    os.unlink(site.folder / "etcfs-n4.setup")
    status = f"{BUILDDIR}/etcfs --data-dir {n1.root}/var/lib/etcfs status --json"
    until(lambda: any(member["name"] == "n4" and member["version"] for member in json.loads(sh(status))["members"]),
          READY_SECONDS, "n1 has heard from n4")
    for words in (f"n4={n4.address}", f"--dir nowhere n4={n4.address}", f"--replace gone n4={n4.address}"):
        expect(n1.expect_unchanged(words) == [], f"{words} lists no file")
    expect(f"n4 at https://{n4.address}" in n1.setup("n4=127.0.0.9", FAILED), "another address")
    expect("--replace n2" in n1.setup(f"n2={site.machines[1].address}", FAILED), "n2 was not added this way")
    expect(n1.result(f"--replace n4 n4={n4.address}")["files"], "it may have lost its disk")


@after(the_machines_are_a_cluster)
def one_file_makes_all_observers_of_a_profile(site):
    n1, relay = site.machines[0], Machine(site, "r1")
    image, clone = (Machine(site, name, "no address") for name in ("image", "clone"))
    site.machines += [relay, image, clone]
    said = n1.setup("--dry-run --observer web")
    expect("observe = https://127.0.0.1:2382\n" in said and "profile web does not exist" in said, said)
    expect(not (site.folder / "etcfs-web.setup").exists(), "--dry-run writes nothing")
    expect("observer" not in n1.setup("--dry-run --read-only n7=127.0.0.7"), "a member that only reads serves none")
    for words, name in (("--observer later", "later"), ("--relay later r9=127.0.0.9", "r9")):
        expect("warning: profile later does not exist" in n1.setup(words), "a missing profile is only a warning")
        expect((site.folder / f"etcfs-{name}.setup").exists(), "the setup file was written")
    expect("ephemeral = true" in n1.setup("--dry-run --observer web --ephemeral"), "the option is in the file")
    expect("requires --observer" in n1.setup("--ephemeral n8=127.0.0.8", USAGE), "a member cannot be ephemeral")
    said = n1.setup("--observer n2", FAILED)
    expect("the node n2 already has a certificate" in said and "revoke" not in said,
           f"a member keeps its certificate: {said}")
    expect("peer port of n1" in n1.setup(f"--observer web --observe {n1.address}", FAILED), "the wrong port")
    n1.setup(f"--read-only n7=127.0.0.7:{site.ports.take()} n9=127.0.0.1:{site.ports.take()}")
    said = n1.setup("--observer web --observe 127.0.0.1,127.0.0.7", FAILED)
    expect("read-only member n7" in said, f"n7 is no upstream, but the host of n9 has voters, too: {said}")
    sh(f"{BUILDDIR}/etcfs --data-dir {n1.root}/var/lib/etcfs profile add web /motd")
    n1.setup(f"--relay web --zone a --observe {n1.observer_address} r1={relay.address}")
    expect("warning" not in n1.setup("--observer web"), "the profile exists, and the member listens")
    expect("the relay r1" in relay.setup("--ephemeral etcfs-r1.setup"), "it is installed")
    expect(relay.options()["zone"] == "a" and relay.options()["ephemeral"] == "true", relay.options())
    image.setup(f"--zone a --observe {relay.address} etcfs-web.setup")
    expect(set(image.options()) == {"data-dir", "mount", "certificates", "observe", "zone"}, image.options())
    shutil.copytree(image.root, clone.root)
    for machine in relay, image, clone:
        machine.start()
        until(machine.is_healthy, READY_SECONDS, f"{machine.name} is healthy")
        expect(load(machine.root / "etc.d/motd") == "good morning", f"{machine.name} has the file")


@after(the_first_machine_makes_a_file_for_each_other_one)
def the_file_of_a_relay_is_for_its_address(site):
    site.machines[0].setup("--relay web --observe 192.0.2.1 far=192.0.2.77")
    expect("listen-observer-urls = https://192.0.2.77:2382" in load(site.folder / "etcfs-far.setup"), "the usual port")
    expect("with --name far" in site.setup("--dry-run etcfs-far.setup", FAILED), "this machine has another address")
    expect("would become the relay far" in site.setup("--dry-run --name far etcfs-far.setup"), "NAT")


def expect_inherited(machine, words, name):
    said = machine.setup(words)
    file = machine.site.folder / f"etcfs-{name}.setup"
    expect(FILES in load(file), f"{words} passes the preset on:\n{said}")
    file.unlink()


def later_machines_inherit_the_preset(site):
    first, second, keeper = (Machine(site, f"p{number}", f"127.0.0.{number}:2380") for number in (1, 2, 9))
    expect("must be 'files'" in first.setup("--preset file", USAGE) and not first.root.exists(), "a typo is refused")
    create = f"--preset files --name p1 p1={first.address} p2={second.address}"
    for machine, words in (first, create), (second, "etcfs-p2.setup"):
        machine.setup(words)
        text = load(machine.config)
        expect(FILES in text and "reads" not in text and "copy-to" not in text, f"it has one setting:\n{text}")
    first.expect_unchanged(create)
    shutil.copytree(first.root / "etc/etcfs-ca", keeper.root / "etc/etcfs-ca")
    join = f"--join https://{first.address}"
    expect_inherited(first, "p3=127.0.0.3", "p3")
    for machine in first, keeper:
        for words, name in ((f"{join} p3=127.0.0.3", "p3"), (f"{join} --replace p2 p2=127.0.0.2", "p2"),
                            (f"{join} --read-only p4=127.0.0.4", "p4"), ("--observe 127.0.0.1 --observer p5", "p5"),
                            ("--observe 127.0.0.1 --relay p5 p6=127.0.0.6", "p6")):
            expect_inherited(machine, words, name)
    keeper.setup(f"--name p1 p1={first.address}")
    expect(FILES in load(keeper.config), "a cluster that is rebuilt with its CA has the preset")


def a_cluster_without_the_preset_can_be_converted(site):
    first, second = Machine(site, "q1", "127.0.0.1"), Machine(site, "q2", "127.0.0.2")
    create = f"--name q1 q1={first.address} q2={second.address}"
    for machine, words in (first, create), (second, "--dry-run etcfs-q2.setup"):
        said = machine.setup(f"{words} 2>&1 >/dev/null")
        expect("preset" not in said, f"the defaults need no warning: {said}")
    expect("listen-client-urls" not in first.options(), "the default stays")
    second.setup("--preset Files etcfs-q2.setup")
    expect(FILES in load(second.config), "a single machine can have the preset")
    before = load(first.config)
    for line in "", f"{FILES},http://127.0.0.1:2379", f"{FILES},tcp://127.0.0.1:2379":
        save(first.config, f"{before}{line}\n")
        expect(FILES in first.setup(f"--preset files {create}", FAILED), f"'{line}' does not pass for the preset")
    for line in FILES, f"{FILES},https://127.0.0.1:2379":
        save(first.config, f"{before}{line}\n")
        first.expect_unchanged(create)
        first.expect_unchanged(f"--preset files {create}")
        expect_inherited(first, "q3=127.0.0.3", "q3")


def _hide_own_node():
    """Some cases run without --root. If this machine is a node, setup would refuse even the runner's empty files."""
    enter_namespace("--mount")
    sh("mount -t tmpfs tmpfs /var/lib && mount -t tmpfs tmpfs /usr/local/etc")


if __name__ == "__main__":
    run(Site(), the_first_machine_makes_a_file_for_each_other_one, nothing_that_exists_is_replaced,
        a_repeated_command_changes_nothing, an_interrupted_setup_can_be_repeated,
        only_a_new_setup_removes_the_mark_of_a_node_that_has_run,
        a_dead_mount_is_named_with_its_remedy, a_machine_with_the_ca_joins_without_a_file, bad_words_are_explained,
        words_and_files_may_be_as_people_bring_them, this_machine_is_found_by_its_addresses,
        the_ca_may_be_on_a_machine_that_is_no_node, the_machines_are_a_cluster,
        a_machine_that_has_joined_gets_no_second_file, two_machines_are_warned_that_they_survive_no_failure,
        one_file_makes_all_observers_of_a_profile, the_file_of_a_relay_is_for_its_address, a_setup_file_can_be_piped,
        later_machines_inherit_the_preset, a_cluster_without_the_preset_can_be_converted,
        a_machine_that_shows_its_copy_can_be_set_up_again, a_voter_that_is_down_keeps_its_name,
        needs=["ip", "script", "setpriv", "strace", "unshare"], prepare=_hide_own_node)
