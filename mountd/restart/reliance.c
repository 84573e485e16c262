/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/restart/reliance.h"

#include <ctype.h>
#include <string.h>

#include "fs/fs.h"

/* The first of the paths that leads into the mount; they may be NULL. NULL: none does. */
static const char *reliance_find(const struct config *config, const char *const *paths, size_t count)
{
	for (size_t at = 0; at < count && config->mount_point != NULL; at++)
		if (paths[at] != NULL && fs_mount_point_is_entered(config->mount_point, paths[at]))
			return paths[at];
	return NULL;
}

bool reliance_is_on_etc(const struct config *config)
{
	const char *point = config->mount_point;
	return point != NULL && (strcmp(point, "/etc") == 0 || strcmp(point, "/etc/") == 0);
}

bool reliance_covers_etc(const struct config *config)
{
	return reliance_is_on_etc(config) && config->copy_directory != NULL && config->reads == FS_READS_LOCAL;
}

enum err reliance_check(const struct option_set *set, const struct config *config, struct problem *ret_problem)
{
	const char *group = option_text(set, OPTION_CLIENT_SOCKET_GROUP);
	const struct tls_options *peers = config->has_feed ? &config->feed_tls : &config->peer_tls;
	const char *const of_system[] = {
	    "/etc/ld.so.cache", /* ld.so(8) reads these two before the program runs */
	    "/etc/ld.so.preload",
	    group != NULL && !isdigit((unsigned char)group[0]) ? "/etc/group" : NULL,
	};
	const char *const of_node[] = {
	    option_text(set, OPTION_CONFIG_FILE),
	    config->backup_passphrase_file,
	    config->token_key.public_file,
	    config->token_key.private_file,
	    config->tls.cert_file,
	    config->tls.key_file,
	    config->tls.ca_file,
	    config->tls.crl_file,
	    peers->cert_file,
	    peers->key_file,
	    peers->ca_file,
	    peers->crl_file,
	};
	const char *path = reliance_find(config, of_node, sizeof of_node / sizeof *of_node);
	if (reliance_covers_etc(config))
		return path == NULL ? ERR_OK
		                    : problem_set(ret_problem,
		                                  "%s is under the mount point /etc, so it would be unreadable after "
		                                  "a crash; use a file outside /etc (see docs/mount-etc.md)",
		                                  path);
	if (path == NULL)
		path = reliance_find(config, of_system, sizeof of_system / sizeof *of_system);
	if (path == NULL || !fs_mount_point_is_mounted(config->mount_point))
		return ERR_OK;
	return problem_set(ret_problem,
	                   "%s resolves to a path inside --mount %s, but a new daemon needs it before it can serve the "
	                   "mount; move the file to a local disk, or stop and start the daemon instead of reloading it",
	                   path, config->mount_point);
}

bool reliance_resolves_on_mount(const struct config *config)
{
	static const char *const sources[] = {"/etc/hosts", "/etc/nsswitch.conf", "/etc/resolv.conf"};
	return reliance_find(config, sources, sizeof sources / sizeof *sources) != NULL;
}
