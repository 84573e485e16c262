/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/config/option_table.h"

#include <string.h>

#define ROW(id, name_, argument_, fallback_, section_, help_)                                                          \
	[OPTION_##id] = {.flag = "--" name_,                                                                           \
	                 .name = name_,                                                                                \
	                 .argument = argument_,                                                                        \
	                 .fallback = fallback_,                                                                        \
	                 .section = SECTION_##section_,                                                                \
	                 .help = help_}

const struct option_row option_rows[OPTION_COUNT] = {
    ROW(MOUNT, "mount", "DIR", NULL, MOUNT,
        "Mount the filesystem on this empty directory.\n"
        "Without this flag the node has no mount, and only takes part in the cluster.\n"
        "\n"
        "If root runs the daemon and owns the directory, the directory below the mount gets mode 0 and\n"
        "becomes immutable. A stop undoes this, except under systemd. Until then, the former mode is in\n"
        "the extended attribute trusted.etcfs.mode of the directory. If a crash or a restart in place\n"
        "has lost the mode, because the filesystem has no such attributes, it becomes 0755.\n"
        "\n"
        "With --copy-to and --reads=local, DIR can be /etc with the machine's own files, which stay as\n"
        "they are. The mount hides them once the cluster has a file passwd. A reload or a restart then\n"
        "mounts again, and shows the copy meanwhile. docs/mount-etc.md has the steps.\n"
        "\n"
        "`mount -o remount,ro DIR` makes the mount read-only until `remount,rw` or the next stop."),
    ROW(ROOT_KEY, "root-key", "KEY", "", MOUNT,
        "Show only the keys below KEY, such as /site, as the root of the mount.\n"
        "This directory and those above it are root's, and clients cannot make names there that\n"
        "programs of root obey, such as sudoers.d. The node marks it in the state of the cluster, so\n"
        "this holds on all members, and for good. That needs cluster version 10 and a member that may\n"
        "write; otherwise the log says root_key_unprotected. It says root_key_unsafe if a user owns the\n"
        "directory, or has made such a name before."),
    ROW(READS, "reads", "KIND", "linearizable", MOUNT,
        "Read mode: linearizable or local.\n"
        "`linearizable`: a read sees every write that finished before it began, on any node.\n"
        "`local`: a read returns what this node knows. It works without a quorum, and may be old.\n"
        "An observer has only this mode."),
    ROW(REUSE_DIRECTORY_ATTRIBUTES, "reuse-directory-attributes", NULL, "false", FORMER, "No effect."),
    ROW(READ_LEASES, "read-leases", NULL, "true", MOUNT,
        "Answer linearizable reads from the kernel's caches, under leases from the leader.\n"
        "It is on by default. Give --read-leases=false on a machine that can be stopped together with its\n"
        "clock for more than a second, or if saves must never wait for this node. Reads are then much\n"
        "slower. See CLOCKS in etcfsd(8)."),
    ROW(READ_TIMEOUT, "read-timeout", "TIME", "5s", MOUNT,
        "How long a read waits for a quorum before it fails with EIO."),
    ROW(WRITE_TIMEOUT, "write-timeout", "TIME", "10s", MOUNT,
        "How long a write waits for a quorum.\n"
        "Then it fails with EROFS if nothing was changed, or with EIO if the outcome is unknown. With\n"
        "--reads=local, an open for writing waits and fails in the same way."),
    ROW(LOCK_TTL, "lock-ttl", "TIME", "10s", MOUNT,
        "How long the cluster keeps the locks of a node that it does not hear: 2s to 1h."),
    ROW(TAKEOVER_TIMEOUT, "takeover-timeout", "TIME", "30s", MOUNT,
        "How long programs wait for the next daemon at a restart in place (SIGUSR2).\n"
        "After that their calls fail, and the next daemon mounts again. It gets at least 5s to start.\n"
        "Programs then wait as long for it to catch up with the other nodes."),
    ROW(MAX_FILE_SIZE, "max-file-size", "SIZE", "1MiB", MOUNT,
        "The largest file, at most 64MiB.\n"
        "Writing more fails with EFBIG. Use the same value on every node. On slow or busy machines, a\n"
        "save of tens of MiB can time out, or make the nodes elect another leader. For such files, raise\n"
        "--write-timeout, and set --election-timeout to 5s or more."),

    ROW(NAME, "name", "NAME", NULL, NODE,
        "This node's name, unique in the cluster.\n"
        "It must stay the same. The default is `default`, or with --join or --observe the host name. It\n"
        "has at most 255 bytes of UTF-8, and no comma, equals sign or control character. In names of\n"
        "files, a name with more than 64 bytes, or with other characters than A-Z, a-z, 0-9, dot,\n"
        "underscore and dash, is replaced by its beginning and a checksum."),
    ROW(DATA_DIR, "data-dir", "DIR", NULL, NODE,
        "Where the node keeps its log and state.\n"
        "The default is NAME.etcfs, or /var/lib/etcfs with the --config-file of etcfsd.service. The\n"
        "directory is created if it is missing. One with the data of an etcd is refused, except with\n"
        "--restore."),
    ROW(QUOTA, "quota-backend-bytes", "SIZE", "2GiB", NODE,
        "The maximum size of all current keys and values together; 0: no limit.\n"
        "Use the same value on every node. A change that would exceed it is refused before anything is\n"
        "changed, with ENOSPC or etcd's \"database space exceeded\".\n"
        "\n"
        "If less than a sixteenth of the quota is free then, it raises the alarm NOSPACE, which\n"
        "/health, .etcfs/health, `etcfs status` and `etcdctl alarm list` show. While it is raised, only\n"
        "deletes and changes that do not grow the store are possible. The alarm ends when a sixteenth\n"
        "of the quota is free, when its member or the leader has a larger quota, or by\n"
        "`etcdctl alarm disarm`."),
    ROW(COMPACTION_MODE, "auto-compaction-mode", "MODE", "periodic", NODE,
        "Limit the history by age (`periodic`) or by length (`revision`).\n"
        "The leader's setting applies to all nodes. Current keys are never removed, however old they\n"
        "are."),
    ROW(COMPACTION_RETENTION, "auto-compaction-retention", "N", NULL, NODE,
        "How much history to keep, for older revisions and for watches that begin in the past.\n"
        "`periodic`: a time such as 30m, or a number of hours (default 24h). History is kept for up to\n"
        "a tenth longer than that, but never for more than six minutes longer.\n"
        "`revision`: a number of revisions (default 1000000), checked every five minutes.\n"
        "\n"
        "If history takes more than twice the quota on the leader's disk, the leader removes the older\n"
        "half of it, once a minute, unless the quota is 0. A retention of 0 keeps all history: then the\n"
        "leader shortens only the part before a client's compaction."),
    ROW(MEMORY, "memory", "SIZE", "64MiB", NODE,
        "Memory for the store's caches, at least 8MiB, an observer's default."),
    ROW(COPY_TO, "copy-to", "DIR", NULL, NODE,
        "Keep a plain local copy of the files.\n"
        "It is for programs that need the mount's files when this daemon does not run: see --show-copy.\n"
        "DIR/files always has the files of one whole revision, which DIR/revision names. Only root can\n"
        "enter DIR, which is created if it is missing. docs/software.md has the steps."),

    ROW(RESTORE, "restore", "FILE|URL", NULL, CLUSTER,
        "Begin a new cluster from a backup.\n"
        "That is a file of `etcfs backup`, a snapshot of etcd, or the client URL of a running etcd. The\n"
        "node reads and checks everything before it changes anything. The other nodes then --join it,\n"
        "with empty data directories. Nodes of the cluster in the backup cannot take part. Ignored if\n"
        "the data directory already belongs to a cluster. docs/recovery.md has an example."),
    ROW(KEEP_REVISIONS, "keep-revisions", NULL, "false", CLUSTER,
        "With --restore: nothing was changed after the backup, because the old cluster was stopped.\n"
        "Its revisions and the history in the backup stay, and watches continue where they were.\n"
        "Without this flag, revisions continue 1,000,000,000 higher, and watches of older ones end."),
    ROW(RESTORE_PASSPHRASE_FILE, "restore-passphrase-file", "FILE", NULL, CLUSTER,
        "With --restore: the passphrase of an encrypted backup, or the password of --restore-user.\n"
        "The file can be a pipe. With a passphrase, a backup that is not encrypted is refused."),
    ROW(RESTORE_USER, "restore-user", "NAME", NULL, CLUSTER,
        "With --restore URL: log in as this user of etcd, who needs the role root."),
    ROW(RESTORE_TRUSTED_CA_FILE, "restore-trusted-ca-file", "FILE", NULL, CLUSTER,
        "With --restore https://HOST: the CAs of the server's certificate (PEM).\n"
        "The default is the CAs of this system."),
    ROW(RESTORE_CERT_FILE, "restore-cert-file", "FILE", NULL, CLUSTER,
        "With --restore https://HOST: the certificate of this client (PEM).\n"
        "Without --restore-user, an etcd with users takes its common name as the user."),
    ROW(RESTORE_KEY_FILE, "restore-key-file", "FILE", NULL, CLUSTER, "The key of --restore-cert-file (PEM)."),
    ROW(JOIN, "join", "URL", NULL, CLUSTER,
        "Join a cluster by the peer URL of any member.\n"
        "Later starts use the members that the data directory knows. See JOINING in etcfsd(8)."),
    ROW(REPLACE, "replace", "NAME|ID", NULL, CLUSTER,
        "With --join: take the place of this member.\n"
        "The member leaves the cluster once this node has caught up."),
    ROW(VOTERS, "voters", "N", "5", CLUSTER,
        "How many members get a vote: 1, 3, 5, 7 or 9.\n"
        "The leader gives votes to nodes that joined while fewer than N members vote. The other nodes\n"
        "have all the data, but do not count for a majority. Use the same value on every node."),
    ROW(INITIAL_CLUSTER, "initial-cluster", "NAME=URL,...", NULL, CLUSTER,
        "The members of a new cluster, with this node.\n"
        "Use the same list on each node. Without this flag the node is a cluster of its own."),
    ROW(INITIAL_CLUSTER_STATE, "initial-cluster-state", "STATE", "new", CLUSTER,
        "Whether this node may create a cluster.\n"
        "`new`: create the cluster, unless the data directory already belongs to one.\n"
        "`existing`: never create a cluster. A node without data joins through the other members in\n"
        "--initial-cluster. They refuse it unless `etcdctl member add` or `etcfs member add` has added\n"
        "its peer URL."),
    ROW(INITIAL_CLUSTER_TOKEN, "initial-cluster-token", "TOKEN", "etcfs-cluster", CLUSTER,
        "Distinguishes clusters whose members have the same names and URLs."),
    ROW(LISTEN_PEER_URLS, "listen-peer-urls", "URL", NULL, CLUSTER,
        "Where this node listens for the other nodes.\n"
        "That is https://HOST:PORT, with --certificates or --peer-cert-file, or without TLS\n"
        "tcp://HOST:PORT (http means the same). The default is this node's URL in --initial-cluster, or\n"
        "else tcp://127.0.0.1:2380."),
    ROW(ADVERTISE_PEER_URLS, "initial-advertise-peer-urls", "URL", NULL, CLUSTER,
        "The URL that the other nodes use for this node.\n"
        "The default is its URL in --initial-cluster, or else --listen-peer-urls."),
    ROW(ALLOW_PLAIN_PEERS, "allow-plain-peers", NULL, "false", CLUSTER,
        "Talk to peers beyond loopback without TLS.\n"
        "Everybody on the network between the nodes can then read and change everything. With an https\n"
        "URL, accept peers with and without TLS, while a cluster changes from one to the other."),
    ROW(PEER_CERT_FILE, "peer-cert-file", "FILE", NULL, CLUSTER,
        "The certificate that this node shows to the other nodes, followed by its intermediates (PEM).\n"
        "It must cover the host in this node's peer URL by subjectAltName, and be for servers and\n"
        "clients. If this file, the key, the CAs or the list of revoked certificates are replaced, new\n"
        "connections use them within seconds."),
    ROW(PEER_KEY_FILE, "peer-key-file", "FILE", NULL, CLUSTER,
        "The key of --peer-cert-file (PEM, without a password)."),
    ROW(PEER_TRUSTED_CA_FILE, "peer-trusted-ca-file", "FILE", NULL, CLUSTER,
        "The CAs of the other nodes' certificates (PEM).\n"
        "Every machine that has a certificate of these CAs for servers and clients can join the\n"
        "cluster, so give the cluster a CA of its own."),
    ROW(PEER_CLIENT_CERT_AUTH, "peer-client-cert-auth", NULL, "false", CLUSTER,
        "Accepted for compatibility with etcd: nodes always need a certificate for TLS."),
    ROW(PEER_CRL_FILE, "peer-crl-file", "FILE", NULL, CLUSTER,
        "Refuse the nodes whose certificates this list revokes (PEM or DER).\n"
        "Their open connections are closed within seconds."),
    ROW(PEER_CERT_ALLOWED_CN, "peer-cert-allowed-cn", "NAME,...", NULL, CLUSTER,
        "Accept only nodes whose certificate has one of these common names."),
    ROW(PEER_CERT_ALLOWED_HOSTNAME, "peer-cert-allowed-hostname", "NAME,...", NULL, CLUSTER,
        "Accept only nodes whose certificate covers one of these hosts."),
    ROW(SHARE_LEASE, "share-lease", NULL, "false", FORMER, "Also read without a read lease: see raft/shares.h."),
    ROW(HEARTBEAT_INTERVAL, "heartbeat-interval", "TIME", "100ms", CLUSTER, "How often the leader sends a heartbeat."),
    ROW(ELECTION_TIMEOUT, "election-timeout", "TIME", "1000ms", CLUSTER,
        "How long nodes wait for a silent leader before they elect another one.\n"
        "At least 5 heartbeat intervals, at most 50s. All nodes need the same value: nodes with\n"
        "different values do not talk to each other. To change it, restart the nodes one after another.\n"
        "There may be no quorum while both values are in use."),
    ROW(SNAPSHOT_COUNT, "snapshot-count", "N", "0", CLUSTER,
        "How many log entries to keep for nodes that were away; 0 means 100000.\n"
        "A node that missed more gets a snapshot. A cluster of one node keeps at most 100."),

    ROW(OBSERVE, "observe", "URL,...", NULL, OBSERVERS,
        "Be an observer of these members or relays.\n"
        "An observer is no member. It only reads, and has only the files of the profile in its\n"
        "certificate (`etcfs cert observer`). It follows one of at most 64 upstreams, named by their\n"
        "--listen-observer-urls. Its reads are local, and work without an upstream once it has had one.\n"
        "Options for joining, restoring and backups are refused. Those for elections and saves have no\n"
        "effect."),
    ROW(LISTEN_OBSERVER_URLS, "listen-observer-urls", "URL,...", NULL, OBSERVERS,
        "Where this node serves observers, such as https://0.0.0.0:2382.\n"
        "It uses the files of --certificates, or of --peer-cert-file and its companions. The lists of\n"
        "allowed names do not apply. With --observe, the node is a relay, and needs a certificate of\n"
        "`etcfs cert relay`."),
    ROW(ZONE, "zone", "NAME", NULL, OBSERVERS,
        "The rack or site of this node.\n"
        "An observer prefers the upstreams of its zone, and `etcfs status` counts observers by zone."),
    ROW(OBSERVER_TTL, "observer-ttl", "TIME", "1h", OBSERVERS,
        "How long an observer that is gone still counts, at least 1s.\n"
        "The shortest time among the voters applies."),

    ROW(CERTIFICATES, "certificates", "DIR", NULL, CLIENTS,
        "The directory that `etcfs cert` has made.\n"
        "Its files are the defaults of --cert-file, --key-file and --trusted-ca-file, and with an https\n"
        "peer URL also of --peer-cert-file, --peer-key-file and --peer-trusted-ca-file. Clients on\n"
        "https URLs then need a certificate, too (`etcfs cert user`), unless you give\n"
        "--client-cert-auth=false. As soon as it has a crl.pem (`etcfs cert revoke`), that is the\n"
        "default of --client-crl-file and --peer-crl-file."),
    ROW(LISTEN_CLIENT_URLS, "listen-client-urls", "URL,...", "http://127.0.0.1:2379", CLIENTS,
        "Where this node serves etcd's API.\n"
        "It serves gRPC, JSON below /v3/, and /health, /livez, /readyz, /version and /metrics, over\n"
        "HTTP/1.1 and HTTP/2. A URL is http://HOST:PORT, https://HOST:PORT or unix://PATH. The second\n"
        "needs --certificates, or --cert-file and --key-file. The third is a Unix socket, such as\n"
        "unix:///run/etcfs/client.sock, which etcdctl accepts as an endpoint. Its directory must exist.\n"
        "The socket of a daemon that has ended is replaced.\n"
        "\n"
        "Beyond loopback, use https and demand certificates: see CLIENTS in etcfsd(8)."),
    ROW(LISTEN_METRICS_URLS, "listen-metrics-urls", "URL,...", NULL, CLIENTS,
        "Where this node serves only /health, /livez, /readyz, /version, /metrics and a status page.\n"
        "This is for probes, Prometheus and browsers, over HTTP/1.1. A URL is http://HOST:PORT, or\n"
        "https://HOST:PORT with the certificate and the rules for clients of --listen-client-urls. This\n"
        "port gives access to no key, and its connections do not count against those of clients."),
    ROW(CERT_FILE, "cert-file", "FILE", NULL, CLIENTS,
        "The certificate for https URLs, followed by its intermediates (PEM).\n"
        "If this file, the key, the CAs or the list of revoked certificates are replaced, new\n"
        "connections use them within seconds. Until certificate and key fit together, the former pair\n"
        "stays in use. If a file is missing or wrong at the start, the daemon exits."),
    ROW(KEY_FILE, "key-file", "FILE", NULL, CLIENTS, "The key of --cert-file (PEM, without a password)."),
    ROW(TRUSTED_CA_FILE, "trusted-ca-file", "FILE", NULL, CLIENTS,
        "Accept only clients on https URLs that have a certificate of these CAs (PEM)."),
    ROW(CLIENT_CERT_AUTH, "client-cert-auth", NULL, "false", CLIENTS,
        "Accept only clients on https URLs that have a certificate.\n"
        "It must be of --trusted-ca-file, or else of the CAs of this system. If users are enabled, its\n"
        "common name (CN) is the client's user."),
    ROW(CLIENT_CERT_ADMIN_CN, "client-cert-admin-cn", "NAME,...", NULL, CLIENTS,
        "Client certificates with these common names are administrators on this node.\n"
        "They are root of all files, and manage users, members and backups. This adds to root, to the\n"
        "certificates of `etcfs cert user --admin`, and to the role root."),
    ROW(CLIENT_CRL_FILE, "client-crl-file", "FILE", NULL, CLIENTS,
        "Refuse the client certificates that this list revokes (PEM or DER).\n"
        "The file may have several lists. A list counts even if it is past its next update."),
    ROW(CIPHER_SUITES, "cipher-suites", "NAME,...", NULL, CLIENTS,
        "The cipher suites for TLS 1.2, by the names of IANA or Go.\n"
        "An example is TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256. Those of TLS 1.3 are always allowed; a\n"
        "list of only these turns off TLS 1.2. Suites with RC4 or 3DES that the system lacks are\n"
        "ignored, with a warning."),
    ROW(TLS_MIN_VERSION, "tls-min-version", "VERSION", "TLS1.2", CLIENTS,
        "The lowest version of TLS: TLS1.2 or TLS1.3."),
    ROW(TLS_MAX_VERSION, "tls-max-version", "VERSION", NULL, CLIENTS,
        "The highest version of TLS: TLS1.2 or TLS1.3 (default: the newest)."),
    ROW(CLIENT_SOCKET_MODE, "client-socket-mode", "MODE", "0660", CLIENTS,
        "The permissions of the Unix sockets in --listen-client-urls, in octal.\n"
        "Users who may write to a socket can connect to it."),
    ROW(CLIENT_SOCKET_GROUP, "client-socket-group", "GROUP", NULL, CLIENTS,
        "The group of the Unix sockets in --listen-client-urls, such as adm.\n"
        "The default is the group of the daemon, so that only root can connect."),
    ROW(AUTH_TOKEN, "auth-token", "KIND", "simple", CLIENTS,
        "The tokens of users who have logged in. Use the same value on every node.\n"
        "`simple`: signed by the cluster.\n"
        "`jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=5m`: JSON Web Tokens, which other\n"
        "programs can make, too."),
    ROW(AUTH_TOKEN_TTL, "auth-token-ttl", "TIME", "300", CLIENTS,
        "How long a simple token is valid after its last use: a time, or a number of seconds."),
    ROW(BCRYPT_COST, "bcrypt-cost", "N", "10", CLIENTS,
        "The work for a guess of a password, from 4 to 16: each step doubles it."),
    ROW(ADVERTISE_CLIENT_URLS, "advertise-client-urls", "URL,...", NULL, CLIENTS,
        "The client URLs that the list of members shows.\n"
        "The default is those of --listen-client-urls, without Unix sockets. In a URL for all\n"
        "addresses, such as http://0.0.0.0:2379, the node replaces the host by that of its peer URL. If\n"
        "that is on loopback, it takes the usual address of the machine."),
    ROW(CORS, "cors", "ORIGIN,...", NULL, CLIENTS,
        "The origins whose web pages may use this API from a browser, such as https://a.example:8443.\n"
        "`*` allows every page: any page that somebody opens on a machine that can reach this port can\n"
        "then change every file.\n"
        "\n"
        "By default only pages that come from this node's own host may use the API, and only if that\n"
        "host is an address, localhost or one of --host-whitelist. Any other page gets status 403.\n"
        "Programs other than browsers send no origin, and are not affected."),
    ROW(HOST_WHITELIST, "host-whitelist", "NAME,...", "*", CLIENTS,
        "The host names and addresses that HTTP requests to this node may use; `*`: any.\n"
        "A scheme and a port are ignored. Write each name in full: there are no patterns. A request for\n"
        "another host gets status 421, so that nobody can point a host name at this node and use it\n"
        "through a visitor's browser. gRPC calls are not checked."),
    ROW(WATCH_PROGRESS, "watch-progress-notify-interval", "TIME", "10m", CLIENTS,
        "How often a watch that asked for progress notifications gets one while nothing changes.\n"
        "At least 100ms."),
    ROW(REQUEST_BYTES, "max-request-bytes", "SIZE", "1536KiB", CLIENTS,
        "The largest request by which an etcd client can change something, at most 10MiB."),
    ROW(TXN_OPS, "max-txn-ops", "N", "128", CLIENTS,
        "The maximum number of operations in a client's transaction, at most 4096.\n"
        "It limits each level, and also all nested operations together."),

    ROW(BACKUP_DIR, "backup-dir", "DIR", NULL, BACKUPS,
        "Back up the whole cluster to this directory.\n"
        "A backup has the files with all attributes, the keys of etcd's clients, leases, users and\n"
        "roles. One node is enough, best one without a vote: no save waits for it. Use another disk\n"
        "than that of the data directory, or better another machine. The directory is created if it is\n"
        "missing, but not the one above it. Several nodes and clusters can share it. Its files are\n"
        "named etcfs-TIME-NAME-CLUSTER.backup, and only their owner can read them.\n"
        "\n"
        "Backups are written slowly, so that saves do not notice them. Each file is read back before it\n"
        "gets its name. If a backup fails, older ones stay, the node serves as before, and the next\n"
        "attempt comes soon. The log, `etcfs status`, .etcfs/health and the metric etcfs_backup_failing\n"
        "say so. A node that cannot ask the cluster makes no backup, because its state may be old.\n"
        "\n"
        "Backups leave a twentieth of their disk free, and on the disk of the data directory at least\n"
        "256MiB, or a quarter if that is less."),
    ROW(BACKUP_EVERY, "backup-every", "TIME", "24h", BACKUPS,
        "The time from one backup to the next, at least 1s.\n"
        "Restarts do not change it. A node that was off for longer makes a backup within a minute after\n"
        "its start."),
    ROW(BACKUP_KEEP, "backup-keep", "N", "7", BACKUPS,
        "How many backups of this node to keep.\n"
        "The oldest one is removed once a new one is complete, so the disk needs space for one more.\n"
        "After the number was lowered, those beyond it are removed before the next one is written."),
    ROW(BACKUP_HISTORY, "backup-history", NULL, "false", BACKUPS,
        "Include the history that --auto-compaction-retention keeps."),
    ROW(BACKUP_PASSPHRASE_FILE, "backup-passphrase-file", "FILE", NULL, BACKUPS,
        "Encrypt the backups with the passphrase in this file.\n"
        "Keep a copy of it elsewhere: without it, nobody can read them. It cannot be a pipe, because\n"
        "each reload reads it again. Files in the directory that are not encrypted do not count as\n"
        "backups, and are removed first. If the passphrase does not open the newest file at a start, a\n"
        "backup is due at once. This option does not apply to --restore."),

    ROW(CONFIG_FILE, "config-file", "FILE", NULL, PROGRAM,
        "Read options from lines `name = value`.\n"
        "The names have no leading dashes, and `name: value` works, too. # begins a comment, at the\n"
        "beginning of a line or after white space. Quotes preserve white space and # in a value. The\n"
        "file is in UTF-8, or in UTF-16 with a byte-order mark."),
    ROW(LOG_LEVEL, "log-level", "LEVEL", "info", PROGRAM,
        "debug, info, warn or error.\n"
        "The log goes to standard error, as lines of an event and its `key=value` pairs."),
    ROW(AUDIT_LOG, "audit-log", "FILE", NULL, PROGRAM,
        "Write to this file who changed what in the cluster, and whom this node refused what.\n"
        "Each line is a JSON object, without the contents of files. After a restart, the node continues\n"
        "where the file ends. The file must be outside the mount. With `journald` or `journald:SOCKET`\n"
        "instead of a file, the systemd journal gets the same, with fields. With this option, SIGHUP\n"
        "opens the file again, as logrotate needs it, and does not stop the node. docs/monitoring.md\n"
        "describes the fields."),
    ROW(SHOW_COPY, "show-copy", NULL, "false", PROGRAM,
        "Show the copy of --copy-to at --mount, read-only, and exit.\n"
        "This does nothing without --copy-to, if a daemon serves the mount, or if the next one will\n"
        "continue it. The next daemon replaces the copy by the mount once it has reached a quorum. The\n"
        "unit etcfsd.service does this when the daemon has ended, and etcfs-copy.service early in the\n"
        "boot."),
    ROW(CHECK, "check", NULL, "false", PROGRAM,
        "Check the options, and exit.\n"
        "The status is 0 if nothing is wrong; else it is 2, and a message says what. The check tries on\n"
        "this machine what a start needs: certificates and keys, the addresses to listen at, the mount\n"
        "point, the directories and sockets, and whether the data directory is that of this node. The\n"
        "ports and the mount of the daemon that runs with this data directory count as free. A\n"
        "--backup-dir that does not answer within 2s only draws a warning. The check changes nothing.\n"
        "Run it as the user of the daemon. A restart in place is refused if it fails."),
    ROW(RELOAD, "reload", NULL, "false", PROGRAM,
        "Check the options, restart the daemon of this data directory in place (SIGUSR2), and wait.\n"
        "Give the flags of that daemon, too. The status is 0 once the next daemon serves, 2 if the\n"
        "check fails, and 1 if the next daemon could not start: then the former one continues.\n"
        "`systemctl reload etcfsd` runs this."),
    ROW(VERSION, "version", NULL, "false", PROGRAM, "Print the version, and exit."),
    ROW(HELP, "help", NULL, "false", PROGRAM, "Print the options that most people need, and exit."),
    ROW(HELP_ALL, "help-all", NULL, "false", PROGRAM, "Print all options, and exit."),
};

