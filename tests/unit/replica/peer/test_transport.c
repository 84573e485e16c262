/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/peer/transport.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/proto.h"
#include "base/release.h"
#include "replica/peer/outage.h"
#include "tests/unit/replica/peer/ends.h"
#include "tests/unit/unit.h"

static void frames_arrive_whole_and_in_order(void **state)
{
	enum { FRAMES = 2000 };
	struct end one = {0}, other = {0};
	end_open(&one, 1);
	end_open(&other, 2);
	assert_int_equal(end_send(&one, &other, 1, 10), ERR_UNREACHABLE);
	assert_int_equal(transport_peer(one.transport, 2, "other", other.url), ERR_OK);
	WAIT_FOR(transport_is_up(one.transport, 2));
	for (uint64_t i = 1; i <= FRAMES; i++) {
		assert_int_equal(end_send(&one, &other, i, i % 100 == 0 ? 1 << 20 : i), ERR_OK);
		if (i % 7 == 0)
			transport_flush(one.transport);
		if (i % 100 == 0)
			WAIT_FOR((transport_flush(one.transport), atomic_load(&other.received) == i));
	}
	transport_flush(one.transport);
	WAIT_FOR(atomic_load(&other.received) == FRAMES);
	assert_false(atomic_load(&other.disorder));
	end_close(&one);
	end_close(&other);
}

static void a_peer_that_comes_back_is_dialled_again(void **state)
{
	struct end one = {0}, other = {0};
	end_open(&one, 1);
	free_url(other.url);
	assert_int_equal(transport_peer(one.transport, 2, "other", other.url), ERR_OK); /* before the peer exists */
	end_open(&other, 2);
	WAIT_FOR(transport_is_up(one.transport, 2));
	end_close(&other);
	WAIT_FOR(!transport_is_up(one.transport, 2) && atomic_load(&one.unreachable) == 1);
	end_open_as(&other, 2, CLUSTER, 2);
	transport_start(other.transport);
	WAIT_FOR(transport_is_up(one.transport, 2));
	assert_int_equal(end_send(&one, &other, 1, 10), ERR_OK);
	transport_flush(one.transport);
	WAIT_FOR(atomic_load(&other.received) == 1);
	end_close(&one);
	end_close(&other);
}

static void *end_stop(void *argument)
{
	struct end *end = argument;
	transport_stop(end->transport);
	return atomic_load(&end->stalls) ? NULL : end;
}

static void a_long_loan_delays_the_stop_and_nothing_else(void **state)
{
	enum { FRAMES = 40 }; /* more than the library has threads */
	struct end one = {0}, other = {.takes = true, .stalls = true};
	unsigned long_loans = sysconf(_SC_NPROCESSORS_ONLN) > 1;
	end_open(&other, 2);
	for (uint64_t i = 1; i <= FRAMES; i++) {
		if (i % 10 == 1) { /* connections end and begin meanwhile */
			if (i != 1)
				end_close(&one);
			end_open_as(&one, 1, CLUSTER, i);
			transport_start(one.transport);
			assert_int_equal(transport_peer(one.transport, 2, "other", other.url), ERR_OK);
			WAIT_FOR(transport_is_up(one.transport, 2));
		}
		assert_int_equal(end_send(&one, &other, i, 10), ERR_OK);
		transport_flush(one.transport);
		WAIT_FOR(atomic_load(&other.loans[TRANSPORT_LOAN_SHORT]) +
		             atomic_load(&other.loans[TRANSPORT_LOAN_LONG]) ==
		         i);
		assert_int_equal(atomic_load(&other.loans[TRANSPORT_LOAN_LONG]), long_loans);
	}
	pthread_t stopper;
	void *has_waited = NULL;
	pthread_create(&stopper, NULL, end_stop, &other);
	WAIT_FOR(!transport_is_up(one.transport, 2));
	end_close(&one);
	atomic_store(&other.stalls, false);
	pthread_join(stopper, &has_waited);
	assert_true(has_waited != NULL || long_loans == 0);
	transport_close(other.transport);
}

