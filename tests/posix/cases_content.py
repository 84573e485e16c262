# SPDX-License-Identifier: Apache-2.0
"""Content: sizes, holes, and the calls that move bytes."""

import os
import resource
import signal

from calls import (COLLAPSE_RANGE, INSERT_RANGE, KEEP_SIZE, PUNCH_HOLE, ZERO_RANGE, copy_range, facts, facts_of,
                   fallocate, folder, make, mapped, plainly, read, said, touched, under_signals)
from suite import needs_new_tmpfs, of

MIB = 1 << 20


@of("truncate(2)")
def a_size_can_be_set_by_path():
    make("f", b"abcdef")
    for size in (3, 6, 0, 5000, 5000, 1):
        os.truncate("f", size)
        yield read("f"), facts("f")
    yield said(os.truncate, "f", -1), said(os.truncate, "missing", 0)
    yield said(os.truncate, ".", 0), said(os.truncate, "f/", 0)


@of("ftruncate(2)")
def a_size_can_be_set_by_descriptor():
    fd = os.open(make("f", b"abcdef"), os.O_RDWR)
    for size in (3, 6, 0, 5000, 1):
        os.ftruncate(fd, size)
        yield os.pread(fd, 10000, 0), os.fstat(fd).st_size, facts("f")
    yield said(os.ftruncate, fd, -1), os.lseek(fd, 0, os.SEEK_CUR)
    os.close(fd)
    yield read("f")


@of("ftruncate(2)")
def what_was_cut_off_comes_back_as_zeros():
    fd = os.open(make("f", b"x" * 10000), os.O_RDWR)
    os.ftruncate(fd, 5)
    os.ftruncate(fd, 10000)
    yield os.pread(fd, 20000, 0) == b"x" * 5 + bytes(9995)
    os.close(fd)
    yield read("f") == b"x" * 5 + bytes(9995)


@of("lseek(2)")
def a_write_behind_the_end_leaves_zeros():
    fd = os.open("f", os.O_CREAT | os.O_RDWR)
    yield os.pwrite(fd, b"end", 10000), os.fstat(fd).st_size
    os.lseek(fd, 5000, os.SEEK_END)
    yield os.write(fd, b"far"), os.lseek(fd, 0, os.SEEK_CUR)
    os.close(fd)
    yield read("f") == bytes(10000) + b"end" + bytes(5000) + b"far"


@of("lseek(2)")
def an_offset_can_be_anywhere_but_before_the_start():
    fd = os.open(make("f", b"abc"), os.O_RDWR)
    yield os.lseek(fd, 100, os.SEEK_SET), os.read(fd, 10), os.lseek(fd, -2, os.SEEK_END), os.read(fd, 10)
    yield said(os.lseek, fd, -4, os.SEEK_END), said(os.lseek, fd, 0, 17), os.fstat(fd).st_size


@of("lseek(2) SEEK_DATA SEEK_HOLE")
def data_and_holes_are_told_apart():
    fd = os.open(make("f", b"x" * 8192), os.O_RDWR)
    yield [os.lseek(fd, offset, whence) for offset, whence in (
        (0, os.SEEK_DATA), (100, os.SEEK_DATA), (0, os.SEEK_HOLE), (8191, os.SEEK_HOLE))]
    yield [said(os.lseek, fd, offset, whence) for offset, whence in (
        (8192, os.SEEK_DATA), (8192, os.SEEK_HOLE), (-1, os.SEEK_DATA))]
    os.ftruncate(fd, 1 << 16)
    yield os.lseek(fd, 0, os.SEEK_HOLE)


@of("fallocate(2)")
def room_is_made_up_to_a_size():
    fd = os.open(make("f", b"abc"), os.O_RDWR)
    yield said(fallocate, fd, 0, 0, 10), os.pread(fd, 100, 0), facts_of(os.fstat(fd))
    yield said(fallocate, fd, 0, 0, 5), facts_of(os.fstat(fd)), said(fallocate, fd, 0, 20, 10), facts_of(os.fstat(fd))
    yield said(fallocate, fd, KEEP_SIZE, 0, 5000), facts_of(os.fstat(fd))
    os.close(fd)
    yield read("f")


@of("posix_fallocate(3)")
def posix_fallocate_extends_a_file():
    fd = os.open(make("f", b"abc"), os.O_RDWR)
    yield said(os.posix_fallocate, fd, 0, 5000), os.fstat(fd).st_size, os.pread(fd, 5, 0)
    yield said(os.posix_fallocate, fd, 0, 0), said(os.posix_fallocate, fd, -1, 5)


