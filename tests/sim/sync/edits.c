/* SPDX-License-Identifier: Apache-2.0 */
/* Deliberate changes of files. Each new line is unique, so a version only returns if an event brings it back. */
#include <stdlib.h>
#include <string.h>

#include "tests/sim/sync/events.h"
#include "tests/sim/sync/node.h"
#include "tests/sim/sync/service.h"

static const struct file *view_pick(struct view files, const char *busy)
{
	const struct file *picked = NULL;
	unsigned count = 0;
	for (EACH_FILE(file, files))
		if (S_ISREG(file->mode) && (busy == NULL || strcmp(file->name, busy) != 0) && world_one_in(++count))
			picked = file;
	return picked;
}

const struct file *edits_pick(const struct machine *machine)
{
	const char *busy = machine->writer.inode != NULL ? machine->writer.file.name : NULL;
	return machine_is_writable(machine) ? view_pick(checker_view(machine), busy) : NULL;
}

/* One that may be deleted or renamed: not the last one, and none that another file includes. */
static const struct file *pick_spare(const struct machine *machine)
{
	const struct file *file = edits_pick(machine);
	if (file == NULL || strcmp(file->name, world.setup.anchor) == 0 || strstr(file->name, "included") != NULL)
		return NULL;
	if (strcmp(file->name, TEMPLATE_NAME) == 0 || view_get(checker_view(machine), world.setup.anchor).mode == 0)
		checker_excuse(EXCUSES_HOLDS, machine, ALL_FILES, "template-or-last-file-deleted");
	return file;
}

static const char *new_line(void)
{
	unsigned serial = ++world.serial;
	if (world_is(SHAPE_HOSTS))
		return FORMAT("10.9.0.%u db%u\n", serial, serial);
	return FORMAT("%s %u\n", world_is(SHAPES_ACCESS) ? "allow" : "option", serial);
}

/* A name in the top directory or in a subdirectory that is free here. Other machines may choose the same one. */
static const char *new_name(const struct machine *machine)
{
	const char *name =
	    FORMAT("%s/%c", world_is(SHAPES_CONFIG) && world_one_in(3) ? "/sub" : "", 'c' + world_below(3));
	const struct view files = checker_view(machine);
	bool is_free =
	    view_get(files, name).mode == 0 && view_get(files, "/").mode != 0 && view_get(files, "/sub").mode == 0;
	return is_free && machine_is_writable(machine) && machine->writer.inode == NULL ? name : NULL;
}

static const char *read_file(const struct machine *machine, const char *name)
{
	return disk_text(&machine->disk, view_path(name));
}

static bool save(struct machine *machine, const char *name, const char *text)
{
	const char *path = view_path(name);
	if (disk_find(&machine->disk, path) != NULL && world_one_in(2))
		disk_replace(&machine->disk, path, text);
	else
		disk_write(&machine->disk, path, text, world.setup.file_mode);
	checker_see_edit(machine);
	return true;
}

static bool append(struct machine *machine, const char *line)
{
	const struct file *file = edits_pick(machine);
	return file != NULL && save(machine, file->name, FORMAT("%s%s", read_file(machine, file->name), line));
}

/* ---- contents ---- */

static bool edit_append(struct machine *machine)
{
	return append(machine, new_line());
}

/* Returns the text without one of the lines that new_line() makes. */
static const char *drop_line(const char *text)
{
	const char *rest = text, *victim = NULL;
	unsigned count = 0;
	for (const char *line; (line = text_next_line(&rest)) != NULL;)
		if ((strstr(line, "allow ") == line || strstr(line, "option ") == line ||
		     strstr(line, " db") != NULL) &&
		    world_one_in(++count))
			victim = line;
	return victim != NULL ? text_replace(text, FORMAT("%s\n", victim), "") : text;
}

static bool edit_remove_line(struct machine *machine)
{
	const struct file *file = edits_pick(machine);
	const char *old = file != NULL ? read_file(machine, file->name) : "", *new = drop_line(old);
	return file != NULL && new != old &&save(machine, file->name, new);
}

