#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 140 s
# Calibration on a living cluster: a known defect is planted into a real run, and the verdict must find exactly
# it, or say that it cannot tell. The neighbour without a defect must pass. Ends with the table
# "planted | found as | expected".
# EXTENT=full: all cases.
#
# usage: tests/calibration/live.sh BUILD [all|CASE...]   CASE: a function of tests/calibration/live/*.sh
#        without: one of each kind
. tests/support/lab.sh "$1" "calib-$$"
. tests/support/calibration.sh
for file in tests/calibration/live/*.sh; do
    . "$file"
done

few=(control clocks_apart dead_rule aborted_row deleted_row cancelled_commits weak_role two_writers)
others=(cancelled_waits wal_panic killed_worker refused_settings weak_database weak_trigger hidden_warnings hidden_in_trigger two_writers_swapped starved_client freed_volume
    forgotten_prepared autovacuum_off no_multixacts torn_for_good torn_repaired fsync_off no_failover)
cases=("${@:2}")
if [ "${#cases[@]}" -eq 0 ]; then
    cases=("${few[@]}")
    ! in_full || cases=(all)
fi
[ "${cases[0]}" != all ] || cases=("${few[@]}" "${others[@]}" wrong_promotion) # the wrong server leads after it

[ "${cases[*]}" = wrong_promotion ] || clocks_apart_up # that case starts its own lab
for case in "${cases[@]}"; do
    "$case"
done
