#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The portable deb, the rpm and the tarball of `make release`, on machines with systemd (releases.py).
test_image_long.py tests the container image."""

import contextlib
import re
import tempfile
from functools import partial
from pathlib import Path

import test_packages_long as packages
from lib.harness import Skip, expect, load, save, scaled, sh, until
from lib.runner import Group, after, run_groups
from manual import TOP, Page
from recipes import wait_for
from releases import OLDEST, RELEASE, Portable, artifact, prepare
from test_packages_long import EXE, PATIENCE, READY_SECONDS, wait_healthy

NOTICES = "share/doc/etcfs/copyright"
PAGE = Page("docs/install.md")
# What RHEL 9 provides, apart from the symbol versions that packaging/check-symbols limits.
RPM_NEEDS = re.compile(r"(lib(c|m|gcc_s|ssl|crypto)\.so|ld-linux|rtld\(|rpmlib\().*|/bin/sh|/usr/bin/umount|attr|"
                       r"coreutils|diffutils|e2fsprogs|findutils|grep|sed")
START = "etcfs setup && systemctl enable --now etcfsd && echo kept >/etc.d/file"


def every_file_has_a_checksum(_):
    checked = sh("sha256sum --check SHA256SUMS", cwd=RELEASE).replace(": OK", "").split()
    expect({*checked, "SHA256SUMS"} == {path.name for path in RELEASE.iterdir()} and len(checked) >= 6, checked)


def every_artifact_has_the_same_programs_and_notices(folder):
    sh(f"mkdir deb rpm tar tar/usr oci image && dpkg-deb --extract {artifact('*.deb')} deb && "
       f"rpm2archive - <{artifact('*.rpm')} | tar -xz -C rpm && "
       f"tar -xf {artifact('*-linux-*')} -C tar/usr --strip-components=1 && tar -xf {artifact('*-image-*')} -C oci && "
       """tar -xf oci/$(sed 's/.*"Layers": ..//; s/".*//' oci/manifest.json) -C image""", cwd=folder)
    for kind in ("rpm", "tar", "image"):
        for name in ("bin/etcfs", "sbin/etcfsd", NOTICES):
            sh(f"cmp deb/usr/{name} {kind}/usr/{name}", cwd=folder)
    sh(f"cmp deb/usr/{NOTICES} {RELEASE}/NOTICES && diff -r deb/usr/lib rpm/usr/lib", cwd=folder)


def the_sources_are_those_that_the_notices_name(_):
    notices, sources = load(RELEASE / "NOTICES"), sh(f"tar -tf {artifact('*-sources.tar')}")
    named = dict(re.findall(r"(?m)^    (\S+) (?:\d+:)?(\S+)$", notices.partition("SOURCE CODE")[0]))
    expect({"fuse3", "libxcrypt", "rocksdb", "glibc"} <= set(named), f"the notices name {named}")
    missing = {name for name, version in named.items() if f"/{name}_{version}.dsc\n" not in sources}
    reported = {line.split("=")[0] for path in RELEASE.glob("MISSING-SOURCES") for line in load(path).split()}
    expect(missing == reported, f"the archive lacks {missing}, and the release reports {reported}")
    expect(artifact("*-sources.tar").name in notices and re.search(r"/etcfs-[\d.]+\.tar\.xz", sources), sources)
    expect("GNU LESSER GENERAL PUBLIC LICENSE\n" in notices, "the notices contain the text of the LGPL")
    if missing:
        raise Skip(f"the Debian mirror lacks the sources of {', '.join(sorted(missing))}")


def the_rpm_needs_only_what_rhel_9_has(_):
    needs = [line.split()[0] for line in sh(f"rpm --query --requires --package {artifact('*.rpm')}").splitlines()]
    expect(all(map(RPM_NEEDS.fullmatch, needs)) and "libc.so.6(GLIBC_2.34)(64bit)" in needs, needs)


def the_system_is_as_old_as_intended(site):
    expect("version 2.34" in site[1].run("/lib64/ld-linux-x86-64.so.2 --version"), "the machine has glibc 2.34")
    expect("3.10" in site[1].run("fusermount3 --version"), "the machine has libfuse 3.10")


@after(packages.an_installation_starts_nothing)
def three_nodes_use_tls(site):
    packages.two_commands_make_three_machines_a_cluster(site)
    for machine in site.machines:  # the others list a member with tcp:// until it has announced its URLs
        wait_for(site[1], "etcfs members", f"https://{machine.address}:2380")
    wait_for(site[3], "etcfs health --exclude no_backup && echo no other findings", "no other findings")


@after(three_nodes_use_tls)
def the_deb_has_the_recorder(site):
    packages.start_recorder(site[2])


@after(three_nodes_use_tls)
def an_upgrade_keeps_saves_events_and_open_files(site):
    packages.an_upgrade_disturbs_no_program(site)


@after(three_nodes_use_tls)
def a_lock_survives_a_reload(site):
    log = site.folder / "lock"
    holder = site[1].start("flock /etc.d/lock sh -c 'echo locked; read line'", log)
    until(lambda: "locked" in load(log), READY_SECONDS, "n1 has the lock")
    site[1].run("systemctl reload etcfsd && systemctl restart etcfsd")
    site[2].run("flock --nonblock --conflict-exit-code 9 /etc.d/lock true", 9)
    holder.communicate("\n", scaled(READY_SECONDS))
    site[2].run("flock /etc.d/lock true")


@after(three_nodes_use_tls)
def the_cluster_survives_a_crash_of_each_node(site):
    for machine, other in zip(site.machines, site.machines[1:] + site.machines):
        show = "systemctl show --property NRestarts etcfsd"
        before = machine.run(f"echo {machine.name} >/etc.d/before && {show} && systemctl kill --signal=KILL etcfsd")
        expect(other.run("cat /etc.d/before | tee /etc.d/after") == f"{machine.name}\n", "the others keep working")
        until(lambda machine=machine, before=before: machine.run(show) != before, READY_SECONDS, "systemd restarts it")
        wait_healthy(machine)
        expect(machine.run("cat /etc.d/after") == f"{machine.name}\n", "the node has caught up")


@after(packages.an_installation_starts_nothing)
def an_ordinary_user_mounts_with_the_systems_fusermount(site):
    """The static libfuse runs the fusermount3 of the system, which may be older."""
    machine, user = site[1], "setpriv --reuid=nobody --regid=nogroup --clear-groups"
    machine.run("umount --lazy /dev/fuse && rm /dev/fuse && mknod -m 666 /dev/fuse c 10 229 && "
                f"{user} mkdir -p /tmp/own/mnt")
    daemon = machine.start(f"cd /tmp/own && exec {user} etcfsd --mount mnt --data-dir data --listen-client-urls "
                           "http://127.0.0.1:3379 --initial-cluster default=tcp://127.0.0.1:3380", site.folder / "own")
    until(lambda: machine.run(f"{user} cat /tmp/own/mnt/.etcfs/health", None) == "healthy\n", READY_SECONDS,
          "the user's node is healthy")
    said = machine.run(f"cd /tmp/own && {user} etcfs --data-dir data put /file mine && {user} cat mnt/file")
    expect(said.endswith("mine"), said)
    machine.run("kill $(cat /tmp/own/data/lock)")
    expect(daemon.wait(scaled(READY_SECONDS)) == 0, load(site.folder / "own"))
    expect("/tmp/own" not in machine.run("cat /proc/mounts"), "the daemon has unmounted")


@after(an_upgrade_keeps_saves_events_and_open_files)
def a_purge_leaves_only_data(site):
    site[2].run("systemctl enable etcfs-copy etcfs-sync etcfs-reload@cron")
    packages.a_removal_leaves_only_data(site)


@contextlib.contextmanager
def keeping_the_mount(site, machine, program="/usr/sbin/etcfsd"):
    """A file stays open on the mount during the block, after which the installed program must be running."""
    log = site.folder / "writer"
    writer = machine.start("exec 3>/etc.d/open; echo before >&3; echo open; read line; echo after >&3", log)
    until(lambda: "open" in load(log), READY_SECONDS, "the file is open")
    yield
    expect(machine.run(EXE) == f"{program}\n", "the new program is running")
    writer.communicate("\n", scaled(READY_SECONDS))
    expect(machine.run("cat /etc.d/open /etc.d/file") == "before\nafter\nkept\n", f"the writer said: {load(log)}")


def other_rpm(site, machine, version, program=None):
    """Puts /root/other.rpm on the machine. It has the release's scriptlets and files, but another version."""
    with tempfile.TemporaryDirectory() as folder:
        rpm = artifact("*.rpm")
        ours = sh(f"rpm --query --queryformat '%{{VERSION}}' --package {rpm}")
        sh(f"mkdir root && rpm2archive - <{rpm} | tar -xz -C root", cwd=folder)
        if program:
            Path(folder, "root/usr/sbin/etcfsd").write_text(program, encoding="ascii")
        spec = f"Name: etcfs\nVersion: {version}\nRelease: 1\nSummary: -\nLicense: -\nAutoReqProv: no\n%description\n"
        for section, tag in (("post", "POSTIN"), ("preun", "PREUN"), ("postun", "POSTUN")):
            script = sh(f"rpm --query --queryformat '%{{{tag}}}' --package {rpm}")
            spec += f"%{section}\n" + script.replace("%", "%%").replace(f"'{ours}'", f"'{version}'") + "\n"
        owned = [f"%dir {name}" if Path(f"{folder}/root{name}").is_dir() else name
                 for name in sh(f"rpm --query --list --package {rpm}").split()]
        Path(folder, "spec").write_text(spec + "\n".join(["%files", *owned, ""]), encoding="utf-8")
        sh(f"rpmbuild --quiet -bb --buildroot $PWD/root -D '_topdir {folder}' -D '_binary_payload w.ufdio' "
           f"-D '_build_id_links none' spec && mv RPMS/*/*.rpm {machine / 'root/other.rpm'}", cwd=folder)


