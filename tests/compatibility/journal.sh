#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 60 s
# Today's guardian undoes a fault that the guardian of each release has left open in its journal.
# undo.sh has the records of all faults, but only from release 1.0 on.
#
# usage: tests/compatibility/journal.sh BUILD [release:COMMIT...]
. tests/support/lab.sh "$1" "t-journal-$$"
. tests/support/releases.sh

is_frozen() { on n2 sh -c 'cat /proc/[0-9]*/status 2>/dev/null | grep -q "^State:.*(stopped)"'; }

case_release() { # COMMIT
    local injecting
    build_release "$1"
    sed "s/version: 15/version: $pg_version/" "$release_tree/topologies/lab-quorum.yaml" >"$work/lab.yaml"
    released_lab_up "$work/lab.yaml"
    "$released" inject process.freeze -t "$labs/$lab/topology.yaml" --target node=n2,process=everything \
        --for 10m >"$work/inject-$1" 2>&1 &
    injecting=$!
    until_ok 20 grep -q 'n2: process.freeze: active' "$work/inject-$1"

    expect 0 "$ordeal" status -t "$labs/$lab/topology.yaml"
    says 'n2 +active: process.freeze'
    is_frozen || fail "$1: the fault ended before the upgrade"
    upgrade_lab_agents
    until_ok 20 on n2 grep -qE 'closed .* restart absent$' /var/lib/ordeal/agent/journal
    ! is_frozen || fail "$1: the record is closed, but the server is still frozen"

    kill -KILL "$injecting" 2>/dev/null || true
    wait "$injecting" 2>/dev/null || true
    expect 0 "$ordeal" lab down --name "$lab"
}

run_cases "${releases[@]/#/release:}" -- "${@:2}"
