/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/sync/view.h"

#include <stdlib.h>
#include <string.h>

#include "tests/sim/sync/product.h"
#include "tests/sim/sync/world.h"

/* ---- texts ---- */

char *text_next_line(const char **rest)
{
	const char *line = *rest, *end = strchrnul(line, '\n');
	*rest = end + (*end != '\0');
	return *line != '\0' ? arena_dup_string(&world.arena, bytes_of(line, (size_t)(end - line))) : NULL;
}

const char *text_replace(const char *text, const char *old, const char *new)
{
	const char *found = strstr(text, old);
	if (found == NULL)
		return text;
	return FORMAT("%.*s%s%s", (int)(found - text), text, new, text_replace(found + strlen(old), old, new));
}

const char *text_without_lines(const char *text, const char *part)
{
	for (const char *found; (found = strstr(text, part)) != NULL;) {
		const char *before = memrchr(text, '\n', (size_t)(found - text)), *after = strchrnul(found, '\n');
		text = FORMAT("%.*s%s", before != NULL ? (int)(before + 1 - text) : 0, text, after + (*after != '\0'));
	}
	return text;
}

static struct bytes table_find_field(const char *line, unsigned field)
{
	for (; field != 0; field--) {
		line += strcspn(line, ":\n");
		line += *line == ':';
	}
	return bytes_of(line, strcspn(line, ":\n"));
}

const char *table_field(const char *line, unsigned field)
{
	return arena_dup_string(&world.arena, table_find_field(line, field));
}

const char *table_line(const char *text, unsigned field, const char *value)
{
	while (*text != '\0' && !bytes_equal(table_find_field(text, field), bytes_of_string(value))) {
		text = strchrnul(text, '\n');
		text += *text != '\0';
	}
	return text_next_line(&text);
}

const char *disk_owner(const struct disk *disk, uid_t uid, gid_t gid)
{
	if (uid == 0 && gid == 0)
		return SYNC_ATTR_ROOT;
	return FORMAT("%s:%s", table_field(table_line(disk_text(disk, "/etc/passwd"), 2, FORMAT("%u", uid)) ?: "?", 0),
	              table_field(table_line(disk_text(disk, "/etc/group"), 2, FORMAT("%u", gid)) ?: "?", 0));
}

/* ---- views ---- */

struct file file_of(const char *name, mode_t mode, const char *owner, const char *content)
{
	return (struct file){.name = name,
	                     .mode = mode,
	                     .owner = owner,
	                     .content = content,
	                     .hash = mode != 0 ? hash_text(hash_text(mode, owner), content) : 0};
}

struct file view_get(struct view view, const char *name)
{
	for (EACH_FILE(file, view))
		if (strcmp(file->name, name) == 0)
			return *file;
	return file_of(name, 0, "", "");
}

struct view view_with(struct view view, struct file file)
{
	struct file *files = arena_take(&world.arena, (view.count + 1) * sizeof *files);
	size_t count = 0, at = 0;
	while (at < view.count && strcmp(view.files[at].name, file.name) < 0)
		files[count++] = view.files[at++];
	at += at < view.count && strcmp(view.files[at].name, file.name) == 0;
	if (file.mode != 0)
		files[count++] = file;
	while (at < view.count)
		files[count++] = view.files[at++];
	return (struct view){files, count};
}

static void view_append(struct view *view, struct file file)
{
	struct file *files = arena_more(&world.arena, (struct file *)view->files, view->count, sizeof *files);
	files[view->count++] = file;
	view->files = files;
}

struct view view_changes(struct view old, struct view new)
{
	struct view changes = {0};
	for (size_t left = 0, right = 0; left < old.count || right < new.count;) {
		int order = left == old.count    ? 1
		            : right == new.count ? -1
		                                 : strcmp(old.files[left].name, new.files[right].name);
		if (order < 0)
			view_append(&changes, file_of(old.files[left].name, 0, "", ""));
		else if (order > 0 || old.files[left].hash != new.files[right].hash)
			view_append(&changes, new.files[right]);
		left += order <= 0;
		right += order >= 0;
	}
	return changes;
}

