#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs rollout tells which machine has a change, and why another has not. A machine that says nothing has not."""

import contextlib
import json
import os
import re
import signal
import subprocess
import sys

from lib.harness import BUILDDIR, expect, load, save, scaled, spawn, until
from lib.restarts import restart
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site
from package.manual import Page, confirmed

APP = "mkdir app; echo good >app/main; echo good >app/other"
CHECK = "--check '! grep -r bad /etc/app'"
RELOAD = "--reload 'test ! -e $ROOT/broken || { cat $ROOT/broken; exit 7; }'"
WAIT = f"--wait --timeout {int(scaled(40))}s"
BRIEFLY = "--wait --timeout 700ms"
CURL = """#!/bin/sh
[ ! -e /etc/nginx/broken.conf ] || { printf 'error: 502\\033[2J\\n' >&2; exit 22; }
"""


def _rollout(node, words, status=0):
    return node.etcfs("rollout", *words.split(), status=status)


def _summary(node, words, status=None):
    return json.JSONDecoder().raw_decode(_rollout(node, f"--json {words}", status))[0]


def _states(node, words, status=None):
    return [f"{row['member']} {row['by']} {row['state']}" for row in _summary(node, words, status)["rows"]]


def _wait_states(node, path, states, wait="--timeout 300ms"):
    """Each command asks the followers again: one that repeats a check or a reload needs a longer wait."""
    until(lambda: _states(node, f"{wait} {path}") == states, ARRIVAL_SECONDS, f"the rows are {states}")


def _revision(node, path):
    return int(json.loads(node.etcfs("log", "--json", "--limit", "1", path))["revision"])


@contextlib.contextmanager
def _following(site, *arguments):
    """Unlike a machine, its node outlives the case."""
    try:
        with (site.syncing if len(arguments) > 1 else site.machines)(*arguments) as machines:
            yield machines
    finally:
        for node in site:
            node.ensure_running()
        for node in site:
            until(lambda node=node: _rollout(node, "--forget /", None) and
                  all(row["by"] == "store" for row in _summary(node, "--timeout 1ms")["rows"]
                      if row["member"] == node.name), ARRIVAL_SECONDS, f"{node.name} has no followers")


@contextlib.contextmanager
def _watcher(node, command, key="/app"):
    with open(node.folder / "watcher", "w", encoding="utf-8") as log:
        process = spawn([BUILDDIR / "etcfs", "--data-dir", node.data, "watch", "--exec", command, key], log)
    try:
        until(lambda: any(f"{node.name} watch" in row and "silent" not in row
                          for row in _states(node, "--timeout 1ms")), ARRIVAL_SECONDS, "the watcher is known")
        yield process
    finally:
        process.send_signal(signal.SIGCONT)
        process.terminate()
        process.wait(scaled(10))


def a_reload_that_fails_on_one_machine_fails_the_rollout(site):
    with _following(site, 2, APP, f"{CHECK} {RELOAD}") as (a, b):
        old = _summary(site[3], f"{WAIT} /app", 0)["target"]
        (b.root / "broken").write_bytes(b"port 80 is taken \x1b[2J\xff\n")
        said = a.sh(f"echo better >>app/main; etcfs rollout {WAIT} /etc/app", status=1)
        expect("etcfs: n2: /etc/app: the files were updated, but the reload" in said and "status 7" in said, said)
        expect("  | port 80 is taken \\x1b[2J\\xff\n" in said, f"the output stays text: {said}")
        _wait_states(site[3], "/", ["n1 sync done", "n2 sync reload_failed", "n3 store done"], WAIT)
        rows, new = _summary(site[3], f"{WAIT} /app", 1)["rows"], _revision(site[3], "/app")
        expect([int(row["revision"]) for row in rows] == [new, int(old), new] and new > int(old), rows)
        (b.root / "broken").unlink()
        _rollout(site[3], f"{WAIT} /app")


