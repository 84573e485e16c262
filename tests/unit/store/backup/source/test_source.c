/* SPDX-License-Identifier: Apache-2.0 */
/* Plain and encrypted files, whole and damaged. */
#include "store/backup/source/source.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/crc32c.h"
#include "base/file.h"
#include "base/memory.h"
#include "store/backup/source/cipher.h"
#include "store/backup/source/seal.h"
#include "tests/unit/unit.h"

#define PASSPHRASE BYTES_LITERAL("correct horse")

/* Encrypted with the least cost, so that a test can open many of them. */
enum { LEAST_COST = 1, CONTENT_BYTES = 2 * CIPHER_PIECE_BYTES + 100 };

/* Offsets in the head of such a file: docs/internals/backup-format.md. */
enum { HEAD_VERSION_AT = 43, HEAD_COST_AT = 51, HEAD_CHECKSUM_AT = 84 };

struct fixture {
	char directory[64], path[80];
	uint8_t content[CONTENT_BYTES];
	struct buffer file;
	struct source *source;
	struct problem problem;
};

static int setup(void **state)
{
	struct fixture *f = memory_new(sizeof *f);
	memcpy(f->directory, "/tmp/etcfs-source-XXXXXX", 25);
	assert_non_null(mkdtemp(f->directory));
	snprintf(f->path, sizeof f->path, "%s/file", f->directory);
	for (size_t i = 0; i < CONTENT_BYTES; i++)
		f->content[i] = (uint8_t)(i * 7 + i / 251);
	buffer_init(&f->file, 4 * CONTENT_BYTES);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;
	source_close(f->source);
	buffer_fini(&f->file);
	assert_int_equal(file_remove_tree(f->directory), ERR_OK);
	free(f);
	return 0;
}

static void write_file(struct fixture *f, struct bytes bytes)
{
	int fd = open(f->path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
	assert_true(fd >= 0);
	assert_int_equal(file_write_all(fd, bytes), ERR_OK);
	close(fd);
}

static enum err open_file(struct fixture *f, struct bytes passphrase)
{
	source_close(f->source);
	f->source = NULL;
	f->problem.text[0] = '\0';
	return source_open(f->path, passphrase, NULL, &f->source, &f->problem);
}

static void assert_content(struct fixture *f, size_t size)
{
	uint8_t *read = memory_new(size + 1);
	assert_int_equal(source_size(f->source), size);
	assert_int_equal(source_read(f->source, 0, read, size), ERR_OK);
	assert_memory_equal(read, f->content, size);
	for (size_t at = 0; at + 10 < size; at += CIPHER_PIECE_BYTES / 2 - 1) {
		assert_int_equal(source_read(f->source, at, read, 10), ERR_OK);
		assert_memory_equal(read, f->content + at, 10);
	}
	assert_int_equal(source_read(f->source, size, read, 1), ERR_CORRUPT);
	assert_int_equal(source_read(f->source, UINT64_MAX, read, 1), ERR_CORRUPT);
	free(read);
}

static void seal_content(struct fixture *f, struct bytes content)
{
	struct cipher *cipher = cipher_new(PASSPHRASE, LEAST_COST);
	uint8_t *room = NULL;
	buffer_clear(&f->file);
	buffer_put(&f->file, cipher_head(cipher));
	for (uint64_t piece = 0; piece == 0 || content.size > 0; piece++) {
		bool is_last = content.size <= CIPHER_PIECE_BYTES;
		struct bytes part = bytes_of(content.data, is_last ? content.size : CIPHER_PIECE_BYTES);
		assert_int_equal(buffer_extend(&f->file, part.size + CIPHER_TAG_BYTES, &room), ERR_OK);
		cipher_seal(cipher, (struct cipher_place){piece, is_last}, part, room);
		content = bytes_from(content, part.size);
	}
	cipher_free(cipher);
}

static void a_plain_file_is_read_at_any_place(void **state)
{
	struct fixture *f = *state;
	write_file(f, bytes_of(f->content, CONTENT_BYTES));
	assert_int_equal(open_file(f, BYTES_NONE), ERR_OK);
	assert_false(source_is_sealed(f->source));
	assert_content(f, CONTENT_BYTES);
}

static void what_was_encrypted_is_read_with_the_passphrase(void **state)
{
	struct fixture *f = *state;
	static const size_t sizes[] = {0, 100, CIPHER_PIECE_BYTES, CONTENT_BYTES};
	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
		struct seal *seal = seal_new(PASSPHRASE);
		buffer_clear(&f->file);
		for (size_t at = 0, size = 1; at < sizes[i]; at += size, size = size * 3 + 1) {
			size = size < sizes[i] - at ? size : sizes[i] - at;
			seal_add(seal, bytes_of(f->content + at, size), &f->file);
		}
		seal_finish(seal, &f->file);
		seal_free(seal);
		write_file(f, buffer_bytes(&f->file));
		assert_int_equal(open_file(f, PASSPHRASE), ERR_OK);
		assert_true(source_is_sealed(f->source));
		assert_content(f, sizes[i]);
	}
	assert_null(memmem(f->file.data, f->file.size, f->content, 16));
}