static bool edit_everywhere(struct machine *machine)
{
	const struct file *file = edits_pick(machine);
	const char *line = new_line();
	if (file == NULL)
		return false;
	for (EACH_MACHINE(each))
		if (machine_is_writable(each) && each->writer.inode == NULL &&
		    view_get(checker_view(each), file->name).mode != 0)
			save(each, file->name, FORMAT("%s%s", read_file(each, file->name), line));
	return true;
}

/* If the disk fails first, the program reports that, and nobody expects the edit to exist. */
static void slow_save_end(struct machine *machine)
{
	struct inode *inode = machine->writer.inode;
	if (inode == NULL)
		return;
	if (!machine_is_writable(machine)) {
		timer_set(SECONDS, slow_save_end, machine);
		return;
	}
	inode_append(inode, bytes_of_string(machine->writer.rest));
	inode_close_writer(inode);
	machine->writer.inode = NULL;
	if (disk_find(&machine->disk, view_path(machine->writer.file.name)) == inode)
		checker_see_edit(machine);
	else
		checker_see_displaced_edit(machine, machine->writer.file);
}

static bool edit_slowly(struct machine *machine)
{
	const struct file *file = machine->writer.inode == NULL ? edits_pick(machine) : NULL;
	if (file == NULL)
		return false;
	struct inode *inode = disk_find(&machine->disk, view_path(file->name));
	const char *text = FORMAT("%s%s", inode_text(inode), new_line());
	size_t size = world_below((unsigned)strlen(text) - 1);
	while (size != 0 && text[size - 1] != '\n')
		size--;
	if (strstr(file->content, LINE_HARMFUL) != NULL) /* "Tests": a file that is being written is not reverted */
		checker_excuse(EXCUSES_HARM, machine, file->name, "slow-save");
	machine->writer.inode = inode;
	machine->writer.old = *file;
	machine->writer.file = file_of(file->name, file->mode, file->owner, view_shared(text));
	machine->writer.rest = text + size;
	inode->writers++;
	inode_truncate(inode);
	inode_append(inode, bytes_of(text, size));
	checker_see_accident(machine, "half of a save");
	/* Until the save changes the content, the last known writer is still the boot script. */
	if (view_get(checker_view(machine), machine->writer.file.name).hash == machine->scripted.hash)
		checker_excuse(EXCUSES_HOLDS, machine, machine->writer.file.name, "slow-save-after-boot-script");
	timer_set(world_one_in(30) ? 70 * SECONDS : world_between_ms(10, 6000), slow_save_end, machine);
	return true;
}

/* The first file does not pass the check without the second. */
static bool edit_several(struct machine *machine)
{
	const char *name = FORMAT("/included%u", ++world.serial);
	return world.setup.has_check && append(machine, FORMAT(LINE_NEEDS "%s\n", name)) &&
	       save(machine, name, new_line());
}

static bool edit_break(struct machine *machine)
{
	return world.setup.has_check && append(machine, FORMAT(LINE_BROKEN " %u\n", ++world.serial));
}

static bool edit_fix(struct machine *machine)
{
	const struct file *file = edits_pick(machine);
	return file != NULL && strstr(file->content, LINE_BROKEN) != NULL &&
	       save(machine, file->name, text_without_lines(read_file(machine, file->name), LINE_BROKEN));
}

/* Another machine has an older version of the program. */
static bool edit_for_newer(struct machine *machine)
{
	if (!world.setup.has_check || machine == machines ||
	    !append(machine, FORMAT(LINE_NEWER " = %u\n", ++world.serial)))
		return false;
	machines[0].has_old_parser = true;
	return true;
}

/* With two harmful changes, the test would already be failing before the second. */
static bool harm_is_possible(void)
{
	for (EACH_MACHINE(machine))
		if (view_mentions(checker_view(machine), LINE_HARMFUL) || machine->has_loaded_harm)
			return false;
	return world.setup.has_test && !view_mentions(node_keys(), LINE_HARMFUL);
}

static void service_is_started(struct machine *machine)
{
	machine->has_outage = false;
	events_expect_retry();
}

