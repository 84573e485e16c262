/* SPDX-License-Identifier: Apache-2.0 */
/* An open backup of either kind, for the files of store/backup/ itself. */
#pragma once

#include "store/backup/archive/archive.h"
#include "store/backup/backup.h"
#include "store/backup/etcd/etcd.h"

struct backup {
	char *path; /* for messages */
	struct source *source;
	enum backup_kind kind;
	union {
		struct archive *archive;
		struct etcd *etcd;
	};
};

/* Calls archive_NAME() or etcd_NAME(), which take the same arguments. */
#define BACKUP_CALL(backup, name, ...)                                                                                 \
	((backup)->kind == BACKUP_ETCD ? etcd_##name((backup)->etcd, ##__VA_ARGS__)                                    \
	                               : archive_##name((backup)->archive, ##__VA_ARGS__))

/* backup_open(), with another name in the problems. */
enum err backup_open_as(const char *name, const char *path, struct bytes passphrase, struct backup **ret_backup,
                        struct problem *ret_problem);

/* Puts the name of the file before the problem, and returns the error. */
enum err backup_problem(const char *path, enum err err, struct problem *problem);
