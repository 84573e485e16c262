/* SPDX-License-Identifier: Apache-2.0 */
/* Clients and servers with their threads, sockets and certificates, on models of the store. */
#include "replica/feed/feed.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/container.h"
#include "base/file.h"
#include "base/held.h"
#include "base/log.h"
#include "base/tls/issued.h"
#include "replica/feed/reason.h"
#include "tests/support/feed_model.h"
#include "tests/unit/unit.h"

enum { NODES_MAX = 12 };

struct node {
	struct model model;
	struct feed_peer self;
	struct url url;
	uint16_t port;
	struct tls_options tls;
	struct tls_files *files;
	struct feed_client *client;
	struct feed_server *_Atomic server;
	pthread_mutex_t disk; /* the sink waits for it */
};

static struct {
	struct arena arena;
	char *directory;
	struct node nodes[NODES_MAX];
	size_t count;
} site;

void model_violated(const char *rule)
{
	log_fatal("rule_violated", "rule=%s", rule);
}

/* For the thread of a server, or that of a client, all certificates have expired. */
static _Atomic enum { EXPIRED_NOWHERE, EXPIRED_AT_SERVER, EXPIRED_AT_CLIENT } expired;

bool __wrap_tls_is_past(int64_t expiry_s); /* NOLINT(bugprone-reserved-identifier): the linker names it */
bool __wrap_tls_is_past(int64_t expiry_s)
{
	char name[16];
	pthread_getname_np(pthread_self(), name, sizeof name);
	return expired == (strcmp(name, "feed") == 0 ? EXPIRED_AT_SERVER : EXPIRED_AT_CLIENT);
}

static int site_open(void **state)
{
	struct problem problem;
	int64_t expiry_s;
	expired = EXPIRED_NOWHERE;
	memset(&site, 0, sizeof site);
	site.directory = mkdtemp(arena_format(&site.arena, "/tmp/etcfs-feed-%s", "XXXXXX"));
	return issue_ca(site.directory, 365, &expiry_s, &problem);
}

static int site_close(void **state)
{
	for (struct node *node = site.nodes + site.count; node-- != site.nodes;) {
		if (node->client != NULL)
			feed_client_stop(node->client);
		feed_server_free(node->server);
		feed_client_free(node->client);
		tls_files_close(node->files);
		assert_int_equal(node->model.transfers, 0);
	}
	enum err err = file_remove_tree(site.directory);
	arena_fini(&site.arena);
	return err;
}

static const char *node_file(const struct node *node, const char *name)
{
	return arena_format(&site.arena, "%s/%s/%s", site.directory, node->self.name, name);
}

static void node_certify(struct node *node, const char *profile, size_t host_count)
{
	struct issue_request request = {.ca_directory = site.directory,
	                                .directory = node_file(node, ""),
	                                .stem = "node",
	                                .name = node->self.name,
	                                .hosts = &node->url.host,
	                                .host_count = host_count,
	                                .days = 365,
	                                .profile = profile};
	struct problem problem;
	int64_t expiry_s;
	assert_int_equal(issue_pair(&request, &expiry_s, &problem), ERR_OK);
}

static void node_applied(struct model *model, int64_t before)
{
	struct node *node = CONTAINER_OF(model, struct node, model);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&node->disk);
	if (node->server != NULL)
		feed_server_wake(node->server);
}

static struct node *node_new(const char *profile, size_t host_count)
{
	struct node *node = &site.nodes[site.count++];
	node->model = (struct model){.profile = profile != NULL ? profile : "all", .applied = node_applied};
	node->self.id = site.count;
	snprintf(node->self.name, sizeof node->self.name, "n%zu", site.count);
	node->port = unit_reserve_port();
	node->url = (struct url){true, "127.0.0.1", arena_format(&site.arena, "%u", node->port)};
	node_certify(node, profile, host_count);
	node->tls = (struct tls_options){.cert_file = node_file(node, "node.crt"),
	                                 .key_file = node_file(node, "node.key"),
	                                 .ca_file = node_file(node, "ca.crt"),
	                                 .crl_file = node_file(node, "../" TLS_CRL_NAME),
	                                 .crl_is_optional = true,
	                                 .wants_certificate = true,
	                                 .for_peers = true,
	                                 .for_feed = true};
	assert_int_equal(tls_files_open(&node->tls, "others", &node->files), ERR_OK);
	return node;
}

