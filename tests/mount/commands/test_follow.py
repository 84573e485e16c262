#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs watch --exec runs a command when files have changed, and etcfs lock --once runs it on one node."""

import contextlib
import errno
import fcntl
import os
import pty
import signal
import subprocess
import termios
import time

from lib.cluster import BUILDDIR, Cluster
from lib.harness import children, errno_of, expect, load, save, scaled, sh, until
from lib.restarts import restart
from lib.runner import run
from lib.users import User

SECONDS = 30
FILES = 30
QUIET_SECONDS = 2  # before a later change, so that a needless run is not merged with its run


@contextlib.contextmanager
def following(cluster, node, key, command, etcfs=None):
    """The command's output so far, as a function, while etcfs watch runs it."""
    log = cluster.folder / f"{node.name}.followed"
    etcfs = etcfs or [BUILDDIR / "etcfs", "--data-dir", node.data]
    words = [*etcfs, "watch", "--exec", command, "--spread", "100ms", key]
    with open(log, "w", encoding="utf-8") as file:
        process = subprocess.Popen([str(word) for word in words], stdin=subprocess.DEVNULL, stdout=file, stderr=file,
                                   start_new_session=True)
    try:
        yield lambda: log.read_text().split("\n")[:-1]
        expect(process.poll() is None, f"etcfs watch still runs: {log.read_text()}")
    finally:
        process.terminate()
        process.wait(scaled(10))


@contextlib.contextmanager
def watching(node, *words, prefix=("timeout", str(scaled(SECONDS)))):
    with subprocess.Popen([*prefix, BUILDDIR / "etcfs", "--data-dir", node.data, "watch", *words], text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          start_new_session=True) as process:
        try:
            yield process
        finally:
            errno_of(os.killpg, process.pid, signal.SIGKILL)


def runs_of(said):
    return [line for line in said() if not line.startswith("etcfs: ")]


def restart_in_place(node):
    restart(node)
    node.wait_ready()


def a_command_runs_at_the_start_and_after_changes_at_any_depth(cluster):
    n1, n3 = cluster[1], cluster[3]
    os.makedirs(n1 / "web/conf.d")
    count = f"ls {n3.mount}/web/conf.d | wc -l"
    with following(cluster, n3, "/web", count) as said:
        until(lambda: said() == ["0"], SECONDS, "it runs at the start")
        for number in range(FILES):
            save(n1 / f"web/conf.d/{number}", "")
        until(lambda: said()[-1] == str(FILES), SECONDS, f"the last run sees all files: {said()}")
        expect(len(said()) < FILES, f"a burst of changes causes few runs: {said()}")
    with following(cluster, n3, "/web", count) as said:  # the first one may still owe a run for the last save
        until(said, SECONDS, "it runs at the start")
        save(n1 / "other", "")
        os.unlink(n1 / "web/conf.d/0")
        until(lambda: said()[-1] == str(FILES - 1), SECONDS, "a deletion is a change")
        expect(len(said()) == 2, f"other files are no reason: {said()}")


def it_goes_on_after_a_crash_a_stop_and_a_restart_in_place(cluster):
    n1, n2 = cluster[1], cluster[2]
    save(n1 / "motd", "one")
    n2.stop()
    with following(cluster, n2, "/motd", f"cat {n2.mount}/motd; echo") as said:
        until(lambda: any("etcfsd" in line for line in said()), SECONDS, "it says for what it waits")
        n2.start().wait_ready()
        until(lambda: said()[-1] == "one", SECONDS, f"it runs when the node is there: {said()}")
        n2.kill()
        save(n1 / "motd", "two")
        n2.start().wait_ready()
        until(lambda: said()[-1] == "two", SECONDS, f"it runs after a crash: {said()}")
        runs = len(said())
        n2.kill()
        n2.start().wait_ready()
        until(lambda: said()[runs:][-1:] == ["two"], SECONDS, "also without a change: a service may have failed")
        restart_in_place(n2)
        save(n1 / "motd", "three")
        until(lambda: said()[-1] == "three", SECONDS, f"it sees later changes: {said()}")


