#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs log shows who changed what, diff compares two points of the history, and edit opens an editor on a copy."""

import contextlib
import json
import os
import re
import time
from pathlib import Path

from lib import etcdctl
from lib.cluster import SteadyCluster
from lib.harness import BUILDDIR, expect, load, save, sh, until
from lib.runner import run


def now(node):
    return etcdctl.revision(node)


@contextlib.contextmanager
def editor(node, script):
    """An editor that runs this script. The copy is $1."""
    path, copies = node.folder / "editor", node.folder / "copies"
    path.write_text(f"#!/bin/sh -e\n{script}\n", encoding="utf-8")
    path.chmod(0o755)
    copies.mkdir(exist_ok=True)
    os.environ.update({"EDITOR": str(path), "TMPDIR": str(copies)})
    os.environ.pop("VISUAL", None)
    try:
        yield copies
    finally:
        del os.environ["TMPDIR"]


def diff_shows_differences_like_diff_1(cluster):
    n1, n2 = cluster[1], cluster[2]
    sh("mkdir d && seq 9 > d/text && printf 'a\\0b' > d/binary && ln -s a d/link && echo m > d/mode"
       " && echo o > d/owner && echo g > d/gone && echo same > d/same && echo t > d/type && echo x > d/x", cwd=n1.mount)
    a = now(n1)
    sh("sed -i s/5/five/ d/text && printf 'a\\0c' > d/binary && ln -sfn b d/link && chmod 600 d/mode"
       " && chown 3:4 d/owner && rm d/gone && echo n > d/new && rm d/type && mkfifo d/type"
       " && setfattr -n user.a -v b d/x && chmod 700 d", cwd=n1.mount)
    b = now(n1)
    said = n2.etcfs("diff", a, b, "/d", status=1)
    for line in ("@@ -2,7 +2,7 @@\n 2\n 3\n 4\n-5\n+five\n 6\n 7\n 8\n",
                 "binary /d/binary 3 -> 3 bytes\n", "link /d/link a -> b\n",
                 "mode /d/mode 0644 -> 0600\n", "owner /d/owner 0:0 -> 3:4\n", "removed /d/gone\n", "added /d/new\n",
                 "type /d/type file -> fifo\n", "xattrs /d/x\n", "mode /d/ 0755 -> 0700\n"):
        expect(line in said, f"{line!r} is not in\n{said}")
    expect(re.search(r"(?m)^--- /d/text\t\S+ \(revision \d+\)$", said) and "same" not in said, said)
    expect(n2.etcfs("diff", b, "now", "/d") == "", "without differences diff prints nothing, and exits with status 0")
    expect("-five\n+5\n" in n2.etcfs("diff", "now", str(a), "/d/text", status=1), "a file alone, and backwards")
    lines = [json.loads(line) for line in n2.etcfs("diff", "--json", a, b, "/d", status=1).splitlines()]
    kinds = {line["key"]: line["kind"] for line in lines}
    expect(len(kinds) == 10, kinds)
    expect((kinds["/d/new"], kinds["/d/mode"], kinds["/d/text"]) == ("added", "attributes", "changed"), kinds)
    for words in ((a, b, "/nothing"), (a, 10 ** 9), ("soon", "now"), (a,)):
        n2.etcfs("diff", *words, status=2)
    before = sh(f"sed s/five/5/ {n1.mount}/d/text")
    patched = n1.folder / "patched"
    patched.write_text(before, encoding="utf-8")
    n1_etcfs = f"'{n1.command()[0][:-1]}' --data-dir '{n1.data}'"
    sh(f"({n1_etcfs} diff {a} {b} /d/text || true) | patch {patched} && cmp {patched} {n1.mount}/d/text")


def diff_prints_many_files_in_order(cluster):
    """The first file takes longest, and the diffs of the others end before it."""
    n1 = cluster[1]
    sh("mkdir order && cd order && seq 30000 >a && echo old | tee b c d e f g h i j", cwd=n1.mount)
    before = now(n1)
    sh("seq 2 2 30000 >a && echo new | tee b c d e f g i j && chmod 600 g && rm h", cwd=n1 / "order")
    said = n1.etcfs("diff", before, "now", "/order", status=1)
    order = "".join(kind[0] + name for kind, name in re.findall(r"(?m)^(\+\+\+|mode|removed) /order/(\w)", said))
    expect(order == "+a+b+c+d+e+f+gmgrh+i+j" and said.count("-old\n+new\n") == 8, order)
    said = sh(f"'{BUILDDIR}/etcfs' --data-dir '{n1.data}' diff {before} now /order >/dev/full", status=2)
    expect(said.count("etcfs: cannot write") == 1, said)


