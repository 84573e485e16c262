# SPDX-License-Identifier: Apache-2.0
"""Reads files that can disappear at any moment. Paths are strings, because pathlib would dominate the CPU time."""

import errno
import functools
import os
import stat

from lib.restarts import KERNEL_RESENDS

DIRECTORY, LINK = "(directory)", "-> "
FILE_BYTES_MAX = 4096


def repeating(call):
    """Before Linux 6.9, a call that is in progress when the daemon crashes can fail once (docs/upgrade.md)."""
    def repeated(*arguments):
        try:
            return call(*arguments)
        except OSError as error:
            if error.errno != errno.ECONNABORTED:
                raise
        return call(*arguments)
    return call if KERNEL_RESENDS else repeated


def _none_if_missing(call):
    @functools.wraps(call)
    def tolerant(path):
        try:
            return call(path)
        except FileNotFoundError:
            return None
    return repeating(tolerant)


@_none_if_missing
def content(path):
    fd = os.open(path, os.O_RDONLY)
    try:
        return os.read(fd, FILE_BYTES_MAX).decode()
    finally:
        os.close(fd)


@_none_if_missing
def names(path):
    return sorted(os.listdir(path))


@_none_if_missing
def entry(path):
    """Returns DIRECTORY, LINK followed by a link's target, or a file's content."""
    mode = os.lstat(path).st_mode
    if stat.S_ISLNK(mode):
        return LINK + os.readlink(path)
    return DIRECTORY if stat.S_ISDIR(mode) else content(path)


def tree(top, prefix=""):
    """Maps the relative path of everything below a directory to its entry(). Parents come before their children."""
    found = {}
    for name in names(top) or ():
        found[prefix + name] = entry(f"{top}/{name}")
        if found[prefix + name] == DIRECTORY:
            found.update(tree(f"{top}/{name}", f"{prefix}{name}/"))
    return found


def without_directories(entries):
    return {path: value for path, value in entries.items() if value != DIRECTORY}