struct sender {
	struct end *from, *to;
	atomic_bool stopping;
};

static void *sender_run(void *argument)
{
	struct sender *sender = argument;
	for (uint64_t i = 1; !atomic_load(&sender->stopping); i++) {
		(void)!end_send(sender->from, sender->to, i, 10);
		transport_flush(sender->from->transport);
	}
	return NULL;
}

/* Random timing: each time, the connection ends at another point of a send. */
static void a_peer_that_goes_in_the_middle_of_a_send_is_dialled_again(void **state)
{
	enum { TURNS = 100 };
	struct end one = {0}, other = {.id = 2};
	end_open(&one, 1);
	free_url(other.url);
	assert_int_equal(transport_peer(one.transport, 2, "other", other.url), ERR_OK);
	struct sender sender = {.from = &one, .to = &other};
	pthread_t thread;
	assert_int_equal(pthread_create(&thread, NULL, sender_run, &sender), 0);
	for (uint64_t turn = 1; turn <= TURNS; turn++) {
		end_open_as(&other, 2, CLUSTER, turn);
		atomic_store(&other.last, 0);
		transport_start(other.transport);
		unsigned before = atomic_load(&other.received);
		WAIT_FOR(atomic_load(&other.received) > before);
		end_close(&other);
	}
	atomic_store(&sender.stopping, true);
	pthread_join(thread, NULL);
	end_close(&one);
}

/* Lets `from` dial until it has said hello again and again: only a failed attempt is repeated. */
static void assert_never_connects(struct end *from, uint64_t id, const struct end *to)
{
	enum { HELLOS = 3 }; /* one may belong to an earlier connection */
	struct transport_stats stats;
	unsigned before = atomic_load(&from->hellos);
	assert_int_equal(transport_peer(from->transport, id, "other", to->url), ERR_OK);
	WAIT_FOR(atomic_load(&from->hellos) >= before + HELLOS);
	transport_stats(from->transport, &stats);
	assert_int_equal(stats.connections_made, 0);
	transport_forget(from->transport, id);
}

static void another_cluster_or_member_is_not_spoken_to(void **state)
{
	struct end one = {0}, stranger = {0}, third = {0};
	struct transport_stats stats;
	end_open(&one, 1);
	end_open_as(&stranger, 2, CLUSTER + 1, 1);
	transport_start(stranger.transport);
	end_open(&third, 3);
	assert_never_connects(&one, 2, &stranger);
	assert_never_connects(&stranger, 1, &one);
	assert_never_connects(&one, 4, &third);
	assert_int_equal(transport_peer(third.transport, 1, "one", one.url), ERR_OK);
	WAIT_FOR(transport_is_up(third.transport, 1));
	transport_stats(one.transport, &stats);
	assert_int_equal(stats.frames_received, 0);
	end_close(&one);
	end_close(&stranger);
	end_close(&third);
}

static void a_full_queue_drops_and_never_blocks(void **state)
{
	struct end one = {0}, deaf = {.id = 2};
	int listener = deaf_listener(deaf.url, 4);
	end_open(&one, 1);
	assert_int_equal(transport_peer(one.transport, 2, "deaf", deaf.url), ERR_OK);
	int connection = deaf_accept(listener);
	WAIT_FOR(transport_is_up(one.transport, 2));
	enum err err = ERR_OK;
	uint64_t sent = 0;
	for (; err == ERR_OK && sent < 1000; sent++) {
		err = end_send(&one, &deaf, sent + 1, 1 << 20);
		transport_flush(one.transport);
	}
	assert_int_equal(err, ERR_BUSY);
	assert_true(sent > 100);
	struct transport_stats stats;
	transport_stats(one.transport, &stats);
	assert_true(stats.frames_dropped > 0);
	end_close(&one); /* while everything is still queued */
	close(connection);
	close(listener);
}

