#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs health as a monitoring plug-in, and etcfs status on a terminal and in a pipe."""

import re
import signal
from pathlib import Path

from lib.cluster import Cluster, SteadyCluster
from lib.faults import FINDING_SECONDS, health, wait_finding
from lib.harness import BUILDDIR, expect, sh, until
from lib.runner import after, run
from mount.commands.terminal import typed

SOURCE = Path(__file__).resolve().parents[3]
LONG_NAME = "a-machine-with-a-very-long-name-in-the-third-rack.of-the-second-site.example.org"
QUIET = ("--exclude", "slow_disk", "--exclude", "lag")  # a busy machine has these


def the_manual_explains_each_finding(_):
    table = (SOURCE / "replica/health/finding_kinds.c").read_text()
    names = re.findall(r'^ +\[FINDING_\w+\] =\s+\{"(\w+)"', table, re.MULTILINE)
    section = (SOURCE / "docs/etcfs.1.in").read_text().split("\n.Sh FINDINGS\n")[1].split("\n.Sh ")[0]
    explained = re.findall(r"^\.It Li (\w+)$", section, re.MULTILINE)
    expect(names and names == explained, f"the program has {names}, and the manual {explained}")


def a_sound_cluster_is_ok_once_it_has_a_backup(cluster):
    n1 = cluster[1]
    until(lambda: n1.etcfs("health", *QUIET, status=None).startswith("WARN     3 of 3 voters answer; no_backup\n"),
          FINDING_SECONDS, "only a backup is missing")
    n1.etcfs("health", status=1)
    expect(health(n1, *QUIET, "--exclude", "no_backup")["verdict"] == "OK", "the verdict is of the other findings")
    n1.etcfs("backup", cluster.folder / "backup")
    for node in cluster:
        until(lambda node=node: health(node, *QUIET)["verdict"] == "OK", FINDING_SECONDS, f"{node.name} says OK")
    said = n1.etcfs("health", *QUIET)
    expect(said.startswith("OK       3 of 3 voters answer\n") and "backup   last made at 2" in said, said)


@after(a_sound_cluster_is_ok_once_it_has_a_backup)
def an_unknown_excluded_name_is_a_warning(cluster):
    errors = cluster.folder / "errors"
    for name, hint in (("no_bakup", "did you mean no_backup?"), ("no_backup,slow_disk", "one name per --exclude")):
        said = sh(f"{BUILDDIR}/etcfs health --data-dir {cluster[1].data} {' '.join(QUIET)} --exclude {name} 2>{errors}")
        expect(said.startswith("OK ") and "warning" not in said, said)
        expect("warning: " in (said := errors.read_text()) and hint in " ".join(said.split()), said)


def it_exits_with_3_if_it_cannot_tell(cluster):
    said = sh(f"{BUILDDIR}/etcfs health --data-dir {cluster.folder}/none 2>/dev/null", status=3)
    expect(said.startswith("UNKNOWN  ") and "none" in said, f"standard output has the reason: {said}")
    said = sh(f"{BUILDDIR}/etcfs health --json --data-dir {cluster.folder}", status=3)
    expect('"verdict": "UNKNOWN"' in said, said)
    for words in (["--exclud", "lag"], ["lag"], ["--exclude"], ["--timeout", "soon"]):
        cluster[1].etcfs("health", *words, status=3)
    sh(f"{BUILDDIR}/etcfs health --data-dir {cluster[1].data} >/dev/full", status=3)
    cluster[3].signal(signal.SIGSTOP)
    try:
        expect(cluster[3].etcfs("health", "--timeout", "1s", status=3).startswith("UNKNOWN"), "a daemon that hangs")
    finally:
        cluster[3].signal(signal.SIGCONT)


@after(a_sound_cluster_is_ok_once_it_has_a_backup)
def status_fits_a_terminal_and_stays_the_same_in_a_pipe(cluster):
    n1 = cluster[1]
    far = cluster.join(n1, name=LONG_NAME).wait_ready()
    far.kill()
    cluster[3].kill()
    wait_finding(n1, "member_down", LONG_NAME)
    wait_finding(n1, "voter_down", "n3")
    shown = typed(n1, "status")
    print(shown)
    expect(shown.startswith("WARN     2 of 3 voters answer; voter_down, quorum_at_risk, member_down"), shown)
    expect(re.search(r"^quota    .* of 2.0 GiB used \(0 %\)$", shown, re.MULTILINE), shown)
    expect(re.search(r"^n3 +unreachable ", shown, re.MULTILINE), shown)
    for text in (shown, typed(n1, "health", status=1)):
        expect(max(len(line) for line in text.splitlines()) <= 80, text)
    piped = n1.etcfs("status").splitlines()
    head = r"cluster \w+   leader n1   revision \d+   asked n1, etcfsd \S+   cluster version \d+"
    expect(re.fullmatch(head, piped[0]) and piped[1] == "", f"{piped}")
    expect(piped[2].split()[:12] == "NAME ROLE TERM COMMIT APPLIED REVISION LAG KEYS STORE LOG UP SINCE".split(),
           f"{piped}")


def the_first_node_of_a_new_cluster_gives_remedies_that_exist(_):
    with Cluster(3, starts=False) as cluster:
        node = cluster[1].start()
        until(lambda: "no_quorum" in node.etcfs("health", status=None), FINDING_SECONDS, "it answers")
        expect(", no version yet, " in (said := typed(node, "status", status=1)), said)
        said = node.etcfs("member", "add", "--read-only", "n4", "https://127.0.0.14:2380", status=1)
        expect("start a majority" in said and "too old" not in said, said)
        for words, has_local in ((["get", "/a"], True), (["put", "/a", "1"], False), (["del", "/a"], False)):
            said = node.etcfs(*words, "--timeout", "100ms", status=1)
            expect("no quorum" in said and ("--local" in said) == has_local, f"{words}: {said}")


if __name__ == "__main__":
    run(SteadyCluster(3), the_manual_explains_each_finding, a_sound_cluster_is_ok_once_it_has_a_backup,
        an_unknown_excluded_name_is_a_warning, it_exits_with_3_if_it_cannot_tell,
        status_fits_a_terminal_and_stays_the_same_in_a_pipe, the_first_node_of_a_new_cluster_gives_remedies_that_exist)
