/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/exposed/advice.h"

#include "base/filename.h"
#include "base/visible.h"

#define ADVICE_PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-+@:"

enum { ADVICE_EXAMPLE_BYTES_MAX = 256 };

/* Users choose these names, and root pastes them into a shell. Spaces are escaped too, so that a name cannot pose as
 * part of the advice. */
static const char *advice_quote(struct bytes word, struct arena *arena)
{
	const char *text = arena_dup_string(arena, word);
	if (strspn(text, ADVICE_PLAIN) == word.size)
		return text;
	return arena_format(arena, "$'%s'", visible_ascii(word, "' ", arena));
}

/* The path has no trailing slash, so that `chown -R` does not follow a symbolic link. */
static const char *advice_path(const struct exposed_options *options, struct bytes key, struct arena *arena)
{
	const struct bytes root = bytes_of_string(arena_format(arena, "%s/", options->root_key));
	bool is_shown = options->mount_point != NULL && bytes_have_prefix(key, root);
	struct bytes path =
	    bytes_of_string(arena_format(arena, "%s/%s", is_shown ? options->mount_point : "MOUNT",
	                                 filename_path_of_key(bytes_from(key, is_shown ? root.size : 1), arena)));
	path.size -= path.data[path.size - 1] == '/';
	return advice_quote(path, arena);
}

static const char *advice_line(const struct rules *rules, enum exposure_kind kind, const struct example *example,
                               struct arena *arena)
{
	const struct bytes whole = bytes_of(example->key, example->key_size),
	                   target = bytes_of(example->key, example->target_size);
	const char *key = advice_quote(bytes_part(whole, 0, ADVICE_EXAMPLE_BYTES_MAX), arena);
	const char *path = advice_path(rules->options, target, arena);
	const char *choice =
	    arena_format(arena, "if that is intended, add %s to allow-exposed-keys on all members; otherwise",
	                 advice_quote(target, arena));
	/* Sharing ends only if the permissions change, and the owner may be root already. */
	if (kind == EXPOSURE_REWRITABLE)
		return arena_format(arena,
		                    "root has saved %s, but other users can rewrite it; %s check 'etcfs log' for their "
		                    "changes, and run: chown -R 0:0 %s && chmod -R a-w %s && chmod -R u+w %s",
		                    key, choice, path, path, path);
	/* Without roles, a client with a certificate has the permissions of nobody, and must keep its access. */
	return arena_format(arena,
	                    "local users can read %s on the mount, such as %s; %s run: chown -h %d %s && chmod go= %s",
	                    kind == EXPOSURE_KUBERNETES ? "Kubernetes objects" : "keys that etcd roles protect", key,
	                    choice, rules->users.are_enabled ? 0 : CALLER_NOBODY, path, path);
}

const char *advice_format(const struct search *search, struct arena *arena)
{
	struct replica_status lines = {0};
	for (enum exposure_kind kind = 0; kind < EXPOSURE_KINDS; kind++)
		for (size_t at = 0; at < SEARCH_EXAMPLES_MAX; at++)
			if (search->examples[kind][at].key_size != 0)
				replica_status_warn(
				    &lines, advice_line(&search->rules, kind, &search->examples[kind][at], arena),
				    arena);
	return lines.warnings;
}
