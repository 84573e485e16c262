# SPDX-License-Identifier: Apache-2.0
"""The kinds of rounds. Each makes some changes while something happens to the watching nodes, and returns when these
nodes work again."""

import contextlib
import itertools
import os
import signal
import time

from lib import restarts
from lib.harness import Skip, until
from promise import edits, entrances, files
from promise.site import ROOT, SECONDS, encoded, metric, revision

INITIAL_PID_NAMESPACE = "pid:[4026531836]"
SEES_ALL_PROCESSES = os.readlink("/proc/self/ns/pid") == INITIAL_PID_NAMESPACE
NO_SCAN = "this container shows only its own processes, so the daemon does not scan /proc for watchers"


def no_fault(trial):
    trial.change_some(entrances.ALL)


def idle_watchers(trial):
    """The follower assumes that recently used files are watched. This waits until it has stopped doing so for a file
    that it has just read, because from then on it knows of the watchers only through its scan of /proc. The observer
    reads locally, and so replays every change.

    This must come before the first reload or crash. A daemon that has taken over a mount also replays every change if
    the machine has a process that it may not inspect."""
    if not SEES_ALL_PROCESSES:
        raise Skip(NO_SCAN)
    site, key = trial.site, f"{ROOT}/unwatched"

    def skips_change():
        skipped = metric(site.follower, "etcfs_replay_unseen_total")
        site.call("kv/put", **encoded(key=key))
        site.wait_replayed()
        return metric(site.follower, "etcfs_replay_unseen_total") > skipped

    site.call("kv/put", **encoded(key=key))
    files.content(f"{site.follower.mount}{key}")
    until(skips_change, SECONDS, "the follower skips a change that nobody watches")
    for app in trial.apps:
        trial.change(app, trial.chance.choice(entrances.REMOTE))


def expiry(trial):
    for app in trial.apps:
        trial.change(app, entrances.expiry)
    for app in trial.apps:
        entrances.wait_expired(trial, app)


def late_replay(trial):
    """The events are raised only after all changes, when some programs have already looked up the new state."""
    with trial.site.follower.without_replay(), trial.site.observer.without_replay():
        trial.change_some(entrances.REMOTE)
        for node, app, name in itertools.product(trial.site.watching, trial.apps, edits.FILES):
            if app in trial.changed and trial.chance.random() < 0.5:
                files.content(f"{node.mount}{app.key}/{name}")


def _replace_daemons(trial, number):
    for node in trial.site.watching:
        restarts.wait_settled(node)
    daemons = [(node, node.daemon_pid(), restarts.serves(node)) for node in trial.site.watching]
    trial.change_some(entrances.REMOTE)
    for _, pid, _ in daemons:
        os.kill(pid, number)
    trial.change_some(entrances.REMOTE)
    for node, _, served in daemons:
        restarts.wait_served(node, served)


def reload(trial):
    _replace_daemons(trial, signal.SIGUSR2)


def crash(trial):
    _replace_daemons(trial, signal.SIGKILL)


def crash_in_reload(trial):
    """This is the only fault that may lose the mount."""
    node = trial.chance.choice(trial.site.watching)
    restarts.wait_settled(node)
    pid, mounts = node.daemon_pid(), node.logged(" mounted ")
    stops, crashes = node.logged(" stopping "), node.logged("daemon_crashed")
    trial.change_some(entrances.REMOTE)
    os.kill(pid, signal.SIGUSR2)
    node.wait_logged(" stopping ", stops)
    time.sleep(trial.chance.uniform(0, 0.3))
    os.kill(pid, signal.SIGKILL)
    trial.change_some(entrances.REMOTE)
    node.wait_logged("daemon_crashed", crashes)
    until(lambda: " serving " in node.log.read_text(errors="replace").rpartition("daemon_crashed")[2], SECONDS,
          f"{node.name} serves again")
    if node.logged(" mounted ") > mounts:
        trial.restart_after_lost_mount(node)


def partition(trial):
    trial.change_some(entrances.REMOTE)
    with trial.site.partitioned():
        trial.change_some(entrances.REMOTE)


def snapshot(trial):
    with catching_up_by_snapshot(trial.site):
        for _ in range(5):
            trial.change_some(entrances.REMOTE)
    for app in trial.apps:
        app.versions = [(revision(trial.site.writer), app.entries)]


@contextlib.contextmanager
def catching_up_by_snapshot(site):
    """The watching nodes are away until the others have discarded the changes, so they only learn the net result."""
    installed = [node.logged(" snapshot_installed ") for node in site.watching]
    with site.partitioned():
        for node in site.watching:
            site.close_connections(node)  # Otherwise, TCP would deliver the changes after the partition.
        yield
        last = site.writer.status()["applied"]
        site.writer.etcfs("compact", "--yes")
        until(lambda: site.writer.members()[site.writer.name]["first_index"] > last, SECONDS, "the log is trimmed")
    for node, before in zip(site.watching, installed, strict=True):
        node.wait_logged(" snapshot_installed ", before, SECONDS)
