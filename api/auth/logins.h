/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tokens that clients of this node use. A token is checked once for each state of the users, and then found by its
 * digest. One of our own is valid for a time after its last use at this node, as in etcd, because some clients log in
 * only once. On the api role, except for functions that say otherwise.
 */
#pragma once

#include <sys/queue.h>

#include "api/auth/token.h"
#include "base/map.h"
#include "store/kv.h"

enum {
	LOGINS_MAX = 65536, /* beyond it, the token that was unused for longest is only valid until its first end */
	LOGINS_TTL_S = 300, /* as in etcd */
};

/* Why a user may ask: a token that was accepted. */
struct login {
	TAILQ_ENTRY(login) next; /* while it is in the table */
	unsigned references;     /* one of the table */
	uint8_t digest[SIGN_DIGEST_BYTES];
	uint64_t used_ns;
	int64_t until_s;
	int64_t revision; /* of the users when it was last checked */
	size_t name_size;
	uint8_t name[];
};

struct logins {
	struct map map;          /* by the beginning of the digest */
	TAILQ_HEAD(, login) all; /* the one used last is the last one */
	size_t count;
	uint64_t ttl_ns;
	const struct sign_key *key; /* of JSON Web Tokens; NULL: our own form */
	struct token_maker maker;   /* this member */
	bool has_warned;            /* about a token that this member cannot verify */
};

void logins_init(struct logins *logins, uint64_t ttl_s, const struct sign_key *key, const struct token_maker *maker);
void logins_fini(struct logins *logins);
/* When the tokens of our own form were last used, for the next start of this node. */
void logins_save(const struct logins *logins, const char *path);
void logins_load(struct logins *logins, const char *path);

/* Makes a token for a user of the view, who has logged in. Users are enabled. ERR_UNSUPPORTED: the key only verifies.
 * ERR_INVALID: see token_write_jwt(). ON_ANY_THREAD */
enum err logins_make(const struct logins *logins, struct kv_view *view, const struct kv_user *user, struct arena *arena,
                     char **ret_text);

/* Finds the user of a token, and counts the use. Returns a reference. ERR_BAD_TOKEN. ERR_FUTURE: it comes from a newer
 * state of the users than the view's, so the view cannot tell. Users are enabled. */
enum err logins_find(struct logins *logins, struct kv_view *view, struct bytes text, struct login **ret_login);
/* Does the token come from a newer state than the view's, where users are not enabled? */
bool logins_are_ahead(const struct logins *logins, struct kv_view *view, struct bytes text);
/* Does its user still exist? */
bool login_holds(const struct login *login, struct kv_view *view);
struct login *login_ref(struct login *login);
void login_unref(struct login *login); /* may be NULL */
