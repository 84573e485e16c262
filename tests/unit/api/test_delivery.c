/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Backups on their way to clients. This file replaces store/backup/backup.c: its writer makes a file of any size, and
 * counts what it was asked for.
 */
#include "tests/unit/unit.h"

#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/memory.h"
#include "base/proto.h"
#include "tests/unit/api/rpc_fixture.h"

#define SNAPSHOT "/etcdserverpb.Maintenance/Snapshot"

enum {
	PIECE_BYTES = 100 << 10,
	DIGEST_BYTES = 32,
	MESSAGE_BYTES = 32 << 10,
	SMALL_BYTES = 3 * PIECE_BYTES + DIGEST_BYTES,
	LARGE_BYTES = 12 << 20,
	IN_FLIGHT_BYTES_MAX = 4 << 20, /* in buffers of the daemon and of the kernel */
};

static const struct caller root = {.kind = CALLER_CLIENT},
                           certified = {.kind = CALLER_STRANGER, .uid = CALLER_NOBODY, .is_certified = true};
static const struct caller *caller;

/* The linker puts these in place of the originals. */
void __real_rpc_begin(struct rpc_call *call);
void __wrap_rpc_begin(struct rpc_call *call);

void __wrap_rpc_begin(struct rpc_call *call)
{
	call->caller = caller;
	__real_rpc_begin(call);
}

uint64_t __real_clock_steady_ns(void);
uint64_t __wrap_clock_steady_ns(void);
static atomic_uint_least64_t later_ns;

uint64_t __wrap_clock_steady_ns(void)
{
	return __real_clock_steady_ns() + atomic_load(&later_ns);
}

/* ---- replaces store/backup/backup.c ---- */

struct backup_writer {
	struct kv_view *view;
	uint64_t made, size;
};

static struct {
	uint64_t file_bytes;
	unsigned idle_calls; /* that append nothing, before the first piece */
	enum err err;
	struct backup_wish wish;
	atomic_int writers;
	atomic_uint_least64_t made;
} it;

/* Each byte tells its place. */
static uint8_t byte_at(uint64_t offset)
{
	return (uint8_t)(offset * 31 + offset / 251);
}

enum err backup_writer_new(struct kv_view *view, const struct backup_wish *wish, struct backup_writer **ret_writer)
{
	*ret_writer = memory_new(sizeof **ret_writer);
	(*ret_writer)->view = view;
	(*ret_writer)->size = it.file_bytes;
	it.wish = *wish;
	atomic_fetch_add(&it.writers, 1);
	return ERR_OK;
}

enum err backup_writer_next(struct backup_writer *writer, struct buffer *buffer, bool *ret_done)
{
	if (it.idle_calls != 0) {
		it.idle_calls--;
		return ERR_OK;
	}
	if (it.err != ERR_OK)
		return it.err;
	for (int i = 0; i < PIECE_BYTES && writer->made < writer->size; i++)
		buffer_put_u8(buffer, byte_at(writer->made++));
	atomic_store(&it.made, writer->made);
	*ret_done = writer->made == writer->size;
	return ERR_OK;
}

struct backup_progress backup_writer_progress(const struct backup_writer *writer)
{
	return (struct backup_progress){writer->made, writer->size};
}

void backup_writer_free(struct backup_writer *writer)
{
	if (writer != NULL)
		atomic_fetch_sub(&it.writers, 1);
	free(writer);
}

/* ---- the world ---- */

static int begin(void **state)
{
	caller = &root;
	it.file_bytes = SMALL_BYTES;
	it.err = ERR_OK;
	it.idle_calls = 0;
	return rpc_fixture_begin(state);
}

static void until_no_writer(void)
{
	WAIT_FOR(atomic_load(&it.writers) == 0);
}

static void assert_others_are_served(struct fixture *fixture)
{
	const Etcfs__Control__StatusRequest nothing = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	assert_string_equal(fixture_ask(fixture, "status", false, &nothing)->error, "");
}

/* Until the client that reads nothing has filled all buffers. */
static void until_the_writer_rests(struct fixture *fixture)
{
	uint64_t before;
	do {
		before = atomic_load(&it.made);
		for (int i = 0; i < 50; i++)
			assert_others_are_served(fixture);
	} while (atomic_load(&it.made) != before);
}

/* ---- the control socket ---- */

