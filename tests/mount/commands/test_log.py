#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Login users, messages and differences, in etcfs log, .etcfs/log and the audit log."""

import contextlib
import json
import os
import re
import resource
import shlex
import signal
import socket

from lib.cluster import READY_SECONDS, Node, SteadyCluster
from lib.harness import BUILDDIR, expect, load, save, scaled, sh, until
from lib.runner import run
from lib.synced import Machine
from lib.users import GID, UID, User, as_setuid, logged_in
from terminal import typed

LOGIN = {"name": "games", "uid": UID}
TEXT = 'More "workers"\n\n--- \x1b[2J\u202e %s'
SHOWN = '          | More "workers"\n          |\n          | --- \\x1b[2J\\xe2\\x80\\xae %s\n'


class Audited(SteadyCluster):
    def __init__(self):
        super().__init__(1, starts=False)

    def __enter__(self):
        super().__enter__()
        self[1].options["audit_log"] = self.folder / "audit"
        self.start()
        return self

    def sh(self, script, login=None, status=0):
        """Runs on the mount."""
        node = self[1]
        variables = {"PATH": f"{BUILDDIR}:{os.environ['PATH']}", "ETCFS_DATA_DIR": str(node.data), "ETCDCTL_API": "3",
                     "ETCDCTL_ENDPOINTS": node.client_url, "OUTSIDE": str(self.folder), "TEXT": TEXT}
        command = logged_in(login, script) if login else shlex.join(["sh", "-ec", script])
        return sh(command, cwd=node.mount, env=variables, status=status)

    def last(self, path):
        return json.loads(self[1].etcfs("log", "--json", "--limit", 1, path))

    def audited(self, **fields):
        """Waits for the line that has these fields."""
        def find():
            lines = [json.loads(line) for line in load(self.folder / "audit").split("\n")[:-1]]
            return next((line for line in lines if fields.items() <= line.items()), None)
        return until(find, 20, f"the audit log has {fields}")

    def patch(self, script, path):
        """The output of log -p for the last change of the script, without the lines of events and the times."""
        self.sh(script)
        said = self[1].etcfs("log", "--revisions", "-p", "--limit", 1, path)
        return re.sub(r"(?m)^ +\d+  20.*\n|\t.*", "", said).strip()


def each_way_to_a_change_names_the_login_user(cluster):
    cluster.sh("echo old | tee written appended changed moved removed")
    for path, script in {
            "/created": "echo a | tee created", "/empty": ": >empty", "/written": "echo a >written",
            "/appended": "echo a >>appended", "/changed": "chmod 600 changed", "/renamed": "mv moved renamed",
            "/removed": "rm removed", "/made": "mkdir made", "/by-socket": "etcfs put /by-socket a",
            "/by-port": "etcfs --endpoint $ETCDCTL_ENDPOINTS put /by-port a",
            "/by-etcdctl": "etcdctl put /by-etcdctl a",
            "/contained": "unshare --pid --fork sh -c 'echo a >contained'"}.items():
        cluster.sh(script, login=UID)
        change = cluster.last(path)
        expect(change.get("login") == LOGIN and change["author"]["name"] == "root", f"{script}: {change}")
        line = cluster.audited(revision=change["revision"])
        expect((line["user"], line["uid"], line["login"], line["login_uid"]) == ("root", 0, "games", UID), line)
    expect(" put /contained by 0\n" in load(cluster[1] / ".etcfs/log"), "for scripts, the line ends with the author")


def the_last_writer_counts_also_after_its_exit(cluster):
    cluster.sh("echo old >held; exec 3>>held; echo first >&3; " + logged_in(UID, "echo last >&3") + "; exec 3>&-")
    until(lambda: cluster[1].etcfs("get", "/held").endswith("last\n"), 20, "the file is saved")
    expect(cluster.last("/held").get("login") == LOGIN, cluster.last("/held"))


def an_old_process_is_found_behind_its_connection(cluster):
    """It is not among the newest processes."""
    script = ("import http.client, subprocess; [subprocess.run('true') for _ in range(40)]; "
              f"port = http.client.HTTPConnection('127.0.0.1', {cluster[1].client_port}); "
              """port.request('POST', '/v3/kv/put', '{"key": "L29sZA=="}'); port.getresponse().read()""")
    cluster.sh(shlex.join(["python3", "-c", script]), login=UID)
    expect(cluster.last("/old").get("login") == LOGIN, cluster.last("/old"))


