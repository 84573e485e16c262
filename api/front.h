/* SPDX-License-Identifier: Apache-2.0 */
/* The client port serves HTTP/1.1 and HTTP/2. The first bytes of a connection tell which. The metrics port serves only
 * HTTP/1.1, so that no byte from there reaches gRPC. */
#pragma once

#include "api/service/service.h"

extern const struct connection_protocol front_protocol, front_metrics_protocol;