/* Some authors restart the service themselves. It then dies, and no reload revives it. */
static bool edit_harmfully(struct machine *machine)
{
	if (!harm_is_possible() || !append(machine, FORMAT("#" LINE_HARMFUL " %u\n", ++world.serial)))
		return false;
	if (world.serial % 3 == 0) {
		world_trace(machine->label, "the author restarts the service");
		machine->has_outage = machine->has_loaded_harm = true;
		timer_set(20 * SECONDS, service_is_started, machine);
	}
	return true;
}

static bool put(const char *line)
{
	const struct file *key = view_pick(node_keys(), NULL);
	if (key != NULL)
		node_put(key->name + strlen(world.setup.key), key->mode, key->owner,
		         line != NULL ? FORMAT("%s%s", key->content, line) : drop_line(key->content));
	return key != NULL;
}

static bool edit_on_mount(struct machine *machine)
{
	return put(world_one_in(2) ? new_line() : NULL);
}

static bool edit_harmfully_on_mount(struct machine *machine)
{
	return harm_is_possible() && put(FORMAT("#" LINE_HARMFUL " %u\n", ++world.serial));
}

static bool edit_list_machines(struct machine *machine)
{
	const char *lines = "";
	for (EACH_MACHINE(each))
		lines = FORMAT("%s" HOST_ADDRESS_PREFIX "%u " HOST_PREFIX "%u\n", lines, each->host, each->host);
	return append(machine, lines);
}

/* ---- names and attributes ---- */

static bool edit_create(struct machine *machine)
{
	const char *name = new_name(machine);
	return name != NULL && save(machine, name, new_line());
}

/* The views leave the file out until a power cut has emptied it, so its excuse has to name it. */
static bool edit_private_key(struct machine *machine)
{
	checker_excuse(EXCUSES_HOLDS, machine, "/deploy", "private-key");
	return new_name(machine) != NULL && save(machine, "/deploy", FORMAT(PRIVATE_KEY "\n%u\n", ++world.serial));
}

static bool edit_link(struct machine *machine)
{
	const char *name = new_name(machine);
	if (name == NULL)
		return false;
	struct inode *inode = disk_make(&machine->disk, view_path(name), S_IFLNK | ACCESSPERMS);
	inode_append(inode, bytes_of_string(FORMAT("target%u", ++world.serial)));
	inode->flushed = inode->now.content;
	checker_see_edit(machine);
	return true;
}

static bool edit_copy(struct machine *machine)
{
	const struct file *file = edits_pick(machine);
	const char *name = new_name(machine);
	return file != NULL && name != NULL && strstr(file->content, HOST_PREFIX) == NULL &&
	       save(machine, name, file->content);
}

static bool edit_copy_template(struct machine *machine)
{
	const char *name = new_name(machine), *text = read_file(machine, TEMPLATE_NAME);
	return name != NULL && text[0] != '\0' && save(machine, name, text);
}

static bool edit_rename(struct machine *machine)
{
	const struct file *file = pick_spare(machine);
	const char *name = new_name(machine);
	if (file == NULL || name == NULL)
		return false;
	disk_move(&machine->disk, view_path(file->name), view_path(name));
	checker_see_edit(machine);
	return true;
}

static bool edit_delete(struct machine *machine)
{
	const struct file *file = pick_spare(machine);
	if (file != NULL)
		disk_remove(&machine->disk, view_path(file->name));
	checker_see_edit(machine);
	return file != NULL;
}

/* Renames or deletes the subdirectory, or puts a file in its place. */
static bool edit_directory(struct machine *machine)
{
	const char *path = view_path("/sub"), *other = view_path(FORMAT("/sub%u", ++world.serial));
	if (!machine_is_writable(machine) || machine->writer.inode != NULL || disk_find(&machine->disk, path) == NULL)
		return false;
	unsigned choice = world_below(3);
	if (choice == 0)
		disk_move(&machine->disk, path, other);
	else
		disk_remove(&machine->disk, path);
	if (choice == 1)
		disk_write(&machine->disk, path, new_line(), world.setup.file_mode);
	checker_see_edit(machine);
	return true;
}

