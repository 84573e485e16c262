# SPDX-License-Identifier: Apache-2.0
"""A virtual machine with systemd, Debian 13's SELinux policy, and the etcfs of this build. It has no network."""

import os
import re
import shlex
import shutil
import subprocess
import tempfile
import zlib
from pathlib import Path

import check
import image
from lib.harness import BUILDDIR, Failure, expect, sh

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
INIT = """#!/busybox sh
for module in /modules/*; do /busybox insmod "$module"; done
/busybox mount -t devtmpfs dev /dev
while [ ! -b /dev/vda ]; do /busybox sleep 0.1; done
/busybox mount -t ext4 /dev/vda /new
/busybox mount --move /dev /new/dev
exec /busybox switch_root /new /sbin/init
"""
MODULES = ("virtio_pci", "virtio_blk", "9pnet_virtio", "9p", "crc32c_generic", "ext4", "fuse", "overlay")
INSTALL = """
mkdir -p /run/host
mount -t 9p -o ro,trans=virtio,version=9p2000.L,msize=512000 host /run/host
cp -r /run/host/installed/. /
cp -r --update=none /run/host/libraries/. /usr/lib/x86_64-linux-gnu
cd /run/host/installed; find . | cut -c 2- | grep . | restorecon -F -f -
cd /usr/lib/x86_64-linux-gnu; restorecon -F $(ls /run/host/libraries)
systemctl daemon-reload
"""
ROOT_SECONDS = 1800


def disk():
    """It is kept for the next run."""
    path = BUILDDIR / "tests/kernel" / f"selinux-{zlib.crc32((PACKAGES + AGENT + PREPARE).encode()):08x}.img"
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=path.parent) as work:
            root = Path(work, "root")
            sh(f"mmdebstrap --quiet --variant=minbase --dpkgopt=force-unsafe-io --include={PACKAGES} trixie {root}",
               seconds=ROOT_SECONDS)
            (root / "etc/systemd/system/agent.service").write_text(AGENT)
            sh(f"set -e; {PREPARE}", cwd=root, seconds=ROOT_SECONDS)
            sh(f"mke2fs -q -t ext4 -d root disk 2G && mv disk {path}", cwd=work, seconds=ROOT_SECONDS)
    return path


class Machine:
    """It boots in permissive mode, so that the shell on its serial port can become unconfined, and then enforces."""

    def __init__(self):
        self.work, self.process = None, None

    def share_build(self):
        """Debian 13 has other versions of some libraries, so those of the build come along."""
        share = self.work / "share"
        (share / "libraries").mkdir(parents=True, exist_ok=True)
        sh(f"make -s -C {BUILDDIR} install-strip DESTDIR={share}/installed", seconds=ROOT_SECONDS)
        for library in re.findall(r"=> (/\S+)", sh(f"ldd {BUILDDIR}/etcfsd {BUILDDIR}/etcfs")):
            shutil.copy(library, share / "libraries")

    def _initial_root(self, kernel):
        root = self.work / "initial"
        for name in ("dev", "modules", "new"):
            (root / name).mkdir(parents=True)
        shutil.copy("/bin/busybox", root)
        (root / "init").write_text(INIT)
        os.chmod(root / "init", 0o755)
        for number, path in enumerate(image.modules(kernel, MODULES)):
            shutil.copy(path, root / "modules" / f"{number:02}-{path.name}")
        sh("find . | /bin/busybox cpio -o -H newc -R 0:0 >../initrd", cwd=root)
        return self.work / "initrd"

    def __enter__(self):
        kernel, drive = image.kernel(), disk()
        self.work = Path(tempfile.mkdtemp(prefix="etcfs-selinux."))
        try:
            self.share_build()
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", "qemu-system-x86_64", *check.processor(), "-m", "1024",
                 "-nodefaults", "-display", "none", "-no-reboot", "-kernel", next(kernel.glob("boot/vmlinuz-*")),
                 "-initrd", self._initial_root(kernel),
                 "-append", f"{check.KERNEL_OPTIONS} security=selinux enforcing=0",
                 "-drive", f"file={drive},format=raw,if=virtio,snapshot=on",
                 "-virtfs", f"local,path={self.work}/share,mount_tag=host,security_model=none,readonly=on",
                 "-serial", f"file:{drive.with_name('selinux-console.log')}", "-serial", "stdio"],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, errors="replace")
            self._answer()
            self.sh(f"{INSTALL}\nsetenforce 1")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.kill_all()
        shutil.rmtree(self.work)

    def kill_all(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def _answer(self):
        lines = []
        for line in self.process.stdout:
            if line.startswith("@@ "):
                return "".join(lines)[:-1], int(line.split()[1])
            lines.append(line)
        raise Failure(f"the machine has ended; see selinux-console.log\n{''.join(lines)}")

    def sh(self, script, status=0):
        self.process.stdin.write(f"sh -ec {shlex.quote(script)} </dev/null; printf '\\n@@ %s\\n' $?\n")
        self.process.stdin.flush()
        said, found = self._answer()
        expect(status in (None, found), f"$ {script}\n{said}(exit status {found}, not {status})")
        return said

    def wait(self, condition, seconds=120):
        """By the machine's own clock, which a busy host slows down."""
        self.sh(f"for _ in $(seq {seconds}); do if ({condition}) >/dev/null 2>&1; then exit; fi; sleep 1; done\n"
                "etcfs sync || :; journalctl --no-pager -n 30; exit 1")
