#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# limit: 3600 s
# On correct clusters the profile `degraded` passes, and `ordeal explore` finds nothing and leaves nothing.
#
# usage: [FOR=20m] [SEED=N] [KEEP=DIRECTORY] tests/lab/explore/correct.sh BUILD [LAB...]
. tests/support/lab.sh "$1" "t-correct-$$"
. tests/support/explore.sh

names=("${@:2}")
[ $# -gt 1 ] || names=(quorum patroni)
for name in "${names[@]}"; do
    lab_up -t "topologies/lab-$name.yaml"
    expect 0 "$ordeal" run degraded -t "$topology" -o "${KEEP-$work}/degraded-$name"
    sed -n "/^$/q; s/^/table: $name: /p" "$work/out"
    explore 0 "$name" --for "${FOR-20m}" --seed "${SEED-1}"
    summarize "$name"
    explored 'e["passed"] > e["inconclusive"] and any(pair["runs"] for pair in e["pairs"])'
    expect 0 "$ordeal" recover -t "$topology"
    expect 0 "$ordeal" lab down --name "$lab"
done
