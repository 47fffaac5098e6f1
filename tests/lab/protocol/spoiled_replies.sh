#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# limit: 3600 s
# No run passes if one reply of an agent lacks a required member, or has it with another type.
# This spoils one member of each method; test_protocol spoils every member in both ways.
. tests/support/lab.sh "$1" "t-spoil-$$"
spoiling=$1/tests/support/tools/spoiling_ordeal

cat >"$work/scenario.yaml" <<'END'
schema: ordeal/scenario-1
title: Ask the agents for all that checks depend on
workload: { kind: ledger, clients: 2, rate: 100/s }
baseline: { for: 1s }
method:
  - fault: process.freeze
    target: { role: standby, mode: one, process: walreceiver }
    for: 500ms
recovery: { settle: 0s }
checks:
  durability: {}
  single-writer: {}
  recovery: {}
  replication: {}
  integrity: {}
  archive: {}
  restore: {}
END
run() {
    rm -rf "$work/run"
    "$spoiling" run "$work/scenario.yaml" -t "$labs/$lab/topology.yaml" -o "$work/run"
}

lab_up -t topologies/lab-archive.yaml
expect 0 run
sed -n 's/^required //p' "$work/err" | sort -u >"$work/members"
for method in fault.inject load.ended postgres.{state,tokens,verify,amcheck} archive.{scan,restore}; do
    grep -q "^$method " "$work/members" || fail "the run did not ask for $method"
done
awk '!seen[$1]++ { print (count++ % 2 ? "retype" : "remove"), $0 }' "$work/members" >"$work/orders"

spoiled=0
while read -ru 3 how method path; do
    status=0
    SPOIL="$how $method $path" run >"$work/out" 2>"$work/err" || status=$?
    # A reply need not have an optional part, or an item of an array, in every run.
    grep -q '^spoiled ' "$work/err" || continue
    [ "$status" -ne 0 ] || fail "the run passes after: $how $method $path"
    grep -qF "$method: invalid reply: \"$path\"" "$work/err" - <<<"$(unwrapped "$work/out")" ||
        { cat "$work/err" "$work/out" && fail "not named: $how $method $path"; }
    [ "$status" -ne 5 ] || expect 0 "$ordeal" recover -t "$labs/$lab/topology.yaml" "$work/run"
    spoiled=$((spoiled + 1))
done 3<"$work/orders"
[ $((spoiled * 10)) -ge $(($(wc -l <"$work/orders") * 9)) ] || fail "only $spoiled replies were spoiled"
expect 0 run
echo "table: $spoiled runs with a spoiled reply, of $(cut -d ' ' -f 1 "$work/members" | uniq | wc -l) methods: none passed"
