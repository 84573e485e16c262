#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs tests on Debian 12's own kernel, Linux 6.1, in a virtual machine without a network.

    BUILDDIR=build tests/kernel/check.py TEST...

A test is a script or a built program, named as in `make check`. Arguments may follow in the same word:
'tests/posix/test_posix.py *rename*'. The machine sees the host's /usr, the sources and the build, all read-only. The
output of each test, and of the kernel, is written to tests/kernel/ in the build directory.
"""

import fcntl
import os
import platform
import shlex
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.dont_write_bytecode = True
import image  # noqa: E402

SRCDIR = Path(__file__).resolve().parents[2]
BUILDDIR = Path(os.environ.get("BUILDDIR") or SRCDIR / "build").resolve()
LOGS = BUILDDIR / "tests" / "kernel"
PACKAGES = ("qemu-system-x86", "busybox-static", "e2fsprogs", "python3")
# For speed. Without norandmaps, qemu translates the libraries again for each process, at their new addresses.
KERNEL_OPTIONS = "console=ttyS0 loglevel=5 panic=-1 mitigations=off init_on_alloc=0 cryptomgr.notests norandmaps"
MEMORY_MIB = 2048
SILENT_SECONDS_MAX = 1200  # for emulation on a busy host
LINES_SHOWN = 30
SKIPPED = 77
KVM_CREATE_VM = 0xae01


def _is_installed(package):
    return "ok installed" in subprocess.run(["dpkg-query", "-W", "-f", "${Status}", package], capture_output=True,
                                            text=True, check=False).stdout


def _require_host():
    if platform.machine() != "x86_64" or not os.path.exists("/usr/bin/dpkg-query"):
        raise SystemExit("the virtual machine runs the host's programs, so the host must be Debian on amd64")
    missing = [package for package in PACKAGES if not _is_installed(package)]
    if missing:
        raise SystemExit(f"packages are missing: apt-get install --no-install-recommends {' '.join(missing)}")


def _has_kvm():
    """Without the processor's support, KVM runs only kernels that were built for it."""
    if not {"vmx", "svm"} & set(Path("/proc/cpuinfo").read_text(encoding="ascii").split()):
        return False
    try:
        with open("/dev/kvm", "r+b", buffering=0) as kvm:
            os.close(fcntl.ioctl(kvm, KVM_CREATE_VM, 0))
    except OSError:
        return False
    return True


def processor():
    if _has_kvm():
        print("booting with KVM", flush=True)
        return ["-accel", "kvm", "-cpu", "host", "-smp", "2"]
    print("booting with emulation, because KVM is not available", flush=True)
    # While the machine works, its clock counts instructions, 4 ns for each. So a busy host causes no time-outs. Do not
    # skip idle time (sleep=off): the clock would jump to the next time-out whenever a file is read from the host.
    return ["-accel", "tcg", "-cpu", "Nehalem", "-icount", "shift=2"]


def _command(test):
    name, *arguments = shlex.split(test)
    path = next((folder / name for folder in (SRCDIR, BUILDDIR) if (folder / name).is_file()), None)
    if not path:
        raise SystemExit(f"there is no test {name} in {SRCDIR} or {BUILDDIR}: a unit test has to be built first")
    interpreter = {".py": ["python3"], ".sh": ["sh"]}.get(path.suffix, [])
    return shlex.join([*interpreter, str(path), *arguments])


def _escaped(path):
    return str(path).replace(",", ",,")


def _boot(unpacked, initial_root):
    command = ["setpriv", "--pdeathsig", "KILL", "qemu-system-x86_64", *processor(), "-m", str(MEMORY_MIB),
               "-nodefaults", "-display", "none", "-no-reboot", "-kernel", next(unpacked.glob("boot/vmlinuz-*")),
               "-initrd", initial_root, "-append", KERNEL_OPTIONS,
               "-chardev", f"file,id=console,path={_escaped(LOGS / 'console.log')}", "-serial", "chardev:console",
               "-serial", "stdio"]
    for tag, path in {"usr": "/usr", "source": SRCDIR, "build": BUILDDIR}.items():
        command += ["-fsdev", f"local,id={tag},path={_escaped(path)},security_model=none,readonly=on,multidevs=remap",
                    "-device", f"virtio-9p-pci,fsdev={tag},mount_tag={tag}"]
    return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, errors="replace")


def _show_end(log):
    lines = log.read_text(errors="replace").splitlines() if log.exists() else []
    print(*(f"  | {line}" for line in lines[-LINES_SHOWN:]), f"  all of it is in {log}", sep="\n", flush=True)


def _follow(machine, log):
    """Copies the output of the machine up to the next line of guest.sh. Returns the last word of that line."""
    signal.alarm(SILENT_SECONDS_MAX)
    with open(log, "w", encoding="utf-8", buffering=1) as file:
        for line in machine.stdout:
            signal.alarm(SILENT_SECONDS_MAX)
            if line.startswith("@@ "):
                return line.split()[-1]
            file.write(line)
            if line.startswith(("ok ", "FAIL ", "SKIP ")):
                print(f"  {line}", end="", flush=True)
    _show_end(log)
    _show_end(LOGS / "console.log")
    raise SystemExit(f"the virtual machine has ended early, or was silent for {SILENT_SECONDS_MAX} s")


def _passes(machine, test):
    """A test that skips itself has shown nothing about this kernel, so it fails."""
    start, log = time.monotonic(), LOGS / f"{Path(test.split()[0]).stem}.log"
    status = int(_follow(machine, log))
    if status:
        _show_end(log)
    verdict = {0: "PASS", SKIPPED: "FAIL (skipped)"}.get(status, "FAIL")
    print(f"{verdict}: {test} ({time.monotonic() - start:.0f} s)", flush=True)
    return status == 0


def main(tests):
    _require_host()
    commands, unpacked = [_command(test) for test in tests], image.kernel()
    LOGS.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="etcfs-kernel.") as work:
        variables = {"SRCDIR": SRCDIR, "BUILDDIR": BUILDDIR, "MACHINE_IS_EMULATED": "" if _has_kvm() else "yes",
                     "ETCFS_TEST_SLOW": os.environ.get("ETCFS_TEST_SLOW", "1")}
        root = image.initial_root(unpacked, variables, commands, Path(work))
        with _boot(unpacked, root) as machine:
            signal.signal(signal.SIGALRM, lambda *_: machine.kill())
            try:
                release, failed = _follow(machine, LOGS / "boot.log"), []
                for number, test in enumerate(tests, 1):
                    print(f"[{number}/{len(tests)}] {test} on Linux {release}", flush=True)
                    if not _passes(machine, test):
                        failed.append(test)
            finally:
                machine.kill()
    if failed:
        raise SystemExit(f"{len(failed)} of {len(tests)} tests failed on Linux {release}: {', '.join(failed)}")
    print(f"all {len(tests)} tests passed on Linux {release}")


if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[1].startswith("-"):
        raise SystemExit(__doc__)
    main(sys.argv[1:])
