# SPDX-License-Identifier: Apache-2.0
"""Gives the tests the same host on every machine. A test that wants a difference sets it up itself.

Every user gets a fixed environment, an empty home directory and the usual umask. Root also gets a mount namespace
without the host's services and without an installed etcfs, a path to the tests that every user can reach, and a machine
that has been up for an hour. The tests that could notice those differences need root.
"""

import contextlib
import ctypes
import fnmatch
import glob
import os
import re
import shutil
import stat
import subprocess
import tempfile
from pathlib import Path

FIXED = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/sbin:/usr/local/bin", "LANG": "C.UTF-8", "TZ": "UTC0",
         "TERM": "xterm", "GIT_CONFIG_NOSYSTEM": "1"}
# What make says about the build, and the settings in docs/internals/testing.md.
INHERITED = ("srcdir SRCDIR BUILDDIR CC HEADER_FLAGS HARDEN_FLAGS PYTHONPATH PYTHONDONTWRITEBYTECODE *SAN_OPTIONS "
             "TEST_* ETCFS_TEST_SLOW ETCFS_EVERY_STEP ETCFS_VECTORS SIM_SEED_OFFSET KERNEL_DEB").split()
# Long tests download packages, with the user's own tools, caches, proxies and certificates.
FOR_DOWNLOADS = ("PATH HOME XDG_CACHE_HOME *_proxy *_PROXY SSL_CERT_* *_CA_* GO* npm_config_* NPM_CONFIG_* MAMBA_* "
                 "CONDA_*").split()
# The tests' daemons and commands would read these files, or talk to the node that owns them.
INSTALLED = "/etc/etcfs*", "/usr/local/etc/etcfs*", "/var/lib/etcfs*"
UPTIME_SECONDS = 3600
PLAIN_PATH = re.compile(r"[\w/.+-]+", re.ASCII)  # Tests put their paths into shell commands without quotes.
CLONE_NEWTIME, CLONE_NEWNS = 0x80, 0x20000

_libc = ctypes.CDLL(None, use_errno=True)


class Unsuitable(Exception):
    """The tests cannot run on this host. The message is a sentence for the user."""


class Host:
    """The directories and the variables that the tests get."""

    def __init__(self, source, view, home):
        def in_view(path):
            path = Path(path).resolve()
            return view / path.relative_to(source) if path.is_relative_to(source) else path
        self.source, self.build = view, in_view(Path.cwd())
        found = {**FIXED, "HOME": home, **_variables(INHERITED)}
        found |= {name: str(in_view(found[name])) for name in ("SRCDIR", "BUILDDIR", "PYTHONPATH") if name in found}
        if "CC" in found:  # The compiler may be elsewhere in the user's PATH.
            found["CC"] = re.sub(r"^\S+", lambda name: shutil.which(name[0]) or name[0], found["CC"])
        self.environment = found
        found = found | _variables(FOR_DOWNLOADS)
        direct = ",".join(filter(None, ["127.0.0.1,localhost,::1", found.get("no_proxy") or found.get("NO_PROXY")]))
        self.environment_for_downloads = found | {"PATH": f"{found['PATH']}:{FIXED['PATH']}", "no_proxy": direct,
                                                  "NO_PROXY": direct}


@contextlib.contextmanager
def settled(source):
    """Changes this process, whose working directory is the build directory, and yields the Host."""
    source = view = source.resolve()
    os.umask(0o022)
    if os.statvfs("/tmp").f_flag & os.ST_NOEXEC:
        raise Unsuitable("The tests run programs in /tmp, which forbids that: run 'mount -o remount,exec /tmp'.")
    with contextlib.ExitStack() as stack:
        home = stack.enter_context(tempfile.TemporaryDirectory(prefix="etcfs-home.", dir="/tmp"))
        if _enter_mount_namespace():
            _publish_build(source)
            if not _is_usable(source):
                view = stack.enter_context(_view_of(source))
            _hide_services()
            _leave_boot()
        elif not PLAIN_PATH.fullmatch(str(source)):
            raise Unsuitable(f"The tests cannot run in '{source}' without root's right to mount, because the path has "
                             "a space or another special character: use sudo, or move the directory.")
        yield Host(source, view, home)


