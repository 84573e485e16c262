#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The portable programs, linked from this build's object files, need nothing newer than glibc 2.34, and they work.
test_release_long.py runs them on that glibc."""

import os
import re

from lib.cluster import Cluster
from lib.harness import BUILDDIR, Skip, expect, sh
from lib.runner import run
from manual import TOP
from test_files import MAKE

PORTABLE, CHECK = BUILDDIR / "portable", TOP / "packaging/check-symbols"


def link():
    if os.confstr("CS_GNU_LIBC_VERSION") != "glibc 2.36":
        raise Skip("the portable programs can only be built on Debian 12")
    sh(f"{MAKE} portable", seconds=300)


def nothing_above_glibc_2_34_is_needed(_):
    for program in ("etcfsd", "etcfs"):
        versions = re.findall(r"\bGLIBC_2\.(\d+)", sh(f"readelf --version-info {PORTABLE / program}"))
        expect(max(map(int, versions)) <= 34, f"{program} needs these versions of glibc 2: {sorted(set(versions))}")


def a_release_refuses_programs_that_are_not_portable(_):
    said = sh(f"{CHECK} {PORTABLE / 'etcfs'} {BUILDDIR / 'etcfsd'}", status=1)
    expect(re.search(r"needs GLIBC_2\.36 for .*pidfd_open", said), f"it names the function that is too new:\n{said}")
    expect("needs librocksdb.so" in said and "portable/etcfs " not in said, f"it names the shared library:\n{said}")


def the_static_libraries_work(cluster):
    """RocksDB stores the key, nghttp2 serves etcdctl, and libxcrypt hashes the password."""
    node = cluster[1]
    node.program = PORTABLE / "etcfsd"
    node.start().wait_ready()
    etcdctl = f"etcdctl --endpoints {node.client_url}"
    sh(f"echo saved >{node / 'file'} && {etcdctl} user add root:secret && {etcdctl} user grant-role root root && "
       f"{etcdctl} auth enable")
    expect("saved" in sh(f"{etcdctl} --user root:secret get /file"), "the password is accepted")
    expect(sh(f"{PORTABLE / 'etcfs'} --data-dir {node.data} get /file") == "saved\n", "the command reads the file")


if __name__ == "__main__":
    run(Cluster(1, starts=False), nothing_above_glibc_2_34_is_needed, a_release_refuses_programs_that_are_not_portable,
        the_static_libraries_work, needs=["etcdctl", "readelf", "objdump"], prepare=link)
