/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/service/connection.h"
#include "base/clock.h"
#include "base/log.h"

/* A protocol of lines. The answer to each line is the line. "hold\n" gets no answer, "flood\n" more than a socket
 * accepts, and "more\n" a part of that. */
enum { FLOOD_BYTES = 8 << 20, MORE_BYTES = 1 << 20 };

enum { PATIENT_MS = 60 * 1000, IMPATIENT_MS = 50 };

static int closed_count;

/* Time passes only in is_ended_in_time(). */
static atomic_uint_least64_t now_ns = 3600 * CLOCK_NS_PER_S;

uint64_t __wrap_clock_steady_ns(void);
uint64_t __wrap_clock_steady_ns(void)
{
	return atomic_load(&now_ns);
}

static void lines_opened(struct connection *connection)
{
}

static void lines_answer(struct connection *connection, struct bytes line)
{
	static uint8_t flood[FLOOD_BYTES];
	connection_pause(connection);
	if (bytes_equal(line, BYTES_LITERAL("hold\n")))
		return;
	struct bytes answer = bytes_equal(line, BYTES_LITERAL("flood\n"))  ? bytes_of(flood, FLOOD_BYTES)
	                      : bytes_equal(line, BYTES_LITERAL("more\n")) ? bytes_of(flood, MORE_BYTES)
	                                                                   : line;
	assert_int_equal(buffer_append(connection_output(connection), answer), ERR_OK);
	connection_resume(connection);
}

static void lines_received(struct connection *connection)
{
	while (!connection_is_busy(connection)) {
		const uint8_t *end =
		    connection->input.size > 0 ? memchr(connection->input.data, '\n', connection->input.size) : NULL;
		if (end == NULL)
			return;
		size_t size = (size_t)(end - connection->input.data) + 1;
		lines_answer(connection, bytes_of(connection->input.data, size));
		if (!connection->closed)
			buffer_consume(&connection->input, size);
	}
}

static void lines_drained(struct connection *connection)
{
}

static void lines_closed(struct connection *connection)
{
	closed_count++;
}

static struct connection_protocol lines = {
    .name = "lines",
    .connections_max = 3,
    .input_bytes_max = 64,
    .output_bytes_max = FLOOD_BYTES + 64,
    .opened = lines_opened,
    .received = lines_received,
    .drained = lines_drained,
    .closed = lines_closed,
};

static struct reactor *reactor;
static struct clients *users;
static struct connection_set set;
static int clients[5];

static int set_begin(uint64_t ms_max)
{
	lines.request_ms_max = lines.idle_ms_max = lines.stalled_ms_max = ms_max;
	log_level_set(LOG_ERROR_LEVEL);
	closed_count = 0;
	assert_int_equal(reactor_new(&reactor), ERR_OK);
	users = clients_new(reactor);
	assert_int_equal(connection_set_init(&set, reactor, users, &lines, NULL), ERR_OK);
	for (size_t at = 0; at < 5; at++) {
		int pair[2];
		assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
		unit_limit_reads(pair[0], 20);
		clients[at] = pair[0];
		connection_open(&set, pair[1], NULL);
	}
	assert_int_equal(reactor_start(reactor), ERR_OK);
	return 0;
}

static int patient_begin(void **state)
{
	return set_begin(PATIENT_MS);
}

static int impatient_begin(void **state)
{
	return set_begin(IMPATIENT_MS);
}

static int patient_between_begin(void **state)
{
	int status = impatient_begin(state);
	lines.idle_ms_max = PATIENT_MS;
	return status;
}

static int set_end(void **state)
{
	reactor_stop(reactor);
	connection_set_fini(&set);
	clients_stop(users);
	reactor_free(reactor);
	clients_free(users);
	for (size_t at = 0; at < 5; at++)
		close(clients[at]);
	return closed_count == 3 ? 0 : -1; /* each opened connection was closed exactly once */
}

static void say(int client, const char *text)
{
	assert_int_equal(send(client, text, strlen(text), MSG_NOSIGNAL), strlen(text));
}

