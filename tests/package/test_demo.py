#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The demo runs as root, as an ordinary user and in a container that cannot mount. It checks its own results, so this
looks at which parts it chose. Each run has its own network and /dev."""

import os
import shutil
import signal
import tempfile
from pathlib import Path

from lib.harness import BUILDDIR, DROP_MOUNTS, expect, load, scaled, sh, spawn, until
from lib.runner import Group, run_groups
from lib.users import need_user_namespaces

TOP = Path(__file__).resolve().parents[2]
ENVIRONMENT = f"""{DROP_MOUNTS}; set -e; ip link set lo up; mount -t tmpfs -o mode=755 tmpfs /dev
mknod -m 666 /dev/null c 1 3; mknod -m 666 /dev/urandom c 1 9; [ "$0" != fuse ] || mknod -m 666 /dev/fuse c 10 229
exec "$@"
"""
USER = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "--pdeathsig=KILL"]
# This limit belongs to the new user namespace, and not to the machine.
CONTAINER = ["unshare", "--map-root-user", "sh", "-ec",
             'echo 0 >/proc/sys/user/max_user_namespaces; exec setpriv --bounding-set=-sys_admin "$@"', "sh"]
# Another program listens at etcd's port, and the user's variables name a real cluster.
IN_USE = ["env", "ETCFS_ENDPOINT=http://127.0.0.1:2379", "ETCFS_NAME=real", "http_proxy=http://127.0.0.1:9", "python3",
          "-c", """import os, socket, sys
server = socket.create_server(("127.0.0.1", 2379))
server.set_inheritable(True)
os.umask(0o077)
os.execv(sys.argv[1], sys.argv[1:])"""]
MOUNT, KEYS, SYNC, FAILOVER = "inotify events", "etcfs watch printed", "a typo does not", "The leader is killed"
CRASH, OUTAGE, DRIFT = "The same inotifywait received", "Read-only file system", "+PermitRootLogin yes"


class Demo(tempfile.TemporaryDirectory):
    """A copy that every user can run."""

    def __enter__(self):
        self.top = Path(super().__enter__())
        self.top.chmod(0o755)
        for path in (TOP / "demo.sh", BUILDDIR / "etcfsd", BUILDDIR / "etcfs"):
            Path(shutil.copy(path, self.top)).chmod(0o755)
        return self

    def start(self, devices, prefix, *arguments):
        """Returns the process, and its TMPDIR, which has the output."""
        place = Path(tempfile.mkdtemp(dir=self.top))
        place.chmod(0o777)
        with open(place / "output", "wb") as output:
            return spawn(["unshare", "--mount", "--net", "sh", "-c", ENVIRONMENT, devices, *prefix,
                          self.top / "demo.sh", *arguments], output, env={**os.environ, "TMPDIR": place}), place

    def output(self, devices, prefix, *arguments):
        process, place = self.start(devices, prefix, *arguments)
        try:
            status = process.wait(scaled(120))
        finally:
            process.terminate()
        expect(status == 0, f"{load(place / 'output')}(exit status {status})")
        expect(os.listdir(place) == ["output"], "the demo removes its directory")
        return load(place / "output")

    def expect_parts(self, devices, prefix, *parts):
        said = self.output(devices, prefix, self.top, "--once")
        shown = tuple(part for part in (MOUNT, CRASH, OUTAGE, KEYS, DRIFT, SYNC, FAILOVER) if part in said)
        expect(shown == parts and said.endswith("The demo is done.\n"), said)


def root_sees_everything_even_beside_a_running_etcd(demo):
    expect(demo.output("fuse", [], "--probe") == "", "nothing is left out")
    demo.expect_parts("fuse", IN_USE, MOUNT, CRASH, OUTAGE, DRIFT, SYNC, FAILOVER)


def an_ordinary_user_sees_everything_and_can_join_in(demo):
    need_user_namespaces()
    process, place = demo.start("fuse", USER, demo.top)
    try:
        until(lambda: "PATH=" in load(place / "output") or process.poll() is not None, 120, "the demo has ended")
        said = load(place / "output")
        expect(all(part in said for part in (MOUNT, CRASH, OUTAGE, DRIFT, SYNC, FAILOVER, "keep running")), said)
        second = sh(f"TMPDIR={place} unshare --net {demo.top}/demo.sh {demo.top} --once", status=1)
        expect("another demo is running" in second, second)
        enter, prepare = (line.strip() for line in said.splitlines()[-2:])
        typed = f"{prepare} && cat n2/mnt/before && etcfs --data-dir n1/data get /before"
        expect(sh(f"{' '.join(USER)} {enter} sh -c '{typed}'").count("saved before the crash") == 2, "it can be used")
    finally:
        process.send_signal(signal.SIGINT)
        process.wait(scaled(60))
    expect(os.listdir(place) == ["output"], "Ctrl-C removes the directory")


def a_container_is_told_what_it_lacks_and_sees_the_keys(demo):
    need_user_namespaces()
    said = " ".join(demo.output("none", CONTAINER, "--probe").split())
    expect("lacks CAP_SYS_ADMIN" in said and "/dev/fuse is missing" in said and "leaves out etcfs sync" in said, said)
    said = " ".join(demo.output("none", [], "--probe").split())
    expect("CAP_SYS_ADMIN" not in said and "/dev/fuse is missing" in said and "etcfs sync" not in said, said)
    demo.expect_parts("none", CONTAINER, KEYS, FAILOVER)


if __name__ == "__main__":
    run_groups(Group(lambda: Demo(prefix="etcfs-demo-test."), root_sees_everything_even_beside_a_running_etcd,
                     an_ordinary_user_sees_everything_and_can_join_in,
                     a_container_is_told_what_it_lacks_and_sees_the_keys), needs=["inotifywait", "ip"],
               exhaustive=[an_ordinary_user_sees_everything_and_can_join_in])