static const char *const section_titles[SECTION_COUNT] = {
    [SECTION_MOUNT] = "The filesystem", [SECTION_NODE] = "This node",          [SECTION_CLUSTER] = "The cluster",
    [SECTION_OBSERVERS] = "Observers",  [SECTION_CLIENTS] = "Client requests", [SECTION_BACKUPS] = "Automatic backups",
    [SECTION_PROGRAM] = "The program",
};

/* The options of --help. The first line of their help must fit beside the flag. */
static const enum option common_options[] = {
    OPTION_MOUNT,
    OPTION_NAME,
    OPTION_DATA_DIR,
    OPTION_READS,
    OPTION_MAX_FILE_SIZE,
    OPTION_COPY_TO,
    OPTION_INITIAL_CLUSTER,
    OPTION_JOIN,
    OPTION_OBSERVE,
    OPTION_LISTEN_PEER_URLS,
    OPTION_LISTEN_CLIENT_URLS,
    OPTION_CERTIFICATES,
    OPTION_BACKUP_DIR,
    OPTION_RESTORE,
    OPTION_CONFIG_FILE,
    OPTION_CHECK,
};
enum { HELP_FLAG_COLUMNS = 30 };

static const char help_head[] =
    "etcfsd: a directory that is the same on every machine\n"
    "\n"
    "Usage: etcfsd --mount DIR [flags]\n"
    "\n"
    "Each node runs one etcfsd. Together the nodes keep one set of files, agreed on by a majority\n"
    "(Raft), and each node shows them as a filesystem at --mount. A saved file is on the disks of a\n"
    "majority. A change on one node raises inotify events on all of them.\n";

