/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/node/readers.h"

#include "base/buffer.h"
#include "base/clock.h"
#include "base/proto.h"
#include "replica/loop/loop.h"
#include "replica/node/node.h"
#include "tests/unit/unit.h"

enum { SELF = 1, READER = 7, OTHER = 8, TERM = 5 };

static struct readers *readers;
static struct arena arena;

static int setup(void **state)
{
	arena_init(&arena);
	readers = readers_new();
	return 0;
}

static int teardown(void **state)
{
	readers_free(readers);
	arena_fini(&arena);
	return 0;
}

/* ---- who they are ---- */

static void state_says(bool reader, bool other, uint64_t index)
{
	struct kv_member members[] = {
	    {.id = SELF}, {.id = READER, .reads_only = reader}, {.id = OTHER, .reads_only = other}};
	readers_follow(readers, &(struct kv_member_list){.members = members, .count = 3}, index);
}

static void log_says(uint64_t member, bool reads_only, uint64_t index)
{
	AUTO_BUFFER struct buffer payload;
	struct raft_config config = {0};
	const struct kv_member fact = {.id = member, .reads_only = reads_only};
	buffer_init(&payload, CONFIGURATION_BYTES_MAX);
	assert_int_equal(raft_config_set(&config, (struct raft_member){.id = SELF, .voter = true}), ERR_OK);
	assert_int_equal(raft_config_set(&config, (struct raft_member){.id = member}), ERR_OK);
	configuration_encode(&config, &fact, 1, &payload);
	readers_foresee(readers, buffer_bytes(&payload), index);
	raft_config_fini(&config);
}

static void the_state_names_them(void **state)
{
	assert_false(readers_have(readers, READER));
	state_says(true, true, 10);
	assert_true(readers_have(readers, READER));
	assert_true(readers_have(readers, OTHER));
	assert_false(readers_have(readers, SELF));
	state_says(false, true, 11);
	assert_false(readers_have(readers, READER));
	assert_true(readers_have(readers, OTHER));
}

static void the_log_names_them_before_the_state_does(void **state)
{
	state_says(false, false, 10);
	log_says(READER, true, 12);
	assert_true(readers_have(readers, READER));
	state_says(false, false, 11); /* the entry is not applied yet */
	assert_true(readers_have(readers, READER));
	state_says(true, false, 12);
	assert_true(readers_have(readers, READER));
}

static void an_entry_that_is_lost_names_nobody(void **state)
{
	state_says(false, true, 10);
	log_says(READER, true, 12);
	log_says(OTHER, true, 12);
	readers_truncate(readers, 13);
	assert_true(readers_have(readers, READER));
	readers_truncate(readers, 12);
	assert_false(readers_have(readers, READER));
	assert_true(readers_have(readers, OTHER)); /* the state says so, too */
}

static void one_counts_until_the_state_says_otherwise(void **state)
{
	state_says(true, false, 10);
	log_says(READER, false, 12);
	assert_true(readers_have(readers, READER));
	state_says(false, false, 12);
	assert_false(readers_have(readers, READER));
}

static void a_joiner_believes_the_cluster_until_it_has_caught_up(void **state)
{
	const struct kv_member named[] = {{.id = SELF}, {.id = READER, .reads_only = true}};
	readers_name(readers, named, 2);
	state_says(false, false, 10);
	assert_true(readers_have(readers, READER));
	log_says(READER, true, 12); /* the entry that said so comes at last */
	readers_truncate(readers, READERS_NAMED);
	assert_true(readers_have(readers, READER));
	state_says(false, false, 12);
	assert_false(readers_have(readers, READER));
	readers_name(readers, named, 2);
	readers_truncate(readers, READERS_NAMED);
	assert_false(readers_have(readers, READER));
}

static void one_may_be_doubted(void **state)
{
	state_says(true, true, 10);
	readers_doubt(readers, READER, true);
	assert_true(readers_are_doubted(readers, READER));
	assert_false(readers_are_doubted(readers, OTHER));
	readers_doubt(readers, READER, false);
	assert_false(readers_are_doubted(readers, READER));
}

