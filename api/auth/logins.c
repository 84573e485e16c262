/* SPDX-License-Identifier: Apache-2.0 */
#include "api/auth/logins.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/clock.h"
#include "base/cursor.h"
#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"

enum {
	LOGINS_ROW_BYTES = SIGN_DIGEST_BYTES + 8, /* of the file: the digest, and the second of the last use */
	LOGINS_FILE_BYTES_MAX = LOGINS_MAX * LOGINS_ROW_BYTES,
};

static int64_t logins_now_s(void)
{
	return clock_wall_ns() / (int64_t)CLOCK_NS_PER_S;
}

/* ---- the table ---- */

void logins_init(struct logins *logins, uint64_t ttl_s, const struct sign_key *key, const struct token_maker *maker)
{
	*logins = (struct logins){
	    .ttl_ns = (ttl_s != 0 ? ttl_s : LOGINS_TTL_S) * CLOCK_NS_PER_S, .key = key, .maker = *maker};
	TAILQ_INIT(&logins->all);
	map_init(&logins->map);
}

struct login *login_ref(struct login *login)
{
	login->references++;
	return login;
}

void login_unref(struct login *login)
{
	if (login != NULL && --login->references == 0)
		free(login);
}

static uint64_t login_key(const uint8_t *digest)
{
	uint64_t key;
	memcpy(&key, digest, sizeof key);
	return key != 0 ? key : 1;
}

static void logins_remove(struct logins *logins, struct login *login)
{
	map_remove(&logins->map, login_key(login->digest));
	TAILQ_REMOVE(&logins->all, login, next);
	logins->count--;
	login_unref(login);
}

void logins_fini(struct logins *logins)
{
	while (!TAILQ_EMPTY(&logins->all))
		logins_remove(logins, TAILQ_FIRST(&logins->all));
	map_fini(&logins->map);
}

static bool login_is_over(const struct logins *logins, const struct login *login)
{
	if (login->until_s != INT64_MAX)
		return login->until_s <= logins_now_s();
	return clock_steady_ns() - login->used_ns > logins->ttl_ns;
}

/* NULL: it is unknown, or its time has passed. */
static struct login *logins_look(struct logins *logins, const uint8_t *digest)
{
	struct login *login = map_find(&logins->map, login_key(digest));
	if (login == NULL || memcmp(login->digest, digest, SIGN_DIGEST_BYTES) != 0)
		return NULL;
	if (!login_is_over(logins, login))
		return login;
	logins_remove(logins, login);
	return NULL;
}

/* Takes the reference. */
static void logins_add(struct logins *logins, struct login *login)
{
	struct login *former = map_find(&logins->map, login_key(login->digest));
	if (former != NULL)
		logins_remove(logins, former);
	while ((former = TAILQ_FIRST(&logins->all)) != NULL &&
	       (logins->count >= LOGINS_MAX || login_is_over(logins, former)))
		logins_remove(logins, former);
	map_set(&logins->map, login_key(login->digest), login);
	TAILQ_INSERT_TAIL(&logins->all, login, next);
	logins->count++;
}

static void logins_use(struct logins *logins, struct login *login)
{
	login->used_ns = clock_steady_ns();
	TAILQ_REMOVE(&logins->all, login, next);
	TAILQ_INSERT_TAIL(&logins->all, login, next);
}

/* ---- the file ---- */

void logins_save(const struct logins *logins, const char *path)
{
	AUTO_BUFFER struct buffer rows;
	uint64_t now_ns = clock_steady_ns();
	const struct login *login;
	buffer_init(&rows, LOGINS_FILE_BYTES_MAX);
	TAILQ_FOREACH(login, &logins->all, next)
	{
		buffer_put(&rows, bytes_of(login->digest, sizeof login->digest));
		buffer_put_u64(&rows, (uint64_t)logins_now_s() - (now_ns - login->used_ns) / CLOCK_NS_PER_S);
	}
	if (rows.size == 0 || logins->key != NULL) {
		unlink(path); /* there is mostly none */
		return;
	}
	enum err ignored = file_replace(path, buffer_bytes(&rows), 0600); /* it is logged; some clients log in again */
	(void)ignored;
}