static int ask(struct fixture *fixture)
{
	Etcfs__Control__BackupRequest request = ETCFS__CONTROL__BACKUP_REQUEST__INIT;
	request.history = true;
	int fd = fixture_connect(fixture);
	fixture_send(fixture, fd, "backup", false, &request);
	return fd;
}

/* Reads the next piece, which begins at the offset. Returns the next offset; 0: this was the last answer. */
static uint64_t read_piece(struct fixture *fixture, int fd, uint64_t offset)
{
	const Etcfs__Control__Answer *answer = fixture_answer(fixture, fd);
	assert_string_equal(answer->error, "");
	if (answer->last)
		return 0;
	const Etcfs__Control__BackupResponse *piece =
	    fixture_response(fixture, answer, &etcfs__control__backup_response__descriptor);
	assert_true(piece->revision == 2 && piece->done <= piece->total);
	for (size_t at = 0; at < piece->data.len; at++)
		assert_int_equal(piece->data.data[at], byte_at(offset + at));
	return offset + piece->data.len;
}

static void the_file_comes_whole(void **state)
{
	struct fixture *fixture = fixture_of(state);
	fixture_put(fixture, "/a", "one");
	it.idle_calls = 5;
	int fd = ask(fixture);
	uint64_t size = 0;
	for (uint64_t next = 1; next != 0;) {
		next = read_piece(fixture, fd, size);
		size = next != 0 ? next : size;
	}
	assert_int_equal(size, SMALL_BYTES);
	assert_true(it.wish.kind == BACKUP_ETCFS && it.wish.history && it.wish.cluster != 0 && it.wish.made_ns != 0);
	until_no_writer();
	close(fd);
}

/* The client reads nothing, so the writer soon rests, and everything else goes on. */
static void a_slow_client_delays_nobody(void **state)
{
	struct fixture *fixture = fixture_of(state);
	fixture_put(fixture, "/a", "one");
	it.file_bytes = LARGE_BYTES;
	int slow = ask(fixture);
	read_piece(fixture, slow, 0);
	it.file_bytes = SMALL_BYTES;
	int fast = ask(fixture);
	for (uint64_t next = 1, size = 0; next != 0; size = next)
		next = read_piece(fixture, fast, size);
	assert_others_are_served(fixture);
	assert_int_equal(atomic_load(&it.writers), 1);
	close(fast);
	close(slow);
	until_no_writer();
}

static void a_client_sets_the_pace(void **state)
{
	struct fixture *fixture = fixture_of(state);
	fixture_put(fixture, "/a", "one");
	it.file_bytes = LARGE_BYTES;
	int fd = ask(fixture);
	uint64_t size = read_piece(fixture, fd, 0);
	until_the_writer_rests(fixture);
	assert_true(atomic_load(&it.made) - size < IN_FLIGHT_BYTES_MAX);
	for (uint64_t next = size; next != 0; size = next != 0 ? next : size)
		next = read_piece(fixture, fd, size);
	assert_int_equal(size, LARGE_BYTES);
	close(fd);
}

static void few_are_made_at_once(void **state)
{
	struct fixture *fixture = fixture_of(state);
	int fds[DELIVERIES_MAX];
	fixture_put(fixture, "/a", "one");
	it.file_bytes = LARGE_BYTES;
	for (int at = 0; at < DELIVERIES_MAX; at++) {
		fds[at] = ask(fixture);
		read_piece(fixture, fds[at], 0);
	}
	int refused = ask(fixture);
	const Etcfs__Control__Answer *answer = fixture_answer(fixture, refused);
	assert_string_equal(answer->error, err_name(ERR_BUSY));
	assert_non_null(strstr(answer->detail, "wait for one to finish"));
	for (int at = 0; at < DELIVERIES_MAX; at++)
		close(fds[at]);
	until_no_writer();
	int fd = ask(fixture);
	read_piece(fixture, fd, 0);
	close(fd);
	close(refused);
	until_no_writer();
}

/* Lets the time limit pass whenever the writer has come to rest: on a busy machine it may only have seemed to. */
static bool is_given_up_in_time(struct fixture *fixture, uint64_t *made)
{
	if (*made != atomic_load(&it.made)) {
		until_the_writer_rests(fixture);
		*made = atomic_load(&it.made);
		atomic_fetch_add(&later_ns, (DELIVERY_WAIT_MS_MAX + 1000) * CLOCK_NS_PER_MS);
	}
	return atomic_load(&it.writers) == 0;
}

