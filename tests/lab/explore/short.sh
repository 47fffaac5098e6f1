#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 90 s
# On the default lab, two degraded links and a schedule of `ordeal explore` pass and leave nothing.
# guards.sh has a slow disk, and correct.sh explores for longer.
# EXTENT=full: the whole profile `degraded`, and four schedules.
. tests/support/lab.sh "$1" "t-short-$$"
. tests/support/explore.sh
. tests/support/outcomes.sh

if in_full; then
    run_as_documented degraded
    seeds=(1 2 3 4)
else
    documented_lab_up degraded
    run_expecting 0 slow replication-link-degraded
    run_expecting 0 one-way one-way-partition
    seeds=(1)
fi
for seed in "${seeds[@]}"; do
    explore 0 "seed-$seed" --for 1s --seed "$seed" # the first schedule always runs to its end
    explored 'e["passed"] == e["schedules"] == 1'
done
expect 0 "$ordeal" recover -t "$topology"
