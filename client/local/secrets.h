/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The files that import and apply leave out, because root on every member could read them, also in the history: the
 * keys of this cluster and of this machine, and .git directories.
 *
 * Keys are known by their content, so a hard link, a copy, a file of `etcfs setup` and a plain archive count, too. A
 * private key is the cluster's if its certificate is from a CA that etcfs has made.
 */
#pragma once

#include "api/control/control.h"
#include "client/local/walk.h"

#define SECRETS_REMEDY "use --with-secrets to copy it anyway"

struct secret {
	struct bytes content;
	const char *reason;
};

struct secret_list {
	struct secret *secrets;
	size_t count;
};

/* All zero: nothing is left out. */
struct secrets {
	struct arena *arena;
	struct secret_list texts, public_keys;
	const char *directory; /* the last one that was left out, with a '/' at its end; NULL: none */
};

/* Reads the tree that the command names, and the files that the options of this machine's daemon name. Fails if the
 * tree as a whole is a secret. Prints errors. */
[[nodiscard]] enum cli_exit secrets_learn(const struct invocation *invocation, struct arena *arena,
                                          struct secrets *ret_secrets);
/* Without a tree: the secrets that this machine keeps in their usual places. */
struct secrets secrets_of_machine(const struct invocation *invocation, struct arena *arena);
/* Why the file is left out. NULL: it is not; "": its directory is. In the order of a walk. */
const char *secrets_find(struct secrets *secrets, const struct walk_file *file);
/* For --json. Without that, prints a line. */
Etcfs__Control__LeftOut *secrets_report(const struct invocation *invocation, const struct walk_file *file,
                                        const char *reason, struct arena *arena);
