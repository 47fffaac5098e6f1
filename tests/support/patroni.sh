# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# For tests on a lab with Patroni; sourced after lab.sh.
venv=/var/cache/ordeal/patroni
topology=$labs/$lab/topology.yaml

patronictl() { on n1 "$venv/bin/patronictl" -c /var/lib/ordeal/patroni/patroni.yml "$@"; }
leader() { patronictl list -f tsv | awk -F '\t' '$4 == "Leader" { print $2 }'; }

# run_expecting CODE NAME SCENARIO [TOPOLOGY]: the run directory is $work/NAME, and $run afterwards
run_expecting() {
    run=$work/$2
    expect "$1" "$ordeal" run "$3" -t "${4-$topology}" -o "$run"
    junit_agrees "$run" "$1"
}

# holds EXPRESSION: in Python, about the last run; r is its result.json and f is r["failover"]
holds() {
    python3 -c 'import json, sys
r = json.load(open(sys.argv[1]))
f = r["failover"]
sys.exit(not eval(sys.argv[2]))' "$run/result.json" "$1" || {
        cat "$run/report.txt"
        fail "not true of $run: $1"
    }
}

journal_has() { grep -qE "$1" "$run/journal.ndjson" || fail "not in the journal of $run: $1"; }

# The lab's topology with another promise of durability; prints the file's name.
promising() { # DURABILITY
    sed "s/durability: quorum/durability: $1/" "$topology" >"$work/$1.yaml"
    echo "$work/$1.yaml"
}
