/* SPDX-License-Identifier: Apache-2.0 */
/* The cipher suites and key exchange groups of a context. Suites have the names that etcd takes, which are Go's. */
#include <openssl/err.h>
#include <string.h>

#include "base/log.h"
#include "base/setting.h"
#include "base/tls/private.h"

#define SUITES_DEFAULT "ECDHE+AESGCM:ECDHE+CHACHA20"
#define SUITES_GROUPS "X25519:P-256:P-384:P-521"
#define SUITES_OPENSSL_3_5 0x30500000UL

/* Go has these, and OpenSSL is usually built without them. */
static const char *const suites_broken[] = {"TLS_RSA_WITH_RC4_128_SHA", "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
                                            "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA", "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
                                            "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA"};

static bool suites_is_broken(const char *name)
{
	for (size_t at = 0; at < sizeof suites_broken / sizeof *suites_broken; at++)
		if (strcmp(name, suites_broken[at]) == 0)
			return true;
	return false;
}

/* OpenSSL's name for it; NULL: there is no such suite. Go's first names for ChaCha20 lack the hash. */
static const char *suites_find(const char *name, struct arena *arena)
{
	const char *end = strstr(name, "_WITH_CHACHA20_POLY1305");
	bool is_short = end != NULL && strcmp(end, "_WITH_CHACHA20_POLY1305") == 0;
	const char *found = OPENSSL_cipher_name(is_short ? arena_format(arena, "%s_SHA256", name) : name);
	return strcmp(found, "(NONE)") != 0 ? found : NULL;
}

struct suites {
	const char *list; /* for TLS 1.2, in OpenSSL's form; "": none */
	bool has_1_3;     /* a suite of TLS 1.3 was named. As in etcd, all of those are allowed anyway */
};

static enum err suites_add(struct suites *suites, const char *name, struct arena *arena, struct problem *problem)
{
	const char *found = suites_find(name, arena);
	if (found == NULL && suites_is_broken(name))
		log_warn("cipher_suite_ignored",
		         "suite=%s reason=\"it is insecure, and this system does not support it\"", name);
	else if (found == NULL)
		return problem_set(
		    problem,
		    "--cipher-suites: unknown or unsupported cipher suite '%.80s'; see `openssl ciphers -stdname`",
		    name);
	else if (strstr(name, "_WITH_") == NULL)
		suites->has_1_3 = true;
	else
		suites->list = arena_format(arena, "%s:%s", suites->list, found);
	return ERR_OK;
}

enum err suites_set(SSL_CTX *context, const struct tls_options *options, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	char *text = arena_dup_string(&arena, bytes_of_string(options->ciphers != NULL ? options->ciphers : ""));
	for (char *space = text; (space = strchr(space, ' ')) != NULL;)
		*space = ','; /* it separates names, too */
	struct setting_list names = setting_list(text, &arena);
	struct suites suites = {.list = names.count == 0 ? SUITES_DEFAULT : ""};
	for (size_t at = 0; at < names.count; at++) {
		enum err err = suites_add(&suites, names.words[at], &arena, ret_problem);
		if (err != ERR_OK)
			return err;
	}
	bool only_1_3 = suites.list[0] == '\0' && suites.has_1_3 && options->version_max != TLS_VERSION_1_2;
	if (only_1_3 ? SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1
	             : SSL_CTX_set_cipher_list(context, suites.list) == 1)
		return ERR_OK;
	ERR_clear_error();
	return problem_set(ret_problem, "--cipher-suites: none of the listed suites works with TLS 1.2; add one, such "
	                                "as TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256");
}

/* Before OpenSSL 3.5, the defaults let any client choose Diffie-Hellman with 8192 bits, which takes the server long.
 * Since then they do not, and they begin with a group that resists quantum computers, which a list would turn off. The
 * library at run time counts: it may be newer than the headers were. */
enum err suites_set_groups(SSL_CTX *context, struct problem *ret_problem)
{
	if (OpenSSL_version_num() >= SUITES_OPENSSL_3_5 || SSL_CTX_set1_groups_list(context, SUITES_GROUPS) == 1)
		return ERR_OK;
	ERR_clear_error();
	return problem_set(ret_problem, "OpenSSL does not support the key exchange groups " SUITES_GROUPS);
}
