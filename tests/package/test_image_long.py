#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The commands of docs/containers.md, with podman and the image of `make release`. n1 is a member that runs the
package, and n2 is the container host. There is no Kubernetes: podman runs the DaemonSet's container instead."""

import json
import re
from functools import partial

from lib.harness import expect, load, sh, until
from lib.runner import after, run
from manual import Page
from recipes import wait_for
from releases import Portable, artifact, prepare
from test_packages_long import PATIENCE, READY_SECONDS

PAGE = Page("docs/containers.md")
# The machine is a container itself. It has no cgroup controllers, and cannot change sysctls or raise limits.
PODMAN_CONFIG = '[containers]\npids_limit = 0\ndefault_sysctls = []\ndefault_ulimits = []\n'
IMAGE, FILES = re.search(r"localhost/etcfs:[\d.]+", PAGE.text)[0], "/mnt/etcfs/files"
FIND_PROCESSES = "main=$(podman inspect -f {{.State.Pid}} etcfs) && daemon=$(cat /proc/$main/task/$main/children)"


class Hosts(Portable):
    tools = (*Portable.tools, "podman", "runc", "etcd-client", "curl")
    mount_points = ("etc.d", FILES[1:])


def the_image_loads(site):
    member, host = site.machines
    (host / "etc/containers/containers.conf").write_text(PODMAN_CONFIG)
    site.copy(host, "*-image-*")
    for transport in ("oci-archive", "docker-archive"):
        host.run(f"cd /root && podman pull {transport}:$(ls etcfs-*) && podman rmi --all")
    host.run(f"cd /root && {PAGE.take('The image')[0].text}")
    site.install(member, artifact("*.deb"))
    member.run("etcfs setup n1=10.0.0.1 && systemctl enable --now etcfsd && mkdir /etc.d/nginx")
    member.run("etcfs owners numbers --yes")


@after(the_image_loads)
def it_replaces_etcd_without_privileges(site):
    host, (start, put, get) = site[2], PAGE.take("replacement for etcd")
    host.run(start.text)
    wait_for(host, put.text, put.output.strip())
    host.run("podman stop etcd && podman rm etcd && "
             "chown -R 1234 $(podman volume inspect -f {{.Mountpoint}} etcd-data)")
    host.run(start.text.replace("--detach", "--detach --user 1234"))
    wait_for(host, get.text, get.output)
    host.run("podman rm --force etcd")


def give_certificate(site, name):
    sh(f"rm -rf {site[2] / 'etc/etcfs-certificates'} && "
       f"cp -r {site[1] / 'etc/etcfs-ca' / name} {site[2] / 'etc/etcfs-certificates'}")


def findings(host):
    said = host.run("podman exec etcfs etcfs health --json 2>/dev/null", None)
    return {found["name"] for found in json.loads(said)["findings"]}


def expect_files_and_events(site):
    """A program on the host sees a change that the member makes in a subdirectory."""
    log = site.folder / "events"
    wait_for(site[2], f"ls {FILES}", "nginx")
    watcher = site[2].start(f"exec inotifywait --event close_write {FILES}/nginx", log)
    until(lambda: "established" in load(log), READY_SECONDS, "the watch has begun")
    site[1].run("date +%N >/etc.d/nginx/conf")
    until(lambda: watcher.poll() == 0, READY_SECONDS, "the host gets the event")
    expect(site[2].run(f"cat {FILES}/nginx/conf") == site[1].run("cat /etc.d/nginx/conf"), "the host reads the file")


def start_node(site, *without):
    command = PAGE.take("node with a mount")[0].text
    for words in without:
        expect(words in command, f"the page passes {words}")
        command = command.replace(words, "")
    site[2].run(f"podman rm --force --ignore etcfs && {command}")


@after(the_image_loads)
def a_node_mounts_on_the_host(site):
    member, host = site.machines
    member.run("etcfs cert node n4 10.0.0.4")
    give_certificate(site, "n4")
    host.run("ip address add 10.0.0.4/24 dev eth0")
    start_node(site)
    expect_files_and_events(site)
    host.run(f"echo host >{FILES}/file && : >{FILES}/empty")
    expect(member.run("cat /etc.d/file") == "host\n", "the member reads what the host has written")
    expect(not findings(host) & {"no_events", "no_file_handles", "hidden_writers"}, findings(host))