static void what_costs_much_is_taken_now_and_then(void **state)
{
	uint64_t now_ns = 100 * CLOCK_NS_PER_S;
	size_t taken = 0;
	state_says(true, false, 10);
	while (readers_afford(readers, READER, READERS_ENTRY_MS, now_ns))
		taken++;
	assert_int_equal(taken, READERS_AHEAD_MS / READERS_ENTRY_MS);
	now_ns += READERS_ENTRY_MS * CLOCK_NS_PER_MS;
	assert_false(readers_afford(readers, READER, READERS_SNAPSHOT_MS, now_ns));
	assert_true(readers_afford(readers, READER, READERS_ENTRY_MS, now_ns));
	assert_false(readers_afford(readers, READER, READERS_ENTRY_MS, now_ns));
}

/* ---- messages ---- */

static bool may_send(Peer__Envelope envelope)
{
	envelope.from = READER;
	return reader_may_send(&envelope, TERM);
}

static bool may_send_raft(Peer__Raft raft)
{
	return may_send((Peer__Envelope){.body_case = PEER__ENVELOPE__BODY_RAFT, .raft = &raft});
}

static void it_answers_and_asks_in_the_core(void **state)
{
	for (uint32_t type = RAFT_PRE_VOTE; type <= RAFT_REPAIR; type++) {
		bool is_allowed = type == RAFT_APPEND_REPLY || type == RAFT_HEARTBEAT_REPLY || type == RAFT_READ ||
		                  type == RAFT_REPAIR;
		assert_int_equal(may_send_raft((Peer__Raft){.type = type, .term = TERM}), is_allowed);
		assert_false(may_send_raft((Peer__Raft){.type = type, .term = TERM + 1})); /* deposes a leader */
		assert_false(may_send_raft((Peer__Raft){.type = type, .term = TERM, .n_entries = 1}));
	}
	assert_false(may_send_raft((Peer__Raft){.type = RAFT_REPAIR + 1, .term = TERM}));
}

static void it_changes_no_member(void **state)
{
	for (uint32_t kind = 0; kind <= REPLICA_READ_WRITE + 1; kind++) {
		Peer__Change own = {.kind = kind, .id = READER}, foreign = {.kind = kind, .id = OTHER};
		assert_false(may_send((Peer__Envelope){.body_case = PEER__ENVELOPE__BODY_CHANGE, .change = &own}));
		assert_false(may_send((Peer__Envelope){.body_case = PEER__ENVELOPE__BODY_CHANGE, .change = &foreign}));
	}
}

static void it_looks_at_leases_and_keeps_none_alive(void **state)
{
	uint32_t kinds[] = {REPLICA_LEASE_LOOK, REPLICA_LEASE_KEEP_ALIVE};
	Peer__LeaseAsk looks = {.n_kinds = 1, .kinds = kinds}, keeps = {.n_kinds = 2, .kinds = kinds};
	assert_true(may_send((Peer__Envelope){.body_case = PEER__ENVELOPE__BODY_LEASE_ASK, .lease_ask = &looks}));
	assert_false(may_send((Peer__Envelope){.body_case = PEER__ENVELOPE__BODY_LEASE_ASK, .lease_ask = &keeps}));
}

static void it_gives_neither_answers_nor_states(void **state)
{
	static const int refused[] = {PEER__ENVELOPE__BODY__NOT_SET,      PEER__ENVELOPE__BODY_HELLO,
	                              PEER__ENVELOPE__BODY_FORWARD_REPLY, PEER__ENVELOPE__BODY_CHANGE_REPLY,
	                              PEER__ENVELOPE__BODY_LEASE_REPLY,   PEER__ENVELOPE__BODY_SNAPSHOT_OFFER,
	                              PEER__ENVELOPE__BODY_CHUNK,         PEER__ENVELOPE__BODY_JOIN,
	                              PEER__ENVELOPE__BODY_JOIN_ANSWER,   1000};
	static const int taken[] = {PEER__ENVELOPE__BODY_STATUS, PEER__ENVELOPE__BODY_SNAPSHOT_ASK,
	                            PEER__ENVELOPE__BODY_CHUNK_ASK};
	for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
		assert_false(may_send((Peer__Envelope){.body_case = (Peer__Envelope__BodyCase)refused[i]}));
	for (size_t i = 0; i < sizeof taken / sizeof *taken; i++)
		assert_true(may_send((Peer__Envelope){.body_case = (Peer__Envelope__BodyCase)taken[i]}));
}

