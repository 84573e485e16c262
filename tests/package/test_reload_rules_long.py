#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""What any check and reload must do, for both ways to run a service, under the real systemd.

With `etcfs service add`, the service reads the mount. With `etcfs sync add`, it reads a checked copy. People edit on
the mount in both cases. Each case runs for both ways, and expects the same, except where it asks `is_copy`: no watcher
can keep a saved file from a service that reads it. tests/sync/test_mounted_services.py has the cheap cases for CI.

Everything runs under this machine's systemd (252 on Debian 12), and again under the 257 of Debian 13.
"""

import copy
import functools
import itertools

from bare import Bare
from containers import need_control_groups
from lib.harness import expect, sh
from lib.runner import Group, run_groups
from machines import config_folder

# The service rejects the words `typo` and `crash`, but its check knows only the first.
LOAD = """#!/bin/sh
echo $1 >>/var/log/$NAME
! grep -qs -e typo -e crash $DIR/conf && [ ! -e /run/$NAME.busy ] || exit
[ ! -e /run/$NAME.hangs ] || { sleep 600 & echo $! >/run/$NAME.sleeper; wait; }
cp $DIR/conf /run/$NAME.loaded
"""
UNIT = """[Service]
Environment=NAME={name} DIR={folder}
ExecStart=/bin/sh -c '/opt/load start && exec sleep infinity'
ExecReload=/opt/load reload
{more}
[Install]
WantedBy=multi-user.target
"""
# The service has read its file, but is not ready while /run/NAME.slow exists.
GATE = "ExecStartPost=/bin/sh -c 'while [ -e /run/NAME.slow ]; do sleep 0.5; done'"
NUMBERS = itertools.count(1)


class Way(Bare):
    def __init__(self, is_copy, suite=None, count=1):
        super().__init__(count, suite)
        self.is_copy = is_copy

    def fill(self, root):
        super().fill(root)
        sh("grep -q ^app: etc/group || echo app:x:1998: >>etc/group; rm -f etc/hostname", cwd=root)
        (root / "opt/load").write_text(LOAD, encoding="ascii")
        (root / "opt/load").chmod(0o755)


class Fleet(Way):
    """n1 and n2 are members, and n3 is an observer."""

    def __init__(self, is_copy, suite=None):
        super().__init__(is_copy, suite, 3)

    def start_cluster(self):
        for machine in self.machines:  # `etcfs setup` writes to the place for which it was built
            machine.run(f"mount --bind /etc {config_folder()}")
        self.run("cd /root && etcfs setup n1=10.0.0.1 && systemctl enable --now etcfsd && "
                 "etcfs setup n2=10.0.0.2 && etcfs profile add web /none && etcfs setup --observer web")
        for number, name in (2, "n2"), (3, "web"):
            sh(f"mv {self.machine / 'root'}/etcfs-{name}.setup {self.machines[number - 1] / 'root'}")
            self.on(number).run(f"etcfs setup /root/etcfs-{name}.setup && systemctl enable --now etcfsd")


class Service:
    """A running unit that has been set up in one of the two ways. In its texts, NAME and DIR stand for its own. Its
    files are edited on n1, wherever it runs."""

    def __init__(self, way, *lines, check="! grep -s typo DIR/conf", restarts=False, options="", is_added=True):
        self.way, self.name = way, f"app{next(NUMBERS)}"
        self.saved, self.editor = f"/etc.d/{self.name}", way.on(1)
        self.folder = f"/etc/{self.name}" if way.is_copy else self.saved
        way.install(f"/etc/systemd/system/{self.name}.service",
                    UNIT.format(name=self.name, folder=self.folder, more=self.fill("\n".join(lines))))
        self.editor.run(f"mkdir {self.saved} && echo first >{self.saved}/conf")
        if way.name == "n3":  # A change of its profile makes an observer's watchers run, also those of other cases.
            self.editor.run(f"etcfs profile add web /{self.name}")
        if isinstance(way, Fleet):
            self.wait(f"grep first {self.saved}/conf", "its file has arrived")
        self.run("mkdir DIR && echo first >DIR/conf && " * way.is_copy + "systemctl enable --now NAME")
        self.wait_loaded("first")
        if is_added:
            self.add(check, restarts, options)
            self.wait_state("done")

    def also_on(self, way):
        """The same service, running on another machine, and not yet added there."""
        twin = copy.copy(self)
        twin.way = way
        way.install(f"/etc/systemd/system/{self.name}.service", self.run("cat /etc/systemd/system/NAME.service"))
        twin.run("mkdir DIR && echo first >DIR/conf && " * way.is_copy + "systemctl enable --now NAME")
        return twin

    def fill(self, text):
        return text.replace("NAME", self.name).replace("DIR", self.folder)

    def run(self, command, status=0):
        return self.way.run(self.fill(command), status)

    def wait(self, command, what):
        self.way.wait(self.fill(command), f"{self.name}: {what}")

    def add(self, check, restarts=False, options="", status=0):
        reload = "'systemctl restart NAME'" if restarts else "NAME"
        return self.run(f"cd /root; etcfs sync add --yes DIR --check '{check}' --reload {reload} {options}"
                        if self.way.is_copy else
                        f"cd /root; etcfs service add NAME DIR --check '{check}'{' --restart' * restarts}", status)

    def save(self, text):
        self.editor.run(f"echo {text} >{self.saved}/conf")

    def runs(self):
        return self.run("cat /var/log/NAME").split()

    def report(self):
        return " ".join(self.editor.run(f"etcfs rollout /{self.name}", None).split())

    def wait_state(self, state):
        row = f"^(web/)?{self.way.name} +(sync|watch) .*\\b{state}\\b"
        self.editor.wait(f"etcfs rollout --observers /{self.name} | grep -E '{row}'", f"{self.name} is {state}")
        return self.report()

    def wait_loaded(self, text):
        """Does not run `etcfs rollout`, whose questions make sync try again."""
        self.wait(f"grep -x {text} /run/NAME.loaded && systemctl is-active NAME", f"it runs with '{text}'")

    def change(self, text):
        self.save(text)
        self.wait_loaded(text)
        self.wait_state("done")


def a_good_save_is_checked_and_reloaded_once(way):
    service = Service(way, check="! grep -qx second DIR/conf || echo check >>/var/log/NAME")
    before = service.runs()
    service.save("second")
    service.wait_loaded("second")
    expect(service.runs() == [*before, "check", "reload"], service.runs())
    service.wait_state("done")
    expect(service.runs().count("reload") == before.count("reload") + 1, f"a question only checks: {service.runs()}")


def a_save_on_another_member_is_reloaded_once(fleet):
    a_good_save_is_checked_and_reloaded_once(fleet.on(2))


def an_observer_reloads_once_too(fleet):
    a_good_save_is_checked_and_reloaded_once(fleet.on(3))


def a_typo_is_reported_and_not_reloaded(way):
    service = Service(way)
    before = service.runs()
    service.save("a typo")
    service.wait_state("check_failed")
    said = service.run("etcfs rollout --wait /NAME", 1)  # Without --wait, a slow answer would show as waiting.
    expect("a typo" in said, f"it shows the check's output: {said}")
    expect(service.runs() == before, f"it is not reloaded: {service.runs()}")
    expect(("typo" in service.run("cat DIR/conf")) != way.is_copy, "a program that reads the file at each use")


def a_typo_that_is_saved_during_the_check_never_reaches_the_service(way):
    """Each check passes, and then waits for the next save. The last of these saves is the typo."""
    service = Service(way, check="! grep -s typo DIR/conf && { [ ! -p /run/NAME.gate ] || cat /run/NAME.gate; }")
    service.run("mkfifo /run/NAME.gate")
    service.save("version0")
    for text in "version1", "version2", "version3":
        service.run(f"exec 3>/run/NAME.gate; echo {text} >{service.saved}/conf; mkfifo /run/NAME.new; "
                    "mv /run/NAME.new /run/NAME.gate")
    service.run(f"exec 3>/run/NAME.gate; echo typo >{service.saved}/conf; rm /run/NAME.gate")
    service.wait("etcfs rollout /NAME 2>&1 | grep typo", "the typo is reported")
    expect(service.run("systemctl show -P ReloadResult NAME") == "success\n", "no reload has seen the typo")


def a_mistake_that_no_check_catches_is_reverted_only_by_a_test(way):
    service = Service(way, restarts=True, options="--test true --test-timeout 3s")
    service.save("crash")
    if way.is_copy:
        service.wait("[ $(grep -c start /var/log/NAME) -ge 3 ] && grep -x first DIR/conf && systemctl is-active NAME",
                     "it runs with its previous files again")
    else:
        service.wait_state("reload_failed")


def a_failed_reload_is_repeated(way):
    service = Service(way)
    service.run("touch /run/NAME.busy")
    service.save("second")
    service.wait_state("reload_failed")
    service.run("rm /run/NAME.busy")
    service.wait_loaded("second")


def a_check_that_fails_for_a_local_reason_is_repeated(way):
    service = Service(way, check="[ ! -e /run/NAME.obstacle ]")
    service.run("touch /run/NAME.obstacle")
    service.save("second")
    service.wait_state("check_failed")
    service.run("rm /run/NAME.obstacle")
    service.wait_loaded("second")


def a_failed_service_is_started_although_its_check_needs_it(way):
    service = Service(way, "RuntimeDirectory=NAME", check="ls -d /run/NAME")
    service.run("systemctl kill --signal KILL NAME")
    service.wait("systemctl is-failed NAME", "it has failed")
    service.save("second")
    if way.is_copy:
        service.wait_state("check_failed")
        service.run("etcfs sync pull --check true DIR")
    else:
        expect(f"systemctl restart {service.name}" in service.wait_state("check_failed"), "it advises one command")
        service.run("systemctl is-failed NAME && etcfs undo --yes /NAME")
        service.wait_loaded("first")
        service.save("second")
    service.wait_loaded("second")
    service.wait_state("done")


def a_service_that_dies_of_its_reload_is_started_again(way):
    """To systemd, a service that SIGHUP has ended looks as if it was stopped on purpose."""
    service = Service(way, "ExecReload=", "ExecReload=/bin/kill -HUP $MAINPID", "Restart=on-failure")
    service.change("second")


def a_restart_loop_is_not_done(way):
    service = Service(way, "Restart=on-failure", "RestartSec=1h")
    service.run("systemctl kill --signal KILL NAME")
    expect("keeps failing" in service.wait_state("reload_failed"), "it says why")
    service.change("second")


def a_change_during_a_start_is_loaded_after_it(way):
    service = Service(way, GATE)
    service.run("systemctl stop NAME && touch /run/NAME.slow && : >/var/log/NAME && systemctl start --no-block NAME")
    service.wait("grep start /var/log/NAME && systemctl show -P SubState NAME | grep start-post", "it has begun")
    service.save("second")
    service.wait("grep -x second DIR/conf", "the file is there")
    service.run("! etcfs rollout --wait --timeout 5s /NAME && rm /run/NAME.slow")
    service.wait_loaded("second")
    service.wait_state("done")
    expect(service.runs() == ["start", "reload"], service.runs())


def a_slow_restart_is_neither_repeated_nor_reverted(way):
    """It takes longer than the minute for which systemctl may run."""
    service = Service(way, GATE, "TimeoutStartSec=1h", restarts=True, options="--test 'systemctl is-active NAME'")
    service.run("touch /run/NAME.slow && : >/var/log/NAME")
    service.save("second")
    said = service.run("etcfs rollout --wait --timeout 72s /NAME", 1)
    expect("waiting" in said and "_failed" not in said, said)
    service.run("rm /run/NAME.slow")
    service.wait_state("done")
    expect(service.runs() == ["start"] and service.run("cat DIR/conf") == "second\n", service.runs())


def a_slow_restart_outlasts_its_watcher_and_the_failure_of_another_reload(way):
    service = Service(way, GATE, "TimeoutStartSec=1h", is_added=False)
    restart = "--reload 'systemctl restart NAME'"
    watch = f"systemd-run --unit NAME-watcher /opt/etcfs watch {restart} /NAME"
    other = "--reload 'echo other >>/var/log/NAME.other; test ! -e /run/NAME.fails'"
    service.run(f"etcfs sync add --yes DIR {restart} {other}" if way.is_copy else watch)
    service.wait_state("done")
    service.run("touch /run/NAME.slow /run/NAME.fails && : >/var/log/NAME && : >/var/log/NAME.other")
    service.save("second")
    if way.is_copy:
        service.wait("grep other /var/log/NAME.other", "sync has stopped waiting for the restart")
        service.run("rm /run/NAME.slow")
        service.wait("[ $(grep -c other /var/log/NAME.other) -ge 2 ] && rm /run/NAME.fails", "the other is repeated")
    else:
        service.wait("systemctl show -P SubState NAME | grep start-post", "the restart has begun")
        service.run("systemctl restart NAME-watcher && rm /run/NAME.slow")
    service.wait_state("done")
    expect(service.runs() == ["start"], service.runs())


def the_restarts_of_a_loop_do_not_count_against_its_fix(way):
    service = Service(way, "Restart=on-failure", "RestartSec=3s")
    service.run("touch /run/NAME.busy && systemctl kill --signal KILL NAME")
    service.wait("[ $(systemctl show -P NRestarts NAME) -ge 2 ]", "it is in a loop")
    service.run("printf '[Service]\\nRestartSec=1h\\n' >>/etc/systemd/system/NAME.service && systemctl daemon-reload")
    service.wait("systemctl show -P SubState NAME | grep -x auto-restart", "it waits for its next start")
    service.run("rm /run/NAME.busy")
    service.save("second")
    service.run("etcfs rollout --wait /NAME")
    service.wait_loaded("second")


def a_service_that_has_hit_its_start_limit_is_started_for_its_fix(way):
    service = Service(way, "Restart=on-failure", "[Unit]", "StartLimitIntervalSec=1h", "StartLimitBurst=3")
    service.run("touch /run/NAME.busy && systemctl kill --signal KILL NAME")
    service.wait("systemctl is-failed NAME", "systemd has given up")
    service.run("rm /run/NAME.busy")
    service.save("second")
    service.run("etcfs rollout --wait /NAME && grep -x second /run/NAME.loaded")


def a_service_that_exits_with_143_at_its_stop_stays_stopped(way):
    service = Service(way, "ExecStart=", "ExecStart=/bin/sh -c 'trap \"exit 143\" TERM; /opt/load start; "
                                         "sleep infinity & wait'")
    service.run("systemctl stop NAME && systemctl is-failed NAME")
    service.save("second")
    service.run("etcfs rollout --wait /NAME && grep -x second DIR/conf && ! systemctl is-active NAME")


def a_failed_service_is_not_started_on_a_refused_file(way):
    """The service would accept the file. With a copy, only a local edit can put it in the service's way."""
    service = Service(way, check="! grep -s refused DIR/conf")
    service.run("echo refused >DIR/conf")
    service.wait_state("check_failed")
    service.run("systemctl kill --signal KILL NAME")
    service.wait("systemctl is-failed NAME", "it has failed")
    service.run(f"echo other >{service.saved}/other")
    service.wait("test -e DIR/other", "the other file is there")
    service.run("! etcfs rollout --wait /NAME && ! etcfs rollout --wait /NAME && systemctl is-failed NAME")
    service.run("echo second >DIR/conf")
    service.wait_loaded("second")


