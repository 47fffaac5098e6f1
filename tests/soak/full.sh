#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The whole profile full on lab-patroni fails only the hung drive, and passes with the documented probe.
# certify_under_load.sh passes it with the waiver, as does the case loaded: with WAL-G, a WAL volume and a stated load.
#
# usage: tests/soak/full.sh BUILD DIRECTORY [CASES]
. tests/support/lab.sh "$1" "t-full-$$"
. tests/support/certificate.sh
. tests/support/drive_probe.sh

untested() { states "' '.join(gap['name'] for gap in c['not_tested']) == '$*'"; }

stock() {
    lab_up -t topologies/lab-patroni.yaml
    certify 1 --profile full --without archive --risk-all-data
    untested archive wal-drive cluster-backup
    states '[name for name in s if s[name]["verdict"] == "fail"] == ["disk-hung"]'
}

remedy() {
    lab_up -t topologies/lab-patroni-watchdog.yaml
    start_drive_probes
    certify 0 --profile full --without archive --risk-all-data
    untested archive wal-drive cluster-backup
}

# lab up takes the cluster's own backup. Two scenarios wait for up to two checkpoint intervals.
loaded() {
    command -v wal-g >/dev/null || skip "WAL-G is not installed: docs/wal-g.md"
    sed -e 's/^promise:.*/&\narchive: { tool: wal-g }/; s/data: 2GiB/&, wal: 2GiB/; s/system: 1GiB/system: 3GiB/' \
        -e 's/^    max_wal_size:.*/&\n    checkpoint_timeout: 40s/' topologies/lab-patroni.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    echo 'load: { wal-rate: 2MB/s }' >>"$topology"
    certify 0 --profile full --without hung-drive --risk-all-data
    untested hung-drive
    states '[name for name in p if p[name]["verdict"] != "pass"] == ["hung-drive"]'
    states '[name for name in s if s[name]["verdict"] != "pass"] == ["disk-hung"]'
    verify 0
}

mkdir -p "$2"
for case in ${3-stock remedy}; do
    certificate=$2/$case began=$SECONDS
    "$case"
    cat "$work/out"
    echo "ok $case ($((SECONDS - began)) s)"
    expect 0 "$ordeal" lab down --name "$lab"
    wait
done
