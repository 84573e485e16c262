# SPDX-License-Identifier: Apache-2.0
"""The recipes for other programs, from docs/software.md and docs/mount-services.md. Each is pasted from its page. Then
another machine changes a file, and the program must follow. docs/files.md only names the way for sudo, SSH keys and
cron through the local copy, so those commands are here.

The cases need a cluster of site[1] and site[2], with the files that Debian's packages of these programs have. They run
on small machines (test_recipes.py), and with systemd and the package (test_packages_long.py).
"""

import shlex

from lib.harness import expect, until
from manual import Page, confirmed, paste

SOFTWARE, MOUNTED, SECONDS = Page("docs/software.md"), Page("docs/mount-services.md"), 60
LOGIN = "ssh -F none -i /root/anna -o BatchMode=yes -o StrictHostKeyChecking=no anna@127.0.0.1 echo logged in"
RULES = "/usr/bin/sudo --list --other-user anna"

IMPORT_NGINX = "etcfs import /etc/nginx --to /nginx"
LINK_NGINX = """mv -T /etc/nginx /etc/nginx.local && ln -s /etc.d/nginx /etc/nginx
etcfs service add nginx /etc.d/nginx --check 'nginx -t'"""
MAKE_COPY = """echo 'copy-to = /var/lib/etcfs-copy' >> /etc/etcfsd.conf
systemctl reload etcfsd"""
SUDO_READS_COPY = """mkdir -p /etc.d/sudoers.d
echo '@includedir /var/lib/etcfs-copy/files/sudoers.d' > /etc/sudoers.d/etcfs
chmod 440 /etc/sudoers.d/etcfs"""
SSH_READS_COPY = """mkdir -p /etc.d/ssh/keys
cat > /etc/ssh/sshd_config.d/etcfs.conf <<'END'
AuthorizedKeysCommand /bin/cat /var/lib/etcfs-copy/files/ssh/keys/%u
AuthorizedKeysCommandUser root
END
systemctl reload ssh"""
CRON_READS_COPY = """mkdir -p /etc.d/cron.d
timeout 60 sh -c 'until [ -d /var/lib/etcfs-copy/files/cron.d ]; do sleep 1; done'
echo '/var/lib/etcfs-copy/files/cron.d /etc/cron.d none bind,nofail' >> /etc/fstab
mount /etc/cron.d"""
ADMIT_ANNA = """cat anna.pub >> /etc.d/ssh/keys/anna
echo 'anna ALL=(ALL) ALL' > anna.sudo
visudo -c -f anna.sudo && install -m 440 anna.sudo /etc.d/sudoers.d/anna"""


def block(page, section, begin):
    """The text of the block that begins so. The machines of a test need not take turns for a minute."""
    return page.take(section, begin, begin)[0].text.replace("60s", "1s")


def wait_for(machine, command, text):
    until(lambda: text in machine.run(command, None), SECONDS, f"{machine.name}# {command}: {text}")


def expect_served(site, text, path="/etc.d/sites/test.conf"):
    site[1].run(f"echo 'server {{ listen 127.0.0.1:8080; return 200 {text}; }}' >{path}")
    wait_for(site[2], "curl -s http://127.0.0.1:8080/", text)


def nginx_starts_from_its_checked_copy_despite_a_typo(site):
    site[2].run("systemctl start nginx")
    wait_for(site[2], "test -s /run/nginx.pid && echo started", "started")  # before that, a reload would end it
    path = "/etc.d/nginx/conf.d/test.conf"
    paste(site[2], block(SOFTWARE, "A checked copy", "etcfs sync add"))
    expect_served(site, "from-the-copy", path)
    site[1].run(f"echo typo >>{path}")
    wait_for(site[1], "etcfs rollout /nginx", "check_failed")
    site[2].run("systemctl restart nginx")
    wait_for(site[2], "curl -s http://127.0.0.1:8080/", "from-the-copy")
    expect_served(site, "corrected", path)
    site[2].run("etcfs sync remove /etc/nginx && rm -r /etc.d/nginx /etc/nginx/conf.d/test.conf")


