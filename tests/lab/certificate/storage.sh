#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 140 s
# limit: 1800 s
# A failed, a stalled and a hung drive, and the power loss of all nodes, are certified with the built-in failover.
# The soak adds Patroni, which passes the hung drive only with the drive probe.
#
# usage: tests/lab/certificate/storage.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-storage-$$"
. tests/support/certificate.sh

certify_storage() { # CODE OPTION...
    certify "$1" --profile "$work/profile.yaml" --without swap,oom,multixact,connection-storm,node-kill,archive "${@:2}"
    cat "$work/out"
}

case_patroni() {
    lab_up -t topologies/lab-patroni.yaml
    local topology
    topology=$(as_external)
    profile 'disk-stall, disk-hung, disk-vanished, flushes'
    expect 0 "$ordeal" plan "$work/profile.yaml" -t "$topology"
    says "caution +puts a node's data at risk"
    says 'needs +another healthy member'
    says 'caution +puts all data at risk'
    certify_storage 0 --without hung-drive
    said 'flushes, which is optional .*needs --risk-all-data'
    states 's["flushes"]["verdict"] == s["disk-hung"]["verdict"] == "left-out"'
    certify_storage 1 --risk-all-data
    says "only Ordeal's undo ended the outage"
    says '^hung drive +1 +more than [0-9]+ s +no limit '
    states '[p[n]["verdict"] for n in ("drive-failure", "drive-stall", "hung-drive", "flushes")] == ["pass", "pass", "fail", "pass"]'
    states '"writes stalled" in s["disk-stall"]["note"] and "a real cut is not confirmed" in s["flushes"]["note"]'
    verify 1
}

case_remedy() {
    sed 's/^  watchdog: yes/&\n  drive-probe: 10s/' topologies/lab-patroni-watchdog.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    profile 'disk-stall, disk-hung'
    certify_storage 0
    states 'p["hung-drive"]["verdict"] == "pass" and "the watchdog reset" in s["disk-hung"]["note"]'
    states 's["disk-hung"]["rto"]["failover_ms"] is not None'
    grep -q 'reset while its drive hangs' "$labs/$lab/supervisor.log" || fail "the reset ended the hang"
}

case_manual() {
    lab_up
    profile 'disk-stall, disk-hung, disk-vanished, flushes'
    certify_storage 0 --without drive-stall,hung-drive
    says '^failed drive +1 +[0-9.]+ s ± '
    states 'p["drive-failure"]["verdict"] == p["flushes"]["verdict"] == "pass"'
    verify 0
}

case_manual_hung() {
    lab_up
    profile 'disk-stall, disk-hung'
    certify_storage 0
    states 'p["drive-stall"]["verdict"] == p["hung-drive"]["verdict"] == "pass"'
}

after_case() {
    expect 0 "$ordeal" lab down --name "$lab"
    wait
    rm -r "$certificate"
}

run_cases manual manual-hung + patroni remedy -- "${@:2}"