static const char help_tail[] =
    "\n"
    "Write times as 500ms, 10s, 1m30s or a number of milliseconds, and sizes as 64MiB, 2GiB or a\n"
    "number of bytes. Every flag --some-flag can also be set as ETCFS_SOME_FLAG in the environment,\n"
    "or as a line in --config-file. A flag overrides the environment, and the environment overrides\n"
    "the file.\n"
    "\n"
    "Examples\n"
    "  One node, to try it out:\n"
    "    mkdir /tmp/etc && etcfsd --mount /tmp/etc --data-dir /tmp/etc.data\n"
    "  The first of three machines; on the others only --name differs:\n"
    "    etcfsd --name n1 --mount /etc.d --data-dir /var/lib/etcfs --certificates certificates/n1 \\\n"
    "      --initial-cluster n1=https://10.0.0.1:2380,n2=https://10.0.0.2:2380,n3=https://10.0.0.3:2380\n"
    "  One more machine for a running cluster:\n"
    "    etcfsd --join https://10.0.0.1:2380 --mount /etc.d --data-dir /var/lib/etcfs \\\n"
    "      --listen-peer-urls https://10.0.0.4:2380 --certificates certificates/n4\n"
    "  A machine that replaces a dead member:\n"
    "    etcfsd --join https://10.0.0.1:2380 --replace n2 --mount /etc.d ...\n"
    "  Show the state of the cluster:\n"
    "    etcfs --data-dir /var/lib/etcfs status\n"
    "\n"
    "Exit status: 0 stopped on request; 1 failure; 2 wrong usage; 3 a restart does not help (the data\n"
    "directory is in use, of another node or of a newer version, or the mount point is not empty).\n";

