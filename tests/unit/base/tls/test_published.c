/* SPDX-License-Identifier: Apache-2.0 */
/* Which published revocation lists a node accepts, and that none of them undoes another. */
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/tls/issued.h"
#include "base/tls/private.h"
#include "tests/unit/unit.h"

static char folder[] = "/tmp/etcfs-test-published.XXXXXX";
static struct arena arena;
static struct problem problem;
static struct tls_published *published;
static struct tls_files *files;

static const struct tls_options options = {.cert_file = "ca/n1/node.crt",
                                           .key_file = "ca/n1/node.key",
                                           .ca_file = "trusted.crt",
                                           .crl_file = "local.pem",
                                           .crl_is_optional = true,
                                           .for_peers = true,
                                           .wants_certificate = true};

static void issue(const char *ca, const char *name)
{
	const char *host = "localhost";
	const struct issue_request request = {.ca_directory = ca,
	                                      .directory = arena_format(&arena, "%s/%s", ca, name),
	                                      .stem = "node",
	                                      .name = name,
	                                      .hosts = &host,
	                                      .host_count = 1,
	                                      .days = 30};
	int64_t expiry_s;
	assert_int_equal(issue_pair(&request, &expiry_s, &problem), ERR_OK);
}

/* The CA's directory stays as it is, as if it were restored from a copy afterwards. */
static struct issued_list revoke_name(const char *ca, const char *name, struct bytes known)
{
	const struct issued_revocation revocation = {
	    .directory = ca, .names = &name, .name_count = 1, .is_dry_run = true, .published = known};
	struct issued_list list;
	assert_int_equal(issued_revoke_some(&revocation, &arena, &list, &problem), ERR_OK);
	return list;
}

static struct bytes list_of(const char *ca, const char *name)
{
	return revoke_name(ca, name, BYTES_NONE).crl;
}

static void trust(const char *first, const char *second)
{
	struct bytes one, other;
	assert_int_equal(file_read(first, 1 << 16, &arena, &one), ERR_OK);
	assert_int_equal(file_read(second, 1 << 16, &arena, &other), ERR_OK);
	const char *both = arena_format(&arena, "%s%s", arena_dup_string(&arena, one), arena_dup_string(&arena, other));
	unlink("trusted.crt");
	assert_int_equal(file_create("trusted.crt", bytes_of_string(both), 0600), 0);
}

static void start(struct bytes saved)
{
	tls_files_close(files);
	if (published != NULL)
		tls_published_free(published);
	published = tls_published_new();
	tls_published_load(published, saved);
	assert_int_equal(tls_files_open(&options, "others", &files), ERR_OK);
	tls_files_heed(files, published);
}

static void start_anew(void)
{
	unlink("local.pem");
	trust("ca/ca.crt", "ca/ca.crt");
	start(BYTES_NONE);
}

static struct tls_published_merge receive(struct bytes text)
{
	struct tls_published_merge merge = tls_published_merge(published, text, &arena);
	assert_int_equal(tls_published_state(published).is_enforced, !merge.has_news);
	assert_int_equal(tls_files_look(files), merge.has_news);
	assert_true(tls_published_state(published).is_enforced);
	return merge;
}

static bool accepts(const char *directory)
{
	struct tls_context *context = tls_files_context(files);
	X509 *certificate = issue_read_certificate(arena_format(&arena, "%s/node.crt", directory));
	bool is_trusted = tls_context_trusts(context, certificate, NULL);
	X509_free(certificate);
	tls_context_unref(context);
	return is_trusted;
}

static int folder_begin(void **state)
{
	int64_t expiry_s;
	if (mkdtemp(folder) == NULL || chdir(folder) != 0 || issue_ca("ca", 30, &expiry_s, &problem) != ERR_OK ||
	    issue_ca("next", 30, &expiry_s, &problem) != ERR_OK)
		return -1;
	issue("ca", "n1");
	issue("ca", "a");
	issue("ca", "b");
	issue("next", "c");
	return 0;
}

static int folder_end(void **state)
{
	tls_files_close(files);
	if (published != NULL)
		tls_published_free(published);
	arena_fini(&arena);
	return file_remove_tree(folder) == ERR_OK ? 0 : -1;
}

static void a_list_is_only_replaced_by_one_that_has_its_entries(void **state)
{
	start_anew();
	struct bytes first = list_of("ca", "a");
	assert_int_equal(receive(first).completed.size, 0);
	struct bytes both = receive(list_of("ca", "b")).completed;
	assert_false(accepts("ca/a") || accepts("ca/b"));
	assert_int_equal(receive(both).completed.size, 0);
	const struct issued_list merged = revoke_name("ca", "b", both);
	assert_int_equal(merged.revoked_count, 2);
	assert_true(receive(merged.crl).has_news);
	assert_true(bytes_equal(receive(first).completed, merged.crl));
	assert_true(bytes_equal(receive(BYTES_NONE).completed, merged.crl));
	start(tls_published_text(published, &arena));
	assert_true(accepts("ca/n1") && !accepts("ca/a") && !accepts("ca/b"));
}

