/* SPDX-License-Identifier: Apache-2.0 */
/* The revocation lists that a node has received from its cluster: see struct tls_published. */
#include <openssl/err.h>
#include <openssl/pem.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/container.h"
#include "base/memory.h"
#include "base/tls/private.h"

enum { PUBLISHED_USERS_MAX = 3 }; /* the ports for members, observers and clients */

struct tls_published {
	struct tls_files *users[PUBLISHED_USERS_MAX];
	size_t user_count;
	atomic_uint generation; /* grows when one of the next two changes */
	pthread_mutex_t mutex;  /* protects them; a leaf */
	STACK_OF(X509_CRL) * lists;
	struct ended ended;
	struct certificate_endings endings; /* the same, for the contexts */
};

/* ---- sets of lists ---- */

static STACK_OF(X509_CRL) * lists_read(struct bytes text)
{
	STACK_OF(X509_CRL) *lists = sk_X509_CRL_new_null();
	check(lists != NULL);
	crl_read(text, lists);
	return lists;
}

static struct bytes lists_write(STACK_OF(X509_CRL) * lists, struct arena *arena)
{
	BIO *out = BIO_new(BIO_s_mem());
	bool good = out != NULL;
	for (int at = 0; at < sk_X509_CRL_num(lists) && good; at++)
		good = PEM_write_bio_X509_CRL(out, sk_X509_CRL_value(lists, at)) == 1;
	check(good);
	char *data;
	size_t size = (size_t)BIO_get_mem_data(out, &data);
	struct bytes text = size != 0 ? arena_dup(arena, bytes_of(data, size)) : BYTES_NONE;
	BIO_free(out);
	return text;
}

static X509 *list_find_signer(X509_CRL *list, STACK_OF(X509) * cas)
{
	for (int at = 0; at < sk_X509_num(cas); at++)
		if (crl_is_signed_by(list, sk_X509_value(cas, at)))
			return sk_X509_value(cas, at);
	return NULL;
}

static bool list_covers(X509_CRL *list, X509_CRL *other)
{
	STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(other);
	for (int at = 0; at < sk_X509_REVOKED_num(entries); at++)
		if (!crl_has(list, X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, at))))
			return false;
	return true;
}

/* Adds the list unless another one of its CA has all its entries, and drops those whose entries it has. */
static bool lists_add(STACK_OF(X509_CRL) * lists, X509_CRL *list, X509 *ca)
{
	for (int at = 0; at < sk_X509_CRL_num(lists); at++)
		if (list_covers(sk_X509_CRL_value(lists, at), list) &&
		    crl_is_signed_by(sk_X509_CRL_value(lists, at), ca))
			return false;
	for (int at = sk_X509_CRL_num(lists); at-- > 0;)
		if (list_covers(list, sk_X509_CRL_value(lists, at)) &&
		    crl_is_signed_by(sk_X509_CRL_value(lists, at), ca))
			X509_CRL_free(sk_X509_CRL_delete(lists, at));
	bool good = X509_CRL_up_ref(list) == 1 && sk_X509_CRL_push(lists, list) > 0;
	check(good);
	return true;
}

/* Returns the number of those among `others` that one of the CAs has signed. */
static size_t lists_merge(STACK_OF(X509_CRL) * lists, STACK_OF(X509_CRL) * others, STACK_OF(X509) * cas,
                          bool *ret_changed)
{
	size_t count = 0;
	*ret_changed = false;
	for (int at = 0; at < sk_X509_CRL_num(others); at++) {
		X509 *ca = list_find_signer(sk_X509_CRL_value(others, at), cas);
		if (ca != NULL)
			*ret_changed |= lists_add(lists, sk_X509_CRL_value(others, at), ca);
		count += ca != NULL;
	}
	return count;
}

/* ---- the node's lists ---- */

static bool published_has_ending(struct certificate_endings *endings, X509 *certificate)
{
	AUTO_ARENA struct arena arena = {0};
	return tls_published_has_ended(CONTAINER_OF(endings, struct tls_published, endings),
	                               issue_serial(certificate, &arena));
}

struct tls_published *tls_published_new(void)
{
	struct tls_published *published = memory_new(sizeof *published);
	pthread_mutex_init(&published->mutex, NULL);
	published->lists = lists_read(BYTES_NONE);
	published->endings.have = published_has_ending;
	return published;
}

void tls_published_free(struct tls_published *published)
{
	sk_X509_CRL_pop_free(published->lists, X509_CRL_free);
	ended_fini(&published->ended);
	pthread_mutex_destroy(&published->mutex);
	free(published);
}

/* Two copies of the same file are usual, so only equal lists are dropped: the CAs are not known yet. */
void tls_published_load(struct tls_published *published, struct bytes text)
{
	STACK_OF(X509_CRL) *lists = lists_read(text);
	for (X509_CRL *list; (list = sk_X509_CRL_shift(lists)) != NULL;) {
		bool is_known = false;
		for (int at = 0; at < sk_X509_CRL_num(published->lists); at++)
			is_known |= X509_CRL_match(list, sk_X509_CRL_value(published->lists, at)) == 0;
		if (is_known || sk_X509_CRL_push(published->lists, list) <= 0)
			X509_CRL_free(list);
	}
	sk_X509_CRL_free(lists);
	ended_read(&published->ended, text);
}

