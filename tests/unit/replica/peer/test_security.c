/* SPDX-License-Identifier: Apache-2.0 */
/* Members and their certificates: connections over TLS that are refused, and those that prove who is there. */
#include "replica/peer/security.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "replica/peer/peer_client.h"
#include "tests/unit/base/tls/certificates.h"
#include "tests/unit/replica/peer/ends.h"
#include "tests/unit/unit.h"

enum { LATER_NS = 4 * CLOCK_NS_PER_S }; /* after the next look at the files, and before the peer counts as silent */

/* An end with another certificate than the others. */
struct other {
	struct tls_options options;
	char cert_file[64], key_file[64];
	struct end end;
};

static void other_open(struct other *other, const char *name)
{
	snprintf(other->cert_file, sizeof other->cert_file, "%s.crt", name);
	snprintf(other->key_file, sizeof other->key_file, "%s.key", name);
	other->options.cert_file = other->cert_file;
	other->options.key_file = other->key_file;
	other->options.wants_certificate = other->options.for_peers = true;
	if (other->options.ca_file == NULL)
		other->options.ca_file = "both.crt";
	log_level_set(LOG_ERROR_LEVEL + 1);
	assert_int_equal(tls_files_open(&other->options, "the test", &other->end.files), ERR_OK);
	end_open(&other->end, 2);
}

static void other_close(struct other *other)
{
	end_close(&other->end);
	tls_files_close(other->end.files);
}

/* Waits until `from` knows why it does not reach the peer. */
static void expect_trouble(struct end *from, uint64_t peer, const char *word)
{
	const struct refusal *trouble = NULL;
	WAIT_FOR((trouble = transport_trouble(from->transport, peer)) != NULL);
	if (strstr(trouble->reason, word) == NULL)
		fail_msg("'%s' does not say '%s'", trouble->reason, word);
	assert_false(transport_is_up(from->transport, peer));
	assert_true(transport_refusal(from->transport) == TRANSPORT_TLS_FAILED);
}

/* `one` knows the URL of the other before that one dials. It would accept an unknown member until its next review. */
static void dial_each_other(struct end *one, struct end *other)
{
	assert_int_equal(transport_peer(one->transport, other->id, "other", other->url), ERR_OK);
	assert_int_equal(transport_peer(other->transport, one->id, "one", one->url), ERR_OK);
}

static void a_bad_certificate_is_refused_and_both_sides_know_why(void **state)
{
	static const struct {
		const char *name, *dialled, *refused;
	} cases[] = {
	    {"foreign", "unknown CA", "does not trust the CA"},
	    {"expired", "has expired", "has expired"},
	    {"early", "not valid yet", "rejected this node's certificate"},
	    {"revoked", "was revoked", "was revoked"},
	    {"elsewhere", "does not cover", "does not cover"},
	};
	static const struct tls_options options = {.cert_file = "server.crt",
	                                           .key_file = "server.key",
	                                           .ca_file = "ca.crt",
	                                           .crl_file = "revoked.crl",
	                                           .wants_certificate = true,
	                                           .for_peers = true};
	struct tls_files *files;
	assert_int_equal(tls_files_open(&options, "the test", &files), ERR_OK);
	for (size_t at = 0; at < sizeof cases / sizeof *cases; at++) {
		struct end one = {.files = files, .only_tls = true};
		struct other other = {0};
		end_open(&one, 1);
		other_open(&other, cases[at].name);
		dial_each_other(&one, &other.end);
		expect_trouble(&one, 2, cases[at].dialled);
		expect_trouble(&other.end, 1, cases[at].refused);
		other_close(&other);
		end_close(&one);
	}
	tls_files_close(files);
}

static void names_that_are_not_allowed_are_refused(void **state)
{
	static const char *const names[] = {"alice", NULL}, *const hosts[] = {"127.0.0.7", "127.0.0.8", NULL};
	for (int turn = 0; turn < 2; turn++) {
		struct end one = {0};
		struct other other = {.options = {.allowed_common_names = turn == 0 ? names : NULL,
		                                  .allowed_hosts = turn == 1 ? hosts : NULL}};
		end_open(&one, 1);
		other_open(&other, "server");
		dial_each_other(&one, &other.end);
		expect_trouble(&other.end, 1, "not contain an allowed name");
		expect_trouble(&one, 2, "rejected this node's certificate");
		other_close(&other);
		end_close(&one);
	}
}

