#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs shows and changes the same data as the mounts, as text for people, and with --json for programs."""

import errno
import fcntl
import json
import os
import re
import shutil
import subprocess
import sys
import urllib.request
from pathlib import Path

from lib.cluster import Node, SteadyCluster
from lib.harness import BUILDDIR, errno_of, expect, load, save, scaled, sh, until
from lib.runner import run

NAMES = {"n1", "n2", "n3"}


def status_and_members_list_every_node(cluster):
    for node in cluster:
        status = until(lambda node=node: _complete(node.status()), 30, f"{node.name} knows the state of all members")
        expect({member["name"] for member in status["members"]} == NAMES, "the status has all members")
        expect([member["role"] for member in status["members"]].count("leader") == 1, "there is one leader")
        expect(status["leader"] in NAMES and status["has_quorum"] is True,
               "the status names the leader, and there is a quorum")
        for member in status["members"]:
            missing = {"term", "commit", "applied", "revision", "lag"} - set(member)
            expect(not missing, f"the status of {member['name']} lacks {missing}")
        text = node.etcfs("status")
        expect(all(name in text for name in NAMES) and "leader" in text, f"etcfs status says:\n{text}")
        expect("\x1b" not in text, "there are no colours without a terminal")
        expect(NAMES <= set(re.findall(r"\bn\d\b", node.etcfs("members"))), "etcfs members lists all members")


def _complete(status):
    return status if all(member["role"] in ("leader", "follower") for member in status["members"]) else None


def keys_are_files_and_files_are_keys(cluster):
    n1, n2, n3 = cluster
    n1.etcfs("put", "/cli/key", "value")
    expect(load(n2 / "cli/key") == "value", "a put is a file on another node")
    expect(n3.etcfs("get", "/cli/key").rstrip("\n") == "value", "a put is a key on a third node")
    save(n3 / "cli/file", "from the mount\n")
    expect("from the mount" in n1.etcfs("get", "/cli/file"), "a file is a key")
    expect("file" in n2.etcfs("ls", "/cli") and "key" in n2.etcfs("ls", "/cli"), "ls lists both")
    n2.etcfs("del", "/cli/key")
    expect(not os.path.exists(n1 / "cli/key"), "a del removes the file")
    expect(os.path.isdir(n1 / "cli"), "a del keeps the directory")


def ls_lists_a_directory_of_an_older_revision(cluster):
    n1, n2, _ = cluster
    os.makedirs(n1 / "was/below/empty")
    save(n1 / "was/below/file", "")
    save(n1 / "was/key", "")
    revision = str(n1.status()["revision"])
    shutil.rmtree(n1 / "was/below")
    save(n1 / "was/new", "")
    expect(n2.etcfs("ls", "/was").split() == ["key", "new"], "now")
    expect(n2.etcfs("ls", "/was", "--revision", revision).split() == ["below/", "key"], "then")
    expect(n2.etcfs("ls", "/was/", "--recursive", "--revision", revision).split() ==
           ["/was/", "/was/below/", "/was/below/empty/", "/was/below/file", "/was/key"], "all of it then")
    expect("was/" in n2.etcfs("ls", "--revision", revision).split(), "the root then")
    entries = json.loads(n2.etcfs("ls", "/was", "--revision", revision, "--json"))["entries"]
    expect([(entry["name"], entry["id"]) for entry in entries] == [("below", ""), ("key", "")], f"as JSON: {entries}")
    expect("did not exist" in n2.etcfs("ls", "/was/below/more", "--revision", revision, status=3),
           "a directory that never existed")


def paths_on_a_mount_are_keys(cluster):
    n1, n2, _ = cluster
    os.makedirs(n1 / "seen/below")
    save(n1 / "seen/below/file", "first")
    revision = n1.status()["revision"]
    save(n1 / "seen/below/file", "second")
    expect(n2.etcfs("get", "./below/file", cwd=n2 / "seen").rstrip("\n") == "second",
           "a path below the working directory is a key")
    expect(n2.etcfs("get", "../below/file", cwd=n2 / "seen/below").rstrip("\n") == "second",
           "a path above the working directory is a key")
    expect("below/" in n2.etcfs("ls", ".", cwd=n2 / "seen") and "seen/" in n2.etcfs("ls", "..", cwd=n2 / "seen"),
           "paths of directories are keys")
    os.unlink(n1 / "seen/below/file")
    n2.etcfs("restore", "--yes", "--at", str(revision), "./file", cwd=n2 / "seen/below")
    expect(load(n1 / "seen/below/file") == "first", "the path of a removed file is a key")
    n2.etcfs("apply", "--to", "./copy", n2 / "seen/below", cwd=n2 / "seen")
    expect(load(n1 / "seen/copy/file") == "first", "the path of a new file is a key")
    expect("not on an etcfs mount" in n2.etcfs("get", "./file", cwd="/", status=2), "a path outside a mount is refused")
    expect("no changes to" in n2.etcfs("log", "never/was", status=3), "the log says that it has no such changes")


