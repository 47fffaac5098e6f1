#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Limits and relative sizes follow the server. The host must be otherwise idle.
#
# usage: tests/soak/limits.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-limits-$$"
. tests/support/outcomes.sh

lab_with() { # SED-SCRIPT [LAB]
    sed "$1" "topologies/lab-${2-quorum}.yaml" >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
}

# Sets `held`, `gave_way`, and `levels` to the number of those that held.
find_limit() { # NAME SCENARIO
    run_expecting 0 "$1" "$2"
    grep -A1 '^stress ' "$work/out" | sed -n "2s/^/table: $1: /p"
    check_holds limit 'd["ramp"]["held"] and d["ramp"]["gave_way"]'
    held=$(grep -oP '"held": ?\K\d+' "$run/result.json")
    gave_way=$(grep -oP '"gave_way": ?\K\d+' "$run/result.json")
    levels=$(grep -c '"outcome":"held"' "$run/journal.ndjson")
}

twice_raises() { # SCENARIO KEY SMALL LARGE
    lab_with "s/ $2: [^,]*,/ $2: $3,/"
    find_limit "$2-small" "$1"
    local before=$levels
    lab_down
    lab_with "s/ $2: [^,]*,/ $2: $4,/"
    find_limit "$2-large" "$1"
    [ "$levels" -gt "$before" ] || fail "$before levels held with $3, and $levels with $4"
    expect 0 "$ordeal" report "$work/$2-small" --baseline "$run"
    says 'LIMIT FELL'
}

case_cpu() { twice_raises limit-logins cpu 50% 100%; }

case_memory() { twice_raises limit-memory memory 384MiB 768MiB; }

# Three runs are within one step, and pgbench -C is within one step of the last.
case_spread() {
    local i all=() rate
    lab_with 's/cpu: 200%/cpu: 50%/'
    for i in 1 2 3; do
        find_limit "spread-$i" limit-logins
        all+=("$levels")
    done
    mapfile -t all < <(printf '%s\n' "${all[@]}" | sort -n)
    ((all[2] - all[0] <= 1)) || fail "levels that held: ${all[*]}"
    cat >"$work/pgbench.yaml" <<YAML
schema: ordeal/scenario-1
title: Log in with pgbench
$(grep ^workload: scenarios/limit-logins.yaml)
loads: [{ name: logins, pgbench: { scripts: [{ sql: SELECT 1 }], clients: 8, threads: 8, connect: yes } }]
method: [{ pause: 10s }]
checks: { durability: {} }
YAML
    run_expecting 0 pgbench "$work/pgbench.yaml"
    rate=$(report_of "$run" | grep -oP ' logins: .*? \(\K\d+' | sed -n 1p)
    echo "table: pgbench -C: $rate/s"
    ((rate * 14 >= held * 10 && rate * 10 <= gave_way * 14)) || fail "pgbench -C differs"
}

case_profile() {
    run_as_documented limits
    cat "$work/out"
    says 'idle connections +at least [0-9]+ .* limited by max_connections'
    [ "$(grep -c '<svg' "$run/report.html")" -ge 4 ] || fail "a plot is missing"
}

case_server_swap() {
    lab_up
    run_expecting 0 swap memory-to-swap
    journal_has '"server_swap_bytes":[1-9]'
}

case_recycled_wal() {
    lab_with '/wal_recycle/d; s/_wal_size: .*/_wal_size: 512MB/' node
    sql n1 "SELECT pg_logical_emit_message(false, '', ''), pg_switch_wal(), pg_sleep(0.3)
        FROM generate_series(1, 24); CHECKPOINT" >/dev/null
    run_expecting 0 recycled disk-full-wal
    journal_has '"skip":[0-9]{9}'
    grep -q 'PANIC.*No space left' "$run/logs/n1-postgresql.log" || fail "the primary had room"
}

case_large_buffers() {
    lab_with 's/shared_buffers: .*/shared_buffers: 384MB/; s/data: 2GiB/data: 3GiB/'
    run_expecting 0 buffers read-tail
}

run_cases profile cpu memory spread server-swap recycled-wal large-buffers -- "${@:2}"