def a_save_counts_before_it_is_sent(site):
    with _following(site, 2, APP, "--check 'sleep 0.3; ! grep -r bad /etc/app'") as (a, b):
        for name in ("main", "new"):
            a.sh(f"echo two >app/{name}; etcfs rollout {WAIT} /etc/app/{name}")
            expect(b.text(f"app/{name}") == "two\n", "the other machine has it when the command ends")
        said = a.sh(f"echo bad >app/third; etcfs rollout {WAIT} /etc/app/third", status=1)
        expect("check_failed" in said and "etcfs: n1: /etc/app" in said and "| /etc/app/third:bad" in said, said)
        expect("n1: /etc/app: the installed files do not pass" in _rollout(site[2], f"{WAIT} /app/main", 1),
               "the typo keeps the service from using any other file too")
        a.sh(f"rm app/third app/new; etcfs rollout {WAIT} /etc/app/new")
        expect(b.text("app/new") is None, "a removal is a change")


def an_old_failure_does_not_fail_the_next_change(site):
    with _following(site, 1, APP, CHECK) as (a,):
        for _ in range(3):
            save(site[2] / "app/main", "bad\n")
            expect(_states(site[2], f"{WAIT} {site[2] / 'app'}", 1)[0] == "n1 sync check_failed", "it is refused")
            text = f"good {_revision(site[2], '/app')}\n"
            save(site[2] / "app/main", text)
            _rollout(site[2], f"{WAIT} /app")
            expect(a.text("app/main") == text, "it has the correction")


def a_sync_that_hangs_or_is_dead_is_no_success(site):
    with _following(site, 2, APP, "") as (_, b):
        _rollout(site[1], f"{WAIT} /app")
        b.server.send_signal(signal.SIGSTOP)
        expect("n2: /etc/app: the sync service has not responded" in _rollout(site[1], f"{BRIEFLY} /app", 1), "hung")
        b.kill()
        for event in (lambda: None, lambda: restart(site[2]), lambda: (site[2].kill(), site[2].ensure_running())):
            event()
            _wait_states(site[1], "/app", ["n1 sync done", "n2 sync silent", "n3 store done"])
        expect("run 'etcfs rollout --forget /app' there" in _rollout(site[1], f"{BRIEFLY} /app", 1), "the remedy")
        b.serve()
        _rollout(site[1], f"{WAIT} /app")
        _rollout(site[2], "--forget /app", 3)
        b.kill()
        b.sync("remove /etc/app")
        expect(_states(site[1], f"{WAIT} /app", 0)[1] == "n2 store done", "it has stopped on purpose")
        b.sync("add /etc/app")
        _wait_states(site[1], "/app", ["n1 sync done", "n2 sync silent", "n3 store done"])
        _rollout(site[2], "--forget /app")
        restart(site[2])
        _rollout(site[1], f"{WAIT} /app")


def a_dead_member_is_no_success(site):
    with _following(site, 0):
        site[1].etcfs("put", "/app/main", "one")
        site[3].kill()
        expect("etcfs: n3: etcfsd on that machine is not responding" in _rollout(site[1], f"{BRIEFLY} /app", 1),
               "it is named")
        waiting = subprocess.Popen([BUILDDIR / "etcfs", "--data-dir", site[2].data, "rollout", *WAIT.split(), "/app"],
                                   stdout=subprocess.DEVNULL)
        restart(site[2])
        site[3].ensure_running()
        expect(waiting.wait(scaled(60)) == 0, "the command outlasts a restart of its node, and sees the member return")


