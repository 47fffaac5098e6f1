#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# docs/certify.md: at the worst moment, a Patroni lab keeps its promise with a small max_wal_size.
# With eight times as much, it misses a limit that it kept before, and the certificate names redo and that setting.
#
# usage: tests/soak/certify_under_load.sh BUILD DIRECTORY
. tests/support/lab.sh "$1" under-load
. tests/support/certificate.sh
certificates=$2

certify_profile() { # CODE NAME
    certificate=$certificates/$2
    certify "$1" --profile "$work/profile.yaml" --without swap,multixact,connection-storm,node-kill,archive
    cat "$work/out"
    echo "ok $2 ($SECONDS s)"
}

set_everywhere() { # SETTING VALUE
    local node
    for node in n1 n2 n3; do
        sql $node "ALTER SYSTEM SET $1 = '$2'"
        sql $node 'SELECT pg_reload_conf()' >/dev/null
        sql $node CHECKPOINT
    done
}

sed -e 's/^promise:.*/promise: { durability: quorum, failover: 35s }\nstorage: disk/; s/data: 2GiB/data: 8GiB/' \
    -e 's/ max_wal_size: .*/ max_wal_size: 128MB/; s/max_slot_wal_keep_size: .*/max_slot_wal_keep_size: 4GB/' \
    -e 's/ wal_keep_size: .*/ wal_keep_size: 1280MB/' topologies/lab-patroni.yaml >"$work/lab.yaml"
mkdir -p "$certificates"
lab_up -t "$work/lab.yaml"
set_everywhere max_standby_streaming_delay 10s
profile 'backend-oom-before-checkpoint, replay-behind-and-primary-loss'
certify_profile 0 small
states 'p["worst-moment"]["verdict"] == "pass" and not c["nearly_idle"]'

# The rate of redo differs between hosts, so the limit is the outage that was just measured, rounded up.
limit=$(python3 -c 'import json, sys
print(int(json.load(sys.stdin)["scenarios"][0]["rto"]["ms"] / 1000) + 1)' <"$certificate/certificate.json")
sed "s/max: promise/max: ${limit}s/" scenarios/backend-oom-before-checkpoint.yaml >"$work/oom.yaml"
set_everywhere max_wal_size 1GB
profile ./oom.yaml
certify_profile 1 large
states 'all(text in c["scenarios"][0]["reason"] for text in ("largest phase: redo ", " with max_wal_size = 1GB"))'
