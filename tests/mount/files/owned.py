# SPDX-License-Identifier: Apache-2.0
"""Machines that have the same service accounts under different ids. Each daemon sees its own directory at /etc."""

import contextlib
import os
import pwd
import shlex
import tempfile

from lib.cluster import READY_SECONDS
from lib.harness import BUILDDIR, enter_namespace, load, save, sh, until
from lib.observers import ObservedCluster, revision_of
from test_permissions import succeeds

NAMES = "bind", "mysql", "redis"
SYSTEM_FILES = {"passwd": "root:x:0:0::/root:/bin/sh\n", "group": "root:x:0:\n", "login.defs": "USERGROUPS_ENAB yes\n",
                "nsswitch.conf": "passwd: files\ngroup: files\n"}


def share_mounts():
    """For `prepare` of the runner. A daemon's mount then appears in the script's namespace, but its /etc does not."""
    enter_namespace("--mount")
    sh(f"mount --rbind --make-shared {tempfile.gettempdir()} {tempfile.gettempdir()}")


def _enter(node):
    return ["unshare", "--mount", "--propagation", "unchanged", "sh", "-c", 'mount --bind "$0" /etc && exec "$@"',
            str(node.folder / "etc")]


def on(node, script, status=0):
    """Runs a script in the machine's mount, with the machine's accounts."""
    etcfs = f"""etcfs() {{ '{BUILDDIR}/etcfs' --data-dir '{node.data}' "$@"; }}"""
    return sh(shlex.join([*_enter(node), "sh", "-ec", f"{etcfs}; cd '{node.mount}'; {script}"]), status=status)


def add_account(node, name, number):
    sh(f"PATH=$PATH:/usr/sbin; groupadd --prefix {node.folder} -g {number} {name} && "
       f"useradd --prefix {node.folder} -lr -u {number} -g {number} {name}")
    node.ids[name] = number


def remove_account(node, name):
    sh(f"PATH=$PATH:/usr/sbin; userdel --prefix {node.folder} {name}")
    del node.ids[name]


def user(number):
    return pwd.struct_passwd((f"uid {number}", "x", number, number, "", "/", ""))


def readers(node, top, path):
    """The accounts that can read a file below `top`. They start there, because the copy's parent is only for root."""
    with contextlib.chdir(top):
        return {name for name, number in node.ids.items() if succeeds(user(number), load, path)}


def expect_readers(node, path, names):
    """Checks the mount, the history and the copy. Caches and the copy follow the account files in the background."""
    wanted = set(names) & set(node.ids)
    for top in node.mount, node / f".etcfs/at/{revision_of(node)}", node.options["copy_to"] / "files":
        until(lambda top=top: (top / path).exists() and readers(node, top, path) == wanted, READY_SECONDS,
              f"exactly {wanted} of {node.ids} can read {top / path}")


class Machines(ObservedCluster):
    """Each machine gives the ids to NAMES in another order. With `observed` paths, there is also an observer."""

    def __init__(self, count, observed=(), ids=(105, 106, 107), **options):
        super().__init__(count, starts=False, **{"election_timeout": "1s", **options})
        self.observed, self.ids = observed, ids

    def __enter__(self):
        super().__enter__()
        try:
            self.folder.chmod(0o755)
            for at, node in enumerate(self):
                self.install(node, self.ids[at:] + self.ids[:at])
            self.start()
            if self.observed:
                self.add_profile("all", *self.observed)
                observer = self.add_observer("all", starts=False, supervise=self.options.get("supervise"))
                self.install(observer, self.ids[::-1]).ensure_running()
        except BaseException as error:
            self.__exit__(type(error))
            raise
        return self

    @staticmethod
    def install(node, ids):
        os.mkdir(node.folder / "etc")
        for name, text in SYSTEM_FILES.items():
            save(node.folder / "etc" / name, text)
        node.ids = {}
        for name, number in zip(NAMES, ids):
            add_account(node, name, number)
        node.prefix += _enter(node)
        node.options["copy_to"] = node.folder / "copy"
        return node

    def settled(self):
        """Returns all machines, once they have the same revision."""
        self.wait_applied()
        self.settle()
        return self.nodes + self.observers

    def expect_readers(self, path, *names):
        for node in self.settled():
            expect_readers(node, path, names)
