/* SPDX-License-Identifier: Apache-2.0 */
/* Finds certificates and private keys (RFC 7468) anywhere in a file, also between binary data. */
#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/bytes.h"

struct pem_item {
	bool is_private;         /* a key; else a certificate */
	struct bytes public_key; /* SubjectPublicKeyInfo: the same for a key and its certificate */
	const char *issuer;      /* of a certificate: "/CN=..." */
	const char *name;        /* A certificate's own common name. It can be empty. */
};

/* The next one, in the arena. Moves *rest behind it. False: there are no more. Keys with a password are skipped. */
bool pem_next(struct bytes *rest, struct arena *arena, struct pem_item *ret_item);
