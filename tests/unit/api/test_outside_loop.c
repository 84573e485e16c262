/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Work that grows with the store or with a request runs outside the loop. This file replaces api/service/aside.c: it
 * holds such work until the test releases it, and the test checks that other clients are served meanwhile.
 */
#include "tests/unit/unit.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "api/service/aside.h"
#include "base/memory.h"
#include "base/proto.h"
#include "tests/support/solo.h"
#include "tests/unit/api/rpc_fixture.h"

#define KV "/etcdserverpb.KV/"
#define LEASE "/etcdserverpb.Lease/"

enum {
	KEYS = 40,
	VALUE_BYTES = 20000,
	LEASE_ID = 5,
	LARGE_BYTES = 300 << 10,
	APPLY_WORKS = 3, /* to read the request, to plan the transaction, and to make the answer */
};

static struct {
	pthread_mutex_t mutex;
	pthread_cond_t came;
	struct reactor *reactor;
	struct aside_work *work; /* held back */
} it = {.mutex = PTHREAD_MUTEX_INITIALIZER, .came = PTHREAD_COND_INITIALIZER};

/* ---- replaces api/service/aside.c ---- */

/* The smaller pools are for new connections: their work is not held. */
struct aside *aside_new(struct reactor *reactor, size_t threads_max)
{
	it.reactor = reactor;
	it.work = NULL;
	return threads_max == ASIDE_THREADS_MAX ? (struct aside *)&it : (struct aside *)&it.reactor;
}

struct aside *aside_new_lingering(struct reactor *reactor, size_t threads_max)
{
	return aside_new(reactor, threads_max);
}

void aside_wait(struct aside *aside)
{
	assert_null(it.work);
}

void aside_free(struct aside *aside)
{
	assert_null(it.work);
}

static void work_do(struct aside_work *work)
{
	work->run(work);
	reactor_post(it.reactor, work->then);
}

enum err aside_begin(struct aside *aside, struct aside_work *work)
{
	if (aside != (struct aside *)&it) {
		work_do(work);
		return ERR_OK;
	}
	pthread_mutex_lock(&it.mutex);
	it.work = work;
	pthread_cond_signal(&it.came);
	pthread_mutex_unlock(&it.mutex);
	return ERR_OK;
}

static struct aside_work *work_wait(void)
{
	struct timespec until;
	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += (time_t)slow_scaled(FIXTURE_PATIENCE_S);
	pthread_mutex_lock(&it.mutex);
	while (it.work == NULL)
		if (pthread_cond_timedwait(&it.came, &it.mutex, &until) != 0)
			fail_msg("it was done in the loop");
	struct aside_work *work = it.work;
	it.work = NULL;
	pthread_mutex_unlock(&it.mutex);
	return work;
}

/* ---- the store ---- */

static char value[VALUE_BYTES];

static int begin(void **state)
{
	int failed = rpc_fixture_begin(state);
	struct fixture *fixture = fixture_of(state);
	const struct kv_command grant = {.kind = KV_COMMAND_LEASE_GRANT, .lease_grant = {LEASE_ID, 600}};
	kv_result_free(solo_apply_remote(fixture->replica, &grant));
	struct kv_op ops[KEYS] = {0};
	memset(value, 'x', sizeof value);
	for (int at = 0; at < KEYS; at++)
		ops[at] = (struct kv_op){.kind = KV_PUT,
		                         .put = {.key = bytes_of_string(arena_format(&fixture->arena, "/r/%03d", at)),
		                                 .value = bytes_of(value, sizeof value),
		                                 .lease = LEASE_ID}};
	const struct kv_command put = {.kind = KV_COMMAND_TXN, .txn = {.success = ops, .success_count = KEYS}};
	kv_result_free(solo_apply_remote(fixture->replica, &put));
	return failed;
}

/* ---- etcd's clients ---- */

static void assert_others_are_served(void)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	request.key = proto_data(BYTES_LITERAL("/r/000"));
	const Etcdserverpb__RangeResponse *answer =
	    rpc_answer_of(KV "Range", &request, &etcdserverpb__range_response__descriptor);
	assert_int_equal(answer->n_kvs, 1);
}

static struct client_call *ask(const char *path, const void *request)
{
	struct client_call *call = client_begin(&rpc_client, path, NULL);
	client_send(call, request);
	client_end(call);
	assert_int_equal(nghttp2_session_send(rpc_client.session), 0);
	return call;
}

