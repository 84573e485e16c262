# SPDX-License-Identifier: Apache-2.0
"""The ways in which a change enters the cluster. Each makes one random change to an application, and the equivalent
change to the application's reference copy on tmpfs."""

import os
import subprocess

from lib.harness import BUILDDIR, expect, scaled, until
from promise import edits, files
from promise.site import SECONDS, encoded


def mount(trial, app):
    trial.edit_reference(app, edits.ALL)(f"{trial.site.writer.mount}{app.key}")


def watched_mount(trial, app):
    """On the follower, the events of this change mix with those that are still being replayed."""
    trial.edit_reference(app, edits.ALL)(f"{trial.site.follower.mount}{app.key}")


def etcd_api(trial, app):
    before = app.entries
    trial.edit_reference(app, edits.OF_KEYS)
    requests = [{"request_put": encoded(key=f"{app.key}/{name}", value=value)}
                for name, value in files.without_directories(app.entries).items() if before.get(name) != value]
    for name in sorted(before.keys() - app.entries.keys()):
        key = f"{app.key}/{name}"
        keys = encoded(key=f"{key}/", range_end=f"{key}0") if before[name] == files.DIRECTORY else encoded(key=key)
        requests.append({"request_delete_range": keys})
    trial.site.call("kv/txn", success=requests)


def apply(trial, app):
    trial.edit_reference(app, edits.OF_CONTENT)
    app.last_edit = ()  # Like rsync, the command copies only the result.
    command = trial.chance.choice([["apply"], ["apply", "--archive"], ["import"]])
    app.changes[-1] += f" ({' '.join(command)})"
    if os.listdir(app.reference):
        trial.site.writer.etcfs(*command, "--delete", "--yes", "--to", app.key, app.reference)
    else:  # --delete refuses an empty source.
        top = f"{trial.site.writer.mount}{app.key}"
        trial.site.writer.etcfs("together", top, "find", top, "-mindepth", "1", "-delete")


def together(trial, app):
    """The command only waits, while this process edits the command's private copy through /proc."""
    edit, node = trial.edit_reference(app, edits.INSIDE_APPLICATION), trial.site.writer
    top = f"{node.mount}{app.key}"
    command = [BUILDDIR / "etcfs", "--data-dir", node.data, "together", top, "sh", "-c", "echo $$; read _"]
    with subprocess.Popen(command, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT) as process:
        edit(f"/proc/{int(process.stdout.readline())}/root{top}")
        output = process.communicate("\n", scaled(SECONDS))[0]
    expect(process.returncode == 0, f"etcfs together has failed: {output}")


def restore(trial, app):
    revision, entries = trial.chance.choice(app.versions)
    app.changes[-1] += f" revision {revision}"
    edits.mirror(app.reference, entries)
    app.entries = files.tree(app.reference)
    trial.site.writer.etcfs("restore", "--yes", "--at", revision, app.key)


def expiry(trial, app):
    """The file disappears several seconds later. Call wait_expired() before changing the application again."""
    if present := [name for name in edits.FILES if name in app.entries]:
        name = trial.chance.choice(present)
        trial.edit_reference(app, [edits.delete], [name])
        os.setxattr(f"{trial.site.writer.mount}{app.key}/{name}", "user.etcfs.ttl", b"1s")


def wait_expired(trial, app):
    paths = [f"{trial.site.writer.mount}{app.key}/{name}" for name in edits.FILES if name not in app.entries]
    until(lambda: not any(map(os.path.exists, paths)), SECONDS, f"the file in {app.key} has expired")


# Commands are chosen less often, because starting a process costs more than the rest of a change.
REMOTE = [*[mount] * 5, *[etcd_api] * 2, apply, together, restore]
ALL = [*REMOTE, watched_mount, watched_mount]
