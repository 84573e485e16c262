#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A daemon in a container, on an old kernel, or short of memory: the mount works, and health names what is weaker."""

import contextlib
import json
import os
import resource
import signal
from concurrent.futures import ThreadPoolExecutor

from lib import lost_events
from lib.cluster import Cluster
from lib.faults import findings, health, wait_ended, wait_finding
from lib.harness import BUILDDIR, LINUX, children, expect, load, need, save, scaled, sh, until
from lib.recorder import Recorder
from lib.restarts import restart
from lib.runner import run
from mount.commands.test_sandbox import SANDBOX

FINDINGS = {"old_kernel", "no_events", "no_file_handles", "hidden_writers"}
SECONDS = 30
NOBODY = "setpriv --reuid 65534 --regid 65534 --clear-groups"


@contextlib.contextmanager
def started(cluster, *prefix, **options):
    """The node, started through this command."""
    node = cluster[1]
    usual = node.prefix, node.options
    node.prefix, node.options = [*node.prefix, *prefix], {**node.options, **options}
    try:
        yield node.start().wait_ready()
        node.ensure_stopped()
    finally:
        node.clean()
        node.prefix, node.options = usual


def expect_events(node, name):
    """Changes through the API are replayed like those of another node."""
    os.makedirs(node / name / "deep")
    os.mkdir(node / name / "marks")
    save(node / name / "deep/file", "old")
    recorder = Recorder({"D": node / name / "deep"}, node / name / "marks")
    node.etcfs("put", f"/{name}/deep/file", "newer")
    node.etcfs("put", f"/{name}/marks/written", "")
    recorder.wait_seen("written")
    expect(load(node / name / "deep/file") == "newer", "the file has its new content")
    node.etcfs("del", f"/{name}/deep/file")
    node.etcfs("put", f"/{name}/marks/deleted", "")
    recorder.wait_seen("deleted")
    lines = recorder.stop()
    expect("D CLOSE_WRITE file" in lines and "D DELETE file" in lines, f"the watcher gets its events: {lines}")


def expect_whole_saves(node, name, runner=""):
    """A shell closes a descriptor of the truncated file before it writes."""
    def revisions():
        return [json.loads(line) for line in node.etcfs("log", "--json", f"/{name}").splitlines()]

    save(node / name, "old")
    os.chmod(node / name, 0o666)
    before = len(revisions())
    sh(f"{runner} sh -c 'echo new >{name}'", cwd=node.mount)
    expect(len(revisions()) == before + 1 and node.etcfs("get", f"/{name}") == "new\n", f"one save: {revisions()}")
    sh(f"{runner} sh -c ': >{name}'", cwd=node.mount)
    until(lambda: node.etcfs("get", f"/{name}") == "", SECONDS, "a file that stays empty is saved, too")


def a_usual_machine_has_no_such_finding(cluster):
    with started(cluster) as node:
        expect_events(node, "usual")
        expect_whole_saves(node, "usual-saved", NOBODY)
        found = {finding["name"] for finding in health(node)["findings"]}
        expect(found & FINDINGS == ({"old_kernel"} if LINUX < (5, 14) else set()), f"health says {found}")


def subdirectories_get_events_without_file_handles(cluster):
    for reads in ("linearizable", "local"):
        with started(cluster, "setpriv", "--bounding-set", "-dac_read_search", reads=reads) as node:
            expect_events(node, reads)
            expect("CAP_DAC_READ_SEARCH" in wait_finding(node, "no_file_handles", "n1"), "health names the capability")
            expect(not findings(node, "no_events"), "events work")


def late_events_are_reported(cluster):
    with started(cluster, reads="local") as node:
        expect_events(node, "punctual")
        save(node / "late", "old")
        with node.without_replay():
            node.etcfs("del", "/late")
            wait_finding(node, "no_events", "n1")
            expect("inotify events are late" in node.etcfs("status"), "the status has the cause")
        wait_ended(node, "no_events")


def nothing_stays_cached_without_a_helper(cluster):
    need("systemd-analyze", "cc")
    with lost_events.excused(cluster[1]), started(cluster, *SANDBOX, "--without", "open_tree", reads="local") as node:
        wait_finding(node, "no_events", "n1")
        for text in ("short", "much longer"):
            node.etcfs("put", "/uncached", text)
            expect(os.stat(node / "uncached").st_size == len(text), f"the mount shows the size of {text!r}")


