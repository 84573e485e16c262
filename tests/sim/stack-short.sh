#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Goes on after sim-quick.sh, to a tenth of the standard range of whole nodes.
# In the single seed, an older program learns the cluster's version only from a snapshot.
tests/sim/stack --seed 18927 && exec tests/sim/stack --seeds 21..200
