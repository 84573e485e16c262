/* SPDX-License-Identifier: Apache-2.0 */
/* Collects what all members and observers report about the path of a plan, as the input for api/rollout/stages.h. */
#pragma once

#include "api/rollout/layouts.h"
#include "api/rollout/stages.h"
#include "replica/replica.h"

struct survey {
	const struct replica_status *status;
	struct kv *kv;
	/* Calls a method of the control protocol. ret_response is the address of a pointer to its response. */
	enum err (*call)(void *argument, const char *method, const ProtobufCMessage *request, struct arena *arena,
	                 void *ret_response);
	void *argument;
	struct arena *arena;
	Etcfs__Control__Plan plan; /* a copy, whose layouts the survey updates */
	bool has_new_layouts;

	struct stages_machine *machines; /* in the order of preference */
	struct layout_source *sources;   /* the same machines, in any order */
	size_t count;
	struct surveyed_key *keys; /* of held files; many machines usually hold the same ones */
	size_t key_count;
};

/* The machines answer each question once, after they have applied the revision. */
enum err survey_run(struct survey *survey, uint64_t question, int64_t revision);