def a_restart_in_place_is_no_change_and_hides_none(cluster):
    n1, n2 = cluster[1], cluster[2]
    n1.etcfs("put", "/quiet/bare/key", "one")
    with following(cluster, n2, "/quiet", f"echo $PPID $(cat {n2.mount}/quiet/bare/key)") as said:
        pid = int(until(said, SECONDS, "it runs at the start")[0].split()[0])
        save(n1 / "other", "changed")
        restart_in_place(n2)
        time.sleep(QUIET_SECONDS)
        expect(runs_of(said) == [f"{pid} one"], f"a service is left alone: {said()}")
        os.kill(pid, signal.SIGSTOP)
        try:
            restart_in_place(n2)
            n1.etcfs("put", "/quiet/bare/key", "two")
        finally:
            os.kill(pid, signal.SIGCONT)
        until(lambda: said()[-1] == f"{pid} two", SECONDS, "a change between two connections counts")
        expect(runs_of(said) == [f"{pid} one", f"{pid} two"], f"no restart has caused a run: {said()}")


def a_watch_outlasts_a_daemon_that_starts_without_a_quorum(_):
    with Cluster(3) as cluster:
        n1 = cluster[1]
        save(n1 / "motd", "one")
        prefix = "timeout", str(scaled(100))
        with following(cluster, n1, "/motd", f"cat {n1.mount}/motd; echo") as said, \
                watching(n1, "--revision", str(n1.status()["revision"]), "/motd", prefix=prefix) as watch:
            until(lambda: said() == ["one"], SECONDS, "it runs at the start")
            expect(watch.stdout.readline().endswith(" one\n"), "the plain watch has begun")
            cluster[2].kill()
            cluster[3].kill()
            n1.signal(signal.SIGUSR2)
            until(lambda: said()[1:], SECONDS, "it has not got its watch")
            expect("will run once the node is serving" in said()[1], f"it says why: {said()}")
            cluster[2].start().wait_ready()
            n1.wait_ready()
            time.sleep(QUIET_SECONDS)
            expect(runs_of(said) == ["one"], f"a service is left alone: {said()}")
            save(n1 / "motd", "two")
            until(lambda: runs_of(said) == ["one", "two"], SECONDS, "it sees later changes")
            line = watch.stdout.readline()
            expect(line.endswith(" two\n"), f"so does the plain watch: {line}")


def links_are_followed_wherever_they_point(cluster):
    n1, n2 = cluster[1], cluster[2]
    outside = cluster.folder / "ssl"
    outside.symlink_to(n2 / "ssl")
    sh("mkdir -p nginx ssl/v1 ssl/v2 && echo 1 | tee ssl/cert ssl/key ssl/v1/ca ssl/v2/ca && ln -s v1 ssl/live && "
       f"ln -s ../ssl/cert nginx/cert && ln -s {outside}/key nginx/key && ln -s ../ssl/live/ca nginx/ca && "
       "ln -s ../later/on nginx/on && ln -s loop nginx/loop && ln -s ../round nginx/round && ln -s round round",
       cwd=n1.mount)
    with following(cluster, n2, "/nginx", f"cd {n2.mount}/nginx; echo $(cat cert key ca on 2>/dev/null)") as said:
        for script, seen in (("true", "1 1 1"), ("echo 2 >ssl/cert", "2 1 1"), ("echo 2 >ssl/key", "2 2 1"),
                             ("echo 2 >ssl/v2/ca; ln -sfn v2 ssl/live", "2 2 2"), ("echo 3 >ssl/v2/ca", "2 2 3"),
                             ("mkdir now; echo 4 >now/on; ln -s now later", "2 2 3 4"), ("echo 5 >now/on", "2 2 3 5")):
            sh(script, cwd=n1.mount)
            until(lambda seen=seen: said()[-1:] == [seen], SECONDS, f"it runs after: {script}")
        runs = len(said())
        sh("echo 9 >ssl/v1/ca; echo 9 >ssl/other", cwd=n1.mount)
        time.sleep(QUIET_SECONDS)
        sh("echo 6 >now/on", cwd=n1.mount)
        until(lambda: said()[-1] == "2 2 3 6", SECONDS, "it runs after a later change")
        expect(len(said()) == runs + 1, f"files behind no link are no reason: {said()}")


def a_link_may_lead_to_keys_without_a_slash(cluster):
    n1, n2 = cluster[1], cluster[2]
    for name, target, rest in (("one", "../.etcfs/keys/one/rule", ""), ("two", n2 / ".etcfs/keys/two", "/rule"),
                               ("all", "../.etcfs/keys", "/all/rule")):
        n1.etcfs("put", f"{name}/rule", "1")
        sh(f"mkdir {name} && ln -s {target} {name}/link", cwd=n1.mount)
        with following(cluster, n2, f"/{name}", f"cat {n2.mount}/{name}/link{rest}; echo") as said:
            until(lambda: said() == ["1"], SECONDS, "it runs at the start")
            n1.etcfs("put", f"{name}/rule", "2")
            until(lambda: said()[-1] == "2", SECONDS, f"it runs after a change behind {target}")


