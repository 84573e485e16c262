#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Every node removes a file when its time to live ends, unless the time is renewed. Setting the time needs the right to
unlink the file."""

import errno
import os
import subprocess
import time

from lib import etcdctl
from lib.cluster import Cluster
from lib.harness import errno_of, expect, load, save, scaled, sh, until
from lib.runner import run

TTL = "user.etcfs.ttl"
TTL_S = round(scaled(6))  # of a file that is renewed: longer than a busy machine stalls
NOBODY = 65534


def left_s(path):
    text = os.getxattr(path, TTL).decode()
    expect(text.endswith("s"), f"the time has a unit: {text}")
    return int(text[:-1])


def as_nobody(path):
    """Sets a time to live of one second as a user without rights. Returns the name of the errno; "" means success."""
    script = (f"import os, errno\ntry:\n os.setxattr({path.name!r}, {TTL!r}, b'1s')\n"
              "except OSError as e:\n print(errno.errorcode[e.errno])")
    done = subprocess.run(["python3", "-c", script], user=NOBODY, group=NOBODY, extra_groups=[], cwd=path.parent,
                          text=True, stdout=subprocess.PIPE, timeout=scaled(60), check=True)
    return done.stdout.strip()


def a_file_is_removed_when_its_time_is_over(cluster):
    os.mkdir(cluster[1] / "services")
    save(cluster[1] / "services/web", "10.0.0.1:80\n")
    os.setxattr(cluster[1] / "services/web", TTL, b"600s")
    expect(load(cluster[2] / "services/web") == "10.0.0.1:80\n", "other nodes have the file")
    expect(500 < left_s(cluster[2] / "services/web") <= 600, "every node knows the remaining time")
    expect(etcdctl.get(cluster[3], "/services/web")["value"] == b"10.0.0.1:80\n", "etcd's clients see the file")
    os.setxattr(cluster[1] / "services/web", TTL, b"3s")
    for node in cluster:
        until(lambda node=node: not os.path.exists(node / "services/web"), 18, f"{node.name} removes the file")
        expect(os.listdir(node / "services") == [], "the directory stays")


def a_file_that_is_renewed_stays(cluster):
    save(cluster[1] / "renewed", "x")
    os.setxattr(cluster[1] / "renewed", TTL, str(TTL_S).encode())
    lease = os.getxattr(cluster[1] / "renewed", "user.etcfs.lease")
    revision = cluster[1].status()["revision"]
    end = time.monotonic() + 2.5 * TTL_S
    while time.monotonic() < end:
        node = cluster[1 + int(time.monotonic()) % 3]
        os.setxattr(node / "renewed", TTL, str(TTL_S).encode())
        expect(load(node / "renewed") == "x", "a renewed file stays")
        time.sleep(TTL_S / 10)
    expect(cluster[1].status()["revision"] == revision, "renewing makes no revision")
    expect(os.getxattr(cluster[3] / "renewed", "user.etcfs.lease") == lease, "a renewed file keeps its lease")
    save(cluster[2] / "renewed", "y")
    expect(os.getxattr(cluster[3] / "renewed", "user.etcfs.lease") == lease, "a saved file keeps its lease")
    os.removexattr(cluster[2] / "renewed", TTL)
    expect(errno_of(os.getxattr, cluster[3] / "renewed", TTL) == errno.ENODATA, "the time to live can be removed")
    expect(errno_of(os.removexattr, cluster[3] / "renewed", TTL) == errno.ENODATA, "removing it again fails")
    os.setxattr(cluster[1] / "renewed", TTL, b"1h")
    expect(3590 < left_s(cluster[3] / "renewed") <= 3600, "a new time can be set")
    expect(os.getxattr(cluster[3] / "renewed", "user.etcfs.lease") != lease, "a new time has a new lease")


def only_users_who_can_unlink_a_file_can_make_it_expire(cluster):
    os.mkdir(cluster[1] / "guarded", 0o755)
    save(cluster[1] / "guarded/file", "x")
    os.chmod(cluster[1] / "guarded/file", 0o666)
    expect(as_nobody(cluster[1] / "guarded/file") == "EACCES",
           "a writable file in a directory that is not writable is refused")
    os.chmod(cluster[1] / "guarded", 0o1777)
    expect(as_nobody(cluster[1] / "guarded/file") == "EACCES", "another user's file in a sticky directory is refused")
    os.chmod(cluster[1] / "guarded", 0o777)
    said = as_nobody(cluster[1] / "guarded/file")
    expect(said == "", f"a file that the user could unlink is accepted: {said}")
    until(lambda: not os.path.exists(cluster[2] / "guarded/file"), 30, "the file is removed")


def a_file_expires_with_all_its_names(cluster):
    """Setting the time needs the right to unlink each name. Otherwise a link to another user's file would be enough to
    remove it."""
    n1, n2, n3 = cluster
    os.mkdir(n1 / "safe", 0o755)
    os.mkdir(n1 / "open")
    os.chmod(n1 / "open", 0o777)
    names = "open/first", "safe/file", "open/link"
    save(n1 / names[0], "x")
    os.chmod(n1 / names[0], 0o666)
    for name in names[1:]:
        os.link(n1 / names[0], n1 / name)
    for name in names:
        for path in (n1 / name, n2 / name):
            expect(as_nobody(path) == "EACCES", f"refused by the name {name}")
    os.chmod(n1 / "safe", 0o777)
    os.setxattr(n2 / "open/link", TTL, b"1h")
    names += ("open/later",)
    os.link(n3 / "safe/file", n3 / "open/later")
    expect(all(left_s(n1 / name) > 3000 for name in names), "every name has the time to live, even a later one")
    os.removexattr(n1 / "open/later", TTL)
    expect([errno_of(os.getxattr, n3 / name, TTL) for name in names] == [errno.ENODATA] * 4,
           "removing the time to live affects all names")
    expect(as_nobody(n2 / "open/link") == "", "a user who could unlink all names may set the time")
    for path in (node / name for node in cluster for name in names):
        until(lambda path=path: not os.path.lexists(path), 30, f"{path} is removed")


def invalid_times_to_live_are_refused(cluster):
    save(cluster[1] / "plain", "x")
    for value in (b"", b"0", b"-3s", b"soon", b"9" * 80):
        expect(errno_of(os.setxattr, cluster[1] / "plain", TTL, value) == errno.EINVAL, f"{value} is refused")
    os.makedirs(cluster[1] / "directory", exist_ok=True)
    expect(errno_of(os.setxattr, cluster[1] / "directory", TTL, b"5s") == errno.EISDIR, "a directory is refused")
    expect(sh("getfattr -d -m - plain | grep -c ttl || true", cwd=cluster[1].mount).strip() == "0",
           "listings of attributes do not show it")


if __name__ == "__main__":
    run(Cluster(3), a_file_is_removed_when_its_time_is_over, a_file_that_is_renewed_stays,
        only_users_who_can_unlink_a_file_can_make_it_expire, a_file_expires_with_all_its_names,
        invalid_times_to_live_are_refused, needs=["etcdctl", "getfattr"],
        essential=[a_file_is_removed_when_its_time_is_over])
