/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/ledger/ledger.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/check.h"
#include "base/log.h"
#include "base/map.h"
#include "base/memory.h"
#include "fs/ledger/layout.h"
#include "fs/options.h"

enum {
	LEDGER_FIRST_SLOT = LEDGER_PREAMBLE_BYTES + sizeof(struct ledger_header),
	LEDGER_GROWTH_BYTES = 64 << 10,
	LEDGER_GROWTH_PART = 8, /* The file also grows by this fraction of its size. */
};

struct ledger {
	int fd;
	pthread_mutex_t mutex; /* Protects the rest, and all entries. */
	uint8_t *memory;       /* The mapped file. It moves when the file grows. */
	size_t size;
	bool is_final;         /* The file is frozen or abandoned, and does not change any more. */
	uint64_t version;      /* The newest version of any record, without SLOT_DEFERRED. */
	struct map free_lists; /* For each size of slots, a pointer to the offset of the first free one. */
	unsigned transactions; /* How many are open. */
	size_t *replaced;      /* The offsets of the slots that stay valid until the transactions end. */
	size_t replaced_count, replaced_capacity;
};

static struct ledger_header *ledger_header(const struct ledger *ledger)
{
	return (void *)(ledger->memory + LEDGER_PREAMBLE_BYTES);
}

static struct slot *slot_at(const struct ledger *ledger, size_t offset)
{
	return (void *)(ledger->memory + offset);
}

/* The pages are allocated here, because a lack of memory at their first use would raise SIGBUS. */
static bool ledger_grow(struct ledger *ledger, size_t needed)
{
	size_t size = needed + needed / LEDGER_GROWTH_PART + LEDGER_GROWTH_BYTES;
	if (size > UINT32_MAX) /* An entry has 32 bits for its offset, which is enough for 30 million inodes. */
		errno = EFBIG;
	bool has_room =
	    size <= UINT32_MAX && ledger->fd >= 0 &&
	    TEMP_FAILURE_RETRY(fallocate(ledger->fd, 0, (off_t)ledger->size, (off_t)(size - ledger->size))) == 0;
	void *memory = has_room ? mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, ledger->fd, 0) : MAP_FAILED;
	if (memory == MAP_FAILED) {
		log_warn("crash_recovery_off",
		         "reason=\"%s\" consequence=\"a crash of the daemon would end the mount\" "
		         "remedy=\"free some memory, and reload etcfsd\"",
		         strerror(errno));
		return false;
	}
	if (ledger->memory != NULL)
		munmap(ledger->memory, ledger->size);
	ledger->memory = memory;
	ledger->size = size;
	return true;
}

struct ledger *ledger_new(void)
{
	struct ledger *ledger = memory_new(sizeof *ledger);
	pthread_mutex_init(&ledger->mutex, NULL);
	ledger->fd = memfd_create("etcfs-ledger", MFD_CLOEXEC);
	if (!ledger_grow(ledger, LEDGER_FIRST_SLOT)) {
		ledger_free(ledger);
		return NULL;
	}
	ledger_header(ledger)->magic = LEDGER_MAGIC;
	return ledger;
}

void ledger_free(struct ledger *ledger)
{
	if (ledger == NULL)
		return;
	if (ledger->memory != NULL)
		munmap(ledger->memory, ledger->size);
	if (ledger->fd >= 0)
		close(ledger->fd);
	map_free_values(&ledger->free_lists);
	free(ledger->replaced);
	pthread_mutex_destroy(&ledger->mutex);
	free(ledger);
}

int ledger_share(struct ledger *ledger, struct bytes preamble)
{
	if (ledger == NULL)
		return -1;
	check(preamble.size <= LEDGER_PREAMBLE_BYTES);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&ledger->mutex);
	memcpy(ledger->memory, preamble.data, preamble.size);
	return ledger->fd;
}

static void ledger_abandon_locked(struct ledger *ledger)
{
	if (!ledger->is_final)
		ledger_header(ledger)->magic = 0;
	ledger->is_final = true;
}

void ledger_freeze(struct ledger *ledger)
{
	if (ledger == NULL)
		return;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&ledger->mutex);
	ledger->is_final = true;
}

void ledger_abandon(struct ledger *ledger)
{
	if (ledger == NULL)
		return;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&ledger->mutex);
	ledger_abandon_locked(ledger);
}

