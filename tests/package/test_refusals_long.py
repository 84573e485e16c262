#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Real services that accept a reload and then do not use their new files, with their packages' own units. After each
`done`, the service itself is asked."""

import functools

from bare import Bare
from containers import need_control_groups
from lib.harness import expect
from lib.runner import Group, run_groups

WAIT = "etcfs rollout --wait"
ZONE = "limit_req_zone ${} zone=one:1m rate=9r/s;"
HAPROXY = """defaults
    mode http
    timeout client 5s
frontend site
    bind 127.0.0.1:{port}
    http-request return status 200 content-type text/plain string {text}
"""


class Server(Bare):
    tools = ("systemd-sysv", "dbus", "curl", "iproute2", "nginx-light", "haproxy", "openssh-server")
    units = ("etcfs-sync", "nginx", "haproxy", "ssh")

    def save(self, key, text):
        self.install("/root/new", text)
        self.run(f"cat /root/new >/etc.d/{key}")


def _site(text):
    return f"server {{ listen 8080; return 200 {text}; }}\n"


def nginx_refuses_a_new_key_for_a_zone_until_it_is_restarted(server):
    server.install("/etc/nginx/conf.d/site.conf", _site("first"))
    server.install("/etc/nginx/conf.d/zone.conf", ZONE.format("binary_remote_addr"))
    server.run("systemctl restart nginx && etcfs sync add --yes /etc/nginx --reload nginx")
    server.save("nginx/conf.d/zone.conf", ZONE.format("http_x_real_ip"))
    expect("nginx has started no new workers" in (said := server.run(f"{WAIT} /nginx", 1)), said)
    server.save("nginx/conf.d/site.conf", _site("second"))
    server.run(f"! {WAIT} /nginx && curl -s 127.0.0.1:8080 | grep -x first")
    server.run("systemctl restart nginx")
    server.wait(f"{WAIT} /nginx", "the restart has ended the failure")
    server.run("curl -s 127.0.0.1:8080 | grep -x second")


def haproxy_refuses_a_port_that_is_in_use_and_a_test_reverts_that(server):
    server.install("/etc/haproxy/haproxy.cfg", HAPROXY.format(port=8081, text="first"))
    server.run("systemctl restart haproxy nginx && etcfs sync add --yes /etc/haproxy --reload haproxy --test true")
    server.run(f"{WAIT} /haproxy")
    server.save("haproxy/haproxy.cfg", HAPROXY.format(port=80, text="second"))
    expect("haproxy has started no new workers" in (said := server.run(f"{WAIT} /haproxy", 1)), said)
    server.run("grep first /etc/haproxy/haproxy.cfg && curl -s 127.0.0.1:8081 | grep -x first")
    server.save("haproxy/haproxy.cfg", HAPROXY.format(port=8081, text="third"))
    server.run(f"{WAIT} /haproxy && curl -s 127.0.0.1:8081 | grep -x third")


def a_refused_reload_is_not_repeated(server):
    """HAProxy closes its ports for two seconds at each attempt. Sync and a watcher both reload it here."""
    attempts = "wc -l </run/attempts"
    server.run("mkdir /etc/systemd/system/haproxy.service.d && touch /run/attempts")
    server.install("/etc/systemd/system/haproxy.service.d/count.conf",
                   "[Service]\nExecReload=/bin/sh -c 'echo >>/run/attempts'\n")
    server.run("systemctl daemon-reload")
    server.install("/etc/haproxy/haproxy.cfg", HAPROXY.format(port=8081, text="first"))
    server.run("systemctl restart haproxy nginx && etcfs sync add --yes /etc/haproxy --reload haproxy --test '' && "
               f"{WAIT} /haproxy && mkdir /etc.d/watched && etcfs service add haproxy /watched && {WAIT} /watched")
    before = int(server.run(attempts))
    server.save("haproxy/haproxy.cfg", HAPROXY.format(port=80, text="second"))
    for key in "haproxy", "watched":
        for _ in range(3):
            expect("no new workers" in (said := server.run(f"{WAIT} /{key}", 1)), said)
        server.run("test -e /etc.d/watched/file || touch /etc.d/watched/file")
    server.run("echo edit >/etc/haproxy/notes")
    server.wait("grep edit /etc.d/haproxy/notes", "a local edit is still published")
    server.run(f"! {WAIT} /haproxy")
    expect(int(server.run(attempts)) == before + 3, f"one attempt for each change: {server.run(attempts)}")
    server.run("systemctl stop nginx && systemctl reload haproxy")
    server.wait(f"{WAIT} /haproxy && {WAIT} /watched && curl -s 127.0.0.1 | grep -x second", "the failure has ended")


def a_new_port_of_sshd_is_not_done_while_its_socket_listens(server):
    server.run("systemctl disable --now ssh && systemctl enable --now ssh.socket && systemctl start ssh && "
               f"etcfs sync add --yes /etc/ssh/sshd_config --reload 'systemctl restart ssh' && {WAIT} /ssh/sshd_config")
    said = server.run(f"echo Port 2222 >>/etc.d/ssh/sshd_config && {WAIT} /ssh/sshd_config", 1)
    expect("sshd does not use port 2222" in said and ":2222" not in server.run("ss -ltn"), said)
    server.run("systemctl disable --now ssh.socket && systemctl enable ssh && systemctl restart ssh")
    server.run(f"{WAIT} /ssh/sshd_config && ss -ltn | grep :2222")


if __name__ == "__main__":
    run_groups(*(Group(functools.partial(Server, 1, suite), nginx_refuses_a_new_key_for_a_zone_until_it_is_restarted,
                       haproxy_refuses_a_port_that_is_in_use_and_a_test_reverts_that, a_refused_reload_is_not_repeated,
                       a_new_port_of_sshd_is_not_done_while_its_socket_listens, label=suite, jobs=1)
                 for suite in ("bookworm", "trixie")),
               needs=["ip", "nsenter", "unshare", "mmdebstrap"], prepare=need_control_groups)