/* The token itself is checked when it comes, whatever the file says. */
static void logins_load_row(struct logins *logins, struct cursor *cursor)
{
	struct login *login = memory_new(sizeof *login);
	struct bytes digest = cursor_bytes(cursor, SIGN_DIGEST_BYTES);
	int64_t age_s = logins_now_s() - (int64_t)cursor_u64(cursor);
	uint64_t age_ns = (uint64_t)(age_s > 0 ? age_s : 0) * CLOCK_NS_PER_S, now_ns = clock_steady_ns();
	memcpy(login->digest, digest.data, digest.size);
	login->references = 1;
	login->until_s = INT64_MAX;
	login->revision = -1;
	login->used_ns = now_ns - age_ns;
	if (age_ns <= logins->ttl_ns)
		logins_add(logins, login);
	else
		login_unref(login);
}

void logins_load(struct logins *logins, const char *path)
{
	AUTO_ARENA struct arena arena;
	struct bytes rows;
	arena_init(&arena);
	if (logins->key != NULL || file_read(path, LOGINS_FILE_BYTES_MAX, &arena, &rows) != ERR_OK)
		return;
	struct cursor cursor = cursor_over(rows);
	while (cursor.rest.size >= LOGINS_ROW_BYTES)
		logins_load_row(logins, &cursor);
}

/* ---- making ---- */

enum err logins_make(const struct logins *logins, struct kv_view *view, const struct kv_user *user, struct arena *arena,
                     char **ret_text)
{
	struct kv_users users;
	struct token token = {.user = user->name, .until_s = INT64_MAX};
	enum err err = kv_users(view, arena, &users);
	if (err != ERR_OK)
		return err;
	token.revision = users.revision;
	if (logins->key == NULL) {
		token.made_s = logins_now_s();
		*ret_text = token_write(&token, users.secret, user->generation, &logins->maker, arena);
		return ERR_OK;
	}
	if (!sign_key_signs(logins->key))
		return ERR_UNSUPPORTED;
	token.until_s = logins_now_s() + (int64_t)(logins->ttl_ns / CLOCK_NS_PER_S);
	return token_write_jwt(&token, users.secret, user->generation, logins->key, arena, ret_text);
}

/* ---- checking ---- */

static enum err logins_read(const struct logins *logins, struct bytes text, struct arena *arena,
                            struct token *ret_token)
{
	if (logins->key == NULL)
		return token_read(text, arena, ret_token);
	return token_read_jwt(text, logins->key, logins_now_s(), arena, ret_token);
}

/* A known token was in time at its last use. */
static bool token_is_in_time(const struct logins *logins, const struct token *token, bool is_known)
{
	int64_t now_s = logins_now_s();
	if (logins->key != NULL)
		return now_s < token->until_s;
	return is_known || now_s - token->made_s <= (int64_t)(logins->ttl_ns / CLOCK_NS_PER_S);
}

/* The public key of the member that has made the token. Empty: none is known, or the member only reads: its root could
 * make tokens for every user. ERR_NOT_FOUND: no such member. */
static enum err token_key(const struct logins *logins, const struct token *token, struct kv_view *view,
                          struct arena *arena, struct bytes *ret_key)
{
	struct kv_member member;
	*ret_key = BYTES_NONE;
	if (token->member == 0)
		return ERR_OK;
	if (token->member == logins->maker.member) {
		*ret_key = bytes_of(logins->maker.pair.public_key, SIGN_PAIR_BYTES);
		return ERR_OK;
	}
	enum err err = kv_member(view, token->member, arena, &member);
	if (err == ERR_OK && !member.reads_only)
		*ret_key = member.seal_key;
	return err;
}