/* ---- slots ---- */

static size_t *slot_free_list(struct ledger *ledger, size_t length)
{
	size_t *first = map_find(&ledger->free_lists, slot_size(length));
	if (first == NULL) {
		first = memory_new(sizeof *first);
		map_set(&ledger->free_lists, slot_size(length), first);
	}
	return first;
}

static void slot_free(struct ledger *ledger, size_t offset)
{
	struct slot *slot = slot_at(ledger, offset);
	size_t *first = slot_free_list(ledger, slot->length);
	slot->check = SLOT_FREE;
	atomic_signal_fence(memory_order_seq_cst); /* a crash must not find the id changed in a valid slot */
	slot->id = *first;
	*first = offset;
}

/* Returns the offset of a free slot, or 0 if there is no room. */
static size_t slot_take(struct ledger *ledger, size_t length)
{
	size_t *first = slot_free_list(ledger, length);
	if (*first == 0) {
		size_t end = LEDGER_FIRST_SLOT + ledger_header(ledger)->slot_bytes, size = slot_size(length);
		if (end + size > ledger->size && !ledger_grow(ledger, end + size))
			return 0;
		slot_at(ledger, end)->length = (uint32_t)length;
		slot_free(ledger, end);
		ledger_header(ledger)->slot_bytes += size;
	}
	size_t offset = *first;
	*first = slot_at(ledger, offset)->id;
	return offset;
}

static void slot_free_later(struct ledger *ledger, size_t offset)
{
	if (ledger->replaced_count == ledger->replaced_capacity) {
		ledger->replaced_capacity = 2 * ledger->replaced_capacity + 1;
		ledger->replaced = memory_resize(ledger->replaced, ledger->replaced_capacity, sizeof *ledger->replaced);
	}
	ledger->replaced[ledger->replaced_count++] = offset;
}

/* ---- records ---- */

/* `deferral` is SLOT_DEFERRED or 0. */
static void ledger_write(struct ledger *ledger, struct ledger_entry *entry, const Ledger__Record *record,
                         unsigned deferral)
{
	size_t length = ledger__record__get_packed_size(record);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&ledger->mutex);
	size_t old = entry->offset, offset = ledger->is_final ? 0 : slot_take(ledger, length);
	if (offset == 0) {
		ledger_abandon_locked(ledger);
		return;
	}
	struct slot *slot = slot_at(ledger, offset);
	ledger->version += 2;
	slot->length = (uint32_t)length;
	slot->id = old != 0 ? slot_at(ledger, old)->id : ledger->version;
	slot->version = ledger->version | (ledger->transactions != 0 ? deferral : 0);
	ledger__record__pack(record, (uint8_t *)(slot + 1));
	slot->check = slot_check(slot, length);
	entry->offset = (uint32_t)offset;
	if (old != 0 && slot->version & SLOT_DEFERRED)
		slot_free_later(ledger, old);
	else if (old != 0)
		slot_free(ledger, old);
}

void ledger_put(struct ledger *ledger, struct ledger_entry *entry, const Ledger__Record *record)
{
	if (ledger != NULL)
		ledger_write(ledger, entry, record, 0);
}

void ledger_put_deferred(struct ledger *ledger, struct ledger_entry *entry, const Ledger__Record *record)
{
	if (ledger != NULL)
		ledger_write(ledger, entry, record, SLOT_DEFERRED);
}

void ledger_remove(struct ledger *ledger, struct ledger_entry *entry)
{
	if (ledger == NULL)
		return;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&ledger->mutex);
	if (entry->offset != 0 && !ledger->is_final)
		slot_free(ledger, entry->offset);
	entry->offset = 0;
}

void ledger_begin(struct ledger *ledger)
{
	if (ledger == NULL)
		return;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&ledger->mutex);
	ledger->transactions++;
}

void ledger_end(struct ledger *ledger)
{
	if (ledger == NULL)
		return;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&ledger->mutex);
	check(ledger->transactions != 0);
	if (--ledger->transactions != 0)
		return;
	ledger_header(ledger)->committed = ledger->version | SLOT_DEFERRED;
	while (ledger->replaced_count != 0)
		slot_free(ledger, ledger->replaced[--ledger->replaced_count]);
}
