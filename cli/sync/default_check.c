/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/default_check.h"

#include <string.h>

#include "client/reload/run.h"
#include "client/terminal/invocation.h"

/* The services that docs/software.md lists with a check. sshd's is built in: client/local/checks.c. */
static const struct default_check {
	const char *path; /* The check applies at and below this path. */
	const char *command;
} default_checks[] = {
    {"/etc/apache2", "apache2ctl -t"},
    {"/etc/chrony", "chronyd -p"},
    {"/etc/dnsmasq.conf", "dnsmasq --test -7 /etc/dnsmasq.d"},
    {"/etc/dnsmasq.d", "dnsmasq --test -7 /etc/dnsmasq.d"},
    {"/etc/dovecot", "doveconf -n"},
    {"/etc/haproxy", "haproxy -c -f /etc/haproxy/haproxy.cfg"},
    {"/etc/nginx", "nginx -t"},
    {"/etc/php/8.2/fpm", "php-fpm8.2 -t"},
    {"/etc/rsyslog.conf", "rsyslogd -N1"},
    {"/etc/rsyslog.d", "rsyslogd -N1"},
    {"/etc/squid", "squid -k parse"},
    {"/etc/unbound", "unbound-checkconf"},
};

static const char *default_check_find(const char *path)
{
	for (size_t at = 0; at < sizeof default_checks / sizeof *default_checks; at++)
		if (synced_rest(default_checks[at].path, path) != NULL)
			return default_checks[at].command;
	return NULL;
}

static bool default_check_passes(const char *command, struct arena *arena)
{
	return shell_run(&(struct shell_job){.command = command, .is_like_unit = true}, arena).failure == NULL;
}

void default_check_add(struct synced *synced, struct arena *arena)
{
	const char *command = default_check_find(synced->path);
	if (command == NULL ||
	    !default_check_passes(arena_format(arena, "command -v %.*s", (int)strcspn(command, " "), command), arena))
		return;
	if (!default_check_passes(command, arena)) {
		command_warn("%s gets no check, because '%s' fails now; to add it anyway, pass --check '%s'",
		             synced->path, command, command);
		return;
	}
	synced->checks = (struct setting_list){.words = arena_zero(arena, 2, sizeof(char *)), .count = 1};
	synced->checks.words[0] = command;
	command_note("%s gets the check '%s'; to drop it, pass --check ''", synced->path, command);
}
