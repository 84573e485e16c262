/* SPDX-License-Identifier: Apache-2.0 */
/* Why a file or a whole path is held or waiting. Code decides by the reason; the text beside it is only for people. */
#pragma once

/* The numbers are stored in the state file. */
enum reason {
	REASON_NONE,
	/* A file: */
	REASON_RULE,      /* a mark, a conflict or a guard holds it */
	REASON_REFUSED,   /* this version cannot be copied at all; also a path that only a joining machine has */
	REASON_TOGETHER,  /* it was checked together with a file that is held */
	REASON_GENERATED, /* it waits until another reload shows whether the reload writes it */
	/* A file or a path: */
	REASON_PAUSED, /* etcfs sync pause */
	REASON_CHECK,  /* a check has failed */
	REASON_ERROR,  /* the disk or the node has returned an error */
	/* A path: */
	REASON_RELOAD,    /* the reload has failed */
	REASON_NO_NODE,   /* the node cannot be reached */
	REASON_NO_QUORUM, /* the node cannot reach the cluster */
	REASON_CHANGING,  /* somebody else changed the files or the keys during the round */
	REASON_DELETING,  /* files are being deleted in the cluster, and more may follow */
	REASON_ACCOUNTS,  /* the account files need an administrator */
	/* A file: */
	REASON_TEST,  /* it is waiting for a test, or is held because it has failed one */
	REASON_STAGE, /* a staged rollout has not reached this machine yet */
	REASONS,
};

struct cause {
	enum reason reason;
	const char *text; /* NULL with REASON_NONE */
};
