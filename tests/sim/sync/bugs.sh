#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Each promise of the sync simulator catches the bug that is planted for it, within the usual seeds.
set -e
# These seeds have found real bugs: a failed pull that is completed later, and a push during a test without an answer.
tests/sim/sync/sim --seed 500035
tests/sim/sync/sim --seed 501074
exec tests/sim/sync/sim --bugs
