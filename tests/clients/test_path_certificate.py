#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A certificate from `etcfs cert user NAME --path PATH`: what its holder can do with the commands, and what not."""

import contextlib
import json
import os

import path_requests
from lib.harness import expect, load, sh
from lib.runner import Group, run_groups
from path_site import Site

OUTSIDE = "it is only for deploying files to /nginx, /sites/blog"
QUOTA = 1 << 20
SITE = """mkdir -p nginx/sites; echo one >nginx/nginx.conf; echo key >nginx/secret; chown root:redis nginx/secret
chmod 640 nginx/secret; ln -s /usr/share/nginx/modules nginx/modules"""


def begin(site, script="true"):
    """An empty cluster with the directory /nginx. The script runs on the mount, as root."""
    site[1].etcfs("del", "--yes", "--recursive", "/", status=None)
    sh(f"umask 022; mkdir nginx && {script}", site[1].mount)
    site.pipeline("rm -rf new out; mkdir new")


@contextlib.contextmanager
def serving(site, script=SITE, options="--check '! grep -r typo /etc/nginx'", path="/etc/nginx"):
    site.pipeline("rm -rf new out; mkdir new")
    with site.syncing(2, script, options, path) as machines:
        yield machines


def a_pipeline_deploys_and_takes_it_back(site):
    with serving(site) as (_, server):
        good = site.revision()
        site.pipeline("etcfs export /nginx out; echo two >out/nginx.conf; echo site >out/sites/a; rm out/secret;"
                      "ln -s /etc/nginx/sites/a out/enabled; ln -s ../nginx.conf out/sites/main;"
                      "etcfs apply --yes --delete --message Second --to /nginx out; etcfs rollout --wait /nginx")
        expect(server.text("nginx/sites/a") == "site\n" and not (server / "nginx/secret").exists(), "it is installed")
        said = site.pipeline(f"etcfs log -p /nginx; etcfs diff {good} now /nginx", status=1)
        expect("webci" in said and "Second" in said and "\n-key" in said and said.count("\n+two") == 2, said)
        site.pipeline("etcfs undo --yes /nginx; etcfs rollout --wait /nginx")
        expect(server.owner("nginx/secret") == "root:redis", "the file has its owner back")
        site.pipeline("etcfs put /nginx/conf.d/new value; EDITOR='sed -i s/key/new/' etcfs edit /nginx/secret;"
                      "echo more >new/file; ln new/file new/twin; etcfs import --yes --to /nginx/more new;"
                      "etcfs del /nginx/modules; etcfs rollout --wait /nginx")
        found = [server.text(f"nginx/{name}") for name in ("conf.d/new", "secret", "more/twin")]
        expect(found == ["value", "new\n", "more\n"], f"sync installs what put, edit and import write: {found}")
        site.pipeline(f"etcfs restore --yes --at {good} /nginx; etcfs rollout --wait /nginx")
        expect(sorted(os.listdir(server / "nginx")) == ["modules", "nginx.conf", "secret", "sites"], "it is restored")
        expect(not site[1].logged("client_refused user=webci call"), "these commands call nothing that is refused")
        for words in "edit /nginx/nginx.conf", "rollout --wait /nginx":
            said = site.pipeline(f"EDITOR='sed -i s/one/typo/' etcfs {words}", status=1)
            expect("nginx.conf:typo" in said, f"{words} shows the output of its own check: {said}")


def the_output_of_a_wider_check_is_hidden(site):
    script = "mkdir -p sites/blog sites/shop; echo s3cret >sites/shop/key; chmod 700 sites/shop"
    with serving(site, script, "--check 'cat /etc/sites/shop/key; ! grep -r typo /etc/sites'", "/etc/sites") as servers:
        site.pipeline("etcfs put /sites/blog/a good; etcfs rollout --wait /sites/blog")
        expect(servers[1].text("sites/blog/a") == "good", "the pipeline has waited")
        said = site.pipeline("etcfs put /sites/blog/a typo; etcfs rollout --wait /sites/blog", status=1)
        expect("only an administrator can see" in said and "s3cret" not in said and "shop" not in said, said)
        expect("s3cret" in site.pipeline("etcfs rollout /sites/blog", 1, "admin"), "an administrator sees it")
        site.pipeline("etcfs undo --yes /sites/blog; etcfs rollout --wait /sites/blog")
        site[1].etcfs("rollout", "plan", "/sites", "--stages", "1,ask,all", "--bake", "0s")
        site[1].etcfs("put", "/sites/shop/key", "s3cret 2")
        for words in "promote --all /sites", "abort /sites", "plan /sites/blog --stages 1,all", "--forget /sites/blog":
            expect("permission denied" in site.pipeline(f"etcfs rollout {words}", status=1), f"it cannot {words}")
        said = site.pipeline("etcfs put /sites/blog/a typo; etcfs rollout --wait /sites/blog", status=1)
        expect("reverted" in said and "s3cret" not in said and "shop" not in said, said)
        expect(b"shop" in site.ask("admin", "Node.plans", {"path": "/sites/blog"}).data, "the plan names that file")


