/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a relay's client that its server needs. */
#pragma once

#include "replica/feed/message.h"

struct feed_uplink feed_client_uplink(struct feed_client *client); /* ON_ANY_THREAD */
