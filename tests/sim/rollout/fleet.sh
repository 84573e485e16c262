#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Rollouts on 1,000 machines.
seed=$((${SIM_SEED_OFFSET:-0} / 1000 * 1000 + 1000))
echo "seed $seed"
exec tests/sim/rollout/sim --seed "$seed"
