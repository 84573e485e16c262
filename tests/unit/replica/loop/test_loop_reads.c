/* SPDX-License-Identifier: Apache-2.0 */
/* The leader of three voters grants read leases, and sets aside what they hold up. */
#include "base/buffer.h"
#include "base/clock.h"
#include "base/proto.h"
#include "replica/loop/loop_private.h"
#include "tests/unit/replica/loop/loop_world.h"
#include "tests/unit/store/fixture.h"

enum { WRITER = 2, READER = 3, NONCE = 5, STEP_MS = 10 };

static struct world world;

static int setup(void **state)
{
	int failed = fixture_setup(state);
	struct fixture *fixture = *state;
	assert_int_equal(fixture_put(fixture, "/nginx/conf", "v"), ERR_OK);
	assert_int_equal(fixture_put(fixture, "/registry/pod", "v"), ERR_OK);
	world_init(&world, 3);
	world.kv = fixture->kv;
	world_lead(&world, 3);
	return failed;
}

static int teardown(void **state)
{
	world_fini(&world);
	return fixture_teardown(state);
}

static void hear(uint64_t from, Peer__Envelope envelope)
{
	envelope.base = (ProtobufCMessage)PROTO_BASE(peer__envelope);
	envelope.from = from;
	envelope.to = SELF;
	loop_now(world.loop, world.now_ms * CLOCK_NS_PER_MS);
	loop_message(world.loop, &envelope);
	loop_finish(world.loop);
}

static const Peer__Envelope *sent(Peer__Envelope__BodyCase body)
{
	for (size_t i = 0; i < world.frame_count; i++)
		if (world.frames[i]->body_case == body)
			return world.frames[i];
	return NULL;
}

/* The time passes, and the writer answers each heartbeat. */
static void lead_for(uint64_t ms)
{
	for (uint64_t until_ms = world.now_ms + ms; world.now_ms < until_ms;) {
		world_forget(&world);
		world_run(&world, STEP_MS);
		const Peer__Raft *heartbeat = world_sent(&world, RAFT_HEARTBEAT);
		if (heartbeat == NULL)
			continue;
		Peer__Raft reply = raft_of(RAFT_HEARTBEAT_REPLY, heartbeat->term);
		reply.round = heartbeat->round;
		world_hear(&world, reply);
	}
}

/* True: the reader has got the lease. */
static bool asks(void)
{
	ProtobufCBinaryData directory = proto_data(B("/nginx/"));
	Peer__ReadLeases ask = {.base = PROTO_BASE(peer__read_leases),
	                        .nonce = NONCE,
	                        .number = 1,
	                        .n_directories = 1,
	                        .directories = &directory,
	                        .n_indexes = 1,
	                        .indexes = &(uint64_t){0}};
	world_forget(&world);
	loop_on_read_lease_ask(world.loop, READER, &ask);
	return sent(PEER__ENVELOPE__BODY_READ_LEASE_GRANT)->read_lease_grant->n_directories == 1;
}

static void holds(void)
{
	lead_for(HEARTBEAT_MS);
	assert_true(asks());
}

static void returns(void)
{
	Peer__ReadLeases all = {.base = PROTO_BASE(peer__read_leases), .nonce = NONCE, .number = 1};
	hear(READER, (Peer__Envelope){.body_case = PEER__ENVELOPE__BODY_READ_LEASE_RETURN, .read_lease_return = &all});
}

/* Returns the answer, if it comes at once. */
static const Peer__ForwardReply *puts_to(const char *key)
{
	AUTO_BUFFER struct buffer buffer;
	const struct kv_op op = PUT(.key = bytes_of_string(key));
	const struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	buffer_init(&buffer, LIMIT_ENTRY_BYTES);
	assert_int_equal(kv_command_encode(&command, &buffer), ERR_OK);
	Peer__Forward forward = {.base = PROTO_BASE(peer__forward), .command = proto_data(buffer_bytes(&buffer))};
	world_forget(&world);
	hear(WRITER, (Peer__Envelope){.body_case = PEER__ENVELOPE__BODY_FORWARD, .forward = &forward});
	const Peer__Envelope *reply = sent(PEER__ENVELOPE__BODY_FORWARD_REPLY);
	return reply != NULL ? reply->forward_reply : NULL;
}

