/* SPDX-License-Identifier: Apache-2.0 */
/* Waits for input for a moment without sleeping. Waking an idle core can take longer than a request of the kernel takes
 * to answer, above all in a virtual machine. Compare SO_BUSY_POLL in socket(7). */
#pragma once

/* Longer than a program on an idle core needs to wake, and to make its next system call. */
enum { BUSY_POLL_NS = 100000 };

/* Returns when the descriptor is readable, or after BUSY_POLL_NS. Other threads of the core run first. Returns at once
 * while another thread of the process polls, and for a while after the cores have turned out to be busy.
 * ON_ANY_THREAD */
void busy_poll(int fd);
