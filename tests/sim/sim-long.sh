#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Long runs of both simulators: two to three hours on two cores, most of it for the second.
tests/sim/sim --seeds 1..100000 &&
	exec tests/sim/stack --seeds 2001..100000