def a_watcher_reports_its_command(site):
    with _following(site, 0):
        site[1].etcfs("put", "/shared/cert", "good")
        site[1].etcfs("put", "/app/main", "good")
        os.symlink("../shared/cert", site[1] / "app/cert")
        with _watcher(site[2], f"! grep -h bad {site[2] / 'app'}/*") as watcher:
            expect(_states(site[1], f"{WAIT} /app", 0) == ["n1 store done", "n2 watch done", "n3 store done"], "kinds")
            for key in ("/app/main", "/shared/cert"):
                site[1].etcfs("put", key, f"bad {key}")
                said = _rollout(site[1], f"{WAIT} {key}", 1)
                expect("n2: the watcher for '! grep" in said and "status 1" in said and f"| bad {key}\n" in said, said)
                expect(f"bad {key}\n" in (site[2].folder / "watcher").read_text(), "its own log has the output, too")
                site[1].etcfs("put", key, "good")
                _rollout(site[1], f"{WAIT} {key}")
            watcher.send_signal(signal.SIGSTOP)
            expect("the watcher has not responded" in _rollout(site[1], f"{BRIEFLY} /app", 1), "it hangs")
            watcher.kill()
            restart(site[2])
            _wait_states(site[1], "/app", ["n1 store done", "n2 watch silent", "n3 store done"])
        with _watcher(site[2], f"! grep -h bad {site[2] / 'app'}/*"):
            _rollout(site[1], f"{WAIT} /app")
        _wait_states(site[1], "/app", ["n1 store done", "n2 store done", "n3 store done"])


def a_program_that_the_command_has_started_can_still_write(site):
    with _following(site, 0):
        site[1].etcfs("put", "/app/main", "good")
        go = site.folder / "go"
        os.mkfifo(go)
        with _watcher(site[1], f"(timeout {int(scaled(40))} cat {go} >&2) &"):
            _rollout(site[1], f"{WAIT} /app")
        go.write_text("still here\n")
        until(lambda: "still here" in (site[1].folder / "watcher").read_text(), ARRIVAL_SECONDS, "the log has it")


def paths_are_those_of_other_commands(site):
    with _following(site, 2) as (a, b):
        expect("sync add --users" in _rollout(site[1], f"{WAIT} --users", 3), "nobody syncs accounts yet")
        a.sh(f"{APP}; useradd anna")
        a.sync("add --yes /etc/app --as /web/app")
        b.sync("add --yes /etc/app --as /web/app --except other")
        a.sync("add --yes --users")
        a.serve()
        b.serve()
        expect("/etcfs-users" in a.sh(f"etcfs rollout {WAIT} --users"), "the accounts")
        expect(_states(site[3], f"{WAIT} /web", 0) == ["n1 sync done", "n2 sync done", "n3 store done"], "above")
        expect(_states(site[3], f"{WAIT} /web/app/other", 0)[1] == "n2 store done", "a file that n2 does not take")
        a.sh("ln -s ../passwd app/link")
        for place, word, key in (("app", ".", "/web/app"), ("app", "./main", "/web/app/main"),
                                 ("ssh", "../app/", "/web/app/"), ("app", "./link", "/web/app/link")):
            expect(json.loads(a.sh(f"cd {place}; etcfs rollout --json {WAIT} {word}"))["key"] == key, f"{word}")
        expect("not on an etcfs mount" in a.sh("cd app; etcfs rollout ../ssh", status=2), "a path that is not synced")
        for typo in ("/wep", "/web/app/mian", "/etc/apq"):
            expect(f"{typo} does not exist in the cluster" in _rollout(site[1], f"{WAIT} {typo}", 3), "a typo")
        site[1].etcfs("put", "/unrelated", "1")
        site[1].etcfs("compact", "--yes", _revision(site[1], "/unrelated"))
        _rollout(site[3], f"{WAIT} /web/app/main")


def a_reload_that_does_not_exist_is_noticed(site):
    with _following(site, 1) as (a,):
        a.sh(APP)
        for reload, word in (("ngnix", "unit ngnix"), ("ngnix -s reload", "command ngnix"),
                             ("/etc/app/main", "command /etc/app/main")):
            said = a.sync(f"add /etc/app --reload '{reload}'", status=None)
            expect(f"warning: the {word} was not found on this machine," in said, said)
        for reload in ("kill -0 1", "/bin/true", "X=1 true", "cd /; true"):
            expect("not found" not in a.sync(f"add /etc/app --reload '{reload}'"), f"{reload} exists")


