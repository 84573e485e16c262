/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watches the free space on the disk of the data directory. A leader with a full disk stalls as soon as its log needs
 * another segment, and the others have no leader until they notice. So a node without space leaves leadership and
 * elections to members with space, if there are any. If all disks are full, or no member with space can lead, a node
 * without space may lead.
 */
#include "replica/private.h"

#include <inttypes.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/wait.h"

enum {
	ROOM_BYTES_MIN = 16 << 20,   /* the largest segment of the log: store/raftlog/raftlog.h */
	ROOM_BYTES_PLENTY = 1 << 30, /* it lasts until the next look */
	ROOM_SAVE_BYTES = 2 << 20,   /* of a large save */
	ROOM_LOOK_MS = 1000,
	ROOM_WAIT_MS = 100,   /* between two looks of a write that waits */
	ROOM_SAY_MS = 60000,  /* between two log lines about a disk that stays full */
	ROOM_ALIVE_MS = 3000, /* three statuses of a second each */
	ROOM_HAND_OVER_MS = 5000,
	ROOM_LED_MS = 5000, /* time for the members with space to elect another leader on their own */
};

/* The other voters as candidates for the leadership, according to their reports. */
struct candidates {
	uint64_t with_room, any; /* the most up-to-date ones that are alive, and not stopping; 0: there is none */
	bool some_decline;       /* a voter is stopping, or is alive but has no space */
};

static struct candidates replica_candidates(struct replica *replica, uint64_t now_ns, struct arena *arena)
{
	struct candidates candidates = {0};
	uint64_t *voters = NULL, with_room_index = 0, any_index = 0;
	size_t count = replica_voters(replica, arena, &voters);
	for (size_t i = 0; i < count; i++) {
		struct report report = {0};
		if (voters[i] == replica->identity.member || !reports_find(replica->reports, voters[i], &report))
			continue;
		bool alive = now_ns < report.heard_ns + ROOM_ALIVE_MS * CLOCK_NS_PER_MS;
		candidates.some_decline |= report.is_stopping || (alive && report.disk_full);
		if (!alive || report.is_stopping)
			continue;
		if (candidates.any == 0 || report.last_index > any_index) {
			candidates.any = voters[i];
			any_index = report.last_index;
		}
		if (!report.disk_full && (candidates.with_room == 0 || report.last_index > with_room_index)) {
			candidates.with_room = voters[i];
			with_room_index = report.last_index;
		}
	}
	return candidates;
}

bool replica_find_heir(struct replica *replica, uint64_t *ret_heir)
{
	AUTO_ARENA struct arena arena = {0};
	const struct candidates candidates = replica_candidates(replica, clock_steady_ns(), &arena);
	*ret_heir = candidates.some_decline ? candidates.with_room ?: candidates.any : 0;
	return !candidates.some_decline || *ret_heir != 0;
}

/* Tells the core whether to take part in elections. While a write takes long, the core does not; this uses the same
 * event. */
static void replica_stand(struct replica *replica, enum letter_kind kind)
{
	replica_post(replica, letter_new((struct letter){.kind = kind}));
	replica->driver->stands_back = kind == LETTER_STAND_BACK;
}

static void replica_leave_the_lead(struct replica *replica, uint64_t to, uint64_t now_ns)
{
	if (atomic_load(&replica->shown.leader) != replica->identity.member) {
		replica_stand(replica, LETTER_STAND_BACK);
		return;
	}
	if (now_ns < replica->driver->handed_over_ns + ROOM_HAND_OVER_MS * CLOCK_NS_PER_MS)
		return;
	replica->driver->handed_over_ns = now_ns;
	log_info("handing_over", "to=%016" PRIx64 " reason=\"the disk is full here\"", to);
	replica_transfer(replica, to);
}

static void replica_say_room(struct replica *replica, bool full, uint64_t room, uint64_t now_ns)
{
	bool changed = atomic_exchange(&replica->disk_full, full) != full;
	if (full && (changed || now_ns >= replica->driver->room_said_ns + ROOM_SAY_MS * CLOCK_NS_PER_MS)) {
		replica->driver->room_said_ns = now_ns;
		log_warn("disk_full",
		         "path=%s free_bytes=%" PRIu64 " remedy=\"free up space on this disk; no data has been lost\"",
		         replica->options.data_directory, room);
	} else if (!full && changed) {
		log_info("disk_has_room", "path=%s free_bytes=%" PRIu64, replica->options.data_directory, room);
	}
}

/* True if any member led a moment ago. A member with space may be unable to lead: it lacks entries, or is damaged. */
static bool replica_is_led(struct replica *replica, uint64_t now_ns)
{
	if (atomic_load(&replica->shown.leader) != 0)
		replica->driver->led_ns = now_ns;
	return replica->driver->led_ns != 0 && now_ns < replica->driver->led_ns + ROOM_LED_MS * CLOCK_NS_PER_MS;
}

/* A log that waits for room stalls this member. */
bool replica_disk_takes(struct replica *replica, uint64_t put_bytes)
{
	return put_bytes == 0 || atomic_load(&replica->driver->disk_has_plenty) ||
	       (raftlog_has_room(replica->log, put_bytes) && store_has_room(replica->store, put_bytes));
}

/* By the clock of base/clock.h, which the simulator replaces. */
static void room_pause(void)
{
	pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
	pthread_cond_t never;
	wait_cond_init(&never);
	pthread_mutex_lock(&mutex);
	wait_until(&never, &mutex, clock_steady_ns() + ROOM_WAIT_MS * CLOCK_NS_PER_MS);
	pthread_mutex_unlock(&mutex);
	pthread_cond_destroy(&never);
}

/* Also if there seems to be room, it waits for a second: a quota does not show. */
bool replica_wait_for_room(void *argument, uint64_t bytes)
{
	struct replica *replica = argument;
	atomic_store(&replica->log_waits, true);
	uint64_t again_ns = clock_steady_ns() + ROOM_LOOK_MS * CLOCK_NS_PER_MS;
	while (atomic_load(&replica->running) &&
	       (clock_steady_ns() < again_ns || file_room(replica->options.data_directory) < bytes))
		room_pause();
	atomic_store(&replica->log_waits, false);
	return atomic_load(&replica->running);
}

void replica_room_review(struct replica *replica, uint64_t now_ns, struct arena *arena)
{
	if (now_ns < replica->driver->room_looked_ns + ROOM_LOOK_MS * CLOCK_NS_PER_MS)
		return;
	replica->driver->room_looked_ns = now_ns;
	uint64_t room = file_room(replica->options.data_directory);
	bool full = room < ROOM_BYTES_MIN || atomic_load(&replica->log_waits) ||
	            !store_has_room(replica->store, ROOM_SAVE_BYTES);
	atomic_store(&replica->driver->disk_has_plenty, !full && room >= ROOM_BYTES_PLENTY);
	replica_say_room(replica, full, room, now_ns);
	uint64_t other =
	    full && replica_is_led(replica, now_ns) ? replica_candidates(replica, now_ns, arena).with_room : 0;
	if (other != 0)
		replica_leave_the_lead(replica, other, now_ns);
	else if (replica->driver->stands_back)
		replica_stand(replica, LETTER_STAND);
}
