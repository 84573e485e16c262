/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/history_meter.h"

#include <string.h>
#include <sys/param.h>

static void meter_drop_oldest(struct history_meter *meter)
{
	meter->bytes -= meter->spans[0].bytes;
	meter->count--;
	memmove(meter->spans, meter->spans + 1, meter->count * sizeof *meter->spans);
}

static void meter_skip(struct history_meter *meter, int64_t revision)
{
	while (meter->count != 0 && meter->spans[0].last <= revision)
		meter_drop_oldest(meter);
	meter->measured = MAX(meter->measured, revision);
}

/* All spans but the newest are full, so at most METER_SPANS of them fit the limit. */
static void meter_add(struct history_meter *meter, int64_t revision, uint64_t bytes)
{
	if (meter->count == 0 || meter->spans[meter->count - 1].bytes > meter->bytes_max / METER_SPANS)
		meter->spans[meter->count++] = (struct meter_span){0};
	meter->spans[meter->count - 1].last = meter->measured = revision;
	meter->spans[meter->count - 1].bytes += bytes;
	meter->bytes += bytes;
	while (meter->bytes > meter->bytes_max) {
		meter->excess = MAX(meter->excess, meter->spans[0].last);
		meter_drop_oldest(meter);
	}
}

/* Returns the number of events that were read. A change that cannot be read is logged, and counts as a small one. */
static size_t meter_count_next(struct history_meter *meter, struct kv_changes *changes)
{
	struct kv_change change;
	uint64_t bytes = 0;
	int64_t revision = meter->measured + 1;
	enum err err = kv_changes_from(changes, revision, &change);
	if (err == ERR_OK)
		err = kv_changes_measure(changes, &change, &bytes);
	meter_add(meter, revision, MAX(bytes, METER_CHANGE_BYTES_MIN));
	return err == ERR_OK ? MAX(change.event_count, 1) : METER_STEP_EVENTS;
}

void history_meter_step(struct history_meter *meter, struct kv_view *view, int64_t until)
{
	/* Older changes cannot fit however small they are, so a busy client does not outrun the meter. */
	int64_t too_many = until - (int64_t)(meter->bytes_max / METER_CHANGE_BYTES_MIN);
	meter->excess = MAX(meter->excess, too_many);
	meter_skip(meter, MAX(MAX(kv_view_compacted(view), 1), too_many));
	if (meter->measured >= until)
		return;
	struct kv_changes *changes = kv_changes_open(view);
	for (size_t events = 0; events < METER_STEP_EVENTS && meter->measured < until;)
		events += meter_count_next(meter, changes);
	kv_changes_close(changes);
}
