/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the revocation lists that members and relays enforce, whether they were published or copied by hand.
 *
 * For each CA, the node with the most recently issued list is the reference. Every other node that trusts the CA must
 * revoke the same certificates. The dates of the lists may differ, so reissuing a list unchanged causes no warning.
 */
#pragma once

#include "base/bytes.h"
#include "base/tls/tls.h"

enum { REVOCATIONS_BYTES_MAX = 512 }; /* of the encoding, with room for later fields */

/* Updates `latest`, which starts as all zero, with the lists of one more node. */
void revocations_merge(struct tls_revocations *latest, const struct tls_revocations *node);
/* A node that does not report its lists is outdated as soon as the other nodes revoke anything on their peer ports. */
bool revocations_are_outdated(const struct tls_revocations *node, const struct tls_revocations *latest);

/* A Revocations message of census.proto, which is empty if the lists are not known. */
struct bytes revocations_encode(const struct tls_revocations *revocations, uint8_t room[REVOCATIONS_BYTES_MAX]);
/* Takes any bytes. If they are invalid, the lists are not known. */
struct tls_revocations revocations_decode(struct bytes bytes);
