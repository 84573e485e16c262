/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/undo/caller.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/caller.h"
#include "base/proto.h"
#include "base/tls/pem.h"
#include "base/visible.h"
#include "cli/common/authors.h"
#include "client/node/client.h"

#define CALLER_UNDO "Undo edit "
#define CALLER_BY " by "
enum { CALLER_CERTIFICATE_BYTES_MAX = 1 << 20 };

static const char *caller_read_certificate(const char *path, struct arena *arena)
{
	struct bytes text;
	struct pem_item item;
	if (path == NULL || file_read(path, CALLER_CERTIFICATE_BYTES_MAX, arena, &text) != ERR_OK)
		return "";
	while (pem_next(&text, arena, &item))
		if (!item.is_private)
			return item.name;
	return "";
}

enum cli_exit caller_identify(const struct invocation *invocation, struct arena *arena, struct undo_caller *ret_caller)
{
	const Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	const Etcfs__Control__StatusResponse *node;
	struct client client;
	if (!client_is_remote(invocation)) {
		TRY_EXIT(client_ask(invocation, "status", &request.base, arena, &node));
		*ret_caller = (struct undo_caller){.node = node->name};
		return EXIT_OK;
	}
	TRY_EXIT(client_open(invocation, arena, &client));
	*ret_caller =
	    (struct undo_caller){.name = login_name() ?: caller_read_certificate(client.remote.files.cert, arena)};
	client_close(&client);
	return EXIT_OK;
}

bool caller_has_made(const struct undo_caller *caller, const Etcfs__Control__Change *change)
{
	uint32_t login = change->login != NULL ? change->login->uid : 0;
	if (change->author == NULL)
		return false;
	/* The name is that of a certificate or an etcd user, unless it belongs to a local account. */
	bool is_account = change->author->uid != 0 && change->author->uid != CALLER_NOBODY;
	bool is_named = change->author->name[0] != '\0' && !is_account;
	if (caller->node == NULL && (caller->name[0] != '\0' || is_named))
		return strcmp(change->author->name, caller->name) == 0;
	return !is_named && change->author->uid == geteuid() && login == login_user_of(getpid()).uid &&
	       (login != 0 || caller->node == NULL || strcmp(change->node, caller->node) == 0);
}

const char *change_name_author(const Etcfs__Control__Change *change, struct arena *arena)
{
	return arena_format(arena, "%s on %s", author_name(change, arena), visible_string(change->node, arena));
}

struct undone change_find_undone(const Etcfs__Control__Change *change, struct arena *arena)
{
	char *line =
	    strrchr(arena_format(arena, "\n%s", arena_dup_string(arena, proto_bytes(change->message))), '\n') + 1;
	struct undone undone;
	if (strncmp(line, CALLER_UNDO, strlen(CALLER_UNDO)) != 0)
		return (struct undone){0};
	undone.first = strtoll(line + strlen(CALLER_UNDO), &line, 10);
	undone.last = *line == '-' ? strtoll(line + 1, &line, 10) : undone.first;
	if (strncmp(line, CALLER_BY, strlen(CALLER_BY)) != 0)
		return (struct undone){0};
	undone.author = line + strlen(CALLER_BY);
	return undone;
}
