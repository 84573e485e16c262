/* SPDX-License-Identifier: Apache-2.0 */
/* Transports of one cluster in the test's process, on free ports of loopback, with records of their callbacks. */
#pragma once

#include <poll.h>
#include <stdatomic.h>

#include "base/buffer.h"
#include "base/clock.h"
#include "replica/peer/transport.h"

enum { CLUSTER = 99, LOOK_MS = 2 };

/* The certificate of ends that have none of their own. NULL: they use no TLS. */
extern struct tls_files *ends_files;
/* For a group of tests: makes the files of tests/support/certificates.sh in a new working directory, and sets
 * ends_files. */
int ends_certify(void **state);
int ends_forget(void **state);

/* One transport. */
struct end {
	struct transport *transport;
	uint64_t id;
	uint32_t election_timeout_ms;
	char url[64];
	struct tls_files *files;
	bool only_tls;
	atomic_uint received, unreachable;
	atomic_uint_fast64_t last; /* the attempt in the newest message */
	atomic_bool disorder;
	atomic_uint hellos; /* that it has said or answered with */
	/* Its verdict on others, and the verdicts of others on it. */
	_Atomic enum transport_verdict verdict;
	const char *release; /* NULL: this one */
	atomic_uint judged[TRANSPORT_NOT_COVERED + 1];
	atomic_bool deaf;   /* refuses to hear messages */
	atomic_bool takes;  /* the frames, so that it is lent threads */
	atomic_bool stalls; /* keeps a long loan */
	atomic_uint loans[TRANSPORT_LOAN_LONG + 1];
	atomic_uint asks;
	atomic_uint_fast64_t ticket, directory;
};

void free_url(char url[64]);
void end_open_as(struct end *end, uint64_t id, uint64_t cluster, uint64_t incarnation); /* not started */
void end_open(struct end *end, uint64_t id);
void end_close(struct end *end);
enum err end_send(struct end *from, struct end *to, uint64_t number, size_t size_bytes);

/* A listener that accepts connections only on request, and reads nothing. */
int deaf_listener(char url[64], int backlog);
void hello_of_2(struct buffer *buffer); /* to member 1 */
/* Answers the hello as member 2 would, and then reads nothing more. */
int deaf_accept(int listener);
/* Connects to the transport, and sends nothing. */
int stranger_dial(const struct end *end);
