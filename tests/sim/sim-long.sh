#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Long runs of both simulators: three hours on two cores, most of it for the second. With TEST_PART=2/9, only the second
# ninth of the seeds runs.
part=${TEST_PART:-1/1}

# Prints this part of the seeds after $1, up to $2.
seeds() {
	echo "$(($1 + ($2 - $1) * (${part%/*} - 1) / ${part#*/} + 1))..$(($1 + ($2 - $1) * ${part%/*} / ${part#*/}))"
}

tests/sim/sim --seeds "$(seeds 0 100000)" &&
	exec tests/sim/stack --seeds "$(seeds 2000 100000)"
