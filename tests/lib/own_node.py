# SPDX-License-Identifier: Apache-2.0
"""Lets one node run with the configuration file of etcfsd.service, and so with the defaults of the package."""

import re
from pathlib import Path

from lib.harness import BUILDDIR, Skip, enter_namespace, load, save, sh


def config_file():
    return Path(re.search(r'PLACES_CONFIG_FILE "(.*)"', load(BUILDDIR / "base/places.h"))[1])


def hide_config():
    """For `prepare` of the runner. The file's directory becomes an empty one that only this script sees."""
    folder = config_file().parent
    if folder == Path("/etc") or not folder.is_dir():
        raise Skip(f"cannot replace {folder} with an empty directory")
    enter_namespace("--mount")
    sh(f"mount -t tmpfs tmpfs {folder}")


def configure(node, *lines):
    """The node leaves its copy at the mount point when it stops, as it does under systemd."""
    save(config_file(), "".join(f"{line}\n" for line in (f"data-dir = {node.data}", *lines)))
    if not node.options.get("config_file"):
        Path(f"{config_file()}.has-run").unlink(missing_ok=True)  # An earlier case may have left it.
        node.options.update(config_file=config_file(), data_dir=None)
        node.prefix = [*node.prefix, "env", f"NOTIFY_SOCKET={node.folder / 'manager'}"]
