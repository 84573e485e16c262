# SPDX-License-Identifier: Apache-2.0
"""A cluster in the state of machines in use, and the trees that the parts put into it."""

import contextlib
import os
import signal
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import events
from figures import LONG_SECONDS, daemons, wait_idle
from lib import certificates
from lib.cluster import Cluster
from lib.harness import Worker, children, sh, until
from sides import Ours, fill

WATCHED = ("nginx", "systemd", "cron.d")
FOLDER_FILES = 100
READER_PAUSE_SECONDS = 0.01
GIT = "GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1 git"
# Services do not run as root, and the kernel sends more requests for other users. Debian always has this account.
SERVICE = "www-data"
AS_SERVICE = ("setpriv", "--reuid", SERVICE, "--regid", SERVICE, "--clear-groups")


def has_supervisor(program):
    return "--supervise" in sh(f"'{program}' --help-all")


class CopyingCluster(Cluster):
    """Each copy is beside the data directory instead of in it, which earlier releases refuse. copy_to=None: no copy."""

    def start(self):
        for node in self:
            node.options.setdefault("copy_to", node.folder / "copy")
        super().start()


def _follow_install_guide(cluster):
    """What `etcfs setup` and the unit give a node: TLS between the nodes, the local copy and owners by name."""
    known = sh(f"'{cluster[1].program}' --help-all")
    if cluster[1].scheme != "https":
        certificates.secure(cluster, certificates.make(cluster.folder / "made"))
    for node in cluster:
        if behind_proxy := node.options.get("listen_peer_urls"):
            node.options["listen_peer_urls"] = behind_proxy.replace("tcp:", "https:")
        node.options["copy_to"] = node.folder / "copy"
        if "For system accounts, use 1-999" in known:  # Later releases store names by default.
            node.options["initial_owners"] = "1-999"


@contextlib.contextmanager
def started(cluster, program, *prefix, installed=False):
    """Starts a cluster that has starts=False. `program`: another etcfsd. `prefix`: a command that runs it.
    Without a prefix, the daemons are supervised, as in the packaged unit. `installed`: they also have what
    `etcfs setup` gives them."""
    with cluster:
        for node in cluster:
            node.program, node.prefix = program or node.program, [*node.prefix, *prefix]
            if not prefix and has_supervisor(node.program):
                node.options["supervise"] = True
        if installed:
            _follow_install_guide(cluster)
        cluster.folder.chmod(0o755)
        cluster.start()
        yield cluster


def _stop_contained(cluster):
    """unshare(1) does not pass signals on."""
    for node in cluster.running:
        os.kill(children(node.process.pid)[0], signal.SIGTERM)
        node.process.wait(LONG_SECONDS)


@contextlib.contextmanager
def in_use(count=3, program=None, contained=False, installed=False, **options):
    """Nodes with the files of fill(), and with a local copy, as under the unit. Each mount was listed once, and has a
    watcher for each of WATCHED. `contained`: each daemon has its own PID namespace."""
    prefix = ["unshare", "--pid", "--fork", "--kill-child"] * contained
    cluster = CopyingCluster(count, starts=False, **options)
    with started(cluster, program, *prefix, installed=installed), contextlib.ExitStack() as stack:
        if contained:
            stack.callback(_stop_contained, cluster)
        fill(Ours(cluster))
        sh(f"mkdir saves {' '.join(WATCHED)}", cwd=cluster[1].mount)
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda node: sh("find . -size +1M", cwd=node.mount, seconds=LONG_SECONDS), cluster))
        fill(Ours(cluster))  # the first change of a file whose attributes were cached is always repeated
        for node in cluster:
            for name in WATCHED:
                stack.enter_context(watching(node / name))
        if cluster[1].options["copy_to"]:
            wait_copied(cluster)
        yield cluster


def wait_copied(cluster):
    """The local copies are written in the background, which would slow down the side that is measured next."""
    name = f"copied{time.monotonic_ns()}"
    (cluster[1] / name).touch()
    for node in cluster:
        until((node.folder / "copy/files" / name).exists, LONG_SECONDS, f"{node.name} has its local copy")
    wait_idle(daemons(cluster))


@contextlib.contextmanager
def watching(*folders):
    """A program that reads the events of these directories. Yields a function that counts them."""
    with tempfile.NamedTemporaryFile() as output:
        def lines():
            return Path(output.name).read_bytes().count(b"\n")

        words = [events.WATCH, "CLOSE_WRITE|CREATE|DELETE|MOVED_TO", *(f"D={folder}" for folder in folders)]
        with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=output):
            until(lines, LONG_SECONDS, "the watches exist")
            yield lambda: lines() - 1


@contextlib.contextmanager
def reading(*files):
    """A program for each file reads it again and again. They pause for a moment, or they would take the processors."""
    def read(file):
        Path(file).read_bytes()
        time.sleep(READER_PAUSE_SECONDS)

    with contextlib.ExitStack() as stack:
        for file in files:
            stack.callback(Worker(partial(read, file)).stop)
        yield


def make_project(folder, files):
    """A git repository with a work tree: files of about 256 bytes, in directories of FOLDER_FILES."""
    for number in range(files):
        path = folder / f"d{number // FOLDER_FILES:02}" / f"f{number:04}.conf"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"setting{number:04} = on\n" * 15)
    sh(f"{GIT} init -q --template= && {GIT} add . && "
       f"{GIT} -c user.name=bench -c user.email=bench@example.org commit -qm all && {GIT} gc -q",
       cwd=folder, seconds=LONG_SECONDS)
    return folder


def follower_with(cluster, project):
    """Returns a follower. The cluster then has the project at /project."""
    node = cluster.followers()[0]
    node.etcfs("apply", "--with-secrets", "--to", "/project", project, seconds=LONG_SECONDS)  # including .git
    if node.options.get("copy_to"):
        wait_copied(cluster)
    return node
