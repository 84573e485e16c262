#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs together saves all the work of a command in one revision, or nothing, for root and for other users."""

import contextlib
import json
import os
import pwd
import re
import shlex
import shutil
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor, wait

from lib.cluster import Cluster, expect_same_text, is_sanitized
from lib.harness import BUILDDIR, expect, load, save, scaled, sh, until
from lib.recorder import Recorder
from lib.runner import run
from lib.users import need_user_namespaces

USER, OTHER = pwd.getpwnam("games"), pwd.getpwnam("man")
AS_USER = ["setpriv", "--reuid", str(USER.pw_uid), "--regid", str(USER.pw_gid), "--clear-groups"]
TMPFS_HAS_USER_XATTRS = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2])) >= (6, 6)
NOTE = "user.note" if TMPFS_HAS_USER_XATTRS else "trusted.note"
STATE = (r"find . -printf '%p %y %m %U:%G %l\n' -type f -printf '%p %n %T@\n' -exec cksum {} + | sort; "
         r"find . | sort | xargs -d '\n' getfattr -hdm '^(user|trusted|system)\.' -e hex")


class Site(Cluster):
    """Every user can run etcfs, and has a place for kept work."""

    def __enter__(self):
        super().__enter__()
        self.folder.chmod(0o755)
        self.scratch = self.folder / "tmp"
        sh(f"mkdir -m 1777 {self.scratch} && cp {BUILDDIR}/etcfs {self.folder}")
        os.environ.update(TMPDIR=str(self.scratch), PATH=f"{self.folder}:{os.environ['PATH']}")
        return self


def revision(node):
    return json.loads(node.etcfs("ls", "--json"))["revision"]


def state(folder):
    return sh(STATE, cwd=folder)


def together(folder, script, status=0, user=(), options=()):
    """Runs the script in the folder. Nothing but the folder names the node."""
    return sh(shlex.join([*user, "etcfs", "together", *options, ".", "sh", "-ec", script]), cwd=folder, status=status)


def makes_revisions(node, count, action, *arguments, **options):
    before = int(revision(node))
    said = action(*arguments, **options)
    made = int(revision(node)) - before
    expect(made == count, f"{arguments} made {made} revisions, not {count}:\n{said}")
    return said


def fill(folder):
    sh(f"mkdir -p {folder} && cd {folder} && mkdir -p a/b empty .dot && echo one >a/one && echo two >a/b/two && "
       "echo secret >'odd name' && echo x >.dot/x && ln a/one hard && ln -s /nowhere link && mkfifo pipe && "
       "chown 12:34 a/one && chmod 4750 a/one && chmod 600 'odd name' && chmod 2775 a/b && "
       f"setfattr -n {NOTE} -v hello a/b/two && setfacl -m u:77:rw a/b/two && setfacl -dm g:78:rx empty && "
       "touch -d 2001-02-03 a/b/two a/b")
    return folder


