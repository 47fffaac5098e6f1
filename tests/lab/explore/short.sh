#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 90 s
# On the default lab, two degraded links and a schedule of `ordeal explore` pass and leave nothing.
# guards.sh has a slow disk, and correct.sh explores for longer.
# The soak adds the whole profile `degraded`.
. tests/support/lab.sh "$1" "t-short-$$"
. tests/support/explore.sh
. tests/support/outcomes.sh

case_links_and_schedule() {
    documented_lab_up degraded
    run_expecting 0 slow replication-link-degraded
    run_expecting 0 one-way one-way-partition
    explore 0 schedule --for 1s --seed 1 # the first schedule always runs to its end
    explored 'e["passed"] == e["schedules"] == 1'
    expect 0 "$ordeal" recover -t "$topology"
}

case_degraded() {
    documented_lab_up degraded
    run_as_documented degraded
    expect 0 "$ordeal" recover -t "$topology"
}

run_cases links-and-schedule + degraded -- "${@:2}"
