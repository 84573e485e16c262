/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/peer/dialers.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "replica/peer/stream.h"

struct dialer {
	SLIST_ENTRY(dialer) next;
	nng_stream_dialer *dialer;
	char *url; /* NULL: it is closed */
};

int dialers_get(struct dialers *dialers, const char *url, nng_stream_dialer **ret_dialer)
{
	struct dialer *dialer;
	SLIST_FOREACH(dialer, dialers, next)
	{
		if (dialer->url != NULL && strcmp(dialer->url, url) == 0) {
			*ret_dialer = dialer->dialer;
			return 0;
		}
	}
	int error = stream_dialer_new(url, ret_dialer);
	if (error != 0)
		return error;
	dialer = memory_new(sizeof *dialer);
	*dialer = (struct dialer){.dialer = *ret_dialer, .url = memory_dup_string(url)};
	SLIST_INSERT_HEAD(dialers, dialer, next);
	return 0;
}

void dialers_close(struct dialers *dialers)
{
	struct dialer *dialer;
	SLIST_FOREACH(dialer, dialers, next)
	{
		nng_stream_dialer_close(dialer->dialer);
		free(dialer->url);
		dialer->url = NULL;
	}
}

void dialers_fini(struct dialers *dialers)
{
	struct dialer *dialer;
	dialers_close(dialers);
	while ((dialer = SLIST_FIRST(dialers)) != NULL) {
		SLIST_REMOVE_HEAD(dialers, next);
		nng_stream_dialer_free(dialer->dialer);
		free(dialer);
	}
}
