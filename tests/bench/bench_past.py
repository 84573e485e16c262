# SPDX-License-Identifier: Apache-2.0
"""Commands that read old versions, or handle many files: each must do once what it could do for each file."""

import contextlib
import itertools
import statistics
from functools import partial

from figures import LONG_SECONDS, Table, by_turns, seconds_of, short
from lib.cluster import Cluster
from lib.distant import DistantCluster, delaying
from lib.harness import BUILDDIR, save
from lib.synced import Machine
from machine import started

FAR_MS = 10
DIRECTORY_FILES, DIRECTORIES, PASSING_FILES, SYNCED_FILES = 20, 5, 10000, 2000


def _etcfs(node):
    return f"'{node.program.with_name('etcfs')}'"


def _import(node, key, files, text="old\n"):
    """Returns the revision after the import."""
    top = node.folder / key
    for number in range(files):
        (top / f"d{number // DIRECTORY_FILES}").mkdir(parents=True, exist_ok=True)
        save(top / f"d{number // DIRECTORY_FILES}/f{number}", f"number = {number}\n" * 40 + text)
    node.etcfs("import", "--yes", "--to", f"/{key}", top, seconds=LONG_SECONDS)
    return node.status()["revision"]


def _change(node):
    return " ".join(str(_import(node, "changed", DIRECTORIES * DIRECTORY_FILES, text)) for text in ("old\n", "new\n"))


def _listing(stack, program, options):
    node = stack.enter_context(started(Cluster(1, starts=False), program))[1]
    revision = _import(node, "listed", DIRECTORY_FILES)
    _import(node, "gone", PASSING_FILES // options.divisor)
    node.etcfs("del", "--recursive", "/gone")
    # With the directory as its working directory, ls would not look up the revision for each file.
    return partial(seconds_of, f"ls -l '{node.mount}/.etcfs/at/{revision}/listed/d0' > /dev/null", "/")


def _distant_diff(stack, program, _):
    node = stack.enter_context(started(DistantCluster(3, FAR_MS, starts=False), program)).followers()[0]
    return partial(seconds_of, f"{_etcfs(node)} --data-dir '{node.data}' diff {_change(node)} /changed > /dev/null; "
                   "[ $? = 1 ]", "/")


def _remote_diffs(stack, program, _):
    cluster = stack.enter_context(Cluster(1, starts=False))
    node, authority, port = cluster[1], cluster.folder / "ca", cluster.ports.take()
    for words in ("init",), ("node", "n1", node.host), ("user", "--admin", "admin"):
        node.etcfs("cert", words[0], "--dir", authority, *words[1:])
    node.program = program
    node.options.update(certificates=authority / "n1", listen_client_urls=f"https://{node.host}:{node.client_port}")
    node.scheme = "https"
    cluster.start()
    stack.enter_context(delaying(port, node.client_port, FAR_MS))
    remote = f"--endpoint https://{node.host}:{port} --certificates '{authority}/admin'"
    diff = f"{_etcfs(node)} {remote} diff {_change(node)}"
    return partial(seconds_of, f"for d in $(seq 0 {DIRECTORIES - 1}); do {diff} /changed/d$d > /dev/null; done; "
                   "[ $? = 1 ]", "/")


def _first_sync(stack, program, options):
    cluster = stack.enter_context(started(Cluster(1, starts=False), program))
    machine, numbers = Machine(cluster.folder / "machine", cluster[1], 1), itertools.count()
    _import(cluster[1], "synced", SYNCED_FILES // options.divisor)

    def add():
        path = f"/etc/copy{next(numbers)}"
        said = machine.sh(f"date +%s.%N; {_etcfs(cluster[1])} sync add --yes {path} --as /synced > /dev/null; "
                          f"date +%s.%N; {_etcfs(cluster[1])} sync remove {path} > /dev/null 2>&1").split()
        return float(said[-1]) - float(said[0])
    return add


def past(options):
    programs = [build / "etcfsd" for build in (BUILDDIR, options.former) if build]
    rows = {f"`ls -l` of {DIRECTORY_FILES} files in `.etcfs/at/`, after {PASSING_FILES // options.divisor:,} other "
            "files came and went": _listing,
            f"`diff` of {DIRECTORIES * DIRECTORY_FILES} files, {FAR_MS} ms from the leader": _distant_diff,
            f"{DIRECTORIES} diffs of {DIRECTORY_FILES} files with `--endpoint`, {FAR_MS} ms away": _remote_diffs,
            f"`sync add` receives {SYNCED_FILES // options.divisor:,} files": _first_sync}
    table = Table("Old versions and many files, in ms", "", "etcfs", *["former"] * bool(options.former))
    for name, prepare in rows.items():
        with contextlib.ExitStack() as stack:
            results = by_turns(options.rounds, *(prepare(stack, program, options) for program in programs))
        table.row(name, *(short(1000 * statistics.median(seconds)) for seconds in results))
