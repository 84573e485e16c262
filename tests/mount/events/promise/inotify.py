# SPDX-License-Identifier: Apache-2.0
"""One inotify instance that many watchers share, because a user can have only 128 instances by default."""

import ctypes
import errno
import os
import struct

from lib.harness import expect
from promise.files import repeating

EVENTS = {"MODIFY": 0x2, "CLOSE_WRITE": 0x8, "MOVED_FROM": 0x40, "MOVED_TO": 0x80, "CREATE": 0x100, "DELETE": 0x200,
          "DELETE_SELF": 0x400, "MOVE_SELF": 0x800}
NAMES = {bit: name for name, bit in EVENTS.items()}
IN_Q_OVERFLOW, IN_MASK_ADD, IN_ISDIR = 0x4000, 0x20000000, 0x40000000
HEADER = struct.Struct("iIII")
LIBC = ctypes.CDLL(None, use_errno=True)


class Inotify:
    def __init__(self):
        self.fd, self._listeners = LIBC.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC), {}
        expect(self.fd >= 0, f"inotify_init1: {os.strerror(ctypes.get_errno())}")

    def close(self):
        os.close(self.fd)

    @repeating
    def _add_watch(self, path, events):
        wd = LIBC.inotify_add_watch(self.fd, os.fsencode(path), IN_MASK_ADD | sum(EVENTS[name] for name in events))
        if wd < 0 and (error := ctypes.get_errno()) != errno.ENOENT:
            raise OSError(error, os.strerror(error), path)
        return wd

    def add(self, path, events, listener):
        """Arranges for calls of listener(event, name). Returns a value for remove(), or None if the path is missing.

        Even on a local disk, a rename raises no event if it happens after the kernel has resolved the path and before
        it has added the watch. So this repeats the call until it finds the same object twice."""
        previous = None
        while (wd := self._add_watch(path, events)) != previous:
            previous = wd
        if wd < 0:
            return None
        self._listeners.setdefault(wd, {})[listener] = events
        return wd, listener

    def remove(self, watch):
        wd, listener = watch
        del self._listeners[wd][listener]
        if not self._listeners[wd]:
            del self._listeners[wd]
            LIBC.inotify_rm_watch(self.fd, wd)

    def _read(self):
        try:
            return os.read(self.fd, 1 << 16)
        except BlockingIOError:
            return b""

    def dispatch(self):
        """Passes all queued events to their listeners."""
        data = b""
        while data := data or self._read():
            wd, mask, _, size = HEADER.unpack_from(data)
            name, data = data[HEADER.size:][:size].rstrip(b"\0").decode(), data[HEADER.size + size:]
            expect(mask != IN_Q_OVERFLOW, "the kernel's queue of events has overflowed")
            event = NAMES.get(mask & ~IN_ISDIR)
            for listener in list(self._listeners.get(wd, ())):
                if event in self._listeners.get(wd, {}).get(listener, ()):
                    listener(event, name)
