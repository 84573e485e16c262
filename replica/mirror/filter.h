/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which bytes of the store leave for an observer. It gets:
 *  1. the records at and below the paths of its profile;
 *  2. for each directory above these paths, a record with its mode, owner, times and access control list. This record
 *     exists even if the directory does not, so it tells nothing of the other names there. Of the attributes of
 *     etcfs sync, it has the owner's name and the removals of the profile's own paths;
 *  3. the marks of top directories among all these, on which permissions depend (enum kv_top);
 *  4. its own profile; a relay also gets the profiles that its own covers;
 *  5. the note of a change if its paths are in the profile, and the message if all its keys are.
 */
#pragma once

#include "store/object/profile.h"

struct filter {
	struct profile profile;
	bool is_relay;
};

/* Rules 1, 3 and 4. */
bool filter_passes(const struct filter *filter, const struct kv_record *record, struct arena *arena);
/* Rule 2. `marker` has only its key and mod_revision if the directory has no record. */
struct kv_record filter_above(const struct filter *filter, const struct kv_record *marker, struct arena *arena);
/* Makes the result of kv_changes_event() the event for the observer, with its record. ERR_NOT_FOUND: it gets none.
 * ERR_COMPACTED: the value is gone. */
enum err filter_event(const struct filter *filter, struct kv_changes *changes, struct arena *arena,
                      struct kv_event *event);
/* Rule 5. `inside_count`: of its events that fall under rule 1. */
struct kv_change filter_change(const struct filter *filter, const struct kv_change *change, size_t inside_count);
