/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The control protocol carries stored ids (base/idmap.h). The client translates them by its own machine's accounts,
 * which differ from the node's with --endpoint. It finds them by the names of the fields, so that no message can be
 * missed.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "base/idmap.h"

/* Translates each uid, gid and ACL in the message and below it. If no id changes, the message is only read. */
void ids_translate(ProtobufCMessage *message, idmap_translate *translate, void *map, struct arena *arena);
/* Whether the message has any ids other than root's. */
bool ids_are_present(const ProtobufCMessage *message);
