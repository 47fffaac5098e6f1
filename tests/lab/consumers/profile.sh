#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 100 s
# limit: 1800 s
# With failover slots, a change stream survives a failover, and reads stay fresh.
# EXTENT=full: the whole profile `consumers`, also with Patroni's permanent slots.
. tests/support/lab.sh "$1" "t-consumers-$$"
. tests/support/outcomes.sh
installed postgresql-18

all_passed() {
    [ "$(grep -cE '^[a-z-]+ +pass ' "$work/out")" = 6 ] || fail "a scenario was skipped"
    no_logical_slots || fail "a slot is left"
    grep -hA1 '^  change-stream\|^  reads' "$run"/*/summary.txt
}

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
    all_passed
}

case_patroni() {
    lab_up -t consumers-patroni
    expect 0 "$ordeal" doctor -t "$topology"
    run_expecting 0 patroni consumers
    all_passed
    ! patronictl show-config | grep 'ordeal_\|^slots' || fail "Patroni's entry is left"
}

cases=(one-for-each-check)
! in_full || cases=(native patroni)
run_cases "${cases[@]}" -- "${@:2}"
