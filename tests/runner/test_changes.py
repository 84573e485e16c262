#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""lib/changes.py decides which checks CI may leave to the long tests, so it must not miss a change."""

import contextlib
import os
import sys
import tempfile
from pathlib import Path

from lib.changes import changed_files, sources_of
from lib.harness import expect, sh
from lib.runner import cases_in, run

COMMIT = "git add . && git -c user.name=test -c user.email=test@localhost commit -qm text"


def _same(found, wanted):
    expect(found == wanted, f"{found}, not {wanted}")


def edited_and_new_files_have_changed_but_moved_ones_have_not(_):
    with tempfile.TemporaryDirectory() as top:
        sh(f"""set -e; git init -q
            for name in same edited shortened moved both dirty; do
                (echo '#include "old.h"'; seq -f "int $name%g;" 20) >$name.c
            done
            {COMMIT}; git tag release
            mkdir to; mv moved.c both.c to; sed -i s/old.h/new.h/ same.c to/*.c
            sed -i s/int/long/ edited.c; sed -i 5d shortened.c; echo 'int more;' | tee -a to/both.c >added.c
            {COMMIT}; echo >>dirty.c; touch untracked.c""", cwd=top)
        _same(changed_files(top, "release"),
              {"edited.c", "shortened.c", "to/both.c", "added.c", "dirty.c", "untracked.c"})


def nothing_is_known_without_the_release(_):
    with tempfile.TemporaryDirectory() as top:
        _same(changed_files(top), None)
        sh(f"git init -q && touch file && {COMMIT}", cwd=top)
        _same(changed_files(top), None)


def the_sources_of_a_program_are_the_linked_files_and_their_headers(_):
    with tempfile.TemporaryDirectory() as top:
        build = Path(top, "build")
        sh(f"""set -e; mkdir -p a build/a/.deps; touch a/used.h build/a/wire.pb-c.h
            echo 'int used(void); int main(void) {{ return used(); }}' >a/main.c; echo 'int unused;' >a/unused.c
            printf '#include "a/%s.h"\\n' used wire.pb-c >a/used.c; echo 'int used(void) {{ return 0; }}' >>a/used.c
            cd build; echo 'srcdir = ..' >Makefile; cc='{os.environ.get("CC", "cc")} -I.. -I.'
            for name in main used unused; do $cc -g1 -MMD -MP -MF a/.deps/$name.Po -c -o a/$name.o ../a/$name.c; done
            ar cr lib.a a/used.o a/unused.o; $cc -o program a/main.o lib.a; strip -o stripped program""", cwd=top)
        _same(sources_of("program", build), {"a/main.c", "a/used.c", "a/used.h", "a/wire.proto"})
        _same(sources_of("stripped", build), None)
        (build / "a/.deps/used.Po").unlink()
        _same(sources_of("program", build), None)


if __name__ == "__main__":
    run(contextlib.nullcontext(), *cases_in(sys.modules[__name__]), mounts=False, needs=["git", "readelf"])
