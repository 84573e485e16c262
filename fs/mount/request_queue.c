/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request_queue.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "base/check.h"
#include "base/file.h"
#include "base/held.h"
#include "base/memory.h"

struct queued_request {
	STAILQ_ENTRY(queued_request) next;
	size_t size;
	[[gnu::counted_by(size)]] uint8_t bytes[];
};

struct request_queue {
	atomic_size_t count;   /* The number of requests, so that the usual empty queue needs no lock. */
	pthread_mutex_t mutex; /* Protects the list. It is a leaf. */
	STAILQ_HEAD(, queued_request) requests;
};

struct request_queue *request_queue_new(void)
{
	struct request_queue *queue = memory_new(sizeof *queue);
	pthread_mutex_init(&queue->mutex, NULL);
	STAILQ_INIT(&queue->requests);
	return queue;
}

void request_queue_add(struct request_queue *queue, const void *bytes, size_t size)
{
	struct queued_request *request = memory_new(sizeof *request + size);
	request->size = size;
	memcpy(request->bytes, bytes, size);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&queue->mutex);
	STAILQ_INSERT_TAIL(&queue->requests, request, next);
	atomic_fetch_add(&queue->count, 1);
}

bool request_queue_is_empty(struct request_queue *queue)
{
	return !queue || atomic_load(&queue->count) == 0;
}

static struct queued_request *request_queue_pop(struct request_queue *queue)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&queue->mutex);
	struct queued_request *request = STAILQ_FIRST(&queue->requests);
	if (request) {
		STAILQ_REMOVE_HEAD(&queue->requests, next);
		atomic_fetch_sub(&queue->count, 1);
	}
	return request;
}

size_t request_queue_take(struct request_queue *queue, void *buffer, size_t size)
{
	AUTO_FREE struct queued_request *request = request_queue_is_empty(queue) ? NULL : request_queue_pop(queue);
	if (!request)
		return 0;
	check(request->size <= size); /* the kernel demands the same of the buffer */
	memcpy(buffer, request->bytes, request->size);
	return request->size;
}

enum err request_queue_write(struct request_queue *queue, int fd)
{
	enum err err = ERR_OK;
	while (err == ERR_OK && !request_queue_is_empty(queue)) {
		AUTO_FREE struct queued_request *request = request_queue_pop(queue);
		err = file_write_all(fd, bytes_of(request->bytes, request->size));
	}
	return err;
}

void request_queue_free(struct request_queue *queue)
{
	while (!request_queue_is_empty(queue))
		free(request_queue_pop(queue));
	pthread_mutex_destroy(&queue->mutex);
	free(queue);
}
