#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# More seeds of the simulator of staged rollouts, and its planted bugs.
exec tests/sim/stages 100
