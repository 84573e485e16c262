/* SPDX-License-Identifier: Apache-2.0 */
/* Makes messages of the control protocol from records and changes of the store. All results are in the arena. */
#pragma once

#include "api/control/control.h"
#include "store/kv.h"
#include "store/object/profile.h"

char *shape_id(uint64_t id, struct arena *arena);          /* hexadecimal; "" for 0 */
char *shape_time(int64_t time_ns, struct arena *arena);    /* RFC 3339, UTC; "" for 0 */
char *shape_string(const char *text, struct arena *arena); /* "" for NULL */

/* The member's name, or its id if it is no member any more. */
char *shape_member(struct kv_view *view, uint64_t member, struct arena *arena);

enum shape_values { SHAPE_WITH_VALUES, SHAPE_WITHOUT_VALUES };

/* Borrows key and value of the record. */
Etcfs__Control__Record *shape_record(const struct kv_record *record, enum shape_values values, struct arena *arena);
/* Borrows the record. */
Etcfs__Control__Event *shape_event(const struct kv_event *event, enum shape_values values, struct arena *arena);
Etcfs__Control__Authorship shape_authorship(const struct kv_change *change, struct arena *arena);
/* Without events. The view gives the name of the proposer. */
/* `key` is one of the keys that it has changed. */
Etcfs__Control__Change *shape_change(struct kv_view *view, const struct kv_change *change, struct bytes key,
                                     struct arena *arena);
/* With copies of its name and paths. */
Etcfs__Control__Profile *shape_profile(const struct profile *profile, struct arena *arena);
