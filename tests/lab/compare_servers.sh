#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 65 s
# Two servers in turn: which runs there are and in which order, what counts, what is refused. A single round says nothing, and
# the command says so; what many rounds say is tested without servers (test_paired, test_comparison).
. tests/support/lab.sh "$1" "t-compare-$$"

cat >"$work/quick.yaml" <<END
schema: ordeal/scenario-1
title: Clients write
workload: { clients: 4, rate: 500/s, drain: 1s }
baseline: { for: 1s }
method:
  - { name: calm, pause: 3s } # it is measured only with a hundred commits in it
recovery: { settle: 0s }
checks: { recovery: { max: 60s } }
END

compare() { "$ordeal" compare-servers "$@"; }

lab_up
topology=$labs/$lab/topology.yaml

expect 64 compare "$lab" "$lab"
says 'needs --with SCENARIO'
expect 64 compare "$lab" "$lab" --with smoke
says 'smoke is a profile'
expect 64 compare "$lab" "$lab" --with "$work/quick.yaml" --rounds 0
expect 4 compare "$lab" "$work/none.yaml" --with "$work/quick.yaml" -o "$work/never"
[ ! -e "$work/never" ] || fail "a run directory, and nothing to compare"

expect 64 compare "$lab" "$lab" --with "$work/quick.yaml" --set port=1
expect 4 "$ordeal" run "$work/quick.yaml" -t "$topology" -o "$work/refused" --set shared_buffers=64MB
says 'n1: shared_buffers can only be changed by restarting PostgreSQL'

# the lab by its name and by its file: the same server twice, the second time with a setting, and then with two others
sets=(--set work_mem=64kB --set 'jit=off; commit_delay=10')
expect 2 compare "$lab" "$topology" --with "$work/quick.yaml" --rounds 1 --seed 6 -o "$work/both" "${sets[@]}"
says "A is $lab, with quick"
says "B is $lab, with quick and work_mem=64kB"
says '^jit=off; commit_delay=10 '
for run in 0{0,1}-{a,b1,b2}; do
    [ -s "$work/both/$run/result.json" ] || fail "no run $run"
    grep -q '"seed": 6' "$work/both/$run/result.json" || fail "$run has another seed"
done
! grep -q '"settings":"' "$work/both/01-a/journal.ndjson" || fail "A has settings, too"
[ "$(grep -c '"event":"settings".*work_mem is 64kB' "$work/both/01-b1/journal.ndjson")" = 3 ] || fail "not set on all"
[ "$(grep -c '"event":"settings.end".*"held":true' "$work/both/01-b1/journal.ndjson")" = 3 ] || fail "not held on all"
for node in n1 n2 n3; do
    [ "$(sql "$node" 'SHOW work_mem')/$(sql "$node" 'SHOW jit')" = 4MB/on ] || fail "$node has not what it had before"
done
grep -q '"schema": "ordeal/comparisons-1"' "$work/both/comparison.json" || fail "no comparison.json"
# on a busy host a run may be inconclusive: then the round does not count, and that is said
says '^calm.commits +measured on both in only 1 round|^round 1: inconclusive on [AB]'