/* The answer comes when its work is released. A client that disconnects before leaves nothing behind. */
static const void *answer_of(const char *path, const void *request, const ProtobufCMessageDescriptor *type)
{
	struct client_call *left = ask(path, request), *call;
	struct aside_work *work = work_wait();
	client_reset(left);
	assert_others_are_served();
	work_do(work);
	call = ask(path, request);
	work = work_wait();
	assert_others_are_served();
	assert_false(call->closed);
	work_do(work);
	client_until_closed(call);
	assert_string_equal(call->message, "");
	return client_message(call, 0, type);
}

static void the_keys_of_a_lease(void **state)
{
	Etcdserverpb__LeaseTimeToLiveRequest request = ETCDSERVERPB__LEASE_TIME_TO_LIVE_REQUEST__INIT;
	request.id = LEASE_ID;
	request.keys = true;
	const Etcdserverpb__LeaseTimeToLiveResponse *answer =
	    answer_of(LEASE "LeaseTimeToLive", &request, &etcdserverpb__lease_time_to_live_response__descriptor);
	assert_int_equal(answer->n_keys, KEYS);
}

static void the_leases(void **state)
{
	Etcdserverpb__LeaseLeasesRequest request = ETCDSERVERPB__LEASE_LEASES_REQUEST__INIT;
	const Etcdserverpb__LeaseLeasesResponse *answer =
	    answer_of(LEASE "LeaseLeases", &request, &etcdserverpb__lease_leases_response__descriptor);
	assert_int_equal(answer->n_leases, 1);
}

/* Reads all keys; with `changes` also puts one, so the transaction is written to the log. */
static void transaction(bool changes)
{
	Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	Etcdserverpb__RequestOp reads = ETCDSERVERPB__REQUEST_OP__INIT, writes = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
	range.key = proto_data(BYTES_LITERAL("/r/"));
	range.range_end = proto_data(BYTES_LITERAL("/r0"));
	put.key = proto_data(BYTES_LITERAL("/a"));
	reads.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	reads.request_range = &range;
	writes.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	writes.request_put = &put;
	request.success = (Etcdserverpb__RequestOp *[]){&reads, &writes};
	request.n_success = changes ? 2 : 1;
	const Etcdserverpb__TxnResponse *answer =
	    answer_of(KV "Txn", &request, &etcdserverpb__txn_response__descriptor);
	assert_int_equal(answer->responses[0]->response_range->n_kvs, KEYS);
}

static void the_answer_of_a_large_transaction(void **state)
{
	transaction(false);
	transaction(true);
}

static void what_a_removal_tells(void **state)
{
	Etcdserverpb__DeleteRangeRequest request = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	request.key = proto_data(BYTES_LITERAL("/r/"));
	request.range_end = proto_data(BYTES_LITERAL("/r0"));
	request.prev_kv = true;
	struct client_call *call = ask(KV "DeleteRange", &request);
	struct aside_work *work = work_wait();
	Etcdserverpb__RangeRequest little = ETCDSERVERPB__RANGE_REQUEST__INIT;
	little.key = proto_data(BYTES_LITERAL("/r/000"));
	rpc_answer_of(KV "Range", &little, &etcdserverpb__range_response__descriptor);
	assert_false(call->closed);
	work_do(work);
	client_until_closed(call);
	const Etcdserverpb__DeleteRangeResponse *answer =
	    client_message(call, 0, &etcdserverpb__delete_range_response__descriptor);
	assert_int_equal(answer->n_prev_kvs, KEYS);
}

/* ---- the command line ---- */

static void a_directory(void **state)
{
	struct fixture *fixture = fixture_of(state);
	Etcfs__Control__ListRequest request = ETCFS__CONTROL__LIST_REQUEST__INIT;
	request.directory = proto_data(BYTES_LITERAL("/r/"));
	int fd = fixture_connect(fixture);
	fixture_send(fixture, fd, "list", false, &request);
	struct aside_work *work = work_wait();
	assert_others_are_served();
	work_do(work);
	const Etcfs__Control__ListResponse *answer =
	    fixture_response(fixture, fixture_answer(fixture, fd), &etcfs__control__list_response__descriptor);
	assert_int_equal(answer->n_entries, KEYS);
	close(fd);
}

