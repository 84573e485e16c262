#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Changes after which a watcher could be left with an old file: replacements, deleted directories, and closes that save
nothing. n1 makes the changes, and the watcher is on n2."""

import contextlib
import itertools
import os
import signal
from concurrent.futures import ThreadPoolExecutor

from lib import lost_events
from lib.cluster import FaultyCluster, SteadyCluster
from lib.harness import expect, load, save, scaled, sh, until
from lib.metrics import Metrics
from lib.recorder import Recorder
from lib.restarts import crash, restart, wait_settled
from lib.runner import Group, run_groups

SECONDS = 20
LINES_SHOWN = 40
LONG_NAME = "n" * 300
TREE = "mkdir -p marks d/sub; echo old | tee d/file d/sub/inner; ln -s file d/link"
WATCHED = {"top": ".", "d": "d", "file": "d/file", "sub": "d/sub", "inner": "d/sub/inner"}
ALL_DELETED = ["top DELETE|ISDIR d", *(f"{label} DELETE_SELF" for label in WATCHED if label != "top")]
NUMBERS = itertools.count()


class Scene:
    """A new tree, with watches on n2."""

    def __init__(self, cluster, more="true"):
        self.writer, self.watcher, name = cluster[1], cluster[2], f"scene{next(NUMBERS)}"
        self.key, self.there, self.here = f"/{name}", cluster[1] / name, cluster[2] / name
        sh(f"mkdir {self.there}; cd {self.there}; {TREE}; {more}")
        cluster.wait_applied()
        self.recorder = Recorder({label: self.here / path for label, path in WATCHED.items()}, self.here / "marks")
        self.recorder.begin(self.there / "marks")

    def together(self, script):
        self.writer.etcfs("together", self.there, "sh", "-c", f"cd {self.there}; {script}")

    @contextlib.contextmanager
    def delayed(self):
        """Keeps the events of the block in the queue, behind one that the stopped helper has been given."""
        helper, = self.watcher.helpers()
        os.kill(helper, signal.SIGSTOP)
        try:
            save(self.there / "first", "")
            yield
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.kill(helper, signal.SIGCONT)

    def events(self):
        return [line.split(" cookie=")[0] for line in self.recorder.lines]

    def expect(self, *wanted, never=()):
        try:
            until(lambda: set(wanted) <= set(self.events()), SECONDS, f"the watcher gets {wanted}")
        finally:
            print(self.recorder.end(self.there / "marks")[:LINES_SHOWN])
        expect(not set(never) & set(self.events()), f"the watcher gets none of {never}")

    def expect_replaced(self, *more):
        self.expect("d MOVED_TO file", "d CLOSE_WRITE file", "file DELETE_SELF", *more, never=["d DELETE file"])
        expect(load(self.here / "d/file") == load(self.there / "d/file") == "new\n", "both nodes have the new file")
        expect(sorted(os.listdir(self.here / "d")) == ["file", "link", "sub"], "no other name has appeared")


def a_swapped_directory_is_reported_in_its_parent(cluster):
    for script in ("cp -a sub new; echo new > new/inner; mv sub old; mv new sub", "rm -r sub; mkdir sub",
                   "mkdir -m 700 new; echo new > new/inner; rm -r sub; mv new sub"):
        scene = Scene(cluster)
        held = os.open(scene.here / "d/sub", os.O_PATH)
        scene.together(f"cd d; {script}")
        until(lambda scene=scene: "d ATTRIB|ISDIR sub" in scene.events(), SECONDS, "the swap is replayed")
        path = os.readlink(f"/proc/self/fd/{held}")
        os.close(held)
        expect(path == str(scene.here / "d/sub"), f"a program in the directory keeps its path: {path}")
        save(scene.here / "d/sub/later", "")
        scene.expect("d CREATE|ISDIR sub", "d MOVED_TO|ISDIR sub", "sub CREATE later",
                     never=["sub MOVE_SELF", "sub DELETE_SELF", "top MOVED_TO|ISDIR d"])


def a_swapped_implicit_directory_is_reported(cluster):
    scene = Scene(cluster)
    scene.writer.etcfs("put", f"{scene.key}/d/implicit/key", "old")
    scene.together("rm -r d/implicit; mkdir d/implicit")
    scene.expect("d MOVED_TO|ISDIR implicit")
    expect(os.listdir(scene.here / "d/implicit") == [], "the new directory is empty")


def other_changes_of_a_directory_are_no_swap(cluster):
    scene = Scene(cluster)
    scene.together("rm -r d/sub; mkdir d/sub; echo new > d/sub/inner")
    scene.together("chmod 700 d/sub; sed -i s/new/newer/ d/sub/inner")
    scene.together("cp -a d/sub same; rm -r d/sub; mv same d/sub; echo new > d/file")
    scene.expect("d CLOSE_WRITE file")
    expect(scene.events().count("d MOVED_TO|ISDIR sub") == 1, "only the first command has swapped the directory")


def the_last_duplicate_of_a_descriptor_closes_the_renamed_file(cluster):
    scene = Scene(cluster)
    sh("exec 3>new 4<>file; echo x >&3; echo x >&4; mv new final; mv file sub; exec 3>&- 4>&-", cwd=scene.there / "d")
    scene.expect("d CLOSE_WRITE final", "sub CLOSE_WRITE file")
    scene = Scene(cluster)
    sh("(exec >new; echo x >&1; exec 3>&1 3>&-; mv new final)", cwd=scene.there / "d")
    scene.expect("d CLOSE_WRITE final")
    scene = Scene(cluster)
    sh("echo x >closed; mv closed moved", cwd=scene.there / "d")
    scene.expect("d CLOSE_WRITE closed", "d MOVED_TO moved", never=["d CLOSE_WRITE moved"])


def another_open_of_the_file_does_not_delay_a_close(cluster):
    for mode in ("rb", "ab"):
        scene = Scene(cluster)
        with open(scene.there / "d/file", mode):
            save(scene.there / "d/file", "new")
            scene.expect("d CLOSE_WRITE file")


def a_replaced_file_is_renamed_onto_its_name(cluster):
    scene = Scene(cluster)
    scene.together("sed -i s/old/new/ d/file")
    scene.expect_replaced()


def a_file_that_is_changed_in_place_keeps_its_watches(cluster):
    for script in ("echo new >d/file", "touch d/file"):
        scene = Scene(cluster, "ln d/file backup")
        scene.together(script)
        scene.expect("d CLOSE_WRITE file", "file CLOSE_WRITE", "top CLOSE_WRITE backup",
                     never=["file DELETE_SELF", "d MOVED_TO file"])


def each_command_renames_a_link_onto_its_name(cluster):
    source = cluster.folder / "source"
    sh(f"mkdir {source}; ln -s elsewhere {source}/link")
    for change in (lambda: scene.together("ln -sfn elsewhere d/link"),
                   lambda: scene.writer.etcfs("import", source, "--to", f"{scene.key}/d"),
                   lambda: scene.writer.etcfs("apply", source, "--to", f"{scene.key}/d"),
                   lambda: scene.writer.etcfs("restore", "--yes", "--at", load(scene.there / "before").strip(),
                                              f"{scene.key}/d")):
        scene = Scene(cluster, "cat ../.etcfs/revision >before; ln -sfn sub d/link")
        change()
        scene.expect("d MOVED_TO link", never=["d DELETE link"])


def a_deleted_directory_reaches_the_watchers_inside(cluster):
    """The lookup makes the kernel drop the directory before the events are raised."""
    for remove, is_replaced in itertools.product((lambda: scene.writer.etcfs("rm", "-r", f"{scene.key}/d"),
                                                  lambda: sh("rm -r d", cwd=scene.there)), (False, True)):
        scene = Scene(cluster)
        scene.writer.etcfs("put", f"{scene.key}/d/{LONG_NAME}", "")
        with scene.delayed():
            remove()
            if is_replaced:
                sh(TREE, cwd=scene.there)
            cluster.wait_applied()
            sh(f"mount --internal-only -o remount {scene.watcher.mount}")  # With reads=local, nothing else drops it.
            os.path.exists(scene.here / "d/file")
        scene.expect(*ALL_DELETED, "d DELETE file", "sub DELETE inner")


def a_local_rmdir_does_not_swallow_the_events_inside(cluster):
    scene = Scene(cluster)
    held = os.open(scene.here / "d/sub", os.O_PATH)
    with scene.delayed():
        os.unlink(scene.there / "d/sub/inner")
        cluster.wait_applied()
        os.rmdir(scene.here / "d/sub")
    try:
        scene.expect("inner DELETE_SELF")
    finally:
        os.close(held)


@contextlib.contextmanager
def _in_one_batch(node):
    """n2 does not vote, so the cluster continues without it."""
    node.signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.signal(signal.SIGCONT)


def later_changes_in_a_batch_do_not_hide_earlier_ones(cluster):
    replaced, renamed, left, reused = (Scene(cluster) for _ in range(4))
    with _in_one_batch(cluster[2]):
        cluster[1].etcfs("rm", "-r", f"{replaced.key}/d")
        sh(TREE, cwd=replaced.there)
        cluster[1].etcfs("del", f"{renamed.key}/d/file")
        sh("mv d e; echo new >e/file", cwd=renamed.there)
        sh("mkdir -p trash/below; mv d/file trash/below; rm -r trash", cwd=left.there)
        sh("mkdir e; rmdir e; mv d e; echo new >e/file", cwd=reused.there)
    replaced.expect(*ALL_DELETED, "top CREATE|ISDIR d")
    for scene in (renamed, reused):
        scene.expect("d MOVE_SELF", "d CLOSE_WRITE file", never=["d DELETE_SELF"])
    left.expect("d MOVED_FROM file", "file DELETE_SELF")


def a_local_rename_spares_a_directory_that_has_moved_away(cluster):
    """n2 is behind, so its kernel believes that the rename replaces d/sub."""
    scene, stall = Scene(cluster, "mkdir other"), cluster[2].folder / "stall"
    os.unlink(scene.there / "d/sub/inner")
    scene.recorder.wait_mark(scene.there / "marks", "emptied")
    with ThreadPoolExecutor(1) as pool:
        stall.touch()
        try:
            os.rename(scene.there / "d/sub", scene.there / "moved")
            applied = cluster[1].status()["applied"]
            rename = pool.submit(os.rename, scene.here / "other", scene.here / "d/sub")
            until(lambda: cluster[1].status()["applied"] > applied, SECONDS, "n2 has proposed its rename")
        finally:
            stall.unlink()
        rename.result(scaled(SECONDS))
    save(scene.there / "moved/new", "")
    scene.expect("sub CREATE new", never=["sub DELETE_SELF"])


def _stallable_cluster():
    cluster = FaultyCluster()
    cluster.options["reads"] = "local"
    return cluster


def any_change_of_an_open_file_is_followed_by_its_close(cluster):
    for event, change in (("ATTRIB", os.utime), ("ATTRIB", lambda path: os.chmod(path, 0o600)),
                          ("ATTRIB", lambda path: os.setxattr(path, "user.a", b"b")),
                          ("MODIFY", lambda path: os.truncate(path, 1))):
        scene = Scene(cluster)
        with open(scene.there / "d/file", "ab"):
            change(scene.there / "d/file")
            scene.recorder.wait_mark(scene.there / "marks", "changed")
            expect(set(scene.events()) == {f"d {event} file", f"file {event}"}, f"it is still open: {scene.events()}")
        scene.expect("d CLOSE_WRITE file", "file CLOSE_WRITE")


def a_close_needs_no_commit(cluster):
    for script, name, commits in (("touch d/file", "file", 1), ("touch d/twin", "twin", 1),
                                  ("echo new >d/file", "file", 1), ("set -C; : >d/new", "new", 1),
                                  ("set -C; echo new >d/new", "new", 2)):
        scene = Scene(cluster, "ln d/sub/inner d/twin")
        before = int(scene.writer.status()["revision"])
        sh(script, cwd=scene.there)
        until(lambda: f"d CLOSE_WRITE {name}" in scene.events(), SECONDS, f"{script!r} raises CLOSE_WRITE")
        expect(int(scene.writer.status()["revision"]) == before + commits, f"{script!r} makes {commits} revisions")
        scene.expect()


def queued_events_survive_a_reload_and_a_crash(cluster):
    for replace_daemon in (restart, crash):
        replaced, deleted = Scene(cluster), Scene(cluster)
        wait_settled(cluster[2])
        with replaced.delayed():
            replaced.together("sed -i s/old/new/ d/file")
            cluster[1].etcfs("rm", "-r", f"{deleted.key}/d")
            expect(not os.path.exists(deleted.here / "d"), "the directory is gone")
            replace_daemon(cluster[2])
        replaced.expect_replaced("top CREATE first")
        deleted.expect(*ALL_DELETED)


def a_lost_event_is_logged_and_reported(cluster):
    """The helper cannot make its calls on a read-only filesystem."""
    def is_reported():
        return "events were lost" in node.etcfs("status") and "event_lost" in node.etcfs("health", status=None)

    scene, node = Scene(cluster), cluster[2]
    expect(not is_reported(), "nothing is lost yet")
    with lost_events.excused(node):
        node.wait_idle()
        sh(f"mount --internal-only -o remount,ro {node.mount}")
        save(scene.there / "d/file", "new")
        node.wait_logged(f" event_lost path={scene.here}/d/file ")
        sh(f"mount --internal-only -o remount,rw {node.mount}")
    scene.expect()
    expect(Metrics(node).value("etcfs_replay_failed_total") == 1, "the event is counted")
    for replace_daemon in (wait_settled, restart, wait_settled, crash):
        replace_daemon(node)
        until(is_reported, SECONDS, "the loss is reported, although events work again")


if __name__ == "__main__":
    IN_BOTH_MODES = (a_replaced_file_is_renamed_onto_its_name, a_deleted_directory_reaches_the_watchers_inside,
                     a_local_rmdir_does_not_swallow_the_events_inside, a_swapped_directory_is_reported_in_its_parent)
    run_groups(Group(SteadyCluster(2), *IN_BOTH_MODES, a_file_that_is_changed_in_place_keeps_its_watches,
                     each_command_renames_a_link_onto_its_name, later_changes_in_a_batch_do_not_hide_earlier_ones,
                     any_change_of_an_open_file_is_followed_by_its_close, a_close_needs_no_commit,
                     a_swapped_implicit_directory_is_reported, other_changes_of_a_directory_are_no_swap,
                     the_last_duplicate_of_a_descriptor_closes_the_renamed_file,
                     another_open_of_the_file_does_not_delay_a_close),
               Group(SteadyCluster(2, reads="local"), *IN_BOTH_MODES, label="local"),
               Group(_stallable_cluster, a_local_rename_spares_a_directory_that_has_moved_away),
               Group(SteadyCluster(2, supervise=True), queued_events_survive_a_reload_and_a_crash,
                     a_lost_event_is_logged_and_reported))
