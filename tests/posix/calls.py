# SPDX-License-Identifier: Apache-2.0
"""Calls and helpers for the cases. Each case runs in its own process and directory: paths are relative, and nothing
needs to be restored."""

import contextlib
import ctypes
import errno
import mmap
import os
import signal
import stat
import struct
import time
from concurrent.futures import ThreadPoolExecutor

ROOT, ALICE, BOB = (0, 0, ()), (1001, 1001, ()), (1002, 1002, (3000,))  # uid, gid, supplementary groups
NOREPLACE, EXCHANGE, WHITEOUT = 1, 2, 4  # of renameat2(2)
KEEP_SIZE, PUNCH_HOLE, COLLAPSE_RANGE, ZERO_RANGE, INSERT_RANGE = 1, 2, 8, 16, 32  # of fallocate(2)
ACCESS_ACL, DEFAULT_ACL = "system.posix_acl_access", "system.posix_acl_default"
USER_OBJ, USER, GROUP_OBJ, GROUP, MASK, OTHER = 1, 2, 4, 8, 16, 32  # of linux/posix_acl.h
NOBODY = 0xffffffff
_CLOCK_OF_FILES = 5  # CLOCK_REALTIME_COARSE, which Python does not name

_libc = ctypes.CDLL(None, use_errno=True)


def _call(name, *arguments):
    result = getattr(_libc, name)(*arguments)
    if result < 0:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))
    return result


def said(action, *arguments, **options):
    """The result of a call, or the name of its errno."""
    try:
        return action(*arguments, **options)
    except OSError as caught:
        return errno.errorcode[caught.errno]


def plainly(name, *arguments):
    """Calls libc directly. Python's own functions repeat a call after a signal."""
    _call(name, *(os.fsencode(value) if isinstance(value, str) else value for value in arguments))


@contextlib.contextmanager
def under_signals():
    """Signals that have a handler arrive all the time."""
    signal.signal(signal.SIGUSR1, lambda *_: None)
    signal.siginterrupt(signal.SIGUSR1, True)
    parent, child = os.getpid(), os.fork()
    while child == 0:
        try:
            os.kill(parent, signal.SIGUSR1)
        except ProcessLookupError:
            os._exit(0)
        time.sleep(0.0005)
    try:
        yield
    finally:
        os.kill(child, signal.SIGKILL)
        os.waitpid(child, 0)


def rename(source, target, flags=0):
    _call("renameat2", -100, os.fsencode(source), -100, os.fsencode(target), flags)


def link(source, target, flags=0, source_fd=-100):
    """linkat(2) itself: whether os.link() follows symbolic links depends on its other arguments."""
    _call("linkat", source_fd, os.fsencode(source), -100, os.fsencode(target), flags)


def copy_range(source, target, count, source_offset, target_offset):
    """A Python that was built for an old glibc has no os.copy_file_range()."""
    offsets = [ctypes.byref(ctypes.c_int64(offset)) for offset in (source_offset, target_offset)]
    return _call("copy_file_range", source, offsets[0], target, offsets[1], ctypes.c_size_t(count), 0)


def fallocate(fd, mode, offset, length):
    _call("fallocate", fd, mode, ctypes.c_long(offset), ctypes.c_long(length))


def faccessat(path, mode, flags=0):
    _call("faccessat", -100, os.fsencode(path), mode, flags)


def opened(path, flags=os.O_RDONLY, mode=0o666):
    """Whether open(2) succeeds. The descriptor is closed."""
    os.close(os.open(path, flags, mode))
    return "opened"


def make(path, content=b"", mode=0o644, owner=None):
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
    os.write(fd, content)
    os.fchmod(fd, mode)
    os.close(fd)
    if owner is not None:
        os.chown(path, *owner[:2])
        os.chmod(path, mode)
    return path


def folder(path, mode=0o755, owner=ROOT):
    os.mkdir(path)
    os.chown(path, *owner[:2])
    os.chmod(path, mode)
    return path


def folders(names):
    """Makes many directories at once: the cluster commits several together for the cost of one."""
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(os.mkdir, names))


def read(path):
    with open(path, "rb") as file:
        return file.read()


def facts_of(status):
    """The attributes that must be equal. The size and link count of a directory depend on the filesystem."""
    size = () if stat.S_ISDIR(status.st_mode) else (status.st_size, status.st_nlink)
    return (stat.filemode(status.st_mode), status.st_uid, status.st_gid, *size)


def facts(path):
    return facts_of(os.lstat(path))


@contextlib.contextmanager
def acting_as(user):
    """Makes all calls as another user, also access(2). Root can come back."""
    uid, gid, groups = user
    os.setgroups(groups)
    os.setresgid(gid, gid, 0)
    os.setresuid(uid, uid, 0)
    try:
        yield
    finally:
        os.setresuid(0, 0, 0)
        os.setresgid(0, 0, 0)
        os.setgroups([])


def by(user, action, *arguments, **options):
    with acting_as(user):
        return said(action, *arguments, **options)


def _times(path):
    status = os.fstat(path) if isinstance(path, int) else os.lstat(path)
    return {"atime": status.st_atime_ns, "mtime": status.st_mtime_ns, "ctime": status.st_ctime_ns}


def touched(paths, action, *arguments, **options):
    """Which times a call moves forward, for each path or descriptor; then the result of the call."""
    before = {path: _times(path) for path in (paths.split() if isinstance(paths, str) else paths)}
    newest = max(value for times in before.values() for value in times.values())
    while time.clock_gettime_ns(_CLOCK_OF_FILES) <= newest:
        time.sleep(0.001)
    answer = said(action, *arguments, **options)
    moved = {path: [name for name, value in _times(path).items() if value > before[path][name]]
             for path in before if isinstance(path, int) or os.path.lexists(path)}
    return moved, answer


def acl(*entries):
    """The kernel's form of an access control list. Each entry is (tag, permissions) or (tag, permissions, id)."""
    rows = b"".join(struct.pack("<HHI", tag, perm, *(rest or [NOBODY])) for tag, perm, *rest in entries)
    return struct.pack("<I", 2) + rows


def acl_of(path, name=ACCESS_ACL):
    """An access control list as text like `1:7 2:6:1001 4:5 16:7 32:5`, or the name of the errno."""
    value = said(os.getxattr, path, name)
    if isinstance(value, str):
        return value
    rows = struct.iter_unpack("<HHI", value[4:])
    return " ".join(f"{tag}:{perm}" + (f":{owner}" if owner != NOBODY else "") for tag, perm, owner in rows)


def mapped(fd, size, shared=True, writes=True):
    return mmap.mmap(fd, size, mmap.MAP_SHARED if shared else mmap.MAP_PRIVATE,
                     mmap.PROT_READ | (mmap.PROT_WRITE if writes else 0))
