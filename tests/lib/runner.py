# SPDX-License-Identifier: Apache-2.0
"""Runs the cases of a script. A case is a function that takes the value of a context, such as a cluster:

    run(Cluster(3), a_file_is_saved, a_key_is_a_file, needs=["etcdctl"])

    SCRIPT            runs all cases
    SCRIPT --list     prints their names, and starts nothing
    SCRIPT CASE...    runs only these; * stands for any text

A case makes what it needs. If it is a later step of a procedure, it names the earlier steps with @after.

Each case ends with one line: `ok   NAME (1.2 s)`, `FAIL NAME` or `SKIP NAME: why`. The exit status is 1 if a case has
failed, and 77 if all were skipped. The last lines of the output repeat the cause of each failure.
"""

import argparse
import atexit
import contextlib
import difflib
import fnmatch
import os
import signal
import sys
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor

from lib import crashes, debian, lost_events
from lib.harness import BUILDDIR, IS_EMULATED, Failure, Skip, expect, need, need_mounts, scaled

SKIPPED = 77  # automake reads this status as "skipped"
# For a sanitizer on a busy machine; usually a case takes less than a tenth of this.
CASE_SECONDS_MAX = 600 if IS_EMULATED else 240
NO_LOGIN = 2**32 - 1
CAUSE_LINES = 6  # from each end of a long message


class Group:
    """Cases that share a context. If making the context has effects, pass a function that makes it: --list does not
    call it. With a label, a case is called LABEL/CASE, and the label alone chooses all cases of the group. With several
    jobs, that many cases run at once, in threads."""

    def __init__(self, context, *cases, label=None, jobs=1):
        self.context, self.jobs = context, jobs
        self.cases = [(f"{label}/{case.__name__}" if label else case.__name__, case) for case in cases]

    def open(self):
        return self.context if isinstance(self.context, contextlib.AbstractContextManager) else self.context()

    def needed_for(self, names):
        """The cases with these names, and all that they come after, in the order of the group."""
        needed = set()
        for name, case in reversed(self.cases):
            if name in names or case in needed:
                needed |= {case, *getattr(case, "earlier", ())}
        return [(name, case) for name, case in self.cases if case in needed]


def after(*earlier):
    """Marks a case that continues where these cases of its group end. Choosing it runs them first."""
    def mark(case):
        case.earlier = earlier
        return case
    return mark


def cases_in(*modules):
    """All functions of the modules whose names do not begin with an underscore."""
    return [value for module in modules for name, value in vars(module).items()
            if callable(value) and getattr(value, "__module__", "") == module.__name__ and not name.startswith("_")]


def run(context, *cases, **options):
    """run_groups() for a script with one context."""
    run_groups(Group(context, *cases), **options)


def run_groups(*groups, needs=(), mounts=True, prepare=None, seconds=CASE_SECONDS_MAX, flags=(), essential=(),
               exhaustive=()):
    """Does what the command line says, and ends the script.

    needs: programs without which all cases are skipped. mounts: they are also skipped where root cannot mount FUSE.
    prepare: is called once before the first context; it may raise Skip. seconds: the limit for one case.
    flags: the script's own switches, which it looks up in sys.argv. essential: make check runs only these cases, and
    leaves the others to make check-exhaustive. exhaustive: it leaves only these."""
    sys.stdout.reconfigure(line_buffering=True)
    chosen = _choose(_names_of_tier(groups, essential, exhaustive), flags)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    # Processes that a shell starts in the background ignore SIGINT, and so would our child processes.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    _leave_login()
    report = _Report()
    with report.covering(chosen):
        _check_machine(needs, mounts)
        if prepare:
            prepare()
        for group in groups:
            _run_group(group, group.needed_for(chosen), report, seconds)
    _end(report.close())


def _names_of_tier(groups, essential, exhaustive):
    """tests/runner/run.py sets TEST_TIER if it runs a script in two parts."""
    cases, tier = [named for group in groups for named in group.cases], os.environ.get("TEST_TIER")
    known = {case for _, case in cases}
    expect({*essential, *exhaustive} <= known, "each essential or exhaustive case must be a case of a group")
    if essential:
        expect(not exhaustive, "list either the essential cases or the exhaustive ones")
        exhaustive = known - set(essential)
    return [name for name, case in cases if not tier or (case in exhaustive) == (tier == "exhaustive")]


def _leave_login():
    """Under sudo, each change of a test would name the person who runs it."""
    with contextlib.suppress(OSError), open("/proc/self/loginuid", "w", encoding="ascii") as file:
        file.write(str(NO_LOGIN))


def _end(status):
    """Ends without taking the interpreter apart: threads of grpcio that still run would crash in it."""
    atexit._run_exitfuncs()
    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(status)


