#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The temporary files of editors never become keys in the directories of Kubernetes, not even for a moment."""

import errno
import os

from lib import etcdctl
from lib.cluster import SteadyCluster
from lib.harness import errno_of, expect, load, save, sh
from lib.runner import run

FOLDER = "registry/configmaps/default"
NAMES = ".app.swp", ".#app", "#app#", "app~", "app.save", "app.bak", "app.tmp", "4913"


def _changed_by(node, command):
    """The keys that a command changes beside a new object."""
    first = etcdctl.put(node, f"/{FOLDER}/app", b"old\n")
    sh(command, cwd=node / FOLDER, env={"HOME": str(node.folder)})
    etcdctl.put(node, "/registry/end", b"end")
    return [event["key"] for event in etcdctl.watched(node, "/registry/", first + 1, "/registry/end")][:-1]


def vim_saves_only_the_object(cluster):
    for options in ("", "backupcopy=no", "backupcopy=yes backup"):
        vim = f"vim.tiny -u NONE -i NONE -N -T dumb --not-a-term --cmd 'set directory=.,~ backupdir=.,~ {options}'"
        keys = _changed_by(cluster[1], f"{vim} -c s/old/new/ -c wq app")
        expect(set(keys) == {f"/{FOLDER}/app"} and load(cluster[1] / FOLDER / "app") == "new\n", f"{options}: {keys}")


def programs_that_replace_the_file_change_nothing(cluster):
    for command in ("sed -i s/old/new/ app", "perl -i -pe s/old/new/ app", "mktemp -p . appXXXXXX"):
        keys = _changed_by(cluster[1], f"({command} 2>&1 || true) | grep 'Permission denied'")
        expect(not keys, f"{command} changed {keys}")


def no_call_makes_a_temporary_name(cluster):
    node = cluster[1]
    for top in ("registry", "kubernetes.io", "openshift.io"):
        etcdctl.put(node, f"/{top}/pods/app", b"object")
        for name in NAMES:
            old, new = node / top / "pods/app", node / top / "pods" / name
            errors = [errno_of(save, new, ""), errno_of(os.mknod, new),
                      *(errno_of(call, old, new) for call in (os.symlink, os.link, os.rename))]
            expect(set(errors) == {errno.EACCES}, f"{new}: {errors}")


def objects_and_other_directories_are_not_affected(cluster):
    node = cluster[1]
    keys = _changed_by(node, "cp app sed123abc && echo new >app && mv sed123abc system:copy.v1 && rm system:copy.v1")
    expect(f"/{FOLDER}/system:copy.v1" in keys, keys)
    etcdctl.put(node, f"/{FOLDER}/.left.swp", b"from an older release")
    sh("echo more >>.left.swp && rm .left.swp", cwd=node / FOLDER)
    for folder in (node / "registry2", node / "app/registry"):
        folder.mkdir(parents=True)
        for name in NAMES:
            save(folder / name, "")
        sh("sed -i s/a/b/ 4913", cwd=folder)


if __name__ == "__main__":
    run(SteadyCluster(1), vim_saves_only_the_object, programs_that_replace_the_file_change_nothing,
        no_call_makes_a_temporary_name, objects_and_other_directories_are_not_affected,
        needs=["etcdctl", "perl", "vim.tiny"])
