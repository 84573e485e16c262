#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Long runs of all simulators but that of the feed: over three hours on two cores, most of it for whole nodes. With
# TEST_PART=2/9, only the second ninth of the seeds runs. SIM_SEED_OFFSET is added to every seed.
part=${TEST_PART:-1/1}
offset=${SIM_SEED_OFFSET:-0}
status=0

# Sets first and last to this part of the seeds after $1, up to $2.
choose() {
	first=$((offset + $1 + ($2 - $1) * (${part%/*} - 1) / ${part#*/} + 1))
	last=$((offset + $1 + ($2 - $1) * ${part%/*} / ${part#*/}))
}

run() {
	echo "$*"
	"$@" || status=1
}

choose 0 100000
run tests/sim/sim --seeds "$first..$last"
choose 2000 100000
run tests/sim/stack --seeds "$first..$last"
choose 100 1000
run tests/sim/stages "$((last - first + 1))" "$first"
choose 100 999 # every thousandth seed has 1,000 machines: see rollout/fleet.sh
run tests/sim/rollout/sim --seeds "$first..$last"
choose 600 4200
run tests/sim/sync/sim --seeds "$first..$last"
choose 100 2000
run tests/sim/entries/sim --seeds "$first..$last"
exit $status