static void hear(int client, const char *expected)
{
	char text[64];
	assert_int_equal(recv(client, text, strlen(expected), MSG_WAITALL), strlen(expected));
	assert_memory_equal(text, expected, strlen(expected));
}

static bool is_ended(int client)
{
	char byte;
	return recv(client, &byte, 1, 0) <= 0;
}

static void more_than_the_limit_are_refused(void **state)
{
	assert_true(is_ended(clients[3]));
	assert_true(is_ended(clients[4]));
	say(clients[0], "a\n");
	hear(clients[0], "a\n");
}

/* The linker puts this in place of the original. */
void __wrap_log_warn(const char *event, const char *format, ...);
static unsigned warnings;

void __wrap_log_warn(const char *event, const char *format, ...)
{
	warnings++;
}

static void strangers_cannot_fill_the_log(void **state)
{
	set.complaints = warnings = 0;
	for (int turn = 0; turn < 3 * CONNECTION_COMPLAINTS_MAX; turn++)
		connection_set_complain(&set, clients[0], "event", "turn=%d", turn);
	assert_int_equal(warnings, CONNECTION_COMPLAINTS_MAX + 1); /* the last one says that others follow */
	set.complained_ns -= 61 * UINT64_C(1000000000);
	connection_set_complain(&set, clients[0], "event", "next=minute");
	assert_int_equal(warnings, CONNECTION_COMPLAINTS_MAX + 2);
}

static uint64_t counted(const char *which)
{
	AUTO_BUFFER struct buffer text;
	char name[64];
	buffer_init(&text, 1 << 12);
	assert_int_equal(connection_set_metrics(&set, &text), ERR_OK);
	buffer_put_u8(&text, 0);
	snprintf(name, sizeof name, "\netcd_network_client_grpc_%s_bytes_total ", which);
	const char *line = strstr((const char *)text.data, name);
	assert_non_null(line);
	return strtoull(line + strlen(name), NULL, 10);
}

static void bytes_are_counted(void **state)
{
	say(clients[0], "abc\n");
	hear(clients[0], "abc\n");
	say(clients[1], "d\n");
	hear(clients[1], "d\n");
	assert_int_equal(counted("received"), 6);
	uint64_t sent = counted("sent");
	assert_true(sent == 4 || sent == 6); /* the client may get the answer before it is counted */
}

static void requests_that_came_together_are_served_in_order(void **state)
{
	say(clients[0], "a\nb\nc\nd");
	hear(clients[0], "a\nb\nc\n");
	say(clients[0], "\n");
	hear(clients[0], "d\n");
}

/* Moves the clock by a little more than the short limit, and returns whether the server has hung up. */
static bool is_ended_in_time(int client)
{
	struct pollfd end = {.fd = client, .events = POLLRDHUP};
	atomic_fetch_add(&now_ns, (IMPATIENT_MS + 1) * CLOCK_NS_PER_MS);
	return poll(&end, 1, (int)slow_scaled(UNIT_PATIENCE_MS)) == 1;
}

/* The loop has dealt with the text when it has answered another client after reading it. */
static void say_and_settle(int client, const char *text)
{
	uint64_t before = counted("received");
	say(client, text);
	WAIT_FOR(counted("received") == before + strlen(text));
	say(clients[2], "a\n");
	hear(clients[2], "a\n");
}

static void a_request_that_never_ends_is_given_up(void **state)
{
	say_and_settle(clients[0], "half");
	assert_true(is_ended_in_time(clients[0]));
}

static void a_connection_without_requests_is_given_up(void **state)
{
	assert_true(is_ended_in_time(clients[0]));
}

static void the_time_of_a_request_ends_with_it(void **state)
{
	say(clients[0], "a\n");
	hear(clients[0], "a\n");
	say_and_settle(clients[1], "half");
	assert_true(is_ended_in_time(clients[1])); /* the request took too long */
	say(clients[0], "b\n");
	hear(clients[0], "b\n");
}

