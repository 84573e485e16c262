#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""However etcfs lock ends, no process of its job is still running when the next holder gets the lock."""

import contextlib
import os
import pty
import signal
import subprocess

from lib.cluster import Cluster, SteadyCluster
from lib.harness import BUILDDIR, children, expect, has_exited, load, save, scaled, sh, until
from lib.runner import Group, run_groups

SECONDS = 30
# Each worker records its pid. One is in the shell's process group, one in another, and one in another session.
WORKER = "echo $$ >>pids; exec sleep 600"
WORKERS = "(setsid sh worker &); timeout 600 sh worker & sh worker; touch continued"
ON_TERMINAL = "setsid", "--ctty"


class Job:
    """Runs etcfs lock until the script has started `count` workers. `prefix` is a command that executes etcfs."""

    def __init__(self, node, name, script=WORKERS, count=3, prefix=("setsid",)):
        self.folder, self.lock, self.count = node.folder / name, node / name, count
        self.folder.mkdir()
        save(self.folder / "worker", WORKER)
        save(self.folder / "pids", "")
        save(self.lock, "")  # Closing a file that it has created would make etcfs wait for a stopped node.
        self.keyboard, terminal = pty.openpty()
        with open(self.folder / "said", "wb") as said:
            self.process = subprocess.Popen(["env", "--default-signal", *prefix, BUILDDIR / "etcfs", "lock", self.lock,
                                             script], cwd=self.folder, stdout=said, stderr=said,
                                            stdin=terminal if prefix == ON_TERMINAL else subprocess.PIPE)
        os.close(terminal)

    def __enter__(self):
        until(lambda: len(self.running()) == self.count, SECONDS, "the workers run")
        return self

    def __exit__(self, *_):
        for pid in self.running():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        self.process.kill()
        self.process.communicate()
        os.close(self.keyboard)

    def running(self):
        return [pid for pid in map(int, load(self.folder / "pids").split()) if not has_exited(pid)]

    def is_locked(self):
        return sh(f"flock -n {self.lock} true || echo locked") == "locked\n"

    def expect_end(self, status, next_holder=None):
        sh(f"flock {next_holder or self.lock} true", seconds=SECONDS)
        expect(not self.running(), f"{self.running()} still run beside the next holder")
        expect(not (self.folder / "continued").exists(), "the shell has not run its next command")
        expect(self.process.wait(scaled(SECONDS)) == status, f"etcfs has ended with {self.process.returncode}")


def a_signal_ends_the_whole_job(cluster):
    for number in signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGUSR1:
        for prefix in ("setsid",), ON_TERMINAL:
            with Job(cluster[1], f"{number.name}-{len(prefix)}", prefix=prefix) as job:
                job.process.send_signal(number)
                job.expect_end(-number)


def ctrl_c_ends_the_job_even_if_its_shell_exits_first(cluster):
    script = "trap 'exit 0' INT; read line; setsid sh worker & sh worker"
    job = Job(cluster[1], "interrupted", script, 2, ON_TERMINAL)
    os.write(job.keyboard, b"the job can read from the terminal\n")
    with job:
        shell = int(load(f"/proc/{job.running()[0]}/stat").split()[3])
        job.process.send_signal(signal.SIGSTOP)
        os.write(job.keyboard, b"\x03")
        until(lambda: has_exited(shell), SECONDS, "the shell exits")
        job.process.send_signal(signal.SIGCONT)
        job.expect_end(-signal.SIGINT)


def the_job_can_clean_up_under_the_lock_and_is_then_killed(cluster):
    script = "trap 'touch cleaning; exit' TERM; (trap '' TERM; exec sh worker) & wait"
    with Job(cluster[1], "stubborn", script, 1) as job:
        job.process.terminate()
        until((job.folder / "cleaning").exists, SECONDS, "the job gets SIGTERM")
        job.expect_end(-signal.SIGTERM)
        expect("lost" not in load(job.folder / "said"), "a signal is not reported as a lost lock")


def a_killed_shell_or_keeper_ends_the_whole_job(cluster):
    for victim in "shell", "keeper":
        with Job(cluster[1], victim) as job:
            keeper, = (pid for pid in children(job.process.pid) if children(pid))
            shell, = (pid for pid in children(keeper) if children(pid))
            os.kill(shell if victim == "shell" else keeper, signal.SIGKILL)
            job.expect_end(128 + signal.SIGKILL)


def after_sigkill_the_job_keeps_the_lock(cluster):
    """The signal goes to the process group, as from timeout(1)."""
    with Job(cluster[1], "killed", "sh worker; touch finished", 1) as job:
        until(lambda: not any("etcfs" in load(f"/proc/{pid}/comm") + load(f"/proc/{pid}/cmdline")
                              for pid in children(job.process.pid)), SECONDS, "pkill(1) would find only etcfs itself")
        os.killpg(job.process.pid, signal.SIGKILL)
        job.process.wait()
        expect(job.is_locked() and job.running(), "the job continues under the lock")
        os.kill(job.running()[0], signal.SIGTERM)
        job.expect_end(-signal.SIGKILL)
        expect((job.folder / "finished").exists(), "the job has finished")


def a_normal_exit_leaves_the_background_running_without_the_lock(cluster):
    with Job(cluster[1], "normal", "sh worker & read line; exit 3", 1, ("nohup",)) as job:
        job.process.send_signal(signal.SIGHUP)
        os.write(job.process.stdin.fileno(), b"\n")
        expect(job.process.wait(scaled(SECONDS)) == 3, "an ignored signal has no effect")
        sh(f"flock {job.lock} true", seconds=SECONDS)
        expect(job.running(), "the background process survives")


def a_lost_lock_ends_the_whole_job(cluster):
    victim = cluster.followers()[0]
    other = next(node for node in cluster if node is not victim)
    with Job(victim, "plain") as plain, Job(victim, "terminal", prefix=ON_TERMINAL) as terminal, \
            Job(victim, "orphan") as orphan:
        orphan.process.kill()
        victim.signal(signal.SIGSTOP)
        try:
            for job, status in (plain, 1), (terminal, 1), (orphan, -signal.SIGKILL):
                job.expect_end(status, other / job.lock.name)
                until(lambda job=job: "lost the lock" in load(job.folder / "said"), SECONDS, "the loss is reported")
        finally:
            victim.signal(signal.SIGCONT)
    victim.wait_ready()


if __name__ == "__main__":
    run_groups(Group(SteadyCluster(1, lock_ttl="600s"), a_signal_ends_the_whole_job,
                     ctrl_c_ends_the_job_even_if_its_shell_exits_first,
                     the_job_can_clean_up_under_the_lock_and_is_then_killed,
                     a_killed_shell_or_keeper_ends_the_whole_job, after_sigkill_the_job_keeps_the_lock,
                     a_normal_exit_leaves_the_background_running_without_the_lock),
               Group(Cluster(3, lock_ttl="5s"), a_lost_lock_ends_the_whole_job),
               needs=["flock", "setsid", "timeout"], essential=[a_signal_ends_the_whole_job])
