#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Long runs of both simulators: about a quarter of an hour, and an hour and a half, on two cores.
tests/sim/sim --seeds 1..100000 &&
	exec tests/sim/stack --seeds 2001..100000