static void a_request_under_way_is_waited_for(void **state)
{
	say_and_settle(clients[0], "hold\n");
	assert_true(is_ended_in_time(clients[1])); /* idle for longer than any limit */
	char byte;
	assert_int_equal(recv(clients[0], &byte, 1, MSG_DONTWAIT), -1); /* still open: no end arrived */
}

static void an_answer_that_is_not_fetched_is_given_up(void **state)
{
	say_and_settle(clients[0], "flood\n");
	assert_true(is_ended_in_time(clients[0])); /* the client reads nothing for too long */
	char bytes[4096];
	size_t got = 0;
	for (ssize_t size; (size = recv(clients[0], bytes, sizeof bytes, 0)) > 0;)
		got += (size_t)size;
	assert_true(got < FLOOD_BYTES);
}

static void an_answer_that_is_fetched_comes_whole(void **state)
{
	say(clients[0], "flood\n");
	char bytes[4096];
	for (size_t got = 0; got < FLOOD_BYTES;) {
		ssize_t size = recv(clients[0], bytes, sizeof bytes, 0);
		assert_true(size > 0);
		got += (size_t)size;
	}
}

static void fetch(int client, size_t size)
{
	static char bytes[64 << 10];
	while (size > 0) {
		ssize_t got = recv(client, bytes, size < sizeof bytes ? size : sizeof bytes, 0);
		assert_true(got > 0);
		size -= (size_t)got;
	}
}

/* The output is never empty, and in total exceeds the limit of the buffer. */
static void what_has_been_fetched_takes_no_room(void **state)
{
	say(clients[0], "flood\n");
	fetch(clients[0], 2 * MORE_BYTES);
	for (int at = 0; at < 20; at++) {
		say(clients[0], "more\n");
		fetch(clients[0], MORE_BYTES);
	}
	fetch(clients[0], FLOOD_BYTES - 2 * MORE_BYTES);
	say(clients[0], "a\n");
	hear(clients[0], "a\n");
}

static void input_has_a_limit(void **state)
{
	static char text[256 << 10];
	memset(text, 'x', sizeof text);
	(void)!send(clients[0], text, sizeof text, MSG_NOSIGNAL);
	assert_true(is_ended(clients[0]));
}

static void set_has_left(struct connection_set *left)
{
}

/* The loop gets no turn between the request and the stop. */
static void ask_and_leave(struct reactor_task *task)
{
	say(clients[0], "b\n");
	connection_set_leave(&set, set_has_left);
}

static void a_request_that_came_before_the_stop_is_answered(void **state)
{
	static struct reactor_task task = {.run = ask_and_leave};
	say(clients[0], "a\n");
	hear(clients[0], "a\n");
	reactor_post(reactor, &task);
	hear(clients[0], "b\n");
	assert_true(is_ended(clients[0]));
	assert_true(is_ended(clients[1]));
}

#define PATIENT(name) cmocka_unit_test_setup_teardown(name, patient_begin, set_end)
#define IMPATIENT(name) cmocka_unit_test_setup_teardown(name, impatient_begin, set_end)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    PATIENT(more_than_the_limit_are_refused),
	    PATIENT(bytes_are_counted),
	    PATIENT(strangers_cannot_fill_the_log),
	    PATIENT(requests_that_came_together_are_served_in_order),
	    PATIENT(an_answer_that_is_fetched_comes_whole),
	    PATIENT(what_has_been_fetched_takes_no_room),
	    PATIENT(input_has_a_limit),
	    PATIENT(a_request_that_came_before_the_stop_is_answered),
	    IMPATIENT(a_request_that_never_ends_is_given_up),
	    IMPATIENT(a_connection_without_requests_is_given_up),
	    cmocka_unit_test_setup_teardown(the_time_of_a_request_ends_with_it, patient_between_begin, set_end),
	    IMPATIENT(a_request_under_way_is_waited_for),
	    IMPATIENT(an_answer_that_is_not_fetched_is_given_up),
	};
	return UNIT_RUN(tests);
}