static void allowed_names_are_accepted(void **state)
{
	static const char *const names[] = {"alice", "server", NULL}, *const hosts[] = {"x.example", "localhost", NULL};
	for (int turn = 0; turn < 2; turn++) {
		struct end one = {0};
		struct other other = {.options = {.allowed_common_names = turn == 0 ? names : NULL,
		                                  .allowed_hosts = turn == 1 ? hosts : NULL}};
		end_open(&one, 1);
		other_open(&other, "server");
		dial_each_other(&one, &other.end);
		WAIT_FOR(transport_is_up(one.transport, 2) && transport_is_up(other.end.transport, 1));
		assert_true(transport_refusal(one.transport) == TRANSPORT_NOT_REFUSED);
		other_close(&other);
		end_close(&one);
	}
}

static void versions_without_a_common_one_are_refused(void **state)
{
	struct end one = {0};
	struct other other = {.options = {.version_max = TLS_VERSION_1_2}};
	static const struct tls_options options = {.cert_file = "server.crt",
	                                           .key_file = "server.key",
	                                           .ca_file = "ca.crt",
	                                           .version_min = TLS_VERSION_1_3,
	                                           .wants_certificate = true,
	                                           .for_peers = true};
	assert_int_equal(tls_files_open(&options, "the test", &one.files), ERR_OK);
	end_open(&one, 1);
	other_open(&other, "server");
	dial_each_other(&one, &other.end);
	expect_trouble(&other.end, 1, "TLS version");
	expect_trouble(&one, 2, "TLS version");
	other_close(&other);
	end_close(&one);
	tls_files_close(one.files);
}

static void plain_and_tls_do_not_meet(void **state)
{
	struct tls_files *files = ends_files;
	struct end one = {.only_tls = true}, plain = {0};
	end_open(&one, 1);
	ends_files = NULL;
	end_open(&plain, 2);
	ends_files = files;
	dial_each_other(&one, &plain);
	expect_trouble(&plain, 1, "accepts only TLS");
	expect_trouble(&one, 2, "did not complete the TLS handshake");
	end_close(&plain);
	end_close(&one);
}

/* Each change of the URL abandons a lookup that may be under way. */
static void a_peer_is_dialled_by_its_name(void **state)
{
	struct end one = {0}, other = {0};
	char url[64];
	end_open(&one, 1);
	end_open(&other, 2);
	snprintf(url, sizeof url, "https://localhost%s", strrchr(other.url, ':'));
	for (int turn = 0; turn < 20; turn++)
		assert_int_equal(transport_peer(one.transport, 2, "other", turn % 2 == 0 ? other.url : url), ERR_OK);
	WAIT_FOR(transport_is_up(one.transport, 2));
	assert_int_equal(transport_peer(one.transport, 2, "other", "https://localhost"), ERR_ADDRESS_INVALID);
	end_close(&one);
	end_close(&other);
}

/* As when its cable is pulled after it was refused. */
static void a_refusal_ends_when_nothing_answers(void **state)
{
	struct end one = {0};
	struct other other = {0};
	end_open(&one, 1);
	other_open(&other, "foreign");
	dial_each_other(&one, &other.end);
	expect_trouble(&one, 2, "unknown CA");
	other_close(&other);
	WAIT_FOR(transport_refusal(one.transport) == TRANSPORT_NOT_REFUSED);
	end_close(&one);
}

/* A stranger can do this without a certificate. */
static void a_dialler_may_end_the_handshake_in_its_first_packet(void **state)
{
	static const uint8_t close_notify[] = {21, 3, 3, 0, 2, 1, 0};
	struct end one = {0}, other = {0};
	struct tls_context *context = tls_files_context(ends_files);
	struct tls *tls = tls_connect(context, "localhost");
	AUTO_BUFFER struct buffer packet;
	uint8_t answer[4096];
	buffer_init(&packet, 4096);
	buffer_put(&packet, tls_output(tls));
	buffer_put(&packet, bytes_of(close_notify, sizeof close_notify));
	end_open(&one, 1);
	int stranger = stranger_dial(&one);
	assert_int_equal(write(stranger, packet.data, packet.size), packet.size);
	while (read(stranger, answer, sizeof answer) > 0) {
	}
	close(stranger);
	end_open(&other, 2);
	dial_each_other(&one, &other);
	WAIT_FOR(transport_is_up(one.transport, 2) && transport_is_up(other.transport, 1));
	end_close(&other);
	end_close(&one);
	tls_free(tls);
	tls_context_unref(context);
}

/* As while a cluster changes to TLS: the first has it, the second does not yet. */
static void plain_peers_are_accepted_for_a_while(void **state)
{
	struct tls_files *files = ends_files;
	struct end one = {0}, plain = {0};
	end_open(&one, 1);
	ends_files = NULL;
	end_open(&plain, 2);
	ends_files = files;
	dial_each_other(&one, &plain);
	WAIT_FOR(transport_is_up(one.transport, 2) && transport_is_up(plain.transport, 1));
	assert_false(transport_is_proven(one.transport, 2));
	end_close(&plain);
	end_close(&one);
}

