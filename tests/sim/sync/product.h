/* SPDX-License-Identifier: Apache-2.0 */
/* All that the simulator knows of the sync service. No other file here includes one of its headers. */
#pragma once

#include "api/control/control.h"
#include "base/proto.h"
#include "cli/parser/commands.h"
#include "client/local/parts.h"
#include "client/local/preview.h"
#include "client/local/synced.h"
#include "client/local/template.h"
#include "client/node/client.h"
#include "client/reload/run.h"
#include "store/object/sync_attr.h"
#include "sync/machine/boot.h"
#include "sync/machine/installations.h"
#include "sync/policy/runs.h"
#include "sync/service/probe.h"
#include "sync/service/service.pb-c.h"
#include "sync/service/worker.h"

#include "client/local/secrets.h"

/* Its header would bring in the inside of a round. */
uint64_t accept_id(const Etcfs__Control__Followed *path);

#define PRODUCT_STATE "/var/lib/etcfs-sync"
#define PRODUCT_KEPT SYNCED_DIRECTORY "/.kept"

/* Defines the function that the linker puts in place of `name`. Each needs a --wrap in sources.mk. */
#define WRAP(type, name, ...)                                                                                          \
	type wrap_##name(__VA_ARGS__) __asm__("__wrap_" #name);                                                        \
	type wrap_##name(__VA_ARGS__)
