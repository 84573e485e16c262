# SPDX-License-Identifier: Apache-2.0
"""Runs etcdctl on a node."""

import base64
import json
import os
import subprocess
import threading

from lib.harness import expect, fetch, scaled

SECONDS_MAX = 60
VARIABLES = {"ETCDCTL_API": "3", "GOGC": "400"}  # garbage collection takes a quarter of a short run
DEADLINES = f"--dial-timeout={scaled(2):g}s", f"--command-timeout={scaled(5):g}s"  # the defaults of etcdctl


def run(node, *words, status=0, value=None):
    """Returns the output (status None: any exit status). value: bytes for standard input."""
    command = ["etcdctl", "--endpoints", node.client_url, *DEADLINES, *map(str, words)]
    done = subprocess.run(command, input=b"" if value is None else value, timeout=scaled(SECONDS_MAX), check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env={**os.environ, **VARIABLES})
    said = done.stdout.decode(errors="surrogateescape")
    expect(status in (None, done.returncode),
           f"{node.name}$ {' '.join(command)}\n{said}(exit status {done.returncode})")
    return said


def ask(node, *words):
    """The answer as JSON."""
    return json.loads(run(node, *words, "--write-out", "json"))


def put(node, key, value, *words):
    """Puts a value of any bytes. Returns the revision."""
    return ask_with(node, value, "put", *words, key)["header"]["revision"]


def ask_with(node, value, *words):
    return json.loads(run(node, *words, "--write-out", "json", value=value))


def get(node, key):
    """The key as etcd returns it, with its value as bytes; None: there is no such key."""
    found = ask(node, "get", key).get("kvs", [])
    return {**found[0], "value": base64.b64decode(found[0].get("value", ""))} if found else None


def keys(node, prefix):
    """All keys below a prefix, in order."""
    return run(node, "get", "--prefix", "--keys-only", prefix).split()


def revision(node):
    """Linearizable. Cases ask for it often, and the gateway answers in a fraction of the time that etcdctl needs."""
    answer = fetch(f"{node.client_url}/v3/kv/range", b'{"key": "bm90aGluZw=="}')
    return int(json.loads(answer)["header"]["revision"])


def watched(node, prefix, first, last):
    """The events below a prefix, from a revision up to the event of the key `last`, as etcd returns them, but with keys
    as text."""
    command = ["etcdctl", "--endpoints", node.client_url, "watch", "--prefix", prefix, "--rev", str(first),
               "--write-out", "json"]
    events = []
    environment = {**os.environ, **VARIABLES}
    with subprocess.Popen(command, text=True, stdout=subprocess.PIPE, env=environment) as watcher:
        killer = threading.Timer(scaled(SECONDS_MAX), watcher.kill)
        killer.start()
        for line in watcher.stdout:
            for event in json.loads(line).get("Events") or []:
                kv = event["kv"]
                kind = {"type": "DELETE"} if event.get("type") else {}
                events.append({**kv, **kind, "key": base64.b64decode(kv["key"]).decode(),
                               "value": base64.b64decode(kv.get("value", ""))})
            if events and events[-1]["key"] == last:
                break
        killer.cancel()
        watcher.kill()
    expect(events and events[-1]["key"] == last,
           f"{node.name} sends the event of {last}; so far: {[event['key'] for event in events]}")
    return events