void published_add_user(struct tls_published *published, struct tls_files *files)
{
	check(published->user_count < PUBLISHED_USERS_MAX);
	published->users[published->user_count++] = files;
}

unsigned published_generation(struct tls_published *published)
{
	return atomic_load(&published->generation);
}

struct bytes tls_published_text(struct tls_published *published, struct arena *arena)
{
	pthread_mutex_lock(&published->mutex);
	struct bytes text = ended_append(&published->ended, lists_write(published->lists, arena), arena);
	pthread_mutex_unlock(&published->mutex);
	return text;
}

void tls_published_end(struct tls_published *published, const char *serial)
{
	pthread_mutex_lock(&published->mutex);
	atomic_fetch_add(&published->generation, ended_add(&published->ended, serial));
	pthread_mutex_unlock(&published->mutex);
}

bool tls_published_has_ended(struct tls_published *published, const char *serial)
{
	pthread_mutex_lock(&published->mutex);
	bool has_ended = ended_has(&published->ended, serial);
	pthread_mutex_unlock(&published->mutex);
	return has_ended;
}

/* The context gets its own copies, because OpenSSL sorts a list when it first searches it. */
void published_apply(struct tls_published *published, struct tls_context *context)
{
	AUTO_ARENA struct arena arena = {0};
	unsigned generation = published_generation(published);
	X509_STORE *store = SSL_CTX_get_cert_store(tls_context_ssl(context));
	certificate_heed_endings(store, &published->endings);
	STACK_OF(X509_CRL) *lists = lists_read(tls_published_text(published, &arena));
	STACK_OF(X509) *cas = X509_STORE_get1_all_certs(store);
	for (int at = 0; at < sk_X509_CRL_num(lists); at++) {
		X509_CRL *list = sk_X509_CRL_value(lists, at);
		if (list_find_signer(list, cas) == NULL)
			continue;
		revoked_add_list(tls_context_revoked(context), list);
		bool good = X509_STORE_add_crl(store, list) == 1;
		check(good); /* fails only without memory */
	}
	sk_X509_pop_free(cas, X509_free);
	sk_X509_CRL_pop_free(lists, X509_CRL_free);
	tls_context_set_generation(context, generation);
}

static STACK_OF(X509) * published_cas(const struct tls_published *published)
{
	STACK_OF(X509) *all = sk_X509_new_null();
	for (size_t at = 0; at < published->user_count; at++) {
		struct tls_context *context = tls_files_context(published->users[at]);
		STACK_OF(X509) *cas = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(tls_context_ssl(context)));
		bool good = all != NULL && X509_add_certs(all, cas, X509_ADD_FLAG_UP_REF | X509_ADD_FLAG_NO_DUP) == 1;
		check(good);
		sk_X509_pop_free(cas, X509_free);
		tls_context_unref(context);
	}
	return all;
}

bool tls_published_accepts(struct tls_published *published, struct bytes text)
{
	STACK_OF(X509_CRL) *lists = lists_read(text);
	STACK_OF(X509) *cas = published_cas(published);
	bool is_signed = false;
	for (int at = 0; at < sk_X509_CRL_num(lists) && !is_signed; at++)
		is_signed = list_find_signer(sk_X509_CRL_value(lists, at), cas) != NULL;
	sk_X509_pop_free(cas, X509_free);
	sk_X509_CRL_pop_free(lists, X509_CRL_free);
	return is_signed;
}

struct tls_published_merge tls_published_merge(struct tls_published *published, struct bytes text, struct arena *arena)
{
	struct tls_published_merge merge = {0};
	STACK_OF(X509_CRL) *lists = lists_read(text);
	STACK_OF(X509) *cas = published_cas(published);
	struct ended listed = {0};
	bool is_incomplete;
	ended_read(&listed, text);
	pthread_mutex_lock(&published->mutex);
	merge.valid_count = lists_merge(published->lists, lists, cas, &merge.has_news) + listed.count;
	for (size_t at = 0; at < listed.count; at++)
		merge.has_news |= ended_add(&published->ended, listed.serials[at]);
	atomic_fetch_add(&published->generation, merge.has_news);
	lists_merge(lists, published->lists, cas, &is_incomplete);
	if (is_incomplete || listed.count < published->ended.count)
		merge.completed = ended_append(&published->ended, lists_write(lists, arena), arena);
	pthread_mutex_unlock(&published->mutex);
	ended_fini(&listed);
	sk_X509_pop_free(cas, X509_free);
	sk_X509_CRL_pop_free(lists, X509_CRL_free);
	return merge;
}

struct tls_revocations tls_published_revocations(struct tls_published *published)
{
	struct tls_revocations summary = {.is_known = true};
	for (size_t at = 0; at < published->user_count; at++) {
		struct tls_context *context = tls_files_context(published->users[at]);
		revoked_summarize(tls_context_revoked(context), &summary);
		tls_context_unref(context);
	}
	return summary;
}

struct tls_published_state tls_published_state(struct tls_published *published)
{
	struct tls_published_state state = {.is_enforced = true, .changes = published_generation(published)};
	unsigned generation = (unsigned)state.changes;
	for (size_t at = 0; at < published->user_count; at++) {
		state.changes += tls_files_renewals(published->users[at]);
		struct tls_context *context = tls_files_context(published->users[at]);
		state.is_enforced &= tls_context_generation(context) == generation;
		tls_context_unref(context);
	}
	return state;
}
