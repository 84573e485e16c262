# SPDX-License-Identifier: Apache-2.0
"""Runs rounds of random changes, and checks after each round that every watcher has loaded the current files.

Every change is also made to a reference copy on tmpfs, which has the same watchers. If one of those is out of date
after any change, that kind of program cannot follow this change on a local disk either. It is then excused for the rest
of the round, and restarted everywhere. The seed determines the changes and the excuses, but not the timing."""

import collections
import contextlib
import os
import random
import tempfile
import time

from lib.faults import health
from lib.harness import Failure, until
from promise import edits, files, watchers
from promise.programs import Programs, RunningPrograms
from promise.site import ROOT, SECONDS

APPS, APPS_PER_BURST, CHANGES_PER_BURST = 12, 5, 10
VERSIONS_KEPT, CHANGES_SHOWN, READS_PER_CHANGE = 4, 8, 8
EVENT_SECONDS = 10


class App:
    """The configuration directory of one application."""

    def __init__(self, key, reference, choices):
        self.key, self.reference = key, reference
        self.choices, self.excused = choices, set()  # Both contain items of watchers.CHOICES.
        self.entries = files.tree(reference)
        self.versions = []  # These pairs of a revision and its entries can be restored.
        self.touch_times = {}  # This names a file if the latest change was to touch it.
        self.last_edit = ()  # This has the edit and the file name of the latest change, if the cluster saw that edit.
        self.changes = collections.deque(maxlen=CHANGES_SHOWN)


class Trial(contextlib.ExitStack):
    def __init__(self, site, seed, allowed_edits=edits.ALL):
        super().__init__()
        self.allowed_edits = allowed_edits
        self.site, self.seed, self.chance = site, seed, random.Random(seed)
        self.counts, self.changed, self.programs = collections.Counter(), set(), {}

    def __enter__(self):
        self.reference = Programs(self.enter_context(tempfile.TemporaryDirectory(prefix="etcfs-test.", dir="/dev/shm")))
        self.callback(self._stop)
        parent = os.path.basename(tempfile.mkdtemp(dir=f"{self.site.writer.mount}{ROOT}"))
        self.apps = [self._new_app(f"{ROOT}/{parent}/{number}", number) for number in range(APPS)]
        self.site.writer.etcfs("apply", "--to", f"{ROOT}/{parent}", f"{self.reference.root}{ROOT}/{parent}")
        revision = self.site.wait_replayed()
        for app in self.apps:
            app.versions.append((revision, app.entries))
            self.reference.start(app, app.choices)
        for node in self.site.watching:
            self._start_programs(node)
        return self

    def _new_app(self, key, number):
        """The number of watchers varies, because one program's watches and reads can hide a bug from another."""
        edits.populate(f"{self.reference.root}{key}", "v0")
        count = (1, 3, 6, len(watchers.CHOICES))[number % 4]
        return App(key, f"{self.reference.root}{key}", self.chance.sample(watchers.CHOICES, count))

    def _start_programs(self, node):
        self.programs[node] = RunningPrograms(str(node.mount))
        for app in self.apps:
            self.programs[node].start(app, app.choices)

    def _stop(self):
        for programs in (self.reference, *self.programs.values()):
            programs.stop()
        print(f"     seed {self.seed}:", ", ".join(f"{name} {count}" for name, count in sorted(self.counts.items())))

    def restart_after_lost_mount(self, node):
        until(lambda: "lost its mount" in str(health(node)["findings"]), SECONDS, "health reports the lost mount")
        self.counts["lost mounts"] += 1
        self.programs.pop(node).stop()
        self.site.wait_replayed()
        self._start_programs(node.wait_ready())

    def edit_reference(self, app, choices, names=edits.FILES + edits.TOP_FILES):
        """Makes a random edit on tmpfs. Returns a function that repeats it in another copy of the directory."""
        edit = self.chance.choice([edit for edit in choices if edit in self.allowed_edits])
        name, text = self.chance.choice(names), f"v{self.counts['changes']}"
        app.changes[-1] += f" {edit.__name__} {name}"
        app.last_edit = (edit, name)
        if edit is edits.touch:
            app.touch_times[name] = time.monotonic()
        edit(app.reference, name, text)
        app.entries = files.tree(app.reference)
        return lambda top: edit(top, name, text)

    def change(self, app, entrance):
        self.counts["changes"] += 1
        self.changed.add(app)
        app.changes.append(f"v{self.counts['changes']} in round {self.counts['rounds']}: {entrance.__name__}")
        app.touch_times.clear()
        app.last_edit = ()
        names = ["", *app.entries]
        for node in self.site.watching:
            if self.chance.random() < 0.5:
                self.programs[node].read(f"{app.key}/{name}" for name in self.chance.choices(names, k=READS_PER_CHANGE))
        entrance(self, app)
        app.excused.update(self.reference.problems(app))

    def change_some(self, entrances):
        for app in self.chance.choices(self.chance.sample(self.apps, APPS_PER_BURST), k=CHANGES_PER_BURST):
            self.change(app, self.chance.choice(entrances))

    def run_round(self, make_changes):
        self.counts.update(["rounds", make_changes.__name__])
        make_changes(self)
        revision = self.site.wait_replayed()
        # The report of a close has no revision, and a reader that has a deleted file open delays its DELETE_SELF.
        try:
            until(lambda: not self._problems(), EVENT_SECONDS,
                  f"all watchers follow round {self.counts['rounds']} ({make_changes.__name__}) of seed {self.seed}")
        except Failure as failure:
            raise Failure("\n".join([str(failure), *self._problems()])) from None
        for app in self.changed:
            self.counts.update({"watchers checked": len(app.choices) - len(app.excused),
                                "watchers excused": len(app.excused)})
            app.versions = [*app.versions, (revision, app.entries)][-VERSIONS_KEPT:]
            for programs in (self.reference, *self.programs.values()):
                programs.start(app, app.excused)
            app.excused.clear()
        self.changed.clear()

    def _problems(self):
        lines = [f"{node.name}: {error}" for node, programs in self.programs.items() for error in programs.errors]
        for app in self.changed:
            found = [f"{node.name}: {problem}" for node, programs in self.programs.items()
                     for problem in programs.problems(app).values()]
            if found:
                lines += [*found, f"  the last changes of {app.key}: {'; '.join(app.changes)}"]
        return lines
