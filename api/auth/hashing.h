/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Hashes passwords on few threads, because it takes all of a processor. Clients take turns, so that many logins of one
 * do not delay the others. On the api role.
 */
#pragma once

#include "api/service/service.h"

enum { HASHING_MAX = 2048 }; /* pieces of work that wait, shared by the clients; each may always have one */

struct hashing;

struct hashing *hashing_new(struct reactor *reactor, size_t threads);
/* Waits for all work. Its calls have ended, so it takes no time. */
void hashing_stop(struct hashing *hashing);
void hashing_free(struct hashing *hashing);

/* As aside_begin(). `client`: any pointer that tells clients apart; valid until hashing_done(). ERR_BUSY: this client
 * has its share. */
enum err hashing_begin(struct hashing *hashing, const void *client, struct aside_work *work);
/* Call it for each work that has begun, when it is done. */
void hashing_done(struct hashing *hashing, const void *client);
