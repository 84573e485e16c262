/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes a node that has `reads = available`, and whose mount is serving its last state during an outage. */
#pragma once

#include <string.h>

#include "api/control/control.h"

static inline bool status_has_stale_reads(const Etcfs__Control__StatusResponse *status)
{
	for (size_t at = 0; status->health != NULL && at < status->health->n_findings; at++) {
		const Etcfs__Control__Finding *finding = status->health->findings[at];
		if (strcmp(finding->name, "stale_reads") == 0 && strcmp(finding->member, status->name) == 0)
			return true;
	}
	return false;
}
