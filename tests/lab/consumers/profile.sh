#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 250 s
# limit: 1800 s
# The profile `consumers` passes with failover slots.
# EXTENT=full: also with Patroni's permanent slots.
. tests/support/lab.sh "$1" "t-consumers-$$"
. tests/support/consumers.sh
installed postgresql-18

profile_passes() { # LAB
    lab_up -t "$1"
    expect 0 "$ordeal" doctor -t "$topology"
    expect 0 "$ordeal" run consumers -t "$topology" -o "$work/$1"
    [ "$(grep -cE '^[a-z-]+ +pass ' "$work/out")" = 6 ] || fail "a scenario was skipped"
    no_logical_slots || fail "a slot is left"
    grep -hA1 '^  change-stream\|^  reads' "$work/$1"/*/summary.txt
}

case_native() { profile_passes consumers; }

case_patroni() {
    profile_passes consumers-patroni
    ! patronictl show-config | grep 'ordeal_\|^slots' || fail "Patroni's entry is left"
}

cases=(native)
! in_full || cases+=(patroni)
run_cases "${cases[@]}" -- "${@:2}"
