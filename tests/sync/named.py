# SPDX-License-Identifier: Apache-2.0
"""Machines for etcfs sync that also have their own host names and addresses."""

import contextlib
import os
import shlex
import subprocess

from lib.harness import spawn, until


@contextlib.contextmanager
def named_machines(site, count, prefix="lb"):
    """Machine N is called lbN.example.org, and has the address 10.0.0.N/24. Its only interface is lo."""
    with contextlib.ExitStack() as stack, site.machines(count) as machines:
        for number, machine in enumerate(machines, 1):
            holder = stack.enter_context(spawn(["unshare", "--uts", "--net", "sleep", "infinity"], subprocess.DEVNULL))
            stack.callback(holder.kill)
            until(lambda: os.path.basename(os.readlink(f"/proc/{holder.pid}/exe")) == "sleep", 20, "the namespaces")
            machine.enter = lambda *words, pid=holder.pid, enter=machine.enter: [
                "nsenter", f"--target={pid}", "--uts", "--net", *enter(*words)]
            machine.sh(f"hostname {prefix}{number}.example.org; ip link set lo up; "
                       f"ip address add 10.0.0.{number}/24 dev lo")
        yield machines


def edit(machine, path, script, status=0):
    """Runs etcfs edit, with a script for sed as the editor."""
    editor = shlex.quote(f"sed -i {shlex.quote(script)}")
    return machine.sh(f"TMPDIR=$ROOT EDITOR={editor} etcfs edit {path}", status=status)