/* As if the peer's name led to another address: the old one accepts data, and is silent. */
static void who_has_started_elsewhere_is_dialled_anew(void **state)
{
	enum { LATER_NS = 2 * CLOCK_NS_PER_S }; /* too early to count as silent */
	struct end one = {0}, before = {0}, after = {0};
	end_open(&one, 1);
	end_open(&before, 2);
	assert_int_equal(transport_peer(one.transport, 2, "other", before.url), ERR_OK);
	WAIT_FOR(transport_is_up(one.transport, 2));
	uint64_t later_ns = clock_steady_ns() + LATER_NS;
	transport_review(one.transport, later_ns);
	assert_int_equal(atomic_load(&one.unreachable), 0);
	end_open_as(&after, 2, CLUSTER, 2);
	transport_start(after.transport);
	assert_int_equal(transport_peer(after.transport, 1, "one", one.url), ERR_OK);
	WAIT_FOR(transport_is_up(after.transport, 1));
	transport_review(one.transport, later_ns);
	assert_int_equal(atomic_load(&one.unreachable), 1);
	end_close(&one);
	end_close(&before);
	end_close(&after);
}

static void a_peer_that_is_not_known_yet_is_answered(void **state)
{
	struct end one = {0}, newcomer = {0};
	end_open(&one, 1);
	end_open(&newcomer, 2);
	assert_int_equal(end_send(&one, &newcomer, 1, 10), ERR_UNREACHABLE);
	assert_int_equal(transport_peer(newcomer.transport, 1, "one", one.url), ERR_OK);
	WAIT_FOR(transport_is_up(newcomer.transport, 1));
	assert_true(transport_reaches(one.transport, 2));
	assert_int_equal(end_send(&one, &newcomer, 1, 10), ERR_OK);
	transport_flush(one.transport);
	WAIT_FOR(atomic_load(&newcomer.received) == 1);
	end_close(&one);
	end_close(&newcomer);
}

/* As if a firewall allowed a member to answer, but not to connect: the other's connection carries both directions. */
static void who_cannot_dial_sends_where_it_was_dialled(void **state)
{
	enum { FRAMES = 200 };
	struct end one = {0}, other = {.takes = true}, nowhere = {0};
	int listener = deaf_listener(nowhere.url, 8);
	end_open(&one, 1);
	end_open(&other, 2);
	assert_int_equal(transport_peer(one.transport, 2, "other", nowhere.url), ERR_OK);
	assert_int_equal(transport_peer(other.transport, 1, "one", one.url), ERR_OK);
	WAIT_FOR(transport_is_up(other.transport, 1));
	WAIT_FOR(end_send(&one, &other, 1, 10) == ERR_OK);
	assert_false(transport_is_up(one.transport, 2));
	for (uint64_t i = 2; i <= FRAMES; i++) {
		assert_int_equal(end_send(&one, &other, i, i % 50 == 0 ? 1 << 20 : 10), ERR_OK);
		transport_flush(one.transport);
	}
	WAIT_FOR(atomic_load(&other.received) == FRAMES);
	assert_false(atomic_load(&other.disorder));
	assert_int_equal(atomic_load(&other.directory), 1001);
	WAIT_FOR(atomic_load(&other.loans[TRANSPORT_LOAN_NONE]) > 0);
	/* Messages arrive on the connection, so it is kept. */
	transport_review(other.transport, clock_steady_ns());
	assert_true(transport_is_up(other.transport, 1));
	/* Messages may be lost with the connection. */
	end_close(&other);
	WAIT_FOR(atomic_load(&one.unreachable) > 0);
	assert_int_equal(end_send(&one, &other, FRAMES + 1, 10), ERR_UNREACHABLE);
	end_close(&one);
	close(listener);
}

/* At that moment, the link is about to receive again. */
static void a_node_may_stop_when_it_has_just_connected(void **state)
{
	enum { TURNS = 300 };
	struct end one = {0};
	end_open(&one, 1);
	for (uint64_t turn = 1; turn <= TURNS; turn++) {
		struct end other = {0};
		end_open_as(&other, 2, CLUSTER, turn);
		transport_start(other.transport);
		assert_int_equal(transport_peer(other.transport, 1, "one", one.url), ERR_OK);
		while (!transport_is_up(other.transport, 1))
			sched_yield();
		end_close(&other);
	}
	end_close(&one);
}