/* Is the token good in the view's state? If not, a newer state may accept it. */
static enum err token_judge(const struct logins *logins, const struct token *token, struct kv_view *view,
                            struct arena *arena, struct kv_user *ret_user)
{
	struct kv_users users;
	struct bytes key;
	enum err err = kv_users(view, arena, &users);
	if (err == ERR_OK)
		err = kv_user(view, token->user, arena, ret_user);
	if (err == ERR_OK)
		err = token_key(logins, token, view, arena, &key);
	if (err != ERR_OK && err != ERR_USER_NOT_FOUND && err != ERR_NOT_FOUND)
		return err;
	/* Another program has signed a token without a seal. */
	bool is_good = err == ERR_OK &&
	               (token->seal.size == 0 || token_is_genuine(token, users.secret, ret_user->generation, key));
	if (is_good)
		return ERR_OK;
	return token->revision > users.revision ? ERR_FUTURE : ERR_BAD_TOKEN;
}

static struct login *login_new(const uint8_t *digest, const struct token *token)
{
	struct login *login = memory_new(sizeof *login + token->user.size);
	memcpy(login->digest, digest, SIGN_DIGEST_BYTES);
	memcpy(login->name, token->user.data, token->user.size);
	login->name_size = token->user.size;
	login->references = 1;
	login->until_s = token->until_s;
	return login;
}

/* A member uses P-256 only if OpenSSL refuses Ed25519, so it cannot verify the tokens of members that use Ed25519. */
static enum err logins_check_kind(struct logins *logins, const struct token *token)
{
	bool is_foreign = token->member != 0 && token->member != logins->maker.member;
	if (!is_foreign || token->kind != SIGN_PAIR_ED25519 || logins->maker.pair.kind == SIGN_PAIR_ED25519)
		return ERR_OK;
	if (!logins->has_warned)
		log_warn(
		    "token_unverifiable",
		    "reason=\"another member has signed a client's token with Ed25519, which OpenSSL refuses on this "
		    "machine\" consequence=\"such clients must log in again at this member\" remedy=\"run all "
		    "members in FIPS mode, or give them a shared key with --auth-token jwt\"");
	logins->has_warned = true;
	return ERR_BAD_TOKEN;
}

/* For a token that this node does not know, or knows from an older state of the users. */
static enum err logins_check(struct logins *logins, struct kv_view *view, struct bytes text, const uint8_t *digest,
                             bool is_known, struct login **ret_login)
{
	AUTO_ARENA struct arena arena;
	struct token token;
	struct kv_user user;
	arena_init(&arena);
	enum err err = logins_read(logins, text, &arena, &token);
	if (err == ERR_OK && !token_is_in_time(logins, &token, is_known))
		err = ERR_BAD_TOKEN;
	if (err == ERR_OK)
		err = logins_check_kind(logins, &token);
	if (err == ERR_OK)
		err = token_judge(logins, &token, view, &arena, &user);
	if (err != ERR_OK)
		return err;
	*ret_login = login_new(digest, &token);
	logins_add(logins, *ret_login);
	return ERR_OK;
}

enum err logins_find(struct logins *logins, struct kv_view *view, struct bytes text, struct login **ret_login)
{
	uint8_t digest[SIGN_DIGEST_BYTES];
	struct kv_users users;
	enum err err = kv_users(view, NULL, &users);
	sign_digest(text, digest);
	struct login *login = logins_look(logins, digest);
	bool is_known = login != NULL;
	if (err == ERR_OK && (!is_known || login->revision != users.revision))
		err = logins_check(logins, view, text, digest, is_known, &login);
	if (err != ERR_OK)
		return err;
	login->revision = users.revision;
	logins_use(logins, login);
	*ret_login = login_ref(login);
	return ERR_OK;
}

bool logins_are_ahead(const struct logins *logins, struct kv_view *view, struct bytes text)
{
	AUTO_ARENA struct arena arena;
	struct token token;
	struct kv_users users;
	arena_init(&arena);
	/* Enabling users leaves their revision as it is. */
	return kv_users(view, NULL, &users) == ERR_OK && logins_read(logins, text, &arena, &token) == ERR_OK &&
	       token.revision >= users.revision;
}

bool login_holds(const struct login *login, struct kv_view *view)
{
	AUTO_ARENA struct arena arena;
	struct kv_user user;
	arena_init(&arena);
	return kv_user(view, bytes_of(login->name, login->name_size), &arena, &user) == ERR_OK;
}
