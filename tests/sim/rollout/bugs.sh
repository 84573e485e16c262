#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Each planted bug of the coordinator breaks the promise that is named for it, within the usual seeds.
set -e
# These seeds have found real bugs.
tests/sim/rollout/sim --seed 500406  # a machine that was already failing reboots during its stage
tests/sim/rollout/sim --seed 8300584 # a machine fails its test with its own version of the changed file
tests/sim/rollout/sim --seed 8300268 # a machine reboots during a test, and its previous files are bad
tests/sim/rollout/sim --seed 8300652 # a machine has rejected an edit, and becomes a standby
exec tests/sim/rollout/sim --bugs
