#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Kills rounds of etcfs sync before each of their system calls.
exec "$(dirname "$0")/test_crash.py" --all
