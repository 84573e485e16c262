# SPDX-License-Identifier: Apache-2.0
"""Runs the watchers of all applications on one filesystem."""

import select
import threading
import time

from lib.harness import Worker
from promise import files
from promise.inotify import Inotify
from promise.site import MARK

IDLE_SECONDS, READ_PAUSE_SECONDS = 0.1, 0.002


class Programs:
    """These watchers handle their events only when problems() is called."""

    def __init__(self, root):
        self.root, self.inotify, self.lock, self.watchers = root, Inotify(), threading.Lock(), {}

    def start(self, app, choices):
        """Starts or restarts some of an application's watchers."""
        with self.lock:
            self.inotify.dispatch()
            for kind, path in choices:
                if previous := self.watchers.get((app, (kind, path))):
                    previous.quit()
                watcher = self.watchers[app, (kind, path)] = kind(self.inotify, f"{self.root}{app.key}", path)
                watcher.start()

    def problems(self, app):
        """Describes each of the application's watchers that is out of date without an excuse."""
        found = {}
        with self.lock:
            self.inotify.dispatch()
            for choice in app.choices:
                watcher = self.watchers[app, choice]
                watcher.ensure_started()
                if choice not in app.excused and (problem := watcher.problem(app)):
                    found[choice] = f"{watcher} {problem}; its last events: {', '.join(watcher.last_events)}"
        return found

    def stop(self):
        self.inotify.close()


class RunningPrograms(Programs):
    """These watchers handle their events immediately, in a thread. Another thread reads and lists on request."""

    def __init__(self, root):
        super().__init__(root)
        self.errors = []  # These fail the test, unless the mount was lost.
        self._reading, self._should_read = [], threading.Event()
        self.inotify.add(f"{root}{MARK}", ["MODIFY"], lambda *_: None)  # Site.wait_replayed() needs it replayed.
        self._workers = [Worker(self._watch), Worker(self._read)]

    def _watch(self):
        if select.select([self.inotify.fd], [], [], IDLE_SECONDS)[0]:
            with self.lock:
                self._try(self.inotify.dispatch)

    def read(self, paths):
        """Makes the reader visit these paths, instead of those that it has not visited yet."""
        self._reading = list(paths)
        self._should_read.set()

    def _read(self):
        self._should_read.wait(IDLE_SECONDS)
        self._should_read.clear()
        while paths := self._reading:
            path = f"{self.root}{paths.pop()}"
            if self._try(files.entry, path) == files.DIRECTORY:
                self._try(files.names, path)
            time.sleep(READ_PAUSE_SECONDS)

    def _try(self, call, *arguments):
        try:
            return call(*arguments)
        except OSError as error:
            self.errors.append(f"{call.__name__}{arguments}: {error}")
            return None

    def stop(self):
        for worker in self._workers:
            worker.stop()
        super().stop()
