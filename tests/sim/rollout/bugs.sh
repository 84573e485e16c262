#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Each planted bug of the coordinator breaks the promise that is named for it, within the usual seeds.
# In the single seed, a machine that was already failing reboots during its stage.
tests/sim/rollout/sim --seed 500406 && exec tests/sim/rollout/sim --bugs