static struct node *node_serve(struct node *node)
{
	node->server = feed_server_new(&(struct feed_server_options){node->self, &node->url, 1, node->files,
	                                                             node->client, model_source(&node->model)});
	assert_int_equal(feed_server_listen(node->server), ERR_OK);
	assert_int_equal(feed_server_start(node->server), ERR_OK);
	return node;
}

static struct node *node_follow(struct node *node, const struct url *urls, size_t count)
{
	node->client = feed_client_new(
	    &(struct feed_client_options){node->self, urls, count, node->files, model_sink(&node->model), 0});
	assert_int_equal(feed_client_start(node->client), ERR_OK);
	return node;
}

static void member_save(struct node *member, int64_t revision)
{
	member->model.revision = revision;
	feed_server_wake(member->server);
}

static struct node *member_new(int64_t revision)
{
	struct node *member = node_serve(node_new(NULL, 1));
	member_save(member, revision);
	return member;
}

static struct node *observer_new(const char *profile, const struct node *upstream)
{
	return node_follow(node_new(profile, 0), &upstream->url, 1);
}

static struct node *relay_new(const char *profile, const struct node *upstream)
{
	return node_serve(node_follow(node_new(profile, 1), &upstream->url, 1));
}

static void expect_revision(const struct node *node, int64_t revision)
{
	WAIT_FOR(node->model.revision == revision);
}

static void expect_reason(const struct node *node, enum feed_reason reason)
{
	WAIT_FOR(feed_client_status(node->client).reason == feed_explain(reason)->reason);
}

static void node_revoke(const struct node *node)
{
	const char *name = node->self.name;
	struct issued_list list;
	struct problem problem;
	const struct issued_revocation revocation = {.directory = site.directory, .names = &name, .name_count = 1};
	assert_int_equal(issued_revoke_some(&revocation, &site.arena, &list, &problem), ERR_OK);
}

static void changes_pass_a_relay(void **state)
{
	struct node *member = member_new(100), *relay = relay_new("all", member), *observer = observer_new("1", relay);
	expect_revision(observer, 100);
	member->model.padding_bytes = relay->model.padding_bytes = 1 << 20;
	member_save(member, 120);
	expect_revision(observer, 120);
	WAIT_FOR(feed_client_status(observer->client).age_ms < 1000);
	struct feed_peer upstream = feed_client_status(observer->client).upstream;
	assert_string_equal(upstream.name, relay->self.name);
	assert_string_equal(upstream.address, "127.0.0.1");
	assert_true(upstream.subject.is_relay);
}

static void an_observer_goes_on_at_another_upstream(void **state)
{
	struct node *members[] = {member_new(5), member_new(5)};
	struct url urls[] = {members[0]->url, node_new(NULL, 1)->url, members[1]->url};
	struct node *observer = node_follow(node_new("0", 0), urls, 3);
	expect_revision(observer, 5);
	size_t followed = feed_client_status(observer->client).upstream.id - 1;
	feed_server_stop(members[followed]->server);
	member_save(members[!followed], 9);
	expect_revision(observer, 9);
}