def a_time_means_the_newest_revision_at_that_time(cluster):
    n1 = cluster[1]
    save(n1 / "timed", "one\n")
    then = time.time()
    time.sleep(1.2)  # this case depends on the clock
    save(n1 / "timed", "two\n")

    def age():
        """A command that starts late finds a later moment, so each is repeated."""
        return f"-{int((time.time() - then) * 1000)}ms"

    until(lambda: "-one\n+two\n" in cluster[3].etcfs("diff", age(), "now", "/timed", status=None), 30,
          "an age such as -1200ms is not read as an option")
    until(lambda: cluster[3].etcfs("restore", "--yes", "--at", age(), "/timed") and load(n1 / "timed") == "one\n", 30,
          "restore accepts an age")


def the_log_of_a_directory_has_all_changes_below_it(cluster):
    n1 = cluster[1]
    sh("mkdir -p l/m && echo x > l/m/f && echo y > lm", cwd=cluster[2].mount)
    said = n1.etcfs("log", "--revisions", "/l")
    expect("/l/m/f" in said and " n2 " in said and "/lm" not in said, said)
    revision = json.loads(n1.etcfs("log", "--json", "--limit", "1", "/l/m/f"))["revision"]
    sh("rm -r l", cwd=n1.mount)
    n1.etcfs("restore", "--yes", "--at", revision, "/l")
    expect("/l/m/f  by root (0)" in said, f"the log names the user: {said}")
    restored = json.loads(n1.etcfs("log", "--json", "--limit", "1", "/l"))
    expect(len(restored["events"]) == 3 and restored["revision"] == now(n1), f"one revision: {restored}")
    n1.etcfs("put", "/l/put", "x")
    author = json.loads(n1.etcfs("log", "--json", "--limit", "1", "/l/put"))["author"]
    expect(author == {"name": "root", "uid": 0}, f"etcfs tells who calls it: {author}")


def an_edit_is_one_revision(cluster):
    n1 = cluster[1]
    sh("mkdir -p e/sub && echo old > e/f && chmod 640 e/f && chown 7:8 e/f && echo keep > e/sub/keep && echo go > e/go"
       " && ln -s f e/link && chmod 700 e/sub", cwd=n1.mount)
    etcdctl.put(n1, "/e/client/made", b"c")
    before = now(n1)
    with editor(n1, 'echo new > "$1"') as copies:
        cluster[2].etcfs("edit", "/e/f")
        stat = os.stat(cluster[3] / "e/f")
        expect(load(cluster[3] / "e/f") == "new\n" and (stat.st_mode & 0o777, stat.st_uid) == (0o640, 7), f"{stat}")
        expect(now(n1) == before + 1 and os.listdir(copies) == [], "the edit is one revision, and the copy is removed")
    check = 'test "$(readlink link)" = f; test "$(cat client/made)" = c'
    with editor(n1, f'cd "$1"; {check}; rm go; echo n > sub/new; echo 2 >> f'):
        cluster[2].etcfs("edit", "/e/")
    expect(now(n1) == before + 2, "the edit of a directory is one revision")
    expect(sorted(os.listdir(cluster[3] / "e")) == ["client", "f", "link", "sub"] and load(n1 / "e/sub/new") == "n\n",
           "the files are as edited")
    expect(load(n1 / "e/f") == "new\n2\n" and os.stat(n1 / "e/f").st_uid == 7 and
           os.stat(n1 / "e/sub").st_mode & 0o777 == 0o700, "owner and mode are unchanged")
    with editor(n1, "true"):
        expect("nothing to do" in n1.etcfs("edit", "/e") and now(n1) == before + 2,
               "without an edit there is no revision")
    with editor(n1, 'echo fresh > "$1"'):
        n1.etcfs("edit", "/e/fresh")
    expect(load(cluster[2] / "e/fresh") == "fresh\n", "edit creates a new file")


