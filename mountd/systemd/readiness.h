/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the service manager the state of the program, by the datagram protocol of sd_notify(3). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* For the next program that is executed in the same process: "1" or "0". There is no option with this name. */
#define READINESS_VARIABLE "ETCFSD_READY"

/* Sends all later messages to this connected socket instead. That does not affect readiness_is_awaited(). */
void readiness_redirect(int socket);
/* Whether a service manager has started this program, and will restart it. */
bool readiness_is_awaited(void);
/* Asks the manager to wait longer for the start, with the reason. Call it at least every few seconds. It sends a
 * message only as often as necessary. */
void readiness_delay(const char *why);
/* Reports that the service works. */
void readiness_reached(void);
/* Whether that was reported, by this program or by the one that it replaces. */
bool readiness_is_reached(void);
/* Called if this program continues with the mount of another one. That one had reported readiness, unless it left a
 * note that it had not. */
void readiness_inherit(void);
/* Passes the result of readiness_is_reached() on to the next program in this process. Call it when no other thread
 * runs. */
void readiness_pass_on(void);
/* Sends a message such as "STOPPING=1". Does nothing without NOTIFY_SOCKET. A failure is logged. */
void readiness_send(const char *assignments);
/* The same without blocking. False if the manager cannot take the message now. */
bool readiness_offer(const char *assignments);
/* Asks the service manager to allow at least this much more time for the current reload or stop. */
void readiness_extend(uint64_t more_ms);
/* Asks the manager to keep a descriptor under a short name, and to pass it to the next start of the service. False:
 * nothing was sent. */
bool readiness_store(const char *name, int fd);
void readiness_unstore(const char *name);
/* Waits until the manager has read all messages, because it ignores messages of ended processes. False: it took more
 * than a few seconds. */
bool readiness_wait(void);
