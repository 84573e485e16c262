/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/auth/token.h"
#include "base/base64.h"

#define B(text) bytes_of_string(text)
#define SECRET BYTES_LITERAL("a secret of all members")

#define PUBLIC_OF(maker) bytes_of((maker).pair.public_key, SIGN_PAIR_BYTES)
#define PUBLIC PUBLIC_OF(maker)

enum { NOW_S = 1700000000, GENERATION = 7 };

static struct arena arena;
static struct token_maker maker;
static struct sign_key *key;
static const struct token alice = {
    .user = BYTES_LITERAL("alice"), .revision = 5, .made_s = NOW_S, .until_s = INT64_MAX};

static int begin(void **state)
{
	char file[] = "/tmp/etcfs-test-token.XXXXXX";
	struct problem problem;
	maker.member = 3;
	sign_pair_of((const uint8_t[SIGN_PAIR_BYTES]){1}, &maker.pair);
	int fd = mkstemp(file);
	bool is_written = write(fd, "the key of the tokens", 21) == 21;
	close(fd);
	const struct sign_options options = {.method = "HS256", .private_file = file};
	bool is_made = is_written && sign_key_new(&options, &key, &problem) == ERR_OK;
	unlink(file);
	return is_made ? 0 : -1;
}

static int end(void **state)
{
	sign_key_free(key);
	arena_fini(&arena);
	return 0;
}

/* ---- our own form ---- */

static void a_token_comes_back(void **state)
{
	struct token token;
	const char *text = token_write(&alice, SECRET, GENERATION, &maker, &arena);
	assert_int_equal(strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"),
	                 strlen(text));
	assert_int_equal(token_read(B(text), &arena, &token), ERR_OK);
	assert_true(bytes_equal(token.user, alice.user));
	assert_int_equal(token.revision, alice.revision);
	assert_int_equal(token.made_s, alice.made_s);
	assert_true(token_is_genuine(&token, SECRET, GENERATION, PUBLIC));
}

static void a_token_ends_with_the_password_and_with_the_secret(void **state)
{
	struct token token;
	assert_int_equal(token_read(B(token_write(&alice, SECRET, GENERATION, &maker, &arena)), &arena, &token),
	                 ERR_OK);
	assert_false(token_is_genuine(&token, SECRET, GENERATION + 1, PUBLIC));
	assert_false(token_is_genuine(&token, BYTES_LITERAL("another secret"), GENERATION, PUBLIC));
	assert_false(token_is_genuine(&token, BYTES_NONE, GENERATION, PUBLIC));
}

static void only_its_member_makes_a_token(void **state)
{
	struct token token;
	struct sign_pair other;
	sign_pair_of((const uint8_t[SIGN_PAIR_BYTES]){2}, &other);
	assert_int_equal(token_read(B(token_write(&alice, SECRET, GENERATION, &maker, &arena)), &arena, &token),
	                 ERR_OK);
	assert_int_equal(token.member, maker.member);
	assert_false(token_is_genuine(&token, SECRET, GENERATION, bytes_of(other.public_key, SIGN_PAIR_BYTES)));
	assert_false(token_is_genuine(&token, SECRET, GENERATION, BYTES_NONE));
}

/* Each letter counts, and no other text means the same. */
static void a_changed_token_is_bad(void **state)
{
	struct token token;
	char *text = token_write(&alice, SECRET, GENERATION, &maker, &arena);
	for (char *at = text; *at != '\0'; at++) {
		char letter = *at;
		*at = letter == 'A' ? 'B' : 'A';
		assert_false(token_read(B(text), &arena, &token) == ERR_OK &&
		             token_is_genuine(&token, SECRET, GENERATION, PUBLIC));
		*at = letter;
	}
	assert_int_equal(token_read(B(arena_format(&arena, "%s\n", text)), &arena, &token), ERR_BAD_TOKEN);
	assert_int_equal(token_read(B(arena_format(&arena, "%s=", text)), &arena, &token), ERR_BAD_TOKEN);
	assert_int_equal(token_read(bytes_of(text, 8), &arena, &token), ERR_BAD_TOKEN);
	assert_int_equal(token_read(BYTES_NONE, &arena, &token), ERR_BAD_TOKEN);
}