static struct image *pick_attributes(struct machine *machine)
{
	const struct file *file = edits_pick(machine);
	struct inode *directory =
	    world_is(SHAPES_CONFIG) && world_one_in(4) ? disk_find(&machine->disk, view_path("/sub")) : NULL;
	if (file == NULL || machine->writer.inode != NULL)
		return NULL;
	return inode_change(directory ?: disk_find(&machine->disk, view_path(file->name)));
}

static bool edit_mode(struct machine *machine)
{
	struct image *image = pick_attributes(machine);
	if (image != NULL)
		image->mode ^= S_IRGRP;
	checker_see_edit(machine);
	return image != NULL;
}

static bool chown_to(struct machine *machine, const char *user)
{
	struct image *image = pick_attributes(machine);
	if (image == NULL)
		return false;
	accounts_add_system_user(machine, user);
	const char *id = table_field(table_line(disk_text(&machine->disk, "/etc/passwd"), 0, user), 2);
	image->uid = image->gid = image->uid != 0 ? 0 : (uid_t)strtoul(id, NULL, 10);
	checker_see_edit(machine);
	return true;
}

static bool edit_owner(struct machine *machine)
{
	return chown_to(machine, "app");
}

static bool edit_unknown_owner(struct machine *machine)
{
	return chown_to(machine, "db");
}

const struct event edit_events[] = {
    {"append", SHAPES_FILES, 6, REACH_NONE, edit_append},
    {"remove-line", SHAPES_FILES, 2, REACH_NONE, edit_remove_line},
    {"revoke", SHAPES_ACCESS, 6, REACH_NONE, edit_remove_line},
    {"same-edit", SHAPES_FILES, 1, REACH_NONE, edit_everywhere},
    {"slow-save", SHAPES_FILES, 2, REACH_NONE, edit_slowly},
    {"several-files", SHAPES_CONFIG, 2, REACH_NONE, edit_several},
    {"syntax-error", SHAPES_FILES, 2, REACH_FILES, edit_break},
    {"fix-syntax-error", SHAPES_FILES, 4, REACH_NONE, edit_fix},
    {"newer-syntax", SHAPES_CONFIG | SHAPE_FILE, 1, REACH_FILES_EVERYWHERE, edit_for_newer},
    {"sudo-rs", SHAPE_SUDOERS, 3, REACH_FILES_EVERYWHERE, edit_for_newer},
    {"harmful-edit", SHAPES_FILES, 3, REACH_FILES, edit_harmfully},
    {"edit-on-mount", SHAPES_FILES, 2, REACH_NONE, edit_on_mount},
    {"harmful-edit-on-mount", SHAPES_FILES, 3, REACH_FILES_EVERYWHERE, edit_harmfully_on_mount},
    {"list-all-machines", SHAPE_HOSTS, 1, REACH_NONE, edit_list_machines},
    {"create", SHAPES_TREE, 3, REACH_NONE, edit_create},
    {"private-key", SHAPES_CONFIG, 1, REACH_NONE, edit_private_key},
    {"link", SHAPES_CONFIG, 1, REACH_NONE, edit_link},
    {"copy", SHAPES_TREE, 1, REACH_NONE, edit_copy},
    {"copied-template", SHAPES_CONFIG, 2, REACH_FILES, edit_copy_template},
    {"rename", SHAPES_TREE, 2, REACH_NONE, edit_rename},
    {"delete", SHAPES_TREE, 3, REACH_NONE, edit_delete},
    {"change-directory", SHAPES_CONFIG, 2, REACH_NONE, edit_directory},
    {"chmod", SHAPES_FILES, 1, REACH_NONE, edit_mode},
    {"chown", SHAPES_CONFIG | SHAPE_KEYS | SHAPE_FILE, 1, REACH_NONE, edit_owner},
    {"chown-to-unknown", SHAPES_CONFIG | SHAPE_FILE, 1, REACH_FILES_EVERYWHERE, edit_unknown_owner},
    {0},
};
