/* SPDX-License-Identifier: Apache-2.0 */
/* Messages on a SOCK_SEQPACKET socket between etcfs sync serve and one of its workers. */
#pragma once

#include "api/control/control.h"

/* ERR_BUSY: the socket is non-blocking, and full. ERR_STOPPED: the other side has closed it. */
enum err channel_send(int socket, const ProtobufCMessage *message);
/* Never blocks. `ret_message` is the address of a pointer. ERR_BUSY: no message is waiting. ERR_STOPPED. */
enum err channel_receive(int socket, const ProtobufCMessageDescriptor *type, struct arena *arena, void *ret_message);