bool view_mentions(struct view view, const char *text)
{
	for (EACH_FILE(file, view))
		if (strstr(file->content, text) != NULL)
			return true;
	return false;
}

const char *view_path(const char *name)
{
	size_t size = strlen(name);
	return FORMAT("%s%.*s", world.setup.path, (int)size - (size != 0 && name[size - 1] == '/'), name);
}

/* ---- /etc/hosts ---- */

static const char *hosts_find_own_alias(const char *content)
{
	const char *line = strstr(content, "127.0.0.1 "), *alias = line != NULL ? strstr(line, " " HOST_PREFIX) : NULL;
	return alias != NULL && alias < strchrnul(line, '\n') ? alias : NULL;
}

const char *view_shared(const char *content)
{
	if (!world_is(SHAPE_HOSTS))
		return content;
	content = text_without_lines(text_without_lines(content, "127.0.1.1 "), HOSTS_GOOGLE);
	content = text_without_lines(content, "127.0.0.1 " HOST_PREFIX);
	const char *alias = hosts_find_own_alias(content);
	return alias != NULL ? FORMAT("%.*s%s", (int)(alias - content), content, strchrnul(alias, '\n')) : content;
}

/* The line on which a name stands does not matter, as long as the name resolves. */
const char *view_unshared(const char *content)
{
	const char *names = "";
	for (const char *line; (line = text_next_line(&content)) != NULL;)
		if (strncmp(line, "127.", strlen("127.")) == 0 || strstr(line, HOSTS_GOOGLE) != NULL)
			names = FORMAT("%s%s", names, strstr(line, HOST_PREFIX) ?: "");
	return names;
}

/* ---- disks and keys ---- */

static void view_add_tree(struct view *view, const struct inode *inode, const char *name)
{
	const struct image *image = &inode->now;
	bool is_skipped = strcmp(name, GENERATED_NAME) == 0 || strchr(name, '~') != NULL ||
	                  (world_is(SHAPES_CONFIG) && strstr(inode_text(inode), PRIVATE_KEY) != NULL);
	if (is_skipped)
		return;
	name = S_ISDIR(image->mode) ? FORMAT("%s/", name) : name;
	view_append(view, file_of(name, image->mode, disk_owner(inode->volume->disk, image->uid, image->gid),
	                          view_shared(inode_text(inode))));
	for (size_t at = 0; at < image->count; at++)
		view_add_tree(view, image->entries[at].inode, FORMAT("%s%s", name, image->entries[at].name));
}

static void view_add_account(struct view *view, const char *account, const char *part, const char *line)
{
	view_append(view, file_of(FORMAT("/%s:%s", account, part), S_IFREG | 0600, SYNC_ATTR_ROOT,
	                          line[0] != '\0' ? FORMAT("%s\n", line) : ""));
}

static bool account_is_synced(const char *line)
{
	return strtoul(table_field(line, 2), NULL, 10) >= 1000;
}

static void view_add_accounts(struct view *view, const struct disk *disk)
{
	const char *users = disk_text(disk, "/etc/passwd"), *groups = disk_text(disk, "/etc/group");
	const char *admins = table_field(table_line(groups, 0, "sudo") ?: "", 3);
	for (const char *line; (line = text_next_line(&users)) != NULL;) {
		if (!account_is_synced(line))
			continue;
		const char *user = table_field(line, 0), *shadow = table_line(disk_text(disk, "/etc/shadow"), 0, user);
		view_add_account(view, user, "passwd", line);
		if (shadow != NULL)
			view_add_account(view, user, "shadow", shadow);
		if (strstr(admins, user) != NULL)
			view_add_account(view, user, "member:sudo", "");
	}
	for (const char *line; (line = text_next_line(&groups)) != NULL;)
		if (account_is_synced(line))
			view_add_account(view, table_field(line, 0), "group", line);
}

