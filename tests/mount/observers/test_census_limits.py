#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A real member counts thousands of mock observers, and believes each only what its certificate allows."""

import contextlib
import json
import sys
import time

from lib.faults import FINDING_SECONDS, health, wait_ended, wait_finding
from lib.harness import expect, load, scaled, until
from lib.mock_observer import DONE, ITSELF, MockObserver, trouble
from lib.observers import ObservedCluster
from lib.runner import cases_in, run

WAIT = ("rollout", "--wait", "--timeout", f"{int(scaled(20))}s")
BRIEFLY = ("rollout", "--timeout", "700ms")
LIMIT = 32768
NO_PROFILE = 1 << 8


@contextlib.contextmanager
def _site(members=1):
    """The relay's profile covers web and mail, but not db."""
    with ObservedCluster(members) as site:
        for name in "web", "mail", "db":
            site.add_profile(name, f"/{name}")
            site[1].etcfs("put", f"/{name}/main", "x")
        site.add_profile("rack", "/web", "/mail")
        site.cert("observer", "web")
        site.cert("relay", "relay", "--profile", "rack", "127.0.0.1")
        # A member refuses new observers until it has confirmed its quorum, and the mock does not try again.
        until(lambda: load(site[1] / ".etcfs/health").startswith("healthy\n"), FINDING_SECONDS, "n1 is healthy")
        with MockObserver(site.certificates / "relay", site[1]) as relay:
            yield site, relay


def _machines(profile, count):
    return [(profile, f"{profile}{number}") for number in range(count)]


def _wait_count(node, count):
    until(lambda: f" of {count} observers" in health(node)["summary"], FINDING_SECONDS, f"it counts {count}")


def each_speaks_only_for_what_its_certificate_covers(_):
    with _site() as (site, relay), MockObserver(site.certificates / "web", site[1], "liar") as liar:
        relay.report([("db", "refused")], flags=NO_PROFILE)
        relay.report([("db", "foreign"), ("web", "neighbour")], forgotten=1)
        for machine in ("web", "invented"), ("db", "invented"), ITSELF:
            liar.report([machine], zone="claimed")
        _wait_count(site[1], 2)
        listed = json.loads(site[1].etcfs("status", "--observers", "--json"))["observers"]
        expect([(one["name"], one["zone"], one["address"]) for one in listed] ==
               [("liar", "", "127.0.0.1"), ("neighbour", "", "192.0.2.1")], listed)
        liar.answer({("web", "neighbour"): DONE, ITSELF: trouble("\x1b[2J\netcfs: n1: done")})
        site[1].etcfs(*WAIT, "/db/main")
        said = until(lambda: (said := site[1].etcfs(*BRIEFLY, "/web", status=1)) and "[2J" in said and said,
                     FINDING_SECONDS, "its answer has come")
        expect("web/neighbour: the observer has not responded" in said
               and "\x1b" not in said and "\netcfs: n1" not in said, said)
        expect(liar.questions and b"/db" not in b"".join(liar.questions + relay.questions), "no name of another path")


def a_single_member_remembers_them_over_a_crash(_):
    with _site() as (site, relay):
        relay.report(_machines("web", 1))
        until((site[1].data / "census").exists, FINDING_SECONDS, "it has saved its table")
        site[1].kill()
        site[1].start().wait_ready()
        expect("etcfs: web/web0: the observer has not" in site[1].etcfs(*BRIEFLY, "/web", status=1),
               "it is not forgotten")


def the_age_includes_the_silence_once_a_report_is_overdue(_):
    with _site() as (site, relay):
        relay.report(_machines("mail", 1), silent_ms=2000)
        relay.report(_machines("web", 1), silent_ms=14000)
        _wait_count(site[1], 2)
        listed = json.loads(site[1].etcfs("status", "--observers", "--json"))["observers"]
        for mail, web in listed, health(site[1])["observers"]["groups"]:
            expect(int(mail["age_ms"]) == 0 and int(web["age_ms"]) >= 14000, (mail, web))


def a_rollout_to_ten_thousand(_):
    with _site(3) as (site, relay):
        machines = _machines("web", 10000)
        relay.report(machines)
        _wait_count(site[2], 10000)
        said = site[2].etcfs(*BRIEFLY, "/web", status=1)
        expect("and 9990 more (pass --observers to list them all)" in said and len(said.splitlines()) < 25, said)
        relay.report(machines)
        relay.answer(dict.fromkeys(machines, DONE))
        began = time.monotonic()
        expect(" 10000 10000 0 0 0 Observers:" in " ".join(site[2].etcfs(*WAIT, "/web").split()), "all are done")
        print(f"the rollout took {time.monotonic() - began:.1f} s")


def beyond_the_limit_only_the_largest_profile_suffers(_):
    with _site() as (site, relay):
        relay.report(_machines("web", LIMIT + 1), silent_ms=60000)
        expect("lower observer-ttl" in wait_finding(site[1], "observers_uncounted", "web@"), "the remedy")
        relay.report(_machines("mail", 3))
        relay.answer(dict.fromkeys(_machines("mail", 3), DONE))
        until(lambda: f"3 of {LIMIT} observers" in health(site[1])["summary"], FINDING_SECONDS, "others find room")
        expect(" 3 3 0 0 0 Observers:" in " ".join(site[1].etcfs(*WAIT, "/mail").split()), "their rollout works")
        expect("web has more observers than the limit" in site[1].etcfs(*WAIT, "/web", status=1), "its own does not")
        site[1].wait_logged("observers_uncounted")
        site[1].stop()
        site[1].options["observer_ttl"] = "30s"
        site[1].start().wait_ready()
        _wait_count(site[1], 3)
        wait_ended(site[1], "observers_uncounted")


if __name__ == "__main__":
    run(contextlib.nullcontext(), *cases_in(sys.modules[__name__]))
