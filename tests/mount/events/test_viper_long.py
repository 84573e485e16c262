#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A real Go program that uses viper follows each way of changing its file, on a follower and on an observer. viper
stops watching for good if its file is reported as deleted. Building the program needs Go and its module proxy."""

import contextlib
import shutil
from pathlib import Path

from lib.harness import BUILDDIR, Failure, Skip, load, sh, spawn, until
from lib.runner import run
from promise import faults
from promise.site import ROOT, Site, encoded, revision
from test_promise import NEEDS

VIPER = "github.com/spf13/viper@v1.21.0"
PROGRAM = BUILDDIR / "tests/mount/events/viper/viper_watch"
BUILD_SECONDS, EVENT_SECONDS = 1200, 20

# These scripts run in the application's directory, whose path in the cluster is $KEY. They set the version to $V.
OVERWRITE = 'echo "version: $V" >app.yaml'
SED = 'sed -i "s/: .*/: $V/" app.yaml'
LINK = 'echo "version: $V" >$V.yaml; ln -s $V.yaml new; mv new app.yaml'
VOLUME = ('old=$(readlink ..data || :); mkdir ..$V; echo "version: $V" >..$V/app.yaml; ln -s ..$V new; '
          'mv -T new ..data; test -L app.yaml || ln -s ..data/app.yaml .; rm -rf $old')


def _together(script):
    return f"$ETCFS together $PWD sh -ec '{script}'"


def _upload(command, script):
    return f"rm -rf $COPY; cp -a . $COPY; cd $COPY; {script}; $ETCFS {command} --yes --delete --to $KEY ."


# Each way has a script that creates the file, and one that changes it.
WAYS = {
    "a_save_in_place": (OVERWRITE, OVERWRITE),
    "sed": (OVERWRITE, SED),
    "a_save_with_a_backup": (OVERWRITE, f"mv app.yaml app.yaml~; {OVERWRITE}; rm app.yaml~"),
    "a_swapped_link": (LINK, LINK),
    "a_kubernetes_volume": (VOLUME, VOLUME),
    "put": (OVERWRITE, '$ETCFS put $KEY/app.yaml "version: $V"'),
    "edit": (OVERWRITE, 'VISUAL="sed -i s/[0-9]/$V/" $ETCFS edit $KEY/app.yaml'),
    "together_in_place": (OVERWRITE, _together(OVERWRITE)),
    "together_with_sed": (OVERWRITE, _together(SED)),
    "together_with_a_swapped_link": (LINK, _together(LINK)),
    "together_with_a_kubernetes_volume": (VOLUME, _together(VOLUME)),
    "apply": (OVERWRITE, _upload("apply", SED)),
    "apply_with_archive": (OVERWRITE, _upload("apply --archive", SED)),
    "apply_with_a_swapped_link": (LINK, _upload("apply", LINK)),
    "apply_with_a_link_in_place_of_the_file": (OVERWRITE, _upload("apply", LINK)),
    "import": (OVERWRITE, _upload("import", SED)),
}


def build():
    if not shutil.which("go"):
        raise Skip("Go is not installed, so no real viper program was tested")
    shutil.rmtree(PROGRAM.parent, ignore_errors=True)
    PROGRAM.parent.mkdir(parents=True)
    shutil.copy(Path(__file__).parent / "watchers/viper_watch.go", PROGRAM.parent)
    try:
        sh(f"go mod init {PROGRAM.name} && go get {VIPER}", cwd=PROGRAM.parent, seconds=BUILD_SECONDS)
    except Failure as failure:
        raise Skip(f"Go cannot fetch {VIPER}, so no real viper program was tested: {failure}") from None
    sh("CGO_ENABLED=0 go build -buildvcs=false", cwd=PROGRAM.parent, seconds=BUILD_SECONDS)


class Application:
    def __init__(self, site, name):
        self.site, self.key = site, f"{ROOT}/{name}"
        self.logs = {node: node.folder / f"{name}.log" for node in site.watching}

    def change(self, script, version):
        node = self.site.writer
        sh(f"set -e; mkdir -p .$KEY; cd .$KEY; {script}", cwd=node.mount,
           env={"V": str(version), "KEY": self.key, "COPY": str(node.folder / "copy"),
                "ETCFS": f"{BUILDDIR / 'etcfs'} --data-dir {node.data}"})

    def wait_loaded(self, version):
        for node, log in self.logs.items():
            until(lambda log=log: load(log).endswith(f"loaded {version}\n"), EVENT_SECONDS,
                  f"the program on {node.name} has loaded version {version}")


@contextlib.contextmanager
def _running(site, name, create=OVERWRITE):
    """Starts the programs with version 0. At the end, checks that they are still watching."""
    app = Application(site, name)
    app.change(create, 0)
    site.wait_replayed()
    with contextlib.ExitStack() as stack:
        for node, path in app.logs.items():
            with open(path, "w", encoding="utf-8") as log:
                stack.callback(stack.enter_context(spawn([PROGRAM, f"{node.mount}{app.key}/app.yaml"], log)).kill)
        app.wait_loaded(0)
        yield app
        site.wait_replayed()
        app.change(SED, "last")
        app.wait_loaded("last")


def _case(name, create, change):
    def case(site):
        with _running(site, name, create) as app:
            for version in 1, 2, 3:
                app.change(change, version)
                app.wait_loaded(version)
    case.__name__ = f"viper_follows_{name}"
    return case


def viper_follows_an_etcd_client(site):
    with _running(site, "client") as app:
        site.call("kv/put", **encoded(key=f"{app.key}/app.yaml", value="version: 1"))
        app.wait_loaded(1)


def viper_follows_restore(site):
    with _running(site, "restore") as app:
        first = revision(site.writer)
        for script in OVERWRITE, SED, LINK:
            app.change(script, 1)
            app.wait_loaded(1)
            site.writer.etcfs("restore", "--yes", "--at", first, app.key)
            app.wait_loaded(0)


def viper_follows_a_snapshot(site):
    with _running(site, "snapshot") as app:
        with faults.catching_up_by_snapshot(site):
            app.change(SED, 1)
        app.wait_loaded(1)


if __name__ == "__main__":
    run(Site(), *(_case(name, *scripts) for name, scripts in WAYS.items()), viper_follows_an_etcd_client,
        viper_follows_restore, viper_follows_a_snapshot, needs=NEEDS, prepare=build)
