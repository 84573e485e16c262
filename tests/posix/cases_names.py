# SPDX-License-Identifier: Apache-2.0
"""Names, paths, and the listing of directories."""

import os
import struct
import threading

from calls import facts, folder, folders, make, opened, read, rename, said
from lib.dirstream import Stream
from suite import needs_new_tmpfs, of


@of("path_resolution(7)")
def a_name_is_any_bytes():
    names = [bytes([byte]) * 2 for byte in range(1, 256) if byte not in b"/."]
    names += [b"\xff" * 255, "käse".encode(), b"a\nb", b" ", b"...", b"-rf", b"%2F", b"\\"]
    for name in names:
        with open(name, "wb") as file:
            file.write(name)
    yield sorted(os.listdir(b".")) == sorted(names), all(read(name) == name for name in names)
    for name in names:
        rename(name, b"x")
        os.unlink(b"x")
    yield os.listdir()


@of("path_resolution(7) ENAMETOOLONG")
def a_name_has_255_bytes():
    for length in (254, 255, 256, 1000):
        name = "n" * length
        yield said(opened, name, os.O_CREAT), said(os.mkdir, name + "d"[:length < 255])
        yield said(os.stat, name + "x"), said(os.symlink, "x", "l" * length)
        yield said(os.unlink, name), said(rename, make("f"), name), said(os.mkfifo, "p" * length)
    yield sorted(len(name) for name in os.listdir())


