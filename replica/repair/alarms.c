/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The alarms that no change of the store ends: the quota's alarm, after the quota was raised, and the alarm about a
 * member whose state differs from the others'.
 */
#include "replica/repair/repair.h"

static bool alarms_have(const struct kv_alarm_list *alarms, uint64_t member, enum kv_alarm_kind kind)
{
	for (size_t i = 0; i < alarms->count; i++)
		if (alarms->alarms[i].member == member && alarms->alarms[i].kind == kind)
			return true;
	return false;
}

static void alarms_clear(struct replica *replica, const struct kv_alarm *alarm)
{
	const struct kv_command command = {
	    .kind = KV_COMMAND_ALARM,
	    .alarm = {.action = KV_ALARM_CLEAR, .kind = alarm->kind, .member = alarm->member}};
	replica_propose_internal(replica, &replica->repair->alarm, &command);
}

/* Clears quota alarms that were raised for a smaller quota than the present one: a member clears its own, and the
 * leader those of all. */
static void alarms_outgrow(struct replica *replica, const struct kv_alarm_list *alarms, bool leads)
{
	uint64_t quota = replica->options.quota_bytes;
	for (size_t i = 0; i < alarms->count; i++) {
		const struct kv_alarm *alarm = &alarms->alarms[i];
		if (alarm->by_itself && alarm->kind == KV_ALARM_NOSPACE &&
		    (leads || alarm->member == replica->identity.member) &&
		    (quota == 0 || quota > (uint64_t)alarm->quota))
			alarms_clear(replica, alarm);
	}
}

static void alarms_accuse(struct replica *replica, const struct kv_alarm_list *alarms, struct arena *arena)
{
	uint64_t *members = NULL, index = 0;
	size_t count = replica_members(replica, arena, &members);
	for (size_t i = 0; i < count; i++) {
		if (members[i] == replica->identity.member || alarms_have(alarms, members[i], KV_ALARM_CORRUPT) ||
		    !replica_contradicts(replica, members[i], arena, &index))
			continue;
		const struct kv_command command = {
		    .kind = KV_COMMAND_ALARM,
		    .alarm = {
		        .action = KV_ALARM_RAISE, .kind = KV_ALARM_CORRUPT, .member = members[i], .by_itself = true}};
		replica_propose_internal(replica, &replica->repair->alarm, &command);
	}
}

/* The member may be this one: a repaired member can become the leader, and sends itself no report. */
static bool alarms_know_sum(struct replica *replica, uint64_t member, struct arena *arena)
{
	struct report report;
	if (member == replica->identity.member)
		return audit_comparison(replica, arena).marks.count != 0;
	return reports_find(replica->repair->audit.reports, member, &report) && report.marks.count != 0;
}

/* Clears the alarm of a member that has installed another state and reported its checksum. */
static void alarms_acquit(struct replica *replica, const struct kv_alarm_list *alarms, struct arena *arena)
{
	uint64_t index = 0;
	for (size_t i = 0; i < alarms->count; i++) {
		const struct kv_alarm *alarm = &alarms->alarms[i];
		if (alarm->by_itself && alarm->kind == KV_ALARM_CORRUPT &&
		    alarms_know_sum(replica, alarm->member, arena) &&
		    !replica_contradicts(replica, alarm->member, arena, &index))
			alarms_clear(replica, alarm);
	}
}

void replica_alarms_review(struct replica *replica, struct arena *arena)
{
	struct kv_alarm_list alarms = {0};
	bool leads = atomic_load(&replica->shown.leader) == replica->identity.member;
	if (atomic_load(&replica->differs) || replica_reads_only(replica))
		return;
	struct kv_view *view = kv_view_open(store_kv(replica->store));
	enum err err = kv_alarms(view, arena, &alarms);
	kv_view_close(view);
	if (err != ERR_OK)
		return; /* logged */
	alarms_outgrow(replica, &alarms, leads);
	if (!leads)
		return;
	alarms_accuse(replica, &alarms, arena);
	alarms_acquit(replica, &alarms, arena);
}
