/* SPDX-License-Identifier: Apache-2.0 */
/*
 * In release 0.7.0, `etcfs service add --restart` wrote a drop-in that runs etcfs as root inside the service's unit,
 * where the service's own account may control the environment. The packages repair such drop-ins when they are
 * upgraded. For other installations, health reports them.
 */
#pragma once

#include "replica/replica.h"

/* Searches for them on the first call, and on later calls for as long as one remains. Never waits for the mount. Call
 * it from one thread only. */
void old_drop_ins_review(void);
/* ON_ANY_THREAD */
void old_drop_ins_add_status(struct arena *arena, struct replica_status *status);
