#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 330 s
# alone: its runs must reach a stated WAL rate
# limit: 1800 s
# The phases of a restart, a failover and a failover with a replay backlog.
# They are measured with the built-in failover, and under Patroni.
#
# usage: tests/lab/large/time_spent.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-spent-$$"
. tests/support/large.sh

outages() { # TOPOLOGY
    lab_up -t "topologies/$1.yaml"
    sed '$a load: { wal-rate: 3MB/s, table-size: 16MiB }' "$topology" >"$work/loaded.yaml"
    # The built-in failover must leave time for a restart in place.
    sed 's/detect: [0-9a-z]*/detect: 10s/' "$work/loaded.yaml" >"$work/patient.yaml"
    restarts_as_logged "$1-restart" backend-kill "$work/patient.yaml"
    run_expecting 0 "$1-failover" power-loss-primary
    reported "$run" 'at node.power-loss: nearly idle'
    spent manager
    run_expecting 0 "$1-backlog" replay-behind-and-primary-loss "$work/loaded.yaml"
}

case_manual() {
    outages lab-quorum
    spent redo
    ! grep -E '"ha.refuse"|could not stop' "$run/journal.ndjson" || fail "the backlog delayed the election"
}

# Replay may end before the leader lock expires.
case_patroni() {
    installed patroni
    outages lab-patroni
    spent manager
}

run_cases manual patroni -- "${@:2}"
