/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/node/listing.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/memory.h"

void listing_init(struct listing *listing)
{
	*listing = (struct listing){0};
	pthread_mutex_init(&listing->mutex, NULL);
}

static void listing_clear_locked(struct listing *listing)
{
	while (listing->part_count != 0)
		ledger_remove(listing->ledger, &listing->parts[--listing->part_count]);
	map_fini(&listing->numbers);
	listing->count = listing->recorded = 0;
	listing->names_size = 0;
}

void listing_fini(struct listing *listing)
{
	listing_clear_locked(listing);
	free(listing->parts);
	free(listing->places);
	free(listing->names);
	pthread_mutex_destroy(&listing->mutex);
}

bool listing_open(struct listing *listing)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&listing->mutex);
	if (listing->readers++ == 0 && listing->count > LISTING_KEPT_MAX)
		listing_clear_locked(listing);
	return listing->count != 0;
}

void listing_close(struct listing *listing)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&listing->mutex);
	check(listing->readers > 0);
	listing->readers--;
}

void listing_rewind(struct listing *listing)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&listing->mutex);
	if (listing->pass > listing->longest_pass)
		listing->longest_pass = listing->pass;
	listing->pass = 0;
	if (listing->count > listing->longest_pass + LISTING_KEPT_MAX)
		listing_clear_locked(listing);
}

size_t listing_size_bytes(struct listing *listing)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&listing->mutex);
	return listing->capacity * sizeof *listing->places + listing->numbers.capacity * sizeof(struct map_slot) +
	       listing->names_capacity + listing->names_size;
}

/* ---- children and their numbers ---- */

/* If another child has the hash, the next free one is used. */
static uint64_t child_hash(struct bytes segment, bool is_directory)
{
	uint64_t hash = hash_bytes(HASH_START ^ is_directory, segment);
	return hash != 0 ? hash : 1;
}

static struct bytes place_segment(const struct listing *listing, const struct listing_place *place)
{
	return bytes_of(listing->names + place->start, place->size);
}

static void listing_reserve(struct listing *listing, size_t size)
{
	if (listing->count == listing->capacity) {
		listing->capacity = listing->capacity ? listing->capacity * 2 : 64;
		listing->places = memory_resize(listing->places, listing->capacity, sizeof *listing->places);
	}
	if (listing->names_size + size > listing->names_capacity) {
		listing->names_capacity = (listing->names_size + size) * 2;
		listing->names = memory_resize(listing->names, listing->names_capacity, 1);
	}
}

size_t listing_number(struct listing *listing, struct bytes segment, bool is_directory)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&listing->mutex);
	listing->pass++;
	uint64_t hash = child_hash(segment, is_directory);
	for (size_t number; (number = (uintptr_t)map_find(&listing->numbers, hash)) != 0;
	     hash = hash != UINT64_MAX ? hash + 1 : 1) {
		const struct listing_place *place = &listing->places[number - LISTING_FIRST];
		if (place->is_directory == is_directory && bytes_equal(place_segment(listing, place), segment))
			return number;
	}
	size_t number = LISTING_FIRST + listing->count;
	listing_reserve(listing, segment.size);
	listing->places[listing->count++] =
	    (struct listing_place){listing->names_size, (uint32_t)segment.size, is_directory};
	if (segment.size != 0)
		memcpy(listing->names + listing->names_size, segment.data, segment.size);
	listing->names_size += segment.size;
	map_set(&listing->numbers, hash, (void *)(uintptr_t)number);
	return number;
}

void listing_record(struct listing *listing, struct ledger *ledger, const Ledger__Listing *owner)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&listing->mutex);
	if (ledger == NULL || listing->recorded == listing->count)
		return;
	AUTO_ARENA struct arena arena = {0};
	Ledger__Listing part = *owner;
	part.n_segments = part.n_are_directories = listing->count - listing->recorded;
	part.segments = arena_zero(&arena, part.n_segments, sizeof *part.segments);
	part.are_directories = arena_zero(&arena, part.n_segments, sizeof *part.are_directories);
	for (size_t i = 0; i < part.n_segments; i++) {
		const struct listing_place *place = &listing->places[listing->recorded++];
		part.segments[i] = proto_data(place_segment(listing, place));
		part.are_directories[i] = place->is_directory;
	}
	struct ledger_entry entry = {0};
	ledger_put(ledger, &entry, LEDGER_RECORD(LISTING, .listing = &part));
	listing->ledger = ledger;
	listing->parts = memory_resize(listing->parts, listing->part_count + 1, sizeof entry);
	listing->parts[listing->part_count++] = entry;
}

bool listing_child(struct listing *listing, size_t number, struct arena *arena, struct bytes *ret_segment,
                   bool *ret_is_directory)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&listing->mutex);
	bool given = number >= LISTING_FIRST && number - LISTING_FIRST < listing->count;
	if (given) {
		const struct listing_place *place = &listing->places[number - LISTING_FIRST];
		*ret_segment = arena_dup(arena, place_segment(listing, place));
		*ret_is_directory = place->is_directory;
	}
	return given;
}