static void lists_without_a_valid_signature_are_ignored(void **state)
{
	start_anew();
	struct bytes list = list_of("ca", "n1");
	char *damaged = arena_dup_string(&arena, list);
	char *digit = damaged + list.size - strlen("-----END X509 CRL-----\n") - 12; /* in the signature */
	digit -= *digit == '\n';
	*digit = *digit == 'A' ? 'B' : 'A';
	const struct bytes all[] = {bytes_of_string(damaged), BYTES_LITERAL("nonsense"), list_of("next", "c"),
	                            bytes_of(list.data, list.size / 2)};
	for (size_t at = 0; at < sizeof all / sizeof *all; at++)
		assert_int_equal(receive(all[at]).valid_count, 0);
	assert_int_equal(revoke_name("ca", "a", all[0]).revoked_count, 1);
	start(all[0]);
	assert_true(accepts("ca/n1"));
}

static void both_cas_of_a_rotation_keep_their_lists(void **state)
{
	const char **names;
	start_anew();
	receive(list_of("ca", "a"));
	struct bytes file = receive(list_of("next", "c")).completed;
	uint64_t changes = tls_published_state(published).changes;
	trust("ca/ca.crt", "next/ca.crt");
	assert_true(tls_files_look(files) && accepts("next/c") && tls_published_state(published).changes != changes);
	assert_int_equal(receive(file).valid_count, 2);
	assert_false(accepts("ca/a") || accepts("next/c"));
	struct tls_context *context = tls_files_context(files);
	assert_int_equal(tls_context_cas(context, &arena, &names), 2);
	const struct tls_identity own = tls_context_identity(context);
	assert_string_equal(names[0], own.ca);
	tls_context_unref(context);
}

static void a_local_list_applies_too_and_cannot_block_a_published_one(void **state)
{
	start_anew();
	assert_int_equal(file_create("local.pem", list_of("ca", "a"), 0600), 0);
	assert_true(tls_files_look(files));
	struct tls_context *before = tls_files_context(files);
	assert_int_equal(file_create("local.pem", BYTES_LITERAL("nonsense"), 0600), 0);
	assert_int_equal(receive(list_of("ca", "b")).completed.size, 0);
	assert_true(accepts("ca/n1") && !accepts("ca/a") && !accepts("ca/b"));
	struct tls_context *after = tls_files_context(files);
	assert_false(tls_context_judges_as(after, before));
	tls_context_unref(before);
	tls_context_unref(after);
}

static struct tls_ca_revocations summary_of_own_ca(size_t ca_count)
{
	const struct tls_revocations summary = tls_published_revocations(published);
	assert_int_equal(summary.count, ca_count);
	assert_false(summary.cas[0].is_for_clients);
	return summary.cas[0];
}

static void use_local(struct bytes list)
{
	unlink("local.pem");
	assert_int_equal(file_create("local.pem", list, 0600), 0);
	start(tls_published_text(published, &arena));
}

static void the_summary_depends_only_on_the_revoked_certificates(void **state)
{
	start_anew();
	struct bytes first = list_of("ca", "a"), both = revoke_name("ca", "b", first).crl;
	use_local(list_of("next", "c"));
	assert_int_equal(summary_of_own_ca(1).issued_s, 0); /* that CA is not trusted */
	use_local(both);
	const struct tls_ca_revocations copied = summary_of_own_ca(1);
	assert_true(copied.count == 2 && copied.issued_s != 0);
	use_local(first);
	assert_int_not_equal(summary_of_own_ca(1).digest, copied.digest);
	assert_int_equal(file_create("local.pem", BYTES_LITERAL("nonsense"), 0600), 0);
	receive(list_of("ca", "b"));
	assert_int_equal(summary_of_own_ca(1).digest, copied.digest);
	receive(both);
	trust("next/ca.crt", "ca/ca.crt");
	use_local(first);
	assert_true(summary_of_own_ca(2).digest == copied.digest && summary_of_own_ca(2).count == 2);
}

/* For example, a client port that presents the node's certificate, but accepts only those of the company's CA. */
static void the_summary_leaves_out_an_own_issuer_that_is_not_trusted(void **state)
{
	start_anew();
	trust("next/ca.crt", "next/ca.crt");
	use_local(list_of("ca", "a"));
	assert_int_equal(summary_of_own_ca(1).count, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_list_is_only_replaced_by_one_that_has_its_entries),
	    cmocka_unit_test(lists_without_a_valid_signature_are_ignored),
	    cmocka_unit_test(both_cas_of_a_rotation_keep_their_lists),
	    cmocka_unit_test(a_local_list_applies_too_and_cannot_block_a_published_one),
	    cmocka_unit_test(the_summary_depends_only_on_the_revoked_certificates),
	    cmocka_unit_test(the_summary_leaves_out_an_own_issuer_that_is_not_trusted),
	};
	log_level_set(LOG_ERROR_LEVEL);
	return UNIT_RUN_GROUP(__FILE__, tests, folder_begin, folder_end);
}