def _choose(names, flags):
    expect(len(set(names)) == len(names), f"cases have the same name: {[one for one in names if names.count(one) > 1]}")
    parser = argparse.ArgumentParser(description=sys.modules["__main__"].__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE", help="run only these cases; * stands for any text")
    parser.add_argument("--list", action="store_true", help="print the names of the cases")
    for flag in flags:
        parser.add_argument(flag, action="store_true")
    asked = parser.parse_intermixed_args()
    for word in asked.cases:
        if not any(_matches(name, word) for name in names):
            nearest = [name for name in names if word in name] or difflib.get_close_matches(word, names, 1, 0)
            parser.error(f"there is no case {word}. Did you mean {' or '.join(nearest[:3])}? --list prints all.")
    chosen = [name for name in names if any(_matches(name, word) for word in asked.cases or ["*"])]
    if asked.list:
        print(*chosen, sep="\n")
        sys.exit(0)
    return chosen


def _matches(name, word):
    return any(fnmatch.fnmatchcase(part, word) for part in (name, *name.split("/")))


def _check_machine(needs, mounts):
    if mounts:
        need_mounts()
    if debian.missing:
        raise Skip(f"not installed: {' '.join(sorted(debian.missing))}")
    need(*needs, BUILDDIR / "etcfsd", BUILDDIR / "etcfs")


class _Reported(Failure):
    """Leaves a context after failures that are reported already, so that it prints its logs."""


def _run_group(group, cases, report, seconds):
    if not cases:
        return
    failures = len(report.causes)
    with report.covering([name for name, _ in cases]), contextlib.suppress(_Reported), group.open() as value:
        with ThreadPoolExecutor(group.jobs) as pool:
            each = map if group.jobs == 1 else pool.map
            list(each(lambda named: _run_case(*named, value, report, seconds), cases))
        if len(report.causes) > failures:
            raise _Reported


def _run_case(name, case, value, report, seconds):
    sys.stdout.write(f"     {name}\n")
    began = time.monotonic()
    watchdog = threading.Timer(scaled(seconds), _give_up, [name, value, report, seconds])
    watchdog.daemon = True
    watchdog.start()
    with report.covering([name]):
        try:
            case(value)
        finally:
            watchdog.cancel()
            crashes.expect_none()
            lost_events.expect_none()
        report.passed(name, time.monotonic() - began)


def _give_up(name, value, report, seconds):
    """A call that hangs in a mount cannot be interrupted from here, but it ends when its daemon ends."""
    cause = f"the case takes more than {scaled(seconds):g} s"
    report.causes.append((name, cause))
    print(f"{cause}; the stacks of all threads, then the logs of all daemons:")
    for thread, frame in sys._current_frames().items():
        print(f"thread {thread}:", *traceback.format_stack(frame), sep="\n")
    value.kill_all()


class _Report:
    """Prints one line for each case, and keeps the causes of failures for the end."""

    def __init__(self):
        self.causes, self._verdicts = [], {}

    def passed(self, name, seconds):
        self._say("ok", name, f" ({seconds:.1f} s)")

    @contextlib.contextmanager
    def covering(self, names):
        """An exception in the block is the result of those of these cases that have none yet."""
        try:
            yield
        except Skip as why:
            for name in self._open(names):
                self._say("SKIP", name, f": {' '.join(str(why).split())}")
        except Exception as error:
            sys.stdout.write(traceback.format_exc())
            failed = self._open(names) or ["cleanup"]
            for name in failed:
                self._say("FAIL", name)
            text = str(error) if isinstance(error, Failure) else f"{type(error).__name__}: {error}"
            self.causes.append((failed[0] if len(failed) == 1 else f"the setup of {len(failed)} cases", text))

    def _open(self, names):
        return [name for name in names if name not in self._verdicts]

    def _say(self, verdict, name, more=""):
        self._verdicts[name] = verdict
        sys.stdout.write(f"{verdict:4} {name}{more}\n")  # in one piece, because other jobs print, too

    def close(self):
        """Returns the exit status. The first failure comes last, because the others often follow from it."""
        verdicts = list(self._verdicts.values())
        print(f"{verdicts.count('ok')} passed, {verdicts.count('FAIL')} failed, {verdicts.count('SKIP')} skipped")
        for name, text in reversed(self.causes):
            lines = text.splitlines()
            if len(lines) > 2 * CAUSE_LINES:
                lines[CAUSE_LINES:-CAUSE_LINES] = ["..."]
            print(f"cause in {name}:", *lines, sep="\n    ")
        return 1 if self.causes else 0 if "ok" in verdicts else SKIPPED