def the_path_may_lead_through_a_link(cluster):
    n1, n2 = cluster[1], cluster[2]
    for name, path in (("a", "/a/current"), ("b", n2 / "b/current/conf")):
        sh(f"mkdir {name}; cd {name}; mkdir -p 1/conf 2/conf; echo 1 >1/conf/f; echo 2 >2/conf/f; ln -s 1 current",
           cwd=n1.mount)
        with following(cluster, n2, path, f"cat {n2.mount}/{name}/current/conf/f") as said:
            for script, seen in (("true", "1"), ("ln -sfn 2 current", "2"), ("echo 3 >2/conf/f", "3")):
                sh(script, cwd=n1 / name)
                until(lambda seen=seen: said()[-1:] == [seen], SECONDS, f"{path} runs after: {script}")


def a_user_follows_links_beside_files_of_others(cluster):
    n1 = cluster[1]
    sh(f"chmod 755 {cluster.folder} && cp {BUILDDIR}/etcfs {cluster.folder} && mkdir -p homes/me public && "
       "echo 1 | tee public/f homes/me/f homes/me/secret && chmod 600 homes/me/secret && chmod 711 homes && "
       "ln -s ../../public/f homes/me/link", cwd=n1.mount)
    etcfs = ["setpriv", "--reuid=5", "--regid=5", "--clear-groups", cluster.folder / "etcfs", "--endpoint",
             n1.client_url]
    with following(cluster, n1, "/homes/me", f"cd {n1.mount}/homes/me; echo $(cat f link)", etcfs) as said:
        for script, seen in (("true", "1 1"), ("echo 2 >public/f", "1 2"), ("echo 2 >homes/me/f", "2 2")):
            sh(script, cwd=n1.mount)
            until(lambda seen=seen: said()[-1:] == [seen], SECONDS, f"it runs after: {script}")
        expect(said() == runs_of(said), f"there is no warning: {said()}")


def a_path_without_a_slash_is_a_key_or_a_directory(cluster):
    n1 = cluster[1]
    n1.etcfs("put", "/plain/f", "1")
    n1.etcfs("put", "traefik/f", "1")
    for word, key in (("plain", "/plain/f"), ("traefik", "traefik/f")):
        with following(cluster, n1, word, f"echo $({BUILDDIR}/etcfs --data-dir {n1.data} get {key})") as said:
            until(lambda: said() == ["1"], SECONDS, "it runs at the start, without a warning")
            n1.etcfs("put", key, "2")
            until(lambda: said()[-1] == "2", SECONDS, f"{word} stands for {key}")
    with following(cluster, n1, "typo", "true") as said:
        until(lambda: "typo does not exist" in "".join(said()), SECONDS, "it warns")
    with watching(n1, "plain") as watch:
        expect("use /plain or ./plain" in watch.stdout.readline(), "a watch without a command warns")


def in_a_pipe_a_line_ends_with_the_value(cluster):
    n1 = cluster[1]
    save(n1 / "piped", "some value")
    with watching(n1, "--revision", str(n1.status()["revision"]), "/piped") as watch:
        line = watch.stdout.readline()
        expect(line.endswith("create  /piped  some value\n"), line)


def as_process_1_it_ends_by_a_signal(cluster):
    n1 = cluster[1]
    n1.etcfs("put", "/first", "1")
    for words in (["--exec", "echo runs"], ["--exec", "echo runs; sleep 1000"], ["--revision", "2"]):
        with watching(n1, *words, "/first", prefix=["unshare", "--pid", "--fork", "--kill-child"]) as watch:
            expect(watch.stdout.readline(), "it has begun")
            os.kill(children(watch.pid)[0], signal.SIGTERM)
            expect(watch.wait(scaled(10)) == 128 + signal.SIGTERM, f"{words} ends with {watch.returncode}")