def a_path_on_the_mount_names_the_key_of_the_file(cluster):
    n1 = cluster[1]
    save(n1 / "whole", "first")
    expect(n1.etcfs("get", n1 / "whole").rstrip("\n") == "first", "the full path, as a shell completes it, is a key")
    past = n1.mount / ".etcfs/at" / str(n1.status()["revision"])
    for words in (["put", past / "whole", "x"], ["del", past / "whole"]):
        expect("is a past version" in n1.etcfs(*words, status=2), words)
    n1.etcfs("put", n1 / "yet/to/be", "x")
    expect(load(n1 / "yet/to/be") == "x", "the full path of a new file is a key")
    sh(f"EDITOR='echo second >' {BUILDDIR}/etcfs --data-dir {n1.data} edit {n1 / 'whole'}")
    expect(load(n1 / "whole") == "second\n" and not os.path.exists(f"{n1.mount}{n1.mount}"), "edit accepts a full path")


def a_put_that_would_hide_files_is_refused(cluster):
    n1 = cluster[1]
    save(n1 / "shown", "x")
    os.mkdir(n1 / "private", 0o700)
    save(n1 / "private/secret", "x")
    os.symlink("shown", n1 / "pointer")
    for words, why in ((["put", "/shown/", ""], "/shown is a file"), (["put", "/shown/b", "x"], "/shown is a file"),
                       (["put", "/private", "x"], "/private is a directory"),
                       (["put", "/pointer", "x"], "/pointer is a symbolic link"),
                       (["del", "/private/"], "/private/ is not empty")):
        expect(why in n1.etcfs(*words, status=1), words)
    expect("will not appear as a file" in n1.etcfs("put", "shown/b", "x"),
           "a put of a key that is not a file prints a warning")
    expect(n1.etcfs("get", "shown/b").rstrip("\n") == "x", "the key exists after the warning")
    expect(load(n1 / "pointer") == "x" and os.stat(n1 / "private").st_mode & 0o777 == 0o700,
           "the refused commands changed nothing")


def a_link_is_a_key_of_its_own(cluster):
    n1 = cluster[1]
    save(n1 / "file", "x")
    os.symlink("file", n1 / "link")
    os.mkfifo(n1 / "pipe")
    for name in ("link", "pipe"):
        expect(f"/{name}" in n1.etcfs("log", f"./{name}", cwd=n1.mount), name)
    os.symlink("none", n1.folder / "elsewhere")
    expect("not on an etcfs mount" in n1.etcfs("log", "./elsewhere", cwd=n1.folder, status=2),
           "a link on another filesystem is refused")


def an_empty_argument_does_not_mean_the_root(cluster):
    """As if a variable of a script were not set."""
    n1 = cluster[1]
    save(n1 / "stays", "x")
    (n1.folder / "empty").mkdir()
    for words in (["apply", "--to", "", "--delete", n1.folder / "empty"], ["restore", "--at", "1", ""], ["edit", ""],
                  ["log", ""], ["diff", "1", "now", ""], ["diff", "", "now"]):
        expect(re.search("(is|must not be) empty", n1.etcfs(*words, status=2)), words)
    expect(load(n1 / "stays") == "x", "nothing was changed")


def a_member_needs_an_address(cluster):
    for word in ("add", "update"):
        said = cluster[1].etcfs("member", word, "n3" if word == "update" else "n4", "tcp://0.0.0.0:2380", status=None)
        expect("other nodes cannot connect to tcp://0.0.0.0:2380" in said, said)
    expect(set(cluster[1].members()) == NAMES, "no member was added")


def output_that_is_lost_is_a_failure(cluster):
    n1 = cluster[1]
    save(n1 / "lost", "x" * 100_000)
    etcfs = f"'{BUILDDIR}/etcfs' --data-dir '{n1.data}'"
    for command, status in (("get /lost", 1), ("ls /", 1), ("log", 1), ("status --json", 1), ("help", 1),
                            ("diff 1 now", 2)):
        said = sh(f"{etcfs} {command} 2>&1 >/dev/full; echo $?")
        expect("write" in said and said.endswith(f"\n{status}\n"), f"{command}: {said}")


