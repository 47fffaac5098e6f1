#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The whole profile full on lab-patroni fails only the hung drive, and passes with the documented probe.
# certify_under_load.sh passes it with the waiver.
#
# usage: tests/soak/full.sh BUILD DIRECTORY [CASES]
. tests/support/lab.sh "$1" "t-full-$$"
. tests/support/certificate.sh
. tests/support/drive_probe.sh

stock() {
    lab_up -t topologies/lab-patroni.yaml
    certify 1 --profile full --without archive --risk-all-data
    states '[name for name in s if s[name]["verdict"] == "fail"] == ["disk-hung"]'
}

remedy() {
    sed 's/watchdog: no/watchdog: yes/' topologies/lab-patroni.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    start_drive_probes
    certify 0 --profile full --without archive --risk-all-data
}

mkdir -p "$2"
for case in ${3-stock remedy}; do
    certificate=$2/$case began=$SECONDS
    "$case"
    cat "$work/out"
    states '[gap["name"] for gap in c["not_tested"]] == ["archive"]'
    echo "ok $case ($((SECONDS - began)) s)"
    expect 0 "$ordeal" lab down --name "$lab"
    wait
done
