#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Two machines with this machine's systemd, our real units and nginx: the set-up, a checked copy, a typo, an undo and a
reboot. After each step, nginx itself is asked what it serves."""

from bare import BarePair
from containers import need_control_groups
from lib.harness import expect
from lib.runner import after, run

SITE = "/etc.d/nginx/site.conf"
NGINX = "user nobody nogroup;\npid /run/nginx.pid;\nevents {}\nhttp { access_log off; include site.conf; }\n"
ZONE = "limit_req_zone ${} zone=one:1m rate=9r/s;"
NGINX_UNIT = """[Service]
Type=forking
PIDFile=/run/nginx.pid
ExecStart=/usr/sbin/nginx
ExecReload=/usr/sbin/nginx -s reload
[Install]
WantedBy=multi-user.target
"""


def _site(text):
    return f"server {{ listen 80; return 200 {text}; }}"


class Pair(BarePair):
    units = ("etcfsd", "etcfs-sync", "nginx")

    def start_cluster(self):
        for side in self.both:
            side.run("mkdir -p /etc/nginx /var/lib/nginx /var/log/nginx")
            side.install("/etc/nginx/nginx.conf", NGINX)
            side.install("/etc/nginx/site.conf", _site("first"))
            side.install("/etc/systemd/system/nginx.service", NGINX_UNIT)
            side.run("systemctl enable --now nginx")
        super().start_cluster()

    def expect_done(self, text):
        self.run("etcfs rollout --wait /nginx")
        self.expect_served(text)

    def expect_served(self, text):
        """nginx reloads a moment after its signal."""
        for side in self.both:
            side.wait(f"curl -s http://127.0.0.1 | grep -x {text}", f"nginx on {side.name} serves '{text}'")


def a_save_reaches_the_checked_copy_of_both(pair):
    for side in pair.both:
        side.run("etcfs sync add --yes /etc/nginx --check 'nginx -t' --reload nginx")
        side.run("systemctl is-active etcfs-sync")
    pair.on(2).run(f"echo '{_site('second')}' >{SITE}")
    pair.expect_done("second")


@after(a_save_reaches_the_checked_copy_of_both)
def a_typo_reaches_neither(pair):
    pair.run(f"echo typo >{SITE}")
    said = pair.run("etcfs rollout --wait /nginx", status=1)
    expect("site.conf" in said, f"the check's output is shown:\n{said}")
    for side in pair.both:
        side.run("nginx -t && grep second /etc/nginx/site.conf")
    pair.expect_served("second")


@after(a_typo_reaches_neither)
def both_reboot_while_the_typo_is_held(pair):
    for side in pair.both:
        side.reboot()
        side.wait(f"grep typo {SITE} && systemctl is-active etcfs-sync", f"{side.name} has its mount, and syncs")
        expect("etcfs" not in (said := side.run("systemctl --failed")), said)
    pair.expect_served("second")


@after(both_reboot_while_the_typo_is_held)
def an_undo_ends_the_hold(pair):
    pair.run(f"etcfs undo --yes {SITE}")
    pair.expect_done("second")
    pair.run(f"echo '{_site('third')}' >{SITE}")
    pair.expect_done("third")
    pair.run("etcfs member promote n2 && etcfs backup /root/etcfs.backup")
    for side in pair.both:
        side.wait("etcfs health", f"{side.name} is healthy")


@after(an_undo_ends_the_hold)
def a_reload_that_nginx_refuses_is_not_done(pair):
    """A new key for a zone passes `nginx -t`, but a running nginx cannot adopt it."""
    pair.run(f"echo '{ZONE.format('remote_addr')} {_site('third')}' >{SITE} && etcfs rollout --wait /nginx")
    pair.run(f"echo '{ZONE.format('host')} {_site('fourth')}' >{SITE}")
    expect("no new workers" in (said := pair.run("etcfs rollout --wait /nginx", status=1)), said)
    pair.expect_served("third")


if __name__ == "__main__":
    run(Pair, a_save_reaches_the_checked_copy_of_both, a_typo_reaches_neither, both_reboot_while_the_typo_is_held,
        an_undo_ends_the_hold, a_reload_that_nginx_refuses_is_not_done,
        needs=["ip", "nsenter", "unshare", "nginx", "curl", "/lib/systemd/systemd"], prepare=need_control_groups)
