/* SPDX-License-Identifier: Apache-2.0 */
/* Data that is read from disk: rows of the store, records of the log, and the filesystem's data in them. The first byte
 * chooses the kind. */
#include <string.h>

#include "base/check.h"
#include "base/cursor.h"
#include "store/db/row.h"
#include "store/object/acl.h"
#include "store/object/attr.h"
#include "store/object/lock_record.h"
#include "store/object/note.h"
#include "store/raftlog/format.h"
#include "tests/fuzz/rows.h"

enum { DISK_SALT = 7 };

static struct bytes some_bytes(struct random *random)
{
	size_t size = random_below(random, 40);
	uint8_t *data = arena_take(&fuzz_arena, size);
	for (size_t at = 0; at < size; at++)
		data[at] = (uint8_t)random_next(random);
	return bytes_of(data, size);
}

/* Data that was read, written and read again must be the same bytes. */
static void comes_back(const struct buffer *first, const struct buffer *second)
{
	check(bytes_equal(buffer_bytes(first), buffer_bytes(second)));
}

#define DISK_BUFFER(name)                                                                                              \
	AUTO_BUFFER struct buffer name;                                                                                \
	buffer_init(&name, 1 << 20)

static void state_read(struct bytes row)
{
	struct state state;
	if (row_state_decode(row, &state) != ERR_OK)
		return;
	DISK_BUFFER(one);
	DISK_BUFFER(two);
	row_state_encode(&state, &one);
	check(row_state_decode(buffer_bytes(&one), &state) == ERR_OK);
	row_state_encode(&state, &two);
	comes_back(&one, &two);
}

static void state_seed(struct random *random, struct buffer *buffer)
{
	struct state state = state_first();
	state.index = random_next(random);
	row_state_encode(&state, buffer);
}

static void record_read(struct bytes row)
{
	struct kv_record record;
	bool tombstone;
	if (row_record_decode(row, &record, &tombstone) != ERR_OK || tombstone)
		return;
	DISK_BUFFER(one);
	row_record_encode(&record, &one);
	struct kv_record again;
	check(row_record_decode(buffer_bytes(&one), &again, &tombstone) == ERR_OK && !tombstone);
	check(record.value.size == again.value.size && record.content == again.content);
	check(record.content != 0 || bytes_equal(record.value, again.value));
	check(bytes_equal(record.attr, again.attr) && record.id == again.id);
	check(record.is_open == again.is_open && record.is_folder == again.is_folder);
	check(record.is_hidden == again.is_hidden && record.carries_prev == again.carries_prev);
	check(record.author.is_known == again.author.is_known && record.author.uid == again.author.uid);
}

/* With each of the traits at times. */
static struct kv_record some_record(struct random *random)
{
	uint64_t traits = random_next(random);
	struct kv_record record = {.value = some_bytes(random),
	                           .attr = some_bytes(random),
	                           .create_revision = (int64_t)random_below(random, 100),
	                           .mod_revision = (int64_t)random_next(random),
	                           .id = random_next(random),
	                           .is_linked = (traits & 1) != 0,
	                           .is_open = (traits & 2) != 0,
	                           .is_folder = (traits & 4) != 0,
	                           .is_hidden = (traits & 8) != 0,
	                           .carries_prev = (traits & 16) != 0,
	                           .author = {.is_known = (traits & 32) != 0}};
	if (record.author.is_known)
		record.author = (struct kv_author){true, (uint32_t)random_next(random), 7, some_bytes(random)};
	if ((traits & 64) == 0)
		return record;
	record.value = (struct bytes){.size = 1 + random_below(random, 100000)};
	record.content = 1 + random_below(random, 100);
	record.content_crc = (uint32_t)random_next(random);
	return record;
}

static void record_seed(struct random *random, struct buffer *buffer)
{
	const struct kv_record record = some_record(random);
	row_record_encode(&record, buffer);
}

static void change_read(struct bytes row)
{
	struct kv_change change;
	struct bytes drops;
	if (row_change_decode(row, &fuzz_arena, &change, &drops) != ERR_OK)
		return;
	check(change.message.size <= row.size && strlen(change.login.name) <= LOGIN_USER_NAME_BYTES_MAX);
	for (size_t at = 0; at < change.event_count; at++)
		check(change.events[at].record.key.size <= row.size);
}

