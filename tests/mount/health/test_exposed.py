#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Each case provokes keys_exposed, and ends it with the commands that `etcfs status` prints."""

import json
import os
import shlex
from base64 import b64encode

from lib import etcdctl
from lib.cluster import Cluster
from lib.faults import FINDING_SECONDS, wait_ended, wait_finding
from lib.harness import expect, fetch, load, save, sh, until
from lib.runner import run
from lib.users import UID, User

OBJECT = b"k8s\0\n\x0c\n\x02v1\x12\x06Secret"


def _advice(node):
    return [line for line in node.status().get("warning", "").splitlines() if "allow-exposed-keys" in line]


def _wait_advice(node, *keys):
    """Waits until exactly these keys are reported."""
    def is_reported():
        lines = _advice(node)
        return len(lines) == len(keys) and all(any(key in line for line in lines) for key in keys)
    until(is_reported, FINDING_SECONDS, f"{node.name} reports {keys}")


def _follow_advice(node):
    for line in _advice(node):
        sh(shlex.join(["bash", "-c", line.split(" run: ")[1]]), cwd=node.folder)
    wait_ended(node, "keys_exposed")


def _expose(node, name):
    User(node).does("etcdctl", "put", f"/{name}", "first")
    save(node / name, "root's")


def _restart(node, **options):
    node.stop()
    node.options = {name: value for name, value in {**node.options, **options}.items() if value is not None}
    node.start().wait_ready()


def only_root_sees_which_of_its_files_clients_can_rewrite(cluster):
    n1, n2 = cluster
    user = User(n1)
    user.does("etcdctl", "put", "/service/leader", "a")
    etcdctl.put(n1, "/service/config", b"put by root")
    sh(f"mkdir app && chown {UID} app && echo x >app/conf", cwd=n1.mount)
    _expose(n1, "haproxy/haproxy.cfg")
    _wait_advice(n1, "/haproxy/haproxy.cfg")
    public = [wait_finding(n2, "keys_exposed", "n1"), user.does("etcfs", "status", "--json"),
              fetch(f"{n1.client_url}/metrics"), user.run("sh", "-c", f"cat {n1.mount}/.etcfs/*")]
    expect("haproxy" not in str(public[:3]) and "chown" not in str(public), public)
    _follow_advice(n1)
    user.is_refused("etcdctl", "put", "/haproxy/haproxy.cfg", "again")
    user.is_refused("etcdctl", "put", "/haproxy/other", "again")


def a_user_cannot_end_the_finding(cluster):
    node, user = cluster[1], User(cluster[1])
    _expose(node, "recreated/conf")
    user.does("etcdctl", "del", "--prefix", "/recreated/")
    user.does("etcdctl", "put", "/recreated/conf", "the user's")
    _expose(node, "linked/sub/conf")
    user.does("sh", "-c", f"cd {node / 'linked'} && ln -s /tmp link && rm -r sub && mv link sub")
    _expose(node, "single")
    user.does("etcdctl", "put", "/claimed/first", "x")
    user.does("chmod", "700", node / "single", node / "claimed")
    save(node / "claimed/new", "root's")
    _restart(node)
    _wait_advice(node, "/recreated/conf", "/linked/sub/conf", "/single", "/claimed/new")
    _follow_advice(node)
    user.is_refused("rm", "-f", node / "claimed/new")


def the_commands_are_safe_for_any_name(cluster):
    node, name = cluster[1], "a' $(touch injected)\n\x1b; run: \\b"
    _expose(node, f"{name}/conf")
    _wait_advice(node, "injected")
    _follow_advice(node)
    expect(os.stat(node / name).st_uid == 0 and not (node.folder / "injected").exists(), "the name was quoted")


def kubernetes_objects_below_another_prefix_are_reported(cluster):
    node, user = cluster[1], User(cluster[1])
    user.does("etcdctl", "put", "/fake/secrets/db", data=OBJECT.decode())
    for prefix in ("registry", "cluster2"):
        etcdctl.put(node, f"/{prefix}/secrets/db", OBJECT)
    _wait_advice(node, "/cluster2/secrets/db")
    _follow_advice(node)
    user.is_refused("cat", node / "cluster2/secrets/db")
    user.is_refused("etcdctl", "get", "/cluster2/secrets/db")
    os.chmod(node / "cluster2", 0o711)
    _wait_advice(node, "/cluster2/secrets/db")
    etcdctl.run(node, "del", "/cluster2/secrets/db")
    wait_ended(node, "keys_exposed")


