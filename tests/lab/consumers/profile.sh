#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 250 s
# limit: 1800 s
# The profile `consumers` passes with failover slots.
# EXTENT=full: also with Patroni's permanent slots.
. tests/support/lab.sh "$1" "t-consumers-$$"
. tests/support/outcomes.sh
installed postgresql-18

all_passed() {
    [ "$(grep -cE '^[a-z-]+ +pass ' "$work/out")" = 6 ] || fail "a scenario was skipped"
    no_logical_slots || fail "a slot is left"
    grep -hA1 '^  change-stream\|^  reads' "$run"/*/summary.txt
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

cases=(native)
! in_full || cases+=(patroni)
run_cases "${cases[@]}" -- "${@:2}"
