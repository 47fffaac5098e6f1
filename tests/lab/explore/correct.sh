#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 440 s
# limit: 3600 s
# On correct clusters `ordeal explore` finds nothing and leaves nothing.
# On the default lab, at most 1 in 20 schedules is inconclusive.
#
# usage: [FOR=3m] [SEED=N] [KEEP=DIRECTORY] tests/lab/explore/correct.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-correct-$$"
. tests/support/explore.sh

list_undecided() { # NAME
    python3 -c 'import json, pathlib, sys
for path in sorted(pathlib.Path(sys.argv[2]).glob("runs/*/result.json")):
    run = json.loads(path.read_text())
    if run["verdict"] != "pass":
        print("table:", sys.argv[1] + ":", path.parent.name, run["verdict"] + ":", run["reason"])' "$1" "$results"
}

case_lab() { # NAME
    local name=$1
    lab_up -t "topologies/lab-$name.yaml"
    explore 0 "$name" --for "${FOR-3m}" --seed "${SEED-1}"
    summarize "$name"
    list_undecided "$name"
    explored 'e["passed"] > e["inconclusive"] and any(pair["runs"] for pair in e["pairs"])'
    [ "$name" != quorum ] || explored '20 * e["inconclusive"] <= e["schedules"]'
    expect 0 "$ordeal" recover -t "$topology"
    expect 0 "$ordeal" lab down --name "$lab"
}

run_cases lab:quorum lab:patroni -- "${@:2}"