def _wait_findings(node, expected):
    def findings():
        return sorted(f"{finding['member']} {finding['name']}"
                      for finding in json.loads(node.etcfs("health", "--json", status=None))["findings"]
                      if finding["name"] in ("held_files", "check_failed", "reload_failed", "sync_stopped",
                                             "rollout_reverted"))
    until(lambda: findings() == expected, ARRIVAL_SECONDS, f"{node.name} has the findings {expected}")


def other_nodes_have_a_finding_until_its_remedy_is_followed(site):
    with _following(site, 1, APP, f"{CHECK} {RELOAD}") as (a,):
        a.kill()
        _wait_findings(site[2], ["n1 sync_stopped"])
        expect("n1: /etc/app: the sync service is not running" in _rollout(site[2], "--timeout 1ms", 1), "it says what")
        a.sh("echo mine >app/main")
        save(site[2] / "app/main", "theirs\n")
        a.serve()
        _wait_findings(site[2], ["n1 held_files"])
        expect("  /etc/app/main: conflict: it has changed both" in _rollout(site[2], WAIT, 1), "it names the file")
        expect("sync pull /etc/app" in a.sync("", status=1), "and so does the machine")
        a.sync("pull /etc/app")
        _wait_findings(site[2], [])

        save(site[2] / "app/main", "bad\n")
        _wait_findings(site[2], ["n1 check_failed", "n1 held_files"])
        expect("push" not in (said := site[2].etcfs("health", status=None)), f"no push passes a check: {said}")
        expect("| /etc/app/main:bad" in _rollout(site[2], "", 1), "it has the words of the check")
        (a.root / "broken").write_text("no such service")
        save(site[2] / "app/main", "good\n")
        _wait_findings(site[2], ["n1 reload_failed"])
        expect("fix the service" in (said := site[2].etcfs("health", status=None)), f"the files are right: {said}")
        restart(site[1])
        expect("| no such service" in _rollout(site[2], WAIT, 1), "it has the words of the reload, after a restart")
        (a.root / "broken").unlink()
        _rollout(site[2], WAIT)
        _wait_findings(site[2], [])

        with _watcher(site[3], f"! grep main {site[3] / 'app/other'}"):
            save(site[2] / "app/other", "main\n")
            _wait_findings(site[2], ["n3 reload_failed"])
            save(site[2] / "app/other", "good\n")
            _wait_findings(site[2], [])


