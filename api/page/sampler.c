/* SPDX-License-Identifier: Apache-2.0 */
/* Samples the replica's status for the page. */
#include <stdlib.h>

#include "api/page/page.h"
#include "base/clock.h"
#include "base/container.h"
#include "base/memory.h"

enum { SAMPLER_EVERY_MS = 1000 }; /* as often as members report */

struct sampler {
	struct replica *replica;
	struct ticks *ticks;
	struct tick tick;
	struct hour hour;
};

static struct replica_status sampler_sample(struct sampler *sampler, struct arena *arena)
{
	struct replica_status status;
	replica_status(sampler->replica, arena, &status);
	const struct hour_sample sample = hour_sample_of(&status, clock_steady_ns());
	hour_add(&sampler->hour, &sample);
	return status;
}

static void sampler_tick(struct tick *tick, uint64_t now_ns)
{
	struct sampler *sampler = CONTAINER_OF(tick, struct sampler, tick);
	AUTO_ARENA struct arena arena = {0};
	sampler_sample(sampler, &arena);
	ticks_add_at(sampler->ticks, tick, now_ns + SAMPLER_EVERY_MS * CLOCK_NS_PER_MS);
}

struct sampler *sampler_new(struct replica *replica, struct ticks *ticks)
{
	struct sampler *sampler = memory_new(sizeof *sampler);
	*sampler = (struct sampler){.replica = replica, .ticks = ticks, .tick.run = sampler_tick};
	if (!replica_is_observer(replica)) /* its page has no graphs */
		ticks_add_at(ticks, &sampler->tick, clock_steady_ns());
	return sampler;
}

void sampler_free(struct sampler *sampler)
{
	if (sampler == NULL)
		return;
	if (!replica_is_observer(sampler->replica))
		ticks_remove(sampler->ticks, &sampler->tick);
	free(sampler);
}

enum err sampler_write_page(struct sampler *sampler, struct buffer *buffer)
{
	AUTO_ARENA struct arena arena = {0};
	const struct replica_status status = sampler_sample(sampler, &arena);
	const struct findings findings = findings_of(&status, &arena);
	return page_write(&status, &findings, &sampler->hour, buffer);
}
