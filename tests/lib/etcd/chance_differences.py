# SPDX-License-Identifier: Apache-2.0
"""The intended differences between etcfs and etcd 3.7 that random requests meet, each with its reason.

Nothing is left out of the comparison for them. etcd gets another request, to which it gives the answer that etcfs must
give, or one field of its answer is corrected. etcfs always gets the request as it was drawn, and its answer stays as it
is. test_chance_long.py checks that each row is needed.
"""

from typing import Callable, NamedTuple

FILTERS = ("min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision")
TARGETS = ("KEY", "VERSION", "CREATE", "MOD", "VALUE")
ABOVE_ALL_KEYS = "\x7f"


class Intended(NamedTuple):
    why: str
    places: tuple  # methods, operations of a transaction, "events" for a message of a watch, "options" of etcd
    change: Callable  # changes the fields in place; may return another method


def _sort_ascending(fields):
    if "sort_order" not in fields and "limit" in fields:
        fields["sort_order"] = "ASCEND"


def _sort_by_key(fields):
    if "sort_order" not in fields and fields.get("sort_target") in TARGETS:
        del fields["sort_target"]


def _range_for_filters(fields):
    order = (fields.get("sort_target", "KEY"), fields.get("sort_order", "ASCEND"))
    return "KV.Range" if order == ("KEY", "ASCEND") and any(name in fields for name in FILTERS) else None


def _read_leases(fields):
    """The caller drops the values again."""
    fields.pop("keys_only", None)


def _read_now(fields):
    if fields.get("revision", 0) < 0:
        del fields["revision"]


def _close_range(fields):
    if fields.get("range_end") == "\0":
        fields["range_end"] = ABOVE_ALL_KEYS


def _name_last_event(message):
    message["header"]["revision"] = message["events"][-1]["kv"]["mod_revision"]


def _allow_learners(options):
    options["max_learners"] = 10


RANGES = ("KV.Range", "request_range")
INTENDED = (
    Intended("with a sort target and no order, etcd applies the limit before it sorts, and returns the wrong keys",
             RANGES, _sort_ascending),
    Intended("with a sort target and no order, a stream is in the order of the keys; etcd sorts each piece by itself",
             ("KV.RangeStream",), _sort_by_key),
    Intended("a stream takes filters of revisions; etcd refuses them", ("KV.RangeStream",), _range_for_filters),
    Intended("`keys_only` returns the leases of the keys, as etcd did until 3.6",
             (*RANGES, "KV.RangeStream"), _read_leases),
    Intended("a negative revision means the current one everywhere; in a transaction, etcd calls it compacted",
             ("request_range",), _read_now),
    Intended("a transaction may not put a key that it deletes; etcd misses this if the range has no end",
             ("request_delete_range",), _close_range),
    Intended("a message of a watch that catches up has the revision of its last event, so a client that resumes there "
             "loses none; etcd gives the newest revision", ("events",), _name_last_event),
    Intended("a cluster can have several learners; etcd allows one by default", ("options",), _allow_learners),
)


def for_etcd(rows, place, fields):
    """The place and the fields after the changes of these rows."""
    fields = {name: [_op_for_etcd(rows, op) for op in value] if name in ("success", "failure") else value
              for name, value in fields.items()}
    other = [row.change(fields) for row in rows if place in row.places]
    return next(filter(None, other), place), fields


def _op_for_etcd(rows, op):
    return dict(for_etcd(rows, kind, fields) for kind, fields in op.items())


def drop_values(request, answer):
    """Removes the values from etcd's answer wherever the drawn request has `keys_only`."""
    if request.get("keys_only"):
        for record in answer.get("kvs", []):
            record.pop("value", None)
    for op, response in zip(request.get("success" if answer.get("succeeded") else "failure", []),
                            answer.get("responses", [])):
        drop_values(*op.values(), *response.values())
