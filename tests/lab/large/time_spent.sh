#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# limit: 1800 s
# The phases of a restart, a failover and a failover with a replay backlog, under both HA managers.
#
# usage: tests/lab/large/time_spent.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-spent-$$"
. tests/support/consumers.sh

spent() { python3 tests/support/time_spent.py "$run" "$@" || fail "wrong phases in $run"; }

primary() {
    local node
    for node in n1 n2 n3; do [ "$(sql "$node" 'SELECT pg_is_in_recovery()')" = t ] || echo "$node"; done
}

# After a failover, the log of the former primary says nothing about the outage.
redo_is_as_logged() { # NAME SCENARIO
    local node
    node=$(primary)
    run_expecting 0 "$@"
    if [ "$(primary)" = "$node" ]; then spent redo "$run/logs/$node-postgresql.log"; else spent manager; fi
}

outages() { # TOPOLOGY
    lab_up -t "topologies/$1.yaml"
    redo_is_as_logged "$1-restart" backend-oom-before-checkpoint
    run_expecting 0 "$1-kill" primary-kill
    spent manager
    run_expecting 0 "$1-failover" power-loss-primary
    reported "$run" 'at node.power-loss: nearly idle'
    spent manager
    run_expecting 0 "$1-backlog" replay-behind-and-primary-loss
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
