#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# alone: it compiles on all CPUs
# limit: 2400 s
# Today's orchestrator with the agents of each release, which are built from the history.
. tests/support/lab.sh "$1" "t-released-$$"
. tests/support/releases.sh

lab_of() { # COMMIT OPTION...
    build_release "$1"
    ordeal=$released
    lab_up "${@:2}"
}
current=$ordeal
run() { "$current" run "$1" -t "$labs/$lab/topology.yaml" -o "$work/run-$1"; }
says_to_upgrade() {
    says 'the agent has version .*, and the orchestrator'
    says 'ordeal deploy'
    ! grep -q '"fault.inject"' "$work/run-$1/journal.ndjson" || fail "$1 injected a fault"
}

for commit in ${2-a5febb8 6f6187e4 1db0f6c6}; do
    if [ "$commit" = a5febb8 ]; then
        lab_of "$commit"
        expect 4 run primary-kill
        says_to_upgrade primary-kill
    else
        lab_of "$commit" -t "$work/$commit/topologies/lab-archive.yaml"
        [ "$commit" != 6f6187e4 ] || { expect 4 run torn-write && says_to_upgrade torn-write; }
        expect 0 run smoke
        sed 's/^/table: /' "$work/out"
    fi
    expect 0 "$ordeal" lab down --name "$lab"
    rm -r "$work"/run-*
done