@of("path_resolution(7) ENAMETOOLONG")
def a_path_has_4095_bytes():
    make("f")
    for length in (4095, 4096):
        yield said(facts, "./" * ((length - 1) // 2) + "/f"[length % 2 == 1:])


@of("pathconf(3)")
def the_limits_are_told():
    limits = ("PC_NAME_MAX", "PC_PATH_MAX", "PC_PIPE_BUF", "PC_NO_TRUNC", "PC_CHOWN_RESTRICTED")
    yield [os.pathconf(".", name) for name in limits]


@of("mkdir(2)")
def a_tree_is_deeper_than_a_path_is_long():
    home = os.open(".", os.O_RDONLY)
    for _ in range(30):
        os.mkdir("d" * 200)
        os.chdir("d" * 200)
    make("f", b"deep")
    yield read("f"), os.listdir(), said(os.readlink, "/proc/self/cwd")
    os.unlink("f")
    for _ in range(30):
        os.chdir("..")
        os.rmdir("d" * 200)
    yield os.path.samestat(os.stat("."), os.fstat(home))


@of("openat(2)")
def calls_begin_at_a_directory():
    folder("d")
    fd, other = os.open("d", os.O_RDONLY), os.open(".", os.O_RDONLY)
    os.close(os.open("f", os.O_CREAT | os.O_WRONLY, dir_fd=fd))
    os.mkdir("e", dir_fd=fd)
    os.symlink("f", "l", dir_fd=fd)
    os.mkfifo("p", dir_fd=fd)
    os.chmod("f", 0o600, dir_fd=fd)
    os.rename("f", "g", src_dir_fd=fd, dst_dir_fd=other)
    yield sorted(os.listdir("d")), sorted(os.listdir()), os.readlink("l", dir_fd=fd), facts("g")
    os.unlink("l", dir_fd=fd)
    os.rmdir("e", dir_fd=fd)
    yield os.listdir(fd), said(os.stat, "x", dir_fd=fd), said(os.open, "x", 0, dir_fd=os.open("g", os.O_RDONLY))


@of("path_resolution(7)")
def dots_are_directories():
    os.makedirs("a/b")
    make("a/f", b"1")
    yield read("a/b/../f"), read("./a//b/./../f"), os.path.samefile("a/b/..", "a")
    yield said(os.stat, "a/f/.."), said(os.stat, "missing/..")


@of("stat(2) st_ino")
def entries_have_the_numbers_of_their_objects():
    make("f")
    folder("d")
    os.symlink("f", "l")
    for entry in sorted(os.scandir("."), key=lambda entry: entry.name):
        kinds = entry.is_file(follow_symlinks=False), entry.is_dir(follow_symlinks=False), entry.is_symlink()
        yield entry.name, entry.inode() == os.lstat(entry.name).st_ino, kinds


@of("readdir(3)")
def a_directory_lists_each_name_once():
    names = [f"name-{number}" for number in range(500)]
    folders(names)
    yield sorted(os.listdir()) == sorted(names), sorted(Stream(".").read()) == sorted(names)


@of("readdir(3)")
def new_files_are_listed_while_they_are_open():
    fds = [os.open(f"{number}", os.O_CREAT | os.O_WRONLY) for number in range(400)]
    yield len(os.listdir())
    for fd in fds:
        os.close(fd)


@of("readdir(3)")
def new_files_are_listed_while_they_are_being_closed():
    fds = [os.open(f"{number}", os.O_CREAT | os.O_WRONLY) for number in range(400)]
    for fd in fds:
        os.write(fd, b"text")
    closers = [threading.Thread(target=lambda part=part: [os.close(fd) for fd in fds[part::4]]) for part in range(4)]
    for closer in closers:
        closer.start()
    counts = {len(os.listdir())}
    while any(closer.is_alive() for closer in closers):
        counts.add(len(os.listdir()))
    yield sorted(counts)


@of("readdir(3)")
def what_stays_is_listed_once_while_others_come_and_go():
    folders([f"{kind}-{number}" for number in range(300) for kind in ("stays", "goes")])
    stream, seen = Stream("."), []
    for turn in range(20):
        seen += stream.read(20)
        os.rmdir(f"goes-{turn * 15}")
        os.mkdir(f"comes-{turn}")
    seen += stream.read()
    stayed = sorted(name for name in seen if name.startswith("stays"))
    yield stayed == sorted(f"stays-{number}" for number in range(300))
    yield len(seen) == len(set(seen))


@of("telldir(3) seekdir(3)")
def a_place_in_a_listing_can_be_gone_back_to():
    folders([f"{number}" for number in range(50)])
    stream, places, names = Stream("."), [], []
    for _ in range(50):
        places.append(stream.tell())
        names += stream.read(1)
    for index in (40, 3, 49, 0, 25):
        stream.seek(places[index])
        yield stream.read() == names[index:]


@needs_new_tmpfs
@of("telldir(3) seekdir(3)")
def a_place_stays_after_a_return_to_the_first_entry():
    folders([f"{number:0250}" for number in range(400)])  # more than one buffer of readdir(3)
    stream = Stream(".")
    start = stream.tell()
    stream.read(399)
    place, rest = stream.tell(), stream.read()
    stream.seek(start)
    stream.read(1)
    stream.seek(place)
    yield stream.read() == rest


@needs_new_tmpfs
@of("telldir(3) seekdir(3)")
def a_place_stays_when_its_neighbours_go():
    folders([f"{number}" for number in range(50)])
    stream = Stream(".")
    names = stream.read(20)
    place = stream.tell()
    rest = stream.read()
    for name in (*names[15:], *rest[:3]):
        os.rmdir(name)
    os.mkdir("new")
    stream.seek(place)
    yield [name for name in stream.read() if name != "new"] == rest[3:]


@of("rewinddir(3)")
def a_listing_begins_again_with_what_is_there():
    make("a")
    stream = Stream(".")
    yield stream.read()
    make("b")
    os.unlink("a")
    stream.rewind()
    yield stream.read()


@of("statfs(2)")
def a_filesystem_tells_its_size():
    status = os.statvfs(".")
    yield status.f_namemax, status.f_bsize > 0
    yield status.f_blocks >= status.f_bfree >= status.f_bavail > 0, status.f_files >= status.f_ffree > 0
    yield bool(status.f_flag & os.ST_NOSUID), bool(status.f_flag & os.ST_RDONLY)
    yield os.fstatvfs(os.open(".", os.O_RDONLY)).f_bsize == status.f_bsize


@of("stat(2) st_nlink")
def a_directory_counts_its_subdirectories():
    os.makedirs("d/a")
    os.makedirs("d/b")
    yield os.stat("d").st_nlink


@of("ioctl_fs(2)")
def attributes_of_other_kinds_are_refused_or_told():
    import fcntl
    fd = os.open(make("f"), os.O_RDONLY)
    yield said(fcntl.ioctl, fd, 0x5401, b"\0" * 64), struct.calcsize("q")


@of("name_to_handle_at(2)")
def names_are_told_apart_by_letters():
    make("name", b"1")
    make("Name", b"2")
    yield sorted(os.listdir()), read("name"), read("Name")
