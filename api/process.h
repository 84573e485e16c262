/* SPDX-License-Identifier: Apache-2.0 */
/* The process_ metrics of Prometheus, read from the kernel. Dashboards and `etcdctl check datascale` need them. */
#pragma once

#include "base/buffer.h"

/* For replica_add_metrics(). If the kernel's figures cannot be read, nothing is written. ON_ANY_THREAD */
enum err process_metrics(void *none, struct buffer *buffer);