def _feed_a_loop(fleet, check, said):
    service = Service(fleet.on(2), is_added=False)
    twin = service.also_on(fleet.on(1))
    for one in service, twin:
        one.add(f"cd DIR; {check}; echo check >>/var/log/NAME", status=None)
    service.save("second")
    for one in service, twin:
        one.way.wait(one.fill("[ $(($(date +%s) - $(stat -c %Y /var/log/NAME))) -gt 12 ]"),
                     "the runs have ended", 150)
    expect(said in service.report(), service.report())


def a_loop_that_several_machines_feed_ends(fleet):
    """Each check writes a file of its own, a common one, and a temporary one."""
    _feed_a_loop(fleet, "date +%N >stamp.$(cat /proc/sys/kernel/hostname); date +%N >new.$$ && mv new.$$ common",
                 "rewrit")


def a_loop_of_new_names_on_several_machines_ends(fleet):
    _feed_a_loop(fleet, "date >log.$(date +%N)", "generated" if fleet.is_copy else "keeps creating")


def _wrap(way, *lines):
    """As in Debian's openvpn.service, the service is only PartOf= the unit that is added."""
    service = Service(way, *lines, "[Unit]", "PartOf=NAME-all.service", is_added=False)
    way.install(f"/etc/systemd/system/{service.name}-all.service",
                "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecReload=/bin/true\n")
    service.run("systemctl start NAME-all && " + ("etcfs sync add --yes DIR --reload NAME-all" if way.is_copy else
                                                  "etcfs service add NAME-all DIR"))
    service.wait_state("done")
    return service


