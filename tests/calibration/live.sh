#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 140 s
# Calibration on a living cluster: a known defect is planted into a real run, and the verdict must find exactly
# it, or say that it cannot tell. The neighbour without a defect must pass. Ends with the table
# "planted | found as | expected".
#
# usage: tests/calibration/live.sh BUILD [CASE...]   The cases are in tests/calibration/live/.
. tests/support/lab.sh "$1" "calib-$$"
. tests/support/calibration.sh
for file in tests/calibration/live/*.sh; do
    . "$file"
done

clocks_apart_up
# clocks-apart examines the run of control. wrong-promotion is last, because the wrong server leads after it.
run_cases control clocks-apart dead-rule aborted-row deleted-row cancelled-commits weak:role two-writers + \
    wal-panic killed-worker refused-settings weak:trigger hidden-warnings hidden-in-trigger starved-client \
    stalled-host freed-volume forgotten-prepared autovacuum-off no-multixacts torn-for-good torn-repaired fsync-off \
    no-failover wrong-promotion -- "${@:2}"
