/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/config/foreign.h"

#include <ctype.h>
#include <fnmatch.h>
#include <string.h>

#include "base/log.h"
#include "mountd/config/option_table.h"

#define FOREIGN_PREFIX "ETCD_"
#define FOREIGN_NEEDLESS "etcfsd does not need these etcd options"
#define FOREIGN_LOG "etcfsd logs to standard error; use --log-level to control how much"
#define FOREIGN_CERTIFICATES "create certificates with 'etcfs cert' and set --certificates"
#define FOREIGN_DISCOVERY "list the members in --initial-cluster, or point --join at one of them"
#define FOREIGN_VERSION "only version 3 of the API is served"

/* Source: etcd, server/embed/config.go and server/etcdmain/help.go. */
static const struct {
	const char *pattern, *remedy; /* for fnmatch(3) */
} foreign_rows[] = {
    {"client-transport-security",
     "remove this line and set its options at the top level, such as cert-file and trusted-ca-file"},
    {"peer-transport-security",
     "remove this line and set its options at the top level, such as peer-cert-file and peer-trusted-ca-file"},
    {"discovery", FOREIGN_DISCOVERY},
    {"discovery-*", FOREIGN_DISCOVERY},
    {"wal-dir", "the log is in --data-dir"},
    {"max-wals", "old log segments are removed automatically"},
    {"max-snapshots", "old snapshots are removed automatically"},
    {"snapshot-catchup-entries", "--snapshot-count sets how much of the log to keep"},
    {"auto-tls", FOREIGN_CERTIFICATES},
    {"peer-auto-tls", FOREIGN_CERTIFICATES},
    {"self-signed-cert-validity", FOREIGN_CERTIFICATES},
    {"client-cert-file", "--cert-file is the only certificate for this port"},
    {"client-key-file", "--key-file is the only key for this port"},
    {"peer-client-cert-file", "nodes also use --peer-cert-file for outgoing connections"},
    {"peer-client-key-file", "nodes also use --peer-key-file for outgoing connections"},
    {"client-cert-allowed-hostname", "set --client-cert-auth, and control access with users and roles"},
    {"listen-client-http-urls", "--listen-client-urls serves gRPC and HTTP"},
    {"metrics", "/metrics always includes all metrics"},
    {"logger", FOREIGN_LOG},
    {"log-format", FOREIGN_LOG},
    {"log-output", FOREIGN_LOG},
    {"log-outputs", FOREIGN_LOG},
    {"log-package-levels", FOREIGN_LOG},
    {"log-rotation-config-json", FOREIGN_LOG},
    {"enable-log-rotation", FOREIGN_LOG},
    {"disable-log-sampling", FOREIGN_LOG},
    {"debug", "use --log-level debug"},
    {"force-new-cluster", "create a new cluster from a backup with --restore"},
    {"strict-reconfig-check", "this is always on"},
    {"pre-vote", "this is always on"},
    {"enable-grpc-gateway", "this is always on"},
    {"unsafe-no-fsync", "each write is on disk before it is acknowledged"},
    {"enable-v2", FOREIGN_VERSION},
    {"v2-deprecation", FOREIGN_VERSION},
    {"proxy", FOREIGN_VERSION},
    {"proxy-*", FOREIGN_VERSION},
    {"enable-pprof", FOREIGN_NEEDLESS},
    {"backend-*", FOREIGN_NEEDLESS},
    {"bootstrap-defrag-*", FOREIGN_NEEDLESS},
    {"compact-hash-check-*", FOREIGN_NEEDLESS},
    {"compaction-*", FOREIGN_NEEDLESS},
    {"corrupt-check-time", FOREIGN_NEEDLESS},
    {"distributed-tracing-*", FOREIGN_NEEDLESS},
    {"downgrade-check-time", FOREIGN_NEEDLESS},
    {"enable-distributed-tracing", FOREIGN_NEEDLESS},
    {"experimental-*", FOREIGN_NEEDLESS},
    {"feature-gates", FOREIGN_NEEDLESS},
    {"grpc-keepalive-*", FOREIGN_NEEDLESS},
    {"initial-election-tick-advance", FOREIGN_NEEDLESS},
    {"max-concurrent-streams", FOREIGN_NEEDLESS},
    {"max-learners", FOREIGN_NEEDLESS},
    {"memory-mlock", FOREIGN_NEEDLESS},
    {"peer-skip-client-san-verification", FOREIGN_NEEDLESS},
    {"raft-read-timeout", FOREIGN_NEEDLESS},
    {"raft-write-timeout", FOREIGN_NEEDLESS},
    {"socket-reuse-*", FOREIGN_NEEDLESS},
    {"warning-*", FOREIGN_NEEDLESS},
};

const char *foreign_remedy(const char *name)
{
	for (size_t at = 0; at < sizeof foreign_rows / sizeof *foreign_rows; at++)
		if (fnmatch(foreign_rows[at].pattern, name, 0) == 0)
			return foreign_rows[at].remedy;
	return NULL;
}

bool foreign_is_needless(const char *name)
{
	const char *remedy = foreign_remedy(name);
	return remedy != NULL && strcmp(remedy, FOREIGN_NEEDLESS) == 0;
}

void foreign_note_ignored(const char *names)
{
	if (names != NULL)
		log_info("etcd_options_ignored", "options=\"%s\" reason=\"" FOREIGN_NEEDLESS "\"", names);
}

static bool foreign_is_ours(const char *name)
{
	enum option option = 0;
	while (option < OPTION_COUNT && strcmp(option_rows[option].name, name) != 0)
		option++;
	return option < OPTION_COUNT && !option_is_flag_only(option);
}

struct foreign_variables foreign_find(const char *const *environment, struct arena *arena)
{
	struct foreign_variables variables = {"", ""};
	size_t prefix_size = strlen(FOREIGN_PREFIX);
	for (; *environment != NULL; environment++) {
		size_t size = strcspn(*environment, "=");
		if (strncmp(*environment, FOREIGN_PREFIX, prefix_size) != 0)
			continue;
		const char *variable = arena_dup_string(arena, bytes_of(*environment, size));
		char *name = arena_dup_string(arena, bytes_of(variable + prefix_size, size - prefix_size));
		for (char *at = name; *at != '\0'; at++)
			*at = *at == '_' ? '-' : (char)tolower((unsigned char)*at);
		bool is_ours = foreign_is_ours(name);
		if (!is_ours && foreign_remedy(name) == NULL)
			continue; /* such as ETCD_VER, or ETCD_PORT of a Kubernetes service */
		variables.found =
		    arena_format(arena, "%s%s%s", variables.found, variables.found[0] != '\0' ? " " : "", variable);
		if (is_ours)
			variables.ours = arena_format(arena, "%s%sETCFS_%s", variables.ours,
			                              variables.ours[0] != '\0' ? " " : "", variable + prefix_size);
	}
	return variables;
}

void foreign_warn(const char *const *environment, struct arena *arena)
{
	struct foreign_variables variables = foreign_find(environment, arena);
	if (variables.found[0] == '\0')
		return;
	const char *remedy = variables.ours[0] != '\0' ? arena_format(arena, "for etcfsd, set %s", variables.ours)
	                                               : "see etcfsd --help-all for its own options";
	log_warn("etcd_variables_ignored", "variables=\"%s\" reason=\"they are for etcd\" remedy=\"%s\"",
	         variables.found, remedy);
}
