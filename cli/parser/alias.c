/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/parser/alias.h"

#include <string.h>
#include <unistd.h>

#include "api/control/scope.h"
#include "base/path.h"
#include "client/local/mounts.h"
#include "client/local/synced.h"

enum { ALIAS_LINKS_MAX = 40 /* path_resolution(7) */ };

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
		/* If the working directory is on the mount, the name may be a link that alias_finish() must follow. */
		if (!is_on_mount || !command_is_path(alias.resolved))
			alias_step(&alias, !is_on_mount, arena);
	}
	alias.prefix = arena_dup_string(arena, bytes_of(word, size - unread));
	*ret_alias = alias;
	return is_on_mount;
}

bool alias_find(const char *word, struct arena *arena, struct alias *ret_alias)
{
	return alias_reach_mount(word, arena, ret_alias) && (ret_alias->link_count != 0 || !command_is_path(word));
}

void alias_finish(struct alias *alias, enum alias_links links, struct arena *arena)
{
	while (alias->rest[0] != '\0')
		alias_step(alias, links == ALIAS_FOLLOW_LINKS && alias_peek(*alias, arena).rest[0] != '\0', arena);
}

const char *alias_key(const struct alias *alias, const Etcfs__Control__StatusResponse *node, struct arena *arena)
{
	struct alias top;
	if (node->mount[0] != '/' || !alias_reach_mount(node->mount, arena, &top))
		return NULL;
	const struct mount_table mounts = mount_table_read("self", arena);
	const char *path = mounts_translate(&mounts, alias->resolved, mount_table_resolve(&mounts, alias->resolved),
	                                    mount_table_resolve(&mounts, top.resolved), arena);
	const char *rest = synced_rest(top.resolved, path ?: alias->resolved);
	if (rest == NULL)
		return NULL;
	const char *slashless = synced_rest("/.etcfs/keys", rest);
	if (slashless != NULL && slashless[0] != '\0' && strstr(slashless, "/.etcfs") == NULL)
		return slashless + 1;
	if (strstr(rest, "/.etcfs") != NULL)
		return NULL;
	return node->mount_key[0] == '\0' && rest[0] == '\0' ? "/" : arena_format(arena, "%s%s", node->mount_key, rest);
}

bool alias_is_own_key(const char *word, const char *key)
{
	return key != NULL && bytes_equal(scope_trim(bytes_of_string(key)), scope_trim(bytes_of_string(word)));
}
