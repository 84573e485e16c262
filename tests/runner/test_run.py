#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The runner counts every case, hides no failure and no skip, and keeps its order."""

import os
import re
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from lib.harness import BUILDDIR, expect, sh
from lib.runner import run

RUN = Path(__file__).resolve().with_name("run.py")
CMOCKA = """cat <<END
[ RUN      ] good
[       OK ] good
[ RUN      ] absent
skipped: not root
[  SKIPPED ] absent
[ RUN      ] bad
[  ERROR   ] --- 1 != 2
[  FAILED  ] bad
[  SKIPPED ] 1 test(s), listed below:
[  SKIPPED ] absent
[  FAILED  ] 1 test(s), listed below:
[  FAILED  ] bad
END
exit 1"""


def start(folder, scripts, *options, **environment):
    for name, text in scripts.items():
        Path(folder, f"{name}.sh").write_text(text)
    command = [sys.executable, "-B", RUN, "--source", folder, "--per-core", "3", *options]
    return subprocess.Popen([*command, *(f"{name}.sh" for name in scripts)], cwd=folder, text=True,
                            stdout=subprocess.PIPE, env={"PATH": os.environ["PATH"], **environment})


def ran(folder, scripts, *options, **environment):
    """The exit status and the lines of a run of these shell scripts."""
    with start(folder, scripts, *options, **environment) as process:
        lines = process.stdout.read().splitlines()
        return process.wait(), lines


def same(found, wanted):
    expect(found == wanted, f"{found}, not {wanted}")


def cases_are_counted(folder):
    status, lines = ran(folder, {"a": "echo 'ok   one (0.1 s)'; echo 'ok   two (0.1 s)'", "b": "true", "c": CMOCKA})
    same((status, lines[-1]), (1, "4 passed, 1 failed, 1 skipped"))
    same(lines[-5:-2], ["SKIP c.sh: absent: not root", "FAIL c.sh: bad", "     [  ERROR   ] --- 1 != 2"])


def a_skip_is_named_and_fails_in_ci(folder):
    scripts = {"a": "echo 'ok   one'; echo 'SKIP two: no fish'", "b": "echo no vectors; exit 77"}
    status, lines = ran(folder, scripts, TEST_JOBS="1")
    same((status, lines[-1]), (0, "1 passed, 0 failed, 2 skipped"))
    same(lines[-3:-1], ["SKIP a.sh: two: no fish", "SKIP b.sh: exit status 77: no vectors"])
    same(ran(folder, scripts, CI="true")[0], 1)


def work_that_is_left_out_on_purpose_is_named_and_passes_in_ci(folder):
    status, lines = ran(folder, {"a": "echo 'NOTE few seeds'; echo 'ok   one'"}, CI="true")
    same((status, lines[-2:]), (0, ["NOTE a.sh: few seeds", "1 passed, 0 failed, 0 skipped"]))


def only_the_expected_skips_pass_in_ci(folder):
    scripts = {"a": "echo 'SKIP one: no fish'; echo 'SKIP two: no fish'"}
    same(ran(folder, scripts, CI="true", EXPECTED_SKIPS="a.sh:one a.sh:two b.sh:absent")[0], 0)
    status, lines = ran(folder, scripts, CI="true", EXPECTED_SKIPS="a.sh:one b.sh:two")
    same((status, lines[2].split()[-1]), (1, "a.sh:two"))
    same(ran(folder, {"a": "echo 'FAIL one'"}, CI="true", EXPECTED_SKIPS="a.sh:one")[0], 1)


def the_durations_of_all_runs_are_kept(folder):
    ran(folder, {"slow": "sleep 0.2"})
    ran(folder, {"bad": "false"})
    slow, bad = (line.split("\t") for line in Path(folder, "durations.tsv").read_text().splitlines()[-2:])
    same((slow[1:4], float(slow[4]) >= 0.2, bad[1:4]), (["slow.sh", "all", "PASS"], True, ["bad.sh", "all", "FAIL"]))


def many_skips_for_one_reason_are_counted(folder):
    skips = "for n in $(seq 6); do echo SKIP case$n: not root; done"
    _, lines = ran(folder, {"a": skips, "b": f"{skips}; echo SKIP other: no fish"}, TEST_JOBS="1")
    same(lines[-3:], ["SKIP 12 cases in 2 tests: not root", "SKIP b.sh: other: no fish",
                      "0 passed, 0 failed, 13 skipped"])


def the_two_tiers_together_run_each_case_once(folder):
    script = """from contextlib import nullcontext
from lib.runner import run
def short(_): pass
def long(_): pass
run(nullcontext(), short, long, mounts=False, {}=[{}])"""
    found = {"PYTHONPATH": str(RUN.parents[1]), "BUILDDIR": str(BUILDDIR), "PYTHONDONTWRITEBYTECODE": "1"}
    for mark in (("exhaustive", "long"), ("essential", "short")):
        Path(folder, "marked.py").write_text(script.format(*mark))
        for options, cases in ((["--without-exhaustive", "marked.py"], ["short"]), (["marked.py"], ["short", "long"]),
                               (["--exhaustive-of", "marked.py plain.sh"], ["long"])):
            same(ran(folder, {}, *options, **found)[1][-1], f"{len(cases)} passed, 0 failed, 0 skipped")
            same(re.findall(r"(?m)^ok +(\w+)", Path(folder, "marked.log").read_text()), cases)


def the_exhaustive_part_of_a_slow_test_starts_first(folder):
    Path(folder, "slow.sh").write_text("# essential" + "=")  # in one piece, it would mark this script
    _, lines = ran(folder, {"b": "", "a": ""}, "--first", "slow.sh", "--exhaustive-of", "slow.sh", TEST_JOBS="1")
    same([line.split()[1] for line in lines[:3]], ["slow.sh", "b.sh", "a.sh"])