def missing_directories_above_the_path_are_plain(site):
    begin(site)
    site.pipeline("etcfs put /sites/blog/a one; etcfs del --yes -r /sites/blog")
    begin(site)
    site.pipeline("chmod 700 new; echo one >new/a; etcfs apply --to /sites/blog new")
    expect(sh("stat -c %a:%u sites sites/blog", site[1].mount).split() == ["755:0", "700:0"], "both are root's")
    os.chmod(site[1] / "sites", 0o700)
    site.pipeline("etcfs put /sites/blog/b two; etcfs undo --yes /sites/blog; etcfs export /sites/blog out")
    expect(os.listdir(site.work / "out") == ["a"], "a private directory above the path is no obstacle")
    site.refuses("etcfs ls /sites", OUTSIDE)


def other_paths_are_as_for_any_certificate(site):
    begin(site, "mkdir sudoers.d nginx-old && echo hello >motd && install -m 600 motd nginx-old/key")
    expect(site.pipeline("etcfs get /motd") == "hello\n", "it reads a world-readable file")
    for words in ("put /sudoers.d/ci x", "put /nginx-old/new x", "get /nginx-old/key", "del /motd", "backup ./out",
                  "apply --yes --to / new", "import --yes --to /sudoers.d new", "restore --yes --at 3 /",
                  "compact --yes 3", "rollout /sudoers.d", "member add n9 https://127.0.0.1:1",
                  "put --ttl 1m /nginx/leased x"):
        site.refuses(f"touch new/a; etcfs {words}", OUTSIDE)


def a_wider_edit_is_undone_only_inside(site):
    begin(site, "mkdir sudoers.d && mkdir -m 700 closed && echo s3cret >closed/hidden && echo old >nginx/a")
    source = site.folder / "wide"
    sh(f"mkdir -p {source}/nginx {source}/sudoers.d {source}/closed && cd {source} && chmod 700 closed &&"
       "echo new | tee nginx/a sudoers.d/a closed/b")
    site[1].etcfs("apply", "--yes", "--message", "about s3cret", source)
    site.refuses("etcfs undo --yes /", "permission denied")
    site.pipeline(f"etcfs undo --yes --edit {site.revision()} /nginx")
    expect([load(site[1] / name) for name in ("nginx/a", "sudoers.d/a", "closed/b")] == ["old\n", "new\n", "new\n"],
           "only its own file is back")
    os.rename(site[1] / "closed/hidden", site[1] / "nginx/moved")
    said = site.pipeline(f"etcfs log --json /nginx; etcfs log; etcfs undo --yes --edit {site.revision()} /nginx")
    expect("hidden" not in said and "about s3cret" not in said, f"the log tells nothing of other paths: {said}")
    expect(os.listdir(site[1] / "closed") == ["b"], "the undo of a rename has not written outside")


def links_do_not_lead_outside(site):
    begin(site, "echo rule >sudoers && ln sudoers nginx/linked")
    site.refuses("etcfs put /nginx/linked mine", "hard link outside")
    site.pipeline("echo mine >new/linked; etcfs apply --to /nginx new")
    expect(load(site[1] / "sudoers") == "rule\n", "a deployment replaces only its own name of the file")
    for target in "../sudoers", "/etc/shadow", "/etc/nginx/../shadow", "/etc/nginx-old", "up/..", "../nginx/linked":
        site.refuses(f"ln -sfn {target} new/link; etcfs apply --to /nginx new", "symbolic link")


def files_get_no_privileges(site):
    begin(site, "install -m 4755 /dev/null nginx/program && install -o 33 -g 33 /dev/null nginx/cache")
    site.refuses("etcfs put /nginx/program code", "setuid")
    for change, reason in (("chmod u+s a", "setuid"), ("chmod g+s a", "setgid"), ("chown 34 a", "owner"),
                           ("chgrp 34 a", "owner"), ("mknod b c 1 3", "device"), ("mkfifo b", "special")):
        sh(f"rm -f a b && touch a && {change} && chmod o+r a", site.work / "new")
        for words in "import --yes", "apply --archive", "apply --archive --dry-run":
            site.refuses(f"etcfs {words} --to /nginx/new new", reason)
    sh("rm -f a b && install -o 33 -g 33 /dev/null a", site.work / "new")
    site.pipeline("etcfs import --yes --to /nginx/new new")
    expect(os.stat(site[1] / "nginx/new/a").st_uid == 33, "an owner that is in use is kept")


