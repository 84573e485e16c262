#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The recipes of docs/recipes.md for Caddy, live backends and the hardened layout, on small machines. The machines have
no route to any other host. The ACME server is a fourth Caddy."""

import json
import shlex
import shutil

from lib.harness import expect, load, need, scaled, until
from lib.runner import Group, after, run_groups
from machines import READY_SECONDS, Site
from manual import Page, confirmed, paste
from recipes import wait_for

PAGE = Page("docs/recipes.md")
CADDY, BACKENDS, HARDENED = SECTIONS = "Caddy", "Live backends", "A hardened layout"
MEMBERS, SERVERS, CA, CI = (1, 2, 3), (4, 5), 8, 9
NAMES = [f"www{number}.example.org" for number in MEMBERS]
ACME_SERVER = "{\n skip_install_trust\n}\nca.example.org {\n tls internal\n acme_server\n}\n"
ACME_CLIENT = "{\n acme_ca https://ca.example.org/acme/local/directory\n acme_ca_root /etc/caddy/root.crt\n"
ACME_ROOT = "root/.local/share/caddy/pki/authorities/local/root.crt"
AS_CADDY = ("HOME=/var/lib/caddy exec setpriv --reuid caddy --regid caddy --clear-groups "
            "--inh-caps +net_bind_service --ambient-caps +net_bind_service")
NGINX_CONF = "pid /run/nginx.pid;\nevents {}\nhttp { include /etc/nginx/conf.d/*.conf; }\n"
NGINX_UNIT = "ExecStart=/usr/sbin/nginx -g 'daemon off;'\nExecReload=/bin/kill -HUP $MAINPID\n"


def write(machine, path, text):
    machine.run(f"install -D -m 644 /dev/null {path} && printf %s {shlex.quote(text)} >{path}")


def start_nginx(machine, site_conf):
    write(machine, "/etc/nginx/nginx.conf", NGINX_CONF)
    write(machine, "/etc/nginx/conf.d/site.conf", site_conf)
    write(machine, "/opt/units/nginx.service", NGINX_UNIT)
    machine.run("mkdir -p /var/{lib,log}/nginx && systemctl start nginx")
    wait_for(machine, "test -s /run/nginx.pid && echo started", "started")  # before that, a reload would end it


def answering(text):
    return f"server {{ listen 8080; return 200 {text}; }}\n"


def three_machines_are_a_cluster(site):
    site[1].run("etcfs setup n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3")
    for number in (2, 3):
        site[1].run(f"scp etcfs-n{number}.setup {site[number].address}:")
        site[number].run(f"etcfs setup etcfs-n{number}.setup")
    for number in MEMBERS:
        site[number].run("systemctl enable --now --no-block etcfsd")
    for number in MEMBERS:
        site[number].wait_healthy()


def start_acme_server(site):
    """All challenges go to n3, whichever machine has ordered the certificate. Returns the root certificate."""
    ca = site[CA]
    ca.run(f"echo {site[3].address} {' '.join(NAMES)} >>/etc/hosts")
    write(ca, "/etc/caddy/Caddyfile", ACME_SERVER)
    ca.start("exec caddy run --config /etc/caddy/Caddyfile")
    wait_for(ca, "curl -sk https://ca.example.org/acme/local/directory", "newOrder")
    return load(ca / ACME_ROOT)


def served_serial(machine, name):
    """The serial number of the certificate, once the machine serves one that the CA has issued for this name."""
    command = (f"openssl s_client -connect 127.0.0.1:443 -servername {name} -verify_hostname {name} "
               "-CAfile /etc/caddy/root.crt -verify_return_error 2>/dev/null | openssl x509 -noout -serial")
    return until(lambda: said if (said := machine.run(command, None)).startswith("serial=") else "", READY_SECONDS,
                 f"{machine.name} serves {name}")


def configure_caddy(machine, names):
    """Without the last block, Caddy would look for the challenges of other names in the folder of a public CA."""
    options = PAGE.take(CADDY)[-1].text.replace("{", ACME_CLIENT)
    write(machine, "/etc/caddy/Caddyfile", f"{options}\n{', '.join(names)} {{\n respond hello\n}}\nhttps:// {{\n}}\n")


@after(three_machines_are_a_cluster)
def three_caddys_obtain_each_certificate_once(site):
    """They start one at a time, as the page advises, and each adds one name. Then all of them get all names."""
    need("caddy", "openssl", "useradd")
    make_storage, _ = PAGE.take(CADDY)
    machines, serials = [site[3], site[2], site[1]], []
    for machine in (*machines, site[CA]):
        shutil.copy(shutil.which("caddy"), machine / "opt/bin")  # it may be installed outside /usr
        machine.run(f"echo {site[CA].address} ca.example.org >>/etc/hosts")
    root = start_acme_server(site)
    for uid, machine in enumerate(machines, 950):  # The files are copies of the host's.
        machine.run(f"sed -i '/^caddy:/d; /:x:{uid}:/d' /etc/passwd /etc/group && "
                    f"useradd --system --uid {uid} --user-group --create-home --home-dir /var/lib/caddy caddy")
        write(machine, "/etc/caddy/root.crt", root)
    paste(site[1], make_storage.text)
    for count, machine in enumerate(machines, 1):
        configure_caddy(machine, NAMES[:count])
        machine.start(f"{AS_CADDY} caddy run --config /etc/caddy/Caddyfile")
        serials.append(served_serial(machine, NAMES[count - 1]))
    for machine in machines:
        configure_caddy(machine, NAMES)
        machine.run("caddy reload --config /etc/caddy/Caddyfile")
        expect([served_serial(machine, name) for name in NAMES] == serials, f"{machine.name} has the same certificates")
    logs = "".join(load(machine / "var/log/started.log") for machine in machines)
    expect(logs.count("certificate obtained successfully") == len(NAMES), f"each was obtained once:\n{logs}")

    for number in (2, 3):
        site[number].power_off()
    wait_for(site[1], "cat /etc.d/.etcfs/health", "serving its last state")
    expect(served_serial(site[1], NAMES[0]) == serials[0], "Caddy serves without a quorum")


def wait_for_backends(balancer, *names):
    """nginx takes the backends in turns."""
    def answers():
        return {balancer.run("curl -fs --max-time 1 http://127.0.0.1:8000/", None) for _ in range(4)} - {""}
    listed = "nginx -T 2>/dev/null | grep -c 'server 10[.]'"
    until(lambda: int(balancer.run(listed, None)) == len(names) and answers() == set(names), READY_SECONDS,
          f"the backends are {names}")


@after(three_machines_are_a_cluster)
def backends_come_and_go(site):
    make_directory, register, upstream, watch = PAGE.take(BACKENDS)
    balancer = site[1]
    paste(balancer, make_directory.text)
    start_nginx(balancer, upstream.text)
    balancer.start(watch.text)
    for machine in (site[2], site[3]):
        start_nginx(machine, answering(machine.name))
        machine.start(register.text.replace("10.0.0.2", machine.address).replace("10s", f"{scaled(10):.0f}s"))
    wait_for_backends(balancer, "n2", "n3")
    changes = balancer.run("etcfs log /backends/10.0.0.2:8080.conf")

    site[3].power_off()
    wait_for_backends(balancer, "n2")
    expect(balancer.run("etcfs log /backends/10.0.0.2:8080.conf") == changes, "staying registered changes nothing")
    site[2].run("systemctl stop nginx")
    wait_for_backends(balancer)
    balancer.run("test -d /etc.d/backends && nginx -t")
    site[2].run("systemctl start nginx")
    wait_for_backends(balancer, "n2")


def merge(site, site_conf, message, status=0):
    """Commits a file, and runs the job. Returns the job's output."""
    write(site[CI], "/root/repository/nginx/conf.d/site.conf", site_conf)
    site[CI].run(f"cd repository && git add . && git -c user.name=ci -c user.email=ci@example.org commit -m {message}")
    return site[CI].run(f"set -e; cd repository\n{PAGE.take(HARDENED)[1].text}", status)


