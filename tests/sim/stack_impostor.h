/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Members that only read, with a program that root there has replaced: now and then, such a member also sends
 * messages that it may not send (replica/node/readers.h). The frames exist only in this process. Every rule of the
 * simulator must hold all the same.
 *
 * A node that has not heard yet that a member only reads takes its messages as anybody's, so it gets no such frames.
 */
#pragma once

/* Sends such messages to all others from a member that only reads, if there is one that runs. */
void impostor_send(void);
