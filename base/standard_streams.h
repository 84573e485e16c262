/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* If the program was started with standard input, output or error closed, the next file or socket that it opens would
 * get that descriptor, and receive its output. This puts a placeholder there, on which reads and writes fail as they do
 * on a closed descriptor. Call it at the start of main(). */
void standard_streams_reserve(void);
