/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/parser/alias.h"

#include <string.h>
#include <unistd.h>

#include "base/path.h"
#include "base/proto.h"
#include "client/local/synced.h"
#include "client/node/client.h"

enum { ALIAS_LINKS_MAX = 40 /* path_resolution(7) */ };

/* ---- walking the path ---- */

/* Walks one name. A link is replaced by its target if `follows` is true. */
static void alias_step(struct alias *alias, bool follows, struct arena *arena)
{
	const char *name = alias->rest + strspn(alias->rest, "/");
	size_t size = strcspn(name, "/");
	const char *path = arena_format(arena, "%s/%.*s", alias->resolved, (int)size, name);
	struct path_link link;
	alias->rest = name + size;
	if (size == 0 || (size == 1 && name[0] == '.'))
		return;
	if (size == 2 && strncmp(name, "..", size) == 0) {
		const char *slash = strrchr(alias->resolved, '/') ?: alias->resolved;
		alias->resolved = arena_format(arena, "%.*s", (int)(slash - alias->resolved), alias->resolved);
	} else if (follows && alias->link_count < ALIAS_LINKS_MAX && path_read_link(path, &link)) {
		alias->link_count++;
		alias->is_foreign |= !link.is_trusted;
		alias->resolved = link.target[0] == '/' ? "" : alias->resolved;
		alias->rest = arena_format(arena, "%s%s", link.target, alias->rest);
	} else {
		alias->resolved = path;
	}
}

/* Returns the state after the next name, assuming that it is not a link. */
static struct alias alias_peek(struct alias alias, struct arena *arena)
{
	alias_step(&alias, false, arena);
	return alias;
}

/* Walks the word up to its first name on a mount. Returns false if there is none. */
static bool alias_reach_mount(const char *word, struct arena *arena, struct alias *ret_alias)
{
	char start[PATH_MAX] = "/";
	size_t size = strlen(word), unread = size;
	if (size >= PATH_MAX || (word[0] != '/' && getcwd(start, sizeof start) == NULL))
		return false;
	struct alias alias = {.resolved = arena_format(arena, "%s", strcmp(start, "/") == 0 ? "" : start),
	                      .rest = word};
	bool is_on_mount = false;
	while (alias.rest[0] != '\0' && !is_on_mount) {
		const struct alias next = alias_peek(alias, arena);
		unread = strlen(next.rest) < unread ? strlen(next.rest) : unread;
		is_on_mount = command_is_path(next.resolved);
		alias_step(&alias, !is_on_mount, arena);
	}
	alias.prefix = arena_dup_string(arena, bytes_of(word, size - unread));
	*ret_alias = alias;
	return is_on_mount;
}

bool alias_find(const char *word, struct arena *arena, struct alias *ret_alias)
{
	return (word[0] == '/' || command_is_path(word)) && alias_reach_mount(word, arena, ret_alias) &&
	       ret_alias->link_count != 0;
}

/* ---- asking the node ---- */

/* Returns ERR_OK if the store has a key at or below the name, or a change of one, and ERR_NOT_FOUND if it has not. */
static enum err alias_look_up(const struct invocation *invocation, const char *name, struct arena *arena)
{
	const ProtobufCBinaryData key = proto_data(bytes_of_string(name));
	const Etcfs__Control__GetRequest get = {.base = PROTO_BASE(etcfs__control__get_request), .key = key};
	const Etcfs__Control__ListRequest list = {
	    .base = PROTO_BASE(etcfs__control__list_request), .directory = key, .limit = 1};
	const Etcfs__Control__LogRequest log = {
	    .base = PROTO_BASE(etcfs__control__log_request), .path = key, .limit = 1, .seeks = true};
	const Etcfs__Control__GetResponse *file;
	const Etcfs__Control__ListResponse *directory;
	const Etcfs__Control__LogResponse *history;
	enum err err = client_try(invocation, "list", &list.base, arena, &directory);
	if (err == ERR_NOT_FOUND)
		err = client_try(invocation, "get", &get.base, arena, &file);
	if (err != ERR_NOT_FOUND)
		return err;
	TRY(client_try(invocation, "log", &log.base, arena, &history));
	return history->n_changes != 0 ? ERR_OK : ERR_NOT_FOUND;
}

/* Walks the rest of the path. As for any path on the mount, a link at the end stands for itself. Returns NULL if the
 * path ends outside this node's mount. */
static const char *alias_key(struct alias *alias, const Etcfs__Control__StatusResponse *node, bool reads_mount,
                             struct arena *arena)
{
	struct alias mount;
	if (node->mount[0] != '/' || !alias_reach_mount(node->mount, arena, &mount))
		return NULL;
	while (alias->rest[0] != '\0')
		alias_step(alias, reads_mount && alias_peek(*alias, arena).rest[0] != '\0', arena);
	const char *rest = synced_rest(mount.resolved, alias->resolved);
	if (rest == NULL)
		return NULL;
	return node->mount_key[0] == '\0' && rest[0] == '\0' ? "/" : arena_format(arena, "%s%s", node->mount_key, rest);
}

enum cli_exit alias_resolve(const struct invocation *invocation, const char *word, struct alias alias,
                            struct arena *arena, const char **ret_key)
{
	const Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	const Etcfs__Control__StatusResponse *node;
	struct invocation lookup = *invocation;
	*ret_key = NULL;
	lookup.message = NULL;
	enum cli_exit status = client_ask(&lookup, "status", &request.base, arena, &node);
	if (status != EXIT_OK)
		return status;
	/* The mount would block without a quorum, so we access it only after the cluster has confirmed a read. */
	lookup.local |= !node->has_quorum || node->out_of_space;
	enum err err = alias_look_up(&lookup, alias.prefix, arena);
	if (err == ERR_OK && command_is_path(word)) /* A word such as ./nginx is never a key. */
		err = ERR_NOT_FOUND;
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return command_fail(EXIT_FAILED, "cannot look up %s: %s; run 'etcfs status' to check the node", word,
		                    err_text(err));
	const char *key = alias_key(&alias, node, err == ERR_NOT_FOUND && !lookup.local, arena);
	if (key == NULL || bytes_equal(bytes_of_string(key), scope_trim(bytes_of_string(word))))
		return EXIT_OK;
	if (err == ERR_OK && alias.is_foreign)
		return EXIT_OK;
	if (err == ERR_OK)
		return command_fail(
		    EXIT_OK,
		    "note: %s is treated as a key, because %s exists in the cluster or its history; for "
		    "the link's target, specify %s",
		    word, alias.prefix, alias.resolved);
	if (alias.is_foreign)
		return command_fail(EXIT_USAGE,
		                    "%s leads through a symbolic link that another user controls; if that is intended, "
		                    "specify the real path",
		                    word);
	if (strstr(key, "/.etcfs") == NULL)
		*ret_key = key;
	else if (!command_is_path(word)) /* Only the mount knows the keys of its virtual files and escaped names. */
		return command_fail(EXIT_USAGE, "%s contains a special name; specify %s instead", word, alias.resolved);
	return EXIT_OK;
}