def a_wrapper_stands_for_its_part(way):
    service = _wrap(way, "Restart=on-failure", "RestartSec=1h")
    service.change("second")
    service.run("systemctl kill --signal KILL NAME")
    expect(f"{service.name}.service keeps failing" in service.wait_state("reload_failed"), "the part is named")
    service.save("crash")
    service.wait("[ $(grep -c start /var/log/NAME) -ge 2 ] && ! etcfs rollout --wait /NAME", "its restart fails")
    service.change("third")


def a_part_that_dies_of_its_reload_is_started_again(way):
    _wrap(way, "ExecReload=", "ExecReload=/bin/kill -HUP $MAINPID").change("second")


def a_oneshot_unit_is_run(way):
    service = Service(way, is_added=False)
    service.run("systemctl stop NAME")
    way.install(f"/etc/systemd/system/{service.name}.service",
                f"[Service]\nType=oneshot\nEnvironment=NAME=%N DIR={service.folder}\nExecStart=/opt/load start\n")
    service.run("systemctl daemon-reload")
    service.add("true", restarts=not way.is_copy)  # `service add` insists on that for a unit that cannot reload
    service.save("second")
    service.run("etcfs rollout --wait /NAME && grep -x second /run/NAME.loaded")
    service.save("crash")
    service.wait_state("reload_failed")


