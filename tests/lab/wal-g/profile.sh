#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# limit: 3600 s
# The profile `archive` passes with the real WAL-G, plain and encrypted with PGP.
# It has the host to itself: its runs must pass, and a primary that other labs starve is deposed.
#
# usage: tests/lab/wal-g/profile.sh BUILD [SCENARIO]
. tests/support/lab.sh "$1" "t-walg-profile-$$"
. tests/support/wal_g.sh

for kind in plain encrypted; do
    lab_up -t topologies/lab-archive.yaml
    if [ $kind = encrypted ]; then
        prepare_wal_g n1 n2 n3 c1
        configure 'n1 n2 n3 c1' "$pgp"
    fi
    expect 0 "$ordeal" run "scenarios/${2:-archive}.yaml" -t "$labs/$lab/topology.yaml" -o "$work/$kind"
    [ -n "$(find "$work/$kind" -name archive.jsonl)" ] || fail "$kind: no archive was read"
    grep -rqE --include=journal.ndjson '"through": ?"wal-g"' "$work/$kind" && read=encrypted || read=plain
    [ $read = $kind ] || fail "the $kind archive was read like one that is $read"
    echo "table: $kind: passed after $SECONDS s"
    expect 0 "$ordeal" lab down --name "$lab"
done