static void it_may_ask_through_a_voter_but_forwards_nothing(void **state)
{
	Peer__Inquiry inquiry = {.target = 5};
	const Peer__Envelope envelope = {.body_case = PEER__ENVELOPE__BODY_INQUIRY, .inquiry = &inquiry};
	assert_true(may_send(envelope));
	assert_int_equal(reader_message_cost_ms(&envelope), 1);
	inquiry.body.len = REPLICA_INQUIRY_BYTES_MAX;
	assert_true(reader_message_cost_ms(&envelope) >= READERS_INQUIRY_MS);
	inquiry = (Peer__Inquiry){.origin = 1};
	assert_false(may_send(envelope));
	assert_false(may_send((Peer__Envelope){.body_case = PEER__ENVELOPE__BODY_DIGEST}));
}

static void its_status_moves_nobody(void **state)
{
	Peer__Writing writing = {.applied = 3};
	Peer__Status status = {.n_marks = 2, .n_sums = 3, .sum_round = 4, .writing = &writing, .applied = 9};
	status.is_urgent = true;
	reader_status_trim(&status);
	assert_false(status.is_urgent);
	assert_int_equal(status.n_marks + status.n_sums + status.sum_round, 0);
	assert_null(status.writing);
	assert_int_equal(status.applied, 9); /* for people */
}

/* ---- one that leads ---- */

/* This node has no transport. */
bool __wrap_transport_may_complain(struct transport *transport);
bool __wrap_transport_may_complain(struct transport *transport)
{
	return false;
}

/* Does this node take a heartbeat from READER, after the witness has reported this leader and term? */
static bool is_followed(uint64_t witness, uint64_t leader, uint64_t term)
{
	struct replica replica = {.readers = readers, .reports = reports_new(), .shown.term = TERM};
	Peer__Raft raft = {.type = RAFT_HEARTBEAT, .term = TERM + 1};
	Peer__Envelope envelope = {.from = READER, .body_case = PEER__ENVELOPE__BODY_RAFT, .raft = &raft};
	Peer__Status status = PEER__STATUS__INIT;
	status.leader = leader;
	status.term = term;
	reports_heard(replica.reports, witness, &status, 0);
	bool admitted = replica_admits(&replica, &arena, &envelope);
	reports_free(replica.reports);
	return admitted;
}

static void it_leads_if_a_member_with_full_rights_says_so(void **state)
{
	state_says(true, false, 10);
	assert_true(is_followed(OTHER, READER, TERM));
	assert_true(is_followed(OTHER, READER, TERM + 1));
	assert_false(is_followed(OTHER, OTHER, TERM + 1));
}

static void no_member_that_only_reads_is_a_witness(void **state)
{
	state_says(true, true, 10);
	assert_false(is_followed(READER, READER, TERM + 1));
	assert_false(is_followed(OTHER, READER, TERM + 1));
}

static void a_report_of_an_older_term_is_no_witness(void **state)
{
	state_says(true, false, 10);
	assert_false(is_followed(OTHER, READER, TERM - 1));
}

/* ---- commands ---- */

static const struct kv_member_list members = {
    .members = (struct kv_member[]){{.id = SELF, .name = "n1", .peer_urls = "tcp://a:1", .client_urls = ""},
                                    {.id = READER, .name = "web", .peer_urls = "tcp://w:1", .client_urls = ""}},
    .count = 2};

/* Makes the command that the log gets in place of this one. */
static enum err rewrite(const struct kv_command *sent, struct kv_command *ret_command)
{
	AUTO_BUFFER struct buffer buffer;
	struct bytes command;
	buffer_init(&buffer, 1 << 20);
	assert_int_equal(kv_command_encode(sent, &buffer), ERR_OK);
	enum err err = reader_command(READER, arena_dup(&arena, buffer_bytes(&buffer)), &members, &arena, &command);
	if (err == ERR_OK)
		assert_int_equal(kv_command_decode(command, &arena, ret_command), ERR_OK);
	return err;
}

