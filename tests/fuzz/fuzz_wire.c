/* SPDX-License-Identifier: Apache-2.0 */
/* Data from peers and from entries of the log: frames, messages of the core, commands and configurations; and messages
 * from the helper process. The first byte chooses the kind. */
#include "base/check.h"
#include "fs/helper/helper_call.h"
#include "base/filename.h"
#include "base/proto.h"
#include "replica/health/digest.h"
#include "replica/loop/configuration.h"
#include "replica/loop/wire.h"
#include "store/kv.h"
#include "tests/fuzz/rows.h"

#define WIRE_BUFFER(name)                                                                                              \
	AUTO_BUFFER struct buffer name;                                                                                \
	buffer_init(&name, 1 << 20)

/* ---- frames and their contents ---- */

static void message_read(const Peer__Envelope *envelope)
{
	struct raft_message message;
	if (wire_to_message(envelope->raft, 2, 1, &fuzz_arena, &message) != ERR_OK)
		return;
	for (size_t at = 0; at < message.count; at++)
		check(message.entries[at].term != 0);
}

static void envelope_read(struct bytes body)
{
	Peer__Envelope *envelope;
	if (frame_unpack(body, &fuzz_arena, &envelope) != ERR_OK)
		return;
	if (envelope->body_case == PEER__ENVELOPE__BODY__NOT_SET)
		return; /* of a later version: ignored, and never sent */
	if (envelope->body_case == PEER__ENVELOPE__BODY_RAFT)
		message_read(envelope);
	WIRE_BUFFER(frame);
	enum err err = frame_pack(envelope, &frame);
	struct bytes again;
	size_t size;
	check(err == ERR_TOO_LARGE ||
	      (frame_split(buffer_bytes(&frame), &again, &size) == ERR_OK && size == frame.size));
}

static void frame_read(struct bytes input)
{
	struct bytes body;
	size_t size;
	enum err err = frame_split(input, &body, &size);
	check(err != ERR_OK || size <= input.size);
	check(err != ERR_NOT_FOUND || size > input.size);
	if (err == ERR_OK)
		envelope_read(body);
}

static void frame_seed(struct random *random, struct buffer *buffer)
{
	const struct raft_message message = {.type = (enum raft_message_type)(1 + random_below(random, 12)),
	                                     .from = 2,
	                                     .to = 1,
	                                     .term = 1 + random_below(random, 4),
	                                     .index = random_below(random, 5),
	                                     .round = random_next(random)};
	Peer__Envelope envelope = PEER__ENVELOPE__INIT;
	envelope.cluster = 7;
	envelope.body_case = PEER__ENVELOPE__BODY_RAFT;
	envelope.raft = wire_from_message(&message, NULL, &fuzz_arena);
	check(frame_pack(&envelope, buffer) == ERR_OK);
}

static void envelope_seed(struct random *random, struct buffer *buffer)
{
	size_t at = buffer->size;
	frame_seed(random, buffer);
	struct bytes body;
	size_t size;
	check(frame_split(bytes_of(buffer->data + at, buffer->size - at), &body, &size) == ERR_OK);
	struct bytes copy = arena_dup(&fuzz_arena, body);
	buffer->size = at;
	buffer_put(buffer, copy);
}

/* ---- digests ---- */

/* A subscriber can read whatever status a voter has taken. */
static void digest_read(struct bytes packed)
{
	const Peer__DigestEntry entry = {.member = 1, .status = proto_data(packed)};
	const struct digest_status heard = {.member = 1, .status = digest_entry_status(&entry, &fuzz_arena)};
	if (heard.status == NULL)
		return;
	struct digests *digests = digests_new();
	digests_heard(digests, &heard, &fuzz_arena);
	const Peer__Digest news = digests_round(digests, 0, &fuzz_arena).news.digest;
	const Peer__Status *again = digest_entry_status(news.entries[0], &fuzz_arena);
	check(again != NULL && again->applied == heard.status->applied);
	digests_free(digests);
}

static void digest_seed(struct random *random, struct buffer *buffer)
{
	uint64_t file = random_next(random);
	Peer__Mark mark = {.base = PROTO_BASE(peer__mark), .index = 1024}, *marks[] = {&mark, &mark};
	Peer__Writing writing = {.base = PROTO_BASE(peer__writing), .n_files = 1, .files = &file};
	const Peer__Status status = {
	    .base = PROTO_BASE(peer__status), .applied = 9, .n_marks = 2, .marks = marks, .writing = &writing};
	uint8_t *packed = arena_take(&fuzz_arena, peer__status__get_packed_size(&status));
	buffer_put(buffer, bytes_of(packed, peer__status__pack(&status, packed)));
}

/* ---- commands ---- */

static void command_read(struct bytes encoded)
{
	struct kv_origin origin;
	struct kv_command command, again;
	if (kv_command_decode(encoded, &fuzz_arena, &command) != ERR_OK)
		return;
	WIRE_BUFFER(one);
	WIRE_BUFFER(two);
	if (kv_command_encode(&command, &one) != ERR_OK)
		return;
	check(kv_command_decode(buffer_bytes(&one), &fuzz_arena, &again) == ERR_OK);
	check(kv_command_origin(buffer_bytes(&one), &origin) == ERR_OK);
	check(origin.kind == command.kind && origin.session == command.session && origin.sequence == command.sequence);
	check(kv_command_encode(&again, &two) == ERR_OK);
	check(bytes_equal(buffer_bytes(&one), buffer_bytes(&two)));
}