def a_rebuilt_member_is_not_done_until_it_syncs_or_gives_up_each_path(site):
    paths = "/etc/app /etc/db /etc/web"
    with _following(site, 3, "mkdir app db web; touch app/main db/main web/main", "", paths) as (a, _, c):
        n1, n2, n3 = site
        c.sh("mkdir two; touch two/a two/b; etcfs sync add /etc/two/a /etc/two/b --reload /bin/true")
        until(lambda: b"/etc/two/b" in (n1.data / "rosters").read_bytes(), ARRIVAL_SECONDS, "n1 knows the joined paths")
        until(lambda: (n1.data / "rosters").read_bytes().count(b"/etc/web") == 2, ARRIVAL_SECONDS, "n1 knows")
        restart(n1)
        c.kill()
        c.sh(f"rm -r {paths} etcfs-sync /var/lib/etcfs-sync")
        n3.stop()
        n3.forget()
        n3.options.update(initial_cluster=None, join=n1.peer_url, listen_peer_urls=n3.peer_url, replace="n3")
        n3.start().wait_ready()
        site.wait_voters(n1, n2, n3)
        c.serve()
        said = until(lambda: "n3: /etc/app: the machine has not synced this path since it was rebuilt" in
                     (text := _rollout(n2, "--timeout 1ms /app", None)) and text,
                     ARRIVAL_SECONDS, "the rollout objects")
        expect("'etcfs sync export --from n3'" in said, f"it names the stored list: {said}")
        _rollout(n2, "--timeout 1ms /app", 1)
        with a.begin(f"exec etcfs rollout {WAIT} /app", stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as waiting:
            _wait_findings(n2, ["n3 sync_stopped"])
            said = waiting.stderr.readline()
            expect("still waiting for n3: /etc/app: the machine has not synced" in said, f"--wait says why: {said}")
            c.sync("add --yes /etc/app")
            expect(waiting.wait() == 0, "and it goes on waiting")
        c.sync("add /etc/two/a")
        _rollout(n2, f"{WAIT} /two/a")
        _rollout(n2, "--timeout 1ms /two/b", 1)
        c.sync("add /etc/two/b")
        _rollout(n2, "--timeout 1ms /db", 1)
        c.sync("remove /etc/db")
        _rollout(n3, "--forget /web")
        restart(n3)
        _rollout(n2, WAIT)
        _wait_findings(n2, [])


def the_page_stops_a_bad_change_at_the_first_machine(site):
    page = Page("docs/rollout.md")
    (wait,), (add, plan) = page.take("Waiting for a change"), page.take("Staged rollouts")
    expect(all(item.has_run for item in page.items), "these are all commands of the page")
    with _following(site, 3) as (a, b, c):
        for machine in (a, b, c):
            for name, text in (("nginx", "#!/bin/sh\n"), ("curl", CURL)):
                (machine.root / "bin" / name).write_text(text)
                (machine.root / "bin" / name).chmod(0o755)
            machine.sh("mkdir -p nginx/conf.d; echo 'events {}' >nginx/nginx.conf")
            machine.sh("etcfs sync add --yes /etc/nginx --check 'nginx -t' --reload 'nginx -s reload'")
            machine.sh(confirmed(add.text))
            machine.serve().settle("/etc/nginx")
        expect("3 machines install changes in stages" in a.sh(plan.text.replace("--bake 1m", "--bake 0")), "all three")
        a.sh(f"echo 'client_max_body_size 16m;' >nginx/conf.d/uploads.conf && {wait.text}")
        expect(c.text("nginx/conf.d/uploads.conf"), "a good change reaches all machines")
        untouched = [(machine / "nginx").stat().st_mtime_ns for machine in (b, c)]
        save(site[2] / "nginx/broken.conf", "")
        said = _rollout(site[3], "--wait /nginx", status=1)
        expect("reverted because it failed on n1: the test" in said and "  | error: 502\\x1b[2J" in said, said)
        expect("broken.conf" in b.sh(re.search("to see the change: (.*)", said)[1], status=None), "it shows the change")
        expect(untouched == [(machine / "nginx").stat().st_mtime_ns for machine in (b, c)], "the others never had it")
        expect(a.text("nginx/broken.conf") is None and not (site[1] / "nginx/broken.conf").exists(), "it is reverted")
        _wait_findings(site[2], [" rollout_reverted"])
        _rollout(site[2], "ack /nginx")
        c.kill()
        _wait_states(site[1], "/nginx", ["n1 sync done", "n2 sync done", "n3 sync silent"])
        c.sh("etcfs rollout --forget /nginx")
        _rollout(site[1], f"{WAIT} /nginx")


def a_cause_has_the_same_code_everywhere(site):
    options = "--check '! grep -r typo /etc/app' --reload '! grep 2 /etc/app/main'"
    with site.syncing(1, "mkdir app; echo 1 >app/main", options) as (a,):
        def sync_row():
            rows = json.loads(a.sh("etcfs rollout --wait --json 2>/dev/null", status=1))["rows"]
            return next(row for row in rows if row["by"] == "sync")

        a.sh("echo typo >app/main")
        a.wait_cause("/etc/app/main", "edit-fails-check")
        until(lambda: "cause=edit-fails-check" in load(a.log), ARRIVAL_SECONDS, "the log has the code")
        row = sync_row()
        expect([file["cause"] for file in row["files"]] == ["edit-fails-check"], f"the rollout has it: {row}")
        a.sh("echo 2 >app/main")
        a.wait_cause("/etc/app", "reload-failed")
        row = sync_row()
        expect(row["cause"] == "reload-failed", f"the rollout has the cause of a whole path: {row}")


if __name__ == "__main__":
    run(Site(3), *cases_in(sys.modules[__name__]), needs=["useradd"],
        essential=[a_reload_that_fails_on_one_machine_fails_the_rollout])