def a_writer_outside_the_pid_namespace_saves_no_empty_file(cluster):
    """/proc belongs to the other namespace here, so its process ids are misleading, too."""
    with started(cluster, "unshare", "--pid", "--fork", "--kill-child") as node:
        expect_whole_saves(node, "outside")
        expect("PID namespace" in wait_finding(node, "hidden_writers", "n1"), "health names the cause")
        os.kill(children(node.process.pid)[0], signal.SIGTERM)
        expect(node.process.wait(scaled(SECONDS)) == 0, "the daemon stops")


def a_writer_that_may_not_be_inspected_saves_no_empty_file(cluster):
    with started(cluster, "setpriv", "--bounding-set", "-sys_ptrace") as node:
        expect_whole_saves(node, "uninspected", NOBODY)
        expect("CAP_SYS_PTRACE" in wait_finding(node, "hidden_writers", "n1"), "health names the capability")


def an_old_kernel_is_reported(cluster):
    with started(cluster, "setarch", "--uname-2.6") as node:
        expect("5.14" in wait_finding(node, "old_kernel", "n1"), "health names the minimum")
        expect("kernel_too_old minimum=5.14" in load(node.log), "so does the log")


def open_files_survive_a_reload_before_linux_5_17(cluster):
    cluster[1].program = BUILDDIR / "tests/mount/faulty"
    with started(cluster, "env", "FAULTY_SHORT_INIT=1") as node:
        save(node / "open", "text")
        with open(node / "open", encoding="ascii") as file:
            restart(node)
            restart(node)
            expect(file.read() == "text", "the file is still open")
    cluster[1].program = BUILDDIR / "etcfsd"


def helpers_return_after_many_failed_starts(cluster):
    """No program can start with a stack of one page. The running daemon already has its stacks."""
    def logged(event):
        return load(node.log).count(f" {event} ")

    def is_cached():
        return node.requests_for(os.stat, node / "starved/kept") < 0.5

    with lost_events.excused(cluster[1]), started(cluster) as node:
        node.etcfs("put", "/starved/kept", "kept")
        node.etcfs("put", "/starved/gone", "gone")
        until(lambda: is_cached() and os.stat(node / "starved/gone"), SECONDS, "the kernel caches both names")
        recorder = Recorder({}, node / "starved")
        failures = logged("kernel_cache_off")
        usual = resource.prlimit(node.process.pid, resource.RLIMIT_STACK)
        resource.prlimit(node.process.pid, resource.RLIMIT_STACK, (resource.getpagesize(), usual[1]))
        for helper in children(node.process.pid):
            os.kill(helper, signal.SIGKILL)
        node.etcfs("put", "/starved/missed", "")
        wait_finding(node, "no_events", "n1")
        recorder.stop()
        with ThreadPoolExecutor(1) as pool:
            removal = pool.submit(os.unlink, node / "starved/gone")  # waits until the cached name has expired
            until(lambda: logged("kernel_cache_off") >= failures + 2, SECONDS, "the daemon keeps trying")
            resource.prlimit(node.process.pid, resource.RLIMIT_STACK, usual)
            removal.result(scaled(SECONDS))
        node.wait_logged(" replay_resumed ")
        expect_events(node, "recovered")
        expect(node.logged(f" event_lost path={node.mount}/starved/missed ") and findings(node, "no_events"),
               "the lost event is still reported")
        until(is_cached, SECONDS, "the kernel caches names again")


if __name__ == "__main__":
    run(Cluster(1, starts=False, read_timeout=f"{scaled(SECONDS):.0f}s"), a_usual_machine_has_no_such_finding,
        subdirectories_get_events_without_file_handles, nothing_stays_cached_without_a_helper,
        a_writer_outside_the_pid_namespace_saves_no_empty_file, a_writer_that_may_not_be_inspected_saves_no_empty_file,
        an_old_kernel_is_reported, open_files_survive_a_reload_before_linux_5_17,
        helpers_return_after_many_failed_starts, late_events_are_reported)