static void a_certificate_of_one_member_alone_proves_it(void **state)
{
	struct end one = {0}, other = {0};
	end_open(&one, 1);
	end_open(&other, 2);
	assert_false(transport_is_proven(one.transport, 2));
	assert_int_equal(transport_peer(one.transport, 3, "third", "https://127.0.0.3:1"), ERR_OK);
	dial_each_other(&one, &other);
	WAIT_FOR(transport_is_up(one.transport, 2) && transport_is_up(other.transport, 1));
	assert_true(transport_is_proven(one.transport, 2));
	assert_int_equal(transport_peer(one.transport, 3, "third", "https://127.0.0.3:1,https://localhost:1"), ERR_OK);
	assert_false(transport_is_proven(one.transport, 2));
	end_close(&one);
	end_close(&other);
}

static void an_unknown_member_is_judged_when_it_is_known(void **state)
{
	struct end one = {0}, other = {0};
	end_open(&one, 1);
	end_open(&other, 2);
	assert_int_equal(transport_peer(other.transport, 1, "one", one.url), ERR_OK);
	WAIT_FOR(transport_is_up(other.transport, 1));
	transport_review(one.transport, clock_steady_ns());
	assert_int_equal(atomic_load(&other.unreachable), 0);
	assert_int_equal(transport_peer(one.transport, 2, "other", "https://127.0.0.9:1"), ERR_OK);
	transport_review(one.transport, clock_steady_ns());
	WAIT_FOR(atomic_load(&other.unreachable) == 1);
	expect_trouble(&other, 1, "does not cover");
	end_close(&one);
	end_close(&other);
}

/* Unknown members are heard, because one of them may lead by now. */
static void a_member_that_only_reads_cannot_pass_for_an_unknown_one(void **state)
{
	struct end one = {0}, other = {0};
	end_open(&one, 1);
	end_open(&other, 2);
	assert_int_equal(transport_peer(one.transport, 3, "reader", "https://localhost:1"), ERR_OK);
	assert_int_equal(transport_peer(other.transport, 1, "one", one.url), ERR_OK);
	WAIT_FOR(transport_is_up(other.transport, 1));
	transport_restrict(one.transport, (const uint64_t[]){3}, 1);
	transport_review(one.transport, clock_steady_ns());
	WAIT_FOR(atomic_load(&other.unreachable) == 1);
	expect_trouble(&other, 1, "does not cover");
	end_close(&one);
	end_close(&other);
}

static void while_members_only_read_all_need_tls(void **state)
{
	struct tls_files *files = ends_files;
	struct end one = {0}, plain = {0};
	end_open(&one, 1);
	ends_files = NULL;
	end_open(&plain, 2);
	ends_files = files;
	assert_int_equal(transport_peer(plain.transport, 1, "one", one.url), ERR_OK);
	WAIT_FOR(transport_is_up(plain.transport, 1));
	transport_restrict(one.transport, (const uint64_t[]){3}, 1);
	transport_review(one.transport, clock_steady_ns());
	expect_trouble(&plain, 1, "accepts only TLS");
	end_close(&plain);
	end_close(&one);
}

static void a_connection_ends_when_its_certificate_is_revoked(void **state)
{
	static const struct tls_options options = {.cert_file = "server.crt",
	                                           .key_file = "server.key",
	                                           .ca_file = "ca.crt",
	                                           .crl_file = "used.crl",
	                                           .wants_certificate = true,
	                                           .for_peers = true};
	struct end one = {0};
	struct other other = {0};
	certificates_copy("none.crl", "used.crl");
	assert_int_equal(tls_files_open(&options, "the test", &one.files), ERR_OK);
	end_open(&one, 1);
	other_open(&other, "revoked");
	dial_each_other(&one, &other.end);
	WAIT_FOR(transport_is_up(one.transport, 2) && transport_is_up(other.end.transport, 1));
	transport_review(one.transport, clock_steady_ns());
	assert_int_equal(atomic_load(&one.unreachable), 0);
	certificates_copy("revoked.crl", "used.crl");
	transport_review(one.transport, clock_steady_ns() + LATER_NS);
	WAIT_FOR(atomic_load(&one.unreachable) == 1 && atomic_load(&other.end.unreachable) == 1);
	expect_trouble(&one, 2, "was revoked");
	expect_trouble(&other.end, 1, "was revoked");
	other_close(&other);
	end_close(&one);
	tls_files_close(one.files);
}

/* ---- joiners ---- */

static bool never(void *argument)
{
	return false;
}

static void *answer_refusal(void *argument)
{
	struct end *one = argument;
	Peer__JoinAnswer answer = PEER__JOIN_ANSWER__INIT;
	WAIT_FOR(atomic_load(&one->asks) == 1);
	answer.outcome = JOIN_LATER;
	transport_answer(one->transport, atomic_load(&one->ticket), &answer);
	return NULL;
}