static void a_wrong_or_missing_passphrase_is_named(void **state)
{
	struct fixture *f = *state;
	seal_content(f, BYTES_LITERAL("secret"));
	write_file(f, buffer_bytes(&f->file));
	assert_int_equal(open_file(f, BYTES_NONE), ERR_INVALID);
	assert_string_equal(f->problem.text, "the backup is encrypted; supply the passphrase with --passphrase-file "
	                                     "(for etcfsd, --restore-passphrase-file)");
	assert_int_equal(open_file(f, BYTES_LITERAL("correct house")), ERR_INVALID);
	assert_string_equal(f->problem.text, "the passphrase is wrong");
	assert_int_equal(open_file(f, PASSPHRASE), ERR_OK);
}

static bool passphrase_opens(struct bytes sealing, struct bytes opening)
{
	struct cipher *sealer = cipher_new(sealing, LEAST_COST), *opener = NULL;
	struct problem problem;
	enum err err = cipher_read(cipher_head(sealer), opening, &opener, &problem);
	cipher_free(sealer);
	cipher_free(opener);
	return err == ERR_OK;
}

static void a_passphrase_means_the_same_in_each_encoding(void **state)
{
	/* As backup_read_passphrase() returns them: without a last byte that is a newline. */
	const struct bytes forms[] = {BYTES_LITERAL("p\xc3\xa4"), BYTES_LITERAL("\xff\xfep\0\xe4\0\r\0\n\0"),
	                              BYTES_LITERAL("\xfe\xff\0p\0\xe4\0\r\0"), BYTES_LITERAL("\xfe\xff\0p\0\xe4")};
	for (size_t at = 0; at < sizeof forms / sizeof *forms; at++) {
		assert_true(passphrase_opens(forms[at], forms[0]));
		assert_true(passphrase_opens(forms[0], forms[at]));
		assert_false(passphrase_opens(BYTES_LITERAL("p"), forms[at]));
	}
	assert_true(passphrase_opens(BYTES_LITERAL("\xef\xbb\xbfword"), BYTES_LITERAL("word")));
}

static void a_plain_file_is_refused_with_a_passphrase(void **state)
{
	struct fixture *f = *state;
	write_file(f, bytes_of(f->content, CONTENT_BYTES));
	assert_int_equal(open_file(f, PASSPHRASE), ERR_INVALID);
	assert_non_null(strstr(f->problem.text, "the backup is not encrypted"));
}

/* Opens the file, and reads all of it. */
static enum err read_all(struct fixture *f)
{
	uint8_t *read = memory_new(CONTENT_BYTES);
	enum err err = open_file(f, PASSPHRASE);
	assert_true(err == ERR_OK || f->problem.text[0] != '\0');
	if (err == ERR_OK)
		err = source_read(f->source, 0, read, (size_t)source_size(f->source));
	free(read);
	return err;
}

static void a_cut_anywhere_is_found(void **state)
{
	struct fixture *f = *state;
	seal_content(f, BYTES_LITERAL("a secret of some length"));
	size_t line = strlen("This file is an encrypted backup of etcfs.\n");
	for (size_t size = line; size < f->file.size; size++) {
		write_file(f, bytes_of(f->file.data, size));
		assert_int_equal(read_all(f), ERR_CORRUPT);
	}
	seal_content(f, bytes_of(f->content, CONTENT_BYTES));
	for (size_t size = f->file.size - 1; size > 200; size = size > 9973 ? size - 9973 : 0) {
		write_file(f, bytes_of(f->file.data, size));
		assert_int_equal(read_all(f), ERR_CORRUPT);
	}
	write_file(f, bytes_of(f->file.data, f->file.size - 100 - CIPHER_TAG_BYTES)); /* between two pieces */
	assert_int_equal(read_all(f), ERR_CORRUPT);
}

static void a_changed_byte_is_found(void **state)
{
	struct fixture *f = *state;
	seal_content(f, BYTES_LITERAL("a secret of some length"));
	size_t line = strlen("This file is an encrypted backup of etcfs.\n");
	for (size_t at = line; at < f->file.size; at++) {
		f->file.data[at] ^= 0x10;
		write_file(f, buffer_bytes(&f->file));
		assert_int_equal(read_all(f), ERR_CORRUPT);
		f->file.data[at] ^= 0x10;
	}
	write_file(f, buffer_bytes(&f->file));
	assert_int_equal(read_all(f), ERR_OK);
}

