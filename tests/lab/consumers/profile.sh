#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 100 s
# limit: 1800 s
# With failover slots, a change stream survives a failover, and reads stay fresh.
# The soak adds the whole profile `consumers`, and a failover with Patroni's permanent slots.
. tests/support/lab.sh "$1" "t-consumers-$$"
. tests/support/outcomes.sh
installed postgresql-18

case_one_for_each_check() {
    lab_up -t consumers
    expect 0 "$ordeal" doctor -t "$topology"
    run_expecting 0 stream consumer-lag-and-primary-kill
    check_holds change-stream 'c["verdict"] == "pass"'
    run_expecting 0 reads stale-standby
    check_holds reads 'c["verdict"] == "pass"'
    no_logical_slots || fail "a slot is left"
}

case_native() {
    documented_lab_up consumers
    expect 0 "$ordeal" doctor -t "$topology"
    run_as_documented consumers
    [ "$(grep -cE '^[a-z-]+ +pass ' "$work/out")" = 6 ] || fail "a scenario was skipped"
    no_logical_slots || fail "a slot is left"
    grep -hA1 '^  change-stream\|^  reads' "$run"/*/summary.txt
}

case_patroni() {
    lab_up -t consumers-patroni
    expect 0 "$ordeal" doctor -t "$topology"
    run_expecting 0 patroni consumer-lag-and-primary-kill
    check_holds change-stream 'c["verdict"] == "pass"'
    no_logical_slots || fail "a slot is left"
    ! patronictl show-config | grep 'ordeal_\|^slots' || fail "Patroni's entry is left"
}

run_cases one-for-each-check + native patroni -- "${@:2}"
