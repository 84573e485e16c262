/* SPDX-License-Identifier: Apache-2.0 */
#include "base/thread.h"

#include <string.h>

#include "base/log.h"

enum err thread_start(struct thread *thread, const char *name, void *(*run)(void *argument), void *argument)
{
	int failed = pthread_create(&thread->id, NULL, run, argument);
	thread->runs = failed == 0;
	if (failed == 0)
		return ERR_OK;
	log_error("thread_failed", "name=%s error=%s", name, strerror(failed));
	return err_from_errno(failed);
}

void thread_join(struct thread *thread)
{
	if (thread->runs)
		pthread_join(thread->id, NULL);
	thread->runs = false;
}