def commands_find_the_node_of_the_mount_that_they_run_in(cluster):
    n1, n2, _ = cluster
    os.makedirs(n1 / "where")
    for node in cluster:
        said = sh(f"env -u ETCFS_DATA_DIR -u ETCFS_ENDPOINT {BUILDDIR}/etcfs status", cwd=node / "where")
        expect(f"asked {node.name}," in said, f"{node.name} is found by its mount: {said}")
    expect(n2.etcfs("ls", "/where") == n1.etcfs("ls", ".", cwd=n2 / "where"),
           "--data-dir takes precedence over the mount")


def each_command_prints_valid_json(cluster):
    """Except cert, setup and help, which print text; lock, which prints what its program prints; watch, which does not
    end; and member read-only and read-write, which need TLS."""
    node, backup, local = cluster[2], cluster.folder / "json.backup", cluster.folder / "json"
    output, url = cluster.folder / "json.out", f"tcp://127.0.0.1:{cluster.ports.take()}"

    def parsed(words, status=0):
        command = f"{BUILDDIR}/etcfs --data-dir {node.data} --json {words} >{output}"
        sh(command, status=status, env={"EDITOR": "sed -i s/y/z/", "VISUAL": ""})
        said = load(output)
        is_lines = words.startswith(("log", "diff", "backup diff"))
        return [json.loads(text) for text in (said.splitlines() if is_lines else [said])][0]

    save(node / "j", "x")
    then, lease = parsed("put /json/a x")["revision"], parsed("lease grant 1h")["lease"]["id"]
    for words in ("status", "members", "member list", "leader", "version", "get /j", "ls /", "put /j y", "log",
                  "put --ttl 1h /j z", "lease list", f"lease keep-alive {lease}", f"lease revoke {lease}", "del /j",
                  f"backup {backup}", f"backup check {backup}", f"backup ls {backup}", f"backup cat {backup} /json/a",
                  f"backup extract {backup} /json {local}", f"export --force /json {local}",
                  f"apply {local} --to /json/applied", f"import {local} --to /json/imported", "put /json/a y",
                  "edit /json/a", f"together {node.mount}/json touch {node.mount}/json/b"):
        parsed(words)
    for words in (f"diff {then} now /json", f"backup diff {backup} /json"):
        parsed(words, status=1)
    with open(node / "json/a", encoding="ascii") as locked:
        fcntl.flock(locked, fcntl.LOCK_EX)
        parsed("locks")
    follower = cluster.followers()[0].name
    for words in (f"restore -y --at {then} /json", "compact --dry-run", f"member demote {follower}",
                  f"member promote {follower}", f"member add n4 {url}", f"member update n4 {url}", "member remove n4",
                  "leader move"):
        parsed(words)
    cluster.leader()


def metrics_are_the_same_on_all_interfaces(cluster):
    node = cluster[1]
    with urllib.request.urlopen(f"{node.client_url}/metrics", timeout=scaled(10)) as answer:
        texts = (load(node / ".etcfs/metrics"), answer.read().decode())
    names = [set(re.findall(r"^# TYPE (\S+)", text, re.M)) for text in texts]
    expect(names[0] == names[1], f"metrics that only one of both has: {names[0] ^ names[1]}")
    for part in ("grpc_server_started_total", "process_open_fds", "etcfs_replay_queue", "etcd_server_has_leader"):
        expect(part in names[0], f"the metrics contain {part}")
    cluster[2].etcfs("put", "/measured", "x")  # the kernel always holds the root
    until(lambda: re.search(r"^etcfs_replay_done_total [1-9]", load(node / ".etcfs/metrics"), re.M), 30,
          "a change is replayed and counted")


