/* SPDX-License-Identifier: Apache-2.0 */
/* The other members: connections to them, and messages on these. This layer knows neither the log nor the state. */
#pragma once

#include "replica/peer/address.h"     /* peer URLs */
#include "replica/peer/peer_client.h" /* one question to a node that is not known yet */
#include "replica/peer/frame.h"       /* messages as bytes */
#include "replica/peer/outage.h"      /* why a peer cannot be reached */
#include "replica/peer/route.h"       /* the addresses of a name */
#include "replica/peer/transport.h"   /* connections between members */