static void pieces_stay_in_their_place_and_file(void **state)
{
	struct fixture *f = *state;
	seal_content(f, bytes_of(f->content, CONTENT_BYTES));
	size_t head = f->file.size - CONTENT_BYTES - 3 * CIPHER_TAG_BYTES;
	uint8_t *first = memory_dup(f->file.data + head, CIPHER_SEALED_BYTES);
	memcpy(f->file.data + head, f->file.data + head + CIPHER_SEALED_BYTES, CIPHER_SEALED_BYTES);
	memcpy(f->file.data + head + CIPHER_SEALED_BYTES, first, CIPHER_SEALED_BYTES);
	write_file(f, buffer_bytes(&f->file));
	assert_int_equal(read_all(f), ERR_CORRUPT);

	seal_content(f, bytes_of(f->content, CONTENT_BYTES));
	memcpy(f->file.data + head, first, CIPHER_SEALED_BYTES);
	write_file(f, buffer_bytes(&f->file));
	assert_int_equal(read_all(f), ERR_CORRUPT);
	free(first);
}

static void a_newer_format_is_refused(void **state)
{
	struct fixture *f = *state;
	struct bytes line = BYTES_LITERAL("This file is an encrypted backup of etcfs.\n");
	backup_head_write(line, 7, &f->file);
	write_file(f, buffer_bytes(&f->file));
	assert_int_equal(open_file(f, PASSPHRASE), ERR_FORMAT_NEWER);
	assert_non_null(strstr(f->problem.text, "use the newer version"));
}

/* Puts the checksum of all bytes before it. */
static void mend_checksum(struct fixture *f, size_t at)
{
	uint32_t checksum = crc32c(0, bytes_of(f->file.data, at));
	for (size_t i = 0; i < 4; i++)
		f->file.data[at + i] = (uint8_t)(checksum >> 8 * i);
}

/* A file may not make its reader use any amount of memory. */
static void an_expensive_key_is_refused(void **state)
{
	struct fixture *f = *state;
	seal_content(f, BYTES_LITERAL("secret"));
	f->file.data[HEAD_COST_AT] = 40;
	mend_checksum(f, HEAD_CHECKSUM_AT);
	write_file(f, buffer_bytes(&f->file));
	assert_int_equal(open_file(f, PASSPHRASE), ERR_CORRUPT);
}

/* Somebody without the passphrase can make the checksums. */
static void a_forged_version_is_found(void **state)
{
	struct fixture *f = *state;
	seal_content(f, BYTES_LITERAL("secret"));
	f->file.data[HEAD_VERSION_AT] = 0;
	mend_checksum(f, HEAD_VERSION_AT + 4);
	mend_checksum(f, HEAD_CHECKSUM_AT);
	write_file(f, buffer_bytes(&f->file));
	assert_int_equal(open_file(f, PASSPHRASE), ERR_CORRUPT);
}

static void a_pipe_is_copied_first(void **state)
{
	struct fixture *f = *state;
	int ends[2], input = dup(STDIN_FILENO);
	assert_int_equal(pipe(ends), 0);
	assert_int_equal(file_write_all(ends[1], bytes_of(f->content, 5000)), ERR_OK);
	close(ends[1]);
	dup2(ends[0], STDIN_FILENO);
	close(ends[0]);
	assert_int_equal(source_open("-", BYTES_NONE, NULL, &f->source, &f->problem), ERR_OK);
	dup2(input, STDIN_FILENO);
	close(input);
	assert_content(f, 5000);
}

static void a_file_that_cannot_be_read_is_explained(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(open_file(f, BYTES_NONE), ERR_NOT_FOUND);
	assert_string_equal(f->problem.text, "cannot open the backup: No such file or directory");
	assert_int_not_equal(source_open(f->directory, BYTES_NONE, NULL, &f->source, &f->problem), ERR_OK);
	assert_string_equal(f->problem.text, "cannot read the backup: Is a directory");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(a_plain_file_is_read_at_any_place, setup, teardown),
	    cmocka_unit_test_setup_teardown(what_was_encrypted_is_read_with_the_passphrase, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_wrong_or_missing_passphrase_is_named, setup, teardown),
	    cmocka_unit_test(a_passphrase_means_the_same_in_each_encoding),
	    cmocka_unit_test_setup_teardown(a_plain_file_is_refused_with_a_passphrase, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_cut_anywhere_is_found, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_changed_byte_is_found, setup, teardown),
	    cmocka_unit_test_setup_teardown(pieces_stay_in_their_place_and_file, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_newer_format_is_refused, setup, teardown),
	    cmocka_unit_test_setup_teardown(an_expensive_key_is_refused, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_forged_version_is_found, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_pipe_is_copied_first, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_file_that_cannot_be_read_is_explained, setup, teardown),
	};
	return UNIT_RUN(tests);
}