def a_command_that_fails_runs_again_after_the_next_change(cluster):
    n1 = cluster[1]
    with following(cluster, n1, "/site", f"cat {n1.mount}/site/config") as said:
        until(lambda: any("failed with status 1" in line for line in said()), SECONDS, "the failure is told")
        os.mkdir(n1 / "site")
        save(n1 / "site/config", "good\n")
        until(lambda: said()[-1] == "good", SECONDS, f"it runs again: {said()}")


def a_command_that_hangs_ends_with_the_watch(cluster):
    save(cluster[1] / "hangs", "")
    with following(cluster, cluster[1], "/hangs", "echo $$; sleep 1000; echo over") as said:
        until(said, SECONDS, "the command runs")
        group = int(said()[0])
        expect(os.getpgid(group) == group, "the command has a process group")
    until(lambda: errno_of(os.killpg, group, 0) == errno.ESRCH, SECONDS, "the command has ended, and what it started")


def a_job_of_all_machines_runs_once(cluster):
    log = cluster.folder / "jobs"
    for turn in range(1, 4):
        jobs = [subprocess.Popen([BUILDDIR / "etcfs", "lock", "--once", "1h", node.mount / f"job{turn}",
                                  f"echo {turn} >> {log}"]) for node in cluster]
        expect([job.wait(scaled(SECONDS)) for job in jobs] == [0, 0, 0], "the others have nothing to do")
        cluster[turn].etcfs("lock", "--once", "1h", cluster[turn] / f"job{turn}", f"echo again >> {log}")
    expect(log.read_text() == "1\n2\n3\n", f"each job ran once: {log.read_text()}")
    save(cluster[1] / "job1", "2001-01-01T00:00:00Z n1\n")
    cluster[2].etcfs("lock", "--once", "1h", cluster[2] / "job1", f"echo later >> {log}")
    expect((cluster[2] / "job1").stat().st_mode & 0o777 == 0o600, "no other user can hold the lock")
    said = User(cluster[2]).is_refused("etcfs", "lock", cluster[2] / "job1", "true")
    expect("chown" in said, f"another user is told how to share it: {said}")
    expect(log.read_text().endswith("later\n"), "it runs again when the time is over")
    save(cluster[1] / "precious", "2001 things\n")
    said = cluster[1].etcfs("lock", "--once", "1h", cluster[1] / "precious", f"echo wrong >> {log}", status=1)
    expect("other data" in said and load(cluster[1] / "precious") == "2001 things\n", said)


def only_a_real_change_runs_the_command(cluster):
    """`etcfs rollout --wait` returns once the watcher has dealt with the changes so far."""
    n1 = cluster[1]
    os.mkdir(n1 / "real")
    save(n1 / "real/conf", "")
    with following(cluster, n1, "/real", f"echo $PPID; test ! -e {n1.mount}/real/fails") as said:
        pid = int(until(said, SECONDS, "it runs at the start")[0])
        n1.etcfs("rollout", "--wait", "/real")
        for change, counts in (("touch .conf.swp conf~ '#conf#' conf.dpkg-new conf.rpmnew", False),
                               ("rm .conf.swp; echo >4913; echo >>4913; rm 4913", False), ("touch conf", True),
                               ("mkdir .git", True), ("mv conf.dpkg-new conf", True), ("touch 4913", True),
                               ("echo >new; mv new conf; rm conf", True), ("touch fails", True), ("rm conf~", True)):
            before = len(runs_of(said))
            sh(f"kill -STOP {pid}; {change}; kill -CONT {pid}", cwd=n1 / "real")
            n1.etcfs("rollout", "--wait", "/real", status=int((n1 / "real/fails").exists()))
            until(lambda: (len(runs_of(said)) > before) == counts, SECONDS, f"{change} counts: {counts}")


def a_typo_that_is_saved_during_the_check_is_not_loaded(cluster):
    n1 = cluster[1]
    save(n1 / "checked", "good")
    check = f"cd {n1.mount}; ! grep typo checked && if grep -q good checked; then echo typo >checked; fi"
    with watching(n1, "--check", check, "--exec", f"cat {n1.mount}/checked", "/checked") as watch:
        said = watch.stdout.readline() + watch.stdout.readline()
        expect(said.startswith("typo\netcfs: the check") and "was skipped" in said, f"only the check ran: {said}")
        expect("check_failed" in n1.etcfs("rollout", "--wait", "/checked", status=1), "the rollout fails")
        save(n1 / "checked", "corrected\n")
        expect("corrected\n" in iter(watch.stdout.readline, ""), "the next good change is loaded")
        n1.etcfs("rollout", "--wait", "/checked")
        watch.terminate()
        watch.wait(scaled(SECONDS))