def a_burst_of_connections_costs_few_searches(cluster):
    """A thorough search for each would look at 5 million descriptors, and hold up the last one for seconds."""
    node = cluster[1]

    def ticks():
        return sum(map(int, load(f"/proc/{node.process.pid}/stat").rpartition(")")[2].split()[11:13]))

    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with contextlib.ExitStack() as stack:
        for _ in range(min(most - 1000, 12000)):
            stack.callback(os.close, os.dup(0))
        before = ticks()
        node.signal(signal.SIGSTOP)
        try:
            clients = [stack.enter_context(socket.create_connection(("127.0.0.1", node.client_port)))
                       for _ in range(400)]
        finally:
            node.signal(signal.SIGCONT)
        for client in clients:
            client.sendall(b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
        expect(all(client.recv(12) == b"HTTP/1.1 200" for client in clients), "all are served")
        seconds = (ticks() - before) / os.sysconf("SC_CLK_TCK")
    expect(seconds < scaled(2), f"the daemon has worked for {seconds} s")


def nothing_is_invented(cluster):
    """A service that is not root may set its own loginuid, so that counts for nothing."""
    cluster.sh("mkdir -m 777 open; chmod 755 $OUTSIDE; export SUDO_USER=games SUDO_UID=5; echo a >open/a; "
               "etcfs put /open/b b; etcdctl put /open/c c")
    cluster.sh(f"setpriv --reuid={UID} --regid={GID} --clear-groups "
               + logged_in(4242, "echo d >open/d; mkdir open/e; etcdctl put /open/f f"))
    for name in "abcdef":
        change = cluster.last(f"/open/{name}")
        expect("login" not in change and "login" not in cluster.audited(revision=change["revision"]), change)


def a_user_is_named_when_the_change_is_made(cluster):
    """The readers' accounts have another name for the uid."""
    cluster.sh("mkdir -m 777 named; chmod 755 $OUTSIDE; sed s/^games:/newcomer:/ /etc/passwd >$OUTSIDE/passwd; "
               "echo stranger:x:4242:1::/:/bin/sh >>$OUTSIDE/passwd")
    for uid, script in (UID, "echo a >named/a; mkdir named/b; etcdctl put /named/c c"), (4242, "echo d >named/d"):
        cluster.sh(f"setpriv --reuid={uid} --regid={GID} --clear-groups sh -ec '{script}'")
    read = "unshare --mount sh -ec 'mount --bind $OUTSIDE/passwd /etc/passwd; etcfs log {} /named'"
    for options in "", "--revisions", "--json":
        said = cluster.sh(read.format(options))
        expect("games" in said and "4242" in said and not re.search("newcomer|stranger| for ", said), said)
    for name in "abc":
        change = cluster.last(f"/named/{name}")
        expect(change["author"]["name"] == cluster.audited(revision=change["revision"])["user"] == "games", change)


def a_setuid_program_names_only_the_user_who_started_it(cluster):
    code = ("import http.client; open('NAME-file', 'w').write('a'); os.mkdir('NAME-directory'); "
            f"port = http.client.HTTPConnection('127.0.0.1', {cluster[1].client_port}); import base64, json; "
            "port.request('POST', '/v3/kv/put', json.dumps({'key': base64.b64encode(b'/NAME-key').decode()})); "
            "port.getresponse().read()")
    for name, starter, login in (("forged", 4242, None), ("own", UID, LOGIN)):
        cluster.sh(as_setuid(starter, code.replace("NAME", name)), login=UID)
        for kind in ("file", "directory", "key"):
            change = cluster.last(f"/{name}-{kind}")
            expect(change.get("login") == login, change)


def calls_and_refusals_name_the_login_user(cluster):
    cluster.sh("etcdctl user add root:secret; etcdctl user grant-role root root; etcdctl auth enable", login=UID)
    cluster.sh("etcdctl put /refused a", login=UID, status=1)
    cluster.sh("etcdctl --user root:secret auth disable")
    cluster.audited(called="UserAdd", user="root", login="games", login_uid=UID)
    until(lambda: re.search('"refused".*"login":"games"', load(cluster.folder / "audit")), 20, "the refusal has her")


def each_command_keeps_its_message(cluster):
    cluster.sh("mkdir why $OUTSIDE/why; echo 1 >why/a; echo 2 >$OUTSIDE/why/a; etcfs backup $OUTSIDE/backup")
    first = cluster.last("/why")["revision"]
    for command in ('etcfs apply -m "$TEXT" --to /why $OUTSIDE/why',
                    f'etcfs restore --yes --message "$TEXT" --at {first} /why',
                    'EDITOR="sed -i s/1/3/" etcfs edit -m "$TEXT" /why/a',
                    'etcfs restore --yes -m "$TEXT" --from $OUTSIDE/backup /why',
                    'etcfs together -m "$TEXT" why sh -c "echo 4 >why/a"'):
        before = cluster.last("/why")["revision"]
        cluster.sh(command, login=UID)
        change = cluster.last("/why")
        expect(change["revision"] > before and (change["message"], change["login"]) == (TEXT, LOGIN), change)
        expect(cluster.audited(revision=change["revision"])["message"] == TEXT, "the audit log has the message")
    expect("\x1b" not in load(cluster.folder / "audit"), "the audit log has no control characters")
    words = "log", "--revisions", "--limit", 1, "/why/a"
    plain = cluster[1].etcfs(*words)
    line = rf" +\d+  \S+Z  n1        put     /why/a  by root \(0\) for games \({UID}\)\n"
    expect(re.fullmatch(line, plain), f"a pipe gets {plain!r}")
    whole = plain + SHOWN
    exact = re.sub(r"\S+Z", change["time"], whole, count=1)
    expect((said := typed(cluster[1], *words)) == exact, f"a terminal gets {said!r}")
    expect((said := cluster[1].etcfs(*words, "-p")).startswith(whole + "--- /why/a"), f"-p prints {said!r}")


def a_long_message_is_refused_before_the_work(cluster):
    cluster.sh("mkdir long")
    for command in ("edit /long/a", "together long touch $OUTSIDE/ran"):
        name, rest = command.split(" ", 1)
        said = cluster.sh(f"EDITOR='touch $OUTSIDE/ran' etcfs {name} -m {'x' * 4097} {rest}", status=2)
        expect("4096" in said and not (cluster.folder / "ran").exists(), said)
    cluster.sh(f"etcfs together -m {'x' * 4096} long touch long/a")
    expect(cluster.last("/long")["message"] == "x" * 4096, "the longest message is whole")


def a_message_is_for_those_who_see_the_whole_change(cluster):
    cluster.sh("mkdir -p mixed/closed; chmod 700 mixed/closed; echo 1 >mixed/open; "
               "etcfs together -m harmless mixed sh -c 'echo 2 >mixed/open'; "
               "etcfs together -m secret mixed sh -c 'echo 3 >mixed/open; echo secret >mixed/closed/a'")
    user = User(cluster[1])
    for words in (["--json", "/mixed"], ["--revisions", "-p", "/mixed"], ["-p", "/mixed"], ["-p", "/mixed/open"]):
        said = user.does("etcfs", "log", *words)
        expect("harmless" in said and "secret" not in said and "/closed/a" not in said, said)
    expect("-2\n+3\n" in said and "| secret" in cluster[1].etcfs("log", "-p", "/mixed/open"), said)
    cluster.sh("echo secret >mixed/open; chmod 600 mixed/open")
    expect("secret" not in user.run("etcfs", "log", "-p", "/mixed")[1], "today's permissions count, too")


def the_patch_has_each_kind_of_change(cluster):
    for script, wanted in (
            ("mkdir p", "added /p/"),
            ("echo 1 >p/a", "added /p/a\n--- /dev/null\n+++ /p/a\n@@ -0,0 +1 @@\n+1"),
            ("echo 2 >p/a", "--- /p/a\n+++ /p/a\n@@ -1 +1 @@\n-1\n+2"),
            ("chmod 600 p/a", "mode /p/a 0644 -> 0600"),
            ("chmod 700 p", "mode /p/ 0755 -> 0700"),
            ("mv p/a p/b", "renamed /p/a -> /p/b"),
            ("echo 3 >p/new; chmod 600 p/new; mv p/new p/b",
             "renamed /p/new -> /p/b\n--- /p/b\n+++ /p/b\n@@ -1 +1 @@\n-2\n+3"),
            ("ln p/b p/c; rm p/c", "removed /p/c\n--- /p/c\n+++ /dev/null\n@@ -1 +0,0 @@\n-3"),
            (r"printf '\0' >p/binary", "added /p/binary"),
            (r"printf '\0\1' >p/binary", "binary /p/binary 1 -> 2 bytes"),
            ("ln -s b p/link", "added /p/link")):
        said = cluster.patch(f"umask 022; {script}", "/p")
        expect(said == wanted, f"after {script}:\n{said}")
    expect(cluster.patch("etcfs put plain a", "plain") == "", "a key that is no file has only its line")
    expect("used together" in cluster[1].etcfs("log", "-p", "--json", status=2), "there is no patch in JSON")


def the_patch_of_a_large_change_is_whole(cluster):
    said = cluster.patch("etcfs together many sh -c 'mkdir many; cd many; touch $(seq 199)'", "/many")
    expect(sorted(said.split("\n")) == sorted(f"added /many/{name}" for name in ["", *range(1, 200)]), said)
    said = cluster.patch("mv many more", "/").split("\n")
    expect(len(said) == len(set(said)) == 200 and all(line.startswith("renamed /many/") for line in said), said)


def a_closed_pipe_ends_the_patch_in_silence(cluster):
    said = cluster.sh("seq 100000 >big; exec 3>&1; etcfs log -p /big 2>&3 | head -n 6 >/dev/null")
    expect(said == "", said)


def the_patch_says_where_the_history_ends(cluster):
    cluster.sh("echo 1 >short; echo 2 >short; etcfs compact -y; echo 3 >short")
    said = cluster[1].etcfs("log", "-p", "/short")
    expect("-2\n+3\n" in said and "-1\n" not in said and "unknown /short: the history before" in said, said)


def the_name_is_that_on_the_machine_of_the_change(cluster):
    """Only n2's machine knows alice. Its audit log is a socket of this test."""
    node = Node("n2", cluster.folder / "n2", cluster.ports)
    cluster.nodes.append(node)
    machine = Machine(cluster.folder / "machine", node, 1)
    save(machine / "passwd", machine.text("passwd") + "alice:x:4242:4242::/:/bin/sh\n")
    node.prefix += ["env", "DROPS_MOUNTS=yes", *machine.enter()]
    node.options.update(initial_cluster=None, join=cluster[1].peer_url, listen_peer_urls=node.peer_url, mount=None,
                        audit_log=f"journald:{cluster.folder / 'journal'}", **cluster.options)
    node.start()
    until(lambda: "revision" in node.etcfs("log", "--json", "--limit", 1, status=None), READY_SECONDS, "n2 serves")
    machine.sh("echo 1 >motd; etcfs sync add /etc/motd --yes; echo 2 >motd")
    expect("warning" not in machine.sh(logged_in(4242, "etcfs sync push -m 'two\nlines' /etc/motd")), "it is kept")
    expect("the message was not recorded" in machine.sync("push -m late /etc/motd"), "the save has been sent already")
    change = cluster.last("/motd")
    expect((change["login"], change["message"]) == ({"name": "alice", "uid": 4242}, "two\nlines"), change)
    cluster.audited(revision=change["revision"], node="n2", login="alice")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as journal:
        journal.bind(str(cluster.folder / "journal"))
        journal.settimeout(scaled(30))
        while b"\nETCFS_LOGIN=alice\nETCFS_LOGIN_UID=4242\n" not in (entry := journal.recv(1 << 20)):
            pass
    expect(b"\nETCFS_MESSAGE\n\x09\0\0\0\0\0\0\0two\nlines\n" in entry, entry)
    node.stop()


def a_backup_with_history_keeps_both(cluster):
    node = cluster[1]
    cluster.sh("etcfs together -m kept saved mkdir saved; etcfs backup --history $OUTSIDE/history", login=UID)
    node.stop()
    node.forget()
    node.options.update(restore=cluster.folder / "history", keep_revisions=True, election_timeout=None)
    node.start().wait_ready()
    change = cluster.last("/saved")
    expect((change["login"], change["message"]) == (LOGIN, "kept"), change)


if __name__ == "__main__":
    run(Audited(), each_way_to_a_change_names_the_login_user, the_last_writer_counts_also_after_its_exit,
        an_old_process_is_found_behind_its_connection, a_burst_of_connections_costs_few_searches,
        nothing_is_invented, a_user_is_named_when_the_change_is_made,
        a_setuid_program_names_only_the_user_who_started_it,
        calls_and_refusals_name_the_login_user,
        each_command_keeps_its_message, a_long_message_is_refused_before_the_work,
        a_message_is_for_those_who_see_the_whole_change, the_patch_has_each_kind_of_change,
        the_patch_of_a_large_change_is_whole, a_closed_pipe_ends_the_patch_in_silence,
        the_patch_says_where_the_history_ends, the_name_is_that_on_the_machine_of_the_change,
        a_backup_with_history_keeps_both, needs=["etcdctl"])
