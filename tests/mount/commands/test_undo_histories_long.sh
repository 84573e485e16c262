#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Undoes edits in 2,000 random histories. The weekly workflow chooses other seeds each time.
cd "$(dirname "$0")/../../.." || exit
first=$((${SIM_SEED_OFFSET:-0} + 1))
TEST_SEEDS=${TEST_SEEDS:-$first-$((first + 1999))} exec tests/mount/commands/test_undo_histories.py
