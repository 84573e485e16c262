#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Installing the packages for the tests starts no server, and leaves the user's own servers alone.

The real apt and dpkg install small packages into a private root. It has an overlay of this machine's /usr, and its own
/etc and /var.
"""

import contextlib
import os
import shutil
import signal
import sys
import tempfile
from pathlib import Path

from lib.harness import enter_namespace, expect, load, scaled, sh, spawn, until
from lib.runner import Group, run_groups

ROOT = """set -e
mkdir -p upper work usr dev proc tmp etc/apt/apt.conf.d etc/apt/preferences.d var/lib/dpkg var/log/apt var/cache/apt
mkdir etc/apt/sources.list.d
mount -t overlay -o lowerdir=/usr,upperdir=upper,workdir=work overlay usr
for name in bin sbin lib lib64; do ln -s usr/$name $name; done
mknod -m 666 dev/null c 1 3; touch var/lib/dpkg/status calls
cp -a /etc/passwd /etc/group /etc/alternatives etc
"""
POLICY = "#!/bin/sh\nexit 104\n"  # This status allows every action, in any runlevel.
INIT_SCRIPT = """#!/bin/sh
### BEGIN INIT INFO
# Provides: NAME
# Default-Start: 2 3 4 5
# Default-Stop: 0 1 6
### END INIT INFO
echo NAME $1 >>/calls
"""
SYSTEMCTL = """#!/bin/sh
case "$*" in *start* | *stop*) echo systemctl "$*" >>/calls ;; *is-enabled*) echo enabled ;; esac
"""
POSTINST = """#!/bin/sh -e
touch /configuring; while [ -e /pause ]; do sleep 0.05; done
update-rc.d NAME defaults
invoke-rc.d NAME restart
if deb-systemd-helper --quiet was-enabled NAME.service; then deb-systemd-helper enable NAME.service; fi
deb-systemd-invoke restart NAME.service
"""


def _write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


@contextlib.contextmanager
def _private_root():
    with tempfile.TemporaryDirectory() as folder:
        root = Path(folder)
        sh(f"mount -t tmpfs tmpfs {root}")
        try:
            sh(ROOT, cwd=root)
            _write(root / "usr/sbin/policy-rc.d", POLICY)
            (root / "usr/bin/systemctl").unlink(missing_ok=True)
            _write(root / "usr/sbin/systemctl", SYSTEMCTL)
            for name in ("install.sh", "no_services.sh"):
                shutil.copy(Path(__file__).with_name(name), root)
            yield root
        finally:
            sh(f"umount -l {root}")


def _package(root, name, version=1, fields=""):
    """Builds the package of a server, and returns its path inside the root."""
    control = f"Package: NAME\nVersion: {version}\nArchitecture: all\nMaintainer: none\nDescription: none\n{fields}"
    for path, text in {"DEBIAN/control": control, "DEBIAN/postinst": POSTINST, f"etc/init.d/{name}": INIT_SCRIPT,
                       f"lib/systemd/system/{name}.service": "[Install]\nWantedBy=multi-user.target\n"}.items():
        _write(root / name / path, text.replace("NAME", name))
    sh(f"chmod 755 {name}/DEBIAN && dpkg-deb -Znone --build {name}", cwd=root)
    return f"/{name}.deb"


def _inside(root):
    return f"env -i PATH=/usr/sbin:/usr/bin chroot {root}"


def _boot_links(root, name):
    return [*root.glob(f"etc/rc2.d/S*{name}"), *root.glob(f"etc/systemd/system/*.wants/{name}.*")]


def _expect_only_installed(root, name):
    expect("ok installed" in sh(f"{_inside(root)} dpkg -s {name}"), f"{name} is installed")
    expect(not load(root / "calls"), f"services were touched: {load(root / 'calls')}")
    expect(not _boot_links(root, name), f"{name} would start at boot: {_boot_links(root, name)}")
    expect(load(root / "usr/sbin/policy-rc.d") == POLICY, "the user's policy is unchanged")
    expect(not os.listdir(root / "tmp"), "no temporary file is left")


def a_new_server_stays_off_and_the_users_server_stays_on(root):
    sh(f"{_inside(root)} dpkg -i {_package(root, 'own')}")
    expect(load(root / "calls").count("restart") == 2, f"dpkg alone starts a server: {load(root / 'calls')}")
    _write(root / "calls", "")
    sh(f"{_inside(root)} /install.sh {_package(root, 'new')} {_package(root, 'own', version=2)}")
    _expect_only_installed(root, "new")
    expect(len(_boot_links(root, "own")) == 2, "the user's server still starts at boot")
    said = sh(f"{_inside(root)} /install.sh " + _package(root, "rival", fields="Conflicts: own\n"), status=100)
    expect("remove is disabled" in said, said)
    sh(f"{_inside(root)} dpkg -i {_package(root, 'new', version=2)}")
    expect(not _boot_links(root, "new"), "a later upgrade does not enable the new server")


def an_interruption_leaves_no_package_half_installed(root):
    (root / "pause").touch()
    process = spawn([*_inside(root).split(), "/install.sh", _package(root, "new")], sys.stdout, process_group=0)
    try:
        until((root / "configuring").exists, 60, "dpkg configures the package")
        os.killpg(process.pid, signal.SIGINT)
    finally:
        (root / "pause").unlink()
    expect(process.wait(scaled(60)) == 130, "the script reports the interruption")
    _expect_only_installed(root, "new")


if __name__ == "__main__":
    run_groups(Group(_private_root, a_new_server_stays_off_and_the_users_server_stays_on),
               Group(_private_root, an_interruption_leaves_no_package_half_installed),
               needs=["apt-get", "deb-systemd-helper"], prepare=lambda: enter_namespace("--mount", "--net"))