def the_editor_may_have_quotes_and_has_a_default(cluster):
    n1 = cluster[1]
    save(n1 / "quoted", "one\n")
    os.environ["EDITOR"] = "sed -i -e 's/one/two words/'"
    n1.etcfs("edit", "/quoted")
    expect(load(n1 / "quoted") == "two words\n", "EDITOR may contain quotes, as with git and crontab")
    with editor(n1, 'echo default >"$1"'):
        sh(f"EDITOR= PATH='{n1.folder}' '{BUILDDIR}/etcfs' --data-dir '{n1.data}' edit /quoted")
    expect(load(n1 / "quoted") == "default\n", "without EDITOR, the system's program 'editor' runs")


def an_edit_never_overwrites_a_change_by_others(cluster):
    n1, n2 = cluster[1], cluster[2]
    sh("mkdir c && echo old > c/f && echo old > c/g && echo old > other", cwd=n1.mount)
    for change, path, refused in ((f"echo first > {n2.mount}/c/f", "/c/f", True),
                                  (f"echo first > {n2.mount}/c/new", "/c", True),
                                  (f"rm {n2.mount}/c/g", "/c", True),
                                  (f"echo first > {n2.mount}/other", "/c", False)):
        target = '"$1"/f' if path == "/c" else '"$1"'
        with editor(n1, f"{change}; echo mine > {target}") as copies:
            said = n1.etcfs("edit", path, status=1 if refused else 0)
        if not refused:
            expect(load(n2 / "c/f") == "mine\n", "a change of another file is no conflict")
            continue
        expect("someone else has" in said and load(n2 / "c/f") != "mine\n", said)
        kept = Path(re.search(r"edited copy has been saved in (\S+)", said).group(1))
        expect(load(kept / "f" if path == "/c" else kept) == "mine\n" and kept.is_relative_to(copies), said)


def a_failed_edit_changes_nothing_and_keeps_the_copy(cluster):
    n1 = cluster[1]
    save(n1 / "kept", "old\n")
    sh("ln -s pipes/p tolink && mkdir pipes && mkfifo pipes/p", cwd=n1.mount)
    before = now(n1)
    with editor(n1, 'echo mine > "$1"; exit 3') as copies:
        said = n1.etcfs("edit", "/kept", status=1)
        expect("the editor exited with an error" in said and "copy has been saved" in said, said)
        kept = sorted(os.listdir(copies))
        for path, status, part in (("/tolink", 1, "not a regular file or directory"),
                                   ("/pipes", 1, "not a regular file, directory"),
                                   ("/no/such/", 3, "no such directory"), ("kept", 2, "start with '/'")):
            expect(part in n1.etcfs("edit", path, status=status), path)
        expect(sorted(os.listdir(copies)) == kept, "an incomplete copy is removed")
        expect(now(n1) == before, "nothing was changed")
        etcdctl.put(n1, "/trap/l", b"x")
        etcdctl.put(n1, "/trap/l/x", b"x")
        expect("exists both as" in n1.etcfs("edit", "/trap/l", status=1),
               "a key that is a file and a directory is refused")
        for key in ("/trap/../../escape", "/trap/a//b", "/trap/" + "n" * 300):
            etcdctl.put(n1, key, b"x")
        expect("the editor exited with an error" in n1.etcfs("edit", "/trap", status=1),
               "the copy has these names, too")
        expect(not (copies.parent / "escape").exists() and not (copies / "escape").exists(),
               "no file is written outside the copy")
        os.environ["EDITOR"] = "/no/such/editor"
        expect("cannot start the editor" in n1.etcfs("edit", "/kept", status=1), "a missing editor is reported")