static int file_order(const void *left, const void *right)
{
	return strcmp(((const struct file *)left)->name, ((const struct file *)right)->name);
}

struct view view_of_disk(const struct disk *disk)
{
	struct view view = {0};
	const struct inode *top = disk_find(disk, world.setup.path);
	if (world_is(SHAPE_USERS))
		view_add_accounts(&view, disk);
	else if (top != NULL)
		view_add_tree(&view, top, "");
	if (view.count > 1)
		qsort((struct file *)view.files, view.count, sizeof *view.files, file_order);
	return view;
}

static struct file view_render(const char *name, const struct file *key, unsigned host)
{
	const char *text = text_replace(key->content, "{{etcfs hostname}}", FORMAT(HOST_PREFIX "%u", host));
	text = text_replace(text, "{{etcfs address 10.0.0.0/24}}", FORMAT(HOST_ADDRESS_PREFIX "%u", host));
	return file_of(name, key->mode, key->owner + strlen(SYNC_ATTR_TEMPLATE), text);
}

struct view view_of_keys(struct view keys, unsigned host)
{
	struct view view = {0};
	for (EACH_FILE(key, keys)) {
		struct file file = *key;
		if (strcmp(key->name, "/") == 0)
			continue;
		file.name += strlen(world.setup.key);
		if (strncmp(key->owner, SYNC_ATTR_TEMPLATE, strlen(SYNC_ATTR_TEMPLATE)) == 0)
			file = view_render(file.name, key, host);
		bool is_bookkeeping =
		    world_is(SHAPE_USERS) && (S_ISDIR(file.mode) || strstr(file.name, ":deleted:") != NULL ||
		                              strstr(file.name, ":gshadow") != NULL);
		if (!is_bookkeeping && strcmp(file.name, GENERATED_NAME) != 0)
			view_append(&view, file);
	}
	return view;
}

/* ---- what the checker asks about names and contents ---- */

bool name_is_below(const char *name, const char *below)
{
	size_t size = strlen(below);
	return strncmp(name, below, size) == 0 &&
	       (size == 0 || below[size - 1] == '/' || strchr("/:", name[size]) != NULL);
}

bool content_has_own_values(const char *content)
{
	if (world_is(SHAPE_HOSTS))
		return view_unshared(content)[0] != '\0';
	return strstr(content, HOST_PREFIX) != NULL || strstr(content, HOST_ADDRESS_PREFIX) != NULL ||
	       strstr(content, PRIVATE_KEY) != NULL;
}

const char *file_grants(const struct file *file)
{
	if (world_is(SHAPES_ACCESS) || file->mode == 0)
		return file->content;
	if (!world_is(SHAPE_USERS) || strstr(file->name, ":group") != NULL)
		return "";
	if (strstr(file->name, ":shadow") != NULL)
		return table_field(file->content, 1)[0] != '!' ? "allow the password\n" : "";
	return "allow the user\n";
}

bool file_has_grant(struct file file, const char *grant)
{
	return strstr(file_grants(&file), grant) != NULL;
}

bool file_has_lines_of(struct file file, struct file other)
{
	const char *rest = other.content;
	for (const char *line; (line = text_next_line(&rest)) != NULL;)
		if (strstr(file.content, FORMAT("%s\n", line)) == NULL)
			return false;
	return true;
}

bool tree_has_content(const struct inode *inode, const char *content)
{
	if (!S_ISDIR(inode->now.mode))
		return world_is(SHAPE_USERS) ? strstr(inode_text(inode), content) != NULL
		                             : strcmp(view_shared(inode_text(inode)), content) == 0;
	for (size_t at = 0; at < inode->now.count; at++)
		if (tree_has_content(inode_child(inode, inode->now.entries[at].name), content))
			return true;
	return false;
}
