/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules of a staged rollout, as pure functions: which machines may install the files of a path, and what the
 * coordinator does next. The cluster stores every change immediately; only its installation in /etc is staged.
 *
 *     idle -- the files differ from `good` --> running <--> approval
 *       ^                                       |  |           |
 *       |-- the last stage has passed ----------'  |           |
 *       |-- revert: a failure or a timeout --------+-----------'
 *       '-- abort, promote --all ---- stopped <----' the same, without the right or the means to revert;
 *                                                    or no machine of the stage can pass
 *
 * A stage has a number of *places*. The coordinator gives a machine a place by naming it in the plan. Another change
 * begins again at the first stage, in any phase. The machines that had places in earlier rollouts that never finished
 * are *exposed*. They fill the stages first, so that repeated attempts do not harm one machine after another.
 *
 * Invariants:
 *  1. A machine installs only files whose hash is `good`, or is `trying` while the machine is part of a stage. So
 *     nothing spreads without a coordinator.
 *  2. All progress is in the plan. A coordinator remembers only timers, and its successor starts them again.
 *  3. A decision is stored only if the plan and the files are still those on which it was based (stages_may_store()).
 *  4. A revert never changes `good`. Any difference that it leaves is staged as a new change.
 *  5. A machine keeps its place whatever happens to it, and the next stage begins only after a machine has passed.
 *  6. Only an administrator lets a change pass a stage that asks. Otherwise it is reverted, even if it has stopped.
 *     The exception is an edit that an outage has already kept in effect for longer than the approval timeout.
 */
#pragma once

#include "api/control/control.h"

enum {
	STAGES_MAX = 8,
	STAGES_NAMES_MAX = 1000,    /* new machines in one stage: every observer of the path receives their names */
	STAGES_ANSWERS_MS = 3000,   /* for the answers of all machines, before some of them are chosen */
	STAGES_GAP_MS = 5000,       /* the timers count no more than this between two steps */
	STAGES_SLACK_MS = 30 * 1000 /* beyond the deadlines, before a rollout is overdue */
};

/* What a machine says about the change that is being tried. In ascending order of importance. */
enum standing {
	STANDING_ABSENT,  /* it has not opted in */
	STANDING_PASSED,  /* it has the change, and works */
	STANDING_STANDBY, /* its service was stopped before the change */
	STANDING_WAITING, /* for its stage */
	STANDING_HOLDING, /* the same, but files that are no part of the change are on hold */
	STANDING_AILING,  /* the same, but it has a problem that only the change could repair */
	STANDING_UNFIT,   /* it is not waiting for its stage, and a local problem keeps it from passing or failing */
	STANDING_PAUSED,
	STANDING_BUSY, /* it is installing the change, is not ready to test it, or has not answered yet */
	STANDING_SILENT,
	STANDING_FAILED,
};

struct stages_machine {
	const char *name;
	bool is_trusted; /* it is a member that may write */
	enum standing standing;
	const char *reason; /* of a failure */
	bool has_output;
	bool has_recovered;   /* it has been healthy since the last attempt */
	bool has_outage_edit; /* the change includes its edit, as in Plan.has_outage_edit */
	const char *label;    /* for people; NULL: the name */
};
struct stages_change {
	const Etcfs__Control__Plan *plan;
	/* Whether the change that the plan is trying may include this key, or one below it. */
	bool (*includes)(void *argument, struct bytes key);
	void *argument;
};
/* The machine's standing by its report, which is NULL if none has come. Borrows from the arguments. */
struct stages_machine stages_judge(const struct stages_change *change, const char *name, bool is_trusted,
                                   const Etcfs__Control__MachineReport *report);

/* Begins as {0}. */
struct stages_timers {
	int64_t revision; /* of the plan: each change of it starts the timers again */
	uint64_t last_ms, waited_ms, baked_ms;
	uint64_t unapproved_ms; /* for which the rollout has needed an approval; restarts do not reset it */
	uint64_t stuck_ms;      /* for which no machine of the stage could pass */
	bool has_baked;
	bool has_reverted, cannot_revert; /* it has decided to revert; the plan has been stopped all the same */
	uint64_t question; /* changes when the machines are to be asked again; earlier answers then no longer count */
	int64_t question_revision; /* the machines must have it before they answer */
	bool keeps_question;       /* this coordinator has only named more machines, so the answers stay valid */
};

struct stages_input {
	const Etcfs__Control__Plan *plan;
	int64_t revision; /* of the plan */
	Etcfs__Control__Fingerprint *current;
	/* Their answers to timers.question, in the order of preference. */
	const struct stages_machine *machines;
	size_t machine_count;
	bool lacks_reports; /* they could not be collected, for example without a quorum. The timers stand still */
	uint64_t now_ms;
};

/* Call it before the machines are asked. False: stages_step() needs no reports. */
bool stages_prepare(struct stages_timers *timers, const struct stages_input *input);
/* The change to store, in the arena and borrowing from the input. NULL: there is none. */
Etcfs__Control__PlanChangeRequest *stages_step(struct stages_timers *timers, const struct stages_input *input,
                                               struct arena *arena);
bool stages_may_store(const Etcfs__Control__PlanChangeRequest *change, int64_t plan_revision, const char *hash);

/* These change a shallow copy of a plan. */
void stages_promote(Etcfs__Control__Plan *plan, struct arena *arena);
void stages_end(Etcfs__Control__Plan *plan, Etcfs__Control__Fingerprint *good);
/* Makes the plan idle without a new good state, and adds the machines that have places to the exposed ones. */
void stages_interrupt(Etcfs__Control__Plan *plan, struct arena *arena);
void stages_stop(Etcfs__Control__Plan *plan, const char *machine, const char *reason, struct arena *arena);

bool stages_is_valid(const Etcfs__Control__Plan *plan);
Etcfs__Control__Gate stages_gate(const Etcfs__Control__Plan *plan, const char *hash, const char *machine);
/* The longest time for which the plan can stay unchanged while files with this hash wait, and for a whole rollout. */
uint64_t stages_step_limit_ms(const Etcfs__Control__Plan *plan, const char *hash);
uint64_t stages_limit_ms(const Etcfs__Control__Plan *plan);
