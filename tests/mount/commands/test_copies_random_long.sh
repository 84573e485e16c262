#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Compares the commands with the mount in 50 random trees. The weekly workflow chooses other seeds each time.
cd "$(dirname "$0")/../../.." || exit
first=$((${SIM_SEED_OFFSET:-0} + 1))
TEST_SEEDS=${TEST_SEEDS:-$first-$((first + 49))} exec tests/mount/commands/test_copies_random.py
