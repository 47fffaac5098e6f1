#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# docs/how-to/certify-under-load.md: one Patroni lab passes while it is idle, fails the profile full because of
# redo, and passes that with a smaller max_wal_size. A host that replays over 50 MiB/s needs a shorter promise.
#
# usage: tests/soak/certify_under_load.sh BUILD DIRECTORY
. tests/support/lab.sh "$1" under-load
. tests/support/consumers.sh
certificates=$2

certify() { # CODE NAME PROFILE
    expect "$1" "$ordeal" certify --profile "$3" --without archive,hung-drive -t "$topology" -o "$certificates/$2"
    cat "$work/out"
    echo "ok $2 ($SECONDS s)"
}

sed -e 's/^promise:.*/promise: { durability: quorum, failover: 35s }\nstorage: disk/; s/data: 2GiB/data: 8GiB/' \
    -e 's/ max_wal_size: .*/ max_wal_size: 2GB/; s/max_slot_wal_keep_size: .*/max_slot_wal_keep_size: 4GB/' \
    -e 's/ wal_keep_size: .*/ wal_keep_size: 2304MB/' topologies/lab-patroni.yaml >"$work/lab.yaml"
mkdir -p "$certificates"
lab_up -t "$work/lab.yaml"
certify 0 idle standard
says 'nearly idle'
certify 1 loaded full
says 'largest phase: redo .* max_wal_size = 2GB'
for node in n1 n2 n3; do
    sql $node "ALTER SYSTEM SET wal_keep_size = '512MB'"
    sql $node "ALTER SYSTEM SET max_wal_size = '128MB'"
    sql $node "ALTER SYSTEM SET max_standby_streaming_delay = '10s'"
    sql $node 'SELECT pg_reload_conf()' >/dev/null
    sql $node CHECKPOINT
done
certify 0 tuned full
! grep 'the cluster was nearly idle' "$work/out" || fail "the load was not noticed"
