/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A thin client: many observers that start at once and keep only their position.
 *
 *     crowd CERTIFICATES COUNT PORT...
 *
 * The upstreams are at 127.0.0.1. For each revision on its standard input, it waits until all observers have it. Then
 * it prints the steady clock in ns at which the last one had its latest file, and how often they have attached in all.
 */
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/proto.h"
#include "base/random.h"
#include "replica/feed/feed.h"
#include "replica/mirror/piece.pb-c.h"

enum {
	CROWD_POLL_MS = 2,
	CROWD_PER_PROCESS = 10, /* hundreds of threads would wait for the locks of OpenSSL for seconds */
};

struct thin {
	struct feed_position position;
	_Atomic int64_t revision;
	_Atomic uint64_t changed_ns, attachments;
};

static struct feed_position thin_position(void *argument)
{
	return ((struct thin *)argument)->position;
}

static enum err thin_take(void *argument, struct bytes bytes)
{
	struct thin *thin = argument;
	AUTO_ARENA struct arena arena = {0};
	ProtobufCAllocator allocator = proto_allocator(&arena);
	const Mirror__Piece *piece = mirror__piece__unpack(&allocator, bytes.size, bytes.data);
	check(piece != NULL && piece->after == thin->position.revision);
	if (piece->n_items != 0)
		thin->changed_ns = clock_steady_ns();
	if (piece->reached != NULL)
		thin->position = (struct feed_position){.cluster = piece->reached->cluster,
		                                        .revision = piece->reached->revision,
		                                        .tag = piece->reached->tag};
	thin->revision = thin->position.revision;
	return ERR_OK;
}

static void thin_attached(void *argument, const struct feed_peer *upstream)
{
	((struct thin *)argument)->attachments++;
}

static void thin_ignore(void *argument)
{
}

static void thin_heard(void *argument, const struct feed_notice *notice)
{
}

static void crowd_fork(struct feed_client_options options, struct thin *crowd, size_t first, size_t end)
{
	pid_t parent = getpid(), child = fork();
	check(child >= 0);
	if (child != 0)
		return;
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	for (size_t at = first; at < end; at++) {
		options.self.id = random_from_system();
		snprintf(options.self.name, sizeof options.self.name, "thin%zu", at);
		options.sink.argument = &crowd[at];
		check(feed_client_start(feed_client_new(&options)) == ERR_OK);
	}
	while (getppid() == parent)
		pause();
	_exit(0);
}

static void crowd_await(const struct thin *crowd, size_t count, int64_t revision)
{
	uint64_t last_ns = 0, attachments = 0;
	for (const struct thin *thin = crowd; thin < crowd + count; thin++) {
		while (thin->revision < revision)
			poll(NULL, 0, CROWD_POLL_MS);
		last_ns = MAX(last_ns, thin->changed_ns);
		attachments += thin->attachments;
	}
	printf("%" PRIu64 " %" PRIu64 "\n", last_ns, attachments);
	fflush(stdout);
}

int main(int word_count, char **words)
{
	static const struct tls_options tls = {
	    .cert_file = "node.crt", .key_file = "node.key", .ca_file = "ca.crt", .for_feed = true};
	struct url urls[FEED_UPSTREAMS_MAX];
	struct feed_client_options options = {
	    .upstreams = urls,
	    .sink = {thin_position, thin_take, thin_ignore, thin_attached, thin_heard, thin_ignore, NULL},
	};
	if (word_count < 4 || word_count > 3 + FEED_UPSTREAMS_MAX || chdir(words[1]) != 0 ||
	    tls_files_open(&tls, "upstreams", &options.certificate) != ERR_OK) {
		fprintf(stderr, "usage: %s CERTIFICATES COUNT PORT...\n", words[0]);
		return 2;
	}
	log_level_set(LOG_ERROR_LEVEL);
	for (int at = 3; at < word_count; at++)
		urls[options.upstream_count++] = (struct url){true, "127.0.0.1", words[at]};
	size_t count = strtoul(words[2], NULL, 10);
	struct thin *crowd =
	    mmap(NULL, count * sizeof *crowd, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	check(crowd != MAP_FAILED);
	for (size_t at = 0; at < count; at += CROWD_PER_PROCESS)
		crowd_fork(options, crowd, at, MIN(at + CROWD_PER_PROCESS, count));
	for (char line[32]; fgets(line, sizeof line, stdin) != NULL;)
		crowd_await(crowd, count, strtoll(line, NULL, 10));
	_exit(0);
}
