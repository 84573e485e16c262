/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The public header of this folder: the life of a call. Transports bring the requests; api/etcd/ and api/control/
 * have the methods.
 */
#pragma once

#include "api/rpc/answer.h"
#include "api/rpc/call.h"
#include "api/rpc/counts.h"
#include "api/rpc/delivery.h"
#include "api/rpc/gate.h"
#include "api/rpc/gathering.h"
#include "api/rpc/members.h"
#include "api/rpc/plan.h"
#include "api/rpc/range_counts.h"
#include "api/rpc/rank.h"
#include "api/rpc/refusal.h"
#include "api/rpc/timeout.h"
#include "api/rpc/trial.h"
#include "api/rpc/unpack.h"