static bool end_ignores(struct end *end, struct end *peer)
{
	return transport_trouble(end->transport, peer->id) == &outage_outdated;
}

static void ends_connect(struct end *one, struct end *other)
{
	end_open(one, 1);
	end_open(other, 2);
	assert_int_equal(transport_peer(one->transport, 2, "other", other->url), ERR_OK);
	assert_int_equal(transport_peer(other->transport, 1, "one", one->url), ERR_OK);
	WAIT_FOR(transport_is_up(one->transport, 2) && transport_is_up(other->transport, 1));
}

static void an_outdated_peer_is_welcomed_and_then_ignored(void **state)
{
	static const char *const releases[] = {"0.7.0", "0.8.99", ""};
	for (size_t at = 0; at < sizeof releases / sizeof *releases; at++) {
		struct end one = {.verdict = TRANSPORT_TOO_OLD}, older = {.release = releases[at]};
		ends_connect(&one, &older);
		assert_int_equal(atomic_load(&older.judged[TRANSPORT_TOO_OLD]), 0);
		assert_true(end_ignores(&one, &older));
		assert_int_equal(end_send(&one, &older, 1, 10), ERR_UNREACHABLE);
		end_close(&one);
		end_close(&older);
	}
}

static void strangers_who_talk_nonsense_are_hung_up_on(void **state)
{
	struct end one = {0};
	end_open(&one, 1);
	const struct bytes nonsense[] = {BYTES_LITERAL("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"),
	                                 BYTES_LITERAL("\x05\0\0\0aaaabbbbb"),
	                                 BYTES_LITERAL("\xff\xff\xff\xff\xff\xff\xff\xff")};
	for (int i = 0; i < 3; i++) {
		int fd = stranger_dial(&one);
		char answer[16];
		assert_true(send(fd, nonsense[i].data, nonsense[i].size, MSG_NOSIGNAL) > 0);
		assert_true(recv(fd, answer, sizeof answer, 0) <= 0);
		close(fd);
	}
	end_close(&one);
}

static void an_earlier_start_of_a_member_is_refused(void **state)
{
	struct end one = {0}, now = {0}, before = {0};
	end_open(&one, 1);
	end_open_as(&now, 2, CLUSTER, 5);
	end_open_as(&before, 2, CLUSTER, 4);
	transport_start(now.transport);
	transport_start(before.transport);
	assert_int_equal(transport_peer(now.transport, 1, "one", one.url), ERR_OK);
	WAIT_FOR(transport_is_up(now.transport, 1));
	assert_never_connects(&before, 1, &one);
	assert_true(transport_is_up(now.transport, 1));
	end_close(&before);
	end_close(&now);
	end_close(&one);
}

/* A leader with a longer timeout would have a lease that lasts longer than the others' promises. */
static void another_election_timeout_is_refused(void **state)
{
	struct end one = {.election_timeout_ms = 1000}, same = one, other = {.election_timeout_ms = 900};
	end_open(&one, 1);
	end_open(&same, 2);
	end_open(&other, 3);
	assert_never_connects(&other, 1, &one);
	assert_never_connects(&one, 3, &other);
	assert_int_equal(transport_peer(same.transport, 1, "one", one.url), ERR_OK);
	WAIT_FOR(transport_is_up(same.transport, 1));
	end_close(&other);
	end_close(&same);
	end_close(&one);
}