static void change_seed(struct random *random, struct buffer *buffer)
{
	const struct kv_event events[] = {
	    {.type = KV_EVENT_PUT, .record = {.key = some_bytes(random), .id = 9}, .told = KV_TOLD_DELETE},
	    {.type = KV_EVENT_PUT,
	     .record = {.key = some_bytes(random), .value = some_bytes(random)},
	     .is_brief = true},
	    {.type = KV_EVENT_DELETE,
	     .record = {.key = some_bytes(random)},
	     .carries_prev = true,
	     .prev = some_record(random)},
	};
	const struct kv_change change = {.index = random_next(random),
	                                 .author = {.is_known = random_below(random, 2) == 0, .uid = 5},
	                                 .login =
	                                     login_user_named((uint32_t)random_below(random, 2), some_bytes(random)),
	                                 .message = some_bytes(random),
	                                 .note = some_bytes(random),
	                                 .events = events,
	                                 .event_count = 3};
	static const uint8_t drops[2 * ROW_DROP_BYTES] = {1, 2, 3};
	row_change_encode(&change, bytes_of(drops, random_below(random, 3) * ROW_DROP_BYTES), buffer);
}

static void directory_read(struct bytes row)
{
	struct kv_directory directory;
	(void)!row_directory_decode(row, &directory);
}

static void directory_seed(struct random *random, struct buffer *buffer)
{
	const struct kv_directory directory = {.id = random_next(random),
	                                       .children = 3,
	                                       .marker = true,
	                                       .is_hidden = random_below(random, 2) == 0,
	                                       .author = {.is_known = random_below(random, 2) == 0, .gid = 5}};
	row_directory_encode(&directory, buffer);
}

static void member_read(struct bytes row)
{
	struct kv_member member;
	if (row_member_decode(row, &fuzz_arena, &member) == ERR_OK)
		check(strlen(member.name) + strlen(member.peer_urls) + strlen(member.client_urls) <= row.size);
}

static void member_seed(struct random *random, struct buffer *buffer)
{
	const struct kv_member member = {
	    .id = random_next(random), .name = "n1", .peer_urls = "tcp://h:1", .client_urls = "", .claim = 1};
	row_member_encode(&member, buffer);
}

static void session_read(struct bytes row)
{
	struct row_session session;
	(void)!row_session_decode(row, &session);
}

static void session_seed(struct random *random, struct buffer *buffer)
{
	row_session_encode(&(struct row_session){random_next(random), 2, random_next(random)}, buffer);
}

static void outcome_read(struct bytes row)
{
	struct cursor cursor = cursor_over(row);
	struct row_outcome outcome;
	while (!cursor.bad && cursor.rest.size != 0)
		row_outcome_decode(&cursor, &outcome);
}

static void outcome_seed(struct random *random, struct buffer *buffer)
{
	for (int at = 0; at < 2; at++)
		row_outcome_encode(&(struct row_outcome){.session = random_next(random), .sequence = 2}, buffer);
}

static void names_read(struct bytes row)
{
	struct kv_names names;
	if (row_names_decode(row, &fuzz_arena, &names) != ERR_OK)
		return;
	size_t size = 0;
	for (size_t i = 0; i < names.count; i++)
		size += names.keys[i].size;
	check(size + names.count <= row.size);
}

static void names_seed(struct random *random, struct buffer *buffer)
{
	struct bytes keys[] = {some_bytes(random), some_bytes(random)};
	row_names_encode(&(struct kv_names){keys, 2, (int64_t)random_next(random)}, buffer);
}

static void lease_read(struct bytes row)
{
	struct row_lease lease;
	int64_t number;
	(void)!row_lease_decode(row, &lease);
	(void)!row_number_decode(row, &number);
}

static void alarm_read(struct bytes row)
{
	struct kv_alarm alarm;
	(void)!row_alarm_decode(row, &alarm);
}

static void alarm_seed(struct random *random, struct buffer *buffer)
{
	row_alarm_encode(&(struct kv_alarm){.by_itself = true, .limit = (int64_t)random_next(random)}, buffer);
}

static void account_read(struct bytes row)
{
	struct kv_user user;
	struct kv_role role;
	struct row_secret secret;
	(void)!row_user_decode(row, &fuzz_arena, &user);
	(void)!row_role_decode(row, &fuzz_arena, &role);
	(void)!row_secret_decode(row, &secret);
}

