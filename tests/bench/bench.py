#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Measures etcfs beside etcd and the local disk in one run, and prints tables in Markdown.

    make bench                                the figures of docs/performance.md, and more
    make bench BENCH='PART...'                only these parts
    make bench BENCH='--former DIR short'     this build beside the one in another build directory

The sides take turns on the same disk. Each figure is the median of the turns.
"""

import argparse
import os
import signal
import sys
import tempfile
import time
from pathlib import Path

import bench_api
import bench_backup
import bench_breadth
import bench_cold
import bench_directories
import bench_files
import bench_gluster
import bench_history
import bench_limits
import bench_memory
import bench_observers
import bench_past
import bench_pauses
import bench_record
import bench_short
import bench_stages
import bench_sync
import bench_tls
import etcd
from figures import Table
from lib.harness import BUILDDIR, sh

ROUNDS = 5
COMPARING = ("short", "writes", "reads", "cold", "memory", "floor", "programs", "age", "pauses", "full-year",
             "past", "breadth", "full-cache")
PAGE = {"writes": bench_files.writes, "events": bench_files.latency_of_events, "reads": bench_files.reads,
        "cold": bench_cold.cold, "readers": bench_files.beside_readers, "container": bench_files.in_a_container,
        "trees": bench_files.trees, "sync": bench_sync.sync, "api": bench_api.calls, "memory": bench_memory.memory,
        "observers": bench_observers.observers, "stages": bench_stages.stages, "history": bench_history.history,
        "floor": bench_limits.floor, "programs": bench_limits.tree_programs, "age": bench_limits.age,
        "pauses": bench_pauses.pauses, "past": bench_past.past, "breadth": bench_breadth.breadth,
        "record": bench_record.record}
PARTS = {**PAGE, "short": bench_short.short_form, "clients": bench_api.all_clients, "compaction": bench_api.compaction,
         "million": bench_memory.million, "backup": bench_backup.bench_backups, "tls": bench_tls.tls,
         "directories": bench_directories.bench_directories, "large-files": bench_files.large_files,
         "gluster": bench_gluster.bench_gluster, "full-cache": bench_pauses.full_cache, "copy": bench_api.local_copy,
         "busy-year": bench_history.busy_year, "full-year": bench_history.full_year}


def print_machine():
    model = sh("sed -n 's/^model name.*: //p' /proc/cpuinfo | head -1").strip()
    memory_gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    disk = sh(f"df --output=fstype '{tempfile.gettempdir()}' | tail -1").strip()
    linux = ".".join(os.uname().release.split("-")[0].split(".")[:2])
    Table("Test setup", "machine", "kernel", "versions", "date").row(
        f"{model}, {os.cpu_count()} cores, {memory_gib:.0f} GiB, {disk}", f"Linux {linux}",
        f"{sh(f'{BUILDDIR}/etcfsd --version').strip()}, etcd {etcd.VERSION.removeprefix('v')}",
        time.strftime("%Y-%m-%d"))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"{', '.join(PARTS)}; default: {', '.join(PAGE)}")
    parser.add_argument("--quick", action="store_true", help="to try a part: few turns, a tenth of files and keys")
    parser.add_argument("--turns", type=int, default=ROUNDS, metavar="N",
                        help="how often each side is measured (default: %(default)s)")
    parser.add_argument("--former", type=lambda text: Path(text).resolve(), metavar="DIR",
                        help=f"{', '.join(COMPARING)}: the programs of this build directory take turns with ours")
    parser.add_argument("--etc", type=lambda text: Path(text).resolve(), default="/etc", metavar="DIR",
                        help="record: the test machines get a copy of this directory (default: %(default)s)")
    options = parser.parse_args()
    options.rounds, options.divisor = (1, 10) if options.quick else (options.turns, 1)
    for part in set(options.parts) - set(PARTS):
        parser.error(f"there is no part {part}")
    if options.former and not set(COMPARING) & set(options.parts):
        parser.error(f"--former needs one of the parts {', '.join(COMPARING)}")
    if options.former and not all((options.former / name).is_file() for name in ("etcfsd", "etcfs")):
        parser.error(f"{options.former} lacks etcfsd or etcfs; build them")
    if os.geteuid() != 0:
        parser.error("mounting needs root")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that mounts and directories are removed
    print_machine()
    for part in options.parts or PAGE:
        PARTS[part](options)


if __name__ == "__main__":
    main()