def changed_tests_are_repeated_until_one_fails(folder):
    top = Path(folder, "repository")
    git = "git -c user.name=test -c user.email=test@localhost"
    sh(f"""git init -q {top}; cd {top}; echo 'import cases' >test_a.py; touch cases.py test_b.py test_c.c test_d.c
        git add .; {git} commit -qm first; echo >>cases.py; {git} commit -qam second; echo >>test_c.c; touch new.sh""")
    repeat = f"{sys.executable} {RUN.with_name('repeat.py')} --source . --times 3 " \
             "--tests 'test_a.py test_b.py test_c test_d new.sh'"
    same(sh(f"{repeat} --since HEAD~ -- echo", cwd=top).splitlines()[1::2], ["test_a.py test_c new.sh"] * 3)
    same(sh(f"{repeat} --since HEAD -- sh -c 'mkdir once 2>/dev/null'", cwd=top, status=1).splitlines(),
         ["Round 1 of 3", "Round 2 of 3", "Round 2 of 3 has failed."])


def only_the_programs_that_a_test_names_are_built(folder):
    sh("""mkdir -p tests/lib tests/a; cd tests; echo 'exec tests/a/test.py' >a/test.sh
        echo 'import os, cases' >a/test.py; printf 'from lib import (other,\\n tools)' >a/cases.py
        echo 'from lib.deep import X' >lib/tools.py; echo 'X = "tests/a/used.so"' >lib/deep.py
        echo 'X = "tests/a/unused"' >lib/unused.py""", cwd=folder)
    needs = f"{RUN.with_name('needs.py')} --source . --programs 'tests/a/used.so tests/a/unused tests/a/unit'"
    same(sh(f"{needs} tests/a/test.sh", cwd=folder), "tests/a/used.so\n")
    same(sh(f"{needs} tests/a/unit", cwd=folder), "tests/a/unit\n")


def a_failure_outside_of_the_cases_counts(folder):
    for script, said in (("echo 'ok   one'; exit 3", "FAIL a.sh: exit status 3"),
                         ("echo '[ RUN      ] one'; kill -KILL $$", "FAIL a.sh: one"),
                         ("echo 'FAIL one'", "FAIL a.sh: one")):
        status, lines = ran(folder, {"a": script})
        same((status, said in lines), (1, True))


def the_report_of_a_sanitizer_is_shown_from_its_start(folder):
    _, lines = ran(folder, {"a": "seq 100; echo '==1==ERROR: AddressSanitizer: x'; seq 100; exit 1"})
    same(lines[3], "     ==1==ERROR: AddressSanitizer: x")
    expect(len(lines) < 25, lines)


def tests_run_side_by_side_after_those_that_run_alone(folder):
    """Only a quick test runs next to those. Two tests that meet at a pipe must be running at the same time."""
    sh("mkfifo early late", cwd=folder)
    scripts = {"a": "test -e alone.done && timeout 60 cat late", "b": "test -e alone.done && timeout 60 tee late",
               "alone": "timeout 60 cat early && test ! -e a.log && touch alone.done", "quick": "timeout 60 tee early"}
    Path(folder, "a.log").unlink(missing_ok=True)
    status, lines = ran(folder, scripts, "--alone", "alone.sh other.sh", "--quick", "quick.sh")
    same((status, lines[-1]), (0, "4 passed, 0 failed, 0 skipped"))


def the_exhaustive_cases_of_a_quick_test_wait_for_those_that_run_alone(folder):
    """A wrong runner starts both together. The pause only gives it the time to create the second log."""
    Path(folder, "heavy.sh").write_text("# exhaustive" + "=\ntest -e first.done && echo 'ok   heavy'\n")
    scripts = {"first": "sleep 0.5; test ! -e heavy.log && touch first.done"}
    status, lines = ran(folder, scripts, "--alone", "first.sh", "--quick", "heavy.sh", "--exhaustive-of", "heavy.sh")
    same((status, lines[-1]), (0, "2 passed, 0 failed, 0 skipped"))


def an_interrupted_run_ends_its_tests(folder):
    os.mkfifo(Path(folder, "pipe"))
    with start(folder, {"a": "echo $$ >pipe; exec sleep 60", "b": "touch began"}, TEST_JOBS="1") as process:
        pid = int(Path(folder, "pipe").read_text())
        process.send_signal(signal.SIGINT)
        said = process.stdout.read()
    same((process.returncode, said[:10]), (1, "FAIL: a.sh"))
    expect(not Path(f"/proc/{pid}").exists() and not Path(folder, "began").exists(), "a test has gone on")


if __name__ == "__main__":
    run(tempfile.TemporaryDirectory, cases_are_counted, a_skip_is_named_and_fails_in_ci,
        many_skips_for_one_reason_are_counted, changed_tests_are_repeated_until_one_fails,
        a_failure_outside_of_the_cases_counts, the_report_of_a_sanitizer_is_shown_from_its_start,
        tests_run_side_by_side_after_those_that_run_alone, an_interrupted_run_ends_its_tests,
        the_two_tiers_together_run_each_case_once, the_exhaustive_cases_of_a_quick_test_wait_for_those_that_run_alone,
        only_the_programs_that_a_test_names_are_built, only_the_expected_skips_pass_in_ci,
        work_that_is_left_out_on_purpose_is_named_and_passes_in_ci,
        the_durations_of_all_runs_are_kept, the_exhaustive_part_of_a_slow_test_starts_first, mounts=False)