static void who_is_turned_away_is_told_why(void **state)
{
	struct end one = {0}, removed = {0};
	end_open(&one, 1);
	end_open(&removed, 2);
	atomic_store(&one.verdict, TRANSPORT_REMOVED);
	assert_int_equal(transport_peer(removed.transport, 1, "one", one.url), ERR_OK);
	WAIT_FOR(atomic_load(&removed.judged[TRANSPORT_REMOVED]) > 1); /* and again with its next hello */
	assert_false(transport_is_up(removed.transport, 1));
	atomic_store(&one.verdict, TRANSPORT_OTHER_DIRECTORY);
	WAIT_FOR(atomic_load(&removed.judged[TRANSPORT_OTHER_DIRECTORY]) > 0);
	assert_int_equal(atomic_load(&removed.judged[TRANSPORT_WELCOME]), 0);
	atomic_store(&one.verdict, TRANSPORT_WELCOME);
	WAIT_FOR(transport_is_up(removed.transport, 1));
	end_close(&one);
	end_close(&removed);
}

static void who_dials_judges_too(void **state)
{
	struct end one = {.verdict = TRANSPORT_OTHER_DIRECTORY}, other = {0}, third = {0};
	end_open(&one, 1);
	end_open(&other, 2);
	end_open(&third, 3);
	assert_never_connects(&one, 2, &other);
	assert_int_equal(transport_peer(third.transport, 2, "other", other.url), ERR_OK);
	WAIT_FOR(transport_is_up(third.transport, 2));
	end_close(&one);
	end_close(&other);
	end_close(&third);
}

static void who_may_not_speak_is_hung_up_on(void **state)
{
	struct end one = {.deaf = true}, other = {0};
	end_open(&one, 1);
	end_open(&other, 2);
	assert_int_equal(transport_peer(other.transport, 1, "one", one.url), ERR_OK);
	WAIT_FOR(transport_is_up(other.transport, 1));
	assert_int_equal(end_send(&other, &one, 1, 10), ERR_OK);
	transport_flush(other.transport);
	WAIT_FOR(atomic_load(&other.unreachable) > 0);
	assert_int_equal(atomic_load(&one.directory), 1002);
	assert_int_equal(atomic_load(&one.received), 0);
	atomic_store(&one.deaf, false);
	WAIT_FOR(transport_is_up(other.transport, 1));
	assert_int_equal(end_send(&other, &one, 2, 10), ERR_OK);
	transport_flush(other.transport);
	WAIT_FOR(atomic_load(&one.received) == 1);
	end_close(&one);
	end_close(&other);
}

static void who_is_forgotten_has_to_say_hello_again(void **state)
{
	struct end one = {0}, other = {0};
	uint64_t ids[4];
	end_open(&one, 1);
	end_open(&other, 2);
	assert_int_equal(transport_peer(one.transport, 2, "other", other.url), ERR_OK);
	assert_int_equal(transport_peer(other.transport, 1, "one", one.url), ERR_OK);
	WAIT_FOR(transport_is_up(one.transport, 2) && transport_is_up(other.transport, 1));
	assert_int_equal(transport_peers(one.transport, ids, 4), 1);
	assert_int_equal(ids[0], 2);
	unsigned welcomes = atomic_load(&other.judged[TRANSPORT_WELCOME]);
	transport_forget(one.transport, 2);
	WAIT_FOR(atomic_load(&other.judged[TRANSPORT_WELCOME]) > welcomes);
	WAIT_FOR(!transport_is_up(one.transport, 2)); /* its link does not dial */
	assert_int_equal(transport_peer(one.transport, 2, "other", other.url), ERR_OK);
	WAIT_FOR(transport_is_up(one.transport, 2));
	end_close(&one);
	end_close(&other);
}

/* ---- strangers ---- */

static int stranger_ask(const struct end *end, const char *name)
{
	AUTO_BUFFER struct buffer buffer;
	Peer__Envelope envelope = PEER__ENVELOPE__INIT;
	Peer__Join join = PEER__JOIN__INIT;
	buffer_init(&buffer, 1 << 20);
	join.magic = TRANSPORT_MAGIC;
	join.name = (char *)name;
	envelope.body_case = PEER__ENVELOPE__BODY_JOIN;
	envelope.join = &join;
	assert_int_equal(frame_pack(&envelope, &buffer), ERR_OK);
	int fd = stranger_dial(end);
	assert_int_equal(send(fd, buffer.data, buffer.size, MSG_NOSIGNAL), buffer.size);
	return fd;
}

