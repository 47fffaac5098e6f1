#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The profile limits passes. The other cases show that limits and relative sizes follow the server.
# The host must be otherwise idle.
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

# The rate of pgbench -C is within one step of the limit that was found last.
pgbench_agrees() {
    local rate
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

case_cpu() {
    lab_with 's/cpu: 200%/cpu: 50%/'
    find_limit cpu-small limit-logins
    local before=$levels
    pgbench_agrees
    lab_down
    lab_with 's/cpu: 200%/cpu: 100%/'
    find_limit cpu-large limit-logins
    [ "$levels" -gt "$before" ] || fail "$before levels held with half a core, and $levels with a whole one"
    expect 0 "$ordeal" report "$work/cpu-small" --baseline "$run"
    says 'LIMIT FELL'
}

case_profile() {
    run_as_documented limits
    cat "$work/out"
    says 'idle connections +at least [0-9]+ .* limited by max_connections'
    [ "$(grep -c '<svg' "$run/report.html")" -ge 4 ] || fail "a plot is missing"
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

run_cases profile + cpu recycled-wal large-buffers -- "${@:2}"
