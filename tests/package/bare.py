# SPDX-License-Identifier: Apache-2.0
"""One container with this machine's systemd and the programs of this build. It needs no package and no download,
because it sees this machine's /usr, read-only. It is a cluster of one node, with the files preset's mount."""

import os
import re
import shutil
from pathlib import Path

from containers import Site
from lib.harness import BUILDDIR, load, save, sh, until

UNITS = Path(__file__).resolve().parents[2] / "mountd/systemd"
PLACES = {"bindir": "/opt", "sbindir": "/opt", "sysconfdir": "/etc"}
SECONDS = 90
FILES = {"etc/passwd": "root:x:0:0::/root:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n",
         "etc/group": "root:x:0:\napp:x:998:\nnogroup:x:65534:\n", "etc/machine-id": f"{1:032}\n",
         "etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files\n", "etc/hosts": "127.0.0.1 localhost\n",
         "etc/etcfsd.conf": "name = n1\ndata-dir = /var/lib/etcfs\nmount = /etc.d\nreads = available\n"
                            "copy-to = /var/lib/etcfs-copy\n"}


class Bare(Site):
    units = ("etcfs-sync", "'etcfs-reload@*'")

    def __init__(self):
        super().__init__(None, None, 1)

    def fill(self, root):
        sh("mkdir -p usr proc sys run dev root opt etc.d var/lib var/log etc/systemd/system && mkdir -m 1777 tmp && "
           "for name in bin sbin lib lib64; do ln -s usr/$name $name; done && ln -s /run var/run && "
           "cp -a /etc/alternatives /etc/ld.so.cache /etc/os-release etc && touch .host-usr", cwd=root)
        for path, text in FILES.items():
            save(root / path, text)
        for program in "etcfsd", "etcfs":
            shutil.copy(BUILDDIR / program, root / "opt")
        for unit in UNITS.glob("*.service.in"):
            save(root / "etc/systemd/system" / unit.stem, re.sub(r"@(\w+dir)@", lambda at: PLACES[at[1]], load(unit)))

    def __enter__(self):
        super().__enter__()
        self.machine = self.machines[0]
        try:
            self.run("systemctl enable --now etcfsd")
        except BaseException as error:
            self.__exit__(type(error))
            raise
        return self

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
