#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The private views of --check and etcfs together cover every mount of their files."""

import contextlib
import shlex

from lib.harness import expect, load
from lib.runner import run
from lib.synced import Site

# The mounts of the file /app/sub/conf: of the root, the directory, a subdirectory (read-only), and the file itself.
VIEWS = "/etc/all/app/sub/conf", "/etc/app/sub/conf", "'/etc/sub dir/conf'", "/etc/default/conf"
BIND = ("mount --bind $M all; mount --bind $M/app app; mount --bind -o ro $M/app/sub 'sub dir'; "
        "mount --bind $M/app/sub/conf default/conf; mount --bind $M/other other; "
        "mount --bind $M/app hidden/app; mount -t tmpfs none hidden; export TMPDIR=$ROOT")
EDIT = "VISUAL='sed -i s/old/new/' etcfs edit"


@contextlib.contextmanager
def _bound(site):
    """Yields a function that runs a script on a machine with these mounts. $M is the node's own mount."""
    with site.machines(1) as (machine,):
        top = f"export M={site[1].mount}"
        machine.sh(f"{top}; mkdir -p $M/app/sub $M/other all app 'sub dir' other hidden/app; "
                   "echo old >$M/app/sub/conf; touch default/conf")
        yield lambda script, status=0: machine.sh(f"{top}; {BIND}; {script}", status)


def a_check_sees_the_change_in_every_mount(site):
    with _bound(site) as shell:
        check = shlex.quote(f"cat $M/app/sub/conf {' '.join(VIEWS)}; ls /etc/hidden; false")
        for command in (f"{EDIT} --check {check} /etc/app/sub/conf",
                        f"echo new >new; etcfs apply --check {check} --to /app/sub/conf new",
                        f"etcfs together --check {check} /etc/app sed -i s/old/new/ /etc/app/sub/conf",
                        f"etcfs together --check {check} $M/app sed -i s/old/new/ /etc/app/sub/conf"):
            said = shell(command, status=1)
            expect(said.startswith("new\n" * 5 + "etcfs: the check"), f"{command}: {said}")
        expect(load(site[1] / "app/sub/conf") == "old\n", "nothing was saved")
        gone = shlex.quote(" && ".join(f"test ! -e {view}" for view in VIEWS))
        shell(f"etcfs together --dry-run --check {gone} $M/app rm -r $M/app/sub")
        shell(f"mkdir -p empty/sub; etcfs apply --yes --delete --check {gone} --to /app empty")


def a_check_sees_a_bind_mount_of_a_synced_directory(site):
    with _bound(site) as shell:
        shell("mkdir synced jail; echo old >synced/conf; etcfs sync add --yes /etc/synced; mount --bind synced jail; "
              f"{EDIT} --check 'grep new /etc/jail/conf' /etc/synced/conf")


def together_shows_its_copy_in_every_mount(site):
    with _bound(site) as shell:
        for directory in "$M/app", "/etc/app":
            script = shlex.quote(f"echo new >sub/conf; cat $M/app/sub/conf {' '.join(VIEWS)}; "
                                 "touch /etc/other/x /etc/all/x $M/x '/etc/sub dir/x'; exit 9")
            said = shell(f"cd all/app; etcfs together {directory} sh -c {script}", status=9)
            expect(said.startswith("new\n" * 5) and said.count("Read-only file system") == 4, said)
            expect(load(site[1] / "app/sub/conf") == "old\n", "a failed command has changed nothing")
        before = int(site[1].status()["revision"])
        shell("etcfs together $M/app sh -c 'echo a >/etc/app/a; echo b >/etc/all/app/b'")
        expect(int(site[1].status()["revision"]) == before + 1, "writes through two mounts make one revision")
        expect(load(site[1] / "app/a") + load(site[1] / "app/b") == "a\nb\n", "both were saved")


def a_mount_of_a_deleted_directory_is_ignored(site):
    with _bound(site) as shell:
        shell("rm -r $M/app/sub; mkdir $M/app/sub; etcfs together $M/app sh -c 'echo old >/etc/app/sub/conf'; "
              f"{EDIT} --check 'grep new /etc/app/sub/conf' /app/sub/conf")


def together_refuses_to_hide_a_mount_inside_a_bind_mount(site):
    with _bound(site) as shell:
        said = shell("mount -t tmpfs none app/sub; etcfs together $M/app true", status=1)
        expect("/etc/app/sub is a separate mount" in said, said)


if __name__ == "__main__":
    run(Site(1), a_check_sees_the_change_in_every_mount, a_check_sees_a_bind_mount_of_a_synced_directory,
        together_shows_its_copy_in_every_mount, together_refuses_to_hide_a_mount_inside_a_bind_mount,
        a_mount_of_a_deleted_directory_is_ignored, needs=["unshare"])
