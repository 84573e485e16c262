#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Edits made with more editors, with real pauses, and beside programs that write without a pause."""

import contextlib
import itertools
import json
import threading
import time
from base64 import b64encode

from edits import VIM, VIM_OPTIONS, Team, snapshot
from lib.harness import BUILDDIR, expect, fetch, need, save, sh, until
from lib.runner import run

PAUSE_SECONDS = 2.2


def neovim_saves_in_one_edit(team):
    need("nvim")
    team.expect_save_is_one_edit(f"nvim {VIM_OPTIONS} -c %s/OLD/NEW/ -c wq f")


def emacs_saves_in_one_edit(team):
    """Emacs makes no backups below /tmp, and none in batch mode unless its variables say so."""
    need("emacs")
    lisp = '(progn (setq backup-inhibited nil) (search-forward "OLD") (replace-match "NEW") (save-buffer))'
    team.expect_save_is_one_edit(f"emacs -Q --batch f --eval '{lisp}'", leftovers="f~")


def nano_saves_in_one_edit(team):
    need("nano", "script")
    team.expect_save_is_one_edit(r"rm -f ~/screen; { until grep -qs line20 ~/screen; do sleep 0.05; done; "
                                 r"printf '\034OLD\rNEW\ra\023\030'; } | "
                                 "TERM=xterm script -qefc 'stty rows 40 cols 80; nano -I -G f' ~/screen")


def a_pause_ends_an_edit_but_not_a_save(team):
    team.begin("echo old >slow")
    team.edit(f"echo 1 >a; sleep {PAUSE_SECONDS}; echo 1 >b")
    team.edit(f"python3 -c 'import time; time.sleep({2 * PAUSE_SECONDS}); print(1)' >slow")
    expect(team.listed()[:4] == ["changed slow", "added b", "added a", "added slow"], team.listed())


@contextlib.contextmanager
def _writing(team, write, count):
    """Calls write(number) without a pause. The block begins after `count` revisions."""
    stop, start = threading.Event(), team.revision()

    def work():
        for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
            write(number)
    (writer := threading.Thread(target=work)).start()
    try:
        until(lambda: team.revision() > start + count, 250, "the writer has made a long history")
        yield
    finally:
        stop.set()
        writer.join()


def _requests(team, words):
    """How many requests a command makes. Each is sent with one system call."""
    began = time.monotonic()
    said = sh(f"strace -e trace=sendto {BUILDDIR}/etcfs --data-dir {team[1].data} {words} {team.key}", status=None)
    print(f"{words}: {said.count('sendto(')} requests, {time.monotonic() - began:.2f} s")
    return said.count("sendto(")


def a_busy_etcd_client_does_not_disturb_an_edit(team):
    def put(number):
        fields = {"key": f"{team.key}/busy", "value": str(number)}
        fetch(f"{team[1].client_url}/v3/kv/put",
              json.dumps({name: b64encode(text.encode()).decode() for name, text in fields.items()}).encode())
    team.begin("seq 9 >f")
    start = snapshot(team.top)["f"]
    with _writing(team, put, 5000):
        expect(0 < _requests(team, "log -n 20") < 4 and _requests(team, "undo --dry-run") < 20, "both read little")
        sh(f"{VIM} -c 1d -c wq f", cwd=team.top)
        edit = next(edit for edit in team.edits("", "-n", 4000) if edit["revisions"] > 1)
        team.undo("--edit", f"{edit['first_revision']}-{edit['last_revision']}")
    expect(snapshot(team.top)["f"] == start, "the save is undone, although the client runs as the same user")


def an_endless_burst_is_not_read_to_its_start(team):
    team.begin(":")
    with _writing(team, lambda number: save(team.top / "busy", str(number)), 12000):
        expect(0 < _requests(team, "log -n 20") < 12, "the log stops after a few pages")


if __name__ == "__main__":
    run(Team(), neovim_saves_in_one_edit, emacs_saves_in_one_edit, nano_saves_in_one_edit,
        a_pause_ends_an_edit_but_not_a_save, a_busy_etcd_client_does_not_disturb_an_edit,
        an_endless_burst_is_not_read_to_its_start, needs=["vim.tiny", "strace"], seconds=300)
