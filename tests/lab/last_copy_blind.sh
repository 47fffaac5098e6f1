#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 150 s
# A hole in the proofs costs no row. The agents are mutants whose checks of pages, of relations and of a backup's files find
# nothing, so `disaster` goes ahead with a bad backup. The documented command then brings the table back.
#
# usage: tests/lab/last_copy_blind.sh BUILD [CASE...]
. tests/support/lab.sh "$1/variants/blind" "t-blind-$$"
. tests/support/archive.sh
. tests/support/wal_g.sh
. tests/support/kept_copy.sh

ends_without_orders() { # NAME CODE
    expect "$2" wait "$runner"
    cp "$work/$1.out" "$work/out"
    says "a copy of the data from before an erase is in $data.ordeal-kept"
    for node in $members; do ! has_data "$node" 2>/dev/null || fail "the mutant has restored the table on $node"; done
}

case_missing_part() {
    local file
    file=$(sql "$(primary)" "SELECT pg_relation_filepath('orders')")
    begin_disaster missing-part '"event": *"backup"'
    # shellcheck disable=SC2016
    remove_part_of_orders "$(on c1 sh -c 'ls -dt "$0"/basebackups_005/*/ | head -n 1' "$files")" "$file"
    ends_without_orders missing-part 0
    start_from_copy "$work/missing-part"
    discard_copy
}

# pg_basebackup still refuses the page, so no standby can be rebuilt.
case_damaged_page() {
    damage_page "$(primary)"
    sed -i 's/^recovery:.*/recovery: { timeout: 20s, settle: 3s }/' "$work/scenario.yaml"
    begin_disaster damaged-page '"passed": *true'
    ends_without_orders damaged-page 5
    start_from_copy "$work/damaged-page"
}

wal_g_lab_with_tables
run_cases missing-part damaged-page -- "${@:2}"
