# SPDX-License-Identifier: Apache-2.0
"""The intended differences between etcfs and etcd 3.4.23, each with its reason. The test checks them exactly.

The key is the name of the case's function. A path is the number of the step (from 0), and the field in its answer. A
reason that begins with "fixed" names a fault of etcd that etcfs does not have.
"""

import re
from pathlib import Path
from typing import Any, NamedTuple

from lib.etcd.compare import ABSENT, ANSWER, ANY

RELEASE = re.search(r"AC_INIT\(\[etcfs], \[([^]]+)", (Path(__file__).parents[2] / "configure.ac").read_text())[1]


class Difference(NamedTuple):
    path: str
    etcd: Any
    etcfs: Any
    why: str


DIFFERENCES = {}

SORT_OPTIONS = "etcd refuses an unknown order since 3.5"
SORT_BEFORE_LIMIT = "fixed: without an order, etcd applies the limit first, and sorts the rest"
STREAM = "etcd streams ranges since 3.7"
KEYS = "a key of etcfs has at most 8192 bytes, so that it can be a path"
NEGATIVE = "fixed: a negative revision means the current one everywhere, also within a transaction"
OPEN_ENDED = "fixed: etcd refuses puts within the deleted ranges of a transaction, but misses ranges without an end"
DEPTH = "transactions are nested at most 8 deep, to limit the requests of unknown clients"
TOMBSTONE = ("a tombstone at the compacted revision is kept, as in etcd since 3.4.34: "
             "before, its watches missed the delete (18089, 19179)")
BELOW = "a watch from a negative revision is refused at once; etcd answers `compacted` since 3.6"
STREAM_ID = "fixed: no watch can have the id that is used in answers about a whole stream"
FUTURE = "a watch gets no notice before its first revision; etcd fixed this later (20221)"
FLOAT = "in protobuf's JSON, a whole number may be written as a fraction; etcd accepts this since 3.6"
TWICE = "in protobuf's JSON, no field comes twice; etcd refuses this since 3.6"
BASE64 = "protobuf's JSON accepts both alphabets of base64, padded or not; etcd does since 3.6"
UNKNOWN_NAME = "an unknown name of an enumeration is ignored like an unknown field, as in etcd since 3.6"
NULL = "in protobuf's JSON, null is no message; etcd refuses it since 3.6"
ROUTER = "like the grpc-gateway v2 of etcd 3.6, etcfs answers unknown paths in JSON, and other verbs with 501"
HELP = "for an unknown path, etcfs lists the paths that it serves"
HEALTH = "the answer has the content type of JSON, and a reason, as in etcd since 3.5"
VERSION = "clients choose features by the version: etcfs is like etcd 3.6"
ALARM_HEADER = "fixed: the answer of Alarm has a header, like all others"
HASH = "each server computes its own hash; the answer names its revision and the compacted one, as in etcd since 3.6"
DOWNGRADE = "etcd has this call since 3.5"
LEARNERS = "fixed: a cluster can have any number of learners, not only one"
TOKEN = "a token is ignored while authentication is off, as in etcd since 3.5"
DECODER = "etcfs leaves out the text of Go's decoder after the colon"
PAST_HEADER = "fixed: a message with past events has the revision of its last event, not one whose events follow later"
BODY = "a body has at most 4 MiB; etcd reads any, and then answers that the message in it is too large"
NAME_CODE = "later versions of gRPC use this code"

LOST_PLACE = "a client that has lost its place in a lock's queue gets an error, as in etcd since 3.5"
LAST_WORD = ("fixed: a stream over WebSocket ends with a close frame; "
             "etcd only ends the connection, which browsers report as an error")
ORIGIN = "fixed: a page of another origin can neither read nor change a server that the browser's machine reaches"
LEARNER = "every member serves all calls, also one without a vote"
LEADERLESS = "later versions of etcd have this code, too, and clients try such a change again"

UNSORTABLE = "INVALID_ARGUMENT: etcdserver: invalid sort option"
TOO_LARGE = "INVALID_ARGUMENT: etcdserver: request is too large"
COMPACTED = "OUT_OF_RANGE: etcdserver: mvcc: required revision has been compacted"
NO_KEY = "INVALID_ARGUMENT: etcdserver: key not found"
DUPLICATE = "INVALID_ARGUMENT: etcdserver: duplicate key given in txn request"

UNSERVED = "UNAVAILABLE: etcdserver: rpc not supported for learner"
UNREADABLE = "INTERNAL: grpc: error unmarshalling request"
NO_DOWNGRADE = "UNIMPLEMENTED: unknown method Downgrade for service etcdserverpb.Maintenance"
NO_PAGE, TEXT, JSON = "404 page not found\n", "text/plain; charset=utf-8", "application/json"
PATHS = "no such path: this port serves /health, /livez, /readyz, /version, /metrics, and etcd's API below /v3/\n"

