/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/policy/access.h"

#include <string.h>
#include <sys/stat.h>

/* In sudoers, #include is a directive, and #1000 is a user. */
static bool access_is_comment(struct bytes line)
{
	bool is_user = line.size > 1 && line.data[1] >= '0' && line.data[1] <= '9';
	return line.size == 0 ||
	       (line.data[0] == '#' && !is_user && !bytes_have_prefix(line, BYTES_LITERAL("#include")));
}

struct bytes access_next_line(struct bytes *rest)
{
	while (rest->size != 0) {
		const uint8_t *end = memchr(rest->data, '\n', rest->size);
		size_t size = end != NULL ? (size_t)(end - rest->data) : rest->size;
		struct bytes line = setting_trim(bytes_of(rest->data, size));
		*rest = bytes_from(*rest, size + (end != NULL));
		if (!access_is_comment(line))
			return line;
	}
	return BYTES_NONE;
}

bool access_drops_any_line(struct bytes old, struct bytes new)
{
	struct bytes wanted = access_next_line(&old);
	for (struct bytes line; (line = access_next_line(&new)).size != 0;)
		if (bytes_equal(line, wanted))
			wanted = access_next_line(&old);
	return wanted.size != 0;
}

bool access_only_drops_lines(struct bytes old, struct bytes new)
{
	return access_drops_any_line(old, new) && !access_drops_any_line(new, old);
}

/* Compares the other side's content with this side's. */
static bool access_compare(const struct policy *policy, const struct name *name, enum side side,
                           bool (*compare)(struct bytes old, struct bytes new))
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes contents[SIDES];
	struct problem problem;
	if (!name_controls_access(name) || name->facts.is_busy)
		return false;
	for (enum side each = 0; each < SIDES; each++)
		if (!S_ISREG(name->at[each].mode) ||
		    policy->ask->read(policy->source, name, each, &arena, &contents[each], &problem) != ERR_OK)
			return false;
	return compare(contents[side_other(side)], contents[side]);
}

bool access_only_revokes(const struct policy *policy, const struct name *name, enum side side)
{
	return name->facts.access != ACCESS_NONE && access_compare(policy, name, side, access_only_drops_lines);
}

/* A pause protects edited lines, but a local chmod or chown must not delay a revocation. */
bool access_loses_lines(const struct policy *policy, const struct name *name)
{
	bool is_edited = name->decision.overrides && !version_has_content_of(&name->at[SIDE_LOCAL], &name->base);
	return name->facts.access != ACCESS_NONE && name_is_to_apply(name) && !is_edited &&
	       access_compare(policy, name, SIDE_CLUSTER, access_drops_any_line);
}

/* A sudo rule that has moved to a new file is still in force, unless sudo skips that file for the dot in its name.
 * During a pause, the deletion keeps waiting even if the new file is edited later. */
static bool access_is_renamed(const struct names *names, const struct name *name, enum side side)
{
	FOR_EACH_NAME(new, names)
		if (new->base.mode == 0 && name_exists(new, side) && strchr(new->text, '.') == NULL &&
		    (name->saved.cause.code == CAUSE_PAUSED || version_has_content_of(&new->at[side], &name->base)))
			return true;
	return false;
}

static bool access_has_line(struct bytes content, struct bytes wanted)
{
	for (struct bytes line; (line = access_next_line(&content)).size != 0;)
		if (bytes_equal(line, wanted))
			return true;
	return false;
}

/* False: the file has changed since it was listed. */
static bool access_read(const struct policy *policy, const struct name *name, enum side side, struct arena *arena,
                        struct bytes *ret_content)
{
	return policy->ask->read(policy->source, name, side, arena, ret_content, &(struct problem){0}) == ERR_OK;
}

/* A sudo rule that has moved to another file is still in force. That file may stay on hold, so removing the rule from
 * the old one could lock an administrator out. */
static bool access_loses_rule(const struct policy *policy, const struct name *name, enum side from,
                              const struct bytes contents[SIDES])
{
	AUTO_ARENA struct arena arena = {0};
	const char *rules = arena_dup_string(&arena, contents[from]);
	FOR_EACH_NAME(other, policy->names) {
		struct bytes content;
		if (other != name && other->facts.access == ACCESS_SUDOERS && strchr(other->text, '.') == NULL &&
		    !name_is_same(other) && !name_is_base(other, from) &&
		    access_read(policy, other, from, &arena, &content))
			rules = arena_format(&arena, "%s\n%s", rules, arena_dup_string(&arena, content));
	}
	struct bytes rest = contents[side_other(from)];
	for (struct bytes line; (line = access_next_line(&rest)).size != 0;)
		if (!access_has_line(bytes_of_string(rules), line))
			return true;
	return false;
}

enum removal access_find_removal(const struct policy *policy, const struct name *name, enum side from)
{
	AUTO_ARENA struct arena arena = {0};
	enum side target = side_other(from);
	struct bytes contents[SIDES];
	if (!name_controls_access(name) || name_is_directory(name) || !name_exists(name, target) ||
	    !access_read(policy, name, from, &arena, &contents[from]) ||
	    !access_read(policy, name, target, &arena, &contents[target]))
		return REMOVAL_NONE;
	/* In sshd's RevokedKeys file, it is the new lines that take access away. */
	struct bytes old = contents[name->facts.lists_revoked ? from : target];
	struct bytes new = contents[name->facts.lists_revoked ? target : from];
	if (!access_drops_any_line(old, new) ||
	    (name->facts.access == ACCESS_SUDOERS && !access_loses_rule(policy, name, from, contents)))
		return REMOVAL_NONE;
	return access_drops_any_line(new, old) ? REMOVAL_WITH_OTHER_CHANGES : REMOVAL_ONLY;
}

/* In sshd's RevokedKeys file, it is a new line that takes access away. A binary revocation list has no real lines, so
 * each of its changes counts. */
bool access_is_revoked(const struct policy *policy, const struct name *name)
{
	enum side from = name->decision.step == STEP_PUBLISH ? SIDE_LOCAL : SIDE_CLUSTER;
	if (name->facts.lists_revoked && (!name_exists(name, side_other(from)) ||
	                                  access_compare(policy, name, side_other(from), access_drops_any_line)))
		return true;
	if (name->facts.access == ACCESS_NONE)
		return false;
	if (name->decision.overrides && name->saved.mark == CAUSE_RESTORED)
		return true;
	if (name->base.mode == 0)
		return false;
	if (!name_exists(name, from))
		return name->facts.access != ACCESS_SUDOERS || !access_is_renamed(policy->names, name, from);
	return from == SIDE_CLUSTER && !name->decision.overrides && access_only_revokes(policy, name, from);
}