def a_stopped_service_stays_stopped(way):
    service = Service(way)
    service.run("systemctl stop NAME")
    service.save("second")
    service.run("etcfs rollout --wait /NAME && grep -x second DIR/conf && ! systemctl is-active NAME")


def nothing_is_restarted_for_the_same_contents(way):
    service = Service(way, restarts=True)
    before = service.runs()
    service.run(f"cd {service.saved}; echo draft >.conf.swp; rm .conf.swp; touch conf; echo first >conf; "
                "etcfs rollout --wait /NAME")
    expect(service.runs() == before, service.runs())


def a_service_that_rewrites_its_own_file_is_reported_and_left_alone(way):
    service = Service(way, "ExecReload=/bin/sh -c 'date +%%N >DIR/stamp'", is_added=False)
    service.add("true")
    service.save("second")
    service.wait("etcfs rollout /NAME 2>&1 | grep 'NAME/stamp.*rewrit'", "the report names the file")
    before = len(service.runs())
    service.save("third")
    service.wait_loaded("third")
    service.wait("etcfs rollout /NAME 2>&1 | grep 'NAME/stamp.*rewrit'", "the file is still reported")
    expect(len(service.runs()) <= before + 2, f"the runs have ended: {service.runs()}")


def a_reload_that_hangs_fails_after_a_minute(way):
    service = Service(way, "TimeoutStartSec=1h")
    service.run("touch /run/NAME.hangs")
    service.save("second")
    service.wait("etcfs rollout /NAME 2>&1 | grep 'reload.*timed out'", "the reload is named")
    before = service.runs()
    service.run("rm /run/NAME.hangs && kill $(cat /run/NAME.sleeper)")
    service.wait_state("done")
    expect(service.runs() == before, f"it is not repeated, because it has succeeded after all: {service.runs()}")