def expect_only_the_steps(machine, said):
    """An upgrade has printed no warning, and has named a page that the machine has."""
    lines = re.findall("etcfs: .*", said)
    expect(len(lines) == 1 and "the steps of this upgrade" in lines[0], said)
    machine.run(f"test -s {lines[0].split()[-1]}")


def rpm(machine, words):
    """The machine's rpm database is empty, because its system was installed with dpkg."""
    said = machine.run(f"cd /root && rpm --nodeps {words}")
    expect("scriptlet failed" not in said, said)
    return said


def the_rpm_starts_nothing(site):
    site.copy(site[1], "*.rpm")
    expect("etcfs:" not in (said := rpm(site[1], "--install etcfs-*.rpm")), said)
    expect(site[1].run("systemctl is-active etcfsd; systemctl is-enabled etcfsd", 1) == "inactive\ndisabled\n",
           "the daemon is neither running nor enabled")
    site[1].run(f"rpm --verify --nodeps etcfs && {START}")


@after(the_rpm_starts_nothing)
def the_rpm_has_the_recorder(site):
    packages.start_recorder(site[1])


@after(the_rpm_starts_nothing)
def an_rpm_upgrade_keeps_the_mount_and_restarts_sync(site):
    machine, show = site[1], "systemctl show --property MainPID etcfs-sync"
    machine.run("mkdir /etc/app && echo 1 >/etc/app/conf && etcfs sync add --yes /etc/app")
    before = machine.run(show)
    other_rpm(site, machine, "90")
    with keeping_the_mount(site, machine):
        expect_only_the_steps(machine, rpm(machine, "--upgrade other.rpm"))
    until(lambda: machine.run(show) not in (before, "MainPID=0\n"), READY_SECONDS, "the new sync service is running")


