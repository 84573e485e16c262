/* SPDX-License-Identifier: Apache-2.0 */
#include "api/auth/token.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/buffer.h"
#include "base/cursor.h"

/* The first byte of our own tokens. */
enum { TOKEN_FORM_ED25519 = 2, TOKEN_FORM_P256 = 3 };

/* ---- text: RFC 4648 §5, without padding ---- */

static char *text_write(struct bytes bytes, struct arena *arena)
{
	char *text = arena_take(arena, base64_text_size(bytes.size) + 1);
	base64_write(bytes, text);
	for (char *at = text; *at != '\0'; at++)
		*at = (char)(*at == '+' ? '-' : *at == '/' ? '_' : *at == '=' ? '\0' : *at);
	return text;
}

/* ERR_BAD_TOKEN. Only one text is valid for the same bytes: otherwise a user could make many tokens of one. */
static enum err text_read(struct bytes text, struct arena *arena, struct bytes *ret_bytes)
{
	size_t size;
	uint8_t *data = text.size <= TOKEN_BYTES_MAX ? arena_take(arena, text.size / 4 * 3 + 2) : NULL;
	if (data == NULL || base64_read(text, data, &size) != ERR_OK)
		return ERR_BAD_TOKEN;
	*ret_bytes = bytes_of(data, size);
	return bytes_equal(bytes_of_string(text_write(*ret_bytes, arena)), text) ? ERR_OK : ERR_BAD_TOKEN;
}

/* ---- the seal ---- */

static void token_make_seal(const struct token *token, struct bytes secret, uint64_t generation,
                            uint8_t ret_seal[SIGN_DIGEST_BYTES])
{
	AUTO_BUFFER struct buffer message;
	buffer_init(&message, TOKEN_BYTES_MAX);
	buffer_put_u64(&message, generation);
	buffer_put_u64(&message, token->member);
	buffer_put_u64(&message, (uint64_t)token->revision);
	buffer_put_u64(&message, (uint64_t)token->made_s);
	buffer_put_u64(&message, (uint64_t)token->until_s);
	buffer_put(&message, token->user);
	sign_mac(secret, buffer_bytes(&message), ret_seal);
}

bool token_is_genuine(const struct token *token, struct bytes secret, uint64_t generation, struct bytes key)
{
	uint8_t seal[SIGN_DIGEST_BYTES];
	if (secret.size == 0)
		return false;
	token_make_seal(token, secret, generation, seal);
	return token->member != 0 ? sign_is_by_pair(token->kind, key, bytes_of(seal, sizeof seal), token->seal)
	                          : sign_same(token->seal, bytes_of(seal, sizeof seal));
}

/* ---- our own form ---- */

char *token_write(const struct token *token, struct bytes secret, uint64_t generation, const struct token_maker *maker,
                  struct arena *arena)
{
	AUTO_BUFFER struct buffer bytes;
	uint8_t seal[SIGN_DIGEST_BYTES], signature[SIGN_PAIR_SIGNATURE_BYTES];
	struct token own = *token;
	own.member = maker->member;
	token_make_seal(&own, secret, generation, seal);
	sign_with_pair(&maker->pair, bytes_of(seal, sizeof seal), signature);
	buffer_init(&bytes, TOKEN_BYTES_MAX);
	buffer_put_u8(&bytes, maker->pair.kind == SIGN_PAIR_P256 ? TOKEN_FORM_P256 : TOKEN_FORM_ED25519);
	buffer_put(&bytes, bytes_of(signature, sizeof signature));
	buffer_put_u64(&bytes, maker->member);
	buffer_put_varint(&bytes, (uint64_t)token->made_s);
	buffer_put_varint(&bytes, (uint64_t)token->revision);
	buffer_put(&bytes, token->user);
	return text_write(buffer_bytes(&bytes), arena);
}

enum err token_read(struct bytes text, struct arena *arena, struct token *ret_token)
{
	struct bytes bytes;
	enum err err = text_read(text, arena, &bytes);
	if (err != ERR_OK)
		return err;
	struct cursor cursor = cursor_over(bytes);
	uint8_t form = cursor_u8(&cursor);
	struct token token = {.seal = cursor_bytes(&cursor, SIGN_PAIR_SIGNATURE_BYTES), .until_s = INT64_MAX};
	token.kind = form == TOKEN_FORM_P256 ? SIGN_PAIR_P256 : SIGN_PAIR_ED25519;
	token.member = cursor_u64(&cursor);
	token.made_s = (int64_t)cursor_varint(&cursor);
	token.revision = (int64_t)cursor_varint(&cursor);
	token.user = cursor.rest;
	bool is_known = form == TOKEN_FORM_ED25519 || form == TOKEN_FORM_P256;
	if (cursor.bad || !is_known || token.member == 0 || token.user.size == 0 || token.made_s < 0 ||
	    token.revision < 0)
		return ERR_BAD_TOKEN;
	*ret_token = token;
	return ERR_OK;
}

