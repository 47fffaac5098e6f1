# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# For tests of `ordeal explore`; sourced after lab.sh. The results are in $results.
topology=$labs/$lab/topology.yaml

explore() { # CODE NAME OPTION...
    results=${KEEP-$work}/$2
    expect "$1" "$ordeal" explore -t "$topology" -o "$results" "${@:3}"
}

# explored EXPRESSION: in Python; e is exploration.json
explored() {
    python3 -c 'import json, sys
e = json.load(open(sys.argv[1]))
sys.exit(not eval(sys.argv[2]))' "$results/exploration.json" "$1" || fail "not true: $1; $(cat "$results/summary.txt")"
}

summarize() { sed -n "/^$/q; s/^ */table: $1: /p" "$results/summary.txt"; }
