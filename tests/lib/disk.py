# SPDX-License-Identifier: Apache-2.0
"""A small ext4 filesystem in a file, which can fill up and lose power. Use it in the test's own mount namespace."""

import errno
import fcntl
import os
import struct

from lib.harness import Skip, errno_of, expect, save, sh

MEBIBYTES = 16
LOOP_MAJOR = 7
# From linux/ext4.h. Neither kind of shutdown writes file data.
EXT4_IOC_SHUTDOWN, WITH_JOURNAL, WITHOUT_JOURNAL = 0x8004587D, 1, 2


class Disk:
    def __init__(self, top, mebibytes=MEBIBYTES):
        self.top, self.image, self.mebibytes = top, top.with_suffix(".img"), mebibytes

    def __enter__(self):
        if not os.path.exists("/dev/loop-control"):
            raise Skip("no loop devices")
        sh(f"/sbin/mkfs.ext4 -q -m 0 -I 256 {self.image} {self.mebibytes}m")
        self._mount()
        return self

    def __exit__(self, *_):
        self._unmount()

    def _mount(self):
        """noauto_da_alloc: ext4 must not make up for a missing fsync, because other filesystems do not."""
        sh(f"mkdir {self.top} && mount -o loop,noauto_da_alloc {self.image} {self.top}")

    def _unmount(self):
        """Removing the directory also detaches the copies of the mount in other namespaces."""
        sh(f"umount -l {self.top} && rmdir {self.top}")

    def cut_power(self, commits_journal):
        """Loses all data that was not synced. With a committed journal, such files exist, but are empty."""
        fd = os.open(self.top, os.O_RDONLY)
        try:
            expect(os.path.ismount(self.top) and os.major(os.fstat(fd).st_dev) == LOOP_MAJOR, "the image is mounted")
            fcntl.ioctl(fd, EXT4_IOC_SHUTDOWN, struct.pack("I", WITH_JOURNAL if commits_journal else WITHOUT_JOURNAL))
        finally:
            os.close(fd)
        self._unmount()
        sh(f"cp {self.image} {self.image}.new && mv {self.image}.new {self.image}")  # the old one may still be in use
        self._mount()

    def fill(self):
        expect(errno_of(save, self.top / "filler", "x" * (self.mebibytes << 20)) == errno.ENOSPC, "the disk fills up")
        # Writeback releases reserved blocks, and small writes still fit where large ones have failed.
        sh("sync -f . && ! dd if=/dev/zero of=filler bs=1k oflag=append conv=notrunc", cwd=self.top)

    def free(self):
        sh("rm filler && sync -f .", cwd=self.top)