def nginx_follows_the_files_of_another_machine(site):
    site[2].run("systemctl start nginx")
    wait_for(site[2], "test -s /run/nginx.pid && echo started", "started")  # before that, a reload would end it
    folder = "/etc/systemd/system/etcfs-reload@nginx.service.d"
    site[2].run(f"mkdir -p {folder} && "
                f"echo {shlex.quote(block(MOUNTED, 'Reloading a service', '[Service]'))} >{folder}/override.conf")
    paste(site[2], block(MOUNTED, "Reloading a service", "mkdir"))
    expect_served(site, "by-the-include")
    said = site[2].run("echo typo >/root/bad && etcfs apply /root/bad --to /sites/bad.conf", 1)
    expect("bad.conf" in said and "nothing was changed" in said, f"a command runs the check first: {said}")
    # On a fast machine, the typo would be one edit with the mkdir above. A second save of a file always begins an edit.
    site[2].run("echo '# fine' >/etc.d/sites/bad.conf && echo typo >/etc.d/sites/bad.conf")
    for command in ("etcfs rollout /sites", "etcfs health"):
        for text in ("bad.conf", "the edits that"):
            wait_for(site[1], command, text)
    paste(site[2], confirmed(block(MOUNTED, "Bad edits", "etcfs undo")))
    site[1].run("etcfs rollout --wait /sites")
    expect("nginx -t" in site[2].run("etcfs service"), "the service is listed")
    site[2].run(f"etcfs service remove nginx && rm {folder}/override.conf && rmdir {folder} && "
                "! grep -rs etcfs /etc/systemd/system/nginx.service.d")


def nginx_follows_a_linked_directory_and_leaves_it(site):
    paste(site[1], IMPORT_NGINX)
    for text in ("by-the-link", "after-the-return"):
        paste(site[2], LINK_NGINX)
        expect_served(site, text, "/etc.d/nginx/conf.d/test.conf")
        paste(site[2], block(MOUNTED, "Links into the mount", "etcfs service remove"))
        site[2].run("test ! -L /etc/nginx && diff -r /etc/nginx /etc.d/nginx && rm -r /etc/nginx.local")


def a_command_reloads_nginx(site):
    site[2].run(f"{block(MOUNTED, 'Reloading a service', 'etcfs watch')} >/dev/null 2>&1 & echo $! >/run/watch.pid")
    for text in ("first-by-command", "second-by-command"):
        expect_served(site, text)
    site[2].run("kill $(cat /run/watch.pid)")


def a_user_logs_in_and_has_sudo_also_without_the_daemon(site):
    machine = site[2]
    machine.run("useradd --password '*' anna && ssh-keygen -q -t ed25519 -N '' -f /root/anna && systemctl start ssh")
    wait_for(machine, LOGIN, "Permission denied")  # before sshd answers, a reload would end it
    for commands in (MAKE_COPY, SUDO_READS_COPY, SSH_READS_COPY):
        paste(machine, commands)
    machine.run("visudo --check")
    wait_for(machine, LOGIN, "Permission denied")
    expect("not allowed" in machine.run(RULES, None), "anna has no rule yet")
    site[1].run(f"echo '{machine.run('cat /root/anna.pub').strip()}' >anna.pub")
    paste(site[1], ADMIT_ANNA)
    for then in ("systemctl stop etcfsd", "systemctl start etcfsd"):
        wait_for(machine, LOGIN, "logged in")
        wait_for(machine, RULES, "(ALL) ALL")
        machine.run(then)


def a_job_of_cron_runs_on_one_machine(site):
    """This calls the job as cron does, which would take a minute. tests/mount/files/test_software.py waits for cron."""
    paste(site[1], MAKE_COPY)
    for number in (1, 2):
        paste(site[number], CRON_READS_COPY)
    for_synced = block(SOFTWARE, "Running a cron job on only one machine", "install")  # as it is: test_sync_long.py
    # If a real cron started the job first, `--once` would skip the runs below. So the job is due on 30 February.
    paste(site[1], for_synced.replace("/etc/cron.d/", "/etc.d/cron.d/").replace("* * * * *", "0 0 30 2 *"))
    for machine in (site[1], site[2]):
        wait_for(machine, "cat /etc/cron.d/report", "make-report")
        path, job = machine.run("cat /etc/cron.d/report").splitlines()
        *_, user, command = job.split(maxsplit=6)
        expect(user == "root" and machine.run("stat -c %U:%a /etc/cron.d/report") == "root:644\n", "cron accepts it")
        machine.run("mkdir -p /opt/bin && echo 'echo made >>/etc.d/reports' >/opt/bin/make-report && "
                    f"chmod +x /opt/bin/make-report && env -i {path}:/opt/bin sh -c {shlex.quote(command)}")
    expect(site[1].run("cat /etc.d/reports") == "made\n", "the job ran once")


CASES = (nginx_starts_from_its_checked_copy_despite_a_typo, nginx_follows_the_files_of_another_machine,
         a_command_reloads_nginx, nginx_follows_a_linked_directory_and_leaves_it,
         a_user_logs_in_and_has_sudo_also_without_the_daemon, a_job_of_cron_runs_on_one_machine)
