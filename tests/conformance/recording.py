# SPDX-License-Identifier: Apache-2.0
"""The answers of etcd 3.7 to the random requests, in recorded/. They replace etcd where Go is missing.

A file has one seed, and a line has one step: its first method, and its answers as JSON. To keep lines short, the usual
header is written as its revision, and a record as `KEY=VALUE CREATED CHANGED vVERSION LEASE`. No field is lost.
"""

import json
from pathlib import Path

import suite
from lib.etcd.chance import OPTIONS
from lib.etcd.servers import Etcfsd

SEEDS = range(1, 7)
FOLDER = Path(__file__).resolve().parent / "recorded"
HEADER = {"cluster_id": "its cluster", "member_id": "itself", "raft_term": "some"}
RECORD = {"key": "{}", "value": "={}", "create_revision": " {}", "mod_revision": " {}", "version": " v{}",
          "lease": " lease {}"}


def _brief(value, name=None):
    if isinstance(value, bytes):
        return value.decode("latin-1")
    if isinstance(value, list):
        return [_brief(one, name) for one in value]
    if not isinstance(value, dict):
        return value
    if name == "header" and value == HEADER | {"revision": value.get("revision")}:
        return value["revision"]
    if "mod_revision" in value and value.keys() <= RECORD.keys():
        return "".join(form.format(_brief(value[field])) for field, form in RECORD.items() if field in value)
    return {field: _brief(one, field) for field, one in value.items()}


def brief(steps):
    return [(label, _brief(answer)) for label, answer in steps]


def _path(case):
    return FOLDER / f"{case.__name__}.txt"


def write(case, steps):
    lines = (f"{label.split()[0]} {json.dumps(answer, separators=(',', ':'))}\n" for label, answer in brief(steps))
    _path(case).write_text("".join(lines), encoding="ascii")


def read(case):
    lines = (line.split(" ", 1) for line in _path(case).read_text(encoding="ascii").splitlines())
    return [(method, json.loads(answer)) for method, answer in lines]


class Recorded(suite.Pair):
    """The recording in the place of the first server of a pair."""

    def __init__(self, kind=Etcfsd, etcd=None):
        super().__init__(etcd, OPTIONS, kinds=(kind,))

    def run(self, case):
        return [read(case), brief(*super().run(case))]