def keys_are_deleted_with_their_leases(cluster):
    n1, n2, n3 = cluster
    n1.etcfs("put", "--ttl", "2s", "/leased", "x")
    expect(load(n2 / "leased") == "x", "a key with a lease exists at first")
    until(lambda: not os.path.exists(n3 / "leased"), 30, "every node removes the key when its lease expires")
    lease = n2.etcfs("lease", "grant", "1h").strip()
    for name in ("a", "b"):
        n3.etcfs("put", "--lease", lease, f"/leased-{name}", name)
    listed = n1.etcfs("lease", "list")
    expect(lease in listed and "3600s" in listed and "/leased-a /leased-b" in listed,
           f"etcfs lease list says:\n{listed}")
    n1.etcfs("lease", "keep-alive", lease)
    n1.etcfs("put", "/leased-b", "it lasts")
    n1.etcfs("lease", "revoke", lease)
    expect(not os.path.exists(n2 / "leased-a") and os.path.exists(n2 / "leased-b"),
           "a revoked lease removes exactly its keys")
    for command in ("keep-alive", "revoke"):
        expect("lease" in n1.etcfs("lease", command, lease, status=1), "a lease that has ended is reported")
        expect("invalid lease ID" in n1.etcfs("lease", command, "nonsense", status=2),
               "a word that is no id is refused")
    n1.etcfs("put", "--ttl", "soon", "/never", "x", status=2)
    n1.etcfs("put", "--ttl", "1m", "--lease", lease, "/never", "x", status=2)


def the_log_shows_each_change_and_its_node(cluster):
    n1, n2 = cluster[1], cluster[2]
    save(n1 / "told", "x")
    revision = n1.status()["revision"]
    text = n2.etcfs("log", "--revisions")
    line = next((line for line in text.splitlines() if "told" in line), "")
    expect(str(revision) in line and "n1" in line, f"etcfs log says:\n{text}")


def watch_shows_changes_as_they_come(cluster):
    n1, n3 = cluster[1], cluster[3]
    log = cluster.folder / "watch.log"
    with open(log, "w", encoding="utf-8") as file:
        process = subprocess.Popen([BUILDDIR / "etcfs", "--data-dir", n3.data, "watch", "/watched"], stdout=file)
    try:
        turns = iter(range(10000))

        def seen():
            save(n1 / "watched", f"turn {next(turns)}")
            return "turn" in log.read_text()
        until(seen, 20, "the watch shows a save")
        os.unlink(n1 / "watched")
        until(lambda: "delete" in log.read_text().lower(), 20, f"the watch shows the delete:\n{log.read_text()}")
    finally:
        process.terminate()
        process.wait(scaled(10))


def the_hidden_directory_describes_the_node(cluster):
    node = cluster[1]
    expect(".etcfs" not in os.listdir(node.mount), "listings do not show .etcfs")
    for error, call, *names in ((errno.EPERM, os.rmdir, ".etcfs"), (errno.EPERM, os.rename, ".etcfs", "moved"),
                                (errno.EEXIST, os.mkdir, ".etcfs"), (errno.EPERM, os.unlink, ".etcfs/status"),
                                (errno.EPERM, os.mkdir, ".etcfs/new")):
        found = errno_of(call, *(node / name for name in names))
        expect(found == error, f"{call.__name__} {names}: {os.strerror(found)}")
    for name in ("status", "members", "leader", "revision", "health", "metrics"):
        expect(load(node / ".etcfs" / name) != "", f".etcfs/{name} is not empty")
    expect(load(node / ".etcfs/leader").strip() == cluster.leader().name, ".etcfs/leader names the leader")
    expect(load(node / ".etcfs/revision").strip() == str(node.status()["revision"]), ".etcfs/revision has the revision")


def the_daemon_refuses_wrong_flags(cluster):
    """--check starts nothing."""
    flags = re.findall(r"^  (--\S+)(?: ([A-Z|,.]+))?(?:  |$)", sh(f"'{BUILDDIR}/etcfsd' --help-all"), re.M)
    expect(len(flags) > 40, f"the help has all flags: {flags}")
    typed = ("TIME", "SIZE", "N", "KIND", "MODE", "LEVEL", "URL", "URL,...")
    wrong = [flag if value else f"{flag}=maybe" for flag, value in flags]
    wrong += [f"{flag}=nonsense" for flag, value in flags if value in typed]
    wrong += ["word", "--no-such-flag", "--replace n1", "--name a,b"]
    check = f"'{BUILDDIR}/etcfsd' --check --data-dir '{cluster.folder}/none' $words 2>/dev/null"
    accepted = sh(f"for words in {' '.join(map(repr, wrong))}; do {check}; test $? = 2 || echo \"$words\"; done")
    expect(accepted == "", f"these must end with status 2:\n{accepted}")


