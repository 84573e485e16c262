/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The voters' addresses, as a member last announced them. DATA/voters keeps them across restarts, together with a
 * checksum of the --observe option: if an administrator points the observer elsewhere, it forgets them.
 */
#include "base/crc32c.h"
#include "base/cursor.h"
#include "base/file.h"
#include "replica/observer/observer.h"
#include "replica/upstream/upstream.h"

enum { LEARNED_BYTES_MAX = 16 << 10, LEARNED_FILE_MODE = 0600 };

static const char *learned_path(const struct replica *replica, struct arena *arena)
{
	return arena_format(arena, "%s/voters", replica->options.data_directory);
}

static uint32_t learned_checksum(const struct replica *replica, struct bytes body, struct arena *arena)
{
	const struct replica_feed *feed = &replica->options.feed;
	uint32_t crc = 0;
	for (size_t at = 0; at < feed->upstream_count; at++)
		crc = crc32c(crc, bytes_of_string(feed_url_text(&feed->upstreams[at], arena)));
	return crc32c(crc, body);
}

void observer_load_voters(struct replica *replica)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes content;
	buffer_init(&replica->observer->voters, LEARNED_BYTES_MAX);
	if (file_read(learned_path(replica, &arena), LEARNED_BYTES_MAX, &arena, &content) != ERR_OK ||
	    content.size < sizeof(uint32_t))
		return;
	struct cursor cursor = cursor_over(content);
	struct bytes body = bytes_from(content, sizeof(uint32_t));
	if (cursor_u32(&cursor) == learned_checksum(replica, body, &arena))
		buffer_put(&replica->observer->voters, body);
	observer_use_voters(replica);
}

/* Only members send these notices. One from a relay is ignored, because a relay may not redirect its observers. */
void observer_heard_voters(struct replica *replica, struct bytes body)
{
	AUTO_ARENA struct arena arena = {0};
	struct buffer *voters = &replica->observer->voters;
	if (bytes_equal(body, buffer_bytes(voters)) || body.size > LEARNED_BYTES_MAX - sizeof(uint32_t) ||
	    feed_client_status(replica->upstream->client).upstream.subject.is_relay)
		return;
	buffer_clear(voters);
	buffer_put(voters, body);
	AUTO_BUFFER struct buffer content;
	buffer_init(&content, LEARNED_BYTES_MAX);
	buffer_put_u32(&content, learned_checksum(replica, body, &arena));
	buffer_put(&content, body);
	enum err err = file_replace(learned_path(replica, &arena), buffer_bytes(&content), LEARNED_FILE_MODE);
	(void)err; /* logged; the addresses are still used until the next restart */
}

void observer_use_voters(struct replica *replica)
{
	AUTO_ARENA struct arena arena = {0};
	const struct feed_voters voters = feed_voters_decode(buffer_bytes(&replica->observer->voters), &arena);
	feed_client_set_voters(replica->upstream->client, &voters);
}
