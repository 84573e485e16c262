#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Kills rounds of etcfs sync in every state that they pass through.
cd "$(dirname "$0")/../.." || exit
exec tests/sync/test_crash.py --all