/* The outcome in the answer, which must be the last message. 0: there was no answer. */
static uint32_t stranger_hear(int fd)
{
	static uint8_t input[1 << 20];
	size_t size = 0;
	ssize_t came;
	while ((came = recv(fd, input + size, sizeof input - size, 0)) > 0)
		size += (size_t)came;
	close(fd);
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct bytes body = BYTES_NONE;
	Peer__Envelope *envelope = NULL;
	if (frame_split(bytes_of(input, size), &body, &size) != ERR_OK)
		return 0;
	assert_int_equal(frame_unpack(body, &arena, &envelope), ERR_OK);
	assert_int_equal(envelope->body_case, PEER__ENVELOPE__BODY_JOIN_ANSWER);
	return envelope->join_answer->outcome;
}

static void who_asks_to_join_is_answered_once(void **state)
{
	static char why[500000];
	struct end one = {0};
	Peer__JoinAnswer answer = PEER__JOIN_ANSWER__INIT;
	end_open(&one, 1);
	int fd = stranger_ask(&one, "n2");
	WAIT_FOR(atomic_load(&one.asks) == 1);
	memset(why, 'x', sizeof why - 1); /* more than a socket accepts at once */
	answer.outcome = JOIN_REFUSED;
	answer.why = why;
	uint64_t ticket = atomic_load(&one.ticket);
	transport_answer(one.transport, ticket + 1, &answer); /* an unknown ticket */
	transport_answer(one.transport, ticket, &answer);
	transport_answer(one.transport, ticket, &answer);
	assert_int_equal(stranger_hear(fd), JOIN_REFUSED);
	end_close(&one);
}

static void those_who_ask_do_not_fill_the_node(void **state)
{
	struct end one = {0};
	int asking[TRANSPORT_ASKS_MAX];
	end_open(&one, 1);
	for (unsigned i = 0; i < TRANSPORT_ASKS_MAX; i++) {
		asking[i] = stranger_ask(&one, "n2");
		WAIT_FOR(atomic_load(&one.asks) == i + 1);
	}
	assert_int_equal(stranger_hear(stranger_ask(&one, "n3")), JOIN_LATER);
	assert_int_equal(atomic_load(&one.asks), TRANSPORT_ASKS_MAX);
	/* After one answer there is room for another request. */
	Peer__JoinAnswer answer = PEER__JOIN_ANSWER__INIT;
	answer.outcome = JOIN_REFUSED;
	transport_answer(one.transport, atomic_load(&one.ticket), &answer);
	assert_int_equal(stranger_hear(asking[TRANSPORT_ASKS_MAX - 1]), JOIN_REFUSED);
	int other = stranger_ask(&one, "n4");
	WAIT_FOR(atomic_load(&one.asks) == TRANSPORT_ASKS_MAX + 1);
	end_close(&one); /* the others wait, and their connections are closed */
	for (unsigned i = 0; i < TRANSPORT_ASKS_MAX - 1; i++)
		assert_int_equal(stranger_hear(asking[i]), 0);
	assert_int_equal(stranger_hear(other), 0);
}

static void a_stranger_who_says_too_much_is_hung_up_on(void **state)
{
	static char name[TRANSPORT_STRANGER_BYTES_MAX + 1];
	struct end one = {0};
	memset(name, 'x', sizeof name - 1);
	end_open(&one, 1);
	assert_int_equal(stranger_hear(stranger_ask(&one, name)), 0);
	assert_int_equal(atomic_load(&one.asks), 0);
	end_close(&one);
}

