/* SPDX-License-Identifier: Apache-2.0 */
/*
 * HTTP/1.1 on the client port and the metrics port. libhttp-parser reads the requests, and each becomes an exchange
 * (api/http/exchange.h). Requests are processed one after the other; further ones wait. The context of the connections
 * is the service.
 *
 * Sources: RFC 9112 (chunks, persistent connections), RFC 9110 §10.1.1 (Expect), §9.3.2 (HEAD).
 */
#pragma once

#include "api/http/exchange.h"

enum {
	HTTP_TARGET_BYTES_MAX = 2048,
	HTTP_HEAD_BYTES_MAX = 16 << 10, /* request line and headers: a common limit */
	HTTP_AHEAD_BYTES_MAX = 1 << 20, /* of unsent answers, before the next request is begun */
	HTTP_ANSWER_BYTES_MAX = 1 << 30,
};

extern const struct connection_protocol http_protocol;
