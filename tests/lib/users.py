# SPDX-License-Identifier: Apache-2.0
"""Commands of an ordinary user of the node's machine."""

import os
import pwd
import shlex
import shutil
import subprocess

from lib.harness import BUILDDIR, Skip, expect, scaled

UID, GID = pwd.getpwnam("games")[2:4]
SECONDS_MAX = 60


def need_user_namespaces():
    """Skips the case unless an ordinary user can create a user namespace and mount in it."""
    command = ["setpriv", f"--reuid={UID}", f"--regid={GID}", "--clear-groups", "unshare", "-Urm", "true"]
    if subprocess.run(command, check=False, stderr=subprocess.DEVNULL).returncode:
        raise Skip("ordinary users cannot create user namespaces")


def logged_in(uid, script):
    """A shell command that runs the script as root after this user's login, as sudo would. Skips the case if the kernel
    does not allow that."""
    login = f"echo {uid} >/proc/self/loginuid"
    if subprocess.run(["sh", "-c", login], check=False, stderr=subprocess.DEVNULL).returncode:
        raise Skip("the loginuid of a process cannot be set")
    return shlex.join(["sh", "-ec", f"{login}; {script}"])


def as_setuid(uid, code, real=0):
    """A shell command that runs Python code like a setuid program that this user has started. Like chsh, it makes root
    its real user too, unless `real` is another one. The python3 in PATH may be a script in root's home directory."""
    return shlex.join(["setpriv", f"--ruid={uid}", f"--rgid={GID}", "--clear-groups", "/usr/bin/python3", "-uc",
                       f"import os; os.setresuid({real}, 0, 0); {code}"])


def in_container(node, script, namespaces="--pid --fork"):
    """A shell command that runs the script as root in another root directory, with the same programs and the host's
    network. The node's mount is at /volume."""
    box = node.folder / "box"
    setup = (f"mkdir -p {box}/usr {box}/volume; for name in bin lib lib64; do ln -sfn usr/$name {box}/$name; done; "
             f"mount --rbind /usr {box}/usr; mount --bind {node.mount} {box}/volume; "
             f"mkdir -p {box}/proc; mount -t proc proc {box}/proc; exec chroot {box} sh -ec \"$0\"")
    return shlex.join(["unshare", "--mount", *namespaces.split(), "sh", "-ec", f"umask 022; {setup}", script])


class User:
    """`certificates`: a directory of `etcfs cert user`, for `url`."""

    def __init__(self, node, url=None, certificates=None):
        self.url, self.certificates, self.program = url or node.client_url, certificates, node.folder.parent / "etcfs"
        self.node = node
        os.chmod(node.folder.parent, 0o755)  # lets the user reach the mount
        if not self.program.exists():
            shutil.copy(BUILDDIR / "etcfs", self.program)  # the user may not get to the build

    def words(self, program, *words):
        if program == "etcfs":
            tls = ["--certificates", self.certificates] if self.certificates else []
            words = [self.program, "--endpoint", self.url, *tls, *words]
        elif program == "etcdctl":
            files = {"cacert": "ca.crt", "cert": "user.crt", "key": "user.key"} if self.certificates else {}
            tls = [f"--{option}={self.certificates / name}" for option, name in files.items()]
            words = ["env", "ETCDCTL_API=3", program, "--endpoints", self.url, *tls, *words]
        else:
            words = [program, *words]
        return ["setpriv", f"--reuid={UID}", f"--regid={GID}", "--clear-groups", "--pdeathsig", "KILL",
                *map(str, words)]

    def run(self, *command, data=""):
        """The exit status and the output."""
        done = subprocess.run(self.words(*command), input=data, text=True, timeout=scaled(SECONDS_MAX), check=False,
                              cwd="/", stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        return done.returncode, done.stdout

    def does(self, *command, data=""):
        status, said = self.run(*command, data=data)
        expect(status == 0, f"{command}: {said}")
        return said

    def is_refused(self, *command, data=""):
        status, said = self.run(*command, data=data)
        expect(status != 0 and "permission denied" in said.lower(), f"{command} is not refused: {said}")
        return said

    def watches(self, last, *command):
        """The output of a watch, up to the line that has `last`."""
        said = ""
        with subprocess.Popen(self.words("timeout", scaled(SECONDS_MAX), *self.words(*command)[6:]), text=True, cwd="/",
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            for line in process.stdout:
                said += line
                if last in line:
                    break
            process.terminate()
        expect(last in said, f"{command}: {said}")
        return said
