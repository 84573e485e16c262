/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/replica/peer/ends.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/log.h"
#include "base/proto.h"
#include "tests/unit/base/tls/certificates.h"
#include "tests/unit/unit.h"

struct tls_files *ends_files;

int ends_certify(void **state)
{
	static const struct tls_options options = {.cert_file = "server.crt",
	                                           .key_file = "server.key",
	                                           .ca_file = "ca.crt",
	                                           .wants_certificate = true,
	                                           .for_peers = true};
	bool is_done = certificates_begin(state) == 0 && tls_files_open(&options, "the test", &ends_files) == ERR_OK;
	return is_done ? 0 : -1;
}

int ends_forget(void **state)
{
	tls_files_close(ends_files);
	ends_files = NULL;
	return certificates_end(state);
}

static bool end_received(void *argument, struct arena *arena, Peer__Envelope *envelope)
{
	struct end *end = argument;
	if (envelope->body_case == PEER__ENVELOPE__BODY_STATUS)
		return false;
	assert_int_equal(envelope->body_case, PEER__ENVELOPE__BODY_FORWARD);
	if (envelope->forward->attempt <= atomic_load(&end->last))
		atomic_store(&end->disorder, true);
	atomic_store(&end->last, envelope->forward->attempt);
	atomic_fetch_add(&end->received, 1);
	if (!atomic_load(&end->takes))
		return false;
	arena_fini(arena);
	return true;
}

static void end_delivered(void *argument, enum transport_loan loan)
{
	struct end *end = argument;
	atomic_fetch_add(&end->loans[loan], 1);
	while (loan == TRANSPORT_LOAN_LONG && atomic_load(&end->stalls))
		poll(NULL, 0, LOOK_MS);
}

static void end_arriving(void *argument, uint64_t peer)
{
	/* No test here has a slow link. tests/mount/failures/test_slow_links.py has real ones. */
}

static void end_unreachable(void *argument, uint64_t peer)
{
	struct end *end = argument;
	atomic_fetch_add(&end->unreachable, 1);
}

static bool end_is_fresh(void *argument)
{
	struct end *end = argument;
	atomic_fetch_add(&end->hellos, 1);
	return false;
}

static enum transport_verdict end_judge(void *argument, const Peer__Hello *hello)
{
	struct end *end = argument;
	return atomic_load(&end->verdict);
}

static void end_judged(void *argument, const Peer__Hello *answer)
{
	struct end *end = argument;
	atomic_fetch_add(&end->judged[answer->verdict], 1);
}

static bool end_speaks(void *argument, uint64_t peer, uint64_t directory)
{
	struct end *end = argument;
	atomic_store(&end->directory, directory);
	return !atomic_load(&end->deaf);
}

static void end_asked(void *argument, uint64_t ticket, const Peer__Join *join)
{
	struct end *end = argument;
	atomic_store(&end->ticket, ticket);
	atomic_fetch_add(&end->asks, 1);
}

void free_url(char url[64])
{
	snprintf(url, 64, "%s://127.0.0.1:%d", ends_files != NULL ? "https" : "tcp", unit_reserve_port());
}

void end_open_as(struct end *end, uint64_t id, uint64_t cluster, uint64_t incarnation)
{
	log_level_set(LOG_ERROR_LEVEL);
	if (end->url[0] == 0)
		free_url(end->url);
	struct tls_files *files = end->files != NULL ? end->files : ends_files;
	struct transport_options options = {.cluster = cluster,
	                                    .member = id,
	                                    .incarnation = incarnation,
	                                    .election_timeout_ms = end->election_timeout_ms,
	                                    .release = end->release ?: ETCFS_VERSION,
	                                    .name = "test",
	                                    .listen_url = end->url,
	                                    .security = security_of(files, !end->only_tls),
	                                    .received = end_received,
	                                    .delivered = end_delivered,
	                                    .arriving = end_arriving,
	                                    .lost = end_unreachable,
	                                    .directory = 1000 + id,
	                                    .is_fresh = end_is_fresh,
	                                    .judge = end_judge,
	                                    .judged = end_judged,
	                                    .speaks = end_speaks,
	                                    .asked = end_asked,
	                                    .argument = end};
	if (end->id != id) /* another thread may be reading it for a send */
		end->id = id;
	assert_int_equal(transport_open(&options, &end->transport), ERR_OK);
}

void end_open(struct end *end, uint64_t id)
{
	end_open_as(end, id, CLUSTER, 1);
	transport_start(end->transport);
}

void end_close(struct end *end)
{
	transport_stop(end->transport);
	transport_close(end->transport);
}

enum err end_send(struct end *from, struct end *to, uint64_t number, size_t size_bytes)
{
	static uint8_t command[1 << 20];
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, 2 << 20);
	Peer__Envelope envelope = PEER__ENVELOPE__INIT;
	Peer__Forward forward = PEER__FORWARD__INIT;
	forward.attempt = number;
	forward.command = proto_data(bytes_of(command, size_bytes));
	envelope.cluster = CLUSTER;
	envelope.from = from->id;
	envelope.to = to->id;
	envelope.body_case = PEER__ENVELOPE__BODY_FORWARD;
	envelope.forward = &forward;
	assert_int_equal(frame_pack(&envelope, &buffer), ERR_OK);
	return transport_send(from->transport, to->id, buffer_bytes(&buffer));
}

int deaf_listener(char url[64], int backlog)
{
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof address;
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(bind(fd, (struct sockaddr *)&address, size), 0);
	assert_int_equal(listen(fd, backlog), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &size), 0);
	snprintf(url, 64, "tcp://127.0.0.1:%d", ntohs(address.sin_port));
	return fd;
}

int stranger_dial(const struct end *end)
{
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	unsigned port = 0;
	assert_int_equal(sscanf(strrchr(end->url, ':'), ":%u", &port), 1);
	address.sin_port = htons((uint16_t)port);
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_true(fd >= 0);
	assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
	return fd;
}

void hello_of_2(struct buffer *buffer)
{
	Peer__Envelope envelope = PEER__ENVELOPE__INIT;
	Peer__Hello hello = PEER__HELLO__INIT;
	hello.magic = TRANSPORT_MAGIC;
	hello.version = TRANSPORT_PROTOCOL;
	hello.release = (char *)ETCFS_VERSION;
	hello.cluster = envelope.cluster = CLUSTER;
	hello.from = envelope.from = 2;
	hello.to = envelope.to = 1;
	envelope.body_case = PEER__ENVELOPE__BODY_HELLO;
	envelope.hello = &hello;
	assert_int_equal(frame_pack(&envelope, buffer), ERR_OK);
}

int deaf_accept(int listener)
{
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, 4096);
	hello_of_2(&buffer);
	int fd = accept(listener, NULL, NULL);
	assert_true(fd >= 0);
	assert_int_equal(send(fd, buffer.data, buffer.size, 0), buffer.size);
	return fd;
}
