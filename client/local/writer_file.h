/* SPDX-License-Identifier: Apache-2.0 */
/* Makes one file in an open directory. */
#pragma once

#include "api/control/control.h"

/* Makes a file of any type except a directory. The name must be free. False: see errno. */
[[nodiscard]] bool writer_file_make(int directory, const char *name, const Etcfs__Control__ApplyFile *file);
/* The same for a copy of the content of an open regular file, which is taken; -1 fails, and errno stays. Holes stay
 * holes. */
[[nodiscard]] bool writer_file_copy(int directory, const char *name, int source);
/* Sets owner, extended attributes, permissions and times. As `cp -a`, skips an owner and extended attributes that this
 * user or the filesystem does not allow, and then also set-ID bits. Nobody gets more permissions than these, at any
 * moment. False: see errno. */
[[nodiscard]] bool writer_file_attributes(int directory, const char *name, const Etcfs__Control__ApplyFile *file);
/* Makes a file and sets its attributes, in a directory where another user may exchange it for any other file meanwhile.
 * `source` is the path of a file with its content, or NULL. */
[[nodiscard]] bool writer_file_put(int directory, const char *name, const Etcfs__Control__ApplyFile *file,
                                   const char *source);
