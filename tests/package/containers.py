# SPDX-License-Identifier: Apache-2.0
"""Machines for tests of packages: containers in which systemd is process 1, on a network of their own. They need root,
unshare(1) and mmdebstrap(1), and change nothing of this machine."""

import contextlib
import itertools
import os
import re
import subprocess
import tempfile
import zlib
from pathlib import Path

from lib.harness import BUILDDIR, Skip, build_once, children, expect, scaled, sh, until
from machines import on_terminal

BOOT = Path(__file__).resolve().parent / "boot.sh"
TOOLS = ("systemd", "systemd-sysv", "dbus", "iproute2", "inotify-tools", "cron", "curl", "logrotate",
         "nginx-light", "openssh-server", "sudo")
SPARES = "/opt/spares"
DOWNLOAD = ('mkdir -p "$1{place}/partial" && chroot "$1" apt-get --quiet=2 --download-only --no-install-recommends '
            '--option Dir::Cache::archives={place} reinstall {name}')
BOOT_SECONDS, STOP_SECONDS, COMMAND_SECONDS = 60, 120, 120


def group_root():
    """Where a control group of version 2 can be made, or None."""
    for place in ("/sys/fs/cgroup", "/sys/fs/cgroup/unified"):
        if os.path.exists(f"{place}/cgroup.controllers"):
            return Path(place)
    return None


def need_control_groups():
    if not group_root():
        raise Skip("no control groups of version 2")


def make_root(suite, package, tools, spares):
    """An archive with a minimal system of this release of Debian that has the tools, and what the package (if any)
    depends on. The spares are packages that a machine can install later, from SPARES/NAME. The archive is kept for the
    next run."""
    depends = sh(f"dpkg-deb --field {package} Depends").split(",") if package else []
    # The only alternative is OpenSSL, whose package name differs between releases. systemd depends on it anyway.
    names = [*tools, *(re.split(r"[ (]", word.strip())[0] for word in depends if "|" not in word)]
    archive = BUILDDIR / "deb" / f"{suite}-{zlib.crc32(' '.join([*names, *spares]).encode()):08x}.tar"
    archive.parent.mkdir(exist_ok=True)
    downloads = (DOWNLOAD.format(place=f"{SPARES}/{name}", name=name) for name in spares)
    hooks = " ".join(f"--customize-hook='{download}'" for download in downloads)
    command = (f"mmdebstrap --quiet --format=tar --variant=minbase --dpkgopt=force-unsafe-io {hooks} "
               f"--include={','.join(names)} {suite} {archive}.new && mv {archive}.new {archive}")
    return build_once(f"deb/{archive.name}", command, lock=archive.stem)


