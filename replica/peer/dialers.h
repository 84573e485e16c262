/* SPDX-License-Identifier: Apache-2.0 */
/* The dialers of one link, one for each address. Each is kept until the end, because a dial may be using it. */
#pragma once

#include <nng/nng.h>
#include <sys/queue.h>

/* All zero: there are none yet. */
SLIST_HEAD(dialers, dialer);

/* Finds or creates the dialer for this address. Returns the library's error. */
int dialers_get(struct dialers *dialers, const char *url, nng_stream_dialer **ret_dialer);
/* A dial that is under way fails. */
void dialers_close(struct dialers *dialers);
void dialers_fini(struct dialers *dialers);
