#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 420 s
# limit: 1800 s
# The scenarios of scenarios/README.md print the published effects.
#
# usage: tests/lab/experiments.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-experiments-$$"
. tests/support/outcomes.sh

# shows LABEL CONDITION: in awk, about that row of the printed table; a and b are its first two steps
shows() {
    sed -n "s|^  $1   *||p" "$work/out" |
        awk -v label="$1" '{ a = $1 + 0; b = $2 + 0; print "table: " label, $1, $2 }
            END { exit !(NR == 1 && ('"$2"')) }' && return
    cat "$work/out"
    fail "not true of $1: $2"
}

version_from() { [ "$(sql n1 'SHOW server_version_num')" -ge "${1}0000" ]; }

case_pooler() {
    run_as_documented pooled-connection-memory -v
    shows 'private memory per connection (MiB)' 'b > 0 && a > 4 * b'
}

case_update_latency() {
    documented_lab_up contention
    expect 0 "$ordeal" run -v multixact-contention -t "$topology" -o "$work/multixacts"
    shows "update latency beyond the fault's own queue (s)" 'a < 50'
    shows 'member page reads (1/s)' 'a > 0'
}

case_parallel_join() {
    run_as_documented parallel-query-memory -v
    shows 'memory of all sessions (MiB)' 'a > 0 && b > 2 * a'
}

case_many_tables() {
    run_as_documented vacuum-many-tables -v
    ! version_from 14 || shows 'catalog cache (MiB)' 'a > 2'
    ! version_from 15 || shows 'freed but retained for statistics (MiB)' 'a >= 0.3'
}

case_slow_disk() {
    run_as_documented slow-disk-checkpoints -v
    shows 'time per checkpoint (ms)' 'a > 0 && b > 2 * a'
    shows 'updates (1/s)' 'b > 0 && a > 2 * b'
}

case_index_passes() {
    run_as_documented vacuum-index-passes -v
    if version_from 17; then
        shows 'index passes' 'a == 1 && b == 1'
    else
        shows 'index passes' 'a == 1 && b >= 2'
    fi
}

run_cases pooler update-latency parallel-join many-tables slow-disk index-passes -- "${@:2}"