static uint64_t last_index(void)
{
	struct raft_status status;
	raft_status(loop_core(world.loop), &status);
	return status.last_index;
}

static void a_leader_whose_own_lease_ends_soon_grants_none(void **state)
{
	holds();
	world_run(&world, TIMEOUT_MS * 2 / 5);
	assert_true(world.now_ms < atomic_load(&world.shown.lease_until_ms));
	assert_false(asks());
}

static void other_proposals_pass_one_that_waits_for_a_return(void **state)
{
	holds();
	uint64_t before = last_index();
	assert_null(puts_to("/nginx/conf"));
	assert_int_equal(sent(PEER__ENVELOPE__BODY_READ_LEASE_RECALL)->to, READER);
	assert_int_equal(puts_to("/registry/pod")->index, before + 1);
	world_forget(&world);
	returns();
	assert_int_equal(sent(PEER__ENVELOPE__BODY_FORWARD_REPLY)->forward_reply->index, before + 2);
}

static void a_proposal_waits_for_a_silent_holder_until_the_lease_is_over(void **state)
{
	holds();
	uint64_t before = last_index();
	assert_null(puts_to("/nginx/conf"));
	lead_for(read_lease_times(TIMEOUT_MS).wait_ms);
	assert_int_equal(last_index(), before);
	lead_for(STEP_MS);
	assert_int_equal(last_index(), before + 1);
}

static void a_leader_that_steps_down_refuses_what_waits(void **state)
{
	holds();
	assert_null(puts_to("/nginx/conf"));
	loop_disk_stalled(world.loop);
	world_run(&world, 0);
	assert_int_not_equal(sent(PEER__ENVELOPE__BODY_FORWARD_REPLY)->forward_reply->outcome, 0);
}

static void too_many_proposals_are_refused(void **state)
{
	holds();
	for (int i = 0; i < LOOP_PARKED_MAX; i++)
		assert_null(puts_to("/nginx/conf"));
	assert_int_not_equal(puts_to("/nginx/conf")->outcome, 0);
	assert_int_equal(puts_to("/registry/pod")->outcome, 0);
}

static void leadership_is_handed_over_after_the_return(void **state)
{
	holds();
	loop_transfer(world.loop, WRITER);
	world_run(&world, 0);
	assert_non_null(sent(PEER__ENVELOPE__BODY_READ_LEASE_RECALL));
	assert_null(world_sent(&world, RAFT_TIMEOUT_NOW));
	returns();
	assert_non_null(world_sent(&world, RAFT_TIMEOUT_NOW));
}

static void lease_with_key(struct fixture *fixture, int64_t id, const char *directory, int64_t left_ms)
{
	struct bytes key = bytes_of_string(arena_format(&fixture->arena, "%s%jd", directory, (intmax_t)id));
	assert_int_equal(fixture_grant(fixture, id, 1), ERR_OK);
	assert_int_equal(FIXTURE_OPS(fixture, PUT(.key = key, .lease = id)), ERR_OK);
	loop_leased(world.loop, &(struct kv_lease_event){.type = KV_LEASE_GRANTED, .lease = {id, 1, left_ms}});
}

static void ends_of_leases_pass_those_that_wait(void **state)
{
	enum { WAITING = 100, OTHER = WAITING + 1 };
	holds();
	for (int64_t id = 1; id <= WAITING; id++)
		lease_with_key(*state, id, "/nginx/", 0);
	lead_for(HEARTBEAT_MS);
	uint64_t before = last_index();
	lease_with_key(*state, OTHER, "/registry/", 0);
	lead_for(HEARTBEAT_MS);
	assert_int_equal(last_index(), before + 1);
	struct kv_command command;
	assert_int_equal(kv_command_decode(entry_payload(world_last_write(&world)->entries), &world.arena, &command),
	                 ERR_OK);
	assert_int_equal(command.lease_expire.id, OTHER);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(a_leader_whose_own_lease_ends_soon_grants_none),
	    TEST(other_proposals_pass_one_that_waits_for_a_return),
	    TEST(a_proposal_waits_for_a_silent_holder_until_the_lease_is_over),
	    TEST(a_leader_that_steps_down_refuses_what_waits),
	    TEST(too_many_proposals_are_refused),
	    TEST(leadership_is_handed_over_after_the_return),
	    TEST(ends_of_leases_pass_those_that_wait),
	};
	return UNIT_RUN(tests);
}