static void account_seed(struct random *random, struct buffer *buffer)
{
	const struct bytes name = BYTES_LITERAL("role");
	const struct kv_grant grant = {KV_RIGHT_BOTH, BYTES_LITERAL("a"), BYTES_LITERAL("b")};
	if (random_below(random, 2) == 0)
		row_user_encode(&(struct kv_user){.generation = random_next(random), .roles = &name, .role_count = 1},
		                buffer);
	else
		row_role_encode(&(struct kv_role){.grants = &grant, .grant_count = 1}, buffer);
}

static void lease_seed(struct random *random, struct buffer *buffer)
{
	row_lease_encode(&(struct row_lease){.ttl_s = (int64_t)random_next(random), .granted_ns = 7}, buffer);
}

/* Records of the log have a fixed size, which their reader expects. */
static const uint8_t *padded(struct bytes input, size_t size)
{
	uint8_t *block = arena_zero(&fuzz_arena, 1, size);
	if (input.size != 0)
		memcpy(block, input.data, input.size < size ? input.size : size);
	return block;
}

static void identity_read(struct bytes block)
{
	struct raftlog_identity identity;
	(void)!raftlog_identity_decode(padded(block, RAFTLOG_BLOCK_BYTES), &identity);
}

static void identity_seed(struct random *random, struct buffer *buffer)
{
	uint8_t block[RAFTLOG_BLOCK_BYTES] = {0};
	raftlog_identity_encode(&(struct raftlog_identity){.cluster_id = random_next(random), .member_id = 1}, block);
	check(buffer_append(buffer, bytes_of(block, 256)) == ERR_OK);
}

static void commit_read(struct bytes block)
{
	struct raftlog_commit_slot slot;
	(void)!raftlog_commit_decode(padded(block, RAFTLOG_BLOCK_BYTES), &slot);
}

static void commit_seed(struct random *random, struct buffer *buffer)
{
	uint8_t block[RAFTLOG_BLOCK_BYTES] = {0};
	raftlog_commit_encode(&(struct raftlog_commit_slot){.cluster_id = random_next(random), .member_id = 1}, block);
	check(buffer_append(buffer, bytes_of(block, 256)) == ERR_OK);
}

static void header_read(struct bytes block)
{
	struct raftlog_header header;
	(void)!raftlog_header_decode(padded(block, RAFTLOG_BLOCK_BYTES), &header);
}

static void header_seed(struct random *random, struct buffer *buffer)
{
	uint8_t block[RAFTLOG_BLOCK_BYTES] = {0};
	raftlog_header_encode(&(struct raftlog_header){.cluster_id = random_next(random), .salt = DISK_SALT}, block);
	check(buffer_append(buffer, bytes_of(block, 256)) == ERR_OK);
}

static void batch_read(struct bytes data)
{
	struct raftlog_batch_record record;
	const uint8_t *block = padded(data, RAFTLOG_BATCH_BYTES);
	if (raftlog_batch_is_at(block))
		(void)!raftlog_batch_decode(block, DISK_SALT, &record);
}

static void batch_seed(struct random *random, struct buffer *buffer)
{
	uint8_t data[RAFTLOG_BATCH_BYTES] = {0};
	struct raftlog_batch_record record = {.segment = 1, .offset = random_next(random), .count = 2};
	raftlog_batch_encode(&record, DISK_SALT, data);
	check(buffer_append(buffer, bytes_of(data, sizeof data)) == ERR_OK);
}

/* As in the log: the size in an entry is checked against the available bytes. */
static void entry_read(struct bytes data)
{
	if (data.size < RAFTLOG_ENTRY_BYTES || !raftlog_entry_is_at(data.data))
		return;
	uint64_t size = raftlog_entry_peek(data.data);
	struct raftlog_entry_record record;
	if (size <= data.size && raftlog_entry_decode(data.data, DISK_SALT, &record) == ERR_OK)
		check(record.payload.size <= data.size);
}

