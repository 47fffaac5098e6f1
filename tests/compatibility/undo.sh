#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 100 s
# alone: a busy host takes more OOM victims than one
# Release 1.2 prepares and injects each of its faults, and today's code observes and undoes it. The release's faults are
# built as a library, which the existing tests load; see tests/support/faults/fault_drive.h.
#
# EXTENT=full: 1.0 instead. A second argument names the commit.
# SAVE_RECORDS=FILE keeps the records, from which tests/fixtures/undo-records.json is chosen.
export TMPDIR=/var/tmp # the test programs mount their own /tmp
. tests/support/lab.sh "$1" unused

commit=${2-$(in_full && echo 1db0f6c6 || echo 85985b58)}
[ "$(id -u)" -eq 0 ] || skip "it needs root"
git cat-file -e "$commit" 2>/dev/null || skip "this clone does not have the commit $commit"
expect 0 tests/support/prebuild "$1" "faults-$commit"
cp "$1/faults-$commit.so" "$work/release.so"

export RELEASE_FAULTS=$work/release.so SAVE_RECORDS=${SAVE_RECORDS:-$work/records}
export ONLY_TESTS="it_is_taken_off_the_bus_and_found_again a_store_that_refuses an_object_in_a_bucket
    the_configuration_is_applied_everywhere_and_restored_exactly patroni_leaves_the_slot_of_a_fault_alone"
declare -A programs
for test in unit/faults/{disk/test_fault_disk_remove,archive/test_fault_archive,patroni/test_fault_patroni} \
    contract/test_contract; do
    TIER=fast "$1/tests/$test" >"$work/${test##*/}.log" 2>&1 &
    programs[$!]=${test##*/}
done
failed=
for pid in "${!programs[@]}"; do
    wait "$pid" || failed+=$(<"$work/${programs[$pid]}.log")$'\n'
done
[ -z "$failed" ] || fail "$failed"

for fault in $(git ls-tree --name-only "$commit:docs/faults" | sed -n 's/^\(.*\..*\)\.md$/\1/p'); do
    grep -qF "{\"fault\":\"$fault\"" "$SAVE_RECORDS" || grep -m1 "^not run: $fault:" "$work/test_contract.log" ||
        fail "$fault was not injected"
done
