/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/command_table.h"

#include <stddef.h>

/* The rows of a group are next to each other. */
const struct command commands[] = {
    {"Files", "get", "KEY", 1, 1, "Lart", "print a file, or the value of a key",
     "Prints the contents of a file in the cluster. The file a/b on the mount has the key /a/b. To\n"
     "see an older version, pass --at or --revision; etcfs restore --help explains WHEN. etcfs cat is\n"
     "an alias of this command.\n"
     "\n"
     "Examples\n"
     "  etcfs get /nginx/site.conf\n"
     "  etcfs get --at -10m /nginx/site.conf\n"
     "  etcfs get /nginx/site.conf --revision 41 > site.conf.old\n",
     command_get},
    {"Files", "put", "KEY [VALUE]", 1, 2, "et", "create or overwrite a file or key",
     "Sets KEY to VALUE, or to standard input if VALUE is missing or '-'. An existing file keeps its\n"
     "mode and owner. With --ttl, the key expires unless you put it again in time, which lets a\n"
     "service register itself. With --lease, the key is deleted when that lease expires.\n"
     "\n"
     "KEY cannot be a directory, a symbolic link, a special file, or a path below a file. A key that\n"
     "does not start with '/' is created with a warning, because it is not visible on the mount.\n"
     "\n"
     "Examples\n"
     "  mkdir -p /etc.d/services/web    # or the directory disappears with its last file\n"
     "  etcfs put --ttl 30s /services/web/$(hostname) 10.0.0.4:80\n"
     "  etcfs put /motd 'Back at noon.'\n"
     "  etcfs put /nginx/site.conf < site.conf\n",
     command_put},
    {"Files", "del", "KEY", 1, 1, "Rt", "delete a file, directory or key",
     "Deletes KEY on all machines. A directory (KEY with a trailing '/') must be empty, unless you\n"
     "pass --recursive. Up to 10,000 keys are deleted atomically; a larger tree takes several\n"
     "revisions, in reverse order of the keys. etcfs rm is an alias of this command.\n"
     "\n"
     "Examples\n"
     "  etcfs del /motd\n"
     "  etcfs del --recursive /nginx\n",
     command_del},
    {"Files", "ls", "[DIRECTORY]", 0, 1, "Larlt", "list a directory",
     "Lists DIRECTORY, or / by default. Subdirectories are shown with a trailing slash. To list a\n"
     "directory as it was in the past, pass --at or --revision; etcfs restore --help explains WHEN.\n"
     "\n"
     "Examples\n"
     "  etcfs ls /nginx\n"
     "  etcfs ls --long /\n"
     "  etcfs ls --at yesterday /nginx\n",
     command_ls},
    {"Files", "edit", "PATH", 1, 1, "Cmt", "edit a file or directory, and save it atomically",
     "Opens a temporary copy of a file or directory in your editor ($VISUAL, $EDITOR or vi), and\n"
     "saves all your changes in one revision when the editor exits. Files keep their mode and owner,\n"
     "and a missing file is created. In a directory, your editor's backup files are saved too.\n"
     "\n"
     "If the editor fails, or someone else changes the same files in the meantime, nothing is saved,\n"
     "and etcfs tells you where to find your copy. See PRIVATE COPIES in etcfs(1).\n"
     "\n"
     "Examples\n"
     "  etcfs edit -m 'More workers' /nginx/site.conf\n"
     "  etcfs edit --check 'nginx -t' /nginx/site.conf\n"
     "  EDITOR='code --wait' etcfs edit /nginx\n",
     command_edit},
    {"Files", "watch", "[KEY]", 0, 1, "Lv", "print changes as they happen, or run a command on each",
     "Prints every change at or below KEY (default: all keys) until you interrupt it. Each line ends\n"
     "with the user who made the change, or with the new value if the output is a pipe.\n"
     "\n"
     "To reload a service when its files change, pass --exec with a shell command or --reload with a\n"
     "systemd unit. The command runs once at startup, and then whenever the files have changed and\n"
     "been quiet for half a second. Symbolic links are followed. If etcfsd stops or crashes, watch\n"
     "waits for it and runs the command again. See RELOADING SERVICES in etcfs(1).\n"
     "\n"
     "Examples\n"
     "  etcfs watch /nginx\n"
     "  etcfs watch --json | jq -r '.change.events[].record.key'\n"
     "  etcfs watch --exec 'nginx -t && nginx -s reload' --spread 60s /nginx\n",
     command_watch},
    {"Files", "lock", "FILE COMMAND", 2, 2, "O", "run a command while holding a cluster-wide lock",
     "Locks a file on the mount, like flock(1), and runs COMMAND in a shell, so that only one machine\n"
     "runs it at a time. The file is created if necessary and never deleted. The exit status is that\n"
     "of COMMAND.\n"
     "\n"
     "A node that is stopped or disconnected for too long loses its locks. Before another machine can\n"
     "get the lock, etcfs kills COMMAND and all its children (on a terminal, only COMMAND itself) and\n"
     "exits with status 1.\n"
     "\n"
     "Use --once for a cron job that is installed everywhere but should run on only one machine.\n"
     "COMMAND is skipped if it is already running, or was started within TIME. Set TIME to half the\n"
     "interval between runs. FILE records when and where the job last ran.\n"
     "\n"
     "Examples\n"
     "  etcfs lock /etc.d/backup.lock 'backup && rotate'\n"
     "  etcfs lock --once 30m /etc.d/cron/report 'make-report'\n",
     command_lock},
    {"Files", "locks", "", 0, 0, "Lt", "show who holds or waits for file locks",
     "Lists the flock(2) and fcntl(2) locks on the mounts of all nodes, both held and requested. FILE\n"
     "is the name the file had when it was locked. SINCE is the revision at which the lock was taken\n"
     "or requested; for an exclusive lock, this is its fencing token. See LOCKS in etcfsd(8).\n"
     "\n"
     "Examples\n"
     "  etcfs locks\n"
     "  etcfs locks --json | jq -r 'select(.waits | not) | .node'\n",
     command_locks},
    {"Files", "lease", "COMMAND", 0, 0, "", "manage leases, which make keys expire",
     "A lease is a timer that you attach keys to with etcfs put --lease. When it expires, all its\n"
     "keys are deleted atomically. A service keeps its keys by renewing the lease, which is cheap\n"
     "because it writes nothing to disk. Lease IDs are the same as in etcdctl.\n",
     NULL},
    {"Files", "lease grant", "TIME", 1, 1, "t", "create a lease and print its ID",
     "Creates a lease that expires after TIME, such as 30s, 5m or 1h30m, unless it is renewed.\n"
     "\n"
     "Example\n"
     "  lease=$(etcfs lease grant 30s)\n"
     "  etcfs put --lease $lease /services/web/n1 10.0.0.4:80\n"
     "  while etcfs lease keep-alive $lease; do sleep 10; done\n",
     command_lease_grant},
    {"Files", "lease keep-alive", "ID", 1, 1, "t", "renew a lease",
     "Resets the lease to its full time to live, and exits. Repeat the command for as long as you\n"
     "need the lease. It fails if the lease has already expired.\n"
     "\n"
     "Example\n"
     "  etcfs lease keep-alive 694d71ddacfda227\n",
     command_lease_keep},
    {"Files", "lease revoke", "ID", 1, 1, "ft", "revoke a lease and delete its keys",
     "Deletes the lease and all its keys atomically. A lease that backs a node's file locks requires\n"
     "--force, because other machines could take those locks while their holders are still running.\n"
     "\n"
     "Example\n"
     "  etcfs lease revoke 694d71ddacfda227\n",
     command_lease_revoke},
    {"Files", "lease list", "", 0, 0, "Lt", "list the leases and their keys",
     "Shows each lease with its time to live, when it was granted, and its keys. If a lease backs\n"
     "file locks, shows the node that holds them.\n"
     "\n"
     "Example\n"
     "  etcfs lease list\n",
     command_lease_list},

    {"Your /etc", "sync", "", 0, 0, "t", "keep files in /etc identical on all machines",
     "Keeps chosen files and directories of the real /etc identical on all your machines. Run etcfs\n"
     "sync add once on each machine, then edit the files on any of them as usual. Each edit is\n"
     "checked and published to the cluster, and the other machines apply it and reload the service.\n"
     "The files stay on the local disk, so they keep working when the cluster is down.\n"
     "\n"
     "If a change conflicts with another, fails its check or looks like an accident, it is held: both\n"
     "versions stay as they are until you decide. Compare them with etcfs sync diff, then keep this\n"
     "machine's with push or the cluster's with pull. See SYNCED FILES in etcfs(1).\n"
     "\n"
     "Examples\n"
     "  etcfs sync add /etc/nginx --check 'nginx -t' --reload nginx\n"
     "  etcfs sync                    # short for etcfs sync status\n",
     command_sync},
    {"Your /etc", "sync status", "[FILE...]", 0, COMMAND_FILES_MAX, "ut",
     "show whether each path is in sync, and if not, why",
     "Shows whether each synced path matches the cluster, is waiting, or is held. Exits with status 1\n"
     "if anything is held, a change is over 30 seconds late, or the sync service is not running.\n"
     "\n"
     "Example\n"
     "  etcfs sync status --json | jq -r '.paths[].files[].path'\n",
     command_sync},
    {"Your /etc", "sync list", "", 0, 0, "", "list the synced paths with their options",
     "Each line can be pasted after etcfs sync add on another machine. Works without etcfsd.\n"
     "\n"
     "Example\n"
     "  etcfs sync list\n",
     command_sync_list},
    {"Your /etc", "sync add", "[FILE...]", 0, COMMAND_FILES_MAX, "SCudty", "start syncing a file or directory",
     "Run this on each machine. The first one publishes its files: /etc/nginx gets the key /nginx.\n"
     "The others show how theirs differ and ask before replacing them; the old files are saved in\n"
     "/etc/etcfs-sync/.kept. If you decline, the differences are held. In scripts, pass --yes,\n"
     "which also allows publishing private files. Repeating add replaces all options of the path.\n"
     "With --json, the field \"changed\" says whether the command changed anything.\n"
     "\n"
     "--check runs before a change is published, and on each machine before it is applied; sudoers\n"
     "and sshd_config are always checked. --reload names a systemd unit, or a command if it\n"
     "contains a space or a slash. --except takes a pattern as in .gitignore, without negation:\n"
     "'*.key', /local.conf, 'sites/**/secret'. These options and --groups can be repeated.\n"
     "\n"
     "--test runs after each reload. If it still fails after --test-timeout, or the machine loses\n"
     "contact with the cluster, the machine restores its previous files. A local edit is tested\n"
     "before it is published. With --staged, incoming changes wait for this machine's stage; see\n"
     "etcfs rollout plan. Accounts, sudo rules and SSH keys are never tested, staged or reverted.\n"
     "\n"
     "A machine whose service is stopped on purpose is a standby: it installs changes, but neither\n"
     "passes nor fails a rollout. Sync recognizes a stopped unit in --reload. For other services,\n"
     "use --stopped-if with a command that is not also true after a crash: 'test ! -e /run/active'.\n"
     "\n"
     "Files are replaced by an atomic rename, which a bind mount of a single file does not follow:\n"
     "mount the directory into containers. Of a symbolic link, only the link is synced.\n"
     "\n"
     "A path outside /etc needs --as, and only root may be able to write to its parent directories.\n"
     "Files such as resolv.conf and pam.d/sshd need --allow-system-file. SSH private keys, etcfs's\n"
     "own files and a machine's identity are never synced.\n"
     "\n"
     "--users syncs regular users with their passwords and groups. Memberships in system groups\n"
     "are synced only for --groups. --except then names accounts: debian,admin.\n"
     "\n"
     "Examples\n"
     "  etcfs sync add --dry-run /etc/hosts\n"
     "  etcfs sync add /etc/nginx --check 'nginx -t' --reload nginx\n"
     "  etcfs sync add /etc/nginx --reload nginx --test 'curl -fsS localhost' --staged\n"
     "  etcfs sync add /etc/nginx --as /staging/nginx --except 'conf.d/local*'\n"
     "  etcfs sync add /opt/app/conf --as /app\n"
     "  etcfs sync add --users --groups sudo\n",
     command_sync_add},
    {"Your /etc", "sync export", "", 0, 0, "", "print the list of synced paths, for use on a new machine",
     "Prints the synced paths with their options, including the check and reload commands, but not\n"
     "the files. Pass the list to etcfs sync import or etcfs setup --sync-list. Works without etcfsd.\n"
     "\n"
     "Example\n"
     "  etcfs sync export > web.list\n",
     command_sync_export},
    {"Your /etc", "sync import", "FILE", 1, 1, "idy", "sync all the paths in an exported list",
     "Adds the paths in FILE (or standard input, if FILE is '-') to this machine's list, and enables\n"
     "the sync service. Paths that are not in FILE stay in the list. Works without etcfsd, and in a\n"
     "chroot. Read FILE first, because its check and reload commands will run as root.\n"
     "\n"
     "As soon as the machine reaches the cluster, the cluster's files replace the local ones, which\n"
     "are saved in /etc/etcfs-sync/.kept and are never published. If the cluster does not have a path\n"
     "yet, that path is held until you publish it from some machine with etcfs sync add or push.\n"
     "\n"
     "Examples\n"
     "  ssh web1 etcfs sync export | etcfs sync import -\n"
     "  etcfs sync import --root /mnt/image web.list\n",
     command_sync_import},
    {"Your /etc", "sync wait", "", 0, 0, "t", "wait until every path has been synced once",
     "Exits with status 0 once the cluster's version of every path has been installed on this machine,\n"
     "and immediately if that happened earlier. Exits with status 1 after 90 seconds (or --timeout),\n"
     "or sooner if the remaining paths need an administrator. It does not wait for reloads or later\n"
     "changes. To make a service wait at boot, order it after etcfs-synced.service.\n"
     "\n"
     "Example\n"
     "  etcfs sync wait --timeout 5m\n",
     command_sync_wait},
    {"Your /etc", "sync diff", "[FILE...]", 0, COMMAND_FILES_MAX, "ut",
     "show how the local files differ from the cluster's",
     "Compares FILE, or all synced paths, including private files. Lines marked + are local, and\n"
     "lines marked - are the cluster's. Exits with 0 if they match, 1 if they differ, 2 on error.\n"
     "\n"
     "Example\n"
     "  etcfs sync diff /etc/nginx\n",
     command_sync_diff},
    {"Your /etc", "sync push", "[FILE...]", 0, COMMAND_FILES_MAX, "umty",
     "resolve a held change by publishing this machine's version",
     "Makes the cluster match this machine at and below FILE, including deletions. It cannot bypass a\n"
     "failed check. To undo it, use etcfs restore. With --users, name the accounts (default: all).\n"
     "\n"
     "Examples\n"
     "  etcfs sync push /etc/nginx/nginx.conf\n"
     "  etcfs sync push --users alice\n",
     command_sync_push},
    {"Your /etc", "sync pull", "[FILE...]", 0, COMMAND_FILES_MAX, "uEty",
     "resolve a held change by applying the cluster's version",
     "Makes this machine match the cluster at and below FILE, including deletions. It cannot bypass a\n"
     "failed check. The old files are saved in /etc/etcfs-sync/.kept. With --users, name the accounts\n"
     "(default: all). Be careful: this can remove the machine's last administrator.\n"
     "\n"
     "Examples\n"
     "  etcfs sync pull /etc/nginx\n"
     "  etcfs sync pull --all\n",
     command_sync_pull},
    {"Your /etc", "sync accept", "[PATH]", 0, 1, "Ydty", "after a cluster restore, apply its files on all machines",
     "After the cluster is restored from a backup, every machine puts the files that differ on hold.\n"
     "This command shows what would change on each member and observer, including the accounts, SSH\n"
     "keys and sudo rules that would come back. Once you confirm, the machines apply exactly those\n"
     "changes, and save their old files in /etc/etcfs-sync/.kept. Run it on a member with write\n"
     "access, after you have run etcfs sync push on the machine that has the newest files.\n"
     "\n"
     "Machines that are off stay on hold; run the command again when they are back. Exits with status\n"
     "0 only if every machine is in sync, or with --dry-run.\n"
     "\n"
     "Examples\n"
     "  etcfs sync accept --dry-run\n"
     "  etcfs sync accept --yes --only 3fa1c09b5e7d2468\n",
     command_sync_accept},
    {"Your /etc", "sync ack", "[FILE...]", 0, COMMAND_FILES_MAX, "uE",
     "acknowledge local edits that the cluster's version replaced",
     "When the cluster wins a conflict, the local version is saved in /etc/etcfs-sync/.kept and\n"
     "reported until you acknowledge it. Read it first: if it revoked somebody's access, repeat\n"
     "that edit. The saved files are not deleted.\n"
     "\n"
     "Examples\n"
     "  etcfs sync ack /etc/sudoers.d\n"
     "  etcfs sync ack --all\n",
     command_sync_ack},
    {"Your /etc", "sync template", "[FILE...]", 0, COMMAND_FILES_MAX, "Jmty",
     "give a synced file different values on each machine",
     "Marks FILE as a template on all machines. Without FILE, it lists the templates. Add tags to the\n"
     "template with etcfs edit, and each machine replaces them when it installs the file:\n"
     "\n"
     "  {{etcfs hostname}}                the host name\n"
     "  {{etcfs shortname}}               the host name up to the first dot\n"
     "  {{etcfs fqdn}}                    the fully qualified name, from the host name or /etc/hosts\n"
     "  {{etcfs address 10.0.0.0/24}}     the machine's address in this network\n"
     "  {{etcfs choose lb1=150 *=100}}    the value of the first pattern that matches the host name\n"
     "\n"
     "You can still edit the installed file on any machine, except for the lines that have tags. If a\n"
     "machine cannot render the template, it keeps its old file, and etcfs sync names the line.\n"
     "\n"
     "Examples\n"
     "  etcfs sync template /etc/postfix/main.cf\n"
     "  etcfs edit /etc/postfix/main.cf\n",
     command_sync_template},
    {"Your /etc", "sync pause", "[FILE...]", 0, COMMAND_FILES_MAX, "uE",
     "work on a path without affecting other machines",
     "Stops publishing local edits and applying the cluster's changes until you run etcfs sync\n"
     "resume. Revocations still get through: locked accounts, and deleted accounts, sudoers files and\n"
     "authorized keys. A pause survives a reboot and shows in etcfs health. Works without etcfsd.\n"
     "\n"
     "Example\n"
     "  etcfs sync pause /etc/nginx\n",
     command_sync_pause},
    {"Your /etc", "sync resume", "[FILE...]", 0, COMMAND_FILES_MAX, "uE", "continue syncing a paused path",
     "Edits made during the pause are published, so review them first with etcfs sync diff.\n"
     "\n"
     "Example\n"
     "  etcfs sync resume /etc/nginx\n",
     command_sync_resume},
    {"Your /etc", "sync remove", "[FILE...]", 0, COMMAND_FILES_MAX, "u", "stop syncing a path on this machine",
     "The files are kept, both on this machine and in the cluster. Works without etcfsd.\n"
     "\n"
     "Examples\n"
     "  etcfs sync remove /etc/nginx\n"
     "  etcfs sync remove --users\n",
     command_sync_remove},
    {"Your /etc", "sync serve", "", 0, 0, "t", "run the service that publishes and applies changes",
     "You rarely run this yourself: etcfs-sync.service does, and etcfs sync add starts that unit. It\n"
     "waits for etcfsd and a quorum, logs to standard error, and is safe to kill at any time.\n"
     "\n"
     "Example\n"
     "  etcfs sync serve\n",
     command_sync_serve},
    {"Your /etc", "rollout", "[PATH]", 0, 1, "wutN", "show which machines have applied the latest change",
     "Shows which revision of PATH each member has applied, and the output of any failed check or\n"
     "reload. Machines report this through etcfs sync or root's etcfs watch --exec; for the others,\n"
     "it shows what their store has. Without PATH, it covers every synced or watched path. Observers\n"
     "whose profile includes PATH are counted too, grouped by profile and zone.\n"
     "\n"
     "Exits with status 0 only if every machine is done; an unresponsive one counts as not done.\n"
     "--wait waits up to 3 minutes, or until one fails. To drop a retired observer from the count,\n"
     "run etcfs rollout --forget PROFILE/NAME. Patterns such as 'web/*' match only those that are gone.\n"
     "\n"
     "If PATH has a plan (see etcfs rollout plan), --wait also waits for its stages, and exits with\n"
     "status 1 if the change was stopped or reverted.\n"
     "\n"
     "Examples\n"
     "  etcfs rollout\n"
     "  etcfs rollout --wait --timeout 30s /etc/nginx\n",
     command_rollout},
    {"Your /etc", "rollout plan", "[PATH]", 0, 1, "Gt", "install changes in stages, and revert those that fail",
     "With --stages, creates or replaces the plan of PATH. From then on, machines that sync PATH with\n"
     "--staged install each change stage by stage. If one of them fails its check, reload or test, or\n"
     "stops responding, the change is reverted in the cluster. Programs that read the mount still see\n"
     "every change immediately. Accounts, sudo rules and SSH keys are never staged or reverted.\n"
     "\n"
     "A stage is a number or a percentage of machines, including those of earlier stages. The stage\n"
     "ask waits for etcfs rollout promote, and reverts the change if nobody approves it in time. The\n"
     "last stage is always all.\n"
     "\n"
     "Without options, lists the plans. With PATH, also names the machines that it does not protect.\n"
     "\n"
     "Examples\n"
     "  etcfs rollout plan /nginx --stages 1,10%,all --bake 1m\n"
     "  etcfs rollout plan /nftables.conf --stages 1,ask,all\n"
     "  etcfs rollout plan --remove /nginx\n",
     command_rollout_plan},
    {"Your /etc", "rollout promote", "PATH", 1, 1, "BKmt", "continue a staged rollout with its next stage",
     "Approves a change that is waiting at an ask stage, skips the rest of a running stage, or\n"
     "continues a stopped rollout. With --all, every machine installs the change immediately. Pass\n"
     "--revision to be sure that you do not approve someone else's later change.\n"
     "\n"
     "Examples\n"
     "  etcfs rollout promote --revision 57 /nginx\n"
     "  etcfs rollout promote --all /nginx\n",
     command_rollout_promote},
    {"Your /etc", "rollout abort", "PATH", 1, 1, "Kmyt", "end a staged rollout, and revert its change",
     "Restores the files that last passed all stages. Machines that have already installed the change\n"
     "go back to those files immediately. The change remains in the history. On a terminal, it asks\n"
     "before it undoes the changes of more than one person. If it undoes other people's changes,\n"
     "etcfs health warns until they save their files again, or until you run etcfs rollout ack.\n"
     "\n"
     "Example\n"
     "  etcfs rollout abort /nginx\n",
     command_rollout_abort},
    {"Your /etc", "rollout ack", "PATH", 1, 1, "t", "acknowledge that a change was reverted",
     "After a revert, etcfs health warns and etcfs rollout --wait fails until the author of each\n"
     "reverted file has saved it again, or until you run this command.\n"
     "\n"
     "Example\n"
     "  etcfs rollout ack /nginx\n",
     command_rollout_ack},

    {"History", "log", "[KEY]", 0, 1, "LnPut", "show who changed what, newest first",
     "Shows the last 20 changes at or below KEY (default: all keys), and who made each, if known.\n"
     "Clients on other machines appear as nobody. KEY can also be the path of a file on the mount. On\n"
     "a terminal, and with --patch or --json, it also shows the login user behind sudo and the\n"
     "--message of the change. With --users, it shows changes to synced accounts, and KEY is a user\n"
     "or group name.\n"
     "\n"
     "With --git, it exports the history of KEY to the branch etcfs of a bare git repository, with one\n"
     "commit for each revision. DIR is created if it is missing, and only you can access it. Run the\n"
     "command again to add the newer revisions. Owners and most permissions are not exported.\n"
     "\n"
     "Examples\n"
     "  etcfs log\n"
     "  etcfs log --git /srv/etc.git\n"
     "  etcfs log --users anna\n"
     "  etcfs log -p ./site.conf\n"
     "  etcfs log --limit 100 /nginx\n",
     command_log},
    {"History", "diff", "A B [PATH]", 2, 3, "Lut", "compare two points in the history",
     "Shows how a file or directory (default: /) changed between A and B. Each can be a revision\n"
     "(4711), a time (2026-12-01T13:00:00Z), an age (-10m) or now. With --users, it compares the\n"
     "synced accounts, and PATH is a user or group name.\n"
     "\n"
     "Text files are shown as a unified diff that patch(1) accepts. Added, removed and binary files\n"
     "get one line each, as do changes of type, mode, owner, link or extended attributes. Timestamps\n"
     "are ignored. Exits with 0 if nothing differs, 1 if something does, and 2 on error.\n"
     "\n"
     "Examples\n"
     "  etcfs diff -10m now /nginx\n"
     "  etcfs diff 4711 4712\n",
     command_diff},
    {"History", "restore", "[PATH]", 0, 1, "aMpuCmdty", "undo changes, or recover files from a backup",
     "Puts a file or directory back the way it was, on all machines: contents, modes, owners, links\n"
     "and extended attributes. Files deleted since then come back, and files added since then are\n"
     "deleted. The restore is atomic, and you can undo it by restoring the revision before it. On a\n"
     "terminal, it shows the changes and asks first. See PAST REVISIONS in etcfs(1).\n"
     "\n"
     "WHEN is a revision from etcfs log (4711), an age (-10m), or a time. A date with a time, such as\n"
     "2026-12-01T13:00, is UTC unless it has an offset. Anything else that date -d accepts is local\n"
     "time: 14:05, yesterday, '10 minutes ago'.\n"
     "\n"
     "With --from, the files come from a backup of any cluster, and --to restores them to another\n"
     "path. With --users, it restores the synced accounts, or only the user or group named by PATH,\n"
     "including passwords, group memberships and deleted accounts.\n"
     "\n"
     "Without a quorum, --local restores synced files on this machine from its own copy of the history,\n"
     "with the usual check and reload. Sync then publishes the result like any other local edit. Edits\n"
     "that were never published are not in the history; they are moved to /etc/etcfs-sync/.kept.\n"
     "\n"
     "Examples\n"
     "  etcfs restore --at -10m --dry-run /nginx\n"
     "  etcfs restore --at 4711 /nginx/site.conf\n"
     "  etcfs restore --at -1h --users anna\n"
     "  etcfs restore --from monday.etcfs /nginx\n",
     command_restore},
    {"History", "compact", "[WHEN]", 0, 1, "dty", "permanently erase old versions of all files",
     "Use this after a secret was saved by mistake: first delete or overwrite the file, then compact.\n"
     "It erases every version that was replaced or deleted up to WHEN (default: now) from the history\n"
     "and the members' disks. Current files are not affected. This cannot be undone, so it is for\n"
     "administrators only, and asks first on a terminal.\n"
     "\n"
     "The command returns when this node has erased the data, and lists the places that may still\n"
     "hold a copy, such as backups and stopped members. Always rotate a leaked secret as well.\n"
     "\n"
     "You do not need this to stay within the quota: old history does not count toward it, and\n"
     "expires automatically (see etcfsd --history). etcdctl compact only affects the keys of etcd\n"
     "clients and Kubernetes. etcfs restore --help explains WHEN.\n"
     "\n"
     "Examples\n"
     "  etcfs del /ssl/leaked.key && etcfs compact\n"
     "  etcfs compact --dry-run -1h\n",
     command_compact},

    {"Many files", "together", "DIR CMD [ARG...]", 2, 2, "Cmdt", "run a command, and save all its changes atomically",
     "Runs CMD with a private copy of DIR, a directory on the mount, in place of the real one. If CMD\n"
     "succeeds, all its changes are saved in one revision, so other machines never see half of them.\n"
     "For many files, this is also much faster than writing to the mount. If CMD fails, nothing is\n"
     "saved, and etcfs exits with its status. Put the options of etcfs before CMD.\n"
     "\n"
     "While CMD runs, it shares no changes or locks in DIR with other programs, and the rest of the\n"
     "mount is read-only for it. It may create DIR. Choose a small DIR: the copy is held in memory,\n"
     "and one revision is limited to about 16,000 changes and 64 MiB.\n"
     "\n"
     "If someone else changes DIR in the meantime, or saving fails, nothing is saved. Your changes\n"
     "are then kept in $TMPDIR or /tmp, and etcfs tells you how to apply them.\n"
     "\n"
     "Users other than root need user namespaces. They appear to own every file in the copy, but can\n"
     "only save changes that the mount would allow. See PRIVATE COPIES in etcfs(1).\n"
     "\n"
     "Examples\n"
     "  etcfs together /etc.d/nginx tar -xf sites.tar -C /etc.d/nginx\n"
     "  etcfs together /etc.d/app git clone https://git.example/app.git /etc.d/app\n"
     "  etcfs together --check 'nginx -t' . sed -i s/8080/8443/ site.conf\n"
     "  etcfs together --dry-run . git pull\n",
     command_together},
    {"Many files", "apply", "DIR", 1, 1, "TXACmdty", "copy a local directory to the cluster atomically",
     "Deploys a local directory, such as a git checkout, to the path given by --to (default: /).\n"
     "Files, directories and symbolic links that differ are written in one revision, or not at all.\n"
     "DIR can also be a single file. For a tree that is too large for one revision, use etcfs import.\n"
     "\n"
     "New files belong to you (and to the group of a setgid directory) and keep their local mode.\n"
     "Existing files keep their owner and extended attributes. --archive preserves everything that cp\n"
     "-a does instead: owners, modes, times, ACLs, extended attributes, hard links, special files.\n"
     "\n"
     "On a terminal, it asks first if files would be deleted or --to is missing. See COPYING TREES in\n"
     "etcfs(1).\n"
     "\n"
     "Examples\n"
     "  etcfs apply --to /nginx ./nginx\n"
     "  etcfs apply --delete --dry-run --to /nginx ./nginx\n"
     "  etcfs apply --archive --to /host /backup/host\n",
     command_apply},
    {"Many files", "import", "DIR", 1, 1, "TXdty", "copy a local tree of any size to the cluster",
     "Copies a local file or directory to the path given by --to (default: /). Like cp -a, it\n"
     "preserves owners, modes, times, ACLs, extended attributes, hard links and special files. Only\n"
     "differences are written, in as few revisions as possible, and each file is replaced atomically.\n"
     "If the import is interrupted, run it again to continue.\n"
     "\n"
     "Sockets, and files larger than etcfsd --max-file-size, cannot be imported. If there are any, it\n"
     "lists them and asks whether to continue; in a script, pass --yes. It also asks if files would\n"
     "be deleted or --to is missing. See COPYING TREES in etcfs(1).\n"
     "\n"
     "Examples\n"
     "  etcfs import /etc/nginx --to /nginx\n"
     "  etcfs import --delete --dry-run /etc/nginx --to /nginx\n",
     command_import},
    {"Many files", "export", "PATH DIR", 2, 2, "LFat", "copy files from the cluster to a local directory",
     "Copies a file or directory out of the cluster, preserving everything that cp -a does. The copy\n"
     "is consistent: all files come from the latest revision, or from the one chosen with --at. DIR\n"
     "must be new or empty unless you pass --force, which replaces each existing file atomically and\n"
     "leaves unrelated files alone. See COPYING TREES in etcfs(1).\n"
     "\n"
     "Examples\n"
     "  etcfs export /nginx /tmp/nginx\n"
     "  etcfs export --at yesterday /nginx /tmp/nginx-of-yesterday\n",
     command_export},

    {"Backups", "backup", "FILE", 1, 1, "Lbpt", "back up the cluster to a file, or inspect a backup",
     "Saves a consistent copy of all files, keys, leases and users in FILE ('-' for standard output).\n"
     "To recover single files from it, use etcfs restore --from; to rebuild a whole cluster, use\n"
     "etcfsd --restore. If you encrypt it, keep a copy of the passphrase somewhere else.\n"
     "\n"
     "FILE is readable only by its owner, and is not replaced until the new backup is safely on disk.\n"
     "It cannot be another user's link or pipe. If it is named like a subcommand, write ./check.\n"
     "\n"
     "--etcd writes a snapshot that etcdutl can restore, with all keys and their history. Adding\n"
     "--bare omits the keys that record file attributes and read-only members.\n"
     "\n"
     "Examples\n"
     "  etcfs backup /backup/monday.etcfs\n"
     "  etcfs backup --passphrase-file /root/passphrase - | ssh host 'cat > monday.etcfs'\n"
     "  etcfs backup --etcd snapshot.db\n",
     command_backup},
    {"Backups", "backup check", "FILE", 1, 1, "p", "verify a backup, and summarize its contents",
     "Reads a whole etcfs backup or etcd snapshot and verifies every checksum. Like backup ls, cat\n"
     "and extract, it works without a cluster, and '-' means standard input. If an etcd client has\n"
     "compacted its keys, their history starts later than that of files; --json reports that point as\n"
     "oldest_complete_revision.\n"
     "\n"
     "Example\n"
     "  etcfs backup check monday.etcfs\n",
     command_backup_check},
    {"Backups", "backup ls", "FILE [PATH]", 1, 2, "pl", "list a directory in a backup",
     "Lists PATH, or / by default, in the same format as etcfs ls.\n"
     "\n"
     "Examples\n"
     "  etcfs backup ls monday.etcfs /nginx\n"
     "  etcfs backup ls --recursive --long monday.etcfs\n",
     command_backup_ls},
    {"Backups", "backup cat", "FILE PATH", 2, 2, "p", "print a file from a backup",
     "Writes the contents of the file to standard output.\n"
     "\n"
     "Example\n"
     "  etcfs backup cat monday.etcfs /nginx/site.conf\n",
     command_backup_cat},
    {"Backups", "backup diff", "FILE [PATH]", 1, 2, "pWt", "compare a backup with the cluster or another backup",
     "Shows what has changed in PATH (default: /) since the backup was made. The output and exit\n"
     "status are the same as for etcfs diff.\n"
     "\n"
     "Examples\n"
     "  etcfs backup diff monday.etcfs /nginx\n"
     "  etcfs backup diff monday.etcfs --with tuesday.etcfs\n",
     command_backup_diff},
    {"Backups", "backup extract", "FILE PATH DIR", 3, 3, "pF", "copy files from a backup to a local directory",
     "Extracts a file or directory with its owners, modes, times and other attributes. DIR must be\n"
     "new or empty unless you pass --force. If any of the files is damaged, nothing is written.\n"
     "\n"
     "Examples\n"
     "  etcfs backup extract monday.etcfs /nginx /tmp/nginx\n"
     "  etcfs backup extract monday.etcfs / /tmp/everything\n",
     command_backup_extract},

#include "cli/command_table_cluster.inc"

    {NULL, "members", "", 0, 0, "", "list the members and their addresses",
     "An alias of etcfs member list. Works without a quorum.\n"
     "\n"
     "Example\n"
     "  etcfs members\n",
     command_members},
    {NULL, "version", "", 0, 0, "", "print the version of this program", "Prints the version of this program.\n",
     command_version},
    {NULL, "help", "[COMMAND]", 0, 2, "", "show how to use a command",
     "Explains COMMAND, with examples. Without COMMAND, lists all commands.\n"
     "\n"
     "Examples\n"
     "  etcfs help watch\n"
     "  etcfs help member add\n",
     command_help},
};

const size_t command_count = sizeof commands / sizeof *commands;
