# SPDX-License-Identifier: Apache-2.0
"""Models of the ways in which programs watch their configuration. A watcher loads only what an event names, so that an
event for one file cannot make up for a lost event of another."""

import collections
import os
import time

from promise import edits, files

SELF_EVENTS = ("DELETE_SELF", "MOVE_SELF")
EVENTS_SHOWN = 12


class Watcher:
    """Watches `path` in the application directory `top`. All other paths are relative to `top`, too."""

    EVENTS = ()

    def __init__(self, inotify, top, path):
        self.inotify, self.top, self.path = inotify, top, path
        self.watches, self.loaded, self.has_quit = {}, {}, False
        self.last_events = collections.deque(maxlen=EVENTS_SHOWN)

    def __str__(self):
        return f"{type(self).__name__}({self.path})"

    def watch(self, path):
        def listener(event, name):
            subject = os.path.join(path, name) if name else path
            self.last_events.append(f"{event} {subject}")
            self.handle(event, subject)
        if watch := self.inotify.add(os.path.join(self.top, path), self.EVENTS, listener):
            self.watches[path] = watch
        return watch

    def forget(self, path=""):
        """Drops the watches and the loaded files at and below a path."""
        prefix = os.path.join(path, "")
        for watched in [name for name in self.watches if f"{name}/".startswith(prefix)]:
            self.inotify.remove(self.watches.pop(watched))
        self.loaded = {name: value for name, value in self.loaded.items() if not f"{name}/".startswith(prefix)}

    def load(self, path):
        self.loaded[path] = files.content(f"{self.top}/{path}")

    def quit(self):
        self.forget()
        self.has_quit = True

    def ensure_started(self):
        """A program cannot watch a missing path, so it has to try again from time to time."""
        if not self.watches and not self.has_quit:
            self.start()

    def expected(self, app):
        return {self.path: files.content(f"{app.reference}/{self.path}")}

    def problem(self, app):
        """Describes how the watcher differs from the application's current files. Returns "" if it is up to date."""
        if self.has_quit:
            return "has stopped watching"
        return ", ".join(f"has {self.loaded.get(path)!r} instead of {value!r} for {path}"
                         for path, value in self.expected(app).items() if self.loaded.get(path) != value)


class File(Watcher):
    """Watches the file itself, and watches its path again when the file is deleted or moved, as entr does."""

    EVENTS = ("MODIFY", *SELF_EVENTS)

    def start(self):
        if self.watch(self.path):
            self.load(self.path)

    def handle(self, event, _):
        if event in SELF_EVENTS:
            self.forget()
            self.start()
        else:
            self.load(self.path)


class Directory(Watcher):
    """Follows the files and links in one directory."""

    EVENTS = ("MODIFY", "CREATE", "DELETE", "MOVED_FROM", "MOVED_TO", *SELF_EVENTS)

    def covers(self, directory):
        return directory == self.path

    def start(self):
        self.load(self.path)

    def load(self, path):
        self.forget(path)
        value = files.entry(f"{self.top}/{path}")
        if value not in (None, files.DIRECTORY):
            self.loaded[path] = value
        elif value and self.covers(path) and self.watch(path):
            for name in files.names(f"{self.top}/{path}") or ():
                self.load(os.path.join(path, name))

    def handle(self, event, path):
        if event not in SELF_EVENTS or path == self.path:
            self.load(path)

    def expected(self, app):
        present = {path: value for path, value in files.without_directories(app.entries).items()
                   if self.covers(os.path.dirname(path))}
        return dict.fromkeys(self.loaded) | present


class Tree(Directory):
    """Also watches every subdirectory as it appears, as `inotifywait -r` does."""

    def covers(self, directory):
        return True


class FromParent(Watcher):
    """Follows one file through a watch on the application's directory, which it never renews."""

    def start(self):
        self.watch("")
        self.load(self.path)

    def handle(self, event, path):
        if event in SELF_EVENTS:
            self.quit()
        elif self.reloads_for(path):
            self.load(self.path)

    def reloads_for(self, path):
        return path == self.path


class FinishedWrites(FromParent):
    """Works like a script around `inotifywait -e close_write,moved_to`, which `touch` also causes to reload."""

    EVENTS = ("CLOSE_WRITE", "MOVED_TO", *SELF_EVENTS)

    def load(self, path):
        self.load_time = time.monotonic()
        super().load(path)

    def problem(self, app):
        if app.touch_times.get(self.path, 0) > self.load_time:
            return "has not reloaded after the touch"
        return super().problem(app)


class Closes(FromParent):
    """Waits only for CLOSE_WRITE. It is checked only after an edit that closes the file under its final name."""

    EVENTS = ("CLOSE_WRITE", *SELF_EVENTS)

    def problem(self, app):
        return super().problem(app) if self.has_quit or app.last_edit == (edits.rename_while_open, self.path) else ""


class SwappedDirectory(FromParent):
    """Reloads a file when its directory appears in the parent. It is checked only after a swap of that directory."""

    EVENTS = ("CREATE", "MOVED_TO", *SELF_EVENTS)

    def reloads_for(self, path):
        return path == os.path.dirname(self.path)

    def problem(self, app):
        return super().problem(app) if self.has_quit or edits.replace_directory in app.last_edit else ""


class Viper(FromParent):
    """Stops watching for good when its file is deleted, as the Go library viper does."""

    EVENTS = ("MODIFY", "CREATE", "MOVED_TO", "DELETE", *SELF_EVENTS)

    def handle(self, event, path):
        if (event, path) == ("DELETE", self.path):
            self.quit()
        else:
            super().handle(event, path)


class SwappedLink(FromParent):
    """Reloads when a new link is renamed to ..data, which is how Kubernetes updates a volume."""

    EVENTS = ("MOVED_TO", *SELF_EVENTS)

    def reloads_for(self, path):
        return path == "..data"


CHOICES = [(Directory, ""), (Directory, "conf.d"), (Tree, ""), (File, "main"), (File, "token"), (File, "conf.d/a"),
           (File, "conf.d/b"), (File, "conf.d/deep/c"), (FinishedWrites, "main"), (FinishedWrites, "extra"),
           (Viper, "main"), (Viper, "extra"), (SwappedLink, "token"), (Closes, "main"), (Closes, "extra"),
           (SwappedDirectory, "conf.d/a")]
