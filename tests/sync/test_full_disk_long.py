#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The cases of test_full_disk.py on XFS. It is the default on RHEL, keeps no space for root, and refuses to create a
file long before the last block is used."""

from lib.runner import cases_in, run
from lib.synced import Site
from sync import test_full_disk

XFS = ("truncate -s 300M $1.img && mkfs.xfs -q $1.img && cp -a $1 copy && mount -o loop $1.img $1 && "
       "cp -a copy/. $1 && rm -r copy")


class _Site(Site):
    filesystems = XFS, XFS
    changed_files = 15  # A new directory of XFS holds about 18 names before it needs a block.


if __name__ == "__main__":
    run(_Site(1), *cases_in(test_full_disk), needs=["pwconv", "mkfs.xfs"], seconds=600)
