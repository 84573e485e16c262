# SPDX-License-Identifier: Apache-2.0
"""The changes that editors and deployment tools make to an application's directory.

Each edit takes the directory, one of FILES, and a text that no file has had before. It makes no random choices, so it
has the same effect on every copy of the directory."""

import contextlib
import os
import shutil

from lib import harness
from promise import files

TOP_FILES, NESTED_FILES = ("main", "extra"), ("conf.d/a", "conf.d/b", "conf.d/deep/c")
FILES = TOP_FILES + NESTED_FILES


def _place(top, name):
    """Returns a file's path, after creating its directory if an earlier edit has removed it."""
    if not os.path.isdir(directory := os.path.dirname(f"{top}/{name}")):
        os.makedirs(directory)
    return f"{top}/{name}"


def _if_present(call, *paths):
    with contextlib.suppress(FileNotFoundError):
        call(*paths)


def populate(top, text):
    for name in (*FILES, f"..{text}/token"):
        overwrite(top, name, f"{text} {name}")
    os.symlink(f"..{text}", f"{top}/..data")
    os.symlink("..data/token", f"{top}/token")


def overwrite(top, name, text):
    harness.save(_place(top, name), text)


def append(top, name, text):
    harness.append(_place(top, name), text)


def write_and_fsync(top, name, text):
    with open(_place(top, name), "wb", buffering=0) as file:
        file.write(text.encode())
        os.fsync(file)


def empty(top, name, _):
    overwrite(top, name, "")


def touch(top, name, _):
    with open(_place(top, name), "ab", buffering=0) as file:
        os.utime(file.fileno())


def replace(top, name, text):
    """This is how `sed -i` and rsync save a file."""
    harness.save(_place(top, f"{name}.new"), text, os.O_WRONLY | os.O_CREAT | os.O_EXCL)
    os.rename(f"{top}/{name}.new", f"{top}/{name}")


def rename_while_open(top, name, text):
    path = _place(top, name)
    harness.sh(f"exec 3>{path}.new; printf %s '{text}' >&3; mv {path}.new {path}; exec 3>&-")


def replace_with_backup_link(top, name, text):
    """This is how dpkg saves a file."""
    _if_present(os.link, f"{top}/{name}", f"{top}/{name}~")
    replace(top, name, text)
    delete(top, f"{name}~", text)


def move_away_and_write(top, name, text):
    """This is how vim saves a file."""
    _if_present(os.rename, f"{top}/{name}", f"{top}/{name}~")
    write_and_fsync(top, name, text)
    delete(top, f"{name}~", text)


def delete_and_write(top, name, text):
    """This is how git saves a file."""
    delete(top, name, text)
    overwrite(top, name, text)


def delete(top, name, _):
    _if_present(os.unlink, f"{top}/{name}")


def rotate(top, name, text):
    """Renames the file onto another watched file, and writes a new one in its place."""
    _if_present(os.rename, f"{top}/{name}", _place(top, FILES[FILES.index(name) - 1]))
    overwrite(top, name, text)


def replace_all(top, _, text):
    for name in FILES:
        replace(top, name, f"{text} {name}")


def swap_link(top, _, text):
    """This is how Kubernetes updates a volume."""
    previous = os.readlink(f"{top}/..data")
    overwrite(top, f"..{text}/token", text)
    os.symlink(f"..{text}", f"{top}/..data.new")
    os.rename(f"{top}/..data.new", f"{top}/..data")
    shutil.rmtree(f"{top}/{previous}")


def delete_directory(top, *_):
    _if_present(shutil.rmtree, f"{top}/conf.d")


def move_directory_away(top, *_):
    _if_present(shutil.rmtree, f"{top}/disabled")
    _if_present(os.rename, f"{top}/conf.d", f"{top}/disabled")


def _swap_in(path):
    _if_present(os.rename, path, f"{path}.old")
    os.rename(f"{path}.new", path)
    _if_present(shutil.rmtree, f"{path}.old")


def replace_directory(top, _, text):
    for name in NESTED_FILES:
        overwrite(top, name.replace("conf.d", "conf.d.new"), f"{text} {name}")
    _swap_in(f"{top}/conf.d")


def replace_application(top, _, text):
    populate(f"{top}.new", text)
    _swap_in(top)


def mirror(top, entries):
    """Gives the directory these entries of files.tree(), as `rsync --delete-after` would."""
    before = files.tree(top)
    for name, value in sorted(entries.items(), key=lambda item: item[1].startswith(files.LINK)):
        if value == before.get(name):
            continue
        if value == files.DIRECTORY:
            os.mkdir(f"{top}/{name}")
        elif value.startswith(files.LINK):
            os.symlink(value.removeprefix(files.LINK), f"{top}/{name}.new")
            os.rename(f"{top}/{name}.new", f"{top}/{name}")
        else:
            replace(top, name, value)
    for name in sorted(before.keys() - entries.keys(), reverse=True):
        (os.rmdir if before[name] == files.DIRECTORY else os.unlink)(f"{top}/{name}")


# An edit that is listed twice is chosen twice as often.
OF_KEYS = [overwrite, overwrite, empty, delete, replace_all, delete_directory]
OF_CONTENT = [*OF_KEYS, append, write_and_fsync, replace, replace, replace_with_backup_link, move_away_and_write,
              delete_and_write, rotate, swap_link, swap_link, move_directory_away, replace_directory, rename_while_open]
INSIDE_APPLICATION = [*OF_CONTENT, touch, touch, touch]
ALL = [*INSIDE_APPLICATION, replace_application]