static struct token_maker p256_maker(uint8_t seed)
{
	struct token_maker made = {.member = maker.member};
	assert_true(sign_pair_of_kind(SIGN_PAIR_P256, (const uint8_t[SIGN_PAIR_BYTES]){seed}, &made.pair));
	return made;
}

/* Half of all P-256 keys and signatures are of the kind that is not used, so one attempt would prove little. */
static void p256_tokens_come_back(void **state)
{
	for (uint8_t seed = 0; seed < 20; seed++) {
		struct token token;
		const struct token_maker own = p256_maker(seed), other = p256_maker(seed + 1);
		const char *text = token_write(&alice, SECRET, GENERATION, &own, &arena);
		assert_int_equal(token_read(B(text), &arena, &token), ERR_OK);
		assert_true(token_is_genuine(&token, SECRET, GENERATION, PUBLIC_OF(own)));
		assert_false(token_is_genuine(&token, SECRET, GENERATION, PUBLIC_OF(other)));
		assert_false(token_is_genuine(&token, SECRET, GENERATION, PUBLIC));
		assert_false(token_is_genuine(&token, SECRET, GENERATION, BYTES_NONE));
		token.kind = SIGN_PAIR_ED25519;
		assert_false(token_is_genuine(&token, SECRET, GENERATION, PUBLIC_OF(own)));
	}
}

/* The key and the signatures were computed independently, as docs/internals/disk-format.md describes them. ECDSA itself
 * accepts both signatures. */
static void p256_keys_stay_the_same_and_have_one_signature(void **state)
{
	static const char *const texts[] = {
	    "8Myu6ge2vPWGj8AyCNPgT/2N9uUxAZxaDQRQ+j71vuo=",
	    "0NM1p6gD96+I4vUUUlY+1ubSJTvCaCQaG98I+OMmy7JkILac0v5iuEUafK9SIUw1vosmK2FWnF29M/OySeLdQA==",
	    "0NM1p6gD96+I4vUUUlY+1ubSJTvCaCQaG98I+OMmy7Kb30liLQGdSLrlg1Ct3rPJ/lvUgkXBAic2hdcQsoBIEQ=="};
	struct bytes parts[3];
	for (size_t at = 0; at < sizeof parts / sizeof *parts; at++) {
		uint8_t *data = arena_take(&arena, strlen(texts[at]));
		assert_int_equal(base64_read(B(texts[at]), data, &parts[at].size), ERR_OK);
		parts[at].data = data;
	}
	const struct token_maker own = p256_maker(1);
	assert_true(bytes_equal(PUBLIC_OF(own), parts[0]));
	assert_true(sign_is_by_pair(SIGN_PAIR_P256, parts[0], B("message"), parts[1]));
	assert_false(sign_is_by_pair(SIGN_PAIR_P256, parts[0], B("message"), parts[2]));
}

/* ---- JSON Web Tokens ---- */

static const char *part(const char *text)
{
	char *encoded = arena_take(&arena, base64_text_size(strlen(text)) + 1);
	base64_write(B(text), encoded);
	encoded[base64_text_size(strlen(text))] = '\0';
	encoded[strcspn(encoded, "=")] = '\0';
	for (char *at = encoded; *at != '\0'; at++)
		*at = (char)(*at == '+' ? '-' : *at == '/' ? '_' : *at);
	return encoded;
}

/* As another program makes it. */
static const char *jwt(const char *head, const char *claims)
{
	uint8_t signature[SIGN_BYTES_MAX];
	const char *message = arena_format(&arena, "%s.%s", part(head), part(claims));
	size_t size = sign_with_key(key, B(message), signature);
	char encoded[64] = "";
	base64_write(bytes_of(signature, size), encoded);
	encoded[strcspn(encoded, "=")] = '\0';
	for (char *at = encoded; *at != '\0'; at++)
		*at = (char)(*at == '+' ? '-' : *at == '/' ? '_' : *at);
	return arena_format(&arena, "%s.%s", message, encoded);
}

static enum err read_jwt(const char *text, struct token *ret_token)
{
	return token_read_jwt(B(text), key, NOW_S, &arena, ret_token);
}

