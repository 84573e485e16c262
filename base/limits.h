/* SPDX-License-Identifier: Apache-2.0 */
/* Maxima that several folders must agree on. Any other maximum is defined beside the code that it limits. */
#pragma once

enum {
	/* The longest escaped form of a path of PATH_MAX bytes. */
	LIMIT_KEY_BYTES = 8192,
	/* Default and upper limit of `--max-file-size`. A value is one log entry and one message between nodes. */
	LIMIT_VALUE_BYTES_DEFAULT = 1 << 20,
	LIMIT_VALUE_BYTES = 64 << 20,
	/* Mode, times, links and extended attributes of one file. The kernel limits the value of one attribute to 64
	 * KiB (XATTR_SIZE_MAX). */
	LIMIT_ATTR_BYTES = 256 << 10,
	/* A log entry: one value of the maximal size, with key, attributes and note. */
	LIMIT_ENTRY_BYTES = LIMIT_VALUE_BYTES + (1 << 20),
	/* The note of a filesystem operation: its kind and two paths. */
	LIMIT_NOTE_BYTES = 2 * LIMIT_KEY_BYTES + 256,
	/* The message of a change: some paragraphs. */
	LIMIT_MESSAGE_BYTES = 4096,
	/* Keys that one transaction may move or delete as a range (a rename of a directory). */
	LIMIT_TXN_KEYS = 100000,
	/* Names of one object (hard links). Each save writes all of them. Programs may rely on 127, which pathconf(3)
	 * returns for a filesystem that it does not know. */
	LIMIT_NAMES = 1000,
	/* Members of a cluster, both voters and learners. */
	LIMIT_MEMBERS = 256,
	/* A member's name, and the sum of its addresses of one kind. */
	LIMIT_MEMBER_STRING_BYTES = 4096,
};