def _variables(patterns):
    return {name: os.environ[name] for pattern in patterns for name in fnmatch.filter(os.environ, pattern)}


def _run(*command):
    subprocess.run(command, check=True, env=FIXED)


def _enter_mount_namespace():
    """In a container, even root may lack the right, or AppArmor may refuse the mount."""
    command = ["mount", "--make-rprivate", "/"]
    return _libc.unshare(CLONE_NEWNS) == 0 and \
        subprocess.run(command, check=False, env=FIXED, stderr=subprocess.DEVNULL).returncode == 0


def _publish_build(source):
    """Tests run the programs as other users, but the build may have had a strict umask. Long tests unpack packages
    there, whose setuid programs keep their modes."""
    if Path.cwd() != source:
        _run("find", ".", "!", "-type", "l", "!", "-perm", "/o=r,u=s", "-exec", "chmod", "go+rX", "{}", "+")


def _is_usable(source):
    """Whether every user can enter the directory, and its path needs no quotes. Tests replace /run and /var/lib."""
    is_public = all(folder.stat().st_mode & stat.S_IXOTH for folder in (source, *source.parents))
    return is_public and not any(map(source.is_relative_to, ("/run", "/var"))) and PLAIN_PATH.fullmatch(str(source))


@contextlib.contextmanager
def _view_of(source):
    """Shows the source tree at a plain path. The top directory itself may be private, and may protect secrets in .git,
    so we leave its mode alone and mount its entries one by one."""
    with contextlib.ExitStack() as stack:
        view = Path(tempfile.mkdtemp(prefix="etcfs-source.", dir="/tmp"))
        stack.callback(view.rmdir)
        _run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", view)
        stack.callback(_run, "umount", "--lazy", view)
        for entry in filter(Path.exists, source.iterdir()):
            (Path.mkdir if entry.is_dir() else Path.touch)(view / entry.name)
            _run("mount", "--rbind", entry, view / entry.name)
        yield view


def _hide_services():
    """With an empty /run, the host has no systemd that a test could ask or change."""
    # Most recent first, because a mount can cover another one.
    for line in reversed(Path("/proc/self/mounts").read_text(errors="replace").splitlines()):
        _, place, kind, *_ = line.split()
        if kind == "fuse.etcfs":
            subprocess.run(["umount", "-lc", place], check=False, env=FIXED, stderr=subprocess.DEVNULL)
    resolver = Path("/etc/resolv.conf").resolve()
    servers = resolver.read_bytes() if resolver.is_relative_to("/run") and resolver.exists() else None
    _run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/run")
    if servers is not None:
        resolver.parent.mkdir(parents=True, exist_ok=True)
        resolver.write_bytes(servers)
    for number, path in enumerate(path for pattern in INSTALLED for path in glob.glob(pattern) if os.path.exists(path)):
        empty = Path(f"/run/empty{number}")
        (Path.mkdir if os.path.isdir(path) else Path.touch)(empty)
        _run("mount", "--bind", empty, path)


def _leave_boot():
    """etcfs sync distrusts the edits of the first minutes after a boot, so a young machine gets older clocks."""
    if float(Path("/proc/uptime").read_text().split()[0]) >= UPTIME_SECONDS or _libc.unshare(CLONE_NEWTIME) != 0:
        return
    offsets = Path("/proc/self/timens_offsets")
    rows = map(str.split, offsets.read_text().splitlines())
    offsets.write_text("".join(f"{clock} {int(seconds) + UPTIME_SECONDS} {ns}\n" for clock, seconds, ns in rows))
    # Only our children would enter the namespace, and older kernels refuse threads and vfork() until we have joined it.
    with open("/proc/self/ns/time_for_children", "rb") as namespace:
        if _libc.setns(namespace.fileno(), CLONE_NEWTIME) != 0:
            raise OSError(ctypes.get_errno(), "cannot enter the time namespace")