/* The outcome for a joiner that wants to be reached at this URL. */
static uint32_t asked_to_join(struct peer_client *client, const struct end *one, const char *urls)
{
	AUTO_ARENA struct arena arena = {0};
	AUTO_BUFFER struct buffer ask;
	Peer__Envelope envelope = PEER__ENVELOPE__INIT, *answer = NULL;
	Peer__Join join = PEER__JOIN__INIT;
	buffer_init(&ask, 4096);
	join.magic = TRANSPORT_MAGIC;
	join.peer_urls = (char *)urls;
	envelope.body_case = PEER__ENVELOPE__BODY_JOIN;
	envelope.join = &join;
	assert_int_equal(frame_pack(&envelope, &ask), ERR_OK);
	assert_int_equal(peer_client_ask(client, one->url, buffer_bytes(&ask), &arena, &answer), ERR_OK);
	assert_int_equal(answer->body_case, PEER__ENVELOPE__BODY_JOIN_ANSWER);
	if (answer->join_answer->outcome == JOIN_REFUSED)
		assert_non_null(strstr(answer->join_answer->why, "127.0.0.9"));
	return answer->join_answer->outcome;
}

static void a_joiner_needs_a_certificate_for_its_url(void **state)
{
	struct end one = {0};
	pthread_t thread;
	const struct peer_client_options options = {.answer_timeout_ms = slow_scaled(UNIT_PATIENCE_MS),
	                                            .answer_bytes_max = TRANSPORT_ANSWER_BYTES_MAX,
	                                            .security = security_of(ends_files, false),
	                                            .look = never};
	struct peer_client *client = peer_client_new(&options);
	end_open(&one, 1);
	assert_int_equal(asked_to_join(client, &one, "https://127.0.0.1:1,https://127.0.0.9:1"), JOIN_REFUSED);
	assert_int_equal(atomic_load(&one.asks), 0);
	assert_int_equal(pthread_create(&thread, NULL, answer_refusal, &one), 0);
	assert_int_equal(asked_to_join(client, &one, "https://127.0.0.1:1"), JOIN_LATER);
	pthread_join(thread, NULL);
	peer_client_free(client);
	end_close(&one);
}

static void a_joiner_is_told_why_nobody_answers(void **state)
{
	struct end one = {.only_tls = true};
	AUTO_ARENA struct arena arena = {0};
	Peer__Envelope *answer = NULL;
	struct peer_client_options options = {.answer_timeout_ms = slow_scaled(UNIT_PATIENCE_MS),
	                                      .answer_bytes_max = 1000,
	                                      .security = security_of(NULL, true),
	                                      .look = never};
	struct peer_client *client = peer_client_new(&options);
	end_open(&one, 1);
	assert_int_not_equal(peer_client_ask(client, one.url, BYTES_LITERAL("plain text"), &arena, &answer), ERR_OK);
	assert_non_null(strstr(peer_client_why(client), "accepts only TLS"));
	peer_client_free(client);
	struct other other = {0};
	other_open(&other, "foreign");
	options.security = security_of(other.end.files, false);
	client = peer_client_new(&options);
	assert_int_equal(peer_client_ask(client, one.url, BYTES_LITERAL("text"), &arena, &answer), ERR_UNREACHABLE);
	assert_non_null(strstr(peer_client_why(client), "does not trust the CA"));
	peer_client_free(client);
	other_close(&other);
	end_close(&one);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_bad_certificate_is_refused_and_both_sides_know_why),
	    cmocka_unit_test(names_that_are_not_allowed_are_refused),
	    cmocka_unit_test(allowed_names_are_accepted),
	    cmocka_unit_test(versions_without_a_common_one_are_refused),
	    cmocka_unit_test(plain_and_tls_do_not_meet),
	    cmocka_unit_test(a_peer_is_dialled_by_its_name),
	    cmocka_unit_test(a_refusal_ends_when_nothing_answers),
	    cmocka_unit_test(a_dialler_may_end_the_handshake_in_its_first_packet),
	    cmocka_unit_test(plain_peers_are_accepted_for_a_while),
	    cmocka_unit_test(a_certificate_of_one_member_alone_proves_it),
	    cmocka_unit_test(an_unknown_member_is_judged_when_it_is_known),
	    cmocka_unit_test(a_member_that_only_reads_cannot_pass_for_an_unknown_one),
	    cmocka_unit_test(while_members_only_read_all_need_tls),
	    cmocka_unit_test(a_connection_ends_when_its_certificate_is_revoked),
	    cmocka_unit_test(a_joiner_needs_a_certificate_for_its_url),
	    cmocka_unit_test(a_joiner_is_told_why_nobody_answers),
	};
	return UNIT_RUN_GROUP(__FILE__, tests, ends_certify, ends_forget);
}
