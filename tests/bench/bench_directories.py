# SPDX-License-Identifier: Apache-2.0
"""Measures whether the time for one name grows with the size of its directory."""

import os
import random
import statistics
import time
from functools import partial

from figures import CACHE_SECONDS, LONG_SECONDS, Table, by_turns, daemons, seconds_of, short, tmpfs, wait_idle
from lib.cluster import Cluster
from lib.harness import expect, save

SIZES = (1_000, 10_000, 100_000)
IMPORT_FILES = 10_000  # at once
SAMPLE = 300
CONTENT = "v" * 256


def bench_directories(options):
    sizes = [size // options.divisor for size in SIZES]
    table = Table("Large directories\n\nOne node; µs for each name. `stat`, create and remove take names all over the "
                  "full directory. Caches of one second have expired before each turn.",
                  "mode", "operation", *(f"{size:,} names" for size in sizes), "largest : smallest")
    with Cluster(1) as cluster:
        node = cluster[1]
        for size in sizes:
            _fill(node, size)
        for mode, reads in (("default", None), ("`--reads=local`", "local")):
            node.stop()
            node.options["reads"] = reads
            node.start().wait_ready()
            wait_idle(daemons(cluster))
            for name, times in _operations(options, [(node / str(size), size) for size in sizes]):
                medians = [statistics.median(list_us) for list_us in times]
                table.row(mode, name, *map(short, medians), f"{medians[-1] / medians[0]:.2f}")


def _name(number):
    return f"f{number:07}"


def _fill(node, size):
    for first in range(0, size, IMPORT_FILES):
        with tmpfs() as source:
            for number in range(first, min(size, first + IMPORT_FILES)):
                save(source / _name(number), CONTENT)
            node.etcfs("import", "--to", f"/{size}", source, seconds=LONG_SECONDS)


def _operations(options, folders):
    """Yields the name of each operation, and its times in each directory."""
    yield "list", by_turns(options.rounds * 3, *(partial(_list_us, *folder) for folder in folders))
    count = min(SAMPLE, *(size for _, size in folders))
    samples = [[folder / _name(number) for number in random.Random(size).sample(range(size), count)]
               for folder, size in folders]
    time.sleep(CACHE_SECONDS)
    yield "`stat`", _each_us(os.stat, samples)
    yield "remove", _each_us(os.unlink, samples)
    yield "create", _each_us(lambda path: save(path, CONTENT), samples)
    yield "`ls -lU`", [[_long_us(folder, size) for _ in range(1 if size == SIZES[-1] else options.rounds)]
                       for folder, size in folders]  # one turn of the largest has as many names as all others


def _list_us(folder, size):
    start = time.perf_counter()
    found = len(os.listdir(folder))
    took = time.perf_counter() - start
    expect(found == size, f"{folder} has {size} names, not {found}")
    return 1e6 * took / size


def _long_us(folder, size):
    return 1e6 * seconds_of("ls -lU > /dev/null", folder, CACHE_SECONDS) / size


def _each_us(step, samples):
    """The directories take turns with each name."""
    def step_us(path):
        start = time.perf_counter()
        step(path)
        return 1e6 * (time.perf_counter() - start)

    return list(zip(*([step_us(path) for path in paths] for paths in zip(*samples))))
