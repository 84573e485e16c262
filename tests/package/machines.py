# SPDX-License-Identifier: Apache-2.0
"""Small machines, on which commands run as a manual has them. Each has its own files, network address and processes,
and the programs of this machine. `systemctl` and `scp` are small programs (bin/) that do the same for these machines.

    with Site(3) as site: site[1].run("etcfs setup n1=10.0.0.1")

Machine 1 is n1 and has the address 10.0.0.1. All ends with the process that made the site.
"""

import contextlib
import os
import pty
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

from lib.harness import BUILDDIR, children, expect, load, scaled, sh, until

HERE = Path(__file__).resolve().parent
COMMAND_SECONDS, READY_SECONDS, LOG_LINES_SHOWN = 100, 60, 40


def hold(*command):
    """A process in new namespaces that waits, and that ends with this thread. Returns it and its child in there."""
    words = ["setpriv", "--pdeathsig", "KILL", "unshare", *command]
    holder = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
    expect(holder.stdout.readline() == "ready\n", f"{' '.join(words)} is ready")
    return holder, children(holder.pid)[0]


def in_network(pid, command):
    return sh(f"nsenter --net=/proc/{pid}/ns/net sh -ec '{command}'")


def on_terminal(command, words, prompt, title):
    """Runs a program, and types the next word whenever its output ends with the prompt. Returns the output."""
    here, there = pty.openpty()
    process = subprocess.Popen(command, stdin=there, stdout=there, stderr=there)
    os.close(there)
    shown, words = "", list(words)
    with contextlib.suppress(OSError):  # EIO: the other end is closed
        while more := os.read(here, 4096).decode():
            shown += more
            if shown.endswith(prompt) and words:
                os.write(here, f"{words.pop(0)}\n".encode())
    os.close(here)
    expect(process.wait(scaled(COMMAND_SECONDS)) == 0 and not words, f"{title}\n{shown}")
    return shown


def config_folder():
    """Where this build has the file of options."""
    words = load(BUILDDIR / "mountd/systemd/etcfsd.service").split("ExecStart=")[1].split()
    return os.path.dirname(words[words.index("--config-file") + 1])


class Machine:
    def __init__(self, site, number):
        self.site, self.name, self.address = site, f"n{number}", f"10.0.0.{number}"
        self.root, self.holder, self.environment = site.folder / self.address, None, {}

    def __truediv__(self, path):
        """A file of the machine, except those on its mount."""
        return self.root / path

    def boot(self):
        """Starts the machine. It has the files that it had before, or none."""
        programs, units = self / "opt/bin", self / "opt/units"
        if not self.root.exists():
            shutil.copytree(HERE / "bin", programs)
            units.mkdir()
            for name in ("etcfs", "etcfsd"):
                (programs / name).symlink_to(BUILDDIR / name)
            for unit in (BUILDDIR / "mountd/systemd").glob("*.service"):
                text = re.sub(r"/\S*bin/(etcfsd?)(?=\s)", r"/opt/bin/\1", load(unit))
                (units / unit.name).write_text(text, encoding="utf-8")
        self.holder, self.init = hold(
            "--mount", "--pid", "--uts", "--ipc", "--net", "--fork", "--kill-child", "sh", str(HERE / "room.sh"),
            str(self.root), str(self.site.folder), str(BUILDDIR), config_folder())
        in_network(self.site.switch_pid,
                   f"ip link add {self.name} type veth peer name eth0 netns {self.init};"
                   f"ip link set {self.name} master switch up")
        in_network(self.init, f"ip address add {self.address}/16 dev eth0; ip link set eth0 up")

    def run(self, command, status=0):
        """Runs a command as root does, in /root. Returns its output."""
        done = subprocess.run(self._inside(command), text=True, timeout=scaled(COMMAND_SECONDS), check=False,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        expect(status in (None, done.returncode),
               f"{self.name}# {command}\n{done.stdout}(exit status {done.returncode}, not {status})")
        return done.stdout

    def answer(self, command, words, prompt=": "):
        """Runs a command on a terminal, and types these words when it asks: when its output ends with `prompt`."""
        return on_terminal(self._inside(command), words, prompt, f"{self.name}# {command}")

    def start(self, command):
        """Starts a command that runs until the machine is off. It has a session of its own, as in another terminal, so
        the scheduler gives it a fair share."""
        with open(self / "var/log/started.log", "a", encoding="utf-8") as log:
            return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *self._inside(command)],
                                    stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def _inside(self, command):
        environment = {"PATH": "/opt/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
                       "HOME": "/root", "LC_ALL": "C.UTF-8", "ETCDCTL_API": "3", "MACHINES": str(self.site.folder),
                       **self.environment}
        return ["nsenter", f"--target={self.init}", "--mount", "--pid", "--uts", "--ipc", "--net", "--root", "--wd",
                "/usr/bin/env", "-i", *(f"{name}={value}" for name, value in environment.items()),
                "bash", "-c", f"cd\n{command}"]

    def wait_healthy(self):
        until(lambda: self.run("head -n 1 /etc.d/.etcfs/health", None) == "healthy\n", READY_SECONDS,
              f"{self.name} is healthy")

    def power_off(self):
        if self.holder:
            in_network(self.site.switch_pid, f"ip link del {self.name}")
            self.holder.kill()
            self.holder.wait()
            self.holder.stdout.close()
            self.holder = None

    def lose(self):
        """The machine ends, and all its files are lost."""
        self.power_off()
        sh(f"chattr -R -f -i {self.root}", status=None)  # as a killed daemon leaves its directory
        shutil.rmtree(self.root)

    def replace(self):
        """A new machine with this address, and with nothing of the old one."""
        self.lose()
        self.boot()

    def log_tail(self):
        return "\n".join(f"{self.name}| {line}" for log in sorted(self.root.glob("var/log/*.log"))
                         for line in log.read_text(errors="replace").splitlines()[-LOG_LINES_SHOWN:])


class Site:
    """Machines that are connected by a switch. Each is on from its first use on."""

    def __enter__(self):
        self.place = tempfile.TemporaryDirectory(prefix="etcfs-manual-", ignore_cleanup_errors=True)
        self.folder, self.machines = Path(self.place.name).resolve(), {}
        self.switch, self.switch_pid = hold(
            "--net", "--fork", "--kill-child", "sh", "-ec",
            "ip link add switch type bridge; ip link set switch up; echo ready; exec sleep infinity")
        return self

    def __exit__(self, kind, *_):
        if kind:
            print("\n".join(machine.log_tail() for machine in self.machines.values()), flush=True)
        self.kill_all()
        for machine in self.machines.values():
            machine.lose()
        self.switch.kill()
        self.switch.wait()
        self.switch.stdout.close()
        self.place.cleanup()

    def __getitem__(self, number):
        machine = self.machines.setdefault(number, Machine(self, number))
        if not machine.holder:
            machine.boot()
        return machine

    def kill_all(self):
        for machine in self.machines.values():
            machine.power_off()
