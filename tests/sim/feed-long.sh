#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The simulator of the feed: a large site, and many seeds of a small one. About five minutes.
tests/sim/feed 10000 1 &&
	exec tests/sim/feed 450 1 150