def closed_standard_streams_stay_closed(cluster):
    """Otherwise the control socket, or a file of the store, would get their descriptors."""
    etcfs = f"'{BUILDDIR}/etcfs' --data-dir '{cluster[1].data}'"
    save(cluster[1] / "closed", "kept")
    for words in ("get /closed >&-", "put /closed <&-"):
        said = sh(f"timeout {scaled(20)} {etcfs} {words}", status=1)
        expect("Bad file descriptor" in said, f"{words}: {said}")
    expect(load(cluster[2] / "closed") == "kept", "the file is unchanged")
    node = Node("mute", cluster.folder / "mute", cluster.ports)
    node.prefix += ["sh", "-c", 'exec "$@" <&- >&- 2>&-', "sh"]
    try:
        until(node.start().is_ready, 30, "the node is ready")  # It has no log that wait_ready() could read.
        streams = [os.readlink(f"/proc/{node.process.pid}/fd/{fd}") for fd in range(3)]
        expect(streams == ["/"] * 3, f"the daemon's standard streams are {streams}")
        node.stop()
    finally:
        node.clean()


def the_documented_program_saves_a_file(cluster):
    """The example in docs/internals/control-socket.md, which speaks to the control socket without etcfs."""
    page = Path(__file__).resolve().parents[3] / "docs/internals/control-socket.md"
    example = re.search(r"```python\n(.*?)```", page.read_text(encoding="utf-8"), re.DOTALL).group(1)
    done = subprocess.run([sys.executable, "-", cluster[1].data], input=example, capture_output=True, text=True,
                          timeout=scaled(60), check=False)
    expect(done.stdout == "good morning\n" and done.returncode == 0, f"it prints the file: {done}")
    expect(load(cluster[2] / "motd") == "good morning\n", "another node has the file")


def a_daemon_reads_settings_as_people_save_them(cluster):
    """The node has a network of its own, in which it listens at all addresses."""
    node = Node("alone", cluster.folder / "alone", cluster.ports)
    settings = ("# from another system", "name = alone", f"data-dir = {node.data}", f"mount = {node.mount}",
                "read-timeout = 10 s", "allow-plain-peers = yes", "listen-peer-urls = tcp://10.0.0.7:2380",
                "listen-client-urls = http://0.0.0.0:2379, http://127.0.0.1:2378",
                "host-whitelist = http://10.0.0.7:2379")
    file = node.folder / "etcfsd.conf"
    file.write_bytes("\r\n".join(settings).encode("utf-16"))
    node.options = {"config_file": file}
    node.prefix += ["env", "ETCD_NAME=other", "unshare", "--net", "sh", "-ec",
                    'ip link set lo up; ip addr add 10.0.0.7/32 dev lo; exec "$@"', "sh"]
    try:
        node.start().wait_ready()
        ask = f"import urllib.request as r; print(r.urlopen('http://10.0.0.7:2379/health', None, {scaled(10)}).status)"
        command = f'nsenter --net=/proc/{node.process.pid}/ns/net {sys.executable} -c "{ask}"'
        # The node is healthy only once the cluster knows its URLs.
        until(lambda: sh(command, status=None).strip() == "200", 30, "a host that was listed with its port is served")
        listed = json.loads(node.etcfs("members", "--json"))["members"][0]
        expect(listed["name"] == "alone" and "ETCFS_NAME" in node.log.read_text(),
               "a variable of etcd is not read, and the log names ours")
        expect("http://10.0.0.7:2379" in str(listed) and "0.0.0.0" not in str(listed),
               f"others can use the URL: {listed}")
        node.stop()
    finally:
        node.clean()


if __name__ == "__main__":
    run(SteadyCluster(3), status_and_members_list_every_node, keys_are_files_and_files_are_keys,
        ls_lists_a_directory_of_an_older_revision, paths_on_a_mount_are_keys,
        a_path_on_the_mount_names_the_key_of_the_file, a_put_that_would_hide_files_is_refused,
        a_link_is_a_key_of_its_own, an_empty_argument_does_not_mean_the_root, output_that_is_lost_is_a_failure,
        a_member_needs_an_address, commands_find_the_node_of_the_mount_that_they_run_in,
        metrics_are_the_same_on_all_interfaces, keys_are_deleted_with_their_leases, each_command_prints_valid_json,
        the_log_shows_each_change_and_its_node, watch_shows_changes_as_they_come,
        the_hidden_directory_describes_the_node, the_daemon_refuses_wrong_flags, the_documented_program_saves_a_file,
        a_daemon_reads_settings_as_people_save_them, closed_standard_streams_stay_closed,
        needs=["ip", "unshare", "nsenter"],
        exhaustive=[the_daemon_refuses_wrong_flags])
