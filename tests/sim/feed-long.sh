#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The simulator of the feed: a large site, and many seeds of a small one. About five minutes.
first=$((${SIM_SEED_OFFSET:-0} + 1))
echo "seeds $first..$((first + 149))"
tests/sim/feed 10000 "$first" &&
	exec tests/sim/feed 450 "$first" "$((first + 149))"
