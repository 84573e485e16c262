#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The recipes for a service without a check (docs/software.md) and for one in a container (docs/recipes.md), with
systemd and Debian's Redis and podman. The machine has no route to a registry, so the image has this machine's nginx."""

import shutil

from bare import Bare, copy_libraries
from containers import need_control_groups
from lib.harness import expect, save, sh
from lib.runner import after, run
from manual import Page, paste
from recipes import SOFTWARE, block

# The machine is a container itself. It has no cgroup controllers, and cannot change sysctls or raise limits.
PODMAN_CONFIG = '[containers]\npids_limit = 0\ndefault_sysctls = []\ndefault_ulimits = []\nnetns = "host"\n'
IMAGE_FILES = {"etc/passwd": "nobody:x:65534:65534::/:/bin/false\n", "etc/group": "nogroup:x:65534:\n",
               "etc/nginx/nginx.conf": "events {}\nhttp { access_log off; include /etc/nginx/conf.d/*.conf; }\n"}
IMAGE = "docker.io/library/nginx"
ADD_PROXY = block(Page("docs/recipes.md"), "A service in a container", "etcfs sync add")


class Server(Bare):
    tools = ("systemd", "systemd-sysv", "dbus", "curl", "redis-server", "podman", "runc")


def _save_limit(server, number):
    server.run(f"echo maxclients {number} >/etc.d/redis-shared/site.conf")


def _wait_limit(server, number):
    server.wait(f"redis-cli config get maxclients | grep -x {number}", f"Redis runs with the limit {number}")


def redis_returns_to_its_previous_files_and_boots_despite_a_typo(server):
    server.wait("redis-cli ping", "Redis has started")
    paste(server, block(SOFTWARE, "A service without a check", "mkdir -p /etc.d/redis"))
    _save_limit(server, 101)
    _wait_limit(server, 101)
    server.run("etcfs rollout --wait /redis-shared")
    _save_limit(server, "typo")
    server.wait("etcfs sync --json | grep change-failed-test", "the typo is held")
    _wait_limit(server, 101)
    server.reboot()
    _wait_limit(server, 101)
    server.run("etcfs undo --yes /redis-shared")
    server.wait("etcfs rollout /redis-shared", "the hold ends")
    _save_limit(server, 102)
    _wait_limit(server, 102)


def _import_image(server):
    root, nginx = server.machine / "root/image", shutil.which("nginx")
    sh(f"mkdir -p {root} && cd {root} && mkdir -p usr/sbin etc/nginx/conf.d var/lib/nginx var/log/nginx run && "
       f"cp {nginx} usr/sbin")
    copy_libraries(nginx, root)
    for path, text in IMAGE_FILES.items():
        save(root / path, text)
    server.install("/etc/containers/containers.conf", PODMAN_CONFIG)
    server.run(f"tar -cC /root/image . | podman import --change ENV=PATH=/usr/sbin - {IMAGE}")


def _save_answer(server, text):
    server.run(f"echo 'server {{ listen 8080; return 200 {text}; }}' >/etc.d/proxy/site.conf")


def _wait_answer(server, text):
    server.wait(f"curl -s 127.0.0.1:8080 | grep -x {text}", f"the container answers '{text}'")


def a_container_gets_changes_and_restarts_despite_a_typo(server):
    _import_image(server)
    server.run("mkdir /etc/proxy && echo 'server { listen 8080; return 200 first; }' >/etc/proxy/site.conf && "
               f"podman run --detach --name proxy -v /etc/proxy:/etc/nginx/conf.d:ro {IMAGE} nginx -g 'daemon off;'")
    _wait_answer(server, "first")
    said = paste(server, ADD_PROXY)
    expect("warning" not in said, said)
    _save_answer(server, "second")
    _wait_answer(server, "second")
    _save_answer(server, "third; typo")
    said = server.run("etcfs rollout --wait /proxy", 1)
    expect("check_failed" in said and 'unknown directive "typo"' in said, said)
    server.run("podman restart proxy")
    _wait_answer(server, "second")
    _save_answer(server, "third")
    _wait_answer(server, "third")
    server.run("etcfs rollout --wait /proxy")


@after(a_container_gets_changes_and_restarts_despite_a_typo)
def a_check_in_the_running_container_is_refused(server):
    said = server.run("etcfs sync add /etc/proxy --check 'podman exec proxy nginx -t'", 2)
    expect("sees the installed files" in said and "podman run" in server.run("etcfs sync list"), said)


if __name__ == "__main__":
    run(Server, redis_returns_to_its_previous_files_and_boots_despite_a_typo,
        a_container_gets_changes_and_restarts_despite_a_typo,
        a_check_in_the_running_container_is_refused,
        needs=["mmdebstrap", "nginx", "ip", "nsenter", "unshare"], prepare=need_control_groups)
