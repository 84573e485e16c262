/* SPDX-License-Identifier: Apache-2.0 */
/* Holds a mutex until the end of the scope, however the scope ends:
 * `AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);` */
#pragma once

#include <pthread.h>

static inline pthread_mutex_t *mutex_hold(pthread_mutex_t *mutex)
{
	pthread_mutex_lock(mutex);
	return mutex;
}

static inline void mutex_release(pthread_mutex_t **held)
{
	pthread_mutex_unlock(*held);
}

#define AUTO_UNLOCK __attribute__((cleanup(mutex_release)))
