/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules of the feed's simulator. A machine is excused while it does not run, or its zone is cut off.
 *
 *   order, profile, transfers   each sink gets every change of its profile, in order, once, and no other
 *   latency    99 % of the changes reach an observer within a second, apart from those that came while it was excused
 *   progress   none of them takes more than six seconds
 *   failover   an observer is without a working upstream for at most two seconds, if it can reach one
 *   age        no machine claims to be more than a second fresher than it is; without faults, each claims to be fresh
 *   loop       relays follow each other in a circle for at most two seconds
 *   zones      without faults, each relay follows the member of its zone, and 99 % of the observers a relay of theirs
 *   spread     the relays have about as many observers each
 *   calm       observers that are spread stay where they are
 */
#pragma once

#include "tests/sim/feed_site.h"

void feed_checker_applied(const struct machine *machine, int64_t before);
void feed_checker_aged(const struct machine *machine);
void feed_checker_attached(struct machine *machine);
/* Call it often. A failover counts from the last call before the loss. */
void feed_checker_sample(void);

void feed_checker_expect_zones(void);
void feed_checker_expect_spread(unsigned tolerance_percent);
/* Also prints the figures. */
void feed_checker_expect_latency(void);
void feed_checker_expect_complete(void);
uint64_t feed_checker_attachments(void);
