#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A healthy cluster, over and over: no run may fail or be inconclusive. Prints every run, and the spread of the
# failover time and of its resolution.
#
# usage: tests/soak/repeated.sh BUILD [N]      N runs of each scenario (20)
. tests/support/lab.sh "$1" "t-repeated-$$"
count=${2:-20}

lab_up
for scenario in baseline primary-kill; do
    expect 0 "$ordeal" run "$scenario" -t "$labs/$lab/topology.yaml" -o "$work/$scenario" --repeat "$count"
    cat "$work/out"
done
# The scenario accepts a restart in place, too. The manager of this lab must promote a standby.
promoted=$(grep -rl --include=journal.ndjson '"event":"ha.promote"' "$work/primary-kill" | wc -l)
[ "$promoted" -eq "$count" ] || fail "a failover in $promoted of $count runs"