static void each_refusal_has_its_reason(void **state)
{
	struct node *member = member_new(0), *relay = relay_new("1", member), *ahead = node_new("1", 0);
	expect_reason(relay, FEED_REASON_NOT_READY);
	member_save(member, 5);
	expect_reason(observer_new("2", relay), FEED_REASON_NOT_RELAYED);
	ahead->model.revision = 6;
	expect_reason(node_follow(ahead, &member->url, 1), FEED_REASON_AHEAD);
	expect_reason(observer_new("1", ahead), FEED_REASON_UNREACHABLE);
	expect_reason(node_follow(node_new("1", 0), &(struct url){true, "localhost", member->url.port}, 1),
	              FEED_REASON_HOST);
	expect_reason(node_follow(node_new(NULL, 1), &member->url, 1), FEED_REASON_OWN_KIND);
	member->model.fails = true;
	expect_reason(observer_new("0", member), FEED_REASON_DISK);
}

static void a_fifth_relay_in_a_row_is_refused(void **state)
{
	struct node *upstream = member_new(5);
	for (size_t count = 0; count < FEED_RELAYS_MAX; count++) {
		upstream = relay_new("all", upstream);
		expect_revision(upstream, 5);
	}
	expect_revision(observer_new("1", upstream), 5);
	expect_reason(relay_new("all", upstream), FEED_REASON_TOO_DEEP);
}

static void a_sink_that_failed_gets_the_changes_again(void **state)
{
	struct node *member = member_new(50), *observer = node_new("1", 0);
	observer->model.fails = true;
	expect_reason(node_follow(observer, &member->url, 1), FEED_REASON_SINK);
	observer->model.fails = false;
	expect_revision(observer, 50);
}

static void a_slow_sink_keeps_its_upstream_and_delays_nobody(void **state)
{
	struct node *member = member_new(1), *slow = observer_new("1", member), *other = observer_new("1", member);
	expect_revision(slow, 1);
	pthread_mutex_lock(&slow->disk);
	member->model.padding_bytes = 16 << 10;
	member_save(member, 6000);
	expect_revision(other, 6000);
	unsigned ticks = other->model.ticks;
	WAIT_FOR(other->model.ticks >= ticks + 4);
	uint64_t buffered_bytes = feed_server_stats(member->server).buffered_bytes;
	pthread_mutex_unlock(&slow->disk);
	assert_in_range(buffered_bytes, 1, 2 * (size_t)FEED_PIECE_BYTES);
	expect_revision(slow, 6000);
	assert_int_equal(feed_client_status(slow->client).attachments, 1);
}

static void notices_reach_those_whom_they_concern(void **state)
{
	static const uint8_t body[FEED_NOTICE_BYTES_MAX + 1];
	struct node *member = member_new(1), *one = observer_new("1", member), *two = observer_new("2", member);
	struct feed_notice notice = {FEED_TOPIC_ROLLOUT, BYTES_LITERAL("1"), bytes_of(body, FEED_NOTICE_BYTES_MAX)};
	expect_revision(one, 1);
	expect_revision(two, 1);
	feed_server_notify(member->server, &notice);
	WAIT_FOR(one->model.notices == 1);
	member_save(member, 2);
	expect_revision(two, 2);
	assert_int_equal(two->model.notices, 0);
	assert_true(feed_client_notify(two->client, &notice));
	WAIT_FOR(member->model.notices == 1);
	notice.body.size++;
	assert_false(feed_client_notify(two->client, &notice));
	feed_client_stop(two->client);
	WAIT_FOR(member->model.left == 1);
	assert_false(feed_client_notify(two->client, &(struct feed_notice){0}));
}

static void many_notices_are_read_slowly(void **state)
{
	static const uint8_t body[64 << 10];
	struct node *member = member_new(1), *observer = observer_new("1", member);
	expect_revision(observer, 1);
	uint64_t start_ms = clock_steady_ms();
	for (size_t count = 0; count < 20; count++)
		assert_true(feed_client_notify(observer->client, &(struct feed_notice){.body = {body, sizeof body}}));
	WAIT_FOR(member->model.notices == 20);
	assert_true(clock_steady_ms() - start_ms >= 1000);
}