@of("fallocate(2) FALLOC_FL_PUNCH_HOLE")
def a_hole_is_punched():
    fd = os.open(make("f", b"x" * 12288), os.O_RDWR)
    yield said(fallocate, fd, PUNCH_HOLE | KEEP_SIZE, 4096, 4096)
    yield os.pread(fd, 20000, 0) == b"x" * 4096 + bytes(4096) + b"x" * 4096
    yield said(fallocate, fd, PUNCH_HOLE | KEEP_SIZE, 10, 5), os.pread(fd, 20, 0)
    yield said(fallocate, fd, PUNCH_HOLE | KEEP_SIZE, 12000, 50000), os.fstat(fd).st_size, os.pread(fd, 300, 11990)
    os.close(fd)
    yield read("f")[:20]


@of("fallocate(2) EINVAL EOPNOTSUPP EBADF")
def what_fallocate_refuses():
    make("f", b"x" * 8192)
    fd = os.open("f", os.O_RDWR)
    for mode, offset, length in ((0, 0, 0), (0, -1, 5), (0, 0, -1), (PUNCH_HOLE, 0, 4096), (COLLAPSE_RANGE, 0, 4096),
                                 (INSERT_RANGE, 0, 4096), (COLLAPSE_RANGE | KEEP_SIZE, 0, 4096), (1 << 20, 0, 1)):
        yield said(fallocate, fd, mode, offset, length)
    yield said(fallocate, os.open("f", os.O_RDONLY), 0, 0, 10), said(fallocate, os.open(".", os.O_RDONLY), 0, 0, 10)


@of("fallocate(2) FALLOC_FL_ZERO_RANGE")
def a_range_is_zeroed():
    fd = os.open(make("f", b"x" * 100), os.O_RDWR)
    yield said(fallocate, fd, ZERO_RANGE, 10, 5), os.pread(fd, 200, 0)
    yield said(fallocate, fd, ZERO_RANGE | KEEP_SIZE, 90, 50), os.fstat(fd).st_size


@of("copy_file_range(2)")
def bytes_are_copied_within_the_kernel():
    source, target = os.open(make("f", b"0123456789" * 1000), os.O_RDWR), os.open("g", os.O_CREAT | os.O_RDWR)
    yield copy_range(source, target, 5000, 10, 0), copy_range(source, target, 100000, 9990, 7000)
    yield copy_range(source, target, 10, 20000, 0), said(copy_range, source, source, 100, 0, 50)
    yield copy_range(source, source, 10, 0, 5000)
    os.close(target)
    yield read("g") == (b"0123456789" * 500 + bytes(2000) + b"0123456789"), facts("g")


@of("sendfile(2)")
def a_file_is_sent_to_a_socket_and_to_a_file():
    import socket
    source, target = os.open(make("f", b"0123456789" * 1000), os.O_RDONLY), os.open("g", os.O_CREAT | os.O_RDWR)
    one, two = socket.socketpair()
    yield os.sendfile(one.fileno(), source, 5, 100), two.recv(100)
    yield os.sendfile(target, source, 0, 20000), os.sendfile(target, source, 0, 100000)
    os.close(target)
    yield read("g") == b"0123456789" * 2000


@of("read(2)")
def a_read_at_the_old_end_returns_what_was_appended():
    for size, first in ((3, 3), (3, 100), (6, 2), (200000, 200000), (1 << 20, 1 << 20)):
        reader = os.open(make("f", b"x" * size), os.O_RDONLY)
        yield len(os.read(reader, first))
        for closes in (True, False):
            writer = os.open("f", os.O_WRONLY | os.O_APPEND)
            os.write(writer, b"more")
            if closes:
                os.close(writer)
            yield os.read(reader, 100)
        os.ftruncate(writer, size + 10)
        os.close(writer)
        yield os.read(reader, 100), os.read(reader, 100)


@of("splice(2)")
def bytes_go_through_a_pipe_without_a_copy():
    source, target = os.open(make("f", b"0123456789" * 1000), os.O_RDONLY), os.open("g", os.O_CREAT | os.O_WRONLY)
    reader, writer = os.pipe()
    yield os.splice(source, writer, 4000, offset_src=5), os.splice(reader, target, 4000, offset_dst=100)
    os.close(target)
    yield read("g") == bytes(100) + (b"0123456789" * 1000)[5:4005]


@of("readv(2) writev(2)")
def vectors_are_read_and_written():
    fd = os.open("f", os.O_CREAT | os.O_RDWR)
    yield os.writev(fd, [b"abc", b"", b"defg"]), os.pwritev(fd, [b"X", b"Y"], 2)
    one, two = bytearray(2), bytearray(10)
    yield os.preadv(fd, [one, two], 1), bytes(one), bytes(two)


