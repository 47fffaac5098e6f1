#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 300 s
# alone: a busy host takes more OOM victims than one
# Each release from 1.0 on prepares and injects its faults, and today's code observes and undoes them. Its faults are
# built as a library, which the existing tests load; see tests/support/faults/fault_drive.h.
#
# usage: tests/compatibility/undo.sh BUILD [release:COMMIT...]
# SAVE_RECORDS=FILE keeps the records, from which tests/fixtures/undo-records.json is chosen.
export TMPDIR=/var/tmp # the test programs mount their own /tmp
. tests/support/lab.sh "$1" unused
. tests/support/releases.sh

build=$1 kept=${SAVE_RECORDS-}
export ONLY_TESTS="it_is_taken_off_the_bus_and_found_again a_store_that_refuses an_object_in_a_bucket
    the_configuration_is_applied_everywhere_and_restored_exactly patroni_leaves_the_slot_of_a_fault_alone"

case_release() { # COMMIT
    local commit=$1 failed='' test pid fault
    local -A programs=()
    git cat-file -e "$commit" 2>/dev/null || skip "this clone does not have the commit $commit"
    expect 0 tests/support/prebuild "$build" "faults-$commit"
    export RELEASE_FAULTS=$work/$commit.so SAVE_RECORDS=$work/$commit.records
    cp "$build/faults-$commit.so" "$RELEASE_FAULTS"

    for test in unit/faults/{disk/test_fault_disk_remove,archive/test_fault_archive,patroni/test_fault_patroni} \
        contract/test_contract; do
        TIER=fast "$build/tests/$test" >"$work/${test##*/}.log" 2>&1 &
        programs[$!]=${test##*/}
    done
    for pid in "${!programs[@]}"; do
        wait "$pid" || failed+=$(<"$work/${programs[$pid]}.log")$'\n'
    done
    [ -z "$failed" ] || fail "$failed"

    for fault in $(git ls-tree --name-only "$commit:docs/faults" | sed -n 's/^\(.*\..*\)\.md$/\1/p'); do
        grep -qF "{\"fault\":\"$fault\"" "$SAVE_RECORDS" || grep -m1 "^not run: $fault:" "$work/test_contract.log" ||
            fail "$fault was not injected"
    done
    [ -z "$kept" ] || cat "$SAVE_RECORDS" >>"$kept"
}

run_cases "${releases_from_1_0[@]/#/release:}" -- "${@:2}"