@after(the_rpm_starts_nothing)
def an_older_or_broken_rpm_does_not_replace_the_daemon(site):
    machine = site[1]
    with keeping_the_mount(site, machine):
        for version, program, reason in (("0.0.1", None, "an older version"),
                                         ("91", "#!/bin/sh\nexit 1\n", "was not replaced")):
            other_rpm(site, machine, version, program)
            said = rpm(machine, "--upgrade --oldpackage other.rpm")
            expect("keeps running" in said and reason in said and "(deleted)" in machine.run(EXE), said)
        rpm(machine, "--upgrade --oldpackage etcfs-*.rpm")


@after(an_rpm_upgrade_keeps_the_mount_and_restarts_sync, the_rpm_has_the_recorder)
def erasing_the_rpm_keeps_the_data(site):
    machine = site[1]
    until((machine / "var/lib/etcfs/copy/files/file").exists, READY_SECONDS, "there is a local copy")
    machine.run("systemctl enable etcfs-reload@dbus")
    expect("delete the directory /var/lib/etcfs/copy" in (said := rpm(machine, "--erase etcfs")), said)
    enable = re.search("systemctl enable .*", said)[0]
    said = machine.run("cat /proc/mounts /proc/[0-9]*/comm", None)
    expect("systemd" in said and "etcfs" not in said, f"nothing is running or mounted:\n{said}")
    machine.run("touch /etc.d/mine && rm /etc.d/mine && test -f /etc/app/conf")
    expect(not (left := machine.run("find /usr /etc/systemd -name '*etcfs*'")), f"these files are left:\n{left}")
    rpm(machine, "--install etcfs-*.rpm")
    expect(machine.run(f"{enable} 2>/dev/null && cat /etc.d/file") == "kept\n", "the node has its data")
    units = "etcfsd etcfs-sync etcfs-record etcfs-reload@dbus"
    states = machine.run(f"systemctl is-enabled {units}; systemctl is-active {units}")
    expect(states == "enabled\n" * 4 + "active\n" * 4, f"the printed command restores all services:\n{states}")