/* More silent connections than the limit: a member can connect anyway. */
static void silent_strangers_keep_no_member_out(void **state)
{
	enum { STRANGERS = TRANSPORT_INBOUND_MAX + 50 };
	static int strangers[STRANGERS];
	struct end one = {0}, member = {0};
	end_open(&one, 1);
	for (int i = 0; i < STRANGERS; i++)
		strangers[i] = stranger_dial(&one);
	char nothing;
	assert_true(recv(strangers[0], &nothing, 1, 0) <= 0); /* the first one was closed to make room for the last */
	assert_int_equal(recv(strangers[STRANGERS - 1], &nothing, 1, MSG_DONTWAIT), -1);
	assert_int_equal(errno, EAGAIN);
	end_open(&member, 2);
	assert_int_equal(transport_peer(member.transport, 1, "one", one.url), ERR_OK);
	WAIT_FOR(transport_is_up(member.transport, 1));
	for (int i = 0; i < STRANGERS; i++)
		close(strangers[i]);
	end_close(&member);
	end_close(&one);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(frames_arrive_whole_and_in_order),
	    cmocka_unit_test(a_peer_that_comes_back_is_dialled_again),
	    cmocka_unit_test(a_peer_that_goes_in_the_middle_of_a_send_is_dialled_again),
	    cmocka_unit_test(another_cluster_or_member_is_not_spoken_to),
	    cmocka_unit_test(a_full_queue_drops_and_never_blocks),
	    cmocka_unit_test(who_has_started_elsewhere_is_dialled_anew),
	    cmocka_unit_test(who_cannot_dial_sends_where_it_was_dialled),
	    cmocka_unit_test(a_peer_that_is_not_known_yet_is_answered),
	    cmocka_unit_test(a_node_may_stop_when_it_has_just_connected),
	    cmocka_unit_test(an_outdated_peer_is_welcomed_and_then_ignored),
	    cmocka_unit_test(strangers_who_talk_nonsense_are_hung_up_on),
	    cmocka_unit_test(a_long_loan_delays_the_stop_and_nothing_else),
	    cmocka_unit_test(an_earlier_start_of_a_member_is_refused),
	    cmocka_unit_test(another_election_timeout_is_refused),
	    cmocka_unit_test(who_is_turned_away_is_told_why),
	    cmocka_unit_test(who_dials_judges_too),
	    cmocka_unit_test(who_may_not_speak_is_hung_up_on),
	    cmocka_unit_test(who_is_forgotten_has_to_say_hello_again),
	    cmocka_unit_test(who_asks_to_join_is_answered_once),
	    cmocka_unit_test(those_who_ask_do_not_fill_the_node),
	    cmocka_unit_test(a_stranger_who_says_too_much_is_hung_up_on),
	    cmocka_unit_test(silent_strangers_keep_no_member_out),
	};
	/* Those between two ends, over TLS. */
	const struct CMUnitTest secured[] = {
	    cmocka_unit_test(frames_arrive_whole_and_in_order),
	    cmocka_unit_test(a_peer_that_comes_back_is_dialled_again),
	    cmocka_unit_test(a_peer_that_goes_in_the_middle_of_a_send_is_dialled_again),
	    cmocka_unit_test(who_has_started_elsewhere_is_dialled_anew),
	    cmocka_unit_test(who_cannot_dial_sends_where_it_was_dialled),
	    cmocka_unit_test(a_peer_that_is_not_known_yet_is_answered),
	    cmocka_unit_test(a_node_may_stop_when_it_has_just_connected),
	    cmocka_unit_test(an_outdated_peer_is_welcomed_and_then_ignored),
	    cmocka_unit_test(strangers_who_talk_nonsense_are_hung_up_on),
	    cmocka_unit_test(an_earlier_start_of_a_member_is_refused),
	    cmocka_unit_test(who_is_turned_away_is_told_why),
	    cmocka_unit_test(who_dials_judges_too),
	    cmocka_unit_test(who_may_not_speak_is_hung_up_on),
	    cmocka_unit_test(who_is_forgotten_has_to_say_hello_again),
	    cmocka_unit_test(silent_strangers_keep_no_member_out),
	};
	int failed = UNIT_RUN(tests);
	return failed + UNIT_RUN_GROUP("over TLS", secured, ends_certify, ends_forget);
}
