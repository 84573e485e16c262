/* SPDX-License-Identifier: Apache-2.0 */
/* The rows of cli/command_table.c for the commands of cli/cluster/. */
    {"Cluster", "health", "", 0, 0, "Ht", "check the cluster for problems, and suggest fixes",
     "Lists every problem found on any member, with the name of the finding and what to do about it.\n"
     "ERROR means that something is failing now. WARN means that something is about to fail, or that\n"
     "one more failure would be serious. It works on any node, even without a quorum.\n"
     "\n"
     "Like a Nagios plugin, it exits with 0 for OK, 1 for WARN, 2 for ERROR and 3 for UNKNOWN.\n"
     "\n"
     "Examples\n"
     "  etcfs health\n"
     "  etcfs health --exclude plain_port\n"
     "  etcfs health --json | jq -r '.findings[].member'\n",
     command_health},
    {"Cluster", "notify", "[PATH...]", 0, COMMAND_ARGUMENTS_MAX, "x", "send a message when something needs attention",
     "Runs the shell command of --exec when a health finding appears or clears, a file is put on hold,\n"
     "a change is reverted, or a rollout waits for approval. With PATH, it also reports the changes\n"
     "there, with a diff of each file that every user can read. The command gets the message on\n"
     "standard input (as JSON with --json), and its subject in $ETCFS_SUBJECT. If the command fails,\n"
     "or takes more than a minute, it is retried, with a shorter text. Each machine sends a greeting\n"
     "when it first runs with a new command or new paths.\n"
     "\n"
     "Run it as root on several members, normally with etcfs-notify.service. Those that have the same\n"
     "command and paths share the work: only one of them sends each message.\n"
     "\n"
     "Examples\n"
     "  etcfs notify --exec 'mail -s \"$ETCFS_SUBJECT\" root'\n"
     "  etcfs notify --json --exec 'curl -fsS --json @- https://hooks.example.com/etcfs' /nginx\n",
     command_notify},
    {"Cluster", "status", "", 0, 0, "N", "show the state of the cluster and of each node",
     "Shows each member's role, lag, store size and start time, and why a member is unreachable or\n"
     "does not vote. An asterisk marks the node that answered. The lag of an unreachable member is\n"
     "based on its last report. Observers are summarized by profile and zone.\n"
     "\n"
     "It also shows this node's automatic backups and the progress of data conversion after an\n"
     "upgrade, and on a terminal the health and quota. Without a quorum, it exits with status 1.\n"
     "\n"
     "Examples\n"
     "  etcfs status\n"
     "  etcfs status --json | jq -r .leader\n",
     command_status},
    {"Cluster", "member", "COMMAND", 0, 0, "", "list, add, remove and change members",
     "Manages which machines belong to the cluster, and which of them vote. You rarely need it to add\n"
     "a machine: one started with etcfsd --join adds itself, and can vote once it has caught up.\n"
     "\n"
     "You can run these commands on any node. NAME is a member's name or ID. A command returns when a\n"
     "majority has accepted the change. Changes that would cost the cluster its quorum are refused.\n",
     NULL},
    {"Cluster", "member list", "", 0, 0, "", "list the members and their addresses",
     "Shows each member's name, ID and URLs, and whether it votes. Works without a quorum.\n"
     "\n"
     "Example\n"
     "  etcfs member list --json | jq -r '.members[] | select(.voter).name'\n",
     command_members},
    {"Cluster", "member add", "NAME URL", 2, 2, "to", "add a member before starting its node",
     "Registers a new member with this peer URL, so that you decide in advance who joins. With\n"
     "--read-only, it receives every file but cannot change any; see etcfs member read-only --help.\n"
     "The member does not vote until it has caught up. Afterwards, run this on the new machine:\n"
     "  etcfsd --join URL-OF-ANY-MEMBER --name NAME --listen-peer-urls URL --mount DIR\n"
     "\n"
     "Examples\n"
     "  etcfs member add n4 tcp://10.0.0.4:2380\n"
     "  etcfs member add --read-only web7 https://10.0.0.17:2380\n",
     command_member_add},
    {"Cluster", "member remove", "NAME", 1, 1, "t", "permanently remove a member from the cluster",
     "The member's daemon stops, and its data directory cannot be used again; the machine can rejoin\n"
     "with an empty one. Removal is refused if too few of the remaining voters are running. In that\n"
     "case, start one of them first, or replace a dead member with a new node:\n"
     "  etcfsd --join URL --replace NAME\n"
     "\n"
     "Examples\n"
     "  etcfs member remove n3\n"
     "  etcfs member remove 8e9e05c52164694d\n",
     command_member_remove},
    {"Cluster", "member promote", "NAME", 1, 1, "t", "make a member a voter",
     "Members that have caught up are promoted automatically, up to etcfsd --voters and always up to\n"
     "an odd number. Use this command to add a voter beyond that, or to undo a demotion. The member\n"
     "must have caught up first.\n"
     "\n"
     "Example\n"
     "  etcfs member promote n4\n",
     command_member_promote},
    {"Cluster", "member demote", "NAME", 1, 1, "t", "make a member a non-voter",
     "The member still receives every file, but no longer counts toward the quorum. Use this for a\n"
     "slow or distant machine, or before a long outage. It stays a non-voter until you run etcfs\n"
     "member promote.\n"
     "\n"
     "Example\n"
     "  etcfs member demote n5\n",
     command_member_demote},
    {"Cluster", "member update", "NAME URL", 2, 2, "t", "change the peer URL of a member",
     "Use this when a member moves to a new address. Afterwards, start its daemon at that address.\n"
     "\n"
     "Example\n"
     "  etcfs member update n2 tcp://10.0.1.2:2380\n",
     command_member_update},
    {"Cluster", "member read-only", "NAME", 1, 1, "t", "make a member read-only",
     "Use this for machines that only consume configuration. The member still receives every file and\n"
     "event, but does not vote. Writes there fail with \"Read-only file system\", and locks with \"No\n"
     "locks available\". The other members enforce this, so even root on that machine cannot change\n"
     "files, although it can still read all of them.\n"
     "\n"
     "All members must use TLS, and this member needs a certificate of its own. Once a cluster has a\n"
     "read-only member, machines that join by themselves are read-only too. To add one that can\n"
     "write, run etcfs member add before it joins.\n"
     "\n"
     "Example\n"
     "  etcfs member read-only web7\n",
     command_member_read_only},
    {"Cluster", "member read-write", "NAME", 1, 1, "t", "allow a read-only member to write again",
     "Undoes etcfs member read-only. Run it as root on a read-write member, or use an administrator's\n"
     "certificate.\n"
     "\n"
     "Example\n"
     "  etcfs member read-write web7\n",
     command_member_read_write},
    {"Cluster", "leader", "", 0, 0, "", "show the leader, or transfer leadership",
     "Prints the name of the Raft leader, or fails if this node does not know of one. A disconnected\n"
     "node may print the previous leader, so do not use this to run a job on only one machine: use\n"
     "etcfs lock for that.\n"
     "\n"
     "Example\n"
     "  etcfs leader\n",
     command_leader},
    {"Cluster", "leader move", "[NAME]", 0, 1, "t", "transfer leadership to another member",
     "Makes NAME the leader, or by default the most up-to-date voter. Writes pause for a few\n"
     "milliseconds. Use it before maintenance; a daemon that shuts down cleanly does it by itself.\n"
     "\n"
     "Examples\n"
     "  etcfs leader move\n"
     "  etcfs leader move n2\n",
     command_leader_move},
    {"Cluster", "recover", "", 0, 0, "Qdy", "continue on this member after losing most voters for good",
     "Makes this member the only voter of a new cluster, which the old members cannot rejoin with\n"
     "their data. Run it on one survivor while etcfsd is running. It shows what may be lost, and asks\n"
     "first. The old state is kept in the data directory, and the mount is mounted again.\n"
     "\n"
     "One of two voters has every acknowledged change, unless its disk was restored from a snapshot.\n"
     "It keeps the history, and sync publishes its waiting edits. Any other survivor may have missed\n"
     "changes, so sync holds the files that differ, and the history is moved to a backup file.\n"
     "Scripts must pass --yes, and on one of two voters also --rolled-back.\n"
     "\n"
     "Examples\n"
     "  etcfs recover\n"
     "  etcfs recover --yes --rolled-back no\n",
     command_recover},
    {"Cluster", "profile", "COMMAND", 0, 0, "", "choose which files observers receive",
     "An observer (etcfsd --observe) is a read-only machine that is not a member of the cluster. It\n"
     "receives only the files and directories in the profile that its certificate names. Only\n"
     "administrators can manage profiles. Changes to them appear in etcfs log.\n",
     NULL},
    {"Cluster", "profile add", "PROFILE PATH...", 2, COMMAND_ARGUMENTS_MAX, "mt",
     "create a profile, or add paths to it",
     "The profile's observers receive everything at and below each PATH, regardless of permissions.\n"
     "Symbolic links are not followed. After a change, observers download only the files that they lack.\n"
     "\n"
     "If you use relays, add the paths to their profile first: a relay only serves profiles whose\n"
     "paths are all in its own.\n"
     "\n"
     "Example\n"
     "  etcfs profile add web /nginx /ssh/keys\n",
     command_profile_add},
    {"Cluster", "profile remove", "PROFILE [PATH...]", 1, COMMAND_ARGUMENTS_MAX, "mt",
     "remove paths from a profile, or delete the profile",
     "Removes everything at and below PATH from the profile, and its observers delete those files.\n"
     "Without PATH, deletes the profile: its observers are disconnected, but keep their files. To\n"
     "make them delete everything, remove the path / instead.\n"
     "\n"
     "Examples\n"
     "  etcfs profile remove web /ssh/keys\n"
     "  etcfs profile remove web\n",
     command_profile_remove},
    {"Cluster", "profile list", "", 0, 0, "Lt", "list the profiles and their paths",
     "REVISION shows when the profile last changed. With --json, prints one line per profile.\n"
     "\n"
     "Example\n"
     "  etcfs profile list\n",
     command_profile_list},

    {"Setup", "setup", "[NAME=ADDRESS... | FILE]", 0, COMMAND_ARGUMENTS_MAX, "sdo",
     "create a cluster, or add machines to one",
     "Prepares this machine to run etcfsd by creating its configuration file, certificate and mount\n"
     "point. For each other machine, it writes a setup file with everything that machine needs. It\n"
     "asks no questions, and never overwrites a node's configuration or certificate. You can safely\n"
     "repeat a command; --json reports whether anything changed, and lists the setup files.\n"
     "\n"
     "To create a cluster of three machines, run the first command on one of them. Copy the setup\n"
     "files to the other two, and run the second command there. Then start etcfsd on all three:\n"
     "  etcfs setup --preset files n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3\n"
     "  etcfs setup etcfs-n2.setup\n"
     "  systemctl enable --now --no-block etcfsd\n"
     "\n"
     "Machines that you add later inherit the preset. Without it, every local user can create files\n"
     "through the etcd port, so omit it only if you have etcd clients.\n"
     "\n"
     "If FILE is -, the setup file is read from standard input, so you need not copy it:\n"
     "  ssh 10.0.0.2 etcfs setup - < etcfs-n2.setup\n"
     "\n"
     "Without arguments, it creates a single-node cluster. To add a machine later, run it again on\n"
     "the first machine, which holds the CA:\n"
     "  etcfs setup n4=10.0.0.4\n"
     "\n"
     "To add a read-only member to a running cluster (see etcfs member read-only --help):\n"
     "  etcfs setup --read-only web7=10.0.0.17\n"
     "\n"
     "To write one setup file for all observers of a profile, or one for a relay (see etcfs profile):\n"
     "  etcfs setup --observer web\n"
     "  etcfs setup --relay site --zone rack1 r1=10.0.1.5\n"
     "\n"
     "To give an observer its own certificate, so that you can revoke it alone:\n"
     "  etcfs setup --observer web --name web7\n"
     "\n"
     "To make the new machines sync the same paths as an existing one (see etcfs sync import --help):\n"
     "  etcfs sync export > web.list\n"
     "  etcfs setup --observer web --sync-list web.list\n"
     "\n"
     "To replace a machine that has died or lost its disk:\n"
     "  etcfs setup --replace n2 n2=10.0.0.2\n"
     "If that machine held the CA, restore the CA to /etc/etcfs-ca on the new one, and run there:\n"
     "  etcfs setup --join https://10.0.0.2:2380 --replace n1 n1=10.0.0.1\n"
     "\n"
     "ADDRESS is an IP address or host name, with an optional port (default: 2380). See NEW MACHINES\n"
     "in etcfs(1).\n",
     command_setup},
    {"Setup", "cert", "COMMAND", 0, 0, "", "create, list, renew and revoke certificates",
     "Manages a private CA that issues certificates for nodes and users. etcfs setup does this for\n"
     "you, so you mostly need these commands for users, renewals and revocations. Only revoke\n"
     "--publish needs etcfsd. Keep the CA directory (--dir) on one machine: anyone with its ca.key can\n"
     "issue certificates.\n"
     "\n"
     "Example\n"
     "  etcfs cert init\n"
     "  etcfs cert node n1 10.0.0.1\n"
     "  scp -r certificates/n1 10.0.0.1:/etc/etcfs-certificates\n"
     "  etcfsd --name n1 --certificates /etc/etcfs-certificates ...\n",
     NULL},
    {"Setup", "cert init", "", 0, 0, "D", "create a CA",
     "Creates ca.crt and ca.key, valid for 20 years. An existing CA is never overwritten.\n"
     "\n"
     "Example\n"
     "  etcfs cert init\n",
     command_cert_init},
    {"Setup", "cert node", "NAME [HOST...]", 1, COMMAND_ARGUMENTS_MAX, "D", "issue a certificate for a node",
     "Writes node.crt, node.key and ca.crt to the subdirectory NAME of the CA directory. Copy that to\n"
     "the node, and pass it to etcfsd --certificates. The certificate is valid for 5 years.\n"
     "\n"
     "Each HOST is a name or address at which others reach the node. NAME, localhost, 127.0.0.1 and\n"
     "::1 are always included. To add hosts, run the command again and copy the new files; the daemon\n"
     "picks them up within seconds. Previous hosts are kept unless you delete node.crt first.\n"
     "\n"
     "Examples\n"
     "  etcfs cert node n1 10.0.0.1\n"
     "  etcfs cert node n2 10.0.0.2 n2.example.com\n",
     command_cert_node},
    {"Setup", "cert user", "NAME", 1, 1, "DU", "issue a certificate for a client",
     "Writes user.crt, user.key and ca.crt, which clients on other machines need, to the subdirectory\n"
     "NAME of the CA directory. If authentication is enabled, the client logs in as the user NAME.\n"
     "\n"
     "The client can read world-readable files and use the keys that clients have created. With\n"
     "--admin, it has root access to all files, and can manage users, members and backups. Renewal\n"
     "keeps these rights; to withdraw them, revoke the certificate and delete its directory.\n"
     "\n"
     "Examples\n"
     "  etcfs cert user alice\n"
     "  etcfs cert user --admin bob\n"
     "  etcfs --endpoint https://10.0.0.1:2379 --certificates certificates/alice status\n",
     command_cert_user},
    {"Setup", "cert observer", "PROFILE [NAME...]", 1, COMMAND_ARGUMENTS_MAX, "D",
     "issue certificates for the observers of a profile",
     "Writes node.crt, node.key and ca.crt to the subdirectory PROFILE of the CA directory, for use\n"
     "with etcfsd --observe URL --certificates DIR. The certificate only gives access to the files of\n"
     "the profile. All its observers share it, so you can put it in a machine image. A profile cannot\n"
     "have the same name as a node, relay or user.\n"
     "\n"
     "With names, each of these machines gets its own certificate in the subdirectory NAME instead.\n"
     "You can then revoke one machine without affecting the others.\n"
     "\n"
     "Examples\n"
     "  etcfs cert observer web\n"
     "  etcfs cert observer web web7 web8\n",
     command_cert_observer},
    {"Setup", "cert relay", "NAME HOST...", 2, COMMAND_ARGUMENTS_MAX, "DI", "issue a certificate for a relay",
     "A relay is an observer that serves other observers. It receives the files of --profile, and can\n"
     "serve any profile whose paths are all in that one. Root on a relay can send arbitrary files to\n"
     "its observers. NAME and HOST are the same as for etcfs cert node.\n"
     "\n"
     "Example\n"
     "  etcfs cert relay r1 --profile rack 10.0.1.1\n",
     command_cert_relay},
    {"Setup", "cert list", "", 0, 0, "D", "list the certificates and their expiry dates",
     "Shows the CA and each certificate it has issued, with its kind, expiry date, state and hosts.\n"
     "The states are valid, expires soon (within 90 days), expired, revoked, and other CA. One marked\n"
     "former was replaced or deleted here, but still works until it expires or is revoked.\n"
     "\n"
     "Example\n"
     "  etcfs cert list\n",
     command_cert_list},
    {"Setup", "cert renew", "[NAME...]", 0, COMMAND_ARGUMENTS_MAX, "D", "renew certificates before they expire",
     "Issues new keys and certificates for the given names, or for all that expire within 90 days,\n"
     "and tells you where to copy them. Hosts and rights stay the same, and daemons need no restart.\n"
     "The old certificates remain valid, and revoked ones are not renewed. A certificate cannot\n"
     "outlive its CA, so the command fails if the CA expires within 90 days.\n"
     "\n"
     "Examples\n"
     "  etcfs cert renew\n"
     "  etcfs cert renew n1 alice\n",
     command_cert_renew},
    {"Setup", "cert revoke", "NAME...", 1, COMMAND_ARGUMENTS_MAX, "DZdy", "revoke all certificates of a node or user",
     "Adds every certificate ever issued for these names to crl.pem in the CA directory. Revoking a\n"
     "profile name disconnects all observers that share its certificate. A revocation cannot be\n"
     "undone, but you can issue a new certificate for the same name.\n"
     "\n"
     "With --publish, the cluster distributes the list to all members, relays and observers. The\n"
     "command first shows which of them will be disconnected, and refuses to break the quorum. It\n"
     "fails if a member or relay responds but does not enforce the list. Without names, --publish\n"
     "distributes the existing list.\n"
     "\n"
     "Without --publish, copy crl.pem to the --certificates directory of every node and observer.\n"
     "\n"
     "Examples\n"
     "  etcfs cert revoke --publish bob\n"
     "  etcfs cert revoke --publish --former n2\n",
     command_cert_revoke},
