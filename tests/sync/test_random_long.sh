#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Ten minutes of random edits, kills and partitions.
cd "$(dirname "$0")/../.." || exit
TEST_SEED=${TEST_SEED:-2} TEST_STEPS=${TEST_STEPS:-3000} exec tests/sync/test_random.py