/* ---- JSON Web Tokens ---- */

static char *json_text(json_t *json, struct arena *arena)
{
	char *text = json != NULL ? json_dumps(json, JSON_COMPACT) : NULL, *encoded = NULL;
	if (text != NULL)
		encoded = text_write(bytes_of_string(text), arena);
	free(text);
	json_decref(json);
	return encoded;
}

enum err token_write_jwt(const struct token *token, struct bytes secret, uint64_t generation,
                         const struct sign_key *key, struct arena *arena, char **ret_text)
{
	uint8_t seal[SIGN_DIGEST_BYTES], signature[SIGN_BYTES_MAX];
	token_make_seal(token, secret, generation, seal);
	const char *head = json_text(json_pack("{ssss}", "alg", sign_key_method(key), "typ", "JWT"), arena);
	const char *claims =
	    json_text(json_pack("{ss%sIsIss}", "username", (const char *)token->user.data, token->user.size, "revision",
	                        (json_int_t)token->revision, "exp", (json_int_t)token->until_s, "seal",
	                        text_write(bytes_of(seal, sizeof seal), arena)),
	              arena);
	if (claims == NULL)
		return ERR_INVALID;
	const char *message = arena_format(arena, "%s.%s", head, claims);
	size_t size = sign_with_key(key, bytes_of_string(message), signature);
	if (size == 0)
		return ERR_INVALID;
	*ret_text = arena_format(arena, "%s.%s", message, text_write(bytes_of(signature, size), arena));
	return ERR_OK;
}

/* NULL: it is no object in JSON. */
static json_t *json_part(struct bytes text, struct arena *arena)
{
	struct bytes bytes;
	if (text_read(text, arena, &bytes) != ERR_OK)
		return NULL;
	json_t *json = json_loadb((const char *)bytes.data, bytes.size, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, NULL);
	if (json_is_object(json))
		return json;
	json_decref(json);
	return NULL;
}

/* RFC 7515 §4.1.11: `crit` names extensions that must be understood. There are none here. */
static bool head_is_good(struct bytes text, const struct sign_key *key, struct arena *arena)
{
	json_t *head = json_part(text, arena);
	const char *method = json_string_value(json_object_get(head, "alg"));
	bool is_good =
	    method != NULL && strcmp(method, sign_key_method(key)) == 0 && json_object_get(head, "crit") == NULL;
	json_decref(head);
	return is_good;
}

/* False: it is there, and no whole number from 0 on. etcd writes numbers as Go does: 1.7e+09 is possible. */
static bool claim_number(const json_t *claims, const char *name, int64_t *ret_number)
{
	const json_t *claim = json_object_get(claims, name);
	double number = json_number_value(claim);
	if (claim == NULL)
		return true;
	if (!json_is_number(claim) || !(number >= 0 && number < (double)INT64_MAX))
		return false;
	*ret_number = json_is_integer(claim) ? json_integer_value(claim) : (int64_t)number;
	return true;
}

static enum err claims_read(const json_t *claims, int64_t now_s, struct arena *arena, struct token *ret_token)
{
	struct token token = {.revision = -1, .until_s = INT64_MAX};
	const json_t *user = json_object_get(claims, "username"), *seal = json_object_get(claims, "seal");
	int64_t from_s = 0;
	bool is_good = claim_number(claims, "revision", &token.revision) &&
	               claim_number(claims, "exp", &token.until_s) && claim_number(claims, "nbf", &from_s);
	if (!is_good || token.revision < 0 || from_s > now_s || json_string_length(user) == 0)
		return ERR_BAD_TOKEN;
	token.user = arena_dup(arena, bytes_of(json_string_value(user), json_string_length(user)));
	*ret_token = token;
	return seal == NULL
	           ? ERR_OK
	           : text_read(bytes_of(json_string_value(seal), json_string_length(seal)), arena, &ret_token->seal);
}

enum err token_read_jwt(struct bytes text, const struct sign_key *key, int64_t now_s, struct arena *arena,
                        struct token *ret_token)
{
	const uint8_t *end = memrchr(text.data, '.', text.size), *middle = memchr(text.data, '.', text.size);
	struct bytes signature;
	if (text.size > TOKEN_BYTES_MAX || end == middle)
		return ERR_BAD_TOKEN;
	struct bytes message = bytes_of(text.data, (size_t)(end - text.data));
	struct bytes head = bytes_of(text.data, (size_t)(middle - text.data));
	enum err err = text_read(bytes_from(text, message.size + 1), arena, &signature);
	if (err != ERR_OK || !head_is_good(head, key, arena) || !sign_is_by_key(key, message, signature))
		return ERR_BAD_TOKEN;
	json_t *claims = json_part(bytes_from(message, head.size + 1), arena);
	err = claims_read(claims, now_s, arena, ret_token);
	json_decref(claims);
	return err;
}