@of("write(2) EFBIG")
def a_process_has_a_largest_file():
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    fd = os.open("f", os.O_CREAT | os.O_RDWR)
    resource.setrlimit(resource.RLIMIT_FSIZE, (1000, 1000))
    yield os.write(fd, b"x" * 900), os.write(fd, b"y" * 900), said(os.write, fd, b"z")
    yield said(os.ftruncate, fd, 1001), said(os.truncate, "f", 1001)
    yield said(fallocate, fd, 0, 0, 1001), os.fstat(fd).st_size


@of("write(2) EFBIG")
def a_file_has_a_largest_size():
    fd = os.open("f", os.O_CREAT | os.O_RDWR)
    os.pwrite(fd, b"x", 64 * MIB - 1)
    yield os.fstat(fd).st_size
    yield said(os.pwrite, fd, b"x", 1 << 62), said(os.ftruncate, fd, 1 << 62), said(fallocate, fd, 0, 0, 1 << 62)


@of("write(2)")
def writing_nothing_is_no_change():
    fd = os.open(make("f", b"abc"), os.O_RDWR)
    yield touched("f", os.write, fd, b""), touched("f", os.pwrite, fd, b"", 100), os.fstat(fd).st_size


@of("read(2)")
def reading_stops_at_the_end():
    fd = os.open(make("f", b"abc"), os.O_RDWR)
    yield os.read(fd, 2), os.read(fd, 2), os.read(fd, 2)
    yield os.pread(fd, 10, 3), os.pread(fd, 0, 0), os.pread(fd, 10, 1 << 40)
    yield said(os.pread, fd, 1, -1)


@of("write(2)")
def a_large_file_is_whole():
    content = b"".join(b"%07d\n" % number for number in range(100000))
    make("f", content)
    yield read("f") == content, facts("f")
    fd = os.open("f", os.O_RDWR)
    os.pwrite(fd, b"middle", 400000)
    yield os.pread(fd, 16, 399995)
    os.close(fd)
    yield read("f") == content[:400000] + b"middle" + content[400006:]


@of("stat(2) st_blocks")
def blocks_are_those_of_the_content():
    make("f", b"x" * 4096)
    make("g")
    yield os.stat("f").st_blocks, os.stat("g").st_blocks, os.stat("f").st_blksize


@of("unlink(2)")
def a_file_without_a_name_lives_on_while_it_is_open():
    fd = os.open(make("f", b"abc"), os.O_RDWR)
    os.unlink("f")
    yield facts_of(os.fstat(fd)), os.read(fd, 10), os.write(fd, b"def"), os.pread(fd, 10, 0)
    os.fchmod(fd, 0o600)
    os.fchown(fd, 5, 6)
    os.ftruncate(fd, 2)
    os.utime(fd, ns=(1, 2))
    yield facts_of(os.fstat(fd)), os.fstat(fd).st_mtime_ns, os.pread(fd, 10, 0)
    os.fsync(fd)
    make("f", b"other")
    yield os.pread(fd, 10, 0), read("f"), read(f"/proc/self/fd/{fd}")
    os.close(fd)
    yield read("f")


@needs_new_tmpfs
@of("fsetxattr(2) fchmod(2)")
def a_file_without_a_name_keeps_its_attributes():
    fd = os.open(make("f", b"content"), os.O_RDWR)
    os.setxattr(fd, "user.before", b"1")
    os.unlink("f")
    yield said(os.getxattr, fd, "user.before"), said(os.getxattr, fd, "user.none")
    yield said(os.setxattr, fd, "user.after", b"2"), said(os.setxattr, fd, "user.before", b"", os.XATTR_CREATE)
    yield said(os.getxattr, fd, "user.after"), said(os.removexattr, fd, "user.before")
    yield said(os.getxattr, fd, "user.before")
    yield said(os.fchmod, fd, 0o600), said(os.fchown, fd, 1, 2), said(os.utime, fd, (3, 4)), facts_of(os.fstat(fd))


@of("unlink(2)")
def a_new_file_can_lose_its_name_before_it_is_closed():
    fd = os.open("f", os.O_CREAT | os.O_RDWR)
    os.unlink("f")
    yield os.write(fd, b"abc"), os.pread(fd, 10, 0), facts_of(os.fstat(fd)), os.listdir()
    os.close(fd)
    yield os.listdir()


@of("rmdir(2)")
def a_directory_that_was_removed_is_empty():
    folder("d")
    fd = os.open("d", os.O_RDONLY)
    os.chdir("d")
    os.rmdir("../d")
    yield os.listdir(fd), os.listdir("."), said(os.getcwd)
    yield said(make, "f"), said(os.mkdir, "x"), said(os.stat, "f"), said(os.listdir, "..") != []
    yield os.fstat(fd).st_nlink, said(os.stat, ".") == os.fstat(fd)


