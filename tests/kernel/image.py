# SPDX-License-Identifier: Apache-2.0
"""The two files that the virtual machine boots: Debian 12's kernel, and an initial root with its modules."""

import os
import re
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "etcfs", "kernels")
MODULES = ("virtio_pci", "9pnet_virtio", "9p", "loop", "crc32c_generic", "ext4", "fuse", "overlay", "veth", "bridge",
           "unix_diag", "tcp_diag")
ETC_FILES = ("group", "ld.so.cache", "os-release", "passwd", "protocols", "services", "ssl/openssl.cnf")
OTHER_SYSTEM = ("run `apt-get update`; on another system than Debian 12, download a package linux-image-6.1.0-*-amd64 "
                "and name its file in KERNEL_DEB")


def _package():
    """The name of the kernel's package that Debian 12 installs today."""
    said = subprocess.run(["apt-cache", "depends", "linux-image-amd64"], capture_output=True,
                          text=True, check=False).stdout
    found = re.findall(r"linux-image-6\.1\.0-(\d+)-amd64", said)
    if not found:
        raise SystemExit(f"apt knows no package of Linux 6.1: {OTHER_SYSTEM}")
    return f"linux-image-6.1.0-{max(map(int, found))}-amd64"


def _download(package, folder):
    print(f"downloading {package}", flush=True)
    done = subprocess.run(["apt-get", "download", package], cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode:
        raise SystemExit(f"{done.stderr}cannot download {package}: {OTHER_SYSTEM}")
    return next(folder.glob("*.deb"))


def kernel():
    """The directory in the cache that has the unpacked package."""
    given = os.environ.get("KERNEL_DEB")
    if given and not os.path.isfile(given):
        raise SystemExit(f"KERNEL_DEB: there is no file {os.path.abspath(given)}")
    unpacked = CACHE / (Path(given).stem if given else _package())
    if not unpacked.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as work:
            archive = given or _download(unpacked.name, Path(work))
            print(f"unpacking it into {unpacked}", flush=True)
            subprocess.run(["dpkg-deb", "--extract", archive, f"{work}/files"], check=True)
            os.rename(f"{work}/files", unpacked)
    return unpacked


def modules(unpacked, names):
    """The files of these modules, each after those that it needs."""
    files = {path.stem.replace("-", "_"): path for path in unpacked.rglob("*.ko")}
    ordered = []

    def add(name):
        path = files.get(name.replace("-", "_"))
        if not path:
            raise SystemExit(f"{unpacked} has no module {name}.ko: it is no kernel of Debian 12")
        if path not in ordered:
            for needed in re.search(rb"depends=([\w,-]*)\0", path.read_bytes())[1].decode().replace(",", " ").split():
                add(needed)
            ordered.append(path)

    for name in names:
        add(name)
    return ordered


def _fill_etc(etc, variables, commands):
    (etc / "ssl").mkdir(parents=True)
    (etc / "ssh").mkdir()  # test_together mounts its own over it
    for name in ETC_FILES:
        if Path("/etc", name).exists():
            shutil.copy(Path("/etc", name), etc / name)
    shutil.copytree("/etc/alternatives", etc / "alternatives", symlinks=True)
    (etc / "mtab").symlink_to("/proc/self/mounts")
    (etc / "hosts").write_text("127.0.0.1 localhost guest\n::1 localhost\n")
    (etc / "variables").write_text("".join(f"export {name}={shlex.quote(str(value))}\n"
                                             for name, value in variables.items()))
    (etc / "tests").write_text("".join(f"{command}\n" for command in commands))


def initial_root(unpacked, variables, commands, work):
    """Writes the archive into the directory `work`, and returns its path."""
    root, archive = work / "root", work / "initrd"
    mask = os.umask(0o022)
    for name in ("busybox", "modules"):
        (root / name).mkdir(parents=True)
    shutil.copy(Path(__file__).with_name("init"), root)
    shutil.copy("/bin/busybox", root / "busybox")
    for number, path in enumerate(modules(unpacked, MODULES)):
        shutil.copy(path, root / "modules" / f"{number:02}-{path.name}")
    _fill_etc(root / "skeleton" / "etc", variables, commands)
    os.umask(mask)
    with open(archive, "wb") as file:
        subprocess.run("find . | /bin/busybox cpio -o -H newc -R 0:0", shell=True, cwd=root, stdout=file, check=True)
    return archive
