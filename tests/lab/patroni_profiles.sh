#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 500 s
# limit: 2400 s
# The profile patroni passes on the lab that the manual names. Without its watchdog,
# patroni-freeze can really lose commits (standby-follows-late in patroni_defects.sh).
. tests/support/lab.sh "$1" "t-profiles-$$"
. tests/support/outcomes.sh

but_watchdog() { grep -vE '^ *(#|name:|watchdog:)' "topologies/$1"; }
diff <(but_watchdog lab-patroni.yaml) <(but_watchdog lab-patroni-watchdog.yaml) || fail "the labs differ in more than the watchdog"

run_as_documented patroni
junit_agrees "$run" 0
sed 's/^/table: /' "$work/out"
lab_down