static void it_opens_no_session_but_its_own(void **state)
{
	struct kv_command command;
	assert_int_equal(rewrite(&(struct kv_command){.kind = KV_COMMAND_SESSION,
	                                              .session = 3,
	                                              .sequence = 4,
	                                              .proposer = OTHER,
	                                              .session_open = {.member = OTHER, .nonce = 55}},
	                         &command),
	                 ERR_OK);
	assert_int_equal(command.proposer, READER);
	assert_int_equal(command.session_open.member, READER);
	assert_int_equal(command.session_open.nonce, 55);
	assert_int_equal(command.session, 0);
	assert_true(command.from_reader);
}

static enum err publish(const char *name, const char *peer_urls, struct kv_command *ret_command)
{
	return rewrite(
	    &(struct kv_command){
	        .kind = KV_COMMAND_MEMBER,
	        .session = 3,
	        .sequence = 4,
	        .done_below = 2,
	        .proposer = OTHER,
	        .member = {.id = SELF, .name = name, .peer_urls = peer_urls, .client_urls = "http://w:2"}},
	    ret_command);
}

static void it_publishes_its_client_urls_and_nothing_else(void **state)
{
	struct kv_command command;
	assert_int_equal(publish("n1", "tcp://w:3", &command), ERR_OK);
	assert_int_equal(command.proposer, READER);
	assert_int_equal(command.member.id, READER);
	assert_string_equal(command.member.name, "web");
	assert_string_equal(command.member.peer_urls, "tcp://w:1"); /* its certificate is compared with it */
	assert_string_equal(command.member.client_urls, "http://w:2");
	assert_int_equal(command.session, 3);
	assert_int_equal(command.sequence, 4);
	assert_int_equal(command.done_below, 2);
	assert_true(command.from_reader);
}

static void all_other_commands_are_refused(void **state)
{
	struct kv_command command;
	const struct kv_op put = {.kind = KV_PUT, .put = {.key = BYTES_LITERAL("/a"), .value = BYTES_LITERAL("b")}};
	const struct kv_command bad[] = {
	    {.kind = KV_COMMAND_TXN, .proposer = SELF, .txn = {.success = &put, .success_count = 1}},
	    {.kind = KV_COMMAND_COMPACT, .compact.revision = 5},
	    {.kind = KV_COMMAND_LEASE_GRANT, .lease_grant = {.id = 5, .ttl_s = 10}},
	    {.kind = KV_COMMAND_LEASE_REVOKE, .lease_revoke.id = 5},
	    {.kind = KV_COMMAND_LEASE_EXPIRE, .lease_expire = {.id = 5, .term = TERM}},
	    {.kind = KV_COMMAND_LEASE_CHECKPOINT, .lease_checkpoint = {.term = TERM}},
	    {.kind = KV_COMMAND_ALARM, .alarm = {.action = KV_ALARM_RAISE, .kind = KV_ALARM_CORRUPT, .member = SELF}},
	    {.kind = KV_COMMAND_RAISE, .raise.version = 200},
	    {.kind = KV_COMMAND_CONVERT},
	};
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		assert_int_equal(rewrite(&bad[i], &command), ERR_PERMISSION);
	/* Such an entry would stop every node. */
	struct bytes garbage;
	assert_int_equal(reader_command(READER, BYTES_LITERAL("\xff\xff\xff"), &members, &arena, &garbage),
	                 ERR_PERMISSION);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
	    TEST(the_state_names_them),
	    TEST(the_log_names_them_before_the_state_does),
	    TEST(an_entry_that_is_lost_names_nobody),
	    TEST(one_counts_until_the_state_says_otherwise),
	    TEST(a_joiner_believes_the_cluster_until_it_has_caught_up),
	    TEST(one_may_be_doubted),
	    TEST(what_costs_much_is_taken_now_and_then),
	    TEST(it_answers_and_asks_in_the_core),
	    TEST(it_changes_no_member),
	    TEST(it_looks_at_leases_and_keeps_none_alive),
	    TEST(it_gives_neither_answers_nor_states),
	    TEST(it_may_ask_through_a_voter_but_forwards_nothing),
	    TEST(its_status_moves_nobody),
	    TEST(it_leads_if_a_member_with_full_rights_says_so),
	    TEST(no_member_that_only_reads_is_a_witness),
	    TEST(a_report_of_an_older_term_is_no_witness),
	    TEST(it_opens_no_session_but_its_own),
	    TEST(it_publishes_its_client_urls_and_nothing_else),
	    TEST(all_other_commands_are_refused),
	};
	return UNIT_RUN(tests);
}
