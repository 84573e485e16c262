#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Each promise of the sync simulator catches the bug that is planted for it, within the usual seeds.
set -e
# These seeds have found real bugs.
tests/sim/sync/sim --seed 15652 # a power cut empties passwd- while a user is being removed
tests/sim/sync/sim --seed 500035 # a failed pull is completed later
tests/sim/sync/sim --seed 501074 # a push during a test gets no answer
tests/sim/sync/sim --seed 701402 # a paused machine has another mode for a file that loses a rule
tests/sim/sync/sim --seed 8401185 # the disk is read-only for a moment, so the installation ends after its test
tests/sim/sync/sim --seed 18987 # an agent rewrites /etc/hosts in the middle of a revert
tests/sim/sync/sim --seed 19112 # an edit of a failing change is undone in the middle of its revert
tests/sim/sync/sim --seed 24033 # a file with a typo is saved during a check
tests/sim/sync/sim --seed 13857 # the same in a new directory, where only the offered pull helps
tests/sim/sync/sim --seed 17351 # a new file and a private key appear around a reload
tests/sim/sync/sim --seed 10130 # the status must name a failed check, not the wait for a reload
tests/sim/sync/sim --seed 31389 # a sudoers file is deleted, another one loses a rule, and sync crashes
tests/sim/sync/sim --seed 28724 # one file is pulled while the cluster's change of another fails the check
tests/sim/sync/sim --seed 14294 # a file is created just after the reload that shows another one to be generated
tests/sim/sync/sim --seed 31470 # all files are replaced by a new one, while another machine edits one of them
tests/sim/sync/sim --seed 35590 # a restore brings back a sudoers file, while another one fails the check
tests/sim/sync/sim --seed 47840 # /etc is restored just after userdel has kept a deletion from being applied
tests/sim/sync/sim --seed 33261 # a typo is pushed with a revocation, while the cluster's versions are refused
tests/sim/sync/sim --seed 51143 # a failing change replaces an edit whose publication got no answer
tests/sim/sync/sim --seed 55021 # a restore of /etc changes only the mode of a file
tests/sim/sync/sim --seed 40411 # a package changes a file while an incoming change of it is failing its test
tests/sim/sync/sim --seed 42185 # two files are saved during a reload that also generates one
tests/sim/sync/sim --seed 43097 # the answer to a revocation is lost while the cluster's directory is private
# These seeds have found gaps in the checker.
for seed in 36148 44274 47465 51227; do
	tests/sim/sync/sim --seed $seed
done
exec tests/sim/sync/sim --bugs
