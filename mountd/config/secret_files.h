/* SPDX-License-Identifier: Apache-2.0 */
/* DATA_DIR/secret.files tells `etcfs import` and `etcfs apply` which files the options name, so that they leave the
 * secrets out. Each line has an option, a space and an absolute path. Of a CA, the secret is its key.
 *
 * DATA_DIR/own.files tells `etcfs sync` what else belongs to this node. Each line has the word "node" or
 * "credential", a space and an absolute path. */
#pragma once

#include "mountd/config/config.h"

/* A failure is logged. */
void secret_files_write(const struct config *config);
