#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 300 s
# A certification restarts a standby that is stuck, and goes on without erasing. It stops for a member that cannot
# start, and names the cause.
#
# usage: tests/lab/certificate/stuck_standby.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-stuck-$$"
. tests/support/certificate.sh

case_restarted() {
    lab_up -t topologies/lab-patroni.yaml
    cp tests/defects/lost-connection-attempt.yaml "$work"
    profile 'lost-connection-attempt.yaml, baseline, volume-erased'
    certify 1 --profile "$work/profile.yaml"
    said 'FAIL lost-connection-attempt: recovery: .*n3 \(not streaming, since its WAL receiver waits in Lib[pP]'
    states 's["baseline"]["verdict"] == "pass"'
    states '"n3 was stuck after lost-connection-attempt" in s["volume-erased"]["reason"]'
    grep -q 'known defect wal-receiver-waits-for-keepalive' "$certificate"/runs/01-*/result.json || fail "no defect is named"
}

# More huge pages than any host has free.
cannot_start() { # OPTION...
    lab_up "$@"
    sql n3 "ALTER SYSTEM SET huge_pages = on"
    sql n3 "ALTER SYSTEM SET huge_page_size = '1GB'"
    cat >"$work/kill.yaml" <<'YAML'
schema: ordeal/scenario-1
title: Kill a standby
baseline: { for: 3s }
method: [{ fault: process.kill, target: { node: n3, process: everything } }]
recovery: { timeout: 15s }
checks: { durability: {}, recovery: {} }
YAML
    profile 'kill.yaml, baseline, switchover, primary-kill, primary-oom'
    certify 5 --profile "$work/profile.yaml"
    said 'FATAL: could not map anonymous shared memory.* To repair n3, correct that'
    [ "$(tr -s ' \n' ' ' <"$work/out" | grep -o 'certification stopped' | wc -l)" = 1 ] || fail "the stop is not stated once: $(cat "$work/out")"
    said 'run the same command again'
}

case_stopped_manual() { cannot_start; }
case_stopped_patroni() { cannot_start -t topologies/lab-patroni.yaml; }

after_case() {
    expect 0 "$ordeal" lab down --name "$lab"
    rm -r "$certificate"
}

run_cases restarted stopped-manual stopped-patroni -- "${@:2}"
