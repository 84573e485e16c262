/* SPDX-License-Identifier: Apache-2.0 */
#include "api/control/shape.h"

#include <inttypes.h>
#include <string.h>

#include "api/rollout/edits.h"
#include "base/calendar.h"
#include "base/proto.h"
#include "store/object/records.h"

char *shape_id(uint64_t id, struct arena *arena)
{
	return id != 0 ? arena_format(arena, "%" PRIx64, id) : shape_string(NULL, arena);
}

char *shape_string(const char *text, struct arena *arena)
{
	return arena_dup_string(arena, bytes_of_string(text != NULL ? text : ""));
}

char *shape_time(int64_t time_ns, struct arena *arena)
{
	return shape_string(time_ns > 0 ? calendar_rfc3339(time_ns, 9).text : NULL, arena);
}

Etcfs__Control__Record *shape_record(const struct kv_record *record, enum shape_values values, struct arena *arena)
{
	Etcfs__Control__Record *message = arena_take(arena, sizeof *message);
	bool has_value = values == SHAPE_WITH_VALUES && !record->is_gone;
	*message = (Etcfs__Control__Record){
	    .base = PROTO_BASE(etcfs__control__record),
	    .key = proto_data(record->key),
	    .value = proto_data(has_value ? record->value : BYTES_NONE),
	    .size = record->value.size,
	    .value_left_out = !has_value,
	    .create_revision = record->create_revision,
	    .mod_revision = record->mod_revision,
	    .version = record->version,
	    .lease = record->lease,
	    .id = shape_id(record->id, arena),
	    .time = shape_time(record->time_ns, arena),
	};
	return message;
}

Etcfs__Control__Event *shape_event(const struct kv_event *event, enum shape_values values, struct arena *arena)
{
	Etcfs__Control__Event *message = arena_take(arena, sizeof *message);
	bool put = event->type == KV_EVENT_PUT;
	*message = (Etcfs__Control__Event){
	    .base = PROTO_BASE(etcfs__control__event),
	    .type = put ? ETCFS__CONTROL__EVENT_TYPE__put : ETCFS__CONTROL__EVENT_TYPE__delete,
	    .created = put && event->record.create_revision == event->record.mod_revision,
	    .record = shape_record(&event->record, values, arena),
	};
	return message;
}

char *shape_member(struct kv_view *view, uint64_t member, struct arena *arena)
{
	const char *name = edits_name_member(view, member, arena);
	return name != NULL ? shape_string(name, arena) : shape_id(member, arena);
}

static Etcfs__Control__Author *shape_author(const struct kv_author *author, struct arena *arena)
{
	if (!author->is_known)
		return NULL;
	Etcfs__Control__Author *message = arena_take(arena, sizeof *message);
	*message = (Etcfs__Control__Author){
	    .base = PROTO_BASE(etcfs__control__author),
	    .name = arena_dup_string(arena, author->name),
	    .uid = author->uid,
	};
	return message;
}

/* A member proposes the changes of its observers' records. The only other change of a record is its deletion. */
static char *shape_node(struct kv_view *view, const struct kv_change *change, struct bytes key, struct arena *arena)
{
	struct bytes machine = recorded_machine(key);
	struct kv_record directory;
	if (machine.size != 0 &&
	    kv_look_at(view, records_directory_key(machine, arena), change->revision, arena, &directory) == ERR_OK)
		return arena_dup_string(arena, machine);
	return shape_member(view, change->proposer, arena);
}

Etcfs__Control__Authorship shape_authorship(const struct kv_change *change, struct arena *arena)
{
	/* Only root acts for somebody else. Another user's login is just the name of the account. */
	struct kv_author author = change->author;
	if (author.uid != 0 && author.name.size == 0)
		author.name = bytes_of_string(change->login.name);
	const struct kv_author login = {.is_known = change->login.uid != 0 && author.uid == 0,
	                                .uid = change->login.uid,
	                                .name = bytes_of_string(change->login.name)};
	return (Etcfs__Control__Authorship){.base = PROTO_BASE(etcfs__control__authorship),
	                                    .author = shape_author(&author, arena),
	                                    .login = shape_author(&login, arena)};
}

Etcfs__Control__Change *shape_change(struct kv_view *view, const struct kv_change *change, struct bytes key,
                                     struct arena *arena)
{
	const Etcfs__Control__Authorship users = shape_authorship(change, arena);
	Etcfs__Control__Change *message = arena_take(arena, sizeof *message);
	*message = (Etcfs__Control__Change){
	    .base = PROTO_BASE(etcfs__control__change),
	    .revision = change->revision,
	    .time = shape_time(change->time_ns, arena),
	    .node = shape_node(view, change, key, arena),
	    .event_count = change->event_count,
	    .author = users.author,
	    .login = users.login,
	};
	return message;
}

Etcfs__Control__Profile *shape_profile(const struct profile *profile, struct arena *arena)
{
	Etcfs__Control__Profile *message = arena_take(arena, sizeof *message);
	*message = (Etcfs__Control__Profile){
	    .base = PROTO_BASE(etcfs__control__profile),
	    .name = shape_string(profile->name, arena),
	    .paths = arena_zero(arena, profile->path_count + 1, sizeof *message->paths),
	    .n_paths = profile->path_count,
	    .revision = profile->revision,
	    .record = profile->records_max,
	};
	for (size_t at = 0; at < profile->path_count; at++)
		message->paths[at] = proto_data(arena_dup(arena, profile->paths[at]));
	return message;
}
