/* SPDX-License-Identifier: Apache-2.0 */
/* The mount point, and the FUSE session that serves it. */
#pragma once

#include "fs/mount/attach.h"
#include "fs/mount/mountpoint.h"
#include "fs/mount/request_queue.h"
#include "fs/mount/session.h"
#include "fs/mount/solo.h"
#include "fs/mount/swap.h"
