/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The versions, cipher suites and key exchange groups of a context. Suites have the names that etcd takes, which are
 * Go's.
 *
 * A new context already has the system's crypto policy from openssl.cnf. Everything here only narrows it, so a
 * connection has to satisfy both the policy and the options.
 */
#include <ctype.h>
#include <openssl/err.h>
#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/setting.h"
#include "base/tls/private.h"

#define SUITES_DEFAULT "ECDHE+AESGCM:ECDHE+CHACHA20"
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

static const char *suites_to_upper(const char *name, struct arena *arena)
{
	char *upper = arena_format(arena, "%s", name);
	for (char *at = upper; *at != '\0'; at++)
		*at = (char)toupper((unsigned char)*at);
	return upper;
}

struct suites {
	const char *list; /* for TLS 1.2, in OpenSSL's form; "": none */
	bool has_1_3;     /* a suite of TLS 1.3 was named. As in etcd, all of those are allowed anyway */
};

static enum err suites_add(struct suites *suites, const char *name, struct arena *arena, struct problem *problem)
{
	if (suites_find(name, arena) == NULL)
		name = suites_to_upper(name, arena);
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

/* The context's suites for TLS 1.2, each with a colon before and after its name. */
static const char *suites_of(const SSL_CTX *context, struct arena *arena)
{
	const char *list = ":";
	STACK_OF(SSL_CIPHER) *all = SSL_CTX_get_ciphers(context);
	for (int at = 0; at < sk_SSL_CIPHER_num(all); at++)
		if (SSL_CIPHER_get_kx_nid(sk_SSL_CIPHER_value(all, at)) != NID_kx_any)
			list = arena_format(arena, "%s%s:", list, SSL_CIPHER_get_name(sk_SSL_CIPHER_value(all, at)));
	return list;
}

/* The same for a list in OpenSSL's form, which leaves out those that no provider has. Changes the context. */
static const char *suites_expand(SSL_CTX *context, const char *list, struct arena *arena)
{
	bool has_some = SSL_CTX_set_cipher_list(context, list) == 1;
	ERR_clear_error();
	return has_some ? suites_of(context, arena) : ":";
}

/* Those of the list that the system allows; "": none. OpenSSL's built-in default is not a policy, so --cipher-suites
 * can add to it. */
static const char *suites_allowed(SSL_CTX *context, const char *list, bool is_named, struct arena *arena)
{
	const char *policy = suites_of(context, arena), *allowed = "";
	bool has_policy = strcmp(policy, suites_expand(context, OSSL_default_cipher_list(), arena)) != 0;
	char *rest = arena_dup_string(arena, bytes_of_string(suites_expand(context, list, arena)));
	for (const char *name; (name = strtok_r(rest, ":", &rest)) != NULL;) {
		if (!has_policy || strstr(policy, arena_format(arena, ":%s:", name)) != NULL)
			allowed = arena_format(arena, "%s:%s", allowed, name);
		else if (is_named)
			log_warn("cipher_suite_ignored", "suite=%s reason=\"the system's crypto policy excludes it\"",
			         name);
	}
	return allowed;
}

/* Returns whether a version is left. In a context, 0 means that there is no limit. */
static bool suites_narrow_versions(SSL_CTX *context, int least, int most)
{
	long system_least = SSL_CTX_get_min_proto_version(context),
	     system_most = SSL_CTX_get_max_proto_version(context);
	if (system_least > least)
		least = (int)system_least;
	if (system_most != 0 && (most == 0 || system_most < most))
		most = (int)system_most;
	SSL_CTX_set_min_proto_version(context, least);
	SSL_CTX_set_max_proto_version(context, most);
	return most == 0 || least <= most;
}

typedef int suites_judge(const SSL *ssl, const SSL_CTX *context, int operation, int bits, int nid, void *other,
                         void *argument);

/* The argument is OpenSSL's own callback, which enforces the security level. */
static int suites_judge_group(const SSL *ssl, const SSL_CTX *context, int operation, int bits, int nid, void *other,
                              void *argument)
{
	bool is_group = (operation & SSL_SECOP_OTHER_TYPE) == SSL_SECOP_OTHER_CURVE;
	if (is_group && nid != NID_X25519 && nid != NID_X9_62_prime256v1 && nid != NID_secp384r1 &&
	    nid != NID_secp521r1)
		return 0;
	return ((suites_judge *)argument)(ssl, context, operation, bits, nid, other, NULL);
}

/* Before OpenSSL 3.5, the defaults let any client choose Diffie-Hellman with 8192 bits, which takes the server long.
 * Since then they do not, and they begin with a group that resists quantum computers. The library at run time counts:
 * it may be newer than the headers were.
 *
 * The system's list of groups cannot be read, and a list of our own would replace it. So a callback vetoes groups. */
static void suites_narrow_groups(SSL_CTX *context)
{
	if (OpenSSL_version_num() >= SUITES_OPENSSL_3_5)
		return;
	SSL_CTX_set0_security_ex_data(context, (void *)SSL_CTX_get_security_callback(context));
	SSL_CTX_set_security_callback(context, suites_judge_group);
}

static enum err suites_narrow(SSL_CTX *context, const struct suites *suites, bool is_named, struct arena *arena,
                              struct problem *problem)
{
	bool is_usable = suites->list[0] != '\0' || suites->has_1_3;
	const char *allowed = suites->list[0] != '\0' ? suites_allowed(context, suites->list, is_named, arena) : "";
	if (allowed[0] != '\0') {
		int is_set = SSL_CTX_set_cipher_list(context, allowed);
		check(is_set == 1); /* the context has just had all of them */
		return ERR_OK;
	}
	if (is_usable && suites_narrow_versions(context, TLS1_3_VERSION, 0))
		return ERR_OK;
	if (is_named)
		return problem_set(problem, "--cipher-suites: none of the listed suites works with TLS 1.2 on this "
		                            "system; add one, such as TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384");
	return problem_set(problem, "the system's crypto policy allows no TLS 1.2 suite with ECDHE and AES-GCM or "
	                            "ChaCha20; allow TLS 1.3, or choose suites with --cipher-suites");
}

enum err suites_set(SSL_CTX *context, const struct tls_options *options, struct problem *ret_problem)
{
	static const int versions[] = {[TLS_VERSION_1_2] = TLS1_2_VERSION, [TLS_VERSION_1_3] = TLS1_3_VERSION};
	AUTO_ARENA struct arena arena = {0};
	int least = options->version_min != TLS_VERSION_ANY ? versions[options->version_min] : TLS1_2_VERSION;
	if (!suites_narrow_versions(context, least, versions[options->version_max]))
		return problem_set(
		    ret_problem,
		    "the system's crypto policy allows none of the TLS versions that etcfs may use; change "
		    "--tls-min-version or --tls-max-version, or MinProtocol or MaxProtocol in openssl.cnf");
	suites_narrow_groups(context);
	char *text = arena_dup_string(&arena, bytes_of_string(options->ciphers != NULL ? options->ciphers : ""));
	for (char *space = text; (space = strchr(space, ' ')) != NULL;)
		*space = ','; /* it separates names, too */
	struct setting_list names = setting_list(text, &arena);
	struct suites suites = {.list = names.count == 0 ? SUITES_DEFAULT : ""};
	for (size_t at = 0; at < names.count; at++)
		TRY(suites_add(&suites, names.words[at], &arena, ret_problem));
	return suites_narrow(context, &suites, names.count != 0, &arena, ret_problem);
}
