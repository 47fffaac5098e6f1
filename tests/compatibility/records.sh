#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 210 s
# A certificate of each release from 1.0 on is still genuine, and its run, with the files of a consumer and
# of readers, still passes. So does the same run of today's programs.
# tests/fixtures has the runs and the certificate of the releases before 1.0.
. tests/support/lab.sh "$1" "t-records-$$"
. tests/support/consumers.sh
. tests/support/certificate.sh
. tests/support/releases.sh
scenario='consumer-lag-and-primary-kill'

installed postgresql-18
for commit in "${releases_from_1_0[@]}"; do
    build_release "$commit"
    released_lab_up "$release_tree/topologies/lab-consumers.yaml"
    profile "$scenario"
    ordeal=$released certify 2 --profile "$work/profile.yaml"
    upgrade_lab_agents
    verify 2 -t "$topology"
    says 'the cluster is unchanged'
    evaluates_as_recorded "$certificate/runs/01-$scenario" durability change-stream reads
    verify 2
    cp -r "$certificate/runs/01-$scenario" "$work/recorded"
    echo >>"$certificate/runs/01-$scenario/ledger/consumer.changes"
    verify 4
    says 'consumer.changes'

    run_expecting 0 "today-$commit" "$release_tree/scenarios/$scenario.yaml"
    check_holds change-stream 'c["verdict"] == "pass"'
    expect 0 "$ordeal" report "$run" --baseline "$work/recorded"
    lab_down
    rm -r "$certificate" "$work/recorded"
done