/* Prints a text of several lines, all in the same column. */
static void option_print_lines(FILE *file, const char *text)
{
	for (const char *line = text; line != NULL;) {
		const char *end = strchr(line, '\n');
		int size = end != NULL ? (int)(end - line) : (int)strlen(line);
		fprintf(file, "%s%.*s\n", size != 0 ? "        " : "", size, line);
		line = end != NULL ? end + 1 : NULL;
	}
}

static void option_print_row(FILE *file, const struct option_row *row)
{
	fprintf(file, "  %s%s%s", row->flag, row->argument != NULL ? " " : "",
	        row->argument != NULL ? row->argument : "");
	if (row->argument != NULL && row->fallback != NULL && row->fallback[0] != '\0')
		fprintf(file, "  (default %s)", row->fallback);
	fprintf(file, "\n");
	option_print_lines(file, row->help);
}

void option_print_help(FILE *file)
{
	fputs("Usage: etcfsd --mount DIR [flags]\n"
	      "Runs a node of etcfs, a directory that is the same on every machine.\n\n",
	      file);
	for (size_t at = 0; at < sizeof common_options / sizeof *common_options; at++) {
		const struct option_row *row = &option_rows[common_options[at]];
		fprintf(file, "  %s %-*s %.*s\n", row->flag, HELP_FLAG_COLUMNS - (int)strlen(row->flag),
		        row->argument ?: "", (int)strcspn(row->help, "\n"), row->help);
	}
	fputs("\nOne node, to try it out: etcfsd --mount DIR --data-dir OTHER-DIR\n"
	      "Several machines: etcfs setup writes their options and certificates.\n"
	      "etcfsd --help-all and etcfsd(8) have all options, with defaults and examples.\n",
	      file);
}

void option_print_help_all(FILE *file)
{
	fputs(help_head, file);
	for (enum option_section section = 0; section < SECTION_COUNT; section++) {
		fprintf(file, "\n%s\n", section_titles[section]);
		for (enum option option = 0; option < OPTION_COUNT; option++) {
			if (option_rows[option].section == section)
				option_print_row(file, &option_rows[option]);
		}
	}
	fputs(help_tail, file);
}