static void command_seed(struct random *random, struct buffer *buffer)
{
	const struct kv_op inner[] = {
	    {.kind = KV_RANGE, .range = {.range = {BYTES_LITERAL("a"), BYTES_LITERAL("b")}, .limit = 3}}};
	const struct kv_txn nested = {.success = inner, .success_count = 1};
	const struct kv_op ops[] = {
	    {.kind = KV_PUT,
	     .put = {.key = BYTES_LITERAL("k"), .value = BYTES_LITERAL("v"), .lease = 3, .want_prev = true}},
	    {.kind = KV_DELETE, .del = {.range = {BYTES_LITERAL("d"), BYTES_NONE}}},
	    {.kind = KV_TXN, .txn = &nested},
	    {.kind = KV_MOVE, .move = {.from = BYTES_LITERAL("f/"), .to = BYTES_LITERAL("t/")}},
	    {.kind = KV_LINK, .link = {BYTES_LITERAL("f"), BYTES_LITERAL("t")}},
	};
	const struct kv_compare compare = {.target = KV_MOD, .range = {BYTES_LITERAL("k"), BYTES_NONE}, .number = 4};
	const struct kv_lease_left left = {.id = 3, .left_ms = 100};
	struct kv_command commands[] = {
	    {.kind = KV_COMMAND_TXN,
	     .caller = {.kind = CALLER_CLIENT, .login = {1000, "alice"}},
	     .message = BYTES_LITERAL("why"),
	     .txn = {.compares = &compare,
	             .compare_count = 1,
	             .success = ops,
	             .success_count = 5,
	             .failure = inner,
	             .failure_count = 1}},
	    {.kind = KV_COMMAND_COMPACT, .compact = {.revision = 7}},
	    {.kind = KV_COMMAND_SESSION, .session_open = {1, 2}},
	    {.kind = KV_COMMAND_LEASE_GRANT, .lease_grant = {-4, 60}},
	    {.kind = KV_COMMAND_LEASE_REVOKE, .lease_revoke = {9}},
	    {.kind = KV_COMMAND_LEASE_CHECKPOINT, .lease_checkpoint = {2, &left, 1}},
	    {.kind = KV_COMMAND_RAISE, .raise = {KV_CLUSTER_NEWEST, (const uint64_t[]){4}, 1}},
	    {.kind = KV_COMMAND_MEMBER, .member = {.id = 4, .name = "n", .peer_urls = "tcp://h:1", .client_urls = ""}},
	    {.kind = KV_COMMAND_USERS,
	     .caller = {.kind = CALLER_STRANGER, .name = BYTES_LITERAL("u"), .obeys_roles = true},
	     .users = {.change = KV_ROLE_GRANT,
	               .role = BYTES_LITERAL("r"),
	               .grant = {KV_RIGHT_BOTH, BYTES_LITERAL("a"), BYTES_LITERAL("b")}}},
	    {.kind = KV_COMMAND_USERS,
	     .users = {.change = KV_USER_ADD, .user = BYTES_LITERAL("u"), .password = BYTES_LITERAL("$2b$")}},
	};
	struct kv_command *command = &commands[random_below(random, sizeof commands / sizeof *commands)];
	command->session = random_next(random);
	command->sequence = 3;
	check(kv_command_encode(command, buffer) == ERR_OK);
}

/* ---- configurations ---- */

static void configuration_read(struct bytes payload)
{
	struct raft_config config;
	struct configuration configuration;
	struct bytes rest;
	raft_config_init(&config);
	enum err voters = raft_config_decode(payload, &config, &rest);
	check(voters != ERR_OK || rest.size <= payload.size);
	enum err all = configuration_decode(payload, &fuzz_arena, &configuration);
	check(all != ERR_OK || voters == ERR_OK);
	raft_config_fini(&config);
}

static void configuration_seed(struct random *random, struct buffer *buffer)
{
	const struct kv_member fact = {.id = 2, .name = "n2", .peer_urls = "tcp://h:2", .client_urls = ""};
	struct raft_config config;
	raft_config_init(&config);
	for (uint64_t id = 1; id <= 3; id++)
		check(raft_config_set(&config, (struct raft_member){.id = id, .voter = random_below(random, 3) != 0}) ==
		      ERR_OK);
	configuration_encode(&config, &fact, 1, buffer);
	raft_config_fini(&config);
}

/* ---- the helper, and names ---- */

static void helper_read(struct bytes encoded)
{
	struct helper_call call;
	(void)!helper_call_decode(encoded, &call);
}

static void helper_seed(struct random *random, struct buffer *buffer)
{
	const struct helper_call call = {.number = (uint32_t)random_next(random),
	                                 .kind = 1,
	                                 .at = {.directory = 5, .path = "a/b", .name = "c"},
	                                 .to = {.path = "", .name = ""}};
	check(helper_call_encode(&call, buffer) == ERR_OK);
}

static void name_read(struct bytes input)
{
	struct filename_meaning meaning = filename_parse(arena_dup_string(&fuzz_arena, input), &fuzz_arena);
	check(meaning.segment.size <= input.size);
}

static void name_seed(struct random *random, struct buffer *buffer)
{
	static const char *const names[] = {
	    ".etcfs",
	    ".etcfs:x%00",
	    "a%2Fb",
	    "..",
	    ".etcfs:va%25",
	    "plain",
	    ".etcfs:lbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb/rest"};
	buffer_put(buffer, bytes_of_string(names[random_below(random, sizeof names / sizeof *names)]));
}

const struct fuzz_row fuzz_rows[] = {
    {frame_read, frame_seed},     {envelope_read, envelope_seed},
    {command_read, command_seed}, {configuration_read, configuration_seed},
    {helper_read, helper_seed},   {name_read, name_seed},
    {digest_read, digest_seed},
};

const size_t fuzz_row_count = sizeof fuzz_rows / sizeof *fuzz_rows;
