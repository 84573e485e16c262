# SPDX-License-Identifier: Apache-2.0
"""An emulated arm64 machine with Debian 12's kernel and libraries, and the programs of the arm64 release.

Its disk is made by unpacking packages, so that the host never has to run an arm64 program. No package is configured,
and there is no systemd. Its only network is a tap device, so the test must run in its own network namespace."""

import tempfile
import time
import zlib
from pathlib import Path

from guest import DISK_SECONDS, Guest
from lib.harness import BUILDDIR, build_once, make_package, need, sh

HOST_ADDRESS, ADDRESS = "10.64.0.1", "10.64.0.2"
PACKAGES = ("linux-image-arm64,busybox-static,base-files,dash,coreutils,findutils,grep,sed,mount,util-linux,attr,"
            "inotify-tools,libgcc-s1,libssl3")
INIT = """#!/bin/sh
export PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t tmpfs run /run
mount -t 9p -o trans=virtio,version=9p2000.L,msize=512000 host /mnt
exec <>/dev/hvc0 >&0 2>&0
stty raw -echo
echo @@ 0
cat | sh
"""
PREPARE = """
mkdir -p ../kernel root/mnt
mv root/boot root/lib/modules ../kernel
cp root/bin/busybox ../kernel
echo root:x:0:0:root:/root:/bin/sh >root/etc/passwd
echo root:x:0: >root/etc/group
echo 0123456789abcdef0123456789abcdef >root/etc/machine-id
chmod +x root/sbin/init
mke2fs -q -t ext4 -d root ../disk.img 2G
"""
INSTALL = f"""
cp -r /mnt/installed/usr /
busybox hostname arm
busybox ip link set lo up
busybox ip address add {ADDRESS}/24 dev eth0
busybox ip link set eth0 up
"""
QEMU = ["qemu-system-aarch64", "-machine", "virt", "-cpu", "cortex-a72", "-smp", "2",
        "-chardev", "stdio,id=shell", "-device", "virtio-serial-pci", "-device", "virtconsole,chardev=shell",
        "-netdev", "tap,id=net,ifname=tap0,script=no,downscript=no", "-device", "virtio-net-pci,netdev=net,romfile="]
FILES = BUILDDIR / "tests/kernel" / f"arm64-{zlib.crc32((PACKAGES + INIT + PREPARE).encode()):08x}"


def _package():
    need("micromamba")
    compiler = build_once("cross/bin/aarch64-*-gcc", f"micromamba create --quiet --yes --prefix {BUILDDIR}/cross "
                          "--override-channels --channel conda-forge gcc_impl_linux-aarch64", lock="cross")
    return make_package("release-arm64/*.deb", f"release ARCHITECTURE=arm64 CROSS_CC={compiler}")


def build():
    """Builds the release and the disk, unless they are up to date. This downloads packages, so call it before entering
    the network namespace."""
    _package()
    if FILES.exists():
        return
    FILES.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=FILES.parent) as work:
        unpacked = Path(work, "files/unpacked")
        unpacked.mkdir(parents=True)
        sh(f"mmdebstrap --quiet --architectures=arm64 --variant=extract --skip=check/qemu --include={PACKAGES} "
           "bookworm root", cwd=unpacked, seconds=DISK_SECONDS)
        (unpacked / "root/sbin/init").write_text(INIT)
        sh(f"set -e; {PREPARE} rm -r {unpacked}; mv {unpacked.parent} {FILES}", cwd=unpacked, seconds=DISK_SECONDS)


class Machine(Guest):
    """It sees the directory `share` at /mnt. Its clock runs in real time, because its peers are not emulated."""

    SHOW_LOGS = "tail -n 30 /tmp/*.log"

    def start(self):
        sh(f"dpkg-deb --extract {_package()} {self.share}/installed")
        sh(f"ip tuntap add tap0 mode tap && ip address add {HOST_ADDRESS}/24 dev tap0 && ip link set tap0 up")
        self.boot(QEMU, FILES / "kernel", FILES / "disk.img", "console=ttyAMA0", busybox=FILES / "kernel/busybox",
                  modules=("virtio_console", "virtio_net", "tcp_diag"))
        self.sh(INSTALL)
        self.sh(f"date --set @{time.time()}")