def keys_that_fit_in_no_copy_stay_as_they_are(cluster):
    n1 = cluster[1]
    sh("mkdir -p odd/wide && chmod 700 odd/wide && echo old > odd/f && echo go > odd/go", cwd=n1.mount)
    keys = ["/odd/deep/" + "a/" * 300 + "x", "/odd/long/" + ("n" * 250 + "/") * 20 + "x", "/odd/wide/" + "n" * 5000,
            "/odd/alone/" + "n" * 5000]
    for key in keys:
        n1.etcfs("put", key, "v")
    before = now(n1)
    with editor(n1, 'cd "$1"; echo new > odd/f; rm odd/go; echo z > odd/wide/z') as copies:
        said = n1.etcfs("edit", "/")
        expect("warning: some paths in /odd/alone/ are" in said and str(copies) not in said, said)
        expect(os.listdir(copies) == [], "the copy is removed")
    expect(now(n1) == before + 1 and load(n1 / "odd/f") == "new\n" and load(n1 / "odd/wide/z") == "z\n" and
           not os.path.exists(n1 / "odd/go"), "the edit is saved in one revision")
    n1.etcfs("put", "/only/" + "n" * 5000, "v")
    with editor(n1, 'echo new > "$1"/new'):
        n1.etcfs("edit", "/only")
    expect(len(os.listdir(n1 / "only")) == 2, "a directory with nothing but such a key can be edited")
    before = now(n1)
    for name, script in (("deep/a/", "mv deep moved"), ("long/n", "rm -r long"), ("wide/", "rm -r wide; echo > wide"),
                         ("", 'cd ..; rm -r "$1"; echo > "$1"')):
        with editor(n1, f'cd "$1"; {script}'):
            said = n1.etcfs("edit", "/odd", status=1)
        expect("delete it directly on the mount" in said and "copy has been saved" in said, said)
        expect(f"cannot move or delete /odd/{name}" in said, said)
    expect(now(n1) == before and all(n1.etcfs("get", key).strip() == "v" for key in keys), "no key is lost")
    expect(os.stat(n1 / "odd/wide").st_mode & 0o777 == 0o700, "their directory keeps its mode")
    with editor(n1, "true") as copies:
        expect("nothing to do" in n1.etcfs("edit", "/") and now(n1) == before, "without an edit there is no revision")
    size = 4095 - len(f"{copies}/etcfs-edit.XXXXXX/edge/")  # the editor can still create this name
    edge = "d/" + ("d" * 99 + "/") * ((size - 3) // 100)
    edge += "f" * (size - len(edge))
    n1.etcfs("put", f"/edge/{edge}", "v")
    with editor(n1, f'echo mine > "$1"/{edge}'):
        expect("exists, but its path" in n1.etcfs("edit", "/edge", status=1), "an unseen key is not overwritten")
    sh(f"mv odd/deep odd/moved && rm -r odd/long odd/wide {copies}", cwd=n1.mount)
    for path in "/odd", "/only", "/edge":
        n1.etcfs("del", "-r", path)


def an_edit_creates_only_what_was_saved(cluster):
    n1 = cluster[1]
    sh("mkdir saved && echo old >saved/conf && echo old >saved/kept~", cwd=n1.mount)
    with editor(n1, "true"):
        expect("nothing to do" in n1.etcfs("edit", "/saved/typo"), "quitting creates no file")
    with editor(n1, ': >"$1"'):
        n1.etcfs("edit", "/saved/empty")
    with editor(n1, 'cd "$1"; cp conf conf~; touch .conf.swp "#conf#"; echo new | tee conf kept~'):
        said = n1.etcfs("edit", "/saved")
    expect(sorted(os.listdir(n1 / "saved")) == ["conf", "empty", "kept~"] and "conf~ was not saved" in said, said)
    expect(load(n1 / "saved/conf") == load(n1 / "saved/kept~") == "new\n", said)


if __name__ == "__main__":
    run(SteadyCluster(3), keys_that_fit_in_no_copy_stay_as_they_are, diff_shows_differences_like_diff_1,
        diff_prints_many_files_in_order, a_time_means_the_newest_revision_at_that_time,
        the_log_of_a_directory_has_all_changes_below_it,
        an_edit_is_one_revision, the_editor_may_have_quotes_and_has_a_default,
        an_edit_never_overwrites_a_change_by_others, a_failed_edit_changes_nothing_and_keeps_the_copy,
        an_edit_creates_only_what_was_saved,
        needs=["setfattr", "etcdctl", "setpriv", "patch"],
        exhaustive=[keys_that_fit_in_no_copy_stay_as_they_are])
