#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 110 s
# limit: 1200 s
# The consumer's slot lasts as long as its run, and no longer.
# The soak adds the highest write rate, and a reboot of all members.
. tests/support/lab.sh "$1" "t-slot-$$"
. tests/support/consumers.sh
installed postgresql-18

scenario() { # NAME WORKLOAD METHOD
    printf '%s\n' 'schema: ordeal/scenario-1' "title: $1" "workload: { $2 }" 'baseline: { for: 2s }' \
        "method: [$3]" 'recovery: { settle: 1s }' 'checks: { change-stream: {} }' >"$work/$1.yaml"
}

case_full_rate_and_reboot() {
    lab_up -t consumers
    scenario fast 'rate: max' '{ pause: 10s }'
    run_expecting 0 fast "$work/fast.yaml"
    check_holds change-stream 'd["delay_p99_ms"] < 1000'
    grep -A1 'change-stream' "$work/out"
    scenario reboot '' '{ fault: node.crash, target: { role: database, mode: all }, for: 1s }'
    run_expecting 0 reboot "$work/reboot.yaml"
    no_logical_slots || fail "a slot is left"
}

case_orchestrator_killed() {
    lab_up -t consumers-patroni
    scenario long '' '{ pause: 5m }'
    "$ordeal" run "$work/long.yaml" -t "$topology" -o "$work/killed" >/dev/null 2>&1 &
    until_ok 90 grep -q '"phase": *"baseline"' "$work/killed/journal.ndjson"
    ! no_logical_slots || fail "there is no slot"
    kill -KILL $!
    until_ok 30 no_logical_slots
    ! patronictl show-config | grep '^slots' || fail "Patroni's entry is left"
    expect 3 "$ordeal" recover "$work/killed" -t "$topology"
    [ "$(workload_sql n1 'SELECT count(*) FROM pg_publication')" = 0 ] || fail "the publication is left"
}

# Without its slotsync worker, a standby can neither follow nor drop its copy.
case_copy_stays() {
    lab_up -t consumers
    scenario stays '' '{ action: stop-sync }'
    expect 5 "$ordeal" run "$work/stays.yaml" -t "$topology" -o "$work/stays" --watch-for 0s --action "stop-sync=$ordeal lab exec n3 \
        --name $lab -- psql -U ordeal_admin postgres -c 'ALTER SYSTEM SET sync_replication_slots = off' \
        -c 'SELECT pg_reload_conf()'"
    says "slot may remain on n3 .*pg_drop_replication_slot"
    sql n3 'ALTER SYSTEM RESET sync_replication_slots'
    sql n3 'SELECT pg_reload_conf()' >/dev/null
    until_ok 30 no_logical_slots
}

run_cases orchestrator-killed copy-stays + full-rate-and-reboot -- "${@:2}"
