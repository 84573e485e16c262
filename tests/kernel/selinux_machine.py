# SPDX-License-Identifier: Apache-2.0
"""A virtual machine with systemd, Debian 13's SELinux policy, and the etcfs of this build. It has no network."""

import re
import shutil
import tempfile
import zlib
from pathlib import Path

import check
import image
from guest import DISK_SECONDS, Guest
from lib.harness import BUILDDIR, sh

PACKAGES = "systemd-sysv,dbus,udev,selinux-policy-default,policycoreutils,cron,openssh-server,sudo,attr,fuse3,e2fsprogs"
AGENT = """[Service]
SELinuxContext=unconfined_u:unconfined_r:unconfined_t:s0-s0:c0.c1023
ExecStart=/bin/sh -c 'exec <>/dev/ttyS1 >&0 2>&0; stty raw -echo 115200; echo @@ 0; cat | sh'
"""
PREPARE = """
ln -s ../agent.service etc/systemd/system/multi-user.target.wants/
rm etc/systemd/system/*.wants/*.timer etc/systemd/system/*.wants/getty@*
ln -s /dev/null etc/systemd/system/serial-getty@.service
ln -s /dev/null etc/systemd/system/selinux-autorelabel-mark.service
rm -f .autorelabel
echo guest >etc/hostname
chroot . systemd-machine-id-setup
chroot . setfiles -m -F /etc/selinux/default/contexts/files/file_contexts /
"""
INSTALL = """
mkdir -p /run/host
mount -t 9p -o ro,trans=virtio,version=9p2000.L,msize=512000 host /run/host
cp -r /run/host/installed/. /
cp -r --update=none /run/host/libraries/. /usr/lib/x86_64-linux-gnu
cd /run/host/installed; find . | cut -c 2- | grep . | restorecon -F -f -
cd /usr/lib/x86_64-linux-gnu; restorecon -F $(ls /run/host/libraries)
systemctl daemon-reload
"""


def disk():
    """It is kept for the next run."""
    path = BUILDDIR / "tests/kernel" / f"selinux-{zlib.crc32((PACKAGES + AGENT + PREPARE).encode()):08x}.img"
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=path.parent) as work:
            root = Path(work, "root")
            sh(f"mmdebstrap --quiet --variant=minbase --dpkgopt=force-unsafe-io --include={PACKAGES} trixie {root}",
               seconds=DISK_SECONDS)
            (root / "etc/systemd/system/agent.service").write_text(AGENT)
            sh(f"set -e; {PREPARE}", cwd=root, seconds=DISK_SECONDS)
            sh(f"mke2fs -q -t ext4 -d root disk 2G && mv disk {path}", cwd=work, seconds=DISK_SECONDS)
    return path


class Machine(Guest):
    """It boots in permissive mode, so that the shell on its serial port can become unconfined, and then enforces."""

    SHOW_LOGS = "journalctl --no-pager -n 30"

    def share_build(self):
        """Debian 13 has other versions of some libraries, so those of the build come along."""
        (self.share / "libraries").mkdir(exist_ok=True)
        sh(f"make -s -C {BUILDDIR} install-strip DESTDIR={self.share}/installed", seconds=DISK_SECONDS)
        for library in re.findall(r"=> (/\S+)", sh(f"ldd {BUILDDIR}/etcfsd {BUILDDIR}/etcfs")):
            shutil.copy(library, self.share / "libraries")

    def start(self):
        self.share_build()
        self.boot(["qemu-system-x86_64", *check.processor(), "-serial", "stdio"], image.kernel(), disk(),
                  "security=selinux enforcing=0")
        self.sh(f"{INSTALL}\nsetenforce 1")
