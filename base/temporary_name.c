/* SPDX-License-Identifier: Apache-2.0 */
#include "base/temporary_name.h"

#include <fnmatch.h>
#include <stddef.h>

enum { TEMPORARY_OF_EDITOR = TEMPORARY_OF_EDIT | TEMPORARY_UNREAD | TEMPORARY_NO_OBJECT };

static const struct {
	const char *pattern;
	unsigned columns;
} temporary_names[] = {
    /* vim's swap files. It also creates .swpx to test the directory. */
    {".*.sw?", TEMPORARY_OF_EDITOR},
    {".*.sw[a-p]", TEMPORARY_DRAFT},
    {".*.sw[a-p]x", TEMPORARY_DRAFT},
    /* vim creates this file as a test, and removes it immediately. A file that stays may be a real one. */
    {"4913", TEMPORARY_OF_EDIT | TEMPORARY_NO_OBJECT},
    /* Emacs's lock and auto-save files, and the backups of most editors. */
    {".#*", TEMPORARY_OF_EDITOR | TEMPORARY_DRAFT},
    {"#*#", TEMPORARY_OF_EDITOR | TEMPORARY_DRAFT},
    {"*~", TEMPORARY_OF_EDITOR},
    {".git", TEMPORARY_OF_EDIT},
    /* rsync, patch, nano and JetBrains' editors use these names, but so do people. */
    {".*", TEMPORARY_NO_OBJECT},
    {"*.bak", TEMPORARY_NO_OBJECT},
    {"*.orig", TEMPORARY_NO_OBJECT},
    {"*.save", TEMPORARY_NO_OBJECT},
    {"*.tmp", TEMPORARY_NO_OBJECT | TEMPORARY_BRIEF},
    {"*___jb_*___", TEMPORARY_NO_OBJECT | TEMPORARY_BRIEF},
    /* sed -i, perl -i, rsync and Ansible. */
    {"sed??????", TEMPORARY_BRIEF},
    {"XX??????", TEMPORARY_BRIEF},
    {".*.??????", TEMPORARY_BRIEF},
    {".ansible_tmp*", TEMPORARY_BRIEF},
    {"*.dpkg-*", TEMPORARY_OF_DPKG | TEMPORARY_UNREAD},
    {"*.ucf-*", TEMPORARY_OF_DPKG | TEMPORARY_UNREAD},
    /* rpm's backups, and the files that it is still unpacking. */
    {"*.rpmnew", TEMPORARY_OF_RPM | TEMPORARY_UNREAD},
    {"*.rpmsave", TEMPORARY_OF_RPM | TEMPORARY_UNREAD},
    {"*.rpmorig", TEMPORARY_OF_RPM | TEMPORARY_UNREAD},
    {"*;[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]", TEMPORARY_OF_RPM | TEMPORARY_UNREAD},
};

/* Sync asks about every file in every listing, so most patterns are ruled out by their first letter. */
bool temporary_name_is(const char *name, unsigned columns)
{
	for (size_t at = 0; at < sizeof temporary_names / sizeof *temporary_names; at++) {
		const char *pattern = temporary_names[at].pattern;
		if ((temporary_names[at].columns & columns) != 0 && (pattern[0] == '*' || pattern[0] == name[0]) &&
		    fnmatch(pattern, name, 0) == 0)
			return true;
	}
	return false;
}