class Machine:
    def __init__(self, site, number):
        self.site, self.name, self.address = site, f"n{number}", f"10.0.0.{number}"
        self.root, self.space = site.folder / self.name, f"{site.switch}-{self.name}"
        self.group = group_root() / self.space
        self.process = None

    def __truediv__(self, path):
        return self.root / path

    def make(self):
        self.root.mkdir()
        self.site.fill(self.root)
        self.site.plug(self)

    def boot(self, question="systemctl is-system-running"):
        self.group.mkdir(exist_ok=True)
        begin = f"echo $$ >{self.group}/cgroup.procs && exec \"$@\""
        command = ["sh", "-c", begin, "sh", "setpriv", "--pdeathsig", "KILL", "nsenter",
                   f"--net=/run/netns/{self.space}", "unshare", "--mount", "--pid", "--uts", "--ipc", "--cgroup",
                   "--fork", "--kill-child", "sh", str(BOOT), str(self.root), self.name]
        with open(self.site.folder / f"{self.name}.log", "a", encoding="utf-8") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        until(lambda: self._is_booted(question), BOOT_SECONDS, f"{self.name} has booted")

    def _is_booted(self, question):
        expect(self.process.poll() is None, f"{self.name} has ended with status {self.process.returncode}:\n"
                                            f"{(self.site.folder / f'{self.name}.log').read_text()}")
        return children(self.process.pid) and self.run(question, None).strip() in ("running", "degraded", "active")

    def inside(self, *words):
        """The command line that runs a program in the container."""
        init = children(self.process.pid)[0]
        return ["nsenter", f"--target={init}", "--mount", "--pid", "--uts", "--ipc", "--net", "--cgroup", "--root",
                "--wd", "/usr/bin/env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LC_ALL=C.UTF-8",
                "DEBIAN_FRONTEND=noninteractive", *words]

    def run(self, command, status=0):
        done = subprocess.run(self.inside("sh", "-c", command), text=True, timeout=scaled(COMMAND_SECONDS), check=False,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        expect(status in (None, done.returncode),
               f"{self.name}$ {command}\n{done.stdout}(exit status {done.returncode}, not {status})")
        return done.stdout

    def answer(self, command, words, prompt=": "):
        """Runs commands on a terminal, and types these words at the prompts. Each command must succeed."""
        return on_terminal(self.inside("sh", "-ec", command), words, prompt, f"{self.name}$ {command}")

    def start(self, command, log):
        """A program that runs in the container until its standard input ends, or it is stopped."""
        return subprocess.Popen(self.inside("sh", "-c", command), stdin=subprocess.PIPE, text=True,
                                stdout=open(log, "w", encoding="utf-8"), stderr=subprocess.STDOUT)

    def reboot(self):
        self.stop("reboot")
        self.boot()

    def stop(self, how="poweroff"):
        self.run(f"systemctl {how}", None)
        self.process.wait(scaled(STOP_SECONDS))

    def clean(self):
        if self.process and self.process.poll() is None:
            self.process.kill()
            self.process.wait()
        for folder, _, _ in os.walk(self.group, topdown=False):
            until(lambda folder=folder: _remove_group(folder), STOP_SECONDS, f"{folder} is empty")
        for folder in self.site.mount_points:  # a daemon that was killed leaves them immutable
            sh(f"chattr -f -i {self / folder}", status=None)


def _remove_group(folder):
    with contextlib.suppress(OSError):
        os.rmdir(folder)
    return not os.path.exists(folder)


class Site:
    """Machines of one release, connected by a switch."""

    tools, spares, units = TOOLS, (), ("etcfsd",)  # a failure shows the logs of the units
    mount_points = ("etc.d",)

    def __init__(self, suite, package, count):
        """Without a suite, a subclass fills the machines' roots itself."""
        self.archive = suite and make_root(suite, package, self.tools, self.spares)
        self.switch, self.count, self.machines = f"etcfs-{os.getpid()}", count, []

    def fill(self, root):
        sh(f"tar -xf {self.archive} -C {root} --exclude='./dev/*'")

    def __enter__(self):
        self.place = tempfile.TemporaryDirectory(prefix="etcfs-package-")
        self.folder = Path(self.place.name)
        try:
            sh(f"ip netns add {self.switch} && ip -n {self.switch} link add switch type bridge && "
               f"ip -n {self.switch} link set switch up")
            for number in range(1, self.count + 1):
                self.machines.append(Machine(self, number))
                self.machines[-1].make()
                self.machines[-1].boot()
        except BaseException:
            self._clean()
            raise
        return self

    def __exit__(self, kind, *_):
        if kind:
            running = [machine for machine in self.machines if machine.process.poll() is None]
            for machine, unit in itertools.product(running, self.units):
                print(f"--- {machine.name}\n{machine.run(f'journalctl --no-pager -u {unit} | tail -n 40', None)}")
        self._clean()

    def kill_all(self):
        for machine in self.machines:
            machine.process.kill()

    def _clean(self):
        for machine in self.machines:
            machine.clean()
        for space in [machine.space for machine in self.machines] + [self.switch]:
            sh(f"ip netns del {space}", status=None)
        self.place.cleanup()

    def plug(self, machine):
        space = machine.space
        sh(f"ip netns add {space} && ip -n {space} link set lo up && "
           f"ip link add eth0 netns {space} type veth peer name {machine.name} netns {self.switch} && "
           f"ip -n {self.switch} link set {machine.name} master switch up && "
           f"ip -n {space} addr add {machine.address}/24 dev eth0 && ip -n {space} link set eth0 up")