def only_a_start_scans_unchanged_keys(cluster):
    node, tree = cluster[1], cluster.folder / "many"
    sh(f"mkdir -p {tree}/many && cd {tree}/many && seq 600 | xargs touch")
    node.etcfs("import", tree)
    etcdctl.put(node, "/z1/secret", OBJECT)
    scans = node.logged("exposure_scanned")
    _restart(node, log_level="debug")
    _wait_advice(node, "/z1/secret")
    etcdctl.put(node, "/z2/secret", OBJECT)
    _wait_advice(node, "/z1/secret", "/z2/secret")
    expect(node.logged("exposure_scanned") > scans, "the log shows scans")
    scans = node.logged("exposure_scanned")
    os.utime(node / "many")
    sh("mkdir -p new/sub && echo x >new/sub/file", cwd=node.mount)
    _expose(node, "z3")
    _wait_advice(node, "/z1/secret", "/z2/secret", "/z3")
    expect(node.logged("exposure_scanned") == scans, "changes and status requests need no scan")
    whole, partial = (node.logged(f"exposure_scanned scope={scope}") for scope in ("store", "directory"))
    os.chmod(node / "new", 0o750)
    node.wait_logged("exposure_scanned scope=directory", partial)
    expect(node.logged("exposure_scanned scope=store") == whole, "a chmod scans only its directory")
    _follow_advice(node)


def a_change_that_overflows_the_queue_is_checked(cluster):
    node, keys = cluster[1], [*(f"/registry/{number:04080}" for number in range(127)), "/the-last/secret"]
    puts = [{"request_put": {"key": b64encode(key.encode()).decode(), "value": b64encode(OBJECT).decode()}}
            for key in keys]
    fetch(f"{node.client_url}/v3/kv/txn", json.dumps({"success": puts}).encode())
    _wait_advice(node, "/the-last/secret")
    _follow_advice(node)


def a_member_checks_the_keys_that_only_observers_show(_):
    with Cluster(1, root_key="/files") as cluster:
        node = cluster[1]
        for name in ("hidden", "observed"):
            etcdctl.put(node, f"/{name}/secret", OBJECT)
        node.etcfs("profile", "add", "web", "/observed")
        _wait_advice(node, "/observed/secret")


def an_operator_can_allow_sharing(cluster):
    n1, n2 = cluster
    for name in ("patroni/config", "patroni2/config"):
        _expose(n1, name)
    _restart(n1, allow_exposed_keys="/other, /patroni/")
    _restart(n2, allow_exposed_keys="/")
    _wait_advice(n1, "/patroni2/config")
    _follow_advice(n1)
    User(n1).does("etcdctl", "put", "/patroni/config", "still shared")
    expect("must begin with a slash" in sh(f"{n1.program} --check --allow-exposed-keys patroni", status=2), "refused")


def keys_that_roles_protect_are_reported(cluster):
    node, user = cluster[1], User(cluster[1])
    sh("rm -rf ./* && mkdir -p apps/web && echo x >apps/web/password && echo x >apps/public", cwd=node.mount)
    etcdctl.put(node, "/vault/token", b"only for the root role")
    for words in ("user add root:pw", "user grant-role root root", "role add web", "user add alice:pw",
                  "role grant-permission web readwrite --prefix /apps/web/", "user grant-role alice web",
                  "role add backup", "role grant-permission backup read --prefix /", "auth enable"):
        etcdctl.run(node, *words.split())
    try:
        _wait_advice(node, "/apps/web/password", "/vault/token")
        _follow_advice(node)
        user.is_refused("cat", node / "apps/web/password")
        user.does("cat", node / "apps/public")
        user.does("etcdctl", "--user", "alice:pw", "put", "/apps/web/password", "new")
        expect(load(node / "apps/web/password") == "new", "the role still works")
    finally:
        etcdctl.run(node, "--user", "root:pw", "auth", "disable")


if __name__ == "__main__":
    os.umask(0o022)
    run(Cluster(2, bcrypt_cost=4), only_root_sees_which_of_its_files_clients_can_rewrite, a_user_cannot_end_the_finding,
        the_commands_are_safe_for_any_name, kubernetes_objects_below_another_prefix_are_reported,
        only_a_start_scans_unchanged_keys, keys_that_roles_protect_are_reported, an_operator_can_allow_sharing,
        a_change_that_overflows_the_queue_is_checked, a_member_checks_the_keys_that_only_observers_show,
        needs=["etcdctl", "setpriv"])