def a_second_directory_does_not_silently_end_the_first(way):
    service = Service(way)
    said = service.run("mkdir /etc.d/NAME-more && " + ("etcfs sync add /etc/NAME-more --reload NAME" if way.is_copy else
                                                       "etcfs service add NAME /NAME-more"))
    if f"/{service.name} is no longer watched" not in said:
        service.change("second")


def a_check_that_needs_the_callers_shell_causes_a_warning(way):
    service = Service(way, is_added=False)
    service.run("ln -s /bin/true /root/NAME")
    for check in "./NAME", "$HOME/NAME":
        expect("warning: the check" in service.add(check), f"{check} cannot work in a unit")
    said = service.add("/root/NAME")
    expect("warning: the check" not in said, f"an absolute path works: {said}")


def a_restored_file_is_newer_than_the_one_that_it_replaces(way):
    """At a reload, BIND skips a zone whose modification time has not advanced."""
    service = Service(way)
    revision = service.run("cat /etc.d/.etcfs/revision").strip()
    service.change("second")
    service.run(f"touch -r DIR/conf /run/NAME.time && etcfs restore --yes --at {revision} /NAME")
    service.wait_loaded("first")
    service.run("test DIR/conf -nt /run/NAME.time")


def a_file_of_the_services_group_arrives_or_the_advice_keeps_it(way):
    service = Service(way)
    service.run(f"umask 027; setpriv --regid app --clear-groups sh -c 'echo secret >{service.saved}/key'")
    if way.is_copy:
        said = service.wait_state("held") + service.run("etcfs sync | grep -A 99 DIR", None)
        expect("chown root:root" in said and f"push {service.folder}" not in said, said)
        service.run(f"chown root:root {service.saved}/key")
        service.wait("chgrp app DIR/key", "the file is installed")
    service.wait_state("done")
    expect(service.run("stat -c %G DIR/key; cat DIR/key") == "app\nsecret\n", "the service can read it")


