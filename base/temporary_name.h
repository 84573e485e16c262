/* SPDX-License-Identifier: Apache-2.0 */
/* The names of the files that editors and other tools create beside the real ones. One table has them all, with a
 * column for each question that its users have to answer differently. */
#pragma once

#include <stdbool.h>

enum temporary_column {
	/* It exists while an editor has the real file open, and can hold unsaved text. The log and notifications leave
	 * it out. */
	TEMPORARY_DRAFT = 1 << 0,
	/* It is a by-product of editing. Such a file is never synced, so it is no part of a rollout either. Members of
	 * different releases must agree on this column, because it decides the hash of a rollout. */
	TEMPORARY_OF_EDIT = 1 << 1,
	/* A package manager has created it. Such a file is never synced. */
	TEMPORARY_OF_DPKG = 1 << 2,
	TEMPORARY_OF_RPM = 1 << 3,
	/* No service reads it, so it causes no reload. */
	TEMPORARY_UNREAD = 1 << 4,
	/* Kubernetes would take it for a damaged object, so the mount refuses it there. This column can be generous,
	 * because a refusal loses nothing. */
	TEMPORARY_NO_OBJECT = 1 << 5,
	/* A tool writes a new version under this name, and renames it a moment later. A real file can have such a name
	 * too, so sync only waits briefly before it copies one from the cluster. */
	TEMPORARY_BRIEF = 1 << 6,
};

/* Whether the name, which has no slash, is in any of these columns. ON_ANY_THREAD */
bool temporary_name_is(const char *name, unsigned columns);