@needs_new_tmpfs
@of("rmdir(2)")
def a_directory_that_was_removed_keeps_its_attributes():
    folder("d")
    os.chown("d", 3, 4)
    os.chmod("d", 0o2751)
    os.setxattr("d", "user.old", b"o")
    os.chdir("d")
    os.rmdir("../d")
    for change in (lambda: None, lambda: os.chmod(".", 0o700), lambda: os.chown(".", 5, 6),
                   lambda: os.setxattr(".", "user.new", b"n"), lambda: os.removexattr(".", "user.old")):
        change()
        status = os.stat(".")
        yield status.st_mode, status.st_nlink, status.st_uid, status.st_gid, sorted(os.listxattr("."))
    os.utime(".", (1, 2))
    yield os.stat(".").st_mtime, said(os.getxattr, ".", "system.posix_acl_access")


@of("readlink(2)")
def a_link_that_was_removed_keeps_its_target():
    os.symlink("target", "link")
    fd = os.open("link", os.O_PATH | os.O_NOFOLLOW)
    os.unlink("link")
    yield os.readlink("", dir_fd=fd), os.fstat(fd).st_nlink


@of("fsync(2)")
def everything_can_be_synced():
    folder("d")
    yield [said(os.fsync, os.open(path, os.O_RDONLY)) for path in ("d", make("f"))]
    yield said(os.fdatasync, os.open("f", os.O_WRONLY)), os.sync()


@of("posix_fadvise(2) readahead(2)")
def advice_is_taken():
    fd = os.open(make("f", b"abc"), os.O_RDWR)
    yield [said(os.posix_fadvise, fd, 0, 0, advice) for advice in range(6)], os.pread(fd, 3, 0)


@of("signal(7) Interruption of system calls")
def signals_do_not_make_calls_fail():
    make("f")
    with under_signals():
        answers = {said(plainly, *call) for _ in range(20) for call in (
            ("mkdir", "d", 0o755), ("chmod", "f", 0o600), ("chown", "f", 5, 6), ("rename", "f", "g"),
            ("rename", "g", "f"), ("truncate", "f", 5), ("symlink", "x", "l"), ("unlink", "l"), ("rmdir", "d"),
            ("access", "f", 4))}
    yield answers


# ---- mmap ----


@of("mmap(2) MAP_SHARED")
def a_shared_mapping_reads():
    fd = os.open(make("f", b"0123456789" * 1000), os.O_RDONLY)
    memory = mapped(fd, 10000, writes=False)
    yield memory[:5], memory[9995:]
    memory = mapped(fd, 10000, shared=False, writes=False)
    yield memory[5000:5005]
    yield said(mapped, fd, 10000)


@of("mmap(2) MAP_PRIVATE")
def a_private_mapping_writes_for_itself():
    fd = os.open(make("f", b"0123456789"), os.O_RDONLY)
    memory = mapped(fd, 10, shared=False)
    memory[:3] = b"xyz"
    yield memory[:], read("f"), os.pread(fd, 10, 0)


@of("mmap(2) msync(2)")
def a_shared_mapping_writes_to_the_file():
    fd = os.open(make("f", b"0123456789" * 1000), os.O_RDWR)
    memory = mapped(fd, 10000)
    memory[5:8] = b"xyz"
    memory.flush()
    yield read("f")[:12], os.pread(fd, 12, 0)
    memory[5000:5003] = b"XYZ"
    memory.close()
    os.close(fd)
    yield read("f")[4998:5005], facts("f")


@of("mmap(2)")
def a_mapping_outlives_its_descriptor():
    import mmap
    fd = os.open(make("f", b"0123456789"), os.O_RDWR)
    memory = mapped(fd, 10)
    os.close(fd)
    memory[:3] = b"abc"
    yield memory[:], read("f")
    memory.flush()
    yield read("f")
    memory[3:6] = b"def"
    memory.close()
    yield read("f"), mmap.PAGESIZE


@of("mmap(2) MAP_SHARED")
def two_processes_share_a_mapping():
    fd = os.open(make("f", bytes(4096)), os.O_RDWR)
    memory = mapped(fd, 4096)
    child = os.fork()
    if child == 0:
        memory[0:5] = b"child"
        os._exit(0)
    os.waitpid(child, 0)
    yield memory[:5]


@of("mmap(2)")
def writes_show_in_a_mapping():
    fd = os.open(make("f", b"0123456789"), os.O_RDWR)
    memory = mapped(fd, 10)
    os.pwrite(fd, b"abc", 2)
    yield memory[:], os.pread(fd, 10, 0)
    memory[7:9] = b"XY"
    yield os.pread(fd, 10, 0)


@of("mmap(2) EACCES")
def a_shared_mapping_that_writes_needs_a_descriptor_that_does_both():
    make("f", b"abc")
    yield [said(mapped, os.open(path, flags), 3) for path, flags in (
        ("f", os.O_WRONLY), ("f", os.O_RDONLY), (".", os.O_RDONLY))]
