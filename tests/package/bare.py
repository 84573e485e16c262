# SPDX-License-Identifier: Apache-2.0
"""Containers with systemd and the programs of this build, for tests that need no package of etcfs."""

import copy
import os
import platform
import re
import shutil
from pathlib import Path

from containers import Site
from lib.harness import BUILDDIR, load, save, sh, until
from machines import config_folder

UNITS = Path(__file__).resolve().parents[2] / "mountd/systemd"
PLACES = {"bindir": "/opt", "sbindir": "/opt", "sysconfdir": "/etc"}
SECONDS = 90
FILES = {"etc/passwd": "root:x:0:0::/root:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n",
         "etc/group": "root:x:0:\napp:x:998:\nnogroup:x:65534:\n",
         "etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files\n"}
CONFIG = "name = n1\ndata-dir = /var/lib/etcfs\nmount = /etc.d\n"


def copy_libraries(program, root):
    """Adds the shared libraries that the program needs and the root lacks."""
    for library in re.findall(r"(/\S+) \(0x", sh(f"ldd {program}")):
        if not os.path.lexists(target := root / library[1:]):
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(library, target)


class Bare(Site):
    """A cluster of one node, with the default settings. It sees this machine's /usr, read-only, and so needs no
    download. If a subclass names `tools`, it is a new system of this machine's Debian release with those packages.
    With a `suite`, it is one of that release."""

    tools, units = (), ("etcfs-sync", "'etcfs-reload@*'")

    def __init__(self, count=1, suite=None):
        if suite:
            self.tools = (*self.tools, "systemd", "procps")
        elif self.tools:
            suite = platform.freedesktop_os_release()["VERSION_CODENAME"]
        super().__init__(suite, None, count)

    def fill(self, root):
        if self.tools:
            super().fill(root)
        else:
            sh("mkdir -p usr proc sys run dev root opt var/lib var/log etc/systemd/system && mkdir -m 1777 tmp && "
               "for name in bin sbin lib lib64; do ln -s usr/$name $name; done && ln -s /run var/run && "
               "cp -a /etc/alternatives /etc/ld.so.cache /etc/os-release etc && touch .host-usr", cwd=root)
            for path, text in FILES.items():
                save(root / path, text)
        save(root / "etc/hosts", "127.0.0.1 localhost\n")
        save(root / "etc/machine-id", f"{len(self.machines):032}\n")
        (root / "etc.d").mkdir()
        for program in "etcfsd", "etcfs":
            shutil.copy(BUILDDIR / program, root / "opt")
            if self.tools:
                copy_libraries(BUILDDIR / program, root)
        for unit in UNITS.glob("*.service.in"):
            save(root / "etc/systemd/system" / unit.stem, re.sub(r"@(\w+dir)@", lambda at: PLACES[at[1]], load(unit)))

    def __enter__(self):
        super().__enter__()
        self.machine = self.machines[0]
        try:
            self.start_cluster()
        except BaseException as error:
            self.__exit__(type(error))
            raise
        return self

    def start_cluster(self):
        self.install("/etc/etcfsd.conf", CONFIG)
        self.run("systemctl enable --now etcfsd")

    @property
    def name(self):
        return self.machine.name

    def on(self, number):
        """The same site, but its commands run on another machine."""
        other = copy.copy(self)
        other.machine = self.machines[number - 1]
        return other

    def run(self, command, status=0):
        return self.machine.run(f"PATH=/opt:$PATH; umask 022; {command}", status)

    def wait(self, command, what, seconds=SECONDS):
        until(lambda: self.run(f"{{ {command}; }} >/dev/null 2>&1; echo $?") == "0\n", seconds, what)

    def install(self, path, text):
        save(self.machine / path.lstrip("/"), text)
        os.chmod(self.machine / path.lstrip("/"), 0o755 if text.startswith("#!") else 0o644)

    def reboot(self):
        self.machine.reboot()
        self.wait("systemctl is-active etcfsd", "the node is ready")


class BarePair(Bare):
    """Two such machines, which `etcfs setup` makes a cluster."""

    def __init__(self):
        super().__init__(2)

    @property
    def both(self):
        return self.on(1), self.on(2)

    def start_cluster(self):
        first, second = self.both
        for side in self.both:  # `etcfs setup` writes to the place for which it was built.
            side.run(f"mkdir -p {config_folder()} && mount --bind /etc {config_folder()}")
        first.run("cd /root && etcfs setup n1=10.0.0.1 && systemctl enable --now etcfsd && etcfs setup n2=10.0.0.2")
        sh(f"mv {first.machine / 'root/etcfs-n2.setup'} {second.machine / 'root'}")
        second.run("etcfs setup /root/etcfs-n2.setup && systemctl enable --now etcfsd")
