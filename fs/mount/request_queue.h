/* SPDX-License-Identifier: Apache-2.0 */
/* Requests that were read from the connection before a session could serve them. The kernel limits their number.
 * ON_ANY_THREAD */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

struct request_queue *request_queue_new(void);
void request_queue_free(struct request_queue *queue);
void request_queue_add(struct request_queue *queue, const void *bytes, size_t size);
/* Moves all requests into the file, one after the other. */
enum err request_queue_write(struct request_queue *queue, int fd);

/* These two accept NULL as an empty queue. */
bool request_queue_is_empty(struct request_queue *queue);
/* Moves the oldest request into the buffer, and returns its size, or 0 if there is none. */
size_t request_queue_take(struct request_queue *queue, void *buffer, size_t size);
