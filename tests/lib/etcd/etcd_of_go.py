# SPDX-License-Identifier: Apache-2.0
"""Builds a recent etcd with Go, once for each user of this machine: Debian's is too old to compare users and roles."""

import fcntl
import os
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

from lib.etcd.servers import Etcd
from lib.harness import Skip, scaled

VERSION, BEFORE, OLDER = "v3.7.5", "v3.6.18", "v3.5.37"
MODULES = {"etcd": "go.etcd.io/etcd/server/v3", "etcdctl": "go.etcd.io/etcd/etcdctl/v3",
           "etcdutl": "go.etcd.io/etcd/etcdutl/v3"}
FOLDER = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "etcfs-tests")
SECONDS_MAX = 1200


def program(name, version=VERSION):
    return str(FOLDER / f"etcd-{version}" / name)


def build(version=VERSION, names=("etcd", "etcdctl")):
    """Returns None, or the reason why there is no etcd."""
    if all(Path(program(name, version)).exists() for name in names):
        return None  # without the lock, which the build of another version holds for minutes
    FOLDER.mkdir(parents=True, exist_ok=True)
    with open(FOLDER / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        missing = [name for name in names if not Path(program(name, version)).exists()]
        if not missing:
            return None
        if not shutil.which("go"):
            return "Go is not installed"
        return _build(version, missing)


def build_or_skip(version=VERSION, names=("etcd", "etcdctl")):
    if reason := build(version, names):
        raise Skip(f"no etcd {version}: {reason}")


def _build(version, names):
    began = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="etcd.", dir=FOLDER) as source:
        Path(source, "made").mkdir()
        commands = [["go", "mod", "init", "etcfs.test/etcd"],
                    ["go", "get", *(f"{MODULES[name]}@{version}" for name in names)],
                    *(["go", "build", "-o", f"made/{name}", MODULES[name]] for name in names)]
        for command in commands:
            done = subprocess.run(command, cwd=source, text=True, check=False, timeout=scaled(SECONDS_MAX),
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            if done.returncode:
                return f"{' '.join(command)}: {done.stdout[-500:]}"
        Path(program("", version)).mkdir(exist_ok=True)
        for name in names:
            Path(source, "made", name).rename(program(name, version))
    print(f"     built {', '.join(names)} {version} ({time.monotonic() - began:.1f} s)", flush=True)
    return None


class RecentEtcd(Etcd):
    def program(self):
        return [program("etcd")]
