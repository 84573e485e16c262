# SPDX-License-Identifier: Apache-2.0
"""The files of `make release`, and machines (containers.py) to install them on."""

import shutil
import tempfile
from pathlib import Path

from containers import need_control_groups
from lib.harness import BUILDDIR, make_package, need, sh
from test_packages_long import Packages

RELEASE = BUILDDIR / "release"
OLDEST = "glibc-2.34"
LIBRARIES = "lib/x86_64-linux-gnu"


def prepare():
    """Builds the release unless it is up to date."""
    need_control_groups()
    make_package("release/SHA256SUMS", "release")


def artifact(pattern):
    path, = RELEASE.glob(pattern)
    return path


def _old_glibc():
    """The libraries of AlmaLinux 9's glibc, which conda-forge distributes for its compilers."""
    folder = Path.home() / ".cache/etcfs-tests" / OLDEST
    if not folder.exists():
        need("micromamba")
        with tempfile.TemporaryDirectory() as place:
            sh(f"micromamba create --quiet --yes --no-deps --prefix {place}/new --channel conda-forge "
               f"sysroot_linux-64=2.34 && mkdir -p {folder.parent} && "
               f"cp -rL {place}/new/x86_64-conda-linux-gnu/sysroot/lib64 {folder}.new && mv {folder}.new {folder}",
               seconds=600)
    return folder


class Portable(Packages):
    """The system is a Debian release, or OLDEST, which stands in for RHEL 9 and Ubuntu 22.04. OLDEST is Debian 11
    (systemd 247, rpm 4.16, fuse 3.10) with glibc 2.34 and Debian 12's OpenSSL 3.0."""

    tools = ("systemd", "systemd-sysv", "dbus", "iproute2", "inotify-tools", "fuse3", "rpm")

    def __init__(self, system, count=3, package=None):
        self.glibc = _old_glibc() if system == OLDEST else None
        super().__init__("bullseye" if self.glibc else system, package or artifact("*.deb"), count)

    def plug(self, machine):
        """Runs after the machine's files are unpacked, and before its first boot."""
        super().plug(machine)
        if not self.glibc:
            return
        sh(f"for file in {self.glibc}/*; do name=${{file##*/}}; rm -f {LIBRARIES}/${{name%.so*}}-2.31.so; done && "
           f"rm {LIBRARIES}/ld-2.31.so && "
           f"cp --remove-destination {self.glibc}/* /usr/{LIBRARIES}/lib{{ssl,crypto}}.so.3 {LIBRARIES} && "
           "ln -sf /lib/x86_64-linux-gnu/ld-linux-x86-64.so.2 lib64/ && ldconfig -X -r . && "
           "echo force-depends >etc/dpkg/dpkg.cfg.d/glibc",  # dpkg does not know about these libraries
           cwd=machine.root)

    def copy(self, machine, pattern):
        shutil.copy(artifact(pattern), machine / "root")