class Paused:
    """A command that has done its work, and waits for a line."""

    def __init__(self, folder, script, then="true", user=(), seconds=scaled(30)):
        self.process = subprocess.Popen(
            [*user, "etcfs", "together", "--timeout", f"{seconds:.0f}s", ".", "sh", "-c",
             f"{script}; echo done; read line; {then}"],
            cwd=folder, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        expect(self.process.stdout.readline() == "done\n", "the command has etcfs's standard output")

    def end(self, status):
        said = self.process.communicate("\n", timeout=scaled(60))[0]
        expect(self.process.returncode == status, f"status {self.process.returncode}, not {status}:\n{said}")
        return said


def kept_command(said, number=0):
    return re.findall(r": ((?:etcfs together|sh) .*/apply)$", said, re.MULTILINE)[number]


def the_root_of_an_empty_store_takes_files(site):
    makes_revisions(site[1], 1, together, site[1].mount, "test -z \"$(ls -A)\"; echo top >top")
    expect(load(site[2] / "top") == "top\n", "the file is on another node")
    expect("reserved" in together(site[1].mount, "mkdir .etcfs", status=1), ".etcfs cannot be made")
    expect("outside .etcfs" in sh(f"etcfs together {site[1] / '.etcfs/at/1'} true", status=2), "nor the past changed")


def tar_and_cp_make_one_revision_with_all_attributes(site):
    n1, n2, _ = site
    source = fill(site.scratch / "source")
    sh(f"tar -C {source} --format=posix --xattrs --acls -cf {source}.tar . && mkdir {n1 / 'tar'}")
    makes_revisions(n1, 1, sh, f"etcfs together {n1 / 'tar'} tar -C {n1 / 'tar'} --xattrs --xattrs-include={NOTE} "
                    f"--acls -xf - <{source}.tar")
    makes_revisions(n1, 1, sh, f"etcfs together {n1 / 'cp'} cp -a {source} {n1 / 'cp'}")
    for name in ("tar", "cp"):
        expect_same_text(state(source), state(n2 / name), f"the source and {name}")
        expect(os.stat(n2 / name / "a/b").st_mtime == os.stat(source / "a/b").st_mtime, "a directory has its time")


def git_clones_into_a_directory_that_does_not_exist(site):
    n1, n2, _ = site
    origin, git = site.scratch / "origin", "git -c user.name=a -c user.email=a@example.org"
    sh(f"git init -q {origin} && cd {origin} && mkdir d && seq 9 >d/f && git add . && {git} commit -qm first")
    makes_revisions(n1, 1, sh, f"etcfs together {n1 / 'git/clone'} git clone -q {origin} {n1 / 'git/clone'}")
    makes_revisions(n2, 1, together, n2 / "git/clone", f"git mv d e; {git} commit -qm second")
    expect(sh("git fsck && git status -s && git log --format=%s", cwd=n1 / "git/clone") == "second\nfirst\n",
           "the repository is whole")


def the_copy_is_alike_and_passing_through_changes_nothing(site):
    n1 = site[1]
    folder = fill(n1 / "alike")
    for key in ("bare/key", "twin", "twin/below", "/empty", "long" * 100):
        sh(f"etcdctl --endpoints {n1.client_url} put /alike/{key} value")
    expect_same_text(state(folder), makes_revisions(n1, 0, together, folder, STATE), "the directory and its copy")
    makes_revisions(n1, 0, together, folder, "touch a/new; rm a/new; mv link l; mv l link; chmod 600 'odd name'")


def changes_have_the_same_effect_as_on_the_mount(site):
    node = site.leader()
    source = fill(site.scratch / "template")
    sh(f"find {source} -type f -exec touch -d 2001-02-03 {{}} +")
    for number, script in enumerate((
            "sed -i s/two/2/ a/b/two; sed -i s/one/1/ hard", "echo more >>hard; ln a/one third; ln a/b/two 0",
            "mv a moved; mv link a", "rm -r a; echo file >a; rm link; mkdir link; echo x >link/x",
            f"chmod 700 . a; chown 5:6 a/b/two; setfacl -b a/b/two; setfattr -x {NOTE} a/b/two; ln -sfn a link",
            "mv hard t; mv 'odd name' hard; mv t 'odd name'; echo y >empty/y; echo z >a/b/z", "rm bare/key bare/d/k",
            "printf 'TWO\\n' >a/b/two; touch -d 2001-02-03 a/b/two")):
        script += "; find . -type f -newermt 2002-01-01 -exec touch -d 2003-01-01 {} +"
        for name in ("direct", "copied"):
            os.mkdir(node / f"{name}{number}")
            together(node / f"{name}{number}", f"cp -a {source}/. .")
            for key in ("bare/key", "bare/d/k") if "bare" in script else ():
                node.etcfs("put", f"/{name}{number}/{key}", "value")
        sh(script, cwd=node / f"direct{number}")
        makes_revisions(node, 1, together, node / f"copied{number}", script)
        expect_same_text(state(node / f"direct{number}"), state(node / f"copied{number}"), f"the results of {script}")


def only_changed_files_are_written_and_watchers_are_told(site):
    n1, n2, _ = site
    folder = fill(n1 / "only")
    os.link(folder / "a/b/two", n1 / "outside")
    script = "echo more >>a/b/two; rm link; echo new >new"
    said = makes_revisions(n1, 0, together, folder, script, options=["--dry-run"])
    expect(said.split()[:6] == ["removed", "/only/link", "changed", "/only/a/b/two", "added", "/only/new"], said)
    command = ["inotifywait", "-t", f"{scaled(30):.0f}", "-e", "create", "--format", "%f", n2 / "only"]
    with subprocess.Popen(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as watcher:
        until(lambda: "established" in watcher.stderr.readline(), 30, "the watch is set")
        expect(len(json.loads(together(folder, script, options=["--json"]))["changes"]) == 3, "three changes")
        expect(watcher.stdout.read() == "new\n", "a watcher on another node is told")
    expect(load(n2 / "outside") == "two\nmore\n", "a name outside has the new content")


def a_command_that_fails_changes_nothing(site):
    n1 = site[1]
    folder = fill(n1 / "fails")
    for script, status in (("rm -r a; exit 7", 7), ("rm -r a; kill -9 $$", 137), ("touch ../beside", 1),
                           ("rm -r a; etcfs together . true", 2)):
        expect("nothing was changed" in makes_revisions(n1, 0, together, folder, script, status=status), script)
    expect("no-such-program" in sh(f"etcfs together {folder} no-such-program --help", status=127), "it is named")
    expect("not on an etcfs mount" in sh(f"etcfs together {site.scratch} true", status=1),
           "another filesystem is refused")
    paused = Paused(folder, "trap 'exit 0' INT; rm -r a")
    paused.process.send_signal(signal.SIGINT)
    makes_revisions(n1, 0, paused.end, -signal.SIGINT)


def a_process_that_still_writes_is_not_saved_by_half(site):
    folder = fill(site[1] / "outlives")
    stop = site.scratch / "stop"
    os.mkfifo(stop)
    try:
        said = makes_revisions(site[1], 0, together, folder, f"exec 3>half; cat {stop} >&3 2>&3 &", status=1)
    finally:
        save(stop, "")
    expect("still writing" in said and "have been saved in" in said, said)


def changes_of_others_are_not_overwritten_and_the_work_is_kept(site):
    n1, n2, _ = site
    for number, (theirs, named) in enumerate((("echo theirs >a/b/two", "changed /c 0/a/b/two"),
                                              ("echo theirs >.dot/y", "added /c 1/.dot/y"),
                                              ("rm pipe", "removed /c 2/pipe"))):
        folder = fill(n1 / "filled").rename(n1 / f"c {number}")
        paused = Paused(folder, "echo ours >a/b/two; rm link; mkdir new; echo ours >new/file")
        expect(load(n2 / f"c {number}/a/b/two") == "two\n", "others see nothing yet")
        sh(theirs, cwd=n2 / f"c {number}")
        said = makes_revisions(n1, 0, paused.end, 1)
        expect(named in said, said)
        makes_revisions(n1, 1, sh, kept_command(said))
        expect(sh("cat a/b/two new/file; test ! -h link", cwd=folder) == "ours\nours\n", "the kept work is applied")
    expect(os.path.exists(n1 / "c 1/.dot/y") and not os.path.exists(n1 / "c 2/pipe"), "and leaves other files alone")


def late_events_for_a_new_directory_do_not_take_the_copy_away(site):
    n1, n2, _ = site
    os.mkdir(n1 / "marks")
    watcher = Recorder({"top": n1.mount}, n1 / "marks")
    with contextlib.ExitStack() as stack:
        stack.callback(watcher.stop)
        pool = stack.enter_context(ThreadPoolExecutor())
        watcher.begin(n2 / "marks")
        with n1.without_replay():
            os.makedirs(n2 / "late/below")
            os.stat(n1 / "late/below")
            expect(os.getxattr(n1 / "late/below", "user.etcfs.events_pending") == b"1", "an event is still to come")
            starting = pool.submit(Paused, n1 / "late/below", "echo x >new")
            wait([starting], timeout=1)  # a command that does not wait for the events has its copy by now
        paused = starting.result()
        watcher.end(n2 / "marks")
        paused.end(0)
    expect(load(n2 / "late/below/new") == "x\n", "the work is saved")


def keys_keep_their_leases_and_may_change_meanwhile(site):
    n1 = site[1]
    for name in ("beat", "written"):
        n1.etcfs("put", "--ttl", "1h", f"/leased/{name}", "1")
    paused = Paused(n1 / "leased", "echo 2 >written")
    n1.etcfs("put", "--ttl", "1h", "/leased/beat", "2")
    paused.end(0)
    record = json.loads(n1.etcfs("get", "--json", "/leased/written"))
    expect(load(n1 / "leased/beat") == "2" and int(record.get("record", record)["lease"]) != 0, f"{record}")
    paused = Paused(n1 / "leased", "rm beat")
    n1.etcfs("put", "--ttl", "1h", "/leased/beat", "3")
    expect("/leased/beat" in paused.end(1), "a key that both have changed is a conflict")


def work_beyond_a_limit_is_kept(site):
    n1 = site[1]
    os.mkdir(n1 / "limit")
    for script, named in (("echo a >a; head -c 2M /dev/zero >large", "--max-file-size"),
                          ("truncate -s 70M huge", "limit/huge would make the change exceed the limit of 64 MiB")):
        said = makes_revisions(n1, 0, together, n1 / "limit", script, status=1)
        expect(named in said, said)
        kept = re.search(r"saved in (.*)", said)[1]
        expect(script.split()[-1].lstrip(">") in os.listdir(kept), "the file is kept")
        shutil.rmtree(kept)
    said = makes_revisions(n1, 0, together, n1 / "limit", f"echo a >a; mkdir -p {'x/' * 300}", status=1)
    expect(load(re.search(r"is incomplete: (.*) contains only", said)[1] + "/a") == "a\n", said)
    expect(f"{n1.mount}/limit/x/x/" in said and "/proc/" not in said, said)


def keys_that_fit_in_no_copy_stop_only_a_command_that_would_lose_them(site):
    need_user_namespaces()
    n1 = site[1]
    keys = ["/odd/deep/" + "a/" * 300 + "x", "/odd/long/" + ("n" * 250 + "/") * 20 + "x", "/odd/wide/" + "n" * 5000]
    for key in keys:
        n1.etcfs("put", key, "v")
    for user in (), AS_USER:
        said = makes_revisions(n1, 0, together, n1 / "odd", "test -d deep/a", user=user)
        expect(f"warning: some paths in {n1.mount}/odd/deep/a/a/" in said and "/proc/" not in said, said)
    makes_revisions(n1, 1, together, n1.mount, "echo new >odd/wide/new; chmod 750 odd/wide")
    for name, script in (("deep", "mv deep moved"), ("long", "rm -r long"), ("wide", "mv wide moved; mkdir wide")):
        said = makes_revisions(n1, 0, together, n1 / "odd", script, status=1)
        expect(f"etcfs: {n1.mount}/odd/{name}" in said and "directly on the mount" in said, said)
        expect(load(re.search(r"saved in (.*)/files", said)[1] + "/removed") == "", "the kept work removes nothing")
    expect(all(n1.etcfs("get", key).strip() == "v" for key in keys), "no key is lost")
    sh("mv deep moved && rm -r long wide", cwd=n1 / "odd")
    n1.etcfs("del", "-r", "/odd/moved")  # rm -r takes seconds at this depth
    expect("too deep" not in together(n1.mount, "true"), "the remedy has worked")


def work_is_kept_if_memory_is_short(site):
    n1 = site[1]
    os.mkdir(n1 / "short")
    capped = [] if is_sanitized() else ["prlimit", "--core=0", f"--data={50 << 20}"]
    for size in (60 << 20, 8 << 30):
        script = f"echo a >a; echo begin >large; truncate -s {size} large; echo end >>large; truncate -s +1M large"
        said = makes_revisions(n1, 0, together, n1 / "short", script, status=1, user=capped)
        kept = re.search(r"saved in (.*)", said)[1]
        content = sh(f"cat a; head -n 1 large; tail -c +{size + 1} large | tr -d '\\0'", cwd=kept)
        expect(content == "a\nbegin\nend\n", said)
        facts = os.stat(f"{kept}/large")
        expect(facts.st_size == size + 4 + (1 << 20) and facts.st_blocks < 10000, f"holes stay holes: {facts}")
    for words in (f"apply --to /short {kept}", f"import --to /short {kept}", "edit /short"):
        said = sh(f"{shlex.join(capped)} etcfs --data-dir {n1.data} {words}", status=1,
                  env={"VISUAL": f"cp --sparse=always {kept}/large"})
        expect("large" in said and "memory" not in said, said)
    expect("copy has been saved" in said, said)


def ssh_of_a_user_takes_the_files_of_root(site):
    """In a mount namespace, so that the machine's /etc/ssh stays as it is. ssh -G only prints its settings."""
    need_user_namespaces()
    folder, etc = home(site[1], "ssh"), site.scratch / "ssh"
    sh(f"mkdir -p {etc}/ssh_config.d && cd {etc} && echo 'Include /etc/ssh/ssh_config.d/*.conf' >ssh_config && "
       "printf 'Port 2222\\n  include = none \"more settings\" # why\\n' >linked && "
       "ln -s ../linked ssh_config.d/a.conf && echo 'User deploy' >'more settings'")

    def ssh(status):
        inner = shlex.join([*AS_USER, "etcfs", "together", ".", "sh", "-ec", "ssh -G git.invalid; date +%N >pulled"])
        return sh(shlex.join(["unshare", "--mount", "sh", "-c", f"mount --bind {etc} /etc/ssh && {inner}"]),
                  cwd=folder, status=status)

    expect({"port 2222", "user deploy"} <= set(makes_revisions(site[1], 1, ssh, 0).split("\n")), "ssh has read them")
    for change in (f"chown {OTHER.pw_uid} linked", "chown 0 linked; chmod 666 linked"):
        sh(change, cwd=etc)
        expect("Bad owner or permissions" in ssh(255), f"as without etcfs, ssh refuses the file after: {change}")


def no_attribute_is_lost_in_silence_where_the_copy_has_none(site):
    """As on Linux before 6.6. On a newer one, strace lets the calls fail."""
    n1 = site[1]
    folder, source = n1 / "xattrs", site.scratch / "noted"
    old = ["env", "ASAN_OPTIONS=detect_leaks=0",  # it does not work under ptrace
           "strace", "-f", "-o", "/dev/null", "-e", "inject=setxattr,lsetxattr,fsetxattr:error=EOPNOTSUPP"]
    old = old if TMPFS_HAS_USER_XATTRS else []
    sh(f"mkdir {folder}; cd {folder}; echo a | tee written replaced moved {source}; touch -d 2001-02-03 * {source}; "
       f"setfattr -n user.note -v kept . * {source}")
    said = together(folder, "echo b >>written; cp -a replaced new; echo b >>new; mv new replaced; mv moved there; "
                    "echo new >new", user=old)
    expect(said == "", f"nothing was lost, so there is no warning:\n{said}")
    for name in (".", "written", "replaced", "there"):
        expect(os.getxattr(folder / name, "user.note") == b"kept", f"{name} has its attribute")
    said = together(folder, f"cp -a {source} copied", user=old)
    expect("./copied, lose their user.* attributes" in said, said)
    sh(f"etcfs --data-dir {n1.data} apply --archive --to /xattrs/copied {source}")
    expect(os.getxattr(folder / "copied", "user.note") == b"kept", "the remedy helps")
    said = together(folder, "echo c >>written; head -c 2M /dev/zero >large", status=1)
    expect(os.getxattr(re.search(r"saved in (.*)", said)[1] + "/written", "user.note") == b"kept", "kept work has them")


def home(node, name):
    """A directory of the user, with files of others."""
    sh(f"mkdir {node / name} && cd {node / name} && mkdir sub closed roots sticky team && echo own >own && "
       "echo secret >sub/secret && echo secret >closed/name && echo root >root && echo root >roots/file && "
       "echo all >shared && echo other >sticky/other && echo listed >listed && "
       f"chown {USER.pw_uid}:{USER.pw_gid} . sub own listed && chown {OTHER.pw_uid} sticky/other && chgrp 99 team && "
       f"mkdir grouped && echo x >grouped/x && chown -R {USER.pw_uid}:99 grouped && "
       "chmod 600 sub/secret && chmod 700 closed && chmod 666 shared && chmod 1777 sticky && chmod 2777 team && "
       "setfacl -m u:77:r listed && setfacl -dm g:78:rw team && find . -exec touch -d 2001-02-03 {} +")
    return node / name


def a_user_gets_the_same_result_as_on_the_mount(site):
    need_user_namespaces()
    n1 = site[1]
    script = ("echo more >>shared; sed -i s/l/L/ listed; chmod 444 own; mv own sub/moved; ln sub/moved again; "
              "mkdir team/d ro; echo x >team/d/x; echo x >ro/x; chmod 555 ro; echo x >sticky/mine; mv root sub; "
              "mv grouped renamed; touch -d 2003-01-01 listed team/d/x ro/x sticky/mine")
    direct, copied = home(n1, "user-direct"), home(n1, "user-copied")
    sh(shlex.join([*AS_USER, "sh", "-ec", script]), cwd=direct)
    makes_revisions(n1, 1, together, copied, script, user=AS_USER)
    sh(f"touch -r {direct}/shared {copied}/shared")
    expect_same_text(state(direct), state(copied), "the results")


def a_user_swaps_a_directory_only_in_a_writable_parent(site):
    need_user_namespaces()
    folder = home(site[1], "user-swaps")
    sh(f"install -d -o {USER.pw_uid} -g {USER.pw_gid} conf roots/conf", cwd=folder)
    script = "cp -a {0} new; echo x >new/file; rmdir {0}; mv new {0}"
    said = makes_revisions(site[1], 1, together, folder, script.format("conf"), user=AS_USER, options=["--json"])
    expect(len(json.loads(said)["changes"]) == 1, f"only the file is listed as a change:\n{said}")
    said = makes_revisions(site[1], 0, together, folder, script.format("roots/conf"), user=AS_USER, status=1)
    expect("remove /user-swaps/roots/conf/" in said, said)


def a_user_gets_past_no_permission(site):
    need_user_namespaces()
    n1 = site[1]
    folder = home(n1, "user")
    said = makes_revisions(n1, 0, together, folder, "! cat sub/secret; ! ls closed; cat root", user=AS_USER)
    expect(said.count("Permission denied") == 2 and said.endswith("root\n"), said)
    said = together(folder, "chmod -R u+rwx .; find closed; cat sub/secret; exit 9", user=AS_USER, status=9)
    expect(said.startswith("closed\netcfs:"), f"the copy has neither their names nor their contents:\n{said}")
    for script, named in (("echo x >>root", "change /user/root"), ("chmod 777 shared", "attributes of /user/shared"),
                          ("chmod u+s shared", "attributes of /user/shared"), ("touch roots/new", "create"),
                          ("rm roots/file", "remove /user/roots/file"), ("rm -r roots", "files in /user/roots/"),
                          ("sed -i s/r/R/ roots/file", "remove"), ("rm sticky/other", "remove /user/sticky/other"),
                          ("chmod 777 roots", "change /user/roots/"), ("mv roots mine", "roots is owned by another"),
                          ("ln root mine", "root is owned by another"), ("mv sub moved", "sub/secret is not readable"),
                          ("rm -rf sub", "sub/secret is not readable"), ("rmdir closed", "closed is not readable"),
                          ("mv root mine; echo x >>mine", "both move and change /user/root")):
        said = makes_revisions(n1, 0, together, folder, f"echo x >new; {script}", user=AS_USER, status=1)
        expect(named in said and "have been saved in" in said, f"{script}:\n{said}")
    expect(re.search(r'client_refused.*key="/user/roots/file"', load(n1.log)), "the log tells of a refusal")


def a_user_copies_a_tree_of_several_pages_and_applies_kept_work(site):
    need_user_namespaces()
    n1 = site[1]
    folder = home(n1, "pages")
    together(folder, "seq -f closed/%g 1500 | xargs touch; seq -f roots/%g 1100 | xargs touch")
    said = together(folder, "ls roots | wc -l; chmod 700 closed; ls closed; exit 9", user=AS_USER, status=9)
    expect(said.startswith("1101\netcfs:"), said)
    said = together(folder, "for n in 1 2 3 4 5; do head -c 1M /dev/zero >$n; done; rm own", user=AS_USER, status=1)
    expect("4 MiB" in said, said)
    sh(f"{shlex.join(AS_USER)} {kept_command(said, 1)}")
    expect(os.path.getsize(folder / "5") == 1 << 20 and not os.path.exists(folder / "own"), "the work is applied")


def with_users_of_etcd_the_roles_decide(site):
    need_user_namespaces()
    n1 = site[1]
    folder, etcdctl = home(n1, "roles"), f"etcdctl --endpoints {n1.client_url}"
    paused = Paused(folder, "echo x >new", user=AS_USER)
    sh(f"{etcdctl} user add root:word && {etcdctl} user grant-role root root && {etcdctl} auth enable")
    try:
        makes_revisions(n1, 0, paused.end, 1)
        said = together(folder, "cat own", user=AS_USER, status=1)
        expect("own" not in said.split(), said)
    finally:
        sh(f"{etcdctl} --user root:word auth disable")


def a_command_that_loses_its_copy_does_not_write_directly(site):
    n1, n2, _ = site
    os.mkdir(n1 / "lost")
    paused = Paused(n1 / "lost", "echo ours >new", then=f"touch {n1 / 'lost/direct'}; true")
    sh("mv lost lost.old && mkdir lost", cwd=n2.mount)
    said = makes_revisions(n1, 0, paused.end, 1)
    expect("Read-only" in said and "have been saved in" in said, said)


def without_namespaces_the_refusal_has_a_remedy(site):
    said = sh("unshare -Ur sh -c 'echo 0 >/proc/sys/user/max_user_namespaces && "
              f"setpriv --bounding-set -all etcfs together {site[1].mount} echo started'", status=1)
    expect("enable user namespaces" in said and "apparmor_restrict" in said and "started" not in said, said)


def without_a_quorum_the_work_is_kept(site):
    node, other = site.followers()
    leader = site.leader()
    paused = Paused(fill(node / "alone"), "echo ours >new", seconds=2)
    leader.kill()
    other.kill()
    said = paused.end(1)
    expect("quorum" in said and load(re.search(r"saved in (.*)", said)[1] + "/new") == "ours\n", said)


if __name__ == "__main__":
    run(Site(3), the_root_of_an_empty_store_takes_files, tar_and_cp_make_one_revision_with_all_attributes,
        git_clones_into_a_directory_that_does_not_exist, the_copy_is_alike_and_passing_through_changes_nothing,
        changes_have_the_same_effect_as_on_the_mount, only_changed_files_are_written_and_watchers_are_told,
        a_command_that_fails_changes_nothing, a_process_that_still_writes_is_not_saved_by_half,
        changes_of_others_are_not_overwritten_and_the_work_is_kept, keys_keep_their_leases_and_may_change_meanwhile,
    late_events_for_a_new_directory_do_not_take_the_copy_away,
        work_beyond_a_limit_is_kept, a_user_gets_the_same_result_as_on_the_mount, a_user_gets_past_no_permission,
        a_user_swaps_a_directory_only_in_a_writable_parent,
        a_user_copies_a_tree_of_several_pages_and_applies_kept_work,
        keys_that_fit_in_no_copy_stop_only_a_command_that_would_lose_them,
        work_is_kept_if_memory_is_short, ssh_of_a_user_takes_the_files_of_root,
        no_attribute_is_lost_in_silence_where_the_copy_has_none, with_users_of_etcd_the_roles_decide,
        a_command_that_loses_its_copy_does_not_write_directly, without_namespaces_the_refusal_has_a_remedy,
        without_a_quorum_the_work_is_kept,
        needs=["git", "tar", "setfacl", "setfattr", "setpriv", "unshare", "inotifywait", "etcdctl", "ssh", "strace"],
        essential=[the_root_of_an_empty_store_takes_files, tar_and_cp_make_one_revision_with_all_attributes,
                   only_changed_files_are_written_and_watchers_are_told, a_command_that_fails_changes_nothing])
