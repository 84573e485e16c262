/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/undo/exposure.h"

#include <sys/stat.h>

#include "cli/change/readers.h"

enum exposure_moment { EXPOSURE_NOW, EXPOSURE_THEN };

/* A version that does not exist keeps nobody out. */
static const char *version_gains(const struct file_version *old, const struct file_version *new, struct arena *arena)
{
	if (!file_exists(old))
		return NULL;
	const struct permissions open = {.mode = S_IFDIR | ACCESSPERMS};
	return readers_gained(&PERMISSIONS_OF(old->entry), file_exists(new) ? &PERMISSIONS_OF(new->entry) : &open,
	                      arena);
}

bool exposure_opens(const struct revert_file *directory)
{
	AUTO_ARENA struct arena arena = {0};
	return file_exists(&directory->wanted) && version_gains(&directory->now, &directory->wanted, &arena) != NULL;
}

/*
 * A reader has to pass the file and each directory above it. Nobody knows the members of a group on all machines, so we
 * require that each of those barriers of `source` is matched by one of the wanted file that is at least as strict.
 * Returns whether that holds.
 */
static bool exposure_is_covered(const struct revert_file *file, const struct revert_file *source,
                                enum exposure_moment moment)
{
	AUTO_ARENA struct arena arena = {0};
	for (const struct revert_file *barrier = source; barrier != NULL; barrier = barrier->parent) {
		const struct file_version *old = moment == EXPOSURE_NOW ? &barrier->now : &barrier->then;
		const struct revert_file *step = file;
		while (step != NULL && version_gains(old, &step->wanted, &arena) != NULL)
			step = step->parent;
		if (step == NULL)
			return false;
	}
	return true;
}

static bool version_has_content_of(const struct file_version *version, const struct file_version *wanted)
{
	return file_exists(version) && (version->entry == wanted->entry || file_has_same_content(version, wanted));
}

static enum cli_exit exposure_read_then(const struct revert *revert, struct revert_file *file)
{
	if (file->then.entry != NULL)
		return EXIT_OK;
	if (file_exists(&file->now) && file->now.entry->revision != 0 &&
	    file->now.entry->revision < revert->edit.first) {
		file->then = file->now;
		return EXIT_OK;
	}
	if (S_ISREG(file->now.entry->mode))
		TRY_EXIT(revert_load(revert, file));
	return revert_read_version(revert, file->key, revert->edit.first - 1, &file->then);
}

enum cli_exit exposure_check(const struct revert *revert, struct revert_file *file)
{
	struct revert_file *current = file->moved_from ?: file;
	if (!S_ISREG(file->wanted.entry->mode) || current->conflict != NULL)
		return EXIT_OK;
	bool fits_now = exposure_is_covered(file, current, EXPOSURE_NOW);
	if (fits_now && version_has_content_of(&current->now, &file->wanted))
		return EXIT_OK;
	for (struct revert_file *step = file; step != NULL; step = step->parent) {
		TRY_EXIT(exposure_read_then(revert, step));
		step->is_required |= step != file; /* Somebody might open the directory during the question. */
	}
	if (!fits_now && !version_has_content_of(&file->then, &file->wanted))
		current->conflict = "has later content that would become readable by more users";
	else if (!exposure_is_covered(file, file, EXPOSURE_THEN))
		current->conflict = "would show its earlier content to users who could not read it then, unless you "
		                    "first restrict the file or its directory";
	current->would_expose = current->conflict != NULL;
	return EXIT_OK;
}
