#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Long patches and logs share their work between files and revisions, and still print the same."""

import difflib
import re
import subprocess
import sys

from lib import restarts
from lib.cluster import SteadyCluster
from lib.harness import BUILDDIR, expect, load, save, sh
from lib.runner import cases_in, run
from lib.users import GID, UID, User, logged_in
from terminal import typed

FILES, SAVES = 130, 1200  # more files than one process compares
# As a removed and an added line, this looks like the header of the next file.
OLD, NEW = "-- \n=\n{}\n", "++ \n{} " + "wide " * 200 + "\n"


class _Changed(SteadyCluster):
    """The newest edit in /changed has changed every file."""

    def __init__(self):
        super().__init__(1)

    def __enter__(self):
        super().__enter__()
        (top := self.folder / "changed").mkdir()
        top.chmod(0o755)
        revisions = []
        for text in OLD, NEW:
            for number in range(FILES):
                save(top / f"{number:03}", text.format(number))
                (top / f"{number:03}").chmod(0o644)
            self[1].etcfs("import", "--yes", "--to", "/changed", top)
            revisions.append(self[1].status()["revision"])
        self.etcfs, self.diff = f"{BUILDDIR}/etcfs --data-dir {self[1].data}", "diff {} {} /changed".format(*revisions)
        return self


def _expect_patch(said, before=OLD, after=NEW):
    wanted = "".join(line for number in range(FILES) for line in difflib.unified_diff(
        before.format(number).splitlines(True), after.format(number).splitlines(True), *[f"/changed/{number:03}"] * 2))
    expect(wanted in re.sub(r"\t.*", "", said), said)


def _traced(cluster, calls, words, status=0):
    """Returns the output of the command, and its successful system calls."""
    trace = cluster.folder / "trace"
    said = sh(f"strace --follow-forks --seccomp-bpf --quiet=all --successful-only --trace={calls} --output={trace} "
              f"{cluster.etcfs} {words}", status=status)
    return said, load(trace)


def many_files_share_a_process_and_a_connection(cluster):
    for words, status, texts in ((cluster.diff, 1, ()), ("log -p -n 1 /changed", 0, ()),
                                 ("log -p -n 1 --revisions /changed", 0, ()),
                                 ("undo --dry-run /changed", 0, (NEW, OLD))):
        said, calls = _traced(cluster, "execve,connect", words, status)
        _expect_patch(said, *texts)
        counts = calls.count("execve("), calls.count("control.sock")
        expect(all(1 <= count < FILES / 4 for count in counts), f"{words}: {counts} processes and connections")


def a_patch_creates_no_file(cluster):
    _, calls = _traced(cluster, "%file", cluster.diff, status=1)
    expect("execve(" in calls and not re.search(r"O_CREAT|O_TMPFILE| (mk|symlink|link)", calls), calls)


def few_descriptors_are_enough(cluster):
    _expect_patch(sh(f"ulimit -n 12; {cluster.etcfs} {cluster.diff}", status=1))


def a_user_needs_no_permission_to_read_the_program(cluster):
    user = User(cluster[1])
    for mode in 0o711, 0o755:
        user.program.chmod(mode)
        _expect_patch(sh(f"setpriv --reuid={UID} --regid={GID} --clear-groups env PATH=/usr/bin {user.program} "
                         f"--endpoint {user.url} {cluster.diff}", cwd="/", status=1))


def the_question_follows_the_whole_patch(cluster):
    _expect_patch(typed(cluster[1], "undo", "/changed", answer="n", status=1).partition("[y/N]")[0], NEW, OLD)


def a_patch_continues_with_the_next_daemon(cluster):
    """The first batch fills the pipe, so the command waits with an idle connection."""
    with subprocess.Popen(f"{cluster.etcfs} {cluster.diff}", shell=True, text=True, stdout=subprocess.PIPE) as diff:
        first = diff.stdout.readline()
        restarts.restart(cluster[1])
        _expect_patch(first + diff.stdout.read())
    expect(diff.returncode == 1, f"the exit status is {diff.returncode}")


def the_node_leaves_out_other_authors(cluster):
    """The two save concurrently, so the time that the log prints for an edit often depends on the other's next one."""
    (top := cluster[1] / "authors").mkdir()
    busy = logged_in(4242, f"for n in $(seq {SAVES}); do echo $n >busy; done")
    rare = logged_in(UID, "for n in $(seq 30); do echo $n >rare; done")
    sh(f"{rare}; {busy} & {rare}; wait $!; {rare}", cwd=top, seconds=200)
    for options, start in ("", r"(?m)^(?=\d)"), ("--revisions", r"(?m)^"):
        whole, all_calls = _traced(cluster, "read,recvfrom", f"log {options} /authors")
        said, calls = _traced(cluster, "read,recvfrom", f"log {options} --author games /authors")
        wanted = "".join(entry for entry in re.split(start, whole) if "games" in entry)
        expect(said == wanted and said.count("/rare") >= 90, f"{said}\ninstead of\n{wanted}")
        sizes = [sum(map(int, re.findall(r"(?m) = (\d+)$", text))) for text in (calls, all_calls)]
        expect(sizes[0] < sizes[1] / 2, f"log {options} has read {sizes} bytes with and without --author")


if __name__ == "__main__":
    run(_Changed(), *cases_in(sys.modules[__name__]), needs=["strace"])