def upgrade_to_portable(site, machine, package):
    site.install(machine, package)
    machine.run("ln -s /etc/etcfsd.conf /usr/local/etc/ && mkdir /etc.d && echo 'mount = /etc.d' >/etc/etcfsd.conf && "
                "systemctl enable --now etcfsd && echo kept >/etc.d/file")
    site.copy(machine, "*.deb")
    with keeping_the_mount(site, machine):
        said = machine.run(f"cd /root && {PAGE.take('The package', 'apt install')[0].text} --yes")
    expect("1 upgraded" in said, said)
    expect_only_the_steps(machine, said)
    expect("librocksdb" not in machine.run("ldd /usr/sbin/etcfsd"), "the portable daemon is installed")
    machine.reboot()  # the units have moved from /lib to /usr/lib
    expect(machine.run("cat /etc.d/file") == "kept\n", "the daemon is still enabled")
    machine.run("dpkg --verify etcfs && dpkg --purge etcfs && ! find /etc/systemd -name 'etcfs*' | grep .")


def the_native_package_upgrades_to_the_portable_one(site):
    upgrade_to_portable(site, site[1], site.package)


def the_previous_release_upgrades_to_the_portable_package(site):
    upgrade_to_portable(site, site[2], packages.former_package(site.folder, "0.9.0~deb12"))


def the_tarball_installs_and_upgrades(site):
    machine, (install,) = site[2], PAGE.take("From the tarball")
    site.copy(machine, "*-linux-*")
    machine.run(f"cd /root && {install.text} && PATH=/usr/local/bin:$PATH && {START}")
    with keeping_the_mount(site, machine, "/usr/local/sbin/etcfsd"):
        machine.run(f"cd /root && {install.text} && systemctl reload etcfsd")


@after(the_tarball_installs_and_upgrades)
def the_tarball_has_the_recorder(site):
    """The drop-in of the Ansible role must find the program here too."""
    machine, template = site[2], load(TOP / "packaging/ansible/roles/etcfs/templates/record.conf.j2")
    packages.start_recorder(machine)
    machine.run("mkdir /etc/systemd/system/etcfs-record.service.d")
    save(machine / "etc/systemd/system/etcfs-record.service.d/ansible.conf",
         f"{template.partition('{%')[0].rstrip()} --except=passwd\n")
    machine.run("systemctl daemon-reload && systemctl restart etcfs-record")
    wait_for(machine, "/usr/local/bin/etcfs get /etc.d/etcfs-machines/*/passwd", "not recorded: excluded")


def native():
    return Portable("bookworm", 2, packages.built("bookworm"))


if __name__ == "__main__":
    deb = (packages.an_installation_starts_nothing, three_nodes_use_tls, the_deb_has_the_recorder,
           an_upgrade_keeps_saves_events_and_open_files, a_lock_survives_a_reload,
           the_cluster_survives_a_crash_of_each_node, an_ordinary_user_mounts_with_the_systems_fusermount,
           a_purge_leaves_only_data)
    others = (the_rpm_starts_nothing, the_rpm_has_the_recorder, an_rpm_upgrade_keeps_the_mount_and_restarts_sync,
              an_older_or_broken_rpm_does_not_replace_the_daemon,
              erasing_the_rpm_keeps_the_data, the_tarball_installs_and_upgrades, the_tarball_has_the_recorder)
    run_groups(
        Group(tempfile.TemporaryDirectory, every_file_has_a_checksum, every_artifact_has_the_same_programs_and_notices,
              the_sources_are_those_that_the_notices_name, the_rpm_needs_only_what_rhel_9_has, label="files"),
        Group(partial(Portable, OLDEST), the_system_is_as_old_as_intended, *deb, label=f"deb-{OLDEST}"),
        *(Group(partial(Portable, suite), *deb, label=f"deb-{suite}") for suite in packages.SUITES),
        *(Group(partial(Portable, system, 2), *others, label=f"rpm-{system}") for system in (OLDEST, "bookworm")),
        Group(native, the_native_package_upgrades_to_the_portable_one,
              the_previous_release_upgrades_to_the_portable_package, label="native"),
        seconds=PATIENCE, needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb", "rpmbuild"], prepare=prepare)
