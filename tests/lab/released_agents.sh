#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 300 s
# limit: 2400 s
# alone: it swaps, which other labs would take for their own lack of memory
# Today's orchestrator with the agents of each release, which are built from the history.
. tests/support/lab.sh "$1" "t-released-$$"
. tests/support/releases.sh

lab_of() { # COMMIT LAB
    build_release "$1"
    ordeal=$released
    sed "s/version: 15/version: $pg_version/" "$release_tree/topologies/lab-$2.yaml" >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
}
current=$ordeal
run() { "$current" run "$1" -t "$labs/$lab/topology.yaml" -o "$work/run-$1"; }
says_to_upgrade() {
    says 'the agent has version .*, and the orchestrator'
    says 'ordeal deploy'
    ! grep -q '"fault.inject"' "$work/run-$1/journal.ndjson" || fail "$1 injected a fault"
}

for commit in ${2-${releases[*]}}; do
    if [ "$commit" = a5febb8 ]; then
        lab_of "$commit" quorum
        expect 4 run primary-kill
        says_to_upgrade primary-kill
    else
        lab_of "$commit" archive
        [ "$commit" != 6f6187e4 ] || { expect 4 run torn-write && says_to_upgrade torn-write; }
        expect 0 run archive-and-primary-kill
        sed 's/^/table: /' "$work/out"
    fi
    if [ "$commit" = c409a125 ]; then
        grep -rq --include=journal.ndjson 'only agents newer than 1.1 filter them' "$work"/run-* ||
            fail "no warning of unfiltered logs"
        expect 2 run disaster
        says 'last usable copy of the data, and the trial restore failed'
        says 'needs an agent of 1.3 or later.*ordeal deploy'
    fi
    if [ "$commit" = 85985b58 ]; then
        expect 0 run memory-to-swap
        says 'uses .swap-in: 10MiB/s., because an agent is too old'
        expect 2 run disaster
        says 'needs an agent of 1.3 or later.*ordeal deploy'
    fi
    if [ "$commit" = 66b9e31f ]; then
        expect 0 run disaster
        says 'no copy of the data from before the erase remains.*its agent is too old'
        printf 'schema: ordeal/profile-1\ntitle: Members\nscenarios: [each-member]\n' >"$work/profile.yaml"
        expect 0 "$current" certify -t "$labs/$lab/topology.yaml" -o "$work/run-certify" --profile "$work/profile.yaml" \
            --without swap,oom,multixact,connection-storm,node-kill,archive
        grep -q 'too old, so the member.s settings.* were not compared' "$work/run-certify/certificate.json" || fail "no warning"
        expect 0 "$current" verify "$work/run-certify" -t "$labs/$lab/topology.yaml"
        says '^not compared'
    fi
    expect 0 "$ordeal" lab down --name "$lab"
    rm -r "$work"/run-*
done
