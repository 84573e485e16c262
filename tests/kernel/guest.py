# SPDX-License-Identifier: Apache-2.0
"""A virtual machine that boots from a disk image, and runs shell scripts for a test."""

import os
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path

import check
import image
from lib.harness import Failure, expect, sh

INIT = """#!/busybox sh
for module in /modules/*; do /busybox insmod "$module"; done
/busybox mount -t devtmpfs dev /dev
while [ ! -b /dev/vda ]; do /busybox sleep 0.1; done
/busybox mount -t ext4 /dev/vda /new
/busybox mount --move /dev /new/dev
exec /busybox switch_root /new /sbin/init
"""
MODULES = ("virtio_pci", "virtio_blk", "9pnet_virtio", "9p", "crc32c_generic", "ext4", "fuse", "overlay")
DISK_SECONDS = 1800  # to build a disk image, or to install into a machine


class Guest:
    """A subclass has a method start(), which calls boot(). After booting, the system on the disk must print the line
    "@@ 0", and then run a shell on the device that is connected to qemu's standard input and output."""

    def __init__(self):
        self.work, self.share, self.console, self.process = None, None, None, None

    def __enter__(self):
        self.work = Path(tempfile.mkdtemp(prefix="etcfs-guest."))
        self.share = self.work / "share"  # the machine can mount this directory with 9p, by the tag `host`
        try:
            self.share.mkdir()
            self.start()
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

    def _initial_root(self, busybox, modules):
        root = self.work / "initial"
        for name in ("dev", "modules", "new"):
            (root / name).mkdir(parents=True)
        shutil.copy(busybox, root)
        (root / "init").write_text(INIT)
        os.chmod(root / "init", 0o755)
        for number, path in enumerate(modules):
            shutil.copy(path, root / "modules" / f"{number:02}-{path.name}")
        sh("find . | /bin/busybox cpio -o -H newc -R 0:0 >../initrd", cwd=root)
        return self.work / "initrd"

    def boot(self, qemu, kernel, drive, kernel_options, busybox="/bin/busybox", modules=()):
        """`qemu` is the program with its options for the processor and the devices. `kernel` is a directory with the
        unpacked package. The disk image stays unchanged, and the kernel's messages are saved beside it."""
        self.console = drive.with_suffix(".console.log")
        initial_root = self._initial_root(busybox, image.modules(kernel, (*MODULES, *modules)))
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", qemu[0], "-serial", f"file:{self.console}", *qemu[1:], "-m", "1024",
             "-nodefaults", "-display", "none", "-no-reboot", "-kernel", next(kernel.glob("boot/vmlinuz-*")),
             "-initrd", initial_root, "-append", f"{check.KERNEL_OPTIONS} {kernel_options}",
             "-drive", f"file={drive},format=raw,if=virtio,snapshot=on",
             "-virtfs", f"local,path={self.share},mount_tag=host,security_model=none"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, errors="replace")
        self._answer()

    def _answer(self):
        lines = []
        for line in self.process.stdout:
            if line.startswith("@@ "):
                return "".join(lines)[:-1], int(line.split()[1])
            lines.append(line)
        raise Failure(f"the machine has ended; see {self.console}\n{''.join(lines)}")

    def sh(self, script, status=0):
        self.process.stdin.write(f"sh -ec {shlex.quote(script)} </dev/null; printf '\\n@@ %s\\n' $?\n")
        self.process.stdin.flush()
        said, found = self._answer()
        expect(status in (None, found), f"$ {script}\n{said}(exit status {found}, not {status})")
        return said

    def wait(self, condition, seconds=120):
        """By the machine's own clock, which a busy host may slow down. A failure shows the output of SHOW_LOGS."""
        self.sh(f"for _ in $(seq {seconds}); do if ({condition}) >/dev/null 2>&1; then exit; fi; sleep 1; done\n"
                f"etcfs sync || :; {self.SHOW_LOGS}; exit 1")