static void the_locks_on_a_lease(void **state)
{
	struct fixture *fixture = fixture_of(state);
	Etcfs__Control__LeaseRevokeRequest request = ETCFS__CONTROL__LEASE_REVOKE_REQUEST__INIT;
	request.id = (char *)"5";
	int fd = fixture_connect(fixture);
	fixture_send(fixture, fd, "lease_revoke", false, &request);
	struct aside_work *work = work_wait();
	assert_others_are_served();
	work_do(work);
	assert_string_equal(fixture_answer(fixture, fd)->error, "");
	close(fd);
}

static void apply_large(struct fixture *fixture, int fd)
{
	Etcfs__Control__ApplyRequest request = ETCFS__CONTROL__APPLY_REQUEST__INIT;
	Etcfs__Control__ApplyFile file = ETCFS__CONTROL__APPLY_FILE__INIT;
	char *content = memset(memory_new(LARGE_BYTES), 'y', LARGE_BYTES);
	file.name = proto_data(BYTES_LITERAL("f"));
	file.mode = 0100644;
	file.value = proto_data(bytes_of(content, LARGE_BYTES));
	request.path = proto_data(BYTES_LITERAL("/r"));
	request.files = (Etcfs__Control__ApplyFile *[]){&file};
	request.n_files = 1;
	fixture_send(fixture, fd, "apply", false, &request);
	free(content);
}

static void a_large_request(void **state)
{
	struct fixture *fixture = fixture_of(state);
	int fd = fixture_connect(fixture);
	apply_large(fixture, fd);
	struct aside_work *work = work_wait();
	assert_others_are_served();
	shutdown(fd, SHUT_RDWR); /* the client disconnects before the request is read */
	close(fd);
	assert_others_are_served();
	work_do(work);
	fd = fixture_connect(fixture);
	apply_large(fixture, fd);
	for (int i = 0; i < APPLY_WORKS; i++) {
		work = work_wait();
		assert_others_are_served();
		work_do(work);
	}
	const Etcfs__Control__ApplyResponse *answer =
	    fixture_response(fixture, fixture_answer(fixture, fd), &etcfs__control__apply_response__descriptor);
	assert_int_equal(answer->n_changes, 1);
	close(fd);
}

static int restore(struct fixture *fixture)
{
	Etcfs__Control__RestoreRequest request = ETCFS__CONTROL__RESTORE_REQUEST__INIT;
	int fd = fixture_connect(fixture);
	request.path = proto_data(BYTES_LITERAL("/r"));
	request.when = (char *)"1";
	fixture_send(fixture, fd, "restore", false, &request);
	return fd;
}

static void restore_finish(struct fixture *fixture, int fd, struct aside_work *plan)
{
	work_do(plan);
	work_do(work_wait()); /* makes the answer */
	assert_string_equal(fixture_answer(fixture, fd)->error, "");
	close(fd);
}

/* Each may need memory for very many files until it is answered. */
static void large_changes_one_after_the_other(void **state)
{
	struct fixture *fixture = fixture_of(state);
	struct aside_work *plans[RPC_LARGE_MAX];
	int fds[RPC_LARGE_MAX];
	for (int at = 0; at < RPC_LARGE_MAX; at++) {
		fds[at] = restore(fixture);
		plans[at] = work_wait();
	}
	int next = restore(fixture);
	assert_others_are_served();
	assert_others_are_served(); /* by now the loop has read the request above */
	assert_null(it.work);
	restore_finish(fixture, fds[0], plans[0]);
	struct aside_work *plan = work_wait();
	for (int at = 1; at < RPC_LARGE_MAX; at++)
		restore_finish(fixture, fds[at], plans[at]);
	restore_finish(fixture, next, plan);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, rpc_fixture_end)

int main(void)
{
	if (geteuid() != 0) /* the search for another user's groups would be held back, too */
		unit_skip_all("needs root");
	const struct CMUnitTest tests[] = {
	    CASE(the_keys_of_a_lease),
	    CASE(the_leases),
	    CASE(the_answer_of_a_large_transaction),
	    CASE(what_a_removal_tells),
	    CASE(the_locks_on_a_lease),
	    CASE(a_large_request),
	    CASE(a_directory),
	    CASE(large_changes_one_after_the_other),
	};
	return UNIT_RUN(tests);
}
