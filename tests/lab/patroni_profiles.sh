#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 500 s
# limit: 2400 s
# The profile patroni passes on the lab that the manual names. Without its watchdog,
# patroni-freeze can really lose commits (standby_follows_late in patroni_defects.sh).
# EXTENT=full: also the profile smoke.
. tests/support/lab.sh "$1" "t-profiles-$$"
. tests/support/outcomes.sh

but_watchdog() { grep -vE '^ *(#|name:|watchdog:)' "topologies/$1"; }
diff <(but_watchdog lab-patroni.yaml) <(but_watchdog lab-patroni-watchdog.yaml) || fail "the labs differ in more than the watchdog"

profiles=patroni
! in_full || profiles='smoke patroni'
for profile in ${2-$profiles}; do
    if [ "$profile" = patroni ]; then
        run_as_documented patroni
        junit_agrees "$run" 0
    else
        lab_up -t topologies/lab-patroni-watchdog.yaml
        run_expecting 0 "$profile" "$profile"
    fi
    sed 's/^/table: /' "$work/out"
    expect 0 "$ordeal" lab down --name "$lab"
done
