/* SPDX-License-Identifier: Apache-2.0 */
#include "base/standard_streams.h"

#include <fcntl.h>
#include <unistd.h>

void standard_streams_reserve(void)
{
	/* Not /dev/null: output would seem to succeed, and a missing input would look like an empty one. */
	int fd = open("/", O_PATH);
	while (fd >= 0 && fd <= STDERR_FILENO)
		fd = open("/", O_PATH);
	if (fd >= 0)
		close(fd);
}
