/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A disk in memory behind raftlog_io. After a crash it has lost data like a real disk after a power cut.
 *
 * Any part of the data that was not synced may be lost. The length of a file and its data are lost independently. A
 * name is durable only after its directory was synced. A crash returns a new disk and leaves the old one unchanged, so
 * that one run can be crashed at each of its calls.
 */
#pragma once

#include <stdbool.h>

#include "base/random.h"
#include "store/raftlog/io.h"

enum memory_loss {
	MEMORY_KILLED,    /* only the process ended: nothing is lost, and nothing more is durable than before */
	MEMORY_KEPT,      /* all writes reached the disk */
	MEMORY_LOST,      /* no unsynced write did */
	MEMORY_TORN_512,  /* some sectors did */
	MEMORY_TORN_4096, /* some blocks did */
	MEMORY_ZEROED,    /* some sectors did, others became zeros */
	MEMORY_GARBLED,   /* or garbage */
	MEMORY_LOSSES,
};

enum {
	MEMORY_PATH_BYTES = 96,
	MEMORY_FILES_MAX = 4096, /* in the life of the disk */
	MEMORY_NAMES_MAX = 256,
	MEMORY_FDS_MAX = 4096,    /* in the life of the disk */
	MEMORY_WRITES_MAX = 1024, /* of one file, between two syncs */
};

struct memory_write {
	uint64_t offset;
	size_t size;
	uint8_t *data;
};

struct memory_file {
	uint8_t *data, *stable; /* the present content; the content that a sync has made durable */
	size_t size, stable_size;
	struct memory_write *writes; /* since the last sync */
	size_t write_count;
};

struct memory_name {
	char path[MEMORY_PATH_BYTES];
	struct memory_file *file; /* NULL: removed */
};

struct memory_change {
	char from[MEMORY_PATH_BYTES]; /* empty: `to` is created */
	char to[MEMORY_PATH_BYTES];   /* empty: `from` is removed */
	struct memory_file *file;
};

struct memory_disk {
	struct raftlog_io io;
	struct memory_file *files[MEMORY_FILES_MAX];
	size_t file_count;
	struct memory_name names[MEMORY_NAMES_MAX], stable_names[MEMORY_NAMES_MAX];
	size_t name_count, stable_name_count;
	struct memory_change *changes; /* of names, since the last sync of the directory */
	size_t change_count;
	struct memory_file *fds[MEMORY_FDS_MAX];
	size_t fd_count, open_count;
	uint64_t space_bytes; /* by how much files may still grow */
	uint64_t calls;       /* calls that change something */
	uint64_t fail_at;     /* number of the call that fails, from 1; 0: none */
	int fail_error;
	/* Called before each call that changes something. */
	void (*before)(void *argument);
	void *argument;
};

struct memory_disk *memory_disk_new(void);
void memory_disk_free(struct memory_disk *disk);
/* Returns the disk after a crash at this moment. The disk itself does not change. */
struct memory_disk *memory_disk_crash(const struct memory_disk *disk, enum memory_loss loss, struct random *random);
/* The process has ended, and its files are closed. The same as MEMORY_KILLED, without a copy. */
void memory_disk_abandon(struct memory_disk *disk);
/* Returns the file of that name, so that a test can damage it. NULL: there is none. */
struct memory_file *memory_disk_find(struct memory_disk *disk, const char *path);
void memory_file_sync(struct memory_file *file);
void memory_disk_remove(struct memory_disk *disk, const char *path);