static void an_upstream_drops_a_revoked_observer(void **state)
{
	struct node *member = member_new(1), *revoked = observer_new("1", member), *other = observer_new("2", member);
	WAIT_FOR(feed_server_stats(member->server).observers == 2);
	node_revoke(revoked);
	WAIT_FOR(tls_files_look(member->files));
	expect_reason(revoked, FEED_REASON_OWN_REVOKED);
	member_save(member, 2);
	expect_revision(other, 2);
	assert_int_equal(feed_client_status(other->client).attachments, 1);
}

static void an_observer_leaves_a_revoked_relay(void **state)
{
	struct node *relay = relay_new("all", member_new(1)), *observer = observer_new("1", relay);
	expect_revision(observer, 1);
	node_revoke(relay);
	WAIT_FOR(tls_files_look(observer->files));
	expect_reason(observer, FEED_REASON_REVOKED);
}

static void each_side_ends_the_connection_at_the_expiry(void **state)
{
	struct node *member = member_new(1), *observer = observer_new("1", member);
	expect_revision(observer, 1);
	expired = EXPIRED_AT_SERVER;
	WAIT_FOR(member->model.left == 1);
	expired = EXPIRED_AT_CLIENT;
	expect_reason(observer, FEED_REASON_DATES);
}

static void a_certificate_for_another_profile_takes_effect(void **state)
{
	struct node *observer = observer_new("1", relay_new("1", member_new(1)));
	expect_revision(observer, 1);
	node_certify(observer, "2", 0);
	WAIT_FOR(tls_files_look(observer->files));
	expect_reason(observer, FEED_REASON_NOT_RELAYED);
}

/* With 24 descriptors, it has room for two anonymous connections and six observers. */
static void idle_connections_keep_nobody_out_until_the_limit(void **state)
{
	struct node *member = node_new(NULL, 1);
	struct sockaddr_in address = {
	    .sin_family = AF_INET, .sin_port = htons(member->port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
	struct rlimit limit;
	int idle[50];
	getrlimit(RLIMIT_NOFILE, &limit);
	setrlimit(RLIMIT_NOFILE, &(struct rlimit){24, limit.rlim_max});
	member_save(node_serve(member), 1);
	setrlimit(RLIMIT_NOFILE, &limit);
	for (size_t at = 0; at < 50; at++) {
		idle[at] = socket(AF_INET, SOCK_STREAM, 0);
		assert_int_equal(connect(idle[at], (struct sockaddr *)&address, sizeof address), 0);
	}
	for (size_t count = 0; count < 6; count++)
		expect_revision(observer_new("1", member), 1);
	assert_in_range(feed_server_stats(member->server).refused, 48, 49);
	expect_reason(observer_new("1", member), FEED_REASON_FULL);
	for (size_t at = 0; at < 50; at++)
		close(idle[at]);
}

static void a_port_that_is_taken_is_reported(void **state)
{
	struct node *member = member_new(1);
	struct feed_server *second =
	    feed_server_new(&(struct feed_server_options){.listen = &member->url, .listen_count = 1});
	assert_int_equal(feed_server_listen(second), ERR_ADDRESS_IN_USE);
	feed_server_free(second);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(idle_connections_keep_nobody_out_until_the_limit), /* first: reserved ports take descriptors */
	    CASE(changes_pass_a_relay),
	    CASE(an_observer_goes_on_at_another_upstream),
	    CASE(each_refusal_has_its_reason),
	    CASE(a_fifth_relay_in_a_row_is_refused),
	    CASE(a_sink_that_failed_gets_the_changes_again),
	    CASE(a_slow_sink_keeps_its_upstream_and_delays_nobody),
	    CASE(notices_reach_those_whom_they_concern),
	    CASE(many_notices_are_read_slowly),
	    CASE(an_upstream_drops_a_revoked_observer),
	    CASE(an_observer_leaves_a_revoked_relay),
	    CASE(each_side_ends_the_connection_at_the_expiry),
	    CASE(a_certificate_for_another_profile_takes_effect),
	    CASE(a_port_that_is_taken_is_reported),
	};
	return UNIT_RUN(tests);
}
