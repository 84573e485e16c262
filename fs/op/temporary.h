/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps temporary files out of the directories of Kubernetes. Its API server decodes every key there, and a single one
 * that is no object makes it fail to list or watch all objects of that type. Editors that cannot create a swap file or
 * a backup beside a file put it elsewhere, and then write the file in place.
 */
#pragma once

#include <stdbool.h>

#include "fs/call/call.h"

/* For a request that gives a file a new name. `flags`: of open(2), or 0. True: the request was answered with EACCES. */
bool temporary_refuse(fuse_req_t req, fuse_ino_t parent, const char *name, int flags);
