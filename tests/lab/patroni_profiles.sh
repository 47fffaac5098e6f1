#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 500 s
# limit: 2400 s
# The profile patroni passes on a fresh lab-patroni with a watchdog, without which
# patroni-freeze can really lose commits (standby_follows_late in patroni_defects.sh).
# EXTENT=full: also the profile smoke, without a watchdog.
. tests/support/lab.sh "$1" "t-profiles-$$"
. tests/support/patroni.sh

cp topologies/lab-patroni.yaml "$work/smoke.yaml"
sed 's/watchdog: no/watchdog: yes/' topologies/lab-patroni.yaml >"$work/patroni.yaml"
profiles=patroni
! in_full || profiles='smoke patroni'
for profile in ${2-$profiles}; do
    lab_up -t "$work/$profile.yaml"
    run_expecting 0 "$profile" "$profile"
    sed 's/^/table: /' "$work/out"
    expect 0 "$ordeal" lab down --name "$lab"
done