# The fields of an answer by etcd to a request that etcfs does not accept.
REFUSED = ((".status", 200, 400), (".message.header", ANSWER, ABSENT), (".message.code", ABSENT, 3),
           (".message.message", ABSENT, "not understood"), (".message.error", ABSENT, "not understood"))


def of(why, *rows):
    return [Difference(path, etcd, etcfs, why) for path, etcd, etcfs in rows]


def at_steps(steps, *rows):
    """The rows for each of several steps. Their paths begin with a dot, or are empty for the whole answer."""
    return [(f"{step}{path}", etcd, etcfs) for step in steps for path, etcd, etcfs in rows]


DIFFERENCES.update(
    requests_that_are_too_large=of(KEYS, ("2", ANSWER, TOO_LARGE)),
    of_two_faults_one_is_told=of(
        "the first fault on the path is reported, as in etcd 3.7; etcd 3.4 checks all puts before the ranges",
        ("1", NO_KEY, "OUT_OF_RANGE: etcdserver: mvcc: required revision is a future revision")),
    a_stream_of_a_range=of(
        STREAM, ("0[0]", "UNIMPLEMENTED: unknown method RangeStream for service etcdserverpb.KV", ANSWER)),
    targets_without_an_order_and_a_limit=of(
        SORT_BEFORE_LIMIT,
        ("1.kvs[1].key", b"b", b"e"), ("1.kvs[1].create_revision", "@+3", "@+4"),
        ("1.kvs[1].mod_revision", "@+8", "@+9"), ("1.kvs[1].version", 4, 2), ("1.kvs[1].value", b"0", b"2"),
        ("3.kvs[1].key", b"a", b"e"), ("3.kvs[1].create_revision", "@+2", "@+4"),
        ("3.kvs[1].mod_revision", "@+12", "@+9"), ("3.kvs[1].value", b"5", b"2"),
        ("4.kvs[1].key", b"c", b"e"), ("4.kvs[1].create_revision", "@+1", "@+4"),
        ("4.kvs[1].mod_revision", "@+16", "@+9"), ("4.kvs[1].version", 5, 2), ("4.kvs[1].value", b"3", b"2")),
    orders_that_do_not_exist=of(SORT_OPTIONS, ("0", ANSWER, UNSORTABLE), ("1", ANSWER, UNSORTABLE)),
    orders_that_do_not_exist_within_a_transaction=of(SORT_OPTIONS, ("0", ANSWER, UNSORTABLE)),
    puts_within_deletes_without_an_end=of(OPEN_ENDED, ("1", ANSWER, DUPLICATE), ("2", ANSWER, DUPLICATE)),
    negative_revisions_within_a_transaction=of(NEGATIVE, ("2", COMPACTED, ANSWER), ("3", COMPACTED, ANSWER)),
    deeper_nesting=of(DEPTH, ("0", ANSWER, "INVALID_ARGUMENT: etcdserver: too many operations in txn request")),
    a_tombstone_at_the_compacted_revision_is_told=of(
        TOMBSTONE, ("6.0[0].type", ABSENT, "DELETE"), ("6.0[0].kv.mod_revision", "@+4", "@+3"),
        ("6.0[0].kv.create_revision", "@+4", ABSENT), ("6.0[0].kv.version", 1, ABSENT),
        ("6.0[0].kv.value", b"2", ABSENT)),
    a_start_below_nothing=of(
        BELOW, ("0.watch_id", ABSENT, -1), ("0.canceled", ABSENT, True),
        ("0.cancel_reason", ABSENT, "etcdserver: mvcc: required revision has been compacted")),
    the_id_of_no_watch=of(
        STREAM_ID, ("3.canceled", ABSENT, True),
        ("3.cancel_reason", ABSENT, "mvcc: duplicate watch ID provided on the WatchStream")),
    progress_of_a_watch_of_the_future=of(FUTURE, ("1", ANSWER, "silence")),
    numbers_as_json=of(
        FLOAT, *at_steps(
            [2], (".status", 400, 200), (".message.code", 3, ABSENT), (".message.message", "not understood", ABSENT),
            (".message.error", "not understood", ABSENT), (".message.header", ABSENT, ANSWER),
            (".message.kvs", ABSENT, ANSWER), (".message.more", ABSENT, True), (".message.count", ABSENT, "3"))),
    a_lock_whose_lease_ends_while_it_waits=of(LOST_PLACE, ("6", ANSWER, "UNKNOWN: mutex: session is expired")),
    a_candidate_whose_lease_ends_while_it_waits=of(
        "fixed: a candidate that has lost its place gets an error, and is not elected",
        ("6", ANSWER, "UNKNOWN: election: not leader")),
    who_brings_no_lease_is_given_one=of(
        "fixed: a proclamation without a lease keeps the key's lease; with etcd, the key expires after a minute",
        ("3[3]", False, True)),
    fields_that_come_twice=of(TWICE, *at_steps(
        (0, 1), *REFUSED, (".message.kvs", ANSWER, ABSENT), (".message.count", "1", ABSENT))),
    numbers_as_text=[
        *of(FLOAT, *at_steps((1, 7), *((path, etcfs, etcd) for path, etcd, etcfs in REFUSED)),
            ("1.message.ID", ABSENT, "text 2"), ("1.message.TTL", ABSENT, "1000"),
            ("7.message.ID", ABSENT, "text 8"), ("7.message.TTL", ABSENT, "600")),
        *of("in protobuf's JSON, a number has no blanks around it; etcd refuses them since 3.6",
            *at_steps((3, 4), *REFUSED),
            ("3.message.ID", "text 4", ABSENT), ("3.message.TTL", "600", ABSENT),
            ("4.message.ID", "text 5", ABSENT), ("4.message.TTL", "600", ABSENT))],
    a_member_without_an_address=of(
        "fixed: nobody could reach a member without an address",
        ("0", ANSWER, "INVALID_ARGUMENT: etcdserver: given member URLs are invalid"),
        ("1.members[0].peerURLs", ABSENT, ANSWER)),
    an_alarm_of_no_kind=[
        *of(ALARM_HEADER, ("0.header", ABSENT, ANSWER), ("1.header", ABSENT, ANSWER)),
        *of("fixed: an alarm of the kind NONE is not raised; an unknown kind ends etcd",
            ("0.alarms", ANSWER, ABSENT), ("1.alarms", ANSWER, ABSENT),
            ("2", ANSWER, "INVALID_ARGUMENT: etcdserver: unknown alarm"))],
    values_of_the_wrong_kind=of(
        UNKNOWN_NAME, ("9.status", 400, 200), ("9.message.code", 3, ABSENT),
        ("9.message.message", "not understood", ABSENT), ("9.message.error", "not understood", ABSENT),
        ("9.message.header", ABSENT, ANSWER)),
    puts_that_are_too_large_as_json=of(BODY, *at_steps(
        (3, 4), (".status", 429, 413), (".type", JSON, TEXT), (".message", ANSWER, ABSENT),
        (".text", ABSENT, "the body is too large\n"))),
    other_forms_of_base64=[
        *of(BASE64, *at_steps(
            (2, 3, 4), (".status", 400, 200), (".message.code", 3, ABSENT),
            (".message.message", "not understood", ABSENT), (".message.error", "not understood", ABSENT),
            (".message.header", ABSENT, ANSWER))),
        *of(BASE64, *at_steps((2, 3), (".message.kvs", ABSENT, ANSWER), (".message.count", ABSENT, "1")))],
    calls_over_a_websocket=of(LAST_WORD, *at_steps((3, 6, 9, 12, 15), ("", "ended", (8, 1000)))),
    nobody_serves_that_websocket=[
        *of(ROUTER, ("1", (1, b"Not Found"), ANSWER)), *of(LAST_WORD, ("2", "ended", (8, 1000)))],
    offers_that_are_none=[
        *of(ROUTER, *at_steps((1, 2), (".status", 405, 501))), *of(ORIGIN, *at_steps((6, 7), (".status", 101, 403)))],
    pages_that_are_not_listed=of(ORIGIN, *at_steps(range(3), (".status", 200, 403))),
    a_learner_comes=of(
        LEARNER, *at_steps((4, 5, 6, 7, 8, 9, 10, 12, 15), ("", UNSERVED, ANSWER)),
        ("13", UNSERVED, "FAILED_PRECONDITION: etcdserver: not leader")),
    the_others_are_gone=[
        *of(LEADERLESS, *at_steps((13, 14, 15, 17, 19), (
            "", "UNKNOWN: context deadline exceeded", "DEADLINE_EXCEEDED: context deadline exceeded")),
            ("21", "DEADLINE_EXCEEDED: Deadline Exceeded", "UNAVAILABLE: etcdserver: request timed out")),
        *of("etcd evaluates `linearizable` since 3.5", (
            "20", ANSWER, "UNAVAILABLE: etcdserver: request timed out"))],
    the_rest_of_the_services_as_json=of(
        ALARM_HEADER, *at_steps((4, 5), (".message.header", ABSENT, ANSWER))),
    versions_of_the_gateway=of(HELP, ("2.text", NO_PAGE, PATHS), ("3.text", NO_PAGE, PATHS)),
    paths_that_nobody_serves=[
        *of(ROUTER, *at_steps(
            (0, 1, 2), (".type", TEXT, JSON), (".text", "Not Found\n", ABSENT), (".message", ABSENT, ANSWER))),
        *of(HELP, ("3.status", 301, 404), ("3.type", "", TEXT), ("3.text", "", PATHS), ("4.text", NO_PAGE, PATHS),
            ("5.text", NO_PAGE, PATHS))],
    verbs_that_nobody_serves=of(ROUTER, *at_steps(
        (0, 1, 2), (".status", 405, 501), (".type", TEXT, JSON), (".text", "Method Not Allowed\n", ABSENT),
        (".message", ABSENT, ANSWER))),
    health_over_http=[
        *of(HEALTH, *at_steps(
            (0, 1, 2), (".type", TEXT, JSON), (".text", '{"health":"true"}', ABSENT),
            (".message", ABSENT, {"health": "true", "reason": ""}))),
        *of(VERSION, ("4.message.etcdserver", "3.4.23", "3.6.11"), ("4.message.etcdcluster", "3.4.0", "3.6.0"),
            ("4.message.storage", ABSENT, "3.6.0"), ("4.message.etcfs", ABSENT, RELEASE))],
    what_is_no_json=of(
        NULL, ("3.message.message", "etcdserver: key is not provided", "not understood"),
        ("3.message.error", "etcdserver: key is not provided", "not understood")),
    the_status=of(VERSION, ("1.version", "3.4.23", "3.6.11"), ("1.storageVersion", ABSENT, "3.6.0"),
                  ("1.dbSizeQuota", ABSENT, 2 << 30), ("1.downgradeInfo", ABSENT, {})),
    the_status_of_a_new_server=of(
        VERSION, ("0.version", "3.4.23", "3.6.11"), ("0.storageVersion", ABSENT, "3.6.0"),
        ("0.dbSizeQuota", ABSENT, 2 << 30), ("0.downgradeInfo", ABSENT, {})),
    alarms_that_there_are_none=of(ALARM_HEADER, *at_steps(range(5), (".header", ABSENT, ANSWER))),
    an_alarm_of_a_full_store_is_raised_and_cleared=[
        *of(ALARM_HEADER, *at_steps((1, 2, 3, 4, 5, 16, 18, 19), (".header", ABSENT, ANSWER))),
        *of(HEALTH, *at_steps((14, 15), (".type", TEXT, JSON)),
            ("14.text", '{"health":"false"}\n', ABSENT), ("15.text", '{"health":"true"}', ABSENT),
            ("14.message", ABSENT, {"health": "false", "reason": "ALARM NOSPACE"}),
            ("15.message", ABSENT, {"health": "true", "reason": ""}))],
    hashes_of_keys=of(HASH, ("1.hash", ANY, ANY), ("1.hash_revision", ABSENT, "@+1"), ("2.hash", ANY, ANY),
                      ("2.hash_revision", ABSENT, "@+1"), ("7", COMPACTED, ANSWER)),
    downgrades=of(DOWNGRADE, ("0", NO_DOWNGRADE, "INVALID_ARGUMENT: etcdserver: invalid downgrade target version"),
                  ("1", NO_DOWNGRADE, "FAILED_PRECONDITION: etcdserver: no inflight downgrade job")),
    nobody_is_known=of(
        DOWNGRADE, ("0", "UNIMPLEMENTED: unknown method AuthStatus for service etcdserverpb.Auth", ANSWER)),
    methods_that_nobody_serves=of(NAME_CODE, (
        "4", 'RESOURCE_EXHAUSTED: malformed method name: "/Range"', 'UNIMPLEMENTED: malformed method name: "/Range"')),
    a_second_learner=of(
        LEARNERS, ("1", "FAILED_PRECONDITION: etcdserver: too many learner members in cluster", ANSWER)),
    tokens_while_nobody_needs_one=of(
        TOKEN, *at_steps(range(3), ("", "UNAUTHENTICATED: etcdserver: invalid auth token", ANSWER))),
    bytes_that_are_no_message=of(
        DECODER, *at_steps((0, 1, 3), ("", f"{UNREADABLE}: unexpected EOF", UNREADABLE)),
        ("2", f"{UNREADABLE}: proto: wrong wireType = 0 for field Key", UNREADABLE),
        ("4", f"{UNREADABLE}: proto: RangeRequest: illegal tag 0 (wire type 0)", UNREADABLE)),
    maintenance=of(VERSION, ("1.out[0][0].Status.version", "3.4.23", "3.6.11")),
    endpoints=[*of(VERSION, ("4.out[0][0].Status.version", "3.4.23", "3.6.11")),
               *of(HASH, ("8.out[0][0].HashKV.hash", ANY, ANY))],
    watches=of(PAST_HEADER, ("8[0].Header.revision", "@+4", "@+3"), ("9[2]", ANY, ANY)),
    a_learner_comes_and_goes=of(
        "fixed: in etcd 3.4, a learner that gets another address becomes a voter (21694)",
        ("3.members[1].isLearner", ABSENT, True)),
)