#define HEAD "{\"alg\":\"HS256\",\"typ\":\"JWT\"}"

static void a_web_token_comes_back(void **state)
{
	struct token token = alice;
	char *text;
	token.made_s = 0;
	token.until_s = NOW_S + 60;
	assert_int_equal(token_write_jwt(&token, SECRET, GENERATION, key, &arena, &text), ERR_OK);
	assert_int_equal(read_jwt(text, &token), ERR_OK);
	assert_true(bytes_equal(token.user, alice.user));
	assert_int_equal(token.revision, alice.revision);
	assert_int_equal(token.until_s, NOW_S + 60);
	assert_true(token_is_genuine(&token, SECRET, GENERATION, PUBLIC));
	assert_false(token_is_genuine(&token, SECRET, GENERATION + 1, PUBLIC));
	token.user = BYTES_LITERAL("\xff");
	assert_int_equal(token_write_jwt(&token, SECRET, GENERATION, key, &arena, &text), ERR_INVALID);
}

static void web_tokens_of_others_have_no_seal(void **state)
{
	struct token token;
	assert_int_equal(read_jwt(jwt(HEAD, "{\"username\":\"bob\",\"revision\":1.7e+01,\"exp\":1700000060}"), &token),
	                 ERR_OK);
	assert_true(bytes_equal(token.user, B("bob")));
	assert_int_equal(token.revision, 17);
	assert_int_equal(token.until_s, NOW_S + 60);
	assert_int_equal(token.seal.size, 0);
	assert_int_equal(read_jwt(jwt(HEAD, "{\"username\":\"bob\",\"revision\":0}"), &token), ERR_OK);
	assert_int_equal(token.until_s, INT64_MAX);
}

static void bad_web_tokens_are_refused(void **state)
{
	static const char good[] = "{\"username\":\"bob\",\"revision\":1}";
	const char *const bad[] = {
	    jwt("{\"alg\":\"none\"}", good),
	    jwt("{\"alg\":\"HS512\"}", good),
	    jwt("{\"alg\":\"HS256\",\"crit\":[\"x\"]}", good),
	    jwt("[]", good),
	    jwt(HEAD, "{\"revision\":1}"),
	    jwt(HEAD, "{\"username\":\"\",\"revision\":1}"),
	    jwt(HEAD, "{\"username\":7,\"revision\":1}"),
	    jwt(HEAD, "{\"username\":\"bob\"}"),
	    jwt(HEAD, "{\"username\":\"bob\",\"revision\":-1}"),
	    jwt(HEAD, "{\"username\":\"bob\",\"revision\":1,\"exp\":\"soon\"}"),
	    jwt(HEAD, "{\"username\":\"bob\",\"revision\":1,\"nbf\":1700000001}"),
	    jwt(HEAD, "null"),
	    arena_format(&arena, "%s.%s.", part(HEAD), part(good)),
	    arena_format(&arena, "%s.%s.AAAA", part(HEAD), part(good)),
	    arena_format(&arena, "%s.x", jwt(HEAD, good)),
	    arena_format(&arena, "%s.%s", part(HEAD), part(good)),
	    ".",
	    "..",
	    "",
	};
	struct token token;
	for (size_t at = 0; at < sizeof bad / sizeof *bad; at++)
		if (read_jwt(bad[at], &token) != ERR_BAD_TOKEN)
			fail_msg("row %zu is accepted", at);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_token_comes_back),
	    cmocka_unit_test(a_token_ends_with_the_password_and_with_the_secret),
	    cmocka_unit_test(only_its_member_makes_a_token),
	    cmocka_unit_test(a_changed_token_is_bad),
	    cmocka_unit_test(p256_tokens_come_back),
	    cmocka_unit_test(p256_keys_stay_the_same_and_have_one_signature),
	    cmocka_unit_test(a_web_token_comes_back),
	    cmocka_unit_test(web_tokens_of_others_have_no_seal),
	    cmocka_unit_test(bad_web_tokens_are_refused),
	};
	return UNIT_RUN_GROUP(__FILE__, tests, begin, end);
}
