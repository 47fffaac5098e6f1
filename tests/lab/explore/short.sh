#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 220 s
# On the default lab, the profile `degraded` and four schedules of `ordeal explore` pass and leave nothing.
# correct.sh explores for longer.
. tests/support/lab.sh "$1" "t-short-$$"
. tests/support/explore.sh
. tests/support/outcomes.sh

run_as_documented degraded
for seed in 1 2 3 4; do
    explore 0 "seed-$seed" --for 1s --seed "$seed" # the first schedule always runs to its end
    explored 'e["passed"] == e["schedules"] == 1'
done
expect 0 "$ordeal" recover -t "$topology"