static void a_client_that_fetches_nothing_is_given_up(void **state)
{
	struct fixture *fixture = fixture_of(state);
	fixture_put(fixture, "/a", "one");
	it.file_bytes = LARGE_BYTES;
	int fd = ask(fixture);
	uint64_t size = read_piece(fixture, fd, 0);
	until_the_writer_rests(fixture);
	assert_int_equal(atomic_load(&it.writers), 1);
	uint64_t made = UINT64_MAX;
	WAIT_FOR(is_given_up_in_time(fixture, &made));
	const Etcfs__Control__Answer *answer = fixture_answer(fixture, fd);
	for (; !answer->last; answer = fixture_answer(fixture, fd))
		size += answer->response.len;
	assert_string_equal(answer->error, err_name(ERR_TIMEOUT));
	assert_true(size < LARGE_BYTES);
	close(fd);
}

static void an_error_ends_it(void **state)
{
	struct fixture *fixture = fixture_of(state);
	it.err = ERR_NO_SPACE;
	int fd = ask(fixture);
	assert_string_equal(fixture_answer(fixture, fd)->error, err_name(ERR_NO_SPACE));
	until_no_writer();
	close(fd);
}

static void a_node_that_stops_waits_for_no_client(void **state)
{
	struct fixture *fixture = fixture_of(state);
	fixture_put(fixture, "/a", "one");
	it.file_bytes = LARGE_BYTES;
	int fd = ask(fixture);
	read_piece(fixture, fd, 0);
	assert_int_equal(rpc_fixture_end(state), 0);
	assert_int_equal(atomic_load(&it.writers), 0);
	close(fd);
}

/* ---- etcd's clients ---- */

static void a_snapshot_comes_as_from_etcd(void **state)
{
	const Etcdserverpb__SnapshotRequest request = ETCDSERVERPB__SNAPSHOT_REQUEST__INIT;
	const struct client_call *call = client_ask(&rpc_client, SNAPSHOT, &request.base);
	uint64_t offset = 0;
	assert_int_equal(call->code, RPC_OK);
	assert_int_equal(call->message_count, (SMALL_BYTES - DIGEST_BYTES + MESSAGE_BYTES - 1) / MESSAGE_BYTES + 1);
	for (size_t at = 0; at < call->message_count; at++) {
		const Etcdserverpb__SnapshotResponse *part =
		    client_message(call, at, &etcdserverpb__snapshot_response__descriptor);
		uint64_t left = SMALL_BYTES - DIGEST_BYTES - offset, size = left < MESSAGE_BYTES ? left : MESSAGE_BYTES;
		assert_int_equal(part->blob.len, at + 1 < call->message_count ? size : DIGEST_BYTES);
		assert_int_equal(part->remaining_bytes, left - size);
		assert_string_equal(part->version, RPC_ETCD_STORAGE_VERSION);
		assert_null(part->header);
		assert_int_equal(part->blob.data[0], byte_at(offset));
		offset += part->blob.len;
	}
	assert_int_equal(offset, SMALL_BYTES);
	assert_int_equal(it.wish.kind, BACKUP_ETCD);
	assert_string_equal(it.wish.spool, fixture_of(state)->directory);
}

/* It would give the content of all files, whatever their permissions are. */
static void a_certificate_alone_does_not_suffice(void **state)
{
	const Etcdserverpb__SnapshotRequest request = ETCDSERVERPB__SNAPSHOT_REQUEST__INIT;
	caller = &certified;
	const struct client_call *call = client_ask(&rpc_client, SNAPSHOT, &request.base);
	assert_int_equal(call->code, RPC_PERMISSION_DENIED);
	assert_non_null(strstr(call->message, "only administrators may do this; run the command as root"));
	int fd = ask(fixture_of(state));
	assert_string_equal(fixture_answer(fixture_of(state), fd)->error, err_name(ERR_PERMISSION));
	close(fd);
	assert_int_equal(atomic_load(&it.writers), 0);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, rpc_fixture_end)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(the_file_comes_whole),
	    CASE(a_slow_client_delays_nobody),
	    CASE(a_client_sets_the_pace),
	    CASE(few_are_made_at_once),
	    CASE(a_client_that_fetches_nothing_is_given_up),
	    CASE(an_error_ends_it),
	    cmocka_unit_test_setup(a_node_that_stops_waits_for_no_client, begin),
	    CASE(a_snapshot_comes_as_from_etcd),
	    CASE(a_certificate_alone_does_not_suffice),
	};
	return UNIT_RUN(tests);
}
