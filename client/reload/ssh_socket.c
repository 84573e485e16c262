/* SPDX-License-Identifier: Apache-2.0 */
#include "client/reload/ssh_socket.h"

#include <string.h>

#include "client/reload/unit.h"

static const char *ssh_socket_ask(const char *const *words, struct arena *arena)
{
	const struct shell_job job = {.words = words, .seconds = UNIT_QUICK_SECONDS, .has_answer = true};
	const struct shell_result result = shell_run(&job, arena);
	return result.failure == NULL ? result.answer : "";
}

/* `sshd -T` prints a line such as "listenaddress [::]:22" for each address, and systemctl "Listen=[::]:22 (Stream)".
 * sshd prints port 22 even if its files name none, which is right for a machine that sets its port in the socket. */
const char *ssh_socket_find_failure(struct arena *arena)
{
	const char *socket = ssh_socket_ask(SYSTEMCTL("show", "-p", "ActiveState,Listen", "--", "ssh.socket"), arena);
	if (strstr(socket, "ActiveState=active\n") == NULL)
		return NULL;
	char *rest = arena_format(arena, "%s", ssh_socket_ask((const char *const[]){"sshd", "-T", NULL}, arena));
	for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
		const char *keyword = strsep(&line, " "), *address = strsep(&line, " ");
		const char *port =
		    strcmp(keyword, "listenaddress") == 0 && address != NULL ? strrchr(address, ':') : NULL;
		if (port != NULL && strcmp(port, ":22") != 0 &&
		    strstr(socket, arena_format(arena, "%s (", port)) == NULL)
			return arena_format(
			    arena,
			    "sshd does not use port %s, because ssh.socket listens for it: add the port "
			    "there, or run 'systemctl disable --now ssh.socket' and 'systemctl enable ssh', "
			    "and restart ssh",
			    port + 1);
	}
	return NULL;
}
