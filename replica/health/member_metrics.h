/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The metrics of each member, as this node sees it. Those with etcd's names have its id as their label, as in etcd.
 *
 * A node without a vote shows only itself and the voters. Otherwise 256 members would give Prometheus more than a
 * million time series, about connections that carry nothing but a status.
 */
#pragma once

#include "replica/replica.h"

/* status: of this replica. ERR_TOO_LARGE. ON_ANY_THREAD */
enum err member_metrics_write(struct replica *replica, const struct replica_status *status, struct buffer *buffer);
