/* SPDX-License-Identifier: Apache-2.0 */
/* Makes messages of the control protocol from the records of the census. All results are in the arena. */
#pragma once

#include "api/control/control.h"
#include "replica/replica.h"

/* NULL: there are none. */
Etcfs__Control__ObserverGroups *observers_groups(const struct replica_status *status, struct arena *arena);
/* Takes any bytes. */
void observers_read_page(struct bytes page, struct arena *arena, Etcfs__Control__ObserversResponse *response);
