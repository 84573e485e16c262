/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tokens of users who have logged in. A member signs them with its private key, and the state has the public key.
 * So any member can check them, but one that only reads can make none that others accept. The seal has the generation
 * of the user's password, and a secret of the state. So a token ends with the password, with the user, and when users
 * are disabled.
 *
 * There are two forms: our own, and JSON Web Tokens (RFC 7519) with etcd's claims `username`, `revision` and `exp`.
 * Other programs may make these, too; then they have no seal, and their signature alone counts. Pure functions.
 */
#pragma once

#include "base/arena.h"
#include "base/tls/tls.h"

enum { TOKEN_BYTES_MAX = 8 << 10 /* of its text */ };

struct token {
	struct bytes user;
	int64_t revision;  /* of the users when it was made */
	int64_t made_s;    /* since 1970; of a JSON Web Token 0 */
	int64_t until_s;   /* since 1970; INT64_MAX: it does not say */
	uint64_t member;   /* that has made it; of a JSON Web Token 0 */
	struct bytes seal; /* set by the functions below; empty: none */
	/* Of the member's key; set by token_read(). */
	enum sign_pair_kind kind;
};

/* The member that makes tokens. */
struct token_maker {
	uint64_t member;
	struct sign_pair pair;
};

/* In letters that headers, and the subprotocols of WebSocket, may have. */
char *token_write(const struct token *token, struct bytes secret, uint64_t generation, const struct token_maker *maker,
                  struct arena *arena);
/* ERR_BAD_TOKEN: it has another form. The client may have made it up: see token_is_genuine(). */
enum err token_read(struct bytes text, struct arena *arena, struct token *ret_token);
/* `key`: the public key of token->member. A JSON Web Token needs none, because it was checked when it was read. */
bool token_is_genuine(const struct token *token, struct bytes secret, uint64_t generation, struct bytes key);

/* ERR_INVALID: the user's name is not UTF-8, or the key does not sign. */
enum err token_write_jwt(const struct token *token, struct bytes secret, uint64_t generation,
                         const struct sign_key *key, struct arena *arena, char **ret_text);
/* ERR_BAD_TOKEN: it has another form, or another signature, or must not be used yet. */
enum err token_read_jwt(struct bytes text, const struct sign_key *key, int64_t now_s, struct arena *arena,
                        struct token *ret_token);
