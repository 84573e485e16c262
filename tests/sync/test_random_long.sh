#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Ten minutes of random edits, kills and partitions.
TEST_SEED=${TEST_SEED:-2} TEST_STEPS=${TEST_STEPS:-3000} exec "$(dirname "$0")/test_random.py"