def expect_crash_survived(site):
    host, log = site[2], site.folder / "events"
    watcher = host.start(f"exec inotifywait --event close_write {FILES}/nginx", log)
    until(lambda: "established" in load(log), READY_SECONDS, "the watch has begun")
    host.run(f"{FIND_PROCESSES} && kill -KILL $daemon")
    wait_for(host, "podman logs etcfs", "daemon_crashed")
    site[1].run("echo >/etc.d/nginx/later")
    until(lambda: watcher.poll() is not None, READY_SECONDS, "the host gets an event")
    expect("CLOSE later" in load(log), load(log))
    wait_for(host, "podman exec etcfs etcfs health", "recovered from a crash")


@after(a_node_mounts_on_the_host)
def the_mount_survives_a_crash_of_the_daemon(site):
    expect_crash_survived(site)


@after(a_node_mounts_on_the_host)
def the_mount_returns_after_a_crash(site):
    """The other container runs a daemon only because the image has no other program that keeps running."""
    host, other = site[2], "podman run --detach --name other --network none --cap-drop all"
    host.run(f"{other} --volume /mnt/etcfs:/mnt/etcfs:rslave {IMAGE} && podman kill etcfs && podman wait etcfs && "
             "podman start etcfs")
    expect_files_and_events(site)
    # With --pid host, podman kills only the supervisor, and the daemon may have time to unmount.
    host.run(f"{FIND_PROCESSES} && kill -STOP $main && kill -KILL $daemon $main && podman wait etcfs")
    said = host.run(f"podman run --rm --network none --volume {FILES}:/files {IMAGE} --version", None)
    expect("not connected" in said, f"a container cannot start with a dead mount as its volume:\n{said}")
    host.run("podman start etcfs")
    expect_files_and_events(site)
    host.run(f"cat /proc/$(podman inspect -f {{{{.State.Pid}}}} other)/root{FILES}/file && podman rm --force other")
    expect(FILES not in host.run("podman stop etcfs && cat /proc/mounts"), "stopping the container unmounts")


@after(a_node_mounts_on_the_host)
def missing_privileges_have_the_documented_effects(site):
    host = site[2]
    for words, finding in ((",DAC_READ_SEARCH", "no_file_handles"), ("--pid host", "hidden_writers")):
        start_node(site, words)
        expect_files_and_events(site)
        host.run(f"echo host >{FILES}/file && : >{FILES}/empty")
        until(lambda finding=finding: finding in findings(host), READY_SECONDS, f"etcfs health reports {finding}")
    start_node(site, ",DAC_OVERRIDE")
    site[1].run("install -d -o nobody /etc.d/theirs")
    wait_for(host, f"ls {FILES}", "theirs")
    watcher = host.start(f"exec inotifywait --monitor {FILES}/theirs", site.folder / "events")
    until(lambda: site[1].run("mktemp -p /etc.d/theirs") and "no_events" in findings(host), READY_SECONDS,
          "etcfs health reports no_events")
    watcher.kill()
    start_node(site, "SYS_ADMIN,")
    wait_for(host, "podman logs etcfs", "mount_failed")


@after(the_image_loads)
def the_container_of_the_daemonset_observes(site):
    member, host = site.machines
    profile, _, manifest = PAGE.take("DaemonSet of observers")
    member.run(profile.text)
    give_certificate(site, "web")
    arguments = " ".join(re.findall(r"(?m)^ +- (--.*)", manifest.text))
    host.run(f"podman rm --force --ignore etcfs && mkdir -p {FILES} /var/lib/etcfs-observer && "
             "podman run --detach --name etcfs --privileged --network host --env ETCFS_NAME=worker-1.example.com "
             "--volume /mnt/etcfs:/mnt/etcfs:rshared --volume /var/lib/etcfs-observer:/var/lib/etcfs "
             f"--volume /etc/etcfs-certificates:/etc/etcfs-certificates:ro {IMAGE} {arguments}")
    expect_files_and_events(site)
    expect(not findings(host) & {"no_events", "no_file_handles", "hidden_writers"}, findings(host))
    expect_crash_survived(site)  # Here the supervisor is process 1.
    member.run("systemctl stop etcfsd")
    host.run("podman kill etcfs && podman wait etcfs && podman start etcfs")
    wait_for(host, f"ls {FILES}/nginx", "conf")
    host.run("curl --fail http://127.0.0.1:2381/livez && podman rm --force etcfs")


if __name__ == "__main__":
    run(partial(Hosts, "bookworm", 2), the_image_loads, it_replaces_etcd_without_privileges, a_node_mounts_on_the_host,
        the_mount_survives_a_crash_of_the_daemon, the_mount_returns_after_a_crash,
        missing_privileges_have_the_documented_effects, the_container_of_the_daemonset_observes,
        seconds=PATIENCE, needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"], prepare=prepare)
