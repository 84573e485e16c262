/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Changes of the members during all other faults: additions by claim (the new node starts once it has its id, like a
 * joining node), replacements, removals, promotions, demotions, new addresses, and new leaders. Each is requested at
 * any node, and repeated until there is an answer.
 *
 *  1. A change that was answered as done is in the committed configuration, until somebody changes it again.
 *  2. A removed member is in no later configuration, and no id is used twice.
 *  3. A member reported as the leader has led since the request. Its address is the last one that was set.
 */
#pragma once

#include <stdbool.h>

#include "store/kv.h"

void members_begin(void);
void members_change(void);           /* one more, if there is room */
void members_crashed(unsigned node); /* its requests get no answer */
void members_retire(void);           /* stops removed members for good, now or later */
bool members_may_shrink(void);       /* a request under way may take a vote away */
/* An initial member that has never taken part, and has lost those who could confirm that (replica/member/standing.h).
 * It waits until an administrator replaces it. */
bool members_is_stranded(unsigned node);
void members_check_urls(struct kv_view *view); /* for a node that is up to date */
bool members_settled(void);                    /* nothing is under way */
