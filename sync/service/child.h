/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A worker (sync/service/worker.h) as etcfs sync serve sees it: it is started, and again if it dies, gets the news of
 * the cluster without ever blocking the service, and counts as behind if it stops reporting.
 */
#pragma once

#include "api/control/control.h"
#include "client/local/synced.h"
#include "client/terminal/invocation.h"
#include "sync/state/changes.h"

struct child {
	int socket;        /* -1: it is not running */
	uint64_t start_ms; /* it is not started before this time */
	uint64_t died_ms;  /* since when it has been dying again and again; 0: it runs steadily */
	bool is_late;      /* that was logged */
	uint64_t asked;    /* the node's last question; `question` is higher if the worker was asked again */
	/* For the next notice: */
	struct changes changes;
	uint64_t question;
	struct buffer acceptance; /* packed */
	bool retries;
	bool others_are_pending; /* as in the last notice */
	int64_t revision;        /* of the last change to its path that the watch has brought */
	uint64_t notified_ms;    /* of a notice that it has not reacted to; 0: there is none */
	/* Its last progress: */
	struct buffer outcome;            /* see report_note() */
	uint64_t heard_ms;                /* when that came, moved on by the time of commands since */
	uint64_t command_ms, deadline_ms; /* of the commands that are running; 0: none is */
};

void child_init(struct child *child);
/* The worker exits after its present round. */
void child_fini(struct child *child);
/* If it is not running, and its time has come. */
void child_start(struct child *child, const struct invocation *invocation, const struct synced *synced);
/* From now on, SIGTERM gives all workers a moment to finish, and then exits. */
void child_stop_all_on_sigterm(void);

bool child_has_news(const struct child *child);
/* Whether it has just got news, and is probably using a connection to the node. */
bool child_is_working(const struct child *child);
/* `revision` is -1 while the service has no watch. If the socket is full, the news is kept. */
void child_notify(struct child *child, int64_t revision, bool others_are_pending);

enum child_news { CHILD_NO_NEWS, CHILD_HAS_OUTCOME, CHILD_HAS_CHANGED_FILES };
/* Reads its messages, without waiting. */
enum child_news child_read(struct child *child, const struct synced *synced);
/* Adds the time since its last outcome to the age of the oldest change. */
void child_add_silence(struct child *child, Etcfs__Control__Followed *path);
