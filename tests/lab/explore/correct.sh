#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 2860 s
# alone: it compares measured times
# limit: 3600 s
# On correct clusters the profile `degraded` passes, and `ordeal explore` finds nothing and leaves nothing.
# On the default lab, at most 1 in 20 schedules is inconclusive.
#
# usage: [FOR=20m] [SEED=N] [KEEP=DIRECTORY] tests/lab/explore/correct.sh BUILD [LAB...]
. tests/support/lab.sh "$1" "t-correct-$$"
. tests/support/explore.sh

list_undecided() { # NAME
    python3 -c 'import json, pathlib, sys
for path in sorted(pathlib.Path(sys.argv[2]).glob("runs/*/result.json")):
    run = json.loads(path.read_text())
    if run["verdict"] != "pass":
        print("table:", sys.argv[1] + ":", path.parent.name, run["verdict"] + ":", run["reason"])' "$1" "$results"
}

names=("${@:2}")
[ $# -gt 1 ] || names=(quorum patroni)
for name in "${names[@]}"; do
    lab_up -t "topologies/lab-$name.yaml"
    expect 0 "$ordeal" run degraded -t "$topology" -o "${KEEP-$work}/degraded-$name"
    sed -n "/^$/q; s/^/table: $name: /p" "$work/out"
    explore 0 "$name" --for "${FOR-20m}" --seed "${SEED-1}"
    summarize "$name"
    list_undecided "$name"
    explored 'e["passed"] > e["inconclusive"] and any(pair["runs"] for pair in e["pairs"])'
    [ "$name" != quorum ] || explored '20 * e["inconclusive"] <= e["schedules"]'
    expect 0 "$ordeal" recover -t "$topology"
    expect 0 "$ordeal" lab down --name "$lab"
done