static void entry_seed(struct random *random, struct buffer *buffer)
{
	struct raftlog_entry_record record = {.index = random_next(random), .term = 3, .payload = some_bytes(random)};
	uint8_t *room;
	check(buffer_extend(buffer, raftlog_entry_bytes(record.payload.size), &room) == ERR_OK);
	memset(room, 0, raftlog_entry_bytes(record.payload.size));
	raftlog_entry_encode(&record, DISK_SALT, room);
}

static void attr_read(struct bytes encoded)
{
	struct attr attr, again;
	if (attr_decode(encoded, &attr) != ERR_OK)
		return;
	struct bytes one = attr_encode(&attr, &fuzz_arena);
	check(attr_decode(one, &again) == ERR_OK);
	check(bytes_equal(one, attr_encode(&again, &fuzz_arena)));
	struct attr new = {.mode = S_IFDIR | 0777};
	acl_inherit(&new, &attr, 022, &fuzz_arena);
	acl_follow_mode(&attr, &fuzz_arena);
	acl_permits(&attr, 4, &(struct caller){.uid = 1});
}

static void attr_seed(struct random *random, struct buffer *buffer)
{
	/* u::rw- u:7:rwx g::r-- m::r-- o::--- */
	static const uint8_t list[] = {2, 0, 0, 0, 1, 0, 6,  0, 0, 0, 0, 0, 2, 0, 7,  0, 7, 0, 0, 0, 4, 0,
	                               4, 0, 0, 0, 0, 0, 16, 0, 4, 0, 0, 0, 0, 0, 32, 0, 0, 0, 0, 0, 0, 0};
	struct attr attr = {.mode = 0100644, .uid = 3, .mtime_ns = (int64_t)random_next(random)};
	check(acl_set_access(&attr, bytes_of(list, sizeof list), &fuzz_arena) == ERR_OK);
	check(acl_set_default(&attr, bytes_of(list, sizeof list), &fuzz_arena) == ERR_OK);
	check(buffer_append(buffer, attr_encode(&attr, &fuzz_arena)) == ERR_OK);
}

static void note_read(struct bytes encoded)
{
	struct note note;
	if (note_decode(encoded, &note) == ERR_OK)
		check(note.path.size + note.to.size <= encoded.size);
}

static void note_seed(struct random *random, struct buffer *buffer)
{
	const struct note note = {.kind = NOTE_RENAME,
	                          .mount = random_next(random),
	                          .op = 7,
	                          .path = some_bytes(random),
	                          .to = some_bytes(random)};
	check(note_encode(&note, buffer) == ERR_OK);
}

static void lock_read(struct bytes encoded)
{
	struct lock_record record, again;
	struct kv_record kept = {.key = lock_key(1, 2, &fuzz_arena), .value = encoded, .mod_revision = 3, .lease = 2};
	if (lock_record_decode(&kept, &fuzz_arena, &record) != ERR_OK)
		return;
	kept.value = lock_record_encode(&record, &fuzz_arena);
	check(lock_record_decode(&kept, &fuzz_arena, &again) == ERR_OK);
	check(lock_set_equal(&record.set, &again.set));
}

static void lock_seed(struct random *random, struct buffer *buffer)
{
	struct lock_record record = {.member = random_next(random), .path = some_bytes(random)};
	struct lock lock = {
	    .owner = {.number = random_next(random), .kind = LOCK_RANGE}, .mode = LOCK_SHARED, .last = 9};
	lock_set_add(&record.set, &lock, &fuzz_arena);
	lock.wait = random_next(random);
	lock_set_add(&record.set, &lock, &fuzz_arena);
	check(buffer_append(buffer, lock_record_encode(&record, &fuzz_arena)) == ERR_OK);
}

const struct fuzz_row fuzz_rows[] = {
    {state_read, state_seed},         {record_read, record_seed}, {change_read, change_seed},
    {directory_read, directory_seed}, {member_read, member_seed}, {session_read, session_seed},
    {outcome_read, outcome_seed},     {lease_read, lease_seed},   {alarm_read, alarm_seed},
    {identity_read, identity_seed},   {header_read, header_seed}, {batch_read, batch_seed},
    {entry_read, entry_seed},         {attr_read, attr_seed},     {note_read, note_seed},
    {lock_read, lock_seed},           {names_read, names_seed},   {commit_read, commit_seed},
    {account_read, account_seed},
};

const size_t fuzz_row_count = sizeof fuzz_rows / sizeof *fuzz_rows;
