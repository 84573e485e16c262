#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A reload with new options or a new program. Whatever is wrong with them, the node serves on, programs keep their open
files, and the command of the unit fails with the reason."""

import os
import shlex
import shutil
import signal
import socket
import subprocess
from pathlib import Path

from lib.cluster import Cluster, is_mounted
from lib.faults import findings, wait_finding
from lib.harness import BUILDDIR, expect, load, save, scaled, until
from lib.runner import run

FAILED, USAGE, IN_THE_WAY = 1, 2, 3
SECONDS = 60
UNIT = Path(__file__).resolve().parents[3] / "mountd/systemd/etcfsd.service.in"


class Configured(Cluster):
    """One node that has all its options in a file, and a program that a case can replace."""

    def __init__(self):
        super().__init__(1, starts=False)

    def __enter__(self):
        super().__enter__()
        self.node, self.file = self[1], self.folder / "etcfsd.conf"
        self.right = {**self.node.options, "listen_client_urls": f"{self.node.client_url},unix://{self.folder}/socket"}
        self.node.options, self.node.program = {"config_file": self.file}, self.folder / "etcfsd"
        self.write()
        self.install()
        self.start()
        save(self.node / "open", "kept")
        os.mkdir(self.node / "empty")
        self.open = os.open(self.node / "open", os.O_RDONLY)
        return self

    def write(self, **changes):
        options = {**self.right, **changes}
        save(self.file, "".join(f"{name.replace('_', '-')} = {value}\n" for name, value in options.items()))

    def install(self, script=None):
        """The real program. The script runs before it, except for a check."""
        new = self.folder / "new"
        if script is None:
            shutil.copy(BUILDDIR / "etcfsd", new)
        else:
            save(new, f'#!/bin/sh\ncase "$*" in *--check | *--reload) ;; *) {script} ;; esac\n'
                      f'exec bash -c \'exec -a "$0" {BUILDDIR}/etcfsd "$@"\' "$0" "$@"\n')
            new.chmod(0o755)
        new.rename(self.node.program)

    def check(self):
        return _run([*self.node.command(), "--check"])

    def reload(self):
        """Runs the command of the unit as systemd does: systemd.service(5), "Command lines"."""
        (line,) = [line for line in load(UNIT).splitlines() if line.startswith("ExecReload=")]
        words = [word.replace("$$", "$") for word in shlex.split(line.removeprefix("ExecReload="))]
        return _run(words, env={**os.environ, "MAINPID": str(self.node.process.pid)})

    def logged(self, event):
        return load(self.node.log).count(f" {event} ")

    def expect_unharmed(self, what):
        expect(self.node.is_running and os.pread(self.open, 9, 0) == b"kept", f"{what}: the open file is readable")
        self.node.etcfs("put", "/after", "x")


def _run(words, **options):
    return subprocess.run(words, stderr=subprocess.PIPE, text=True, timeout=scaled(SECONDS), check=False, **options)


def _mistakes(site, taken):
    """Changes of the options, each with a part of the message."""
    node, folder, free = site.node, site.folder, site.ports.take()
    save(folder / "plain", "plain")
    return (({"listen_client_urls": "http://192.0.2.1:2379"}, "192.0.2.1 is not an address of this machine"),
            ({"listen_metrics_urls": "http://192.0.2.1:2381"}, "192.0.2.1 is not an address"),
            ({"listen_peer_urls": "tcp://192.0.2.1:2380", "allow_plain_peers": "true"}, "192.0.2.1 is not an address"),
            ({"listen_peer_urls": f"tcp://127.0.0.1:{free}"}, f"the other nodes connect to {node.peer_url}"),
            ({"listen_client_urls": f"http://127.0.0.1:{taken}"}, f"port {taken} on 127.0.0.1 is in use"),
            ({"listen_client_urls": f"http://127.0.0.1:{node.peer_port}"}, f"already uses port {node.peer_port}"),
            ({"listen_client_urls": f"http://127.0.0.1:{free},http://0.0.0.0:{free}"}, f"uses port {free}"),
            ({"listen_client_urls": f"unix://{folder}/absent/socket"}, "absent does not exist"),
            ({"listen_client_urls": f"unix://{folder}/plain"}, "is not a socket"),
            ({"listen_client_urls": f"unix://{folder}/taken"}, f"in use by process {os.getpid()}"),
            ({"listen_client_urls": f"unix://{node.mount}/socket"}, "is inside mount"),
            ({"listen_client_urls": f"https://127.0.0.1:{free}", "certificates": folder / "absent"}, "absent"),
            ({"mount": f"{node.mount}d"}, "cannot access"),
            ({"mount": folder / "plain"}, "Not a directory"),
            ({"mount": BUILDDIR / "mountd"}, "is not empty"),
            ({"mount": node / "empty"}, "inside an etcfs mount"),
            ({"initial_cluster_token": "another"}, "another cluster"),
            ({"name": "n2", "initial_cluster": f"n2={node.peer_url}"}, "another member"),
            ({"backup_dir": "~/backup"}, "is not expanded"),
            ({"backup_dir": "$HOME/backup"}, "is not expanded"),
            ({"backup_dir": node / "a/b/c"}, "is inside mount"),
            ({"backup_dir": folder / "absent/backups"}, "absent does not exist"),
            ({"backup_dir": folder / "plain"}, "is not a directory"),
            ({"backup_dir": folder / "backups", "backup_passphrase_file": node / "open"}, "is inside mount"),
            ({"copy_to": folder / "absent/copy"}, "absent does not exist"),
            ({"audit_log": folder}, "is not a file"),
            ({"audit_log": node / "audit"}, "is inside mount"),
            ({"read_timeout": "5"}, "use 5s for seconds, or 5ms"),
            ({"takeover_timeout": "120"}, "use 120s for seconds"),
            ({"quota_backend_bytes": "8"}, "use 8GiB instead, or 8B"),
            ({"raed_timeout": "3s"}, "did you mean read-timeout"))


def each_mistake_is_refused(site):
    starts = site.logged("starting")
    with socket.create_server(("127.0.0.1", site.ports.take())) as port, socket.socket(socket.AF_UNIX) as local:
        local.bind(str(site.folder / "taken"))
        local.listen()
        for changes, text in _mistakes(site, port.getsockname()[1]):
            site.write(**changes)
            check = site.check()
            expect(check.returncode == USAGE and text in check.stderr, f"--check with {changes}: {check}")
    site.write(mount=f"{site.node.mount}d")
    reload = site.reload()
    expect(reload.returncode != 0 and f"mount in {site.file}:3" in reload.stderr, f"it names the line: {reload}")
    site.node.signal(signal.SIGUSR2)
    until(lambda: site.logged("successor_refused") == 1, SECONDS, "a signal is refused, too")
    site.expect_unharmed("after all mistakes")
    expect(site.logged("starting") == starts, "the daemon was not replaced")


def health_warns_until_a_refused_reload_is_corrected(site):
    """The node could not start again with this file. The typo precedes data-dir, by which --reload finds the daemon."""
    def typo():
        save(site.file, f"raed-timeout = 3s\n{load(site.file)}")

    def correct():
        site.write()
        expect(site.reload().returncode == 0 and not findings(site.node, "options"), "a reload ends the finding")

    correct()
    typo()
    expect(site.check().returncode == USAGE and not findings(site.node, "options"), "a check changes nothing")
    for spoil, reload in ((typo, lambda: _run([*site.node.command(), "--reload"])), (site.file.unlink, site.reload),
                          (typo, lambda: site.node.signal(signal.SIGUSR2))):
        spoil()
        reload()
        wait_finding(site.node, "options", "n1")
        expect("the last reload was refused" in site.node.etcfs("status"), "the status has the cause")
        correct()


def a_reload_keeps_the_data_directory(site):
    """The node would begin a new cluster, and show an empty mount."""
    refusals = site.logged("successor_refused")
    site.write(data_dir=f"{site.node.data}a", listen_client_urls=f"http://127.0.0.1:{site.ports.take()}",
               listen_peer_urls=f"tcp://127.0.0.1:{site.ports.take()}")
    reload = site.reload()
    expect(reload.returncode != 0 and "is running with data-dir" in reload.stderr, f"it is refused: {reload}")
    site.node.signal(signal.SIGUSR2)
    until(lambda: site.logged("successor_refused") > refusals, SECONDS, "a signal is refused, too")
    site.expect_unharmed("another data directory")


def a_right_reload_returns_when_the_next_daemon_serves(site):
    """Also with numbers as in etcd, at a port that the running daemon has under another address, and with what the
    messages advise."""
    for changes in ({"election_timeout": "1000", "heartbeat_interval": "100", "read_timeout": "5s"},
                    {"listen_client_urls": f"http://localhost:{site.node.client_port}", "max_request_bytes": "99B"},
                    {"takeover_timeout": "1ms"}, {}):
        served = site.logged("serving")
        site.write(**changes)
        site.install("sleep 0.2")
        reload = site.reload()
        expect(reload.returncode == 0 and site.logged("serving") == served + 1, f"{changes}: {reload}")
    site.expect_unharmed("after right reloads")
    expect(not (site.node.data / "reload").exists(), "the command leaves nothing behind")


def the_former_daemon_returns_if_the_next_one_fails(site):
    """The options become wrong after the check: at once, when the replica opens, when the ports open. Or they go."""
    for line in ("echo raed-timeout = 3s >>", "echo initial-cluster-token = another >>",
                 f"echo listen-metrics-urls = http://localhost:{site.node.peer_port} >>", "rm"):
        site.write()
        site.install(f"{line} {site.file}")
        reload = site.reload()
        expect(reload.returncode != 0 and "could not start" in reload.stderr, f"{line}: {reload}")
        site.expect_unharmed(line)
        expect("the last reload failed" in site.node.etcfs("status", status=None), "the status warns")
        expect(load(f"/proc/{site.node.process.pid}/comm") == "etcfsd\n", "the process has its name")
    site.write()
    site.install()
    expect(site.reload().returncode == 0, "the remedy works")
    expect("reload" not in site.node.etcfs("status", status=None), "the warning is gone")


def a_node_moves_as_the_refusal_advises(site):
    node = site.node
    node.peer_port = site.ports.take()
    node.wait_ready().etcfs("member", "update", "n1", node.peer_url)
    site.right.update(listen_peer_urls=node.peer_url)
    del site.right["initial_cluster"]
    site.write()
    expect(site.reload().returncode == 0, "the reload succeeds")
    socket.create_connection(("127.0.0.1", node.peer_port)).close()


def a_missing_program_ends_nothing(site):
    refusals = site.logged("successor_refused")
    site.node.program.unlink()
    site.node.signal(signal.SIGUSR2)
    until(lambda: site.logged("successor_refused") > refusals, SECONDS, "a missing program is refused")
    save(site.node.program, f'#!/bin/sh\nrm "$0"; exec {BUILDDIR}/etcfsd "$@"\n')
    site.node.program.chmod(0o755)
    reload = _run([BUILDDIR / "etcfsd", "--config-file", site.file, "--reload"])
    expect(reload.returncode == FAILED and "could not start" in reload.stderr, f"it goes after its check: {reload}")
    site.expect_unharmed("without a program")
    reload = _run([BUILDDIR / "etcfsd", "--config-file", site.file, "--reload"])
    expect(reload.returncode == FAILED and "was refused" in reload.stderr, f"the daemon's refusal counts: {reload}")


def a_reload_fails_if_the_daemon_ends(site):
    site.install("exit 7")
    reload = site.reload()
    expect(reload.returncode != 0 and "exited during" in reload.stderr, f"{reload}")
    site.node.process.wait(scaled(SECONDS))
    site.install()
    expect(is_mounted(site.node.mount) and site.check().returncode == 0, "a dead mount is no mistake")


def a_start_only_warns_of_what_earlier_versions_took(site):
    site.node.ensure_stopped()
    site.write(write_timeout="99", backup_dir="~/backup", log_level="debug")
    site.node.options["log_level"] = "info"
    site.node.start().wait_ready()
    status = site.node.etcfs("status", status=None)
    expect("use 99s" in status and "is not expanded" in status, f"the status warns:\n{status}")
    expect(f'option_overridden option="log-level in {site.file}' in load(site.node.log), "the log names a lost line")
    site.node.stop()


def a_duration_needs_a_unit_unless_the_node_already_runs_with_it(site):
    site.node.ensure_stopped()
    site.write(heartbeat_interval="100", election_timeout="1000")
    served = site.logged("serving")
    site.node.start().wait_ready().wait_logged(" serving ", served)  # By then it has written doubtful.options.
    expect(site.check().returncode == 0, "etcd's options need no unit")
    site.write(read_timeout="5000")
    expect(site.check().returncode == USAGE and "5000ms" in site.check().stderr, "a new value is refused")
    save(site.node.data / "doubtful.options", "")  # as release 0.8.0 leaves it
    expect(site.reload().returncode == 0 and site.check().returncode == 0, "an upgrade keeps the value")
    site.node.stop()
    new = _run([BUILDDIR / "etcfsd", "--data-dir", site.folder / "new-node", "--lock-ttl", "20000", "--check"])
    expect(new.returncode == USAGE and "needs a unit" in new.stderr, f"{new}")


def options_that_cannot_be_read_are_tried_again(site):
    """systemd starts no daemon again after status 2 or 3."""
    site.node.ensure_stopped()
    site.node.options["data_dir"] = site.node.data
    site.write(client_socket_group="of-a-name-service")
    for change in (lambda: None, lambda: save(site.file, ""), site.file.unlink, site.file.mkdir):
        change()
        start = _run(site.node.command())
        expect(start.returncode == FAILED, f"{start}")
        expect(site.check().returncode == USAGE, "a check fails as for other mistakes")
    site.file.rmdir()


def the_data_of_an_etcd_is_not_passed_over(site):
    node, data, other = site.node, site.folder / "etcd", f"tcp://127.0.0.1:{site.ports.take()}"
    node.ensure_stopped()
    (data / "member/wal").mkdir(parents=True)
    alone = {"name": "n1", "data_dir": data, "config_file": None, "listen_peer_urls": node.peer_url}
    for changes in ({}, {"initial_cluster_state": "existing"}, {"join": other},
                    {"initial_cluster_state": "existing", "initial_cluster": f"{node.peer},n2={other}"}):
        for words, status in (([], IN_THE_WAY), (["--check"], USAGE)):
            done = _run([*node.command(**alone, **changes), *words])
            expect(done.returncode == status and "etcd data" in done.stderr and "--restore" in done.stderr,
                   f"{done}")
    expect(os.listdir(data) == ["member"], "nothing was added")
    site.write()
    node.start().wait_ready()
    (data / "member").rename(site.folder / "member")
    site.join(node, data_dir=data).wait_ready()
    expect(load(site[2] / "open") == "kept", "the remedy for a node that joins works")


if __name__ == "__main__":
    run(Configured(), each_mistake_is_refused, a_reload_keeps_the_data_directory,
        health_warns_until_a_refused_reload_is_corrected,
        a_right_reload_returns_when_the_next_daemon_serves, the_former_daemon_returns_if_the_next_one_fails,
        a_node_moves_as_the_refusal_advises, a_missing_program_ends_nothing, a_reload_fails_if_the_daemon_ends,
        a_start_only_warns_of_what_earlier_versions_took, options_that_cannot_be_read_are_tried_again,
        a_duration_needs_a_unit_unless_the_node_already_runs_with_it, the_data_of_an_etcd_is_not_passed_over)
