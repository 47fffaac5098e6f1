#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 220 s
# limit: 1800 s
# The profile `consumers` passes with failover slots: a change stream survives a failover, and reads stay fresh.
# A change stream also survives a failover with Patroni's permanent slots.
. tests/support/lab.sh "$1" "t-consumers-$$"
. tests/support/outcomes.sh
installed postgresql-18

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

run_cases native patroni -- "${@:2}"