def a_directory_can_be_empty_and_the_service_can_be_installed_later(way):
    service = Service(way, is_added=False)
    service.run(f"systemctl stop NAME && rm -r DIR && mkdir -p {service.saved} && rm -f {service.saved}/conf")
    if way.is_copy:
        service.run("mv /etc/systemd/system/NAME.service /root/NAME.unit && systemctl daemon-reload")
    service.add("/opt/NAME-check", status=int(way.is_copy))  # sync reports a hold
    service.save("second")
    service.wait_state("check_failed")
    service.run("ln -s /bin/true /opt/NAME-check")
    if way.is_copy:
        service.run("mv /root/NAME.unit /etc/systemd/system/NAME.service && systemctl daemon-reload")
    service.wait("grep -x second DIR/conf", "the file is there")
    service.run("systemctl start NAME")
    service.wait_loaded("second")
    service.wait_state("done")


def a_boot_reloads_nothing_and_only_a_copy_survives_a_typo(way):
    """Like `sshd -t`, the check of the mistyped service needs a directory that goes when the service fails."""
    reloaded, restarted = Service(way), Service(way, restarts=True)
    mistyped = Service(way, "RuntimeDirectory=NAME", check="ls -d /run/NAME && ! grep -s typo DIR/conf")
    for service in reloaded, restarted:
        service.change("second")
    mistyped.save("typo")
    mistyped.wait_state("check_failed")
    way.run("rm /var/log/app*")
    way.reboot()
    for service in reloaded, restarted:
        service.wait_state("done")
        expect(service.runs() == ["start"], service.runs())
    if way.is_copy:
        mistyped.wait_loaded("first")
    else:
        mistyped.wait("systemctl is-failed NAME", "it cannot start")
    mistyped.run("etcfs undo --yes /NAME")
    mistyped.wait_loaded("first")


SIDE_BY_SIDE = (a_reload_that_hangs_fails_after_a_minute, a_slow_restart_is_neither_repeated_nor_reverted,
                a_slow_restart_outlasts_its_watcher_and_the_failure_of_another_reload,
                a_change_during_a_start_is_loaded_after_it, the_restarts_of_a_loop_do_not_count_against_its_fix,
                a_service_that_has_hit_its_start_limit_is_started_for_its_fix,
                a_service_that_exits_with_143_at_its_stop_stays_stopped,
                a_failed_service_is_not_started_on_a_refused_file, a_good_save_is_checked_and_reloaded_once,
                a_typo_is_reported_and_not_reloaded, a_typo_that_is_saved_during_the_check_never_reaches_the_service,
                a_mistake_that_no_check_catches_is_reverted_only_by_a_test, a_failed_reload_is_repeated,
                a_check_that_fails_for_a_local_reason_is_repeated,
                a_failed_service_is_started_although_its_check_needs_it,
                a_service_that_dies_of_its_reload_is_started_again, a_restart_loop_is_not_done,
                a_wrapper_stands_for_its_part, a_part_that_dies_of_its_reload_is_started_again, a_oneshot_unit_is_run,
                a_stopped_service_stays_stopped, nothing_is_restarted_for_the_same_contents,
                a_service_that_rewrites_its_own_file_is_reported_and_left_alone,
                a_second_directory_does_not_silently_end_the_first,
                a_check_that_needs_the_callers_shell_causes_a_warning,
                a_restored_file_is_newer_than_the_one_that_it_replaces,
                a_file_of_the_services_group_arrives_or_the_advice_keeps_it,
                a_directory_can_be_empty_and_the_service_can_be_installed_later)
GROUPS = ((Way, SIDE_BY_SIDE), (Way, [a_boot_reloads_nothing_and_only_a_copy_survives_a_typo]),
          (Fleet, [a_save_on_another_member_is_reloaded_once, an_observer_reloads_once_too,
                   a_loop_that_several_machines_feed_ends, a_loop_of_new_names_on_several_machines_ends]))

if __name__ == "__main__":
    run_groups(*(Group(functools.partial(site, way == "sync", suite), *cases, label=f"{way}{ending}", jobs=3)
                 for suite, ending in ((None, ""), ("trixie", "-trixie")) for way in ("watcher", "sync")
                 for site, cases in GROUPS),
               needs=["systemctl", "ip", "nsenter", "unshare", "mmdebstrap"], prepare=need_control_groups)
