/* SPDX-License-Identifier: Apache-2.0 */
/* What can be wrong with a machine, and what the changes do to its service. */
#pragma once

#include "tests/sim/sync/machine.h"

#define CHANGED_NAME "/a" /* every change replaces this file */
#define OTHER_NAME "/b"   /* no change touches it */

enum { BAKE_S = 10, TIMEOUT_S = 90, APPROVAL_S = 30 };

enum trouble {
	TROUBLE_HELD = 1 << 0, /* a package has changed the other file */
	TROUBLE_PAUSED = 1 << 1,
	TROUBLE_SLOW = 1 << 2,    /* each check and reload takes seconds */
	TROUBLE_BOOTING = 1 << 3, /* it restarts, and its service starts well after sync. This ends by itself */
	TROUBLE_FULL = 1 << 4,
	TROUBLE_STANDBY = 1 << 5, /* its service is stopped on purpose */
	TROUBLE_OUTAGE = 1 << 6,  /* a backend is down, so its test fails with any files */
	TROUBLE_OFF = 1 << 7,
	TROUBLE_CUT_OFF = 1 << 8,
	TROUBLE_CHOICES = 9,   /* only changes cause the others */
	TROUBLE_DEAD = 1 << 9, /* its service has ended, and no reload starts it again */
	TROUBLES_ALL = (1 << 10) - 1,
};

enum change_kind {
	CHANGE_GOOD,
	CHANGE_FAILS,
	CHANGE_FAILS_LATER, /* halfway through the bake time */
	CHANGE_KILLS,
	CHANGE_FILLS_DISK,
	CHANGE_KINDS,
};

/* The content of CHANGED_NAME for a change with this number, and the reverse. */
const char *change_text(unsigned number, enum change_kind kind);
unsigned change_number(const char *text);
enum change_kind change_kind(const char *text);

void troubles_reset(void);
unsigned troubles_of(const struct machine *machine);
/* The number of the change that has ended its service. 0: the service is not dead. */
unsigned troubles_killed_by(const struct machine *machine);
/* The troubles that it has had, and those that have begun, at some time since then. */
unsigned troubles_since(const struct machine *machine, int64_t since_ns);
unsigned troubles_begun_since(const struct machine *machine, int64_t since_ns);
/* Does nothing if that is not possible now. */
void trouble_begin(struct machine *machine, enum trouble trouble);
void troubles_end(struct machine *machine, unsigned troubles);
/* Call it at least once a second. */
void troubles_advance(void);
/* The machine's service has read its files. */
void troubles_see_load(struct machine *machine);
