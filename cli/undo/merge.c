/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/undo/merge.h"

#include <fnmatch.h>
#include <sys/stat.h>

#include "base/proto.h"
#include "cli/common/account_keys.h"
#include "cli/diff/lines.h"
#include "cli/history/content.h"
#include "cli/history/file_role.h"
#include "client/local/synced.h"
#include "sync/machine/sshd.h"

/* A key can have any name if this machine syncs it with --as, or if sshd's configuration names the file. */
static bool key_is_synced_access_file(const char *key, struct arena *arena)
{
	struct synced_list list;
	struct problem problem;
	if (synced_read(arena, &list, &problem) != ERR_OK)
		return false;
	for (size_t at = 0; at < list.count; at++) {
		const struct synced *synced = &list.all[at];
		const char *rest = synced->mistake == NULL ? synced_rest(synced->key, key) : NULL;
		if (rest == NULL)
			continue;
		const char *path = arena_format(arena, "%s%s", synced->path, rest);
		const struct setting_list patterns = access_patterns_in(synced, arena);
		for (size_t each = 0; each < patterns.count; each++)
			if (fnmatch(patterns.words[each], path, FNM_PATHNAME) == 0)
				return true;
		if (control_access_of(path) != CONTROL_ACCESS_NONE)
			return true;
	}
	return false;
}

static bool key_controls_access(struct bytes key, struct arena *arena)
{
	const char *path = arena_dup_string(arena, key);
	return control_key_is_access(key) || account_keys_hold_accounts(key, arena) ||
	       fnmatch("*/@(sudoers|authorized[_-]keys)*", path, FNM_EXTMATCH) == 0 ||
	       key_is_synced_access_file(path, arena);
}

/* Only the machines that use a list of SSH keys can know it by its name, so we also recognize it by its content. */
static bool text_has_ssh_keys(struct bytes text)
{
	static const char *const starts[] = {"ssh-rsa AAAA", "ssh-ed25519 AAAA", " AAAAE2VjZHNh", "@openssh.com AAAA"};
	for (size_t at = 0; at < sizeof starts / sizeof *starts && text.size != 0; at++)
		if (memmem(text.data, text.size, starts[at], strlen(starts[at])) != NULL)
			return true;
	return false;
}

bool merge_is_access_file(struct bytes key, struct bytes text)
{
	AUTO_ARENA struct arena arena = {0};
	return key_controls_access(key, &arena) || text_has_ssh_keys(text);
}

/* A merge of access rules could grant something that none of the authors has ever approved. */
static const char *merge_find_obstacle(struct bytes key, const struct file_version *version, struct bytes text)
{
	if (!S_ISREG(version->entry->mode) || !lines_are_text(text) || file_role_of(key) != FILE_ORDINARY)
		return "was changed later, and this kind of file cannot be merged";
	if (merge_is_access_file(version->key, text))
		return "was changed later, and access files and accounts are never merged";
	return NULL;
}

static enum cli_exit merge_text(const struct revert *revert, const struct file_versions *versions,
                                struct revert_file *file, struct file_version *ret_merged)
{
	AUTO_ARENA struct arena scratch = {0};
	const struct file_version *const sides[] = {&versions->now, &versions->after, &versions->before};
	struct bytes texts[3], merged;
	bool is_clean;
	for (size_t at = 0; at < 3 && file->conflict == NULL; at++) {
		TRY_EXIT(content_read(revert->invocation, sides[at], &scratch, &texts[at]));
		file->conflict = merge_find_obstacle(file->key, sides[at], texts[at]);
	}
	if (file->conflict != NULL)
		return EXIT_OK;
	TRY_EXIT(lines_merge(texts, revert->arena, &merged, &is_clean));
	if (!is_clean) {
		file->conflict = "was changed later in the same or adjacent lines";
		return EXIT_OK;
	}
	Etcfs__Control__TreeEntry *entry = control_copy(&versions->now.entry->base, revert->arena);
	entry->details->digest = proto_data(control_digest(merged, revert->arena));
	*ret_merged = (struct file_version){.entry = entry, .key = file->key, .merged = merged};
	return EXIT_OK;
}

enum cli_exit merge_file(const struct revert *revert, const struct file_versions *versions, struct revert_file *file)
{
	const struct file_version *before = &versions->before, *after = &versions->after, *now = &versions->now;
	struct file_version content = *now;
	if (file_has_same_content(before, now))
		content = *now;
	else if (file_has_same_content(after, now))
		content = *before;
	else if ((after->entry->mode & S_IFMT) != (now->entry->mode & S_IFMT))
		file->conflict = "was later replaced by another type of file";
	else if (!file_has_same_content(before, after))
		TRY_EXIT(merge_text(revert, versions, file, &content));
	if (file->conflict == NULL && !file_revert_attributes(versions, &content, revert->arena, &file->wanted))
		file->conflict = "had its mode, owner or attributes changed again later";
	return EXIT_OK;
}
