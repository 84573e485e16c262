/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An OpenSSL provider that stands in for a FIPS module. It offers the algorithms of the default provider, except those
 * that its section in openssl.cnf names, as in `refuses = :ED25519:SCRYPT:`. See tests/lib/crypto.py.
 */
#include <openssl/core_dispatch.h>
#include <openssl/crypto.h>
#include <openssl/params.h>
#include <openssl/provider.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

enum { PROVIDER_ALGORITHMS_MAX = 400, PROVIDER_NAME_BYTES = 128 };

static OSSL_LIB_CTX *provider_library;
static OSSL_PROVIDER *provider_default;
static OSSL_ALGORITHM provider_offers[OSSL_OP__HIGHEST + 1][PROVIDER_ALGORITHMS_MAX + 1];

/* An algorithm has several names, with colons between them. The first one is compared. */
static bool provider_refuses(const char *refused, const char *names)
{
	char name[PROVIDER_NAME_BYTES];
	snprintf(name, sizeof name, ":%.*s:", (int)strcspn(names, ":"), names);
	return strcasestr(refused, name) != NULL;
}

static void provider_choose(int operation, const char *refused)
{
	int is_temporary;
	size_t count = 0;
	const OSSL_ALGORITHM *all = OSSL_PROVIDER_query_operation(provider_default, operation, &is_temporary);
	for (; all != NULL && all->algorithm_names != NULL && count < PROVIDER_ALGORITHMS_MAX; all++)
		if (!provider_refuses(refused, all->algorithm_names))
			provider_offers[operation][count++] = *all;
}

static const OSSL_ALGORITHM *provider_query(void *context, int operation, int *ret_is_temporary)
{
	*ret_is_temporary = 0;
	return operation <= OSSL_OP__HIGHEST ? provider_offers[operation] : NULL;
}

static int provider_describe(void *context, const char *capability, OSSL_CALLBACK *callback, void *argument)
{
	return OSSL_PROVIDER_get_capabilities(provider_default, capability, callback, argument);
}

int OSSL_provider_init(const OSSL_CORE_HANDLE *handle, const OSSL_DISPATCH *in, const OSSL_DISPATCH **out,
                       void **provctx)
{
	static const OSSL_DISPATCH functions[] = {
	    {OSSL_FUNC_PROVIDER_QUERY_OPERATION, (void (*)(void))provider_query},
	    {OSSL_FUNC_PROVIDER_GET_CAPABILITIES, (void (*)(void))provider_describe},
	    {0, NULL}};
	const char *refused = "";
	OSSL_PARAM settings[] = {OSSL_PARAM_utf8_ptr("refuses", &refused, 0), OSSL_PARAM_END};
	for (; in->function_id != 0; in++)
		if (in->function_id == OSSL_FUNC_CORE_GET_PARAMS)
			OSSL_FUNC_core_get_params(in)(handle, settings);
	provider_library = OSSL_LIB_CTX_new();
	provider_default = OSSL_PROVIDER_load(provider_library, "default");
	if (provider_default == NULL)
		return 0;
	for (int operation = 1; operation <= OSSL_OP__HIGHEST; operation++)
		provider_choose(operation, refused);
	*provctx = OSSL_PROVIDER_get0_provider_ctx(provider_default);
	*out = functions;
	return 1;
}
