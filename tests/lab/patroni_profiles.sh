#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# limit: 2400 s
# The profiles smoke and patroni pass on a fresh lab-patroni. The latter gets a watchdog, without which
# patroni-freeze can really lose commits (standby_follows_late in patroni_defects.sh).
. tests/support/lab.sh "$1" "t-profiles-$$"
. tests/support/patroni.sh

cp topologies/lab-patroni.yaml "$work/smoke.yaml"
sed 's/watchdog: no/watchdog: yes/' topologies/lab-patroni.yaml >"$work/patroni.yaml"
for profile in ${2-smoke patroni}; do
    lab_up -t "$work/$profile.yaml"
    run_expecting 0 "$profile" "$profile"
    sed 's/^/table: /' "$work/out"
    expect 0 "$ordeal" lab down --name "$lab"
done