def files_that_change_during_each_check_are_never_loaded(cluster):
    n1 = cluster[1]
    save(n1 / "restless", "0\n")
    check = f"! grep typo {n1.mount}/restless && sed -i 's/3/typo/; s/2/3/; s/1/2/; s/0/1/' {n1.mount}/restless"
    with watching(n1, "--check", check, "--exec", f"cat {n1.mount}/restless", "/restless") as watch:
        said = watch.stdout.readline()
        expect("the files changed during each check" in said, f"the fourth change is not loaded either: {said}")
        watch.terminate()
        watch.wait(scaled(SECONDS))


def wrong_options_are_refused(cluster):
    n1 = cluster[1]
    expect("--spread" in n1.etcfs("watch", "--exec", "true", "--spread", "soon", "/", status=2), "no time")
    expect("--exec" in n1.etcfs("watch", "--spread", "10s", "/", status=2), "nothing to delay")
    expect("--exec" in n1.etcfs("watch", "--check", "true", "/", status=2), "nothing to skip")
    expect("--exec" in n1.etcfs("watch", "--exec", "true", "--json", "/", status=2), "no changes to print")
    expect("--once" in n1.etcfs("lock", "--once", "0", n1 / "job", "true", status=2), "no time")
    for words in (("watch", "--exec", "true", "--spread", "5", "/"), ("lock", "--once", "5", n1 / "job", "true"),
                  ("ls", "--timeout", "5000", "/")):
        expect("with a unit" in n1.etcfs(*words, status=2), f"{words} needs a unit")


@contextlib.contextmanager
def at_a_terminal(node, *words):
    """Runs etcfs with a controlling terminal, but with other input. Yields the keyboard."""
    keyboard, terminal = pty.openpty()
    with subprocess.Popen([BUILDDIR / "etcfs", "--data-dir", node.data, *words], stdin=subprocess.PIPE, stdout=terminal,
                          stderr=terminal, start_new_session=True,
                          preexec_fn=lambda: fcntl.ioctl(terminal, termios.TIOCSCTTY, 0)) as process:
        try:
            yield keyboard
        finally:
            process.terminate()
            process.wait(scaled(SECONDS))
            os.close(terminal)
            os.close(keyboard)


def a_command_with_piped_input_can_ask_for_a_password(cluster):
    n1, answer = cluster[1], cluster.folder / "answer"
    # The end of the session sends SIGHUP, which must not be what ends the command.
    command = f"trap '' HUP; read word </dev/tty; sleep 1000 & echo $word $! >{answer}; wait"
    for words in (("lock", n1 / "asks", command), ("watch", "--exec", command, "/asks")):
        save(answer, "")
        with at_a_terminal(n1, *words) as keyboard:
            os.write(keyboard, b"sesame\n")
            until(lambda: load(answer).startswith("sesame "), SECONDS, f"the command of {words[0]} reads the password")
        child = load(answer).split()[1]
        until(lambda child=child: not os.path.exists(f"/proc/{child}/exe"), SECONDS, "it ends with etcfs")


if __name__ == "__main__":
    run(Cluster(3), a_command_runs_at_the_start_and_after_changes_at_any_depth,
        it_goes_on_after_a_crash_a_stop_and_a_restart_in_place, a_command_that_fails_runs_again_after_the_next_change,
        a_restart_in_place_is_no_change_and_hides_none, links_are_followed_wherever_they_point,
        a_watch_outlasts_a_daemon_that_starts_without_a_quorum, a_link_may_lead_to_keys_without_a_slash,
        the_path_may_lead_through_a_link, a_user_follows_links_beside_files_of_others,
        a_path_without_a_slash_is_a_key_or_a_directory, in_a_pipe_a_line_ends_with_the_value,
        as_process_1_it_ends_by_a_signal, only_a_real_change_runs_the_command,
        files_that_change_during_each_check_are_never_loaded,
        a_typo_that_is_saved_during_the_check_is_not_loaded, a_command_with_piped_input_can_ask_for_a_password,
        a_command_that_hangs_ends_with_the_watch, a_job_of_all_machines_runs_once, wrong_options_are_refused,
        needs=["setpriv", "unshare"],
        essential=[a_command_runs_at_the_start_and_after_changes_at_any_depth, a_job_of_all_machines_runs_once])