@after(three_machines_are_a_cluster)
def ci_deploys_to_observers(site):
    prepare, _, join = PAGE.take(HARDENED)
    paste(site[1], prepare.text)
    site[1].run(f"scp -r /etc/etcfs-ca/ci {site[CI].address}: && rm -r /etc/etcfs-ca")
    write(site[CI], "/root/repository/nginx/nginx.conf", NGINX_CONF)
    site[CI].run("git init repository")
    merge(site, answering("first"), "First")
    for number in SERVERS:
        start_nginx(site[number], answering("default"))
        site[1].run(f"scp etcfs-web.setup {site[number].address}:")
        site[number].run(f"hostname {site[number].name}")
        paste(site[number], confirmed(join.text))
        wait_for(site[number], "curl -s http://127.0.0.1:8080/", "first")
    merge(site, answering("second"), "Second")
    for number in SERVERS:
        expect(site[number].run("cat /etc/nginx/conf.d/site.conf") == answering("second"), "the job has waited")
        wait_for(site[number], "curl -s http://127.0.0.1:8080/", "second")
    expect("Second" in site[2].run("etcfs log --json /nginx"), "the history names the commit")


@after(ci_deploys_to_observers)
def a_bad_commit_fails_the_job(site):
    expect("nonsense" in merge(site, "nonsense;\n", "Bad", 1), "the job shows the output of the check")
    for number in SERVERS:
        expect(site[number].run("cat /etc/nginx/conf.d/site.conf") == answering("second"), "the old file stays")
    merge(site, answering("third"), "Third")


@after(a_bad_commit_fails_the_job)
def an_edit_on_a_server_stays_there(site):
    def findings():
        return {found["name"] for found in json.loads(site[1].run("etcfs health --json", None))["findings"]}
    server, other = (site[number] for number in SERVERS)
    expect("Read-only" in server.run("echo >/etc.d/nginx/nginx.conf", 1), "the mount refuses the edit")
    server.run("sed -i s/third/local/ /etc/nginx/conf.d/site.conf")
    until(lambda: "held_files" in findings(), READY_SECONDS, "the members report the edit")
    expect(other.run("cat /etc/nginx/conf.d/site.conf /etc.d/nginx/conf.d/site.conf") == 2 * answering("third"),
           "the other server does not have the edit")


if __name__ == "__main__":
    run_groups(Group(Site, three_machines_are_a_cluster, three_caddys_obtain_each_certificate_once, label="caddy"),
               Group(Site, three_machines_are_a_cluster, backends_come_and_go, label="backends"),
               Group(Site, three_machines_are_a_cluster, ci_deploys_to_observers, a_bad_commit_fails_the_job,
                     an_edit_on_a_server_stays_there, label="hardened"),
               needs=["ip", "unshare", "nsenter", "setpriv", "curl", "git", "nginx", "setfattr", "/usr/bin/python3"])
