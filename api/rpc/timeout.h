/* SPDX-License-Identifier: Apache-2.0 */
/* The client's timeout in the header grpc-timeout: a number and a unit, "500m". */
#pragma once

#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"

/* For gRPC calls: PROTOCOL-HTTP2, Timeout. ERR_INVALID. */
enum err timeout_of_grpc(struct bytes text, uint64_t *ret_ns);
/* For requests to grpc-gateway, which accepts more: any number of digits, and a sign. A negative timeout gives -1.
 * ERR_INVALID. */
enum err timeout_of_gateway(struct bytes text, int64_t *ret_ns);