def its_paths_count_while_etcd_users_are_enabled(site):
    begin(site, "echo hello >motd")
    site.admin("Auth.UserAdd", name="root", options={"no_password": True})
    site.admin("Auth.UserGrantRole", user="root", role="root")
    site.admin("Auth.AuthEnable")
    try:
        said = site.pipeline("echo one >new/a; etcfs apply --to /nginx new; etcfs put /nginx/b two; etcfs log /nginx;"
                             "etcfs undo --yes /nginx; etcfs rollout /nginx; etcfs export /nginx out")
        expect("webci" in said and os.listdir(site.work / "out") == ["a"], said)
        site.pipeline("etcfs get /motd", status=1)
    finally:
        site.admin("Auth.AuthDisable")
        site.admin("Auth.UserDelete", name="root")


def cert_user_checks_its_paths(site):
    for path in "/", "nginx", "/a/../b", "/a//b", "/etcfs-users/x", "/etcfs-rollouts", "/etcfs-crl.pem", "/registry":
        site.cert(f"user bad --path {path}", status=2)
    site.cert("user bad --path /nginx --admin", status=2)
    for path in "/sudoers.d", "/ssh", "/ssh/keys", "/cron.d", "/app/authorized_keys":
        expect("--yes" in site.cert(f"user bad --path /nginx --path {path}", status=1), f"it asks about {path}")
    site.cert("user server --path /nginx", status=1)
    site.cert("node webci", status=1)
    expect(not (site.ca / "bad").exists(), "no certificate was issued")
    site.cert("user keys --path /ssh/keys --yes")


def a_renewal_keeps_the_paths(site):
    def paths():
        return [(one["kind"], one["paths"]) for one in json.loads(site.cert("list --json"))["certificates"]
                if one["name"] == "ci" and one["current"]]
    site.cert("user ci --admin")
    expect("revoke" in site.cert("user ci --path /app/ --path /web"), "the administrator's certificate is still valid")
    for words in "renew ci", "user ci":
        expect("revoke" not in site.cert(words) and paths() == [("user", ["/app", "/web"])], f"{words}: {paths()}")
    expect("user:/app,/web" in site.cert("list"), "the list shows them")
    expect("revoke" in site.cert("user ci --path /web") and paths() == [("user", ["/web"])], "--path replaces them")


def many_requests_load_the_certificate_once(site):
    begin(site)
    site.pipeline("mkdir many; for text in old new; do for n in $(seq 20); do echo $text >many/$n; done;"
                  "etcfs apply --yes --to /nginx/many many; done")
    said = site.pipeline("strace --trace=openat --output=trace etcfs log -p /nginx/many; grep -c user.key trace")
    expect(said.count("\n+new") == 20 and said.endswith("\n1\n"), said)


def it_cannot_use_the_reserve_for_revocations(site):
    begin(site, "echo rule >sudoers")
    for size in 50000, 500:
        site.pipeline(f"head -c {size} /dev/zero >out; n=0;"
                      f"while etcfs put /nginx/{size}-$n - <out; do n=$((n+1)); done")
    stored = sum(path.stat().st_size for path in (site[1] / "nginx").iterdir())
    expect(QUOTA // 2 < stored <= QUOTA, f"it has stored {stored} bytes")
    site[1].etcfs("put", "/sudoers", "# rule" + 2000 * " ")


CASES = (a_pipeline_deploys_and_takes_it_back, the_output_of_a_wider_check_is_hidden,
         missing_directories_above_the_path_are_plain, other_paths_are_as_for_any_certificate,
         a_wider_edit_is_undone_only_inside, links_do_not_lead_outside, files_get_no_privileges,
         its_paths_count_while_etcd_users_are_enabled, cert_user_checks_its_paths, a_renewal_keeps_the_paths,
         many_requests_load_the_certificate_once)

if __name__ == "__main__":
    run_groups(Group(lambda: Site(2), *CASES, *path_requests.cases_of([1], 2000)),
               Group(lambda: Site(1, quota_backend_bytes=QUOTA), it_cannot_use_the_reserve_for_revocations),
               needs=["setpriv", "strace", "unshare"])
